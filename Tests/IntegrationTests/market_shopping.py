"""What the tests of carts, orders and coupons share."""

import sqlite3
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

from market import CAR
from market_fixtures import ON_MYSQL
from node import eventually

PRICE = CAR["price"]
DEPOSIT = PRICE // 20
COUPON = 200_000
# What a coupon takes off the car: no more than the commission.
DISCOUNT = DEPOSIT // 10
REMINDERS = "market_mail WHERE mail_key LIKE 'coupon:%'"


def edge(market, *words):
    connection = market.node.resp()
    with closing(connection.socket):
        return connection.call(*words)


def info(market, *words):
    reply = edge(market, *words)
    return dict(zip(reply[::2], reply[1::2]))


def fund(market, wallet, fen):
    before = money(market, wallet)
    edge(market, "WALLET.TRANSFER", "external:bank", wallet, fen, uuid.uuid4().hex)
    if wallet.startswith("user:"):
        eventually(lambda: sum(money(market, wallet)) >= sum(before) + fen, what="the credit")


def money(market, wallet):
    """The balance, and what is held."""
    fields = info(market, "WALLET.INFO", wallet)
    return fields["balance"], fields["held"]


def sku(listing):
    return f"market:car:{listing['id']}:{listing['createdAt']}"


def stock(market, listing):
    """The units that are available, reserved and paid for."""
    fields = info(market, "STOCK.INFO", sku(listing))
    return fields["available"], fields["pending"], fields["sold"]


def shopper(market, *listings, fen=0, **fields):
    """A new account with one unit of each listing in its cart."""
    user = market.user(**fields)
    for listing in listings:
        user.put(f"/v1/cart/{listing['id']}", {"quantity": 1})
    if fen:
        fund(market, f"user:{user.id}", fen)
    return user


def key(text=None):
    return {"Idempotency-Key": text or uuid.uuid4().hex}


def check_out(user, coupon=None):
    return user.post("/v1/checkouts", {"coupon": coupon}, key())["orders"]


def path(order, action=None):
    return f"/v1/orders/{order['id']}" + (f"/{action}" if action else "")


def wait_for(user, order, state):
    eventually(lambda: user.get(path(order))["state"] == state, what=f"the state {state}")


def coupon_of(user):
    (coupon,) = user.get("/v1/me/coupons")["items"]
    return coupon


def cart_of(user):
    return [(item["listing"]["id"], item["quantity"]) for item in user.get("/v1/cart")["items"]]


def together(*calls):
    with ThreadPoolExecutor(len(calls)) as pool:
        return list(pool.map(lambda call: call(), calls))


class Tables:
    """The market's database, whichever engine it is."""

    def __init__(self, request, market):
        self.market = market
        self.server = request.getfixturevalue("market_mariadb").server if ON_MYSQL else None

    def rows(self, text):
        if not self.server:
            return self.market.sql(text)
        rows = self.server.sql(
            text, self.market.settings["database_url"].rsplit("/", 1)[1].split("?")[0]
        )
        return [tuple(map(self._value, row)) for row in rows]

    @staticmethod
    def _value(cell):
        """MariaDB's client prints only text. Small numbers and accounts' ids become integers."""
        if cell.isdigit() and (len(cell) < 12 or len(cell) == 16):
            return int(cell)
        return None if cell == "NULL" else cell

    def value(self, text):
        return self.rows(text)[0][0]

    def edge_order(self, order):
        return self.value(f"SELECT edge_order FROM market_orders WHERE id = {order['id']}")

    def wait_for_jobs(self, timeout=20):
        """Waits until no job is due, running or about to be retried."""
        soon = self.market.now() + 30_000
        eventually(
            lambda: (
                self.rows(f"SELECT kind, last_error FROM market_jobs WHERE due_ms < {soon}") == []
            ),
            timeout,
            "the end of the jobs",
        )

    @contextmanager
    def failing(self, table, condition):
        """Fails the updates that match, which stops the work at the point where a kill could."""
        if self.server:
            self.rows(
                f"DELIMITER //\nCREATE TRIGGER failing BEFORE UPDATE ON {table} FOR EACH ROW "
                f"IF {condition} THEN SIGNAL SQLSTATE '45000'; END IF//"
            )
        else:
            self.rows(
                f"CREATE TRIGGER failing BEFORE UPDATE ON {table} WHEN {condition} "
                "BEGIN SELECT RAISE(ABORT, 'injected'); END"
            )
        try:
            yield
        finally:
            self.rows("DROP TRIGGER failing")


def store(market, text):
    """Rows of the edge's store."""
    with closing(
        sqlite3.connect(f"file:{market.node.data}/store.sqlite?mode=ro", uri=True, timeout=20)
    ) as database:
        return database.execute(text).fetchall()
