"""Events to Kafka, against librdkafka's mock cluster, read back with kcat."""

import ctypes
import json
import socketserver
import struct
import threading
import time

import pytest

from cluster import Cluster
from node import downpour, eventually
from resp import encode
from sinks import PAST_MS, Kafka, breaker, dead_letters, fire, metric, wait_for
from test_replicas import insist

QUICK = ("--event-backoff", "20ms:200ms", "--segment-bytes", 1 << 20)
STEPS = ["order.reserved", "order.paid", "order.refunded"]
INVALID_RECORD, NOT_ENOUGH_REPLICAS, TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC = 87, 19, 29, 3
MESSAGE_TOO_LARGE, CLUSTER_AUTHORIZATION_FAILED = 10, 31
INIT_PRODUCER_ID = 22


@pytest.fixture
def kafka():
    with Kafka() as made:
        yield made


def open_sale(node):
    with node.resp() as connection:
        insist(connection, "STOCK.CREATE", "s", "UNITS", 100_000, "PRICE", 100, "SLICES", 8)


def shop(node, users):
    """Three events for each user, with the order's id as their subject."""
    with node.resp() as connection:
        for user in users:
            order = insist(connection, "STOCK.RESERVE", "s", user, 1, f"r{user}")[1]
            insist(connection, "ORDER.PAY", order, f"p{user}", 100)
            insist(connection, "ORDER.REFUND", order, f"b{user}", 100)


def check_order(records, orders):
    """Each order's events are in one partition, and first appear in the order they happened."""
    seen, partitions = {}, {}
    for record in records:
        assert record.key == record.event["subject"]
        assert partitions.setdefault(record.key, record.partition) == record.partition
        seen.setdefault(record.key, {}).setdefault(record.event["id"], record.event["type"])
    assert [list(types.values()) for types in seen.values()] == [STEPS] * orders


def test_events_stay_in_order_through_an_outage_and_a_kill(start_node, kafka):
    node = start_node("--kafka-brokers", kafka.brokers, "--kafka-events", "order.*",
                      "--sink-timeout", "1s", *QUICK)
    open_sale(node)
    fire(node, "filtered-out")
    shop(node, range(1, 21))
    records = kafka.wait_for(60)
    check_order(records, 20)
    assert len({record.partition for record in records}) > 1
    assert records[0].headers == ["content-type", "application/cloudevents+json; charset=UTF-8"]
    eventually(lambda: metric(node, 'downpour_sink_delivered_total{sink="kafka"}') == 60)

    kafka.set_down()
    shop(node, range(21, 41))
    eventually(lambda: metric(node, 'downpour_breaker_open{target="kafka"}') == 1)
    assert "no acknowledgement" in breaker(node, "kafka")["error"]
    node.kill()
    kafka.set_up()
    node.start()
    check_order(kafka.wait_for(120), 40)
    wait_for(node, "kafka", state="closed", lagMs=0, deadLetters=0)
    assert node.stop() == 0


@pytest.mark.long
def test_a_record_that_is_too_large_becomes_a_dead_letter(start_node, kafka):
    node = start_node("--kafka-brokers", kafka.brokers, "--shards", 2, *QUICK,
                      env={"DOWNPOUR_KAFKA_PROPERTIES": "# small\nmessage.max.bytes = 1000"})
    with node.resp() as connection:
        connection.call("TIMER.SET", "large", "AT", PAST_MS, "DATA", json.dumps("x" * 1000))
    fire(node, *(f"t{number}" for number in range(10)))
    assert len(kafka.wait_for(10)) == 10
    wait_for(node, "kafka", state="closed", deadLetters=1)
    [letter] = dead_letters("--data", node.data)
    assert (letter["group"], letter["event"]["subject"]) == ("kafka", "large")
    assert "too large" in letter["reason"]

    assert node.stop() == 0
    assert downpour("outbox", "replay", "--all", "--data", node.data).returncode == 0
    node.env = None
    node.start()
    assert "large" in [record.key for record in kafka.wait_for(11)]


@pytest.mark.long
def test_bad_settings_and_a_missing_library_are_explained(directory):
    def check(**env):
        return downpour("node", "--check-config", "--kafka-brokers", "127.0.0.1:9092", env=env)

    def properties(text):
        return check(DOWNPOUR_KAFKA_PROPERTIES=text)

    elsewhere = ("node", "--check-config", "--kafka-brokers", "127.0.0.1:9092,kafka.invalid")
    assert "in clear; put security.protocol=ssl" in downpour(*elsewhere).stderr
    trusted = {"DOWNPOUR_KAFKA_PROPERTIES": "security.protocol=plaintext"}
    assert downpour(*elsewhere, env=trusted).returncode == 0
    (directory / "librdkafka.so.1").write_text("not a library")
    for result, expected in [
        (check(LD_LIBRARY_PATH=str(directory)), "install the package librdkafka1"),
        (check(DOWNPOUR_KAFKA_TOPIC="a b"), "expected 1 to 249"),
        (properties("acks=1"), "Downpour sets acks itself"),
        (properties("linger.ms=1\nt0ps3cret"), "line 2 must be name=value"),
        (properties("sasl.pasword=t0ps3cret"), "has no property sasl.pasword"),
        (properties("security.protocol=t0ps3cret"), "rejects the value of security.protocol"),
        (properties(f"security.protocol=ssl\nssl.ca.location={directory}/none"), "ssl.ca.location"),
    ]:
        assert result.returncode == 78 and expected in result.stderr, result.stderr
        assert "t0ps3cret" not in result.stderr
    good = properties("security.protocol=sasl_ssl\nsasl.mechanism=SCRAM-SHA-512\n"
                      "sasl.username=downpour\nsasl.password=t0p=s3cret")
    assert good.returncode == 0, good.stderr


@pytest.mark.long
def test_errors_of_brokers_neither_reorder_events_nor_bury_good_ones(start_node, kafka):
    node = start_node("--kafka-brokers", kafka.brokers, *QUICK)
    open_sale(node)
    for turn, codes in enumerate([[INVALID_RECORD], [0, 0, NOT_ENOUGH_REPLICAS] * 3,
                                  [0, TOPIC_AUTHORIZATION_FAILED] * 4], start=1):
        kafka.fail_produce_requests(*codes)
        shop(node, range(turn * 100, turn * 100 + 50))
        check_order(kafka.wait_for(turn * 150, 15), turn * 50)
    wait_for(node, "kafka", state="closed", lagMs=0, deadLetters=0)

    kafka.fail_produce_requests(*[INVALID_RECORD] * 3)
    fire(node, "invalid")
    wait_for(node, "kafka", state="closed", deadLetters=1)
    assert "validate record" in dead_letters("--data", node.data)[0]["reason"]


@pytest.mark.long
def test_a_cluster_keeps_the_order_when_a_broker_and_the_sender_fail(directory, make_node, kafka):
    cluster = Cluster(directory, make_node, replicas=2, env={
        "DOWNPOUR_KAFKA_BROKERS": kafka.brokers, "DOWNPOUR_SINK_TIMEOUT": "3s",
        "DOWNPOUR_EVENT_BACKOFF": "20ms:200ms"}).start()
    cluster.wait_settled()
    sender = eventually(lambda: breaker(cluster.nodes["n1"], "kafka")["sender"])
    other = next(node for name, node in cluster.nodes.items() if name != sender)
    open_sale(other)
    shop(other, range(1, 51))
    assert len(kafka.wait_for(150)) == 150

    kafka.set_down([2])
    shoppers = threading.Thread(target=shop, args=[other, range(51, 401)])
    shoppers.start()
    eventually(lambda: breaker(cluster.nodes[sender], "kafka")["failures"] > 0, 30)
    cluster.nodes[sender].kill()
    kafka.set_up()
    shoppers.join()
    check_order(kafka.wait_for(1200, 60), 400)
    assert wait_for(other, "kafka", state="closed", lagMs=0, deadLetters=0)["sender"] != sender


@pytest.mark.long
def test_a_backlog_of_many_pages_arrives_once_and_in_order(start_node, kafka):
    kafka.set_down()
    node = start_node("--kafka-brokers", kafka.brokers, "--sink-timeout", "2s", *QUICK)
    with node.resp() as connection:
        connection.call("RAIN.CREATE r AMOUNT 900000 COUNT 9000 SLICES 1")
        for start in range(1, 9001, 500):
            connection.send(b"".join(
                encode("RAIN.GRAB", "r", user) for user in range(start, start + 500)))
            assert {connection.read()[0] for _ in range(500)} == {"granted"}
    eventually(lambda: breaker(node, "kafka")["state"] != "closed")
    kafka.set_up()
    users = {}
    for record in kafka.wait_for(9000, 60):
        if record.event["type"] == "rain.claimed":
            users.setdefault(record.partition, []).append(int(record.event["data"]["user"]))
    assert sorted(user for some in users.values() for user in some) == list(range(1, 9001))
    assert all(some == sorted(some) for some in users.values())


def test_a_topic_that_is_deleted_under_an_idle_producer_is_an_outage(start_node, kafka):
    node = start_node("--kafka-brokers", kafka.brokers, *QUICK, "--sink-timeout", "2s",
                      env={"DOWNPOUR_KAFKA_PROPERTIES": "topic.metadata.refresh.interval.ms=50"})
    fire(node, "before")
    kafka.wait_for(1)
    kafka.set_topic_error(UNKNOWN_TOPIC)
    # Nothing shows when the producer has learnt of it. If it has not, the event fails later.
    time.sleep(1)
    kafka.fail_produce_requests(*[UNKNOWN_TOPIC] * 1000)
    fire(node, "after")
    assert kafka.TOPIC in eventually(lambda: breaker(node, "kafka")["error"])
    kafka.accept_produce_requests()
    kafka.set_topic_error(0)
    assert {record.key for record in kafka.wait_for(2)} == {"before", "after"}


@pytest.mark.long
@pytest.mark.parametrize("code", [2, INVALID_RECORD])
def test_a_topic_that_rejects_everything_is_an_outage(start_node, kafka, code):
    node = start_node("--kafka-brokers", kafka.brokers, *QUICK)
    open_sale(node)
    kafka.fail_produce_requests(*[code] * 10_000)
    shop(node, range(1, 11))
    eventually(lambda: breaker(node, "kafka")["failures"] >= 5, 60)
    assert "enable.idempotence=false" in breaker(node, "kafka")["error"]
    node.stop()
    assert dead_letters("--data", node.data) == []
    kafka.accept_produce_requests()
    node.env = {"DOWNPOUR_KAFKA_PROPERTIES": "enable.idempotence=false"}
    node.start()
    check_order(kafka.wait_for(30), 10)
    kafka.fail_produce_requests(*[0, NOT_ENOUGH_REPLICAS, 0, TOPIC_AUTHORIZATION_FAILED] * 3)
    shop(node, range(11, 61))
    check_order(kafka.wait_for(180), 60)


@pytest.mark.long
def test_a_bad_record_holds_up_only_its_subject_until_it_is_discarded(start_node, kafka):
    node = start_node("--kafka-brokers", kafka.brokers, "--shards", 2, "--event-deliveries", 2,
                      "--event-backoff", "1h:1h",
                      env={"DOWNPOUR_KAFKA_PROPERTIES": "message.max.bytes=1000"})
    with node.resp() as connection:
        connection.call("TIMER.SET", "large", "AT", PAST_MS - 1, "DATA", json.dumps("x" * 1000))
    [bad] = eventually(lambda: dead_letters("--retrying", "--data", node.data))
    fire(node, "large", *(f"t{number}" for number in range(10)))
    wait_for(node, "kafka", retrying=2)
    assert "large" not in [record.key for record in kafka.wait_for(10)]
    assert downpour("outbox", "discard", "kafka", bad["id"], "--data", node.data).returncode == 0
    assert "large" in [record.key for record in kafka.wait_for(11)]


@pytest.mark.long
def test_batches_shrink_and_a_missing_permission_is_named(start_node, kafka):
    node = start_node()
    open_sale(node)
    shop(node, range(1, 101))
    node.stop()
    kafka.fail_produce_requests(MESSAGE_TOO_LARGE)
    node.options += ["--kafka-brokers", kafka.brokers, "--sink-start", "oldest"]
    node.start()
    check_order(kafka.wait_for(300), 100)
    assert "batches are now smaller" in node.log()

    node.stop()
    kafka.fail_requests(INIT_PRODUCER_ID, *[CLUSTER_AUTHORIZATION_FAILED] * 100)
    node.start()
    fire(node, "denied")
    assert "authorization failed" in eventually(lambda: breaker(node, "kafka")["error"], 30)


@pytest.mark.parametrize("code, advice", [
    (2, "Invalid message"), (NOT_ENOUGH_REPLICAS, "min.insync.replicas")])
def test_a_retriable_error_is_named_and_makes_no_dead_letter(start_node, kafka, code, advice):
    node = start_node("--kafka-brokers", kafka.brokers, "--sink-timeout", "2s",
                      "--event-deliveries", 1, *QUICK)
    kafka.fail_produce_requests(*[code] * 10_000)
    fire(node, "good")
    eventually(lambda: advice in str(breaker(node, "kafka")["error"]), 30)
    kafka.accept_produce_requests()
    assert kafka.wait_for(1)[0].key == "good"
    assert dead_letters("--data", node.data) == []


def test_claims_are_keyed_by_user(start_node, kafka):
    node = start_node("--kafka-brokers", kafka.brokers)
    users = [*map(str, range(20)), "张三", 'a","user":"b\\']
    with node.resp() as connection:
        connection.call("RAIN.CREATE r AMOUNT 9000 COUNT 90")
        for user in users:
            insist(connection, "RAIN.GRAB", "r", user)
    records = kafka.wait_for(len(users))
    assert {record.key for record in records} == set(users)
    assert len({record.partition for record in records}) > 1


class RejectingBroker(socketserver.StreamRequestHandler):
    """Offers SASL, and rejects every sign-in."""

    def handle(self):
        versions, handshake, authenticate, text = 18, 17, 36, b"invalid credentials"
        offered = [(versions, 3), (handshake, 1), (authenticate, 0)]
        replies = {
            versions: b"\0\0\4" + b"".join(
                struct.pack(">hhhx", key, 0, newest) for key, newest in offered) + bytes(5),
            handshake: bytes(6),
            authenticate: struct.pack(">hh", 58, len(text)) + text + bytes(4)}
        while size := self.rfile.read(4):
            request = self.rfile.read(int.from_bytes(size, "big"))
            reply = request[4:8] + replies[request[1]]
            self.wfile.write(struct.pack(">i", len(reply)) + reply)


def test_a_failed_scram_sign_in_names_the_version_that_kafka_4_needs(start_node, request):
    broker = socketserver.ThreadingTCPServer(("127.0.0.1", 0), RejectingBroker)
    broker.daemon_threads = True
    threading.Thread(target=broker.serve_forever, daemon=True).start()
    request.addfinalizer(broker.server_close)
    request.addfinalizer(broker.shutdown)
    node = start_node(
        "--kafka-brokers", f"127.0.0.1:{broker.server_address[1]}", "--sink-timeout", "1s",
        "--sink-start", "oldest", *QUICK, env={"DOWNPOUR_KAFKA_PROPERTIES": (
            "security.protocol=sasl_plaintext\nsasl.mechanism=SCRAM-SHA-512\n"
            "sasl.username=a\nsasl.password=b")})
    open_sale(node)
    shop(node, [1])

    def rejection():
        error = breaker(node, "kafka")["error"] or ""
        assert "invalid credentials" in error
        return error
    is_old = ctypes.CDLL("librdkafka.so.1").rd_kafka_version() < 0x02060100
    error = eventually(rejection, 60)
    assert ("install 2.6.1 or later" in error) == ("LD_LIBRARY_PATH" in error) == is_old
