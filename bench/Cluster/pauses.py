#!/usr/bin/env python3
"""How long nobody can be given a packet when a node dies, and when shards are moved on purpose.

Three nodes, two copies of each shard; rains of one slice each, all asked through a node that stays. A
pause is the time between two grants of one rain: of rains that had a copy on a node when it was killed
(kill -9), and of all rains while a node is drained and filled again by `downpour topology apply`. Users
come every 2 ms a rain: that much is not a pause. One line of JSON at the end.
`--claims` says how many users each rain has seen before: more to copy.
`--orders` adds `--sales` flash sales of one slice with so many open orders each. Their users reserve and
pay, and their pauses count as those of the rains.

`move_..._ms` is without the time in which the machine itself stood still (`harness/stalls.py`);
`move_raw_p99_ms` is with it.

    bench/Cluster/pauses.py [--rounds 20] [--moves 5] [--rains 12] [--claims 0] [--orders 0] [--sales 4]
"""

import argparse
import asyncio
import gc
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "Tests/IntegrationTests"), str(ROOT / "bench")]
os.environ.setdefault("DOWNPOUR_BINARY", str(ROOT / ".build-production/release/downpour"))

from cluster import Cluster  # noqa: E402
from harness import stalls  # noqa: E402
from node import Node, downpour  # noqa: E402
from resp import encode  # noqa: E402
from servers import wait_for_lag  # noqa: E402

EVERY = 0.002
USUAL_NS = 4_000_000


class Users:
    """New users of one rain, one after the other, each until it has its packet."""

    def __init__(self, port, pool, number):
        self.port, self.pool, self.user = port, pool, number << 32
        self.last = time.monotonic_ns()
        # (start, end) of all that were longer than usual.
        self.pauses = [(0, 0)]

    @property
    def longest(self):
        """Seconds."""
        return max(end - start for start, end in self.pauses) / 1e9

    async def run(self):
        link = await asyncio.open_connection("127.0.0.1", self.port)
        while True:
            self.user += 1
            await self.visit(link)

    async def visit(self, link):
        await self.write(link, b"granted", "RAIN.GRAB", self.pool, str(self.user))

    async def write(self, link, outcome, *command):
        """Asks until it is done; the words of the answer."""
        reader, writer = link
        while True:
            writer.write(encode(*command))
            words = await self.answer(reader)
            now = time.monotonic_ns()
            if words[0] in (outcome, b"repeat"):
                break
            assert words[0].startswith((b"-TRYAGAIN", b"-UNKNOWN")), words
            await asyncio.sleep(EVERY)
        if now - self.last > USUAL_NS:
            self.pauses.append((self.last, now))
        self.last = now
        await asyncio.sleep(EVERY)
        return words

    @staticmethod
    async def answer(reader):
        """The words of an answer, or its error."""
        head = (await reader.readline()).rstrip()
        if not head.startswith(b"*"):
            return [head]
        words = []
        for _ in range(int(head[1:])):
            line = (await reader.readline()).rstrip()
            if line.startswith(b"$"):
                line = (await reader.readexactly(int(line[1:]) + 2))[:-2]
            words.append(line.lstrip(b"+:"))
        return words


class Buyers(Users):
    """New users of one flash sale, each until its order is paid."""

    async def visit(self, link):
        _, order, _ = await self.write(
            link, b"reserved", "STOCK.RESERVE", self.pool, str(self.user), "1", "q")
        await self.write(link, b"paid", "ORDER.PAY", order.decode(), f"payment-{self.user}")


def percentile(values, part):
    values = sorted(values)
    return values[min(len(values) - 1, int(part * len(values)))]


def open_pools(cluster, options):
    """Makes and fills the pools; their users."""
    port = cluster.ports["n1"]["resp"]
    connection = cluster.nodes["n1"].resp()
    rains = [f"r{number}" for number in range(options.rains)]
    sales = [f"s{number}" for number in range(options.sales if options.orders else 0)]
    for rain in rains:
        connection.call(f"RAIN.CREATE {rain} AMOUNT 1000000000 COUNT 10000000 SLICES 1 "
                        "DURABILITY replicated")
        if options.claims:
            subprocess.run(
                ["redis-benchmark", "-p", str(port), "-n", str(options.claims), "-P", "32", "-r",
                 str(2**31 - 1), "-q", "RAIN.GRAB", rain, "__rand_int__"],
                check=True, capture_output=True)
    for sale in sales:
        connection.call(f"STOCK.CREATE {sale} UNITS 10000000 SLICES 1 DURABILITY replicated")
        subprocess.run(
            ["redis-cli", "-p", str(port), "--pipe"], check=True, capture_output=True, text=True,
            input="".join(f"STOCK.RESERVE {sale} {user} 1 q\r\n" for user in range(options.orders)))
        assert connection.mapping("STOCK.INFO", sale)["pending"] == options.orders
    # No copy counts before the store has what is in it.
    wait_for_lag(cluster.nodes.values(), 600)
    return ([Users(port, rain, number) for number, rain in enumerate(rains, 1)]
            + [Buyers(port, sale, number) for number, sale in enumerate(sales, 1)])


async def measure(cluster, options):
    crowd = open_pools(cluster, options)
    tasks = [asyncio.create_task(one.run()) for one in crowd]

    async def blocking(body, *arguments):
        """In a thread: users go on coming."""
        await asyncio.get_running_loop().run_in_executor(None, body, *arguments)
        for task in tasks:
            if task.done():
                task.result()

    def begin():
        for one in crowd:
            one.pauses = [(0, 0)]

    # A collection would be a pause of all users.
    gc.disable()
    killed, moved = [], []
    draw = random.Random(7)
    for _ in range(options.rounds):
        await blocking(cluster.wait_settled)
        await asyncio.sleep(0.3 + draw.random())
        begin()
        node = cluster.nodes[draw.choice(["n2", "n3"])]
        node.kill()
        await asyncio.sleep(4)
        # The others do not stand still for longer than a scheduler's whim.
        killed += [one.longest for one in crowd if one.longest > 0.2]
        await blocking(node.start)
        await blocking(cluster.wait_linked)
    print(json.dumps({"killed": [round(one, 3) for one in sorted(killed)]}), flush=True)

    def apply(file):
        result = downpour("topology", "apply", file, "--admin",
                          f"http://127.0.0.1:{cluster.ports['n1']['admin']}")
        assert result.returncode == 0, result.stderr
    without = cluster.directory / "without.yaml"
    without.write_text(cluster.file.read_text().replace("{name: n3, ", "{name: n3, weight: 0, "))
    await blocking(cluster.wait_settled)
    machine = stalls.Watch()
    begin()
    # Until its processes have started.
    await asyncio.sleep(0.5)
    for move in range(1, options.moves + 1):
        for file in (without, cluster.file):
            begin()
            await blocking(apply, file)
            moved += [one.pauses for one in crowd]
            print(f"move {move} of {options.moves}, {file.name}: longest pause "
                  f"{max(one.longest for one in crowd) * 1e3:.0f} ms", file=sys.stderr)
    stood = machine.end(aftermath=0)
    raw = [max(end - start for start, end in pauses) / 1e9 for pauses in moved]
    moved = [max(stalls.without(stood, *pause) for pause in pauses) / 1e9 for pauses in moved]
    for task in tasks:
        task.cancel()
    return killed, moved, raw


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--moves", type=int, default=5)
    parser.add_argument("--rains", type=int, default=12)
    parser.add_argument("--claims", type=int, default=0)
    parser.add_argument("--orders", type=int, default=0)
    parser.add_argument("--sales", type=int, default=4)
    options = parser.parse_args()
    base = Path(tempfile.mkdtemp(prefix="dp-pauses-", dir="/var/tmp"))
    nodes = []

    def make(*arguments, name, env):
        nodes.append(Node(base / name, *arguments, env=env))
        return nodes[-1]
    try:
        cluster = Cluster(base, make, replicas=2).start()
        killed, moved, raw = asyncio.run(measure(cluster, options))
    finally:
        for node in nodes:
            node.kill()
        shutil.rmtree(base, ignore_errors=True)
    result = {"kills": options.rounds, "rains_that_paused": len(killed)}
    if killed:
        result |= {"kill_p50_s": round(percentile(killed, 0.5), 3),
                   "kill_p99_s": round(percentile(killed, 0.99), 3)}
    if moved:
        result |= {
            "moves": len(moved), "move_p50_ms": round(percentile(moved, 0.5) * 1e3, 1),
            "move_p99_ms": round(percentile(moved, 0.99) * 1e3, 1),
            "move_raw_p99_ms": round(percentile(raw, 0.99) * 1e3, 1)}
    print(json.dumps(result))


if __name__ == "__main__":
    main()
