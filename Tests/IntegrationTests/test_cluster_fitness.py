"""One sick node of four stops nothing, or status names the remedy."""

import contextlib
import itertools
import json
import re
import time

import pytest

from node import eventually
from resp import Failure, encode
from sick_nodes import HEALTHY, SICK, FourNodes, fill, small_disk
from test_namespaces import inside, network  # noqa: F401
from test_replicas import insist

KILOBYTE = json.dumps({"x": "x" * 1000})


@pytest.fixture
def make_cluster(network, directory, make_node):  # noqa: F811
    return lambda **options: FourNodes(directory, make_node, network, **options)


def serves(cluster):
    for name in HEALTHY:
        eventually(lambda name=name: cluster.outcomes(name) == {"granted"}, 60, "all shards")


def says(cluster, name, *texts):
    def check():
        status = cluster.run(name, "cluster", "status")
        assert all(text in status.stdout for text in texts), status.stdout
        return status.returncode == 1
    eventually(check, 60, "the status")


def metrics(cluster, name):
    return cluster.get(name, "/metrics", 7603).body.decode()


def is_unfit(cluster, reason):
    return f'downpour_unfit{{reason="{reason}"}} 1' in metrics(cluster, SICK)


def serving(cluster):
    return [name for name in cluster.names if cluster.get(name, "/servingz").status == 200]


def recovers(cluster):
    cluster.wait_placed()
    eventually(lambda: cluster.run("n1", "cluster", "status").returncode == 0
               and serving(cluster) == cluster.names, 90, "recovery")


def restart(cluster, names):
    for name in names:
        with inside(cluster.network.space[name]):
            cluster.nodes[name].start()


@pytest.mark.long
def test_an_isolated_node_that_reaches_the_arbiter_keeps_no_shard(make_cluster):
    cluster = make_cluster()
    cluster.open()
    cluster.network.cut(SICK)
    serves(cluster)
    eventually(lambda: cluster.get("n1", "/v1/cluster", 7603).json()["short"] == 0, 60, "copies")
    assert is_unfit(cluster, "isolated") and serving(cluster) == HEALTHY
    says(cluster, SICK, "n4 is unfit: it reaches none", "check firewalls")
    cluster.nodes[SICK].kill()
    with inside(cluster.network.space[SICK]):
        cluster.nodes[SICK].launch()
    says(cluster, SICK, "n4 is unfit: it reaches none", "ask one of n1, n2, n3")
    assert "this node is isolated" in cluster.run(SICK, "cluster", "status").stdout.splitlines()[0]
    cluster.network.heal(SICK)
    recovers(cluster)


@pytest.mark.long
def test_a_node_with_a_full_disk_transfers_its_shards_and_a_draw_ends(make_cluster):
    cluster = make_cluster()
    disk = cluster.nodes[SICK].data
    with small_disk(disk):
        cluster.open()
        host = cluster.resp("n1")
        insist(host, "RAIN.CREATE draw AMOUNT 6400 COUNT 64 SLICES 16 DRAW 600")
        eventually(lambda: all(not isinstance(one, Failure) and one[0] == "entered"
                               for one in cluster.grab("n1", "draw", range(200))))
        filler = fill(disk)
        eventually(lambda: fill(disk) and cluster.outcomes() and is_unfit(cluster, "disk_full"),
                   180, "the end of a segment")
        serves(cluster)
        insist(host, "RAIN.DRAW draw now")
        eventually(lambda: host.mapping("RAIN.INFO draw")["granted"] == 64, 60, "the winners")
        says(cluster, "n1", "n4 is unfit: its disk is full")
        eventually(lambda: serving(cluster) == HEALTHY)
        filler.unlink()
        recovers(cluster)


@pytest.mark.long
def test_nodes_that_are_all_full_get_their_copies_and_stay_in_the_balancer(make_cluster):
    cluster = make_cluster(DOWNPOUR_MAX_MEMORY="1MiB").start()
    says(cluster, "n1", "each of n1, n2, n3, n4 is unfit: it has reached --max-memory")
    says(cluster, "n1", "64 of 64 shards", "FULL", "make room on n1, n2, n3, n4")
    assert serving(cluster) == cluster.names


@pytest.mark.long
def test_a_node_that_is_cut_off_at_the_first_start_creates_no_shard(make_cluster):
    cluster = make_cluster()
    cluster.network.cut(SICK)
    for name, node in cluster.nodes.items():
        with inside(cluster.network.space[name]):
            node.launch()
    for node in cluster.nodes.values():
        node.start_launched()
    eventually(lambda: cluster.get("n1", "/v1/cluster", 7603).json()["short"] == 0, 60, "copies")
    eventually(lambda: is_unfit(cluster, "isolated") and serving(cluster) == HEALTHY)


@pytest.mark.long
def test_a_first_node_that_starts_alone_comes_to_serve(make_cluster):
    cluster = make_cluster()
    restart(cluster, ["n1"])
    eventually(lambda: cluster.get("n1", "/v1/cluster", 7603).json()["unserved"] == 0
               and cluster.get("n1", "/servingz").status == 200, 60, "all shards")


@pytest.mark.long
def test_a_node_above_its_memory_limit_gives_up_its_copies(make_cluster):
    cluster = make_cluster()
    cluster.open()
    used = re.search(r"^downpour_memory_bytes (\S+)$", metrics(cluster, SICK), re.M)
    assert cluster.nodes[SICK].stop() == 0
    cluster.nodes[SICK].env["DOWNPOUR_MAX_MEMORY"] = str(int(float(used[1])) + (8 << 20))
    restart(cluster, [SICK])
    cluster.wait_placed()
    host = cluster.resp("n1")

    def grown():
        host.send(b"".join(encode("TIMER.SET", f"t{number}", "AT", "+1h", "DATA", KILOBYTE)
                           for number in itertools.islice(cluster.users, 500)))
        codes = {one.code for one in (host.read() for _ in range(500)) if isinstance(one, Failure)}
        assert codes <= {"FULL", "TRYAGAIN", "UNKNOWN"}
        return "will drop this node" in cluster.nodes[SICK].log()

    def replaced():
        seen = cluster.get("n1", "/v1/cluster", 7603).json()
        return seen["short"] == 0 and seen["nodes"][3]["copies"] == 0
    eventually(grown, 120, "the limit")
    eventually(replaced, 90, "copies on the other nodes")
    serves(cluster)


@pytest.mark.long
def test_a_full_node_leaves_the_balancer_once_the_others_have_its_shards(make_cluster):
    cluster = make_cluster()
    cluster.nodes[SICK].env["DOWNPOUR_MAX_MEMORY"] = "1MiB"
    restart(cluster, cluster.names)
    eventually(lambda: cluster.get("n1", "/v1/cluster", 7603).json()["short"] == 0
               and is_unfit(cluster, "memory_full") and serving(cluster) == HEALTHY, 90)


@pytest.mark.long
def test_nodes_whose_journals_are_all_exhausted_stay_in_the_balancer(make_cluster):
    cluster = make_cluster(DOWNPOUR_SEGMENT_BYTES="262144")
    disks = [node.data for node in cluster.nodes.values()]
    with contextlib.ExitStack() as mounts:
        for disk in disks:
            mounts.enter_context(small_disk(disk))
        cluster.open()
        # A full node rejects grabs and events, but still mutes users.
        host = cluster.resp("n1")
        for room in range(16):
            insist(host, "ROOM.OPEN", f"r{room}", "HOST", 9)

        def exhausted():
            for disk in disks:
                fill(disk)
            for room in range(16):
                with cluster.resp(cluster.names[room % 4]) as sender:
                    sender.send(b"".join(
                        encode("ROOM.MUTE", f"r{room}", f"user-{number % 50:050}", 600 + number)
                        for number in itertools.islice(cluster.users, 8)))
            return all("out of disk space" in node.log() for node in cluster.nodes.values())
        eventually(exhausted, 120, "the end of all journals")
        # The nodes stay for longer than a lease lasts, and than a stall takes to count.
        for _ in range(10):
            assert serving(cluster) == cluster.names
            time.sleep(0.5)


@pytest.mark.long
def test_status_lists_the_shards_that_a_full_disk_cannot_take_over(make_cluster):
    cluster = make_cluster()
    disk = cluster.nodes[SICK].data
    with small_disk(disk):
        cluster.open()
        # A failover would use this space.
        (disk / "reserve").write_bytes(b"")
        filler = fill(disk)
        cluster.nodes["n3"].kill()
        says(cluster, "n1", "n4 cannot record on its disk")
        filler.unlink()
        eventually(lambda: not json.loads(
            cluster.run("n1", "cluster", "status", "--json").stdout)["stopped"], 60)


@pytest.mark.long
def test_winners_get_their_prize_at_a_node_that_missed_the_retirement(make_cluster):
    cluster = make_cluster(cores=2, DOWNPOUR_ARCHIVE_AFTER="200ms")
    cluster.open()
    rains, users = [f"r{number}" for number in range(24)], range(12)

    def prizes(name, rain):
        replies = cluster.grab(name, rain, users)
        assert not any(isinstance(one, Failure) for one in replies), replies
        return [one[1:3] for one in replies]

    def retired():
        return sum(float(count) for name in HEALTHY for count in re.findall(
            r"^downpour_retired_rains_total\S* (\S+)$", metrics(cluster, name), re.M))

    host = cluster.resp("n1")
    for rain in rains:
        insist(host, f"RAIN.CREATE {rain} AMOUNT 1000000 COUNT 100000 SLICES 4")
    won = {rain: eventually(lambda rain=rain: prizes(SICK, rain)) for rain in rains}
    cluster.network.cut(SICK)
    serves(cluster)
    eventually(lambda: cluster.get("n1", "/v1/cluster", 7603).json()["short"] == 0
               and not cluster.view("n1")[SICK][1], 60, "new copies")
    for rain in rains:
        insist(host, "RAIN.CLOSE", rain)
    eventually(lambda: retired() >= 2 * len(rains), 90, "the retirement")
    cluster.network.heal(SICK)
    recovers(cluster)
    # Connections go to the event loops in turn.
    for rain in rains:
        for name in cluster.names:
            assert eventually(lambda name=name, rain=rain: [prizes(name, rain), prizes(name, rain)]
                              ) == [won[rain]] * 2


@pytest.mark.parametrize("remedy", ["start", pytest.param("forget", marks=pytest.mark.long)])
def test_status_names_the_node_that_shards_wait_for_after_a_blackout(make_cluster, remedy):
    cluster = make_cluster()
    cluster.open()
    for node in cluster.nodes.values():
        node.signal(9)
    for node in cluster.nodes.values():
        node.kill()
    restart(cluster, HEALTHY)

    def explained():
        status = json.loads(cluster.run("n1", "cluster", "status", "--json").stdout)
        found = [(one["reason"], one["nodes"], len(one["shards"])) for one in status["stopped"]]
        return found == [("awaits_node", [SICK], status["unserved"])]
    eventually(explained, 60, "one reason for all shards that wait")
    says(cluster, "n1", "start or reconnect n4")
    if remedy == "start":
        restart(cluster, [SICK])
    else:
        says(cluster, "n1", "n4; if a disk is gone for good, run `downpour recover`")
        eventually(lambda: cluster.run("n1", "recover", "--gone", SICK, "--yes").returncode == 0)
    eventually(lambda: cluster.get("n1", "/v1/cluster", 7603).json()["stopped"] == [], 60)
