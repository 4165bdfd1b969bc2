"""Nodes that are down or gone: the facts outlast them, and `recover` gives them up."""

import json
import shutil
import signal
import sqlite3
import time
from contextlib import closing

import pytest

import wallets
from cluster import Cluster, free_ports
from coordination import store_rows
from failover import status
from node import downpour, eventually
from recovery import recover, recovered
from servers import MariaDB

USERS = [f"user:{number}" for number in range(40)]
WEST = ["n4", "n5", "n6"]


def admin(node, *words):
    return downpour(*words, "--admin", node.ready["admin"], timeout=180)


def two_regions(directory, make_node, store=None):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=16, spare=WEST, store=store,
                      regions={"n4": "west"}, env={"DOWNPOUR_SEGMENT_BYTES": "1048576"})
    cluster.names += WEST
    cluster.file = cluster.file_of(cluster.names)
    cluster.nodes = {name: cluster.make(name, cores=1 + number % 2)
                     for number, name in enumerate(cluster.names)}
    return cluster.start()


def pairs(reply):
    return dict(zip(reply[::2], reply[1::2], strict=True)) if isinstance(reply, list) else reply


def lose_the_west(cluster, await_store):
    node = cluster.nodes["n1"]
    wallets.fund(node, 500, *USERS)
    create = ["RAIN.CREATE", "rain", "AMOUNT", 100_000, "COUNT", 1000, "SLICES", 8]
    assert wallets.retried(node, [create]) == ["OK"]
    grabs = [["RAIN.GRAB", "rain", user] for user in range(1, 101)]
    wins = [reply[1:3] for reply in wallets.retried(node, grabs)]
    await_store(node)
    for name in WEST:
        cluster.nodes[name].kill()

    east = cluster.file_of(["n1", "n2", "n3"])
    eventually(lambda: cluster.seen_by("n1")["stranded"]["shards"] == 8, 60, "stranded shards")
    assert "reconnect n4, n5, n6" in status(node).stdout
    applied = admin(node, "topology", "apply", east)
    assert applied.returncode == 1 and "downpour recover" in applied.stderr, applied.stderr

    shown = recover(node)
    assert shown.returncode == 1 and "8 shards lose" in shown.stdout, shown.stdout
    assert "rain rain: keeps" in shown.stdout and "with --gone n4,n5,n6" in shown.stderr
    for words in (["--yes"], ["--gone", "n4", "--yes"], ["--gone", "west", "--dry-run"]):
        assert recover(node, *words).returncode == 1
    assert cluster.seen_by("n1")["unserved"] == 8

    [pool] = recovered(node, "--gone", "west")["pools"]
    assert (pool["id"], pool["resolution"], pool["closes"]) == ("rain", "return", False)
    again = wallets.retried(node, grabs)
    assert [reply[0] for reply in again] == ["repeat"] * 100
    assert [reply[1:3] for reply in again] == wins
    assert pairs(wallets.retried(node, [["RAIN.INFO", "rain"]])[0])["quarantined"] == 0
    late = wallets.retried(node, [["RAIN.GRAB", "rain", user] for user in range(101, 141)])
    assert {reply[0] for reply in late} == {"granted"}
    wallets.retried(node, [["WALLET.TRANSFER", user, "merchant:m", 200, "pay"] for user in USERS])
    wallets.await_balances(node, dict.fromkeys(USERS, 300) | {"merchant:m": 8000})

    outdated = admin(node, "topology", "apply", cluster.file, "--join-timeout", "0")
    assert outdated.returncode == 1 and "forgotten: n4, n5, n6" in outdated.stderr, outdated.stderr

    cluster.names = ["n1", "n2", "n3"]
    cluster.wait_settled()
    recovered(node, "--gone", "west")
    eventually(lambda: status(node).returncode == 0, 60, "a healthy cluster")
    audit = ["audit", "--store", cluster.env["DOWNPOUR_STORE_URL"]]
    eventually(lambda: admin(node, *audit).returncode == 0, 60, "a clean audit")
    return grabs


@pytest.mark.long
def test_a_lost_region_is_rebuilt_and_its_old_disks_serve_nothing(directory, make_node):
    cluster = two_regions(directory, make_node)
    counts = "SELECT (SELECT count(*) FROM v1_claims), count(*) FROM v1_wallets WHERE balance > 0"
    grabs = lose_the_west(cluster, lambda node: eventually(
        lambda: store_rows(node, counts) == [(100, len(USERS))], 30, "the stored rows"))

    # What was rebuilt outlasts a crash of all nodes.
    for name in cluster.names:
        cluster.nodes[name].kill()
    for name in cluster.names:
        cluster.nodes[name].launch()
    for name in cluster.names:
        cluster.nodes[name].start_launched()
    node, old = cluster.nodes["n1"], cluster.nodes["n4"]
    assert {reply[0] for reply in wallets.retried(node, grabs)} == {"repeat"}

    old.launch()
    assert old.wait() != 0 and "was forgotten" in old.log()
    shutil.rmtree(old.data)
    old.start()
    assert admin(node, "topology", "apply", cluster.file_of(cluster.names)).returncode == 0
    assert old.alive()


@pytest.mark.long
def test_a_release_of_all_units_returns_those_of_rains_that_pay_into_wallets(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=1, shards=8, arbiter="store").start()
    node = cluster.nodes["n1"]
    wallets.fund(node, 1000, "merchant:m")
    rains = {"funded": ["FROM", "merchant:m"], "plain": []}
    creations = [["RAIN.CREATE", rain, "AMOUNT", 1000, "COUNT", 100, "SLICES", 8, *options]
                 for rain, options in rains.items()]
    assert wallets.retried(node, creations) == ["OK", "OK"]
    wallets.retried(node, [["RAIN.GRAB", "funded", 1]])
    await_postings(node, 6)
    eventually(lambda: admin(node, "audit").returncode == 0, 30, "a complete store")
    cluster.nodes["n3"].kill()

    pools = recovered(node, "--gone", "n3", "--sell-again")["pools"]
    assert {pool["id"]: pool["resolution"] for pool in pools} == {
        "funded": "return", "plain": "release"}
    grabs = [["RAIN.GRAB", rain, user] for rain in rains for user in range(2, 42)]
    assert {reply[0] for reply in wallets.retried(node, grabs)} == {"granted"}


@pytest.mark.long
def test_pools_that_the_store_never_got_from_a_lost_region_can_be_closed(directory, make_node):
    cluster = two_regions(directory, make_node)
    node = cluster.nodes["n1"]
    funders = [f"merchant:{number}" for number in range(12)]
    wallets.fund(node, 2000, *funders)
    await_postings(node, 2 * len(funders))
    # With 12 of each kind, the homes and the funders lie in both regions in all combinations.
    rains = {}
    for number, funder in enumerate(funders):
        rains[f"plain{number}"] = ["SLICES", 8]
        rains[f"wide{number}"] = ["SLICES", 8, "FROM", funder]
        rains[f"small{number}"] = ["FROM", funder]

    with closing(sqlite3.connect(directory / "shared.sqlite", timeout=30)) as store:
        store.execute("BEGIN IMMEDIATE")
        creations = [["RAIN.CREATE", rain, "AMOUNT", 1000, "COUNT", 100, *options]
                     for rain, options in rains.items()]
        assert set(wallets.retried(node, creations)) == {"OK"}
        for name in WEST:
            cluster.nodes[name].kill()
    forget(node, "west")
    fences = "SELECT lane FROM cursors WHERE lane LIKE '#forgotten:%' ORDER BY lane"
    assert store_rows(node, fences) == [(f"#forgotten:{name}",) for name in WEST]

    for rain in rains:
        [closed] = wallets.retried(node, [["RAIN.CLOSE", rain]])
        if rain.startswith("small") and getattr(closed, "code", None) == "NORAIN":
            continue
        eventually(lambda rain=rain: pairs(wallets.attempt(node, "RAIN.INFO", rain))["state"]
                   == "closed", 30, f"the end of {rain}")
    wallets.await_balances(node, {f"escrow:{rain}": 0 for rain in rains})
    # A funder whose own debit was lost gets the rain's money as well.
    assert min(wallets.balances(node, funders).values()) == 2000


@pytest.mark.long
def test_a_lost_region_is_rebuilt_from_mariadb(directory, make_node):
    maria = MariaDB(directory / "maria", *free_ports(1), 1).start()
    try:
        lose_the_west(two_regions(directory, make_node, maria.url), lambda _: eventually(
            lambda: int(maria.sql("SELECT count(*) FROM dp.v1_claims")[0][0]) == 100))
    finally:
        maria.kill()


def await_postings(node, count):
    query = "SELECT count(*) FROM v1_postings"
    eventually(lambda: store_rows(node, query)[0][0] >= count, 60, "the postings")


def copies(cluster):
    return {one["name"]: one["copies"] for one in cluster.seen_by("n1")["nodes"]}


def forget(node, *names):
    recovered(node, "--gone", ",".join(names))
    assert node.alive()


@pytest.mark.long
def test_a_second_forget_restores_what_the_store_has_got_since_the_first(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=1, shards=8, arbiter="store").start()
    node, second, third = cluster.nodes.values()
    wallets.fund(node, 500, *USERS)
    await_postings(node, 2 * len(USERS))
    third.kill()
    forget(node, "n3")
    wallets.retried(node, [["WALLET.TRANSFER", user, "merchant:m", 400, "pay"] for user in USERS])
    # The first forget may have added postings of its own.
    paid = "SELECT count(*) FROM v1_postings WHERE kind = 'transfer' AND abs(fen) = 400"
    eventually(lambda: store_rows(node, paid)[0][0] == 2 * len(USERS), 60, "the payments")
    second.kill()
    forget(node, "n2")
    wallets.await_balances(node, dict.fromkeys(USERS, 100) | {"merchant:m": 400 * len(USERS)})
    eventually(lambda: "the cluster's only node" in status(node).stdout, 30, "the warning")
    audit = admin(node, "audit")
    assert audit.returncode == 0, audit.stdout + audit.stderr


@pytest.mark.long
def test_a_node_that_once_had_a_copy_rebuilds_the_shard(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8).start()
    node, second, third = cluster.nodes.values()

    def await_copies(expected):
        eventually(lambda: sorted(copies(cluster).values()) == expected, 90, "the copies")
    wallets.fund(node, 500, *USERS)
    third.kill()
    await_copies([0, 8, 8])
    wallets.retried(node, [["WALLET.TRANSFER", user, "merchant:m", 100, "pay"] for user in USERS])
    third.start()
    await_copies([5, 5, 6])
    await_postings(node, 4 * len(USERS))
    second.kill()
    third.kill()
    forget(node, "n2", "n3")
    expected = dict.fromkeys(USERS, 400) | {"merchant:m": 100 * len(USERS)}
    wallets.await_balances(node, expected)
    node.kill()
    node.start()
    wallets.await_balances(node, expected)


@pytest.mark.long
def test_a_node_that_restarts_meanwhile_keeps_its_copies(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8).start()
    node, second, third = cluster.nodes.values()
    cluster.wait_settled()
    third.kill()
    eventually(lambda: copies(cluster)["n1"] == 8, 90, "all copies on n1")
    assert second.stop() == 0
    forget(node, "n3")
    second.start()
    eventually(lambda: copies(cluster)["n2"] == 8, 90, "all copies on n2")


@pytest.mark.long
def test_a_running_node_is_not_forgotten_and_a_frozen_one_ends(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8).start()
    node, other = cluster.nodes["n1"], cluster.nodes["n3"]
    for names, code, text in [("n3", 409, "other nodes hear n3"), ("here", 409, "n1 is running"),
                              ("n9", 400, "no node or region"), ("", 400, "at least one")]:
        reply = node.request("POST", "/v1/nodes/forget", body=json.dumps({"names": names}),
                             listener="admin")
        assert reply.status == code and text in reply.json()["detail"]

    # With another key no peer hears it, as in a region that is cut off. The arbiter still does.
    assert other.stop() == 0
    cut_off = cluster.make("n3", cores=1, key="ab" * 32)
    cut_off.launch()
    eventually(lambda: "reject this node" in cut_off.log(), 30, "the cut-off node's start")
    done = recover(node, "--gone", "n3", "--yes")
    assert done.returncode == 1 and "the arbiter hears n3" in done.stderr, done.stderr

    cut_off.signal(signal.SIGSTOP)
    done = recover(node, "--gone", "n3", "--yes")
    assert done.returncode == 0 and "every shard has" in done.stdout, done.stderr
    cut_off.signal(signal.SIGCONT)
    assert cut_off.wait() == 1 and "was forgotten" in cut_off.log()


@pytest.mark.long
def test_a_node_that_only_the_store_knows_as_forgotten_ends(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8).start()
    cluster.wait_settled()
    with closing(sqlite3.connect(directory / "shared.sqlite", timeout=30)) as store, store:
        store.execute("INSERT INTO cursors VALUES ('#forgotten:n3', ?, 0)", [2**63 - 1])
    wallets.fund(cluster.nodes["n1"], 500, *USERS)
    fenced = cluster.nodes["n3"]
    assert fenced.wait() == 1 and "was forgotten" in fenced.log()
    await_postings(cluster.nodes["n1"], 2 * len(USERS))


@pytest.mark.long
def test_an_empty_node_learns_the_protocol_and_the_bans_while_another_is_down(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=3, shards=8).start()
    first, empty, dead = cluster.nodes.values()
    protocol = cluster.seen_by("n1")["protocol"]
    wallets.fund(first, 500, *USERS)
    wallets.retried(first, [["USER.BAN", 7], ["RAIN.CREATE", "rain", "AMOUNT", 1000, "COUNT", 10]])
    dead.kill()
    empty.kill()
    shutil.rmtree(empty.data)
    empty.start()

    def holds(what):
        return any(one["name"] == "n2" and one[what] == 8 for one in cluster.seen_by("n2")["nodes"])
    eventually(lambda: holds("copies"), 60, "copies on the empty node")
    assert first.stop() == 0
    eventually(lambda: holds("shards"), 60, "shards on the empty node")
    seen = cluster.seen_by("n2")
    assert (seen["protocol"], seen["protocolKnown"]) == (protocol, 1)
    assert "n2 was replaced" in status(empty).stdout
    assert "back up the database again" in empty.log()
    assert "back up the database again" not in first.log()
    wallets.retried(empty, [["WALLET.TRANSFER", user, "merchant:m", 200, "pay"] for user in USERS])
    assert wallets.retried(empty, [["RAIN.GRAB", "rain", 7]])[0][0] == "denied"


@pytest.mark.long
def test_a_forget_after_a_rolling_restart_spares_pools_that_never_opened(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=16).start()
    node, second, third = cluster.nodes.values()
    wallets.fund(node, 500, *USERS)
    wallets.fund(node, 10_000, "merchant:m")
    opens = ["SLICES", 16, "OPENS", int((time.time() + 20 * 3600) * 1000)]
    assert wallets.retried(node, [
        ["RAIN.CREATE", "gala", "AMOUNT", 10_000, "COUNT", 100, "FROM", "merchant:m", *opens],
        ["STOCK.CREATE", "car", "UNITS", 100, "PRICE", 5, *opens]]) == ["OK", "OK"]
    wallets.retried(node, [["RAIN.CREATE", "rain", "AMOUNT", 10_000, "COUNT", 1000, "SLICES", 16]])

    def grab(through, first):
        users = range(first, first + 50)
        wallets.retried(through, [["RAIN.GRAB", "rain", user] for user in users])

    for number, one in enumerate(cluster.nodes.values()):
        assert one.stop() == 0
        # The others get copies of its shards meanwhile, which they give up again.
        other = "n2" if one is node else "n1"
        cluster.wait_settled([other])
        grab(cluster.nodes[other], 50 * number)
        one.start()
        cluster.wait_linked()
        cluster.wait_settled()
    eventually(lambda: sorted(copies(cluster).values()) == [10, 11, 11], 90, "the copies")
    grab(node, 150)
    eventually(lambda: admin(node, "audit").returncode == 0, 30, "a complete store")
    second.kill()
    third.kill()
    forget(node, "n2", "n3")
    for words in (["RAIN.ALTER", "gala"], ["STOCK.ALTER", "car"]):
        assert wallets.retried(node, [[*words, "open", "OPENS", "now"]]) == ["OK"]
    grabs = wallets.retried(node, [["RAIN.GRAB", "gala", user] for user in range(100)])
    assert sum(reply[1] for reply in grabs) == 10_000
    orders = wallets.retried(node, [["STOCK.RESERVE", "car", user, 1, "a"] for user in range(100)])
    assert {reply[0] for reply in orders} <= {"reserved", "repeat"}
    audit = admin(node, "audit")
    assert audit.returncode == 0, audit.stdout + audit.stderr
