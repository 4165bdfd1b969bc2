"""A self-contained SVG of the requests served against those offered."""

import math

from ..chart import COLOUR, STYLE, text
from .overload import SIDES
from .setting import Figures

WIDTH, HEIGHT = 760, 480
LEFT, RIGHT, TOP, BOTTOM = 76, 730, 110, 420
COLOURS = {"ours": COLOUR, "peer": "#d9822b"}


def ticks(most: float) -> list[int]:
    """Round numbers from 0 to beyond `most`."""
    unit = 10 ** max(0, math.floor(math.log10(max(most, 1) / 8)))
    size = next(unit * one for one in (1, 2, 5, 10) if most / (unit * one) <= 8)
    return [size * at for at in range(int(most // size) + 2)]


def plot(curves: Figures, title: str, method: str) -> str:
    """A hollow point is one at which the generator fell behind its schedule."""
    steps = [step for curve in curves.values() for step in curve["steps"]]
    across = ticks(max(step["offered_a_second"] for step in steps))
    up = ticks(max(step["served_a_second"] for step in steps))

    def x(rate: float) -> float:
        return round(LEFT + rate / across[-1] * (RIGHT - LEFT), 1)

    def y(rate: float) -> float:
        return round(BOTTOM - rate / up[-1] * (BOTTOM - TOP), 1)

    both = min(across[-1], up[-1])
    body = [text(x(rate), BOTTOM + 18, f"{rate:,}", "small", "middle") for rate in across]
    for rate in up:
        body += [f'<path d="M{LEFT} {y(rate)}H{RIGHT}" stroke="#888" stroke-opacity=".3"/>',
                 text(LEFT - 8, y(rate) + 4, f"{rate:,}", "small", "end")]
    body.append(f'<path d="M{LEFT} {BOTTOM}L{x(both)} {y(both)}" stroke="#888" '
                'stroke-dasharray="4 4"/>')
    for at, (side, curve) in enumerate(curves.items()):
        colour, left = COLOURS[side], 16 + 330 * at
        points = [(x(step["offered_a_second"]), y(step["served_a_second"]),
                   step["generator"]["kept_schedule"]) for step in curve["steps"]]
        line = " ".join(f"{point[0]},{point[1]}" for point in points)
        body += [
            f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2"/>',
            *(f'<circle cx="{cx}" cy="{cy}" r="4" stroke="{colour}" stroke-width="2" '
              f'fill="{colour if is_punctual else "none"}"/>' for cx, cy, is_punctual in points),
            f'<rect x="{left}" y="68" width="14" height="4" fill="{colour}"/>',
            text(left + 20, 75, f"{SIDES[side]}: peak {curve['peak_a_second']:,} a second")]
    note = "" if all(step["generator"]["kept_schedule"] for step in steps) else (
        " (hollow: the generator fell behind)")
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {HEIGHT}" '
        f'width="{WIDTH}" height="{HEIGHT}" role="img">',
        f"<title>{title}</title><style>{STYLE}</style>",
        f'<rect class="page" width="{WIDTH}" height="{HEIGHT}" fill="#fff"/>',
        text(16, 30, title, "title"), text(16, 50, method, "small"),
        text(16, TOP - 12, "served a second, within 5 s", "small"),
        text((LEFT + RIGHT) / 2, BOTTOM + 42, f"offered a second{note}", "small", "middle"),
        *body, "</svg>", ""])
