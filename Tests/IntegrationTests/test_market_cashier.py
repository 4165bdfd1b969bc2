"""The shop's orders at the stand-in of WeChat Pay, with buyers who never come back to the page."""

import json

import pytest

import providers
from market_fixtures import Marketplace
from market_shopping import (
    DEPOSIT,
    Tables,
    check_out,
    coupon_of,
    edge,
    fund,
    info,
    key,
    money,
    path,
    shopper,
    stock,
    wait_for,
)
from node import downpour, eventually

EARNED = DEPOSIT * 9 // 10
PARCEL = {"state": "shipped", "carrier": "SF", "tracking": "SF1380042917365"}
ADDRESS = {"name": "Ann", "phone": "13800000000", "region": "Hangzhou", "street": "1 Lake Road"}


@pytest.fixture(scope="module")
def shop(request):
    with providers.WeChatPay() as wechat:
        made = Marketplace(request)
        made.node.stop()
        made.node.env.update(providers.settings(wechat))
        made.node.start()
        made.wechat, made.market = wechat, made.start(payment_providers="wx", settlement_days=0)
        yield made
        made.close()


@pytest.fixture
def market(shop, request):
    request.node.nodes = [shop.market, shop.node]
    shop.market.wechat, shop.market.tables = shop.wechat, Tables(request, shop.market)
    return shop.market


def start_paying(market, buyer, *orders):
    """Returns the cashier's id of one payment for the orders."""
    body = {"provider": "wx", "orders": [order["id"] for order in orders]}
    payment = buyer.post("/v1/me/order-payments", body, key())
    assert payment["amount"] == DEPOSIT * len(orders) and payment["qr"]
    return market.tables.value(f"SELECT edge_id FROM market_payments WHERE id = {payment['id']}")


def pay(market, payment):
    assert market.wechat.notify(market.node, market.wechat.pay(payment)).status == 200


def state_of(market, order):
    """Reads the database, since a request could be what moves the order."""
    return market.tables.value(f"SELECT state FROM market_orders WHERE id = {order['id']}")


def cli(market, *words):
    return downpour(*words, "--admin", f"127.0.0.1:{market.node.port('admin')}")


def await_refunded(buyer, order, fen):
    # WeChat Pay wants a minute between two refunds of one payment.
    eventually(lambda: buyer.get(path(order))["refunded"] == fen, 90, "the refund")


def retry_refund(market, order):
    """The provider takes refunds again, and staff decide the case of the rejected one."""
    case = eventually(lambda: info(market, "ORDER.DETAILS", order["id"]).get("case"), 30)
    market.wechat.refund_error = None
    edge(market, "PAYMENT.DECIDE", case, "retry", "checked")


@pytest.mark.long
def test_one_payment_buys_two_orders_and_each_is_refunded_alone(market):
    sellers = [market.user(seller=True) for _ in range(2)]
    cars = [market.publish(seller) for seller in sellers]
    buyer = shopper(market, *cars)
    kept, returned = check_out(buyer)
    pay(market, start_paying(market, buyer, kept, returned))
    eventually(lambda: {state_of(market, one) for one in (kept, returned)} == {"paid"})
    assert buyer.get(path(kept))["paidBy"] == "wx" and money(market, f"user:{buyer.id}") == (0, 0)

    # Staff find the order by the shop's number, and refund it on the edge.
    details = info(market, "ORDER.DETAILS", returned["id"])
    assert (details["fen"], details["waiting"], details["way"]) == (DEPOSIT, DEPOSIT, "cashier")
    recorded = cli(market, "order", "refund", details["order"], "0", "--request", "old")
    assert recorded.returncode == 1 and "REFUND.CREATE" in recorded.stderr
    assert cli(market, "refund", "create", details["order"], "staff").returncode == 0
    wait_for(buyer, returned, "cancelled")
    await_refunded(buyer, returned, DEPOSIT)
    eventually(lambda: stock(market, cars[1]) == (1, 0, 0))

    buyer.post(path(kept, "completion"))
    assert [money(market, f"merchant:{one.id}") for one in sellers] == [(EARNED, 0), (0, 0)]
    buyer.put(path(kept, "dispute"), {"reason": "有划痕"})
    market.operator.post(path(kept, "dispute/decision"), {"refund": 1_000, "verdict": "属实"})
    await_refunded(buyer, kept, 1_000)
    eventually(lambda: buyer.get(path(kept))["dispute"]["state"] == "refunded")
    assert money(market, f"merchant:{sellers[0].id}") == (EARNED - 900, 0)
    assert money(market, f"user:{buyer.id}") == (0, 0)


def test_a_refund_by_staff_takes_its_part_of_the_discount_from_the_seller(market):
    seller = market.user(seller=True)
    buyer = shopper(market, market.publish(seller), fen=DEPOSIT)
    (order,) = check_out(buyer, coupon_of(buyer)["id"])
    discount, wallet = order["discount"], f"merchant:{seller.id}"
    fund(market, "platform:coupons", discount)
    for step in "payment", "completion":
        buyer.post(path(order, step))
    eventually(lambda: money(market, wallet) == (EARNED + discount, 0))
    for request, left in ("half", (EARNED + discount) // 2), ("rest", 0):
        edge(market, "REFUND.CREATE", market.tables.edge_order(order), request, DEPOSIT // 2)
        eventually(lambda left=left: money(market, wallet) == (left, 0))


def pay_twice(market, count):
    """A buyer starts one payment for some orders, pays the first from the wallet, and pays on."""
    buyer = shopper(market, *(market.publish() for _ in range(count)), fen=DEPOSIT)
    orders = check_out(buyer)
    payment = start_paying(market, buyer, *orders)
    buyer.post(path(orders[0], "payment"))
    # The buyer is quicker than the cashier, which closes the payment within seconds.
    market.wechat.trades[payment].state = "done"
    pay(market, payment)
    return buyer, orders


@pytest.mark.parametrize("count", [1, 2])
def test_a_buyer_who_pays_twice_is_told_of_the_return(market, count):
    buyer, orders = pay_twice(market, count)

    def told():
        notices = buyer.get("/v1/me/notices")["items"]
        return [one["text"] for one in notices if one["type"] == "payment.returned"]

    (text,) = eventually(told, 30, "the notice")
    assert "¥10000 " in text and f" {orders[0]['id']}" in text
    back, payment = buyer.get("/v1/me/payments")["items"]
    assert (back["kind"], back["amount"], back["state"]) == ("refund", DEPOSIT, "succeeded")
    assert (payment["amount"], payment["returned"]) == (count * DEPOSIT, DEPOSIT)
    assert buyer.get(f"/v1/me/payments/{payment['id']}").get("unapplied", False) == (count == 1)
    assert buyer.get(path(orders[0]))["refunded"] == 0


def test_a_cancelled_order_closes_its_payment(market):
    buyer = shopper(market, market.publish())
    (order,) = check_out(buyer)
    payment = start_paying(market, buyer, order)
    body = {"provider": "wx", "orders": [order["id"]]}
    assert market.user().problem("POST", "/v1/me/order-payments", body, key())[0] == 404
    buyer.post(path(order, "cancellation"))
    eventually(lambda: info(market, "PAYMENT.INFO", payment)["state"] == "closed")
    assert buyer.problem("POST", "/v1/me/order-payments", body, key())[0] == 409


@pytest.mark.long
def test_a_payment_whose_notification_is_lost_pays_its_order_after_a_kill(market):
    buyer = shopper(market, market.publish())
    (order,) = check_out(buyer)
    market.wechat.pay(start_paying(market, buyer, order))
    market.kill()
    market.start()
    eventually(lambda: state_of(market, order) == "paid", 60)


@pytest.mark.long
def test_a_rejected_refund_is_listed_until_staff_have_made_it(market):
    seller = market.user(seller=True)
    buyer = shopper(market, market.publish(seller))
    (order,) = check_out(buyer)
    pay(market, start_paying(market, buyer, order))
    wait_for(buyer, order, "paid")
    market.wechat.refund_error = "USER_ACCOUNT_ABNORMAL"
    assert seller.post(path(order, "cancellation"))["refunded"] == 0
    jobs = eventually(lambda: market.operator.get("/v1/jobs")["items"], 30)
    # The cancellation and the event of the failed refund each add a job.
    assert all(market.tables.edge_order(order) in job["error"] for job in jobs)
    retry_refund(market, order)
    await_refunded(buyer, order, DEPOSIT)
    eventually(lambda: not market.operator.get("/v1/jobs")["items"], 90)


@pytest.mark.long
def test_a_sellers_rejected_refund_is_announced_once_staff_have_retried_it(market):
    seller = market.user(seller=True)
    buyer = shopper(market, market.publish(seller))
    (order,) = check_out(buyer)
    pay(market, start_paying(market, buyer, order))
    wait_for(buyer, order, "paid")
    buyer.post(path(order, "completion"))
    eventually(lambda: seller.get("/v1/me/wallet")["earnings"] == EARNED)

    def told(user):
        return [notice["type"] for notice in user.get("/v1/me/notices")["items"]]

    market.wechat.refund_error = "USER_ACCOUNT_ABNORMAL"
    seller.request("POST", path(order, "refunds"), {"amount": 1_000}, key())
    eventually(lambda: buyer.get(path(order))["refundRejected"] == 1_000, 60)
    assert "order.seller_refunded" not in told(buyer)
    retry_refund(market, order)
    eventually(lambda: "order.seller_refunded" in told(buyer), 60)
    await_refunded(buyer, order, 1_000)
    eventually(lambda: seller.get("/v1/me/wallet")["earnings"] == EARNED - 900)


@pytest.mark.long
def test_an_earlier_refund_does_not_stand_in_for_a_disputes_rejected_one(market):
    buyer = shopper(market, market.publish(market.user(seller=True)))
    (order,) = check_out(buyer)
    pay(market, start_paying(market, buyer, order))
    wait_for(buyer, order, "paid")
    buyer.post(path(order, "completion"))
    on_edge = market.tables.edge_order(order)
    edge(market, "REFUND.CREATE", on_edge, "earlier", 1_000)
    await_refunded(buyer, order, 1_000)
    market.wechat.refund_error = "USER_ACCOUNT_ABNORMAL"
    buyer.put(path(order, "dispute"), {"reason": "有划痕"})
    market.operator.post(path(order, "dispute/decision"), {"refund": 1_000, "verdict": "属实"})
    # WeChat takes one refund of a payment a minute.
    (job,) = eventually(lambda: market.operator.get("/v1/jobs")["items"], 90)
    assert on_edge in job["error"] and buyer.get(path(order))["dispute"]["state"] == "refunding"
    retry_refund(market, order)
    eventually(lambda: buyer.get(path(order))["dispute"]["state"] == "refunded", 90)
    eventually(lambda: not market.operator.get("/v1/jobs")["items"], 90)


def use_play_money(marketplace):
    """Returns a function that pays a payment of the shop."""
    node, demo = marketplace.node, {"demo": {"format": "demo", "url": "http://127.0.0.1"}}
    node.stop()
    node.env["DOWNPOUR_PAYMENT_PROVIDERS"] = json.dumps(demo)
    node.start()
    marketplace.settings["payment_providers"] = "demo"
    return lambda payment: node.request(
        "POST", "/v1/payments/demo", body={"id": payment["url"].split("id=")[1].split("&")[0]}
    )


def start_sale(seller, **body):
    sale = seller.post("/v1/sales", body)
    return seller.post(f"/v1/sales/{sale['id']}/start", {})


def sell_dress(market, seller):
    sizes = [{"name": name, "price": 10_000, "stock": 2} for name in "SM"]
    dress = market.product(seller, {"title": "Dress", "variants": sizes, "shipping": 800})
    lots = [{"id": size["id"], "units": 2} for size in dress["variants"]]
    sale = start_sale(seller, product=dress["id"], variants=lots, limit=2)
    for size in sale["variants"]:
        eventually(lambda size=size: "scheduled" not in edge(market, "STOCK.INFO", size["sku"]))
    return sale


def check_out_both_sizes(buyer, sale):
    goods = [{"sale": sale["id"], "variant": one["id"], "quantity": 1} for one in sale["variants"]]
    return buyer.post("/v1/checkouts", {"goods": goods}, key())["orders"]


def test_one_payment_pays_a_cart_of_goods_and_each_order_is_refunded_alone(market):
    seller, buyer = market.user(seller=True), market.user()
    small, medium = check_out_both_sizes(buyer, sell_dress(market, seller))
    body = {"provider": "wx", "address": buyer.post("/v1/me/addresses", ADDRESS)["id"]}
    alone = {**body, "orders": [medium["id"]]}
    rejected = buyer.request("POST", "/v1/me/order-payments", alone, key())
    assert rejected.json()["type"].endswith(":together")
    orders = [small["id"], medium["id"]]
    payment = buyer.post("/v1/me/order-payments", {**body, "orders": orders}, key())
    assert payment["amount"] == 20_800
    query = f"SELECT edge_id FROM market_payments WHERE id = {payment['id']}"
    pay(market, market.tables.value(query))
    for order in small, medium:
        wait_for(buyer, order, "paid")
    seller.post(path(small, "cancellation"))
    eventually(lambda: buyer.get(path(small))["refunded"] == 10_000)
    seller.put(path(medium, "shipment"), PARCEL)
    buyer.post(path(medium, "completion"))
    eventually(lambda: seller.get("/v1/me/wallet")["earnings"] == 9_720)
    # The refunded money had bought its order.
    assert ["returned" in one for one in buyer.get("/v1/me/payments")["items"]] == [False]


def pay_cart(market):
    """A seller, a buyer, their paid orders of ¥108 and ¥100, and the payment at the provider."""
    seller, buyer = market.user(seller=True), market.user()
    orders = check_out_both_sizes(buyer, sell_dress(market, seller))
    body = {"provider": "wx", "address": buyer.post("/v1/me/addresses", ADDRESS)["id"]}
    body["orders"] = [order["id"] for order in orders]
    started = buyer.post("/v1/me/order-payments", body, key())
    payment = market.tables.value(f"SELECT edge_id FROM market_payments WHERE id = {started['id']}")
    pay(market, payment)
    for order in orders:
        wait_for(buyer, order, "paid")
    return seller, buyer, orders, market.wechat.trades[payment]


def refund_at_provider(market, payment, fen):
    refund = market.wechat.refund(payment.transaction, f"staff-{payment.transaction[-20:]}", fen)
    eventually(lambda: market.wechat.notify(market.node, refund).status == 200)


def book_case(market, order, *options):
    case = eventually(lambda: info(market, "ORDER.DETAILS", order["id"]).get("case"), 30)
    edge(market, "PAYMENT.DECIDE", case, "book", "checked", *options)


def test_a_cart_that_the_provider_has_refunded_does_not_ship(market):
    seller, buyer, orders, payment = pay_cart(market)
    refund_at_provider(market, payment, 20_800)
    for order in orders:
        await_refunded(buyer, order, order["deposit"])
        assert seller.problem("PUT", path(order, "shipment"), PARCEL)[0] == 409
        assert buyer.problem("POST", path(order, "completion"))[0] == 409
    assert money(market, f"merchant:{seller.id}") == (0, 0)


def test_a_case_stops_a_carts_orders_until_staff_name_the_refunded_one(market):
    seller, buyer, (kept, refunded), payment = pay_cart(market)
    refund_at_provider(market, payment, 10_000)
    for order in kept, refunded:
        eventually(lambda order=order: buyer.get(path(order)).get("held") == "payment", 30)
    assert "deadline" not in buyer.get(path(kept))
    for reply in (
        seller.request("PUT", path(kept, "shipment"), PARCEL),
        seller.request("POST", path(kept, "cancellation")),
        buyer.request("POST", path(kept, "completion")),
    ):
        assert reply.json()["type"].endswith(":payment-held")
    assert b"Dress" not in seller.request("GET", "/v1/me/orders.csv", shipment="preparing").body
    book_case(market, refunded, "ORDERS", market.tables.edge_order(refunded))
    wait_for(buyer, refunded, "cancelled")
    assert eventually(lambda: buyer.get(path(kept)).get("deadline"), 30)["outcome"] == "unshipped"
    seller.put(path(kept, "shipment"), PARCEL)
    buyer.post(path(kept, "completion"))
    eventually(lambda: seller.get("/v1/me/wallet")["earnings"] == 9_720)


@pytest.mark.long
def test_the_refund_of_a_hold_goes_back_to_its_top_up(request, marketplace):
    confirm = use_play_money(marketplace)
    market = marketplace.start()
    buyer = shopper(market, market.publish())
    (order,) = check_out(buyer)
    # Release 0.2.0 paid such an order with a hold on the money of a top-up.
    Tables(request, market).rows("UPDATE market_orders SET may_have_hold = 1")
    body = {"provider": "demo", "amount": DEPOSIT, "order": order["id"]}
    confirm(buyer.post("/v1/me/payments", body, key()))
    eventually(lambda: money(market, f"user:{buyer.id}") == (DEPOSIT, 0))
    buyer.post(path(order, "payment"))
    assert money(market, f"user:{buyer.id}") == (0, DEPOSIT)
    buyer.post(path(order, "completion"))
    buyer.put(path(order, "dispute"), {"reason": "有划痕"})
    market.operator.post(path(order, "dispute/decision"), {"refund": 1_000, "verdict": "属实"})

    def refunds():
        items = buyer.get("/v1/me/payments")["items"]
        return [one["state"] for one in items if one["kind"] == "refund"]

    eventually(lambda: refunds() not in ([], ["pending"]), 30)
    assert refunds() == ["succeeded"]
