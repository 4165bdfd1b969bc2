"""What finance and other services see of priced orders: their views and events."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import free_ports
from coordination import admin, api, cli, pipeline, store_rows
from node import eventually
from rooms import command, wait_for
from servers import MariaDB
from wallets import await_balances, fund, rejection, reserve

PROVIDERS = {"demo": {"format": "demo", "url": "http://127.0.0.1:7600"}}


def priced(node, buyer):
    order = reserve(node, "tea", buyer)
    command(node, f"ORDER.PRICE {order} TO merchant:tea SHIPPING 600 DISCOUNT 500 "
                  f"FEE platform:fees 333 REFERENCE {buyer}")
    return order


@pytest.fixture(params=["sqlite", pytest.param("mariadb", marks=pytest.mark.long)])
def stored(request, directory, make_node):
    """A node, and a function that gives each row of a query as one text."""
    env = {"DOWNPOUR_PAYMENT_PROVIDERS": json.dumps(PROVIDERS)}
    server = None
    if request.param == "mariadb":
        server = MariaDB(directory / "maria", free_ports(1)[0]).start()
        request.addfinalizer(server.kill)
        env["DOWNPOUR_STORE_URL"] = server.url
    node = make_node(env=env).start()
    if server:
        wait_for(lambda: server.sql("SHOW TABLES LIKE 'v1_cases'", "dp"), [["v1_cases"]], "views")

    def lines(sql):
        rows = server.sql(sql, "dp") if server else store_rows(node, sql)
        return sorted(" ".join(map(str, row)) for row in rows)

    command(node, "STOCK.CREATE tea UNITS 9 PRICE 19900 SLICES 1")
    yield node, lines
    node.stop()


def test_views_and_events_follow_a_cart_that_its_provider_refunds_in_part(stored):
    node, lines = stored
    ann, bob, cai = (priced(node, buyer) for buyer in ("ann", "bob", "cai"))

    fund(node, 50_000, "user:cai", "user:dan")
    assert rejection(node, f"ORDER.PAY {cai} p WALLET merchant:other") == "MISMATCH"
    body = {"payment": "p", "wallet": "merchant:other"}
    assert "ORDER.CHARGE" in str(admin(node, "POST", f"/v1/orders/{cai}/pay", body).body)
    command(node, f"ORDER.PAY {reserve(node, 'tea', 'dan')} p WALLET merchant:other")
    await_balances(node, {"user:cai": 50_000, "merchant:other": 19_900})

    payment = command(node, f"PAYMENT.CREATE demo r 40000 ORDERS {ann},{bob}")["id"]
    node.request("POST", "/v1/payments/demo", {}, {"id": payment})
    wait_for(lambda: command(node, "PAYMENT.INFO", payment)["state"], "paid", "the payment")
    case = command(node, f"PAYMENT.BOOK demo refund {payment} 25000 PAYMENT {payment}")["id"]
    wait_for(lambda: lines(f"SELECT reference FROM v1_priced_orders WHERE case_id = '{case}'"),
             ["ann", "bob"], "the held orders")
    cli(node, f"payment decide {case} book broken --orders {ann},{bob}:¥50")
    wait_for(lambda: lines("SELECT problem, state, fen, orders, note FROM v1_cases"),
             [f"unassigned closed 25000 {ann},{bob} broken"], "the case")
    assert command(node, "ORDER.COMPLETE", bob)["fee"] == 499

    wait_for(lambda: lines(
        "SELECT reference, state, fen, goods, shipping, discount, refunded, released, fee, waiting "
        "FROM v1_priced_orders WHERE fee_points = 333 AND fee_wallet = 'platform:fees'"), [
        "ann refunded 20000 19900 600 500 20000 0 0 0",
        "bob completed 20000 19900 600 500 5000 15000 499 0",
        "cai unpaid 20000 19900 600 500 0 0 0 0"], "the orders")
    wait_for(lambda: lines("SELECT fen, state, way, restock, actor FROM v1_order_refunds"),
             [f"{fen} succeeded cashier 0 provider" for fen in (20000, 5000)], "the refunds")
    assert {"order.held", "order.repaid", "order.hold_ended"} <= set(
        lines(f"SELECT type FROM outbox WHERE subject = '{bob}'"))


def audit(node):
    """The findings of an audit of a store that has caught up."""
    def findings():
        report = api(node, "POST", "/v1/audit", {})
        return report["unstoredEntries"] == 0 and [report["findings"]]
    return eventually(findings)[0]


def test_the_view_has_an_order_that_was_paid_outside(stored):
    node, lines = stored
    ann, bob = (priced(node, buyer) for buyer in ("ann", "bob"))
    for order, fen in ((ann, 700), (bob, 20_000)):
        assert command(node, f"ORDER.PAY {order} WX{fen:030}") == ["paid"]
        assert command(node, f"REFUND.CREATE {order} back {fen}")["state"] == "recorded"
    details = command(node, "ORDER.DETAILS", ann)
    assert [details[key] for key in ("way", "shipping", "payee")] == [
        "outside", 600, "merchant:tea"]
    wait_for(lambda: lines("SELECT reference, state, fen, refunded, waiting FROM v1_priced_orders "
                           "WHERE paid_at IS NOT NULL"),
             ["ann paid 20000 700 0", "bob refunded 20000 20000 0"], "the orders")


def test_the_audit_accepts_a_lost_race_and_the_event_has_what_is_released(stored):
    node, lines = stored
    order = priced(node, "ann")
    payment = command(node, f"PAYMENT.CREATE demo r 20000 ORDER {order}")["id"]
    node.request("POST", "/v1/payments/demo", {}, {"id": payment})
    with ThreadPoolExecutor(8) as pool:
        replies = list(pool.map(
            lambda number: pipeline(node, [["REFUND.CREATE", order, f"r{number}", 12_000]])[0],
            range(8)))
    assert [reply["state"] for reply in replies if isinstance(reply, dict)].count("succeeded") == 1
    assert audit(node) == []
    assert command(node, "ORDER.COMPLETE", order)["fee"] == 266
    wait_for(lambda: lines("SELECT released, fee FROM v1_priced_orders"), ["8000 266"], "the view")
    assert '"fen":8000' in lines("SELECT data FROM outbox WHERE type = 'order.completed'")[0]
    assert audit(node) == []
