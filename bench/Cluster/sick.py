"""How long a shard grants nothing after one of four nodes dies, is cut off or fills its disk.

Each round starts a new cluster in network namespaces, which needs root. A healthy node gets batches
of 400 new users, and a batch fails if any user has no grant after --timeout. An outage begins with
the fault, or for a disk with the first -FULL. It ends with the first of ten good batches in a
row. The result is one line of JSON, in which null is an outage of more than 20 s.

    .build-venv/bin/python bench/Cluster/sick.py EXECUTABLE [--only kill cut full] [--rounds 3]
"""

import argparse
import contextlib
import json
import os
import random
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "Tests/IntegrationTests"))

FAULTS = ["kill", "cut", "full"]
LONGEST_SECONDS = 20


def outage(cluster: Any, began: float, timeout: float) -> float | None:
    good: list[float] = []
    while len(good) < 10:
        if time.monotonic() > began + LONGEST_SECONDS:
            return None
        is_good = cluster.outcomes(timeout=timeout) == {"granted"}
        good = [*good, time.monotonic()] if is_good else []
        time.sleep(0.02)
    return round(good[0] - began, 2)


def measure(fault: str, timeout: float) -> float | None:
    # These read DOWNPOUR_BINARY when they are imported.
    from node import Node  # type: ignore[import-not-found]
    from sick_nodes import SICK, FourNodes, fill, small_disk  # type: ignore[import-not-found]
    from test_namespaces import Network  # type: ignore[import-not-found]

    with contextlib.ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        network = Network()
        stack.callback(network.remove)
        network.build()

        def make_node(*options: object, name: str, env: dict[str, str]) -> Node:
            (directory / name).mkdir()
            node = Node(directory / name, *options, env=env)
            stack.callback(node.kill)
            return node

        cluster = FourNodes(directory, make_node, network)
        sick = cluster.nodes[SICK]
        stack.enter_context(small_disk(sick.data))
        cluster.open()
        # The fault falls anywhere between two heartbeats.
        time.sleep(1 + random.random())
        began = time.monotonic()
        if fault == "kill":
            sick.kill()
        elif fault == "cut":
            network.cut(SICK)
        else:
            deadline = began + 120
            while fill(sick.data) and "FULL" not in cluster.outcomes():
                began = time.monotonic()
                if "this node is unfit" in sick.log():
                    break
                if began > deadline:
                    sys.exit("the journal did not fill within two minutes")
        return outage(cluster, began, timeout)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("executable", type=Path)
    parser.add_argument("--only", nargs="+", choices=FAULTS, default=FAULTS)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--timeout", type=float, default=0.15, help="seconds for one batch")
    options = parser.parse_args()
    if options.rounds < 1 or options.timeout <= 0:
        parser.error("--rounds and --timeout must be above 0")
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    os.environ["DOWNPOUR_BINARY"] = str(options.executable.resolve())
    result = {}
    for fault in options.only:
        rounds = [measure(fault, options.timeout) for _ in range(options.rounds)]
        ended = [one for one in rounds if one is not None]
        median = statistics.median(ended) if ended == rounds else None
        result[fault] = {"median_s": median, "rounds_s": rounds}
    print(json.dumps(result))


if __name__ == "__main__":
    main()
