"""Rows whose peer is a second Downpour executable (`--baseline`), to detect a regression."""

from dataclasses import replace
from pathlib import Path

from . import rows
from .generators import Sample
from .rows import OURS, Context, Row

SUFFIX = "-baseline"
ROWS = [
    replace(row, key=row.key + SUFFIX, peer="the baseline build")
    for row in rows.ROWS if row.key in ("resp32", "http", "journal32")
]


def sample(row: Row, context: Context, side: str, baseline: Path) -> Sample:
    """Measures our side of the original row; for the peer, with the baseline executable."""
    original = replace(row, key=row.key.removesuffix(SUFFIX))
    measure, close = rows.sampler(
        original, context if side == OURS else replace(context, binary=baseline))
    try:
        taken: Sample = measure(OURS)
        return taken
    finally:
        close()
