"""Runs the text of the guide for teams that keep their own books."""

import json
import runpy
import signal
import sqlite3
import subprocess
import sys
from collections import Counter
from contextlib import closing
from types import SimpleNamespace

import pytest
import redis

from cluster import Cluster
from node import clean_environment, eventually
from sinks import dead_letters
from test_manual import FENCE, MANUAL, Shell
from test_replicas import insist


def blocks(page):
    return [text for _, text in FENCE.findall((MANUAL / "guides" / page).read_text())]


PROGRAM, EXAMPLE, CI_SCRIPT, CI_TEST = blocks("OwnBooks.md")
BALANCES = """SELECT account, sum(amount) FROM (SELECT target AS account, amount FROM ledger
              UNION ALL SELECT source, -amount FROM ledger) GROUP BY 1"""

# Serves each user whose number it reads. Together, the two carts would exceed the limit of tea.
SERVICE = """
import json, sqlite3, sys, time, books

def check_out(user, tap, items, total):
    for _ in range(2000):
        try:
            return books.check_out(f"p-{user}", user, f"{tap}-{user}", items, total)[:2]
        except sqlite3.OperationalError:
            time.sleep(0.1)

for number in map(int, sys.stdin):
    user = f"u{number}"
    won = books.grab("show", user, "tap")
    outcome, first = check_out(user, "a", {"tea": (4, 3900)}, 3960)
    assert outcome in ("reserved", "repeat"), outcome
    outcome, second = check_out(user, "b", {"tea": (2, 1480), "cup": (1, 1100)}, 2480)
    assert outcome in ("reserved", "repeat", "soldout"), outcome
    cart, fen = (second, 2580) if second and number % 4 else (first, 3900)
    outcome = books.report_payment(cart, f"pay-{user}", fen)
    assert outcome in (["refund"] if second and cart == first else ["paid", "repeat"]), outcome
    if number % 4 == 1:
        books.call("REFUND.CREATE", cart, "part", 480)
    if number % 4 == 2:
        books.call("REFUND.CREATE", cart, "tea", 1480, "RESTOCK", 2)
    node = min(books.NODES, key=books.NODES.get).get_connection_kwargs()["port"]
    print(json.dumps({"user": user, "won": won, "paid": fen, "node": int(node)}), flush=True)
"""
# Dies between a commit and its acknowledgement.
DYING_CONSUMER = """
import os, signal, books
call = books.call
books.call = lambda *words: (
    os.kill(os.getpid(), signal.SIGKILL) if words[0] == "EVENTS.ACK" else call(*words))
books.consume()
"""
# Gets failed events again a hundred times sooner, and lists them in a file.
HURRIED_CONSUMER = """
import books
call = books.call

def hurried(*words):
    if words[0] == "EVENTS.NACK":
        at = words.index("DELAY")
        with open("failed", "a") as file:
            print(*words[2:at], file=file)
        assert words[at + 1] == 5000
        words = *words[:at + 1], 50, *words[at + 2:]
    return call(*words)

books.call = hurried
books.consume()
"""
DELIVERIES_IN_FIVE_MINUTES = 300_000 // 5000


def rows(directory, query, file="books.sqlite"):
    with closing(sqlite3.connect(directory / file, timeout=30)) as database, database:
        return database.execute(query).fetchall()


def addresses(nodes):
    return ",".join(f"127.0.0.1:{node.port('resp')}" for node in nodes)


@pytest.fixture
def shell(directory):
    with closing(Shell(directory)) as shell:
        (directory / "books.py").write_text(shell.local(PROGRAM))
        yield shell


@pytest.fixture
def books(directory, start_node, monkeypatch):
    """The program, in this process, with a node of its own."""
    (directory / "books.py").write_text(PROGRAM)
    monkeypatch.chdir(directory)
    monkeypatch.setenv("NODES", addresses([start_node()]))
    books = SimpleNamespace(**runpy.run_path("books.py"))
    with closing(books.db):
        yield books


@pytest.fixture
def python(directory, request):
    """Starts Python beside the program."""
    (directory / "books.py").write_text(PROGRAM)

    def start(nodes, code):
        process = subprocess.Popen(
            [sys.executable, "-c", code], cwd=directory, text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, env={**clean_environment(), "NODES": addresses(nodes)})
        request.addfinalizer(lambda: (process.kill(), process.communicate()))
        return process
    return start


def test_the_program_is_short_and_the_chinese_page_has_the_same_examples():
    assert len(PROGRAM.splitlines()) <= 105
    assert blocks("OwnBooksChinese.md") == [EXAMPLE, CI_SCRIPT, CI_TEST]


def test_the_guides_example_prints_and_books_what_it_says(directory, shell):
    status, out, errors = shell.run(EXAMPLE.removeprefix("pip install redis\n"))
    shown = [line.partition("  # ")[2] for line in EXAMPLE.splitlines() if "  # " in line]
    assert (status, out.split()) == (0, shown), errors
    eventually(lambda: rows(directory, """
        SELECT purchase, sku, qty, paid, state FROM lines JOIN checkouts USING (cart) ORDER BY sku
        """) == [("p1", "show1-cup", 1, 1100, "order.paid"),
                 ("p1", "show1-tea", 2, 1480, "order.paid")])
    eventually(lambda: dict(rows(directory, BALANCES)) == {
        "rain:show1": -888, "wallet:ann": 888, "provider": -2580, "sales": 2580})


@pytest.mark.long
def test_the_guides_ci_script_runs_its_test_and_reports_a_failure(directory, shell):
    (directory / "ci.sh").write_text(shell.local(CI_SCRIPT))
    # The same test twice shows that its ids are fresh.
    (directory / "test_books.py").write_text(CI_TEST)
    (directory / "test_again.py").write_text(CI_TEST)
    (directory / "test_wrong.py").write_text(CI_TEST.replace("[888, 888]", "[888, 0]"))
    # The pipe stays open until the script has stopped its node.
    _, out, errors = shell.run("{ TMPDIR=/tmp/ sh -e ci.sh; echo status $?; } | cat")
    assert "1 failed, 2 passed" in out and "FAILED test_wrong.py" in out, out + errors
    assert out.endswith("status 1\n")


def test_a_sale_is_booked_although_its_events_come_twice_and_backwards(directory, books):
    books.open_show("show", {"tea": (10, 990), "cup": (3, 500)}, 888, 1)
    assert [books.grab("show", user, "tap") for user in ("ann", "ann", "bo")] == [888, 888, 0]
    books.call("STOCK.REFILL", "cup", 4, "more")
    books.call("STOCK.WITHDRAW", "cup", 1, "fewer")

    # Ann changes her cart twice. Without the replacement, she would exceed the limit of tea.
    few, many = {"tea": (2, 1480), "cup": (1, 1100)}, {"tea": (4, 3900)}
    _, first, *_ = books.check_out("p1", "ann", "a", many, 3960)
    assert books.check_out("p1", "ann", "b", few, 2400)[:3] == ("price", None, 2480)
    outcome, cart, *_ = books.check_out("p1", "ann", "c", few, 2480)
    assert outcome == "reserved"
    assert books.check_out("p1", "ann", "c", few, 2480)[:2] == ("repeat", cart)
    assert books.check_out("p1", "ann", "a", many, 3960)[:2] == ("ended", first)
    assert books.report_payment(first, "stale", 3900) == "refund"
    with pytest.raises(redis.ResponseError, match=r"^MISMATCH"):
        books.report_payment(cart, "short", 2480)
    assert books.report_payment(cart, "good", 2580) == "paid"
    with pytest.raises(redis.ResponseError, match=r"^MISMATCH"):
        books.check_out("p1", "ann", "d", many, 3960)

    # Bo's checkout crashes before it has stored its cart.
    rows(directory, "INSERT INTO checkouts VALUES ('e', 'p2', NULL, NULL)")
    lost = books.call("CART.RESERVE", "bo", "e", "cup=1", "NOTE", "e")[1]
    books.call("CART.CANCEL", lost)

    events = {}

    def read(kind, count):
        """Leases events until `count` of this type have come, and returns their data."""
        def found():
            return [one["data"] for one in map(json.loads, events.values()) if one["type"] == kind]

        def has_all():
            events.update(books.call("EVENTS.READ", "books", "TYPES", books.TYPES))
            return len(found()) >= count
        eventually(has_all, what=kind)
        return found()

    for sku in ("tea", "cup"):
        books.call("STOCK.CLOSE", sku)
    books.call("RAIN.CLOSE", "show")
    read("stock.closed", 2)
    orders = {data["sku"]: data["order"] for data in read("order.paid", 2)}
    books.call("REFUND.CREATE", orders["tea"], "both", 1480, "RESTOCK", 2)
    books.call("REFUND.CREATE", orders["cup"], "chipped", 300)
    for kind, count in {"order.reserved": 4, "order.cancelled": 2, "order.refunded": 2,
                        "refund.due": 1, "stock.refilled": 1, "stock.withdrawn": 1,
                        "stock.resolved": 1, "rain.claimed": 1, "rain.settled": 1}.items():
        read(kind, count)

    # An event that the database rejects holds up no other.
    rows(directory, """CREATE TRIGGER faulty BEFORE INSERT ON ledger WHEN new.source = 'rain:show'
                       BEGIN SELECT raise(ABORT, 'no such account'); END""")
    books.book_page(dict(reversed(events.items())))
    sale = {"provider": -3900 - 2580, "sales": 800, "wallet:ann": 3900 + 1480 + 300,
            "stock": 10 + 2, "sku:tea": -10, "sku:cup": -2}
    assert dict(rows(directory, BALANCES)) == sale
    rows(directory, "DROP TRIGGER faulty")
    lines = "SELECT tap, sku, state, paid, refunded FROM lines JOIN checkouts USING (cart)"
    booked = [("a", "tea", "order.cancelled", None, None), ("c", "cup", "order.paid", 1100, 300),
              ("c", "tea", "order.refunded", 1480, 1480),
              ("e", "cup", "order.cancelled", None, None)]
    assert sorted(rows(directory, lines)) == booked

    assert books.book_page(events) == 2, "only the rain's events were still unacknowledged"
    assert dict(rows(directory, BALANCES)) == sale | {
        "wallet:ann": sale["wallet:ann"] + 888, "rain:show": -888, "budget": 0}
    assert sorted(rows(directory, lines)) == booked


def downpours_books(directory):
    """The balances and the lines that Downpour's own views give."""
    def view(query):
        return rows(directory, query, "shared.sqlite")

    balances = Counter()
    for source, target, amount in view("""
        SELECT 'rain:show', 'wallet:' || user_text, amount FROM v1_claims
        UNION ALL SELECT 'rain:show', 'budget', returned_amount FROM v1_rain_totals
        UNION ALL SELECT 'provider', 'sales', paid_fen FROM v1_orders
        UNION ALL SELECT 'sales', 'wallet:' || user_text, refunded_fen FROM v1_orders
        UNION ALL SELECT 'provider', 'wallet:' || o.user_text, p.fen
            FROM v1_payments p JOIN v1_orders o USING (order_id) WHERE outcome = 'refund_due'
        UNION ALL SELECT 'sku:' || sku, 'stock', returned FROM v1_stock_totals"""):
        balances[source] -= amount
        balances[target] += amount
    return balances, view("""
        SELECT order_id, sku, qty, 'order.' || state, paid_fen, refunded_fen FROM v1_orders""")


@pytest.mark.long
@pytest.mark.load
def test_the_books_equal_downpours_after_a_hang_a_killed_consumer_and_an_outage(
        directory, make_node, python):
    cluster = Cluster(directory, make_node, replicas=2, shards=16).start()
    nodes = list(cluster.nodes.values())
    lent = {"tea": 1000, "cup": 150}
    opening = "books.open_show('show', {'tea': (1000, 990), 'cup': (150, 500)}, 90_000, 200)"
    assert python(nodes, f"import books; {opening}").wait() == 0
    services = [python(nodes[place:] + nodes[:place], SERVICE) for place in range(3)]
    numbers, told = iter(range(1000)), []

    def arrive(count):
        for service in services:
            print(*(next(numbers) for _ in range(count)), sep="\n", file=service.stdin, flush=True)

    def serve(count):
        told.extend(json.loads(one.stdout.readline()) for _ in range(count) for one in services)

    def cancel_unpaid():
        """Returns the paid cart of each purchase."""
        carts = rows(directory, "SELECT purchase, cart FROM checkouts WHERE cart NOTNULL")
        with nodes[0].resp() as connection:
            return {purchase: cart for purchase, cart in carts
                    if insist(connection, "CART.CANCEL", cart) == ["paid"]}

    def take_back_tea(cart):
        with nodes[0].resp() as connection:
            insist(connection, "REFUND.CREATE", cart, "tea", 1480, "RESTOCK", 2)

    arrive(15)
    assert python(nodes, DYING_CONSUMER).wait() == -signal.SIGKILL
    consumers = [python(nodes, HURRIED_CONSUMER) for _ in range(2)]
    serve(15)

    # A node hangs amid requests. Later ones avoid it, and when it wakes it still has the old ones.
    arrive(15)
    serve(1)
    nodes[0].signal(signal.SIGSTOP)
    arrive(5)
    serve(19)
    assert nodes[0].port("resp") not in {one["node"] for one in told[-3 * 5:]}
    nodes[0].signal(signal.SIGCONT)
    arrive(15)
    serve(15)
    cluster.wait_settled()

    # Each write fails with the class of error that a read-only database gives.
    tables = ("checkouts", "ledger", "lines")
    for table in tables:
        rows(directory, f"CREATE TRIGGER no_{table} BEFORE INSERT ON {table}"
                        " BEGIN SELECT json('read only'); END")
    bought = cancel_unpaid()
    take_back_tea(bought["p-u3"])
    arrive(20)
    eventually(lambda: max(Counter((directory / "failed").read_text().split()).values())
               > DELIVERIES_IN_FIVE_MINUTES, 120, "five minutes of failed deliveries")
    for table in tables:
        rows(directory, f"DROP TRIGGER no_{table}")
    serve(20)

    cancel_unpaid()
    with nodes[0].resp() as connection:
        for sku in lent:
            insist(connection, "STOCK.CLOSE", sku)
        insist(connection, "RAIN.CLOSE", "show")
    [[returned]] = eventually(
        lambda: rows(directory, "SELECT amount FROM ledger WHERE source = 'sku:tea'"))
    take_back_tea(bought["p-u7"])

    won = {f"wallet:{one['user']}": one["won"] for one in told if one["won"]}
    assert (len(won), sum(won.values())) == (200, 90_000)

    def add_up():
        balances, lines = downpours_books(directory)
        assert Counter(dict(rows(directory, BALANCES))) == balances
        assert balances["provider"] == -sum(one["paid"] for one in told)
        assert balances["sku:tea"] == -(returned + 2)
        assert dict(rows(directory, "SELECT target, amount FROM ledger"
                                    " WHERE source = 'rain:show'")) == {**won, "budget": 0}
        assert sorted(lines) == rows(directory, """
            SELECT id, sku, qty, state, coalesce(paid, 0), coalesce(refunded, 0) FROM lines
            WHERE cart IN (SELECT cart FROM checkouts) ORDER BY id""")
        for sku, sold in rows(directory, "SELECT sku, sold FROM v1_stock_totals", "shared.sqlite"):
            assert lent[sku] + balances[f"sku:{sku}"] == sold
        return True
    eventually(add_up, 90, "the books")
    assert all(consumer.poll() is None for consumer in consumers)
    assert dead_letters(env=cluster.env) == []
