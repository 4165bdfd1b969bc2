"""The bytes that each kind of operation adds to a SQLite store: at first, and for good.

The first figure is taken with default settings. For the second, the node restarts with one second
for every period that ends by default. What is kept for good by default stays.
"""

import sqlite3
import time
from argparse import Namespace
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from ..calls import wait_for_store
from ..downpour import Downpour
from ..process import BenchError
from ..rows import Context
from .traffic import OPTIONS, Traffic

Work = Callable[[Traffic, int], None]
# Orders and grabs come in pools of this size, whose own rows then hardly count.
POOL_SIZE = 1000
# Each with the share of --count that is sent.
KINDS: dict[str, tuple[Work, float]] = {
    "gift": (Traffic.gifts, 1),
    "chat": (Traffic.chat, 1),
    "order": (lambda load, count: load.sales(count // POOL_SIZE, POOL_SIZE), 1),
    "grab": (lambda load, count: load.rains(count // POOL_SIZE, POOL_SIZE), 1),
    "transfer": (Traffic.transfers, 1),
    "rain": (lambda load, count: load.rains(count, 0), 0.1),
    "sale": (lambda load, count: load.sales(count, 0), 0.1),
}
ENDING = ("--message-retention", "--wallet-retention", "--archive-after", "--archive-orders-after",
          "--checkpoint-interval")
# They hold the shards' present state, which does not grow with history.
STATE_TABLES = ("checkpoints", "checkpoint_pieces")


def tables(store: Path) -> Counter[str]:
    """The bytes of each table's pages, with its indexes. Free pages are left out."""
    with closing(sqlite3.connect(f"file:{store}?mode=ro", uri=True, timeout=60)) as database:
        return Counter(dict(database.execute(
            "SELECT tbl_name, sum(pgsize) FROM dbstat('main', 1) JOIN sqlite_master USING (name) "
            "GROUP BY 1").fetchall()))


def settled(node: Downpour, store: Path, quiet_seconds: float) -> Counter[str]:
    """The tables' sizes, once they have stopped changing."""
    last, since, deadline = Counter[str](), time.monotonic(), time.monotonic() + 600
    while time.monotonic() < deadline:
        wait_for_store(node)
        now = tables(store)
        for name in STATE_TABLES:
            del now[name]
        if now != last:
            last, since = now, time.monotonic()
        elif time.monotonic() - since >= quiet_seconds:
            return now
        time.sleep(0.5)
    raise BenchError("the store did not settle within 10 minutes")


def run(context: Context, work: Work, count: int, ending: list[str]) -> list[Counter[str]]:
    cores = f"{context.server_core},{context.client_core}"
    with context.directory() as directory:
        store = directory / "data/store.sqlite"
        with Downpour(context.binary, cores, directory, "journal", OPTIONS) as node:
            work(Traffic(node), count)
            first = settled(node, store, 2)
            node.stop(hard=False)
        with Downpour(context.binary, cores, directory, "journal", ending) as node:
            return [first, settled(node, store, 12)]


def measure(context: Context, options: Namespace) -> None:
    ending = [f"{name}=1s" for name in ENDING]
    empty = run(context, Traffic.gifts, 0, ending)
    print("| operation | bytes at first | bytes for good | of those, in |\n|---|---|---|---|")
    for kind in options.only or KINDS:
        work, share = KINDS[kind]
        count = round(options.count * share)
        first, kept = (one - base for one, base in zip(run(context, work, count, ending), empty))
        parts = ", ".join(f"`{name}` {size / count:.0f}"
                          for name, size in kept.most_common() if size >= count)
        print(f"| {kind} | {first.total() / count:.0f} | {kept.total() / count:.0f} | {parts} |",
              flush=True)
