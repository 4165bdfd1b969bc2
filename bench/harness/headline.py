"""Prints two tables of Measurements.md. Progress and all other figures go to stderr."""

import argparse
import json
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from .downpour import find_binary
from .generators import Sample
from .paid_orders import ALONE, WITH_REPLICA
from .results import Document
from .single_calls import NO_ROWS, WITH_ROWS
from .turns import Figures

ROOT = Path(__file__).resolve().parents[2]
STORED = ("**A show's grab**, on three nodes: over plain HTTP with an HS256 token, routed, "
          "durable, paid into a wallet, and written to MariaDB. "
          "Redis has nginx, replicas, a stream and a consumer.")
CONSUMED = ("**A win until a consumer has acknowledged its event**, on three nodes with MariaDB: "
            "durable, without a pipeline. Redis has replicas, a stream and a group. "
            "The p99 is from the grab to the consumer, at half the lower rate.")
# The rows of `bench/run`.
BARE = {
    "replicated32": "A bare grab on two nodes, in memory on both, pipeline 32. "
                    "Redis has a replica and `WAIT 1`.",
    "journal32": "A bare grab on one node, synced to disk, pipeline 32. "
                 "Redis has `appendfsync always`.",
    "journal1": "The same without a pipeline",
    "http": "A bare grab on one node over HTTP, in memory. Redis is behind nginx.",
}
# The rows of `bench/sustained`: the title, the job, the peer and its description.
SINGLE = (
    ("a transfer", "transfer 3", NO_ROWS, "Redis with replicas and no rows"),
    ("the same", "transfer 3", WITH_ROWS, "with a consumer that writes the rows"),
    ("a gift", "gift 3", NO_ROWS, "Redis with replicas and no rows"),
    ("the same", "gift 3", WITH_ROWS, "with a consumer that writes the rows"),
    ("an order that is priced, paid at a provider and completed", "order 1", ALONE,
     "stored procedures on one MariaDB"),
    ("the same", "order 3", ALONE, "the same"),
    ("the same", "order 3", WITH_REPLICA, "with a semi-synchronous replica"),
)


def measure(*words: object) -> None:
    """Runs another benchmark. If we are stopped, it gets time to end its servers."""
    command = [sys.executable, "-u", *map(str, words)]
    with subprocess.Popen(command, stdout=sys.stderr) as process:
        try:
            if process.wait():
                sys.exit("headline: a measurement failed, so there is no table")
        finally:
            process.terminate()
            process.wait()


def rounded(value: float) -> str:
    """Three significant digits from 1,000 on, two below 100."""
    if value >= 1000:
        return f"{float(f'{value:.3g}'):,.0f}"
    return f"{value:.0f}" if value >= 10 else f"{value:.1f}"


def line(title: str, sides: list[Sample], cpu: str) -> str:
    cells = [f"{rounded(side['rate'])} (p99 {rounded(side['p99_ms'])} ms) | {rounded(side[cpu])} µs"
             for side in sides]
    return f"| {title} | {' | '.join(cells)} |"


def sustained(side: Sample) -> Sample:
    """A burst is faster than the core can keep up, if it leaves its rows for later."""
    return {**side, "rate": min(side["rate"], 1e6 / side["total_us"])}


def medians(row: dict[str, Any]) -> list[Sample]:
    return [{name: values["median"] for name, values in row["sides"][side].items()}
            for side in ("ours", "peer")]


def table(stored: dict[str, Sample], consumed: dict[str, Sample], bare: Document) -> str:
    machine, rows = bare["machine"], {row["key"]: row for row in bare["rows"]}
    cpu = machine["cpu"].replace("(R)", "").replace(" Processor", "").replace(" @", " at")
    runs = "one short run each" if bare["quick"] else "medians of five runs"
    return "\n".join([
        f"These figures are from Downpour {machine['downpour']}, on {cpu}: {runs}.",
        "",
        "| grab | Downpour, a second | CPU for one | Redis, a second | CPU for one |",
        "|---|---|---|---|---|",
        line(STORED, [sustained(side) for side in stored.values()], "total_us"),
        line(CONSUMED, list(consumed.values()), "total_us"),
        *(line(title, medians(rows[key]), "cpu_us") for key, title in BARE.items())])


def single_table(figures: Figures, binary: str) -> str:
    lines = ["| single calls | nodes | Downpour with MariaDB | the peer | ratio |",
             "|---|---|---|---|---|"]
    for title, job, peer, description in SINGLE:
        ours, theirs = (figures[job][side]["total_us"] for side in (binary, peer))
        lines.append(f"| {title} | {job.split()[1]} | {rounded(ours)} | {rounded(theirs)}, "
                     f"{description} | {ours / theirs:.2f} |")
    return "\n".join(lines)


def main() -> None:
    parser = argparse.ArgumentParser(prog="bench/headline", description=__doc__)
    parser.add_argument("--quick", action="store_true",
                        help="one short run of each row, which leaves bench/results alone")
    parser.add_argument("--scratch", type=os.path.abspath, default="/var/tmp", metavar="DIRECTORY",
                        help="where the servers' data goes; choose a real disk (default /var/tmp)")
    options = parser.parse_args()
    if not os.path.isdir(options.scratch):
        parser.error(f"{options.scratch} is not a directory")
    if (binary := find_binary(ROOT)) is None:
        sys.exit("headline: DOWNPOUR_BINARY does not name an executable")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="headline-") as folder:
        stored, bare = Path(folder, "stored.json"), ROOT / "bench/results/latest.json"
        fleet_size, run_size = "--rounds 5", "--repeat 5"
        consumed, consumed_size = Path(folder, "consumed.json"), "--rounds 5"
        single, single_size = Path(folder, "single.json"), "--runs 5 --calls 20000"
        if options.quick:
            single_size = "--runs 1 --calls 100 --orders 30"
            bare = Path(folder, "bare.json")
            fleet_size, run_size = "--rounds 1 --grabs 1000 --idle-seconds 1", "--repeat 1 --quick"
            consumed_size = "--rounds 1 --seconds 0.2"
        # This one comes first, because it warns of a busy machine by the load of the last minute.
        measure("-mharness", *(f"--only={key}" for key in BARE), *run_size.split(),
                "--scratch", options.scratch, "--output", bare)
        measure("-mharness.fleet", "--only=stored", "--transports=http", *fleet_size.split(),
                "--scratch", options.scratch, "--json", stored)
        measure("-mharness.consumed", "--only=wins", "--nodes=3", *consumed_size.split(),
                "--scratch", options.scratch, "--json", consumed)
        measure(ROOT / "bench/sustained", binary, "--only=single", "--only=order", "--jobs",
                "transfer", "gift", *single_size.split(), "--scratch", options.scratch,
                "--json", single)
        print(table(json.loads(stored.read_text()), json.loads(consumed.read_text())["wins 3"],
                    json.loads(bare.read_text())))
        print(f"\n{single_table(json.loads(single.read_text()), str(binary))}")


if __name__ == "__main__":
    main()
