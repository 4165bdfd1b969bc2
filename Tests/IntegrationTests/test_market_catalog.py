"""Lists, the platform's valuations, reviews and their notices."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from market import CAR, HOUR_MS, TAGS
from market_search import found
from node import eventually


def notices(user, kind):
    return [one["text"] for one in user.get("/v1/me/notices")["items"] if one["type"] == kind]


def detail(market, car):
    return market.guest.get(f"/v1/listings/{car['id']}/detail")


def aliases(market, kind, **query):
    items = market.guest.get(f"/v1/lists/{kind}", **query)["items"]
    return {one["name"]: one["aliases"] for one in items}


def test_listings_take_their_names_from_the_lists(market):
    car = market.publish(brand="bmw", city="北京市", tags=["sedan", "luxury", "automatic"])
    assert (car["brand"], car["city"], car["tags"]) == ("宝马", "北京", ["轿车", "豪华", "自动挡"])
    seller, body = market.user(seller=True), {**CAR, "city": "绍兴"}
    assert seller.problem("POST", "/v1/listings", body) == (400, "city")
    assert seller.problem("PUT", "/v1/lists/cities", {"name": "绍兴"})[0] == 403
    entry = market.operator.put("/v1/lists/cities", {"name": "绍兴市"})
    assert seller.post("/v1/listings", body)["city"] == "绍兴市"
    market.operator.delete(f"/v1/list-entries/{entry['id']}")
    assert seller.problem("POST", "/v1/listings", body) == (400, "city")


def test_an_import_adds_all_rows_or_none(market):
    path = "/v1/lists/series/imports"
    sheet = "品牌,车系,别名,备注\r\nToyota,凯美瑞,Camry、佳美,\r\n"
    reply = market.operator.request("POST", path, (sheet + "丰田,亚洲龙,camry,").encode())
    assert reply.status == 409 and reply.json()["detail"].startswith("line 3: camry already means")
    assert reply.json()["line"] == 3 and reply.json()["reason"].startswith("camry already means")
    assert aliases(market, "series", brand="丰田") == {}
    assert market.operator.problem(
        "POST", path, "brand,name\n丰田,绍兴".encode(), encoding="gbk") == (400, "body")
    priced = sheet.encode("gbk").removesuffix(b"\r\n") + b"\x805\r\n"
    assert market.operator.expect("POST", path, priced, encoding="gbk")["rows"] == 1
    reply = market.operator.request("POST", path, priced + b"\xff\r\n", encoding="gbk")
    assert (reply.status, reply.json()["line"]) == (400, 3)
    for encoding in ("gbk", "utf-8-sig", "utf-16"):
        summary = market.operator.expect(
            "POST", path, sheet.encode(encoding), encoding=encoding.removesuffix("-sig"))
        assert summary == {"rows": 1, "ignoredColumns": ["备注"]}
    market.operator.post(path, "brand,name\n丰田,凯美瑞".encode())
    assert aliases(market, "series", brand="toyota") == {"凯美瑞": ["Camry", "佳美"]}


def test_a_valuation_has_the_platforms_figures(market):
    sheet = "品牌,车系,车款,新车价,保值率\nBMW,3系,330 Li,30万,20%\n宝马,3系,320i,200000,"
    market.operator.post("/v1/price-imports", sheet.encode())
    claims = {"newPrice": 90_000_000, "retention": 10_000}
    assert "valuation" not in detail(market, market.publish(model="rare", **claims))
    for model, floor in {"330li": 6_000_000, "320i": 3_000_000}.items():
        car = {"brand": "宝马", "series": "3系", "model": model, "km": 120_000, "months": 72}
        assert market.guest.post("/v1/valuations", car)["price"] == floor
        assert detail(market, market.publish(**car, **claims))["valuation"]["price"] == floor


def test_an_inspectors_grades_replace_the_sellers(market):
    seller, names = market.user(seller=True), {"brand": "宝马", "series": "3系", "model": "M3"}
    market.operator.put("/v1/prices", {**names, "newPrice": 1_000_000})
    car = market.publish(seller, **names)
    path, body = f"/v1/listings/{car['id']}", {"version": 1, "inspection": [3, 0, 0, 0, 0, 0]}
    assert seller.problem("PUT", f"{path}/inspection", body)[0] == 403
    assert market.operator.put(f"{path}/inspection", body)["inspected"]
    assert detail(market, car)["valuation"]["deductions"]["condition"] == 300_000
    assert seller.put(path, {**CAR, **names})["inspection"] == body["inspection"]
    assert "inspected" not in seller.put(path, CAR)


def test_no_operator_approves_or_grades_their_own_listing(market):
    operator = market.operator
    operator.post("/v1/me/seller")
    path = f"/v1/listings/{operator.post('/v1/listings', CAR)['id']}"
    assert operator.problem("POST", f"{path}/approval", {"version": 1, "tags": TAGS})[0] == 403
    grades = {"version": 1, "inspection": [0] * 6}
    assert operator.problem("PUT", f"{path}/inspection", grades)[0] == 403


def test_reviews_test_drives_and_take_downs_are_announced(market):
    seller, buyer = market.user(seller=True), market.user()
    car = market.publish(seller, place="文一路 1 号", contact="wx-seller")
    path = f"/v1/listings/{car['id']}"
    assert len(notices(seller, "listing.approved")) == 1
    assert "wx-seller" not in str([buyer.get(path), detail(market, car)])

    starts_at = (market.now() // (24 * HOUR_MS) + 2) * 24 * HOUR_MS
    buyer.post(f"{path}/test-drives", {"startsAt": starts_at, "contact": "wx-buyer"})
    for user, contact in ((buyer, "wx-seller"), (seller, "wx-buyer")):
        (text,) = notices(user, "test_drive.booked")
        assert " 08:00" in text and "文一路 1 号" in text and contact in text

    assert buyer.problem("POST", f"{path}/take-down", {"reason": "x"})[0] == 403
    market.operator.post(f"{path}/take-down", {"reason": "里程不实"})
    assert market.guest.problem("GET", f"{path}/detail")[0] == 404
    assert "里程不实" in notices(seller, "listing.taken_down")[0]
    assert len(notices(buyer, "test_drive.cancelled")) == 1
    record = market.operator.get("/v1/take-downs")["items"][0]
    assert (record["listing"], record["operator"]) == (car["id"], market.operator.id)

    seller.put(path, CAR)
    market.operator.post(f"{path}/rejection", {"version": 2, "reason": "仍未更正"})
    assert "仍未更正" in notices(seller, "listing.rejected")[0]


def test_a_car_is_marked_while_it_is_reserved(market):
    car, buyer = market.publish(title="marked"), market.user()
    eventually(lambda: found(market, q="marked"))
    buyer.put(f"/v1/cart/{car['id']}", {"quantity": 1})
    (order,) = buyer.post("/v1/checkouts", {}, {"Idempotency-Key": "one"})["orders"]
    assert market.guest.get("/v1/search", q="marked")["items"][0]["reserved"]
    buyer.post(f"/v1/orders/{order['id']}/cancellation")
    assert "reserved" not in market.guest.get("/v1/search", q="marked")["items"][0]


@pytest.mark.long
def test_concurrent_prices_do_not_deadlock_on_mysql(marketplace, market_mariadb):
    marketplace.use_mysql()
    operator = marketplace.start().operator
    deadlocks = market_mariadb.server.sql("SHOW STATUS LIKE 'Innodb_deadlocks'")

    def put(number):
        entry = {"brand": "a", "series": "b", "model": f"m{number % 3}", "newPrice": number + 1}
        return operator.put("/v1/prices", {**entry, "retention": number})["id"]

    with ThreadPoolExecutor(16) as pool:
        assert len(set(pool.map(put, range(320)))) == 3
    assert market_mariadb.server.sql("SHOW STATUS LIKE 'Innodb_deadlocks'") == deadlocks
