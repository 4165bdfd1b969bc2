"""A herd of viewers dials one node at once, and is compared with viewers who arrive calmly."""

import time

from . import nodes
from .generator import AT_ONCE, ENDLESS, calm_rate, each_second, effort, phones, requests, some
from .setting import Figures, Setting

EARLY_VIEWERS = 20
EARLY_CALLS_A_SECOND = 20
BASELINE_SECONDS = 2


def arrive(setting: Setting, count: int, rate: float, limit_seconds: float) -> Figures:
    """`count` viewers dial a new node, on which a few early viewers keep grabbing.

    The CPU of a join leaves out what the node used in the same time with only the early viewers.
    """
    with (nodes.single(setting) as node,
          phones(setting, "viewers", EARLY_VIEWERS, node.http_port) as early,
          phones(setting, "viewers", count, node.http_port, EARLY_VIEWERS) as crowd):
        early.join(calm_rate(setting, "viewers"))
        early.offer(EARLY_CALLS_A_SECOND, ENDLESS)
        before = nodes.serving_seconds(node)
        time.sleep(BASELINE_SECONDS)
        baseline = (nodes.serving_seconds(node) - before) / BASELINE_SECONDS

        early.command("reset")
        before = nodes.serving_seconds(node)
        crowd.command("dial", rate)
        seen = crowd.watch(crowd.have_joined, limit_seconds)
        used = nodes.serving_seconds(node) - before
        report = crowd.command("report")
        joined, spent = report["joined"], used - baseline * report["seconds"]
        return {
            "phones": count, "joined": joined,
            "all_joined_s": report["last_join_s"] if joined == count else None,
            "joined_each_second": each_second(seen, "joined"),
            **some(report, "dials", "joins_", "join_", "departures", "resubscriptions", "dismissed",
                   "first_error"),
            "server_cpu_s": round(used, 2), "baseline_busy": round(baseline, 3),
            "cpu_us_a_join": round(spent / joined * 1e6) if joined else None,
            "early_viewers": requests(early.finish()),
            "generator": effort(report, rate != AT_ONCE), "admission": nodes.admission(node)}


def calmly(setting: Setting, count: int, rate: float | None = None) -> Figures:
    rate = rate or calm_rate(setting, "viewers")
    return {"rate": rate} | arrive(setting, count, rate, count / rate + 30)


def measure(setting: Setting, count: int, calm_count: int, rate: float | None,
            limit_seconds: float) -> Figures:
    calm = calmly(setting, min(count, calm_count), rate)
    herd = arrive(setting, count, AT_ONCE, limit_seconds)
    costs = herd["cpu_us_a_join"], calm["cpu_us_a_join"]
    return {"calm": calm, "herd": herd,
            "cpu_ratio": round(costs[0] / costs[1], 2) if all(costs) else None}
