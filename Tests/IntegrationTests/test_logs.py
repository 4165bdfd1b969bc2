"""Whatever becomes of a node's stderr, it serves."""

import os
import re
import threading

import pytest

from node import BINARY, ROOT, eventually

TRACE = {"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"}


def start(make_node, stderr):
    node = make_node("--log-level", "debug")
    file, node.log_path = node.log_path, stderr
    node.launch()
    node.log_path = file
    node.start_launched()
    node.resp().call("RAIN.CREATE r AMOUNT 100000 COUNT 10000")
    return node


def grab(node, users):
    """Each is a line of a kilobyte in the log."""
    for user in range(users):
        told = node.as_user(user, "POST", "/v1/rains/r/grab?" + "x" * 900, TRACE)
        assert told.json()["outcome"] == "granted"


@pytest.fixture
def pipe(directory):
    """Its path, and the end that reads."""
    path = directory / "stderr"
    os.mkfifo(path)
    with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK)) as reader:
        os.set_blocking(reader.fileno(), True)
        yield path, reader


def test_a_reader_that_stands_still_costs_lines_and_is_told_how_many(make_node, pipe):
    path, reader = pipe
    node = start(make_node, path)
    try:
        grab(node, 2000)
        lines = []
        threading.Thread(target=lambda: lines.extend(reader), daemon=True).start()

        def accounted():
            text = "".join(lines[:])
            dropped = sum(map(int, re.findall(r"log lines were dropped lines=(\d+)", text)))
            return dropped > 0 and dropped + text.count("traceparent") >= 2000
        eventually(accounted, what="every line, or its count")
    finally:
        node.kill()


def test_a_reader_that_stands_still_does_not_keep_the_node_from_ending(make_node, pipe):
    node = start(make_node, pipe[0])
    grab(node, 200)
    assert node.stop() == 0


def test_a_reader_that_has_gone(make_node, pipe):
    path, reader = pipe
    node = start(make_node, path)
    reader.close()
    grab(node, 10)
    assert node.stop() == 0


def test_a_full_disk(make_node):
    node = start(make_node, "/dev/full")
    grab(node, 10)
    assert node.stop() == 0


def test_only_the_development_build_says_that_it_is_not_for_production(shared):
    is_development = BINARY.is_relative_to(ROOT / ".build")
    if not is_development and not BINARY.is_relative_to(ROOT / ".build-production"):
        pytest.skip("DOWNPOUR_BINARY names a build of an unknown kind")
    eventually(lambda: "serving" in shared.log())
    assert ("not for production" in shared.log()) == is_development
