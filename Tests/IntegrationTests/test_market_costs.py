"""What the shop asks of its database, as MariaDB counts it."""

import re
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial

import pytest

import providers
from market import PASSWORD
from market_shopping import edge, fund, info, key, path
from node import eventually

BUYERS = 32
FEN = 10_000
ADDRESS = {"name": "Ann", "phone": "13800000000", "region": "Hangzhou", "street": "1 Lake Road"}
# What a copy sends whether or not it has orders: its polls, and the start of a connection.
IDLE = re.compile(r"^SET |^SELECT (@@|DISTINCT kind|MAX\(id\) FROM market_invalidations|s\.id )"
                  r"|market_(search|find|names|shared)_"
                  r"|^SELECT o\.id AS id FROM market_orders o .*tally")
# Transactions that take whatever has gathered: events, reservations, mail's outcomes and totals.
# The machine's speed decides how many there are, so their length is bounded instead.
GATHERING = re.compile(r"INTO market_events|SELECT edge_order|UPDATE market_mail|market_migrations")
HELD_MS = 1 << 50
SERVER = {"log_output": "'TABLE'", "long_query_time": 0, "slow_query_log": 1,
          # Plans depend on statistics, which are otherwise sampled by chance and at any moment.
          "innodb_stats_auto_recalc": 0, "innodb_stats_persistent_sample_pages": 10_000}


class Shop:
    """A copy on MariaDB, with a sale of tea."""

    def __init__(self, marketplace, server, wechat):
        marketplace.use_mysql()
        marketplace.node.stop()
        marketplace.node.env.update(providers.settings(wechat))
        marketplace.node.start()
        self.server, self.wechat = server, wechat
        self.database = marketplace.settings["database_url"].rsplit("/", 1)[1].split("?")[0]
        self.market = marketplace.start(
            payment_providers="wx", lease_seconds=600, comment_rate=1_000)
        self.seller = self.market.user(seller=True)
        self.tea = self.market.product(self.seller, {"title": "Tea", "price": FEN, "stock": 90_000})
        sale = self.seller.post("/v1/sales", {"product": self.tea["id"], "units": 50_000})
        self.sale = self.seller.post(f"/v1/sales/{sale['id']}/start", {})
        eventually(lambda: info(self.market, "STOCK.INFO", sale["sku"])["state"] != "scheduled")

    def sql(self, text):
        return self.server.sql(text, self.database)

    def buyer(self):
        buyer = self.market.user()
        buyer.address = buyer.post("/v1/me/addresses", ADDRESS)["id"]
        fund(self.market, f"user:{buyer.id}", FEN)
        return buyer

    def reserve(self, buyer):
        won = edge(self.market, "STOCK.RESERVE", self.sale["sku"], buyer.id, 1, "tea")[1]
        buyer.order = buyer.put(f"/v1/reservations/{won}")

    def pay_from_wallet(self, buyer):
        buyer.post(path(buyer.order, "payment"), {"address": buyer.address})

    def start_paying(self, buyer):
        body = {"provider": "wx", "orders": [buyer.order["id"]], "address": buyer.address}
        buyer.post("/v1/me/order-payments", body, key())

    def report_payment(self, trade):
        assert self.wechat.notify(self.market.node, self.wechat.pay(trade)).status == 200

    def ship(self, buyer):
        number = f"SF13800429{buyer.order['id']:05}"
        parcel = {"state": "shipped", "carrier": "SF", "tracking": number}
        self.seller.put(path(buyer.order, "shipment"), parcel)

    def complete(self, buyer):
        assert buyer.post(path(buyer.order, "completion"))["state"] == "completed"

    def wait_for_none(self, rows):
        eventually(lambda: self.sql(f"SELECT 1 FROM {rows} LIMIT 1") == [], 60, rows)

    def hold_jobs(self):
        """Lets jobs gather as they do in a rush, however slow this machine is."""
        self.sql("CREATE TRIGGER held BEFORE INSERT ON market_jobs FOR EACH ROW "
                 f"SET NEW.due_ms = IF(NEW.kind = 'order-clock', NEW.due_ms, {HELD_MS})")

    def events(self):
        return int(self.sql("SELECT COUNT(*) FROM market_events")[0][0])

    def run_jobs(self, events, but=""):
        """Waits for so many events, and runs the held jobs and all that follow from them."""
        eventually(lambda: self.events() >= events)
        held = f"due_ms = {HELD_MS} AND kind <> '{but}'"
        while self.sql(f"SELECT id FROM market_jobs WHERE {held} LIMIT 1"):
            self.sql(f"UPDATE market_jobs SET due_ms = 0 WHERE {held}")
            self.wait_for_none("market_jobs WHERE due_ms = 0 OR attempts > 0")

    @contextmanager
    def statements(self):
        """Lists the first words of the copy's statements: a list for each transaction or read."""
        groups, open_groups = [], {}
        self.sql("TRUNCATE mysql.general_log; SET GLOBAL general_log = 1")
        try:
            yield groups
        finally:
            self.sql("SET GLOBAL general_log = 0")
        for thread, text in self.sql("SELECT thread_id, LEFT(argument, 90) FROM mysql.general_log "
                                     "WHERE command_type = 'Query' AND user_host LIKE 'dp%'"):
            if IDLE.search(text):
                continue
            if thread not in open_groups:
                groups.append([])
            group = open_groups.setdefault(thread, groups[-1])
            group.append(re.sub(r"['\d].*", "", text))
            if group[0] != "START TRANSACTION" or text in ("COMMIT", "ROLLBACK"):
                del open_groups[thread]

    def settle(self):
        """Gives the planner the same exact facts in each run."""
        tables = ", ".join(name for name, in self.sql("SHOW TABLES"))
        self.sql(f"DO 0; /*M! SET GLOBAL innodb_max_purge_lag_wait = 0 */; ANALYZE TABLE {tables}")

    def rows_read(self, user, route, method="GET", body=None):
        """At least the rows of the request. A loop that runs meanwhile adds its own."""
        self.sql("TRUNCATE mysql.slow_log")
        assert user.request(method, route, body).status < 300, route
        # The server logs a statement after it has replied, and only then is its connection idle.
        self.wait_for_none(
            "information_schema.processlist WHERE user LIKE 'dp%' AND command <> 'Sleep'")
        logged = self.sql("SELECT rows_examined, LEFT(sql_text, 90) FROM mysql.slow_log "
                          "WHERE user_host LIKE 'dp%'")
        return sum(int(rows) for rows, text in logged if not IDLE.search(text))

    def copy_order(self, order, first, count, buyer="n"):
        """Adds orders like this one, each with a follower, a rating of 4 and a waiting job."""
        digits = " UNION ALL ".join(f"SELECT {digit} AS i" for digit in range(50))
        ids = (f"(SELECT {first} + a.i * 50 + b.i AS n FROM ({digits}) a, ({digits}) b "
               f"WHERE a.i * 50 + b.i < {count}) ids")
        kept = ("checkout_id, seller_id, listing_id, title, quantity, price, deposit, commission, "
                "state, nonce, paid_by, is_shipped, wake_ms, changed_ms, refunded_fen")
        copies = [
            f"INSERT INTO market_{table} ({name}, {columns}) SELECT n, {values or columns} "
            f"FROM {ids}, market_{table} WHERE {name} = {order['id']}"
            for table, name, columns, values in [
                ("order_details", "detail_order", "sale_id, product_id", None),
                ("shipments", "order_id", "shipment_state, shipment_ms", None),
                ("orders", "id", f"buyer_id, created_ms, {kept}", f"{buyer}, n, {kept}")]]
        self.sql(";".join([
            *copies,
            "INSERT INTO market_follows (account_id, host_id) "
            f"SELECT n, {self.seller.id} FROM {ids}",
            f"INSERT INTO market_ratings SELECT n, -{self.tea['id']}, n, 4 FROM {ids}",
            "INSERT INTO market_jobs (kind, job_key, due_ms, attempts) "
            f"SELECT 'order-clock', n, {HELD_MS}, 0 FROM {ids}"]))


@pytest.fixture
def shop(marketplace, market_mariadb):
    server = market_mariadb.server
    # Only new connections take these, so they come before the copy.
    server.sql(";".join(f"SET GLOBAL {name} = {value}" for name, value in SERVER.items()))
    try:
        with providers.WeChatPay() as wechat:
            yield Shop(marketplace, server, wechat)
    finally:
        server.sql(";".join(f"SET GLOBAL {name} = DEFAULT" for name in reversed(SERVER)))


@pytest.mark.parametrize("way", ["wallet", "provider"])
def test_an_order_takes_few_statements_and_commits(shop, way):
    buyers = [shop.buyer() for _ in range(BUYERS)]
    shop.wait_for_none(f"market_jobs WHERE due_ms < {shop.market.now() + 60_000}")
    shop.hold_jobs()
    events = shop.events()
    with shop.statements() as groups, ThreadPoolExecutor(BUYERS) as pool:
        list(pool.map(shop.reserve, buyers))
        if way == "wallet":
            list(pool.map(shop.pay_from_wallet, buyers))
        else:
            list(pool.map(shop.start_paying, buyers))
            list(pool.map(shop.report_payment, list(shop.wechat.trades)))
            # A reservation's own job is due only after a lease.
            shop.run_jobs(events + 4 * BUYERS, but="order")
        list(pool.map(shop.ship, buyers))
        list(pool.map(shop.complete, buyers))
        shop.run_jobs(events + (4 if way == "wallet" else 5) * BUYERS)
    gathering = [group for group in groups if GATHERING.search(" ".join(group))]
    counts = Counter(text for group in groups if group not in gathering for text in group)
    print(*(f"{count / BUYERS:6.2f} {text}" for text, count in counts.most_common()), sep="\n")
    commits_made = sum(group[-1] == "COMMIT" for group in groups)
    print(f"{counts.total() / BUYERS:6.2f}; with what gathers, "
          f"{sum(map(len, groups)) / BUYERS:.2f} and {commits_made / BUYERS:.2f} commits")
    # Reservations that are looked up one by one, and polls that find no job, add at most 2.
    assert counts.total() <= 55 * BUYERS and counts["COMMIT"] <= 7.5 * BUYERS
    assert len(max(gathering, key=len)) <= 20
    for buyer in buyers:
        assert info(shop.market, "USER.INFO", buyer.id)["unacknowledged"] == 3


def test_no_page_reads_more_rows_at_ten_times_the_orders(shop):
    seller, staff = shop.seller, shop.market.operator
    seller.put("/v1/me/host", {"introduction": "Tea"})
    staff.post(f"/v1/hosts/{seller.id}/approval")
    waiting, shipped, completed = buyers = [shop.buyer() for _ in range(3)]
    for step, some in [(shop.reserve, buyers), (shop.pay_from_wallet, buyers),
                       (shop.ship, buyers[1:]), (shop.complete, buyers[2:])]:
        for buyer in some:
            step(buyer)
    seller.post(path(shipped.order, "refunds"), {"amount": 100}, key())
    eventually(lambda: shipped.get(path(shipped.order))["refunded"])
    seller.delete(f"/v1/sales/{shop.sale['id']}")
    shop.sql("UPDATE market_sales SET room = 'hall'")
    tea = f"/v1/products/{shop.tea['id']}"
    filters = ["", "state=reserved", "state=completed", "shipment=preparing", "dispute=open",
               "room=hall", "room=empty", "queue=ship", "queue=request", "queue=refund"]
    placed = waiting.order["createdAt"]
    searches = [f"q={text}" for text in (waiting.order["id"], ADDRESS["phone"], "SF1380042900002",
                                         completed.id, "Ann", "tea", "nothing")]
    filters += [*searches, f"since={placed}&until={placed + 1}"]
    pages = [
        *((seller, f"/v1/orders?role=seller&{query}") for query in filters),
        *((staff, f"/v1/orders?role=operator&{query}")
          for query in ["", "state=expired", "queue=dispute", "queue=held", "queue=unconfirmed",
                        "queue=refund", "q=tea"]),
        (seller, "/v1/order-queues?role=seller"),
        *((waiting, route) for route in [
            "/v1/orders", "/v1/orders?role=buyer&state=paid", "/v1/me/notices",
            f"/v1/sellers/{seller.id}", tea]),
        *((completed, route) for route in [
            "/v1/orders?role=buyer", "/v1/me/wallet", f"{tea}/rating"]),
        *((seller, f"/v1/me/{page}") for page in [
            "sales", "earnings", "products", "host", "orders.csv?shipment=preparing"]),
        *((staff, route) for route in ["/v1/jobs", "/v1/order-queues", "/metrics"]),
    ]
    leaving = iter(range(1_100, 1_200))  # the first copies of the completed order

    def delete_a_buyer():
        user, order = shop.market.user(), next(leaving)
        shop.sql(f"UPDATE market_orders SET buyer_id = {user.id} WHERE id = {order}")
        return shop.rows_read(user, "/v1/me/deletion", "POST", {"password": PASSWORD})

    def rate():
        rows = shop.rows_read(completed, f"{tea}/comments", "POST", {"text": "Good", "rating": 4})
        completed.delete(f"/v1/comments/{shop.sql('SELECT id FROM market_comments')[0][0]}")
        return rows

    calls = {page[1]: partial(shop.rows_read, *page) for page in pages}
    calls.update(deletion=delete_a_buyer, rating=rate)
    shop.hold_jobs()
    orders = 0

    def grow(more):
        nonlocal orders
        shop.copy_order(shipped.order, 1_000 + orders, more)
        shop.copy_order(completed.order, 1_000 + orders + more, more, buyer=completed.id)
        orders += 2 * more
        # The totals are right while the orders are being added up, and afterwards.
        for _ in range(2):
            (sale,) = seller.get("/v1/me/sales")["items"]
            refunded = (orders // 2 + 1) * 100
            assert (sale["paid"], sale["revenue"], sale["refunded"]) == (
                orders + 3, (orders + 3) * FEN - refunded, refunded)
            assert seller.get("/v1/me/products")["items"][0]["stock"] == 90_000 - orders - 3
            shop.wait_for_none(
                "market_orders WHERE tally <> state OR tallied_refund <> refunded_fen")
        # Release 0.8.0 sets a rating without its total, and the next rating counts them all.
        shop.sql(f"UPDATE market_products SET rating = 400, ratings = {orders}, stars_total = 0")
        said = [completed.post(f"{tea}/comments", {"text": "Tea", "rating": stars})
                for stars in (1, 5)]
        for users, stars in (1, 5), (1, 1), (0, 0):
            assert shop.sql("SELECT ratings, stars_total FROM market_products") == [
                [str(orders + users), str(4 * orders + stars)]]
            if said:
                completed.delete(f"/v1/comments/{said.pop()['id']}")
        shop.wait_for_none(f"market_jobs WHERE due_ms < {shop.market.now()}")
        shop.settle()

    grow(100)
    small = {name: min(call(), call()) for name, call in calls.items()}
    grow(900)
    large = {}
    for name, call in calls.items():
        # A page that scans does so each time, and no loop runs that often.
        for _ in range(10):
            large[name] = call()
            if large[name] <= 1.5 * small[name]:
                break
    print(*(f"{small[name]:6} {large[name]:6} {name}" for name in calls), sep="\n")
    assert min(small.values()) > 0
    assert [name for name in calls if large[name] > 1.5 * small[name]] == []
