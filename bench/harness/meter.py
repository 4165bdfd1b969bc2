"""What one call costs: the servers' CPU, and the counts that explain it.

    entries      Journal entries, on both copies.
    syncs        Group commits of the journals.
    bus writes   System calls that write to another node, from the preloaded counter.c.
    forwards     Requests that went to another node.
    allocations  Calls of malloc and its relatives. The counter adds a few nanoseconds to each.
    rows         Rows that MariaDB inserted, changed or deleted, also for a peer.

Metrics and statistics are read before and after the time in which CPU counts.
"""

import re
import time
from argparse import Namespace
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field

from .calls import page, wait_for_store
from .counter import Counter
from .downpour import Downpour
from .fleet.cluster import StoredCluster
from .fleet.model import OURS, Shape
from .fleet.rounds import cpu_seconds
from .generators import Sample
from .process import BenchError, Server
from .rows import Context

CPU = {"servers_us": "servers µs", "database_us": "MariaDB µs", "total_us": "total µs"}
COUNTS = {"entries": "entries", "syncs": "syncs", "bus_writes": "bus writes",
          "forwards": "forwards", "allocations": "allocations", "rows": "rows"}
METRICS = {"entries": r"journal_entries_total\S*", "syncs": r"journal_syncs_total\S*",
           "forwards": r'bus_requests_total\{direction="sent"\}'}
ROWS = "SELECT coalesce(sum(rows_changed), 0) FROM information_schema.table_statistics"
# A node reports an entry as lag only once it is 200 ms old.
LAG_SECONDS = 0.2
# Credits are gathered for 250 ms, and their acknowledgements may be logged a second later.
CREDIT_SECONDS = 1.25


@dataclass
class Meter:
    """Measures a side from `start` to `per_call`. Counts that the side lacks are left out."""

    servers: Sequence[Server]
    databases: Sequence[Server] = ()
    # Of a MariaDB that has `userstat`.
    sql: Callable[[str], str] | None = None
    nodes: Sequence[Downpour] = ()
    counter: Counter | None = None
    bus_ports: Sequence[int] = ()
    # When each measurement began and ended, on the monotonic clock.
    times_s: list[tuple[float, float]] = field(default_factory=list)

    def _queried(self) -> Sample:
        """These cost the servers CPU and allocations, so they are read outside `_observed`."""
        text = "".join(page(node, "/metrics") for node in self.nodes)
        counts = {name: sum(map(float, re.findall(rf"\ndownpour_{series} (\S+)", text)))
                  for name, series in METRICS.items() if self.nodes}
        return counts | ({"rows": float(self.sql(ROWS))} if self.sql else {})

    def _observed(self) -> Sample:
        servers, databases = (1e6 * cpu_seconds(one) for one in (self.servers, self.databases))
        totals = {"servers_us": servers, "database_us": databases, "total_us": servers + databases}
        if self.counter:
            totals["allocations"] = self.counter.allocations()
            totals["bus_writes"] = self.counter.writes(self.bus_ports)
        return totals

    def start(self) -> None:
        self.before = self._queried() | self._observed()
        self.began_s = time.monotonic()

    def per_call(self, calls: int) -> Sample:
        self.times_s.append((self.began_s, time.monotonic()))
        now = self._observed() | self._queried()
        return {name: (now[name] - self.before[name]) / calls for name in now}

    def per_checked_call(self, calls: int, finish: Callable[[], None],
                         check: Callable[[], None]) -> Sample:
        """Measures on while `check` fails: on a busy machine, credits may come after `finish`."""
        deadline = time.monotonic() + 30
        while True:
            finish()
            costs = self.per_call(calls)
            try:
                check()
                return costs
            except BenchError:
                if time.monotonic() > deadline:
                    raise
            self.times_s.pop()
            time.sleep(0.1)

    def for_profiler(self) -> str:
        """The arguments of `perf report` that select the measurements in `times_s`."""
        pids = ",".join(str(server.pid) for server in self.servers or self.databases)
        times = " ".join(f"{began:.3f},{ended:.3f}" for began, ended in self.times_s)
        return f"--pid {pids} --time '{times}'"


class MeteredCluster(StoredCluster):
    """Nodes of the context's executable, with one loop each and without tokens."""

    def __init__(self, context: Context, nodes: int, shards: int, stack: ExitStack,
                 env: Mapping[str, str] | None = None) -> None:
        counter = Counter(context, stack)
        super().__init__(context, Namespace(no_tokens=True), Shape(OURS, nodes, shards), stack,
                         counter.env | dict(env or {}))
        self.resp_ports = [ports["resp"] for ports in self.ports]
        self.meter = Meter(self.servers, self.databases, self.sql, self.nodes, counter,
                           [ports["bus"] for ports in self.ports])

    def wait_for_rows(self, has_credits: bool = False) -> None:
        """Waits for the work that follows the replies, which is part of their cost."""
        time.sleep(LAG_SECONDS + CREDIT_SECONDS * has_credits)
        for node in self.nodes:
            wait_for_store(node)


def heading(columns: Mapping[str, str]) -> str:
    return "".join(f"{title:>12}" for title in columns.values())


def cells(sample: Sample, columns: Mapping[str, str]) -> str:
    def cell(name: str) -> str:
        if name not in sample:
            return "-"
        is_small = name in COUNTS and sample[name] < 100
        return f"{sample[name]:,.{0 if 'rate' in name else 2 if is_small else 1}f}"
    return "".join(f"{cell(name):>12}" for name in columns)
