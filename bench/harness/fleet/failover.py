"""The time from kill -9 of a node until all of its slices of a rain grant again."""

import itertools
import time
from concurrent.futures import ThreadPoolExecutor

from ..calls import fields
from ..process import BenchError
from .cluster import StoredCluster
from .rounds import USERS


def gap_seconds(cluster: StoredCluster, victim: int) -> float:
    survivor = (victim + 1) % cluster.shape.nodes
    by_shard = {}
    for user in itertools.islice(USERS, 300):
        place = fields(cluster.call("SHARDS", cluster.rain, user, node=survivor))
        if place["node"] == cluster.names[victim]:
            by_shard[place["shard"]] = user
    if not by_shard:
        raise BenchError(f"{cluster.names[victim]} serves no slice of the rain")

    def win(user: int) -> float:
        reply = cluster.call("RAIN.GRAB", cluster.rain, user, node=survivor)
        if reply[0] not in ("granted", "repeat"):
            raise BenchError(f"a grab after the kill is not a win: {reply}")
        return time.monotonic()

    killed = time.monotonic()
    cluster.nodes[victim].stop(hard=True)
    with ThreadPoolExecutor(len(by_shard)) as pool:
        return max(pool.map(win, by_shard.values())) - killed


def gaps_seconds(cluster: StoredCluster, kills: int) -> list[float]:
    """Kills the nodes in turn, and restores the cluster between kills."""
    gaps = []
    for turn in range(kills):
        victim = turn % cluster.shape.nodes
        # The pause varies, so that the kills fall on different phases of the nodes' timers.
        time.sleep(1 + turn / kills)
        gaps.append(gap_seconds(cluster, victim))
        if turn + 1 < kills:
            cluster.restart(victim)
    return gaps
