"""--ledger-retention and --event-retention on real nodes."""

import csv
import gzip
import json
import shutil
import time
from collections import Counter

import pytest

import wallets
from backups import back_up
from cluster import Cluster, free_ports
from coordination import store_rows
from node import downpour, eventually
from recovery import record_loss
from rooms import await_rooms, command, metric, token
from servers import MariaDB
from wallets import attempt, await_balances, callback, rejection, reserve, retried

SHORT = {**wallets.SETTINGS, "DOWNPOUR_SEGMENT_BYTES": "1048576"}
SHORT |= {f"DOWNPOUR_{name}": "1s" for name in (
    "LEDGER_RETENTION", "EVENT_RETENTION", "WALLET_RETENTION", "CHECKPOINT_INTERVAL",
    "ARCHIVE_AFTER", "ARCHIVE_ORDERS_AFTER")}
EMPTIED = [
    "claims", "orders", "payments", "refunds", "stock_movements", "purchases", "gifts", "holds",
    "rooms", "rains", "stock", "pools", "slices", "outbox", "postings WHERE kind <> 'opening'",
    "wallets WHERE wallet LIKE 'escrow:%'", "ledger_exports"]
TOP_UP = {"payment": "p1", "fen": 5000, "wallet": "user:ann"}
RAIN = "RAIN.CREATE rain AMOUNT 100 COUNT 1 FROM user:ann"
SALE = "STOCK.CREATE sale UNITS 5 PRICE 300 SLICES 2"
WINNER = "=1+1"
BALANCES = {"user:ann": 4640, "merchant:shop": 250, f"user:{WINNER}": 100}


def trade(node):
    """Leaves rows in every financial table, closes everything, and returns an order."""
    assert callback(node, TOP_UP) == "credited"
    await_balances(node, {"user:ann": 5000})
    for line in (RAIN, f"RAIN.GRAB rain {WINNER}", "RAIN.CLOSE rain", "GIFT.SET rose PRICE 10",
                 "ROOM.OPEN show HOST bob", "GIFT.SEND show ann rose 1 g", "ROOM.CLOSE show", SALE):
        command(node, line)
    order = reserve(node, "sale", "ann")
    command(node, f"ORDER.PAY {order} p WALLET merchant:shop")
    await_balances(node, {"merchant:shop": 300})
    command(node, f"ORDER.REFUND {order} r 50")
    command(node, "STOCK.CLOSE sale")
    await_balances(node, BALANCES)
    return order


def exported(folder, table):
    rows = []
    for path in folder.glob(f"*/{table}.*.csv.gz"):
        with gzip.open(path, "rt", encoding="utf-8-sig", newline="") as file:
            rows += csv.DictReader(file)
    return rows


def await_export(folder, sql, tables=EMPTIED):
    """Waits until these rows have left the store, and checks the files against the balances."""
    def emptied():
        assert not (left := [one for one in tables if sql(f"SELECT 1 FROM {one} LIMIT 1")]), left
        return exported(folder, "stock")
    eventually(emptied, 90, "the export")
    sums = Counter()
    for row in exported(folder, "postings"):
        sums[row["wallet"]] += int(row["fen"])
    for query in ("SELECT wallet, fen FROM v1_postings", "SELECT wallet, balance FROM v1_wallets"):
        assert sums == Counter({wallet: int(fen) for wallet, fen in sql(query)})
    assert [(row["user_text"], row["amount"]) for row in exported(folder, "claims")] == [
        (f"'{WINNER}", "100")]
    assert [(row["refunded_fen"], row["refunded_yuan"], row["user_id"])
            for row in exported(folder, "orders")] == [("50", "0.50", "ann")]


def assert_retries_change_nothing(node, order):
    assert callback(node, TOP_UP) == "repeat"
    assert [rejection(node, RAIN), rejection(node, SALE)] == ["EXISTS", "EXISTS"]
    assert command(node, f"RAIN.GRAB rain {WINNER}")[0] == "closed"
    assert command(node, "STOCK.RESERVE sale ann 1 r")[0] == "closed"
    assert command(node, "STOCK.INFO sale")["sold"] == 1
    assert rejection(node, f"ORDER.PAY {order} p WALLET merchant:shop") == "NOORDER"
    assert rejection(node, f"ORDER.REFUND {order} r 50") == "NOORDER"
    await_balances(node, BALANCES)


def assert_lookups_name_the_export(node, order, folder):
    hold = exported(folder, "holds")[0]["hold"].removeprefix("'")
    transfer = exported(folder, "transfers")[0]["transfer"].removeprefix("'")
    for line in ("RAIN.TOP rain", f"RAIN.CLAIMS rain {WINNER}", "STOCK.ORDERS sale ann",
                 f"ORDER.INFO {order}", f"WALLET.HOLDINFO {hold}", f"WALLET.REVERSE {transfer} r"):
        assert "export files" in str(attempt(node, line)), line
    for line in "RAIN.INFO rain", "STOCK.INFO sale":
        assert command(node, line)["exported_before"] > 0
    signed = {"Authorization": f"Bearer {token('ann')}"}
    for path, name in ("/v1/stock/sale/orders", "orders"), ("/v1/rains/rain/claims", "claims"):
        listed = node.request("GET", path, signed).json()
        assert listed[name] == [] and listed["exportedBefore"] > 0
    own = json.loads(downpour("user", "export", "ann", "--admin", node.ready["admin"]).stdout)
    assert own["orders"] == [] and own["exportedBefore"] > 0
    assert command(node, "WALLET.FIND user:ann g")["exported_before"] > 0
    assert command(node, "WALLET.HISTORY user:ann")[1][-1]["exported_before"] > 0
    [row] = command(node, "WALLET.STATEMENT user:ann FROM 2020-01-01")[1]
    assert (row["kind"], row["fen"], row["balance"]) == ("opening", 0, BALANCES["user:ann"])
    assert command(node, "WALLET.STATEMENT user:ann FROM 2200-01-01")[1] == []
    verified = downpour("rain", "verify", "rain", "--admin", node.ready["admin"])
    assert verified.returncode == 1 and "export files" in verified.stdout


def assert_verified(node, folder):
    def verify():
        result = downpour("ledger", "verify", folder, "--data", node.data, "--json")
        return result.returncode, json.loads(result.stdout)

    beside = next(folder.glob("*Z")) / "._orders.1.csv.gz"
    beside.write_bytes(b"from a Mac")
    code, found = verify()
    beside.unlink()
    assert (code, found["remarks"]) == (0, [])
    assert found["files"] == len(list(folder.glob("*/*.csv.gz")))
    [path] = folder.glob("*/orders.*")
    content = path.read_bytes()
    path.write_bytes(content[:20])
    code, found = verify()
    assert (code, [(one["kind"], one["file"]) for one in found["remarks"]]) == (
        1, [("damaged", str(path))])
    path.write_bytes(content)
    assert downpour("ledger", "verify", folder / "absent").returncode == 65
    assert downpour("ledger", "verify", folder).returncode == 0
    assert downpour("ledger", "verify", folder, "--period", "1999").returncode == 65
    for period, code in (("1999", 65), ("2", 0)):
        words = ["--data", node.data, "--period", period]
        assert downpour("ledger", "verify", folder, *words).returncode == code


def assert_backed_up(node, folder):
    finished = {path.relative_to(folder): path.read_bytes() for path in folder.glob("*/*.csv.gz")}
    assert back_up(node, folder.parent / "backup")["missingExports"] == []
    copy = folder.parent / "backup" / "exports"
    assert finished and {name: (copy / name).read_bytes() for name in finished} == finished
    assert downpour("ledger", "verify", copy).returncode == 0


def assert_audited(node, *store):
    for flags in ([], ["--full"]):
        result = downpour("audit", "--admin", f"http://{node.ready['admin']}", *store, *flags)
        assert result.returncode == 0, result.stdout + result.stderr


def test_old_rows_move_to_files_and_retries_change_nothing(start_node):
    node = start_node("--shards", "4", env=SHORT)
    folder = node.data / "exports"
    folder.write_text("not a directory")
    order = trade(node)
    eventually(lambda: f"cannot create {folder}" in node.log(), 60, "the warning")
    assert store_rows(node, "SELECT count(*) FROM postings WHERE kind = 'top_up'") == [(2,)]
    folder.unlink()
    await_export(folder, lambda query: store_rows(node, query),
                 [*EMPTIED, "archived_claims", "archived_slices"])
    assert_audited(node)
    assert_verified(node, folder)
    assert_lookups_name_the_export(node, order, folder)
    node.kill()
    assert_retries_change_nothing(node.start(), order)


@pytest.mark.long
def test_the_orders_of_a_restocked_sale_are_exported_and_its_totals_stay(start_node):
    node = start_node("--shards", "4", env={**SHORT, "DOWNPOUR_LEDGER_RETENTION": "off"})
    command(node, SALE)
    orders = [reserve(node, "sale", user) for user in ("ann", "bob")]
    retried(node, [*(f"ORDER.PAY {order} p" for order in orders), "STOCK.CLOSE sale"])
    eventually(lambda: metric(node, "downpour_retired_skus_total"), 60, "the retirement")
    command(node, f"ORDER.REFUND {orders[0]} r 300 RESTOCK 1")
    node.stop()
    node.env = {**node.env, **SHORT}
    node.start()
    eventually(lambda: len(exported(node.data / "exports", "orders")) == 2, 60, "the export")
    info = command(node, "STOCK.INFO sale")
    assert (info["sold"], info["quarantined"], info["returned"]) == (1, 0, 4)
    assert_audited(node)


@pytest.mark.long
def test_a_lost_disk_is_rebuilt_after_an_export(directory, start_node):
    folder = directory / "exports"
    node = start_node("--shards", "4", "--ledger-exports", str(folder), env={
        **SHORT, "DOWNPOUR_STORE_URL": f"sqlite:{directory}/store.sqlite"})
    order = trade(node)
    await_export(folder, lambda query: store_rows(node, query))
    assert_backed_up(node, folder)
    node.stop()
    shutil.rmtree(node.data)
    record_loss(node).start()
    await_balances(node, BALANCES)
    assert command(node, f"RAIN.GRAB rain {WINNER}")[0] == "closed"
    assert rejection(node, f"ORDER.INFO {order}") == "NOORDER"


def test_nodes_that_differ_delete_by_the_longest_retention(directory, make_node):
    """Events have a short retention on all nodes, so their end shows that the upkeep has run."""
    short = {f"DOWNPOUR_{kind}_RETENTION": "1s" for kind in ("TIMER", "EVENT")}
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=4, env=short)
    node, odd = cluster.nodes["n1"], cluster.nodes["n3"]
    odd.env = odd.env | {"DOWNPOUR_TIMER_RETENTION": "30d"}
    cluster.start().wait_settled()
    for name in "first", "second":
        retried(node, [["TIMER.SET", name, "AT", "+1s"]])
        for is_stored in True, False:
            eventually(lambda name=name, is_stored=is_stored: is_stored == bool(
                store_rows(node, "SELECT 1 FROM outbox WHERE subject = ?", name)), 60)
    assert len(store_rows(node, "SELECT name FROM timers")) == 2
    odd.stop()
    odd.env = odd.env | short
    odd.start()
    eventually(lambda: not store_rows(node, "SELECT name FROM timers"), 60)


@pytest.mark.long
def test_three_nodes_export_each_row_once_although_they_are_killed(directory, make_node, request):
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(server.kill)
    folder = directory / "exports"
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8, store=server.url, env={
        **SHORT, "DOWNPOUR_LEDGER_EXPORTS": str(folder), "DOWNPOUR_WALLET_RETENTION": "1h"}).start()
    cluster.wait_settled()
    await_rooms(cluster)
    node = cluster.nodes[cluster.names[0]]
    for turn in range(3):
        retried(node, [["WALLET.TRANSFER", "external:bank", f"user:{number}", 1, f"{turn}-{number}"]
                       for number in range(3000)])
        [[name]] = eventually(lambda: server.sql(
            "SELECT exporter FROM ledger_period WHERE exported = 0 "
            "OR NOT EXISTS (SELECT 1 FROM postings WHERE kind = 'transfer')", "dp"), 60)
        cluster.nodes[name].kill()
        cluster.nodes[name].start()
        cluster.wait_settled()
        assert_audited(node, "--store", server.url)
    order = trade(node)
    await_export(folder, lambda query: server.sql(query, "dp"))
    assert sum(row["kind"] == "transfer" for row in exported(folder, "postings")) == 18_000
    assert_backed_up(node, folder)
    assert_retries_change_nothing(node, order)
    command(node, "WALLET.TRANSFER external@here:bank user:cy 1 regional")
    eventually(lambda: server.sql("SELECT 1 FROM wallets WHERE balance = -1", "dp"), 60)
    assert_audited(node, "--store", server.url)


@pytest.mark.long
def test_audits_are_clean_while_periods_are_exported(start_node):
    node = start_node("--shards", "4", env={**SHORT, "DOWNPOUR_LEDGER_RETENTION": "3s"})
    wallets.fund(node, 10**6, "user:ann")
    command(node, "STOCK.CREATE open UNITS 1000 PRICE 1 LIMIT 1000 SLICES 2")
    for turn in range(300):
        slices = f"SLICES {1 + turn % 3}"
        command(node, f"RAIN.CREATE r{turn} AMOUNT 90 COUNT 9 {slices} FROM user:ann")
        command(node, f"STOCK.CREATE s{turn} UNITS 9 PRICE 1 {slices}")
        retried(node, [f"RAIN.GRAB r{turn} {user}" for user in range(6)])
        orders = [reserve(node, sku, "ann", request=turn) for sku in ("open", f"s{turn}")]
        time.sleep(0.3)
        assert_audited(node)
        for order in orders:
            command(node, f"ORDER.PAY {order} p WALLET merchant:shop")
        retried(node, [f"RAIN.CLOSE r{turn}", f"STOCK.CLOSE s{turn}"])
        if len(exported(node.data / "exports", "stock")) >= 12:
            break
    assert turn < 299
    assert store_rows(node, "SELECT count(*) FROM orders WHERE sku = 'open'")[0][0] >= turn


@pytest.mark.parametrize("flag, short, enough", [
    ("--ledger-retention", "29d", "30d"), ("--event-retention", "59m", "1h")])
def test_a_short_retention_needs_insecure(directory, flag, short, enough):
    def check(*words):
        return downpour("node", "--check-config", "--data", directory / "data",
                        "--ledger-exports", directory, flag, *words)
    for words in ([short], ["0s", "--insecure"], ["soon"]):
        result = check(*words)
        assert result.returncode != 0 and flag in result.stderr
    for words in ([enough], ["off"], [short, "--insecure"]):
        assert check(*words).returncode == 0


def test_the_exports_need_a_directory(directory):
    result = downpour("node", "--check-config", "--data", directory, "--ledger-retention", "30d")
    assert result.returncode != 0 and "needs --ledger-exports" in result.stderr
