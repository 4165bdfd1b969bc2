"""A Redis that other programs use too."""

import sqlite3
from contextlib import closing

import pytest

from cluster import Cluster, free_ports
from node import eventually
from redis_fixtures import RedisCluster, Servers
from servers import MariaDB
from sinks import breaker, metric, wait_for
from test_redis_states import reserve, wait_for_total

STREAM = "downpour:events"
DELAYED = "downpour:delayed"
SMALL = ("--maxmemory", "8mb", "--maxmemory-policy", "volatile-lru")


@pytest.fixture
def server(directory):
    with Servers(directory) as servers:
        yield servers.start(*SMALL)


def fill_with_sessions(client, share):
    count = 0
    while client.info("memory")["used_memory"] < share * (8 << 20):
        client.set(f"session:{{{STREAM}}}:{count}", "x" * 20_000, ex=3_600)
        count += 1


def order(node, count):
    return [made for first in range(0, count, 500)
            for made in reserve(node, range(first, first + 500))]


def consume(client, count):
    client.xgroup_create(STREAM, "g", "0", mkstream=True)
    seen = set()

    def acknowledge():
        for _, entries in client.xreadgroup("g", "c", {STREAM: ">"}, count=100):
            seen.update(fields["id"] for _, fields in entries)
            client.xack(STREAM, "g", *(entry for entry, _ in entries))
        return len(seen) == count
    eventually(acknowledge, 120, "all events")


@pytest.mark.parametrize("stream", ["on", pytest.param("off", marks=pytest.mark.long)])
def test_orders_evict_no_other_key(server, start_node, stream):
    client = server.client
    fill_with_sessions(client, 0.6)
    node = start_node("--event-stream", stream, env={"DOWNPOUR_REDIS_URL": server.url})
    order(node, 10_000)
    wait_for_total(server, 10_000)
    if stream == "on":
        eventually(lambda: "events wait in the store" in node.log(), what="the warning")
        eventually(lambda: "maxmemory" in (breaker(node, "redis")["error"] or ""))
        eventually(lambda: metric(node, "downpour_redis_stream_full") == 1)
    assert 0.6 < metric(node, "downpour_redis_memory_used_ratio") < 0.95
    assert client.info("stats")["evicted_keys"] == 0
    assert metric(node, "downpour_redis_failures_total") == 0
    client.config_set("maxmemory", "64mb")
    eventually(lambda: client.xlen(STREAM) == (10_000 if stream == "on" else 0), 60, "the events")


def test_a_nearly_full_redis_still_delivers_events_and_invalidations(server, start_node):
    client = server.client
    fill_with_sessions(client, 0.85)
    node = start_node("--cache-keys", "order=o:{id}", env={"DOWNPOUR_REDIS_URL": server.url})
    orders = order(node, 500)
    consume(client, 500)
    client.mset({f"o:{one}": "unpaid" for one in orders})
    with node.resp() as resp:
        for one in orders:
            resp.call("ORDER.PAY", one, f"p{one}", 100)
    eventually(lambda: not client.keys("o:*"), what="the deletion of cached orders")

    # A slow reader fills the cache between the two deletes.
    fill = "return redis.call('ZSCORE', KEYS[1], ARGV[1]) and redis.call('SET', KEYS[2], 'stale')"
    users, watched = iter(range(500, 5_000)), []

    def fill_late():
        watched.extend(reserve(node, [next(users)]))
        return any(client.eval(fill, 2, DELAYED, f"o:{one}", f"order:{one}") for one in watched)
    eventually(fill_late, what="a second delete that is due")
    eventually(lambda: not client.keys("o:*"), what="the second delete")
    assert "invalidated as shard:N" in node.log() and client.hlen("downpour:floors")
    assert client.info("stats")["evicted_keys"] == 0


def test_a_paused_stream_leaves_invalidations_by_order(server, start_node):
    fill_with_sessions(server.client, 0.7)
    node = start_node(env={"DOWNPOUR_REDIS_URL": server.url})
    order(node, 1_000)
    wait_for_total(server, 1_000)
    eventually(lambda: "events wait in the store" in node.log(), what="the warning")
    assert "invalidated as shard:N" not in node.log()


@pytest.mark.long
def test_a_cluster_is_judged_by_the_primary_that_has_the_stream(directory, start_node):
    with Servers(directory) as servers:
        cluster = RedisCluster(servers, lambda: SMALL).wait_until_healthy()
        fill_with_sessions(cluster.events.client, 0.75)
        node = start_node(env={"DOWNPOUR_REDIS_URL": cluster.url})
        order(node, 1_000)
        eventually(lambda: "events wait in the store" in node.log(), what="the warning")
        consume(cluster.events.client, 1_000)


def stored_events(path):
    with closing(sqlite3.connect(path)) as store:
        return store.execute("SELECT count(*) FROM outbox").fetchone()[0]


def test_without_the_stream_nothing_lags_and_the_outbox_is_pruned(directory, server, start_node):
    store = directory / "store.sqlite"
    node = start_node("--event-stream", "off", "--event-retention", "1s", env={
        "DOWNPOUR_REDIS_URL": server.url, "DOWNPOUR_STORE_URL": f"sqlite:{store}"})
    order(node, 500)
    wait_for_total(server, 500)
    eventually(lambda: stored_events(store) == 0, 60, "the pruning")
    eventually(lambda: metric(node, "downpour_redis_lag_entries") == 0)
    wait_for(node, "redis", state="closed", error=None)
    assert metric(node, "downpour_redis_stream_full") == 0 and not server.client.exists(STREAM)


@pytest.mark.long
def test_turning_the_stream_off_deletes_old_events_but_no_dead_letter(server, directory, make_node):
    path = directory / "store.sqlite"
    # A lone node has no witness of its clock, and deletes nothing in its first 15 minutes.
    cluster = Cluster(directory, make_node, cores=1, replicas=2, store=f"sqlite:{path}", env={
        "DOWNPOUR_REDIS_URL": server.url, "DOWNPOUR_EVENT_STREAM": "off"}).start()
    reserve(cluster.nodes["n1"], range(3))
    eventually(lambda: stored_events(path) == 3)
    with closing(sqlite3.connect(path)) as store:
        store.executescript("UPDATE outbox SET time = time - 8 * 86400000;"
                            "INSERT INTO sink_retries (name, entry_id, due_at, failed_at) "
                            "VALUES ('webhook', 1, NULL, 1)")
        eventually(lambda: stored_events(path) == 0, 120, "the pruning")
        assert store.execute("SELECT count(*) FROM sink_retries").fetchone() == (1,)


def test_a_stream_that_is_turned_on_gets_the_stored_events(server, start_node):
    node = start_node(env={"DOWNPOUR_REDIS_URL": server.url, "DOWNPOUR_EVENT_STREAM": "off"})
    order(node, 500)
    wait_for_total(server, 500)
    node.kill()
    node.env["DOWNPOUR_EVENT_STREAM"] = "on"
    node.start()
    consume(server.client, 500)


@pytest.mark.long
def test_missing_tables_are_no_failure_of_redis(directory, request, server, start_node):
    maria = MariaDB(directory / "maria", free_ports(1)[0])
    request.addfinalizer(maria.kill)
    migration = maria.start().hold("DO get_lock('downpour.dp.schema_migrations', 0)")
    node = start_node(env={"DOWNPOUR_REDIS_URL": server.url, "DOWNPOUR_STORE_URL": maria.url})
    eventually(lambda: metric(node, "downpour_redis_connected") == 1)
    assert maria.sql("SHOW TABLES", "dp") == []
    assert breaker(node, "redis").items() >= {"state": "closed", "error": None}.items()
    migration.communicate()
    reserve(node, range(3))
    wait_for_total(server, 3)
    assert metric(node, "downpour_redis_failures_total") == 0
