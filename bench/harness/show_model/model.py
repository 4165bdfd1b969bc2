"""Runs `simulate capacity` on the shows and clusters that were measured, and fits its costs."""

import json
import statistics
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ..process import BenchError
from ..show.site import SHARDS
from .floods import Flood
from .probes import PROBES
from .runs import Run

# Each cost is chosen so that one figure of one probe is predicted exactly.
STEPS = [
    ("standing", "quiet", "loops_s"), ("sleep", "few pings", "loops_s"),
    ("ping", "many pings", "loops_s"), ("wallet.info", "wallet.info", "loops_s"),
    ("link", "hops", "loops_s"), ("push", "pushes", "loops_s"), ("batch", "pushes", "threads_s"),
    ("subscribe", "join", "loops_s"), ("tap", "taps", "loops_s"), ("sync", "taps", "threads_s"),
    *((f"{name}/home", name, "home_s")
      for name in ("room.messages", "gift.top", "rain.top", "stock.info")),
    *((f"{name}/store", name, "threads_s") for name in ("room.messages", "rain.top")),
    *((name, name, "loops_s") for name in ("room.like", "gift.list", "presence_stats",
                                           "room.messages", "gift.top", "rain.top", "stock.info")),
]
# The costs depend on each other, so the steps are repeated.
PASSES = 5
NUDGE_NS = 20_000


@dataclass(frozen=True)
class CPU:
    loops: int
    loops_s: float
    busiest_s: float
    threads_s: float

    @staticmethod
    def of(run: Run) -> "CPU":
        loops_s = sum(run.loops_s)
        return CPU(len(run.loops_s), loops_s, max(run.loops_s), run.all_s - loops_s)

    @property
    def all_s(self) -> float:
        return self.loops_s + self.threads_s

    @property
    def home_s(self) -> float:
        """What the busiest loop takes beyond the mean of the others."""
        return self.busiest_s - (self.loops_s - self.busiest_s) / (self.loops - 1)


class Model:
    def __init__(self, binary: str, calibration: dict[str, Any], scratch: Path) -> None:
        self.binary, self.calibration, self.scratch = binary, calibration, scratch

    def predict(self, show: str, nodes: int, loops: int = 1, is_routed: bool = True,
                seeds: int = 1) -> CPU:
        """The mean of some seeds, which put the room's home on different loops."""
        topology = {
            "version": 1, "cluster": "bench", "shards": SHARDS, "replicas": 2, "cores": loops,
            "loop-ports": 7610, "regions": [{"name": "here", "nodes": [
                {"name": f"n{node + 1}", "zone": f"z{node % 3}", "host": f"127.0.0.{node + 1}"}
                for node in range(nodes)]}]}
        scenario = {
            "kind": "capacity", "name": "bench", "topology": "topology", "show": "show", "cpus": 1,
            "calibration": "calibration", "replications": seeds, "store": {"cpu": "300ns"},
            "entrance": {"via": "websocket", "routed": int(is_routed)},
            "links": {"client": "50us", "node": "50us"}}
        (self.scratch / "show").write_text(show)
        for name, content in (("topology", topology), ("scenario", scenario),
                              ("calibration", self.calibration)):
            (self.scratch / name).write_text(json.dumps(content))
        done = subprocess.run(
            [self.binary, "simulate", "capacity", self.scratch / "scenario", "--json",
             "--no-range"],
            capture_output=True, text=True, timeout=600, check=False)
        if done.returncode not in (0, 1):
            raise BenchError(f"the simulation failed: {done.stderr.strip()}")
        runs = [run["cpu"] for run in json.loads(done.stdout)["replications"]]
        return CPU(nodes * loops, *(statistics.mean(run[key] for run in runs) for key in (
            "loopsSeconds", "busiestLoopSeconds", "storeSeconds")))

    def predict_probe(self, name: str, nodes: int, figure: str) -> float:
        probe = PROBES[name]
        if probe.is_join:
            return float(getattr(self.predict(json.dumps(probe.show()), nodes), figure))
        # The lead's joins are made free, because their uneven spread would hide the home's work.
        node = self.calibration["node"] | {"joinNs": 0, "connectNs": 0}
        node["showNs"] = node["showNs"] | {"subscribe": 0}
        model = Model(self.binary, self.calibration | {"node": node}, self.scratch)
        whole, lead = (model.predict(json.dumps(show), nodes, is_routed=probe.is_routed)
                       for show in (probe.show(), probe.lead()))
        return float(getattr(whole, figure) - getattr(lead, figure))

    def fit(self, probes: dict[str, Run], floods: dict[str, Flood]) -> None:
        """Sets the calibration's `showNs`. Probes are scaled to the machine's mean speed."""
        costs = self.calibration["node"]["showNs"] = {key: 0 for key, _, _ in STEPS}
        for kind, flood in floods.items():
            costs[kind] = round(1000 * flood.other_loops_us)
            costs[f"{kind}/home"] = round(1000 * flood.home_us)
            costs[f"{kind}/store"] = round(1000 * max(0, flood.threads_us))
        slopes: dict[str, float] = {}
        for key, name, figure in PASSES * STEPS:
            run = probes[name]
            measured = getattr(CPU.of(run), figure) * slowness(probes) / run.slowness
            start, predicted = costs[key], self.predict_probe(name, run.nodes, figure)
            if key not in slopes:
                # A cost that is paid rarely needs a larger step to show.
                costs[key] += NUDGE_NS * (1 if figure == "loops_s" else 50)
                change = self.predict_probe(name, run.nodes, figure) - predicted
                if change <= 0:
                    raise BenchError(f"the cost {key} has no effect on the probe {name}")
                slopes[key] = change / (costs[key] - start)
            costs[key] = max(0, int(round(start + (measured - predicted) / slopes[key], -2)))


def slowness(probes: dict[str, Run]) -> float:
    return statistics.mean(run.slowness for run in probes.values())
