"""`downpour recover` alone brings a cluster back after all copies of some shards are lost."""

import itertools
import json
import os
import pty
import shutil
import sqlite3
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

import wallets
from backups import back_up, succeeds
from cluster import NAMES, Cluster
from failover import status
from node import BINARY, clean_environment, eventually
from recovery import recover, recovered
from releases import previous_binary
from resp import Closed, Failure
from rooms import command, wait_for
from servers import wait_for_lag
from test_topology_document import copy_sqlite

FUNDS, PACKETS = 10_000_000, 100_000
RAIN = ["RAIN.CREATE", "rain", "AMOUNT", FUNDS, "COUNT", PACKETS, "SLICES", 16,
        "FROM", "merchant:m"]
SALE = ["STOCK.CREATE", "sku", "UNITS", PACKETS, "PRICE", 5, "SLICES", 16, "HOLD", 3600]


def open_show(directory, make_node, spare=(), earlier=()):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=16, spare=spare,
                      env={"DOWNPOUR_SEGMENT_BYTES": "1048576"})
    cluster.names += spare
    cluster.file = cluster.file_of(cluster.names)
    cluster.nodes = {name: cluster.make(name, cores=1) for name in cluster.names}
    for name in earlier:
        cluster.nodes[name].binary = previous_binary()
    node = cluster.start().nodes["n1"]
    wallets.fund(node, FUNDS, "merchant:m")
    assert wallets.retried(node, [RAIN, SALE]) == ["OK", "OK"]
    return cluster


def grab(node, users):
    return wallets.retried(node, [["RAIN.GRAB", "rain", user] for user in users])


def destroy(*nodes):
    for node in nodes:
        node.process.kill()
    for node in nodes:
        node.kill()
        shutil.rmtree(node.data)


def assert_all_served(node, first_user):
    users = range(first_user, first_user + 100)
    assert {reply[0] for reply in grab(node, users)} == {"granted"}
    orders = wallets.retried(node, [["STOCK.RESERVE", "sku", user, 1, "r"] for user in users])
    assert {reply[0] for reply in orders} <= {"reserved", "repeat"}


def test_two_operators_recover_two_empty_disks_without_a_restart(directory, make_node):
    cluster = open_show(directory, make_node)
    node, *lost = cluster.nodes.values()
    wins = [reply[1:3] for reply in grab(node, range(100))]
    # With the default layout, a home has no slice beside it. Some of these homes are lost.
    laid_out = [f"usual{number}" for number in range(12)]
    wallets.retried(node, [["RAIN.CREATE", rain, "AMOUNT", 2_000_000, "COUNT", 20_000]
                           for rain in laid_out])
    wait_for_lag(cluster.nodes.values())
    destroy(*lost)
    for one in lost:
        one.start()
    shown = eventually(lambda: "with --gone n2,n3" in (done := recover(node)).stderr and done)
    assert shown.returncode == 1 and "rain rain: keeps" in shown.stdout

    with ThreadPoolExecutor(2) as pool:
        runs = list(pool.map(lambda one: recover(one, "--gone", "n2,n3", "--yes"), [node, lost[0]]))
    assert [run.returncode for run in runs] == [0, 0], runs
    assert "to its funder" in runs[0].stdout + runs[1].stdout
    assert all(one.alive() for one in lost)
    assert [reply[:3] for reply in grab(node, range(100))] == [["repeat", *win] for win in wins]
    assert_all_served(node, 1000)
    infos = wallets.retried(node, [["RAIN.INFO", rain] for rain in laid_out])
    assert {(info["state"], info["lost"]) for info in infos} == {("open", 0)}
    eventually(lambda: status(node).returncode == 0, what="a healthy cluster")
    assert "nothing to recover" in recover(node).stdout


def test_the_plan_does_not_count_an_empty_disk_as_a_copy(directory, make_node):
    cluster = open_show(directory, make_node)
    node, empty, absent = cluster.nodes.values()
    holders = node.request("GET", "/v1/shards", listener="admin").json()["shards"]
    doomed = [shard["shard"] for shard in holders if set(shard["nodes"]) == {"n2", "n3"}]
    grab(node, range(100))
    wait_for_lag(cluster.nodes.values())
    destroy(empty, absent)
    empty.start()

    def plan():
        return json.loads(recover(node, "--dry-run", "--json").stdout or "{}").get("forget")
    assert [shard["shard"] for shard in eventually(plan)["shards"]] == doomed != []
    assert sorted(loss["shard"] for loss in recovered(node, "--gone", "n2,n3")["losses"]) == doomed


@pytest.mark.long
@pytest.mark.parametrize("disks", ["empty", "forgotten"])
def test_it_goes_on_after_it_and_a_node_are_killed_at_each_step(directory, make_node, disks):
    cluster = open_show(directory, make_node, spare=["n4"])
    node = cluster.nodes["n1"]
    wins = [reply[1:3] for reply in grab(node, range(100))]
    wait_for_lag(cluster.nodes.values())
    holders = node.request("GET", "/v1/shards", listener="admin").json()["shards"]
    names = next(shard["nodes"] for shard in holders if "n1" not in shard["nodes"])
    lost = [cluster.nodes[name] for name in names]
    destroy(*lost)
    for one in lost if disks == "empty" else []:
        one.start()
    victims = itertools.cycle([one for one in cluster.nodes.values() if one.alive()])
    seen = set()
    while True:
        with subprocess.Popen(
                [BINARY, "recover", "--gone", ",".join(names), "--yes",
                 "--admin", node.ready["admin"]], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                text=True, env=clean_environment(node.env)) as run:
            # The first word of a line names its step.
            step = next((word for line in run.stdout if (word := line.split(" ")[0]) not in seen),
                        None)
            run.kill()
        if step is None:
            break
        seen.add(step)
        victim = next(victims)
        victim.kill()
        victim.start()
    recovered(node, "--gone", ",".join(names))
    assert [reply[:3] for reply in grab(node, range(100))] == [["repeat", *win] for win in wins]
    assert_all_served(node, 1000)


@pytest.mark.long
def test_a_person_answers_two_questions_in_the_middle_of_an_upgrade(directory, make_node):
    cluster = open_show(directory, make_node, spare=["n4"], earlier=["n2", "n3", "n4"])
    node = cluster.nodes["n1"]
    wins = [reply[1:3] for reply in grab(node, range(100))]
    wait_for_lag(cluster.nodes.values())
    holders = node.request("GET", "/v1/shards", listener="admin").json()["shards"]
    names = next(shard["nodes"] for shard in holders if "n1" not in shard["nodes"])
    destroy(*(cluster.nodes[name] for name in names))
    eventually(lambda: cluster.seen_by("n1")["stranded"]["nodes"] == sorted(names))

    keyboard, terminal = pty.openpty()
    os.write(keyboard, b"yes\nyes\n")
    done = subprocess.run([BINARY, "recover", "--admin", node.ready["admin"]], stdin=terminal,
                          stderr=terminal, env=clean_environment(node.env), timeout=300)
    screen = os.read(keyboard, 1 << 16).decode()
    for descriptor in (keyboard, terminal):
        os.close(descriptor)
    assert (done.returncode, screen.count("Type yes or no")) == (0, 2), screen
    assert [reply[:3] for reply in grab(node, range(100))] == [["repeat", *win] for win in wins]
    assert {reply[0] for reply in grab(node, range(1000, 1100))} == {"granted"}


class Viewers(threading.Thread):
    """Each user grabs and buys, and the ledger keeps what they were told."""

    def __init__(self, node, first_user):
        super().__init__(daemon=True)
        self.node, self.first_user, self.ends = node, first_user, threading.Event()
        self.wins, self.orders = {}, {}

    def run(self):
        with self.node.resp() as connection:
            for user in itertools.count(self.first_user):
                try:
                    if self.ends.wait(0.002):
                        return
                    self.wins[user] = connection.call("RAIN.GRAB", "rain", user)
                    order = connection.call("STOCK.RESERVE", "sku", user, 1, "r")[1]
                    connection.call("ORDER.PAY", order, f"p{user}")
                    self.orders[user] = order
                except Failure:
                    continue
                except (Closed, OSError):
                    return


@pytest.mark.long
@pytest.mark.load
def test_a_show_that_loses_all_copies_differs_by_what_the_plan_said(directory, make_node):
    cluster = open_show(directory, make_node, spare=["n4", "n5"])
    node = cluster.nodes["n1"]
    holders = node.request("GET", "/v1/shards", listener="admin").json()["shards"]
    names = next(shard["nodes"] for shard in holders if "n1" not in shard["nodes"])
    crowd = [Viewers(one, 1_000_000 * number) for number, one in
             enumerate(cluster.nodes.values(), 1)]

    def play(users):
        goal = users + sum(len(viewers.orders) for viewers in crowd)
        eventually(lambda: sum(len(viewers.orders) for viewers in crowd) >= goal, 180, "the show")
    for viewers in crowd:
        viewers.start()
    play(500)
    with closing(sqlite3.connect(directory / "shared.sqlite", timeout=60)) as store:
        store.execute("BEGIN IMMEDIATE")
        play(300)
        destroy(*(cluster.nodes[name] for name in names))
    for viewers in crowd:
        viewers.ends.set()
    for viewers in crowd:
        viewers.join()

    done = recovered(node, "--gone", ",".join(names))
    kept_until = {shard["shard"]: shard["storedUntilMs"] for shard in done["forget"]["shards"]}
    at_risk = {pool["id"]: pool["heldUnits"] for pool in done["forget"]["pools"]}
    pools = {pool["id"]: pool for pool in done["pools"]}
    assert not any(pool["closes"] for pool in pools.values())
    wins = {user: win for viewers in crowd for user, win in viewers.wins.items()}
    shards = wallets.retried(node, [["SHARDS", "rain", user] for user in wins])
    lost = {}
    for (user, win), place, again in zip(wins.items(), shards, grab(node, wins), strict=True):
        until = kept_until.get(place["shard"], float("inf"))
        is_kept = again[1:] == win[1:]
        assert again[0] in ("repeat", "granted"), again
        assert is_kept == (win[3] < until) or win[3] == until, (user, win, again, until)
        if not is_kept:
            lost[user] = (win, again)
    assert 0 < len(lost) <= at_risk["rain"] <= pools["rain"]["units"]
    packets = [win[2] for win in wins.values()] + [again[2] for _, again in lost.values()]
    assert len(set(packets)) == len(packets)

    orders = {user: order for viewers in crowd for user, order in viewers.orders.items()}
    infos = wallets.retried(node, [["ORDER.INFO", order] for order in orders.values()])
    unpaid = [user for user, info in zip(orders, infos, strict=True)
              if isinstance(info, Failure) or info["state"] != "paid"]
    places = wallets.retried(node, [["SHARDS", "sku", user] for user in unpaid])
    assert {place["shard"] for place in places} <= set(kept_until)
    assert len(unpaid) <= at_risk["sku"] <= pools["sku"]["units"]
    assert command(node, "STOCK.INFO", "sku")["returned"] == pools["sku"]["units"]

    # The funder has got back the packets in doubt. A lost win's credit may have survived on
    # another shard: its user keeps it, and the plan has named it.
    kept = {one["wallet"]: one["lossFen"] for one in done["corrections"]
            if one["reason"] == "unbacked_credit"}
    assert kept.items() <= {f"user:{user}": win[1] for user, (win, _) in lost.items()}.items()
    paid = {f"user:{user}": (lost[user][1] if user in lost else win)[1]
            + kept.get(f"user:{user}", 0) for user, win in wins.items()}
    paid |= {"merchant:m": pools["rain"]["fen"], "external:loss": -sum(kept.values())}

    def differences():
        found = wallets.balances(node, list(paid))
        return {name: (found[name], fen) for name, fen in paid.items() if found[name] != fen}
    wait_for(differences, {}, "the balances")
    assert_all_served(node, 1000)
    eventually(lambda: status(node).returncode == 0, what="a healthy cluster")


@pytest.mark.long
def test_a_backup_of_five_nodes_is_restored_onto_three_with_all_its_stock(directory, make_node):
    cluster = open_show(directory, make_node, spare=["n4", "n5"])
    node = cluster.nodes["n1"]
    skus = [f"small{number}" for number in range(30)]
    wallets.retried(node, [["STOCK.CREATE", sku, "UNITS", 10, "PRICE", 5] for sku in skus])
    wait_for_lag(cluster.nodes.values())
    back_up(node, directory / "backup")
    destroy(*cluster.nodes.values())
    for path in directory.glob("shared.sqlite*"):
        path.unlink()
    succeeds("restore", directory / "backup", env=cluster.env)
    for name in NAMES:
        succeeds("restore", directory / "backup", "--node", name,
                 "--data", cluster.nodes[name].data)
        cluster.nodes[name].launch()
    for name in NAMES:
        cluster.nodes[name].start_launched()

    done = recovered(node, "--gone", "n4,n5")
    sales = [pool for pool in done["pools"] if pool["family"] == "stock"]
    assert {pool["resolution"] for pool in sales} == {"release"}
    infos = wallets.retried(node, [["STOCK.INFO", sku] for sku in [*skus, "sku"]])
    assert [(info["state"], info["available"]) for info in infos] == (
        [("paused", 10)] * len(skus) + [("paused", PACKETS)])


def test_a_restored_database_is_accepted_and_fed(directory, make_node):
    cluster = open_show(directory, make_node)
    node = cluster.nodes["n1"]
    wait_for_lag(cluster.nodes.values())
    files = [directory / "shared.sqlite", directory / "shared.sqlite.arbiter"]
    for file in files:
        copy_sqlite(file, f"{file}.old")
    grab(node, range(100))
    # A restart moves shards, whose new primaries lack the earlier entries.
    cluster.nodes["n3"].kill()
    grab(node, range(100, 200))
    cluster.nodes["n3"].start()
    cluster.wait_linked()
    cluster.wait_settled()
    for file in files:
        copy_sqlite(f"{file}.old", file)

    shown = recover(node, "--gone", "database", "--dry-run", "--json")
    assert shown.returncode == 1 and json.loads(shown.stdout)["gone"] == ["database"]
    assert recovered(node, "--gone", "database")["clean"]
    with closing(sqlite3.connect(files[0], timeout=60)) as store:
        assert store.execute("SELECT count(*) FROM v1_claims").fetchone() == (200,)
    eventually(lambda: status(node).returncode == 0, what="a healthy cluster")
