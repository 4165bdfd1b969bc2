#!/usr/bin/env python3
"""How fast a node's backlog gets into MariaDB after an outage, beside a client that only inserts.

The database is killed (`SIGKILL`), a crowd grabs meanwhile, and the database is started again. The peer
inserts as many rows by 1,000 a statement into a database of its own, before (`downpour-store-bench`).
Prints one line of JSON: rows a second of both, and what the node holds in memory before the outage, after
the crowd, and at most while it drains.

    bench/Stores/backlog.py [--claims 10000000]
"""

import argparse
import json
import shutil
import sys
import tempfile
import time
from pathlib import Path

import database

sys.path.insert(0, str(database.ROOT / "bench"))

from harness import load  # noqa: E402
from node import Node, eventually  # noqa: E402


def bare_client(directory, claims):
    answer = database.measure(directory / "peer", claims)
    line = next(line for line in answer.splitlines() if "1,000 rows a statement" in line)
    return int(line.split(": ", 1)[1].split()[0])


def resident_mib(node):
    text = Path(f"/proc/{node.process.pid}/smaps_rollup").read_text()
    return int(next(line for line in text.splitlines() if line.startswith("Rss:")).split()[1]) // 1024


def drain(directory, claims):
    store = database.start(directory / "maria")
    node = Node(directory / "node", env={"DOWNPOUR_STORE_URL": store.url}).start()
    try:
        def status():
            return node.request("GET", "/v1/status", listener="admin").json()
        node.resp().call(f"RAIN.CREATE backlog AMOUNT {claims * 100} COUNT {claims} DURABILITY journal")
        eventually(lambda: status()["lagEntries"] == 0, 30, "the rain in the store")
        before = resident_mib(node)
        store.kill()
        load.redis_benchmark(node.port("resp"), 1, claims, 32, ["RAIN.GRAB", "backlog", "__rand_int__"])
        granted = int(node.resp().mapping("RAIN.INFO backlog")["granted"])
        loaded = resident_mib(node)
        store.start()
        held = store.number_of("SELECT COUNT(*) FROM claims")
        began, most = time.monotonic(), loaded
        while status()["lagEntries"] > 0:
            most = max(most, resident_mib(node))
            time.sleep(0.2)
        seconds = time.monotonic() - began
        assert store.number_of("SELECT COUNT(*) FROM claims") == granted
        return {"claims": granted - held, "rows": round((granted - held) / seconds),
                "mib_before": before, "mib_loaded": loaded, "mib_draining": most}
    finally:
        node.kill()
        store.kill()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--claims", type=int, default=10_000_000)
    options = parser.parse_args()
    directory = Path(tempfile.mkdtemp(prefix="dp-backlog-", dir="/var/tmp"))
    try:
        result = drain(directory, options.claims)
        peer = bare_client(directory, options.claims)
        print(json.dumps(result | {"bare_client": peer, "ratio": round(result["rows"] / peer, 2)}))
    finally:
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
