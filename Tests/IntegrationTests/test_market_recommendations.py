"""Views, the scores of tags, and the listings that are recommended."""

import socket

import pytest

from market_search import opensearch as opensearch
from market_search import sql
from node import eventually


def view(user, listing, times=1):
    for _ in range(times):
        assert user.request("POST", f"/v1/listings/{listing}/views").status == 204


def recommended(user, **query):
    reply = user.get("/v1/recommendations", **query)
    return reply["source"], [one["id"] for one in reply["items"]]


def fire_timer(place):
    with place.node.resp() as edge:
        eventually(
            lambda: edge.mapping("TIMER.INFO", "market:recommendations")["cron"] == "*/30 * * * *"
        )
        edge.call("TIMER.SET", "market:recommendations", "AT", place.copies[0].now())


@pytest.mark.parametrize("engine", ["sqlite", pytest.param("opensearch", marks=pytest.mark.long)])
def test_scores_drive_a_search(marketplace, request, engine):
    url = request.getfixturevalue("opensearch").new_url() if engine == "opensearch" else None
    market = marketplace.start(search_url=url)
    market.add_names("tags", *"abcdefghxyz")
    seller, user = market.user(seller=True), market.user()
    ids = {
        tags: market.publish(seller, tags=list(tags))["id"]
        for tags in ("abc", "abd", "aef", "cgh", "agh", "bxy", "gxy", "hxy", "xyz")
    }
    for tags, times in [("abc", 2), ("abd", 2), ("aef", 1), ("cgh", 1)]:
        view(user, ids[tags], times)
    assert recommended(user)[0] == "popular"

    fire_timer(marketplace)
    # Viewed: a 5 times, b 4, c 3. The most recent are c, g and h.
    expected = [ids[tags] for tags in ("cgh", "agh", "abc", "abd", "hxy", "gxy", "aef", "bxy")]
    eventually(lambda: recommended(user) == ("tags", expected))
    assert user.get("/v1/recommendations")["scores"] == {"a": 3, "b": 2, "c": 4, "g": 3, "h": 3}
    assert recommended(user, limit=3) == ("tags", expected[:3])
    assert recommended(market.user())[0] == "popular"

    seller.delete(f"/v1/listings/{expected[0]}")
    assert recommended(user) == ("tags", expected[1:])


def test_popular_listings_while_the_engine_is_down(marketplace):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        market = marketplace.start(
            search_url=f"http://u:hush@127.0.0.1:{closed.getsockname()[1]}/cars", view_rate=2
        )
        seller, user = market.user(seller=True), market.user()
        plain, viewed, rated, withdrawn, newest = (market.publish(seller)["id"] for _ in range(5))
        sql(marketplace, f"UPDATE market_listings SET rating = 450, ratings = 2 WHERE id = {rated}")
        view(user, viewed, 4)
        view(market.guest, viewed, 3)
        view(user, withdrawn)
        seller.delete(f"/v1/listings/{withdrawn}")

        assert user.get(f"/v1/listings/{viewed}")["views"] == 4
        assert user.problem("POST", f"/v1/listings/{withdrawn}/views")[0] == 404
        assert user.problem("GET", "/v1/recommendations", limit=101) == (400, "limit")
        assert user.problem("GET", "/v1/search")[0] == 503
        fire_timer(marketplace)
        eventually(
            lambda: sql(marketplace, "SELECT 1 FROM market_interests WHERE scores IS NOT NULL")
        )
        for one in (market.guest, user):
            assert recommended(one) == ("popular", [viewed, rated, newest, plain])
        eventually(lambda: not sql(marketplace, "SELECT 1 FROM market_search_outbox"))
        assert "hush" not in market.log_tail()


def test_all_users_are_scored_and_their_tags_are_bounded(marketplace):
    market = marketplace.start()
    market.add_names("tags", *"xyz")
    user, listing = market.user(), market.publish(tags=["x", "y", "z"])["id"]
    others = range(1_000, 1_450)
    tags = [f"({user.id}, 'old{n}', {n + 10}, 1)" for n in range(100)] + [
        f"({n}, 'x', 1, 1)" for n in others
    ]
    sql(marketplace, f"INSERT INTO market_viewed_tags VALUES {', '.join(tags)}")
    sql(
        marketplace,
        f"INSERT INTO market_interests VALUES {', '.join(f'({n}, 1, NULL)' for n in others)}",
    )
    view(user, listing)

    kept = sql(marketplace, f"SELECT tag FROM market_viewed_tags WHERE account_id = {user.id}")
    assert {row[0] for row in kept} == {"x", "y", "z", *(f"old{n}" for n in range(3, 100))}
    fire_timer(marketplace)
    eventually(lambda: not sql(marketplace, "SELECT 1 FROM market_interests WHERE scores IS NULL"))
    assert eventually(lambda: user.get("/v1/recommendations").get("scores")) == {
        "old99": 3,
        "old98": 2,
        "old97": 1,
        "x": 3,
        "y": 3,
        "z": 3,
    }
