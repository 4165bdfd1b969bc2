"""The example shop on JDK 8, with three nodes, MariaDB and RabbitMQ, while its parts are killed."""

import base64
import collections
import contextlib
import datetime
import hmac
import http.client
import json
import os
import socket
import ssl
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from zoneinfo import ZoneInfo

import pytest

from backups import back_up, succeeds
from cluster import Cluster, free_ports
from jdks import EXAMPLE, JDK, compile_shop, run
from node import ROOT, eventually
from servers import MariaDB, MissingTool, Server, program, wait_for_lag
from test_backup_cluster import destroy, targets
from test_proxies_tls import certificate

pytestmark = [pytest.mark.long, pytest.mark.load]

BUDGET, STOCK, POSTAGE, TOP_UP = 1_000_000, 100, 600, 50_000
PRICES = {"tea-1": 990, "cups-1": 2500}
PATIENCE = 120
QUEUE_TOOL = ROOT / "Tests/JavaClient/shop/QueueTool.java"


class Program(Server):
    def __init__(self, directory, settings, *command):
        self.directory = directory
        self.command = ["env", *(f"{name}={value}" for name, value in settings.items()), *command]
        directory.mkdir(exist_ok=True)

    def start(self):
        self.launch(*self.command)
        return self


class RabbitMQ(Program):
    """A broker and its Erlang port mapper, on loopback."""

    def __init__(self, directory, port, mapper_port, erlang_port):
        script = "/usr/lib/rabbitmq/bin/rabbitmq-server"
        if not os.path.exists(script):
            raise MissingTool("rabbitmq-server is not installed: ./topology/install-packages test")
        super().__init__(directory, {
            "HOME": directory, "ERL_EPMD_PORT": mapper_port, "RABBITMQ_DIST_PORT": erlang_port,
            "RABBITMQ_NODENAME": "shop@localhost", "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
            "RABBITMQ_NODE_PORT": port, "RABBITMQ_MNESIA_BASE": directory, "RABBITMQ_LOGS": "-",
            "RABBITMQ_LOG_BASE": directory, "RABBITMQ_ENABLED_PLUGINS_FILE": directory / "plugins",
            "RABBITMQ_CONFIG_FILE": directory / "none", "RABBITMQ_CONF_ENV_FILE": os.devnull,
            # With this the script becomes the broker, so that a kill reaches it.
            "RUNNING_UNDER_SYSTEMD": "true",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS":
                "+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false"
                " -kernel inet_dist_use_interface {127,0,0,1}"}, script)
        self.uri = f"amqp://guest:guest@127.0.0.1:{port}"
        self.mapper = Program(
            directory / "epmd", {}, program("epmd"), "-address", "127.0.0.1", "-port", mapper_port)

    def start(self):
        def starts():
            log = self.directory / "log"
            return log.read_text().count("Server startup complete") if log.exists() else 0

        before = starts()
        super().start()
        eventually(lambda: self.alive() or starts() > before, PATIENCE, "RabbitMQ")
        return self


class Shop:
    """The shop's processes, and an app that retries as the guide says."""

    def __init__(self, directory, command, settings, port, database):
        self.port, self.database, self.java = port, database, command[:-1]
        self.web = Program(directory / "web", settings, *command, "web", port)
        self.events = Program(directory / "events", settings, *command, "events")
        self.reconciler = Program(directory, settings, *command, "reconcile").command
        self.began = datetime.datetime.now(ZoneInfo("Asia/Shanghai")).date()

    def post(self, session, path, **form):
        """The reply's text. That of a rejection begins with "no: "."""
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.port}{path}", urllib.parse.urlencode(form).encode(),
            {"X-Session": session})
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            try:
                with opener.open(request, timeout=PATIENCE) as reply:
                    return reply.read().decode().strip()
            except urllib.error.HTTPError as error:
                if error.code != 503:
                    return "no: " + error.read().decode().strip()
            except (OSError, http.client.HTTPException):
                pass
            time.sleep(0.2)
        raise AssertionError(f"no reply to {path} {form}")

    def sql(self, text):
        return self.database.sql(text, "shop")

    def numbers(self, text):
        return {name: int(number) for name, number in self.sql(text)}

    def reconcile(self):
        """The differences of the test's day, or of both if midnight has passed."""
        found = set()
        for day in {self.began, datetime.datetime.now(ZoneInfo("Asia/Shanghai")).date()}:
            done = subprocess.run([*self.reconciler, str(day)], capture_output=True, text=True,
                                  timeout=PATIENCE, check=False)
            assert done.returncode == bool(done.stdout), done.stderr
            found |= set(done.stdout.splitlines())
        return sorted(found)


@pytest.fixture
def running(directory, make_node):
    command = compile_shop(directory, QUEUE_TOOL)
    # The cluster takes the first free ports when it is made, and binds them only later.
    sql_port, web_port, *broker_ports = free_ports(30)[-5:]
    broker = RabbitMQ(directory / "broker", *broker_ports)
    database = MariaDB(directory / "sql", sql_port)
    servers = [broker, broker.mapper, database]
    try:
        broker.mapper.start()
        broker.start()
        database.start().create("shop")
        database.sql((EXAMPLE / "schema.sql").read_text(), "shop")
        cluster = Cluster(
            directory, make_node, cores=1, replicas=2, shards=8, store=database.url,
            env={"DOWNPOUR_RESP_USERS": "shop:the-shops-own-secret:operator"}).start()
        jdbc = f"jdbc:mysql://127.0.0.1:{sql_port}/%s?user=dp&password=secret"
        shop = Shop(directory, command, {
            "SHOP_DATABASE": jdbc % "shop", "SHOP_STORE": jdbc % "dp", "SHOP_QUEUE": broker.uri,
            "SHOP_NODES": ",".join(node.ready["resp"] for node in cluster.nodes.values()),
            "SHOP_NODES_PASSWORD": "the-shops-own-secret", "SHOP_STAFF_PASSWORD": "staff-secret",
            "SHOP_SESSION_KEY": "session-key",
        }, web_port, database)
        servers += [shop.web.start(), shop.events.start()]
        # The group gets only the wins that follow its creation.
        operate(cluster.nodes["n1"], "STOCK.CREATE", "first", "UNITS", 1)
        operate(cluster.nodes["n1"], "STOCK.CLOSE", "first")
        eventually(lambda: shop.sql("SELECT 1 FROM seen_events"), PATIENCE, "the first event")
        yield shop, cluster, broker
    finally:
        for server in servers:
            server.kill()
            if (log := server.directory / "log").exists():
                print(log, log.read_text(errors="replace")[-2500:])


class Show:
    """Acts as staff and users, and keeps the books that follow from the replies alone."""

    def __init__(self, shop):
        self.shop = shop
        self.staff = shop.post("", "/account/login", name="staff", password="staff-secret")
        self.sessions, self.carts = {}, {}
        self.wins, self.results = {}, {}
        self.sold_elsewhere = collections.Counter()
        # By user and sale: the units that an operator has refunded and restocked.
        self.returned = collections.Counter()

    def manage(self, action, **form):
        return self.shop.post(self.staff, f"/staff/{action}", **form)

    def join(self, user):
        """Hashing passwords is slow, so the crowd's sessions are signed here."""
        text = f"{user}:u{user}:9000000000000"
        signature = base64.b64encode(hmac.digest(b"session-key", text.encode(), "sha256"))
        self.sessions[user] = f"{text}:{signature.decode()}"
        assert self.manage("top-up", id=user, user=user, fen=TOP_UP) == str(TOP_UP)

    def grab(self, user):
        reply = self.shop.post(self.sessions[user], "/grab", rain="rain-1", tap="tap-1")
        assert reply.startswith("won "), reply
        assert self.wins.setdefault(user, int(reply[4:])) == int(reply[4:])

    def check_out(self, user, cart, name="cart-1", address="杭州市 O'Hara 路 1 号", **more):
        total = sum(PRICES.get(sale, 1) * qty for sale, qty in cart.items())
        reply = self.shop.post(
            self.sessions[user], "/checkout", cart=name, address=address, total=total,
            items=",".join(f"{sale}={qty}" for sale, qty in cart.items()), **more)
        if reply.isdigit():
            self.carts[user] = cart
            assert int(reply) == POSTAGE + total
        return reply

    def pay(self, user):
        reply = self.shop.post(self.sessions[user], "/pay", cart="cart-1")
        if reply == "no: the time to pay is over":
            return None
        assert self.results.setdefault(user, reply) == reply
        return reply

    def sell_elsewhere(self, order, sku, qty):
        for _ in range(2):
            assert self.manage("sold-elsewhere", id=order, sku=sku, qty=qty) == "booked"
        self.sold_elsewhere[sku] += qty

    def assert_tables_agree(self):
        wallets = {str(user): TOP_UP + self.wins.get(user, 0) for user in self.sessions}
        wallets["marketing"] = BUDGET - sum(self.wins.values())
        stock = {sku: STOCK - self.sold_elsewhere[sku] for sku in ("tea", "cups")}
        lines = {}
        for user, cart in self.carts.items():
            state = self.results.get(user, "ended")
            wallets[str(user)] -= POSTAGE * (state == "paid")
            for sale, qty in cart.items():
                lines[f"{user}-cart-1 {sale} {qty}"] = state
                if state == "paid":
                    kept = qty - self.returned[user, sale]
                    wallets[str(user)] -= PRICES[sale] * kept
                    stock[sale.removesuffix("-1")] -= kept
        assert self.shop.numbers("SELECT owner, fen FROM wallets") == wallets
        assert self.shop.numbers("SELECT sku, stock FROM products") == stock
        assert dict(self.shop.sql(
            "SELECT concat_ws(' ', order_id, sale, qty), state FROM order_lines"
            " JOIN orders ON id = order_id")) == lines
        return True


def check_login_and_rejections(shop, show):
    assert shop.post("", "/account/register", name="ann", password="密码") == "registered"
    assert shop.post("", "/account/login", name="ann", password="x").startswith("no: wrong")
    ann = shop.post("", "/account/login", name="ann", password="密码")
    assert shop.post(ann, "/wallet") == "0"
    for session in ("none", ann.replace(":ann:", ":staff:")):
        assert shop.post(session, "/wallet") == "no: sign in first"
    assert shop.post(ann, "/staff/close", id="rain-1") == "no: only for staff"
    assert shop.post(ann, "/grab", rain="none", tap="1").startswith("no: ")
    for items, reason in (("none=1", "no: "), ("a=0", "no: items"), ("a=1,a=1", "no: ")):
        assert shop.post(ann, "/checkout", cart="1", address="x", items=items,
                         total=1).startswith(reason)
    assert show.manage("rain", id="dear", packets=1, fen=BUDGET + 1, seconds=9) \
        == "no: not enough money"
    # The nodes reject a rain with fewer fen than packets, and its budget comes back.
    assert show.manage("rain", id="thin", packets=9, fen=5, seconds=9).startswith("no: ")
    assert show.manage("sale", id="big", sku="tea", units=101, price=1, seconds=9) \
        .startswith("no: ")
    show.assert_tables_agree()


def change_a_cart_that_is_ordered(shop, show):
    """The order stays as it is."""
    for cart in ({"cups-1": 2, "tea-1": 1}, {"cups-1": 2}):
        assert show.check_out(15, cart).startswith("no: the same request id")
    assert show.check_out(15, {"cups-1": 2, "tea-1": 3}, address="elsewhere") \
        .startswith("no: this cart was ordered")
    assert show.check_out(15, {"cups-1": 2, "tea-1": 3}).isdigit()


def operate(node, *words):
    with contextlib.closing(node.resp()) as edge:
        edge.call("AUTH", "shop", "the-shops-own-secret")
        return edge.call(*words)


def record_a_refund_before_the_shop(shop, show, node):
    """While the shop's consumer is down, an operator records a refund that is due."""
    assert show.check_out(18, {"tea-1": 1}).isdigit()
    [[order]] = shop.sql("SELECT cart FROM orders WHERE id = '18-cart-1'")
    operate(node, "CART.CANCEL", order)
    assert show.pay(18) == "refunded"
    operate(node, "ORDER.REFUND", order, "by-hand", PRICES["tea-1"] + POSTAGE,
            "PAYMENT", "18-cart-1")


def end_a_sale_again(shop, node):
    """After a restore, a pool's totals come a second time, under a new key."""
    [[event]] = shop.database.sql(
        "SELECT event FROM v1_events WHERE event LIKE '%stock.closed%tea-1%'", "dp")
    seen = f"FROM seen_events WHERE fact_key LIKE '%/{json.loads(event)['id']}/%'"
    shop.events.kill()
    shop.sql(f"DELETE {seen}")
    operate(node, "EVENTS.DROP", "shop")
    shop.events.start()
    eventually(lambda: shop.sql(f"SELECT 1 {seen}"), PATIENCE, "the second totals")


def go_behind_the_shops_back(shop, show, node):
    """An operator changes a price and runs a rain at the nodes. Nobody gains or loses money."""
    with contextlib.closing(node.resp()) as edge:
        edge.call("AUTH", "shop", "the-shops-own-secret")
        edge.call("STOCK.ALTER", "tea-1", "dearer", "PRICE", 1990)
        assert show.check_out(16, {"tea-1": 1}) == "no: price 1990"
        edge.call("STOCK.ALTER", "tea-1", "as-before", "PRICE", PRICES["tea-1"])
        edge.call("RAIN.CREATE", "rehearsal", "AMOUNT", 900, "COUNT", 3)
        assert edge.call("RAIN.GRAB", "rehearsal", 16)[0] == "granted"
        # A rain may have the id of the shop's sale, and a SKU that of its rain.
        edge.call("RAIN.CREATE", "tea-1", "AMOUNT", 900, "COUNT", 3)
        edge.call("RAIN.CLOSE", "tea-1")
        edge.call("STOCK.CREATE", "rain-1", "UNITS", 7, "PRICE", 1, "HOLD", 1, "GROUP", "shop")
        assert show.check_out(17, {"rain-1": 1}) == "no: no such sale"
        edge.call("STOCK.WITHDRAW", "rain-1", 2, "w")
        edge.call("STOCK.CLOSE", "rain-1")
    assert shop.post(show.sessions[17], "/grab", rain="rehearsal", tap="1") == "no: no such rain"


def sell_the_last_cups(shop, show):
    """Another channel sells the shop's own cups, and two that unpaid orders hold."""
    for user in (10, 11, 12):
        assert show.check_out(user, {"cups-1": 1}).isdigit()
    assert show.check_out(13, {"cups-1": 1, "tea-1": 1}) == "no: cups-1 soldout"
    assert show.pay(10) == "paid"
    show.grab(13)
    # Taps need none of the shop's tables.
    shop.sql("RENAME TABLE users TO no_users, loans TO no_loans")
    show.grab(14)
    assert show.check_out(14, {"cups-1": 1}) == "no: cups-1 soldout"
    shop.sql("RENAME TABLE no_users TO users, no_loans TO loans")
    show.sell_elsewhere("tmall-1", "cups", STOCK - 3)
    eventually(lambda: shop.numbers("SELECT sku, stock FROM products")["cups"] == 0,
               PATIENCE, "the cups of the unpaid orders")
    assert show.pay(11) is None


def test_the_shops_tables_agree_with_what_users_were_told(running):
    shop, cluster, broker = running
    show = Show(shop)
    check_login_and_rejections(shop, show)
    with ThreadPoolExecutor(8) as threads:
        def together(action, users):
            return [threads.submit(action, user) for user in users]

        def finish(calls):
            return [call.result() for call in calls]

        def shop_and_grab(user):
            show.grab(user)
            if show.check_out(user, {"tea-1": 1 + user % 2}).isdigit() and user % 4:
                show.pay(user)

        finish(together(show.join, range(10, 80)))
        for _ in range(2):
            assert show.manage("rain", id="rain-1", packets=90, fen=88_888, seconds=3600) \
                == "created"
            assert show.manage("sale", id="tea-1", sku="tea", units=STOCK, price=990, seconds=15) \
                == "created"
        assert show.manage("sale", id="cups-1", sku="cups", units=5, price=2500, seconds=15) \
            == "created"

        # A cart is all or nothing.
        assert show.check_out(14, {"cups-1": 2, "tea-1": 6}) == "no: tea-1 limit"
        assert show.check_out(15, {"cups-1": 2, "tea-1": 3}).isdigit()
        change_a_cart_that_is_ordered(shop, show)
        assert show.pay(15) == "paid"
        go_behind_the_shops_back(shop, show, cluster.nodes["n2"])
        sell_the_last_cups(shop, show)

        def booked():
            return int(shop.sql("SELECT count(*) FROM seen_events")[0][0])

        def kill_amid(users, victim, is_busy):
            calls = together(shop_and_grab, users)
            eventually(is_busy, PATIENCE, "work in progress")
            victim.kill()
            return calls

        calls = kill_amid(range(20, 35), cluster.nodes["n1"], lambda: len(show.wins) >= 4)
        finish(calls)
        calls = kill_amid(range(35, 50), shop.web, lambda: len(show.wins) >= 22)
        shop.web.start()
        finish(calls)
        eventually(lambda: booked() >= 40, PATIENCE, "events after the failover")
        finish(kill_amid(range(50, 65), shop.events, lambda: len(show.wins) >= 40))
        record_a_refund_before_the_shop(shop, show, cluster.nodes["n2"])
        before = booked()
        shop.events.start()
        finish(kill_amid(range(65, 80), broker, lambda: booked() > before))
        show.sell_elsewhere("tmall-2", "tea", 3)
        broker.start()
        cluster.nodes["n1"].start()
        # Apps repeat what they have sent.
        finish(together(show.grab, list(show.wins)) + together(show.pay, list(show.results)))

    for loan in ("rain-1", "tea-1", "cups-1"):
        assert show.manage("close", id=loan) == "closing"
    show.sell_elsewhere("tmall-3", "tea", 1)
    eventually(lambda: not shop.sql("SELECT id FROM loans WHERE state = 'open'"), PATIENCE, "ends")
    assert shop.post(show.sessions[12], "/pay", cart="cart-1") == "no: the sale has ended"
    eventually(show.assert_tables_agree, PATIENCE, "the shop's tables")
    # The next show cannot use these ids again.
    assert show.manage("rain", id="rain-1", packets=90, fen=88_888, seconds=3600) \
        == "no: the id is taken"
    assert show.manage("sale", id="tea-1", sku="tea", units=STOCK, price=990, seconds=15) \
        == "no: the id is taken"
    store = shop.database
    wait_for_lag(cluster.nodes.values())
    due = "SELECT * FROM v1_payments WHERE outcome = 'refund_due'"
    eventually(lambda: not store.sql(due, "dp"), PATIENCE, "the refunds")
    assert "BADARG" not in (shop.events.directory / "log").read_text(errors="replace")
    end_a_sale_again(shop, cluster.nodes["n2"])
    show.assert_tables_agree()
    assert store.sql("SELECT note, state FROM v1_orders WHERE user = 15 ORDER BY 2", "dp") == [
        ["15-cart-1", "paid"]] * 2
    assert shop.reconcile() == ["rain rehearsal is not the shop's, so its wins are not credited"]

    # The reconciliation credits a lost win under the event's key, and names what is wrong.
    shop.sql("DELETE FROM wallet_entries WHERE owner = '20' AND reason = 'rain/rain-1';"
             f"UPDATE wallets SET fen = fen - {show.wins[20]} WHERE owner = '20';"
             "UPDATE loans SET units = units - 1 WHERE id = 'tea-1';"
             "UPDATE orders SET state = 'ended' WHERE id = '10-cart-1'")
    assert [line.split()[0] for line in shop.reconcile()] == [
        "cups-1", "order", "payment", "rain", "tea-1", "win"]
    shop.sql("UPDATE orders SET state = 'paid' WHERE id = '10-cart-1'")
    show.assert_tables_agree()


def test_a_changed_cart_keeps_its_units_and_its_deadline(running):
    shop, cluster, _ = running
    show = Show(shop)
    show.join(10)
    for sale in PRICES:
        assert show.manage("sale", id=sale, sku=sale.removesuffix("-1"), units=1,
                           price=PRICES[sale], seconds=3600) == "created"
    assert show.check_out(10, {"cups-1": 1}, "cart-0").isdigit()
    assert show.check_out(10, {"tea-1": 1, "cups-1": 1}, replaces="cart-0").isdigit()
    assert len(shop.sql("SELECT DISTINCT due_at FROM deadlines")) == 1
    assert shop.post(show.sessions[10], "/pay", cart="cart-0") == "no: the time to pay is over"
    assert show.pay(10) == "paid"
    [[cart]] = shop.sql("SELECT cart FROM orders WHERE id = '10-cart-1'")
    fen = POSTAGE + PRICES["tea-1"]
    assert operate(cluster.nodes["n2"], "ORDER.REFUND", cart, "tea", fen) == ["refunded"]


def queue_tool(shop, *words):
    run(*shop.java, "shop.QueueTool", *words)


def restore(cluster, database, backup):
    destroy(cluster)
    database.sql("DROP DATABASE dp; CREATE DATABASE dp")
    succeeds("restore", backup, "--store", database.url, *targets(cluster, cluster.names))


def resume_sales(cluster):
    node = cluster.nodes["n1"]
    for sale in operate(node, "STOCK.LIST", "STATE", "paused")[1]:
        operate(node, "STOCK.RESUME", sale)


def test_buyers_who_paid_in_time_keep_their_goods_through_an_outage_and_a_restore(running):
    shop, cluster, broker = running
    show = Show(shop)
    for user in range(10, 18):
        show.join(user)
    assert show.manage("sale", id="tea-1", sku="tea", units=6, price=990, seconds=20) == "created"
    assert show.check_out(10, {"tea-1": 1}).isdigit()
    backup = cluster.directory / "backup"
    back_up(cluster.nodes["n1"], backup)
    assert show.pay(10) == "paid"

    # The backup has neither these orders, nor the second sale.
    assert show.manage("sale", id="cups-1", sku="cups", units=3, price=2500, seconds=20) \
        == "created"
    assert show.check_out(11, {"tea-1": 2}).isdigit()
    assert show.pay(11) == "paid"
    for user, cart in {12: {"tea-1": 1}, 13: {"tea-1": 1}, 14: {"cups-1": 2}}.items():
        assert show.check_out(user, cart).isdigit()
    for node in cluster.nodes.values():
        node.kill()
    with ThreadPoolExecutor(2) as threads:
        payments = [threads.submit(show.pay, user) for user in (12, 14)]
        # The nodes stay down until the deadline of the order that nobody pays has passed.
        eventually(lambda: shop.sql("SELECT 1 FROM deadlines WHERE state = 'ended'"),
                   PATIENCE, "the deadline")
        assert show.pay(13) is None
        restore(cluster, shop.database, backup)
        cluster.start().wait_settled()
        resume_sales(cluster)
        assert show.manage("restored") == "reported"
        assert [one.result() for one in payments] == ["paid", "paid"]

    # Failing messages hold up no others, and the consumer outlives the deletion of its queue.
    eventually(lambda: shop.numbers("SELECT state, count(*) FROM orders GROUP BY state")
               == {"paid": 4, "ended": 1}, PATIENCE, "the events")
    queue_tool(shop, broker.uri, "delete")
    queue_tool(shop, broker.uri, *["not an event"] * 50)

    # An operator refills the sale, and refunds one unit before it closes and one after.
    node = cluster.nodes["n2"]
    [[order]] = shop.sql("SELECT cart FROM orders WHERE id = '11-cart-1'")
    operate(node, "STOCK.REFILL", "tea-1", 4, "more")
    operate(node, "ORDER.REFUND", order, "first", 990, "RESTOCK", 1)
    for loan in ("tea-1", "cups-1"):
        assert show.manage("close", id=loan) == "closing"
    eventually(lambda: not shop.sql("SELECT id FROM loans WHERE state = 'open'"), PATIENCE, "ends")
    operate(node, "ORDER.REFUND", order, "second", 990, "RESTOCK", 1)
    show.returned[11, "tea-1"] = 2
    eventually(show.assert_tables_agree, PATIENCE, "the shop's tables")
    assert shop.reconcile() == []
    assert show.manage("sale", id="cups-2", sku="cups", units=3, price=1, seconds=9) == "created"

    # A rain that nobody closes ends by itself.
    assert show.manage("rain", id="rain-1", packets=9, fen=900, seconds=1) == "created"
    eventually(lambda: shop.sql("SELECT 1 FROM loans WHERE id = 'rain-1' AND state = 'ended'"),
               PATIENCE, "the rain's totals")


def test_a_restore_of_sold_out_sales_sells_no_unit_twice_and_refunds_nobody(running):
    shop, cluster, _ = running
    show, node = Show(shop), cluster.nodes["n2"]
    for user in range(10, 18):
        show.join(user)
    for sale, units in {"cups-1": 3, "tea-1": 1}.items():
        assert show.manage("sale", id=sale, sku=sale.removesuffix("-1"), units=units,
                           price=PRICES[sale], seconds=3600) == "created"

    # In the backup, all units are held by orders that are cancelled afterwards. User 12 will
    # order again, and user 13's checkout has crashed.
    assert show.check_out(10, {"cups-1": 1}).isdigit()
    assert show.check_out(11, {"tea-1": 1}).isdigit()
    assert show.check_out(12, {"cups-1": 1}, "cart-0").isdigit()
    assert operate(node, "CART.RESERVE", 13, "r", "cups-1=1", "NOTE", "13-cart-1")[0] == "reserved"
    backup = cluster.directory / "backup"
    back_up(cluster.nodes["n1"], backup)
    eventually(lambda: len(shop.sql("SELECT 1 FROM deadlines")) == 4, PATIENCE, "the deadlines")
    shop.sql("UPDATE deadlines SET due_at = due_at - 3600000")
    eventually(lambda: shop.numbers("SELECT state, count(*) FROM deadlines GROUP BY state")
               == {"done": 4}, PATIENCE, "the cancellations")

    operate(node, "STOCK.REFILL", "cups-1", 1, "more")
    for user in (12, 14, 15, 16):
        assert show.check_out(user, {"cups-1": 1}).isdigit()
        assert show.pay(user) == "paid"
    assert show.check_out(17, {"tea-1": 1}).isdigit()

    def await_refills(count):
        eventually(lambda: shop.sql(f"SELECT 1 FROM loans WHERE refilled = {count}"),
                   PATIENCE, "the refill")

    await_refills(1)
    eventually(lambda: len(shop.sql("SELECT 1 FROM orders WHERE state = 'paid'")) == 4,
               PATIENCE, "the payments")
    for one in cluster.nodes.values():
        one.kill()
    with ThreadPoolExecutor(1) as threads:
        payment = threads.submit(show.pay, 17)
        eventually(lambda: shop.sql("SELECT 1 FROM orders WHERE id = '17-cart-1'"
                                    " AND is_report_due"), PATIENCE, "the charge")
        restore(cluster, shop.database, backup)
        cluster.start().wait_settled()
        resume_sales(cluster)
        assert payment.result() == "paid"

    # Apps repeat their payments before staff have done anything. The refill is lost.
    node = cluster.nodes["n2"]
    for user in (12, 14, 15):
        assert show.pay(user) == "paid"
    assert show.manage("restored") == "not recorded: 16-cart-1"
    operate(node, "STOCK.REFILL", "cups-1", 1, "more")
    assert show.manage("restored") == "reported"
    for sale in PRICES:
        assert show.check_out(10, {sale: 1}, "cart-2") == f"no: {sale} soldout"

    # The shop has booked the refill twice, and staff undo that as the guide says.
    await_refills(2)
    shop.sql("UPDATE products SET stock = stock + 1 WHERE sku = 'cups';"
             "UPDATE loans SET refilled = refilled - 1 WHERE id = 'cups-1'")
    for sale in PRICES:
        assert show.manage("close", id=sale) == "closing"
    eventually(lambda: not shop.sql("SELECT id FROM loans WHERE state = 'open'"), PATIENCE, "ends")
    assert shop.numbers("SELECT sku, stock FROM products") == {"cups": STOCK - 4, "tea": STOCK - 1}
    eventually(lambda: shop.numbers("SELECT state, count(*) FROM orders GROUP BY state")
               == {"paid": 5, "ended": 3}, PATIENCE, "the events")
    wait_for_lag(cluster.nodes.values())
    assert shop.reconcile() == []


def test_the_queue_sends_nothing_to_a_broker_with_a_wrong_certificate(directory):
    java = compile_shop(directory, QUEUE_TOOL)[:-1]
    cert, key = certificate(directory, "broker")
    store = directory / "trusted.jks"
    run(f"{JDK(8).bin}keytool", "-importcert", "-noprompt", "-file", cert, "-keystore", store,
        "-storepass", "secret")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cert, key)

    def first_bytes(address, host, *options):
        with socket.create_server((address, 0)) as server, subprocess.Popen(
                [*java, *options, "shop.QueueTool", f"amqps://{host}:{server.getsockname()[1]}",
                 "text"], stderr=subprocess.DEVNULL) as tool:
            server.settimeout(PATIENCE)
            try:
                with context.wrap_socket(server.accept()[0], server_side=True) as connection:
                    return connection.recv(4)
            except (ssl.SSLError, ConnectionError):
                return b""
            finally:
                tool.kill()

    trusting = f"-Djavax.net.ssl.trustStore={store}"
    assert first_bytes("127.0.0.1", "localhost", trusting) == b"AMQP"
    assert first_bytes("127.0.0.1", "localhost") == b""
    assert first_bytes("127.0.0.2", "127.0.0.2", trusting) == b""
