"""Plays shows on real clusters, and keeps what they cost."""

import json
import time
from dataclasses import dataclass

from ..fleet.rounds import Clocks
from ..fleet.speed import speedometer
from ..show.site import Site
from ..show.whole import example
from .probes import LEAD_S, Probe


@dataclass(frozen=True)
class Run:
    """A show's CPU times in seconds, less what the idle cluster takes in the same time."""

    nodes: int
    loops_s: list[float]
    # Of the nodes' processes, with the threads of journals and stores.
    all_s: float
    # See `Speedometer.slowness`.
    slowness: float
    requests: dict[str, int]


class Stage:
    """A cluster whose idle work is known."""

    def __init__(self, site: Site) -> None:
        self.site, self.speed = site, speedometer(site.context.server_core)
        time.sleep(2)
        before, loops = Clocks.read(site), site.loop_seconds()
        time.sleep(4)
        self.idle = Clocks.read(site) - before
        self.idle_shares = [(after - earlier) / self.idle.wall_s
                            for after, earlier in zip(site.loop_seconds(), loops)]

    def probe(self, probe: Probe) -> Run:
        return self._play(json.dumps(probe.show()), [] if probe.is_join else [LEAD_S],
                          probe.is_routed)

    def example(self, viewers: int) -> Run:
        return self._play(example(viewers), [], True)

    def _play(self, show: str, marks_s: list[float], is_routed: bool) -> Run:
        played = self.site.play(show, marks_s, is_routed)
        played.require_correct()
        start, end = played.clocks[-2:]
        used = (end - start).without(self.idle)
        return Run(
            self.site.shape.nodes,
            [round(cpu_s - share * used.wall_s, 4)
             for cpu_s, share in zip(played.loops_s, self.idle_shares)],
            round(used.servers_s, 4), round(self.speed.slowness(start.wall_s, end.wall_s)),
            {name: played.count(name) for name in played.report["requests"]})
