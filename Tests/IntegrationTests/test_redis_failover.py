"""Redis Cluster and Sentinel as the mirror: failovers that lose writes, resharding, script keys."""

import json
import re
import socket
import subprocess
import sys

import pytest

from cluster import Cluster
from node import ROOT, clean_environment, downpour, eventually
from redis_fixtures import (
    PASSWORD, SENTINEL_PASSWORD, RedisCluster, Sentinels, Servers, cut, is_primary, slot_of)
from releases import previous_binary
from resp import Failure, encode
from servers import MariaDB, wait_for_lag
from store_fixtures import make_certificates

EXAMPLES = ROOT / "topology/deploy/redis"
SKUS = [f"sku-{number}" for number in range(12)]
QUICK = {"DOWNPOUR_EVENT_DELIVERIES": "1", "DOWNPOUR_EVENT_BACKOFF": "50ms:50ms",
         "DOWNPOUR_INVALIDATION_DELAY": "100ms", "DOWNPOUR_CACHE_KEYS": "stock=cache:{id}"}


@pytest.fixture
def servers(directory):
    with Servers(directory) as made:
        yield made


class Shop:
    """Reserves stock on a node, and knows what Redis must show for that."""

    def __init__(self, node):
        self.node, self.users, self.orders = node, 0, set()
        self.send([("STOCK.CREATE", sku, "UNITS", 10_000, "PRICE", 100) for sku in SKUS])

    def send(self, commands):
        """Repeats the commands, which are idempotent, while nodes that just started reject some."""
        def replies():
            with self.node.resp() as resp:
                resp.send(b"".join(encode(*command) for command in commands))
                found = [resp.read() for _ in commands]
            assert not [reply for reply in found if isinstance(reply, Failure)]
            return found
        return eventually(replies, what="the replies")

    def reserve(self, users):
        """Each of so many new users reserves one unit of every SKU."""
        self.orders |= {reply[1] for reply in self.send([
            ("STOCK.RESERVE", sku, self.users + user, 1, "a")
            for user in range(users) for sku in SKUS])}
        self.users += users
        assert len(self.orders) == self.users * len(SKUS)

    def wait_until_shown(self, client):
        """The totals are right, and the stream has an event for every order."""
        def shown():
            for sku in SKUS:
                assert client.hmget(f"downpour:stock:{sku}", "pending", "available") == [
                    str(self.users), str(10_000 - self.users)], sku
            return self.orders == {json.loads(fields["event"])["subject"]
                                   for _, fields in client.xrange("downpour:events")}
        eventually(shown, 60, "the totals and the events")

    def audit(self):
        result = downpour("audit", "--admin", f"http://127.0.0.1:{self.node.port('admin')}",
                          env=self.node.env, timeout=300)
        assert result.returncode == 0, result.stdout + result.stderr
        assert PASSWORD not in self.node.log() and SENTINEL_PASSWORD not in self.node.log()


def outbox(url, *arguments):
    return downpour("outbox", *arguments, env={"DOWNPOUR_REDIS_URL": url})


def bury(client, count=1):
    """Lets the next events fail in the group `billing`, and returns their ids."""
    before = client.xlen("downpour:dead")
    if not client.xinfo_groups("downpour:events"):
        client.xgroup_create("downpour:events", "billing", "0")
        # Reads nothing, so that nothing is trimmed.
        client.xgroup_create("downpour:events", "archive", "0")
    last = next(group["last-delivered-id"] for group in client.xinfo_groups("downpour:events")
                if group["name"] == "billing")
    ids = [fields["id"] for _, fields in client.xrange("downpour:events", f"({last}", "+", count)]
    client.hset("downpour:reasons", mapping={f"billing:{one}": f"no {one}" for one in ids})
    client.xreadgroup("billing", "one", {"downpour:events": ">"}, count=count)
    eventually(lambda: client.xlen("downpour:dead") == before + count, what="the dead letters")
    return ids


def dead_ids(client):
    return [fields["id"] for _, fields in client.xrange("downpour:dead")]


def use_every_feature(shop, client, url):
    """Dead letters, replay, trimming and both invalidations. Leaves the stream empty."""
    first, second = bury(client, 2)
    assert [(fields["id"], fields["reason"]) for _, fields in client.xrange("downpour:dead")] == [
        (first, f"no {first}"), (second, f"no {second}")]
    eventually(lambda: not client.exists("downpour:reasons"), what="the reasons' deletion")
    assert f"no {first}" in outbox(url, "list").stdout
    assert outbox(url, "replay", first).stdout == "1 replayed\n"
    eventually(lambda: dead_ids(client) == [second], what="one dead letter")
    (_, replayed), = client.xrevrange("downpour:events", count=1)
    assert (replayed["id"], replayed["replayed-for"]) == (first, "billing")

    def phases():
        return [fields["phase"] for _, fields in client.xrange("downpour:invalidations", f"({last}")
                if fields["key"] == f"stock:{SKUS[0]}"]

    (last, _), = client.xrevrange("downpour:invalidations", count=1)
    for sku in SKUS:
        client.set(f"cache:{sku}", "old")
    shop.reserve(1)
    shop.wait_until_shown(client)
    eventually(lambda: "1" in phases() and phases()[-1] == "2", what="both invalidations")
    assert not any(client.exists(f"cache:{sku}") for sku in SKUS)
    for group in ("billing", "archive"):
        client.xreadgroup(group, "one", {"downpour:events": ">"}, noack=True)
    eventually(lambda: client.xlen("downpour:events") == 0, what="an empty stream")


class Monitor:
    """Records the commands that a server runs."""

    def __init__(self, server):
        self.server = server
        self.socket = socket.create_connection(("127.0.0.1", server.port), timeout=20)
        self.socket.sendall(encode("AUTH", PASSWORD) + encode("MONITOR"))
        self.lines = self.socket.makefile(errors="replace")
        assert [self.lines.readline(), self.lines.readline()] == ["+OK\n"] * 2

    def scripts(self):
        """The SHA-1 or text, the declared keys and the touched keys of each script that ran."""
        self.server.client.echo("the end")
        runs = []
        with self.socket, self.lines:
            while '"the end"' not in (line := self.lines.readline()):
                assert line, "the server closed the connection"
                name, *words = re.findall(r'"((?:[^"\\]|\\.)*)"', line)
                if " lua] " in line:
                    assert runs
                    runs[-1][2].update(
                        words if name in ("DEL", "EXISTS") else
                        words[1:2] if name == "XINFO" else words[:1])
                elif name in ("EVAL", "EVALSHA"):
                    runs.append((words[0], set(words[2:2 + int(words[1])]), set()))
        return runs


def expect_declared_keys(monitors):
    """Returns the keys of each script call."""
    runs = [run for monitor in monitors for run in monitor.scripts()]
    for script, declared, touched in runs:
        assert declared and touched <= declared, (script[:200], touched - declared)
    # These are all of the nodes' scripts: see RedisScript.
    assert len({script for script, _, _ in runs if len(script) == 40}) >= 9
    return {frozenset(declared) for _, declared, _ in runs}


def lose_writes(shop, client, primary, replica):
    shop.reserve(5)
    shop.wait_until_shown(client)
    cut(primary, replica)
    shop.reserve(5)
    shop.wait_until_shown(client)
    # The replica has missed the last five users of the SKUs on this primary.
    reader = replica.client.client()
    if reader.info("cluster")["cluster_enabled"]:
        reader.execute_command("READONLY")
    assert {reader.hget(key, "pending") for key in reader.keys("downpour:stock:*")} == {"5"}


@pytest.mark.parametrize("victim", [
    "events", *(pytest.param(one, marks=pytest.mark.long) for one in ("marks", "other"))])
def test_a_cluster_fails_over_and_loses_writes(servers, start_node, victim):
    """The URL is a plain one, and names only the primary that dies. Nothing is written afterwards,
    so the node has to notice the loss by itself."""
    cluster = RedisCluster(servers)
    primary = getattr(cluster, victim)
    replica = cluster.add(replica_of=primary)
    client = cluster.client()
    assert {cluster.owner(f"downpour:stock:{sku}") for sku in SKUS} == set(cluster.primaries)
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": primary.url, **QUICK}))
    lose_writes(shop, client, primary, replica)
    primary.kill()
    eventually(lambda: is_primary(replica), 60, "the promotion")
    survivors = [node for node in cluster.nodes if node is not primary]
    eventually(lambda: all(f"{replica.port}" in str(cluster.command(node, "SLOTS")) and
                           f"{primary.port}," not in str(cluster.command(node, "SLOTS"))
                           for node in survivors), 30, "the new slot map")
    client = cluster.client()
    shop.wait_until_shown(client)
    shop.audit()

    monitors = [Monitor(node) for node in survivors]
    use_every_feature(shop, client, cluster.url)
    for keys in expect_declared_keys(monitors):
        assert len({client.keyslot(key) for key in keys}) == 1, keys
    tampered = f"downpour:stock:{SKUS[3]}"
    client.hincrby(tampered, "sold", 1)
    result = downpour("audit", "--admin", f"http://127.0.0.1:{shop.node.port('admin')}")
    assert result.returncode == 1 and tampered in result.stdout


def test_cached_orders_are_deleted_on_every_primary_once_writes_may_be_lost(servers, start_node):
    cluster = RedisCluster(servers)
    client = cluster.client()
    shop = Shop(start_node(env={
        "DOWNPOUR_REDIS_URL": cluster.url, **QUICK, "DOWNPOUR_CACHE_KEYS": "order=o[1]:{id}"}))
    shop.reserve(5)
    shop.wait_until_shown(client)
    eventually(lambda: {fields["key"] for _, fields in client.xrange("downpour:invalidations")
                        if fields["phase"] == "2"} >= {f"order:{one}" for one in shop.orders}, 30)
    cached = [f"o[1]:{one}" for one in shop.orders]
    others = ["o[1]:not-an-order!", f"{cached[0]}:items", f"o1:{min(shop.orders)}"]
    for key in cached + others:
        client.set(key, "stale")
    # A node deletes the marks when it finds that the primaries have changed.
    assert client.delete("downpour:marks:{downpour:invalidations}")
    eventually(lambda: not any(map(client.exists, cached)), 30, "the deletion of cached orders")
    assert all(map(client.exists, others))


@pytest.mark.long
def test_sentinels_fail_over_and_lose_writes(servers, start_node):
    group = Sentinels(servers)
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": group.url, **QUICK}))
    group.wait_until_healthy()
    lose_writes(shop, group.primary.client, group.primary, group.replica)
    group.primary.kill()
    eventually(lambda: is_primary(group.replica), 90, "the promotion")
    group.sentinels[0].kill()
    client = group.replica.client
    shop.wait_until_shown(client)
    shop.audit()
    assert "errorstat_NOSCRIPT" in client.info("errorstats")

    monitor = Monitor(group.replica)
    use_every_feature(shop, client, group.url)
    expect_declared_keys([monitor])
    # The released names.
    keys = client.keys("downpour:*")
    assert {key.split(":")[1] for key in keys} - {"delayed", "rebuilding"} == {
        "stock", "parts", "marks", "pools", "store", "events", "groups", "published", "trimmed",
        "kept", "dead", "invalidations", "invalidated", "floors"}
    assert f"downpour:parts:stock:{SKUS[0]}" in keys and "{" not in "".join(keys)

    sentinel = group.sentinels[1]
    for url, status, hint in (
        (group.url_of([sentinel], "other"), 78, "SENTINEL MASTERS"),
        (group.url.replace(SENTINEL_PASSWORD, "wr0ng"), 77, "sentinel_password"),
        (group.url_of(group.sentinels[:1]), 69, "no sentinel replies"),
        (sentinel.url, 78, "redis+sentinel://"),
        (group.replica.url.replace("redis:", "redis+cluster:"), 78, "write redis://"),
    ):
        result = outbox(url, "list")
        assert (result.returncode, hint in result.stderr) == (status, True), result.stderr
        assert "wr0ng" not in result.stderr


@pytest.mark.parametrize(("url", "hint"), [
    ("redis://:s3cret@127.0.0.1:1,127.0.0.1:2", "redis+cluster://"),
    ("redis+cluster://:s3cret@127.0.0.1:1/2", "only database 0"),
    ("redis+cluster://:s3cret@127.0.0.1:1,", "host is missing"),
    ("redis+sentinel://:s3cret@127.0.0.1:1", "/NAME"),
    ("redis://127.0.0.1:1?sentinel_password=s3cret", "needs redis+sentinel://"),
    ("redis+ring://:s3cret@127.0.0.1:1", "must have the form"),
])
def test_a_wrong_url_is_explained(url, hint):
    result = downpour("node", "--check-config", env={"DOWNPOUR_REDIS_URL": url})
    assert result.returncode == 78 and hint in result.stderr and "s3cret" not in result.stderr


@pytest.mark.long
def test_a_replaced_primary_that_accepts_writes_is_left(servers, start_node):
    """The first sentinel of the URL never learns of the failover, and neither does the primary."""
    group = Sentinels(servers).wait_until_healthy()
    deaf = group.start(primary_password="wrong")
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": group.url_of([deaf, *group.sentinels])}))
    group.primary.client.execute_command("ACL", "SETUSER", "default", "-replicaof", "-slaveof")
    lose_writes(shop, group.primary.client, group.primary, group.replica)
    group.sentinels[0].client.execute_command("SENTINEL", "FAILOVER", "main")
    eventually(lambda: is_primary(group.replica), 60, "the promotion")
    shop.reserve(5)
    shop.wait_until_shown(group.replica.client)
    shop.audit()
    assert is_primary(group.primary) and "the primary has moved" in shop.node.log()
    assert deaf.client.execute_command("SENTINEL MASTER", "main")["port"] == group.primary.port


@pytest.mark.long
def test_a_loss_is_found_by_nodes_that_did_not_see_the_failover(servers, start_node):
    cluster = RedisCluster(servers)
    replica = cluster.add(replica_of=cluster.other)
    client = cluster.client()
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": cluster.url, **QUICK}))
    shop.reserve(1)
    shop.wait_until_shown(client)
    cached = next(f"cache:{sku}" for sku in SKUS if cluster.owner(f"cache:{sku}") is cluster.other)
    assert shop.node.stop() == 0
    client.set(cached, "old")
    cut(cluster.other, replica)
    shop.node.start()
    shop.reserve(5)
    shop.wait_until_shown(client)
    wait_for_lag([shop.node])
    shop.node.kill()
    cluster.command(replica, "FAILOVER", "TAKEOVER")
    eventually(lambda: not is_primary(cluster.other), 30, "the demotion")
    assert replica.client.get(cached) == "old"
    shop.node.start()
    shop.wait_until_shown(cluster.client())
    assert not replica.client.exists(cached)
    shop.audit()


@pytest.mark.long
def test_a_primary_hangs_and_another_loads_an_old_snapshot(servers, start_node):
    cluster = RedisCluster(servers)
    replica = cluster.add(replica_of=cluster.events)
    client = cluster.client()
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": cluster.url + "?timeout=1000"}))
    lose_writes(shop, client, cluster.events, replica)
    cluster.events.pause()
    shop.reserve(1)
    eventually(lambda: is_primary(replica) and
               replica.client.xlen("downpour:events") == len(shop.orders), 60, "the events")
    cluster.events.resume()
    eventually(lambda: not is_primary(cluster.events), 30, "the demotion")
    shop.wait_until_shown(cluster.client())

    restarted = cluster.marks
    restarted.client.save()
    shop.reserve(1)
    shop.wait_until_shown(cluster.client())
    restarted.kill()
    # It loads slowly, and replies LOADING meanwhile.
    restarted.options += ["--key-load-delay", 5_000,
                          "--loading-process-events-interval-bytes", 1024]
    restarted.start()
    shop.wait_until_shown(cluster.client())
    shop.audit()


@pytest.mark.long
def test_slots_move_while_a_node_writes(servers, start_node):
    cluster = RedisCluster(servers)
    target = cluster.add()
    # redis-py cannot follow ASK to a node without slots.
    cluster.begin_move(0, target)
    cluster.finish_move(0, target)
    client = cluster.client()
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": cluster.url, **QUICK}))
    shop.reserve(1)
    shop.wait_until_shown(client)

    def errors(node, code):
        return node.client.info("errorstats").get(f"errorstat_{code}", {}).get("count", 0)

    # ASK: both keys of a pool have moved, and the slot has not. The totals go on.
    key = f"downpour:stock:{SKUS[0]}"
    cluster.begin_move(slot_of(key), target)
    cluster.move_keys(slot_of(key), target)
    shop.reserve(1)
    shop.wait_until_shown(client)
    shop.audit()
    cluster.finish_move(slot_of(key), target)
    # TRYAGAIN: only one of a script's keys has moved.
    for key in (f"downpour:stock:{SKUS[1]}", "downpour:events", "downpour:invalidations"):
        slot, source = slot_of(key), cluster.owner(key)
        before = errors(source, "TRYAGAIN") + errors(target, "TRYAGAIN")
        cluster.begin_move(slot, target)
        cluster.move_keys(slot, target, most=1)
        shop.reserve(1)
        eventually(lambda source=source, before=before:
                   errors(source, "TRYAGAIN") + errors(target, "TRYAGAIN") > before,
                   what="TRYAGAIN")
        cluster.finish_move(slot, target)
        shop.wait_until_shown(cluster.client())
    # MOVED: all keys of one primary, with writes in between.
    source = cluster.other
    slots = {slot_of(key) for key in source.client.keys() if "{" not in key}
    for slot in slots:
        cluster.begin_move(slot, target)
        shop.reserve(1)
        cluster.finish_move(slot, target)
    client = cluster.client()
    shop.wait_until_shown(client)
    assert client.xlen("downpour:events") == len(shop.orders)
    shop.audit()
    use_every_feature(shop, client, cluster.url)


@pytest.mark.long
def test_three_nodes_refill_a_flushed_primary_and_repair_the_dead_letters(
        servers, directory, make_node):
    cluster = RedisCluster(servers)
    client = cluster.client()
    nodes = Cluster(directory, make_node, arbiter="store", shards=8,
                    env={"DOWNPOUR_REDIS_URL": cluster.url, **QUICK}).start()
    shop = Shop(nodes.nodes["n1"])
    shop.reserve(100)
    shop.wait_until_shown(client)
    ids = bury(client, 1100)
    assert dead_ids(client) == ids
    for primary in (cluster.other, cluster.marks):
        primary.client.flushall()
        shop.wait_until_shown(client)
        eventually(lambda: dead_ids(client) == ids, what="the dead letters")
    for place in (600, -1):
        client.xdel("downpour:dead", client.xrange("downpour:dead")[place][0])
        eventually(lambda: dead_ids(client) == ids, what="the deleted letter")
    assert outbox(cluster.url, "replay", "--all").stdout == "1100 replayed\n"
    eventually(lambda: not dead_ids(client), what="no dead letters")
    cluster.events.client.flushall()
    shop.wait_until_shown(client)
    shop.audit()


@pytest.mark.long
def test_a_cluster_with_tls_and_the_documented_acl(servers, directory, start_node):
    files = make_certificates(directory)
    tls_ports = []

    def options():
        tls_ports.append(next(servers.ports))
        return ("--tls-port", tls_ports[-1], "--tls-cluster", "yes", "--tls-cert-file", files.cert,
                "--tls-key-file", files.key, "--tls-ca-cert-file", files.ca)

    cluster = RedisCluster(servers, options)
    client = cluster.client()
    rules = re.findall(r"`(\+[^`]*)`", (ROOT / "Sources/Manual/operating/Redis.md").read_text())
    for node in cluster.nodes:
        node.client.execute_command("ACL", "SETUSER", "edge", "on", ">pw", "~downpour:*",
                                    "~cache:*", *" ".join(rules).split())
    url = (f"rediss+cluster://edge:pw@127.0.0.1:{tls_ports[0]}"
           f"?ca={files.ca}&cert={files.cert}&key={files.key}")
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": url, **QUICK}))
    shop.reserve(2)
    shop.wait_until_shown(client)
    use_every_feature(shop, client, url)
    shop.audit()
    database = outbox(cluster.other.url.removesuffix("0") + "1", "list")
    assert database.returncode == 78 and "only database 0" in database.stderr

    # fill.lua without the cache's key only checks the version.
    subject, tag = f"stock:{SKUS[0]}", ":{downpour:invalidations}"
    keys = [f"downpour:{name}{tag}" for name in (f"invalidated:{subject}", "floors", "marks")]
    current = [f"{shard}:{mark}" for shard, mark in client.hgetall(keys[2]).items()
               if shard.isdigit()]
    script = (EXAMPLES / "fill.lua").read_text()
    assert client.eval(script, 3, *keys, subject, "", 0, *current) == 1
    older = [re.sub(r"-\d+", "-0", version) for version in current]
    assert client.eval(script, 3, *keys, subject, "", 0, *older) == 0


@pytest.mark.long
@pytest.mark.parametrize("kind", ["cluster", "sentinel"])
def test_the_example_consumer_follows_a_failover(servers, directory, start_node, kind):
    if kind == "cluster":
        group = RedisCluster(servers)
        primary, replica = group.events, group.add(replica_of=group.events)
    else:
        group = Sentinels(servers)
        primary, replica = group.primary, group.replica
    group.wait_until_healthy()
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": group.url}))
    path = directory / "worked"
    with path.open("w") as output:
        consumer = subprocess.Popen(
            [sys.executable, EXAMPLES / "consumer.py", "--group", "billing", "--name", "one",
             "--url", group.url], stdin=subprocess.DEVNULL, stdout=output, env=clean_environment())

    def has_all():
        return shop.orders == {line.split()[-1] for line in path.read_text().splitlines()}

    try:
        shop.reserve(2)
        eventually(has_all, what="the first events")
        cut(primary, replica)
        shop.reserve(2)
        primary.kill()
        shop.reserve(2)
        eventually(has_all, 90, "all events")
        eventually(lambda: replica.client.xlen("downpour:events") == 0, what="an empty stream")
    finally:
        consumer.kill()
        consumer.wait()
    shop.audit()


@pytest.mark.long
def test_released_and_new_nodes_share_one_redis(servers, directory, make_node):
    server = servers.start()
    store = MariaDB(directory / "maria", next(servers.ports))
    servers.started.append(store)
    nodes = Cluster(directory, make_node, arbiter="store", shards=8, store=store.start().url,
                    env={"DOWNPOUR_REDIS_URL": server.url, **QUICK})
    for node in nodes.nodes.values():
        node.binary = previous_binary()
    nodes.start()
    shop = Shop(nodes.nodes["n1"])
    for node in nodes.nodes.values():
        shop.reserve(5)
        shop.wait_until_shown(server.client)
        assert node.stop() == 0
        node.binary = None
        node.start()
        nodes.wait_linked()
    assert server.client.xlen("downpour:events") == len(shop.orders)
    use_every_feature(shop, server.client, server.url)
    shop.audit()


@pytest.mark.long
def test_sentinels_that_monitor_a_new_server_are_followed(servers, start_node):
    group = Sentinels(servers).wait_until_healthy()
    shop = Shop(start_node(env={"DOWNPOUR_REDIS_URL": group.url, **QUICK}))
    group.primary.kill()
    eventually(lambda: is_primary(group.replica), 90, "the promotion")
    clients = group.replica.client.client_list
    eventually(lambda: any("downpour" in one["name"] for one in clients()), 60)
    new = servers.start()
    for command in (["REMOVE", "main"], ["MONITOR", "main", "127.0.0.1", new.port, 2],
                    ["SET", "main", "auth-pass", PASSWORD]):
        for sentinel in group.sentinels:
            sentinel.client.execute_command("SENTINEL", *command)
    shop.wait_until_shown(new.client)
