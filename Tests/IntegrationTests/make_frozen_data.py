"""Makes the archives in frozen_data/ that are named.

    DOWNPOUR_BINARY=PATH/TO/downpour python3 Tests/IntegrationTests/make_frozen_data.py NAME...

Release 0.9.0 (fc7abbe1) has made the archives of protocol 26, and with `--protocol` also
`refund-25` and `backup-25`. Release 0.8.0 (dfc04c38) has made the others: with `--protocol`, and,
except for `orders`, with its strict rules off. Never replace an archive that has been committed.
make_early_data.py makes those that need the executables of the first releases.

Each state is made twice. That of the prefix `snap` is in snapshots, and that of `tail` only in the
journals of nodes that were killed. `recorded.json` has what the release replied about them.
"""

import io
import itertools
import json
import shutil
import sqlite3
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any
from unittest.mock import patch

import backups
import cart_lives
import order_lives
import providers
from coordination import api, insist
from frozen import (
    BACKUPS,
    EARLY,
    FIXTURES,
    FOLDER,
    LONG_REFUND,
    ORDERS,
    RETIRED,
    SHOP,
    SINK,
    Fixture,
    Site,
)
from make_released_data import anonymous
from market import TOKEN_KEY, Market
from market_shopping import DEPOSIT, check_out, shopper, wait_for
from node import Node, downpour, eventually
from resp import Failure
from servers import wait_for_lag
from sinks import Receiver, breaker, fire
from wallets import attempt, await_balances, fund

Record = dict[str, Any]
DAY_SECONDS = 24 * 3600
HOUR_MS = 3_600_000
# It has passed when the archive is opened.
BRIEF_MS = 60_000
USERS = range(1, 13)
ALL = [*FIXTURES, SHOP, *ORDERS, RETIRED, LONG_REFUND, *BACKUPS, *EARLY]
# An arbiter remembers its nodes' addresses, and a starting node calls them. No test uses these.
FIRST_PORT = 19_000


def create(site: Site, record: Record, line: str) -> None:
    assert site.call(line) == "OK", line
    record["creations"].append(line)


def make_pools(site: Site, record: Record, prefix: str) -> None:
    """Hashed slices, and the definitions of this protocol."""
    protocol = site.fixture.protocol
    users = [*USERS, *(["用户"] if protocol >= 12 else [])]
    rains = {"hashed": "SLICES 4", "luck": "KIND luck MIN 2 LIMIT 2", "closed": "SLICES 2"}
    if protocol >= 16:
        site.call(f"WALLET.TRANSFER external:bank merchant:{prefix} 3000 {prefix}")
        eventually(lambda: site.call(f"WALLET.INFO merchant:{prefix}")["balance"] == 3000)
        rains["funded"] = f"SLICES 4 FROM merchant:{prefix}"
    if protocol >= 20:
        rains["prizes"] = "TIERS 2x500=cup EXCLUDE risk"
        site.call(f"GROUP.SET {prefix} WINS 1 SLICES 3")
        rains |= dict.fromkeys(("grouped", "sibling"), f"GROUP {prefix}")
    for kind, options in rains.items():
        rain = f"{prefix}-{kind}"
        create(site, record, f"RAIN.CREATE {rain} AMOUNT 3000 COUNT 30 {options}")
        if kind != "sibling":
            tags = ("TAGS", "-") if protocol >= 27 else ()
            record["wins"][rain] = [
                [user, *site.call("RAIN.GRAB", rain, user, "tap", *tags)[1:3]] for user in users
            ]
    site.call(f"RAIN.CLOSE {prefix}-closed")
    sku = f"{prefix}-sale"
    create(site, record, f"STOCK.CREATE {sku} UNITS 20 PRICE 500 HOLD {DAY_SECONDS} SLICES 4")
    orders = [site.call("STOCK.RESERVE", sku, user, 1, "tap")[1] for user in USERS]
    for order in orders[:4]:
        assert site.call("ORDER.PAY", order, f"p-{order}") == ["paid"]
    record["orders"][sku] = orders


def make_show(site: Site, record: Record, prefix: str) -> None:
    """A little of each other domain, for the readers of their old snapshots and records."""
    fan = f"{prefix}-fan"
    site.call(f"WALLET.TRANSFER external:bank user:{fan} 100 {fan}")
    eventually(lambda: site.call(f"WALLET.INFO user:{fan}")["balance"] == 100)
    for line in (
        f"ROOM.OPEN {prefix} HOST {prefix}-host TITLE 晚会",
        f"ROOM.ATTACH {prefix} RAIN {prefix}-hashed",
        f"ROOM.BAN {prefix} troll",
        f"USER.SEND {fan} notice {{}}",
        f"USER.FOLLOW {fan} {prefix}-host",
        f"GIFT.SET {prefix} PRICE 10",
        f"GIFT.SEND {prefix} {fan} {prefix} 3 gift",
        f"LOCK.ACQUIRE {prefix} owner {HOUR_MS}",
        f"TIMER.SET {prefix} AT +24h DATA {{}}",
    ):
        site.call(line)
    hold = site.call(f"WALLET.HOLD user:{fan} merchant:{fan} 70 hold TTL {DAY_SECONDS}")[1]
    eventually(lambda: site.call(f"GIFT.TOP {prefix}"))
    questions = [
        f"{verb} {prefix}" for verb in ("ROOM.INFO", "GIFT.TOP", "LOCK.INFO", "TIMER.INFO")
    ]
    questions.append(f"USER.INFO {fan}")
    if site.fixture.protocol >= 19:
        questions.append(f"WALLET.HOLDINFO {hold}")
    replies = {question: site.call(question) for question in questions}
    record.setdefault("shows", {})[prefix] = {"hold": hold, "replies": replies}


def make_draws(site: Site, record: Record, prefix: str) -> None:
    """Draws in their first round. At protocol 20 they are those of 0.3.0."""
    seeds = {"draw": "", "seeded": f"SEED {'5e' * 32}"}
    if site.fixture.protocol >= 26:
        del seeds["seeded"]
    for kind, seed in seeds.items():
        pool, draw = f"{prefix}-{kind}", f"DRAW {DAY_SECONDS} {seed}"
        site.call(f"RAIN.CREATE {pool} AMOUNT 500 COUNT 5 {draw}")
        site.call(f"STOCK.CREATE {pool} UNITS 5 PRICE 500 {draw}")
        for user in USERS:
            assert site.call("RAIN.GRAB", pool, user)[0] == "entered"
            assert site.call("STOCK.RESERVE", pool, user, 1, "tap")[0] == "entered"
        record["draws"].append(pool)


def make_regional_pools(site: Site, record: Record, prefix: str) -> None:
    """Pools that take requests with and without a region."""
    site.call(f"GROUP.SET {prefix}-near WINS 9 REGIONS here=1,east=1")
    for kind, options in (("shares", "REGIONS here=1,east=2"), ("near", f"GROUP {prefix}-near")):
        rain = f"{prefix}-{kind}"
        site.call(f"RAIN.CREATE {rain} AMOUNT 9000 COUNT 90 {options}")
        wins = record["regional"][rain] = []
        for user in USERS:
            region = ("", "REGION here", "REGION east")[user % 3]
            outcome, fen, packet, _ = site.call(f"RAIN.GRAB {rain} {user} {region}")
            assert outcome == "granted"
            wins.append([user, region, fen, packet])


def make_failed_refunds(
    site: Site, record: Record, prefix: str, wechat: providers.WeChatPay
) -> None:
    """Orders of ¥100 whose whole refund has `failed`, by what will become of their cases."""

    def cases() -> set[str]:
        return {case["id"] for case in site.call("PAYMENT.CASES")[1]}

    # Such a refund has had a case since protocol 21.
    has_cases = site.fixture.protocol >= 21
    for fate in ("booked", "retried", "dismissed", "was-dismissed") if has_cases else ("retried",):
        buyer = f"{prefix}-{fate}"
        site.call(f"STOCK.CREATE {buyer} UNITS 1 PRICE 10000 SLICES 1")
        order = site.call(f"STOCK.RESERVE {buyer} {buyer} 1 r")[1]
        site.call(f"ORDER.PRICE {order} TO merchant:{buyer}")
        paid = wechat.pay(site.call(f"PAYMENT.CREATE wx {buyer} 10000 ORDER {order}")["id"])
        assert site.call(f"PAYMENT.CHECK {paid.id}")["state"] == "paid"
        wechat.close_payer(paid)
        known = cases()
        site.call(f"REFUND.CREATE {order} r")
        [case] = eventually(lambda known=known: cases() - known) if has_cases else [None]
        refund = site.call(f"REFUND.CREATE {order} r")
        assert refund["state"] == "failed"
        if fate == "was-dismissed":
            site.call(f"PAYMENT.DECIDE {case} dismiss why")
        record["refunds"].append(
            {"fate": fate, "buyer": buyer, "order": order, "case": case, "refund": refund["id"]}
            | {"payment": paid.id, "transaction": paid.transaction}
        )


def make_deliveries(site: Site, receivers: list[Receiver]) -> list[Record]:
    """For each store, the events of the group `g` and of the sink in each of their states."""
    statuses = [{} for _ in receivers]
    for receiver, given in zip(receivers, statuses, strict=True):
        receiver.reply = lambda event, given=given: given.setdefault(
            event["subject"], {1: 422, 3: 500}.get(len(given), 204)
        )
    # Before protocol 21, a group has no options, and so no dead letters.
    has_options = site.fixture.protocol >= 21
    wait_for_lag(site.nodes)
    for nodes in site.stores:
        if has_options:
            insist(nodes, "EVENTS.SET g TYPES timer.fired ATTEMPTS 2")
        else:
            assert insist(nodes, "EVENTS.READ g START next") == []
    count = 20 * len(site.stores)
    fire(site.nodes[0], *(f"early-{number}" for number in range(count)))
    eventually(lambda: sum(map(len, statuses)) == count)
    stores = []
    for nodes, given, receiver in zip(site.stores, statuses, receivers, strict=True):
        eventually(
            lambda nodes=nodes: any(
                (found := breaker(node, SINK))["deadLetters"] == 1 and found["retrying"] == 1
                for node in nodes
            )
        )
        stores.append({"sink": dict(given), "group": make_group(nodes[0], has_options)})
        stores[-1]["webhookIds"] = {
            one.event["subject"]: one.headers["webhook-id"] for one in receiver.requests
        }
    # The sink saves its position a moment later.
    time.sleep(2)
    for receiver in receivers:
        receiver.reply = lambda _: 503
    fire(site.nodes[0], *(f"late-{number}" for number in range(count)))
    return stores


def make_group(node: Node, has_dead_letter: bool) -> Record:
    def take(count: int, lease_ms: int) -> dict[str, Record]:
        line = f"EVENTS.READ g COUNT {count} WAIT 9000 LEASE {lease_ms}"
        return {key: json.loads(text) for key, text in eventually(lambda: insist([node], line))}

    taken, dead = {}, None
    if has_dead_letter:
        [dead] = take(1, HOUR_MS)
        insist([node], f"EVENTS.NACK g {dead} DELAY 0")
        while dead not in taken:
            taken |= take(1, HOUR_MS)
        insist([node], f"EVENTS.NACK g {dead} REASON unreadable")
    while len(taken) < 6:
        taken |= take(1, HOUR_MS)
    [source] = {event["source"] for event in taken.values()}
    states = {"dead": dead, "source": source}
    others = [key for key in taken if key != dead]
    states |= dict(zip(("leased", "lapsed", "delayed", "due"), others, strict=False))
    states["done"] = others[4:]
    for line in (
        f"EVENTS.EXTEND g {states['lapsed']} LEASE {BRIEF_MS}",
        f"EVENTS.NACK g {states['delayed']} DELAY {HOUR_MS}",
        f"EVENTS.NACK g {states['due']} DELAY {BRIEF_MS}",
        f"EVENTS.ACK g {' '.join(states['done'])}",
    ):
        assert insist([node], line) >= 1, line
    return states


def make_queues(site: Site, record: Record) -> list[Record]:
    """For each store, the group `both`, with events in each state in both of its queues."""

    def take(nodes: list[Node], group: str) -> dict[str, Record]:
        events, line = {}, f"EVENTS.READ {group} COUNT 1000 WAIT 1000 LEASE {HOUR_MS}"
        while page := insist(nodes, line):
            events |= {key: json.loads(text) for key, text in page}
        return events

    def play(users: range) -> None:
        for user in users:
            wins.append([user, *site.call("RAIN.GRAB", "tail-queued", user, "tap")[1:3]])
            orders.append(site.call("STOCK.RESERVE", "tail-queued", user, 1, "tap")[1])
        wait_for_lag(site.nodes)

    # Nodes with a store each reject `AFTER commit`.
    after = "commit" if len(site.stores) == 1 else "store"
    options = f"TYPES rain.claimed,order.reserved ATTEMPTS 2 START next AFTER {after}"
    wait_for_lag(site.nodes)
    for nodes, group in itertools.product(site.stores, ("both", "witness")):
        insist(nodes, f"EVENTS.SET {group} {options}")
    create(site, record, "RAIN.CREATE tail-queued AMOUNT 9000 COUNT 200 SLICES 8")
    create(site, record, f"STOCK.CREATE tail-queued UNITS 200 PRICE 5 HOLD {DAY_SECONDS} SLICES 8")
    wins, orders = record["wins"]["tail-queued"], record["orders"]["tail-queued"] = [], []
    count = 16 * len(site.stores)
    play(range(1, count + 1))
    stores = []
    for nodes in site.stores:
        taken, states = take(nodes, "both"), {}
        for kind in "rain.claimed", "order.reserved":
            keys = [key for key, event in taken.items() if event["type"] == kind]
            assert len(keys) > 5, (kind, keys)
            for state in "dead", "leased", "lapsed", "delayed", "due":
                states.setdefault(state, []).append(keys.pop(0))
            states.setdefault("done", []).extend(keys)
        ids = {state: ",".join(keys) for state, keys in states.items()}
        assert insist(nodes, f"EVENTS.NACK both {ids['dead']} DELAY 0") == 2
        assert take(nodes, "both").keys() == {*states["dead"]}
        for line in (
            f"EVENTS.NACK both {ids['dead']} REASON unreadable",
            f"EVENTS.EXTEND both {ids['lapsed']} LEASE {BRIEF_MS}",
            f"EVENTS.NACK both {ids['delayed']} DELAY {HOUR_MS}",
            f"EVENTS.NACK both {ids['due']} DELAY {BRIEF_MS}",
            f"EVENTS.ACK both {ids['done']}",
        ):
            assert insist(nodes, line) >= 2, line
        stores.append(states)
    for order in orders[:4]:
        assert site.call("ORDER.PAY", order, f"p-{order}") == ["paid"]
    play(range(count + 1, count + count // 2 + 1))
    for nodes, states in zip(site.stores, stores, strict=True):
        events = take(nodes, "witness")
        insist(nodes, "EVENTS.DROP witness")
        unread = [key for key in events if all(key not in keys for keys in states.values())]
        assert len({events[key]["type"] for key in unread}) == 2
        states |= {"unread": unread, "events": events}
    assert sum(len(states["events"]) for states in stores) == 2 * len(wins)
    return stores


def make_states(site: Site) -> Record:
    fixture = site.fixture
    record = {"creations": [], "wins": {}, "orders": {}, "draws": [], "regional": {}, "refunds": []}
    with ExitStack() as stack:
        wechat = stack.enter_context(providers.WeChatPay())
        receivers = [stack.enter_context(Receiver()) for _ in site.stores]
        site.connect(wechat, receivers)
        site.set({"DOWNPOUR_EVENT_BACKOFF": "20s:30s"})
        for prefix in ("snap", "tail"):
            site.start()
            site.await_protocol(fixture.protocol)
            make_pools(site, record, prefix)
            if fixture.shape == "cluster" and fixture.protocol >= 16:
                make_show(site, record, prefix)
            if fixture.protocol >= 20:
                make_draws(site, record, prefix)
            if fixture.name in ("node-20", "node-24", "cluster-21", "cluster-25"):
                make_failed_refunds(site, record, prefix, wechat)
            if fixture.shape == "regions":
                make_regional_pools(site, record, prefix)
            if fixture.protocol >= 26:
                # The snapshots' carts must not expire before the nodes are killed.
                lives = [one for one in cart_lives.LIVES if (prefix, one) != ("snap", "expiring")]
                record.setdefault("carts", []).extend(cart_lives.begin(site, prefix, lives))
            if prefix == "snap":
                site.stop()
        if fixture.protocol >= 26:
            record["queues"] = make_queues(site, record)
        # Timers, which make the events, came with protocol 14.
        record["deliveries"] = make_deliveries(site, receivers) if fixture.protocol >= 14 else []
        wait_for_lag(site.nodes)
        with ExitStack() as locks:
            # The write lock keeps the last wins out of the store. An arbiter could not bear it.
            for node in site.nodes if fixture.shape in ("node", "own-files") else []:
                store = sqlite3.connect(node.data / "store.sqlite", 30, isolation_level=None)
                locks.enter_context(closing(store)).execute("BEGIN IMMEDIATE")
            for rain in ("snap-hashed", "tail-hashed", "snap-funded", "tail-funded"):
                if rain in record["wins"]:
                    record["wins"][rain].append([99, *site.call("RAIN.GRAB", rain, 99, "tap")[1:3]])
            site.kill()
    return record


def make_shop(site: Site) -> Record:
    """Orders that 0.2.0 has paid with a hold, or has begun to.

    0.8.0 begins no such payment. So the row is changed as 0.2.0 did when a buyer asked to pay, and
    0.8.0 takes the steps that follow, which are those of 0.2.0.
    """

    def begin_paying(order: int) -> None:
        market.sql(
            "UPDATE market_orders SET state = 'paying', may_have_hold = 1 WHERE id = ?", order
        )
        market.sql(
            "INSERT INTO market_jobs (kind, job_key, due_ms, attempts) VALUES ('order', ?, ?, 0)",
            str(order),
            market.now(),
        )

    site.set({"DOWNPOUR_TOKEN_KEY": TOKEN_KEY})
    site.start()
    market = Market(site.directory, site.nodes[0])
    try:
        seller = market.start().user(seller=True)
        buyer = shopper(market, *(market.publish(seller) for _ in range(3)), fen=3 * DEPOSIT)
        completed, cancelled, paying = (order["id"] for order in check_out(buyer))
        for order in completed, cancelled:
            begin_paying(order)
            wait_for(buyer, {"id": order}, "paid")
        assert site.call(f"WALLET.INFO user:{buyer.id}")["held"] == 2 * DEPOSIT
        assert market.stop() == 0
    finally:
        market.kill()
    begin_paying(paying)
    site.kill()
    orders = {"completed": completed, "cancelled": cancelled, "paying": paying}
    return {"buyer": buyer.email, "seller": seller.email, "orders": orders}


def make_orders(site: Site) -> Record:
    """The first half of each life of an order. What can leave memory of `cold` has left it."""
    brief = {"DOWNPOUR_ARCHIVE_ORDERS_AFTER": "500ms", "DOWNPOUR_WALLET_RETENTION": "1s"}
    purchases = []
    # The provider of a test numbers its new transactions from 1.
    with patch("providers._numbers", itertools.count(10**9)), order_lives.Provider() as wechat:
        site.set(providers.settings(wechat) | brief)
        for prefix in ("cold", "snap", "tail"):
            site.start()
            site.await_protocol(site.fixture.protocol)
            purchases += order_lives.begin(prefix, site.nodes, wechat)
            if prefix == "cold":
                archive(site, purchases)
                for node, name in itertools.product(site.nodes, brief):
                    del node.env[name]
            wait_for_lag(site.nodes)
            if prefix != "tail":
                site.stop()
        questions = [
            f"ORDER.{verb} {order}"
            for one in purchases
            for order in one.orders
            for verb in ("INFO", "DETAILS")
        ]
        replies = {question: site.call(question) for question in questions}
        site.kill()
        stored = order_lives.stored(purchases)
        return {"purchases": stored, "provider": wechat.books(), "replies": replies}


def archive(site: Site, purchases: list[order_lives.Purchase]) -> None:
    paid = [one for one in purchases if site.call(f"ORDER.INFO {one.order}")["state"] != "reserved"]
    for one in paid:
        site.call(f"STOCK.CLOSE {one.name}")
    eventually(
        lambda: sum(api(node, "GET", "/v1/status")["archivedOrders"] for node in site.nodes)
        >= sum(len(one.orders) for one in paid)
    )
    # The cashier's records follow at their shards' next sweep.
    time.sleep(15)


def make_retired(site: Site) -> Record:
    """What has left memory: the request ids of transfers, holds and gifts, and archived carts."""

    def used(line: str) -> str | None:
        reply = attempt(site.nodes[0], line)
        return reply.text if isinstance(reply, Failure) and reply.code == "USED" else None

    def retire(*lines: str) -> None:
        for line in lines:
            assert site.call(line)[0] in ("transferred", "held", "sent"), line
        record["used"] |= {line: eventually(lambda line=line: used(line)) for line in lines}

    record = {"used": {}, "balances": {}, "carts": []}
    site.set({"DOWNPOUR_WALLET_RETENTION": "1s"})
    site.set(dict.fromkeys(["DOWNPOUR_ARCHIVE_AFTER", "DOWNPOUR_ARCHIVE_ORDERS_AFTER"], "1s"))
    for prefix in "snap", "tail":
        site.start()
        site.await_protocol(site.fixture.protocol)
        ended = [life for life, (before, *_) in cart_lives.LIVES.items() if before]
        carts = cart_lives.begin(site, prefix, ended)
        for sku in cart_lives.skus(carts):
            site.call("STOCK.CLOSE", sku)
        fan, shop, host = f"user:{prefix}", f"merchant:{prefix}", f"{prefix}-host"
        site.call(f"GIFT.SET {prefix} PRICE 100")
        site.call(f"ROOM.OPEN {prefix} HOST {host}")
        retire(f"WALLET.TRANSFER external:bank {fan} 1000 in-{prefix}")
        # Until a shard has retired an id, it forgets those of gifts.
        retire(f"WALLET.TRANSFER {fan} {shop} 1 transfer")
        holds = [f"WALLET.HOLD {fan} {shop} 70 {fate} TTL 600" for fate in ("captured", "voided")]
        for line, verb in zip(holds, ("CAPTURE", "VOID"), strict=True):
            site.call(f"WALLET.{verb}", site.call(line)[1])
        gift = f"GIFT.SEND {prefix} {prefix} {prefix} 1 g"
        retire(f"WALLET.HOLD {fan} {shop} 70 expired TTL 1", gift)
        record["used"] |= {line: eventually(lambda line=line: used(line)) for line in holds}
        record["balances"] |= {fan: 829, shop: 71, f"user:{host}": 50}
        await_balances(site.nodes[0], record["balances"])
        for sku in cart_lives.skus(carts):
            eventually(
                lambda sku=sku: (info := site.call("STOCK.INFO", sku))["archived"] == info["slices"]
            )
        record["carts"] += carts
        wait_for_lag(site.nodes)
        site.kill() if prefix == "tail" else site.stop()
    return record


def make_long_refund(site: Site) -> Record:
    """An order without books of its own, refunded with a request id that is too long to keep."""
    request = "L" * 70
    site.start()
    fund(site.nodes[0], 1000, "user:ann")
    site.call("STOCK.CREATE tea UNITS 1 PRICE 1000")
    order = site.call("STOCK.RESERVE tea ann 1 r")[1]
    site.call(f"ORDER.PAY {order} p WALLET merchant:tea")
    await_balances(site.nodes[0], {"merchant:tea": 1000})
    assert site.call(f"REFUND.CREATE {order} {request} 400")["state"] == "succeeded"
    assert not order_lives.has_own_books(order)
    site.stop()
    return {"order": order, "request": request}


def make_backup(site: Site) -> Record:
    """The archive has only the folder `backup`."""
    site.start()
    [node] = site.nodes
    backups.prepare(node)
    wait_for_lag([node])
    backups.back_up(node, site.directory / "backup")
    site.kill()
    shutil.rmtree(node.data)
    return {}


def make(fixture: Fixture, maker: Callable[[Site], Record]) -> None:
    def make_node(*options: object, name: str = "node", **rest: Any) -> Node:
        # The first releases lack the option.
        held = [] if fixture in EARLY else ["--protocol", fixture.protocol]
        return Node(directory / name, *options, *held, **rest)

    with tempfile.TemporaryDirectory(prefix="dp-", dir="/var/tmp") as folder:
        directory = Path(folder)
        first_port = FIRST_PORT + 16 * ALL.index(fixture)
        with patch("cluster.claim_ports", return_value=(first_port, None)):
            site = Site(fixture, directory, make_node)
        if downpour("--version").stdout.strip() == "0.8.0":
            site.set({"DOWNPOUR_STRICT": "0.8" if fixture in ORDERS else "false"})
        try:
            record = maker(site)
        except BaseException:
            print(*(node.log_tail() for node in site.nodes), sep="\n", file=sys.stderr)
            raise
        finally:
            for node in site.nodes:
                node.kill()
        text = json.dumps(record | {"madeMs": int(time.time() * 1000)}).encode()
        FOLDER.mkdir(exist_ok=True)
        for path in directory.rglob("*.sqlite"):
            # The write-ahead log would be most of the archive.
            with closing(sqlite3.connect(path)) as store:
                store.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        with tarfile.open(fixture.archive, "w:xz") as archive:
            for path in [
                *directory.glob("*/data"),
                *directory.glob("*.sqlite*"),
                *directory.glob("backup"),
                *directory.glob("dump.sql"),
            ]:
                archive.add(path, path.relative_to(directory), filter=anonymous)
            member = tarfile.TarInfo("recorded.json")
            member.size = len(text)
            archive.addfile(member, io.BytesIO(text))
    print(f"{fixture.archive.name}: {fixture.archive.stat().st_size} bytes", flush=True)


if __name__ == "__main__":
    makers = {
        "shop": make_shop,
        "orders": make_orders,
        "retired": make_retired,
        "refund": make_long_refund,
        "backup": make_backup,
    }
    for one in ALL:
        if one.name in sys.argv[1:] and one not in EARLY:
            make(one, makers.get(one.shape, make_states))
