"""Redis as it is run: full, failed over, and with client certificates."""

import subprocess
import sys

import pytest

from cluster import free_ports
from node import ROOT, clean_environment, downpour, eventually
from resp import encode
from servers import Redis
from store_fixtures import Relay, make_certificates

CONSUMER = ROOT / "topology/deploy/redis/consumer.py"


@pytest.fixture
def start_redis(directory):
    made = []

    def start(*options, password=None):
        made.append(Redis(directory / f"redis-{len(made)}", free_ports(1)[0],
                          options=["--appendonly", "no", *options], password=password))
        return made[-1].start()

    yield start
    for one in made:
        one.kill()


@pytest.fixture
def consume(directory):
    """Starts the example's consumer. Returns a function that lists the ids it has worked on."""
    started = []

    def start(url, **environment):
        path = directory / f"consumer-{len(started)}"
        with path.open("w") as output:
            process = subprocess.Popen(
                [sys.executable, CONSUMER, "--group", "billing", "--name", "one", "--url", url],
                stdin=subprocess.DEVNULL, stdout=output, env=clean_environment(environment))
        started.append(process)

        def worked():
            if process.poll() is not None:
                pytest.fail(f"the consumer ended with {process.returncode}")
            return [line.split()[0] for line in path.read_text().splitlines()]
        return worked

    yield start
    for process in started:
        process.kill()
        process.wait()


def reserve(node, users):
    with node.resp() as resp:
        resp.call("STOCK.CREATE", "s", "UNITS", 10_000, "PRICE", 100)
        resp.send(b"".join(encode("STOCK.RESERVE", "s", user, 1, "a") for user in users))
        return [resp.read()[1] for _ in users]


def wait_for_total(server, pending):
    eventually(lambda: server.client.hget("downpour:stock:s", "pending") == str(pending), 40,
               f"a total of {pending}")


@pytest.mark.long
def test_a_full_redis_recovers_by_itself(start_redis, start_node, consume):
    """The hardest case: the group is new, the first event always fails, and the node restarts."""
    server = start_redis("--maxmemory-policy", "noeviction")
    node = start_node(env={"DOWNPOUR_REDIS_URL": server.url, "DOWNPOUR_EVENT_DELIVERIES": "1",
                           "DOWNPOUR_EVENT_BACKOFF": "500ms:500ms"})
    order, = reserve(node, [0])
    with node.resp() as resp:
        resp.call("ORDER.PAY", order, "p1", 100)
    reserve(node, range(1, 1501))
    eventually(lambda: server.client.xlen("downpour:events") == 1502, what="the events")
    limit = server.client.info("memory")["used_memory"] - 50_000
    server.client.config_set("maxmemory", limit)
    reserve(node, range(1501, 1521))
    eventually(lambda: "no memory left" in node.log(), what="the warning")
    node.kill()
    node.start()
    assert server.client.hget("downpour:stock:s", "pending") == "1500"

    worked = consume(server.url, FAIL_TYPE="order.paid", DELIVERIES="1")
    wait_for_total(server, 1520)
    eventually(lambda: len(worked()) >= 1521, 40, "all events")
    assert len(set(worked())) == len(worked()) == 1521
    assert server.client.xlen("downpour:dead") == 1
    assert server.client.config_get("maxmemory") == {"maxmemory": str(limit)}


@pytest.mark.long
def test_node_and_consumer_follow_a_failover(start_redis, start_node, consume):
    old = start_redis("--repl-diskless-sync-delay", "0")
    new = start_redis("--replicaof", "127.0.0.1", old.port, "--repl-diskless-sync-delay", "0")
    with Relay(old.port) as relay:
        url = f"redis://127.0.0.1:{relay.port}/0"
        node = start_node(env={"DOWNPOUR_REDIS_URL": url})
        worked = consume(url)
        reserve(node, range(10))
        eventually(lambda: len(new.client.keys("seen:*")) == 10, what="the replica's copy")
        # Connections to the old primary stay open, as after Sentinel's REPLICAOF.
        new.client.replicaof("NO", "ONE")
        old.client.replicaof("127.0.0.1", new.port)
        reserve(node, range(10, 20))
        eventually(lambda: "READONLY" in node.log(), what="a rejected write")
        relay.target = new.port
        wait_for_total(new, 20)
        eventually(lambda: len(worked()) >= 20, what="all events")
        assert len(set(worked())) == len(worked()) == 20


def test_a_client_certificate_and_a_password_without_escapes(directory, start_redis, start_node):
    files, port, password = make_certificates(directory), free_ports(2)[1], "p/a?s#s@w:o rd"
    server = start_redis("--tls-port", port, "--tls-cert-file", files.cert, "--tls-key-file",
                         files.key, "--tls-ca-cert-file", files.ca, password=password)
    url = f"rediss://:{password}@127.0.0.1:{port}/0?ca={files.ca}"

    def outbox(parameters):
        return downpour("outbox", "list", env={"DOWNPOUR_REDIS_URL": url + parameters})

    without = outbox("")
    assert without.returncode == 69 and "cert=FILE&key=FILE" in without.stderr
    mismatched = outbox(f"&cert={files.cert}&key={files.ca_key}")
    assert mismatched.returncode == 78 and str(files.ca_key) in mismatched.stderr
    assert outbox(f"&ssl_certfile={files.cert}&ssl_keyfile={files.key}").returncode == 0
    node = start_node(env={"DOWNPOUR_REDIS_URL": f"{url}&cert={files.cert}&key={files.key}"})
    reserve(node, range(3))
    wait_for_total(server, 3)


def test_a_redis_without_the_client_command(start_redis, start_node):
    server = start_redis("--rename-command", "CLIENT", "")
    reserve(start_node(env={"DOWNPOUR_REDIS_URL": server.url}), range(3))
    wait_for_total(server, 3)


@pytest.mark.long
def test_a_backlog_passes_through_a_redis_that_is_too_small_for_it(start_redis, start_node):
    server = start_redis("--maxmemory", "3mb", "--maxmemory-policy", "noeviction")
    client = server.client
    client.xgroup_create("downpour:events", "g", "0", mkstream=True)
    node = start_node(env={"DOWNPOUR_REDIS_URL": server.url})
    for first in range(0, 7_000, 1_000):
        reserve(node, range(first, first + 1_000))
    eventually(lambda: "maxmemory" in node.log(), 60, "the warning")
    seen, used = set(), []

    def acknowledge():
        used.append(client.info("memory")["used_memory"])
        for _, entries in client.xreadgroup("g", "c", {"downpour:events": ">"}, count=100):
            seen.update(fields["id"] for _, fields in entries)
            client.xack("downpour:events", "g", *(entry for entry, _ in entries))
        count = len(seen)
        assert count == 7_000, used[-1]
        return True

    eventually(acknowledge, 240, "all events")
    wait_for_total(server, 7_000)
    # Redis lets a script that has begun run to its end.
    assert max(used) < 4 << 20


@pytest.mark.parametrize("consumer_is_first", [False, True])
def test_a_deleted_stream_is_refilled(start_redis, start_node, consumer_is_first):
    server, stream = start_redis(), "downpour:events"
    client = server.client
    for group in ("billing", "mail"):
        client.xgroup_create(stream, group, "0", mkstream=True)
    node = start_node(env={"DOWNPOUR_REDIS_URL": server.url})
    reserve(node, range(20))
    eventually(lambda: client.xlen(stream) == 20 and client.hlen("downpour:groups") == 2)
    with client.pipeline() as together:
        together.delete(stream)
        if consumer_is_first:
            together.xgroup_create(stream, "billing", "0", mkstream=True)
        together.execute()
    if consumer_is_first:
        reserve(node, [20])
    eventually(lambda: client.xlen(stream) == 20 + consumer_is_first, what="the events")
    eventually(lambda: len(client.xinfo_groups(stream)) == 2, what="the groups")
