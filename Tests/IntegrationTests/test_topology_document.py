"""The applied topology is a document that operators can read, and that outlives a restore."""

import json
import os
import pty
import re
import select
import socket
import sqlite3
import subprocess
import time
from contextlib import closing

import pytest

from cluster import NAMES, Cluster, free_ports
from etcd_servers import Etcd
from node import BINARY, clean_environment, downpour, eventually
from servers import MariaDB, wait_for_lag
from test_replicas import insist

# `store feed` reads every journal file to its end.
SMALL_SEGMENTS = {"DOWNPOUR_SEGMENT_BYTES": "262144"}


class Fleet(Cluster):
    def __init__(self, directory, make_node, **options):
        super().__init__(directory, make_node, cores=1, replicas=2, shards=8, spare=["n4", "n5"],
                         **options)
        for node in self.nodes.values():
            node.env |= SMALL_SEGMENTS
        self.env |= SMALL_SEGMENTS
        self.admin = f"127.0.0.1:{self.ports['n1']['admin']}"

    def topology(self, *words):
        done = downpour("topology", *words, "--admin", self.admin, timeout=180)
        assert done.returncode == 0, done.stderr
        return done

    def document(self):
        return json.loads(self.topology("show", "--json").stdout)

    def launch(self, *words, **streams):
        return subprocess.Popen([BINARY, "topology", *words, "--admin", self.admin],
                                env=clean_environment(None), text=True, **streams)

    def apply_at_terminal(self, typed, *words):
        keyboard, terminal = pty.openpty()
        try:
            os.write(keyboard, typed)
            return self.launch("apply", *words, stdin=terminal, stderr=terminal).wait(120)
        finally:
            os.close(keyboard)
            os.close(terminal)

    def peers_in_metrics(self):
        text = self.nodes["n1"].request("GET", "/metrics", listener="admin").body.decode()
        return set(re.findall(r'^downpour_member_\w+\{node="(\w+)"', text, re.MULTILINE))

    def accept(self):
        done = downpour("cluster", "arbiter", "accept", env=self.env)
        assert done.returncode == 0, done.stderr

    def wait_whole(self):
        eventually(lambda: downpour("cluster", "arbiter", "status", env=self.env).returncode == 0,
                   60, "all reports")
        self.wait_linked()
        eventually(lambda: self.topology("status"), 120, "all shards in their places")

    def grab(self, users):
        with self.nodes["n1"].resp() as resp:
            return [insist(resp, "RAIN.GRAB", "rain", user)[1:3] for user in users]


def test_changes_are_named_confirmed_and_remembered(directory, make_node):
    fleet = Fleet(directory, make_node).start()
    edited = directory / "edited.yaml"
    edited.write_text(fleet.topology("show").stdout)
    assert edited.read_text().startswith(fleet.file.read_text())
    unchanged = fleet.topology("plan", edited).stdout
    assert "no change" in unchanged and "the applied topology" in unchanged

    edited.write_text("# 春晚\n" + edited.read_text().replace("arbiter: store", "arbiter: etcd")
                      .replace("n2, host: 127.0.0.1", "n2, host: 127.0.0.2"))
    plan = json.loads(fleet.topology("plan", edited, "--json").stdout)
    assert plan["changes"] == ["~ arbiter: store → etcd", "~ node n2 (host: 127.0.0.1 → 127.0.0.2)"]
    for text in (fleet.topology("apply", edited).stderr, fleet.topology("status", edited).stderr,
                 fleet.topology("show").stdout):
        assert "restart n2 with this file" in text and "cluster arbiter move" in text
    assert text.startswith("# 春晚\n") and text.count("#> version") == 1

    fewer = fleet.file_of(["n1", "n2"])
    for file in ("regions: [", fewer.read_text()):
        body = {"version": 2, "members": [["n1", "n2"]] * 8, "file": file}
        reply = fleet.nodes["n1"].request("POST", "/v1/topology", body=body, listener="admin")
        assert reply.status == 400
    assert fleet.apply_at_terminal(b"no\n", fewer) == 1
    edited.write_text(fleet.file.read_text().replace("replicas: 2", "replicas: 1"))
    assert fleet.apply_at_terminal(b"no\n", edited) == 1
    assert fleet.document()["version"] == 2
    fleet.topology("pause")
    assert "this removes n3. Keep" in fleet.topology("apply", fewer, "--no-wait").stderr
    fleet.topology("abort")
    assert fleet.document()["file"].startswith("# 春晚\n")
    assert fleet.apply_at_terminal(b"yes\n", fewer) == 0
    history = fleet.document()["history"]
    assert [one["action"] for one in history] == ["found", "apply", "apply", "abort", "apply"]
    assert "- node n3" in history[-1]["lines"]

    assert fleet.peers_in_metrics() == {"n2", "n3"}
    assert fleet.nodes["n3"].stop() == 0
    eventually(lambda: fleet.peers_in_metrics() == {"n2"}, 30, "metrics without n3")
    assert [one["name"] for one in fleet.seen_by("n1")["removed"]] == ["n3"]

    # A placement that comes without a file outdates the recorded one.
    body = {"version": fleet.document()["version"], "members": [["n1", "n2"]] * 8}
    reply = fleet.nodes["n1"].request("POST", "/v1/topology", body=body, listener="admin")
    assert reply.status == 200
    assert "no applied file" in fleet.topology("plan", fewer).stdout


@pytest.mark.long
def test_a_removed_node_is_not_dialled_until_it_returns(directory, make_node):
    fleet = Fleet(directory, make_node).start()
    assert fleet.apply_at_terminal(b"", fleet.file_of(["n1", "n2"]), "--yes") == 0
    assert fleet.nodes["n3"].stop() == 0

    def is_left_alone():
        with socket.create_server(("127.0.0.1", fleet.ports["n3"]["bus"])) as listener:
            return not select.select([listener], [], [], 12)[0]
    eventually(is_left_alone, 60, "no more connections")

    with fleet.launch("apply", fleet.file, stderr=subprocess.PIPE) as apply:
        try:
            assert any("for n3," in line and "not running" in line for line in apply.stderr)
            fleet.nodes["n3"].start()
            assert apply.wait(120) == 0
        finally:
            apply.kill()
    fleet.wait_linked()

    fleet.nodes["n3"].kill()
    recovery = ("recover", "--gone", "n3", "--yes", "--admin", fleet.admin)
    eventually(lambda: "forgotten: n3" in downpour(*recovery).stdout, 90, "a forgotten node")
    eventually(lambda: fleet.peers_in_metrics() == {"n2"}, 30, "metrics without n3")
    document = fleet.document()
    assert "n3" not in document["file"] and document["history"][-1]["action"] == "forget"


def copy_sqlite(source, target):
    with closing(sqlite3.connect(source)) as old, closing(sqlite3.connect(target)) as new:
        old.backup(new)


@pytest.fixture(params=["sqlite", "mysql", "etcd"])
def restorable(request, directory, make_node):
    """A cluster, and functions that copy its arbiter to a path and bring it back from there."""
    if request.param == "sqlite":
        live = directory / "shared.sqlite.arbiter"
        yield (Fleet(directory, make_node), lambda path: copy_sqlite(live, path),
               lambda path: copy_sqlite(path, live))
    elif request.param == "etcd":
        etcd = Etcd(directory)
        request.addfinalizer(etcd.kill)
        etcd.start()
        yield (Fleet(directory, make_node, arbiter="etcd", env={"DOWNPOUR_ETCD_URLS": etcd.urls}),
               lambda path: etcd.control("snapshot", "save", path, at=etcd.members[0]),
               etcd.replace)
    else:
        maria = MariaDB(directory / "maria", *free_ports(1)).start()
        request.addfinalizer(maria.kill)

        def restore(path):
            maria.sql("SET GLOBAL read_only = 1")
            maria.restore(path.read_bytes())
            maria.sql("SET GLOBAL read_only = 0")
        yield (Fleet(directory, make_node, store=maria.url),
               lambda path: path.write_bytes(maria.dump()), restore)


@pytest.mark.long
def test_a_restored_arbiter_takes_the_new_addresses_and_drops_no_backup(restorable, directory):
    fleet, back_up, restore = restorable
    fleet.start().wait_whole()
    back_up(directory / "before")
    for name, port in zip(NAMES, free_ports(3)):
        assert fleet.nodes[name].stop() == 0
        fleet.ports[name]["bus"] = port
        fleet.file_of(NAMES)
        fleet.nodes[name] = fleet.make(name, cores=1).start()
        fleet.wait_whole()

    def places():
        return [(one["bus"], one["epoch"], one["linked"])
                for name in NAMES for one in fleet.seen_by(name)["nodes"]]
    before = eventually(lambda: (seen := places())[:3] * 3 == seen and seen)
    restore(directory / "before")
    fleet.accept()
    # Each node reads the arbiter once a second.
    for _ in range(60):
        assert places() == before
        time.sleep(0.05)
    fleet.wait_whole()
    assert places() == before


@pytest.mark.long
def test_a_restored_arbiter_gets_the_topology_from_the_nodes(restorable, directory):
    fleet, back_up, restore = restorable
    nodes = fleet.start().nodes
    with nodes["n1"].resp() as resp:
        insist(resp, "RAIN.CREATE", "rain", "AMOUNT", 100_000, "COUNT", 1_000, "SLICES", 8)
    told = fleet.grab(range(40))
    wait_for_lag(nodes.values())
    back_up(directory / "three")
    fleet.add("n4")
    fleet.topology("apply", fleet.add("n5"))
    told += fleet.grab(range(40, 80))
    history = fleet.document()["history"]

    def check():
        eventually(lambda: downpour("store", "feed", "--admin", fleet.admin, "--store",
                                    fleet.env["DOWNPOUR_STORE_URL"]).returncode == 0, 90, "a feed")
        fleet.wait_whole()
        document = fleet.document()
        assert [one["name"] for one in document["nodes"]] == [*NAMES, "n4", "n5"]
        assert document["history"] == history
        assert fleet.grab(range(80)) == told

    # Under running nodes. One of them starts too early.
    restore(directory / "three")
    nodes["n5"].kill()
    nodes["n5"].launch()
    eventually(lambda: "older than this disk" in nodes["n5"].log(), 60, "a node that waits")
    fleet.accept()
    nodes["n5"].start_launched()
    check()

    # The same copy again, while no node runs.
    for node in nodes.values():
        node.process.terminate()
    assert [node.wait(60) for node in nodes.values()] == [0] * 5
    restore(directory / "three")
    fleet.accept()
    for node in reversed(nodes.values()):
        node.start()
    check()

    # Removed nodes are not awaited, and a copy can be restored twice.
    wait_for_lag(nodes.values())
    back_up(directory / "five")
    fleet.names = list(NAMES)
    fleet.topology("apply", fleet.file_of(NAMES))
    assert [nodes[name].stop() for name in ("n4", "n5")] == [0, 0]
    for _ in range(2):
        restore(directory / "five")
        fleet.accept()
        fleet.wait_whole()
        assert fleet.document()["file"] == fleet.file_of(NAMES).read_text()
    nodes["n2"].kill()
    assert fleet.grab(range(80)) == told


def test_an_aborted_growth_removes_the_new_nodes(directory, make_node):
    fleet = Fleet(directory, make_node).start()
    fleet.topology("pause")
    fleet.topology("apply", fleet.add("n4"), "--no-wait")
    fleet.topology("abort")
    eventually(lambda: fleet.topology("status"), 60, "all shards in their places")

    def status():
        done = downpour("cluster", "status", "--admin", fleet.admin)
        assert done.returncode == 0 and "3 of 3 nodes are healthy" in done.stdout, done.stdout
        return done.stdout
    eventually(lambda: "removed, and without shards: n4" in status(), 60, "n4 apart")
    fleet.nodes["n4"].kill()
    eventually(lambda: "n4" not in status(), 60, "a cluster of three")
    # An acceptance waits for the same nodes as a switchover does.
    fleet.accept()
    fleet.names.remove("n4")
    fleet.wait_whole()
