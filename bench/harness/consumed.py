"""Measures a durable win, a paid order or a paid cart, until its events are acknowledged."""

import argparse
import json
import os
import signal
import statistics
import sys
import tempfile
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

from .calls import fields
from .database import program
from .downpour import find_binary
from .fleet.cluster import empty_store
from .fleet.model import BASELINE, OURS, PEER, Shape
from .fleet.peer import RedisFleet
from .generators import Sample, consumer, generator
from .meter import COUNTS, CPU, Meter, MeteredCluster, cells, heading
from .peers import MEAN_FEN
from .process import BenchError
from .rows import Context

ROOT = Path(__file__).resolve().parents[2]
EVENTS = {"wins": ["rain.claimed"], "orders": ["order.reserved", "order.paid"],
          "carts": ["order.reserved", "order.paid"]}
SKUS = {"wins": [], "orders": ["sale"], "carts": ["sale", "cups", "tea"]}
CART = ",".join(f"{sku}=1" for sku in SKUS["carts"])
# The rows of a paid cart's line.
CART_ROWS = {"orders": 1, "cart_lines": 1, "payments": 1, "stock_movements": 2, "outbox": 2}
CONNECTIONS = 50
PRICE_FEN, HOLD_S = 19900, 1800
# Below 8 million for each of three nodes, or the pool gets no layout and calls are forwarded.
UNITS = 20_000_000
# As in consumed.c, which also has the names of the group and the stream.
SPREAD, GROUP, STREAM = 2654435761, "books", "events"
COLUMNS = CPU | COUNTS | {
    "rate": "a second", "paced_rate": "paced at", "p50_ms": "p50 ms", "p99_ms": "p99 ms"}


def template(*words: object) -> list[str]:
    """Encodes a command as the parts before and after its Nones, which the generator fills in."""
    parts = "".join("\0" if word is None else f"${len(str(word))}\r\n{word}\r\n"
                    for word in words).split("\0")
    return [f"*{len(words)}\r\n{parts[0]}", parts[-1]]


def require(what: str, found: object, expected: object) -> None:
    if found != expected:
        raise BenchError(f"{what}: {found} instead of {expected}")


class Nodes(MeteredCluster):
    """Downpour's side."""

    def __init__(self, context: Context, shape: Shape, work: str, stack: ExitStack) -> None:
        super().__init__(context, shape.nodes, shape.shards, stack)
        self.work, self.dialect = work, ("downpour", "alone")
        self.lines = len(SKUS[work]) or 1
        self.call("EVENTS.SET", GROUP, "TYPES", ",".join(EVENTS[work]), "AFTER", "commit")
        if work == "wins":
            self.call("RAIN.CREATE", "rain", "AMOUNT", UNITS * MEAN_FEN, "COUNT", UNITS,
                      "DURABILITY", "journal")
            self.call("RAIN.WARM", "rain")
            self.calls = [*template("RAIN.GRAB", "rain", None), "", ""]
        elif work == "orders":
            self.calls = (template("STOCK.RESERVE", "sale", None, 1, "tap")
                          + template("ORDER.PAY", None, None, PRICE_FEN))
        else:
            self.call("GROUP.SET", "show")
            self.calls = (template("CART.RESERVE", None, "tap", CART)
                          + template("CART.PAY", None, None))
        for sku in SKUS[work]:
            self.call("STOCK.CREATE", sku, "UNITS", UNITS, "PRICE", PRICE_FEN, "LIMIT", 1, "HOLD",
                      HOLD_S, "DURABILITY", "journal", *["GROUP", "show"] * (work == "carts"))
            self.call("STOCK.WARM", sku)

    def supply(self, places: list[int]) -> None:
        """The pool has enough from the start."""

    def finish(self) -> None:
        self.wait_for_rows()

    def check(self, users: int) -> None:
        info, total = (("RAIN.INFO", "rain"), "granted") if self.work == "wins" else (
            ("STOCK.INFO", "sale"), "sold")
        require(total, int(fields(self.call(*info))[total]), users)
        for kind in EVENTS[self.work]:
            source = "claims" if self.work == "wins" else f"outbox WHERE type = '{kind}'"
            require(f"rows of {kind}", int(self.sql(f"SELECT count(*) FROM edge.{source}")),
                    users * self.lines)
        some = [number * SPREAD % 2**32 for number in range(1, 21)]
        for user, place in zip(some, self.places(some)):
            node = fields(self.call("SHARDS", info[1], user))["node"]
            require(f"the node of user {user}", node, self.names[place])
        require("events that are left", self.call("EVENTS.READ", GROUP), [])


class Streams(RedisFleet):
    """The peer. Each primary has a stream with a group."""

    def __init__(self, context: Context, shape: Shape, work: str, stack: ExitStack,
                 schema: str) -> None:
        # Downpour's reply does not wait for the backup's disk either.
        super().__init__(context, shape, stack, replica_sync="everysec")
        self.work, self.dialect = work, ("redis", "wait" if self.replicas else "alone")
        self.resp_ports, self.lines = [one.port for one in self.primaries], 1
        for one in self.primaries:
            one.connection.call("XGROUP", "CREATE", STREAM, GROUP, 0, "MKSTREAM")
            if work == "wins":
                script = one.load_script("grab_streamed.lua")
                self.calls = [*template("EVALSHA", script, 3, "rain", "claims", STREAM, None),
                              "", ""]
            elif work == "orders":
                reserve, pay = (("EVALSHA", one.load_script(name), 3, "sale", "holds", STREAM)
                                for name in ("reserve.lua", "pay.lua"))
                self.calls = (template(*reserve, None, 1, "tap")
                              + template(*pay, None, None, PRICE_FEN))
            else:
                first, last = (("EVALSHA", one.load_script(name), 2, "holds", STREAM)
                               for name in ("cart_reserve.lua", "cart_pay.lua"))
                self.calls = template(*first, None, "tap", CART) + template(*last, None, None)
            for sku in SKUS[work]:
                one.connection.call("HSET", sku, "available", UNITS, "sold", 0,
                                    "price", PRICE_FEN, "limit", 1, "hold", HOLD_S)
        self.meter = Meter(self.servers)
        if work == "carts":
            store, port, self.sql = empty_store(context, shape, stack)
            self.databases = [store]
            self.sql(f"USE edge; {schema}")
            for one in self.primaries:
                self.servers.append(stack.enter_context(
                    consumer(context, "cart", port, [one.port])))
            self.meter = Meter(self.servers, self.databases, self.sql)

    def supply(self, places: list[int]) -> None:
        """Draws the packets of the next round."""
        for place, one in enumerate(self.primaries if self.work == "wins" else []):
            one.fill("rain", places.count(place), numbered=True)
        self.wait_for_replicas()

    def finish(self) -> None:
        """Waits for the rows of carts. For other work the peer writes none."""
        if self.databases:
            ends = sorted(one.connection.call("XREVRANGE", STREAM, "+", "-", "COUNT", 1)[0][0]
                          for one in self.primaries)
            self.servers[-1].wait_until(lambda: ends == sorted(
                "-".join(row.split()[1:]) for row in self.sql("SELECT * FROM edge.cursors")
                .splitlines()), timeout=60, pause=0.1)

    def check(self, users: int) -> None:
        total = ("HLEN", "claims") if self.work == "wins" else ("HGET", "sale", "sold")
        for copies in [self.primaries] + [self.replicas] * bool(self.replicas):
            count = sum(int(one.connection.call(*total)) for one in copies)
            entries = sum(int(one.connection.call("XLEN", STREAM)) for one in copies)
            require(f"Redis' {total[-1]}", count, users)
            require("entries of the streams", entries, users * len(EVENTS[self.work]))
        for one in self.primaries:
            require("pending entries", one.connection.call("XPENDING", STREAM, GROUP)[0], 0)
        for table, rows in CART_ROWS.items() if self.databases else []:
            source = table + " WHERE state = 'paid'" * (table == "orders")
            require(f"rows of {table}", int(self.sql(f"SELECT count(*) FROM edge.{source}")),
                    users * rows * len(SKUS[self.work]))


class Side:
    """One side's servers with their callers and consumers."""

    def __init__(self, context: Context, fleet: Nodes | Streams, stack: ExitStack) -> None:
        self.fleet, self.users = fleet, 0
        self.samples: list[Sample] = []
        self.plan = stack.enter_context(context.directory()) / "plan"
        self.generator = stack.enter_context(generator(
            context, "consumed", *fleet.dialect, self.plan, CONNECTIONS, fleet.lines, *fleet.calls,
            *fleet.resp_ports))

    def round(self, count: int, rate: int = 0) -> Sample:
        """Serves new users, in a closed loop or so many a second, until their events are done."""
        numbers = range(self.users + 1, self.users + count + 1)
        places = self.fleet.places([number * SPREAD % 2**32 for number in numbers])
        self.users += count
        self.fleet.supply(places)
        # ext4 writes a truncated file out at once, which would delay the servers' syncs.
        self.plan.unlink(missing_ok=True)
        self.plan.write_bytes(b"%d\n" % rate + bytes(places))
        self.fleet.meter.start()
        sample = self.generator.round(count)
        self.fleet.finish()
        costs = self.fleet.meter.per_call(count)
        return sample | costs | {"rate": min(sample["rate"], 1e6 / costs["total_us"])}

    def figures(self) -> Sample:
        self.fleet.check(self.users)
        totals = [sample["total_us"] for sample in self.samples]
        return {name: statistics.median(sample[name] for sample in self.samples)
                for name in self.samples[0]} | {"min_us": min(totals), "max_us": max(totals)}


def warm_up(sides: list[Side], seconds: float) -> int:
    """Runs growing rounds, and returns the users that the slowest side serves in that time."""
    count = 4 * CONNECTIONS
    while True:
        rate = min(side.round(count)["rate"] for side in sides)
        # A short round is mostly the wait for its last events.
        if count / rate >= seconds / 3:
            return max(4 * CONNECTIONS, int(rate * seconds))
        count = int(rate * seconds / 2)


def measure(context: Context, options: argparse.Namespace, work: str,
            nodes: int) -> dict[str, Sample]:
    """The figures of each side. They start on fresh servers, and take turns."""
    with ExitStack() as stack:
        sides, shape = {}, Shape(OURS, nodes, options.shards)
        binaries = {OURS: context.binary} | {
            BASELINE + str(place + 1) * (place > 0): binary
            for place, binary in enumerate(options.baseline)}
        for name, binary in binaries.items():
            cluster = Nodes(replace(context, binary=binary), shape, work, stack)
            sides[name] = Side(context, cluster, stack)
        if not options.no_peer:
            schema = cluster.schema(*CART_ROWS) if work == "carts" else ""
            sides[PEER] = Side(context, Streams(context, shape, work, stack, schema), stack)
        count = warm_up(list(sides.values()), options.seconds)
        for side in sides.values():
            side.fleet.meter.times_s.clear()
        for _ in range(options.rounds):
            full = [side.round(count) for side in sides.values()]
            rate = options.rate or max(1, int(min(sample["rate"] for sample in full) / 2))
            users = max(1, int(rate * options.seconds / 2)) if options.rate else count // 4
            for side, sample in zip(sides.values(), full):
                paced = side.round(users, rate)
                # A profile is of the rounds at full load.
                side.fleet.meter.times_s.pop()
                side.samples.append(sample | {
                    "paced_rate": rate, "p50_ms": paced["p50_ms"], "p99_ms": paced["p99_ms"]})
        for name, side in sides.items() if options.pids else []:
            print(f"{side.fleet.meter.for_profiler()} of {name}")
        return {name: side.figures() for name, side in sides.items()}


def show(title: str, sides: dict[str, Sample]) -> None:
    for name, figures in sides.items():
        ratio = sides[OURS]["total_us"] / figures["total_us"]
        print(f"{title:10}{name:9}{cells(figures, COLUMNS)}   "
              f"{figures['min_us']:.1f} to {figures['max_us']:.1f} µs"
              + ("" if name == OURS else f"; Downpour takes {ratio:.2f}x"))


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/consumed", description=__doc__)
    parser.add_argument("--only", nargs="+", choices=list(EVENTS), default=list(EVENTS))
    parser.add_argument("--nodes", nargs="+", type=int, choices=(1, 3), default=[1, 3])
    parser.add_argument("--rounds", type=int, default=3, metavar="N", help="(default 3)")
    parser.add_argument("--seconds", type=float, default=5, metavar="S",
                        help="about how long the slower side takes at full load (default 5)")
    parser.add_argument("--shards", type=int, choices=(64, 256, 1024), default=64,
                        help="(default 64, as a node has)")
    parser.add_argument("--rate", type=int, default=0, metavar="N",
                        help="users a second in the paced round (default half of the lowest rate)")
    parser.add_argument("--baseline", nargs="+", action="extend", type=os.path.abspath, default=[],
                        metavar="BINARY", help="other executables to compare with")
    parser.add_argument("--no-peer", action="store_true", help="leave out Redis")
    parser.add_argument("--pids", action="store_true",
                        help="for `perf report`: print the servers' pids and the rounds' times")
    parser.add_argument("--json", type=Path, metavar="FILE", help="also write the figures")
    parser.add_argument("--scratch", type=os.path.abspath, default="/var/tmp", metavar="DIRECTORY",
                        help="where the servers' data goes; choose a real disk (default /var/tmp)")
    options = parser.parse_args()
    if not 1 <= options.rounds <= 10 or not 0.1 <= options.seconds <= 30:
        parser.error("--rounds must be from 1 to 10, and --seconds from 0.1 to 30")
    if not 0 <= options.rate <= 100_000:
        parser.error("--rate must be from 0 to 100000")
    for binary in options.baseline:
        if not program(binary):
            parser.error(f"--baseline: {binary} is not an executable")
    for directory in (options.scratch, *([options.json.parent] if options.json else [])):
        if not os.path.isdir(directory):
            parser.error(f"{directory} is not a directory")
    return options


def main() -> None:
    options, binary, cores = parse(), find_binary(ROOT), sorted(os.sched_getaffinity(0))
    if binary is None:
        sys.exit("consumed: DOWNPOUR_BINARY does not name an executable")
    if len(cores) < 2:
        sys.exit("consumed: the servers and the load need a core each")
    for name in ["mariadbd", *([] if options.no_peer else ["redis-server"])]:
        if not program(name):
            sys.exit(f"consumed: {name} is missing; run ./topology/install-packages bench")
    for name in [name for name in os.environ if name.startswith("DOWNPOUR_")]:
        del os.environ[name]
    os.sched_setaffinity(0, {cores[1]})
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    print(f"{'':19}{heading(COLUMNS)}")
    rows, failures = {}, []
    with tempfile.TemporaryDirectory(prefix="consumed-", dir=options.scratch) as scratch:
        context = Context(binary, Path(scratch), cores[0], cores[1], quick=False)
        for work in dict.fromkeys(options.only):
            for nodes in dict.fromkeys(options.nodes):
                title = f"{work} {nodes}"
                try:
                    rows[title] = measure(context, options, work, nodes)
                    show(title, rows[title])
                except (BenchError, OSError) as problem:
                    failures.append(title)
                    print(f"{title} FAILED: {problem}", file=sys.stderr)
    if options.json:
        options.json.write_text(json.dumps(rows, indent=2) + "\n")
    if failures:
        sys.exit(f"consumed: failed: {'; '.join(failures)}")


if __name__ == "__main__":
    main()
