"""Corrections of a sale: STOCK.WITHDRAW, STOCK.ALTER of price and hold, and ORDER.EXTEND."""

import itertools
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from cluster import NAMES, Cluster, free_ports
from make_released_data import ask, fields, status
from node import downpour, eventually
from operators import audit, operate, operate_json
from resp import Failure
from servers import MariaDB, Redis, wait_for_lag

# An audit reads a segment's reserved space too.
SMALL_SEGMENTS = {"DOWNPOUR_SEGMENT_BYTES": "262144"}
CREATION = ("UNITS", 100, "PRICE", 100, "HOLD", 600, "SLICES", 8)


def info(resp, command, name, *keys):
    found = fields(ask(resp, command, name))
    return [found[key] for key in keys]


def correct(resp, sku):
    """Makes one correction of each kind. Returns an order at each price, and the old one's end."""
    ask(resp, "STOCK.CREATE", sku, *CREATION)
    _, old, expires = ask(resp, "STOCK.RESERVE", sku, 1, 1, "tap")
    assert ask(resp, "STOCK.ALTER", sku, "a", "PRICE", 250, "HOLD", "2m") == "OK"
    new = ask(resp, "STOCK.RESERVE", sku, 2, 1, "tap")[1]
    assert ask(resp, "ORDER.EXTEND", old, 60, "e") == ["extended", expires + 60_000]
    assert ask(resp, "STOCK.WITHDRAW", sku, 90, "w") == 90
    return old, new, expires + 60_000


def check_corrected(resp, sku, old, new, expires):
    assert ask(resp, "STOCK.CREATE", sku, *CREATION) == "OK"
    assert ask(resp, "STOCK.WITHDRAW", sku, 90, "w") == 90
    assert ask(resp, "ORDER.EXTEND", old, 60, "e") == ["repeat", expires]
    shown = info(resp, "STOCK.INFO", sku, "units", "available", "pending", "price", "hold")
    assert shown == [10, 8, 2, 250, 120]
    assert info(resp, "ORDER.INFO", old, "price", "expires") == [100, expires]
    assert info(resp, "ORDER.INFO", new, "price") == [250]


def test_bad_corrections_are_rejected(resp, name):
    old, _, expires = correct(resp, name)
    resp.call("RAIN.CREATE", name, "AMOUNT", 10, "COUNT", 1)
    for error, *words in (
        ("MISMATCH", "STOCK.WITHDRAW", name, 91, "w"),
        ("MISMATCH", "STOCK.WITHDRAW", name, 1, "a"),
        ("MISMATCH", "STOCK.ALTER", name, "a", "PRICE", 251, "HOLD", "2m"),
        ("MISMATCH", "ORDER.EXTEND", old, 61, "e"),
        ("BADARG", "STOCK.WITHDRAW", name, 0, "x"),
        ("BADARG", "STOCK.ALTER", name, "x", "PRICE", -1),
        ("BADARG", "STOCK.ALTER", name, "x", "PRICE", 10**16),
        ("BADARG", "STOCK.ALTER", name, "x", "HOLD", 0),
        ("BADARG", "ORDER.EXTEND", old, 0, "x"),
        ("BADARG the hold of order", "ORDER.EXTEND", old, "30d", "x"),
        ("PRICE", "RAIN.ALTER", name, "x", "PRICE", 1),
        ("NOSTOCK", "STOCK.WITHDRAW", "nowhere", 1, "x"),
    ):
        with pytest.raises(Failure, match=error):
            resp.call(*words)
    assert resp.call("ORDER.CANCEL", old) == ["cancelled"]
    assert resp.call("ORDER.EXTEND", old, 60, "x") == ["cancelled", expires]
    assert resp.call("STOCK.WITHDRAW", name, 1000, "rest") == 9


def test_a_withdrawal_during_a_sale_oversells_nothing(shared, resp, name):
    resp.call("STOCK.CREATE", name, "UNITS", 600, "SLICES", 8)

    def buy(first):
        with shared.resp() as buyer:
            for sold, user in enumerate(itertools.count(first, 3)):
                if ask(buyer, "STOCK.RESERVE", name, user, 1, "tap")[0] == "soldout":
                    return sold

    with ThreadPoolExecutor(3) as buyers:
        sold = buyers.map(buy, range(3))
        eventually(lambda: info(resp, "STOCK.INFO", name, "pending") > [0])
        taken = resp.call("STOCK.WITHDRAW", name, 400, "w")
        assert sum(sold) + taken == 600
    assert info(resp, "STOCK.INFO", name, "units", "available") == [600 - taken, 0]


def test_the_admin_api_and_the_command_line_make_corrections(shared, resp, name):
    resp.call("STOCK.CREATE", name, *CREATION)
    _, order, expires = resp.call("STOCK.RESERVE", name, 1, 1, "tap")
    assert operate_json(shared, "stock", "withdraw", name, 80, "--request", "w") == {
        "withdrawn": 80
    }
    operate(shared, "stock", "alter", name, "--request", "a", "--price", "¥2.50", "--hold", "2m")
    assert info(resp, "STOCK.INFO", name, "units", "price", "hold") == [20, 250, 120]
    assert operate_json(shared, "order", "extend", order, "5m", "--request", "e") == {
        "outcome": "extended",
        "expiresAt": expires + 300_000,
    }
    # Request ids mean the same in RESP.
    assert resp.call("STOCK.WITHDRAW", name, 80, "w") == 80
    assert resp.call("ORDER.EXTEND", order, 300, "e")[0] == "repeat"
    key = {"Idempotency-Key": "x"}
    for code, method, path, headers, body in (
        (400, "POST", f"/v1/stock/{name}/withdraw", None, {"units": 1}),
        (400, "POST", f"/v1/stock/{name}/withdraw", key, {"units": 0}),
        (422, "POST", f"/v1/stock/{name}/withdraw", {"Idempotency-Key": "w"}, {"units": 1}),
        (400, "PATCH", f"/v1/stock/{name}", key, {"price": -1}),
        (400, "PATCH", f"/v1/rains/{name}", key, {"price": 1}),
        (400, "POST", f"/v1/orders/{order}/extend", None, {"seconds": 5}),
        (422, "POST", f"/v1/orders/{order}/extend", None, {"seconds": 5, "request": "e"}),
        (422, "POST", f"/v1/orders/{order}/pay", None, {"payment": "p", "fen": 250}),
    ):
        reply = shared.request(method, path, headers, body, listener="admin")
        assert reply.status == code, (path, body, reply.body)
    unpaid = operate(shared, "order", "pay", order, "w", "--wallet", f"merchant:{name}", "--json")
    assert "insufficient" in unpaid.stdout
    assert operate_json(shared, "order", "pay", order, "p", "--fen", 100) == {"outcome": "paid"}


def test_memory_store_mirror_and_audit_agree_across_restarts(request, directory, make_node):
    mirror = Redis(directory / "redis", free_ports(1)[0]).start()
    request.addfinalizer(mirror.kill)
    node = make_node(env={"DOWNPOUR_REDIS_URL": mirror.url, **SMALL_SEGMENTS}).start()
    with node.resp() as resp:
        old, new, expires = correct(resp, "sku")
    # From the journal, then from a snapshot.
    for end in (node.kill, node.stop):
        end()
        with node.start().resp() as resp:
            check_corrected(resp, "sku", old, new, expires)
    with node.resp() as resp:
        assert resp.call("ORDER.PAY", old, "p", 100) == ["paid"]
        assert resp.call("ORDER.PAY", new, "p", 250) == ["paid"]
        resp.call("STOCK.REFILL sku 5 more")
        assert resp.call("STOCK.WITHDRAW sku 1 again") == 1
    wait_for_lag([node])
    keys = ("units", "withdrawn", "available", "price")
    eventually(
        lambda: (
            list(map(int, mirror.client.hmget("downpour:stock:sku", *keys))) == [14, 91, 12, 250]
        )
    )
    result = audit(node, "--redis", mirror.url)
    assert result.returncode == 0, result
    node.kill()
    with closing(sqlite3.connect(node.data / "store.sqlite", isolation_level=None)) as store:
        for query, rows in (
            ("SELECT units, price, hold_ms FROM stock", [(14, 250, 120_000)]),
            ("SELECT available, sold, paid_fen FROM v1_stock_totals", [(12, 2, 350)]),
            ("SELECT sum(available_change) FROM v1_stock_movements", [(12,)]),
            ("SELECT sum(units) FROM stock_movements WHERE movement = 'withdrawn'", [(-91,)]),
            ("SELECT price, expires_at FROM orders WHERE user = 1", [(100, expires)]),
        ):
            assert store.execute(query).fetchall() == rows, query
        store.execute("UPDATE stock SET price = 100")
    result = audit(node)
    assert result.returncode == 1 and "price" in result.stdout, result


@pytest.mark.long
@pytest.mark.parametrize("kind", ["sqlite", "maria"])
def test_corrections_survive_a_failover_and_the_archive(request, directory, make_node, kind):
    store = None
    if kind == "maria":
        maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
        request.addfinalizer(maria.kill)
        store = maria.url
    env = {"DOWNPOUR_ARCHIVE_ORDERS_AFTER": "1ms", **SMALL_SEGMENTS}
    cluster = Cluster(directory, make_node, replicas=2, shards=8, store=store, env=env).start()
    cluster.wait_settled()
    first, second, third = nodes = list(cluster.nodes.values())
    # Several SKUs, so that the killed node is the home of some.
    with first.resp() as resp:
        sales = {f"sku{number}": correct(resp, f"sku{number}") for number in range(6)}
    first.kill()
    cluster.wait_settled(among=NAMES[1:])
    with second.resp() as resp:
        for sku, (old, new, expires) in sales.items():
            check_corrected(resp, sku, old, new, expires)
            assert ask(resp, "STOCK.WITHDRAW", sku, 1000, "rest") == 8
            assert ask(resp, "STOCK.RESERVE", sku, 3, 1, "tap")[0] == "soldout"
            for order, fen in ((old, 100), (new, 250)):
                assert ask(resp, "ORDER.PAY", order, "p", fen)[0] in ("paid", "repeat")
            ask(resp, "STOCK.CLOSE", sku)
    first.start()
    cluster.wait_settled()
    eventually(lambda: sum(status(node)["archivedOrders"] for node in nodes) >= 2 * len(sales))
    with third.resp() as resp:
        for old, new, expires in sales.values():
            assert ask(resp, "ORDER.EXTEND", old, 60, "x") == ["paid", expires]
            for order, fen in ((old, 100), (new, 250)):
                assert ask(resp, "ORDER.REFUND", order, "r", fen) == ["refunded"]
                assert info(resp, "ORDER.INFO", order, "state", "price") == ["refunded", fen]
    wait_for_lag(nodes)
    result = downpour("audit", "--admin", second.ready["admin"], env=cluster.env)
    assert result.returncode == 0, result
