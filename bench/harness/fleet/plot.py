"""Draws the CPU of a grab against the number of nodes."""

import math

from .model import OURS, PEER, Load, Rows

WIDTH, HEIGHT = 340, 240
COLOURS = {(OURS, "plain"): "#c0392b", (OURS, "funded"): "#d68910", (PEER, "plain"): "#2c5f8a"}
DASHES = {"routed": "none", "any": "5 3"}
SERIES = [(side, Load(rain, route), f'stroke="{colour}" stroke-dasharray="{dashes}"', colour)
          for (side, rain), colour in COLOURS.items() for route, dashes in DASHES.items()]


def _panel(rows: Rows, figure: str, title: str) -> list[str]:
    sizes = sorted({shape.nodes for shape, _ in rows})
    top = 50 * math.ceil(max(row[figure] for row in rows.values()) / 50)
    lines = [f'<text y="-16" font-weight="bold">{title}</text>',
             f'<text x="{WIDTH / 2}" y="{HEIGHT + 34}" text-anchor="middle">nodes</text>']
    for step in range(6):
        level = HEIGHT * (5 - step) // 5
        lines.append(f'<path d="M0 {level}H{WIDTH}" stroke="#ddd"/>'
                     f'<text x="-6" y="{level + 4}" text-anchor="end">{top * step // 5}</text>')
    lines += [f'<text x="{WIDTH * nodes / sizes[-1]:.1f}" y="{HEIGHT + 16}" '
              f'text-anchor="middle">{nodes}</text>' for nodes in sizes]
    for side, load, stroke, colour in SERIES:
        points = sorted((WIDTH * shape.nodes / sizes[-1], HEIGHT * (1 - row[figure] / top))
                        for (shape, one), row in rows.items() if (shape.side, one) == (side, load))
        path = " ".join(f"{x:.1f},{y:.1f}" for x, y in points)
        lines.append(f'<polyline points="{path}" fill="none" {stroke}/>')
        lines += [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="3" fill="{colour}"/>' for x, y in points]
    return lines


def svg(rows: Rows) -> str:
    lines = ['<svg xmlns="http://www.w3.org/2000/svg" width="820" height="380" '
             'font-family="sans-serif" font-size="12" stroke-width="1.5">',
             '<rect width="100%" height="100%" fill="white"/>']
    for left, figure, title in ((50, "cpu_us", "CPU of a grab, µs"),
                                (455, "steady_us", "Without idle CPU, on an undisturbed core")):
        lines += [f'<g transform="translate({left} 40)">', *_panel(rows, figure, title), "</g>"]
    measured = {(shape.side, load) for shape, load in rows}
    for place, (side, load, stroke, _) in enumerate(one for one in SERIES if one[:2] in measured):
        x, y = 50 + 255 * (place // 2), 340 + 20 * (place % 2)
        name = "nginx and Redis" if side == PEER else f"Downpour, {load.rain}"
        route = "routed" if load.route == "routed" else "at any node"
        lines.append(f'<path d="M{x} {y}h24" {stroke}/>'
                     f'<text x="{x + 30}" y="{y + 4}">{name}, {route}</text>')
    return "\n".join([*lines, "</svg>\n"])
