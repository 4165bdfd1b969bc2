"""One node of three ends while its viewers grab and reserve, and they return at the others."""

import signal
import time

from . import nodes
from .generator import ENDLESS, calm_rate, each_second, effort, phones, requests, some
from .setting import Figures, Setting

OTHER_VIEWERS = 100
OTHER_CALLS_A_SECOND = 50
RESERVATION_PERCENT = 50


def survivors_dropped(replicas: dict[tuple[int, int], set[str]],
                      earlier: dict[tuple[int, int], set[str]]) -> int:
    """How many of the later changes took a copy away from n2 or n3."""
    ordered = sorted(replicas)
    return sum(bool(replicas[old] - replicas[new] - {"n1"})
               for old, new in zip(ordered, ordered[1:]) if old[0] == new[0] and new not in earlier)


def measure(setting: Setting, count: int, rate: float, drain_seconds: int | None,
            limit_seconds: float) -> Figures:
    """SIGKILL, or with `drain_seconds` SIGTERM. Times count from the signal."""
    with (nodes.cluster(setting, ["--drain", f"{drain_seconds or 0}s"]) as trio,
          phones(setting, "viewers", count, trio.nodes[0].http_port) as crowd,
          phones(setting, "viewers", OTHER_VIEWERS, trio.nodes[1].http_port, count) as others):
        survivors = [trio.nodes[1], trio.nodes[2]]
        for group in (crowd, others):
            group.join(calm_rate(setting, "viewers"))
        crowd.command("ports", *(node.http_port for node in survivors))
        crowd.offer(rate, ENDLESS, RESERVATION_PERCENT)
        others.offer(OTHER_CALLS_A_SECOND, ENDLESS, RESERVATION_PERCENT)
        time.sleep(1)
        trio.settle()
        earlier, before = nodes.replicas(trio), sum(map(nodes.serving_seconds, survivors))
        for group in (crowd, others):
            group.command("reset")

        trio.nodes[0].server.process.send_signal(
            signal.SIGKILL if drain_seconds is None else signal.SIGTERM)

        def are_back(status: Figures) -> bool:
            return status["departures"] >= count and crowd.have_joined(status)
        seen = crowd.watch(are_back, limit_seconds)
        used = sum(map(nodes.serving_seconds, survivors)) - before
        others.command("stop")
        report, other = crowd.finish(), others.finish()
        replicas = nodes.replicas(trio)
        return {
            "phones": count, "signal": "SIGKILL" if drain_seconds is None else "SIGTERM",
            "joined": seen[-1]["joined"],
            "all_back_s": seen[-1]["last_join_s"] if are_back(seen[-1]) else None,
            "departed_each_second": each_second(seen, "departures"),
            "joined_each_second": each_second(seen, "joined"),
            **some(report, "dials", "joins_", "join_", "departures", "resubscriptions",
                   "dismissed"),
            "requests": requests(report),
            "viewers_of_a_survivor": requests(other) | some(other, "departures"),
            "survivors_cpu_s": round(used, 2),
            "replica_changes": len(replicas.keys() - earlier.keys()),
            "changes_that_dropped_a_survivor": survivors_dropped(replicas, earlier),
            "generator": effort(report)}
