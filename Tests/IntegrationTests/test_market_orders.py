"""Deposits, completion, cancellation and expiry, with two copies and interrupted steps."""

from functools import partial

import pytest

from market import DAY_MS
from market_fixtures import Marketplace
from market_shopping import (
    DEPOSIT,
    DISCOUNT,
    PRICE,
    Tables,
    cart_of,
    check_out,
    coupon_of,
    edge,
    fund,
    info,
    key,
    money,
    path,
    shopper,
    sku,
    stock,
    store,
    together,
    wait_for,
)
from node import eventually


@pytest.fixture(scope="module")
def copies(request):
    made = Marketplace(request)
    yield made.start(), made.start()
    made.close()


@pytest.fixture
def market(copies, request):
    request.node.nodes = list(copies)
    return copies[0]


@pytest.fixture
def tables(market, request):
    return Tables(request, market)


class Sale:
    """A reserved order with a coupon, of a listing's only car."""

    def __init__(self, market, fen=DEPOSIT):
        self.market, self.seller = market, market.user(seller=True)
        self.car = market.publish(self.seller)
        self.buyer = shopper(market, self.car, fen=fen)
        self.wallet, self.till = f"user:{self.buyer.id}", f"merchant:{self.seller.id}"
        (self.order,) = check_out(self.buyer, coupon_of(self.buyer)["id"])

    def with_hold(self, tables):
        """Makes it an order that an earlier release has tried to pay."""
        tables.rows(f"UPDATE market_orders SET may_have_hold = 1 WHERE id = {self.order['id']}")
        return self

    def pay(self):
        assert self.buyer.post(path(self.order, "payment"))["state"] == "paid"
        return self

    def check_undone(self, state="cancelled"):
        wait_for(self.buyer, self.order, state)
        eventually(lambda: money(self.market, self.wallet) == (DEPOSIT, 0), what="the deposit")
        assert money(self.market, self.till) == (0, 0) and stock(self.market, self.car) == (1, 0, 0)
        assert coupon_of(self.buyer)["state"] == "available"


def test_from_the_deposit_to_the_handover(marketplace, request):
    market = marketplace.start(commission_rate=250)
    tables, sale = Tables(request, market), Sale(market, fen=DEPOSIT - 1)
    buyer, seller, order = sale.buyer, sale.seller, sale.order
    fee = discount = DEPOSIT * 250 // 10_000
    assert (order["discount"], order["balance"]) == (discount, PRICE - discount - DEPOSIT)
    assert buyer.problem("POST", path(order, "completion")) == (409, None)
    assert buyer.problem("POST", path(order, "payment")) == (402, None)
    fund(market, sale.wallet, 1)
    sale.pay().pay()
    assert buyer.get("/v1/me/wallet") == {"balance": 0, "held": DEPOSIT, "earnings": 0}
    assert stock(market, sale.car) == (0, 0, 1) and coupon_of(buyer)["state"] == "used"
    assert (
        seller.put(path(order, "shipment"), {"state": "shipped"})["shipment"]["state"] == "shipped"
    )

    # Without its consumer group and its memory of ids, the market handles every event again.
    eventually(lambda: tables.value("SELECT COUNT(*) FROM market_events") == 3)
    tables.rows("DELETE FROM market_events")
    created = tables.value("SELECT applied_ms FROM market_migrations WHERE number = 1")
    assert edge(market, "EVENTS.DROP", f"market-{created}") == 1
    eventually(lambda: tables.value("SELECT COUNT(*) FROM market_events") == 3)
    tables.wait_for_jobs()
    assert tables.rows("SELECT order_id, shipment_state FROM market_shipments") == [
        (order["id"], "shipped")
    ]
    assert info(market, "USER.INFO", buyer.id)["unacknowledged"] == 2  # Paid, and shipped.
    paid = f"recipient = '{buyer.id}' AND body LIKE '%paid%'"
    ((notice,),) = eventually(
        lambda: store(market, f"SELECT body FROM v1_inbox_messages WHERE {paid}")
    )
    assert '"type":"order.paid"' in notice and sale.car["title"] in notice

    for _ in range(2):
        assert buyer.post(path(order, "completion"))["state"] == "completed"
    assert seller.problem("POST", path(order, "cancellation")) == (409, None)
    assert buyer.get(f"/v1/listings/{sale.car['id']}")["state"] == "sold"
    eventually(lambda: info(market, "STOCK.INFO", sku(sale.car))["state"] == "closed")
    # The seller gets the discount once the platform's wallet has the money.
    (job,) = eventually(lambda: market.operator.get("/v1/jobs")["items"])
    assert "platform:coupons" in job["error"]
    fund(market, "platform:coupons", 3 * discount)
    eventually(lambda: seller.get("/v1/me/wallet")["earnings"] == DEPOSIT - fee + discount)
    eventually(lambda: money(market, "platform:commission") == (fee, 0))
    assert (money(market, sale.wallet), money(market, "platform:coupons")) == (
        (0, 0),
        (2 * discount, 0),
    )


@pytest.mark.long
def test_each_party_may_do_only_its_part(market):
    sale, stranger = Sale(market), market.user()
    assert sale.seller.problem("POST", path(sale.order, "payment")) == (403, None)
    assert sale.seller.problem("PUT", path(sale.order, "shipment"), {"state": "shipped"}) == (
        409,
        None,
    )
    sale.pay()
    assert stranger.problem("GET", path(sale.order)) == (404, None)
    assert stranger.problem("POST", path(sale.order, "cancellation")) == (404, None)
    assert stranger.problem("GET", "/v1/orders", role="operator") == (403, None)
    assert sale.seller.problem("POST", path(sale.order, "completion")) == (403, None)
    assert sale.buyer.problem("POST", path(sale.order, "cancellation")) == (403, None)
    assert sale.buyer.problem("PUT", path(sale.order, "shipment"), {"state": "shipped"}) == (
        403,
        None,
    )
    sale.seller.put(path(sale.order, "shipment"), {"state": "delivered"})
    assert sale.seller.problem("PUT", path(sale.order, "shipment"), {"state": "shipped"}) == (
        409,
        "state",
    )
    order = sale.buyer.get(path(sale.order))
    assert (
        sale.seller.get("/v1/orders")["items"]
        == sale.buyer.get("/v1/orders", state="paid")["items"]
        == [order]
    )
    assert (
        stranger.get("/v1/orders")["items"]
        == sale.seller.get("/v1/orders", role="buyer")["items"]
        == []
    )
    assert order in market.operator.get("/v1/orders", role="operator")["items"]
    assert sale.seller.post(path(sale.order, "cancellation"))["shipment"]["state"] == "cancelled"
    sale.check_undone()
    assert sale.buyer.problem("POST", path(sale.order, "payment")) == (409, None)


def test_two_copies_sell_no_more_than_there_is(market, copies):
    car = market.publish(units=3)
    buyers = [shopper(market, car).at(copies[number % 2]) for number in range(8)]
    replies = together(
        *[partial(one.request, "POST", "/v1/checkouts", {}, key()) for one in buyers]
    )
    assert sorted(reply.status for reply in replies) == [201] * 3 + [409] * 5
    assert stock(market, car) == (0, 3, 0)


@pytest.mark.long
def test_racing_payments_pay_once_and_completion_or_cancellation_wins(market, copies):
    fund(market, "platform:coupons", 10 * DISCOUNT)
    for _ in range(3):
        sale = Sale(market, fen=DEPOSIT)
        together(
            *[partial(sale.buyer.at(copy).post, path(sale.order, "payment")) for copy in copies * 2]
        )
        assert sale.buyer.get("/v1/me/wallet") == {"balance": 0, "held": DEPOSIT, "earnings": 0}
        completion, cancellation = together(
            partial(sale.buyer.request, "POST", path(sale.order, "completion")),
            partial(sale.seller.at(copies[1]).request, "POST", path(sale.order, "cancellation")),
        )
        assert sorted([completion.status, cancellation.status]) == [200, 409]
        if cancellation.status == 200:
            sale.check_undone()
        else:
            eventually(
                lambda sale=sale: money(market, sale.till) == (DEPOSIT * 9 // 10 + DISCOUNT, 0)
            )
            assert money(market, sale.wallet) == (0, 0)


@pytest.mark.long
def test_changes_made_on_the_edge_reach_the_order(market, tables):
    cancelled, unfunded, refunded = Sale(market), Sale(market), Sale(market).pay()
    voided, recorded = (Sale(market).with_hold(tables).pay() for _ in range(2))
    edge(market, "ORDER.REFUND", tables.edge_order(recorded.order), "by-operator", 0)
    market.node.request(
        "POST",
        f"/v1/orders/{tables.edge_order(cancelled.order)}/cancel",
        {"Authorization": f"Bearer {cancelled.buyer.token}"},
    )
    edge(market, "ORDER.PAY", tables.edge_order(unfunded.order), "no-deposit")
    edge(market, "REFUND.CREATE", tables.edge_order(refunded.order), "by-operator")
    edge(
        market,
        "WALLET.VOID",
        tables.value(f"SELECT hold_id FROM market_orders WHERE id = {voided.order['id']}"),
    )
    assert voided.buyer.problem("POST", path(voided.order, "completion")) == (409, None)
    for sale in (cancelled, unfunded, refunded, voided, recorded):
        sale.check_undone()


def test_work_that_was_cut_short_is_finished(market, tables):
    buyer = shopper(market, car := market.publish(), fen=DEPOSIT)
    with tables.failing("market_checkouts", "NEW.state = 'done'"):
        assert buyer.request("POST", "/v1/checkouts", {}, key("tap")).status == 500
    (order,) = eventually(lambda: buyer.get("/v1/orders")["items"])
    assert buyer.post("/v1/checkouts", {}, key("tap")) == {"orders": [order]}
    assert stock(market, car) == (0, 1, 0) and cart_of(buyer) == []
    for action, state, held in (("payment", "paid", DEPOSIT), ("completion", "completed", 0)):
        with tables.failing("market_orders", f"NEW.state = '{state}'"):
            assert buyer.request("POST", path(order, action)).status == 500
        wait_for(buyer, order, state)
        assert buyer.get("/v1/me/wallet") == {"balance": 0, "held": held, "earnings": 0}


def test_a_deposit_for_an_order_that_cannot_be_paid_goes_back(market, tables):
    sale = Sale(market).with_hold(tables)
    with tables.failing("market_orders", "NEW.hold_id IS NOT NULL"):
        assert sale.buyer.request("POST", path(sale.order, "payment")).status == 500
        assert money(market, sale.wallet) == (0, DEPOSIT)
        edge(market, "ORDER.CANCEL", tables.edge_order(sale.order))
    sale.check_undone()
    query = f"SELECT outcome FROM v1_payments WHERE order_id = '{tables.edge_order(sale.order)}'"
    eventually(lambda: store(market, query) == [("refunded",)])


def test_a_hold_that_arrives_after_insufficient_is_not_left_behind(market, tables):
    sale = Sale(market, fen=0).with_hold(tables)
    assert sale.buyer.problem("POST", path(sale.order, "payment")) == (402, None)
    fund(market, sale.wallet, DEPOSIT)
    nonce = tables.value(f"SELECT nonce FROM market_orders WHERE id = {sale.order['id']}")
    edge(
        market,
        "WALLET.HOLD",
        sale.wallet,
        sale.till,
        DEPOSIT,
        f"{nonce}:deposit",
        "TTL",
        90 * 86_400,
    )
    sale.buyer.post(path(sale.order, "cancellation"))
    sale.check_undone()


@pytest.mark.long
def test_orders_end_when_their_time_is_over(marketplace, request):
    patient, hasty = marketplace.start(), marketplace.start(pay_seconds=1)
    unpaid = Sale(patient)
    unpaid.buyer.post(path(unpaid.order, "cancellation"))
    # The job of an event finishes its buyer's open checkout, with its own copy's time to pay.
    tables = Tables(request, patient)
    eventually(lambda: tables.value("SELECT COUNT(*) FROM market_events") == 2)
    eventually(lambda: tables.rows("SELECT id FROM market_jobs WHERE kind = 'order-event'") == [])
    # The SKU exists with the other copy's time to pay.
    unpaid.buyer.put(f"/v1/cart/{unpaid.car['id']}", {"quantity": 1})
    (unpaid.order,) = check_out(unpaid.buyer.at(hasty), coupon_of(unpaid.buyer)["id"])
    assert unpaid.order["expiresAt"] <= patient.now() + 5_000
    paid = Sale(patient).pay()
    unpaid.check_undone("expired")
    assert unpaid.buyer.problem("POST", path(unpaid.order, "payment")) == (409, None)
    patient.set_clock(patient.now() + 89 * DAY_MS)
    wait_for(paid.buyer, paid.order, "cancelled")
    assert money(patient, paid.wallet) == (DEPOSIT, 0) and stock(patient, paid.car) == (1, 0, 0)


@pytest.mark.long
def test_outages_of_the_edge_and_of_the_market_are_recovered_from(marketplace, request):
    market = marketplace.start()
    tables, sale = Tables(request, market), Sale(market).pay()
    with tables.failing("market_orders", "NEW.state = 'cancelled'"):
        assert sale.seller.request("POST", path(sale.order, "cancellation")).status == 500
        market.node.kill()
    assert sale.seller.problem("POST", path(sale.order, "cancellation")) == (503, None)
    market.node.options[market.node.options.index("--resp") + 1] = market.node.ready["resp"]
    market.node.start()
    sale.check_undone()

    # A checkout is undone if it cannot be finished in time.
    sale.buyer.put(f"/v1/cart/{sale.car['id']}", {"quantity": 1})
    body = {"coupon": coupon_of(sale.buyer)["id"]}
    with tables.failing("market_checkouts", "NEW.state = 'done'"):
        assert sale.buyer.request("POST", "/v1/checkouts", body, key("tap")).status == 500
        market.kill()
    assert stock(market, sale.car) == (0, 1, 0)
    market.set_clock(market.now() + DAY_MS)
    market.start()
    eventually(lambda: stock(market, sale.car) == (1, 0, 0))
    assert sale.buyer.problem("POST", "/v1/checkouts", body, key("tap")) == (409, None)
    assert cart_of(sale.buyer) == [(sale.car["id"], 1)]
    assert coupon_of(sale.buyer)["state"] == "available"


@pytest.mark.long
def test_an_outage_longer_than_the_edges_memory_pays_nothing_twice(marketplace, request):
    marketplace.node.stop()
    marketplace.node.options += ["--wallet-retention", "1s"]
    marketplace.node.start()
    market = marketplace.start()
    tables = Tables(request, market)
    sale = Sale(market).with_hold(tables).pay()
    fund(market, "platform:coupons", 2 * DISCOUNT)

    def is_forgotten(column):
        try:
            edge(market, "WALLET.VOID", tables.value(f"SELECT {column} FROM market_orders"))
        except Exception as failure:
            return "NOHOLD" in str(failure)

    with tables.failing("market_orders", "NEW.state = 'completed'"):
        assert sale.buyer.request("POST", path(sale.order, "completion")).status == 500
        market.kill()
    eventually(lambda: is_forgotten("hold_id"))
    market.set_clock(market.now() + DAY_MS)
    market.start()
    wait_for(sale.buyer, sale.order, "unconfirmed")
    assert sale.seller.problem("POST", path(sale.order, "cancellation")) == (409, None)
    assert market.operator.post(path(sale.order, "completion"))["state"] == "completed"
    eventually(lambda: money(market, sale.till) == (DEPOSIT * 9 // 10 + DISCOUNT, 0))
    eventually(lambda: is_forgotten("discount_hold_id"))
    tables.rows(
        "INSERT INTO market_jobs (kind, job_key, due_ms, attempts) "
        f"VALUES ('order-discount', '{sale.order['id']}', 0, 0)"
    )
    tables.wait_for_jobs()
    assert money(market, "platform:coupons") == (DISCOUNT, 0)
