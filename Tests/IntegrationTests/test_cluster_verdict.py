"""One verdict on the cluster: in status, the admin API and the metrics, whichever node is asked."""

import json
import re
import signal

import pytest

from cluster import Cluster, free_ports
from failover import status
from node import downpour, eventually

TOKEN = "an-admin-token-of-enough-length-for-a-node"


def five_nodes(directory, make_node, **options):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=32, spare=["n4", "n5"],
                      **options)
    cluster.names += ["n4", "n5"]
    cluster.file = cluster.file_of(cluster.names)
    cluster.nodes = {name: cluster.make(name, cores=1) for name in cluster.names}
    return cluster.start()


def agreed(nodes, *kinds):
    """Waits until every node has these kinds of problems in all three places, and returns them."""
    def problems(node):
        done = downpour("cluster", "status", "--json", "--admin", node.ready["admin"],
                        env={"DOWNPOUR_ADMIN_TOKEN": TOKEN})
        listed = json.loads(done.stdout)["problems"]
        assert [problem["kind"] for problem in listed] == list(kinds), listed
        assert done.returncode == bool(kinds)
        served = node.request("GET", "/v1/verdict", {"Authorization": f"Bearer {TOKEN}"},
                              listener="admin").json()
        assert served == {"problems": listed}
        metrics = node.request("GET", "/metrics", listener="admin").body.decode()
        gauges = dict(re.findall(r'^downpour_problem\{problem="(\w+)".* (\d)$', metrics, re.M))
        assert gauges and [kind for kind, value in gauges.items() if value == "1"] == list(kinds)
        return listed

    def are_equal():
        first, *others = map(problems, nodes)
        assert all(other == first for other in others)
        return [first]
    return eventually(are_equal, 90, f"the verdict {kinds}")[0]


def test_regions_of_three_and_two_nodes_agree_on_health_and_on_lost_copies(directory, make_node):
    cluster = five_nodes(directory, make_node, regions={"n4": "west"},
                         env={"DOWNPOUR_ADMIN_TOKEN": TOKEN})
    nodes = list(cluster.nodes.values())
    agreed(nodes)
    # By now the small region's witness has been silent for longer than a partner may be.
    for name in cluster.names:
        assert cluster.seen_by(name)["unserved"] == cluster.seen_by(name)["short"] == 0

    lost = sum(member["shards"] for member in cluster.seen_by("n1")["nodes"]
               if member["region"] == "west")
    for node in nodes[3:]:
        node.signal(signal.SIGSTOP)
    for node in nodes[3:]:
        node.kill()
    worst, down = agreed(nodes[:3], "shards_unserved", "node_down")
    assert (worst["count"], down["subjects"]) == (lost, ["n4", "n5"])
    assert "downpour recover" in worst["remedy"]
    addresses = ",".join(node.ready["admin"] for node in nodes[::-1])
    done = downpour("cluster", "status", "--admin", addresses, env={"DOWNPOUR_ADMIN_TOKEN": TOKEN})
    assert "2 problems" in done.stdout and f"worst: {lost} of 32 shards" in done.stdout
    assert done.returncode == 1 and "healthy" not in done.stdout


@pytest.mark.parametrize("end", ["RAIN.RESOLVE eve b RELEASE", "RAIN.CLOSE eve"])
def test_users_who_are_left_out_stay_in_the_verdict_after_a_return(start_node, end):
    node = start_node()
    node.resp().call("RAIN.CREATE eve AMOUNT 9000 COUNT 900 SLICES 4 DURABILITY memory")
    assert node.resp().call("RAIN.GRAB eve 1")[0] == "granted"
    agreed([node])
    assert "test-1 is healthy\n" in status(node).stdout
    node.kill()
    node.start()
    agreed([node], "users_left_out", "units_quarantined")
    node.resp().call("RAIN.RESOLVE eve a RETURN")
    [problem] = agreed([node], "users_left_out")
    assert "100 %" in problem["summary"] and problem["summary"].endswith(" eve")
    assert node.resp().call("RAIN.GRAB eve 2")[0] == "lost"
    node.resp().call(end)
    agreed([node])


def test_each_address_that_does_not_reply_is_named():
    addresses = [f"127.0.0.1:{port}" for port in free_ports(2)]
    done = downpour("rain", "list", "--admin", ",".join(addresses))
    assert done.returncode == 69 and all(address in done.stderr for address in addresses)
