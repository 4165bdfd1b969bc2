"""Shards do not move while many nodes are failing, unless an operator overrides that."""

import pytest

import rooms
from backups import succeeds
from cluster import NAMES, Cluster
from node import eventually, never


@pytest.mark.long
def test_apply_overrides_the_freeze_for_its_own_moves(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8, spare=["n4", "n5"])
    cluster.start()
    nodes = [cluster.nodes[name] for name in NAMES]
    admin = ["--admin", nodes[0].ready["admin"]]
    succeeds("topology", "apply", cluster.file, *admin)
    for name in ("n4", "n5"):
        cluster.add(name)
    cluster.wait_linked()
    for name in ("n4", "n5"):
        cluster.nodes[name].kill()

    def all_frozen():
        return all(rooms.metric(node, "downpour_rebalancing_frozen") for node in nodes)

    def copies_on_third():
        return next(one["copies"] for one in cluster.seen_by("n1")["nodes"] if one["name"] == "n3")

    eventually(all_frozen, 30, "the freeze")
    before, smaller = copies_on_third(), cluster.file_of(["n1", "n2"])
    assert "--ignore-freeze" in succeeds("topology", "apply", smaller, "--no-wait", *admin).stdout
    never(lambda: copies_on_third() < before, 3)
    succeeds("topology", "apply", smaller, "--ignore-freeze", *admin)
    eventually(lambda: copies_on_third() == 0)
    # The freeze has not ended by itself, and counts again once the moves are done.
    eventually(all_frozen, 5, "the freeze after the moves")
