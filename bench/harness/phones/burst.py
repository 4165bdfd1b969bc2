"""Open connections at one node of three each send one grab at once."""

import time

from . import nodes
from .generator import AT_ONCE, ENDLESS, calm_rate, each_second, effort, phones, requests
from .setting import Figures, Setting

POLITE_CONNECTIONS = 500
POLITE_GRABS_A_SECOND = 100


def measure(setting: Setting, count: int, retries: bool, limit_seconds: float,
            after_seconds: float) -> Figures:
    """A polite client grabs at another node, from the burst until `after_seconds` after its end."""
    polite_grabs = int(POLITE_GRABS_A_SECOND * (limit_seconds + after_seconds + 10))
    with (nodes.cluster(setting) as trio,
          phones(setting, "http", count, trio.nodes[0].http_port) as crowd,
          phones(setting, "http", min(count, POLITE_CONNECTIONS), trio.nodes[1].http_port,
                 count) as polite):
        crowd.prepare_tokens(count)
        polite.prepare_tokens(polite_grabs)
        for group in (crowd, polite):
            group.join(calm_rate(setting, "http"))
        trio.settle()
        earlier, before = nodes.replicas(trio), nodes.serving_seconds(trio.nodes[0])

        polite.offer(POLITE_GRABS_A_SECOND, ENDLESS)
        crowd.offer(AT_ONCE, count, retries=retries)
        seen = crowd.watch(lambda status: not status["unfinished"], limit_seconds)
        used = nodes.serving_seconds(trio.nodes[0]) - before
        report = crowd.command("report")
        time.sleep(after_seconds)
        other = polite.finish()
        return {
            "phones": count, "burst": requests(report), "unfinished": report["unfinished"],
            "last_served_s": report.get("last_served_s"),
            "served_each_second": [
                sum(pair) for pair in zip(each_second(seen, "served"),
                                          each_second(seen, "served_late"))],
            "server_cpu_s": round(used, 2),
            "replica_changes": len(nodes.replicas(trio).keys() - earlier.keys()),
            "other_node": requests(other),
            "generator": effort(report, is_scheduled=False),
            "admission": nodes.admission(trio.nodes[0])}
