"""The market's weekly offers."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from market import CAR, DAY_MS, HOUR_MS, TAGS, Market
from market_promotions import agreed_offer, await_swap_jobs, fire, monday, prices, sql, weekly_timer
from node import eventually


def queue(market, listing, price):
    return market.operator.post("/v1/offers", {"listing": listing["id"], "price": price})


def swaps(market):
    return [
        (one["startsAt"], one["offers"]) for one in market.operator.get("/v1/offers/swaps")["items"]
    ]


def test_operators_queue_replace_and_remove_offers(market):
    operator, car = market.operator, market.publish()
    seller = market.user(seller=True)
    pending = seller.post("/v1/listings", CAR)
    good = {"listing": car["id"], "price": 100}
    for change, expected in [
        ({"price": car["price"]}, (409, "price")),
        ({"price": 99}, (400, "price")),
        ({"listing": pending["id"]}, (409, "listing")),
        ({"listing": 10**9}, (409, "listing")),
        ({"listing": None}, (400, "listing")),
    ]:
        assert operator.problem("POST", "/v1/offers", {**good, **change}) == expected
    queue(market, car, 19_000_000)
    offer = queue(market, car, 18_000_000)
    path = f"/v1/offers/{offer['id']}"
    for request in [
        ("POST", "/v1/offers", good),
        ("GET", "/v1/offers/queue"),
        ("GET", "/v1/offers/swaps"),
        ("DELETE", path),
    ]:
        assert (seller.problem(*request)[0], market.guest.problem(*request)[0]) == (403, 401)
    assert operator.get("/v1/offers/queue")["items"] == [
        {"id": offer["id"], "listing": car, "price": 18_000_000, "valid": True}
    ]
    assert market.guest.get("/v1/offers") == {"items": []}
    operator.delete(path)
    assert operator.get("/v1/offers/queue")["items"] == []
    assert operator.problem("DELETE", path)[0] == 404


def test_the_timer_is_set_for_monday_at_ten_in_shanghai(market):
    timer = weekly_timer(market.node)
    assert (
        datetime.fromtimestamp(timer["next"] / 1000, ZoneInfo("Asia/Shanghai")).strftime("%a %T")
        == "Mon 10:00:00"
    )
    assert market.operator.get("/v1/offers/queue")["startsAt"] == timer["next"]


@pytest.mark.parametrize(
    "setting, value", [("time_zone", "CST"), ("time_zone", "Asia/Nowhere"), ("ad_click_rate", 0)]
)
def test_a_wrong_setting_stops_the_start(market, tmp_path, setting, value):
    result = Market(tmp_path, market.node, **{setting: value}).command(
        "serve", "--http", "127.0.0.1:0"
    )
    assert (
        result.returncode == 78 and f"DOWNPOUR_MARKET_{setting.upper()} is {value}" in result.stderr
    )


@pytest.mark.long
def test_two_copies_swap_once_a_week(marketplace):
    market, other = marketplace.start(), marketplace.start()
    seller = market.user(seller=True)
    first, second, third, edited, withdrawn, silent = (market.publish(seller) for _ in range(6))
    market.set_clock(monday(1) + DAY_MS)
    for car in first, edited, withdrawn:
        agreed_offer(market, seller, car, 1_000 + car["id"])
    queue(market, silent, 1_000)
    market.set_clock(monday(2))
    fire(market.node)
    offers = eventually(lambda: prices(other.guest.get("/v1/offers")))
    assert offers == {car["id"]: 1_000 + car["id"] for car in (first, edited, withdrawn)}

    seller.put(f"/v1/listings/{edited['id']}", CAR)
    market.operator.post(f"/v1/listings/{edited['id']}/approval", {"version": 2, "tags": TAGS})
    seller.delete(f"/v1/listings/{withdrawn['id']}")
    agreed_offer(market, seller, second, 2_000)
    fire(market.node)
    fire(market.node)
    await_swap_jobs(marketplace)
    week = market.guest.get("/v1/offers")
    assert (week["startsAt"], week["endsAt"]) == (monday(2), monday(3))
    assert prices(week) == {first["id"]: 1_000 + first["id"]}

    # A late swap neither prolongs last week's offers nor takes those queued after 10:00.
    market.set_clock(monday(3) + HOUR_MS)
    assert market.guest.get("/v1/offers") == {"items": []}
    agreed_offer(market, seller, third, 3_000)
    fire(market.node)
    assert eventually(lambda: prices(other.guest.get("/v1/offers"))) == {second["id"]: 2_000}
    assert prices(market.operator.get("/v1/offers/queue")) == {third["id"]: 3_000}
    assert swaps(market) == [(monday(3), 1), (monday(2), 3)]


@pytest.mark.long
def test_an_outage_of_several_mondays_ends_in_one_swap(marketplace):
    market = marketplace.start()
    seller = market.user(seller=True)
    car = market.publish(seller)
    market.set_clock(monday(-3) + DAY_MS)
    agreed_offer(market, seller, car, 5_000)
    market.kill()
    for weeks in -4, -3, -2:
        fire(market.node, at=monday(weeks))
    market.set_clock(monday(-2) + DAY_MS)
    market.start()
    await_swap_jobs(marketplace)
    assert swaps(market) == [(monday(-2), 1)]
    assert prices(market.guest.get("/v1/offers")) == {car["id"]: 5_000}


@pytest.mark.long
def test_a_copy_whose_clock_is_behind_swaps_to_the_right_week(marketplace):
    market = marketplace.start()
    seller = market.user(seller=True)
    car, other = market.publish(seller), market.publish(seller)
    market.set_clock(monday(-3) - 30_000)
    agreed_offer(market, seller, car, 5_000)
    fire(market.node, at=monday(-3))
    assert eventually(lambda: swaps(market)) == [(monday(-3), 1)]
    assert prices(market.guest.get("/v1/offers")) == {car["id"]: 5_000}

    # The edge returns from an outage at 10:00, with one event that names the first missed Monday.
    market.set_clock(monday(-1) - 30_000)
    agreed_offer(market, seller, other, 6_000)
    fire(market.node, at=monday(-2))
    eventually(lambda: sql(marketplace, f"SELECT id FROM market_jobs WHERE due_ms = {monday(-1)}"))
    market.set_clock(monday(-1))
    await_swap_jobs(marketplace)
    assert swaps(market) == [(monday(-1), 1), (monday(-3), 1)]
    assert prices(market.guest.get("/v1/offers")) == {other["id"]: 6_000}


@pytest.mark.long
def test_weeks_follow_the_zone_through_changes_of_the_clocks(marketplace):
    zone = "America/New_York"
    market = marketplace.start(time_zone=zone)
    assert weekly_timer(market.node)["zone"] == zone
    for weeks in range(1, 55):
        for offset_ms, coming in (-HOUR_MS, weeks), (0, weeks + 1):
            market.set_clock(monday(weeks, zone) + offset_ms)
            week = market.operator.get("/v1/offers/queue")
            assert (week["startsAt"], week["endsAt"]) == (
                monday(coming, zone),
                monday(coming + 1, zone),
            )
