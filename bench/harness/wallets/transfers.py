"""The part `transfers`: durable transfers between random wallets, against Redis and MariaDB."""

import functools
import statistics
from argparse import Namespace
from collections.abc import Callable
from contextlib import AbstractContextManager

from ..rows import Context
from . import servers
from .load import FUNDS_FEN, Target, load, numbers, require_credited

SERVERS: dict[str, tuple[str, Callable[[Context, Namespace], AbstractContextManager[Target]]]] = {
    "downpour": ("Downpour, no store", functools.partial(servers.downpour, has_store=False)),
    "store": ("Downpour, SQLite store", functools.partial(servers.downpour, has_store=True)),
    "redis": ("Redis, appendfsync always", servers.redis),
    "mariadb": ("MariaDB, stored procedure", servers.mariadb),
}


def sample(context: Context, options: Namespace, target: Target) -> tuple[float, ...]:
    """Transfers a second, the server's µs for each, the p99 of a batch, the generator's load."""
    with load(context, options, target, "random", options.wallets) as running:
        running.run_for(options.seconds / 5)
        if len(options.server) == 1:
            print(f"measuring process {target.server.pid}", flush=True)
        before = target.server.cpu_seconds()
        done = running.run_for(options.seconds)
        cpu = target.server.cpu_seconds() - before
    require_credited(target, done, lambda _: FUNDS_FEN)
    target.require_total(numbers(options.wallets), options.wallets * FUNDS_FEN)
    return (done.transfers / done.seconds, cpu / done.transfers * 1e6, done.p99_ms,
            done.generator_load)


def measure(context: Context, options: Namespace) -> None:
    samples: dict[str, list[tuple[float, ...]]] = {key: [] for key in options.server}
    for _ in range(options.runs):
        for key, runs in samples.items():
            with SERVERS[key][1](context, options) as target:
                runs.append(sample(context, options, target))
    medians = {key: [statistics.median(one) for one in zip(*runs)] for key, runs in samples.items()}
    peers = [key for key in ("redis", "mariadb") if key in medians]
    print(f"transfers: {options.wallets:,} wallets, {options.connections} connections, pipeline "
          f"{options.pipeline} (MariaDB: {options.sql_connections} and 1), "
          f"median of {options.runs} runs of {options.seconds} s")
    print(f"{'':26} {'transfers/s':>11}", *(f"{'÷ ' + peer:>9}" for peer in peers),
          f"{'server µs':>10} {'p99 ms':>8} {'generator':>10}")
    for key, (rate, cpu, p99, busy) in medians.items():
        print(f"{SERVERS[key][0]:26} {rate:11,.0f}",
              *(f"{rate / medians[peer][0]:9.2f}" for peer in peers),
              f"{cpu:10.2f} {p99:8.1f} {busy:10.0%}"
              + ("  the generator may be the limit" if busy > 0.9 else ""))
