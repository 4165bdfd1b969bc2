"""Closed SKUs and rains of several slices leave memory, and keep their replies and refunds."""

import shutil

import pytest

from cluster import Cluster, free_ports
from make_released_data import ask
from node import downpour, eventually
from recovery import record_loss, recovered
from servers import MariaDB
from test_released_data import check_replies, unpack
from test_retired import USERS, metric, pipe

ARCHIVE = {"DOWNPOUR_ARCHIVE_AFTER": "200ms", "DOWNPOUR_ARCHIVE_ORDERS_AFTER": "200ms"}
SLICES = {"one": 1, "three": 3}
RAIN = ("RAIN.CREATE", "rain", "AMOUNT", 9_000, "COUNT", 90, "SLICES", 4)


@pytest.fixture
def maria(directory):
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    yield server
    server.kill()


def fields(flat):
    return dict(zip(flat[::2], flat[1::2]))


def changes(sku):
    return [("STOCK.CREATE", sku, "UNITS", 60, "PRICE", 90, "LIMIT", 2, "SLICES", SLICES[sku]),
            ("STOCK.ALTER", sku, "dearer", "PRICE", 100), ("STOCK.REFILL", sku, 5, "more"),
            ("STOCK.WITHDRAW", sku, 3, "fewer")]


def sell_and_close(node):
    """Returns the paid orders of each SKU."""
    orders = {}
    for sku in SLICES:
        assert [pipe(node, [change])[0] for change in changes(sku)] == ["OK", "OK", "OK", 3]
        reserved = pipe(node, [("STOCK.RESERVE", sku, user, 2, "r") for user in USERS])
        orders[sku] = [reply[1] for reply in reserved]
        pipe(node, [("ORDER.PAY", order, "p") for order in orders[sku]])
    pipe(node, [RAIN, ("STOCK.CREATE", "open", "UNITS", 1)])
    pipe(node, [("RAIN.GRAB", "rain", user) for user in USERS[:2]])
    pools = [("RAIN", "rain"), *(("STOCK", sku) for sku in SLICES)]
    pipe(node, [(f"{family}.CLOSE", name) for family, name in pools])
    eventually(lambda: all(fields(info)["state"] == "closed" for info in pipe(
        node, [(f"{family}.INFO", name) for family, name in pools])))
    return orders


def replies(node, orders):
    """The replies to commands that change nothing, without INFO's `archived`."""
    commands = [RAIN, ("RAIN.INFO", "rain"), ("RAIN.LIST",), ("STOCK.INFO", "none")]
    commands += [(name, "rain", user) for name in ("RAIN.GRAB", "RAIN.CLAIMS") for user in USERS]
    commands += [("STOCK.LIST", *more) for more in ((), ("STATE", "closed"), ("COUNT", 2))]
    for sku, own in orders.items():
        commands += [*changes(sku), ("STOCK.INFO", sku), ("STOCK.CREATE", sku, "UNITS", 1),
                     ("STOCK.ALTER", sku, "dearer", "PRICE", 7), ("STOCK.REFILL", sku, 1, "new")]
        for user, order in zip(USERS, own):
            commands += [("STOCK.RESERVE", sku, user, 2, request) for request in ("r", "new")]
            commands += [("STOCK.ORDERS", sku, user), ("ORDER.INFO", order),
                         ("ORDER.PAY", order, "p")]
    found = pipe(node, commands)
    for reply in found:
        if isinstance(reply, list) and "archived" in reply:
            reply[reply.index("archived") + 1] = None
    return dict(zip(commands, found))


def wait_until_retired(nodes, copies=1):
    eventually(lambda: metric(nodes, "downpour_retired_skus_total") >= 2 * copies
               and metric(nodes, "downpour_retired_rains_total") >= copies, 60, "the retirement")


def refund(node, orders):
    def totals(sku):
        info = fields(pipe(node, [("STOCK.INFO", sku)])[0])
        return [info[name] for name in ("sold", "quarantined", "returned")]

    for sku, own in orders.items():
        assert pipe(node, [("ORDER.PAY", own[0], "late")]) == [["refund"]]
        refunds = [("ORDER.REFUND", order, "x", 200, "RESTOCK", 1) for order in own]
        assert {reply[0] for reply in pipe(node, refunds)} <= {"refunded", "repeat"}
        assert pipe(node, refunds) == [["repeat"]] * 3
        assert totals(sku) == [3, 0, 59]


def stop_and_audit(nodes, store):
    for node in nodes:
        assert node.stop(60) == 0
    data = [word for node in nodes for word in ("--data", node.data)]
    audit = downpour("audit", *data, "--store", store, timeout=120)
    assert audit.returncode == 0, audit.stdout + audit.stderr


def test_a_sale_that_0_1_0_has_archived_retires_with_its_replies(make_node):
    node, recorded = unpack(make_node, **ARCHIVE)
    node.start()
    eventually(lambda: metric([node], "downpour_retired_skus_total") >= 1)
    with node.resp() as connection:
        check_replies(connection, recorded["replies"])
        order = recorded["orders"]["archived/paid"]
        assert [ask(connection, "ORDER.REFUND", order, "x", 200, "RESTOCK", 1)
                for _ in range(2)] == [["refunded"], ["repeat"]]
    stop_and_audit([node], f"sqlite:{node.data}/store.sqlite")


def test_retired_pools_keep_their_replies_and_take_refunds(make_node):
    node = make_node("--cores", "2", "--shards", "8")
    orders = sell_and_close(node.start())
    before = replies(node, orders)
    assert node.stop() == 0
    node.env = ARCHIVE
    wait_until_retired([node.start()])
    assert replies(node, orders) == before
    for row in pipe(node, [("SHARDS", name, 7) for name in ("open", "one", "three", "rain")]):
        assert "shard" in fields(row)
    refund(node, orders)
    after = replies(node, orders)
    node.kill()
    assert replies(node.start(), orders) == after
    stop_and_audit([node], f"sqlite:{node.data}/store.sqlite")
    assert replies(node.start(), orders) == after


@pytest.mark.long
def test_a_node_is_rebuilt_from_the_store_with_its_retired_pools(directory, make_node):
    store = f"sqlite:{directory}/store.sqlite"
    node = make_node("--shards", "8", env=ARCHIVE | {"DOWNPOUR_STORE_URL": store}).start()
    orders = sell_and_close(node)
    wait_until_retired([node])
    refund(node, orders)
    before = replies(node, orders)
    assert node.stop() == 0
    shutil.rmtree(node.data)
    assert replies(record_loss(node).start(), orders) == before
    recovered(node)
    order = orders["three"][0]
    assert pipe(node, [("ORDER.REFUND", order, "y", 0, "RESTOCK", 1)]) == [["refunded"]]
    stop_and_audit([node], store)


@pytest.mark.long
def test_refunds_of_retired_sales_go_on_after_a_failover(directory, make_node, maria):
    cluster = Cluster(directory, make_node, replicas=2, store=maria.url, env=ARCHIVE).start()
    cluster.wait_settled()
    first, second, third = nodes = list(cluster.nodes.values())
    orders = sell_and_close(first)
    before = replies(second, orders)
    wait_until_retired(nodes, copies=2)
    second.kill()
    assert replies(third, orders) == before
    refund(first, orders)
    after = replies(third, orders)
    second.start()
    cluster.wait_settled()
    assert replies(second, orders) == after
    stop_and_audit(nodes, maria.url)


def test_a_user_may_have_only_so_many_open_red_packets(make_node):
    node = make_node("--cores", "1", "--open-red-packets", "1").start()

    def send(name):
        return pipe(node, [("RAIN.CREATE", name, "AMOUNT", 9, "COUNT", 1, "FROM", "user:7")])[0]

    pipe(node, [("WALLET.TRANSFER", "external:bank", "user:7", 100, "top-up")])
    assert send("first") == "OK"
    assert send("second").code == "FULL"
    assert pipe(node, [("RAIN.GRAB", "first", 8)])[0][0] == "granted"
    assert send("second") == "OK"


def test_the_pools_of_groups_retire_with_their_replies_and_counts(make_node):
    node = make_node("--cores", "2", "--shards", "8").start()
    orders, reads = {}, []
    for name, slices in SLICES.items():
        group = ("GROUP", f"group-{name}")
        assert pipe(node, [("GROUP.SET", group[1], "WINS", 9, "SLICES", slices)]) == ["OK"]
        creations = [("STOCK.CREATE", name, "UNITS", 62, "PRICE", 100, "LIMIT", 2, *group),
                     ("RAIN.CREATE", name, "AMOUNT", 900, "COUNT", 90, *group)]
        assert pipe(node, creations) == ["OK"] * 2
        wins = [("STOCK.RESERVE", name, user, 2, "r") for user in USERS]
        orders[name] = [reply[1] for reply in pipe(node, wins)]
        pipe(node, [("ORDER.PAY", order, "p") for order in orders[name]])
        grabs = [("RAIN.GRAB", name, user) for user in USERS]
        assert [reply[0] for reply in pipe(node, grabs)] == ["granted"] * 3
        pipe(node, [("STOCK.CLOSE", name), ("RAIN.CLOSE", name)])
        infos = [("STOCK.INFO", name), ("RAIN.INFO", name)]
        eventually(lambda infos=infos: all(
            fields(info)["state"] == "closed" for info in pipe(node, infos)))
        reads += [*creations, *wins, *grabs, *infos, ("RAIN.GRAB", name, "late")]
        reads += [("STOCK.ORDERS", name, user) for user in USERS]

    def read():
        return [fields(reply) | {"archived": None} if command[0].endswith(".INFO") else reply
                for command, reply in zip(reads, pipe(node, reads))]

    before = read()
    assert node.stop() == 0
    node.env = ARCHIVE
    node.start()
    eventually(lambda: [metric([node], f"downpour_retired_{kind}_total")
                        for kind in ("skus", "rains")] == [2, 2], 60, "the retirement")
    assert read() == before
    refund(node, orders)
    after = read()
    node.kill()
    node.start()
    assert read() == after
    assert pipe(node, [("GROUP.SET", "group-three", "WINS", 1), (
        "RAIN.CREATE", "later", "AMOUNT", 900, "COUNT", 90, "GROUP", "group-three")]) == ["OK"] * 2
    later = pipe(node, [("RAIN.GRAB", "later", user) for user in (USERS[0], "new")])
    assert [reply[0] for reply in later] == ["limit", "granted"]
    stop_and_audit([node], f"sqlite:{node.data}/store.sqlite")
