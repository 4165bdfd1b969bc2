"""Valuations, the price list and the price service."""

import random
from concurrent.futures import ThreadPoolExecutor
from fractions import Fraction
from math import floor

import pytest

from market_detail_support import PriceService
from market_fixtures import Marketplace

ROUTE = "/v1/valuations"
MOST = 2**53 - 1
USE = {"km": 90_000, "months": 18, "inspection": [0, 1, 0, 0, 0, 0], "retention": 3_000}


@pytest.fixture(scope="module")
def prices():
    with PriceService() as service:
        yield service


@pytest.fixture(scope="module")
def module_market(request, prices):
    made = Marketplace(request)
    yield made.start(price_url=prices.url)
    made.close()


def oracle(car):
    new, left, worn = car["newPrice"], car["km"], Fraction(0)
    for fifteenths in (5, 4, 3, 2, 1):
        driven = min(left, 60_000)
        worn += Fraction(fifteenths, 15) * Fraction(driven, 60_000)
        left -= driven
    deductions = {
        "condition": floor(new * Fraction(["0", "0.05", "0.15", "0.3"][max(car["inspection"])])),
        "mileage": floor(new * worn),
        "age": floor(new * min(Fraction(car["months"], 180), 1)),
    }
    least = floor(new * Fraction(car["retention"], 10_000))
    return {
        "newPrice": new,
        "deductions": deductions,
        "floor": least,
        "price": max(least, new - sum(deductions.values())),
    }


def named(model, **fields):
    return {**USE, "brand": "宝马", "series": "3系", "model": model, **fields}


def test_a_worked_example(market):
    assert market.guest.post(ROUTE, {**USE, "newPrice": 30_000_000}) == {
        "newPrice": 30_000_000,
        "deductions": {"condition": 1_500_000, "mileage": 14_000_000, "age": 3_000_000},
        "floor": 9_000_000,
        "price": 11_500_000,
    }


def test_valuations_equal_exact_fractions(market):
    seed = random.randrange(2**32)
    print("seed", seed)
    pick = random.Random(seed)
    edges = [max(band * 60_000 + step, 0) for band in range(6) for step in (-1, 0, 1)] + [MOST]
    for km in edges * 4 + [pick.randrange(320_000) for _ in range(200)]:
        worst = pick.randrange(4)
        car = {
            "newPrice": pick.choice([1, MOST, pick.randint(1, MOST), pick.randint(1, 10**8)]),
            "km": km,
            "months": pick.choice([0, 179, 180, 181, MOST, *pick.sample(range(120), 5)]),
            "inspection": [pick.randint(0, worst) for _ in range(6)],
            "retention": pick.choice([0, 10_000, pick.randrange(10_000)]),
        }
        assert market.guest.post(ROUTE, car) == oracle(car), car


def test_bad_input_names_its_field(market):
    good = {**USE, "newPrice": 100}
    cases = [
        (field, value)
        for field in ("newPrice", "km", "months", "retention")
        for value in (1.5, "5", True, -1, None, [1], MOST + 1, 10**30)
    ]
    cases += [
        ("newPrice", 0),
        ("retention", 10_001),
        ("inspection", [0] * 5),
        ("inspection", [0] * 7),
        ("inspection", "000000"),
        ("brand", 5),
        ("colour", "red"),
    ]
    for field, value in cases:
        assert market.guest.problem("POST", ROUTE, {**good, field: value}) == (400, field), value
    for grade in (4, -1, 1.5, "1", True, None):
        body = {**good, "inspection": [0, 0, grade, 0, 0, 0]}
        assert market.guest.problem("POST", ROUTE, body) == (400, "inspection[2]")
    assert market.guest.problem("POST", ROUTE, {**USE, "brand": "宝马", "model": "X"}) == (
        400,
        "series",
    )


def test_operators_maintain_the_price_list_which_comes_first(market, prices):
    entry = {"brand": "宝马", "series": "3系", "model": "listed", "newPrice": 100}
    assert market.user().problem("PUT", "/v1/prices", entry)[0] == 403
    first = market.operator.put("/v1/prices", entry)
    assert market.guest.post(ROUTE, named("listed"))["newPrice"] == 100
    changed = market.operator.put("/v1/prices", {**entry, "newPrice": 200})
    assert changed == {**first, "newPrice": 200}
    assert market.guest.post(ROUTE, named("listed")) == oracle({**USE, "newPrice": 200})
    assert market.guest.post(ROUTE, named("listed", newPrice=300))["newPrice"] == 300
    assert market.guest.get("/v1/prices", brand="宝马") == {"items": [changed]}
    assert market.guest.get("/v1/prices", brand="Audi") == {"items": []}
    assert prices.asked("listed") == 0

    assert market.user().problem("DELETE", f"/v1/prices/{first['id']}")[0] == 403
    market.operator.delete(f"/v1/prices/{first['id']}")
    for _ in range(2):
        assert market.guest.problem("POST", ROUTE, named("listed")) == (422, "model")
    assert prices.asked("listed") == 1


def test_the_service_gets_the_names_intact_and_is_asked_once(market, prices):
    model = "A+B &key=2#?/ 100% 豪华"
    prices.replies[model] = 200, {"newPrice": 777_000, "currency": "CNY"}
    with ThreadPoolExecutor(8) as pool:
        replies = list(pool.map(lambda _: market.guest.post(ROUTE, named(model)), range(16)))
    assert replies == [oracle({**USE, "newPrice": 777_000})] * 16
    assert prices.asked(model) == 1
    assert prices.queries[-1] == {"key": "k1", "brand": "宝马", "series": "3系", "model": model}


def test_a_failure_of_the_service_is_not_cached(market, prices):
    for reply in [
        (500, {}),
        (200, "text"),
        (200, {"newPrice": -1}),
        (200, {"newPrice": 1.5}),
        (200, {"newPrice": 2**62}),
    ]:
        prices.replies["flaky"] = reply
        assert market.guest.problem("POST", ROUTE, named("flaky"))[0] == 503
    prices.replies["flaky"] = 200, {"newPrice": 5}
    assert market.guest.post(ROUTE, named("flaky"))["newPrice"] == 5


@pytest.mark.long
def test_a_silent_service_times_out(market, prices):
    prices.gate.clear()
    try:
        assert market.guest.problem("POST", ROUTE, named("silent"))[0] == 503
    finally:
        prices.gate.set()
