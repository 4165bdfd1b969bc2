"""Finding goods, hosts and shows, on FTS5 and, among the long tests, on OpenSearch and MySQL."""

from contextlib import closing

import pytest

from market_fixtures import Marketplace
from market_search import opensearch as opensearch
from market_search import settled, sql
from node import eventually

GOODS = {
    "tea": ("西湖龙井 明前绿茶 100g", "豆香浓郁", 19_900),
    "cup": ("青瓷杯", "适合泡龙井", 8_900),
    "dress": ("法式碎花连衣裙 红色", "Summer dress", 12_900),
    "pram": ("轻便婴儿车", "", 59_900),
    "milk": ("婴儿奶粉", "", 29_900),
    "charger": ("20W 快充头", "", 4_900),
    "cooker": ("美的电饭煲", "", 25_900),
    "mask": ("美白面膜", "", 5_900),
    "credit": ("话费 100元", "", 9_800),
}


def configure(place, request):
    if request.param == "opensearch":
        place.use_mysql()
        place.settings["search_url"] = request.getfixturevalue("opensearch").new_url()
    return place


ENGINES = ["sqlite", pytest.param("opensearch", marks=pytest.mark.long)]


@pytest.fixture(scope="module", params=ENGINES)
def shop(request):
    with closing(Marketplace(request)) as place:
        market = configure(place, request).start()
        seller = market.user(seller=True)
        market.names = {add(seller, *fields): name for name, fields in GOODS.items()}
        eventually(lambda: len(ids(market, "products")) == len(GOODS))
        yield market


@pytest.fixture(params=ENGINES)
def place(marketplace, request):
    return configure(marketplace, request)


def add(seller, title, description="", price=100):
    body = {"title": title, "description": description, "price": price, "stock": 5}
    return seller.market.product(seller, body)["id"]


def ids(market, kind, **query):
    return [one["id"] for one in market.guest.get(f"/v1/search/{kind}", **query)["items"]]


def entries(market):
    """The index's own counts. The page is past the end, so the database corrects nothing."""
    kinds = ("products", "hosts", "shows")
    return [market.guest.get(f"/v1/search/{kind}", offset=9_900)["total"] for kind in kinds]


def new_host(market, name):
    host = market.user(seller=True, name=name)
    host.put("/v1/me/host", {"introduction": "手机 13800138000"})
    market.operator.post(f"/v1/hosts/{host.id}/approval")
    return host


@pytest.mark.parametrize("query, expected", [
    ({"q": "龙井"}, "tea cup"),
    ({"q": "龍井"}, "tea cup"),
    ({"q": "龙井茶"}, "tea"),
    ({"q": "青瓷杯子"}, "cup"),
    ({"q": "龙井多少钱一斤"}, "tea cup"),
    ({"q": "红色连衣裙"}, "dress"),
    ({"q": "红连衣裙"}, "dress"),
    ({"q": "DRE"}, "dress"),
    ({"q": "婴儿车"}, "pram"),
    ({"q": "美的"}, "cooker"),
    ({"q": "20w"}, "charger"),
    ({"q": "话费100元"}, "credit"),
    ({"q": "龙井 100元以内"}, "cup"),
    ({"q": "龙井", "sort": "price"}, "cup tea"),
    ({"minPrice": 26_000, "sort": "-price"}, "pram milk"),
    ({"sort": "price", "offset": 1, "limit": 2}, "mask cup"),
    ({"q": "宝马"}, ""),
    ({"q": "k__0"}, ""),
    ({"q": '"}},{'}, ""),
    ({"q": "ﷺ" * 100}, ""),
])
def test_goods(shop, query, expected):
    assert [shop.names[one] for one in ids(shop, "products", **query)] == expected.split()


@pytest.mark.long
def test_only_what_is_public_is_found(place):
    market = place.start()
    host, applicant = new_host(market, "茶农小林"), market.user(seller=True, name="茶农老王")
    applicant.put("/v1/me/host", {"introduction": "茶"})
    tea, cup = add(host, "龙井"), add(host, "龙井杯")
    host.post("/v1/products", {"title": "龙井 待审", "price": 100, "stock": 5})
    later, live, over = (
        host.post("/v1/shows", {"title": "新茶专场", "startsAt": market.now() + 3_600_000})["id"]
        for _ in range(3))
    host.post(f"/v1/shows/{live}/start")
    host.post(f"/v1/shows/{over}/end")
    host.put(f"/v1/products/{tea}", {"title": "碧螺春", "price": 100})
    host.delete(f"/v1/products/{cup}")
    eventually(lambda: ids(market, "shows", q="小林的直播间") == [live, later])
    eventually(lambda: entries(market) == [1, 1, 2] and ids(market, "products", q="龙井") == [tea])
    assert ids(market, "products", q="碧螺春") == []
    assert market.guest.get("/v1/search/hosts", q="茶农")["items"] == [
        {"id": host.id, "name": "茶农小林", "isHost": True, "followers": 0, "liveShow": live}]
    assert ids(market, "hosts", q="13800138000") == []
    assert market.guest.get("/v1/search")["total"] == 0
    page = f"/v1/sellers/{host.id}"
    assert [show["id"] for show in market.guest.get(page)["shows"]] == [live, later]
    assert [one["title"] for one in market.guest.get(f"{page}/products")["items"]] == ["龙井"]

    market.operator.post(f"/v1/products/{tea}/approval", {"revision": 2})
    host.put(f"/v1/shows/{later}", {"title": "茶具专场"})
    eventually(lambda: ids(market, "products", q="碧螺春") == [tea])
    eventually(lambda: ids(market, "shows", q="茶具") == [later])

    market.operator.put(f"/v1/accounts/{host.id}/ban", {"reason": "fraud"})
    assert [ids(market, kind) for kind in ("products", "hosts", "shows")] == [[], [], []]
    assert market.guest.problem("GET", page)[0] == 404
    eventually(lambda: entries(market) == [0, 0, 0])


@pytest.mark.long
def test_a_rebuild_reads_all_kinds(place):
    market = place.start()
    host = new_host(market, "小林")
    host.post("/v1/shows", {"title": "新茶专场"})
    eventually(lambda: entries(market) == [0, 1, 1] and settled(market))
    # These are not in the outbox, and fill one batch exactly.
    rows = ", ".join([f"({host.id}, 'published', 'tea', '', '', 1, 1, 1)"] * 1_000)
    sql(place, f"""INSERT INTO market_products
        (seller_id, state, title, description, photos, price, units, created_ms) VALUES {rows}""")
    market.operator.post("/v1/search/index/rebuild")
    eventually(lambda: entries(market) == [1_000, 1, 1] and settled(market))
