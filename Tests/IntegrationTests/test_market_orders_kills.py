"""Two copies serve shoppers, and one of them is killed again and again."""

import http.client
import itertools
import random
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from market import DAY_MS, PASSWORD, User
from market_shopping import (
    COUPON,
    DEPOSIT,
    REMINDERS,
    Tables,
    edge,
    fund,
    key,
    money,
    path,
    stock,
    store,
)
from node import downpour, eventually

KILLS = 40
FUNDS = 2 * DEPOSIT


class Shoppers:
    def __init__(self, steady, victim, seller, cars, seed):
        self.steady, self.victim, self.seller, self.cars, self.seed = (
            steady,
            victim,
            seller,
            cars,
            seed,
        )
        self.numbers, self.cut, self.stop = itertools.count(), [], threading.Event()
        self.serving, self.progress = threading.Event(), threading.Semaphore(0)

    def send(self, rng, user, method, route, body=None, headers=None):
        """Asks the victim. If that fails, the user retries at the other copy or walks away."""
        assert self.serving.wait(60)
        try:
            reply = user.at(self.victim).request(method, route, body, headers)
            self.progress.release()
        except (OSError, http.client.HTTPException):
            self.cut.append(route.rsplit("/", 1)[1] if method == "POST" else "other")
            if rng.random() < 0.5:
                return None
            reply = user.at(self.steady).request(method, route, body, headers)
        assert reply.status < 300 or reply.status in (402, 409), (route, reply.status, reply.body)
        return reply.json() if reply.status < 300 else None

    def run(self):
        while not self.stop.is_set():
            self.visit(next(self.numbers))

    def visit(self, number):
        rng = random.Random(self.seed + number)
        account = {"email": f"shopper{number}@example.com", "password": PASSWORD, "name": "Ann"}
        session = self.send(rng, self.steady.guest, "POST", "/v1/accounts", account)
        if not session or rng.random() < 0.15:
            return
        user = self.steady.verify(User(self.steady, session))
        (coupon,) = user.get("/v1/me/coupons")["items"]
        fund(self.steady, f"user:{user.id}", FUNDS)
        for _ in range(2):
            for car in rng.sample(self.cars, rng.randint(1, 2)):
                user.request("PUT", f"/v1/cart/{car['id']}", {"quantity": 1})
            body = {"coupon": rng.choice([coupon["id"], coupon["id"], None])}
            for order in (self.send(rng, user, "POST", "/v1/checkouts", body, key()) or {}).get(
                "orders", []
            ):
                if rng.random() < 0.85:
                    self.send(rng, user, "POST", path(order, "payment"))
                if ending := rng.choice(
                    [
                        (user, "completion"),
                        (user, "completion"),
                        (self.seller, "cancellation"),
                        None,
                    ]
                ):
                    self.send(rng, ending[0], "POST", path(order, ending[1]))


@pytest.mark.long
def test_killing_a_copy_loses_nothing_and_repeats_nothing(marketplace, request):
    seed = random.randrange(1 << 32)
    print("seed", seed)
    rng = random.Random(seed)
    steady, victim = marketplace.start(pay_seconds=3), marketplace.start(pay_seconds=3)
    tables, seller = Tables(request, steady), steady.user(seller=True)
    cars = [steady.publish(seller, units=units) for units in (1, 2, 5, 10, 20, 1000, 1000, 1000)]
    fund(steady, "platform:coupons", 10_000 * COUPON)
    shoppers = Shoppers(steady, victim, seller, cars, seed)

    def kill():
        shoppers.serving.clear()
        victim.kill()
        victim.start()
        while shoppers.progress.acquire(blocking=False):
            pass
        shoppers.serving.set()

    shoppers.serving.set()
    with ThreadPoolExecutor(8) as pool:
        running = [pool.submit(shoppers.run) for _ in range(8)]
        try:
            for _ in range(KILLS):
                for _ in range(rng.randint(5, 60)):
                    assert shoppers.progress.acquire(timeout=60)
                kill()
        finally:
            shoppers.stop.set()
        for one in running:
            one.result()
    open_orders = (
        "SELECT id, state FROM market_orders "
        "WHERE state NOT IN ('paid', 'completed', 'cancelled', 'expired')"
    )
    eventually(lambda: tables.rows(open_orders) == [], 120, "the end of the open orders")

    # Day 25. The victim alone works on the reminders while it is killed, and then both finish them.
    steady.stop()
    victim.set_clock(victim.now() + 25 * DAY_MS)
    kills, queued = KILLS, 0
    unused = tables.value("SELECT COUNT(*) FROM market_coupons WHERE state = 'available'")
    while queued < unused * 3 // 4 and kills < KILLS + 20:
        queued = eventually(
            lambda seen=queued: (
                (now := tables.value(f"SELECT COUNT(*) FROM {REMINDERS}")) > seen and now
            )
        )
        victim.kill()
        victim.start()
        kills += 1
    steady.start()
    tables.wait_for_jobs(120)

    accounts = [one for (one,) in tables.rows("SELECT id FROM market_accounts ORDER BY id")]
    coupons = tables.rows(
        "SELECT account_id, state, order_id FROM market_coupons ORDER BY account_id"
    )
    orders = tables.rows(
        "SELECT id, buyer_id, listing_id, state, discount FROM market_orders ORDER BY id"
    )
    live = [one for one in orders if one[3] in ("paid", "completed")]
    completed = [one for one in live if one[3] == "completed"]
    assert [account for account, _, _ in coupons] == accounts
    assert sorted(
        (buyer, "used", number) for number, buyer, _, _, discount in live if discount
    ) == [one for one in coupons if one[1] != "available"]
    assert tables.rows(f"SELECT account_id FROM {REMINDERS} ORDER BY account_id") == [
        (account,) for account, state, _ in coupons if state == "available"
    ]
    assert tables.rows(
        "SELECT order_id FROM market_shipments WHERE shipment_state <> 'cancelled' ORDER BY 1"
    ) == [(one[0],) for one in live]
    assert tables.value("SELECT COUNT(*) FROM market_cart WHERE order_id IS NOT NULL") == 0
    for car in cars:
        sold = sum(one[2] == car["id"] for one in live)
        assert stock(steady, car) == (car["units"] - sold, 0, sold) and sold <= car["units"]
    spent = Counter(one[1] for one in completed)
    held = Counter(one[1] for one in live if one[3] == "paid")
    for number, state, order in tables.rows("SELECT id, state, edge_order FROM market_orders"):
        waiting = DEPOSIT if state == "paid" else 0
        assert money(steady, f"escrow:order={order}") == (waiting, 0), number
    shipments = Counter(
        buyer
        for (buyer,) in tables.rows(
            "SELECT buyer_id FROM market_orders JOIN market_shipments ON order_id = id"
        )
    )
    funded = {
        wallet
        for (wallet,) in store(
            steady, "SELECT peer FROM v1_postings WHERE wallet = 'external:bank'"
        )
    }
    for account in accounts:
        funds = FUNDS if f"user:{account}" in funded else 0
        assert money(steady, f"user:{account}") == (
            funds - DEPOSIT * (spent[account] + held[account]),
            0,
        )
        notices = tables.rows(f"SELECT type FROM market_notices WHERE account_id = {account}")
        if account != seller.id:
            assert notices.count(("order.paid",)) == shipments[account]
            assert edge(steady, "USER.INFO", account)[7] == len(notices)
    discounts, fees = sum(one[4] for one in completed), len(completed) * DEPOSIT // 10
    assert money(steady, "platform:coupons") == (10_000 * COUPON - discounts, 0)
    assert money(steady, "platform:commission") == (fees, 0)
    assert money(steady, f"merchant:{seller.id}") == (
        len(completed) * DEPOSIT - fees + discounts,
        0,
    )
    audit = downpour("audit", "--admin", f"http://{steady.node.ready['admin']}")
    assert audit.returncode == 0, audit.stdout + audit.stderr
    assert (
        completed
        and discounts
        and {"accounts", "checkouts", "payment", "completion"} <= set(shoppers.cut)
    )
    print(
        f"{kills} kills cut {dict(Counter(shoppers.cut))}; "
        f"orders {dict(Counter(one[3] for one in orders))}; "
        f"coupons {dict(Counter(one[1] for one in coupons))}"
    )
