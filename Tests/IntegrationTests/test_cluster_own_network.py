"""A node whose own network is not there yet, or goes away for a moment."""

import re
import subprocess

import pytest

from node import BINARY, clean_environment, eventually
from test_namespaces import Cluster, inside, ip, network  # noqa: F401

HOST = "edge-1.downpour.test"


def gossip_count(cluster, name, series):
    page = cluster.get(name, "/metrics", 7603).body.decode()
    return float(re.search(rf"^downpour_gossip_{re.escape(series)} (\S+)$", page, re.M)[1])


def test_gossip_goes_on_after_the_nodes_own_link_was_down(
        network, directory, make_node):  # noqa: F811
    cluster = Cluster(directory, make_node, network)
    cluster.start()
    ip("-n", network.space["n2"], "link", "set", "eth0", "down")
    eventually(lambda: "closed the gossip socket" in cluster.nodes["n2"].log(), 30, "the warning")
    ip("-n", network.space["n2"], "link", "set", "eth0", "up")
    received = 'datagrams_total{direction="received"}'
    before = gossip_count(cluster, "n2", received)
    eventually(lambda: gossip_count(cluster, "n2", received) > before + 3, 60, "datagrams")
    cluster.wait_one_view()
    assert gossip_count(cluster, "n2", "socket_losses_total") >= 1


@pytest.fixture
def nameless(network, directory):  # noqa: F811
    """A node that listens at HOST. Its only source of names is `directory / "hosts"`."""
    (directory / "hosts").write_text("")
    (directory / "nsswitch.conf").write_text("hosts: files\n")
    script = ('mount --bind "$0/hosts" /etc/hosts && '
              'mount --bind "$0/nsswitch.conf" /etc/nsswitch.conf && exec "$@"')
    with inside(network.space["n1"]), open(directory / "log", "w") as log:
        process = subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", script, directory, BINARY, "node", "--insecure",
             "--data", directory / "data", "--ready-file", directory / "ready.json",
             "--http", f"{HOST}:7600"],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=clean_environment())
    yield process
    process.kill()
    process.wait()


def test_a_node_waits_until_its_own_name_resolves(nameless, directory):
    eventually(lambda: "host name to resolve" in (directory / "log").read_text(), what="a warning")
    with open(directory / "hosts", "a") as hosts:
        hosts.write(f"127.0.0.1 {HOST}\n")
    eventually((directory / "ready.json").exists, 30, "the ready file")
    assert nameless.poll() is None


@pytest.mark.long
def test_a_name_that_never_resolves_ends_the_node_with_try_later(nameless, directory):
    assert nameless.wait(60) == 75
    assert f"{HOST} does not resolve" in (directory / "log").read_text()
