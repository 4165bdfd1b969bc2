"""Closings of the books on real nodes: audits, statements and repairs start from them."""

import json
import shutil
import sqlite3
import time
from contextlib import closing
from pathlib import Path

import pytest

import test_wallets_books
import wallets
from backups import back_up, succeeds
from cluster import Cluster
from coordination import now_ms, store_rows
from lost_books import PAYMENTS, LostBooks
from node import downpour, eventually
from operators import audit
from rooms import await_rooms, command, metric
from servers import wait_for_lag
from test_wallets_books import DAMAGES, findings, trade
from test_wallets_repair import assert_sound, reasons, shown_plan

books = test_wallets_books.books
OFTEN = {"DOWNPOUR_CLOSING_INTERVAL": "1s"}


def await_closings(node):
    """Waits until an audit would start after all that has happened."""
    wait_for_lag([node])
    for _ in range(2):
        after = now_ms() / 1000
        eventually(lambda after=after: metric(
            node, "downpour_ledger_closing_timestamp_seconds") > after, 60, "a closing")


def report(node, *options):
    result = audit(node, "--json", *options)
    assert result.returncode == 0, result.stdout + result.stderr
    return json.loads(result.stdout)


def test_an_audit_from_a_closing_finds_one_fen(books, start_node):
    node = start_node(env={**wallets.SETTINGS, **OFTEN, "DOWNPOUR_STORE_URL": books.url})
    wallets.fund(node, 7, "user:old")
    await_closings(node)
    assert node.stop() == 0
    del node.env["DOWNPOUR_CLOSING_INTERVAL"]
    trade(node.start())
    assert node.stop() == 0
    recent, full = (report(node, "--store", books.url, *flag) for flag in ([], ["--full"]))
    assert recent["closing"] and not full["closing"]
    assert (recent["postings"] + 2, recent["wallets"]) == (full["postings"], full["wallets"])
    for damage, words in [
            *DAMAGES, ("UPDATE gifts SET host_fen = host_fen + {fen}", "gifts"),
            ("UPDATE postings SET posted_at = posted_at + {fen} WHERE kind = 'fee'", "postings"),
            ("UPDATE wallets SET balance = balance + {fen} WHERE wallet = 'user:old'", "user:old")]:
        books.execute(damage.format(fen=1))
        found = findings(node, books)
        assert any(words in one for one in found), (damage, found)
        books.execute(damage.format(fen=-1))
    again = downpour("ledger", "close", "--again", "--interval", "1s", "--store", books.url)
    assert again.returncode == 0, again.stderr
    assert " 2 postings" in again.stdout and " 2 wallets" in again.stdout
    report(node, "--store", books.url, "--full")


def test_verifying_a_backup_finds_damage_before_its_closings(directory, start_node):
    node = start_node("--segment-bytes", 131072, env=OFTEN)
    wallets.fund(node, 7, "user:old")
    await_closings(node)
    back_up(node, directory / "sound")
    succeeds("backup", "verify", directory / "sound")
    with closing(sqlite3.connect(node.data / "store.sqlite", timeout=30)) as store, store:
        store.execute("UPDATE postings SET fen = 8 WHERE wallet = 'user:old'")
    back_up(node, directory / "damaged")
    result = downpour("backup", "verify", directory / "damaged")
    assert result.returncode == 1 and "postings" in result.stdout, result.stdout + result.stderr


def test_refilling_a_restored_store_voids_its_later_closings(directory, start_node):
    path, copy = directory / "store.sqlite", directory / "copy.sqlite"
    node = start_node(env={"DOWNPOUR_STORE_URL": f"sqlite:{path}"})
    wallets.fund(node, 100, "user:ann")
    wait_for_lag([node])
    with closing(sqlite3.connect(path)) as store, closing(sqlite3.connect(copy)) as target:
        store.backup(target)
    command(node, "WALLET.TRANSFER user:ann user:bob 30 late")
    wallets.await_balances(node, {"user:bob": 30})
    assert node.stop() == 0
    for stale in directory.glob("store.sqlite*"):
        stale.unlink()
    shutil.move(copy, path)
    # The restored store is closed before it has the second transfer again.
    late_ms = now_ms()
    for _ in range(2):
        time.sleep(1.3)
        assert downpour("ledger", "close", "--interval", "1s", "--store",
                        f"sqlite:{path}").returncode == 0
    later = f"SELECT DISTINCT state FROM closings WHERE closed_before > {late_ms}"
    assert store_rows(node, later) == [("closed",)]
    wait_for_lag([node.start()])
    assert store_rows(node, later) == [("void",)]
    report(node, "--store", f"sqlite:{path}")
    assert node.stop() == 0
    node.env = {**node.env, **OFTEN}
    await_closings(node.start())
    assert dict(store_rows(node, "SELECT wallet, fen FROM closed_wallets")) == {
        "external:bank": -100, "user:ann": 70, "user:bob": 30}


@pytest.mark.long
def test_a_repair_starts_from_a_closing(directory, make_node):
    class ClosedBooks(LostBooks):
        def before_payments(self):
            await_closings(self.node)

    lost = ClosedBooks(directory, make_node, env=OFTEN)
    await_closings(lost.node)
    assert reasons(shown_plan(lost)) == {"missing_credit", "lost_debit"}
    lost.recover()
    wallets.retried(lost.node, PAYMENTS)
    assert_sound(lost)
    assert lost.operate("audit", "--full").returncode == 0


@pytest.mark.long
def test_a_fired_timer_leaves_the_store_and_the_audit_does_not_miss_it(start_node):
    node = start_node(env={"DOWNPOUR_TIMER_RETENTION": "1s"})
    command(node, "TIMER.SET once AT +1s")
    command(node, "TIMER.SET later AT +1h")
    eventually(lambda: store_rows(node, "SELECT 1 FROM outbox WHERE subject = 'once'"), 30)
    eventually(lambda: store_rows(node, "SELECT name FROM timers") == [("later",)], 60)
    report(node)


@pytest.mark.long
def test_an_audit_of_replicas_reads_their_journals_once(directory, make_node):
    def bytes_read():
        """Of this process and the children that it has waited for."""
        return int(Path("/proc/self/io").read_text().split()[1])

    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=16,
                      env={"DOWNPOUR_SEGMENT_BYTES": str(16 << 20)}).start()
    for turn, node in enumerate(cluster.nodes.values()):
        cluster.wait_settled()
        await_rooms(cluster)
        wallets.fund(node, 5, *(f"user:{turn}-{number}" for number in range(40)))
        wait_for_lag(list(cluster.nodes.values()))
        node.kill()
        node.start()
    cluster.wait_settled()
    for node in cluster.nodes.values():
        node.kill()
    data = [word for node in cluster.nodes.values() for word in ("--data", node.data)]
    size = sum(path.stat().st_size for path in directory.rglob("*") if path.is_file())
    before = bytes_read()
    result = downpour("audit", *data, "--store", f"sqlite:{directory}/shared.sqlite")
    assert result.returncode == 0, result.stdout + result.stderr
    # The files are mostly reserved space. Each lane's reader also fills its buffer of 2 MiB twice.
    assert bytes_read() - before < 1.5 * size
