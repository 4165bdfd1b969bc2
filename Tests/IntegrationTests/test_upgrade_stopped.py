"""Upgrades with all nodes stopped, which is the only way from a release before the previous one."""

import hashlib
import signal
import sqlite3
from contextlib import closing

import pytest

import wallets
from cluster import Cluster
from coordination import insist, pipeline, start_together, store_rows
from frozen import Fixture, Site
from node import eventually
from releases import FORMER, TODAYS, previous_binary
from servers import wait_for_lag
from test_cluster_audit import audit
from test_upgrade import spoken
from test_upgrade_floor import await_rejection
from test_upgrade_previous import check, prepare, spend

# While its own upgrade is not finished, the previous release speaks as the one before it.
OUTDATED = FORMER - 1


def contents(folder):
    return {path: path.is_file() and hashlib.sha256(path.read_bytes()).digest()
            for path in folder.rglob("*")}


def old_cluster(directory, make_node, protocol):
    cluster = Cluster(directory, make_node, cores=1, shards=16, replicas=2, env=wallets.SETTINGS)
    for node in cluster.nodes.values():
        node.binary = previous_binary()
        if protocol != FORMER:
            node.env["DOWNPOUR_PROTOCOL"] = str(protocol)
    return cluster.start()


def install(*nodes):
    for node in nodes:
        node.binary = None
        node.env.pop("DOWNPOUR_PROTOCOL", None)


def stop_together(nodes):
    for node in nodes:
        node.signal(signal.SIGTERM)
    assert {node.wait(120) for node in nodes} == {0}


def grab(nodes, users):
    """The outcomes, and the packets by user."""
    replies = {user: insist(nodes, "RAIN.GRAB", "early", user) for user in users}
    return {reply[0] for reply in replies.values()}, {
        user: reply[1:3] for user, reply in replies.items()}


@pytest.mark.long
@pytest.mark.parametrize("is_one_down", [False, True], ids=["all", "one-down"])
@pytest.mark.parametrize("protocol", [OUTDATED, FORMER])
def test_a_stopped_cluster_is_upgraded(directory, make_node, protocol, is_one_down):
    cluster = old_cluster(directory, make_node, protocol)
    *others, last = nodes = list(cluster.nodes.values())
    insist(nodes, "RAIN.CREATE early AMOUNT 10000 COUNT 100 SLICES 8")
    _, won = grab(nodes, range(40))
    prepare(nodes)
    spend(nodes, 0)
    if is_one_down:
        assert last.stop() == 0
        cluster.wait_settled(among=["n1", "n2"])
    running = others if is_one_down else nodes
    stop_together(running)

    install(*running)
    start_together(running)
    assert grab(running, range(40)) == ({"repeat"}, won)
    assert grab(running, range(40, 60))[0] == {"granted"}
    spend(running, 1)
    if is_one_down:
        assert cluster.seen_by("n1")["protocol"] == FORMER
        if protocol < FORMER:
            # It returns with its old executable, and keeps no new node from restarting.
            last.launch()
            await_rejection(nodes[0].ready["admin"], protocol)
            assert nodes[0].stop() == 0
            nodes[0].start()
            assert grab(running, range(60))[0] == {"repeat"}
            last.kill()
        install(last)
        last.start()
    cluster.wait_linked()
    cluster.wait_settled()
    eventually(lambda: set(spoken(cluster).values()) == {TODAYS})
    check(nodes, 2)
    wait_for_lag(nodes)
    stop_together(nodes)
    code, report = audit(cluster)
    assert (code, report["claims"]) == (0, 60 + 16), report


@pytest.mark.long
def test_a_new_node_does_not_start_beside_an_outdated_one(directory, make_node):
    def shared():
        """The store's schema, whose rows the other nodes go on writing, and the whole arbiter."""
        with closing(sqlite3.connect(directory / "shared.sqlite.arbiter", timeout=30)) as arbiter:
            return list(arbiter.iterdump()), [store_rows(node, sql) for sql in (
                "SELECT name, sql FROM sqlite_master ORDER BY name", "PRAGMA user_version")]

    cluster = old_cluster(directory, make_node, OUTDATED)
    node, *_ = nodes = list(cluster.nodes.values())
    insist(nodes, "RAIN.CREATE early AMOUNT 10000 COUNT 100 SLICES 8")
    _, won = grab(nodes, range(20))
    wait_for_lag(nodes)
    assert node.stop() == 0
    cluster.wait_settled(among=["n2", "n3"])
    old, files, tables = (node.binary, dict(node.env)), contents(node.data), shared()

    install(node)
    assert node.launch().wait() == 78
    assert f"node n2 is running with protocol {OUTDATED}" in node.log()
    assert (contents(node.data), shared()) == (files, tables)

    node.binary, node.env = old
    node.start()
    cluster.wait_linked()
    cluster.wait_settled()
    assert grab(nodes, range(20)) == ({"repeat"}, won)
    assert set(spoken(cluster).values()) == {OUTDATED}


@pytest.mark.parametrize("fixture", [Fixture("node", 24), Fixture("cluster", OUTDATED)],
                         ids=lambda fixture: fixture.name)
def test_a_pin_cannot_keep_the_way_back_to_an_outdated_release(directory, make_node, fixture):
    site = Site(fixture, directory, make_node)
    site.unpack()
    node = site.nodes[0]
    files = contents(node.data)
    node.env["DOWNPOUR_PROTOCOL"] = str(fixture.protocol)
    assert node.launch().wait() == 78
    assert f"--protocol {fixture.protocol} cannot keep the way back" in node.log()
    assert contents(node.data) == files


@pytest.mark.parametrize("protocol", [11, OUTDATED])
def test_a_node_that_stays_down_holds_the_upgrade_open(directory, make_node, protocol):
    site = Site(Fixture("cluster", protocol), directory, make_node)
    recorded = site.unpack()
    *running, last = site.nodes
    start_together(running)
    grabs = {f"RAIN.GRAB {rain} {user} tap": ["repeat", fen, packet]
             for rain, wins in recorded["wins"].items() for user, fen, packet in wins}
    # The shards that have a copy on the third node wait for it, since all were killed.
    eventually(lambda: any(isinstance(reply, list) for reply in pipeline(running[0], grabs)))
    assert site.cluster.seen_by("n1")["protocol"] == FORMER
    last.start()
    site.await_protocol(TODAYS)
    assert {line: site.call(line)[:3] for line in grabs} == grabs
