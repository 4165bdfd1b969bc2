"""Sizes of a store's tables and of folders, and the settings that an executable knows."""

import re
import sqlite3
import subprocess
from collections import Counter
from contextlib import closing, suppress
from pathlib import Path

from ..rows import Context


def tables(store: Path) -> Counter[str]:
    """The bytes of each table's pages, with its indexes. Free pages are left out."""
    with closing(sqlite3.connect(f"file:{store}?mode=ro", uri=True, timeout=60)) as database:
        return Counter(dict(database.execute(
            "SELECT tbl_name, sum(pgsize) FROM dbstat('main', 1) JOIN sqlite_master USING (name) "
            "GROUP BY 1").fetchall()))


def folder_bytes(folder: Path) -> int:
    total = 0
    for path in folder.iterdir():
        with suppress(FileNotFoundError):
            total += path.stat().st_size
    return total


def known_options(context: Context, settings: dict[str, str]) -> list[str]:
    """Leaves out the settings that an earlier release lacks, and says so."""
    text = subprocess.run([str(context.binary), "node", "--help"], capture_output=True, text=True,
                          check=True).stdout
    known = set(re.findall(r"^  (--[a-z-]+)", text, re.MULTILINE))
    if unknown := [name for name in settings if name not in known]:
        print(f"this executable has no {', '.join(unknown)}")
    return [word for pair in settings.items() if pair[0] in known for word in pair]
