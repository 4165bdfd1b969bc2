"""Calibrates the model of a show on one cluster, and compares it with bench/show on others."""

import argparse
import json
import os
import re
import sys
import tempfile
from contextlib import ExitStack
from dataclasses import asdict
from pathlib import Path
from typing import Any

from ..downpour import find_binary
from ..process import BenchError
from ..show.site import Site, machine
from ..show.whole import example
from ..wallets.servers import program
from . import floods
from .model import CPU, Model, slowness
from .probes import PROBES
from .runs import Run, Stage

ROOT = Path(__file__).resolve().parents[3]
CALIBRATED_NODES = 4
SIZES = ["2x1x2000", "3x1x1000", "3x2x1000", "6x1x500", "12x1x1000"]
Results = dict[str, dict[str, Any]]


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/show-model", description=__doc__)
    parser.set_defaults(no_tokens=False)
    parser.add_argument("--sizes", nargs="*", default=SIZES, metavar="NODESxLOOPSxVIEWERS",
                        help=f"the shows to compare (default {' '.join(SIZES)})")
    parser.add_argument("--results", type=Path, metavar="FILE",
                        help="keeps the measurements; those that it has are not taken again")
    parser.add_argument("--calibration", type=Path, metavar="FILE",
                        default=ROOT / "simulator/calibration/default.json",
                        help="the file of `simulate calibrate` to add to (default the built-in)")
    parser.add_argument("--out", type=Path, metavar="FILE",
                        help="write the calibration with the show's costs")
    parser.add_argument("--binary", type=os.path.abspath, default=find_binary(ROOT),
                        help="the executable (default DOWNPOUR_BINARY, or a new build)")
    parser.add_argument("--scratch", type=os.path.abspath, default="/var/tmp", metavar="DIRECTORY",
                        help="where the servers' data goes; choose a real disk (default /var/tmp)")
    options = parser.parse_args()
    options.generator = options.binary
    if not program(str(options.binary)):
        parser.error("--binary does not name an executable")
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


def measure(options: argparse.Namespace) -> Results:
    """Takes the measurements that the results lack, and saves after each."""
    results: Results = {"probes": {}, "floods": {}, "shows": {}}
    if options.results and options.results.exists():
        results = read(options.results, *results)

    def keep(part: str, name: str, figures: dict[str, Any]) -> None:
        results[part][name] = figures
        print(f"measured {part}: {name}", file=sys.stderr)
        if options.results:
            options.results.write_text(json.dumps(results, indent=1) + "\n")

    probes = [name for name in PROBES if name not in results["probes"]]
    flooded = [nodes for nodes in (CALIBRATED_NODES, 1) if str(nodes) not in results["floods"]]
    sizes = [size for size in options.sizes if size not in results["shows"]]
    if not (probes or flooded or sizes):
        return results
    with machine(options) as context:
        if probes:
            with ExitStack() as stack:
                stage = Stage(Site(context, options, CALIBRATED_NODES, stack))
                for name in probes:
                    keep("probes", name, asdict(stage.probe(PROBES[name])))
        for nodes in flooded:
            with ExitStack() as stack:
                found = floods.measure(floods.UnlimitedSite(context, options, nodes, stack))
                keep("floods", str(nodes), {kind: asdict(one) for kind, one in found.items()})
        for size in sizes:
            nodes, loops, viewers = map(int, size.split("x"))
            with ExitStack() as stack:
                stage = Stage(Site(context, options, nodes, stack, loops))
                keep("shows", size, asdict(stage.example(viewers)))
    return results


def print_floods(results: Results) -> None:
    print("| one room | nodes | served a second | rejected | their core is busy | "
          "µs on the home's loop |\n" + "|---" * 6 + "|")
    for nodes, kinds in results["floods"].items():
        for kind, figures in kinds.items():
            flood = floods.Flood(**figures)
            print(f"| `{kind}` | {nodes} | {flood.per_second:,.0f} | {flood.rejected} | "
                  f"{100 * flood.busy:.0f} % | {flood.home_us:.0f} |")


def compare(model: Model, shows: dict[str, Run], calibrated_slowness: float) -> None:
    print("\n| nodes × loops | viewers | CPU in all, s: predicted / measured | error | "
          "busiest loop, s | error | the machine's speed |\n" + "|---" * 7 + "|")
    for size, run in shows.items():
        nodes, loops, viewers = map(int, size.split("x"))
        predicted, measured = model.predict(example(viewers), nodes, loops, seeds=5), CPU.of(run)
        cells = [f"{ours:.2f} / {real:.2f} | {100 * (ours / real - 1):+.0f} %" for ours, real in (
            (predicted.all_s, measured.all_s), (predicted.busiest_s, measured.busiest_s))]
        print(f"| {nodes} × {loops} | {viewers:,} | {' | '.join(cells)} | "
              f"{calibrated_slowness / run.slowness:.2f} |")


def main() -> None:
    options = parse()
    calibration = read(options.calibration, "node")
    results = measure(options)
    print_floods(results)
    probes = {name: Run(**run) for name, run in results["probes"].items()}
    with tempfile.TemporaryDirectory() as scratch:
        model = Model(options.binary, calibration, Path(scratch))
        model.fit(probes, {kind: floods.Flood(**figures)
                           for kind, figures in results["floods"][str(CALIBRATED_NODES)].items()})
        print("\nshowNs:", json.dumps(calibration["node"]["showNs"], sort_keys=True))
        if options.out:
            options.out.write_text(json.dumps(calibration, indent=2) + "\n")
        compare(model, {size: Run(**results["shows"][size]) for size in options.sizes},
                slowness(probes))


if __name__ == "__main__":
    try:
        main()
    except (BenchError, OSError) as problem:
        sys.exit(f"show-model: {problem}")
