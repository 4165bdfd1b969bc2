"""Listings from submission to publication, and test drives."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from market import CAR, DAY_MS, HOUR_MS, TAGS


def test_a_listing_is_public_only_after_approval(market):
    seller = market.user(seller=True)
    listing = seller.post("/v1/listings", CAR)
    path = f"/v1/listings/{listing['id']}"
    assert (listing["state"], listing["deposit"]) == ("pending", CAR["price"] // 20)
    assert market.guest.problem("GET", path)[0] == market.user().problem("GET", path)[0] == 404
    assert listing in market.operator.get("/v1/review-queue", limit=100)["items"]
    assert seller.problem("POST", f"{path}/approval", {"version": 1, "tags": TAGS})[0] == 403
    assert market.operator.problem(
        "POST", f"{path}/approval", {"version": 1, "tags": TAGS[:2]}
    ) == (400, "tags")
    assert market.operator.problem(
        "POST", f"{path}/approval", {"version": 1, "tags": ["a", "b", "a"]}
    ) == (400, "tags[2]")
    market.operator.post(f"{path}/approval", {"version": 1, "tags": TAGS})
    shown = market.guest.get(path)
    assert (shown["state"], shown["tags"]) == ("published", TAGS)
    assert {name: shown[name] for name in CAR} == CAR


def test_an_edit_needs_a_review_of_the_new_text(market):
    seller = market.user(seller=True)
    path = f"/v1/listings/{market.publish(seller)['id']}"
    assert seller.put(path, {**CAR, "price": 100})["state"] == "pending"
    assert market.guest.problem("GET", path)[0] == 404
    assert market.operator.problem("POST", f"{path}/approval", {"version": 1, "tags": TAGS}) == (
        409,
        "version",
    )
    market.operator.post(f"{path}/rejection", {"version": 2, "reason": "The price is a typo."})
    assert seller.get(path)["reason"] == "The price is a typo."
    assert (
        market.operator.problem("POST", f"{path}/approval", {"version": 2, "tags": TAGS})[0] == 409
    )
    assert seller.problem("PUT", path, {**CAR, "units": 2}) == (409, "units")


def test_sellers_change_only_their_own(market):
    seller, other, buyer = market.user(seller=True), market.user(seller=True), market.user()
    path = f"/v1/listings/{market.publish(seller)['id']}"
    assert other.problem("PUT", path, CAR)[0] == other.problem("DELETE", path)[0] == 403
    assert buyer.problem("POST", "/v1/listings", CAR)[0] == 403
    assert market.guest.problem("DELETE", path)[0] == 401
    assert market.guest.get(path)["state"] == "published"
    assert seller.delete(path)["state"] == "withdrawn"
    buyer.post("/v1/me/seller")
    assert buyer.post("/v1/listings", CAR)["seller"] == buyer.id


@pytest.mark.parametrize(
    ("change", "field"),
    [
        ({"price": 1.5}, "price"),
        ({"price": "100"}, "price"),
        ({"km": -1}, "km"),
        ({"title": "x" * 121}, "title"),
        ({"inspection": [0] * 5}, "inspection"),
        ({"inspection": [0, 0, 4, 0, 0, 0]}, "inspection[2]"),
    ],
)
def test_bad_input_names_the_field(market, change, field):
    assert market.user(seller=True).problem("POST", "/v1/listings", {**CAR, **change}) == (
        400,
        field,
    )


def test_text_is_stored_as_it_is(market):
    text = {
        "title": "'); DROP TABLE market_listings; -- \\' ? 🚗",
        "description": "🚙" * 4000,
        "city": "a%_\\",
    }
    tags = ["\u0301a", "b'", "🚗" * 19 + "c"]
    market.add_names("tags", *tags)
    market.add_names("cities", text["city"])
    shown = market.publish(tags=tags, **text)
    assert {name: shown[name] for name in text} == text
    assert shown["tags"] == tags


def test_a_sellers_listings_are_paged(market):
    seller = market.user(seller=True)
    ids = [seller.post("/v1/listings", CAR)["id"] for _ in range(5)]
    first = seller.get("/v1/me/listings", limit=3)
    second = seller.get("/v1/me/listings", limit=3, cursor=first["next"])
    assert [one["id"] for one in first["items"] + second["items"]] == ids[::-1]
    assert "next" not in second
    assert seller.problem("GET", "/v1/me/listings", limit=0) == (400, "limit")


def test_withdrawing_a_listing_cancels_only_its_test_drives(market):
    seller, buyer = market.user(seller=True), market.user()
    gone, kept = market.publish(seller), market.publish(seller)
    for hours, car in ((24, gone), (25, kept)):
        starts_at = (market.now() // HOUR_MS + hours) * HOUR_MS
        buyer.post(f"/v1/listings/{car['id']}/test-drives", {"startsAt": starts_at})
    seller.delete(f"/v1/listings/{gone['id']}")
    assert [one["listing"] for one in buyer.get("/v1/me/test-drives")["items"]] == [kept["id"]]


def test_two_copies_book_an_hour_once(marketplace):
    copies = [marketplace.start(), marketplace.start()]
    market = copies[0]
    path, other = (f"/v1/listings/{market.publish()['id']}/test-drives" for _ in range(2))
    body = {"startsAt": (market.now() // HOUR_MS + 24) * HOUR_MS}
    buyers = [copies[number % 2].user() for number in range(10)]
    with ThreadPoolExecutor(10) as pool:
        statuses = list(pool.map(lambda buyer: buyer.request("POST", path, body).status, buyers))
    assert sorted(statuses) == [201] + [409] * 9
    winner, loser = buyers[statuses.index(201)], buyers[statuses.index(409)]
    assert market.guest.get(path) == {"booked": [body["startsAt"]]}
    own = market.user(seller=True)
    own_path = f"/v1/listings/{market.publish(own)['id']}/test-drives"
    assert own.problem("POST", own_path, body)[0] == 403
    assert winner.problem("POST", other, body) == (409, "startsAt")
    for wrong in (
        body["startsAt"] + 1,
        body["startsAt"] - 2 * DAY_MS,
        body["startsAt"] + 30 * DAY_MS,
    ):
        assert loser.problem("POST", path, {"startsAt": wrong}) == (400, "startsAt")
    (drive,) = winner.get("/v1/me/test-drives")["items"]
    assert loser.problem("DELETE", f"/v1/test-drives/{drive['id']}")[0] == 404
    winner.delete(f"/v1/test-drives/{drive['id']}")
    assert loser.post(path, body)["buyer"] == loser.id
