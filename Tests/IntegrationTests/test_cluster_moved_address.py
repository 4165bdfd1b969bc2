"""The database's address moves, while the old server keeps its connections and takes writes."""

import contextlib
import itertools
import json
import select
import signal
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

import wallets
from cluster import NAMES, Cluster
from etcd_servers import Etcd
from failover import status, wait_works
from managed_database import managed_database
from node import downpour, eventually, never
from operators import admin_url, operate
from servers import wait_for_lag

ARBITERS = ["store", "etcd"]
_requests = itertools.count()


@pytest.fixture
def database(directory):
    with managed_database(directory) as made:
        yield made


@pytest.fixture
def start(database, directory, make_node, request):
    def start(arbiter, url=database.url, spare=()):
        env = {}
        if arbiter == "etcd":
            etcd = Etcd(directory)
            request.addfinalizer(etcd.kill)
            env["DOWNPOUR_ETCD_URLS"] = etcd.start().urls
        cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8, store=url, env=env,
                          arbiter=arbiter, spare=spare).start()
        wait_works(cluster.nodes["n1"])
        pay(cluster.nodes["n1"], 20)
        wait_for_lag(cluster.nodes.values())
        return cluster
    return start


def pay(node, count=1):
    """Returns the wallets, each of which has got one fen."""
    names = [f"user:{next(_requests)}" for _ in range(count)]
    wallets.fund(node, 1, *names)
    return names


def stored(server):
    return {row[0] for row in server.sql("SELECT wallet FROM v1_wallets WHERE balance = 1", "dp")}


def wait_stored(server, names):
    eventually(lambda: set(names) <= stored(server), 90, "the rows at the address")


@contextlib.contextmanager
def traffic(node):
    stop, paid = threading.Event(), []

    def run():
        while not stop.wait(0.1):
            paid.extend(pay(node))

    with ThreadPoolExecutor() as pool:
        running = pool.submit(run)
        try:
            yield paid
        finally:
            stop.set()
        running.result()


def audit(cluster):
    return operate(cluster.nodes["n1"], "audit", env=cluster.env, check=False)


def reads_from_the_store(node):
    """A query and a consumer each see what has just happened."""
    [wallet], timer = pay(node), f"timer-{next(_requests)}"
    wallets.attempt(node, "TIMER.SET", timer, "AT", 1_700_000_000_000)
    eventually(lambda: "external:bank" in str(wallets.attempt(node, "WALLET.HISTORY", wallet)), 30)
    eventually(lambda: f'"{timer}"' in str(wallets.attempt(node, "EVENTS.READ", "books")), 30)


def ends_right(cluster, database, paid):
    wait_stored(database.new, paid)
    wait_works(cluster.nodes["n1"])
    left = stored(database.old)
    wait_stored(database.new, pay(cluster.nodes["n2"], 30))
    assert stored(database.old) == left
    done = audit(cluster)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize(("arbiter", "seconds"), [
    pytest.param(*case, marks=() if case == ("store", 1) else pytest.mark.long)
    for case in itertools.product(ARBITERS, [1, 12, 60])])
def test_all_rows_follow_the_address_after_a_hang(database, start, arbiter, seconds):
    cluster = start(arbiter)
    first = cluster.nodes["n1"]
    wallets.attempt(first, "EVENTS.SET", "books")
    reads_from_the_store(first)
    with traffic(first) as paid:
        with database.hanging():
            database.move()
            moved = time.monotonic()
            wakes = threading.Timer(seconds, database.old.process.send_signal, [signal.SIGCONT])
            wakes.start()
            wait_stored(database.new, pay(first, 30))
            print(f"rows followed after {time.monotonic() - moved:.1f} s")
            wakes.join()
        wait_stored(database.new, pay(first, 30))
    ends_right(cluster, database, paid)
    reads_from_the_store(first)
    if arbiter == "store":
        eventually(lambda: database.new.number_of("SELECT generation FROM arbiter_state"), 60)
    # The arbiter has followed too, so a node can restart.
    assert cluster.nodes["n3"].stop(60) == 0
    cluster.nodes["n3"].start()
    wait_works(first)


@pytest.mark.long
@pytest.mark.parametrize("arbiter", ARBITERS)
def test_a_shrink_just_after_the_move_needs_no_removed_disk(database, start, arbiter):
    cluster = start(arbiter, spare=["n4"])
    first = cluster.nodes["n1"]
    operate(first, "topology", "apply", cluster.add("n4"))
    database.detach_replica()
    database.move()
    paid = pay(first, 60)
    if arbiter == "store":
        eventually(lambda: database.new.number_of("SELECT generation FROM arbiter_state"), 60)
        wait_works(first)
    operate(first, "topology", "apply", cluster.file_of(NAMES))
    operate(first, "store", "dumped")
    assert set(paid) <= stored(database.new)
    cluster.nodes.pop("n4").kill()
    ends_right(cluster, database, paid)


@pytest.mark.long
def test_audit_and_dumped_fail_while_the_address_lacks_rows(database, start):
    cluster = start("etcd", spare=["n4"])
    first = cluster.nodes["n1"]
    operate(first, "topology", "apply", cluster.add("n4"))
    database.detach_replica()
    paid = pay(first, 60)
    operate(first, "topology", "apply", cluster.file_of(NAMES))
    database.new.sql("SET GLOBAL read_only = 1")
    database.relay.target = database.new.port

    done = operate(first, "store", "dumped", check=False)
    assert done.returncode == 1 and "lacks entries" in done.stderr, done.stderr
    eventually(lambda: "acknowledged long ago" in audit(cluster).stdout, 60, "the audit's finding")
    assert audit(cluster).returncode == 1
    shown = status(first).stdout
    assert "cannot be written" in shown and "downpour store dumped" in shown, shown

    removed = cluster.nodes.pop("n4")
    assert removed.stop(60) == 0
    journals = [word for place in [removed.data, *map(admin_url, cluster.nodes.values())]
                for word in ("--data", place)]
    done = downpour("audit", *journals, env=cluster.env)
    assert done.returncode == 1 and "acknowledged long ago" in done.stdout, done.stdout

    database.new.sql("SET GLOBAL read_only = 0")
    eventually(lambda: operate(first, "store", "feed", "--data", removed.data, env=cluster.env), 90)
    wait_stored(database.new, paid)
    operate(first, "store", "dumped")


@pytest.mark.long
def test_every_check_fails_while_only_removed_disks_have_some_rows(database, start):
    cluster = start("etcd", spare=["n4", "n5"])
    third = cluster.nodes["n3"]
    database.detach_replica()
    paid = pay(third, 99)
    cluster.add("n4")
    cluster.add("n5")
    operate(third, "topology", "apply", cluster.file_of(["n3", "n4", "n5"]))
    database.move()
    assert operate(third, "store", "dumped", check=False).returncode == 1
    removed = [cluster.nodes.pop(name) for name in ("n1", "n2")]
    assert [node.stop(60) for node in removed] == [0, 0]
    eventually(lambda: "the store lacks entries" in status(third).stdout, 60, "the remedy")
    assert status(third).returncode == 1 and set(paid) - stored(database.new)
    for words in (["audit"], ["store", "dumped"]):
        done = operate(third, *words, env=cluster.env, check=False)
        assert done.returncode == 1 and "lacks entries" in done.stdout + done.stderr, done

    disks = [word for node in removed for word in ("--data", node.data)]
    operate(third, "store", "feed", *disks, env=cluster.env)
    wait_stored(database.new, paid)
    wait_works(third)
    operate(third, "store", "dumped")


@pytest.mark.long
@pytest.mark.parametrize("arbiter", ARBITERS)
def test_rows_leave_an_old_server_that_keeps_a_lock(database, start, arbiter):
    """A commit that waits for the promoted replica holds its locks for good."""
    cluster = start(arbiter)
    first = cluster.nodes["n1"]
    blocker = database.old.hold("BEGIN; SELECT count(*) INTO @n FROM dp.watermarks FOR UPDATE")
    paid = pay(first, 60)
    eventually(lambda: all(b"is locked" in node.request("GET", "/v1/status", listener="admin").body
                           for node in cluster.nodes.values()), 60, "failing writers")
    database.move()
    wait_stored(database.new, paid)
    blocker.communicate()
    ends_right(cluster, database, paid)


@pytest.mark.long
@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_status_fails_while_only_old_connections_work(database, start, fault):
    cluster = start("etcd")
    first = cluster.nodes["n1"]
    getattr(database.new, fault)()
    database.relay.target = database.new.port
    moved = time.monotonic()
    eventually(lambda: "are not proved" in status(first).stdout, 60, "the finding")
    print(f"status failed after {time.monotonic() - moved:.1f} s")
    done = status(first, "--json")
    assert done.returncode == 1 and json.loads(done.stdout)["storeFindings"]
    # A proof that cannot connect closes nothing.
    wait_stored(database.old, pay(first, 20))
    database.relay.target = database.old.port
    wait_works(first)


@pytest.mark.long
@pytest.mark.parametrize("arbiter", ARBITERS)
def test_a_restarted_node_passes_over_a_former_primary_in_its_url(database, start, arbiter):
    hosts = f"127.0.0.1:{database.old.port},127.0.0.1:{database.new.port}"
    cluster = start(arbiter, f"mysql://dp:secret@{hosts}/dp")
    first, _, third = cluster.nodes.values()
    database.old.sql("SET GLOBAL read_only = 1")
    database.detach_replica()
    database.old.stop()
    wait_stored(database.new, pay(first, 30))
    wait_works(first)
    database.old.start()
    database.old.sql("SET GLOBAL read_only = 0")
    left = stored(database.old)
    assert third.stop(60) == 0
    third.start()
    wait_works(first)
    ends_right(cluster, database, pay(third, 40))
    assert stored(database.old) == left


@pytest.mark.long
@pytest.mark.parametrize("arbiter", ARBITERS)
def test_a_former_primary_gets_no_rows_while_its_successor_is_away(database, start, arbiter):
    hosts = f"127.0.0.1:{database.old.port},127.0.0.1:{database.new.port}"
    cluster = start(arbiter, f"mysql://dp:secret@{hosts}/dp")
    first = cluster.nodes["n1"]
    database.old.sql("SET GLOBAL read_only = 1")
    database.detach_replica()
    wait_stored(database.new, pay(first, 30))
    if arbiter == "store":
        eventually(lambda: database.new.number_of("SELECT generation FROM arbiter_state"), 60)
    wait_works(first)
    database.old.sql("SET GLOBAL read_only = 0")
    database.new.stop()
    paid = pay(first, 60)
    never(lambda: stored(database.old) & set(paid), 10)
    database.new.start()
    ends_right(cluster, database, paid)


@pytest.mark.long
def test_a_renounced_server_gets_no_rows_when_the_address_leads_back_to_it(database, start):
    cluster = start("store")
    first = cluster.nodes["n1"]
    database.promote()
    eventually(lambda: database.new.number_of("SELECT generation FROM arbiter_state"), 60)
    wait_works(first)
    database.lead_to(database.old)
    # The first node that meets the server revokes its pin, and raises its generation.
    eventually(lambda: database.old.number_of("SELECT generation FROM arbiter_state"), 60)
    paid = pay(first, 30)
    never(lambda: stored(database.old) & set(paid), 8)
    assert status(first).returncode == 1
    database.relay.target = database.new.port
    ends_right(cluster, database, paid)


@pytest.mark.long
def test_old_connections_are_kept_while_no_new_one_works(database, make_node):
    node = make_node(env={"DOWNPOUR_STORE_URL": database.url}).start()
    wallets.attempt(node, "EVENTS.SET", "books")
    reads_from_the_store(node)
    database.old.sql("ALTER USER dp@'127.0.0.1' IDENTIFIED BY 'changed'")
    # Connections are renewed after five minutes.
    end = time.monotonic() + 310
    while time.monotonic() < end:
        reads_from_the_store(node)
        time.sleep(5)
    reads_from_the_store(node)


@pytest.mark.long
def test_a_single_node_follows_the_address(database, make_node):
    node = make_node(env={"DOWNPOUR_STORE_URL": database.url}).start()
    wait_stored(database.new, pay(node, 5))
    database.move()
    wait_stored(database.new, pay(node, 5))
    assert "connects again" in node.log()
    never(lambda: node.log().count("connects again") > 1, 8)


@pytest.mark.long
def test_the_shop_follows_the_address(database, marketplace):
    market = marketplace.start(database_url=database.url)
    accounts = "SELECT count(*) FROM market_accounts"
    market.user()
    database.detach_replica()
    replicated = database.new.number_of(accounts)
    database.move()

    def registers_there():
        market.user()
        return database.new.number_of(accounts) > replicated
    eventually(registers_there, 30, "an account at the address")
    left = database.old.number_of(accounts)
    for _ in range(5):
        market.user()
    assert database.old.number_of(accounts) == left


@pytest.mark.long
def test_one_request_of_the_shop_at_a_time_waits_for_an_address_that_hangs(database, marketplace):
    market = marketplace.start(database_url=database.url)
    market.user()
    connections = "SELECT count(*) FROM information_schema.processlist WHERE user = 'dp'"
    with ThreadPoolExecutor(16) as pool, socket.create_server(("127.0.0.1", 0)) as silent:
        blocker = database.old.hold("FLUSH TABLES WITH READ LOCK")
        calls = [pool.submit(market.user) for _ in range(16)]
        eventually(lambda: database.old.number_of(connections) >= 16, 30, "a full pool")
        blocker.communicate()
        wait(calls)
        database.relay.target, began = silent.getsockname()[1], time.monotonic()
        for _ in range(120):
            calls.append(pool.submit(market.user))
            time.sleep(0.1)
        assert all(call.result() for call in calls)
        attempts = 0
        while select.select([silent], [], [], 0)[0]:
            silent.accept()[0].close()
            attempts += 1
        assert 0 < attempts <= 1 + (time.monotonic() - began) / 2
