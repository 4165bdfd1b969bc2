"""The table's lines, and the ratios between its rows.

    burst     µs a grab on all nodes, until the last reply.
    CPU µs    The same, plus the nodes' work above idle until MariaDB has every row. Later work,
              such as a checkpoint, counts only if it falls in a round.
    MariaDB   The database's µs a grab above idle. `total` is its sum with `CPU µs`.
    idle      An idle node's ms of CPU a second.
    no idle   `CPU µs` without that work. It may be too low, since a busy node wakes less often.
    steady    An estimate: `no idle`, scaled to the core's best speed in the run; see speed.py.
    fwd %     Of 100 grabs, those sent to another node.
    node      The grants of the busiest node, against an even share.
"""

from collections.abc import Iterator
from dataclasses import replace

from ..generators import Sample
from .model import BASELINE, OURS, PEER, Load, Rows, Shape

Ratios = Iterator[tuple[str, float]]
# Each figure's heading and decimals.
COLUMNS = {"cpu_us": ("CPU µs", 1), "min_us": ("min", 1), "max_us": ("max", 1),
           "net_us": ("no idle", 1), "steady_us": ("steady", 1),
           "burst_us": ("burst", 1), "database_us": ("MariaDB", 1),
           "total_us": ("total", 1), "idle_ms": ("idle", 1),
           "rate": ("grabs/s", 0), "p99_ms": ("p99 ms", 0),
           "forwarded_percent": ("fwd %", 0), "busiest_node": ("node", 2)}
HEADING = f"{'NODESxLOOPS/SHARDS':36}" + "".join(f"{name:>8}" for name, _ in COLUMNS.values())


def line(name: str, figures: Sample) -> str:
    return f"{name:36}" + "".join(f"{figures[key]:8.{decimals}f}" if key in figures else f"{'-':>8}"
                                  for key, (_, decimals) in COLUMNS.items())


def ratio(rows: Rows, one: tuple[Shape, Load], other: tuple[Shape, Load],
          figure: str = "cpu_us") -> Ratios:
    """Yields nothing if the other row was not measured."""
    if other in rows:
        yield (f"{COLUMNS[figure][0]}: {one[0]} {one[1]}, against {other[0]} {other[1]}",
               rows[one][figure] / rows[other][figure])


def _ours(rows: Rows) -> list[tuple[Shape, Load]]:
    return [(shape, load) for shape, load in rows if shape.side == OURS]


def against_peer(rows: Rows) -> Ratios:
    for shape, load in _ours(rows):
        for route in dict.fromkeys(("any", load.route)):
            peer = replace(shape, side=PEER), replace(load, route=route)
            yield from ratio(rows, (shape, load), peer)


def against_baseline(rows: Rows) -> Ratios:
    for shape, load in _ours(rows):
        yield from ratio(rows, (shape, load), (replace(shape, side=BASELINE), load))


def growth(rows: Rows) -> Ratios:
    for shape, load in _ours(rows):
        if shape.nodes > 3 and load.route == "routed":
            yield from ratio(rows, (shape, load), (replace(shape, nodes=3), load), "net_us")


def shares(rows: Rows) -> Ratios:
    """For each cluster, the most uneven of its rains."""
    for shape in dict.fromkeys(shape for shape, _ in _ours(rows) if shape.nodes > 1):
        yield (f"the busiest node of {shape}, against an even share",
               max(row["busiest_node"] for (one, _), row in rows.items() if one == shape))
