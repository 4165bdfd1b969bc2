"""A node that is busy with a crowd keeps its shards, and one that is stuck loses them."""

import contextlib

import pytest

import crowd
from cluster import NAMES, Cluster, rows
from node import eventually
from resp import encode
from rooms import command, metric


@pytest.fixture
def cluster(directory, make_node):
    crowd.allow_many_files()
    return Cluster(directory, make_node, cores=1, replicas=2, env=crowd.KEYS).start()


def replica_changes(cluster):
    return sum(node.log().count("shard replicas changed") for node in cluster.nodes.values())


def primaries(node):
    with node.resp() as connection:
        return {shard["node"] for shard in rows(connection, "SHARDS")}


@pytest.mark.load
def test_a_burst_changes_no_replica_and_fails_nothing_at_another_node(cluster):
    busy, other = cluster.nodes["n1"], cluster.nodes["n2"]
    command(busy, "RAIN.CREATE rain AMOUNT 100000 COUNT 100000 SLICES 16 DURABILITY replicated")
    command(busy, "RAIN.WARM rain")
    with contextlib.ExitStack() as stack:
        requests = [crowd.grab(user) for user in range(2 * crowd.SIZE)]
        phones = crowd.connections(stack, busy, len(requests))
        back_end = stack.enter_context(other.resp())
        before = replica_changes(cluster)
        crowd.send_each(phones, requests)
        for user, phone in enumerate(phones):
            if user % 20 == 0:
                assert back_end.call("RAIN.GRAB", "rain", f"polite-{user}")[0] == "granted"
            reply = phone.read()
            if reply.status != 200:
                crowd.wait_ms(reply.json()["detail"])
    assert replica_changes(cluster) == before
    assert metric(busy, "downpour_admission_wait_seconds", 'lane="phones"') > 0


def test_forwards_beyond_one_step_keep_their_order(cluster):
    entrance = cluster.nodes["n1"]
    # Of several rains of one slice, some are on other nodes.
    rains, count = [f"rain-{number}" for number in range(6)], 1000
    for rain in rains:
        command(entrance, f"RAIN.CREATE {rain} AMOUNT 100000 COUNT 100000 SLICES 1")
        command(entrance, f"RAIN.WARM {rain}")
    with contextlib.ExitStack() as stack:
        back_ends = [stack.enter_context(entrance.resp()) for _ in range(4 * len(rains))]
        for number, back_end in enumerate(back_ends):
            back_end.send(b"".join(
                encode("RAIN.GRAB", rains[number // 4], number * count + user)
                for user in range(count)))
        for back_end in back_ends:
            replies = [back_end.read() for _ in range(count)]
            assert {reply[0] for reply in replies} == {"granted"}
            assert [reply[2] for reply in replies] == sorted(reply[2] for reply in replies)


def test_a_node_that_stands_still_loses_its_shards(cluster):
    stuck, other = cluster.nodes["n1"], cluster.nodes["n2"]
    command(other, "RAIN.CREATE rain AMOUNT 1000 COUNT 1000 SLICES 16 DURABILITY replicated")
    prizes = [command(other, "RAIN.GRAB", "rain", user)[1:3] for user in range(50)]
    assert primaries(other) == set(NAMES)
    before = replica_changes(cluster)
    with crowd.frozen(stuck):
        eventually(lambda: primaries(other) == {"n2", "n3"}, 30, "other primaries")
        for user, prize in enumerate(prizes):
            assert command(other, "RAIN.GRAB", "rain", user)[:3] == ["repeat", *prize]
        assert command(other, "RAIN.GRAB", "rain", 50)[0] == "granted"
    assert replica_changes(cluster) > before
