"""The rows of the table: how each side of each is measured once, with a fresh server."""

import contextlib
import functools
import json
import shutil
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

from . import load
from .calls import page
from .cluster import Cluster
from .downpour import Downpour
from .peers import Nginx, Redis, RedisPair, sample_body
from .process import BenchError

OURS, PEER = "ours", "peer"
USER_FIELD = "1__rand_int__"


@dataclass
class Context:
    """Where and how the rows run."""

    binary: Path | None
    scratch: Path
    server_core: int
    client_core: int
    quick: bool
    node_options: list = field(default_factory=list)
    node_env: dict = field(default_factory=dict)

    @contextlib.contextmanager
    def directory(self):
        """A directory for one sample, gone afterwards. nginx' worker may need to enter it."""
        path = Path(tempfile.mkdtemp(dir=self.scratch))
        try:
            yield path
        finally:
            shutil.rmtree(path, ignore_errors=True)

    @functools.cached_property
    def pipes(self):
        """The compiled load generator."""
        return load.build_pipes(self.scratch)

    def downpour(self, directory, durability):
        return Downpour(self.binary, self.server_core, directory, durability,
                        self.node_options, self.node_env)


def resp_command(side, name, sha=None):
    if side == OURS:
        return ["RAIN.GRAB", name, USER_FIELD]
    return ["EVALSHA", sha, "2", f"packets{name}", f"claims{name}", USER_FIELD]


def measured(server, work):
    """Runs `work` and returns its load with the server's CPU microseconds an operation."""
    before = server.cpu_seconds()
    result = work()
    server.require_alive()
    used = server.cpu_seconds() - before
    return result, used / result.requests * 1e6


def grab_over_resp(context, side, requests, pipeline, durability):
    """Random users out of 2^31 grab from a rain that holds a packet for each request."""
    warm_requests = max(1000, requests // 20)
    with context.directory() as directory, contextlib.ExitStack() as stack:
        if side == OURS:
            server = stack.enter_context(context.downpour(directory, durability))
            port = server.resp_port
            server.create_rain("warm", warm_requests)
            server.create_rain("rain", requests)
            sha = None
        else:
            options = {} if durability == "memory" else {
                "appendonly": "yes", "appendfsync": "always"}
            server = stack.enter_context(Redis(context.server_core, directory, options))
            port = server.port
            server.fill("packetswarm", warm_requests)
            server.fill("packetsrain", requests)
            sha = server.load_script("grab.lua")

        def drive(name, count):
            return load.redis_benchmark(
                port, context.client_core, count, pipeline, resp_command(side, name, sha))

        drive("warm", warm_requests)
        result, cpu_us = measured(server.server, lambda: drive("rain", requests))
        granted = (server.check("rain", requests) if side == OURS
                   else server.check("packetsrain", "claimsrain", requests))
        require_mostly_granted(granted, requests)
        return {"cpu_us": cpu_us, "rate": result.rate, "p50_ms": result.p50_ms,
                "p99_ms": result.p99_ms, "requests": requests, "granted": granted}


# The users of the replicated rows are the same in every sample.
WARM_SEED, SEED = 1, 2
# Behind a batch of the peer; one behind each grab costs it twice as much.
WAIT = ("once", "WAIT", "1", "0")
# Four of its eight slices are the first node's.
HALVED = "storm"


def grab_replicated(context, side, requests, pipeline):
    """Two servers; both have a grab before it is answered. The CPU of both counts."""
    measure = replicated_ours if side == OURS else replicated_peer
    warm_requests = max(1000, requests // 20)
    with context.directory() as directory:
        result, sample = measure(context, directory, warm_requests, requests, pipeline)
    require_mostly_granted(sample["granted"], requests)
    return {**sample, "rate": result.rate, "p50_ms": result.p50_ms, "p99_ms": result.p99_ms,
            "requests": requests}


def replicated_ours(context, directory, warm_requests, requests, pipeline):
    """Half of the connections to each node, so half of the grabs arrive where their shard is not
    led. In the end one node is killed and everybody comes again: the other knows them all."""
    with contextlib.ExitStack() as stack:
        pair = Cluster(context.binary, context.server_core, directory, stack, 2,
                       durability="memory", options=context.node_options, env=context.node_env)

        def drive(ports, name, count, depth, seed):
            return load.pipes(context.pipes, ports, context.client_core, count, depth, seed,
                              resp_command(OURS, name))

        for name, count in (("warm", warm_requests), (HALVED, requests)):
            pair.nodes[0].create_rain(name, count, "DURABILITY", "replicated")
        ports = [node.resp_port for node in pair.nodes]
        drive(ports, "warm", warm_requests, pipeline, WARM_SEED)
        led, background = pair.nodes[0].grabs(), pair.background_seconds()
        result, cpu_us = measured(
            pair, lambda: drive(ports, HALVED, requests, pipeline, SEED))
        background = pair.background_seconds() - background
        led = pair.nodes[0].grabs() - led
        if not 0.4 <= led / requests <= 0.6:
            raise BenchError(f"the first node led {led} grabs of {requests}, not half")
        granted = pair.nodes[0].check(HALVED, requests)
        survivor = lose_first(pair, HALVED)
        require_same(granted, survivor.check(HALVED, requests))
        drive([survivor.resp_port], HALVED, requests, 32, SEED)
        require_same(granted, survivor.check(HALVED, requests))
        return result, {"cpu_us": cpu_us, "background_us": background / requests * 1e6,
                        "granted": granted}


def lose_first(pair, name):
    """Kills the first node. Returns the second, once it serves every slice of this rain."""
    pair.nodes[0].stop(hard=True)
    survivor = pair.nodes[1]

    def leads():
        seen = json.loads(page(survivor, "/v1/cluster"))
        return seen["nodes"][1]["shards"] == seen["shards"] == seen["short"]
    survivor.server.wait_until(leads, timeout=60)
    pair.call("RAIN.INFO", name, node=1)
    return survivor


def replicated_peer(context, directory, warm_requests, requests, pipeline):
    """`WAIT 1 0` behind each batch; the books of the replica are those of the primary."""
    with RedisPair(context.server_core, directory) as pair:
        sha = pair.primary.load_script("grab.lua")

        def drive(name, count, seed):
            return load.pipes(context.pipes, [pair.primary.port], context.client_core, count,
                              pipeline, seed, resp_command(PEER, name, sha), WAIT)

        pair.fill("packetswarm", warm_requests)
        pair.fill("packetsrain", requests)
        drive("warm", warm_requests, WARM_SEED)
        result, cpu_us = measured(pair, lambda: drive("rain", requests, SEED))
        granted, copied = (node.check("packetsrain", "claimsrain", requests)
                           for node in (pair.primary, pair.replica))
        require_same(granted, copied)
        return result, {"cpu_us": cpu_us, "granted": granted}


def require_same(granted, copied):
    if granted != copied:
        raise BenchError(f"{granted} granted, {copied} where the copy is")


def require_mostly_granted(granted, requests):
    """Users are random, so a few come twice: 2M of 2^31 repeat 0.05 %, 10M 0.23 %."""
    if not requests * 0.99 <= granted <= requests:
        raise BenchError(f"{granted} granted of {requests} requests: the mix is not as stated")


def http_grab_ours(context, seconds):
    packets = 20_000_000
    with context.directory() as directory, context.downpour(directory, "memory") as node:
        node.create_rain("warm", packets)
        node.create_rain("rain", packets)
        path = "/v1/rains/{}/grab"
        check_http_body(*node.request("POST", path.format("warm"), {"X-User": "7"}))
        load.wrk(node.http_port, context.client_core, 1, path.format("warm"))
        result, cpu_us = measured(node.server, lambda: load.wrk(
            node.http_port, context.client_core, seconds, path.format("rain")))
        granted = node.check("rain", packets)
        require_http_granted(granted, result.requests)
        return http_sample(result, cpu_us, granted)


def http_grab_peer(context, seconds):
    """nginx and Redis share the server's core; their CPU counts together."""
    packets = 100_000 * (seconds + 1)
    with context.directory() as directory, \
            Redis(context.server_core, directory) as redis:
        filled = redis.fill("packets", packets, numbered=True)
        sha = redis.load_script("grab_http.lua")
        with Nginx(context.server_core, directory, sample_body(), redis.port, sha) as nginx:
            path = "/v1/rains/rain/grab"
            check_http_body(*nginx.request("POST", path, {"X-User": "7"}))
            check_http_body(*nginx.request("POST", path, {"X-User": "7"}), replayed=True)
            load.wrk(nginx.port, context.client_core, 1, path)
            # The measured users begin again at the first: their claims have to go first.
            # In one script, since nginx may still be passing on the warm-up's last requests.
            script = "redis.call('DEL', 'claims') return redis.call('LLEN', 'packets')"
            filled = redis.connection.call("EVAL", script, 0)
            redis_before = redis.server.cpu_seconds()
            result, cpu_us = measured(nginx.server, lambda: load.wrk(
                nginx.port, context.client_core, seconds, path))
            redis_us = (redis.server.cpu_seconds() - redis_before) / result.requests * 1e6
            granted = redis.check("packets", "claims", filled)
        require_http_granted(granted, result.requests)
        sample = http_sample(result, cpu_us + redis_us, granted)
        return {**sample, "nginx_us": cpu_us, "redis_us": redis_us}


def http_sample(result, cpu_us, granted):
    return {"cpu_us": cpu_us, "rate": result.rate, "p50_ms": result.p50_ms,
            "p99_ms": result.p99_ms, "requests": result.requests, "granted": granted}


def check_http_body(status, body, replayed=False):
    answer = json.loads(body) if status == 200 else {}
    if answer.get("outcome") != "granted" or answer.get("replayed", False) != replayed:
        raise BenchError(f"HTTP grab answered {status} {body[:300]!r}")


def require_http_granted(granted, requests):
    """Users are distinct: each counted request took a packet. wrk does not count the requests
    that are under way when its time is up, at most one a connection."""
    if not requests <= granted <= requests + 64:
        raise BenchError(f"{granted} granted, but wrk counted {requests} requests")


def memory_per_claim(context, side, claims):
    """Resident memory of the whole process before and after `claims` grabs.

    Redis stores only user -> amount here, with no list of packets beside it, because that list
    would hand its memory over to the hash while it shrinks. It is brought to its smallest
    (`Redis.compact`).
    """
    with context.directory() as directory, contextlib.ExitStack() as stack:
        if side == OURS:
            server = stack.enter_context(context.downpour(directory, "memory"))
            port, command = server.resp_port, ["RAIN.GRAB", "rain", USER_FIELD]
            server.create_rain("rain", claims)
        else:
            server = stack.enter_context(Redis(context.server_core, directory))
            port, command = server.port, ["HSET", "claims", USER_FIELD, "2034"]
        before = server.server.settled_rss_bytes()
        load.redis_benchmark(port, context.client_core, claims, 32, command)
        if side == PEER:
            server.compact("claims", claims)
        after = server.server.settled_rss_bytes()
        granted = (server.check("rain", claims) if side == OURS else server.claims("claims"))
        require_mostly_granted(granted, claims)
        return {"bytes": (after - before) / granted, "before_bytes": before,
                "after_bytes": after, "granted": granted}


@dataclass(frozen=True)
class Row:
    """One line of the table.

    `measure` names the sample's field that is compared, and `lower` says which way is better.
    `shows_p99` adds each side's p99 latency to the printed table.
    """

    key: str
    title: str
    peer: str
    measure: str
    unit: str
    lower: bool
    shows_p99: bool = False


ROWS = [
    Row("resp32", "RAIN.GRAB, memory, pipeline 32", "Redis EVALSHA", "cpu_us", "µs CPU", True),
    Row("resp1", "RAIN.GRAB, memory, pipeline 1", "Redis EVALSHA", "cpu_us", "µs CPU", True),
    Row("journal32", "RAIN.GRAB, journal, pipeline 32", "Redis, fsync always", "rate",
        "grabs/s", False, shows_p99=True),
    Row("journal1", "RAIN.GRAB, journal, pipeline 1", "Redis, fsync always", "rate",
        "grabs/s", False),
    Row("http", "HTTP grab, 64 connections", "nginx + Lua + Redis", "cpu_us", "µs CPU", True),
    Row("memory", "Memory a claim, whole process", "Redis hash", "bytes", "bytes", True),
    Row("replicated32", "RAIN.GRAB, two copies, pipeline 32", "Redis, replica, WAIT 1", "cpu_us",
        "µs CPU", True),
]


def sample(row, context, side):
    """Measures one side of a row once, with a fresh server."""
    share = 10 if context.quick else 1
    match row.key:
        case "memory":
            return memory_per_claim(context, side, 10_000_000 // share)
        case "http":
            measure = http_grab_ours if side == OURS else http_grab_peer
            return measure(context, 2 if context.quick else 5)
        case "replicated32":
            return grab_replicated(context, side, 500_000 // share, 32)
        case "resp32":
            return grab_over_resp(context, side, 2_000_000 // share, 32, "memory")
        case "resp1":
            return grab_over_resp(context, side, 400_000 // share, 1, "memory")
        case "journal32":
            return grab_over_resp(context, side, 1_000_000 // share, 32, "journal")
        case "journal1":
            return grab_over_resp(context, side, 100_000 // share, 1, "journal")
    raise ValueError(f"{row.key} is not a row of grabs")
