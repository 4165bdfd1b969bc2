"""How long starts and failovers take, near the arbiter and far from it."""

import statistics
import time
from argparse import Namespace

from .cluster import Cluster, Node, insist, prepared


def _create_rain() -> None:
    with Node("a", 1).resp() as edge:
        insist(edge, "RAIN.CREATE", "rain", "AMOUNT", 10**7, "COUNT", 10**6, "SLICES", 64)


def _fail_over(cluster: Cluster, region: str, turn: int) -> float:
    """Kills a node. Returns the seconds until each shard of its region has granted a packet."""
    with Node(region, 1).resp() as edge:
        insist(edge, "RAIN.GRAB", "rain", f"{region}-first", "REGION", region)
        users = {edge.call("SHARDS", "rain", user, "REGION", region)[1]: user
                 for user in (f"{region}-{turn}-{number}" for number in range(300))}
        # A slice's first grab may wait for units from the other region.
        for number in range(150):
            insist(edge, "RAIN.GRAB", "rain", f"{region}-early-{number}", "REGION", region)
        began = time.monotonic()
        cluster.kill(Node(region, 3))
        for user in users.values():
            insist(edge, "RAIN.GRAB", "rain", user, "REGION", region)
        return time.monotonic() - began


def failover(options: Namespace) -> None:
    seconds: dict[str, list[float]] = {"a": [], "b": []}
    with prepared(options) as cluster:
        cluster.start()
        _create_rain()
        for turn in range(options.runs):
            for region, samples in seconds.items():
                samples.append(_fail_over(cluster, region, turn))
                cluster.launch(Node(region, 3))
                cluster.settle()
    near, far = (statistics.median(samples) for samples in seconds.values())
    print(f"failover ({options.arbiter}): {near:.2f} s beside the arbiter, {far:.2f} s at "
          f"{options.round_trip} ms, ratio {far / near:.2f}")


def outage(options: Namespace) -> None:
    with prepared(options, arbiter="etcd") as cluster:
        cluster.start()
        _create_rain()
        cluster.database.stop(hard=True)
        for region in ("a", "b"):
            print(f"with etcd and the database down, region {region} serves all grabs "
                  f"{_fail_over(cluster, region, 0):.2f} s after one of its nodes is killed")


def _starts(options: Namespace, round_trip_ms: int) -> dict[str, float]:
    with prepared(options, round_trip_ms=round_trip_ms, shards=options.shards) as cluster:
        seconds = {f"a new cluster of {options.shards} shards": cluster.start()}
        node = Node("b", 3)
        began = time.monotonic()
        cluster.running.pop(node).stop()
        launched = time.monotonic()
        cluster.launch(node)
        cluster.wait(node, lambda: node.admin("/v1/status").get("ready"))
        seconds["a restart, from the launch until ready"] = time.monotonic() - launched
        seconds["a restart, from SIGTERM until ready"] = time.monotonic() - began
        cluster.settle()
        seconds["a restart, until its shards are back"] = time.monotonic() - began
        return seconds


def start(options: Namespace) -> None:
    near, far = _starts(options, 0), _starts(options, options.round_trip)
    for title in near:
        print(f"{title} ({options.arbiter}): {near[title]:.2f} s at 0 ms, {far[title]:.2f} s at "
              f"{options.round_trip} ms, ratio {far[title] / near[title]:.1f}")
