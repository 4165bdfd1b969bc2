"""Rows whose peer is a second Downpour executable (`--baseline`), to detect a regression."""

from dataclasses import replace
from pathlib import Path

from . import load, rooms, rows
from .generators import Sample
from .process import BenchError
from .rows import OURS, USER_FIELD, Context, Row

SUFFIX = "-baseline"
# These have no other peer. Their node has no store, whose work and memory would blur a change.
STORELESS = [
    Row("reserve", "STOCK.RESERVE, no store, pipeline 32", "", "cpu_us", "µs CPU", True),
    Row("reserved", "Memory of a reservation, no store", "", "bytes", "bytes", True),
    Row("funded", "Funded RAIN.GRAB, no store, pipeline 32", "", "cpu_us", "µs CPU", True),
]
SHARED = ("resp32", "resp1", "http", "journal32", "rpc")
ROWS = [
    replace(row, key=row.key + SUFFIX, peer="the baseline build")
    for row in [row for row in rows.ROWS + rooms.ROWS if row.key in SHARED] + STORELESS
]


def storeless(context: Context, key: str) -> Sample:
    """Reservations or funded grabs of random users, with `journal`."""
    count = 50_000 if context.quick else 500_000
    context = replace(context, node_env={**context.node_env, "DOWNPOUR_STORE_URL": "none"})
    with context.directory() as directory, context.downpour(directory, "journal") as node:
        call = node.connection.call
        if key == "funded":
            node.create_rain("pool", 2 * count, "FROM", "external:bank")
            command, info, total = ["RAIN.GRAB", "pool", USER_FIELD], "RAIN.INFO", "granted"
        else:
            call("STOCK.CREATE", "pool", "UNITS", 2 * count, "PRICE", 990)
            call("STOCK.WARM", "pool")
            command = ["STOCK.RESERVE", "pool", USER_FIELD, "1", "tap"]
            info, total = "STOCK.INFO", "pending"
        weighs = key == "reserved"
        before_bytes = node.server.settled_rss_bytes() if weighs else 0
        before_ns = rooms.cpu_ns(node.server)
        result = load.redis_benchmark(node.resp_port, context.client_core, count, 32, command)
        figures = {"cpu_us": (rooms.cpu_ns(node.server) - before_ns) / 1000 / count,
                   "rate": result.rate}
        flat = call(info, "pool")
        done = int(flat[flat.index(total) + 1])
        if done < 0.99 * count:
            raise BenchError(f"`{total}` is {done} after {count} requests")
        if weighs:
            figures["bytes"] = (node.server.settled_rss_bytes() - before_bytes) / done
        return figures


def sample(row: Row, context: Context, side: str, baseline: Path) -> Sample:
    """Measures our side of the original row; for the peer, with the baseline executable."""
    original = replace(row, key=row.key.removesuffix(SUFFIX))
    if side != OURS:
        context = replace(context, binary=baseline)
    if original.key == "rpc":
        return rooms.sample(original, context, OURS)
    if original.key not in SHARED:
        return storeless(context, original.key)
    taken: Sample = rows.sample(original, context, OURS)
    return taken
