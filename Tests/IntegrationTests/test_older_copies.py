"""A node is started on a copy of its directory that was taken while it ran."""

import shutil
import signal
import sqlite3
from contextlib import closing, nullcontext

import pytest

import wallets
from cluster import Cluster
from node import downpour
from raw_websocket import PATIENCE_SECONDS
from rooms import command, wait_for

MERCHANTS = [f"merchant:m{number}" for number in range(40)]
LOST_FEN = 1_000


def pay(node, request, fen):
    wallets.retried(node, [["WALLET.TRANSFER", f"external:downpour-load.{number}", merchant, fen,
                            request]
                           for number, merchant in enumerate(MERCHANTS)])


def reserve(node, users):
    return {reply[1] for reply in wallets.retried(
        node, [["STOCK.RESERVE", "sku", user, 1, "r"] for user in users])}


def rollbacks(cluster):
    pages = (node.request("GET", "/metrics", listener="admin").body.decode()
             for node in cluster.nodes.values())
    return sum(float(line.split()[-1]) for page in pages for line in page.splitlines()
               if line.startswith("downpour_shard_rollbacks_total"))


def lagging_store(cluster):
    """Holds the write lock of the shared store, so that no entry reaches it."""
    if not cluster.env:
        return nullcontext()
    database = sqlite3.connect(
        cluster.directory / "shared.sqlite", timeout=PATIENCE_SECONDS, isolation_level=None)
    database.execute("BEGIN IMMEDIATE")
    return closing(database)


def start(directory, make_node, arbiter):
    cluster = Cluster(directory, make_node, cores=1, shards=16, arbiter=arbiter).start()
    command(cluster.nodes["n3"], "STOCK.CREATE sku UNITS 4000 PRICE 5 SLICES 16 HOLD 3600")
    return cluster


def roll_back(cluster):
    """Makes n1 lose three rounds of payments and some orders. Returns the ids of those orders."""
    n1, node, copy = cluster.nodes["n1"], cluster.nodes["n3"], cluster.directory / "copy"
    # A shard draws the number of its first order at random.
    reserve(node, range(200))
    with lagging_store(cluster):
        n1.signal(signal.SIGSTOP)
        shutil.copytree(n1.data, copy)
        n1.signal(signal.SIGCONT)
        for turn in (1, 2, 3):
            pay(node, f"lost-{turn}", LOST_FEN)
            wallets.await_balances(node, dict.fromkeys(MERCHANTS, turn * LOST_FEN))
        orders = reserve(node, range(200, 300))
        n1.kill()
    shutil.rmtree(n1.data)
    copy.rename(n1.data)
    n1.start()
    cluster.wait_linked()
    return orders


def await_credits(node, fen):
    wait_for(lambda: {one % LOST_FEN for one in wallets.balances(node, MERCHANTS).values()}, {fen},
             "the new credits")


def test_no_order_id_is_reused_and_no_credit_is_dropped(directory, make_node):
    cluster = start(directory, make_node, "store")
    node = cluster.nodes["n3"]
    lost = roll_back(cluster)
    assert not lost & reserve(node, range(300, 400))
    pay(node, "new", 7)
    await_credits(node, 7)
    assert rollbacks(cluster) > 0

    def exit_code(*words):
        return downpour(*words, "--admin", node.ready["admin"], env=cluster.env).returncode
    wait_for(lambda: exit_code("audit"), 1, "an audit that fails")
    wait_for(lambda: exit_code("recover", "--yes"), 0, "the repair")
    wait_for(lambda: exit_code("audit"), 0, "a clean audit")


@pytest.mark.long
def test_a_crash_is_no_rollback(directory, make_node):
    cluster = start(directory, make_node, "store")
    node = cluster.nodes["n3"]
    pay(node, "old", LOST_FEN)
    cluster.nodes["n1"].kill()
    cluster.nodes["n1"].start()
    pay(node, "new", 7)
    wallets.await_balances(node, dict.fromkeys(MERCHANTS, LOST_FEN + 7))
    assert rollbacks(cluster) == 0
    audit = downpour("audit", "--admin", node.ready["admin"], env=cluster.env)
    assert audit.returncode == 0, audit.stdout + audit.stderr


@pytest.mark.long
def test_a_cluster_without_an_arbiter_counts_the_rollback(directory, make_node):
    cluster = start(directory, make_node, "none")
    roll_back(cluster)
    pay(cluster.nodes["n3"], "new", 7)
    wait_for(lambda: rollbacks(cluster) > 0, True, "the metric")
