"""Makes released-22ddd9a.tar.xz, the fixture of test_released_data.py.

    python3 Tests/IntegrationTests/make_released_data.py PATH/TO/downpour   # built from 22ddd9a

The archive holds `data/`, with snapshots, a journal tail that neither they nor the store have, and
the SQLite store; and `replies.json`, which records what that release replied about its contents.
"""

import io
import json
import sqlite3
import sys
import tarfile
import tempfile
from contextlib import closing
from pathlib import Path

from node import Node, eventually
from resp import Failure

FIXTURE = Path(__file__).with_name("released-22ddd9a.tar.xz")
SHARDS = 4
PRICE = 500
LONGEST_HOLD_SECONDS = 30 * 24 * 3600


def ask(resp, *words):
    """Repeats a command while the store is catching up."""

    def attempt():
        try:
            return [resp.call(*words)]
        except Failure as failure:
            if failure.code != "TRYAGAIN":
                raise
            return None

    return eventually(attempt, what=f"a reply to {words}")[0]


def fields(flat):
    return dict(zip(flat[::2], flat[1::2], strict=True))


def status(node):
    return node.request("GET", "/v1/status", listener="admin").json()


def sell(resp, sku):
    """One order for each way in which an order can end; the ids by `sku/ending`."""
    resp.call("STOCK.CREATE", sku, "UNITS", 50, "PRICE", PRICE, "LIMIT", 2, "SLICES", 2)
    endings = ["paid", "paid-twice", "cancelled", "part-refunded", "refunded"]
    orders = {
        ending: resp.call("STOCK.RESERVE", sku, user, 2, "tap")[1]
        for user, ending in enumerate(endings)
    }
    resp.call("ORDER.CANCEL", orders["cancelled"])
    for order in orders.values():
        resp.call("ORDER.PAY", order, "p1")
    assert resp.call("ORDER.PAY", orders["paid-twice"], "p2") == ["refund"]
    resp.call("ORDER.REFUND", orders["part-refunded"], "back", 300, "RESTOCK", 1)
    resp.call("ORDER.REFUND", orders["refunded"], "back", 2 * PRICE)
    return {f"{sku}/{ending}": order for ending, order in orders.items()}


def before_the_snapshots(node):
    with node.resp() as resp:
        resp.call("RAIN.CREATE open AMOUNT 10000 COUNT 100 SLICES 2")
        resp.call("RAIN.CREATE archived AMOUNT 900 COUNT 30 KIND luck")
        for user in range(20):
            resp.call("RAIN.GRAB", "open", user)
            resp.call("RAIN.GRAB", "archived", user)
        orders = sell(resp, "kettle") | sell(resp, "archived")
        resp.call("RAIN.CLOSE archived")
        resp.call("STOCK.CLOSE archived")
        for state, hold in (("expired", 1), ("reserved", LONGEST_HOLD_SECONDS)):
            resp.call("STOCK.CREATE", state, "UNITS", 5, "PRICE", PRICE, "HOLD", hold)
            orders[state] = resp.call("STOCK.RESERVE", state, 1, 1, "tap")[1]
        eventually(lambda: fields(resp.call("ORDER.INFO", orders["expired"]))["state"] == "expired")
    eventually(lambda: (status(node)["archivedOrders"], status(node)["archivedClaims"]) == (5, 20))
    return orders


def the_tail(node, orders):
    with node.resp() as resp:
        for user in range(20, 30):
            resp.call("RAIN.GRAB", "open", user)
        orders |= sell(resp, "tail")
        questions = [
            ["RAIN.CLAIMS", rain, user] for rain in ("open", "archived") for user in range(30)
        ]
        questions += [["RAIN.INFO", rain] for rain in ("open", "archived")]
        questions += [["STOCK.INFO", sku] for sku in ("kettle", "archived", "tail", "expired")]
        questions += [["ORDER.INFO", order] for order in orders.values()]
        return {"orders": orders, "replies": [[one, ask(resp, *one)] for one in questions]}


def anonymous(member):
    # With it, a node would take the unpacked directory for a copy.
    if member.name.endswith("/birthmark"):
        return None
    return member.replace(uid=0, gid=0, uname="", gname="", deep=False)


def main(binary):
    with tempfile.TemporaryDirectory() as folder:
        node = Node(
            folder,
            "--shards",
            SHARDS,
            "--segment-bytes",
            1 << 20,
            "--archive-after",
            "1ms",
            "--archive-orders-after",
            "1ms",
        )
        node.binary = binary
        orders = before_the_snapshots(node.start())
        assert node.stop() == 0
        node.start()
        eventually(lambda: status(node)["lagEntries"] == 0)
        with closing(sqlite3.connect(node.data / "store.sqlite", isolation_level=None)) as store:
            # The write lock keeps the tail out of the store.
            store.execute("BEGIN IMMEDIATE")
            replies = json.dumps(the_tail(node, orders)).encode()
            node.kill()
        with tarfile.open(FIXTURE, "w:xz") as archive:
            archive.add(node.data, "data", filter=anonymous)
            member = tarfile.TarInfo("replies.json")
            member.size = len(replies)
            archive.addfile(member, io.BytesIO(replies))
    print(f"{FIXTURE.name}: {FIXTURE.stat().st_size} bytes")


if __name__ == "__main__":
    main(sys.argv[1])
