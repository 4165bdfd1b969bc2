"""The store's log is cut at checkpoints, and lost shards are rebuilt from them."""

import shutil
import sqlite3
from contextlib import closing

import pytest

import wallets
from backups import back_up, succeeds
from cluster import Cluster, free_ports
from frozen import Fixture, thaw
from lost_books import PAYMENTS, LostBooks
from node import eventually
from recovery import record_loss, recover
from rooms import command
from servers import MariaDB, wait_for_lag
from test_released_data import check_replies, unpack
from test_short_logs import (
    accept_loss,
    assert_paid,
    assert_remembered,
    insist,
    metric,
    operate,
    pay_orders,
    replace,
)
from test_wallets_audit import audit, settled_audit, traffic
from test_wallets_repair import assert_sound, reasons, shown_plan

OFTEN = {"DOWNPOUR_CHECKPOINT_INTERVAL": "100ms"}
SMALL = {"DOWNPOUR_SEGMENT_BYTES": "262144"}
UNCUT = """SELECT (SELECT count(*) FROM log_entries) + (SELECT count(*) FROM log_batches)
    + (SELECT count(*) FROM watermarks w LEFT JOIN log_cuts c ON c.shard = w.shard
       WHERE coalesce(c.sequence, 0) < w.sequence)"""


class SQLite:
    def __init__(self, path):
        self.path, self.url = path, f"sqlite:{path}"

    def sql(self, text):
        with closing(sqlite3.connect(self.path, timeout=30, isolation_level=None)) as store:
            return store.execute(text).fetchall()

    def number_of(self, text):
        return self.sql(text)[0][0]


@pytest.fixture
def store(request, directory):
    if getattr(request, "param", "sqlite") == "sqlite":
        yield SQLite(directory / "shared.sqlite")
        return
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    yield server
    server.kill()


def await_cut(store, *nodes):
    wait_for_lag(nodes)
    eventually(lambda: store.number_of(UNCUT) == 0, 90, "an empty log")


class Shop:
    """Remembers what its users have won, bought and paid."""

    def __init__(self, node):
        self.node = node
        self.prizes, self.orders, self.balances = {}, [], {}
        command(node, "RAIN.CREATE rain AMOUNT 100000 COUNT 200 SLICES 4")
        command(node, "STOCK.CREATE sku UNITS 100 PRICE 5 SLICES 4")

    def serve(self, store):
        users = range(len(self.prizes) + 1, len(self.prizes) + 11)
        self.balances |= {f"user:{user}": 7 for user in users}
        wallets.fund(self.node, 7, *(f"user:{user}" for user in users))
        with self.node.resp() as connection:
            for user in users:
                self.prizes[user] = insist(connection, "RAIN.GRAB", "rain", user)[1:3]
            self.orders += pay_orders(connection, users)
        for rows in "claims", "payments", "v1_wallets WHERE balance = 7":
            eventually(lambda rows=rows: store.number_of(f"SELECT count(*) FROM {rows}")
                       == len(self.orders), 60, rows)

    def assert_intact(self):
        with self.node.resp() as connection:
            assert_remembered(connection, self.prizes)
            assert_paid(connection, self.orders)
        wallets.await_balances(self.node, self.balances)


def assert_clean(node):
    def is_clean():
        recover(node, "--yes")
        result = operate(node, "audit")
        assert result.returncode == 0, result.stdout + result.stderr
        return True
    eventually(is_clean, 60, "a clean audit")


def single(make_node, store, **env):
    return make_node("--shards", 8, env={"DOWNPOUR_STORE_URL": store.url, **SMALL, **env})


def checkpoint_and_rest(make_node, store, directory):
    """Leaves a copy of the data directory from before the checkpoints in `older`."""
    node = single(make_node, store).start()
    shop, usual = Shop(node), node.env
    assert node.stop() == 0
    shutil.copytree(node.data, directory / "older")
    node.env = usual | OFTEN
    node.start()
    shop.serve(store)
    await_cut(store, node)
    assert node.stop() == 0
    node.env = usual
    node.start()
    shop.serve(store)
    return shop


@pytest.mark.parametrize(("store", "disk"), [
    ("sqlite", "older"), pytest.param("mariadb", None, marks=pytest.mark.long)], indirect=["store"])
def test_a_restored_store_rebuilds_a_node(directory, make_node, store, disk):
    shop = checkpoint_and_rest(make_node, store, directory)
    node = shop.node
    back_up(node, directory / "backup")
    node.kill()
    shutil.rmtree(node.data)
    if isinstance(store, MariaDB):
        store.sql("DROP DATABASE dp; CREATE DATABASE dp")
    for path in directory.glob("shared.sqlite*"):
        path.unlink()
    succeeds("restore", directory / "backup", "--data", node.data,
             env={"DOWNPOUR_STORE_URL": store.url})
    assert_clean(node.start())
    assert node.stop() == 0

    replace(node.data, disk and directory / disk)
    accept_loss(node).close()
    shop.assert_intact()
    node.kill()
    node.start()
    shop.assert_intact()
    assert_clean(node)


@pytest.mark.long
def test_missing_rows_are_reported_and_stop_a_rebuild(directory, make_node, store):
    shop = checkpoint_and_rest(make_node, store, directory)
    node = shop.node
    store.sql("CREATE TABLE saved AS SELECT * FROM log_batches")
    store.sql("DELETE FROM log_batches WHERE last_id IN (SELECT last_id FROM saved)")
    found = operate(node, "audit")
    assert found.returncode == 1 and "log are missing" in found.stdout
    node.kill()
    shutil.rmtree(node.data)
    assert "rows are missing" in recover(node.start(), "--dry-run").stdout
    assert record_loss(node).launch().wait() > 0
    assert "rebuilt: rows are missing" in node.log()
    store.sql("INSERT INTO log_batches SELECT * FROM saved")
    node.start()
    shop.assert_intact()


@pytest.mark.long
def test_a_changed_row_stops_a_rebuild(directory, make_node, store):
    shop = checkpoint_and_rest(make_node, store, directory)
    node = shop.node
    node.kill()
    shutil.rmtree(node.data)
    store.sql("UPDATE claims SET packet = packet + 1000")
    assert record_loss(node).launch().wait() > 0
    assert "cannot be rebuilt" in node.log() and "cannot be applied" in node.log()
    store.sql("UPDATE claims SET packet = packet - 1000")
    node.start()
    shop.assert_intact()


@pytest.mark.long
def test_a_request_renews_the_checkpoints_before_their_time(make_node, store):
    node = single(make_node, store).start()
    Shop(node).serve(store)
    assert node.stop() == 0
    store.sql("INSERT INTO checkpoint_requests SELECT * FROM watermarks")
    node.start()
    eventually(lambda: not store.sql("SELECT * FROM checkpoint_requests"), 90, "no request")
    assert store.number_of("SELECT min(sequence) FROM log_cuts") > 0


def test_the_log_of_0_1_0_is_converted_with_the_new_protocol(make_node, store):
    node, recorded = unpack(make_node, DOWNPOUR_STORE_URL=store.url, **OFTEN)
    for file in node.data.glob("store.sqlite*"):
        file.rename(store.path.with_suffix(file.suffix))
    await_cut(store, node.start())
    assert_clean(node)
    node.kill()
    shutil.rmtree(node.data)
    with accept_loss(node) as connection:
        check_replies(connection, [one for one in recorded["replies"]
                                   if one[0][0] in ("RAIN.CLAIMS", "ORDER.INFO")])


def test_a_log_with_wallets_is_converted_with_the_new_protocol(directory, make_node, store):
    site, _ = thaw(Fixture("cluster", 16), directory, make_node, OFTEN)
    await_cut(store, *site.nodes)
    assert_clean(site.nodes[0])


class CheckpointedBooks(LostBooks):
    def before_payments(self):
        await_cut(SQLite(self.store), *self.cluster.nodes.values())


@pytest.mark.long
def test_replicas_are_rebuilt_and_the_log_stays_until_the_repair(directory, make_node, store):
    books = CheckpointedBooks(directory, make_node, OFTEN)
    behind = ("SELECT 1 FROM watermarks w JOIN checkpoints c USING (shard) "
              "WHERE c.sequence < w.sequence")
    eventually(lambda: not store.sql(behind), 60, "new checkpoints")
    eventually(lambda: any(metric(node, "downpour_store_log_held")
                           for node in books.cluster.nodes.values()), 60, "a log that is held")
    assert reasons(shown_plan(books)) == {"missing_credit", "lost_debit"}
    books.recover()
    wallets.retried(books.node, PAYMENTS)
    await_cut(store, *books.cluster.nodes.values())
    assert_sound(books)


@pytest.mark.long
@pytest.mark.parametrize("store", ["sqlite", "mariadb"], indirect=True)
def test_the_audit_stays_clean_while_a_busy_log_is_cut(directory, make_node, store):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8, store=store.url,
                      env=wallets.SETTINGS | SMALL | OFTEN).start()
    wallets.fund(cluster.nodes["n3"], 1_000_000, *(f"user:{user}" for user in range(60)))
    with traffic(cluster.nodes["n3"]):
        for _ in range(3):
            stored = store.number_of("SELECT coalesce(sum(sequence), 0) FROM watermarks")
            eventually(lambda stored=stored: stored < store.number_of(
                "SELECT coalesce(sum(sequence), 0) FROM log_cuts"), 60, "a cut")
            code, report = audit(cluster)
            assert code == 0, report["summary"]
    await_cut(store, *cluster.nodes.values())
    assert settled_audit(cluster)[0] == 0


@pytest.mark.long
def test_nodes_with_stores_of_their_own_cut_their_logs(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, shards=8, env=SMALL | OFTEN).start()
    wallets.fund(cluster.nodes["n1"], 7, *(f"user:{user}" for user in range(20)))
    for node in cluster.nodes.values():
        await_cut(SQLite(node.data / "store.sqlite"), node)
