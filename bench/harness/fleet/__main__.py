"""Measures the cost of a grab as a cluster grows, beside as many nginx with Lua and Redis."""

import argparse
import json
import os
import resource
import signal
import sys
import tempfile
from pathlib import Path

from ..database import program
from ..downpour import find_binary
from ..rows import Context
from . import plot, report
from .parts import Run

ROOT = Path(__file__).resolve().parents[3]
PARTS = {"stored": Run.stored, "sizes": Run.sizes, "failover": Run.failover, "peak": Run.peak}
LISTS = {"only": list(PARTS), "rains": ["plain", "funded"], "routes": ["routed", "any"],
         "transports": ["http", "websocket"]}
NUMBERS = (
    ("rounds", 5, 1, 100, "rounds of each row, and kills (default 5)"),
    ("grabs", None, 100, 1_000_000, "grabs in a round (default 20000, and 40000 on one node)"),
    ("connections", 64, 1, 512, "connections for each event loop (default 64)"),
    ("shards", 256, 64, 16384, "shards, except in the part `peak` (default 256)"),
    ("idle-seconds", 5, 1, 30, "how long idle CPU is measured (default 5)"),
)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/fleet", description=__doc__)
    for name, choices in LISTS.items():
        parser.add_argument(f"--{name}", nargs="+", action="extend", choices=choices,
                            help="(default all)")
    parser.add_argument("--nodes", nargs="+", type=int, default=[1, 3, 12, 24], metavar="N",
                        help="the clusters of the part `sizes` (default 1 3 12 24)")
    for name, default, _, _, text in NUMBERS:
        parser.add_argument(f"--{name}", type=int, default=default, metavar="N", help=text)
    parser.add_argument("--baseline", type=os.path.abspath, metavar="BINARY",
                        help="another executable to compare with")
    parser.add_argument("--no-peer", action="store_true", help="leave out nginx and Redis")
    parser.add_argument("--peer-in-turns", action="store_true",
                        help="in the part `sizes`, run the peer beside the nodes, round by round")
    parser.add_argument("--no-tokens", action="store_true",
                        help="name users by X-User, except in the part `stored`")
    parser.add_argument("--pids", action="store_true",
                        help="for a profiler: print the servers' process ids and the rounds' times")
    parser.add_argument("--plot", type=Path, metavar="FILE", help="draw the part `sizes` as SVG")
    parser.add_argument("--json", type=Path, metavar="FILE",
                        help="also write the figures of the rows that have rounds")
    parser.add_argument("--scratch", type=os.path.abspath, default="/var/tmp", metavar="DIRECTORY",
                        help="where the servers' data goes; choose a real disk (default /var/tmp)")
    options = parser.parse_args()
    for name, choices in LISTS.items():
        setattr(options, name, list(dict.fromkeys(getattr(options, name) or choices)))
    for name, _, least, most, _ in NUMBERS:
        value = getattr(options, name.replace("-", "_"))
        if value is not None and not least <= value <= most:
            parser.error(f"--{name} must be from {least} to {most}")
    if options.peer_in_turns and options.rains != ["plain"]:
        parser.error("--peer-in-turns needs --rains plain")
    if options.shards.bit_count() != 1:
        parser.error("--shards must be a power of two")
    if not all(1 <= nodes <= 64 for nodes in options.nodes):
        parser.error("--nodes must be from 1 to 64")
    if options.baseline and not program(options.baseline):
        parser.error(f"--baseline: {options.baseline} is not an executable")
    outputs = [one for one in (options.plot, options.json) if one]
    for directory in (options.scratch, *(one.parent for one in outputs)):
        if not os.path.isdir(directory):
            parser.error(f"{directory} is not a directory")
    return options


def main() -> None:
    options, binary, cores = parse(), find_binary(ROOT), sorted(os.sched_getaffinity(0))
    if binary is None:
        sys.exit("fleet: DOWNPOUR_BINARY does not name an executable")
    if len(cores) < 2:
        sys.exit("fleet: the servers and the load need a core each")
    for name in ["mariadbd", *([] if options.no_peer else ["nginx", "redis-server"])]:
        if not program(name):
            sys.exit(f"fleet: {name} is missing; run ./topology/install-packages bench")
    for name in [name for name in os.environ if name.startswith("DOWNPOUR_")]:
        del os.environ[name]
    os.sched_setaffinity(0, {cores[1]})
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    print(report.HEADING)
    with tempfile.TemporaryDirectory(prefix="fleet-", dir=options.scratch) as scratch:
        run = Run(Context(binary, Path(scratch), cores[0], cores[1], quick=False), options)
        try:
            for part in options.only:
                PARTS[part](run)
        finally:
            print("", *(f"{value:5.2f}x  {name}" for name, value in run.ratios), sep="\n")
            if options.plot and run.by_size:
                options.plot.write_text(plot.svg(run.by_size), encoding="utf-8")
            if options.json:
                options.json.write_text(json.dumps(run.by_name, indent=2) + "\n")
    if run.failures:
        sys.exit(f"fleet: failed: {'; '.join(run.failures)}")


if __name__ == "__main__":
    main()
