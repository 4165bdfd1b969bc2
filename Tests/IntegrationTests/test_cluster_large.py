"""A cluster that is large enough to open its heartbeat links on demand."""

import subprocess
from types import SimpleNamespace

import pytest

from node import eventually
from test_cluster_links import dropping, status
from test_cluster_nearest import start_nodes
from test_namespaces import inside, network  # noqa: F401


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
