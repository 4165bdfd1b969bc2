"""Makes the named archives in frozen_data/ that need the executables of the first releases.

    DOWNPOUR_BINARY=PATH/TO/downpour .build-venv/bin/python \\
        Tests/IntegrationTests/make_early_data.py NAME...

Release 0.1.0 with wallets (79132b5) has made the archives of protocol 16, and release 0.2.0
(2f162ea) those of protocol 19. Never replace an archive that has been committed.
"""

import itertools
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any

import backups
import test_clocks as clocks
from coordination import now_ms
from frozen import EARLY, PLAY_MONEY, SHARDS, Site
from make_frozen_data import FIRST_PORT, Record, make, make_backup, make_pools, make_show
from market import CAR, HOUR_MS, TOKEN_KEY, Market, User
from market_search import found, offer_now
from market_shopping import DEPOSIT, check_out, edge, key, money, path, shopper
from node import downpour, eventually
from rooms import command
from servers import MariaDB, wait_for_lag
from shifted_clock import ShiftedClock

VERSIONS = {16: "0.1.0", 19: "0.2.0"}
PLACE = {"name": "安安", "phone": "13800000000", "region": "杭州", "street": "文一路1号"}
PARCEL = {"state": "shipped", "carrier": "顺丰", "tracking": "SF1380042917365"}
# Searches for `CAR` do not find it.
OTHER_CAR = {"title": "奥迪 A4L", "brand": "奥迪", "series": "A4L", "model": "40 TFSI"}
_numbers = itertools.count(1)


class EarlyMarket(Market):
    """The shop of a release that neither verifies accounts nor reviews goods."""

    def user(self, seller: bool = False, **fields: Any) -> User:
        # The tests that open the archive make accounts with the usual addresses.
        fields |= {"verified": False, "email": f"early{next(_numbers)}@example.com"}
        return super().user(seller, **fields)

    def verify(self, user: User, operator: User | None = None) -> User:
        return user


@contextmanager
def early_market(site: Site, **settings: str | None) -> Iterator[EarlyMarket]:
    """The shop and its node are killed at the end."""
    site.set({"DOWNPOUR_TOKEN_KEY": TOKEN_KEY})
    site.start()
    market = EarlyMarket(site.directory, site.nodes[0], **settings)
    try:
        yield market.start()
    except BaseException:
        print(market.log_tail(), file=sys.stderr)
        raise
    finally:
        market.kill()
    wait_for_lag(site.nodes)
    site.kill()


def make_cars(site: Site) -> Record:
    """An index without aliases, a price, a test drive, an offer and a paid order."""
    with early_market(site, edge_admin_url=None, edge_admin_token=None) as market:
        car, offered = market.publish(), market.publish(title="Tesla", brand="Tesla", series="Y")
        names = {name: CAR[name] for name in ("brand", "series", "model")}
        price = market.operator.put("/v1/prices", {**names, "newPrice": 30_000_000})
        driver, starts_at = market.user(), (market.now() // HOUR_MS + 24) * HOUR_MS
        drive = driver.post(f"/v1/listings/{car['id']}/test-drives", {"startsAt": starts_at})
        offer_now(SimpleNamespace(settings={}, copies=[market]), offered["id"], 9_000_000)
        eventually(lambda: len(found(market)) == 2)
        assert found(market, q="baoma") == []
        buyer = shopper(market, market.publish(**OTHER_CAR), fen=DEPOSIT)
        (order,) = check_out(buyer)
        assert buyer.post(path(order, "payment"))["state"] == "paid"
    return {
        "emails": {"driver": driver.email, "buyer": buyer.email},
        "orders": {"paid": order["id"]},
        "car": car,
        "offered": offered["id"],
        "price": price,
        "drive": drive,
    }


def sell_tea(market: Market, record: Record) -> None:
    """A host with a show and a product, and four paid orders of it at ¥100."""
    host, buyer = market.user(seller=True, name="小林"), shopper(market, fen=40_000)
    host.put("/v1/me/host", {"introduction": "手机 13800138000"})
    market.operator.post(f"/v1/hosts/{host.id}/approval")
    tea = host.post("/v1/products", {"title": "龙井", "price": 10_000, "stock": 9})
    show = host.post("/v1/shows", {"title": "新茶专场"})
    sale = host.post("/v1/sales", {"product": tea["id"], "units": 4, "limit": 4})
    host.post(f"/v1/sales/{sale['id']}/start", {})
    address = buyer.post("/v1/me/addresses", PLACE)["id"]

    def buy(fate: str) -> Record:
        won = eventually(lambda: edge(market, "STOCK.RESERVE", sale["sku"], buyer.id, 1, fate)[1])
        order = buyer.put(f"/v1/reservations/{won}")
        record["orders"][fate] = order["id"]
        return buyer.post(path(order, "payment"), {"address": address})

    _, asked, made_up, received = map(buy, ("unshipped", "asked", "made_up", "received"))
    host.put(path(asked, "shipment"), PARCEL)
    buyer.put(path(asked, "dispute"), {"kind": "refund", "reason": "不想要了"})
    host.put(path(made_up, "shipment"), {**PARCEL, "tracking": "1"})
    buyer.post(path(received, "completion"))
    eventually(lambda: money(market, f"merchant:{host.id}")[0] > 0)
    record["emails"] |= {"host": host.email, "drinker": buyer.email}
    record |= {"tea": tea["id"], "show": show["id"]}


def sell_cars(market: Market, record: Record) -> None:
    """Two orders that are paid with holds, one whose payment was rejected, and an unpaid one."""
    dealer = market.user(seller=True)
    cars = [market.publish(dealer, **OTHER_CAR) for _ in range(4)]
    buyer = shopper(market, *cars, fen=2 * DEPOSIT)
    orders = check_out(buyer)
    for order in orders[:2]:
        buyer.post(path(order, "payment"))
    assert buyer.problem("POST", path(orders[2], "payment"))[0] == 402
    fates = "completed", "cancelled", "rejected", "unpaid"
    record["orders"] |= {fate: order["id"] for fate, order in zip(fates, orders, strict=True)}
    record["emails"] |= {"dealer": dealer.email, "buyer": buyer.email}


def sell_for_a_top_up(market: Market, record: Record) -> None:
    """A completed order that was paid with a hold on the money of a top-up."""
    payer = shopper(market, market.publish(**OTHER_CAR))
    (order,) = check_out(payer)
    body = {"provider": "demo", "amount": DEPOSIT, "order": order["id"]}
    payment = payer.post("/v1/me/payments", body, key())["url"].split("id=")[1].split("&")[0]
    market.node.request("POST", "/v1/payments/demo", body={"id": payment})
    eventually(lambda: money(market, f"user:{payer.id}") == (DEPOSIT, 0))
    for step in "payment", "completion":
        payer.post(path(order, step))
    record["orders"]["topped_up"] = order["id"]
    record["emails"]["payer"] = payer.email


def make_goods(site: Site) -> Record:
    record = {"emails": {}, "orders": {}}
    site.set(PLAY_MONEY)
    with early_market(site, payment_providers="demo") as market:
        for sell in sell_tea, sell_cars, sell_for_a_top_up:
            sell(market, record)
        market.publish()
        eventually(lambda: len(found(market, q="宝马")) == 1)
        assert market.stop() == 0
        assert market.sql("SELECT max(number) FROM market_migrations") == [(18,)]
    return record


def make_future(site: Site) -> Record:
    """A node that has only run with a clock that was hours ahead."""
    [node] = site.nodes
    ShiftedClock.of(node, clocks.AHEAD_MS)
    clocks.stamp_shards(node.start())
    site.stop()
    return {}


def make_spoiled(site: Site) -> Record:
    """A cluster in which one clock was hours ahead for a moment."""
    wrong, other, _ = site.nodes
    clock = ShiftedClock.of(wrong)
    site.start()
    clock.shift(clocks.AHEAD_MS)
    clocks.stamp_shards(wrong)
    clock.shift(0)
    command(other, f"RAIN.CREATE spoiled {clocks.RAIN} OPENS {now_ms() + HOUR_MS}")
    assert "granted" in clocks.grab(other, "spoiled")
    site.stop()
    return {}


def make_mariadb(site: Site) -> Record:
    """A cluster with its store and arbiter in `dump.sql`, and the backup of another node."""
    record = {"creations": [], "wins": {}, "orders": {}}
    site.directory.chmod(0o755)
    server = MariaDB(site.directory / "maria" / "server", FIRST_PORT - 1)
    single = site.cluster.make_node("--shards", SHARDS, name="single/node")
    try:
        site.set({"DOWNPOUR_STORE_URL": server.start().url})
        for prefix in "snap", "tail":
            site.start()
            make_pools(site, record, prefix)
            make_show(site, record, prefix)
            wait_for_lag(site.nodes)
            site.kill() if prefix == "tail" else site.stop()
        (site.directory / "dump.sql").write_bytes(server.dump())
        [[record["server"]]] = server.sql("SELECT @@server_uid")
        single.env = {"DOWNPOUR_STORE_URL": server.create("single")}
        backups.prepare(single.start())
        wait_for_lag([single])
        backups.back_up(single, site.directory / "backup", env=single.env)
    finally:
        single.kill()
        server.kill()
    return record


if __name__ == "__main__":
    makers = {
        "cars": make_cars,
        "goods": make_goods,
        "future": make_future,
        "spoiled": make_spoiled,
        "mariadb": make_mariadb,
        "backup": make_backup,
    }
    for one in EARLY:
        if one.name in sys.argv[1:]:
            version = downpour("--version").stdout.strip()
            assert version == VERSIONS[one.protocol], f"release {version} cannot make {one.name}"
            make(one, makers[one.shape])
