"""Refunds that name their payment, and order ids that differ between installations."""

import json
import sqlite3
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


def due(resp, order):
    return [(one[1], one[3]) for one in fields(ask(resp, "ORDER.INFO", order))["due"]]


def paid_thrice(resp, sku, user=1):
    """An order of 200 fen that `p1` bought; `p2` and `p2 ` are due."""
    resp.call("STOCK.CREATE", sku, "UNITS", 100, "PRICE", 100, "LIMIT", 2)
    order = resp.call("STOCK.RESERVE", sku, user, 2, "tap")[1]
    assert [resp.call("ORDER.PAY", order, one)[0] for one in ("p1", "p2", "p2 ")] == [
        "paid",
        "refund",
        "refund",
    ]
    return order


def settle_p2(resp, order):
    """All rules of a named refund. Leaves 200 fen due on `p2 `, and 30 fen of `p1` refunded."""

    def refund(*words):
        return ask(resp, "ORDER.REFUND", order, *words)[0]

    def rejected(text, *words):
        with pytest.raises(Failure, match=text):
            refund(*words)

    assert due(resp, order) == [("p2", 200), ("p2 ", 200)]
    assert refund("a", 50, "PAYMENT", "p2") == "refunded"
    assert refund("a", 50, "payment", "p2") == "repeat"
    assert due(resp, order) == [("p2", 150), ("p2 ", 200)]
    for other in ([51, "PAYMENT", "p2"], [50, "PAYMENT", "p2 "], [50, "PAYMENT", "p1"], [50]):
        rejected("MISMATCH refund 'a' of order", "a", *other)
    rejected("BADARG refund of 151 fen exceeds the 150 fen still due", "b", 151, "PAYMENT", "p2")
    rejected(f"BADARG order {order} has no payment 'p9'", "b", 1, "PAYMENT", "p9")
    rejected("BADARG .* leave out RESTOCK", "b", 1, "PAYMENT", "p2", "RESTOCK", 1)
    rejected("BADARG a refund of 0 fen", "b", 0, "PAYMENT", "p2")
    assert refund("b", 150, "PAYMENT", "p2") == "refunded"
    rejected("exceeds the 0 fen still due", "c", 1, "PAYMENT", "p2")
    assert ask(resp, "ORDER.PAY", order, "p2") == ["refunded"]
    assert ask(resp, "ORDER.PAY", order, "p2 ") == ["refund"]
    assert due(resp, order) == [("p2 ", 200)]
    # Naming the payment that bought the order is the same as naming none.
    assert refund("c", 30, "PAYMENT", "p1") == "refunded"
    assert refund("c", 30) == "repeat"
    rejected("MISMATCH", "c", 30, "PAYMENT", "p2 ")
    rejected("refund of 171 fen exceeds the 170 fen still refundable", "d", 171)
    with pytest.raises(Failure, match="MISMATCH payment of 6 fen does not match the 200 fen due"):
        ask(resp, "ORDER.PAY", order, "p4", 6)
    info = fields(ask(resp, "ORDER.INFO", order))
    assert (info["state"], info["payment"], info["refunded"]) == ("paid", "p1", 30)


def test_cancelled_and_expired_orders_are_settled_too(resp, name):
    resp.call("STOCK.CREATE", name, "UNITS", 2, "PRICE", 100, "HOLD", 1, "SLICES", 1)
    cancelled, expired = (resp.call("STOCK.RESERVE", name, user, 1, "tap")[1] for user in (1, 2))
    resp.call("ORDER.CANCEL", cancelled)
    eventually(lambda: fields(resp.call("ORDER.INFO", expired))["state"] == "expired")
    # The user's limit is taken, so a late payment buys nothing.
    resp.call("ORDER.PAY", resp.call("STOCK.RESERVE", name, 2, 1, "again")[1], "bought")
    for order, state in ((cancelled, "cancelled"), (expired, "expired")):
        assert resp.call("ORDER.PAY", order, "late") == ["refund"]
        with pytest.raises(
            Failure, match=f"BADARG order {order} is not paid .it is {state}.*PAYMENT"
        ):
            resp.call("ORDER.REFUND", order, "r", 100)
        assert resp.call("ORDER.REFUND", order, "r", 100, "PAYMENT", "late") == ["refunded"]
        info = fields(resp.call("ORDER.INFO", order))
        assert (info["state"], info["refunded"], info["due"]) == (state, 0, [])


def test_the_admin_api_and_the_command_line_name_a_payment(shared, resp, name):
    order = paid_thrice(resp, name)
    assert "p2 (200 fen), p2  (200 fen)" in operate(shared, "order", "show", order).stdout
    assert operate_json(
        shared, "order", "refund", order, 200, "--request", "a", "--payment", "p2"
    ) == {"outcome": "refunded"}
    for fen, code in ((-1, 400), (201, 400), (70, 200), (71, 422)):
        body = {"request": "b", "fen": fen, "payment": "p2 "}
        reply = shared.request("POST", f"/v1/orders/{order}/refund", body=body, listener="admin")
        assert reply.status == code, reply.body
    shown = operate_json(shared, "order", "show", order)
    assert (shown["due"], shown["refunded"]) == ([{"payment": "p2 ", "fen": 130}], 0)


def test_memory_store_events_and_audit_agree_across_restarts(directory, make_node):
    mirror = Redis(directory / "redis", free_ports(1)[0]).start()
    try:
        node = make_node(env={"DOWNPOUR_REDIS_URL": mirror.url, **SMALL_SEGMENTS}).start()
        with node.resp() as resp:
            order = paid_thrice(resp, "sku", user="text user")
            settle_p2(resp, order)
        # From the journal, then from a snapshot.
        for end in (node.kill, node.stop):
            end()
            with node.start().resp() as resp:
                assert due(resp, order) == [("p2 ", 200)]
                assert resp.call("ORDER.REFUND", order, "a", 50, "PAYMENT", "p2") == ["repeat"]
        wait_for_lag([node])

        def settled():
            events = [
                json.loads(one["event"]) for _, one in mirror.client.xrange("downpour:events")
            ]
            return [
                [one["data"][key] for key in ("request", "payment", "fen", "dueFen")]
                for one in events
                if one["type"] == "refund.settled"
            ]

        eventually(lambda: settled() == [["a", "p2", 50, 150], ["b", "p2", 150, 0]])
        eventually(lambda: audit(node, "--redis", mirror.url).returncode == 0)
    finally:
        mirror.kill()
    node.kill()
    with closing(sqlite3.connect(node.data / "store.sqlite", isolation_level=None)) as store:
        assert store.execute(
            "SELECT payment, outcome, settled_fen FROM v1_payments"
        ).fetchall() == [("p1", "captured", 0), ("p2", "refunded", 200), ("p2 ", "refund_due", 0)]
        assert store.execute("SELECT request, payment, fen FROM v1_refunds").fetchall() == [
            ("a", "p2", 50),
            ("b", "p2", 150),
            ("c", None, 30),
        ]
        assert store.execute("SELECT refunded_fen FROM v1_stock_totals").fetchall() == [(30,)]
        for table, column, wrong, right, row in (
            ("payments", "settled_fen", 199, 200, "payment = 'p2'"),
            ("payments", "outcome", "refund_due", "refunded", "payment = 'p2'"),
            ("payments", "outcome", "refunded", "refund_due", "payment = 'p2 '"),
            ("refunds", "payment", "p2 ", "p2", "request = 'a'"),
        ):
            store.execute(f"UPDATE {table} SET {column} = ? WHERE {row}", (wrong,))
            result = audit(node)
            assert result.returncode == 1 and order in result.stdout, result
            store.execute(f"UPDATE {table} SET {column} = ? WHERE {row}", (right,))
    assert audit(node).returncode == 0


@pytest.mark.parametrize("kind", ["sqlite", pytest.param("maria", marks=pytest.mark.long)])
def test_a_cluster_settles_orders_in_memory_and_archived_ones(request, directory, make_node, kind):
    store = None
    if kind == "maria":
        maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
        request.addfinalizer(maria.kill)
        store = maria.url
    cluster = Cluster(
        directory,
        make_node,
        replicas=2,
        shards=8,
        store=store,
        env={"DOWNPOUR_ARCHIVE_ORDERS_AFTER": "1ms", **SMALL_SEGMENTS},
    ).start()
    cluster.wait_settled()
    nodes = list(cluster.nodes.values())
    with nodes[0].resp() as resp:
        # One of each for every node, so that some requests are forwarded.
        live = [paid_thrice(resp, "live", user) for user in range(len(NAMES))]
        archived = [paid_thrice(resp, "archived", user) for user in range(len(NAMES))]
        resp.call("STOCK.CLOSE archived")
    eventually(lambda: sum(status(node)["archivedOrders"] for node in nodes) >= len(archived))
    for node, *orders in zip(nodes, live, archived, strict=True):
        with node.resp() as resp:
            for order in orders:
                settle_p2(resp, order)
                # The cashier records a provider's report under the first id.
                for refund in "provider-refund:7", "by-hand":
                    assert ask(resp, "ORDER.REFUND", order, refund, 7) == ["refunded"]
                assert fields(ask(resp, "ORDER.INFO", order))["refunded"] == 37
    wait_for_lag(nodes)
    result = downpour("audit", "--admin", nodes[0].ready["admin"], "--json", env=cluster.env)
    assert result.returncode == 0 and json.loads(result.stdout)["refunds"] == 24, result


def test_new_installations_give_other_order_ids(start_node):
    def first_orders(node):
        with node.resp() as resp:
            resp.call("STOCK.CREATE sku UNITS 5 SLICES 1")
            return [resp.call("STOCK.RESERVE", "sku", user, 1, "tap")[1] for user in (1, 2)]

    one, other = (first_orders(start_node(name=name)) for name in ("one", "other"))
    assert len({*one, *other}) == 4 and {len(order) for order in one + other} == {13}
