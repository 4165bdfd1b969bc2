"""The rows of live rooms. bench/Methods.md has their method.

At 1 event a second, the CPU that a server uses between events is part of its figure. A sample ends
before the first heartbeat at 25 seconds, so heartbeats are not. `client_busy` is the share of its
core that the generator used; near 1, it limits the measurement. The ratio is against nchan, and
the figures of nats-server are the peer's fields `nats_*`.
"""

import ctypes
import time
from collections.abc import Callable
from contextlib import AbstractContextManager

from . import brokers
from .brokers import Broker
from .generators import Generator, Sample, generator
from .process import BenchError, Server
from .rows import OURS, Context, Row

Start = Callable[[Context, int], AbstractContextManager[Broker]]

MEMBERS = 1000
IDLE_MEMBERS = 15_000

ROWS = [
    Row("fanout100", "Delivery, 1,000 members, 100 events a second", "nchan", "cpu_us", "µs CPU",
        True, shows_p99=True),
    Row("fanout1", "Delivery, 1,000 members, 1 event a second", "nchan", "cpu_us", "µs CPU",
        True, shows_p99=True),
    Row("idle", "Memory of an idle subscriber", "nchan", "bytes", "bytes", True),
    Row("rpc", "Grab by rpc, 1,000 connections", "our HTTP grab", "cpu_us", "µs CPU", True),
]
# These rows start the most servers or wait the longest, so they have fewer repetitions.
HEAVY = ("fanout100", "fanout1", "idle")


def cpu_ns(server: Server) -> int:
    """CPU time of the server's processes. The 10 ms ticks of /proc are too coarse for `fanout1`."""
    server.require_alive()
    total, clock = 0, ctypes.c_int()
    for pid in server.pids():
        if ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) != 0:
            raise BenchError(f"{server.name}: process {pid} has no CPU clock")
        total += time.clock_gettime_ns(clock.value)
    return total


def measured_round(server: Server, client: Generator, size: int, connections: int) -> Sample:
    """One round's figures, with the server's CPU an operation."""
    before = cpu_ns(server)
    sample = client.round(size)
    used = cpu_ns(server) - before
    if sample["operations"] != size * connections:
        raise BenchError(f"{sample['operations']} operations instead of {size * connections}")
    return {"cpu_us": used / 1000 / sample["operations"], **sample}


def crowd(
        context: Context, broker: Broker, members: int, rate: int,
) -> AbstractContextManager[Generator]:
    return generator(context, "crowd", broker.protocol, broker.subscribe_port,
                     broker.publish_port, members, rate)


def deliveries(context: Context, start: Start, rate: int, seconds: int) -> Sample:
    with start(context, MEMBERS) as broker, crowd(context, broker, MEMBERS, rate) as members:
        # The warm-up outlasts the messages that follow a join: Downpour's member counts, and
        # the first ping of nats-server, which comes after a little more than 2 seconds.
        members.round((3 if broker.protocol == "nats" else 2) * rate)
        return measured_round(broker.server, members, seconds * rate, MEMBERS)


def fanout(context: Context, side: str, rate: int, seconds: int) -> Sample:
    """The peer is nchan. The figures of nats-server are reported with it, without a ratio."""
    if side == OURS:
        return deliveries(context, brokers.downpour, rate, seconds)
    sample = deliveries(context, brokers.nchan, rate, seconds)
    nats = deliveries(context, brokers.nats, rate, seconds)
    return sample | {f"nats_{name}": nats[name] for name in ("cpu_us", "p99_ms", "per_read")}


def idle_memory(context: Context, side: str, count: int) -> Sample:
    start = brokers.downpour if side == OURS else brokers.nchan
    with start(context, count) as broker:
        before = broker.server.settled_rss_bytes()
        with crowd(context, broker, count, 1000) as members:
            after = broker.server.settled_rss_bytes()
            # One event to all proves that the measured connections were open and subscribed.
            members.round(1)
    return {"bytes": (after - before) / count, "before_bytes": before, "after_bytes": after,
            "connections": count}


def grab_by_transport(context: Context, side: str, rains: int) -> Sample:
    """A WebSocket belongs to one user, so new grants need new rains: each user grabs from each."""
    transport, options = ("rpc", ["--room-call-rate", "0"]) if side == OURS else ("http", [])
    warm_rains, packets = rains // 10, 2 * MEMBERS
    names = [f"rain-{number}" for number in range(warm_rains + rains)]
    brokers.allow_connections(MEMBERS)
    with brokers.node(context, *options) as node:
        for name in names:
            node.create_rain(name, packets, "SLICES", 1)
        with generator(context, "grabs", transport, node.http_port, MEMBERS) as users:
            users.round(warm_rains)
            sample = measured_round(node.server, users, rains, MEMBERS)
        for name in names:
            if (granted := node.check(name, packets)) != MEMBERS:
                raise BenchError(f"{name} granted {granted} packets to {MEMBERS} users")
        return sample


def sample(row: Row, context: Context, side: str) -> Sample:
    """Measures one side of a row once, with a fresh server."""
    quick = context.quick
    match row.key:
        case "fanout100":
            return fanout(context, side, 100, 1 if quick else 4)
        case "fanout1":
            return fanout(context, side, 1, 2 if quick else 6)
        case "idle":
            return idle_memory(context, side, IDLE_MEMBERS // 10 if quick else IDLE_MEMBERS)
        case "rpc":
            return grab_by_transport(context, side, 30 if quick else 300)
    raise ValueError(f"{row.key} is not a row of rooms")
