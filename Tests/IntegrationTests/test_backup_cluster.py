"""`downpour backup` and `restore` for clusters."""

import shutil
import signal
import socket
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

import backups
import wallets
from backups import Load, back_up, fails, succeeds
from cluster import KEY, NAMES, Cluster, free_ports
from node import BINARY, clean_environment, downpour, eventually
from operators import admin_url
from servers import MariaDB, wait_for_lag

ENV = {"DOWNPOUR_SEGMENT_BYTES": "262144"}


@pytest.fixture
def maria(directory):
    server = MariaDB(directory / "maria", *free_ports(1)).start()
    yield server
    server.kill()


def start(cluster):
    cluster.start()
    cluster.wait_settled()
    return list(cluster.nodes.values())


def destroy(cluster):
    """Kills the nodes, and moves their data directories to `old`."""
    for node in cluster.nodes.values():
        node.kill()
    for node in cluster.nodes.values():
        shutil.rmtree(node.directory / "old", ignore_errors=True)
        node.data.rename(node.directory / "old")


def targets(cluster, names):
    return [word for name in names for word in ("--node", name, "--data", cluster.nodes[name].data)]


def restore_to_sqlite(cluster, backup, names):
    url = f"sqlite:{backup}.sqlite"
    succeeds("restore", backup, "--store", url, *targets(cluster, names))
    for node in cluster.nodes.values():
        node.env["DOWNPOUR_STORE_URL"] = url


@pytest.mark.long
@pytest.mark.load
def test_a_replicated_cluster_under_load_is_restored_with_mariadb(maria, directory, make_node):
    cluster = Cluster(directory, make_node, replicas=2, shards=16, store=maria.url, env=ENV)
    nodes = start(cluster)
    backups.prepare(nodes[0])
    maria.sql("CREATE TABLE not_ours (picture BLOB)", "dp")
    backup = directory / "backup"
    with Load(nodes) as load:
        before = load.progress(500)
        assert sorted(back_up(nodes[1], backup)["nodes"]) == NAMES
        after = load.progress(100)
    destroy(cluster)
    succeeds("backup", "verify", backup)

    fails(78, "name an empty database", "restore", backup, "--store", maria.url,
          *targets(cluster, ["n1"]))
    fails(78, "needs a mysql://", "restore", backup, "--store", f"sqlite:{directory}/s")
    succeeds("restore", backup, *targets(cluster, ["n1", "n2"]))
    assert nodes[0].launch().wait() == 78 and "store was not" in nodes[0].log()
    maria.sql("DROP DATABASE dp; CREATE DATABASE dp")
    env = {"DOWNPOUR_STORE_URL": maria.url}
    succeeds("restore", backup, env=env)
    # A node that was left out has longer logs than the others.
    shutil.copytree(nodes[2].directory / "old", nodes[2].data)
    assert nodes[2].launch().wait() == 78 and "data was not" in nodes[2].log()
    shutil.rmtree(nodes[2].data)
    succeeds("restore", backup, *targets(cluster, ["n3"]))

    start(cluster)
    backups.check_order_ids(nodes[0], after)
    backups.check_restored(nodes[2], before, env=env)
    succeeds("cluster", "arbiter", "status", env=env)
    memos = "SELECT hex(memo) FROM postings WHERE memo LIKE 'tab%' LIMIT 1"
    assert maria.sql(memos, "dp") == [[backups.AWKWARD.encode().hex().upper()]]


@pytest.mark.long
def test_a_restore_that_goes_silent_does_not_keep_out_the_next(maria, directory, make_node):
    def holds_lock():
        return maria.number_of("SELECT is_used_lock('downpour.dp.restore') IS NOT NULL")

    cluster = Cluster(directory, make_node, replicas=2, shards=16, store=maria.url, env=ENV)
    back_up(start(cluster)[0], directory / "backup")
    destroy(cluster)
    maria.sql("DROP DATABASE dp; CREATE DATABASE dp")
    words = ("restore", directory / "backup", "--store", maria.url)
    # Its first change of the schema waits for as long as this client lives.
    blocker = maria.hold("FLUSH TABLES WITH READ LOCK")
    with subprocess.Popen([BINARY, *words], env=clean_environment(None)) as silent:
        try:
            eventually(holds_lock, 30, "the lock of the restore")
            silent.send_signal(signal.SIGSTOP)
            blocker.communicate()
            eventually(lambda: not holds_lock(), 150, "the end of the lock")
        finally:
            silent.kill()
            blocker.kill()
    maria.sql("DROP DATABASE dp; CREATE DATABASE dp")
    succeeds(*words)


@pytest.mark.long
@pytest.mark.load
def test_nodes_with_stores_of_their_own_are_all_needed(directory, make_node):
    cluster = Cluster(directory, make_node, shards=16, env=ENV)
    nodes = start(cluster)
    backups.prepare(nodes[0])
    backup = directory / "backup"
    with Load(nodes) as load:
        before = load.progress(300)
        back_up(nodes[0], backup)
        after = load.progress(100)
    destroy(cluster)
    succeeds("backup", "verify", backup)
    succeeds("restore", backup, *targets(cluster, NAMES))
    start(cluster)
    backups.check_order_ids(nodes[0], after)
    backups.check_restored(nodes[1], before)
    nodes[2].kill()
    fails(69, "no reply from n3", "backup", directory / "second", "--admin", admin_url(nodes[0]))


@pytest.mark.long
@pytest.mark.load
def test_a_node_that_has_failed_over_is_left_out(directory, make_node):
    cluster = Cluster(directory, make_node, replicas=2, shards=16, env=ENV)
    nodes = start(cluster)
    backups.prepare(nodes[0])
    with Load(nodes) as load:
        load.progress(500)
        nodes[2].kill()
        before = load.progress(500)
        assert back_up(nodes[0], directory / "backup")["absentNodes"] == ["n3"]
        after = load.progress(100)
    destroy(cluster)
    succeeds("backup", "verify", directory / "backup")
    fails(64, "empty data directory", "restore", directory / "backup", *targets(cluster, ["n3"]))
    restore_to_sqlite(cluster, directory / "backup", ["n1", "n2"])
    start(cluster)
    backups.check_order_ids(nodes[0], after)
    backups.check_restored(nodes[2], before)


@pytest.mark.long
@pytest.mark.parametrize("ending", [signal.SIGKILL, signal.SIGTERM])
@pytest.mark.load
def test_backups_during_failovers_and_moves_are_right_or_fail(directory, make_node, ending):
    cluster = Cluster(directory, make_node, replicas=2, shards=16, env=ENV)
    nodes = start(cluster)
    backups.prepare(nodes[0])

    def disturb(load):
        load.progress(300)
        nodes[2].signal(ending)
        nodes[2].wait()
        cluster.wait_settled(["n1", "n2"])
        nodes[2].start()
        eventually(lambda: all(one["shards"] for one in cluster.status("n1")["nodes"]), 60, "moves")

    made = []
    with Load(nodes[:2]) as load, ThreadPoolExecutor(1) as pool:
        disturbance = pool.submit(disturb, load)
        while not disturbance.done():
            before, backup = load.progress(100), directory / f"backup-{len(made)}"
            result = downpour("backup", backup, "--admin", admin_url(nodes[0]))
            if result.returncode == 0:
                made.append((backup, before))
            else:
                assert result.returncode in (69, 75) and not backup.exists(), result.stderr
        disturbance.result()
    assert made
    for backup, before in made[::-max(1, len(made) // 4)]:
        destroy(cluster)
        succeeds("backup", "verify", backup)
        names = [name for name in NAMES if (backup / f"node-{name}").exists()]
        restore_to_sqlite(cluster, backup, names)
        start(cluster)
        backups.check_restored(nodes[0], before[-2000:])


@pytest.mark.long
@pytest.mark.parametrize("is_restored", [True, False])
@pytest.mark.load
def test_a_store_that_lags_gets_every_entry_after_a_blackout(directory, make_node, is_restored):
    """Each shard continues with a jump in its sequence, which must not overtake earlier entries."""
    cluster = Cluster(directory, make_node, replicas=2, env=ENV)
    nodes = start(cluster)
    backups.prepare(nodes[0])
    with closing(sqlite3.connect(directory / "shared.sqlite", timeout=30)) as store:
        store.execute("BEGIN IMMEDIATE")
        with Load(nodes) as load:
            load.progress(6000)
        if is_restored:
            back_up(nodes[0], directory / "backup")
        for node in nodes:
            node.signal(signal.SIGKILL)
    for node in nodes:
        node.wait()
    if is_restored:
        destroy(cluster)
        restore_to_sqlite(cluster, directory / "backup", NAMES)
    start(cluster)
    wait_for_lag(nodes)
    succeeds("audit", "--admin", admin_url(nodes[0]))


def test_order_ids_stay_unique_after_crashes_and_a_failed_first_start(directory, make_node):
    cluster = Cluster(directory, make_node, replicas=2, shards=16, env=ENV)
    nodes = start(cluster)
    backups.prepare(nodes[0])
    issued = []

    def reserve(first):
        commands = [["STOCK.RESERVE", "sku", first + user, 1, "r"] for user in range(60)]
        ids = [reply[1] for reply in wallets.retried(nodes[0], commands)]
        assert not set(ids) & set(issued)
        issued.extend(ids)

    reserve(1000)
    back_up(nodes[0], directory / "backup")
    for crash in (1, 2):
        for node in nodes:
            node.kill()
        start(cluster)
        reserve(1000 + 100 * crash)
    destroy(cluster)
    restore_to_sqlite(cluster, directory / "backup", NAMES)
    for name, node in cluster.nodes.items():
        with socket.create_server(("127.0.0.1", cluster.ports[name]["resp"])):
            node.launch()
            assert node.process.wait(60) == 75
    start(cluster)
    backups.resume(nodes[0])
    reserve(2000)
    # Every shard has gone beyond the floor: an id's last 8 digits are its number, in base 32.
    assert all(order[-8] >= "8" for order in issued[-60:])


def test_neither_a_drill_nor_a_single_node_gets_into_the_live_cluster(maria, directory, make_node):
    live = Cluster(directory, make_node, replicas=2, shards=16, store=maria.url, env=ENV)
    nodes = start(live)
    back_up(nodes[0], directory / "backup")

    single = make_node(name="single", env={"DOWNPOUR_STORE_URL": maria.url})
    assert single.launch().wait() == 78 and "store of a cluster" in single.log()

    maria.sql("CREATE DATABASE drill; GRANT ALL ON drill.* TO dp@'127.0.0.1'")
    url = maria.url.removesuffix("dp") + "drill"
    (directory / "drill").mkdir()
    drill = Cluster(directory / "drill", make_node, replicas=2, shards=16, store=url, env=ENV)
    drill.nodes = {name: drill.make(name, directory=f"drill/{name}") for name in NAMES}
    for node in drill.nodes.values():
        node.directory.mkdir(exist_ok=True)
    succeeds("restore", directory / "backup", "--store", url, *targets(drill, NAMES))
    # Its namesake is down, so only the other live nodes can give it away.
    nodes[0].kill()
    first = drill.nodes["n1"]
    assert first.launch().wait() == 78 and "not from this restore" in first.log()

    for node in drill.nodes.values():
        node.env["DOWNPOUR_CLUSTER_KEY"] = KEY[::-1]
    start(drill)
    assert {live.status(name)["well"] for name in ("n2", "n3")} == {False}, "the drill has joined"
