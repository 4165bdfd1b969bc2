"""Links that fail between running nodes: large packets are dropped, or those of one sender."""

import contextlib
import subprocess
import time

import pytest

from front import with_rain
from node import downpour, eventually
from resp import Closed, Failure, encode
from servers import program
from test_namespaces import NAMES, Cluster, crowd, inside, maria, network  # noqa: F401
from test_replicas import insist

# The simulator checks the bound of 5 s exactly. Here a busy machine may add to it.
SERVES_SECONDS = 15


@contextlib.contextmanager
def dropping(cluster, name, match, hooks=("input",)):
    """The node's firewall drops the packets that match, except on loopback."""
    def nft(rules):
        with inside(cluster.network.space[name]):
            subprocess.run([program("nft"), "-f", "-"], input=rules, text=True, check=True)

    side = {"input": "iifname", "output": "oifname"}
    nft("table ip fault {\n" + "".join(
        f"chain {hook} {{\ntype filter hook {hook} priority 0\n{side[hook]} eth0 {match} drop\n}}\n"
        for hook in hooks) + "}\n")
    yield
    nft("delete table ip fault\n")


def status(cluster, name):
    with inside(cluster.network.space[name]):
        return downpour("cluster", "status", "--admin", f"{cluster.network.host[name]}:7603")


def members(cluster, name):
    return {one["name"]: one for one in cluster.get(name, "/v1/cluster", 7603).json()["nodes"]}


def ready(cluster):
    return [name for name in NAMES if cluster.get(name, "/readyz").status == 200]


def grabs(cluster, name, users):
    """One pipeline of grabs. Returns the prizes; a user without one got an error or no reply."""
    prizes = {}
    with cluster.resp(name) as connection, contextlib.suppress(Closed, ConnectionError):
        connection.send(b"".join(encode("RAIN.GRAB", "rain", user) for user in users))
        for user in users:
            reply = connection.read()
            if not isinstance(reply, Failure):
                prizes[user] = reply[1:3]
    return prizes


def serves(cluster, names):
    return all(len(grabs(cluster, name, range(200))) == 200 for name in names)


def recovers(cluster, prizes):
    """The cluster becomes healthy by itself, and no prize that a user was told is lost."""
    eventually(lambda: status(cluster, "n3").returncode == 0 and ready(cluster) == NAMES
               and all(one["shards"] for one in members(cluster, "n3").values()), 90, "recovery")
    with cluster.resp("n1") as connection:
        for user, prize in prizes.items():
            assert insist(connection, "RAIN.GRAB", "rain", user)[:3] == ["repeat", *prize]


def lose_large_packets(cluster, hooks):
    healthy = ["n2", "n3"]
    with dropping(cluster, "n1", "meta length gt 1400", hooks):
        began = time.monotonic()
        prizes = grabs(cluster, "n2", range(1000, 2000))
        eventually(lambda: serves(cluster, healthy), SERVES_SECONDS, "replies for all shards")
        print(f"all shards serve after {time.monotonic() - began:.1f} s")
        eventually(lambda: members(cluster, "n2")["n1"]["copies"] == 0
                   and ready(cluster) == healthy, 30, "n1 without shards")
        told = status(cluster, "n3")
        assert told.returncode == 1
        assert "n1 and n3 is broken" in told.stdout
        # Once the others have made up for its copies, nothing changes: n1 is not tried again.
        eventually(lambda: cluster.get("n2", "/v1/cluster", 7603).json()["short"] == 0,
                   60, "all copies")
        assert members(cluster, "n2")["n1"]["copies"] == 0
        assert not members(cluster, "n2")["n1"]["linked"]
        assert "this node is sidelined" in cluster.nodes["n1"].log()
        assert not any("this node is sidelined" in cluster.nodes[name].log() for name in healthy)
    recovers(cluster, prizes)


@pytest.mark.long
def test_a_node_that_drops_large_packets_loses_its_shards_and_gets_them_back(
        network, directory, make_node):  # noqa: F811
    """It still reaches the arbiter, and so could drop its healthy partners."""
    cluster = with_rain(Cluster(directory, make_node, network, replicas=2))
    lose_large_packets(cluster, ("input",))


@pytest.mark.long
@pytest.mark.parametrize("hooks", [("output",), ("input", "output")], ids="-".join)
def test_large_packets_are_lost_on_the_way_to_the_database_too(
        network, directory, make_node, maria, hooks):  # noqa: F811
    cluster = with_rain(Cluster(directory, make_node, network, replicas=2, store=maria.url))
    lose_large_packets(cluster, hooks)


def names_the_link(cluster):
    for name in NAMES:
        eventually(lambda name=name: (told := status(cluster, name)).returncode == 1
                   and "the link between n1 and n2 is broken" in told.stdout, 30, "the status")
    metrics = cluster.get("n1", "/metrics", 7603).body.decode()
    assert 'downpour_member_link_broken{node="n2"} 1' in metrics
    assert 'downpour_member_link_broken{node="n3"} 0' in metrics
    assert "carries no data" in cluster.nodes["n1"].log()


@pytest.mark.long
@pytest.mark.load
def test_shards_leave_one_end_of_a_link_that_drops_everything(
        network, directory, make_node):  # noqa: F811
    cluster = with_rain(Cluster(directory, make_node, network, replicas=2))
    with crowd(cluster) as users, dropping(cluster, "n2", f"ip saddr {network.host['n1']}"):
        names_the_link(cluster)
        # Nodes get their numbers as they join, and the later one loses the tie.
        blamed = max(("n1", "n2"), key=list(members(cluster, "n3")).index)
        others = [name for name in NAMES if name != blamed]
        eventually(lambda: members(cluster, "n3")[blamed]["shards"] == 0
                   and ready(cluster) == others and serves(cluster, others), 60, "the move")
        assert "cluster status" in cluster.get(blamed, "/readyz").body.decode()
    recovers(cluster, {user: [fen, packet] for user, (packet, fen) in users.told().items()})


def test_without_replicas_both_ends_of_a_bad_link_are_not_ready(
        network, directory, make_node):  # noqa: F811
    cluster = with_rain(Cluster(directory, make_node, network))
    with dropping(cluster, "n2", f"ip saddr {network.host['n1']}"):
        names_the_link(cluster)
        eventually(lambda: ready(cluster) == ["n3"], 30, "n1 and n2 out of service")
        assert serves(cluster, ["n3"])
    eventually(lambda: ready(cluster) == NAMES and serves(cluster, NAMES), 60, "all nodes")
