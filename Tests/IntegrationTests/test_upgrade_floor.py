"""A finished upgrade stays finished, and no limit on money is skipped."""

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from cluster import Cluster
from node import Node, downpour, eventually
from releases import FORMER, TODAYS, previous_binary
from test_console_approvals import person, settings, transfer
from test_topology_document import restorable  # noqa: F401
from test_upgrade import spoken

MakeNode = Callable[..., Node]


def await_floor(cluster: Cluster, floor: int) -> None:
    eventually(lambda: all(cluster.seen_by(name)["protocolFloor"] == floor
                           for name in cluster.names), 30, "the floor")


def restart_pinned(node: Node, is_emptied: bool = False) -> None:
    if is_emptied:
        # It may still be starting, and have no handler for SIGTERM.
        node.kill()
        shutil.rmtree(node.data)
    else:
        assert node.stop() == 0
    node.env["DOWNPOUR_PROTOCOL"] = str(FORMER)
    assert f"--protocol {FORMER} is ignored" in node.start().log()


def await_rejection(admin: str, protocol: int) -> None:
    def is_named() -> bool:
        status = downpour("cluster", "status", "--admin", admin)
        return (status.returncode == 1
                and f"n3 is rejected: it speaks protocol {protocol}" in status.stdout)
    eventually(is_named, 60, "the reason")


def test_a_single_node_keeps_its_limits_with_a_leftover_pin(start_node: MakeNode) -> None:
    node = start_node(env=dict(settings()))
    restart_pinned(node)
    assert person(node, "wei")("transfers", transfer(50_000_000, "a")) == "over-limit"


@pytest.mark.parametrize("replicas", [1, 2])
def test_a_leftover_pin_lowers_nothing(directory: Path, make_node: MakeNode, replicas: int) -> None:
    cluster = Cluster(directory, make_node, cores=1, replicas=replicas, shards=8)
    last = cluster.nodes["n3"]
    last.env["DOWNPOUR_PROTOCOL"] = str(FORMER)
    await_floor(cluster.start(), FORMER)
    assert set(spoken(cluster).values()) == {FORMER}
    assert last.stop() == 0
    del last.env["DOWNPOUR_PROTOCOL"]
    last.start()
    await_floor(cluster, TODAYS)
    restart_pinned(cluster.nodes["n2"])
    cluster.wait_linked()
    assert set(spoken(cluster).values()) == {TODAYS}


def test_a_pinned_node_that_cannot_learn_the_floor_is_rejected_and_named(
        directory: Path, make_node: MakeNode) -> None:
    cluster = Cluster(directory, make_node, cores=1, shards=8).start()
    await_floor(cluster, TODAYS)
    node = cluster.nodes["n3"]
    assert node.stop() == 0
    shutil.rmtree(node.data)
    node.env["DOWNPOUR_PROTOCOL"] = str(FORMER)
    node.launch()
    await_rejection(cluster.nodes["n1"].ready["admin"], FORMER)
    assert cluster.seen_by("n1")["protocol"] == TODAYS


def test_limits_hold_while_the_protocol_is_unknown(directory: Path, make_node: MakeNode) -> None:
    cluster = Cluster(directory, make_node, cores=1, shards=8, env=settings())
    wei = person(cluster.nodes["n1"].start(), "wei")
    assert not wei("cluster")["protocolKnown"]
    eventually(lambda: wei("transfers", transfer(50_000_000, "a")) != "try-again")
    assert wei("transfers", transfer(50_000_000, "a")) == "over-limit"


@pytest.mark.long
def test_the_arbiter_keeps_the_floor_against_an_old_executable(restorable: Any) -> None:  # noqa: F811
    fleet = restorable[0].start()
    await_floor(fleet, TODAYS)
    node = fleet.nodes["n3"]
    assert node.stop() == 0
    node.binary = previous_binary()
    # Even without its disk, it learns the floor from the arbiter.
    shutil.rmtree(node.data)
    assert node.launch().wait() == 78
    assert f"protocol {TODAYS}" in node.log().splitlines()[-1]
    assert fleet.seen_by("n1")["protocol"] == TODAYS
    node.binary = None
    restart_pinned(node, is_emptied=True)
    fleet.wait_whole()
    assert set(spoken(fleet).values()) == {TODAYS}
