"""`downpour cluster stop`."""

import contextlib
import signal
import sqlite3

import pytest

import tokens
from front import NAMES, Cluster, is_replaced, with_rain
from node import downpour, eventually
from rooms import metric
from test_replicas import insist
from test_retired_sales import fields

TOKENS = {"DOWNPOUR_ADMIN_TOKEN": "a" * 32, "DOWNPOUR_ADMIN_READ_TOKEN": "r" * 32}


@pytest.fixture
def cluster(directory, make_node):
    made = with_rain(Cluster(directory, make_node, replicas=2, env=TOKENS))
    eventually(lambda: made.run("topology", "status"), 60)
    return made


def grabs(cluster):
    with cluster.resp("n2") as connection:
        return [connection.call("RAIN.GRAB", "rain", user)[1:3] for user in range(20)]


def configurations(cluster):
    with contextlib.closing(sqlite3.connect(f"{cluster.store}.arbiter", timeout=30)) as store:
        rows = sorted(store.execute("SELECT * FROM configurations"))
    assert len(rows) == 64
    return rows


def test_all_nodes_stop_with_their_shards_and_start_again(cluster):
    for path in "/v1/cluster/stop", "/v1/node/stop":
        for token, status in ("r" * 32, 403), ("route.1.99999999999999.0", 401), ("a" * 32, 400):
            assert cluster.get("n2", path, 7603, tokens.bearer(token), "POST").status == status
    cluster.run("cluster", "stop", "--prepare")
    assert "prepared to stop" in cluster.run("cluster", "status", code=1).stdout
    cluster.run("cluster", "stop", "--cancel")
    eventually(lambda: cluster.run("cluster", "status"))
    won, before = grabs(cluster), configurations(cluster)
    assert "stopping n1, n2, n3" in cluster.run("cluster", "stop").stdout
    assert [node.wait() for node in cluster.nodes.values()] == [0, 0, 0]
    assert configurations(cluster) == before
    cluster.start()
    assert grabs(cluster) == won


@pytest.mark.long
def test_prepared_nodes_may_stop_one_after_another(cluster):
    cluster.run("cluster", "stop", "--prepare")
    before = configurations(cluster)
    assert [cluster.nodes[name].stop() for name in NAMES] == [0, 0, 0]
    assert configurations(cluster) == before


@pytest.mark.long
def test_no_node_stops_unless_all_that_run_agree(cluster):
    hidden = cluster.nodes["n3"]
    hidden.stop()
    hidden.options += ["--admin", "127.0.0.1:0"]
    hidden.start()
    eventually(lambda: cluster.run("topology", "status"), 60)
    said = cluster.run("cluster", "stop", code=1).stderr
    assert "n3 (" in said and "no node was stopped" in said
    hidden.stop()
    eventually(lambda: is_replaced(cluster, "n3"), 30, "the usual hand-over")

    result = cluster.run("cluster", "stop")
    assert "stopping n1, n2;" in result.stdout and "down: n3" in result.stderr
    # As when the machine is shut down meanwhile.
    eventually(lambda: "draining" in cluster.nodes["n1"].log())
    cluster.nodes["n1"].signal(signal.SIGTERM)
    assert [cluster.nodes[name].wait() for name in ("n1", "n2")] == [0, 0]


@pytest.mark.long
def test_a_late_boot_quarantines_nothing_of_a_rain_that_opens_later(cluster):
    with cluster.resp("n2") as connection:
        connection.call("RAIN.CREATE gala AMOUNT 300000 COUNT 30000 DURABILITY memory OPENS +5h")
    cluster.run("cluster", "stop")
    assert [node.wait() for node in cluster.nodes.values()] == [0, 0, 0]
    for name in "n1", "n2":
        cluster.nodes[name].launch()
    for name in "n1", "n2":
        cluster.nodes[name].start_launched()
    eventually(lambda: is_replaced(cluster, "n3"), 60, "the failover")
    cluster.nodes["n3"].start()
    with cluster.resp("n2") as connection:
        info = fields(insist(connection, "RAIN.INFO", "gala"))
    assert (info["quarantined"], info["remaining"]) == (0, 30000)


def test_status_shows_the_units_that_a_crash_has_quarantined(start_node):
    node = start_node()
    for rain in "later", "early":
        node.resp().call(f"RAIN.CREATE {rain} AMOUNT 700 COUNT 70 DURABILITY memory OPENS +5h")
    node.resp().call("RAIN.ALTER early now OPENS 0")
    node.kill()
    node.start()
    status = ("cluster", "status", "--admin", node.ready["admin"])
    said = downpour(*status).stdout
    assert "70 units" in said and "such as early\n" in said
    assert metric(node, "downpour_quarantined_units") == 70
    node.resp().call("RAIN.RESOLVE early r RETURN")
    assert "quarantined" not in downpour(*status).stdout


def test_a_single_node_is_no_cluster(start_node):
    node = start_node()
    for command in "stop", "balance":
        result = downpour("cluster", command, "--admin", node.ready["admin"])
        assert result.returncode == 1 and "cluster" in result.stderr
    assert node.alive()
