"""Calibrates the model of a show on busy nodes, and compares it with shows on other clusters."""

import argparse
import json
import os
import re
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import asdict
from functools import partial
from pathlib import Path

from ..database import program
from ..downpour import find_binary
from ..process import BenchError
from ..rows import Context
from ..show.site import Site, machine
from . import floods, memory, probes
from .gauges import Meter
from .model import Figures, Model, Results, shape
from .runs import Run, play

ROOT = Path(__file__).resolve().parents[3]
BUILT_IN = ROOT / "simulator/calibration/default.json"
CALM_SIZES = ["3x1x1000", "12x1x1000"]
SIZES = ["2x1x3000", "3x2x2000"]


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/show-model", description=__doc__)
    parser.set_defaults(no_tokens=False)
    parser.add_argument("--sizes", nargs="*", default=SIZES, metavar="NODESxLOOPSxVIEWERS",
                        help=f"the busy shows to compare (default {' '.join(SIZES)})")
    parser.add_argument("--results", type=Path, metavar="FILE",
                        help="keeps the measurements; those that it has are not taken again")
    parser.add_argument("--calibration", type=Path, metavar="FILE",
                        default=BUILT_IN,
                        help="the file of `simulate calibrate` to add to (default the built-in)")
    parser.add_argument("--out", type=Path, metavar="FILE",
                        help="write the calibration with the show's costs")
    parser.add_argument("--adopt", action="store_true",
                        help="make the costs those of the next build, and record the measurements")
    parser.add_argument("--seconds", type=float, default=2,
                        help="the length of each flood and probe, 1 to 10 (default 2)")
    parser.add_argument("--binary", type=os.path.abspath, default=find_binary(ROOT),
                        help="the executable (default DOWNPOUR_BINARY, or a new build)")
    parser.add_argument("--scratch", type=os.path.abspath, default="/var/tmp", metavar="DIRECTORY",
                        help="where the servers' data goes; choose a real disk (default /var/tmp)")
    options = parser.parse_args()
    if not program(str(options.binary)):
        parser.error("--binary does not name an executable")
    if not 1 <= options.seconds <= 10:
        parser.error("--seconds must be 1 to 10")
    if options.adopt and options.calibration.resolve() != BUILT_IN:
        parser.error("--adopt adds to the built-in calibration; leave out --calibration")
    for size in options.sizes:
        found = re.fullmatch(r"(\d+)x[1-4]x(\d+)", size)
        if not found or not 2 <= int(found[1]) <= 64 or not 50 <= int(found[2]) <= 20_000:
            parser.error(f"--sizes: {size} needs 2 to 64 nodes, 1 to 4 loops and 50 to 20000 "
                         "viewers, as in 3x1x1000")
    return options


def read(path: Path, *keys: str) -> Results:
    try:
        document: Results = json.loads(path.read_text())
    except ValueError as error:
        raise BenchError(f"{path} is not JSON: {error}") from error
    if not isinstance(document, dict) or not all(key in document for key in keys):
        raise BenchError(f"{path} needs the keys {', '.join(keys)}")
    return document


def show_of(part: str, size: str) -> str:
    viewers = shape(size)[2]
    return json.dumps(probes.busy_show(viewers)) if part == "busy" else probes.example(viewers)


def measure(options: argparse.Namespace) -> Results:
    """Takes the measurements that the results lack. Each stage is saved, and has two attempts."""
    results: Results = {"floods": {}, "probes": {}, "memory": {}, "shows": {}, "busy": {}}
    if options.results and options.results.exists():
        results = read(options.results, *results)

    def costs(context: Context, stack: ExitStack) -> None:
        meter = Meter(Site(context, options, floods.NODES, stack, env=floods.SETTINGS))
        results["floods"] = results["floods"] or floods.Floods(meter, options.seconds).measure()
        reads = floods.Flood(**results["floods"]["cpu"]["wallet.info"])
        for name in probes.NAMES:
            if name not in results["probes"]:
                meter.await_store()
                rate = floods.BUSY * reads.count / reads.loops_s
                text = json.dumps(probes.probe(name, rate, 1.5 * options.seconds))
                run = play(meter, text, 0 if name == "join" else probes.LEAD_S, name != "hops")
                results["probes"][name] = {"show": text, "run": asdict(run)}

    def show(part: str, size: str, context: Context, stack: ExitStack) -> None:
        nodes, loops, _ = shape(size)
        meter = Meter(Site(context, options, nodes, stack, loops))
        results[part][size] = asdict(play(meter, show_of(part, size)))

    stages: dict[str, Callable[[Context, ExitStack], None]] = {}
    if not results["floods"] or len(results["probes"]) < len(probes.NAMES):
        stages["floods and probes"] = costs
    if not results["memory"]:
        stages["memory"] = lambda context, _: results["memory"].update(memory.measure(context))
    for part, sizes in (("shows", CALM_SIZES), ("busy", options.sizes)):
        stages |= {f"{part} {size}": partial(show, part, size)
                   for size in sizes if size not in results[part]}
    if not stages:
        return results
    with machine(options) as context:
        for name, stage in stages.items():
            start = time.monotonic()
            try:
                attempt_twice(name, partial(stage, context))
            finally:
                if options.results:
                    options.results.write_text(json.dumps(results, indent=1) + "\n")
            print(f"measured {name} in {time.monotonic() - start:.0f} s", file=sys.stderr)
    return results


def attempt_twice(name: str, stage: Callable[[ExitStack], None]) -> None:
    try:
        with ExitStack() as stack:
            stage(stack)
    except (BenchError, OSError) as error:
        print(f"{name} failed, and runs once more: {error}", file=sys.stderr)
        with ExitStack() as stack:
            stage(stack)


def print_floods(model: Model) -> None:
    print("| request | a second | the phones' loop is busy | µs there | µs at the room's home |\n"
          + "|---" * 5 + "|")
    for name, flood in model.floods.items():
        if name not in ("quiet", "message") and not name.endswith("/home"):
            print(f"| `{name}` | {flood.count / flood.wall_s:,.0f} | "
                  f"{100 * flood.phones_s / flood.wall_s:.0f} % | "
                  f"{1e6 * flood.phones_s / flood.count:.1f} | "
                  f"{1e6 * max(0, flood.home_s) / flood.count:.1f} |")


def compare(model: Model) -> None:
    print("\nEach cell is predicted / measured. No cost is fitted to the busy shows.\n\n"
          "| show | nodes × loops | viewers | the core is busy | CPU, s | busiest loop, s | "
          "a node's memory, MB | to phones, MB | journals, MB | the machine's speed |\n"
          + "|---" * 10 + "|")
    notes = []
    for part, title in (("busy", "busy"), ("shows", "calm")):
        for size, fields in model.results[part].items():
            (nodes, loops, viewers), run = shape(size), Run(**fields)
            both = model.predict(show_of(part, size), nodes, loops), Figures.of(run)
            cells = []
            for figure in ("all_s", "busiest_s", "memory_bytes", "sent_bytes", "journal_bytes"):
                ours, real = (getattr(one, figure) / (1e6 if "bytes" in figure else 1)
                              for one in both)
                cells.append(f"{ours:.1f} / {real:.1f}: {100 * (ours / real - 1):+.0f} %")
            print(f"| {title} | {nodes} × {loops} | {viewers:,} | {100 * run.busy:.0f} % | "
                  f"{' | '.join(cells)} | {model.slowness / run.slowness:.2f} |")
            if run.unserved != "none":
                notes.append(f"\nThe real nodes of {size} did not serve: {run.unserved}")
    print(*notes, sep="")


def adopt(model: Model) -> None:
    source = ROOT / "simulator/Capacity/BuiltInCosts.swift"
    tables = [
        f"    static let {name}: [String: UInt64] = [\n"
        + "".join(f'        "{key}": {value:_},\n'
                  for key, value in sorted(model.calibration["node"][name].items())) + "    ]\n"
        for name in ("showNs", "bytes")]
    head = source.read_text().split("{\n")[0]
    source.write_text(head + "{\n" + "\n".join(tables) + "}\n")
    (ROOT / "bench/results/show-model.json").write_text(json.dumps(model.results, indent=1) + "\n")


def main() -> None:
    options = parse()
    calibration = read(options.calibration, "node")
    results = measure(options)
    with tempfile.TemporaryDirectory() as scratch:
        model = Model(options.binary, calibration, results, Path(scratch))
        print_floods(model)
        model.fit()
        for name in ("showNs", "bytes"):
            print(f"\n{name}:", json.dumps(calibration["node"][name], sort_keys=True))
        if options.out:
            options.out.write_text(json.dumps(calibration, indent=2) + "\n")
        if options.adopt:
            adopt(model)
        compare(model)


if __name__ == "__main__":
    try:
        main()
    except (BenchError, OSError) as problem:
        sys.exit(f"show-model: {problem}")
