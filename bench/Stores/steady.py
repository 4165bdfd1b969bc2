#!/usr/bin/env python3
"""What a store costs the hot path: a steady load with MariaDB behind the node, and without a store.

The same users at the same moments (open loop, latency from the intended moment), turn by turn. CPU is
that of the node's threads, with the reconciler's and without; lag is what the node says of its store,
asked every 50 ms. `calm` are the answers that no standstill of the machine itself fell into (`stalls.py`).
One line of JSON a run; at the end medians, of the runs in which at least 95 % were calm.

Load, node and database share the machine, so the load comes over few connections, as from two gateways:
with eight it takes a fifth more of two cores, and the database falls behind where these are all there are.

    bench/Stores/steady.py [--rate 50000] [--seconds 10] [--runs 12] [--connections 2] [--together]

MariaDB would run on a machine of its own, and so would the users. So that it has a disk of its own, its
files are in memory; and the threads that serve have a core to themselves: MariaDB, the reconciler and the load
share the other, the load first (as `CPUSchedulingPolicy=rr` does it in a unit). Likewise without a store. With
`--together` all share both cores, and MariaDB has the node's disk.
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import database

from harness import stalls
from node import BINARY, Node, eventually


def cpu_seconds(pid):
    """Of the threads that serve, and of all others: the reconciler's, also those that have ended."""
    serving = 0
    for task in Path(f"/proc/{pid}/task").iterdir():
        try:
            if os.getpriority(os.PRIO_PROCESS, int(task.name)) == 0:
                serving += int((task / "schedstat").read_text().split()[0]) / 1e9
        except OSError:  # It has ended meanwhile.
            continue
    # The process' own clock, as clock_getcpuclockid(3) names it.
    return serving, time.clock_gettime(~pid << 3 | 2) - serving


def serve_first(pid):
    """The threads that serve get a real-time policy and a core; those in the background gave that up."""
    for task in Path(f"/proc/{pid}/task").iterdir():
        try:
            nice = int((task / "stat").read_text().rsplit(")", 1)[1].split()[16])
        except FileNotFoundError:  # It has ended meanwhile.
            continue
        if nice == 0:
            subprocess.run(["chrt", "-r", "-p", "1", task.name], check=True)
        os.sched_setaffinity(int(task.name), {0 if nice == 0 else 1})


def serve_last(pid):
    """The threads of what would run elsewhere come after all others."""
    for task in Path(f"/proc/{pid}/task").iterdir():
        os.setpriority(os.PRIO_PROCESS, int(task.name), 19)
        os.sched_setaffinity(int(task.name), {1})


def run(options, directory, store):
    env = {"DOWNPOUR_STORE_URL": store.url if store else "none"}
    node = Node(directory, "--cores", 1, env=env).start()
    first = [] if options.together else ["taskset", "-c", "1", "chrt", "-r", "1"]
    if not options.together:
        serve_first(node.process.pid)
        if store:
            serve_last(store.process.pid)
    try:
        users = options.rate * options.seconds
        node.resp().call(f"RAIN.CREATE steady AMOUNT {users * 100} COUNT {users} "
                         f"DURABILITY {options.durability}")
        node.resp().call("STOCK.CREATE none UNITS 1 PRICE 1")
        lags, ends = [], threading.Event()

        def status():
            return node.request("GET", "/v1/status", listener="admin").json()

        def watch():
            while not ends.wait(0.05):
                lags.append(status().get("lagMs", 0))
        # Without a store, too: to be asked costs CPU.
        watcher = threading.Thread(target=watch)
        watcher.start()
        answers = Path(directory) / "answers"
        machine = stalls.Watch()
        before = cpu_seconds(node.process.pid)
        answer = subprocess.run(
            [*first, BINARY, "load-worker", "--resp", node.ready["resp"], "--rain", "steady", "--sku",
             "none", "--users", str(users), "--buyers", "0", "--price", "1", "--connections",
             str(options.connections), "--spread-ms", str(options.seconds * 1000 / 0.6),
             "--answers", str(answers)],
            capture_output=True, text=True, check=True)
        # What the store still lacks costs CPU, too.
        eventually(lambda: not status().get("lagEntries"), 60, "the store to have all")
        after = cpu_seconds(node.process.pid)
        ends.set()
        watcher.join()
        stood = machine.end()
        calm = stalls.calm_latencies(answers, stood)
        load = json.loads(answer.stdout.splitlines()[-1])
        granted = load["outcomes"]["granted"]
        result = {
            "store": bool(store), "grabs": granted,
            "serving_us": round((after[0] - before[0]) / granted * 1e6, 3),
            "node_us": round((sum(after) - sum(before)) / granted * 1e6, 3),
            "p50_ms": load["latencyUs"][0] / 1e3, "p99_ms": load["latencyUs"][2] / 1e3,
            "calm": round(len(calm) / granted, 3), "calm_p99_ms": calm[len(calm) * 99 // 100] / 1e3,
        }
        if store:
            lags.sort()
            result |= {"lag_p50_ms": lags[len(lags) // 2], "lag_p99_ms": lags[len(lags) * 99 // 100],
                       "lag_max_ms": lags[-1]}
        return result
    finally:
        node.kill()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rate", type=int, default=50_000)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--runs", type=int, default=12)
    parser.add_argument("--connections", type=int, default=2)
    parser.add_argument("--durability", default="journal")
    parser.add_argument("--together", action="store_true")
    options = parser.parse_args()
    base = Path(tempfile.mkdtemp(prefix="dp-steady-", dir="/var/tmp"))
    disk = base if options.together else Path(tempfile.mkdtemp(prefix="dp-steady-", dir="/dev/shm"))
    rows, maria = [], None
    try:
        # One for all runs: where the host is told of free pages, removing its files stops all for 150 ms
        # every two seconds, for a while.
        maria = database.start(disk / "maria")
        for number in range(options.runs):
            for store in (True, False):
                maria.sql("DROP DATABASE dp; CREATE DATABASE dp")
                row = run(options, base / f"node-{number}-{store}", maria if store else None)
                print(json.dumps(row), flush=True)
                rows.append(row)
                time.sleep(1)
    finally:
        if maria:
            maria.kill()
        shutil.rmtree(base, ignore_errors=True)
        shutil.rmtree(disk, ignore_errors=True)

    calm = [row for row in rows if row["calm"] >= 0.95]
    if len({row["store"] for row in calm}) < 2:
        sys.exit("too few calm runs: the machine itself stood still too often")

    def median(store, name):
        return statistics.median(row[name] for row in calm if row["store"] == store)
    print(json.dumps({
        "rate": options.rate, "calm_runs": [sum(row["store"] == store for row in calm)
                                            for store in (True, False)],
        "durability": options.durability, "together": options.together,
        "serving_ratio": round(median(True, "serving_us") / median(False, "serving_us"), 3),
        "node_ratio": round(median(True, "node_us") / median(False, "node_us"), 3),
        "p99_ratio": round(median(True, "p99_ms") / median(False, "p99_ms"), 3),
        "calm_p99_ratio": round(median(True, "calm_p99_ms") / median(False, "calm_p99_ms"), 3),
        "lag_p99_ms": median(True, "lag_p99_ms"), "lag_max_ms": median(True, "lag_max_ms")}))


if __name__ == "__main__":
    main()
