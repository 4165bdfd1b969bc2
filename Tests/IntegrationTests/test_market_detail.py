"""The detail page and its cache."""

import json
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import free_ports
from market import CAR
from market_detail_support import PriceService
from market_fixtures import Marketplace
from market_promotions import agreed_offer, fire, monday, sql
from node import eventually
from servers import MariaDB, Redis

# With these, only an invalidation changes a cached page, and no part is late.
PATIENT = {"detail_max_age_seconds": 300, "detail_deadline_ms": 10_000, "comment_rate": 1_000}


@pytest.fixture(scope="module")
def prices():
    with PriceService() as service:
        yield service


@pytest.fixture(scope="module")
def pair(request, prices):
    made = Marketplace(request)
    made.settings.update(PATIENT, price_url=prices.url)
    made.start()
    made.start()
    yield made
    made.close()


@pytest.fixture
def copies(pair, request):
    request.node.nodes = pair.copies
    return pair.copies


def fetch(market, car):
    reply = market.guest.request("GET", f"/v1/listings/{car['id']}/detail")
    assert reply.status == 200, reply.body
    return reply.headers["X-Cache"], reply.json()


def page(market, car):
    return fetch(market, car)[1]


def cached(market, car):
    """Waits until the page comes from the cache, and returns it."""

    def hit():
        outcome, body = fetch(market, car)
        return outcome == "hit" and body

    return eventually(hit, what="a hit")


def comment(market, car, text, **fields):
    return market.user().post(f"/v1/listings/{car['id']}/comments", {"text": text, **fields})


def texts(body):
    return [item["text"] for item in body["comments"]["items"]]


def test_a_page_has_all_parts_and_is_cached(copies):
    market = copies[0]
    names = {"brand": "沃尔沃", "series": CAR["series"], "model": CAR["model"]}
    market.operator.put("/v1/prices", {**names, "newPrice": CAR["newPrice"], "retention": 3_000})
    other = market.publish(brand="Volvo")
    eventually(lambda: market.guest.get("/v1/search", brand="Volvo")["items"])
    car = market.publish(market.user(seller=True, name="Cy"), brand="Volvo", units=3)
    said = comment(market, car, "fine", rating=5)
    outcome, body = fetch(market, car)
    facts = {key: CAR[key] for key in ("newPrice", "km", "months", "inspection", "retention")}
    assert (outcome, body) == (
        "miss",
        {
            "listing": {**car, "rating": 500, "ratings": 1},
            "sellerName": "Cy",
            "stock": {"available": 3},
            "valuation": market.guest.post("/v1/valuations", facts),
            "comments": {"items": [said]},
            "similar": [other, *body["similar"][1:]],
            "missing": [],
        },
    )
    assert fetch(market, car) == ("hit", body)


def test_only_public_listings_have_a_page(copies):
    market = copies[0]
    pending = market.user(seller=True).post("/v1/listings", CAR)
    for number, status in [(pending["id"], 404), (10**9, 404), ("x", 400)]:
        assert market.guest.problem("GET", f"/v1/listings/{number}/detail")[0] == status


def test_an_unknown_new_price_is_not_a_failure(copies):
    body = page(copies[0], copies[0].publish(newPrice=None, model="rare"))
    assert "valuation" not in body and body["missing"] == []


def test_changes_reach_both_copies(copies):
    near, far = copies
    seller = near.user(seller=True)
    car = near.publish(seller)
    assert texts(cached(near, car)) == texts(cached(far, car)) == []
    said = comment(near, car, "new")
    assert texts(page(near, car)) == ["new"]
    eventually(lambda: texts(cached(far, car)) == ["new"])
    near.operator.delete(f"/v1/comments/{said['id']}")
    eventually(lambda: texts(cached(far, car)) == [])
    seller.delete(f"/v1/listings/{car['id']}")
    path = f"/v1/listings/{car['id']}/detail"
    assert near.guest.problem("GET", path)[0] == 404
    eventually(lambda: far.guest.request("GET", path).status == 404)


def test_the_edges_orders_reach_both_copies(copies):
    car = copies[0].publish(units=3)

    def everywhere(units):
        return all(cached(copy, car)["stock"] == {"available": units} for copy in copies)

    assert everywhere(3)
    buyer = copies[0].user()
    buyer.put(f"/v1/cart/{car['id']}", {"quantity": 1})
    [order] = buyer.post("/v1/checkouts", {}, {"Idempotency-Key": "k1"})["orders"]
    eventually(lambda: everywhere(2))
    buyer.post(f"/v1/orders/{order['id']}/cancellation")
    eventually(lambda: everywhere(3))


def test_a_change_that_commits_after_a_higher_id_is_seen(pair, copies):
    market = copies[0]
    early, late = market.publish(), market.publish()
    newest = sql(pair, "SELECT MAX(id) FROM market_invalidations")[0][0]
    for car, number in [(early, newest + 10), (late, newest + 5)]:
        cached(market, car)
        sql(pair, f"UPDATE market_listings SET km = 1 WHERE id = {car['id']}")
        assert page(market, car)["listing"]["km"] == CAR["km"]
        sql(
            pair, f"INSERT INTO market_invalidations VALUES ({number}, {car['id']}, {market.now()})"
        )
        eventually(lambda car=car: page(market, car)["listing"]["km"] == 1)


def test_a_fill_that_races_with_a_change_is_not_served_again(copies, prices):
    near, far = copies
    car = near.publish(newPrice=None, model="slow")
    prices.gate.clear()
    with ThreadPoolExecutor(1) as pool:
        racing = pool.submit(page, far, car)
        eventually(lambda: prices.asked("slow"))
        comment(near, car, "meanwhile", rating=3)
        prices.gate.set()
        assert racing.result()["listing"]["ratings"] == 0
    eventually(lambda: cached(far, car)["listing"]["ratings"] == 1)


@pytest.mark.long
def test_the_weeks_offer_appears_and_goes(marketplace):
    market = marketplace.start(**PATIENT)
    seller = market.user(seller=True)
    car = market.publish(seller)
    market.set_clock(monday(1))
    offer = agreed_offer(market, seller, car, 1_000)
    assert "offerPrice" not in cached(market, car)
    market.set_clock(monday(2))
    fire(market.node)
    eventually(lambda: cached(market, car).get("offerPrice") == 1_000)
    market.operator.delete(f"/v1/offers/{offer['id']}")
    assert "offerPrice" not in page(market, car)


def test_a_page_expires_and_zero_turns_the_cache_off(marketplace):
    brief, off = (
        marketplace.start(detail_max_age_seconds=1),
        marketplace.start(detail_max_age_seconds=0),
    )
    car = brief.publish()
    cached(brief, car)
    sql(marketplace, "UPDATE market_listings SET km = 1")
    eventually(lambda: page(brief, car)["listing"]["km"] == 1)
    assert [fetch(off, car)[0] for _ in range(3)] == ["miss"] * 3


def test_the_page_answers_without_the_edge_and_the_comments(marketplace):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        # The driver's own timeouts are longer than the test's client waits.
        url = f"mongodb://127.0.0.1:{silent.getsockname()[1]}/"
        url += "?serverSelectionTimeoutMS=99000&connectTimeoutMS=99000"
        market = marketplace.start(
            comments_url=url, detail_max_age_seconds=300, detail_deadline_ms=300
        )
        names = {key: CAR[key] for key in ("brand", "series", "model", "newPrice")}
        market.operator.put("/v1/prices", names)
        car = market.publish()
        eventually(lambda: page(market, car)["missing"] == ["comments"])
        marketplace.node.kill()
        eventually(lambda: page(market, car)["missing"] == ["stock", "comments"])
        body = page(market, car)
        assert (
            body["listing"] == car
            and "valuation" in body
            and "stock" not in body
            and "comments" not in body
        )


@pytest.mark.long
def test_copies_share_redis_and_work_without_it(marketplace):
    redis = Redis(
        marketplace.directory / "redis", free_ports(72)[-1], ["--appendfsync", "always"], "hunter2"
    )
    try:
        marketplace.settings.update(PATIENT, cache_url=redis.start().url.removesuffix("0") + "3")
        one, two = marketplace.start(), marketplace.start()
        # The page is longer than one argument of a command may be.
        car = one.publish(description="🚗" * 4000)
        user = one.user(seller=True)
        for _ in range(3):
            user.post(f"/v1/listings/{car['id']}/comments", {"text": "🚗" * 1000})
            one.publish(user, description="🚙" * 4000)
        eventually(lambda: one.guest.get("/v1/search")["total"] == 4)
        body = cached(one, car)
        assert (
            cached(two, car) == body and len(json.dumps(body, ensure_ascii=False).encode()) > 65_536
        )

        def shared():
            new = one.publish()
            return page(one, new) and fetch(two, new)[0] == "hit"

        eventually(shared)
        assert list(redis.client.info("keyspace")) == ["db3"]

        redis.kill()
        comment(one, car, "during the outage")
        outcome, body = fetch(one, car)
        assert (outcome, texts(body)[0]) == ("miss", "during the outage")
        one.kill()
        two.kill()
        # Redis comes back with the old page, and the copy that starts has not seen the change.
        redis.start()
        assert redis.client.info("keyspace")["db3"]["keys"] >= 2
        assert texts(page(two.start(), car))[0] == "during the outage"
        cached(two, car)
        redis.pause()
        assert fetch(two, car)[0] == "miss"
        redis.resume()
        cached(two, car)
        assert "hunter2" not in one.log_tail() + two.log_tail()
    finally:
        redis.kill()


@pytest.mark.long
def test_wrong_settings_stop_the_start(copies):
    market = copies[0]
    for name, value in [
        ("cache_url", "http://:hunter2@127.0.0.1"),
        ("cache_url", "redis://:hunter2@127.0.0.1/x"),
        ("comments_url", "mongodb://a:hunter2@/"),
        ("price_url", "ftp://a:hunter2@127.0.0.1"),
        ("banned_words", market.directory / "absent"),
        ("detail_max_age_seconds", 301),
    ]:
        before, market.settings = market.settings, {**market.settings, name: value}
        try:
            result = market.command("serve", "--http", "127.0.0.1:0")
        finally:
            market.settings = before
        assert result.returncode == 78 and f"DOWNPOUR_MARKET_{name.upper()}" in result.stderr, (
            result.stderr
        )
        assert "hunter2" not in result.stderr


@pytest.mark.long
def test_redis_over_tls_checks_the_certificate(marketplace):
    certificate, key = marketplace.directory / "cert.pem", marketplace.directory / "key.pem"
    subprocess.run(
        [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-subj",
            "/CN=cache",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
            "-keyout",
            key,
            "-out",
            certificate,
        ],
        check=True,
        capture_output=True,
    )
    plain, secure = free_ports(74)[-2:]
    redis = Redis(
        marketplace.directory / "redis",
        plain,
        [
            "--tls-port",
            secure,
            "--tls-cert-file",
            certificate,
            "--tls-key-file",
            key,
            "--tls-auth-clients",
            "no",
        ],
    )
    try:
        redis.start()
        trusting = marketplace.start(
            cache_url=f"rediss://127.0.0.1:{secure}?ca={certificate}", **PATIENT
        )
        wary = marketplace.start(cache_url=f"rediss://127.0.0.1:{secure}", **PATIENT)
        car = trusting.publish()
        cached(trusting, car)
        assert redis.client.dbsize() == 1
        assert [fetch(wary, car)[0] for _ in range(3)] == ["miss"] * 3
    finally:
        redis.kill()


@pytest.mark.long
def test_a_lagging_replica_does_not_make_a_page_stale(marketplace):
    primary, replica = (
        MariaDB(marketplace.directory / f"db{number}", port, number)
        for number, port in enumerate(free_ports(76)[-2:], 1)
    )
    marketplace.directory.chmod(0o755)
    try:
        primary.start()
        replica.start().follow(primary)
        market = marketplace.start(database_url=primary.url, read_urls=replica.url, **PATIENT)
        car = market.publish()
        eventually(lambda: replica.number_of("SELECT COUNT(*) FROM market_invalidations") == 1)
        replica.sql("STOP SLAVE")
        cached(market, car)
        comment(market, car, "new", rating=2)
        body = cached(market, car)
        assert (texts(body), body["listing"]["rating"]) == (["new"], 200)
    finally:
        primary.kill()
        replica.kill()


def test_concurrent_misses_share_one_fetch(marketplace, prices):
    market = marketplace.start(price_url=prices.url, **PATIENT)
    car = market.publish(newPrice=None, model="shared")
    prices.gate.clear()
    with ThreadPoolExecutor(1) as pool:
        first = pool.submit(page, market, car)
        eventually(lambda: prices.asked("shared"))
        # A second fetch would read this.
        sql(marketplace, "UPDATE market_listings SET km = 1")
        links = [socket.create_connection(("127.0.0.1", market.port), 30) for _ in range(8)]
        request = f"GET /v1/listings/{car['id']}/detail HTTP/1.1\r\n"
        request += "Host: x\r\nConnection: close\r\n\r\n"
        for link in links:
            link.sendall(request.encode())
        market.guest.get("/readyz")
        prices.gate.set()
        assert first.result()["listing"]["km"] == CAR["km"]
    for link in links:
        with link, link.makefile("rb") as reply:
            assert f'"km":{CAR["km"]},'.encode() in reply.read()


@pytest.mark.long
def test_old_changes_are_pruned(marketplace):
    market = marketplace.start()
    cars = [market.publish() for _ in range(3)]
    market.kill()
    sql(marketplace, "UPDATE market_invalidations SET at_ms = 0")
    market.start()
    eventually(lambda: sql(marketplace, "SELECT COUNT(*) FROM market_invalidations") == [(1,)])
    assert cached(market, cars[0])["listing"] == cars[0]


@pytest.mark.long
def test_the_memory_cache_has_a_limit(marketplace):
    market = marketplace.start(cache_mib=1, **PATIENT)
    seller = market.user(seller=True)
    cars = [market.publish(seller, description="🚗" * 4000) for _ in range(80)]
    for car in cars:
        cached(market, car)
    assert [fetch(market, car)[0] for car in (cars[-1], cars[0])] == ["hit", "miss"]
