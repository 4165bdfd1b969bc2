"""Cases of completed orders, and rejected refunds."""

import time
from functools import partial

import pytest

import test_market_cashier
from market import HOUR_MS, PASSWORD
from market_shopping import check_out, edge, info, key, money, path, shopper, wait_for
from node import eventually
from test_market_cashier import (
    PARCEL,
    await_refunded,
    book_case,
    pay,
    pay_cart,
    refund_at_provider,
    start_paying,
)

market, shop = test_market_cashier.market, test_market_cashier.shop


@pytest.mark.parametrize("fen", [10_000, pytest.param(4_000, marks=pytest.mark.long)])
@pytest.mark.parametrize("is_paid", [True, False])
def test_a_rejected_refund_is_owed_until_it_is_paid_or_waived(market, fen, is_paid):
    seller, buyer, (_, order), payment = pay_cart(market)
    seller.put(path(order, "shipment"), PARCEL)
    buyer.put(path(order, "dispute"), {"kind": "refund", "reason": "破损", "amount": fen})
    market.wechat.close_payer(payment)
    seller.post(path(order, "dispute/acceptance"))

    def amounts() -> tuple[int, int, str]:
        now = buyer.get(path(order))
        assert not (now["refunding"] and now["refundRejected"])
        return now["refundRejected"], now["refunded"], now["dispute"]["state"]

    eventually(lambda: amounts() == (fen, 0, "refunding"), 30)
    stuck = partial(seller.get, "/v1/orders", role="seller", queue="refund")
    assert [(one["id"], one["status"]) for one in stuck()["items"]] == [
        (order["id"], "refund-stuck")]
    words = ["book", "why", "WALLET", f"user:{buyer.id}"] if is_paid else ["dismiss", "why"]
    edge(market, "PAYMENT.DECIDE", info(market, "ORDER.DETAILS", order["id"])["case"], *words)
    eventually(lambda: amounts() == ((0, fen, "refunded") if is_paid else (0, 0, "rejected")), 30)
    assert stuck()["items"] == []
    eventually(lambda: money(market, f"user:{buyer.id}") == (fen * is_paid, 0))
    eventually(lambda: seller.get("/v1/me/wallet")["earnings"] == (10_000 - fen) * 9 // 10)
    assert money(market, f"escrow:order={market.tables.edge_order(order)}") == (0, 0)


def test_a_silent_seller_does_not_repeat_a_refund_that_staff_have_made(market):
    seller = market.user(seller=True)
    buyer = shopper(market, market.publish(seller))
    (order,) = check_out(buyer)
    started = start_paying(market, buyer, order)
    pay(market, started)
    wait_for(buyer, order, "paid")
    buyer.post(path(order, "completion"))
    buyer.put(path(order, "dispute"), {"kind": "refund", "reason": "破损", "amount": 10_000})
    payment = market.wechat.trades[started]
    refund_at_provider(market, payment, 10_000)
    await_refunded(buyer, order, 10_000)
    pass_to_the_operators(market, buyer, order)
    assert payment.refunded == 10_000


def pass_to_the_operators(market, buyer, order):
    """Lets the seller's time run out."""
    market.set_clock(eventually(lambda: buyer.get(path(order)).get("deadline"))["at"] + HOUR_MS)
    stage = f"SELECT due_stage FROM market_disputes WHERE dispute_order = {order['id']}"
    try:
        eventually(lambda: market.tables.value(stage) == "operator", 30)
    finally:
        # The next test's sale opens by the node's clock.
        market.set_clock(int(time.time() * 1000))


def test_a_case_of_a_completed_order_stops_its_clock_and_its_withdrawal(market):
    seller, buyer, (other, order), payment = pay_cart(market)
    for one in other, order:
        seller.put(path(one, "shipment"), PARCEL)
        buyer.post(path(one, "completion"))
    buyer.put(path(order, "dispute"), {"kind": "refund", "reason": "破损", "amount": 3_000})
    refund_at_provider(market, payment, 3_000)
    eventually(lambda: "deadline" not in buyer.get(path(order)), 30)
    eventually(lambda: seller.get("/v1/me/earnings")["withdrawable"]["sales"] == 0)
    body = {"provider": "wx", "account": "o1", "password": PASSWORD, "amount": 100}
    assert seller.problem("POST", "/v1/me/withdrawals", body, key())[0] == 409
    assert seller.problem("POST", path(order, "dispute/acceptance"))[0] == 409

    book_case(market, order, "ORDERS", market.tables.edge_order(order))
    await_refunded(buyer, order, 3_000)
    eventually(lambda: seller.get("/v1/me/earnings")["withdrawable"]["sales"] > 0)
    pass_to_the_operators(market, buyer, order)
    assert payment.refunded == 3_000
