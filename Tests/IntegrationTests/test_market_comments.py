"""Comments, with each store."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import free_ports
from market_detail_support import MongoDB
from market_fixtures import Marketplace
from market_shopping import Tables, edge, fund, info, wait_for
from node import eventually


@pytest.fixture(scope="module", params=["sql", pytest.param("mongodb", marks=pytest.mark.long)])
def copies(request):
    """The first copy masks banned words. The second rejects them, and has a low rate limit."""
    made = Marketplace(request)
    words = made.directory / "words.txt"
    words.write_text("spam\n大麻\n+大麻哈鱼\n")
    made.settings["banned_words"] = words
    mongo = MongoDB(made.directory / "mongo", free_ports(70)[-1])
    try:
        if request.param == "mongodb":
            made.settings["comments_url"] = mongo.start().url
        yield (
            made.start(comment_rate=10_000, detail_deadline_ms=10_000),
            made.start(comment_rate=5, banned_words_action="refuse"),
        )
    finally:
        mongo.kill()
        made.close()


@pytest.fixture
def market(copies, request):
    request.node.nodes = copies
    return copies[0]


def route(car):
    return f"/v1/listings/{car['id']}/comments"


def rating(market, car):
    listing = market.guest.get(f"/v1/listings/{car['id']}")
    return listing["rating"], listing["ratings"]


def pages(market, path, limit):
    found = [market.guest.get(path, limit=limit)]
    while "next" in found[-1]:
        found.append(market.guest.get(path, limit=limit, cursor=found[-1]["next"]))
    return [[item["text"] for item in page["items"]] for page in found]


def test_comments_and_replies_are_paged(market):
    car, user = market.publish(), market.user(name="Bo")
    assert market.guest.get(route(car)) == {"items": []}
    first = user.post(route(car), {"text": "a", "rating": 4})
    assert first == {
        "id": first["id"],
        "listing": car["id"],
        "author": user.id,
        "authorName": "Bo",
        "text": "a",
        "rating": 4,
        "replies": 0,
        "createdAt": first["createdAt"],
    }
    for text in "bcd":
        user.post(route(car), {"text": text})
    last = first
    for text in "xyz":
        last = user.post(route(car), {"text": text, "replyTo": last["id"]})
        assert last["replyTo"] == first["id"]
    assert pages(market, route(car), 2) == [["d", "c"], ["b", "a"]]
    assert pages(market, f"/v1/comments/{first['id']}/replies", 2) == [["x", "y"], ["z"]]
    listed = market.guest.get(route(car))
    assert listed["items"][-1] == {**first, "replies": 3}
    assert market.guest.get(f"/v1/listings/{car['id']}/detail")["comments"] == listed


def test_buyers_who_have_received_goods_rate_them(market):
    seller, buyer, stranger = market.user(seller=True), market.user(), market.user()
    car = market.publish(seller)
    # The product gets the car's id, with which its comments must not be confused.
    product = 0
    while product < car["id"]:
        product = market.product(seller, {"title": "龙井", "price": 100, "stock": 1})["id"]
    path, praise = f"/v1/products/{product}", {"text": "很香", "rating": 4}
    sale = seller.post("/v1/sales", {"product": product, "units": 1})
    seller.post(f"/v1/sales/{sale['id']}/start", {})
    eventually(lambda: info(market, "STOCK.INFO", sale["sku"])["state"] == "open")
    won = edge(market, "STOCK.RESERVE", sale["sku"], buyer.id, 1, "tap")[1]
    order = buyer.put(f"/v1/reservations/{won}")
    fund(market, f"user:{buyer.id}", 100)
    address = buyer.post("/v1/me/addresses", {
        "name": "安安", "phone": "13800000000", "region": "杭州市", "street": "文一路1号"})
    buyer.post(f"/v1/orders/{order['id']}/payment", {"address": address["id"]})
    seller.put(f"/v1/orders/{order['id']}/shipment",
               {"state": "shipped", "carrier": "顺丰", "tracking": "SF1380042917365"})
    for user in (buyer, stranger, seller):
        assert user.problem("POST", f"{path}/comments", praise)[0] == 403
    buyer.post(f"/v1/orders/{order['id']}/completion")
    wait_for(buyer, order, "completed")

    comment = buyer.post(f"{path}/comments", praise)
    assert comment["product"] == product and "listing" not in comment
    reply = {"text": "谢谢", "replyTo": comment["id"]}
    seller.post(f"{path}/comments", reply)
    assert stranger.problem("POST", f"{path}/comments", reply)[0] == 403
    assert stranger.problem("POST", route(car), reply)[0] == 404
    assert seller.problem("DELETE", f"/v1/comments/{comment['id']}")[0] == 403
    assert market.guest.get(f"{path}/comments")["items"] == [{**comment, "replies": 1}]
    assert pages(market, f"/v1/comments/{comment['id']}/replies", 5) == [["谢谢"]]
    assert buyer.get(f"{path}/rating") == {"rating": 400, "ratings": 1, "mayComment": True}
    assert pages(market, route(car), 5) == [[]] and rating(market, car) == (0, 0)
    seller.delete(path)
    assert market.guest.get(f"/v1/sellers/{seller.id}")["rating"] == 400
    buyer.delete(f"/v1/comments/{comment['id']}")
    assert market.guest.get(f"/v1/sellers/{seller.id}")["ratings"] == 0


def test_authors_and_operators_delete(market):
    car, author, other = market.publish(), market.user(), market.user()
    top = author.post(route(car), {"text": "top"})["id"]
    one, two = (other.post(route(car), {"text": "reply", "replyTo": top})["id"] for _ in range(2))
    assert other.problem("DELETE", f"/v1/comments/{top}")[0] == 403
    market.operator.delete(f"/v1/comments/{one}")
    assert market.guest.get(route(car))["items"][0]["replies"] == 1
    author.delete(f"/v1/comments/{top}")
    assert market.guest.get(route(car)) == {"items": []}
    assert other.problem("DELETE", f"/v1/comments/{two}")[0] == 404
    assert market.guest.problem("GET", f"/v1/comments/{top}/replies")[0] == 404


def test_the_newest_rating_of_each_user_counts(market):
    car, ann = market.publish(), market.user()
    old, new = (ann.post(route(car), {"text": "t", "rating": stars})["id"] for stars in (1, 4))
    ann.post(route(car), {"text": "no rating"})
    assert rating(market, car) == (400, 1)
    others = [market.user().post(route(car), {"text": "t", "rating": 5})["id"] for _ in range(2)]
    assert rating(market, car) == (467, 3)
    ann.delete(f"/v1/comments/{new}")
    assert rating(market, car) == (367, 3)
    for comment in [old, *others]:
        market.operator.delete(f"/v1/comments/{comment}")
    assert rating(market, car) == (0, 0)


def test_concurrent_ratings_at_two_copies_add_up(market, copies):
    car, users = market.publish(), [market.user() for _ in range(5)]

    def rate(number):
        user = users[number % 5].at(copies[number % 2])
        comment = user.post(route(car), {"text": "t", "rating": 1 + number * number % 7 % 5})
        if number % 3 == 0:
            user.delete(f"/v1/comments/{comment['id']}")

    with ThreadPoolExecutor(10) as pool:
        list(pool.map(rate, range(25)))
    left = market.guest.get(route(car))["items"]
    newest = {comment["author"]: comment["rating"] for comment in reversed(left)}
    assert len(left) == 16
    assert rating(market, car) == (20 * sum(newest.values()), 5)


def test_text_stays_text(market):
    car, user = market.publish(), market.user(name='$where", "x": "')
    texts = [
        '{"$oid": "507f1f77bcf86cd799439011"}',
        '"}], "drop": "market_comments',
        "$text",
        "$numberLong",
        "\\u0000 \\",
        '"\u0301',
        "'); DROP TABLE market_comments; --",
        "<b>一\r\n二\t</b>",
        "🚗" * 1000,
    ]
    for text in texts:
        user.post(route(car), {"text": text})
    stored = market.guest.get(route(car))["items"]
    assert [comment["text"] for comment in reversed(stored)] == texts
    assert stored[0]["authorName"] == '$where", "x": "'


def test_banned_words_are_masked_or_rejected(market, copies, request):
    car, user = market.publish(), market.user()
    # The name is older than the word's ban.
    rename = f"UPDATE market_accounts SET name = 'Spam King' WHERE id = {user.id}"
    Tables(request, market).rows(rename)
    user.post(route(car), {"text": "ＳＰＡＭ 大麻哈鱼和大麻"})
    assert user.at(copies[1]).problem("POST", route(car), {"text": "spam"}) == (422, "text")
    [stored] = market.guest.get(route(car))["items"]
    assert (stored["text"], stored["authorName"]) == ("**** 大麻哈鱼和**", "**** King")


def test_each_user_has_a_rate_limit(market, copies):
    car, user = market.publish(), copies[1].user()
    replies = [user.request("POST", route(car), {"text": "t"}) for _ in range(8)]
    assert [reply.status for reply in replies[:5]] == [201] * 5
    assert replies[-1].status == 429 and int(replies[-1].headers["Retry-After"]) > 0
    copies[1].user().post(route(car), {"text": "t"})


def test_bad_comments_are_rejected(market):
    seller, user = market.user(seller=True), market.user()
    car, other = market.publish(seller), market.publish(seller)
    elsewhere = user.post(route(other), {"text": "t"})["id"]
    for body, expected in [
        ({"text": " "}, (400, "text")),
        ({"text": "x" * 1001}, (400, "text")),
        ({"text": "a\0"}, (400, "text")),
        ({"text": {"$gt": ""}}, (400, "text")),
        ({"text": "t", "rating": 0}, (400, "rating")),
        ({"text": "t", "rating": 6}, (400, "rating")),
        ({"text": "t", "replyTo": elsewhere}, (404, "replyTo")),
        ({"text": "t", "rating": 5, "replyTo": elsewhere}, (400, "rating")),
    ]:
        assert user.problem("POST", route(car), body) == expected
    assert seller.problem("POST", route(car), {"text": "t", "rating": 5}) == (403, "rating")
    assert market.guest.problem("POST", route(car), {"text": "t"})[0] == 401
    assert market.guest.get(route(car)) == {"items": []}
    seller.delete(f"/v1/listings/{other['id']}")
    assert user.problem("POST", route(other), {"text": "t"})[0] == 404
    assert user.problem("GET", route(other))[0] == 404
    assert user.problem("GET", f"/v1/comments/{elsewhere}/replies")[0] == 404


@pytest.mark.long
def test_a_rating_follows_mongodb_when_a_reply_is_lost(marketplace):
    mongo = MongoDB(marketplace.directory / "mongo", free_ports(71)[-1]).start()
    try:
        market = marketplace.start(
            comments_url=mongo.url + "?socketTimeoutMS=1000", lease_seconds=3
        )
        car, user = market.publish(), market.user()
        user.post(route(car), {"text": "t", "rating": 1})
        mongo.pause()
        assert user.problem("POST", route(car), {"text": "unanswered", "rating": 5})[0] == 503
        market.kill()
        mongo.resume()
        market.start()
        # The server runs the insert that was waiting in its socket.
        eventually(lambda: market.guest.get(route(car))["items"][0]["text"] == "unanswered")
        eventually(lambda: rating(market, car) == (500, 1))

        mongo.kill()
        assert user.problem("POST", route(car), {"text": "lost", "rating": 2})[0] == 503
        assert market.guest.get(f"/v1/listings/{car['id']}/detail")["missing"] == ["comments"]
        mongo.start()
        eventually(lambda: market.guest.get(f"/v1/listings/{car['id']}/detail")["missing"] == [])
        assert pages(market, route(car), 10) == [["unanswered", "t"]]
        assert rating(market, car) == (500, 1)
    finally:
        mongo.kill()
