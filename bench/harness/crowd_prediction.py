"""Simulates the runs of bench/crowd, with costs that come only from its part `costs`."""

import json
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from .process import BenchError

Json = dict[str, Any]
# A name, the prediction and the measurement.
Row = tuple[str, float | None, float | None]

# The simulator's names for those of bench/crowd.
TOKENS = {"hs256": "HS256", "es256": "ES256", "rs256": "RS256", "eddsa": "EdDSA"}
CERTIFICATES = {"none": "false", "ecdsa": "ECDSA", "rsa2048": "RSA-2048"}
# The connections with which bench/crowd finds the peak.
WINDOW = 256


def calibrate(base: Json, costs: Json) -> Json:
    """`base`, with the costs that add up to each measured join, grab and rejection.

    Reads, writes, wake-ups, accepting, the store and the machine's stalls stay those of `base`.
    """
    node, figures = dict(base["node"]), costs["figures"]
    grab = {kind: us * 1000 for kind, us in figures["grab_cpu_us"]["plain"].items()}
    join = {kind: us * 1000 for kind, us in figures["join_cpu_us"].items()}
    shed_us = (figures["shed_without_tls"] or {}).get("cpu_us")
    exchange = node["readNs"] + node["writeNs"]

    def ns(value: float) -> int:
        return max(0, round(value))

    node["httpNs"] = ns((shed_us * 1000 if shed_us else grab["hs256"]) - exchange)
    node["tokenNs"] = ns(grab["hs256"] - exchange - node["httpNs"])
    unsigned = exchange + node["httpNs"] + node["tokenNs"]
    signatures = {TOKENS[kind]: ns(grab[kind] - unsigned) for kind in grab if kind != "hs256"}
    signatures["RSA-2048"] = ns(join["rsa2048"] - join["ecdsa"])
    node["signaturesNs"] = node.get("signaturesNs", {}) | signatures
    if encrypted := figures["grab_cpu_us"].get("tls"):
        node["tlsNs"] = ns((encrypted["hs256"] * 1000 - grab["hs256"]) / 2)
    # A calm join is three exchanges, each in a turn of its own: the upgrade, `connect` and
    # `subscribe`. The simulated phone's grab stands in for the last.
    node["joinNs"] = ns(
        join["none"] - node["connectNs"] - 3 * (node["wakeNs"] + exchange) - node["webSocketNs"]
        - node["tokenNs"] - signatures.get(TOKENS[costs["options"]["token"]], 0))
    node["handshakeNs"] = ns(join["ecdsa"] - join["none"] - node["wakeNs"] - 6 * node["tlsNs"])
    return base | {"name": "crowd", "node": node}


class Simulator:
    """Predicts for one node with one event loop, on loopback."""

    def __init__(self, binary: str, calibration: Json, scratch: Path) -> None:
        self.binary, self.scratch = binary, scratch
        (scratch / "crowd.json").write_text(json.dumps(calibration))

    def run(self, options: Json, entrance: str, users: int, seconds: float) -> Json:
        """The replication of a run in which `users` arrive evenly."""
        if options["node_options"] or options.get("reserve"):
            raise BenchError("runs with --node-options or --reserve are not simulated")
        path = self.scratch / "crowd.yaml"
        path.write_text(f"""kind: capacity
name: crowd
nodes: 1
shards: 64
calibration: crowd.json
links: {{client: 50us}}
entrance: {{{entrance}, tokens: {TOKENS[options["token"]]},
  tls: {CERTIFICATES[options["certificate"]]}, retries: centrifugo}}
pools:
  - {{name: rain, kind: rain, users: {users}, packets: {2 * users}, amount: {2 * users}.00 CNY,
     slices: 8, arrivals: {{reaction: 0ms,
       notification: {{uniform: {{from: 0ms, to: {max(1, round(seconds * 1000))}ms}}}}}}}}
""")
        done = subprocess.run([self.binary, "simulate", "capacity", path, "--json"],
                              capture_output=True, text=True, timeout=600, check=False)
        if done.returncode != 0:
            raise BenchError(f"the simulator failed: {done.stderr.strip()}")
        replication: Json = json.loads(done.stdout)["replications"][0]
        return replication

    def join(self, document: Json) -> Iterator[Row]:
        """Only the herd: the calm joins are what `costs` measures."""
        options, herd = document["options"], document["figures"]["herd"]
        counts = self.run(options, "via: websocket, connected: false", herd["phones"],
                          herd["generator"]["all_sent_ms"] / 1000)["admission"]
        name = f"{herd['phones']:,} phones, {options['certificate']}"
        failed = counts["shedDials"] + counts["abandonedDials"]
        p50_ms = herd.get("join_p50_ms")
        yield f"{name}: joined", counts["joins"], herd["joined"]
        yield f"{name}: dials", counts["joins"] + failed, herd["dials"]
        yield f"{name}: median join, s", counts["joinP50Ms"] / 1000, p50_ms and p50_ms / 1000
        yield f"{name}: last join, s", counts["joinMaxMs"] / 1000, herd["all_joined_s"]
        yield f"{name}: CPU, s", counts["cpuSeconds"], herd["server_cpu_s"]

    def overload(self, document: Json) -> Iterator[Row]:
        options, ours = document["options"], document["figures"]["ours"]
        users = options["peak_requests"]
        run = self.run(options, f"via: http, connections: {WINDOW}", users, 0)
        yield f"{options['token']}: peak a second", users / run["seconds"], ours["peak_a_second"]
        for step in ours["steps"]:
            run = self.run(options, "via: http, connections: each, connected: true, attempts: 1",
                           step["arrivals"], options["seconds"])
            name = f"{options['token']}, {step['factor']:g} × peak"
            shed = run["admission"]["shedRequests"]
            yield f"{name}: served", step["arrivals"] - shed, step["served"]
            # The generator drops an arrival if all its connections wait.
            yield f"{name}: turned away", shed, step["failures"]
            yield (f"{name}: slowest reply, ms", run["maxMs"],
                   max(step.get("served_max_ms") or 0, step.get("shed_max_ms") or 0))


def part(document: Json) -> str | None:
    """Which part of bench/crowd wrote this."""
    name: str | None = document.get("options", {}).get("part")
    return name


def line(row: Row) -> str:
    def text(value: float | None) -> str:
        return "-" if value is None else f"{value:,.0f}" if value >= 100 else f"{value:.3g}"

    name, predicted, measured = row
    error = f"{(predicted / measured - 1) * 100:+.0f} %" if predicted and measured else "-"
    return f"| {name} | {text(predicted)} | {text(measured)} | {error} |"


def compare(binary: str, base: Path, files: Sequence[Path], scratch: Path) -> None:
    """Prints predicted beside measured, for each file of `join` and `overload`."""
    try:
        documents = [json.loads(path.read_text()) for path in files]
        costs = [document for document in documents if part(document) == "costs"]
        runs = [document for document in documents if part(document) in ("join", "overload")]
        if len(costs) != 1 or not runs or len(runs) + 1 != len(documents):
            raise BenchError("give one file of `crowd costs`, and files of `join` or `overload`")
        simulator = Simulator(binary, calibrate(json.loads(base.read_text()), costs[0]), scratch)
        print("| figure | predicted | measured | error |\n|---|---|---|---|")
        for document in runs:
            rows = simulator.join if part(document) == "join" else simulator.overload
            for row in rows(document):
                print(line(row), flush=True)
    except (ValueError, KeyError, TypeError, AttributeError) as problem:
        raise BenchError(f"a file is not of the expected kind: {problem!r}") from problem
