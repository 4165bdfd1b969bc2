"""A managed database moves its address to a replica, and the nodes accept that by themselves."""

import re
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import wallets
from backups import succeeds
from cluster import Cluster
from failover import reading, wait_suspended, wait_works
from managed_database import managed_database
from node import downpour, eventually, never
from servers import wait_for_lag

USERS = [f"user:{number}" for number in range(1, 61)]


@pytest.fixture
def database(directory):
    with managed_database(directory) as made:
        yield made


@pytest.fixture
def cluster(database, directory, make_node):
    made = Cluster(directory, make_node, cores=1, replicas=2, shards=8, store=database.url,
                   spare=["n4"]).start()
    wait_works(made.nodes["n1"])
    wallets.fund(made.nodes["n1"], 100, *USERS)
    wait_for_lag(made.nodes.values())
    return made


def generation(node):
    text = node.request("GET", "/metrics", listener="admin").body.decode()
    return float(re.search(r"^downpour_arbiter_generation (\S+)$", text, re.MULTILINE)[1])


def accepted_generation(server):
    return server.number_of("SELECT generation FROM arbiter_state")


def decisions(server):
    return (server.sql("SELECT * FROM arbiter_configurations ORDER BY shard", "dp"),
            server.sql("SELECT * FROM arbiter_nodes ORDER BY number", "dp"))


def wait_accepted(cluster, server):
    eventually(lambda: accepted_generation(server) > 0, 60, "the acceptance")
    wait_works(cluster.nodes["n1"])


def wait_blamed(node, name):
    eventually(lambda: (reading(node)["lastError"] or "").endswith(f"yet: {name}"), 60, name)
    assert f"yet: {name}" in wait_suspended(node, "switchover", "start the nodes")


def all_pay(node):
    wallets.retried(node, [["WALLET.TRANSFER", user, "merchant:m", 10, "pay"] for user in USERS])
    wallets.await_balances(node, {"merchant:m": 600, **dict.fromkeys(USERS, 90)})


def test_a_node_can_stop_after_a_switchover(database, cluster):
    database.promote()
    before = decisions(database.old)
    wait_accepted(cluster, database.new)
    nodes = cluster.nodes.values()
    assert [generation(node) for node in nodes] == [1, 1, 1]
    assert all("has renounced" in node.log() for node in nodes)
    assert any("have accepted the database's new server" in node.log() for node in nodes)
    assert cluster.nodes["n3"].stop(60) == 0
    all_pay(cluster.nodes["n1"])
    assert decisions(database.old) == before


@pytest.mark.long
def test_starting_nodes_and_tools_reject_the_old_primary(database, cluster, directory):
    database.promote()
    wait_accepted(cluster, database.new)
    before = decisions(database.old)
    # The running nodes keep their connections to the new server.
    database.relay.target = database.old.port
    done = downpour("cluster", "arbiter", "status", env=cluster.env)
    assert done.returncode == 1 and "have renounced generation 0" in done.stdout
    done = downpour("backup", directory / "backup", "--admin", cluster.nodes["n1"].ready["admin"])
    assert done.returncode != 0 and "have renounced generation 0" in done.stderr
    cluster.file = cluster.file_of([*cluster.names, "n4"])
    joining = cluster.make("n4", cores=1)
    joining.launch()
    eventually(lambda: "have renounced generation 0" in joining.log(), 60, "the peers' reply")
    joining.kill()

    # Now only the disks know.
    for node in cluster.nodes.values():
        node.kill()
    for node in cluster.nodes.values():
        node.start()
    wait_suspended(cluster.nodes["n1"], "other_server", "accept")
    never(lambda: decisions(database.old) != before, 3)
    database.lead_to(database.new)
    cluster.wait_settled()
    all_pay(cluster.nodes["n1"])


@pytest.mark.long
def test_a_switchover_waits_for_a_node_that_has_died(database, cluster):
    first, _, third = cluster.nodes.values()
    database.old.sql("SET GLOBAL read_only = 1")
    third.kill()
    database.promote()
    wait_blamed(first, "n3")
    eventually(lambda: reading(first)["remedy"].endswith("arbiter accept --without n3"))
    done = downpour("topology", "apply", cluster.file, "--admin", first.ready["admin"])
    assert done.returncode == 69 and "arbiter accept --without n3" in done.stderr, done.stderr
    assert generation(first) == accepted_generation(database.new) == 0
    offers = "FROM arbiter_targets WHERE version <= -1000"
    # All offers become an hour old, and the dead node gets one too. Only the others renew theirs.
    database.new.sql(
        "UPDATE arbiter_targets SET shards_at_once = shards_at_once - 3600 WHERE version <= -1000;"
        "INSERT INTO arbiter_targets SELECT -1002, 0, unix_timestamp() - 3600, 0, members, '', '' "
        f"{offers} LIMIT 1", "dp")
    renewed = f"SELECT count(*) {offers} AND shards_at_once > unix_timestamp() - 600"
    eventually(lambda: database.new.number_of(renewed) == 2, 60, "the renewals")
    never(lambda: generation(first) > 0, 3)
    third.start()
    wait_accepted(cluster, database.new)
    all_pay(third)


@pytest.mark.long
def test_a_node_without_the_setting_leaves_it_to_the_operator(database, cluster):
    first = cluster.nodes["n1"]
    assert cluster.nodes["n3"].stop(60) == 0
    cluster.env["DOWNPOUR_ACCEPT_SWITCHOVER"] = "false"
    cluster.nodes["n3"] = cluster.make("n3", cores=1).start()
    wait_works(first)
    database.promote()
    wait_blamed(first, "n3")
    never(lambda: accepted_generation(database.new) > 0, 3)
    succeeds("cluster", "arbiter", "accept", env=cluster.env)
    wait_works(first)
    assert generation(first) == accepted_generation(database.new)


@pytest.mark.long
def test_a_replica_that_lacks_a_failover_is_left_to_the_operator(database, cluster):
    first, _, third = cluster.nodes.values()
    database.detach_replica()
    assert third.stop(60) == 0
    third.start()
    wait_works(first)
    database.lead_to(database.new)
    assert "may lack decisions" in wait_suspended(first, "other_server", "accept")
    never(lambda: accepted_generation(database.new) > 0, 3)
    database.lead_to(database.old)
    wait_works(first)
    assert generation(first) == 0


def wait_rejected(cluster, server, cause):
    first = cluster.nodes["n1"]
    eventually(lambda: cause in wait_suspended(first, "other_server", "accept"), 60, cause)
    never(lambda: accepted_generation(server) > 0, 8)
    assert generation(first) == 0


@pytest.mark.long
def test_a_copy_that_lacks_entries_is_accepted_only_once_it_is_refilled(database, cluster):
    database.detach_replica()
    database.new.sql("CREATE TRIGGER no_refill BEFORE UPDATE ON watermarks FOR EACH ROW "
                     "SIGNAL SQLSTATE '45000'", "dp")
    all_pay(cluster.nodes["n1"])
    wait_for_lag(cluster.nodes.values())
    total = "SELECT sum(sequence) FROM watermarks"
    stored = database.old.number_of(total)
    database.lead_to(database.new)
    wait_rejected(cluster, database.new, "lacks entries")
    database.new.sql("DROP TRIGGER no_refill", "dp")
    wait_accepted(cluster, database.new)
    assert database.new.number_of(total) >= stored


@pytest.mark.long
def test_a_half_loaded_dump_is_left_to_the_operator(database, cluster):
    database.detach_replica()
    dump = database.old.dump()
    database.new.sql("DROP DATABASE dp; CREATE DATABASE dp")
    database.new.restore(dump[:dump.index(b"DROP TABLE IF EXISTS `cursors`")])
    database.lead_to(database.new)
    wait_rejected(cluster, database.new, "store's tables")


@pytest.mark.long
def test_a_switchover_goes_through_under_traffic(database, cluster):
    stop = threading.Event()

    def pay():
        count = 0
        while not stop.wait(0.01):
            count += 1
            wallets.fund(cluster.nodes["n2"], 1, f"user:new-{count}")
        return count

    with ThreadPoolExecutor() as pool:
        paid = pool.submit(pay)
        try:
            database.promote()
            wait_accepted(cluster, database.new)
        finally:
            stop.set()
        assert paid.result() > 0


@pytest.mark.long
def test_accept_warns_at_a_renounced_server(database, cluster):
    database.promote()
    wait_accepted(cluster, database.new)
    for server in (database.new, database.old):
        database.lead_to(server)
        done = downpour("cluster", "arbiter", "accept", env=cluster.env)
        assert done.returncode == 0
        assert ("warning: the nodes have renounced" in done.stderr) == (server is database.old)
        wait_works(cluster.nodes["n1"])
