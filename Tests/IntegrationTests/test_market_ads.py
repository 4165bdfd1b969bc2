"""The market's ads."""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from market import DAY_MS, HOUR_MS
from market_promotions import AD, await_ad, click, funded_ad, monday, sql
from node import eventually
from resp import Failure


def shown(user, slot):
    return user.get(f"/v1/ads/slots/{slot}")


def add_funding_job(marketplace, funding):
    sql(
        marketplace,
        "INSERT INTO market_jobs (kind, job_key, due_ms, attempts) "
        f"VALUES ('ad-funding', '{funding}', 0, 0)",
    )


def test_bad_input_is_rejected_and_only_operators_manage_ads(market):
    operator, good = market.operator, {**AD, "slot": "input"}
    urls = [
        "javascript:alert(1)",
        "data:text/html,x",
        "//example.com",
        " https://example.com",
        "https://",
        "https:example.com",
        "https://a b",
        "https://example.com@example.org",
        "https://\\example.com",
        None,
    ]
    for field, value in [
        *(("url", url) for url in urls),
        ("slot", "Home"),
        ("weight", 0),
        ("clickPrice", 0),
        ("budget", 29),
        ("hours", []),
        ("endsAt", 1),
        ("title", " "),
    ]:
        assert operator.problem("POST", "/v1/ads", {**good, field: value}) == (400, field), value
    assert operator.problem("POST", "/v1/ads", {**good, "hours": [9, 24]}) == (400, "hours[1]")
    assert operator.problem("POST", "/v1/ads", {**good, "listing": 1}) == (400, "url")
    assert operator.problem("POST", "/v1/ads", {**good, "url": None, "listing": 10**9}) == (
        409,
        "listing",
    )
    assert operator.get("/v1/ads", slot="input") == {"items": []}
    assert operator.problem("POST", "/v1/ads/999999/top-ups", {"amount": 1})[0] == 404
    user = market.user(seller=True)
    for request in [
        ("POST", "/v1/ads", good),
        ("GET", "/v1/ads"),
        ("GET", "/v1/ads/1"),
        ("PUT", "/v1/ads/1/paused", {"paused": True}),
        ("POST", "/v1/ads/1/top-ups", {"amount": 1}),
    ]:
        assert (user.problem(*request)[0], market.guest.problem(*request)[0]) == (403, 401)


def test_a_token_counts_once_and_only_for_its_ad(market):
    operator, user = market.operator, market.user()
    ad, other = funded_ad(operator, "once"), operator.post("/v1/ads", {**AD, "slot": "other"})
    first = shown(market.guest, "once")
    token = first["clickToken"]
    assert first == {"id": ad["id"], "title": AD["title"], "url": AD["url"], "clickToken": token}
    for target, wrong in (other, token), (ad, "9" + token), (ad, token + "A"), (ad, "a.b"):
        assert user.problem("POST", f"/v1/ads/{target['id']}/clicks", {"clickToken": wrong}) == (
            400,
            "clickToken",
        )
    assert [click(user, first), click(user, first), click(market.guest, first)] == [
        "charged",
        "repeat",
        "repeat",
    ]
    second = shown(user, "once")
    assert operator.put(f"/v1/ads/{ad['id']}/paused", {"paused": True})["paused"]
    assert (shown(user, "once"), click(user, second)) == (None, "inactive")
    operator.put(f"/v1/ads/{ad['id']}/paused", {"paused": False})
    assert click(user, shown(user, "once")) == "charged"
    report = await_ad(operator, ad, clicks=2, spent=60, remaining=2_940)
    assert operator.get("/v1/ads", slot="once")["items"] == [report]


def test_ads_are_picked_by_weight_and_end_with_their_listing(market):
    car = market.publish()
    light = funded_ad(market.operator, "weights")
    heavy = funded_ad(market.operator, "weights", weight=4, url=None, listing=car["id"])
    counts = Counter(shown(market.guest, "weights").get("listing") for _ in range(300))
    # 240 are expected, with a standard deviation of 7.
    assert 198 <= counts[car["id"]] <= 282
    page = market.operator.get("/v1/ads", slot="weights", limit=1)
    assert ([one["id"] for one in page["items"]], page["next"]) == ([heavy["id"]], heavy["id"])
    market.operator.delete(f"/v1/listings/{car['id']}")
    assert {shown(market.guest, "weights")["id"] for _ in range(20)} == {light["id"]}


@pytest.mark.long
def test_schedules_the_expiry_of_tokens_and_the_click_rate(marketplace):
    market = marketplace.start(ad_click_rate=2)
    guest, ten = market.guest, monday(2)
    ad = funded_ad(market.operator, "home", startsAt=ten, endsAt=ten + 2 * DAY_MS, hours=[10, 23])
    for hours, runs in (
        (-24, False),
        (0, True),
        (1, False),
        (13, True),
        (14, False),
        (48, False),
        (24, True),
    ):
        market.set_clock(ten + hours * HOUR_MS)
        assert (shown(guest, "home") is not None) == runs, hours
    clicks, old = f"/v1/ads/{ad['id']}/clicks", shown(guest, "home")
    market.set_clock(market.now() + 31 * 60_000)
    assert guest.problem("POST", clicks, {"clickToken": old["clickToken"]}) == (400, "clickToken")
    for viewer in guest, market.user():
        assert [click(viewer, shown(viewer, "home")) for _ in range(2)] == ["charged"] * 2
        assert (
            viewer.problem("POST", clicks, {"clickToken": shown(viewer, "home")["clickToken"]})[0]
            == 429
        )
    await_ad(market.operator, ad, clicks=4, remaining=2_880)


def test_concurrent_clicks_on_two_copies_never_overspend(marketplace):
    guests = [marketplace.start(ad_click_rate=1_000).guest for _ in range(2)]
    operator = marketplace.copies[0].operator
    ad = funded_ad(operator, "home", budget=610)
    tokens = [shown(guests[0], "home") for _ in range(50)]
    with ThreadPoolExecutor(16) as pool:
        outcomes = Counter(
            pool.map(
                lambda pair: click(*pair), [(one, token) for token in tokens for one in guests]
            )
        )
    assert outcomes == {"charged": 20, "repeat": 20, "exhausted": 60}
    await_ad(operator, ad, clicks=20, spent=600, remaining=10)
    eventually(lambda: shown(guests[0], "home") is None)

    path, key = f"/v1/ads/{ad['id']}/top-ups", {"Idempotency-Key": "first"}
    assert [operator.post(path, {"amount": 20}, key)["budget"] for _ in range(2)] == [630, 630]
    assert operator.problem("POST", path, {"amount": 21}, key) == (409, "Idempotency-Key")
    assert click(guests[1], eventually(lambda: shown(guests[1], "home"))) == "charged"
    await_ad(operator, ad, clicks=21, spent=630, remaining=0)


def test_a_funding_that_is_retried_after_the_edge_forgot_it_pays_once(marketplace):
    marketplace.node.kill()
    marketplace.node.options += ["--wallet-retention", "1s"]
    marketplace.node.start()
    operator = marketplace.start().operator
    ad = funded_ad(operator, "home")
    [(funding, hold)] = sql(marketplace, "SELECT id, hold FROM market_ad_fundings")

    with marketplace.node.resp() as edge:

        def forgotten():
            try:
                edge.call("WALLET.CAPTURE", hold)
            except Failure as failure:
                return "NOHOLD" in str(failure)

        eventually(forgotten)
        # This is the state after a copy died between the capture and its record.
        eventually(
            lambda: not sql(marketplace, "SELECT id FROM market_jobs WHERE kind = 'ad-funding'")
        )
        sql(marketplace, "UPDATE market_ad_fundings SET funded_ms = NULL")
        add_funding_job(marketplace, funding)
        eventually(
            lambda: sql(
                marketplace, "SELECT id FROM market_ad_fundings WHERE funded_ms IS NOT NULL"
            )
        )
        assert edge.mapping("WALLET.INFO", "external:ad-budgets") == {"balance": -3_000, "held": 0}
    await_ad(operator, ad, remaining=3_000)


@pytest.mark.long
def test_a_funding_whose_hold_was_voided_gets_another(marketplace):
    operator = marketplace.start().operator
    ad = funded_ad(operator, "home")
    with marketplace.node.resp() as edge:
        _, hold = edge.call(f"WALLET.HOLD external:ad-budgets {ad['wallet']} 70 voided TTL 60")
        edge.call("WALLET.VOID", hold)
    sql(
        marketplace,
        "INSERT INTO market_ad_fundings (id, ad_id, request, fen, hold, held_ms) "
        f"VALUES (9, {ad['id']}, 'voided', 70, '{hold}', {ad['startsAt']})",
    )
    add_funding_job(marketplace, 9)
    await_ad(operator, ad, remaining=3_070)


@pytest.mark.long
def test_operators_can_top_up_while_the_edge_is_down(marketplace):
    node = marketplace.node
    market = marketplace.start()
    ad = funded_ad(market.operator, "home")
    node.options[node.options.index("--resp") + 1] = node.ready["resp"]
    node.kill()
    report = market.operator.post(f"/v1/ads/{ad['id']}/top-ups", {"amount": 500})
    assert report["budget"] == 3_500 and "spent" not in report
    node.start()
    await_ad(market.operator, ad, remaining=3_500, spent=0)


@pytest.mark.long
def test_a_slot_and_the_queue_of_offers_have_limits(market):
    operator, body = market.operator, {**AD, "slot": "full"}
    with ThreadPoolExecutor(8) as pool:
        replies = list(pool.map(lambda _: operator.request("POST", "/v1/ads", body), range(110)))
        assert Counter(reply.status for reply in replies) == {201: 100, 409: 10}
        seller = market.user(seller=True)
        offers = [{"listing": market.publish(seller)["id"], "price": 100} for _ in range(110)]
        statuses = pool.map(
            lambda offer: operator.request("POST", "/v1/offers", offer).status, offers
        )
        assert Counter(statuses) == {201: 100, 409: 10}
    path = f"/v1/ads/{replies[0].json()['id']}/paused"
    operator.put(path, {"paused": True})
    operator.post("/v1/ads", body)
    assert operator.problem("PUT", path, {"paused": False})[0] == 409
