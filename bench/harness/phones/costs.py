"""The server's CPU for one join, one grab and one shed request."""

from dataclasses import replace

from ..calls import page
from . import join, nodes
from .credentials import CERTIFICATES, TOKENS
from .generator import AT_ONCE, calm_rate, phones
from .overload import WINDOW, saturate
from .setting import Figures, Setting

BURSTS = 4


def grab_us(setting: Setting, count: int) -> float:
    """An HTTP grab with a new token, on a saturated node."""
    with nodes.single(setting) as node, phones(setting, "http", WINDOW, node.http_port) as crowd:
        warm = max(1, count // 10)
        crowd.prepare_tokens(warm + count)
        crowd.join(calm_rate(setting, "http"))
        saturate(crowd, warm)
        before = nodes.serving_seconds(node)
        saturate(crowd, count)
        return round((nodes.serving_seconds(node) - before) / count * 1e6, 1)


def shed(setting: Setting, count: int, served_us: float) -> Figures | None:
    """Bursts at a node that lets phones wait only briefly, less the cost of those that it served.

    None if the executable does not shed.
    """
    with nodes.single(setting) as node:
        if "downpour_admission_" not in page(node, "/metrics"):
            return None
    with (nodes.single(setting, ["--max-wait", "50ms"]) as node,
          phones(setting, "http", count, node.http_port) as crowd):
        crowd.prepare_tokens(BURSTS * count)
        crowd.join(calm_rate(setting, "http"))
        before, reports = nodes.serving_seconds(node), []
        for _ in range(BURSTS):
            crowd.offer(AT_ONCE, count)
            reports.append(crowd.drain())
        used_us = (nodes.serving_seconds(node) - before) * 1e6
    rejected, served = (sum(report[name] for report in reports) for name in ("shed", "served"))
    return {"shed": rejected, "served": served,
            "cpu_us": round((used_us - served * served_us) / rejected, 1) if rejected else None}


def measure(setting: Setting, joins: int, grabs: int, burst: int) -> Figures:
    """Joins and shed requests have the setting's kind of token; TLS has its certificate."""
    plain = replace(setting, certificate="none")
    join_us = {kind: join.calmly(replace(setting, certificate=kind), joins)["cpu_us_a_join"]
               for kind in CERTIFICATES}
    grab = {name: {kind: grab_us(replace(one, token=kind), grabs) for kind in TOKENS}
            for name, one in {"plain": plain, "tls": setting}.items()
            if name == "plain" or setting.uses_tls}
    return {"join_cpu_us": join_us, "grab_cpu_us": grab,
            "shed_without_tls": shed(plain, burst, grab["plain"][setting.token])}
