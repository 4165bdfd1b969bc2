"""Events to signed webhooks: signatures, retries, dead letters and the breaker."""

import json
import re
import sqlite3
import threading
import time
from contextlib import closing
from email.utils import formatdate

import pytest
from standardwebhooks import Webhook

from cluster import Cluster, free_ports
from node import ROOT, downpour, eventually
from operators import operate, operate_json
from servers import MariaDB, Redis, wait_for_lag
from sinks import (
    SECRET_PATH,
    Receiver,
    breaker,
    dead_letters,
    fire,
    make_secret,
    metric,
    wait_for,
)
from store_fixtures import make_certificates
from test_replicas import insist
from test_store_schema import (
    ADDED_COLUMNS,
    CHANGED_VIEWS,
    REWRITTEN_VIEWS,
    describe_sqlite,
    load_sqlite,
)

SHOP = "webhook:shop"
QUICK = ("--event-backoff", "20ms:200ms", "--segment-bytes", 1 << 20)
NAMES = [f"t{number:02}" for number in range(40)]


@pytest.fixture
def receiver():
    with Receiver() as made:
        yield made


def test_events_are_signed_filtered_and_sent_over_tls(start_node, directory):
    certificates = make_certificates(directory)
    second = make_secret()
    with Receiver(certificates) as shop, Receiver() as rains:
        node = start_node("--webhook-concurrency", 2, env={
            "SSL_CERT_FILE": str(certificates.ca),
            "DOWNPOUR_WEBHOOKS": f"# all events\nshop {shop.url} {shop.secret} {second}\r\n\n"
                                 f"rains {rains.url} {rains.secret} events=rain.*,order.paid"})
        fire(node, *NAMES)
        with node.resp() as connection:
            connection.call("RAIN.CREATE r AMOUNT 100 COUNT 2")
            connection.call("RAIN.CLOSE r")
        shop.wait_for([*NAMES, "r"])
        eventually(lambda: len(rains.requests) == 2)
        assert "librdkafka" not in open(f"/proc/{node.process.pid}/maps").read()
        eventually(lambda: metric(node, f'downpour_sink_delivered_total{{sink="{SHOP}"}}') == 42)
        assert node.stop() == 0
    assert shop.accepted() == ["r", "r", *NAMES]
    assert sorted(one.event["type"] for one in rains.requests) == ["rain.closed", "rain.settled"]
    assert len({request.port for request in shop.requests}) <= 2
    for request in shop.requests:
        assert request.path == SECRET_PATH
        assert request.headers["webhook-id"].startswith(request.event["id"] + "-")
        assert request.headers["Content-Type"].startswith("application/cloudevents+json")
        for secret in (shop.secret, second):
            assert Webhook(secret).verify(request.body, request.headers) == request.event


def test_a_certificate_that_is_not_trusted_gets_no_event(start_node, directory):
    with Receiver(make_certificates(directory)) as shop:
        node = start_node(*QUICK, env=shop.env)
        fire(node, "t")
        assert "CERTIFICATE_VERIFY_FAILED" in wait_for(node, SHOP, state="open")["error"]
    assert shop.requests == []


def test_a_rejected_event_becomes_a_dead_letter_and_is_replayed(start_node, receiver):
    bad = {"t03": 422, "t17": 500}
    receiver.reply = lambda event: bad.get(event["subject"], 204)
    node = start_node(*QUICK, "--event-deliveries", 3, env=receiver.env)
    fire(node, *NAMES)
    receiver.wait_for(set(NAMES) - set(bad))
    wait_for(node, SHOP, state="closed", deadLetters=2, retrying=0, lagMs=0)
    assert sorted(one.status for one in receiver.requests if one.status != 204) == (
        [422] * 3 + [500] * 3)
    assert metric(node, f'downpour_sink_dead_total{{sink="{SHOP}"}}') == 2
    letters = {one["event"]["subject"]: one for one in dead_letters("--data", node.data)}
    assert {(one["group"], one["deliveries"]) for one in letters.values()} == {(SHOP, 3)}
    assert "replied 422: no luck at" in letters["t03"]["reason"]
    [oldest] = node.request("GET", "/v1/dead-letters?count=1", listener="admin").json()["letters"]
    assert oldest["id"] == next(iter(letters.values()))["id"]
    assert "t0ps3cret" not in json.dumps(letters) + node.log()

    bad.clear()
    replay = downpour("outbox", "replay", letters["t03"]["id"], "--data", node.data)
    assert replay.stdout == "1 replayed\n"
    receiver.wait_for(["t03"])
    store = {"DOWNPOUR_STORE_URL": f"sqlite:{node.data}/store.sqlite"}
    assert downpour("outbox", "replay", "--group", SHOP, env=store).stdout == "1 replayed\n"
    receiver.wait_for(NAMES)
    # SQLite deletes this file if the command finds no lock of the running node.
    assert (node.data / "store.sqlite-wal").exists()
    assert receiver.accepted() == NAMES and dead_letters(env=store) == []


@pytest.mark.long
def test_an_event_keeps_its_attempts_among_thousands_of_retries(start_node, receiver):
    node = start_node(*QUICK, env=receiver.env)
    fire(node, "first")
    receiver.wait_for(["first"])
    assert node.stop() == 0
    node.env = {"DOWNPOUR_WEBHOOKS": f"other {receiver.url} {receiver.secret} events=order.paid"}
    fire(node.start(), *(f"old{number}" for number in range(6_000)))
    with closing(sqlite3.connect(node.data / "store.sqlite")) as store, store:
        eventually(lambda: store.execute("SELECT count(*) FROM outbox").fetchone() == (6_001,))
        assert node.stop() == 0
        store.execute(
            "INSERT INTO sink_retries (name, entry_id, type, subject, happened_at, body, attempts,"
            " rejections, reason, due_at, failed_at)"
            " SELECT ?, entry_id, type, subject, 1, json_object('subject', subject), 5, 5, '500',"
            " 0, 1 FROM outbox WHERE subject <> 'first'", [SHOP])
        store.execute(
            "REPLACE INTO sink_positions SELECT ?, shard, sequence FROM watermarks", [SHOP])
    node.env = receiver.env
    failed = set()

    def reply(event):
        # Two events in three pass, so the breaker stays closed.
        subject = event["subject"]
        if subject in failed or int(subject[3:]) % 3:
            return 204
        failed.add(subject)
        return 500

    receiver.reply = reply
    node.start()
    eventually(lambda: len(receiver.accepted()) == 6_001 or dead_letters("--data", node.data), 120)
    assert dead_letters("--data", node.data) == []


@pytest.mark.parametrize("status", [
    500, *(pytest.param(one, marks=pytest.mark.long) for one in (503, 302))])
def test_an_outage_opens_the_breaker_and_loses_nothing_through_a_kill(start_node, receiver, status):
    receiver.reply = lambda event: (status, {"Location": receiver.url})
    node = start_node(*QUICK, "--event-deliveries", 1, env=receiver.env)
    fire(node, *NAMES)
    eventually(lambda: breaker(node, SHOP)["failures"] >= 6 and breaker(node, SHOP)["lagMs"] > 0)
    assert metric(node, f'downpour_breaker_open{{target="{SHOP}"}}') == 1
    assert metric(node, 'downpour_breaker_open{target="store"}') == 0
    assert metric(node, f'downpour_sink_lag_seconds{{sink="{SHOP}"}}') > 0
    result = operate(node, "cluster", "status", check=False)
    assert result.returncode == 0, "a sink is no part of the verdict"
    text = result.stdout
    assert re.search(r"^store +closed +test-1", text, re.M)
    assert re.search(rf"^{SHOP} +(half-)?open +test-1 .* replied {status}$", text, re.M)
    [shown] = operate_json(node, "cluster", "status", check=False)["nodes"]
    assert [one["target"] for one in shown["breakers"]] == ["store", SHOP]
    assert "t0ps3cret" not in text + node.log()

    node.kill()
    assert dead_letters("--data", node.data) == []
    receiver.reply = lambda event: 204
    node.start()
    receiver.wait_for(NAMES)
    wait_for(node, SHOP, state="closed", error=None, lagMs=0, deadLetters=0)
    assert receiver.accepted() == NAMES


@pytest.mark.parametrize("form", ["seconds", pytest.param("date", marks=pytest.mark.long)])
def test_retry_after_is_obeyed_and_followed_by_one_probe(start_node, receiver, form):
    arrivals, may_reply = [], threading.Event()

    def reply(event):
        arrivals.append(time.monotonic())
        if len(arrivals) == 1:
            wait = 4 if form == "seconds" else formatdate(time.time() + 5, usegmt=True)
            return 429, {"Retry-After": wait}
        may_reply.wait(20)
        return 204

    receiver.reply = reply
    node = start_node(*QUICK, env=receiver.env)
    fire(node, "first")
    eventually(lambda: breaker(node, SHOP)["state"] != "closed")
    fire(node, *NAMES)
    wait_for(node, SHOP, state="half-open")
    eventually(lambda: len(arrivals) > 1)
    wait_for_lag([node])
    assert len(arrivals) == 2 and arrivals[1] - arrivals[0] >= 3.5
    may_reply.set()
    receiver.wait_for(["first", *NAMES])


def count_rows(node, table):
    with closing(sqlite3.connect(node.data / "store.sqlite", timeout=10)) as store:
        return store.execute(f"SELECT COUNT(*) FROM {table}").fetchone()[0]


@pytest.mark.long
def test_a_new_sink_starts_with_the_next_event_in_a_store_of_schema_13(start_node, receiver):
    node = start_node()
    fire(node, "old")
    with node.resp() as connection:
        eventually(lambda: insist(connection, "EVENTS.READ", "g", "WAIT", 1000))
    assert node.stop() == 0
    with closing(sqlite3.connect(node.data / "store.sqlite")) as store:
        released = describe_sqlite(load_sqlite(node.directory / "released.sqlite", 14))
        for kind, name in store.execute(
                "SELECT type, name FROM sqlite_master WHERE sql IS NOT NULL").fetchall():
            if name not in released:
                store.execute(f"DROP {kind} IF EXISTS {name}")
        with closing(sqlite3.connect(node.directory / "released.sqlite")) as old:
            views = dict(old.execute("SELECT name, sql FROM sqlite_master"))
        for view in [*CHANGED_VIEWS, *REWRITTEN_VIEWS]:
            store.executescript(f"DROP VIEW {view}; {views[view]}")
        for table in ADDED_COLUMNS.keys() - {*CHANGED_VIEWS, *REWRITTEN_VIEWS}:
            for column in ADDED_COLUMNS[table]:
                store.execute(f"ALTER TABLE {table} DROP COLUMN {column}")
        store.executescript("""
            DROP TABLE sinks; DROP TABLE sink_positions; DROP TABLE sink_retries;
            DELETE FROM schema_migrations WHERE number > 13; PRAGMA user_version = 13""")
    listed = downpour("outbox", "list", "--data", node.data)
    assert listed.returncode != 0 and "has schema 13" in listed.stderr
    node.env = receiver.env
    node.start()
    fire(node, "new")
    receiver.wait_for(["new"])
    refused = downpour("outbox", "drop", SHOP, "--data", node.data)
    assert refused.returncode == 1 and "test-1 still sends" in refused.stderr
    assert node.stop() == 0
    assert receiver.accepted() == ["new"]

    assert SHOP in downpour("outbox", "sinks", "--data", node.data).stdout
    assert downpour("outbox", "drop", SHOP, "--data", node.data).returncode == 0
    node.options += ["--sink-start", "oldest"]
    node.start()
    eventually(lambda: receiver.accepted() == ["new", "new", "old"])


@pytest.mark.long
def test_bad_settings_are_explained_without_their_secrets(directory):
    def check(webhooks, *options, **env):
        return downpour("node", "--check-config", "--data", directory, *options,
                        env={"DOWNPOUR_WEBHOOKS": webhooks, **env})

    url, secret = f"https://127.0.0.1{SECRET_PATH}", make_secret()
    good = f"shop {url} {secret}"
    for result, expected in [
        (check(f"{url} {secret}"), "line 1: expected NAME URL"),
        (check(f"shop ftp:/{SECRET_PATH} {secret}"), "http:// or https://"),
        (check(f"shop {url} whsec_t0ps3cret"), "at least 16 bytes"),
        (check(f"{good}\n{good}"), "line 2: the name shop is used twice"),
        (check(f"{good} events=order.payed"), "matches no type"),
        (check(f"{good} batch=1"), "from 2 to 1000"),
        (check(f"{good} batch=2 batch=3"), "once each"),
        (check(good, "--kafka-topic", "t"), "needs --kafka-brokers"),
        (check(good, "--kafka-brokers", "127.0.0.1:99999"), "must be 1 to 65535"),
        (check(good, "--kafka-brokers", "127.0.0.1,[::1]:0"), "the port of [::1]:0"),
        (check(good, DOWNPOUR_STORE_URL="none"), "need a store"),
    ]:
        assert result.returncode == 78 and expected in result.stderr, result.stderr
        assert "t0ps3cret" not in result.stderr and secret not in result.stderr
    page = (ROOT / "Sources/Manual/reference/Store.md").read_text()
    table = page.split("| type | when |")[1].split("\n\n")[0]
    types = [name for row in table.splitlines()[2:] for name in re.findall(
        r"`(.+?)`", row.split("|")[1])]
    assert len(types) >= 14
    every = f"{good} events={','.join(types)}"
    extras = "chat.sent,gift.sent,payout.confirmable"
    assert f"--extra-events {extras}" in check(every).stderr
    assert check(every, "--extra-events", extras).returncode == 0


@pytest.mark.long
def test_a_webhook_that_hangs_delays_neither_another_one_nor_a_stop(start_node, receiver):
    released = threading.Event()
    with Receiver() as slow:
        slow.reply = lambda event: released.wait(60) and 204
        hooks = receiver.env["DOWNPOUR_WEBHOOKS"] + f"\nslow {slow.url} {slow.secret}"
        node = start_node(*QUICK, "--sink-timeout", "500ms", env={"DOWNPOUR_WEBHOOKS": hooks})
        fire(node, *NAMES)
        receiver.wait_for(NAMES)
        found = wait_for(node, "webhook:slow", state="open", deadLetters=0)
        assert "within 500 ms" in found["error"]
        assert node.stop() == 0
        released.set()


@pytest.mark.long
def test_redis_does_not_prune_events_that_a_sink_lacks(make_node, receiver, directory, request):
    """On a cluster: a node without witnesses of its clock deletes nothing for 15 minutes."""
    def restart(env, events_left):
        assert [one.stop() for one in cluster.nodes.values()] == [0, 0, 0]
        # Counted while all nodes are down: once the sink has them, they may be pruned.
        assert in_store("SELECT count(*) FROM outbox") == (events_left,)
        for one in cluster.nodes.values():
            one.env = {name: value for name, value in one.env.items() if name not in receiver.env}
            one.env |= env
        cluster.start()

    def in_store(statement):
        with closing(sqlite3.connect(directory / "shared.sqlite", timeout=10)) as store, store:
            return store.execute(statement).fetchone()

    redis = Redis(directory / "redis", free_ports(20)[-1]).start()
    request.addfinalizer(redis.kill)
    redis.client.xgroup_create("downpour:events", "g", "0", mkstream=True)
    cluster = Cluster(directory, make_node, shards=4, arbiter="store",
                      env={**receiver.env, "DOWNPOUR_REDIS_URL": redis.url,
                           "DOWNPOUR_EVENT_BACKOFF": "20ms:200ms"}).start()
    node = cluster.nodes["n1"]
    fire(node, "sent")
    receiver.wait_for(["sent"])
    restart({}, events_left=1)
    fire(node, *NAMES)
    eventually(lambda: redis.client.xlen("downpour:events") == 41)
    redis.client.xreadgroup("g", "c", {"downpour:events": ">"}, noack=True)
    in_store("UPDATE outbox SET time = time - 2 * 86400000")
    eventually(lambda: in_store("SELECT count(*) FROM outbox")[0] < 41, 90, "the pruning")
    restart(receiver.env, events_left=40)
    receiver.wait_for(NAMES)

    redis.kill()
    wait_for(node, "redis", state="open")
    redis.start()
    wait_for(node, "redis", state="closed")


@pytest.mark.long
def test_a_cluster_sends_each_event_once_through_a_kill_and_a_store_outage(
        directory, make_node, receiver, request):
    maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(maria.kill)
    cluster = Cluster(directory, make_node, replicas=2, store=maria.url, env={
        **receiver.env, "DOWNPOUR_EVENT_BACKOFF": "20ms:200ms"}).start()
    cluster.wait_settled()
    first = cluster.nodes["n1"]
    receiver.reply = lambda event: 422 if event["subject"] == "bad" else 204
    fire(first, *NAMES, "bad")
    receiver.wait_for(NAMES)
    for node in cluster.nodes.values():
        sender = wait_for(node, SHOP, deadLetters=1, lagMs=0)["sender"]
    assert receiver.accepted() == NAMES
    text = operate(first, "cluster", "status").stdout
    assert re.search(rf"^store +closed +all .*\n{SHOP} +closed +{sender} +0.0 s +1 ", text, re.M)

    cluster.nodes[sender].kill()
    other = next(node for node in cluster.nodes.values() if node.alive())
    later = [name + "-later" for name in NAMES]
    fire(other, *later)
    receiver.wait_for(later, 60)
    cluster.nodes[sender].start()
    cluster.wait_settled()

    maria.kill()
    fire(other, "during")
    eventually(lambda: breaker(other, "store")["state"] == "open", 30)
    assert metric(other, 'downpour_breaker_open{target="store"}') == 1
    maria.start()
    wait_for(other, "store", 30, state="closed")
    receiver.reply = lambda event: 204
    store = {"DOWNPOUR_STORE_URL": maria.url}
    assert downpour("outbox", "replay", "--all", env=store).stdout == "1 replayed\n"
    receiver.wait_for(["during", "bad"], 60)
    assert receiver.accepted() == sorted([*NAMES, *later, "during", "bad"])


@pytest.mark.long
def test_a_node_that_cannot_reach_a_sink_lets_another_one_send(directory, make_node):
    certificates = make_certificates(directory)
    with Receiver(certificates) as shop:
        cluster = Cluster(directory, make_node, replicas=2, env={
            **shop.env, "DOWNPOUR_EVENT_BACKOFF": "20ms:200ms", "DOWNPOUR_SINK_TIMEOUT": "500ms"})
        cluster.start().wait_settled()
        sender = eventually(lambda: breaker(cluster.nodes["n1"], SHOP)["sender"])
        # Only this node will trust the receiver's certificate.
        name = next(name for name in cluster.names if name != sender)
        assert cluster.nodes[name].stop() == 0
        cluster.nodes[name].env["SSL_CERT_FILE"] = str(certificates.ca)
        cluster.nodes[name].start()
        fire(cluster.nodes[sender], *NAMES)
        shop.wait_for(NAMES, 60)
        wait_for(cluster.nodes[sender], SHOP, state="closed", sender=name)


def test_failures_are_retried_until_an_operator_gives_up(start_node, receiver):
    bad = {"t03": 422, "t17": 500, "t30": 502}
    receiver.reply = lambda event: bad.get(event["subject"], 204)
    node = start_node("--event-backoff", "10ms:20ms", env=receiver.env)
    fire(node, *NAMES)
    receiver.wait_for(set(NAMES) - set(bad))
    eventually(lambda: [one.status for one in receiver.requests].count(500) >= 6)
    fire(node, "later")
    receiver.wait_for(["later"])
    [dead] = eventually(lambda: dead_letters("--data", node.data))
    assert (dead["event"]["subject"], dead["deliveries"]) == ("t03", 1)
    ids = {json.loads(one["event"])["subject"]: one["id"]
           for one in node.request("GET", "/v1/retries", listener="admin").json()["letters"]}

    def change(event, action):
        path = f"/v1/sinks/{SHOP}/events/{event}/{action}"
        return node.request("POST", path, listener="admin").status

    assert [change(one, "discard") for one in (ids["t30"], ids["t30"], "x")] == [200, 404, 404]
    del bad["t03"], bad["t17"]
    assert change(dead["id"], "replay") == 200
    receiver.wait_for(["t03", "t17"])
    wait_for(node, SHOP, retrying=0, deadLetters=0)


def test_an_event_that_hangs_delays_no_other_and_survives_a_kill(start_node, receiver):
    released = threading.Event()
    receiver.reply = lambda event: 204 if event["subject"] != "slow" else released.wait(60) and 500
    node = start_node("--sink-timeout", "5m", "--shards", 2, env=receiver.env)
    fire(node, "slow")
    wait_for(node, SHOP, retrying=1)
    fire(node, *NAMES)
    receiver.wait_for(NAMES)
    node.kill()
    released.set()
    receiver.reply = lambda event: 204
    node.start()
    receiver.wait_for(["slow"])


def test_bad_events_are_singled_out_of_signed_batches(start_node, receiver):
    bad = {"t03": 422, "t17": 500}
    receiver.reply = lambda events: max(bad.get(one["subject"], 204) for one in events)
    node = start_node()
    fire(node, *NAMES)
    eventually(lambda: count_rows(node, "outbox") == len(NAMES))
    assert node.stop() == 0
    node.env = {"DOWNPOUR_WEBHOOKS": receiver.env["DOWNPOUR_WEBHOOKS"] + " batch=16 events=timer.*"}
    node.options += [*QUICK, "--sink-start", "oldest"]
    node.start()
    wait_for(node, SHOP, state="closed", deadLetters=1, retrying=1)
    assert [one["event"]["subject"] for one in dead_letters("--data", node.data)] == ["t03"]
    del bad["t17"]
    eventually(lambda: receiver.accepted() == [name for name in NAMES if name != "t03"])
    assert max(len(one.event) for one in receiver.requests) == 16
    bodies = {}
    for one in receiver.requests:
        assert one.headers["Content-Type"].startswith("application/cloudevents-batch+json")
        assert Webhook(receiver.secret).verify(one.body, one.headers) == one.event
        assert bodies.setdefault(one.headers["webhook-id"], one.body) == one.body


@pytest.mark.long
def test_nodes_share_a_webhook_within_its_concurrency(directory, make_node, receiver, request):
    maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
    request.addfinalizer(maria.kill)
    running, peaks = [], []

    def reply(events):
        running.append(events)
        peaks.append(len(running))
        time.sleep(0.05)
        running.pop()
        return 204

    receiver.reply = reply
    hooks = {"DOWNPOUR_WEBHOOKS": receiver.env["DOWNPOUR_WEBHOOKS"] + " batch=2"}
    cluster = Cluster(directory, make_node, replicas=2, store=maria.url, env=hooks).start()
    cluster.wait_settled()
    first, *others = cluster.nodes.values()
    eventually(lambda: len(breaker(first, SHOP)["senders"]) == 3)
    names = [f"t{number:03}" for number in range(600)]
    fire(first, *names[:300])
    receiver.wait_for(names[:300])
    counter = f'downpour_sink_delivered_total{{sink="{SHOP}"}}'
    eventually(lambda: all(metric(node, counter) > 0 for node in cluster.nodes.values()))
    assert receiver.accepted() == names[:300] and max(peaks) <= 8
    fire(first, *names[300:])
    first.kill()
    receiver.wait_for(names, 60)
    eventually(lambda: sorted(breaker(others[0], SHOP)["senders"]) == ["n2", "n3"], 30)


@pytest.mark.long
@pytest.mark.parametrize("status", [500, 422])
def test_good_events_arrive_behind_a_run_of_bad_ones(start_node, receiver, status):
    bad = [f"bad{number}" for number in range(200)]
    receiver.reply = lambda event: status if event["subject"] in bad else 204
    node = start_node("--shards", 2, env=receiver.env)
    fire(node, *bad)
    eventually(lambda: count_rows(node, "outbox") == len(bad))
    fire(node, *NAMES)
    receiver.wait_for(NAMES, 120)
    eventually(lambda: count_rows(node, "sink_retries") == len(bad), 60)
