"""Large pools have a slice on each event loop, and each user has a node."""

import collections

import pytest

from cluster import Cluster
from node import eventually
from resp import Failure
from test_retired import metric, pipe
from test_retired_sales import ARCHIVE, fields

USERS = [*map(str, range(60)), *(f"wx-{number:0{number}}" for number in range(1, 31))]
RAIN = ("RAIN.CREATE", "rain", "AMOUNT", 900_000, "COUNT", 30_000)
SALE = ("STOCK.CREATE", "sale", "UNITS", 20_000, "PRICE", 90)


def call(node, *command):
    return pipe(node, [command])[0]


def total(cluster, name):
    return metric(cluster.nodes.values(), name)


def own_node(cluster, user):
    reply = cluster.nodes["n1"].request("GET", "/v1/nodes", {"X-User": user}).json()
    return cluster.nodes[reply["node"]], reply["route"]


def grab(node, user, route):
    reply = node.request("POST", f"/v1/rains/rain/grab?{route}", {"X-User": user})
    return reply.json()["packet"], reply.headers["downpour-route"]


def is_as_planned(node):
    status = node.request("GET", "/v1/topology", listener="admin").json()
    return status["settled"] == 64


def test_users_are_served_by_their_nodes_until_the_pools_have_retired(directory, make_node):
    cluster = Cluster(directory, make_node, replicas=2, env=ARCHIVE).start()
    first = cluster.nodes["n1"]
    eventually(lambda: all(map(is_as_planned, cluster.nodes.values())))
    assert pipe(first, [RAIN, SALE, RAIN, (*RAIN, "SLICES", 7)]) == ["OK"] * 4
    layouts = {fields(call(first, *words))["layout"]
               for words in (("RAIN.INFO", "rain"), ("STOCK.INFO", "sale"))}
    assert len(layouts) == 1

    routes = {user: own_node(cluster, user) for user in USERS}
    assert min(collections.Counter(node for node, _ in routes.values()).values()) >= 15
    won, orders = {}, {}
    for user, (node, route) in routes.items():
        won[user], hint = grab(node, user, route)
        orders[user] = call(node, "STOCK.RESERVE", "sale", user, 1, "r")[1]
        assert hint == route
    assert total(cluster, "downpour_grabs_forwarded_total") == 0
    # A false hint at the wrong node costs one hop.
    strangers = [user for user in USERS if routes[user][0] is not first]
    assert all(grab(first, user, "shard=x") == (won[user], routes[user][1]) for user in strangers)
    assert total(cluster, "downpour_grabs_forwarded_total") == len(strangers)

    pipe(first, [("ORDER.PAY", order, "p") for order in orders.values()])
    pipe(first, [("RAIN.CLOSE", "rain"), ("STOCK.CLOSE", "sale")])
    eventually(lambda: total(cluster, "downpour_retired_skus_total") == 2
               and total(cluster, "downpour_retired_rains_total") == 2)
    for user in USERS[::9]:
        assert call(first, "RAIN.GRAB", "rain", user)[2] == won[user]
        assert call(first, "STOCK.ORDERS", "sale", user)[0][0] == orders[user]
    call(first, "ORDER.REFUND", orders["1"], "back", 90, "RESTOCK", 1)
    info = fields(call(first, "STOCK.INFO", "sale"))
    assert (info["sold"], {info["layout"]}) == (len(USERS) - 1, layouts)
    assert [reply.code for reply in pipe(first, [RAIN, SALE])] == ["EXISTS", "EXISTS"]


def test_a_group_keeps_its_layout_when_the_loops_change(make_node):
    node = make_node("--cores", 4)
    node.start()
    sizes = [("STOCK.CREATE", size, "UNITS", 20, "GROUP", "dress") for size in "sm"]
    assert call(node, "GROUP.SET", "dress", "WINS", 1, "LAYOUT", "current") == "OK"
    assert pipe(node, [sizes[0], RAIN, ("GROUP.SET", "plain", "SLICES", 1)]) == ["OK"] * 3
    buyers = USERS[50:70]
    assert {call(node, "STOCK.RESERVE", "s", user, 1, "r")[0] for user in buyers} == {"reserved"}
    node.stop()

    node = make_node("--cores", 2)
    node.start()
    assert pipe(node, [sizes[1], RAIN, SALE]) == ["OK"] * 3
    assert [fields(call(node, "STOCK.INFO", sku))["slices"] for sku in ("m", "sale")] == [5, 3]
    assert {call(node, "STOCK.RESERVE", "m", user, 1, "r")[0] for user in buyers} == {"limit"}
    for words in (("plain",), ("new", "SLICES", 2), ("new", "REGIONS", "a=1,b=1")):
        with pytest.raises(Failure, match="LAYOUT"):
            node.resp().call("GROUP.SET", *words, "LAYOUT", "current")
