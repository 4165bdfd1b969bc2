"""Runs `simulate capacity` on the shows and clusters that were measured, and fits its costs."""

import json
import math
import statistics
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ..process import BenchError
from ..show.site import SHARDS
from . import floods, probes
from .runs import Run

Results = dict[str, dict[str, Any]]
# No flood gives these costs. Each is chosen so that one figure of one probe is predicted exactly.
# Only a calm loop pays `cold`, and `batch` matters only to a calm store.
STEPS = [("link", "hops", "loops_s"), ("subscribe", "join", "loops_s"), ("tap", "taps", "loops_s"),
         ("gift.record", "gifts", "loops_s"), ("sync", "gifts", "threads_s"),
         ("batch", "calm", "threads_s"), ("cold", "calm", "loops_s")]
# The costs depend on each other, so the steps are repeated.
PASSES = 4
NUDGE_NS = 20_000


@dataclass(frozen=True)
class Figures:
    loops_s: float
    busiest_s: float
    threads_s: float
    memory_bytes: float
    sent_bytes: float
    journal_bytes: float

    @staticmethod
    def of(run: Run) -> "Figures":
        loops_s = sum(run.loops_s)
        return Figures(loops_s, max(run.loops_s), run.all_s - loops_s, run.memory_bytes,
                       run.sent_bytes, run.journal_bytes)

    @property
    def all_s(self) -> float:
        return self.loops_s + self.threads_s


def shape(size: str) -> tuple[int, int, int]:
    nodes, loops, viewers = map(int, size.split("x"))
    return nodes, loops, viewers


class Model:
    def __init__(self, binary: str, calibration: dict[str, Any], results: Results,
                 scratch: Path) -> None:
        self.binary, self.calibration, self.results = binary, calibration, results
        self.scratch = scratch
        self.floods = {name: floods.Flood(**one) for name, one in results["floods"]["cpu"].items()}
        # The costs are those at the machine's mean speed during the floods.
        self.slowness = statistics.mean(flood.slowness for flood in self.floods.values())

    def predict(self, show: str, nodes: int, loops: int = 1, **keys: object) -> Figures:
        topology = {
            "version": 1, "cluster": "bench", "shards": SHARDS, "replicas": 2, "cores": loops,
            "loop-ports": 7610, "regions": [{"name": "here", "nodes": [
                {"name": f"n{node + 1}", "zone": f"z{node % 3}", "host": f"127.0.0.{node + 1}"}
                for node in range(nodes)]}]}
        scenario = {
            "kind": "capacity", "name": "bench", "topology": "topology", "show": "show", "cpus": 1,
            "calibration": "calibration", "store": {"cpu": "300ns"},
            "links": {"client": "50us", "node": "50us"}, **keys}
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
        report = json.loads(done.stdout)
        cpu, machines = report["replications"][0]["cpu"], report["machines"]
        return Figures(
            cpu["loopsSeconds"], cpu["busiestLoopSeconds"], cpu["storeSeconds"],
            max(node["memoryBytes"] for node in machines["nodes"]), machines["messageBytes"],
            sum(node["diskBytes"] for node in machines["nodes"]))

    def _error(self, name: str, figure: str) -> float:
        """By how much the model overrates a probe, or the calm shows on average."""
        if name == "calm":
            return statistics.mean(
                float(getattr(self.predict(probes.example(shape(size)[2]), *shape(size)[:2]),
                              figure)
                      / getattr(Figures.of(Run(**run)), figure)) - 1
                for size, run in self.results["shows"].items())
        probe = self.results["probes"][name]
        run = Run(**probe["run"])
        keys = {"entrance": {"via": "websocket", "routed": int(name != "hops")},
                "room-viewer-bytes": floods.VIEWER_BYTES}
        predicted = getattr(self.predict(probe["show"], run.nodes, 1, **keys), figure)
        if name != "join":
            lead = self.predict(json.dumps(probes.LEAD), run.nodes, 1, **keys)
            predicted -= getattr(lead, figure)
        return float(predicted - getattr(Figures.of(run), figure) * self.slowness / run.slowness)

    def fit(self) -> None:
        """Sets the calibration's `showNs` and `bytes`."""
        node = self.calibration["node"]
        node["bytes"] = self.results["floods"]["bytes"] | self.results["memory"]
        costs = node["showNs"] = {"sleep": 0} | {key: 0 for key, _, _ in STEPS} | {
            key: _rounded(ns)
            for key, ns in floods.costs_ns(self.floods, node, self.slowness).items()}
        slopes: dict[str, float] = {}
        for key, name, figure in PASSES * STEPS:
            start, error = costs[key], self._error(name, figure)
            if key not in slopes:
                # A cost that is paid rarely needs a larger step to show.
                costs[key] += NUDGE_NS * (10 if key in ("subscribe", "batch", "cold") else 1)
                slopes[key] = (self._error(name, figure) - error) / (costs[key] - start)
            # A model that has saturated its core does not get dearer.
            costs[key] = _rounded(start - error / slopes[key]) if slopes[key] > 0 else start
        self._fit_record()
        self._fit_memory()

    def _fit_record(self) -> None:
        """What the probe `taps` logs beyond its grants and wins is records between shards."""
        sizes, probe = self.calibration["node"]["bytes"], self.results["probes"]["taps"]
        logged = []
        for size in (0, 1):
            sizes["journal/record"] = size
            logged.append(self.predict(probe["show"], floods.NODES).journal_bytes)
        sizes["journal/record"] = _rounded(
            (probe["run"]["journal_bytes"] - logged[0]) / (logged[1] - logged[0]))

    def _fit_memory(self) -> None:
        sizes = self.calibration["node"]["bytes"]
        size, run = min(self.results["shows"].items(), key=lambda one: shape(one[0]))
        sizes["memory/node"] = 0
        rest = self.predict(probes.example(shape(size)[2]), *shape(size)[:2]).memory_bytes
        sizes["memory/node"] = _rounded(run["memory_bytes"] - rest)


def _rounded(value: float) -> int:
    """To three digits. Noise can make a small cost negative, which counts as 0."""
    return int(round(value, 2 - int(math.log10(value)))) if value >= 1 else 0
