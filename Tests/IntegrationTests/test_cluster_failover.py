"""The status says whether a database can decide a failover. test_cluster_etcd.py covers etcd."""

import contextlib
import json
import sqlite3
import subprocess
import time

import pytest

import rooms
from backups import succeeds
from cluster import Cluster, free_ports
from failover import reading, status, suspended_in_metrics, wait_suspended, wait_works
from node import eventually, never
from resp import Closed, Connection, Failure
from servers import MariaDB, wait_for_lag


@pytest.fixture
def make_maria(directory):
    made = []

    def make(kind=MariaDB):
        number = len(made) + 1
        made.append(kind(directory / f"maria-{number}", *free_ports(1), number))
        return made[-1].start()

    yield make
    for one in made:
        one.kill()


def start(directory, make_node, store=None, env=None):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8, store=store,
                      env=env).start()
    wait_works(cluster.nodes["n1"])
    return cluster


def test_a_locked_arbiter_is_reported_and_a_new_cluster_is_not(directory, make_node):
    cluster = start(directory, make_node)
    node = cluster.nodes["n2"]
    assert not any("failover is suspended" in one.log() for one in cluster.nodes.values())
    told = json.loads(status(node, "--json").stdout)
    assert told["failover"]["state"] == "works" and told["failover"]["probeAgeMs"] >= 0
    assert told["failover"]["reason"] is told["failover"]["lastError"] is None
    assert all(one["failover"]["state"] != "suspended" for one in told["nodes"])
    with contextlib.closing(sqlite3.connect(directory / "shared.sqlite.arbiter")) as holder:
        holder.execute("BEGIN IMMEDIATE")
        assert "a problem: failover" in wait_suspended(node, "locked", "end the transaction")
    wait_works(node)
    assert "locked" in reading(node)["lastError"] and suspended_in_metrics(node) == []
    eventually(lambda: "failover works again" in node.log())


def test_without_an_arbiter_the_status_is_silent_about_failover(directory, make_node):
    node = Cluster(directory, make_node, cores=1, shards=8).start().nodes["n1"]
    done = eventually(lambda: (one := status(node)).returncode == 0 and one)
    assert not [line for line in done.stdout.splitlines() if line.startswith("failover")]
    assert reading(node) is None


@pytest.mark.long
def test_each_state_of_the_database_has_its_reason(make_maria, directory, make_node):
    maria = make_maria()
    cluster = start(directory, make_node, maria.url)
    node = cluster.nodes["n1"]

    def sql(text):
        return lambda: maria.sql(text)

    def set_password(password):
        maria.sql(f"ALTER USER dp@'127.0.0.1' IDENTIFIED BY '{password}'")
        sessions = maria.sql("SELECT id FROM information_schema.processlist WHERE user = 'dp'")
        for [number] in sessions:
            with contextlib.suppress(AssertionError):
                maria.sql(f"KILL {number}")

    read_only, flush = "SET GLOBAL read_only =", "SET GLOBAL innodb_flush_log_at_trx_commit ="
    for reason, remedy, begin, end in [
            ("read_only", "writable", sql(f"{read_only} 1"), sql(f"{read_only} 0")),
            ("not_durable", "innodb_flush", sql(f"{flush} 2"), sql(f"{flush} 1")),
            ("denied", "account", lambda: set_password("other"), lambda: set_password("secret")),
            ("unreachable", "start the database", maria.kill, maria.start)]:
        begin()
        began = time.monotonic()
        wait_suspended(node, reason, remedy)
        print(f"{reason}: reported after {time.monotonic() - began:.1f} s")
        end()
        wait_works(node)

    maria.pause()
    began = time.monotonic()
    eventually(lambda: status(node).returncode == 1, 60, "a silent server")
    print(f"a silent server: reported after {time.monotonic() - began:.1f} s")
    assert reading(node)["reason"] in ("no_reply", "unreachable")
    maria.resume()
    wait_works(node)

    # The nodes' turns find it, without any request for the status.
    maria.sql("SET GLOBAL read_only = 1")
    for one in cluster.nodes.values():
        eventually(lambda one=one: suspended_in_metrics(one) == ["read_only"], 60, "the metric")
    assert node.stop(60) == 0
    [line] = [one for one in node.log().splitlines() if "without a primary" in one]
    assert "reason=read_only" in line and "primaries=" in line


class NamelessMariaDB(MariaDB):
    """Has no network interface, so its `server_uid` is `unknown`."""

    def launch(self, *command):
        super().launch("unshare", "--net", *command, "--skip-networking")


@pytest.mark.long
@pytest.mark.parametrize("kind", [MariaDB, NamelessMariaDB])
def test_another_server_behind_the_same_address(kind, make_maria, directory, make_node):
    is_nameless = kind is NamelessMariaDB
    if is_nameless and subprocess.run(["unshare", "--net", "true"], check=False).returncode:
        pytest.skip("needs a network namespace")
    old, new = make_maria(kind), make_maria(kind)
    for server in (old, new):
        server.sql("CREATE USER dp@localhost IDENTIFIED BY 'secret';"
                   "GRANT ALL ON dp.* TO dp@localhost")
    if is_nameless:
        assert old.sql("SELECT @@server_uid") == new.sql("SELECT @@server_uid") == [["unknown"]]
    address = directory / "socket"
    address.symlink_to(old.socket)
    # By default, the nodes would accept a complete copy by themselves.
    cluster = start(directory, make_node, f"mysql://dp:secret@localhost/dp?socket={address}",
                    {"DOWNPOUR_ACCEPT_SWITCHOVER": "false"})
    node = cluster.nodes["n1"]
    # A dump fails while the nodes are still creating tables.
    rooms.command(node, "RAIN.CREATE", "rain", "AMOUNT", 1_000, "COUNT", 100, "SLICES", 8)
    wait_for_lag(cluster.nodes.values())
    old.stop()
    old.start()
    wait_works(node)

    new.restore(old.dump())
    address.unlink()
    address.symlink_to(new.socket)
    old.kill()
    wait_suspended(node, "other_server", "downpour cluster arbiter accept")
    cluster.nodes["n3"].kill()
    succeeds("cluster", "arbiter", "accept", env=cluster.env)
    # The running nodes are named too, until they have reported.
    eventually(lambda: "--without: n3" in wait_suspended(node, "awaits_reports", "--without"),
               60, "a wait for n3 alone")
    cluster.nodes["n3"].start()
    wait_works(node)


@pytest.mark.long
def test_a_stalled_shard_is_not_blamed_on_a_restored_store(make_maria, directory, make_node):
    maria = make_maria()
    cluster = start(directory, make_node, maria.url)
    first, second, third = cluster.nodes.values()
    rooms.command(first, "RAIN.CREATE", "rain", "AMOUNT", 100_000, "COUNT", 10_000, "SLICES", 8)
    maria.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 2")

    def grab(users):
        for user in users:
            with contextlib.suppress(Closed, Failure, OSError), \
                    Connection(first.port("resp"), timeout=0.02) as resp:
                resp.call("RAIN.GRAB", "rain", user)

    # The first grabs wait for the dead backup, and committed ones follow them in the journals.
    third.kill()
    grab(range(200))
    # The nodes compare the store with their commits every 5 s, and need two comparisons.
    never(lambda: "store was restored" in first.log() + second.log(), 17)
    assert any(one.request("GET", "/v1/status", listener="admin").json()["lagEntries"]
               for one in (first, second))
    for node in (first, second):
        assert "failover is suspended" in node.log()
        assert rooms.metric(node, "downpour_store_incomplete_shards") == 0
