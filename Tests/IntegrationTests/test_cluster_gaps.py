"""A database that is restored to before nodes were removed, with and without their disks."""

import json

import pytest

import wallets
from cluster import Cluster, free_ports
from node import downpour, eventually
from resp import Failure
from servers import MariaDB, wait_for_lag
from test_replicas import insist
from test_topology_apply import topology

USERS = range(1, 25)
# What a snapshot brings back.
STATE = [
    "* FROM slices", "* FROM v1_rain_totals", "* FROM v1_stock_totals",
    "name, created, closed, leased - taken_back, leases, take_backs FROM pools",
    "order_id, sku, user, user_text, qty, price, state, expires_at, payment, paid_fen, "
    "refunded_fen, restocked, request_hash FROM orders",
    "order_id, payment, fen, outcome, settled_fen FROM payments",
    "order_id, request, fen, restocked, payment FROM refunds",
    "* FROM wallets WHERE balance <> 0 OR held <> 0", "* FROM holds", "* FROM provider_payments",
    "wallet FROM frozen_wallets", "wallet, sum(fen) s FROM postings GROUP BY wallet HAVING s <> 0"]
LOST = ["--without", "n2", "--without", "n3"]
HISTORY = ["* FROM claims", "* FROM postings", "* FROM outbox"]


class Week:
    """A cluster that shrinks to n1 and n4 after its database was dumped."""

    def __init__(self, directory, make_node, maria, **settings):
        self.maria = maria
        self.cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8, spare=["n4"],
                               store=maria.url, env=wallets.SETTINGS | settings).start()
        self.cluster.add("n4")
        self.cluster.wait_linked()
        self.node = self.cluster.nodes["n1"]
        self.resp = self.node.resp()

    def call(self, line):
        return insist(self.resp, *line.split())

    def run(self, *words, code=0):
        done = downpour(*words, "--admin", self.node.ready["admin"], timeout=180)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def feed(self, *words, code=0):
        return self.run("store", "feed", "--store", self.maria.url, *words, code=code)

    def audit(self):
        return self.run("audit", "--full", "--store", self.maria.url)

    def drain(self):
        wait_for_lag([self.cluster.nodes[name] for name in self.cluster.names])
        eventually(lambda: not self.maria.number_of(
            "SELECT coalesce(sum(fen), 0) FROM wallet_transit"))

    def rows(self, queries):
        self.drain()
        return {query: sorted(self.maria.sql(f"SELECT {query}", "dp")) for query in queries}

    def shrink(self):
        self.drain()
        self.cluster.names = ["n1", "n4"]
        moved = topology(self.cluster, "apply", self.cluster.file_of(self.cluster.names))
        assert moved.returncode == 0, moved.stderr
        for name in ("n2", "n3"):
            assert self.cluster.nodes[name].stop() == 0

    def restore(self, dump):
        self.maria.sql("SET GLOBAL read_only = 1")
        self.maria.restore(dump)
        self.maria.sql("SET GLOBAL read_only = 0")
        done = downpour("cluster", "arbiter", "accept", "--without", "n2", "--without", "n3",
                        env={"DOWNPOUR_STORE_URL": self.maria.url})
        assert done.returncode == 0, done.stdout + done.stderr

    def top_up(self, user, send=wallets.callback):
        body = {"payment": f"top-{user}", "fen": 1000, "wallet": f"user:{user}"}
        return send(self.node, body)


@pytest.fixture
def maria(directory):
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    yield server
    server.kill()


def trade(week):
    """Uses pools and wallets before the dump, before the shrink and after it.

    Returns the dump, and the orders that were refunded once in between.
    """
    call = week.call
    call("STOCK.CREATE old UNITS 800 PRICE 500 SLICES 8 HOLD 3600")
    old = {user: call(f"STOCK.RESERVE old {user} 1 r")[1] for user in USERS}
    for user in USERS:
        call(f"WALLET.TRANSFER external:bank user:{user} 5000 fund-{user}")
    week.drain()
    holds = [call(f"WALLET.HOLD user:{user} user:0 7 h TTL 3600")[1] for user in USERS]
    week.drain()
    dump = week.maria.dump()

    call("STOCK.CREATE new UNITS 800 PRICE 300 SLICES 8 HOLD 3600")
    call("RAIN.CREATE rain AMOUNT 4000 COUNT 400 SLICES 8 FROM user:1")
    new = {user: call(f"STOCK.RESERVE new 买家{user} 1 r")[1] for user in USERS}
    for user in USERS:
        assert week.top_up(user) == "credited"
        for line in (
                f"RAIN.CREATE small{user} AMOUNT 20 COUNT 2", f"RAIN.GRAB rain {user}",
                f"ORDER.PAY {old[user]} p 500", f"ORDER.REFUND {old[user]} back 100",
                f"ORDER.PAY {old[user]} twice 500",
                f"ORDER.REFUND {old[user]} due 200 PAYMENT twice",
                f"WALLET.TRANSFER user:{user} user:{user + 1} {user} gift",
                f"WALLET.FREEZE user:cheat{user}"):
            call(line)
    for hold in holds[::2]:
        call(f"WALLET.VOID {hold}")
    week.shrink()
    for user in USERS:
        call(f"ORDER.PAY {new[user]} p 300")
        call(f"RAIN.GRAB small{user} 1")
    return dump, old


def test_a_restore_after_a_shrink_with_and_without_the_disks(directory, make_node, maria):
    week = Week(directory, make_node, maria)
    dump, orders = trade(week)
    state, history = week.rows(STATE), week.rows(HISTORY)

    week.restore(dump)
    eventually(lambda: "removed nodes n2, n3" in week.run("cluster", "status", code=1))
    assert "--accept-gaps" in week.feed(code=1)
    assert "nodes n3 may have" in week.feed("--accept-gaps", *LOST[:2], code=1)
    assert "readable data directory" in week.feed("--data", directory, code=78)
    disks = [word for name in ("n2", "n3") for word in ("--data", week.cluster.nodes[name].data)]
    assert json.loads(week.feed(*disks, "--accept-gaps", "--json"))["gaps"] == []
    assert week.rows(STATE + HISTORY) == state | history
    eventually(lambda: week.run("cluster", "status"))

    week.restore(dump)
    assert "gap in shard" in week.feed("--accept-gaps", *LOST)
    assert week.rows(STATE) == state
    events = maria.sql("SELECT * FROM outbox", "dp")
    lost = {row[3] for row in history["* FROM outbox"] if row[2].startswith("order.")
            and row not in events}
    assert lost and lost == {one for [one] in maria.sql("SELECT order_id FROM gap_orders", "dp")}
    assert maria.number_of("SELECT count(*) FROM claims WHERE pool LIKE 'small%'") == len(USERS)
    assert "postings may be missing" in str(week.call("WALLET.STATEMENT user:3"))
    assert week.node.request("GET", "/v1/users/3/claims", listener="admin").json()["gaps"]

    for user in USERS:
        week.call(f"RAIN.GRAB rain {user + 100}")
        week.call(f"ORDER.REFUND {orders[user]} rest 400 RESTOCK 1")
    week.call("RAIN.CLOSE rain")
    week.drain()
    assert maria.number_of("SELECT count(*) FROM claims WHERE user > 100") == len(USERS)
    assert maria.number_of("SELECT count(*) FROM orders WHERE state = 'refunded'") == len(USERS)
    assert "accepted gaps" in week.audit()
    nodes = [week.cluster.nodes[name] for name in week.cluster.names]
    eventually(lambda: not any(
        node.request("GET", "/v1/status", listener="admin").json()["storeBlocked"]
        for node in nodes))


def reply_or_gap(week, line):
    try:
        return week.resp.call(line)
    except Failure as failure:
        assert "gap in shard" in failure.text, line
        return "gap"


@pytest.mark.long
def test_what_had_left_memory_is_named_as_a_gap_and_not_done_twice(directory, make_node, maria):
    week = Week(directory, make_node, maria, DOWNPOUR_ARCHIVE_AFTER="1s",
                DOWNPOUR_ARCHIVE_ORDERS_AFTER="1s",
                DOWNPOUR_WALLET_RETENTION="1s", DOWNPOUR_CHECKPOINT_INTERVAL="2s")
    call = week.call
    call("STOCK.CREATE sku UNITS 800 PRICE 500 SLICES 8")
    orders = [call(f"STOCK.RESERVE sku {user} 1 r")[1] for user in USERS]
    for order in orders[::2]:
        call(f"ORDER.PAY {order} p 500")
    week.drain()
    dump = maria.dump()
    call("RAIN.CREATE rain AMOUNT 4000 COUNT 400 SLICES 8")
    for user, order in zip(USERS, orders):
        assert week.top_up(user) == "credited"
        for line in (f"RAIN.GRAB rain {user}", f"ORDER.PAY {order} p 500",
                     f"ORDER.REFUND {order} back 100"):
            call(line)
    call("RAIN.CLOSE rain")
    call("STOCK.CLOSE sku")
    eventually(lambda: maria.number_of("SELECT count(DISTINCT pool_key) FROM retired_rains") == 2)
    week.shrink()
    for order in orders:
        call(f"ORDER.REFUND {order} later 50")
    groups = [[f"RAIN.CLAIMS rain {user}" for user in USERS],
              [f"ORDER.REFUND {order} back 100" for order in orders]]
    before = {line: call(line) for lines in groups for line in lines}
    balances = week.rows(["* FROM wallets"])

    week.restore(dump)
    week.feed("--accept-gaps", *LOST)
    for lines in groups:
        replies = {line: reply_or_gap(week, line) for line in lines}
        assert "gap" in replies.values()
        assert all(replies[line] in ("gap", before[line]) for line in lines), replies
    assert {week.top_up(user, wallets.post_callback).status for user in USERS} == {200, 503}
    assert week.rows(["* FROM wallets"]) == balances
    week.audit()
    eventually(lambda: not maria.number_of(
        "SELECT count(*) FROM gaps g LEFT JOIN log_cuts c USING (shard) "
        "WHERE coalesce(c.sequence, 0) < g.last_sequence"), what="a cut behind the gaps")
    week.audit()


@pytest.mark.long
def test_status_fails_while_the_database_rejects_rows(directory, make_node, maria):
    week = Week(directory, make_node, maria)
    week.call("RAIN.CREATE rain AMOUNT 10 COUNT 1")
    week.shrink()
    eventually(lambda: week.run("cluster", "status"))
    maria.sql("ALTER TABLE claims ADD CONSTRAINT small CHECK (amount < 5)", "dp")
    week.call("RAIN.GRAB rain 1")
    eventually(lambda: "writes no rows" in week.run("cluster", "status", code=1))
    maria.sql("ALTER TABLE claims DROP CONSTRAINT small", "dp")
    eventually(lambda: week.run("cluster", "status"))
