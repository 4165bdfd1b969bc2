"""The CPU of each kind of request. A second show sends one kind at a time, at the first's rate."""

import math
from dataclasses import astuple
from typing import Any

from ..fleet.rounds import Clocks
from .site import NO_HABITS, Played, Site

JOIN_S, SENDING_S = 4, 2
# The rest of a slot is for the pushes and rows that its requests cause.
SLOT_S = 3
# The seconds over which the example spreads each kind. Writes come first, to fill the lists.
HABITS = {"chat": 31, "gift.send": 31, "room.like": 31, "room.messages": 10, "presence_stats": 8,
          "gift.list": 8, "wallet.info": 20, "gift.top": 31, "rain.top": 31, "stock.info": 13,
          "ping": 31}
POOLS: dict[str, dict[str, Any]] = {
    "rain.grab": {"kind": "rain", "packets": 20_000, "amount": 2_000_000, "funded": True},
    "stock.reserve": {"kind": "sale", "units": 200, "price": 100, "share": 0.3,
                      "payments": {"after": "500ms"}},
}
LABELS = {"connect": "nodes, connect, subscribe", "stock.reserve": "stock.reserve, order.pay"}


def measure(site: Site, show: Played) -> None:
    viewers = site.options.viewers
    slots = ["idle", *POOLS, *filter(show.count, HABITS), "idle"]
    starts = [JOIN_S + 2 + SLOT_S * slot for slot in range(len(slots) + 1)]
    mix: dict[str, Any] = dict(NO_HABITS)
    pools = []
    for name, start in zip(slots, starts):
        if name in POOLS:
            pools.append({"name": name, "opens": f"{start * 1000 + 200}ms", **POOLS[name],
                          "reaction": {"uniform": {"from": "0ms", "to": "1500ms"}}})
        elif name in HABITS:
            every_ms = math.ceil(1000 * viewers * HABITS[name] / show.count(name))
            mix[name] = {"share": 1, "every": f"{min(every_ms, 3_600_000)}ms",
                         "from": f"{start}s", "until": f"{start + SENDING_S}s"}
    alone = site.play({"viewers": viewers, "join": f"{JOIN_S}s", "duration": f"{starts[-1]}s",
                       "page": False, "mix": mix, "pools": pools}, starts[:-1])
    alone.require_correct()
    spans = [after - before for before, after in zip(alone.clocks, alone.clocks[1:])]
    idle = Clocks(*map(sum, zip(astuple(spans[1]), astuple(spans[-1]))))
    noise = spans[1].without(spans[-1])
    rows = []
    for name, span in zip(["connect", *slots], spans):
        if sent := alone.count(name):
            used, each = span.without(idle), show.count(name) / viewers
            nodes_us, database_us = used.servers_s / sent * 1e6, used.database_s / sent * 1e6
            rows.append(((nodes_us + database_us) * each, each, nodes_us, database_us,
                         (used.servers_s + used.database_s) * 1000, name))
    print(f"  {'':26}{'a viewer sends':>15}{'µs each: nodes':>16}{'database':>10}"
          f"{'µs a viewer':>13}{'ms in its slot':>16}")
    for total, each, nodes_us, database_us, slot_ms, name in sorted(rows, reverse=True):
        print(f"  {LABELS.get(name, name):26}{each:15.2f}{nodes_us:16.0f}{database_us:10.0f}"
              f"{total:13.0f}{slot_ms:16.0f}")
    print(f"  {'sum':67}{sum(row[0] for row in rows):13.0f}")
    print("  noise: the two idle slots differ by "
          f"{abs(noise.servers_s + noise.database_s) * 1000:.0f} ms of CPU")
    others = show.report["requests"].keys() - {row[-1] for row in rows}
    print("  not measured alone:", ", ".join(
        f"{name} {show.count(name) / viewers:.2f}"
        for name in sorted(others - {"nodes", "subscribe", "order.pay"})))
