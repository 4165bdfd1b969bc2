"""The audit of a cluster's wallets: under load, with a node down, and after a loss."""

import itertools
import json
import shutil
import sqlite3
import threading
from contextlib import closing, contextmanager

import pytest

import wallets
from cluster import Cluster
from coordination import pipeline
from failover import status
from node import downpour, eventually
from raw_websocket import PATIENCE_SECONDS
from recovery import accept_losses, recovered
from rooms import command, wait_for
from servers import wait_for_lag
from test_wallets_books import books  # noqa: F401 (a fixture)

PAYERS = [f"user:{number}" for number in range(60)]
MERCHANTS = [f"merchant:m{number}" for number in range(60)]
PRICE_FEN = 10_000


def started(directory, make_node, **options):
    cluster = Cluster(directory, make_node, cores=1, shards=16, env=wallets.SETTINGS, **options)
    wallets.fund(cluster.start().nodes["n3"], 100 * PRICE_FEN, *PAYERS)
    # The nodes serve before the store has its tables.
    wait_for_lag(cluster.nodes.values())
    return cluster


def audit(cluster, *, of_files=False):
    """The exit code and the report."""
    sources = ["--admin", cluster.nodes["n1"].ready["admin"]]
    if of_files:
        sources = [word for node in cluster.nodes.values() for word in ("--data", node.data)]
    result = downpour("audit", *sources, "--json", env=cluster.env, timeout=120)
    assert result.returncode in (0, 1), result.stderr
    return result.returncode, json.loads(result.stdout)


def settled_audit(cluster, **options):
    """An audit at which the store has everything."""
    def settled():
        code, report = audit(cluster, **options)
        assert report["unstoredEntries"] == 0 and report["awaitedShards"] == [], report
        return code, report
    return eventually(settled, PATIENCE_SECONDS, "a store that has everything")


def faults(report):
    """By wallet and kind: what it lacks."""
    found = {}
    for fault in report["walletFaults"]:
        key = fault["wallet"], fault["kind"]
        found[key] = found.get(key, 0) + fault["fen"]
    return found


def connect(cluster):
    return closing(sqlite3.connect(
        cluster.directory / "shared.sqlite", timeout=30, isolation_level=None))


def move_money(node, turn):
    """Transfers, a capture, a gift, a top-up, a rain, an order and its refund."""
    user = turn % len(PAYERS)
    payer, shop, rain = PAYERS[user], MERCHANTS[user], f"rain-{turn}"
    wallets.retried(node, [["WALLET.TRANSFER", one, MERCHANTS[(place + turn) % 7], 3, f"t{turn}"]
                           for place, one in enumerate(PAYERS[:20])])
    held = wallets.attempt(node, "WALLET.HOLD", payer, shop, 100, f"h{turn}", "TTL", 600)[1]
    order = wallets.attempt(node, "STOCK.RESERVE", "sku", user, 1, f"o{turn}")[1]
    wallets.callback(node, {"payment": f"p{turn}", "fen": 50, "wallet": shop})
    for line in (f"WALLET.CAPTURE {held} 90 FEE platform:fees 1000",
                 f"RAIN.CREATE {rain} AMOUNT 90 COUNT 9 KIND equal SLICES 3 FROM {payer}",
                 f"GIFT.SEND hall {user} rose 1 g{turn}", f"RAIN.GRAB {rain} 1",
                 f"ORDER.PAY {order} p{turn} WALLET {shop}", f"RAIN.GRAB {rain} 2",
                 f"ORDER.REFUND {order} r{turn} 10", f"RAIN.CLOSE {rain}"):
        wallets.attempt(node, line)


@contextmanager
def traffic(node):
    for line in ("GIFT.SET rose PRICE 50", "ROOM.OPEN hall HOST 9",
                 "STOCK.CREATE sku UNITS 100000 PRICE 30"):
        command(node, line)
    done, turns = threading.Event(), itertools.count()
    move_money(node, next(turns))

    def run():
        while not done.is_set():
            move_money(node, next(turns))
    threads = [threading.Thread(target=run) for _ in range(2)]
    for thread in threads:
        thread.start()
    try:
        yield
        assert all(thread.is_alive() for thread in threads)
    finally:
        done.set()
        for thread in threads:
            thread.join()


def assert_clean_in_transit(cluster, times, **options):
    """Audits until that many audits have met credits in transit. Every one must be clean."""
    for _ in range(100):
        code, report = audit(cluster, **options)
        assert (code, report["findings"]) == (0, []), report["summary"]
        times -= bool(report["creditsInTransit"])
        if times == 0:
            return
    pytest.fail("no audit met a credit in transit")


@pytest.mark.long
@pytest.mark.load
def test_a_busy_cluster_is_clean_and_a_changed_wallet_is_named(
        directory, make_node, books):  # noqa: F811
    cluster = started(directory, make_node, replicas=2, store=books.url)
    with traffic(cluster.nodes["n1"]):
        assert_clean_in_transit(cluster, 3)
        # The sum of all wallets stays the same.
        books.execute("UPDATE wallets SET balance = balance + (CASE wallet WHEN 'user:1' THEN 4 "
                      "ELSE -4 END) WHERE wallet IN ('user:1', 'user:2')")
        code, report = audit(cluster)
    assert (code, faults(report)) == (1, {("user:1", "differs"): -4, ("user:2", "differs"): 4})
    assert 'wallet "user:2"' in report["summary"] and "4 fen too little" in report["summary"]


@pytest.mark.long
def test_audits_are_clean_during_a_failover(directory, make_node):
    cluster = started(directory, make_node, replicas=2)
    with traffic(cluster.nodes["n1"]):
        cluster.nodes["n3"].kill()
        assert_clean_in_transit(cluster, 4, of_files=True)
        cluster.nodes["n3"].start()
        assert_clean_in_transit(cluster, 4, of_files=True)


@pytest.mark.long
def test_credits_for_a_stopped_node_are_stuck_only_once_its_shards_have_gone_on(
        directory, make_node):
    cluster = started(directory, make_node, arbiter="store")
    node = cluster.nodes["n1"]
    settled_audit(cluster)
    cluster.nodes["n3"].kill()
    replies = pipeline(node, [["WALLET.INFO", payer] for payer in PAYERS])
    away = [payer for payer, reply in zip(PAYERS, replies) if not isinstance(reply, dict)]
    payer = next(one for one in PAYERS if one not in away)
    wallets.retried(node, [["WALLET.TRANSFER", payer, payee, 7, payee] for payee in away])
    wait_for(lambda: audit(cluster, of_files=True)[1]["awaitedFen"], 7 * len(away), "the debits")
    code, report = audit(cluster, of_files=True)
    assert away and code == 0, report["summary"]

    for one in cluster.nodes.values():
        one.kill()
    with connect(cluster) as store:
        store.execute("UPDATE watermarks SET time = time + 600000")
    assert faults(audit(cluster, of_files=True)[1]) == {(payee, "stuck"): 7 for payee in away}


@pytest.mark.long
def test_nodes_with_stores_of_their_own_cannot_check_their_wallets(directory, make_node):
    cluster = started(directory, make_node)

    def unchecked():
        code, report = audit(cluster)
        # 79132b5 exits with 0 here, and released exit codes stay.
        assert code == 0 and report["walletFaults"] == [], report
        return report["uncheckedShards"] and "could not be checked" in report["summary"]
    eventually(unchecked, PATIENCE_SECONDS, "an audit that says so")


def lose_payments(cluster):
    """Payers pay merchants while the store lags, and two nodes lose their disks."""
    node, lost = cluster.nodes["n3"], [cluster.nodes["n1"], cluster.nodes["n2"]]
    payments = [["WALLET.TRANSFER", payer, merchant, PRICE_FEN, "buy"]
                for payer, merchant in zip(PAYERS, MERCHANTS)]
    settled_audit(cluster)
    with connect(cluster) as store:
        store.execute("BEGIN IMMEDIATE")
        wallets.retried(node, payments)
        wallets.await_balances(node, dict.fromkeys(MERCHANTS, PRICE_FEN))
        for one in lost:
            one.kill()
    for one in lost:
        shutil.rmtree(one.data)
        one.launch()
    for one in lost:
        one.start_launched()
    accept_losses(*lost)
    cluster.wait_settled()


def test_after_a_loss_the_audit_names_the_merchants_with_too_much_or_too_little(
        directory, make_node):
    cluster = started(directory, make_node, replicas=2)
    lose_payments(cluster)
    code, report = settled_audit(cluster)
    balances = wallets.balances(cluster.nodes["n3"], PAYERS + MERCHANTS)
    lacking = {merchant: 100 * PRICE_FEN - balances[payer] - balances[merchant]
               for payer, merchant in zip(PAYERS, MERCHANTS)}
    expected = {(merchant, "missing" if fen > 0 else "doubled"): fen
                for merchant, fen in lacking.items() if fen != 0}
    assert expected and (code, faults(report)) == (1, expected), report["summary"]
    assert all(f'"{merchant}"' in report["summary"] for merchant, _ in expected)

    def unrepaired():
        pages = [node.request("GET", "/metrics", listener="admin").body
                 for node in cluster.nodes.values()]
        return any(b"downpour_shards_unrepaired 0\n" not in page for page in pages)
    node = cluster.nodes["n3"]
    eventually(lambda: (told := status(node)).returncode == 1
               and "wallets may be wrong" in told.stdout and unrepaired())
    recovered(node)
    eventually(lambda: "wallets may be wrong" not in status(node).stdout
               and not unrepaired())
