"""A tap has one outcome, in the JavaScript client and in the helpers for Android and iOS."""

import json
import os
import subprocess
from pathlib import Path

import pytest

import jdks
import test_phones
import tokens
from node import ROOT, eventually
from servers import MissingTool, need_jdk, program
from test_cluster_layouts import call, is_as_planned
from test_phones import SIGNED, edge_of, play, start_cluster

app, proxies = test_phones.app, test_phones.proxies

HELPERS, DRIVERS = ROOT / "Sources/Mobile", ROOT / "Tests/MobileHelpers"
ANDROID_JSON = Path("/usr/share/java/json-android.jar")


@pytest.fixture(scope="module")
def drivers(tmp_path_factory):
    """The commands that run the two helpers, as the scenarios read them from APPS."""
    need_jdk()
    if not ANDROID_JSON.exists():
        raise MissingTool(f"{ANDROID_JSON} is not installed: ./topology/install-packages test")
    folder = tmp_path_factory.mktemp("drivers")
    jdks.run("javac", "--release", "8", "-encoding", "UTF-8", "-Xlint:all,-options,-path",
             "-Werror", "-cp", ANDROID_JSON, "-d", folder, HELPERS / "DownpourTaps.java",
             DRIVERS / "Driver.java", DRIVERS / "SystemClock.java")
    jdks.run("swiftc", "-swift-version", "6", "-warnings-as-errors", "-o", folder / "ios",
             HELPERS / "DownpourTaps.swift", DRIVERS / "Driver.swift")
    java = ["java", *jdks.QUICK, "-Xmx32m", "-cp", f"{ANDROID_JSON}:{folder}", "Driver"]
    return json.dumps({"Android": java, "iOS": [str(folder / "ios")]})


def settled_cluster(directory, make_node):
    cluster = start_cluster(directory, make_node)
    eventually(lambda: all(map(is_as_planned, cluster.nodes.values())), 120)
    return cluster


@pytest.mark.parametrize("name", ["DownpourTaps.java", "DownpourTaps.swift"])
def test_a_helper_is_short_and_says_where_it_has_not_run(name):
    text = (HELPERS / name).read_text()
    assert text.count("\n") <= 400 and "has not run on a device" in text


@pytest.mark.long
def test_messages_and_outages_in_simulated_time(app):
    play(app, [], "outbox")


def test_a_deadline_over_http(start_node):
    node = start_node(env=SIGNED)
    assert call(node, "RAIN.CREATE", "gala", "AMOUNT", 500, "COUNT", 5, "LIMIT", 5) == "OK"

    def grab(deadline):
        headers = {"Idempotency-Key": "k", "Downpour-Deadline": str(deadline)}
        return node.request(
            "POST", "/v1/rains/gala/grab", tokens.bearer(tokens.user_token("ann")) | headers)

    for wrong in "soon", 0, -1, 1.5, 2**53:
        assert "Downpour-Deadline must be" in grab(wrong).json()["detail"]
    late = grab(1)
    assert late.status == 503 and late.json()["detail"].startswith("the deadline has passed;")
    assert call(node, "RAIN.CLAIMS", "gala", "ann") == []
    won, again = grab(2**53 - 1).json(), grab(1).json()
    assert again["replayed"] and (again["outcome"], again["packet"]) == ("granted", won["packet"])


@pytest.mark.long
def test_three_clients_give_the_same_outcomes_for_one_table_of_faults(
        app, drivers, directory, make_node):
    nodes = list(settled_cluster(directory, make_node).nodes.values())
    play(app, nodes, "faults", APPS=drivers)


@pytest.mark.long
def test_the_helpers_when_the_clock_is_set_or_the_phone_sleeps(app, drivers, start_node, tmp_path):
    library = tmp_path / "clocks.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, DRIVERS / "clocks.c"], check=True)
    node = start_node(env=SIGNED)
    play(app, [node, node], "clocks", APPS=drivers, CLOCKS=str(library))


@pytest.mark.long
@pytest.mark.load
def test_three_clients_leave_a_frozen_node_directly_and_behind_balancers(
        app, drivers, directory, make_node, request):
    cluster = settled_cluster(directory, make_node)
    nodes, fronts = list(cluster.nodes.values()), request.getfixturevalue("proxies")
    for proxy in fronts:
        proxy.export(cluster.file, "--admin", f"127.0.0.1:{nodes[0].port('admin')}")
        proxy.start()
    (directory / "fronts.pem").write_text("".join(proxy.cert.read_text() for proxy in fronts))
    play(app, nodes, "frozen-apps", APPS=drivers, NODE_EXTRA_CA_CERTS=str(directory / "fronts.pem"),
         FRONTS=json.dumps([f"https://localhost:{proxy.port}" for proxy in fronts]))


@pytest.mark.long
@pytest.mark.parametrize("how", ["planned", "killed"])
def test_chat_through_a_restart_of_its_home(app, directory, make_node, how):
    cluster = settled_cluster(directory, make_node)
    nodes = list(cluster.nodes.values())
    env = os.environ | {"NODE_PATH": "/usr/share/nodejs", "EDGE": edge_of(nodes)}
    with subprocess.Popen([program("node"), "chat.mjs", how], cwd=app, env=env, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as viewers:
        assert viewers.stdout.readline() == "ready\n"
        if how == "planned":
            nodes[2].stop()
        else:
            nodes[2].kill()
        cluster.wait_settled(["n1", "n2"])
        nodes[2].start()
        eventually(lambda: all(map(is_as_planned, nodes)), 120)
        print(viewers.communicate(timeout=120)[0])
    assert viewers.returncode == 0
