"""Shows for `downpour load`: those that measure work between nodes, and one for the comparison."""

import re
from pathlib import Path
from typing import Any

from ..show.site import NO_HABITS

Fields = dict[str, Any]
EXAMPLE = Path(__file__).resolve().parents[3] / "simulator/scenarios/shows/evening.yaml"
VIEWERS, LEAD_S = 1000, 2
RAIN = {"name": "rain", "kind": "rain", "packets": 100_000, "amount": 10_000_000, "funded": True}
# In all probes but `join`, the viewers arrive during this part, which is not measured.
LEAD = {"kind": "show", "name": "room", "viewers": VIEWERS, "join": "1500ms",
        "duration": f"{LEAD_S}s", "page": False, "mix": NO_HABITS}
NAMES = ("join", "hops", "gifts", "taps")


def example(viewers: int) -> str:
    # `--users` would also shrink the rain, until it is too small for a layout.
    return re.sub(r"(?m)^viewers: .*", f"viewers: {viewers}", EXAMPLE.read_text())


def probe(name: str, reads_per_second: float, seconds: float) -> Fields:
    """Each does one thing, at a rate that follows from that of a busy node's `wallet.info`."""
    ms = round(1000 * seconds)
    show = LEAD | {"duration": f"{1000 * LEAD_S + ms}ms"}

    def repeating(call: str, per_second: float) -> Fields:
        every_ms = max(100, round(1000 * VIEWERS / per_second))
        return show | {"mix": {**NO_HABITS, call: {
            "share": 1, "every": f"{every_ms}ms", "from": f"{LEAD_S}s"}}}

    if name == "join":
        return LEAD | {"viewers": min(5000, round(reads_per_second / 16 * seconds)),
                       "join": f"{ms - 200}ms", "duration": f"{ms}ms"}
    if name == "hops":
        return repeating("wallet.info", reads_per_second / 3)
    if name == "gifts":
        # Too few for a crowded room, so that each is a flush of its shard.
        return repeating("gift.send", min(700, reads_per_second / 20))
    pause_ms = round(2000 * VIEWERS / (reads_per_second / 5))
    return show | {"pools": [RAIN | {
        "opens": f"{LEAD_S}s", "taps": 100, "limit": 100,
        "reaction": {"uniform": {"from": "0ms", "to": f"{pause_ms}ms"}}}]}


def busy_show(viewers: int) -> Fields:
    """The page's own reads and the default mix, but with many more likes, gifts and taps."""
    return {"kind": "show", "name": "busy", "viewers": viewers, "join": "6s", "duration": "15s",
            "mix": {"room.like": {"share": 1, "every": "1s"},
                    "gift.send": {"share": 0.05, "every": "5s"}},
            "pools": [RAIN | {"opens": "7s", "taps": 2, "limit": 2,
                              "reaction": {"uniform": {"from": "0s", "to": "4s"}}}]}
