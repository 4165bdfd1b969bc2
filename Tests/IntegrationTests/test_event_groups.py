"""EVENTS.READ, EVENTS.ACK and EVENTS.DROP: consumer groups on the store's outbox."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import Cluster, free_ports
from node import eventually
from operators import operate_json
from resp import Failure, encode
from servers import MariaDB
from test_replicas import insist

PAST_MS = 1_700_000_000_000


def fire(connection, *names):
    """Makes one event for each name, with that name as its subject."""
    for name in names:
        connection.call("TIMER.SET", name, "AT", PAST_MS)


def read(connection, group, *options):
    """The subjects of the delivered events, by id."""
    events = insist(connection, "EVENTS.READ", group, *options)
    assert all(json.loads(text)["id"] == key for key, text in events)
    return {key: json.loads(text)["subject"] for key, text in events}


def read_all(connection, group, count, *options):
    events = {}
    while len(events) < count:
        page = read(connection, group, "COUNT", 3, "WAIT", 9000, *options)
        assert 1 <= len(page) <= 3
        assert not page.keys() & events.keys()
        events |= page
    return events


@pytest.mark.parametrize("crashes", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_group_keeps_its_place_and_gets_unacknowledged_events_again(start_node, crashes):
    node = start_node()
    names = [f"t{number}" for number in range(8)]
    with node.resp() as connection:
        fire(connection, *names)
        events = read_all(connection, "a", 8)
        assert sorted(events.values()) == names
        assert read(connection, "a") == {}
        assert connection.call("EVENTS.ACK", "a", *events) == 8
        assert connection.call("EVENTS.ACK", "a", ",".join(events)) == 0

        assert read(connection, "late", "START", "next") == {}
        assert read(connection, "b", "LEASE", 1) == events
        kept, *others = events
        assert operate_json(node, "events", "ack", "b", *others) == {"acknowledged": 7}

    if crashes:
        node.kill()
        node.start()
    with node.resp() as connection, node.resp() as waiting:
        assert read(connection, "b") == {kept: events[kept]}
        waiting.send(encode("EVENTS.READ", "a", "WAIT", 9000))
        fire(connection, "new")
        assert [json.loads(text)["subject"] for _, text in waiting.read()] == ["new"]
        assert list(read(connection, "late").values()) == ["new"]
        assert [connection.call("EVENTS.DROP", "a") for _ in range(2)] == [1, 0]
        assert len(read(connection, "a")) == 9


def test_invalid_arguments_are_rejected(resp):
    for words in (
        ["EVENTS.READ", "a b"],
        ["EVENTS.READ", "g", "COUNT", 0],
        ["EVENTS.READ", "g", "WAIT", 30001],
        ["EVENTS.ACK", "g", "1-1", "x"],
        ["EVENTS.ACK", "g", "16384-1"],
        ["EVENTS.ACK", "g", f"1-{1 << 48}"],
        ["EVENTS.ACK", "g", ",".join(["1-1"] * 1001)],
    ):
        with pytest.raises(Failure, match=r"^BADARG"):
            resp.call(*words)
    assert resp.call("EVENTS.ACK", "no-such-group", "1-1") == 0


@pytest.mark.long
def test_readers_at_all_nodes_share_the_events_of_a_group(directory, make_node, request):
    maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(maria.kill)
    cluster = Cluster(directory, make_node, replicas=2, store=maria.url)
    cluster.start()
    cluster.wait_settled()
    nodes = list(cluster.nodes.values())
    names = [f"t{number:03}" for number in range(300)]
    subjects = []
    running = [True]

    def consume(node):
        with node.resp() as connection:
            while running:
                events = insist(connection, "EVENTS.READ", "g", "COUNT", 7, "WAIT", 200)
                if events:
                    ids = [key for key, _ in events]
                    assert insist(connection, "EVENTS.ACK", "g", *ids) == len(ids)
                    subjects.extend(json.loads(text)["subject"] for _, text in events)

    with ThreadPoolExecutor() as threads, nodes[0].resp() as connection:
        readers = [threads.submit(consume, node) for node in nodes]
        try:
            for name in names:
                insist(connection, "TIMER.SET", name, "AT", PAST_MS)
            eventually(lambda: len(subjects) >= len(names), 60, "all events")
        finally:
            running.clear()
        for reader in readers:
            reader.result()
        assert sorted(subjects) == names
        assert read(connection, "again", "COUNT", 1000, "LEASE", 1).keys() == (
            eventually(lambda: read(connection, "again", "COUNT", 1000)).keys()
        )
        assert connection.call("EVENTS.DROP", "again") == 1
