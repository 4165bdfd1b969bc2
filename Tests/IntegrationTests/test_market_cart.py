"""The cart, and the checkout that reserves all of it or nothing."""

import pytest

from market import CAR
from market_search import offer_now
from market_shopping import (
    DEPOSIT,
    PRICE,
    Tables,
    cart_of,
    check_out,
    coupon_of,
    info,
    key,
    path,
    shopper,
    sku,
    stock,
    together,
)
from node import eventually


def test_the_cart_checks_the_stock_and_reserves_nothing(market):
    seller = market.user(seller=True)
    car = market.publish(seller, units=2)
    ann, bob, item = market.user(), market.user(), f"/v1/cart/{car['id']}"
    for user in (ann, bob):
        assert user.put(item, {"quantity": 2})["items"] == [
            {"listing": car, "quantity": 2, "price": PRICE, "available": 2}
        ]
    assert ann.problem("PUT", item, {"quantity": 3}) == (409, "quantity")
    assert ann.problem("PUT", item, {"quantity": 0}) == (400, "quantity")
    assert seller.problem("PUT", item, {"quantity": 1}) == (403, None)
    assert market.guest.problem("GET", "/v1/cart") == (401, None)
    pending = seller.post("/v1/listings", CAR)
    assert ann.problem("PUT", f"/v1/cart/{pending['id']}", {"quantity": 1}) == (404, None)
    assert cart_of(ann) == [(car["id"], 2)]
    ann.delete(item)
    assert cart_of(ann) == []
    assert ann.problem("POST", "/v1/checkouts", None, key()) == (409, None)


def test_an_edited_listing_cannot_be_bought_and_its_new_text_is_not_shown(market):
    seller = market.user(seller=True)
    car = market.publish(seller)
    ann = shopper(market, car)
    seller.put(f"/v1/listings/{car['id']}", {**CAR, "title": "unreviewed", "model": "unreviewed"})
    (item,) = ann.get("/v1/cart")["items"]
    assert (
        item["available"] == 0
        and item["listing"]["title"] == car["title"]
        and "unreviewed" not in str(item)
    )
    assert ann.problem("POST", "/v1/checkouts", {}, key()) == (409, None)


def test_a_checkout_reserves_each_item_and_can_be_repeated(market, request):
    first, second = market.publish(units=3), market.publish()
    ann = shopper(market, first, second)
    ann.put(f"/v1/cart/{first['id']}", {"quantity": 2})
    assert ann.problem("POST", "/v1/checkouts", {}) == (400, "Idempotency-Key")
    replies = together(*[lambda: ann.post("/v1/checkouts", {}, key("tap"))] * 4)
    assert all(reply == replies[0] for reply in replies)
    assert [
        (one["listing"], one["state"], one["price"], one["deposit"], one["balance"])
        for one in replies[0]["orders"]
    ] == [
        (first["id"], "reserved", 2 * PRICE, 2 * DEPOSIT, 2 * (PRICE - DEPOSIT)),
        (second["id"], "reserved", PRICE, DEPOSIT, PRICE - DEPOSIT),
    ]
    assert (stock(market, first), stock(market, second)) == ((1, 2, 0), (0, 1, 0))
    assert ann.problem("POST", "/v1/checkouts", {"coupon": coupon_of(ann)["id"]}, key("tap")) == (
        422,
        "Idempotency-Key",
    )
    assert cart_of(ann) == []
    # The event deletes the items, but not one that was put into the cart again.
    ann.put(f"/v1/cart/{first['id']}", {"quantity": 1})
    tables = Tables(request, market)
    eventually(
        lambda: (
            tables.rows(f"SELECT listing_id FROM market_cart WHERE buyer_id = {ann.id}")
            == [(first["id"],)]
        )
    )
    assert cart_of(ann) == [(first["id"], 1)]


def test_a_checkout_with_one_sold_out_item_reserves_nothing(market):
    free, taken = market.publish(), market.publish()
    ann, bob = shopper(market, free, taken), shopper(market, taken)
    (order,) = check_out(bob)
    body = {"coupon": coupon_of(ann)["id"]}
    reply = ann.request("POST", "/v1/checkouts", body, key("tap"))
    assert reply.status == 409 and f"listing {taken['id']} " in reply.json()["detail"]
    assert stock(market, free) == (1, 0, 0)
    assert cart_of(ann) == [(free["id"], 1), (taken["id"], 1)]
    assert coupon_of(ann)["state"] == "available" and ann.get("/v1/orders")["items"] == []
    bob.post(path(order, "cancellation"))
    assert ann.request("POST", "/v1/checkouts", body, key("tap")).json() == reply.json()
    assert len(check_out(ann, body["coupon"])) == 2


def test_a_reservation_made_on_the_edge_without_the_market_is_cancelled(market):
    car = market.publish(units=2)
    ann = shopper(market, car)
    check_out(ann)
    headers = {"Authorization": f"Bearer {ann.token}", **key()}
    direct = market.node.request(
        "POST", f"/v1/stock/{sku(car)}/reserve", headers, {"qty": 1}
    ).json()
    eventually(lambda: info(market, "ORDER.INFO", direct["order"])["state"] == "cancelled")
    assert stock(market, car) == (1, 1, 0)


def test_a_checkout_is_rejected_if_the_total_is_not_what_the_buyer_saw(market):
    seller = market.user(seller=True)
    car = market.publish(seller)
    ann = shopper(market, car)
    edited = seller.put(f"/v1/listings/{car['id']}", {**CAR, "price": PRICE + 100})
    market.operator.post(
        f"/v1/listings/{car['id']}/approval", {"version": edited["version"], "tags": car["tags"]}
    )
    body = {"coupon": coupon_of(ann)["id"], "total": PRICE}
    assert ann.problem("POST", "/v1/checkouts", body, key("tap")) == (409, "total")
    assert cart_of(ann) == [(car["id"], 1)] and ann.get("/v1/orders")["items"] == []
    assert coupon_of(ann)["state"] == "available"
    (order,) = ann.post("/v1/checkouts", {**body, "total": PRICE + 100}, key("tap"))["orders"]
    assert order["price"] == PRICE + 100


@pytest.mark.long
def test_an_order_keeps_the_price_of_a_stored_offer_without_a_sale(marketplace):
    market = marketplace.start()
    car, price = market.publish(), DEPOSIT - 1
    ann = shopper(market, car)
    offer_now(marketplace, car["id"], price)
    eventually(lambda: ann.get("/v1/cart")["items"][0]["price"] == price)
    assert ann.problem("POST", "/v1/checkouts", {"coupon": coupon_of(ann)["id"]}, key()) == (
        409,
        "coupon",
    )
    (order,) = check_out(ann)
    market.operator.delete("/v1/offers/1")
    order = ann.get(path(order))
    assert (order["price"], order["deposit"], order["balance"]) == (price, price, 0)


@pytest.mark.long
def test_the_cart_and_unpaid_orders_have_limits(marketplace):
    market = marketplace.start(unpaid_per_day=0)
    seller = market.user(seller=True)
    *cars, extra = [market.publish(seller) for _ in range(21)]
    ann = shopper(market, *cars)
    assert ann.problem("PUT", f"/v1/cart/{extra['id']}", {"quantity": 1}) == (409, None)
    orders = check_out(ann)
    ann.put(f"/v1/cart/{extra['id']}", {"quantity": 1})
    assert ann.problem("POST", "/v1/checkouts", {}, key()) == (409, None)
    ann.post(path(orders[0], "cancellation"))
    assert len(check_out(ann)) == 1
