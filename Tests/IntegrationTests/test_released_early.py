"""What the executables of 0.1.0 and 0.2.0 have stored: see make_early_data.py."""

import json

import pytest

import node as nodes
import test_clocks as clocks
from cluster import free_ports
from coordination import now_ms, restart
from frozen import (
    CARS,
    EARLY_BACKUPS,
    FUTURE,
    GOODS,
    MARIADB,
    PLAY_MONEY,
    SHARDS,
    SPOILED,
    Site,
)
from market import DAY_MS, PASSWORD, TOKEN_KEY, Market, User
from market_search import found
from market_shopping import DEPOSIT, fund, key, money, path, wait_for
from node import eventually
from releases import TODAYS
from rooms import metric
from test_backup_cluster import maria  # noqa: F401
from test_backup_upgrade import check_restore
from test_database_states import restart_elsewhere, standing, url_of
from test_market_find import entries, ids
from test_released_states import audit, finish_rains, finish_sales, finish_shows


class ThawedMarket(Market):
    """The shop of an archive, with the clock of its node."""

    def __init__(self, site, recorded, **settings):
        super().__init__(site.directory, site.nodes[0], **settings)
        self.site, self.recorded = site, recorded
        self.variables |= site.clock.env

    def now(self):
        return super().now() + self.site.shift_ms

    def set_clock(self, ms):
        super().set_clock(ms - self.site.shift_ms)

    def sign_in(self, role):
        body = {"email": self.recorded["emails"][role], "password": PASSWORD}
        return User(self, self.guest.post("/v1/sessions", body))

    def orders(self, *fates):
        return [{"id": self.recorded["orders"][fate]} for fate in fates]


@pytest.fixture
def open_shop(request, directory, make_node):
    """Starts the shop of an archive, so many days after it has stopped."""
    def start(fixture, days=0):
        site = Site(fixture, directory, make_node)
        recorded = site.unpack()
        site.set({"DOWNPOUR_TOKEN_KEY": TOKEN_KEY} | PLAY_MONEY)
        site.start()
        market = ThawedMarket(site, recorded, payment_providers="demo")
        request.addfinalizer(market.kill)
        request.node.nodes.append(market)
        market.set_clock(market.now() + days * DAY_MS)
        return market.start()
    return start


def days_left(user, order):
    deadline = user.get(path(order))["deadline"]
    return deadline["outcome"], round((deadline["at"] - user.market.now()) / DAY_MS)


def test_the_database_and_index_of_0_1_0_serve_this_release(open_shop):
    market = open_shop(CARS)
    car, offered, price, drive = map(market.recorded.get, ("car", "offered", "price", "drive"))
    assert found(market, q="baoma三系", city="杭州市") == [car["id"]]
    eventually(lambda: found(market, q="特斯拉 10万以内") == [offered])
    assert market.guest.get(f"/v1/listings/{car['id']}/detail")["listing"] == car
    assert market.guest.get("/v1/prices")["items"] == [price]
    assert market.sign_in("driver").get("/v1/me/test-drives")["items"][0].items() >= drive.items()


def test_a_car_of_the_first_shop_keeps_its_term_and_gets_the_clock_of_a_request(open_shop):
    market = open_shop(CARS, days=40)
    buyer, (order,) = market.sign_in("buyer"), market.orders("paid")
    assert days_left(buyer, order) == ("cancel", 49)
    buyer.put(path(order, "dispute"), {"kind": "refund", "reason": "联系不上卖家"})
    market.set_clock(market.now() + 3 * DAY_MS)
    eventually(lambda: money(market, f"user:{buyer.id}") == (DEPOSIT, 0))


def test_the_orders_of_0_2_0_get_their_whole_periods_from_the_upgrade(open_shop):
    market = open_shop(GOODS, days=40)
    seller, buyer = market.sign_in("host"), market.sign_in("drinker")
    unshipped, asked, made_up, received = market.orders("unshipped", "asked", "made_up", "received")
    eventually(lambda: days_left(buyer, unshipped) == ("unshipped", 7))
    eventually(lambda: days_left(buyer, asked) == ("refund", 3))
    eventually(lambda: buyer.get(path(made_up)).get("held") == "tracking")
    told = {notice["type"] for notice in seller.get("/v1/me/notices")["items"]}
    assert {"order.shipment_due", "order.reply_due", "order.held"} <= told
    # The upgrade does not renew the time in which a seller can refund.
    assert seller.problem("POST", path(received, "refunds"), {"amount": 10_000}, key())[0] == 409
    market.set_clock(market.now() + 7 * DAY_MS)
    buyer = market.sign_in("drinker")
    for order in unshipped, asked:
        wait_for(buyer, order, "cancelled")
    eventually(lambda: money(market, f"user:{buyer.id}") == (20_000, 10_000), 90)


def test_orders_that_release_0_2_0_has_begun_finish(open_shop):
    market = open_shop(GOODS)
    buyer, seller = market.verify(market.sign_in("buyer")), market.sign_in("dealer")
    completed, cancelled, rejected, unpaid = market.orders(
        "completed", "cancelled", "rejected", "unpaid")
    fund(market, f"user:{buyer.id}", 2 * DEPOSIT)
    for order in rejected, unpaid:
        buyer.post(path(order, "payment"))
    for order in completed, rejected, unpaid:
        assert buyer.post(path(order, "completion"))["state"] == "completed"
    seller.post(path(cancelled, "cancellation"))
    eventually(lambda: money(market, f"merchant:{seller.id}") == (3 * DEPOSIT * 9 // 10, 0))
    assert money(market, f"user:{buyer.id}") == (DEPOSIT, 0)
    assert market.stop() == 0
    audit(market.site)


def test_an_order_of_0_2_0_is_refunded_by_its_seller_only_in_full_and_to_its_top_up(open_shop):
    market = open_shop(GOODS)
    seller, buyer, payer = map(market.sign_in, ("host", "drinker", "payer"))
    received, topped_up = market.orders("received", "topped_up")
    refunds = path(received, "refunds")
    assert seller.problem("POST", refunds, {"amount": 1}, key()) == (400, "amount")
    seller.post(refunds, {"amount": 10_000}, key())
    eventually(lambda: money(market, f"user:{buyer.id}") == (10_000, 30_000), 90)

    def states():
        items = payer.get("/v1/me/payments")["items"]
        return [item["state"] for item in items if item["kind"] == "refund"]

    payer.put(path(topped_up, "dispute"), {"reason": "有划痕"})
    market.operator.post(path(topped_up, "dispute/decision"), {"refund": 1_000, "verdict": "属实"})
    eventually(lambda: states() not in ([], ["pending"]))
    assert states() == ["succeeded"]


def test_release_0_2_0_leaves_goods_and_cars_that_are_found(open_shop):
    market = open_shop(GOODS)
    tea, show = market.recorded["tea"], market.recorded["show"]
    eventually(lambda: entries(market) == [1, 1, 1])
    assert (ids(market, "products", q="龙井"), ids(market, "shows", q="新茶")) == ([tea], [show])
    assert [one["id"] for one in market.operator.get("/v1/product-reviews")["items"]] == [tea]
    market.publish()
    eventually(lambda: market.guest.get("/v1/search", q="宝马")["total"] == 2)


@pytest.fixture
def unpack(directory, make_node, monkeypatch):
    """Unpacks an archive, and gives the nodes' clock also to subcommands and to `clocks`."""
    def make(fixture):
        site = Site(fixture, directory, make_node)
        recorded = site.unpack()
        for name, value in site.clock.env.items():
            monkeypatch.setitem(nodes.DEFAULTS, name, value)
        monkeypatch.setattr(clocks, "now_ms", lambda: now_ms() + site.shift_ms)
        return site, recorded
    return make


def test_accept_repairs_shards_that_0_1_0_left_in_the_future(unpack):
    site, _ = unpack(FUTURE)
    site.start()
    [node] = site.nodes
    clocks.assert_says(clocks.run(node, "cluster status"), 1, "downpour clock accept")
    assert metric(node, "downpour_clock_shards_ahead") > 0
    clocks.assert_says(clocks.run(node, "clock accept"), 0, "accepted the clock of test-1")
    clocks.assert_true_time(node)
    restart(node, "kill")
    clocks.assert_says(clocks.run(node, "clock show"), 0, "no node reports a wrong clock")
    clocks.assert_true_time(node, "again")
    clocks.assert_clean_books(node)


def test_an_upgrade_repairs_a_cluster_that_one_clock_had_spoiled(unpack):
    site, _ = unpack(SPOILED)
    site.start()
    clocks.await_right(site.nodes[1])
    clocks.assert_true_time(site.nodes[1])


def check_backup(site, make_node, server):
    backup = site.directory / "backup"
    manifest = json.loads((backup / "manifest.json").read_text())
    assert manifest["version"] == (1 if site.fixture.protocol == 16 else 2)
    check_restore(make_node, server, backup, {"DOWNPOUR_SHARDS": str(SHARDS)})


@pytest.mark.parametrize("fixture", EARLY_BACKUPS, ids=lambda fixture: fixture.name)
def test_an_early_backup_restores(unpack, make_node, fixture):
    check_backup(unpack(fixture)[0], make_node, None)


@pytest.mark.long
def test_a_backup_of_0_1_0_from_mariadb_restores(maria, unpack, make_node):  # noqa: F811
    check_backup(unpack(MARIADB)[0], make_node, maria)


@pytest.mark.long
def test_the_store_and_arbiter_of_0_1_0_in_mariadb_go_on(maria, unpack):  # noqa: F811
    site, recorded = unpack(MARIADB)
    maria.restore((site.directory / "dump.sql").read_bytes())
    assert standing(maria.url)[0] == 1, "a dump is a copy"
    # The pin is then the one that 0.1.0 would have stored at this server.
    name = recorded["server"]
    maria.sql(f"UPDATE arbiter_state SET pin = replace(pin, '{name}', @@server_uid)", "dp")
    assert standing(maria.url) == (0, name)
    site.set({"DOWNPOUR_STORE_URL": maria.url})
    site.start()
    site.await_protocol(TODAYS)
    for finish in finish_shows, finish_rains, finish_sales:
        finish(site, recorded)
    counts = {"claims": recorded["wins"], "orders": recorded["orders"]}
    assert audit(site) == {kind: sum(map(len, lists.values())) for kind, lists in counts.items()}


def test_an_identity_that_was_accepted_without_a_pin_still_matches(maria, unpack):  # noqa: F811
    """Release 0.1.0 without wallets stored only the server's name."""
    site, _ = unpack(MARIADB)
    maria.restore((site.directory / "dump.sql").read_bytes())
    maria.sql("UPDATE arbiter_state SET accepted = @@server_uid, pin = NULL", "dp")
    [[name]] = maria.sql("SELECT @@server_uid")
    assert standing(maria.url) == (0, name)
    restart_elsewhere(maria, *free_ports(1))
    assert standing(url_of(maria.port)) == (0, name)
