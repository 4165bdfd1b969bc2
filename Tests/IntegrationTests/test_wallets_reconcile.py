"""`downpour reconcile`: providers' bills against the books."""

import csv
import io
import json
import sqlite3
import zipfile
from contextlib import closing
from datetime import datetime

import pytest

import bills
import wallets
from bills import Line
from coordination import store_rows
from node import downpour
from room_fixtures import shared_nodes
from rooms import wait_for

DAY = "2026-03-04"
NOON_MS = int(datetime.fromisoformat(f"{DAY}T12:00+08:00").timestamp() * 1000)
A, B, C, OLD, YESTERDAY = (f"420000123420260304567890123{digit}" for digit in range(5))
# In the form of the cashier's own ids; other refunds are known only with their payment.
R1, R2, R3 = (f"r{number:031}" for number in (1, 2, 3))
LINES = [Line(A, 123_450, product='"大"壶, 2个'), Line(B, 500), Line(C, 700), Line(OLD, 900),
         Line(A, 1000, refund=R1)]
CLEAN = {"from": DAY, "to": DAY, "payments": 4, "paymentsFen": 125_550, "refunds": 1,
         "refundsFen": 1000, "matched": 5, "matchedFen": 124_550, "suspended": 1,
         "suspendedFen": 700, "payouts": 4, "payoutsFen": 1000, "feesFen": 746, "differences": 0}
PAYOUTS = [f"o{number:031}" for number in range(8)]
providers = pytest.mark.parametrize("provider", ["wechat", "alipay"])


@pytest.fixture(scope="module")
def reconcile():
    """Runs the command on the books of a node whose callbacks were moved to DAY."""
    with shared_nodes() as (_, make):
        node = make(env=wallets.SETTINGS).start()
        for payment, fen in ((A, 123_450), (B, 500), (OLD, 900), (YESTERDAY, 1)):
            wallets.callback(node, {"payment": payment, "fen": fen, "wallet": "user:1"})
        wallets.callback(node, {"payment": C, "fen": 700, "order": "1001z00000000"})
        wallets.await_postings(node, "external:suspense", [("suspense", 700)])
        booked = ("SELECT (SELECT count(*) FROM trades WHERE state = 'paid'), count(*) "
                  "FROM provider_payments")
        wait_for(lambda: store_rows(node, booked), [(4, 4)], "the top-ups")
        with closing(sqlite3.connect(f"{node.data}/store.sqlite")) as store:
            store.executemany(
                "INSERT INTO trades (id, kind, provider, state, fen)"
                " VALUES (?, 'payout', 'acme', ?, ?)",
                zip(PAYOUTS, ["succeeded"] * 4 + ["stuck", "failed", "failed"],
                    range(100, 800, 100), strict=False))
            # B was booked a day late, and OLD by a release without the table `trades`.
            store.executescript(f"""
                INSERT INTO trades (id, kind, provider, state, fen) VALUES
                    ('{R1}', 'refund', 'acme', 'succeeded', 1000),
                    ('{R2}', 'refund', 'acme', 'failed', 5),
                    ('{R3}', 'refund', 'x', 'succeeded', 5);
                UPDATE trades SET created_at = {NOON_MS}, ended_at = {NOON_MS}, paid_at = {NOON_MS};
                UPDATE provider_payments SET received_at = {NOON_MS};
                UPDATE trades SET paid_at = paid_at - 86400000 WHERE transaction_id = '{YESTERDAY}';
                UPDATE trades SET ended_at = ended_at + 86400000 WHERE transaction_id = '{B}';
                DELETE FROM trades WHERE transaction_id = '{OLD}'""")
        yield lambda path, *more: downpour(
            "reconcile", "acme", path, "--data", node.data, "--json", *more)


@providers
def test_a_downloaded_bill_equals_the_books(reconcile, provider, tmp_path):
    result = reconcile(bills.download(provider, DAY, LINES, tmp_path / "bill"))
    assert result.returncode == 0, result.stdout + result.stderr
    assert json.loads(result.stdout) == CLEAN


@providers
def test_each_difference_is_listed_once(reconcile, provider, tmp_path):
    strangers = [Line(f"new{number}", 1000) for number in range(600)]
    lines = [Line(A, 123_400), Line(C, 700), Line(C, 700), Line(A, 5, R2), *strangers]
    result = reconcile(bills.download(provider, DAY, lines, tmp_path / "bill"))
    *found, totals = map(json.loads, result.stdout.splitlines())
    assert (result.returncode, totals["differences"], found[-1]["feeFen"]) == (1, len(found), 6)
    assert sorted((one["problem"], one["id"]) for one in found) == sorted([
        ("amount", A), ("repeated", C), ("state", R2), ("not-on-bill", B), ("not-on-bill", OLD),
        ("not-on-bill", R1), *(("not-in-books", one.transaction) for one in strangers)])


@providers
def test_payouts_are_compared_with_the_accounts_bill(reconcile, provider, tmp_path):
    good, other, missing, bounced, stuck, returned, failed, unknown = PAYOUTS
    text, path = bills.funds(provider, DAY, [
        (good, -100, False), (good, -2, True), (other, -201, False), (bounced, 400, False),
        (stuck, -500, False), (returned, 600, False), (failed, -700, False), (failed, 700, False),
        (unknown, -800, False), (R1, -1000, False), (A, 123_450, False)]), tmp_path / "bill"
    path.write_bytes(text.encode("gbk"))
    assert "give --encoding gbk" in reconcile(path).stderr
    result = reconcile(path, "--encoding", "GBK")
    *found, totals = map(json.loads, result.stdout.splitlines())
    assert sorted((one["id"], one["problem"]) for one in found) == [
        (other, "amount"), (missing, "not-on-bill"), (bounced, "state"), (stuck, "state"),
        (unknown, "not-in-books")]
    assert (totals["matched"], totals["payoutsFen"], totals["feesFen"]) == (2, 601, 2)
    lines = text.splitlines(keepends=True)
    for damaged, words in (
            (text.replace("2.01", "2"), "amounts were changed"), ("".join(lines[:-1]), "cut off"),
            ("".join(line for line in lines if stuck not in line), "lines were lost")):
        path.write_text(damaged)
        result = reconcile(path)
        assert (result.returncode, result.stdout) == (65, "") and words in result.stderr, words


def text_of(provider):
    lines = [line._replace(product="茶") for line in LINES]
    return "".join(getattr(bills, provider)(DAY, lines)).removeprefix("\ufeff")


@providers
@pytest.mark.parametrize(("encoding", "separator", "amount"), [
    ("gbk", ",", "1234.5"), ("utf-8-sig", ";", "1.234,50"), ("utf-16", "\t", "¥1,234.50")])
def test_a_spreadsheet_changes_nothing(reconcile, provider, tmp_path, encoding, separator, amount):
    saved = io.StringIO()
    for line in text_of(provider).replace("`", "").replace(DAY, "2026/3/4").splitlines():
        cells = [amount if cell == "1234.50" else cell for cell in line.split(",")]
        csv.writer(saved, delimiter=separator).writerow(cells + [""] * (30 - len(cells)))
    (tmp_path / "bill").write_bytes(saved.getvalue().encode(encoding))
    result = reconcile(tmp_path / "bill", "--encoding", encoding.removesuffix("-sig"))
    assert json.loads(result.stdout or "{}") == CLEAN, result.stderr


@providers
def test_a_damaged_bill_names_what_was_lost(reconcile, provider, tmp_path):
    text, path = text_of(provider), tmp_path / "bill"
    lines = text.splitlines(keepends=True)
    for data, words in (
            (bills.download(provider, DAY, LINES, path).read_bytes()[:-9], "damaged or cut off"),
            (text.replace(B, "4.2E+27").encode(), "lost its last digits"),
            (text.replace("1234.50", "1235").encode(), "amounts were changed"),
            ("".join(lines[:-3]).encode(), "may be cut off"),
            ("".join(line for line in lines if B not in line).encode(), "lines were lost"),
            (text.encode("ascii", "replace"), "no header")):
        path.write_bytes(data)
        result = reconcile(path)
        assert (result.returncode, result.stdout) == (65, "") and words in result.stderr, words


def test_a_bill_in_another_encoding_is_not_left_out_of_an_archive(reconcile, tmp_path):
    with zipfile.ZipFile(bills.download("alipay", DAY, LINES, tmp_path / "bill"), "a") as archive:
        archive.writestr("wechat.csv", text_of("wechat"))
    for encoding in ("gbk", "utf-8"):
        result = reconcile(tmp_path / "bill", "--encoding", encoding)
        assert (result.returncode, result.stdout) == (65, "") and "encodings" in result.stderr


def test_a_desktops_files_in_an_archive_are_skipped(reconcile, tmp_path):
    with zipfile.ZipFile(bills.download("alipay", DAY, LINES, tmp_path / "bill"), "a") as archive:
        for name in (".DS_Store", "账单/.DS_Store", "._a.csv", "__MACOSX/._a.csv", "Thumbs.db"):
            archive.writestr(name, b"\0\0\0\1Bud1\xff\xff")
    result = reconcile(tmp_path / "bill")
    assert json.loads(result.stdout or "{}") == CLEAN, result.stderr


def test_an_ambiguous_date_is_not_guessed(reconcile, tmp_path):
    path = tmp_path / "bill"
    path.write_text(text_of("wechat").replace(DAY, "3/4/2026"))
    assert "with --date" in reconcile(path).stderr
    assert json.loads(reconcile(path, "--date", DAY).stdout) == CLEAN
