"""`downpour audit` over the journals of a cluster whose nodes died, left, or are ahead of the store."""

import json
import sqlite3

import pytest

from cluster import Cluster
from node import downpour, eventually
from test_topology_apply import topology

FEN, PACKETS, SLICES = 100_000, 1_000, 8


def grab(cluster, users, node="n1"):
    """How many fen they won."""
    with cluster.nodes[node].resp() as resp:
        return sum(int(resp.call(f"RAIN.GRAB rain {user}")[1]) for user in users)


def started(directory, make_node, **rest):
    cluster = Cluster(directory, make_node, replicas=2, shards=16, **rest).start()
    cluster.wait_settled()
    cluster.nodes["n1"].resp().call(
        f"RAIN.CREATE rain AMOUNT {FEN} COUNT {PACKETS} SLICES {SLICES}")
    return cluster


def audit(cluster, names=None):
    data = [word for name in names or cluster.names
            for word in ("--data", cluster.nodes[name].data)]
    result = downpour("audit", *data, "--store", f"sqlite:{cluster.directory}/shared.sqlite",
                      "--json", timeout=120)
    return result.returncode, json.loads(result.stdout)


def change(cluster, sql):
    with sqlite3.connect(cluster.directory / "shared.sqlite", timeout=30) as store:
        store.execute(sql)


@pytest.mark.long
def test_after_all_nodes_died_pools_are_compared_as_before(directory, make_node):
    cluster = started(directory, make_node)
    won = grab(cluster, range(200))

    def whole():
        code, report = audit(cluster)
        assert code == 0, report
        return (report["claimsFen"], report["pools"], report["slices"]) == (won, 1, SLICES)
    eventually(whole, 30, "all of it in the store")
    for node in cluster.nodes.values():
        node.kill()
    for node in cluster.nodes.values():
        node.launch()
    for node in cluster.nodes.values():
        node.start_launched()
    cluster.wait_settled()
    eventually(whole, 30, "the same after the start")
    change(cluster, "UPDATE rains SET amount = amount + 1")
    code, report = audit(cluster)
    assert code == 1 and "pools that differ" in report["findings"][0]


@pytest.mark.long
def test_the_journals_of_nodes_that_left_are_not_needed(directory, make_node):
    cluster = started(directory, make_node, spare=["n4", "n5"])
    won = grab(cluster, range(200))
    for name in ("n4", "n5"):
        cluster.add(name)
    cluster.wait_linked()
    staying = ["n4", "n5"]
    moved = topology(cluster, "apply", cluster.file_of(staying), node="n4")
    assert moved.returncode == 0, moved.stderr
    for name in ("n1", "n2", "n3"):
        assert cluster.nodes[name].stop() == 0
    won += grab(cluster, range(200, 300), "n4")

    def whole():
        code, report = audit(cluster, staying)
        assert code == 0, report
        return report["claims"] + report["rowsBeyondJournal"] == 300
    eventually(whole, 30, "every claim, compared or older")
    assert audit(cluster, staying)[1]["poolsBeyondJournal"] == 1
    change(cluster, "UPDATE claims SET amount = amount + 1 "
                    "WHERE grant_id = (SELECT grant_id FROM claims ORDER BY granted_at LIMIT 1)")
    assert audit(cluster, staying)[0] == 1


@pytest.mark.long
def test_what_the_store_is_still_to_take_is_told(directory, make_node):
    cluster = started(directory, make_node)
    before = grab(cluster, range(50))
    eventually(lambda: audit(cluster)[1]["claimsFen"] == before, 30, "the first claims")
    store = sqlite3.connect(directory / "shared.sqlite", timeout=30, isolation_level=None)
    store.execute("BEGIN IMMEDIATE")
    later = grab(cluster, range(50, 90))

    def told():
        code, report = audit(cluster)
        assert code == 0 and report["claimsFen"] == before, report
        return report["unstoredEntries"] >= 40 and report["unstoredFen"] == later
    eventually(told, 30, "40 claims that the store lacks")
    store.execute("ROLLBACK")
    eventually(lambda: audit(cluster)[1]["claimsFen"] == before + later, 30, "all of them")
    assert audit(cluster)[1]["unstoredEntries"] == 0
