"""A team's own orders and stock: CHARGED, NOTE, `ended`, pending withdrawals and closing sales."""

import collections
import contextlib
import json
import signal
import sqlite3
import time

import pytest

import rooms
import tokens
from cluster import Cluster, free_ports
from coordination import admin, api, cli, store_rows
from node import downpour, eventually
from rooms import command, wait_for
from servers import MariaDB
from viewer import refusal
from wallets import rejection

SMALL_SEGMENTS = {"DOWNPOUR_SEGMENT_BYTES": "262144"}
ARCHIVE = {"DOWNPOUR_ARCHIVE_AFTER": "100ms", "DOWNPOUR_ARCHIVE_ORDERS_AFTER": "100ms",
           "DOWNPOUR_CHECKPOINT_INTERVAL": "1s", **SMALL_SEGMENTS}
NOTE = '北京 "朝阳"\\\n\'; -- 🧧'


def reserve(node, user, *options, units=1):
    return command(node, "STOCK.RESERVE", "s", user, units, "r", *options)


def phone(node, user, body):
    headers = tokens.bearer(rooms.token(user)) | {"Idempotency-Key": "r"}
    return node.request("POST", "/v1/stock/s/reserve", headers, body)


def events(node, kind, *keys):
    rows = store_rows(node, "SELECT data FROM outbox WHERE type = ? ORDER BY time, entry_id", kind)
    return [[json.loads(data).get(key) for key in keys] for data, in rows]


def run(node, *words):
    result = downpour(*words, "--admin", f"127.0.0.1:{node.port('admin')}", env=node.env,
                      timeout=200)
    assert result.returncode == 0, result.stdout + result.stderr


def test_events_views_and_refunds_follow_what_was_charged(start_node):
    node = start_node(env=SMALL_SEGMENTS)
    command(node, "STOCK.CREATE s UNITS 9 PRICE 990")
    paid, cancelled, priced = (reserve(node, user)[1] for user in (1, 2, 3))
    assert rejection(node, f"ORDER.PAY {paid} p 990 CHARGED 1590 WALLET merchant:m") == "BADARG"
    assert command(node, f"ORDER.PAY {paid} p 990 CHARGED 1590") == ["paid"]
    assert admin(node, "POST", f"/v1/orders/{cancelled}/cancel", {"unpaid": "?"}).status == 400
    api(node, "POST", f"/v1/orders/{cancelled}/cancel", {"unpaid": "no"})
    assert cli(node, f"order pay {cancelled} q --charged ¥14.90") == {"outcome": "refund"}
    command(node, f"ORDER.PRICE {priced} TO merchant:m SHIPPING 700")
    assert command(node, f"ORDER.PAY {priced} o CHARGED 1690") == ["paid"]

    assert command(node, "ORDER.INFO", cancelled)["due"] == [{"payment": "q", "fen": 1490}]
    assert command(node, f"ORDER.REFUND {cancelled} r 1490 PAYMENT q") == ["refunded"]
    for order, fen in ((paid, 1590), (priced, 1690)):
        details = command(node, "ORDER.DETAILS", order)
        assert [details[key] for key in ("way", "fen", "refundable")] == ["outside", fen, fen]
        assert rejection(node, f"REFUND.CREATE {order} more {fen + 1}") == "BADARG"
        assert command(node, f"REFUND.CREATE {order} all {fen}")["state"] == "recorded"
        assert command(node, "ORDER.INFO", order)["state"] == "refunded"
    orders = "SELECT amount, paid_fen, refunded_fen FROM v1_orders ORDER BY user"
    wait_for(lambda: store_rows(node, orders), [(990, 1590, 1590), (990, 0, 0), (990, 1690, 1690)],
             "the orders")
    assert events(node, "order.paid", "fen") == [[1590], [1690]]
    assert events(node, "refund.due", "fen", "owedFen") == [[1490, 1490]]
    run(node, "audit")


def test_a_note_comes_from_each_entrance_and_an_ended_retry_says_so(start_node, join):
    node = start_node(env=rooms.UNLIMITED)
    command(node, "STOCK.CREATE s UNITS 9 SLICES 4")
    viewer = join(node, "cai")
    for bad in ("址" * 86, 7, {"a": 1}):
        assert phone(node, "2", {"qty": 1, "note": bad}).status == 400
        assert refusal(viewer.rpc, "stock.reserve", sku="s", qty=1, key="r", note=bad) == 400
    for bad in ("x" * 257, b"\xff"):
        assert rejection(node, "STOCK.RESERVE", "s", "ann", 1, "r", "NOTE", bad) == "BADARG"
    _, first, expires = reserve(node, "ann", "NOTE", NOTE)
    assert reserve(node, "ann", "NOTE", "other") == ["repeat", first, expires]
    second = phone(node, "2", {"qty": 1, "note": "x" * 256}).json()["order"]
    third = viewer.rpc("stock.reserve", sku="s", qty=1, key="r", note=NOTE)["order"]
    assert phone(node, "dan", {"qty": 1, "note": None}).json()["outcome"] == "reserved"
    notes = {"ann": NOTE, "2": "x" * 256, "cai": NOTE, "dan": None}
    wait_for(lambda: dict(events(node, "order.reserved", "user", "note")), notes, "the events")
    rows = store_rows(node, "SELECT coalesce(user_text, user || ''), note FROM v1_orders")
    listed = api(node, "GET", "/v1/stock/s/orders")["orders"]
    assert dict(rows) == {order["user"]: order.get("note") for order in listed} == notes

    for order in (first, second, third):
        command(node, "ORDER.CANCEL", order)
    assert reserve(node, "ann") == ["ended", first, expires]
    replies = [phone(node, "2", {"qty": 1}).json(),
               viewer.rpc("stock.reserve", sku="s", qty=1, key="r")]
    assert [(reply["outcome"], reply["order"]) for reply in replies] == [
        ("ended", second), ("ended", third)]


def test_an_archived_order_keeps_its_charge_and_loses_its_note_with_its_user(start_node):
    node = start_node("--shards", "4", env=ARCHIVE)
    command(node, "STOCK.CREATE s UNITS 9 PRICE 990 SLICES 2")
    paid, ended = (reserve(node, user, "NOTE", f"{NOTE} {user}")[1] for user in ("ann", "bob"))
    command(node, f"ORDER.PAY {paid} p CHARGED 1590")
    command(node, "ORDER.CANCEL", ended)
    command(node, "STOCK.CLOSE s")
    wait_for(lambda: command(node, "STOCK.INFO s")["archived"], 2, "the archive")
    assert [reserve(node, user)[0] for user in ("ann", "bob")] == ["repeat", "ended"]
    assert command(node, "ORDER.INFO", paid)["charged"] == 1590
    assert rejection(node, f"ORDER.PAY {paid} p CHARGED 1") == "MISMATCH"
    assert command(node, f"ORDER.PAY {ended} q CHARGED 2000") == ["refund"]
    assert command(node, f"ORDER.REFUND {ended} r 2000 PAYMENT q") == ["refunded"]
    for charge in ("CHARGED 2000", ""):
        assert command(node, f"ORDER.PAY {ended} q {charge}") == ["refunded"]
    assert rejection(node, f"ORDER.PAY {ended} q CHARGED 2001") == "MISMATCH"
    assert command(node, f"ORDER.REFUND {paid} r 1590") == ["refunded"]

    assert cli(node, "user export ann")["orders"][0]["note"] == f"{NOTE} ann"
    run(node, "user", "erase", "ann")
    kept = {paid: None, ended: f"{NOTE} bob"}
    assert dict(store_rows(node, "SELECT order_id, note FROM v1_orders")) == kept
    assert dict(events(node, "order.reserved", "order", "note")) == kept
    run(node, "audit")


def test_events_account_for_every_unit_that_was_lent(start_node):
    node = start_node(env=SMALL_SEGMENTS)
    command(node, "STOCK.CREATE s UNITS 4 SLICES 4")
    orders = [reserve(node, user)[1] for user in range(3)]
    assert cli(node, "stock withdraw s 4 --request w --pending yes") == {"withdrawn": 1}
    command(node, "ORDER.CANCEL", orders[0])
    assert reserve(node, "next")[0] == "soldout"
    node.kill()
    node.start()
    assert command(node, "STOCK.WITHDRAW s 4 w PENDING yes") == 1
    assert command(node, "STOCK.INFO s")["withdrawing"] == 2
    command(node, "STOCK.REFILL s 9 f")
    command(node, "ORDER.PAY", orders[1], "p")
    command(node, "STOCK.CLOSE s")

    def assert_totals(*expected):
        keys = ("state", "units", "available", "pending", "sold", "returned")
        wait_for(lambda: tuple(map(command(node, "STOCK.INFO s").get, keys)), expected, "INFO")
        wait_for(lambda: store_rows(node, f"SELECT {', '.join(keys)} FROM v1_stock_totals"),
                 [expected], "the view")

    assert_totals("closing", 9, 7, 1, 1, 0)
    command(node, "ORDER.CANCEL", orders[2])
    assert_totals("closed", 9, 0, 0, 1, 8)
    assert events(node, "stock.withdrawn", "sku", "units", "pending") == [
        ["s", 1, 0], ["s", 1, 2], ["s", 2, 0]]
    run(node, "audit")


def test_a_payment_that_was_made_during_an_outage_still_buys(start_node):
    node = start_node()
    command(node, "STOCK.CREATE s UNITS 50 HOLD 5")
    _, order, expires = reserve(node, 1)
    command(node, "STOCK.CLOSE s")
    node.process.send_signal(signal.SIGSTOP)
    eventually(lambda: time.time() * 1000 > expires + 2000)
    node.process.send_signal(signal.SIGCONT)
    # This gives the node a step in which the order could expire.
    assert command(node, "STOCK.INFO s")["state"] == "closing"
    assert command(node, "ORDER.PAY", order, "p") == ["paid"]


@pytest.mark.long
def test_events_account_for_every_unit_of_a_sale(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8).start()
    first, second, third = cluster.nodes.values()
    eventually(lambda: all(cluster.status(name)["protocol"] >= 26 for name in cluster.names))
    command(first, "STOCK.CREATE s UNITS 100 PRICE 5 SLICES 4 REQUEST monday")
    order = reserve(second, 1, units=1)[1]
    assert rejection(third, "STOCK.CREATE s UNITS 100 PRICE 5 SLICES 4 REQUEST tuesday") == "EXISTS"
    command(third, "STOCK.REFILL s 10 more")
    command(first, "STOCK.CLOSE s")
    assert command(second, "STOCK.WITHDRAW s 100 back") == 100
    assert command(third, "ORDER.PAY", order, "p") == ["paid"]
    wait_for(lambda: command(first, "STOCK.INFO s")["state"], "closed", "the end")
    command(second, "ORDER.REFUND", order, "r", 5, "RESTOCK", 1)

    def stock():
        with contextlib.closing(sqlite3.connect(directory / "shared.sqlite", timeout=30)) as store:
            rows = store.execute("SELECT type, data FROM outbox WHERE subject = 's'").fetchall()
        units = collections.Counter()
        for kind, text in rows:
            data = json.loads(text)
            if kind != "stock.resolved" or not data["inTotals"]:
                units[kind] += data["returned" if kind == "stock.closed" else "units"]
        return units

    wait_for(stock, {"stock.refilled": 10, "stock.withdrawn": 100, "stock.closed": 9,
                     "stock.resolved": 1}, "the events")
    run(first, "audit")


@pytest.mark.long
def test_mariadb_keeps_a_note_through_the_order_s_changes(request, directory, start_node):
    maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(maria.kill)
    node = start_node(env={"DOWNPOUR_STORE_URL": maria.url})
    command(node, "STOCK.CREATE s UNITS 9 PRICE 990")
    order = reserve(node, 1, "NOTE", NOTE)[1]
    wait_for(lambda: maria.sql("SHOW TABLES LIKE 'v1_cases'", "dp"), [["v1_cases"]], "the views")
    query = "SELECT paid_fen, hex(note) FROM v1_orders"
    wait_for(lambda: maria.sql(query, "dp"), [["0", NOTE.encode().hex().upper()]], "the order")
    command(node, f"ORDER.PAY {order} p CHARGED 1590")
    wait_for(lambda: maria.sql(query, "dp"), [["1590", NOTE.encode().hex().upper()]], "the payment")
