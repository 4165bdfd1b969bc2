"""Nodes of two versions in one cluster: a rolling upgrade, and the way back while it is possible."""

import collections

import pytest

from cluster import NAMES, Cluster, Crowd, assert_few_rejections
from node import downpour, eventually
from releases import FORMER, TODAYS, previous_binary
from resp import Failure

ARCHIVE = {"DOWNPOUR_ARCHIVE_AFTER": "500ms", "DOWNPOUR_ARCHIVE_ORDERS_AFTER": "500ms"}


# Today's executable held back to the former protocol, and the release that has that protocol.
@pytest.fixture(params=["held", pytest.param("previous", marks=pytest.mark.long)])
def former(request):
    return request.param


@pytest.fixture
def cluster(directory, make_node, former):
    cluster = Cluster(directory, make_node, replicas=2, env=ARCHIVE)
    for name in NAMES:
        make_former(cluster.nodes[name], former)
    return cluster.start()


def make_former(node, former):
    if former == "held":
        node.env["DOWNPOUR_PROTOCOL"] = str(FORMER)
    else:
        node.binary = previous_binary()


def make_todays(node):
    node.binary = None
    node.env.pop("DOWNPOUR_PROTOCOL", None)


def spoken(cluster):
    """By node: what it says that all nodes speak."""
    return {name: cluster.status(name).get("protocol") for name in NAMES}


def archived(cluster, what):
    return sum(
        cluster.nodes[name].request("GET", "/v1/status", listener="admin").json().get(what, 0)
        for name in NAMES)


def ask(connection, *words):
    """What is told once the store has come so far."""
    def told():
        try:
            return connection.call(*words)
        except Failure as failure:
            assert failure.code == "TRYAGAIN", failure.text
    return eventually(told, 20, f"an answer to {words}")


@pytest.mark.load
def test_a_cluster_is_upgraded_node_by_node_and_nobody_is_refused(cluster, former):
    packets = 1_000_000
    connection = cluster.nodes["n1"].resp()
    connection.call(f"RAIN.CREATE rain AMOUNT {packets * 100} COUNT {packets} SLICES 48")
    connection.call("RAIN.CREATE early AMOUNT 2000 COUNT 20")
    for user in range(20):
        assert connection.call("RAIN.GRAB", "early", user)[0] == "granted"
    connection.call("RAIN.CLOSE early")
    connection.call("STOCK.CREATE sku UNITS 40 PRICE 100 HOLD 3600 SLICES 8")
    orders = [connection.call("STOCK.RESERVE", "sku", user, 1, f"r{user}")[1]
              for user in range(20)]
    for user, order in enumerate(orders):
        assert connection.call("ORDER.PAY", order, f"p{user}") == ["paid"]
    connection.call("STOCK.CLOSE sku")
    infos = [connection.call("ORDER.INFO", order) for order in orders]
    connection.close()
    assert set(spoken(cluster).values()) == {FORMER}
    crowd = [Crowd(cluster, number) for number in range(1, 5)]
    for one in crowd:
        one.start()

    def restart(name, prepare):
        prepare(cluster.nodes[name])
        assert cluster.nodes[name].stop() == 0
        cluster.nodes[name].start()
        cluster.wait_linked()
        cluster.wait_settled()

    def back(node):
        make_former(node, former)

    # Two of three, and one of them back: something was wrong with it.
    for name, prepare in (("n1", make_todays), ("n2", make_todays), ("n2", back)):
        restart(name, prepare)
    for name in ("n2", "n3"):
        assert spoken(cluster)["n1"] == FORMER
        restart(name, make_todays)
    eventually(lambda: set(spoken(cluster).values()) == {TODAYS}, 20, "the new protocol")
    eventually(lambda: archived(cluster, "archivedOrders") > 0, 30, "the archive")
    for one in crowd:
        one.ends = True
    heard = collections.Counter()
    for one in crowd:
        one.join(30)
        assert one.problem is None, repr(one.problem)
        heard += one.heard
    assert not any(text.startswith("UNKNOWN") for text in heard), heard
    told = {user: prize for one in crowd for user, prize in one.told.items() if prize}
    assert_few_rejections(heard, told)
    print(f"{len(told)} users, {dict(heard)}")
    assert len({packet for _, packet in told.values()}) == len(told), "a packet has two owners"
    connection = cluster.nodes["n2"].resp()
    for user in range(20):
        assert ask(connection, "RAIN.GRAB", "early", user)[0] == "repeat"
    for user, (order, info) in enumerate(zip(orders, infos)):
        # A later release may add fields.
        assert ask(connection, "ORDER.INFO", order)[:len(info)] == info
        assert ask(connection, "ORDER.PAY", order, f"p{user}") == ["repeat"]


def test_a_leftover_pin_of_an_older_protocol_counts_as_the_former_one(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, shards=4, replicas=2,
                      env={"DOWNPOUR_PROTOCOL": "19"}).start()
    eventually(lambda: set(spoken(cluster).values()) == {FORMER}, 20, "the former protocol")
    assert f"--protocol 19 counts as {FORMER}" in cluster.nodes["n1"].log()


def test_what_cannot_be_spoken_is_refused(directory, make_node):
    for text in ("0", str(TODAYS + 1), "two"):
        answer = downpour("node", "--protocol", text, "--check-config")
        assert answer.returncode == 78
        assert (f"1 to {TODAYS}" if text.isdigit() else f"'{text}'") in answer.stderr
