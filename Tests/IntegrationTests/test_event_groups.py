"""The EVENTS commands: consumer groups on the store's outbox."""

import json
import select
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from datetime import datetime

import pytest

from cluster import Cluster, free_ports
from node import downpour, eventually
from operators import operate, operate_json
from releases import previous_binary
from resp import Failure, encode
from servers import MariaDB
from sinks import Receiver, dead_letters, metric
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
        # Acknowledgements reach the store a moment later.
        eventually(lambda: [
            (row[0], sum(map(int, row[-4:-1]))) for row in map(str.split, downpour(
                "outbox", "groups", "--data", node.data).stdout.splitlines()[1:])
        ] == [("a", 0), ("b", 1), ("late", 0)])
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


def test_an_operator_sees_and_replays_the_event_that_a_group_gave_up_on(start_node):
    node = start_node()
    with node.resp() as connection:
        assert connection.call("EVENTS.SET g TYPES timer.* ATTEMPTS 2") == 1
        assert connection.call("EVENTS.SET g") == 0
        with pytest.raises(Failure, match=r"^BADARG the group gets timer\.fired"):
            connection.call("EVENTS.SET g TYPES rain.*")
        connection.call("RAIN.CREATE r AMOUNT 100 COUNT 2")
        connection.call("RAIN.CLOSE r")
        fire(connection, "bad")
        for number in (1, 2):
            [(key, text)] = insist(connection, "EVENTS.READ", "g", "WAIT", 9000, "COUNTED", "yes")
            assert json.loads(text)["deliveries"] == number
            assert connection.call("EVENTS.EXTEND", "g", key) == 1
            assert connection.call("EVENTS.NACK", "g", key, "REASON", "没有\n地址") == 1
        [letter] = eventually(lambda: dead_letters("--data", node.data))
        assert (letter["group"], letter["deliveries"], letter["reason"]) == ("g", 2, "没有 地址")
        eventually(lambda: read(connection, "g") == {}
                   and metric(node, "downpour_groups_measured") == 1
                   and metric(node, 'downpour_group_dead_letters{group="g"}') == 1)
        for result in (operate(node, "cluster", "status", check=False),
                       downpour("outbox", "groups", "--data", node.data)):
            row = result.stdout.splitlines()[-1].split()
            assert (row[:2], row[-3:]) == (["g", "timer.*"], ["0", "0", "1"])
        path = f"/v1/sinks/g/events/{key}/replay"
        assert node.request("POST", path, listener="admin").status == 200
        assert read(connection, "g") == {key: "bad"}


def test_a_read_brings_back_a_lost_group_and_leaves_other_types_waiting(start_node):
    with start_node().resp() as connection:
        fire(connection, "before")
        [[_, text]] = insist(connection, "EVENTS.READ", "all", "WAIT", 9000)
        since_ms = round(datetime.fromisoformat(json.loads(text)["time"]).timestamp() * 1000) + 1
        eventually(lambda: time.time() * 1000 > since_ms)
        connection.call("STOCK.CREATE sku UNITS 1")
        order = connection.call("STOCK.RESERVE sku 1 1 r")[1]
        connection.call("ORDER.PAY", order, "p")
        fire(connection, "after")
        read_all(connection, "all", 3)

        # A restore has lost the group, which its consumer had created with START next.
        options = ["START", "next", "SINCE", since_ms, "ATTEMPTS", 1]
        events = read_all(connection, "g", 2, "TYPES", "order.paid,timer.fired", *options)
        assert set(events.values()) == {order, "after"}

        # The service is rolled back to a version that takes no timers.
        fire(connection, "kept")
        read_all(connection, "all", 1)
        assert read(connection, "g", "TYPES", "order.paid", *options) == {}
        assert list(read_all(connection, "g", 1, "TYPES", "timer.fired").values()) == ["kept"]


def test_a_full_page_is_acknowledged_with_one_argument_for_each_id(start_node):
    with start_node().resp() as connection:
        connection.call("RAIN.CREATE r AMOUNT 9000 COUNT 2000")
        connection.send(b"".join(encode("RAIN.GRAB", "r", f"u{user}") for user in range(1000)))
        assert {connection.read()[0] for _ in range(1000)} == {"granted"}
        events = {}
        eventually(lambda: events.update(read(connection, "g", "COUNT", 1000))
                   or len(events) == 1000)
        assert connection.call("EVENTS.ACK", "g", *events) == 1000


def test_a_drop_ends_waiting_reads_which_keep_no_acknowledgement_out(start_node):
    node = start_node()
    with node.resp() as connection, ExitStack() as stack:
        connection.call("EVENTS.SET idle TYPES order.paid START oldest")
        with pytest.raises(Failure, match=r"^BADARG group idle exists.*EVENTS\.DROP"):
            connection.call("EVENTS.SET idle START oldest")
        fire(connection, "timer")
        events = read_all(connection, "busy", 1)
        readers = [stack.enter_context(node.resp(timeout=60)) for _ in range(257)]
        for reader in readers:
            reader.send(encode("EVENTS.READ", "idle", "WAIT", 30_000))
        # One of them is too many, and is rejected at once.
        assert select.select([reader.socket for reader in readers], [], [], 60)[0]
        assert connection.call("EVENTS.ACK", "busy", *events) == 1
        assert connection.call("EVENTS.DROP idle") == 1
        assert sum("was dropped" in reader.read().text for reader in readers) == 256
        assert connection.call("EVENTS.DROP idle") == 0


def test_every_verdict_takes_the_ids_of_a_page(start_node):
    node = start_node()
    with node.resp() as connection:
        fire(connection, *"abcdefgh")
        a, b, c, d, e, f, g, h = read_all(connection, "g", 8)
        assert connection.call("EVENTS.EXTEND", "g", a, b, f"{c},{d}", "lease", 60_000) == 4
        assert connection.call("EVENTS.NACK", "g", a, b) == 2
        assert connection.call("EVENTS.NACK", "g", c, d, "REASON", "delay", "DELAY", 60_000) == 2
        assert operate_json(node, "events", "nack", "g", e, f, "--delay=60000") == {"returned": 2}
        body = {"ids": f"{g},{h}", "delay": 60_000}
        reply = node.request("POST", "/v1/events/g/nack", body=body, listener="admin")
        assert reply.json() == {"returned": 2}
        assert read_all(connection, "g", 2).keys() == {a, b}


def test_invalid_arguments_are_rejected(resp):
    for words in (
        ["EVENTS.READ", "a b"],
        ["EVENTS.SET", "g", "TYPES", "order.payed"],
        ["EVENTS.READ", "g", "TYPES", "order.payed"],
        ["EVENTS.NACK", "g", "1-1", "DELAY", 3_600_001],
        ["EVENTS.NACK", "g", "DELAY", 5],
        ["EVENTS.NACK", "g", "1-1", "DELAY", 5, "1-2"],
        ["EVENTS.EXTEND", "g", "1-1-1"],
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
        # A page comes from one node, so the lapsed events may come in any later page.
        lapsed, later = read(connection, "again", "COUNT", 1000, "LEASE", 1), {}
        eventually(lambda: later.update(read(connection, "again", "COUNT", 1000))
                   or len(later) == len(names))
        assert lapsed and lapsed.items() <= later.items()
        assert connection.call("EVENTS.DROP", "again") == 1


@pytest.mark.long
def test_groups_and_sinks_keep_their_places_through_an_upgrade(directory, make_node, request):
    maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(maria.kill)
    with Receiver() as shop:
        bad = {"t0": 422, "t1": 500}
        shop.reply = lambda event: bad.get(event["subject"], 204)
        cluster = Cluster(directory, make_node, replicas=2, store=maria.url,
                          env={**shop.env, "DOWNPOUR_EVENT_BACKOFF": "20ms:200ms"})
        nodes = list(cluster.nodes.values())
        for node in nodes:
            node.binary = previous_binary()
        cluster.start().wait_settled()
        names, leased = [], {}
        for upgraded in [None, *nodes]:
            if upgraded:
                assert upgraded.stop() == 0
                upgraded.binary = None
                upgraded.start()
            cluster.wait_settled()
            # Each node acknowledges what the one before it has delivered.
            for node in nodes:
                with node.resp() as connection:
                    for _ in range(4):
                        names.append(f"t{len(names)}")
                        insist(connection, "TIMER.SET", names[-1], "AT", PAST_MS)
                    events = read_all(connection, "g", 4, "LEASE", 600_000)
                    assert set(events.values()) == set(names[-4:])
                    assert not leased or insist(connection, "EVENTS.ACK", "g", *leased) == 4
                    leased = events
        with nodes[0].resp() as connection:
            assert insist(connection, "EVENTS.SET", "g", "ATTEMPTS", 3) == 0
            assert maria.number_of("SELECT count(*) FROM event_deliveries") == 0
            assert insist(connection, "EVENTS.ACK", "g", *leased) == 4
        bad.clear()
        replay = downpour("outbox", "replay", "--all", env={"DOWNPOUR_STORE_URL": maria.url})
        assert replay.stdout == "1 replayed\n"
        shop.wait_for(names, 60)
        assert shop.accepted() == sorted(names)


def test_an_account_uses_only_its_own_groups(start_node):
    node = start_node(env={
        "DOWNPOUR_RESP_USERS": "ship:s:ecret:events groups=shipping+mail-*,any:secret:events"})
    with node.resp() as connection:
        connection.call("AUTH", "ship", "s:ecret")
        assert [read(connection, group) for group in ("shipping", "mail-1")] == [{}, {}]
        for line in ("READ mail", "SET shipping2", "ACK b 1-1", "NACK b 1-1", "EXTEND b 1-1"):
            with pytest.raises(Failure, match="NOPERM.*may not use the group"):
                connection.call(f"EVENTS.{line}")
        connection.call("MULTI")
        connection.call("EVENTS.ACK b 1-1")
        assert connection.call("EXEC")[0].code == "NOPERM"
        connection.call("AUTH", "any", "secret")
        assert read(connection, "b") == {}
