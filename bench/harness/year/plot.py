"""Draws one panel for each series of daily figures."""

WIDTH, HEIGHT, LEFT, TOP, COLUMNS = 340, 130, 60, 40, 2
CELL_WIDTH, CELL_HEIGHT = WIDTH + LEFT + 30, HEIGHT + TOP + 30


def panel(name: str, values: list[float], base_day: int) -> str:
    top, step = max(values) or 1, WIDTH / (len(values) - 1)
    points = " ".join(f"{day * step:.1f},{HEIGHT * (1 - value / top):.1f}"
                      for day, value in enumerate(values))
    base = f"{(base_day - 1) * step:.1f}"
    return (f'<text y="-12" font-weight="bold">{name}</text>'
            f'<path d="M0 0V{HEIGHT}H{WIDTH}" fill="none" stroke="#555"/>'
            f'<path d="M{base} 0V{HEIGHT}" stroke="#aaa" stroke-dasharray="3"/>'
            f'<polyline points="{points}" fill="none" stroke="#c0392b" stroke-width="1.5"/>'
            f'<text x="-6" y="4" text-anchor="end">{top:.4g}</text>'
            f'<text x="-6" y="{HEIGHT + 4}" text-anchor="end">0</text>'
            f'<text x="{base}" y="{HEIGHT + 16}" text-anchor="middle">day {base_day}</text>'
            f'<text x="{WIDTH}" y="{HEIGHT + 16}" text-anchor="middle">day {len(values)}</text>')


def svg(series: dict[str, list[float]], base_day: int) -> str:
    rows = -(-len(series) // COLUMNS)
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{COLUMNS * CELL_WIDTH}" '
             f'height="{rows * CELL_HEIGHT}" font-family="sans-serif" font-size="12">',
             '<rect width="100%" height="100%" fill="white"/>']
    for place, (name, values) in enumerate(series.items()):
        row, column = divmod(place, COLUMNS)
        lines.append(f'<g transform="translate({column * CELL_WIDTH + LEFT} '
                     f'{row * CELL_HEIGHT + TOP})">{panel(name, values, base_day)}</g>')
    return "\n".join([*lines, "</svg>\n"])
