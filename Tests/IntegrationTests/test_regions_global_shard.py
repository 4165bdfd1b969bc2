"""Shard 0, which all regions need, on three real nodes: one in `here`, and two in `east`."""

import json

import pytest

import rooms
from cluster import Cluster
from failover import status
from node import downpour, eventually, never
from operators import admin_url
from rooms import command
from wallets import fund


@pytest.mark.long
def test_gifts_go_on_in_the_arbiters_region_while_the_other_is_down(directory, make_node, join):
    cluster = Cluster(directory, make_node, cores=1, shards=32, arbiter="store",
                      regions={"n2": "east"}, env=rooms.UNLIMITED)
    text = cluster.file.read_text().replace("- name: here\n", "- name: here\n    homes: [here]\n")
    cluster.file.write_text(text)
    near, *far = cluster.start().nodes.values()
    fund(near, 1000, "user@here:7")
    command(near, "GIFT.SET rose PRICE 10")
    command(near, "ROOM.OPEN hall@here HOST host WALLET_REGION here")

    # The key alone moves nothing, also when a node starts with it.
    cluster.file.write_text(text + "arbiter-region: here\n")
    near.stop()
    near.start()
    eventually(lambda: "shard 0, which all regions need, is in east (n" in status(near).stdout)
    plan = downpour("topology", "plan", cluster.file, "--admin", admin_url(near))
    assert "east to here (n1)" in plan.stdout and "with the arbiter" in plan.stdout, plan.stdout
    done = downpour("topology", "apply", cluster.file, "--admin", admin_url(near))
    assert done.returncode == 0, done.stderr
    eventually(lambda: json.loads(status(near, "--json").stdout)["globalShard"]
               == {"region": "here", "nodes": ["n1"]})

    viewer = join(near, "7", "hall@here", claims={"wallet_region": "here"})
    for node in far:
        node.kill()
    # The list of revocations would be stale after 10 s.
    never(lambda: rooms.metric(near, "downpour_access_list_stale"), 13)
    sent = viewer.rpc("gift.send", room="hall@here", gift="rose", price=10, key="k")
    assert sent["balance"] == 990
