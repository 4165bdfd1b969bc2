"""Top-ups, refunds and withdrawals through the cashier's stand-in, and sales on two copies."""

import json
from functools import partial

import pytest

from cluster import Cluster
from market import CAR, HOUR_MS, PASSWORD, TOKEN_KEY
from market_fixtures import Marketplace
from market_promotions import sql
from market_shopping import (
    DEPOSIT,
    Tables,
    check_out,
    edge,
    fund,
    info,
    key,
    money,
    path,
    shopper,
    together,
)
from node import eventually

EARNED = DEPOSIT * 9 // 10
WITHDRAWAL = {"provider": "demo", "account": "13800000000", "password": PASSWORD}


@pytest.fixture(scope="module")
def copies(request):
    made = Marketplace(request)
    made.node.stop()
    providers = {"demo": {"format": "demo", "url": "http://127.0.0.1"}}
    made.node.env["DOWNPOUR_PAYMENT_PROVIDERS"] = json.dumps(providers)
    made.node.options += ["--largest-transfer", 100 * DEPOSIT]
    made.node.start()
    yield [made.start(payment_providers="demo", settlement_days=0) for _ in range(2)]
    made.close()


@pytest.fixture
def market(copies, request):
    request.node.nodes = copies
    return copies[0]


def approve_host(market, seller):
    seller.put("/v1/me/host", {"introduction": "茶农"})
    market.operator.post(f"/v1/hosts/{seller.id}/approval")


def top_up(market, user, fen, **fields):
    payment = user.post("/v1/me/payments", {"provider": "demo", "amount": fen, **fields}, key())
    trade = payment["url"].split("id=")[1].split("&")[0]
    market.node.request("POST", "/v1/payments/demo", body={"id": trade})
    eventually(lambda: user.get(f"/v1/me/payments/{payment['id']}")["state"] == "succeeded")
    return payment


def give(market, host, fen):
    """Has a new viewer send gifts that earn the host so much."""
    viewer, room = shopper(market, fen=fen), f"room-{host.id}"
    edge(market, "GIFT.SET", "pin", "PRICE", 100, "SHARE", 10_000)
    edge(market, "ROOM.OPEN", room, "HOST", host.id)
    assert edge(market, "GIFT.SEND", room, viewer.id, "pin", fen // 100, "tap")[0] == "sent"
    eventually(lambda: host.get("/v1/me/earnings")["gifts"] == fen, what="the gifts")


def await_states(user, *states):
    eventually(
        lambda: tuple(one["state"] for one in user.get("/v1/me/payments")["items"]) == states,
        what=f"the states {states}",
    )


def test_a_top_up_counts_once_and_can_go_back(market):
    ann, body = market.user(), {"provider": "demo", "amount": 5_000}
    rejected = partial(ann.problem, "POST", "/v1/me/payments")
    assert rejected({**body, "provider": "other"}, key()) == (400, "provider")
    payment = ann.post("/v1/me/payments", body, key("tap"))
    assert ann.post("/v1/me/payments", body, key("tap")) == payment
    assert rejected({**body, "amount": 1}, key("tap"))[0] == 422
    refunds = f"/v1/me/payments/{payment['id']}/refunds"
    assert ann.problem("POST", refunds, {"amount": 1}, key())[0] == 409
    trade = payment["url"].split("id=")[1].split("&")[0]
    assert market.node.request("POST", "/v1/payments/demo", body={"id": trade}).status == 200
    await_states(ann, "succeeded")
    eventually(lambda: money(market, f"user:{ann.id}") == (5_000, 0))

    assert market.user().problem("POST", refunds, {"amount": 1}, key())[0] == 404
    fund(market, f"user:{ann.id}", 10_000)
    for _ in range(2):
        ann.post(refunds, {"amount": 3_000}, key("back"))
    assert ann.problem("POST", refunds, {"amount": 3_000}, key())[0] == 409
    await_states(ann, "failed", "succeeded", "succeeded")
    eventually(lambda: money(market, f"user:{ann.id}") == (12_000, 0))


def test_a_withdrawal_needs_the_password_and_happens_once(market, copies):
    host = market.user(seller=True)
    route, body = "/v1/me/withdrawals", {**WITHDRAWAL, "source": "gifts", "amount": 400}
    approve_host(market, host)
    give(market, host, 1_000)
    assert host.problem("POST", route, {**body, "password": "wrong"}, key()) == (403, "password")
    assert host.problem("POST", route, {**body, "amount": 1_001}, key()) == (409, "amount")
    together(*[partial(host.at(copy).post, route, body, key("tap")) for copy in copies])
    host.post(route, {**body, "account": "fail"}, key())
    await_states(host, "failed", "succeeded")
    eventually(lambda: money(market, f"user:{host.id}") == (600, 0))
    notices = sorted(one["type"] for one in host.get("/v1/me/notices")["items"])
    assert notices == ["host.approved", "withdrawal.failed", "withdrawal.succeeded"]


def test_a_statement_names_each_order_with_its_commission(market):
    seller, stranger = market.user(seller=True), market.user()
    buyer = shopper(market, market.publish(seller), fen=DEPOSIT)
    (order,) = check_out(buyer)
    for step in "payment", "completion":
        buyer.post(path(order, step))
    (sale,) = eventually(lambda: seller.get("/v1/me/statement?wallet=sales")["items"])
    assert (sale["order"], sale["amount"], sale["commission"]) == (
        order["id"], EARNED, DEPOSIT - EARNED)
    eventually(lambda: len(buyer.get("/v1/me/statement")["items"]) == 2)
    first = buyer.get("/v1/me/statement?limit=1")
    assert [(one["order"], one["amount"]) for one in first["items"]] == [(order["id"], -DEPOSIT)]
    assert buyer.get(f"/v1/me/statement?cursor={first['next']}")["items"][0]["amount"] == DEPOSIT
    assert buyer.problem("GET", "/v1/me/statement?cursor=x") == (400, "cursor")
    assert stranger.get("/v1/me/statement?wallet=sales") == {"items": []}


def test_the_reserve_refunds_a_buyer_whose_seller_has_withdrawn(market):
    seller = market.user(seller=True)
    buyer = shopper(market, market.publish(seller), fen=DEPOSIT)
    (order,) = check_out(buyer)
    for step in "payment", "completion":
        buyer.post(path(order, step))
    eventually(lambda: seller.get("/v1/me/earnings")["sales"] == EARNED)
    withdrawal = "/v1/me/withdrawals", {**WITHDRAWAL, "amount": 100}
    seller.post(*withdrawal, key())
    buyer.put(path(order, "dispute"), {"reason": "泡水车"})
    assert seller.problem("POST", *withdrawal, key()) == (409, "amount")
    approve_host(market, seller)
    give(market, seller, 100)
    gifts = {**WITHDRAWAL, "amount": 100, "source": "gifts"}
    assert seller.problem("POST", "/v1/me/withdrawals", gifts, key()) == (409, "amount")
    fund(market, "platform:refunds", DEPOSIT)
    market.operator.post(path(order, "dispute/decision"), {"refund": DEPOSIT, "verdict": "属实"})
    eventually(lambda: money(market, f"user:{buyer.id}") == (DEPOSIT, 0))
    assert seller.get("/v1/me/earnings")["withheld"] == EARNED
    fund(market, f"merchant:{seller.id}", 100)
    eventually(lambda: money(market, "platform:refunds") == (DEPOSIT, 0))


def test_an_order_of_the_shop_cannot_be_paid_on_the_edge_directly(market, request):
    buyer = shopper(market, market.publish())
    (order,) = check_out(buyer)
    body = {"provider": "demo", "fen": DEPOSIT, "order": Tables(request, market).edge_order(order)}
    headers = {"Authorization": f"Bearer {buyer.token}", **key()}
    reply = market.node.request("POST", "/v1/cashier", headers, body)
    assert reply.status == 422, reply.body
    assert buyer.get(path(order))["state"] == "reserved"


def test_a_frozen_buyer_cannot_pay_and_can_still_cancel(market):
    buyer = shopper(market, market.publish(), fen=DEPOSIT)
    (order,) = check_out(buyer)
    edge(market, "WALLET.FREEZE", f"user:{buyer.id}")
    assert buyer.problem("POST", path(order, "payment"))[0] == 402
    assert buyer.post(path(order, "cancellation"))["state"] == "cancelled"


def test_two_copies_make_one_order_for_each_winner(market, copies):
    seller = market.user(seller=True)
    tea = market.product(seller, {"title": "龙井", "price": 100, "stock": 3})
    sale = seller.post("/v1/sales", {"product": tea["id"], "units": 3})
    seller.post(f"/v1/sales/{sale['id']}/warming")
    assert edge(market, "STOCK.RESERVE", sale["sku"], 1, 1, "tap")[0] == "early"
    seller.post(f"/v1/sales/{sale['id']}/start", {})

    def tap(user):
        order = edge(market, "STOCK.RESERVE", sale["sku"], user.id, 1, "tap")[1]
        claims = [partial(user.at(copy).put, f"/v1/reservations/{order}") for copy in copies]
        return len({one["id"] for one in together(*claims)}) if order else 0

    assert sorted(together(*[partial(tap, market.user()) for _ in range(5)])) == [0, 0, 1, 1, 1]
    assert seller.get("/v1/me/sales")["items"][0]["reserved"] == 3
    market.operator.put(f"/v1/accounts/{seller.id}/roles", {"roles": []})
    assert market.guest.get("/v1/sales", product=tea["id"])["items"] == []


def test_a_refund_restocks_only_goods_that_the_seller_still_has(market):
    seller, buyer = market.user(seller=True), shopper(market, fen=300)
    tea = market.product(seller, {"title": "龙井", "price": 100, "stock": 3})
    sale = seller.post("/v1/sales", {"product": tea["id"], "units": 3, "limit": 3})
    seller.post(f"/v1/sales/{sale['id']}/start", {})
    place = {"name": "安安", "phone": "13800000000", "region": "杭州", "street": "1号"}
    address = buyer.post("/v1/me/addresses", place)["id"]

    def buy(tap):
        won = eventually(lambda: edge(market, "STOCK.RESERVE", sale["sku"], buyer.id, 1, tap)[1])
        order = buyer.put(f"/v1/reservations/{won}")
        return buyer.post(path(order, "payment"), {"address": address})

    shipped, unshipped, late = map(buy, "abc")
    parcel = {"state": "shipped", "carrier": "顺丰", "tracking": "SF1380042917365"}
    seller.put(path(shipped, "shipment"), parcel)
    for order in shipped, unshipped:
        seller.post(path(order, "cancellation"))
    assert info(market, "STOCK.INFO", sale["sku"])["sold"] == 2
    seller.delete(f"/v1/sales/{sale['id']}")
    seller.post(path(late, "cancellation"))
    assert info(market, "STOCK.INFO", sale["sku"])["quarantined"] == 0
    assert seller.get("/v1/me/products")["items"][0]["stock"] == 2
    eventually(lambda: money(market, f"user:{buyer.id}") == (300, 0))


def test_an_order_is_not_paid_while_an_edit_is_in_review(market):
    seller = market.user(seller=True)
    car = market.publish(seller)
    buyer = shopper(market, car, fen=DEPOSIT)
    (order,) = check_out(buyer)
    seller.put(f"/v1/listings/{car['id']}", {**CAR, "km": 230_000})
    assert buyer.request("POST", path(order, "payment")).json()["type"].endswith(":not-on-sale")
    assert money(market, f"user:{buyer.id}") == (DEPOSIT, 0)


@pytest.mark.long
def test_operators_cannot_take_the_deposit_of_their_own_order(marketplace):
    market = marketplace.start()
    seller = market.user(seller=True)
    buyer = shopper(market, market.publish(seller), fen=DEPOSIT)
    (order,) = check_out(buyer)
    buyer.post(path(order, "payment"))
    for user, step in (seller, "completion"), (buyer, "cancellation"):
        assert market.command("operator", user.email).returncode == 0
        assert user.problem("POST", path(order, step))[0] == 403
    assert market.operator.post(path(order, "completion"))["state"] == "completed"


def test_a_host_withdraws_gifts_but_no_top_ups_and_a_former_host_does_too(market):
    host = market.user(seller=True)
    approve_host(market, host)
    host.post("/v1/shows", {"title": "春茶"})
    give(market, host, 700)
    payment = top_up(market, host, 5_000)
    await_states(host, "succeeded")
    eventually(lambda: money(market, f"user:{host.id}") == (5_700, 0))
    host.post(f"/v1/me/payments/{payment['id']}/refunds", {"amount": 3_000}, key())
    await_states(host, "succeeded", "succeeded")
    route, body = "/v1/me/withdrawals", {**WITHDRAWAL, "source": "gifts"}
    assert host.problem("POST", route, {**body, "amount": 701}, key()) == (409, "amount")
    market.operator.post(f"/v1/hosts/{host.id}/rejection", {"reason": "合约到期"})
    host.post(route, {**body, "amount": 700}, key())
    eventually(lambda: money(market, f"user:{host.id}") == (2_000, 0))


@pytest.mark.long
def test_gifts_are_counted_over_several_pages_of_the_books(market):
    host = market.user(seller=True)
    approve_host(market, host)
    viewer = shopper(market, fen=1_100)
    edge(market, "GIFT.SET", "dot", "PRICE", 1, "SHARE", 10_000)
    edge(market, "ROOM.OPEN", "many", "HOST", host.id)
    for number in range(1_100):
        assert edge(market, "GIFT.SEND", "many", viewer.id, "dot", 1, f"tap{number}")[0] == "sent"
    eventually(lambda: host.get("/v1/me/earnings")["gifts"] == 1_100, what="the gifts")


@pytest.mark.parametrize(("fen", "status"), [(37, 204), (10_001, 409)])
def test_small_change_can_be_given_up_to_delete_an_account(market, fen, status):
    body = {"password": PASSWORD, "forfeit": True}
    assert shopper(market, fen=fen).request("POST", "/v1/me/deletion", body).status == status


@pytest.mark.parametrize(("refund", "sent_back"), [(None, 3_000), (2_000, 2_000)])
def test_a_refund_goes_back_to_the_top_up_of_its_order(market, refund, sent_back):
    seller = market.user(seller=True)
    buyer = shopper(market, market.publish(seller))
    top_up(market, buyer, DEPOSIT - 3_000)
    (order,) = check_out(buyer)
    body = {"provider": "demo", "amount": 1, "order": order["id"]}
    assert seller.problem("POST", "/v1/me/payments", body, key())[0] == 404
    top_up(market, buyer, 3_000, order=order["id"])
    eventually(lambda: money(market, f"user:{buyer.id}") == (DEPOSIT, 0))
    buyer.post(path(order, "payment"))
    if refund:
        buyer.put(path(order, "dispute"), {"reason": "有划痕"})
        # The shared operator may have used up the daily limit.
        decision = {"refund": refund, "verdict": "属实"}
        market.new_operator().post(path(order, "dispute/decision"), decision)
    else:
        seller.post(path(order, "cancellation"))
    await_states(buyer, "succeeded", "succeeded", "succeeded")
    latest = buyer.get("/v1/me/payments")["items"][0]
    assert (latest["kind"], latest["amount"]) == ("refund", sent_back)
    eventually(lambda: money(market, f"user:{buyer.id}") == ((refund or DEPOSIT) - sent_back, 0))


@pytest.mark.long
def test_a_refund_goes_back_to_a_top_up_whose_event_is_late(marketplace):
    marketplace.node.stop()
    providers = {"demo": {"format": "demo", "url": "http://127.0.0.1"}}
    marketplace.node.env["DOWNPOUR_PAYMENT_PROVIDERS"] = json.dumps(providers)
    marketplace.node.start()
    market = marketplace.start(payment_providers="demo")
    seller = market.user(seller=True)
    buyer = shopper(market, market.publish(seller))
    (order,) = check_out(buyer)
    body = {"provider": "demo", "amount": DEPOSIT, "order": order["id"]}
    trade = buyer.post("/v1/me/payments", body, key())["url"].split("id=")[1].split("&")[0]
    market.node.request("POST", "/v1/payments/demo", body={"id": trade})
    await_states(buyer, "succeeded")
    eventually(lambda: money(market, f"user:{buyer.id}") == (DEPOSIT, 0))
    buyer.post(path(order, "payment"))
    eventually(lambda: not sql(marketplace, "SELECT id FROM market_jobs WHERE kind = 'payment'"))
    # Back to what the shop knows before the event.
    sql(marketplace, "UPDATE market_payments SET state = 'pending'")
    seller.post(path(order, "cancellation"))
    await_states(buyer, "succeeded", "succeeded")
    eventually(lambda: money(market, f"user:{buyer.id}") == (0, 0))


@pytest.mark.long
def test_a_deleted_account_is_erased_on_the_edge_once_nothing_holds_it_up(marketplace):
    node, token = marketplace.node, "the-admin-token-of-the-market-tests"
    node.stop()
    node.env["DOWNPOUR_ADMIN_ERASE_TOKEN"] = token
    node.start()
    market = marketplace.start(
        edge_admin_url=f"http://{node.ready['admin']}", edge_admin_token=token
    )
    user = shopper(market, fen=37)
    edge(market, "ROOM.OPEN", "hall", "HOST", user.id)
    user.post("/v1/me/deletion", {"password": PASSWORD, "forfeit": True})
    eventually(lambda: money(market, "platform:forfeited") == (37, 0))
    eventually(lambda: edge(market, "WALLET.HISTORY", f"user:{user.id}")[1])
    market.set_clock(market.now() + HOUR_MS)
    (job,) = eventually(lambda: market.operator.get("/v1/jobs")["items"], what="the obstacle")
    assert (job["kind"], job["key"]) == ("erase-user", str(user.id)) and "hall" in job["error"]
    edge(market, "ROOM.CLOSE", "hall")
    market.set_clock(market.now() + HOUR_MS)
    eventually(lambda: not market.operator.get("/v1/jobs")["items"], 120, "the erasure")
    assert edge(market, "WALLET.HISTORY", f"user:{user.id}")[1] == []


@pytest.mark.long
def test_an_account_keeps_its_regional_wallet_at_every_copy(marketplace, directory, make_node):
    env = {
        "DOWNPOUR_TOKEN_KEY": TOKEN_KEY,
        "DOWNPOUR_PAYMENT_PROVIDERS": json.dumps({"demo": {"format": "demo"}}),
    }
    cluster = Cluster(
        directory, make_node, cores=1, shards=32, arbiter="store", regions={"n2": "east"}, env=env
    ).start()
    marketplace.node.kill()
    marketplace.node = node = cluster.nodes["n1"]
    settings = {"payment_providers": "demo", "settlement_days": 0}
    east, other = marketplace.start(wallet_region="east", **settings), marketplace.start(**settings)
    buyer, host = east.user().at(other), east.user(seller=True).at(other)
    wallet = f"user@east:{buyer.id}"
    top_up(other, buyer, DEPOSIT + 100)
    eventually(lambda: money(other, wallet) == (DEPOSIT + 100, 0))
    buyer.put(f"/v1/cart/{other.publish(host)['id']}", {"quantity": 1})
    (order,) = check_out(buyer)
    buyer.post(path(order, "payment"))
    on_edge = node.request("GET", "/v1/wallet", {"Authorization": f"Bearer {buyer.token}"}).json()
    assert (on_edge["balance"], on_edge["held"]) == (100, 0)

    approve_host(other, host)
    show = host.post("/v1/shows", {"title": "春茶"})
    host.post(f"/v1/shows/{show['id']}/start")
    edge(other, "GIFT.SET", "pin", "PRICE", 100, "SHARE", 5_000)
    gift = "GIFT.SEND", show["room"], buyer.id, "pin", 1, "tap", "WALLET_REGION", "east"
    eventually(lambda: edge(other, *gift)[0] == "sent")
    eventually(lambda: host.get("/v1/me/earnings")["gifts"] == 50)
    host.post(f"/v1/shows/{show['id']}/rains", {"amount": 10, "count": 1}, key())
    host.post("/v1/me/withdrawals", {**WITHDRAWAL, "source": "gifts", "amount": 40}, key())
    eventually(lambda: money(other, f"user@east:{host.id}") == (0, 0))
