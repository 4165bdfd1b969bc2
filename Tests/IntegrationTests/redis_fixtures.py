"""A real Redis Cluster and a real primary with sentinels, and ways to make them lose writes."""

import binascii

import redis

from cluster import free_ports
from node import eventually
from servers import Redis, program

PASSWORD, SENTINEL_PASSWORD = "s3cret", "w4tch"


def slot_of(key):
    """For keys without a hash tag."""
    return binascii.crc_hqx(key.encode(), 0) % 16384


def wait_for_replication(primary):
    wanted = primary.client.info("replication")["master_repl_offset"]

    def reached():
        primary.client.publish("test", "raises the offset of an idle primary")
        replica = primary.client.info("replication").get("slave0", {})
        return replica.get("state") == "online" and replica["offset"] >= max(wanted, 1)
    eventually(reached, 30, "the replica")


def cut(primary, replica):
    """From now on the replica receives nothing, but it can still be promoted."""
    wait_for_replication(primary)
    replica.client.config_set("masterauth", "wrong")
    primary.client.client_kill_filter(_type="slave")


def is_primary(server):
    return server.client.info("replication")["role"] == "master"


class Servers:
    """Processes that are killed together."""

    def __init__(self, directory):
        self.directory, self.started = directory, []
        self.ports = iter(free_ports(16))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for server in self.started:
            server.kill()

    def start(self, *options):
        port = next(self.ports)
        directory = self.directory / f"redis-{port}"
        self.started.append(Redis(directory, port, password=PASSWORD, options=[
            "--appendonly", "no", "--masterauth", PASSWORD, "--repl-diskless-sync-delay", "0",
            *options]))
        return self.started[-1].start()


class RedisCluster:
    """Three primaries: of the events, of the invalidations and marks, and of neither."""

    def __init__(self, servers, options=lambda: ()):
        self.servers, self.options, self.nodes = servers, options, []
        self.events, self.marks, self.other = self.primaries = [self.start() for _ in range(3)]
        self.owners = [self.primaries[slot * 3 // 16384] for slot in range(16384)]
        for key, owner in (("downpour:events", self.events), ("downpour:dead", self.other),
                           ("downpour:invalidations", self.marks)):
            self.owners[slot_of(key)] = owner
        for epoch, node in enumerate(self.primaries, 1):
            self.command(node, "ADDSLOTS", *(n for n in range(16384) if self.owners[n] is node))
            self.command(node, "SET-CONFIG-EPOCH", epoch)
        for node in self.nodes:
            self.introduce(node)
        hosts = ",".join(f"127.0.0.1:{node.port}" for node in self.primaries)
        self.url = f"redis+cluster://:{PASSWORD}@{hosts}"

    @staticmethod
    def command(node, *words):
        return node.client.execute_command("CLUSTER", *words)

    def start(self):
        bus = next(self.servers.ports)
        node = self.servers.start(
            "--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-node-timeout", "2000",
            "--cluster-replica-validity-factor", "0", "--cluster-allow-replica-migration", "no",
            *self.options())
        node.bus, node.id = bus, self.command(node, "MYID")
        self.nodes.append(node)
        return node

    def introduce(self, node):
        for other in self.nodes[:self.nodes.index(node)]:
            self.command(node, "MEET", "127.0.0.1", other.port, other.bus)

    def add(self, replica_of=None):
        node = self.start()
        self.introduce(node)
        eventually(lambda: all(node.id in self.command(one, "NODES") and
                               one.id in self.command(node, "NODES") for one in self.nodes),
                   30, "the new node")
        if replica_of:
            self.command(node, "REPLICATE", replica_of.id)
            eventually(lambda: all(self.command(one, "REPLICAS", replica_of.id)
                                   for one in self.primaries), 30, "the new replica")
        return node

    def wait_until_healthy(self):
        eventually(lambda: all("cluster_state:ok" in self.command(node, "INFO")
                               for node in self.nodes if node.process.poll() is None),
                   30, "a healthy cluster")
        return self

    def owner(self, key):
        return self.owners[slot_of(key)]

    def client(self):
        """A new redis-py client, with the current slot map."""
        self.wait_until_healthy()
        alive = next(node for node in self.nodes if node.process.poll() is None)
        return redis.RedisCluster(
            "127.0.0.1", alive.port, password=PASSWORD, decode_responses=True, socket_timeout=10)

    def begin_move(self, slot, target):
        self.command(target, "SETSLOT", slot, "IMPORTING", self.owners[slot].id)
        self.command(self.owners[slot], "SETSLOT", slot, "MIGRATING", target.id)

    def move_keys(self, slot, target, most=10_000):
        source = self.owners[slot]
        if keys := self.command(source, "GETKEYSINSLOT", slot, most):
            source.client.migrate("127.0.0.1", target.port, keys, 0, 10_000, auth=PASSWORD)
        return keys

    def finish_move(self, slot, target):
        while self.move_keys(slot, target):
            pass
        for node in dict.fromkeys([target, self.owners[slot], *self.primaries]):
            self.command(node, "SETSLOT", slot, "NODE", target.id)
        self.owners[slot] = target


class Sentinels:
    """A primary, its replica and three sentinels."""

    def __init__(self, servers):
        self.servers = servers
        self.primary = servers.start()
        self.replica = servers.start("--replicaof", "127.0.0.1", self.primary.port)
        wait_for_replication(self.primary)
        self.sentinels = [self.start() for _ in range(3)]
        self.url = self.url_of(self.sentinels)

    def start(self, primary_password=PASSWORD):
        port = next(self.servers.ports)
        sentinel = Redis(self.servers.directory / f"sentinel-{port}", port,
                         password=SENTINEL_PASSWORD)
        sentinel.directory.mkdir()
        file = sentinel.directory / "sentinel.conf"
        file.write_text(
            f"port {port}\nbind 127.0.0.1\ndir {sentinel.directory}\n"
            f"requirepass {SENTINEL_PASSWORD}\n"
            f"sentinel monitor main 127.0.0.1 {self.primary.port} 2\n"
            f"sentinel auth-pass main {primary_password}\n"
            "sentinel down-after-milliseconds main 2000\nsentinel failover-timeout main 4000\n")
        self.servers.started.append(sentinel)
        sentinel.launch(program("redis-server"), file, "--sentinel")
        eventually(lambda: sentinel.alive() or sentinel.answers(), 20, "a sentinel")
        return sentinel

    @staticmethod
    def url_of(sentinels, name="main"):
        hosts = ",".join(f"127.0.0.1:{one.port}" for one in sentinels)
        return (f"redis+sentinel://:{PASSWORD}@{hosts}/{name}/0"
                f"?sentinel_password={SENTINEL_PASSWORD}")

    def wait_until_healthy(self):
        def knows_all(sentinel):
            state = sentinel.client.execute_command("SENTINEL MASTER", "main")
            return (state["num-slaves"], state["num-other-sentinels"]) == (1, 2)
        eventually(lambda: all(map(knows_all, self.sentinels)), 30, "the sentinels")
        return self
