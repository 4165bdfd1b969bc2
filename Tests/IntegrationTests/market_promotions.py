"""Mondays, the timer of the weekly offers, and ads, for the market's tests."""

import sqlite3
from contextlib import closing
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

from node import eventually

TIMER = "market:offers"
AD = {
    "title": "Winter tyres",
    "url": "https://example.com/tyres",
    "clickPrice": 30,
    "budget": 3_000,
}


def monday(weeks, zone="Asia/Shanghai"):
    """10:00 on the Monday that is this many weeks after the latest one, in Unix milliseconds."""
    today = datetime.now(ZoneInfo(zone)).replace(hour=10, minute=0, second=0, microsecond=0)
    return int((today + timedelta(days=7 * weeks - today.weekday())).timestamp()) * 1000


def sql(marketplace, text):
    """Runs a statement on the market's database, and returns its rows of integers or texts."""
    url = marketplace.settings.get("database_url")
    if url is None:
        return marketplace.copies[0].sql(text)
    server = marketplace.request.getfixturevalue("market_mariadb").server
    rows = server.sql(text, url.rsplit("/", 1)[1])
    return [tuple(int(cell) if cell.isdigit() else cell for cell in row) for row in rows]


def store_rows(node, text):
    with closing(
        sqlite3.connect(f"file:{node.data / 'store.sqlite'}?mode=ro", uri=True, timeout=20)
    ) as store:
        return store.execute(text).fetchall()


def weekly_timer(node):
    """Waits until the market has set its timer, and returns TIMER.INFO."""
    with node.resp() as edge:
        eventually(lambda: edge.mapping("TIMER.INFO", TIMER)["cron"], what="the market's timer")
        return edge.mapping("TIMER.INFO", TIMER)


def firings(node):
    """The ids of the timer's events."""
    query = f"SELECT id FROM outbox WHERE type = 'timer.fired' AND subject = '{TIMER}'"
    return {str(event) for (event,) in store_rows(node, query)}


def fire(node, at="now"):
    """Fires the timer, and waits for the event. A copy that starts may replace the timer first."""
    before = firings(node)
    with node.resp() as edge:
        edge.call("TIMER.SET", TIMER, "AT", str(at))

        def fired():
            if edge.mapping("TIMER.INFO", TIMER)["cron"] and firings(node) == before:
                edge.call("TIMER.SET", TIMER, "AT", str(at))
            return firings(node) > before

        eventually(fired, what="the timer's event")


def await_swap_jobs(marketplace):
    """Waits until each firing has become a job, and each job has ended."""
    fired = firings(marketplace.node)

    def handled():
        return {key.split("@")[0] for (key,) in sql(marketplace, "SELECT event FROM market_events")}

    eventually(lambda: fired <= handled(), 60, "the events")
    jobs = "SELECT id FROM market_jobs WHERE kind = 'offers'"
    eventually(lambda: not sql(marketplace, jobs), 60, "the jobs' end")


def agreed_offer(market, seller, listing, price):
    """Queues an offer, to which the seller agrees."""
    offer = market.operator.post("/v1/offers", {"listing": listing["id"], "price": price})
    return seller.put(f"/v1/offers/{offer['id']}/consent")


def prices(reply):
    return {item["listing"]["id"]: item["price"] for item in reply["items"]}


def await_ad(operator, ad, **expected):
    def report():
        found = operator.get(f"/v1/ads/{ad['id']}")
        assert {name: found.get(name) for name in expected} == expected
        return found

    return eventually(report, what="the ad's totals")


def funded_ad(operator, slot, **fields):
    ad = operator.post("/v1/ads", {**AD, "slot": slot, **fields})
    return await_ad(operator, ad, remaining=ad["budget"])


def click(user, shown):
    return user.post(f"/v1/ads/{shown['id']}/clicks", {"clickToken": shown["clickToken"]})[
        "outcome"
    ]
