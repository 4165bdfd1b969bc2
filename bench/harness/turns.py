"""Lets executables and peers take turns at a job, and prints their figures side by side."""

import statistics
from argparse import Namespace
from collections.abc import Callable, Mapping
from typing import Protocol, TypeVar

from .generators import Sample
from .meter import COUNTS, CPU, Meter, cells, heading

COLUMNS = CPU | COUNTS | {"p50_ms": "p50 ms"}
HEADING = f"{'one call':24}{heading(COLUMNS)}"
# By job, and then by side.
Figures = dict[str, dict[str, Sample]]


class Metered(Protocol):
    @property
    def meter(self) -> Meter: ...


Side = TypeVar("Side", bound=Metered)


def show(title: str, rounds: Mapping[str, list[Sample]]) -> Figures:
    """Prints each side's medians, and the first side's CPU against each other side's."""
    sides = {side: {name: statistics.median(one[name] for one in samples) for name in samples[0]}
             for side, samples in rounds.items()}
    first = next(iter(sides.values()))
    for side, figures in sides.items():
        totals = [sample["total_us"] for sample in rounds[side]]
        ratio = first["total_us"] / figures["total_us"]
        print(f"{title:24}{cells(figures, COLUMNS)}   {side}: {min(totals):.1f} to "
              f"{max(totals):.1f} µs"
              + ("" if figures is first else f"; the first takes {ratio:.2f}x"), flush=True)
    return {title: sides}


def take_turns(title: str, sides: Mapping[str, Side], one_round: Callable[[Side], Sample],
               options: Namespace) -> Figures:
    rounds: dict[str, list[Sample]] = {name: [] for name in sides}
    for side in sides.values():
        side.meter.times_s.clear()
    for _ in range(options.runs):
        for name, side in sides.items():
            rounds[name].append(one_round(side))
    figures = show(title, rounds)
    for name, side in sides.items() if options.pids else []:
        print(f"{side.meter.for_profiler()} of {name}", flush=True)
    return figures
