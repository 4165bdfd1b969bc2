"""Short shows for the calibration. Each does one thing, after a lead in which its viewers join."""

from dataclasses import dataclass, field
from typing import Any

from ..show.site import NO_HABITS

VIEWERS, LEAD_S, MEASURED_S = 1000, 3, 4
Fields = dict[str, Any]


@dataclass(frozen=True)
class Probe:
    # Requests a second, after the lead.
    rates: dict[str, float] = field(default_factory=dict)
    # A request that is sent early in the lead, to fill the list that the probe reads.
    filler: str | None = None
    pool: Fields | None = None
    is_routed: bool = True
    # True if the viewers join during the measurement, which then has no lead.
    is_join: bool = False

    def lead(self) -> Fields:
        """The show without the measured part."""
        mix: Fields = dict(NO_HABITS)
        if self.filler:
            mix[self.filler] = {"share": 0.1, "every": "1s", "until": "1500ms"}
        return {"kind": "show", "name": "room", "viewers": VIEWERS, "join": "1500ms",
                "duration": f"{LEAD_S}s", "page": False, "mix": mix,
                "pools": [self.pool] if self.pool and self.pool["opens"] == "0s" else []}

    def show(self) -> Fields:
        show = self.lead()
        if self.is_join:
            return show | {"join": f"{MEASURED_S * 1000 - 100}ms", "duration": f"{MEASURED_S}s"}
        for name, rate in self.rates.items():
            every_ms = min(round(1000 * VIEWERS / rate), 1000 * MEASURED_S)
            show["mix"][name] = {"share": round(min(1, rate * every_ms / 1000 / VIEWERS), 4),
                                 "every": f"{every_ms}ms", "from": f"{LEAD_S}s"}
        return show | {"duration": f"{LEAD_S + MEASURED_S}s",
                       "pools": [self.pool] if self.pool else []}


RAIN = {"name": "rain", "kind": "rain", "packets": 20_000, "amount": 2_000_000}
READS = 300
PROBES = {
    "quiet": Probe(),
    "join": Probe(is_join=True),
    "few pings": Probe({"ping": 250}),
    "pings": Probe({"ping": 1000}),
    "many pings": Probe({"ping": 8000}),
    "wallet.info": Probe({"wallet.info": READS}),
    "hops": Probe({"wallet.info": READS}, is_routed=False),
    "pushes": Probe({"chat": 20}),
    "gifts": Probe({"gift.send": 20}),
    "room.like": Probe({"room.like": READS}),
    "gift.list": Probe({"gift.list": READS}),
    "presence_stats": Probe({"presence_stats": READS}),
    "room.messages": Probe({"room.messages": READS}, filler="chat"),
    "gift.top": Probe({"gift.top": READS}, filler="gift.send"),
    "rain.top": Probe({"rain.top": READS}, pool={**RAIN, "opens": "0s", "reaction": "100ms"}),
    "stock.info": Probe({"stock.info": READS}, pool={
        "name": "sale", "kind": "sale", "opens": "0s", "units": 200, "price": 100, "share": 0.05,
        "reaction": "100ms", "payments": {"share": 0}}),
    "taps": Probe(pool={**RAIN, "opens": f"{LEAD_S}s", "funded": True, "taps": 2, "limit": 2,
                        "reaction": {"uniform": {"from": "0ms", "to": "1500ms"}}}),
}
