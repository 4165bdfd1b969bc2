"""Requests served against requests offered, from half of a server's peak to three times it."""

# Only useful replies within 5 s count, and a shed request is not repeated.

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from ..process import BenchError
from . import nodes
from .generator import AT_ONCE, Phones, calm_rate, effort, phones, requests
from .peer import peer
from .setting import Figures, Setting

SIDES = {"ours": "Downpour", "peer": "nginx, Lua and Redis"}
# Requests under way while the peak is found: enough to keep a core busy, too few to be shed.
WINDOW = 256


@dataclass
class Plan:
    connections: int
    factors: Sequence[float]
    seconds: float
    peak_requests: int
    reservation_percent: int


def saturate(crowd: Phones, count: int, reservation_percent: int = 0) -> Figures:
    """Serves `count` requests in a closed loop."""
    crowd.offer(AT_ONCE, count, reservation_percent, window=WINDOW)
    report = crowd.drain(120)
    if report["served"] != count or report["replayed"]:
        raise BenchError(f"of {count} requests in a closed loop, not all were served: {report}")
    return report


def step(crowd: Phones, plan: Plan, rate: float, cpu_seconds: Callable[[], float]) -> Figures:
    """Offers one rate.

    The rate served is the useful replies over the time until the last of them. So a server neither
    gains by queueing what it cannot serve, nor loses by replying in large batches.
    """
    crowd.await_joined()
    before = cpu_seconds()
    crowd.offer(rate, max(1, int(rate * plan.seconds)), plan.reservation_percent)
    status = crowd.watch(lambda _: False, plan.seconds)[-1]
    used = cpu_seconds() - before
    report = crowd.drain()
    serving_seconds = max(plan.seconds, report.get("last_served_s", 0))
    return {
        "offered_a_second": round(rate),
        "sent_a_second": round((status["arrivals"] - status["no_connection"]) / status["seconds"]),
        "served_a_second": round(report["served"] / serving_seconds),
        **requests(report), "server_busy": round(used / status["seconds"], 2),
        "generator": effort(report | status)}


def curve(setting: Setting, plan: Plan, port: int, cpu_seconds: Callable[[], float],
          add_packets: Callable[[int], None]) -> Figures:
    with phones(setting, "http", plan.connections, port) as crowd:
        warm = max(1, plan.peak_requests // 5)
        crowd.prepare_tokens(warm + plan.peak_requests)
        add_packets(warm + plan.peak_requests)
        crowd.join(calm_rate(setting, "http"))
        saturate(crowd, warm, plan.reservation_percent)
        report = saturate(crowd, plan.peak_requests, plan.reservation_percent)
        peak = plan.peak_requests / report["last_served_s"]

        needed = int(peak * plan.seconds * sum(plan.factors)) + len(plan.factors)
        crowd.prepare_tokens(needed)
        add_packets(needed)
        steps = []
        for factor in plan.factors:
            figures = step(crowd, plan, factor * peak, cpu_seconds)
            steps.append({"factor": factor,
                          "of_peak": round(figures["served_a_second"] / peak, 2), **figures})
        return {"peak_a_second": round(peak), "generator_busy_at_peak": effort(report)["busy"],
                "steps": steps}


def measure(setting: Setting, plan: Plan, sides: Sequence[str]) -> Figures:
    figures = {}
    if "ours" in sides:
        with nodes.single(setting) as node:
            figures["ours"] = curve(setting, plan, node.http_port,
                                    lambda: nodes.serving_seconds(node), lambda _: None)
            figures["ours"]["admission"] = nodes.admission(node)
    if "peer" in sides:
        with peer(setting) as other:
            figures["peer"] = curve(setting, plan, other.port, other.cpu_seconds, other.add_packets)
    return figures
