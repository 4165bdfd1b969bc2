"""A cluster that is large enough to open its links on demand."""

import collections
import subprocess
from types import SimpleNamespace

import pytest

from cluster import Cluster
from node import eventually
from resp import encode
from test_cluster_links import dropping, status
from test_cluster_nearest import start_nodes
from test_namespaces import inside, network  # noqa: F401
from test_retired import metric, pipe


@pytest.mark.long
def test_links_without_heartbeats_are_still_found_broken(network, directory, make_node):  # noqa: F811
    for number in range(4, 11):
        network.add(f"n{number}", 10 + number)
    start_nodes(network, directory, make_node, {"here": list(network.host)})
    cluster = SimpleNamespace(network=network)

    def has_only_data_links():
        with inside(network.space["n1"]):
            lines = subprocess.check_output(["ss", "-Htn", "state", "established"], text=True)
        return lines.count(":7602") == 2 * 9 and status(cluster, "n3").returncode == 0

    eventually(has_only_data_links, 60, "two sockets for each peer")
    # All data links of n1 fail, so only new heartbeat links can show that it still runs.
    with dropping(cluster, "n1", "meta length gt 1400"):
        eventually(lambda: "the link between n1 and n2 is broken" in status(cluster, "n3").stdout,
                   30, "the broken link")
    eventually(has_only_data_links, 120, "the recovery")


@pytest.mark.long
@pytest.mark.load
def test_loops_dial_when_they_have_something_to_send(directory, make_node):
    more = [f"n{number}" for number in range(4, 11)]
    cluster = Cluster(directory, make_node, spare=more)
    cluster.names += more
    cluster.file = cluster.file_of(cluster.names)
    cluster.nodes = {name: cluster.make(name, cores=3) for name in cluster.names}
    nodes = list(cluster.start().nodes.values())

    def dialed():
        """The links to n1."""
        query = ["ss", "-Htn", "state", "established", f"sport = :{cluster.ports['n1']['bus']}"]
        return len(subprocess.check_output(query).splitlines())

    def grabs(node, users):
        with node.resp(timeout=30) as connection:
            connection.send(b"".join(encode("RAIN.GRAB", "r", user) for user in users))
            return collections.Counter(connection.read()[0] for _ in users)

    eventually(lambda: dialed() == 9, what="one link from each peer")
    assert pipe(nodes[0], [("RAIN.CREATE", "r", "AMOUNT", 20_000, "COUNT", 20_000)]) == ["OK"]
    # Each connection lands on another loop.
    for turn in range(30):
        users = [*range(turn * 50, turn * 50 + 50)] * 2
        assert grabs(nodes[turn // 3], users) == {"granted": 50, "repeat": 50}
    assert dialed() > 18

    assert nodes[9].stop() == 0
    nodes[9].start()
    cluster.wait_linked()
    replies = pipe(nodes[9], [("RAIN.GRAB", "r", user) for user in range(24_000)])
    assert collections.Counter(reply[0] for reply in replies) == {
        "repeat": 1_500, "granted": 18_500, "soldout": 4_000}
    assert metric([nodes[9]], "downpour_door_refusals_total") > 0
