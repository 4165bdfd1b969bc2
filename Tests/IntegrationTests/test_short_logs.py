"""Data directories that are empty, older or damaged: a short log is never served."""

import json
import os
import shutil
import sqlite3
import time
from contextlib import closing

import pytest

from cluster import NAMES, Cluster
from node import downpour, eventually
from recovery import accept_losses, losses, record_loss, recover, recovered
from resp import Failure

PACKETS = 200
# Half of them are text users, whose claims need the pool's secret to be restored.
USERS = [user if user % 2 else f"wx-{user}" for user in range(PACKETS)]


def answer(connection, *words):
    """The reply, or the error's code."""
    try:
        return connection.call(*words)
    except Failure as failure:
        return failure.code


def insist(connection, *words):
    def reply():
        found = answer(connection, *words)
        assert found not in ("TRYAGAIN", "UNKNOWN"), words
        return [found]

    return eventually(reply, 30, f"a reply to {words}")[0]


def fields(connection, *words):
    found = insist(connection, *words)
    assert isinstance(found, list), found
    return dict(zip(found[::2], found[1::2], strict=True))


def pay_orders(connection, users):
    orders = [insist(connection, "STOCK.RESERVE", "sku", user, 1, f"r{user}")[1] for user in users]
    for order in orders:
        assert insist(connection, "ORDER.PAY", order, f"p-{order}")[0] in ("paid", "repeat")
    return orders


def assert_paid(connection, orders):
    for order in orders:
        assert fields(connection, "ORDER.INFO", order)["state"] == "paid"


def assert_remembered(connection, prizes):
    for user, prize in prizes.items():
        assert insist(connection, "RAIN.GRAB", "rain", user)[:3] == ["repeat", *prize]


def close_pools(connection):
    for family, name in (("RAIN", "rain"), ("STOCK", "sku")):
        assert insist(connection, f"{family}.CLOSE", name) == "OK"
        words = (f"{family}.INFO", name)
        eventually(lambda words=words: fields(connection, *words)["state"] == "closed")


def count(store, table):
    with closing(sqlite3.connect(store, timeout=10)) as database:
        return database.execute(f"SELECT count(*) FROM {table}").fetchone()[0]


def wait_stored(store, **rows):
    eventually(lambda: all(count(store, table) == n for table, n in rows.items()), what="the rows")


def operate(node, *words):
    return downpour(*words, "--admin", node.ready["admin"])


def metric(node, name):
    text = node.request("GET", "/metrics", listener="admin").body.decode()
    return int(next(line for line in text.splitlines() if line.startswith(name)).split()[1])


def assert_waits(node):
    eventually(lambda: metric(node, "downpour_shards_waiting") > 0, what="a waiting shard")
    for listener in ("http", "admin"):
        ready = node.request("GET", "/readyz", listener=listener)
        assert ready.status == 503 and b"downpour recover" in ready.body
    shown = recover(node, "--dry-run")
    assert shown.returncode == 1
    assert "their log is short" in shown.stdout and "rain" in shown.stdout


def accept_loss(node):
    return record_loss(node).start().resp()


def replace(data, copy):
    shutil.rmtree(data)
    if copy:
        shutil.copytree(copy, data)


def last_segment(node):
    """The journal file that holds most, and how much of it is used."""
    sizes = {path: len(path.read_bytes().rstrip(b"\0")) for path in node.data.glob("journal/*.log")}
    path = max(sizes, key=sizes.get)
    return path, sizes[path]


def is_idle(node):
    """True if its journal stands still for a second. The disk is probed every two."""
    before = last_segment(node)
    time.sleep(1)
    return last_segment(node) == before


class Single:
    """One node that has granted half a rain and sold some orders; its store is elsewhere."""

    def __init__(self, directory, make_node):
        self.store = directory / "store.sqlite"
        self.env = {"DOWNPOUR_STORE_URL": f"sqlite:{self.store}"}
        self.node = make_node("--cores", "1", env=self.env | {"DOWNPOUR_SEGMENT_BYTES": "262144"})
        with self.node.start().resp() as connection:
            connection.call(f"RAIN.CREATE rain AMOUNT 100000 COUNT {PACKETS} SLICES 4")
            connection.call("STOCK.CREATE sku UNITS 100 PRICE 5 SLICES 4")
        assert self.node.stop() == 0
        self.older = directory / "older"
        shutil.copytree(self.node.data, self.older)
        with self.node.start().resp() as connection:
            self.prizes = {
                user: connection.call("RAIN.GRAB", "rain", user)[1:3] for user in USERS[:100]
            }
            self.orders = pay_orders(connection, range(20))
        wait_stored(self.store, claims=100, payments=20)
        self.node.kill()

    def audit(self):
        return downpour("audit", "--data", self.node.data, env=self.env)

    def assert_recovers(self):
        """After the loss nothing stored is forgotten, and the rain pays out exactly once."""
        connection = accept_loss(self.node)
        assert_remembered(connection, self.prizes)
        assert_paid(connection, self.orders)
        assert fields(connection, "RAIN.INFO", "rain")["quarantined"] > 0
        ready = self.node.request("GET", "/readyz")
        assert ready.status == 200 and b"may have lost" in ready.body
        assert "may have lost" in self.audit().stdout

        # The report and the restored entries outlive the process.
        self.node.kill()
        connection = self.node.start().resp()
        assert_remembered(connection, self.prizes)
        assert metric(self.node, "downpour_shards_possibly_lost") > 0
        assert connection.call("RAIN.RESOLVE rain r1 RELEASE") == "OK"
        late = [insist(connection, "RAIN.GRAB", "rain", user) for user in range(1000, 1150)]
        won = [reply[1:3] for reply in late if reply[0] == "granted"] + [*self.prizes.values()]
        assert len({packet for _, packet in won}) == len(won) == PACKETS
        assert sum(fen for fen, _ in won) == 100000
        assert connection.call("ORDER.REFUND", self.orders[0], "back", 5)[0] == "refunded"
        close_pools(connection)
        wait_stored(self.store, claims=PACKETS, refunds=1)
        stale = self.node.request("POST", "/v1/losses/dismiss?report=earlier", listener="admin")
        assert stale.status == 409 and recover(self.node, "--dry-run").returncode == 1
        for _ in range(2):
            recovered(self.node)
        assert recover(self.node, "--dry-run").returncode == 0
        audit = self.audit()
        assert audit.returncode == 0, audit.stdout


@pytest.fixture
def single(directory, make_node):
    return Single(directory, make_node)


@pytest.mark.parametrize("fault", ["empty", pytest.param("older", marks=pytest.mark.long), "cut"])
def test_a_node_whose_store_is_ahead_grants_nothing(single, fault):
    node = single.node
    if fault == "cut":
        path, used = last_segment(node)
        os.truncate(path, 4096 + (used - 4096) // 4)
    else:
        replace(node.data, single.older if fault == "older" else None)
    connection = node.start().resp()
    assert {answer(connection, "RAIN.GRAB", "rain", user) for user in USERS} == {"TRYAGAIN"}
    assert {answer(connection, "ORDER.INFO", order) for order in single.orders} == {"TRYAGAIN"}
    # The store may have missed entries of the other shards.
    assert metric(node, "downpour_shards_waiting") == 64
    assert_waits(node)
    audit = single.audit()
    assert audit.returncode == 1 and "their log is short" in audit.stdout
    single.assert_recovers()


@pytest.mark.long
def test_a_store_that_returns_stops_the_shards_that_it_contradicts(single, directory):
    node = single.node
    replace(node.data, single.older)
    # The store cannot be opened at first.
    away = directory / "away"
    away.mkdir()
    for path in directory.glob("store.sqlite*"):
        path.rename(away / path.name)
    single.store.mkdir()
    connection = node.start().resp()
    assert {connection.call("RAIN.GRAB", "rain", user)[0] for user in range(5000, 5160)} == {
        "granted"
    }
    connection.call("RAIN.CREATE other AMOUNT 1000 COUNT 100 SLICES 16")
    single.store.rmdir()
    for path in sorted(away.iterdir(), reverse=True):
        path.rename(directory / path.name)
    assert_waits(node)
    assert answer(connection, "RAIN.GRAB", "rain", 7000) == "TRYAGAIN"
    # These logs are longer than the store's by now, and still wait after a restart.
    node.kill()
    assert answer(node.start().resp(), "RAIN.GRAB", "rain", 7000) == "TRYAGAIN"
    single.assert_recovers()
    assert answer(node.resp(), "RAIN.INFO", "other") == "NORAIN"


def test_a_damaged_identity_names_its_remedy(single):
    (single.node.data / "boot").write_bytes(b"x" * 40)
    assert single.node.launch().wait() == 65
    assert "after a lost disk" in single.node.log()


@pytest.mark.long
def test_an_answer_accepts_only_the_loss_that_was_shown(single):
    node = single.node

    def answer_offline(*words):
        return downpour("recover", "--data", node.data, *words)
    assert answer_offline("--yes").returncode == 78
    replace(node.data, None)
    assert_waits(node.start())
    assert "recover --data DIR" in recover(node, "--yes").stderr
    assert answer_offline("--yes").returncode == 75
    node.kill()
    for words in ([], ["--dry-run", "--yes"]):
        shown = answer_offline(*words)
        assert shown.returncode == 1 and "64 shards wait" in shown.stdout
    assert answer_offline("--yes").returncode == 0
    answer = (node.data / "loss-accepted").read_text()
    replace(node.data, single.older)
    (node.data / "loss-accepted").write_text(answer)
    assert_waits(node.start())
    assert not (node.data / "loss-accepted").exists()


def flip_a_bit(node):
    path, used = last_segment(node)
    with open(path, "r+b") as file:
        file.seek(4096 + (used - 4096) // 2)
        byte = file.read(1)[0]
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte ^ 0x10]))
    return path


@pytest.mark.long
def test_a_damaged_journal_names_its_remedy(single):
    path = flip_a_bit(single.node)
    assert single.node.launch().wait() == 65
    assert path.name in single.node.log() and "downpour recover --data" in single.node.log()
    single.assert_recovers()
    assert (single.node.data / "set-aside-1" / "journal" / path.name).exists()


class Three:
    """Three nodes with two copies of each shard, a rain and paid orders."""

    def __init__(self, directory, make_node):
        self.cluster = Cluster(
            directory, make_node, cores=1, replicas=2, shards=16,
            env={"DOWNPOUR_SEGMENT_BYTES": "1048576"},
        )  # fmt: skip
        self.cluster.start().wait_settled()
        self.store = directory / "shared.sqlite"
        self.n1, self.n2, self.n3 = (self.cluster.nodes[name] for name in NAMES)
        with self.n3.resp() as connection:
            insist(connection, f"RAIN.CREATE rain AMOUNT 100000 COUNT {PACKETS} SLICES 16")
            insist(connection, "STOCK.CREATE sku UNITS 400 PRICE 5 SLICES 16")
            self.prizes = {
                user: insist(connection, "RAIN.GRAB", "rain", user)[1:3] for user in USERS[:100]
            }
            self.orders = pay_orders(connection, range(60))

    def leave_n1_alone(self):
        """Kills n2, and n1 once it is the only member of the shards that they shared."""
        self.n2.kill()
        eventually(lambda: self.cluster.seen_by("n1")["unserved"] == 0)
        with self.n1.resp() as connection:
            # Writes to every shard, so that n2 is a member of none.
            self.orders += pay_orders(connection, range(100, 160))
        wait_stored(self.store, claims=100, payments=120)
        self.n1.kill()

    def assert_whole(self):
        with self.n3.resp() as connection:
            assert_remembered(connection, self.prizes)
            assert_paid(connection, self.orders)

    def status(self):
        return operate(self.n3, "cluster", "status")


@pytest.fixture
def three(directory, make_node):
    return Three(directory, make_node)


@pytest.mark.long
def test_an_empty_directory_never_wins_and_the_disk_heals_it(three, directory):
    three.leave_n1_alone()
    disk = three.n1.data.rename(directory / "disk")
    three.n2.start()
    three.n1.start()
    assert_waits(three.n1)
    status = three.status()
    assert status.returncode == 1 and "their log is short" in status.stdout
    assert {one["reason"] for one in losses(three.n1)["waiting"]} == {"otherDirectory"}
    with three.n3.resp() as connection:
        connection.send(b"".join(f"ORDER.INFO {order}\r\n".encode() for order in three.orders))
        replies = [connection.read() for _ in three.orders]
    assert {reply.code for reply in replies if isinstance(reply, Failure)} == {"TRYAGAIN"}

    three.n1.kill()
    replace(three.n1.data, disk)
    three.n1.start()
    three.assert_whole()
    assert fields(three.n3.resp(), "RAIN.INFO", "rain")["quarantined"] == 0
    eventually(lambda: recover(three.n3, "--dry-run").returncode == 0)


@pytest.mark.long
def test_an_accepted_loss_keeps_what_the_store_has(three):
    three.leave_n1_alone()
    replace(three.n1.data, None)
    three.n2.start()
    accept_losses(three.n1.start())
    connection = three.n1.resp()
    three.assert_whole()
    assert fields(connection, "RAIN.INFO", "rain")["quarantined"] > 0
    close_pools(connection)
    three.cluster.wait_settled()
    status = three.status()
    assert status.returncode == 1 and "may have lost" in status.stdout
    recovered(three.n3)
    eventually(lambda: three.status().returncode == 0)
    data = [word for node in three.cluster.nodes.values() for word in ("--data", node.data)]
    audit = downpour("audit", *data, env=three.cluster.env)
    assert audit.returncode == 0, audit.stdout


@pytest.mark.long
def test_a_former_replica_that_has_more_than_the_store_continues(three):
    wait_stored(three.store, claims=100, payments=60)
    with closing(sqlite3.connect(three.store, isolation_level=None, timeout=10)) as lock:
        lock.execute("BEGIN IMMEDIATE")
        with three.n3.resp() as connection:
            three.orders += pay_orders(connection, range(200, 260))
        # A backup notes on its disk, once it is idle, that all before is durable.
        eventually(lambda: is_idle(three.n2))
        three.n2.kill()
        eventually(lambda: three.cluster.seen_by("n1")["unserved"] == 0)
        with three.n1.resp() as connection:
            pay_orders(connection, range(300, 360))
        three.n1.kill()
    replace(three.n1.data, None)
    three.n2.start()
    accept_losses(three.n1.start())
    three.assert_whole()
    assert metric(three.n2, "downpour_shards_possibly_lost") > 0


@pytest.mark.long
def test_a_disk_that_is_lost_in_a_blackout_is_reported(three):
    wait_stored(three.store, claims=100, payments=60)
    for node in three.cluster.nodes.values():
        node.kill()
    replace(three.n1.data, None)
    three.cluster.start()
    three.assert_whole()
    shown = recover(three.n3, "--dry-run", "--json")
    assert shown.returncode == 1
    reports = [one for node in json.loads(shown.stdout)["nodes"] for one in node["possibleLosses"]]
    assert reports and all(one["reason"] == "primaryLost" for one in reports)
    assert all(one["pools"] == ["rain", "sku"] and one["sinceMs"] > 0 for one in reports)
    assert insist(three.n1.resp(), "RAIN.GRAB", "rain", 9000)[0] == "granted"


@pytest.mark.long
def test_a_damaged_replica_is_set_aside_and_copied_again(three):
    wait_stored(three.store, claims=100, payments=60)
    three.n1.kill()
    path = flip_a_bit(three.n1)
    three.n1.start()
    assert (three.n1.data / "set-aside-1" / "journal" / path.name).exists()
    three.assert_whole()
    three.cluster.wait_settled()
    eventually(lambda: recover(three.n3, "--dry-run").returncode == 0)


@pytest.mark.long
def test_pools_that_the_store_never_saw_can_be_closed_and_grant_nothing_twice(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, shards=16, arbiter="store").start()
    cluster.wait_settled()
    n1, n2 = cluster.nodes["n1"], cluster.nodes["n2"]
    connection = n2.resp()
    rains = [f"late-{number}" for number in range(12)]
    store = directory / "shared.sqlite"
    with closing(sqlite3.connect(store, isolation_level=None, timeout=10)) as lock:
        lock.execute("BEGIN IMMEDIATE")
        for rain in rains:
            insist(connection, f"RAIN.CREATE {rain} AMOUNT 1000 COUNT 160 SLICES 16")
        told = {
            (rain, user): insist(connection, "RAIN.GRAB", rain, user)
            for rain in rains
            for user in range(30)
        }
        n1.kill()
    replace(n1.data, None)
    accept_loss(n1)
    for rain in rains:
        created = insist(connection, f"RAIN.CREATE {rain} AMOUNT 1000 COUNT 160 SLICES 16")
        if created != "OK":
            assert created == "EXISTS"
            assert fields(connection, "RAIN.INFO", rain)["state"] in ("closing", "closed")
        told |= {(rain, n): insist(connection, "RAIN.GRAB", rain, n) for n in range(100, 300)}
        packets = [one[2] for key, one in told.items() if key[0] == rain and one[0] == "granted"]
        assert len(packets) == len(set(packets))
        assert insist(connection, "RAIN.CLOSE", rain) == "OK"
        eventually(lambda rain=rain: fields(connection, "RAIN.INFO", rain)["state"] == "closed")
    eventually(lambda: all(rain in recover(n2, "--dry-run").stdout for rain in rains))
