"""The example show, at its size and at three times that."""

import re
import statistics
from pathlib import Path

from ..fleet.rounds import rest
from . import kinds
from .site import Played, Site

EXAMPLE = Path(__file__).resolve().parents[3] / "simulator/scenarios/shows/evening.yaml"


def example(viewers: int) -> str:
    # `--users` would also shrink the rain, until it is too small for a layout.
    return re.sub(r"(?m)^viewers: .*", f"viewers: {viewers}", EXAMPLE.read_text())


def _play(site: Site, viewers: int) -> Played:
    played = site.play(example(viewers))
    report, used = played.report, played.clocks[-1] - played.clocks[0]
    print(f"  {viewers} viewers: {sum(map(played.count, report['requests']))} requests, "
          f"{report['pushes']} pushes, {report['disconnections']} connections lost; "
          f"the servers' core was {(used.servers_s + used.database_s) / used.wall_s:.0%} busy")
    print("  unserved:", played.unserved())
    print(f"  p99 of grabs and reservations {report['latency']['p99Ms']:.0f} ms, "
          f"of the generator's delay {report['generatorLate']['p99Ms']:.0f} ms")
    if hops := report.get("hops"):
        print(f"  {hops['share']:.1%} of {hops['requests']} grabs and reservations hopped")
    return played


def show(site: Site) -> None:
    viewers, idle = site.options.viewers, rest([site], 2)[0]
    played = _play(site, viewers)
    used = (played.clocks[-1] - played.clocks[0]).without(idle)
    print(f"  CPU for each viewer, above idle: nodes {used.servers_s / viewers * 1e6:.0f} µs, "
          f"database {used.database_s / viewers * 1e6:.0f} µs")
    print("  the busiest loop against the mean: "
          f"{max(played.loops_s) / statistics.mean(played.loops_s):.2f}x")
    tables = ", ".join(f"{table} {rows}" for table, rows in played.rows_read.most_common(5))
    print(f"  rows that the database read: {played.rows_read.total()} ({tables})")
    played.require_correct()
    if not site.options.no_kinds:
        kinds.measure(site, played)


def peak(site: Site) -> None:
    planned, earlier = site.primaries(), site.replica_changes()
    played = _play(site, 3 * site.options.viewers)
    changes = {key: node for key, node in site.replica_changes().items() if key not in earlier}
    moved = {shard for (shard, _), node in changes.items() if node != planned[shard]}
    print(f"  shards that failed over: {len(moved)}; changes of replicas: {len(changes)}")
    played.require_correct()
