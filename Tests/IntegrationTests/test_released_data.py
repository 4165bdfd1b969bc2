"""A data directory and store that release 22ddd9a wrote: see make_released_data.py."""

import json
import sqlite3
import subprocess
import time
from contextlib import closing

from make_released_data import FIXTURE, PRICE, SHARDS, ask, fields, status
from node import eventually
from operators import audit
from servers import wait_for_lag


def rows(node, sql):
    with closing(sqlite3.connect(node.data / "store.sqlite", timeout=30)) as store:
        return store.execute(sql).fetchall()


def check_replies(resp, replies):
    """Every reply of that release still holds; maps may have more keys."""
    for question, reply in replies:
        if not question[0].endswith(".INFO"):
            assert ask(resp, *question) == reply, question
            continue
        expected = fields(reply)
        if expected["state"] == "reserved" and expected["expires"] < time.time() * 1000:
            expected["state"] = "expired"
        eventually(
            lambda q=question, e=expected: e.items() <= fields(ask(resp, *q)).items(),
            what=f"{question} as {expected}",
        )


def unpack(make_node, **env):
    """The node, not yet started, and what the release recorded."""
    node = make_node("--shards", SHARDS, env={"DOWNPOUR_RETENTION": "3650d", **env})
    # Debian 12's Python lacks the filters of tarfile.
    node.directory.mkdir()
    subprocess.run(["tar", "--no-same-owner", "-xf", FIXTURE, "-C", node.directory], check=True)
    return node, json.loads((node.directory / "replies.json").read_text())


def test_released_data_opens_complete_and_its_due_refunds_can_be_settled(make_node):
    node, recorded = unpack(make_node)
    orders = recorded["orders"]
    assert any((node.data / "snapshots").iterdir())
    assert rows(node, "SELECT count(*) FROM claims") == [(40,)], "the tail is only in the journal"

    node.start()
    assert status(node)["replayedEntries"] > 0
    with node.resp() as resp:
        check_replies(resp, recorded["replies"])
        assert resp.call("RAIN.GRAB open 25")[0] == "repeat"
        assert resp.call("RAIN.GRAB open 30")[0] == "granted"
        # From the snapshot, from the journal's tail, and from the store.
        for sku in ("kettle", "tail", "archived"):
            for ending, payment in (("paid-twice", "p2"), ("cancelled", "p1")):
                order = orders[f"{sku}/{ending}"]
                due = fields(ask(resp, "ORDER.INFO", order))["due"]
                assert due == [["payment", payment, "fen", 2 * PRICE]]
                settle = ("ORDER.REFUND", order, "settle", 2 * PRICE, "PAYMENT", payment)
                assert ask(resp, *settle) == ["refunded"]
                assert ask(resp, *settle) == ["repeat"]
                assert fields(ask(resp, "ORDER.INFO", order))["due"] == []
        check_replies(resp, [one for one in recorded["replies"] if one[0][0] != "RAIN.INFO"])
        outcome, order, _ = resp.call("STOCK.RESERVE kettle 99 1 tap")
        assert outcome == "reserved" and order not in orders.values()
    wait_for_lag([node])
    assert rows(node, "SELECT outcome, count(*), sum(settled_fen) FROM v1_payments GROUP BY 1") == [
        ("captured", 12, 0),
        ("refunded", 6, 12 * PRICE),
    ]
    assert rows(node, "PRAGMA integrity_check") == [("ok",)]
    result = audit(node, "--json")
    report = json.loads(result.stdout)
    assert result.returncode == 0, report
    assert [report[key] for key in ("claims", "orders", "payments", "refunds")] == [51, 18, 18, 12]
