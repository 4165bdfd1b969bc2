"""The row `list`: CPU of opening, closing and the first page, with few and with many live rooms."""

import random
import re
import statistics
import time
from argparse import Namespace
from collections import Counter

from ..downpour import Downpour
from ..process import BenchError
from ..rooms import cpu_ns
from ..rows import Context
from .nodes import pipeline, require_ok

BATCH = 100
PAGE = 20
FIRST_PAGE = f"ROOM.LIST COUNT {PAGE}"
# A room that has closed may stay in the list for this long.
GONE_SECONDS = 2
ROOM = re.compile(rb"room-(\d+)")


def opens(rooms: list[int]) -> list[str]:
    return [f"ROOM.OPEN room-{room:07} HOST host-{room:07} TITLE tonight" for room in rooms]


class LiveList:
    """A node whose number of live rooms stays between `size` and `size + BATCH`."""

    def __init__(self, node: Downpour, size: int) -> None:
        self.node, self.live, self.closed = node, list(range(size)), list(range(size, size + BATCH))
        self.used_ns: Counter[str] = Counter()
        self.calls: Counter[str] = Counter()
        for start in range(0, size, 1000):
            rooms = self.live[start:start + 1000]
            require_ok(pipeline(node, opens(rooms)), len(rooms))

    def send(self, name: str, commands: list[str]) -> bytes:
        before = cpu_ns(self.node.server)
        replies = pipeline(self.node, commands)
        # Work that follows the last reply belongs to these commands too.
        time.sleep(0.001)
        self.used_ns[name] += cpu_ns(self.node.server) - before
        self.calls[name] += len(commands)
        return replies

    def cycle(self) -> None:
        """Opens a batch of rooms, reads the first page, and closes as many random rooms."""
        require_ok(self.send("ROOM.OPEN", opens(self.closed)), BATCH)
        first = self.send("first page after a change", [FIRST_PAGE])
        if len(set(map(int, ROOM.findall(first))) & set(self.closed)) != PAGE:
            raise BenchError(f"the first page does not hold the newest rooms: {first[:200]!r}")
        if self.send("first page", [FIRST_PAGE] * BATCH) != first * BATCH:
            raise BenchError("the first page changed although no room opened or closed")
        for at, index in enumerate(random.sample(range(len(self.live)), BATCH)):
            self.live[index], self.closed[at] = self.closed[at], self.live[index]
        closes = [f"ROOM.CLOSE room-{room:07}" for room in self.closed]
        require_ok(self.send("ROOM.CLOSE", closes), BATCH)

    def sample(self, calls: int) -> dict[str, float]:
        """Microseconds of CPU for each kind of call."""
        self.used_ns.clear()
        self.calls.clear()
        for _ in range(max(1, calls // BATCH)):
            self.cycle()
        return {name: used / 1000 / self.calls[name] for name, used in self.used_ns.items()}

    def verify(self) -> None:
        listed: list[str] = []
        cursor = "0"
        while len(listed) <= len(self.live):
            cursor, rooms = self.node.connection.call("ROOM.LIST", "CURSOR", cursor, "COUNT", 1000)
            listed += rooms
            if str(cursor) == "0":
                break
        if sorted(listed) != sorted(f"room-{room:07}" for room in self.live):
            raise BenchError(f"the list differs from the live rooms; it has {len(listed)}")


def measure(context: Context, options: Namespace) -> None:
    sizes, env = (max(BATCH, options.rooms // 100), options.rooms), {"DOWNPOUR_STORE_URL": "none"}
    with context.directory() as first, context.directory() as second, \
            Downpour(context.binary, context.server_core, first, env=env) as small, \
            Downpour(context.binary, context.server_core, second, env=env) as large:
        lists = [LiveList(node, size) for node, size in zip((small, large), sizes)]
        for one in lists:
            one.sample(options.calls // 10)
        runs = [[one.sample(options.calls) for one in lists] for _ in range(options.runs)]
        time.sleep(GONE_SECONDS)
        for one in lists:
            one.verify()
    print(f"list: µs CPU a call, median of {options.runs} runs of {options.calls:,} calls")
    print(f"{'live rooms':25} {sizes[0]:9,} {sizes[1]:9,} {'ratio':>6}")
    for name in sorted(runs[0][0]):
        few, many = (statistics.median(run[side][name] for run in runs) for side in (0, 1))
        print(f"{name:25} {few:9.2f} {many:9.2f} {many / few:6.2f}")
