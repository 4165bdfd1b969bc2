"""The market's search: the same tests for FTS5 and, among the long tests, for OpenSearch."""

import json
import random
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from market import CAR, TAGS, Market
from market_fixtures import Marketplace
from market_search import add_listings, found, indexed, offer_now, proxy_holding, settled, sql
from market_search import opensearch as opensearch
from node import eventually

ENGINES = ["sqlite", pytest.param("opensearch", marks=pytest.mark.long)]
CARS = {
    "x5": dict(
        title="宝马X5 四驱 豪华型",
        description="一手车，全景天窗。",
        brand="宝马",
        series="X5",
        model="xDrive40i",
        city="杭州",
        price=45_000_000,
        km=20_000,
        months=24,
        tags=["SUV", "luxury", "四驱"],
    ),
    "325": dict(
        title="宝马3系轿车 325Li",
        description="One owner, like an X5 " + "я" * 500,
        brand="宝马",
        series="3系",
        model="325Li",
        city="北京",
        price=20_000_000,
        km=30_000,
        months=36,
        tags=["sedan", "luxury", "sport"],
    ),
    "mazda": dict(
        title="Mazda 6 宝石蓝",
        description="马力大，车龄3年，音响系统 NOT modified",
        brand="马自达",
        series="6",
        model="2.5L",
        city="北京",
        price=9_000_000,
        km=80_000,
        months=72,
        tags=["sedan", "sport", "one owner"],
    ),
    "skoda": dict(
        title="Škoda Ｏｃｔａｖｉａ",
        description='Cheaper than a 宝马, "near" new\\',
        brand="Škoda",
        series="Octavia",
        model="1.4T",
        city="Hong Kong",
        price=7_000_000,
        km=50_000,
        months=12,
        tags=["sedan", 'a"b', "C++"],
    ),
}


def configure(place, request):
    if request.param == "opensearch":
        place.settings["search_url"] = request.getfixturevalue("opensearch").new_url()
    return place


@pytest.fixture(scope="module", params=ENGINES)
def catalogue(request):
    """Returns the names of the CARS that a query finds, in order."""
    with closing(Marketplace(request)) as place:
        market = configure(place, request).start()
        market.add_names("cities", "Hong Kong")
        market.add_names("tags", "四驱", "sport", "one owner", 'a"b', "C++")
        seller = market.user(seller=True)
        names = {market.publish(seller, **car)["id"]: name for name, car in CARS.items()}
        seller.post("/v1/listings", CAR)
        eventually(lambda: len(found(market)) == len(CARS))

        def search(**query):
            return [names[one] for one in found(market, **query)]

        search.market = market
        yield search


@pytest.fixture(params=ENGINES)
def place(marketplace, request):
    return configure(marketplace, request)


@pytest.mark.parametrize(
    "text, expected",
    [
        ("宝马", "325 x5 skoda"),
        ("马", "mazda 325 x5 skoda"),
        ("蓝", "mazda"),
        ("马宝", ""),
        ("宝马X5", "x5 325"),
        ("宝马ｘ５", "x5 325"),
        ("杭州宝马", "x5"),
        ("北京马自达", "mazda"),
        ("全景天窗", "x5"),
        ("3系", "325"),
        ("宝马3系", "325"),
        ("325", "325"),
        ("325LI", "325"),
        ("xdrive40", "x5"),
        ("Mazda6", "mazda"),
        ("5l", "mazda"),
        ("二手宝马车", "325 x5 skoda"),
        ("北京市马自达", "mazda"),
        ("OCTAVIA skoda", "skoda"),
        ("owner one", "mazda 325"),
        ("suv", "x5"),
        ("宝马 mazda", ""),
        ("  ", "skoda mazda 325 x5"),
        ("寶馬", "325 x5 skoda"),
        ("baoma", "325 x5 skoda"),
        ("Bao Ma", "325 x5 skoda"),
        ("BMW", "325 x5 skoda"),
        ("宝马汽车", "325 x5 skoda"),
        ("baom", "325 x5 skoda"),
        ("BMW X5", "x5 325"),
        ("baomax5", "x5 325"),
        ("宝马三系", "325"),
        ("寶馬三系轎車", "325"),
        ("宝马多少钱", "325 x5 skoda"),
        ("请问宝马X5怎么样？", "x5 325"),
        ("便宜的越野车推荐", "x5"),
        ("4驱", "x5"),
        ("北京的宝马", "325"),
        ("我想买一辆杭州的二手车", "x5"),
        ("10万以内", "skoda mazda"),
        ("宝马十万以内的车", "skoda"),
        ("宝马 15-25万", "325"),
        ("3万公里以下", "325 x5"),
        ("maz", "mazda"),
        ("斯柯达 octa", "skoda"),
        ("octa 8万以上", ""),
        # Query syntax of the engines is only text.
        ("NOT", "mazda"),
        ("x5 OR mazda", ""),
        ('"near" \\', "skoda"),
        ("maz*", ""),
        ("-mazda", "mazda"),
        ("terms:mazda", ""),
        ("c__北京", ""),
        ("*", ""),
        ('"}},{', ""),
        ("'; --", ""),
        ("ﷺ" * 100, ""),
    ],
)
def test_text(catalogue, text, expected):
    assert catalogue(q=text) == expected.split()


def test_names_are_found_as_people_type_them(place):
    market = place.start()
    queries = {
        "比亚迪 汉 EV 2020款": ["比亚迪汉", "比亚迪汉EV", "2020年"],
        "奥迪 A4L 40 TFSI": ["奥迪A4", "a4l", "40TFSI"],
        "本田 CR-V": ["本田CRV", "cr-v"],
        "Tesla Model Y": ["ModelY", "特斯拉", "tes"],
        "豐田 凱美瑞 七座": ["凯美瑞", "凱美瑞", "toyota", "7座"],
        "Ford F-150": ["F150"],
    }
    ids = {title: market.publish(title=title, description="")["id"] for title in queries}
    eventually(lambda: len(found(market)) == len(ids))
    for title, texts in queries.items():
        for text in texts:
            assert found(market, q=text) == [ids[title]], text


@pytest.mark.long
def test_everyday_names_of_kinds_find_their_tags(place):
    market = place.start()
    market.add_names("tags", "柴油")
    ids = {fuel: market.publish(tags=[fuel, "轿车", "家用"])["id"]
           for fuel in ("汽油", "柴油", "混动", "纯电")}
    eventually(lambda: len(found(market)) == len(ids))
    for text, fuels in {"新能源": "纯电 混动", "新能源汽车": "纯电 混动", "电车": "纯电",
                        "纯电车": "纯电", "宝马电车多少钱": "纯电", "油车": "汽油",
                        "柴油车": "柴油"}.items():
        assert set(found(market, q=text)) == {ids[fuel] for fuel in fuels.split()}, text


@pytest.mark.parametrize(
    "query, expected",
    [
        (dict(city="北京"), "mazda 325"),
        (dict(city="北京市"), "mazda 325"),
        (dict(city="beijing", brand="BMW", tags="豪华"), "325"),
        (dict(city="北"), ""),
        (dict(city="hong KONG"), "skoda"),
        (dict(brand="宝马"), "325 x5"),
        (dict(brand="宝马", city="北京"), "325"),
        (dict(brand="skoda"), "skoda"),
        (dict(tags="sedan,sport"), "mazda 325"),
        (dict(tags='a"b,c++'), "skoda"),
        (dict(tags="spor"), ""),
        (dict(city="北京", tags="luxury,sport"), "325"),
        (dict(city="北京", brand="宝马", tags="one owner"), ""),
        (dict(tags="owner"), ""),
        (dict(city="", tags="", sort="price"), "skoda mazda 325 x5"),
        (dict(minPrice=9_000_000, maxPrice=20_000_000), "mazda 325"),
        (dict(minKm=9, maxKm=1), ""),
        (dict(maxKm=50_000, maxMonths=24), "skoda x5"),
        (dict(q="宝马", minMonths=36), "325"),
        (dict(q="宝马", tags="luxury", maxKm=20_000), "x5"),
        (dict(q="蓝", minKm=0), "mazda"),
        (dict(q="宝马", sort="newest"), "skoda 325 x5"),
        (dict(sort="-price"), "x5 325 mazda skoda"),
        (dict(sort="km"), "x5 325 skoda mazda"),
        (dict(sort="months", offset=1, limit=2), "x5 325"),
        (dict(offset=9_900, limit=100), ""),
    ],
)
def test_filters_sorting_and_paging(catalogue, query, expected):
    assert catalogue(**query) == expected.split()


@pytest.mark.long
def test_search_follows_new_aliases_and_offers(place):
    market, other = place.start(), place.start()
    listing = market.publish()["id"]
    market.operator.put("/v1/lists/brands", {"name": "宝马", "aliases": ["别摸我"]})
    eventually(lambda: found(other, q="别摸我") == [listing])
    assert found(other, q="BMW") == []

    offer_now(place, listing, 9_000_000)
    market.operator.post("/v1/search/index/rebuild")
    eventually(lambda: found(market, maxPrice=9_000_000) == [listing])
    assert market.guest.get("/v1/search")["items"][0]["offerPrice"] == 9_000_000
    market.operator.delete("/v1/offers/1")
    eventually(lambda: found(market, minPrice=CAR["price"]) == [listing])


@pytest.mark.long
def test_opensearch_with_three_balanced_zones(marketplace, opensearch):
    def balance(*values):
        names = ["balance", "attributes", "force.zone.values"]
        keys = [f"cluster.routing.allocation.awareness.{name}" for name in names]
        body = json.dumps({"persistent": dict(zip(keys, values, strict=True))})
        opensearch.call("PUT", f"{opensearch.url}/_cluster/settings", body.encode())

    url = opensearch.new_url()
    balance(True, "zone", "a,b,c")
    try:
        rejected = marketplace.start(search_url=url)
        eventually(lambda: "awareness" in rejected.log_tail())
        market = marketplace.start(search_url=url, search_index_settings='{"number_of_replicas":2}')
        name = url.rsplit("/", 1)[1] + "-v1"
        eventually(lambda: name in opensearch.call("GET", f"{opensearch.url}/_alias"))
    finally:
        balance(None, None, None)
    listing = market.publish()["id"]
    eventually(lambda: found(market) == [listing], 60)


def test_total_counts_all_pages(catalogue):
    reply = catalogue.market.guest.get("/v1/search", q="宝马", limit=1)
    assert (len(reply["items"]), reply["total"], reply["totalIsExact"]) == (1, 3, True)


def test_similar_cars_share_the_brand_or_else_tags(catalogue):
    [listing] = found(catalogue.market, q="325")
    similar = catalogue.market.guest.get(f"/v1/listings/{listing}/detail")["similar"]
    assert [one["series"] for one in similar] == ["X5", "6", "Octavia"]


def test_bad_requests(catalogue):
    guest, user = catalogue.market.guest, catalogue.market.user()
    for name, value in dict(
        q="x" * 101,
        city="\0",
        brand=b"\xff",
        tags="a,b,c,d",
        minPrice=-1,
        maxKm="far",
        sort="views",
        offset=9_901,
        limit=0,
    ).items():
        assert guest.problem("GET", "/v1/search", **{name: value}) == (400, name)
    assert guest.problem("GET", "/v1/search/index")[0] == 401
    assert user.problem("POST", "/v1/search/index/rebuild")[0] == 403


@pytest.mark.long
def test_two_copies_follow_racing_changes(place):
    first, second = place.start(), place.start()
    seller, operator = first.user(seller=True), first.operator
    ids = [first.publish(seller)["id"] for _ in range(4)]

    def edit(listing):
        for version in range(2, 10):
            copy = (first, second)[version % 2]
            seller.at(copy).put(f"/v1/listings/{listing}", {**CAR, "title": f"edit{version}"})
            operator.at(copy).post(
                f"/v1/listings/{listing}/approval", {"version": version, "tags": TAGS}
            )

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(edit, ids))
    eventually(lambda: sorted(found(second, q="edit9")) == ids)
    assert found(first, q="edit8") == []

    seller.delete(f"/v1/listings/{ids[0]}")
    assert ids[0] not in found(second)
    eventually(lambda: indexed(second) == 3)


@pytest.mark.long
def test_rebuild_keeps_answering_and_keeps_changes(place):
    market = place.start()
    seller = market.user(seller=True)
    kept, lost, withdrawn = (
        market.publish(seller, title=name)["id"] for name in ("kept", "lost", "gone")
    )
    eventually(lambda: len(found(market)) == 3)
    # These changes bypass the outbox, so only a rebuild finds them.
    add_listings(place, 2_100, title="'imported'")
    sql(place, f"DELETE FROM market_listings WHERE id = {lost}")

    assert market.command("reindex").returncode == 0
    seller.delete(f"/v1/listings/{withdrawn}")
    added = market.publish(seller, title="added")["id"]
    answers = []
    eventually(lambda: answers.append(found(market, q="kept")) or settled(market), 60)

    assert all(answer == [kept] for answer in answers)
    eventually(lambda: indexed(market) == 2_102)
    assert found(market, q="added") == [added]


@pytest.mark.long
def test_random_queries_agree_with_a_model(place):
    """Covers each way in which FTS5 is queried, with more matches than are counted."""
    market = place.start()
    count = 12_000
    add_listings(
        place,
        count,
        title="CASE n % 3 WHEN 0 THEN 'red car' ELSE 'car' END",
        description="CASE n % 2 WHEN 0 THEN 'red' WHEN n % 500 THEN 'rare' ELSE '' END",
        price="100 + n * 7919 % 5000",
        km="n * 104729 % 9973",
        months="n % 120",
        published_ms="n * 31 % 1000",
    )
    market.operator.post("/v1/search/index/rebuild")
    eventually(lambda: settled(market), 120)
    cars = [
        dict(
            id=n,
            title={"car", "red"} if n % 3 == 0 else {"car"},
            text={"red"} if n % 2 == 0 else {"rare"} if n % 500 == 1 else set(),
            price=100 + n * 7919 % 5000,
            km=n * 104729 % 9973,
            months=n % 120,
            newest=n * 31 % 1000,
        )
        for n in range(1, count + 1)
    ]
    draw = random.Random(1)
    for _ in range(150):
        words = set(draw.choice(["", "car", "car", "red car", "rare car"]).split())
        sort = draw.choice(["relevance", "newest", "price", "-price", "km", "months"])
        query = dict(q=" ".join(words), sort=sort, offset=draw.choice([0, 0, 15, 9_900]))
        matches = [car for car in cars if words <= car["title"] | car["text"]]
        for name, most in draw.sample(
            [("price", 5100), ("km", 9973), ("months", 120)], draw.randrange(3)
        ):
            low = draw.randrange(most // 10)
            high = low + draw.choice([most // 100, most // 3, most])
            query |= {f"min{name.title()}": low, f"max{name.title()}": high}
            matches = [car for car in matches if low <= car[name] <= high]
        key = "newest" if sort == "relevance" else sort.lstrip("-")
        ranked = [
            (len(words & car["title"]) if sort == "relevance" else 0, car[key], car["id"])
            for car in matches
        ]
        ranked.sort(reverse=sort in ("relevance", "newest", "-price"))

        reply = market.guest.get("/v1/search", **query)
        assert [one["id"] for one in reply["items"]] == [
            one[2] for one in ranked[query["offset"] :][:20]
        ], query
        assert (reply["total"], reply["totalIsExact"]) == (
            min(len(ranked), 10_000),
            len(ranked) <= 10_000,
        )


@pytest.mark.long
def test_copies_on_mysql_keep_their_own_files(marketplace):
    marketplace.use_mysql()
    first = marketplace.start()
    early = first.publish()["id"]
    eventually(lambda: found(first) == [early])
    second = marketplace.start(search_url=f"sqlite:{marketplace.directory}/second.sqlite")
    eventually(lambda: found(second, q="宝马") == [early])

    second.kill()
    late = first.publish()["id"]
    first.operator.delete(f"/v1/listings/{early}")
    eventually(lambda: found(first) == [late])
    second.start()
    eventually(lambda: found(second) == [late] and indexed(second) == 1)


@pytest.mark.long
def test_index_file_of_another_format_is_filled_again(marketplace):
    path = marketplace.directory / "index.sqlite"
    market = marketplace.start(search_url=f"sqlite:{path}")
    listing = market.publish()["id"]
    eventually(lambda: found(market) == [listing])
    market.kill()
    with closing(sqlite3.connect(path)) as index:
        index.executescript("DELETE FROM entries; PRAGMA user_version = 99")
    market.start()
    eventually(lambda: found(market, q="宝马") == [listing])


@pytest.mark.long
def test_wrong_settings_stop_the_start(marketplace):
    other = marketplace.directory / "other.sqlite"
    with closing(sqlite3.connect(other)) as database:
        database.execute("CREATE TABLE entries (note)")
    for url, code in [
        ("ftp://u:hush@127.0.0.1/cars", 78),
        ("http://u:hush@127.0.0.1", 78),
        ("http://u:hush@127.0.0.1/Cars", 78),
        (f"sqlite:{other}", 69),
    ]:
        result = Market(marketplace.directory, marketplace.node, search_url=url).command(
            "serve", "--http", "127.0.0.1:0"
        )
        assert result.returncode == code and "hush" not in result.stderr, result.stderr
    with closing(sqlite3.connect(other)) as database:
        assert database.execute("SELECT note FROM entries").fetchall() == []


@pytest.mark.long
def test_opensearch_outage(marketplace, opensearch):
    market = marketplace.start(search_url=opensearch.new_url())
    before = market.publish()["id"]
    eventually(lambda: found(market) == [before])

    opensearch.kill()
    try:
        assert market.guest.problem("GET", "/v1/search")[0] == 503
        during = market.publish()["id"]
        market.operator.delete(f"/v1/listings/{before}")
        market.kill()
        market.start()
    finally:
        opensearch.start()
    eventually(lambda: found(market) == [during] and indexed(market) == 1, 60)


@pytest.mark.long
def test_deleted_opensearch_index_is_filled_again(marketplace, opensearch):
    url = opensearch.new_url()
    market = marketplace.start(search_url=url)
    listing = market.publish()["id"]
    eventually(lambda: found(market) == [listing])
    opensearch.call("DELETE", f"{url}-v1")
    eventually(lambda: found(market, q="宝马") == [listing])


@pytest.mark.long
def test_late_write_of_a_slow_copy_is_ignored(marketplace, opensearch):
    url = opensearch.new_url()
    with proxy_holding(b"older", opensearch.url) as proxy:
        slow = marketplace.start(search_url=f"{proxy.url}/{url.rsplit('/', 1)[1]}")
        eventually(lambda: settled(slow))
        listing = slow.publish(title="older")["id"]
        eventually(lambda: proxy.held)

        other = marketplace.start(search_url=url)
        slow.operator.delete(f"/v1/listings/{listing}")
        eventually(lambda: settled(other))
        reply = opensearch.call(*proxy.held[0])
    assert reply["errors"]
    assert opensearch.call("GET", f"{url}/_doc/{listing}")["_source"] == {}
