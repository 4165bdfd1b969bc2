"""Two copies swap offers and charge for clicks, while one of them is killed again and again."""

import http.client
import random
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest

from market import DAY_MS
from market_promotions import AD, await_ad, await_swap_jobs, fire, monday, prices, sql, store_rows
from node import eventually

WEEKS = 40
LOST = (OSError, http.client.HTTPException)


def persistently(user, copies, rng, method, path, body=None, headers=None):
    """Tries random copies until one replies. Returns the reply, and whether one was lost."""
    lost = False
    while True:
        try:
            return user.at(rng.choice(copies)).request(method, path, body, headers), lost
        except ConnectionRefusedError:
            pass
        except LOST:
            lost = True


def click_until(done, copies, rng):
    """Counts (ad, outcome). After a lost reply, `repeat` is a charge, and expiry may hide one."""
    guest, counts = copies[0].guest, Counter()
    while not done.is_set():
        reply, _ = persistently(guest, copies, rng, "GET", "/v1/ads/slots/home")
        if reply.status == 204:
            done.wait(0.02)
            continue
        assert reply.status == 200, reply.body
        ad = reply.json()
        reply, lost = persistently(
            guest,
            copies,
            rng,
            "POST",
            f"/v1/ads/{ad['id']}/clicks",
            {"clickToken": ad["clickToken"]},
        )
        if reply.status == 400 and b"expired" in reply.body:
            outcome = "unknown" if lost else "expired"
        else:
            assert reply.status == 200, reply.body
            outcome = reply.json()["outcome"]
            assert outcome != "repeat" or lost
        counts[ad["id"], outcome] += 1
        counts[None, "lost replies"] += lost
    return counts


def kill_until(done, victim, rng):
    kills = 0
    while not done.wait(rng.uniform(0.02, 0.8)):
        victim.kill()
        kills += 1
        victim.start()
    return kills


@pytest.mark.long
def test_each_week_is_swapped_once_and_each_budget_is_funded_once_and_never_overspent(marketplace):
    seed = random.randrange(2**32)
    print("seed", seed)
    rng = random.Random(seed)
    copies = steady, victim = [marketplace.start(ad_click_rate=1_000_000) for _ in range(2)]
    operator, seller = steady.operator, steady.user(seller=True)
    steady.set_clock(monday(1))
    ads, fundings, expected_swaps, done = {}, [], [], threading.Event()

    def one_week(week):
        cars = [steady.publish(seller)["id"] for _ in range(rng.randint(1, 5))]
        offers = {car: rng.randrange(100, 10_000) for car in cars}
        for car, price in offers.items():
            reply, _ = persistently(
                operator, copies, rng, "POST", "/v1/offers", {"listing": car, "price": price}
            )
            assert reply.status == 201, reply.body
            consent = f"/v1/offers/{reply.json()['id']}/consent"
            reply, _ = persistently(seller, copies, rng, "PUT", consent)
            assert reply.status == 200, reply.body
        steady.set_clock(monday(week) + rng.choice([0, 0, 3 * DAY_MS]))
        fire(steady.node)
        eventually(
            lambda: steady.guest.get("/v1/offers").get("startsAt") == monday(week), 60, "the swap"
        )
        ad = operator.post(
            "/v1/ads",
            {**AD, "slot": "home", "weight": rng.randint(1, 5), "budget": rng.randrange(30, 3_000)},
        )
        ads[ad["id"]] = ad
        target, amount = ads[rng.choice(list(ads))], rng.randrange(1, 3_000)
        fundings.extend([(ad["wallet"], ad["budget"]), (target["wallet"], amount)])
        target["budget"] += amount
        reply, _ = persistently(
            operator,
            copies,
            rng,
            "POST",
            f"/v1/ads/{target['id']}/top-ups",
            {"amount": amount},
            {"Idempotency-Key": str(week)},
        )
        assert reply.status == 200, reply.body
        fire(steady.node)
        await_swap_jobs(marketplace)
        assert prices(steady.guest.get("/v1/offers")) == offers
        day = datetime.fromtimestamp(monday(week) / 1000, ZoneInfo("Asia/Shanghai"))
        expected_swaps.append((int(day.strftime("%Y%m%d")), len(offers)))

    with ThreadPoolExecutor(5) as pool:
        killer = pool.submit(kill_until, done, victim, random.Random(rng.random()))
        clickers = [
            pool.submit(click_until, done, copies, random.Random(rng.random())) for _ in range(4)
        ]
        try:
            for week in range(2, 2 + WEEKS):
                one_week(week)
            eventually(
                lambda: (
                    not sql(marketplace, "SELECT id FROM market_jobs WHERE kind = 'ad-funding'")
                ),
                60,
            )
            eventually(
                lambda: all(
                    one["remaining"] < AD["clickPrice"]
                    for one in operator.get("/v1/ads", limit=100)["items"]
                ),
                240,
                "the budgets' end",
            )
        finally:
            done.set()
    kills, counts = killer.result(), sum((one.result() for one in clickers), Counter())

    recorded = operator.get("/v1/offers/swaps", limit=100)["items"]
    assert [(one["week"], one["offers"]) for one in reversed(recorded)] == expected_swaps
    for ad in ads.values():
        clicks, rest = divmod(ad["budget"], AD["clickPrice"])
        await_ad(
            operator,
            ad,
            budget=ad["budget"],
            clicks=clicks,
            spent=ad["budget"] - rest,
            remaining=rest,
        )
        seen = counts[ad["id"], "charged"] + counts[ad["id"], "repeat"]
        assert seen <= clicks <= seen + counts[ad["id"], "unknown"]
    credits = "SELECT wallet, fen FROM v1_postings WHERE peer = 'external:ad-budgets'"
    eventually(
        lambda: sorted(store_rows(steady.node, credits)) == sorted(fundings),
        what="one credit for each funding",
    )
    totals = Counter()
    for (_, outcome), count in counts.items():
        totals[outcome] += count
    print(f"{kills} kills, {WEEKS} weeks, {len(fundings)} fundings; clicks: {dict(totals)}")
    assert kills >= 10
