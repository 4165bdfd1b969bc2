"""Events leave from the nodes' memory, and `AFTER commit` waits for no database."""

import http.client
import itertools
import json
import socket
import sqlite3
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from cluster import Cluster, free_ports
from node import downpour, eventually
from releases import FORMER, previous_binary
from resp import Closed, Failure, encode
from servers import MariaDB, wait_for_lag
from sinks import Kafka, Receiver, breaker, fire, metric
from test_replicas import insist


@pytest.fixture
def maria(directory, request):
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(server.kill)
    return server


def page(connection, group, *options):
    return {key: text for key, text in insist(connection, "EVENTS.READ", group, *options)}


def take(connection, group, count, acknowledges=True):
    """The texts of so many different events, by id."""
    events = {}

    def is_complete():
        found = page(connection, group, "COUNT", 1000, "WAIT", 1000)
        if found and acknowledges:
            insist(connection, "EVENTS.ACK", group, ",".join(found))
        events.update(found)
        return len(events) >= count
    eventually(is_complete, 60, f"{count} events of {group}")
    assert len(events) == count
    return events


def users(events):
    return sorted(json.loads(text)["data"]["user"] for text in events.values())


def grab(connection, names):
    for name in names:
        assert insist(connection, "RAIN.GRAB", "rain", name)[0] in ("granted", "repeat")
    return sorted(names)


def standing(node, group):
    groups = node.request("GET", "/v1/status", listener="admin").json()["consumerGroups"]
    assert groups is not None
    return next(one for one in groups if one["name"] == group)


def test_a_cluster_delivers_while_its_store_is_locked_and_a_node_dies(directory, make_node, maria):
    with Receiver() as shop:
        hook = shop.env["DOWNPOUR_WEBHOOKS"] + " events=order.paid after=commit"
        cluster = Cluster(directory, make_node, replicas=2, store=maria.url,
                          env={"DOWNPOUR_WEBHOOKS": hook})
        cluster.start().wait_settled()
        first, second, third = cluster.nodes.values()
        writer, reader = first.resp(), second.resp()
        types = "rain.claimed,order.paid"
        assert insist(writer, "EVENTS.SET", "early", "TYPES", types, "AFTER", "commit") == 1
        assert insist(writer, "EVENTS.SET", "stored", "TYPES", "order.paid") == 1
        insist(writer, "RAIN.CREATE", "rain", "AMOUNT", 9000, "COUNT", 900, "SLICES", 8)
        insist(writer, "STOCK.CREATE", "sale", "UNITS", 90, "PRICE", 100, "SLICES", 8)

        def buy(names):
            orders = [insist(writer, "STOCK.RESERVE", "sale", name, 1, "r")[1] for name in names]
            for order in orders:
                insist(writer, "ORDER.PAY", order, f"p-{order}", 100)
            return orders

        shop.wait_for(buy(["first"]))
        assert take(reader, "early", 1) == take(reader, "stored", 1)

        lock = maria.hold("LOCK TABLES dp.watermarks WRITE")
        winners = grab(writer, [f"w{number}" for number in range(40)])
        buyers = [f"b{number}" for number in range(10)]
        shop.wait_for(buy(buyers))
        early = take(reader, "early", 50)
        assert users(early) == sorted(buyers + winners)
        eventually(lambda: standing(third, "early")["lagMs"] == 0)
        # A failover may repeat what was acknowledged in the last two seconds.
        lag_ms = standing(third, "stored")["lagMs"]
        eventually(lambda: standing(third, "stored")["lagMs"] > lag_ms + 2000)
        assert standing(third, "early")["after"] == "commit"
        assert page(reader, "stored") == {}

        held = grab(writer, [f"h{number}" for number in range(20)])
        leased = page(reader, "early", "COUNT", 5, "LEASE", 1000, "WAIT", 9000)
        assert leased
        third.kill()
        later = grab(writer, [f"l{number}" for number in range(20)])
        assert users(take(reader, "early", 40)) == sorted(held + later)

        lock.communicate()
        assert take(reader, "stored", 10).items() <= early.items()
        assert maria.number_of("SELECT count(*) FROM outbox WHERE type = 'rain.claimed'") == 0


def test_the_last_payments_of_a_closed_sale_arrive_while_the_store_is_down(start_node, maria):
    node = start_node(env={"DOWNPOUR_STORE_URL": maria.url})
    with node.resp() as connection:
        connection.call("STOCK.CREATE sale UNITS 8 PRICE 100 SLICES 2")
        # These orders are older than the group, as they would be after a restart.
        orders = [insist(connection, "STOCK.RESERVE", "sale", user, 1, "r")[1] for user in "abc"]
        insist(connection, "EVENTS.SET", "g", "TYPES", "order.*,stock.closed", "AFTER", "commit")
        take(connection, "g", 3)
        wait_for_lag([node])
        eventually(lambda: insist(connection, "EVENTS.READ", "g") == [])
        maria.kill()
        connection.call("STOCK.CLOSE sale")
        for order in orders:
            assert connection.call("ORDER.PAY", order, f"p-{order}", 100) == ["paid"]
        types = sorted(json.loads(text)["type"] for text in take(connection, "g", 4).values())
        assert types == ["order.paid"] * 3 + ["stock.closed"]


def test_a_group_behind_the_ring_gets_the_same_texts_from_the_store(start_node):
    node = start_node("--event-memory", "64KiB")
    with node.resp() as connection:
        assert metric(node, "downpour_event_ring_limit_bytes") == 65536
        for group, types in [("quick", "rain.claimed"), ("slow", "rain.*")]:
            connection.call("EVENTS.SET", group, "TYPES", types, "AFTER", "commit")
        connection.call("RAIN.CREATE rain AMOUNT 90000 COUNT 9000 SLICES 4")
        quick = {}
        for start in range(0, 3000, 200):
            connection.send(b"".join(
                encode("RAIN.GRAB", "rain", f"u{user}") for user in range(start, start + 200)))
            assert {connection.read()[0] for _ in range(200)} == {"granted"}
            quick |= take(connection, "quick", 200)
        eventually(lambda: metric(node, "downpour_event_ring_evictions_total") > 0)
        assert metric(node, "downpour_event_ring_bytes") <= 65536
        assert take(connection, "slow", 3000) == quick
        eventually(lambda: metric(node, "downpour_event_ring_bytes") == 0)


def test_a_default_group_and_sink_get_wins_which_delay_no_order(start_node):
    with Receiver() as shop:
        node = start_node(env={"DOWNPOUR_WEBHOOKS": shop.env["DOWNPOUR_WEBHOOKS"] + " batch=500"})
        with node.resp() as connection:
            connection.call("EVENTS.SET g")
            connection.call("RAIN.CREATE rain AMOUNT 90000 COUNT 9000")
            connection.send(b"".join(encode("RAIN.GRAB", "rain", f"u{n}") for n in range(2000)))
            assert {connection.read()[0] for _ in range(2000)} == {"granted"}
            connection.call("STOCK.CREATE sale UNITS 1 PRICE 100")
            order = connection.call("STOCK.RESERVE sale ann 1 r")[1]
            eventually(lambda: standing(node, "g")["waiting"] == 2001)
            shop.wait_for([order])
            first = page(connection, "g", "COUNT", 10, "WAIT", 9000)
            assert len(first) == 10 and "ann" in users(first)
            take(connection, "g", 1991)
        eventually(lambda: shop.accepted().count("rain") == 2000)


def test_no_careless_change_of_a_group_ends_its_wins(start_node):
    with start_node().resp() as connection:
        connection.call("EVENTS.SET g TYPES rain.claimed AFTER commit")
        connection.call("RAIN.CREATE rain AMOUNT 100 COUNT 9")
        with pytest.raises(Failure, match=r"^BADARG.*NARROW"):
            connection.call("EVENTS.SET g TYPES order.*")
        for change in ("TYPES *", "AFTER store"):
            connection.call(f"EVENTS.SET g {change}")
            assert grab(connection, [change[:5]]) == users(take(connection, "g", 1))


def test_terms_that_the_store_loses_are_written_back(start_node, maria):
    node = start_node(env={"DOWNPOUR_STORE_URL": maria.url})
    with node.resp() as connection:
        insist(connection, "EVENTS.SET", "g", "TYPES", "order.paid")
        revision = maria.number_of("SELECT revision FROM event_terms")
        insist(connection, "EVENTS.SET", "g", "TYPES", "order.paid,timer.fired")
        insist(connection, "EVENTS.SET", "young", "TYPES", "timer.*", "ATTEMPTS", 3)
        # So a replica would have it, after a switchover.
        maria.sql("BEGIN; DELETE FROM event_groups WHERE name = 'young'; "
                  "DELETE FROM event_terms WHERE name = 'young'; "
                  "DELETE FROM event_options WHERE name = 'young'; "
                  f"UPDATE event_terms SET revision = {revision}; "
                  "UPDATE event_options SET types = 'order.paid'; COMMIT", "dp")
        eventually(lambda: maria.number_of(
            "SELECT count(*) FROM event_options WHERE types LIKE '%timer%'") == 2)
        fire(node, "timer")
        assert take(connection, "g", 1) == take(connection, "young", 1)
        assert connection.call("EVENTS.DROP young") == 1
        assert maria.number_of("SELECT count(*) FROM event_groups") == 1


@pytest.mark.long
def test_a_sink_keeps_a_type_until_no_node_names_it(directory, make_node):
    with Receiver() as shop:
        hook = shop.env["DOWNPOUR_WEBHOOKS"] + " events=order.paid"
        cluster = Cluster(directory, make_node, replicas=2, shards=4,
                          env={"DOWNPOUR_WEBHOOKS": hook + ",timer.fired"})
        cluster.start().wait_settled()
        first, second, third = cluster.nodes.values()

        def terms():
            with closing(sqlite3.connect(directory / "shared.sqlite")) as store:
                return store.execute(
                    "SELECT types, revision FROM sink_terms WHERE takes_wins = 3").fetchone()

        def restart(node, line):
            assert node.stop() == 0
            node.env["DOWNPOUR_WEBHOOKS"] = line
            node.start()
            cluster.wait_settled()

        before = eventually(terms)
        for node in (first, second):
            restart(node, hook)
        restart(third, hook + ",timer.fired")
        assert eventually(lambda: breaker(first, "webhook:shop")["sender"]) != "n3"
        fire(first, "later")
        shop.wait_for(["later"])
        assert terms() == before
        restart(third, hook)
        eventually(lambda: terms()[0] == "order.paid")


@pytest.mark.long
def test_no_webhook_is_posted_twice_while_nodes_drain(directory, make_node):
    with Receiver() as shop:
        cluster = Cluster(directory, make_node, replicas=2, shards=16, env=shop.env)
        nodes = list(cluster.nodes.values())
        for node in nodes:
            node.options[node.options.index("--drain") + 1] = "7s"
        cluster.start().wait_settled()
        shop.reply = lambda event: time.sleep(0.02) or 204
        names = (f"t{number:04}" for number in itertools.count())
        fired = []
        with ThreadPoolExecutor() as threads:
            sender = cluster.nodes[eventually(lambda: breaker(nodes[0], "webhook:shop")["sender"])]
            bystander, staying = (node for node in nodes if node is not sender)
            for node in (bystander, sender):
                stopping = threads.submit(node.stop)
                while not stopping.done():
                    fired += itertools.islice(names, 4)
                    fire(staying, *fired[-4:])
                    time.sleep(0.05)
                assert stopping.result() == 0
                node.start()
                cluster.wait_settled()
        shop.wait_for(fired)
        assert shop.accepted() == fired


def test_a_waiting_read_ends_with_its_connection(start_node):
    node = start_node()
    with node.resp() as connection:
        connection.call("EVENTS.SET g AFTER commit")
        for number in range(5):
            # The node sees what it sees of a client that closes, but this one gets the reply.
            with node.resp(timeout=20) as gone:
                gone.send(encode("EVENTS.READ", "g", "WAIT", 30_000, "LEASE", 3_600_000))
                gone.socket.shutdown(socket.SHUT_WR)
                assert gone.read() == []
            fire(node, f"t{number}")
            [(_, text)] = insist(connection, "EVENTS.READ", "g", "WAIT", 20_000, "COUNTED", "yes")
            event = json.loads(text)
            assert (event["subject"], event["deliveries"]) == (f"t{number}", 1)


def test_a_waiting_read_over_http_ends_with_its_connection(start_node):
    node = start_node()
    node.resp().call("EVENTS.SET g AFTER commit")
    body = json.dumps({"wait": 30_000, "lease": 3_600_000}).encode()
    with socket.create_connection(("127.0.0.1", node.port("admin")), timeout=20) as gone:
        gone.sendall(b"POST /v1/events/g/read HTTP/1.1\r\nHost: localhost\r\n"
                     b"Content-Type: application/json\r\n"
                     b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        gone.shutdown(socket.SHUT_WR)
        reply = http.client.HTTPResponse(gone)
        reply.begin()
        assert (reply.status, json.load(reply)) == (200, {"events": []})
    fire(node, "timer")
    assert len(take(node.resp(), "g", 1)) == 1


def test_a_clean_restart_keeps_acknowledgements_and_leases(start_node):
    node = start_node()
    with node.resp() as connection:
        connection.call("EVENTS.SET g AFTER commit")
        fire(node, "done", "leased")
        done, leased = take(connection, "g", 2, acknowledges=False)
        assert connection.call("EVENTS.ACK", "g", done) == 1
    assert node.stop() == 0
    with node.start().resp() as connection:
        assert page(connection, "g") == {}
        assert connection.call("EVENTS.ACK", "g", done, leased) == 1


def test_an_erased_user_is_not_delivered_from_memory(start_node):
    node = start_node()
    with node.resp() as connection:
        connection.call("EVENTS.SET g TYPES rain.claimed,order.* AFTER commit")
        connection.call("RAIN.CREATE rain AMOUNT 100 COUNT 2")
        grab(connection, ["annabel"])
        connection.call("RAIN.CLOSE rain")
        connection.call("STOCK.CREATE sale UNITS 1 PRICE 100")
        order = connection.call("STOCK.RESERVE sale annabel 1 r")[1]
        connection.call("ORDER.PAY", order, "p", 100)
        connection.call("STOCK.CLOSE sale")
        leased = page(connection, "g", "COUNT", 1, "WAIT", 9000)
        eventually(lambda: downpour(
            "user", "erase", "annabel", "--admin", node.ready["admin"]).returncode == 0)
        connection.call("EVENTS.NACK", "g", *leased)
        connection.call("ORDER.REFUND", order, "back", 100)
        [pseudonym] = set(users(take(connection, "g", 4)))
        assert pseudonym.startswith("erased-")


def test_kafka_waits_for_room_in_its_producer_and_not_for_the_store(start_node, maria):
    with Kafka() as kafka:
        node = start_node(
            "--kafka-brokers", kafka.brokers, "--kafka-events", "rain.claimed",
            "--kafka-after", "commit",
            env={"DOWNPOUR_STORE_URL": maria.url,
                 "DOWNPOUR_KAFKA_PROPERTIES": "queue.buffering.max.messages=20"})
        with node.resp() as connection:
            connection.call("RAIN.CREATE rain AMOUNT 9000 COUNT 900 SLICES 1")
            grab(connection, ["first"])
            kafka.wait_for(1)
            lock = maria.hold("LOCK TABLES dp.watermarks WRITE")
            connection.send(b"".join(encode("RAIN.GRAB", "rain", user) for user in range(1, 301)))
            assert {connection.read()[0] for _ in range(300)} == {"granted"}
        assert len(kafka.wait_for(301)) == 301
        assert metric(node, 'downpour_breaker_open{target="kafka"}') == 0
        lock.communicate()


def test_nodes_with_a_store_each_reject_the_early_horizon(directory, make_node):
    cluster = Cluster(directory, make_node)
    cluster.start()
    with next(iter(cluster.nodes.values())).resp() as connection:
        with pytest.raises(Failure, match=r"^BADARG.*one store"):
            connection.call("EVENTS.SET g AFTER commit")
        assert insist(connection, "EVENTS.SET", "g", "AFTER", "store") == 1


def own_timers(node):
    with closing(sqlite3.connect(node.data / "store.sqlite")) as store:
        return dict(store.execute("SELECT id, subject FROM outbox WHERE type = 'timer.fired'"))


def test_nodes_with_a_store_each_deliver_their_own_events(directory, make_node):
    names = [f"t{number:02}" for number in range(30)]
    with Receiver() as shop:
        cluster = Cluster(directory, make_node, shards=16, env=shop.env).start()
        nodes = list(cluster.nodes.values())
        fire(nodes[0], *names)
        shop.wait_for(names)
        assert shop.accepted() == names
        owned = [own_timers(node) for node in nodes]
        for node, own, other in zip(nodes, owned, owned[1:] + owned[:1], strict=True):
            with node.resp() as connection:
                assert insist(connection, "EVENTS.SET", "g") == 1
                assert take(connection, "g", len(own), acknowledges=False).keys() == own.keys()
                assert connection.call("EVENTS.ACK", "g", *other) == 0
                assert connection.call("EVENTS.NACK", "g", ",".join(own)) == len(own)
            eventually(lambda node=node, own=own: standing(node, "g")["retrying"] == len(own))
        nodes[0].kill()
        with nodes[0].start().resp() as connection:
            assert take(connection, "g", len(owned[0])).keys() == owned[0].keys()


@pytest.mark.long
def test_nodes_with_a_store_each_lose_nothing_through_an_upgrade_and_back(directory, make_node):
    with Receiver() as shop:
        cluster = Cluster(directory, make_node, shards=16, env={
            **shop.env, "DOWNPOUR_PROTOCOL": str(FORMER), "DOWNPOUR_EVENT_BACKOFF": "20ms:200ms"})
        nodes, previous = list(cluster.nodes.values()), previous_binary()
        for node in nodes:
            node.binary = previous
        cluster.start()
        names = []
        for binary in (previous, None, previous, None):
            # The sink still owes these when the nodes change their executable.
            shop.reply = lambda event: 503
            new = [f"t{len(names) + number:03}" for number in range(30)]
            names += new
            fire(nodes[0], *new)
            eventually(lambda new=new: {*new} <= {
                name for node in nodes for name in own_timers(node).values()})
            for node in nodes:
                own = {key for key, name in own_timers(node).items() if name in new}
                with node.resp() as connection:
                    first = dict(insist(
                        connection, "EVENTS.READ", "g", "COUNT", 2, "WAIT", 9000, "LEASE", 600_000))
                assert node.stop() == 0
                node.binary = binary
                node.start()
                cluster.wait_linked()
                with node.resp() as connection:
                    assert take(connection, "g", len(own) - 2).keys() == own - first.keys()
                    assert insist(connection, "EVENTS.ACK", "g", *first) == 2
            shop.reply = lambda event: 204
            shop.wait_for(names, 60)


@pytest.mark.long
def test_consumers_lose_nothing_through_a_rolling_upgrade_under_load(directory, make_node, maria):
    cluster = Cluster(directory, make_node, replicas=2, store=maria.url)
    nodes = list(cluster.nodes.values())
    for node in nodes:
        node.binary = previous_binary()
    cluster.start().wait_settled()
    fired, read, running = [], [], [True]

    def persist(step, place):
        """Repeats a step at one node, also while that node restarts."""
        while running:
            try:
                with nodes[place].resp() as connection:
                    while running:
                        step(connection)
            except (Failure, Closed, OSError):
                eventually(
                    lambda: not running or nodes[place].request("GET", "/readyz").status == 200)

    def write(connection):
        name = f"t{len(fired)}"
        connection.call("TIMER.SET", name, "AT", 1_700_000_000_000)
        fired.append(name)

    def consume(connection):
        events = dict(connection.call("EVENTS.READ", "g", "WAIT", 200, "LEASE", 3000))
        read.extend(json.loads(text)["subject"] for text in events.values())
        if events:
            connection.call("EVENTS.ACK", "g", ",".join(events))

    with nodes[0].resp() as connection:
        insist(connection, "EVENTS.SET", "picky", "ATTEMPTS", 1)
        fire(nodes[0], "a", "b", "c")
        dead, retried, leased = take(connection, "picky", 3, acknowledges=False)
        insist(connection, "EVENTS.EXTEND", "picky", leased, "LEASE", 3_600_000)
        insist(connection, "EVENTS.NACK", "picky", dead)
        insist(connection, "EVENTS.NACK", "picky", retried, "UNTRIED", "yes", "DELAY", 3_600_000)
    with ThreadPoolExecutor() as threads:
        tasks = [threads.submit(persist, write, 0)]
        tasks += [threads.submit(persist, consume, place) for place in range(3)]
        try:
            for node in nodes:
                count = len(read)
                eventually(lambda count=count: len(read) > count + 100)
                assert node.stop() == 0
                node.binary = None
                node.start()
                cluster.wait_settled()
            with nodes[1].resp() as connection:
                assert insist(connection, "EVENTS.SET", "g", "AFTER", "commit") == 0
            names = {*fired}
            eventually(lambda: names <= {*read}, 60, "all events")
        finally:
            running.clear()
        for task in tasks:
            task.result()
    wait_for_lag(nodes)
    eventually(lambda: standing(nodes[2], "picky")["deadLetters"] == 1)
    with nodes[2].resp() as connection:
        assert not page(connection, "picky", "COUNT", 1000).keys() & {dead, retried, leased}
        assert insist(connection, "EVENTS.ACK", "picky", dead, retried, leased) == 3
