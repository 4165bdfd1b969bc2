"""Archiving on a kernel whose pages have 64 KiB, which large_pages.c emulates."""

import subprocess
from pathlib import Path

from node import eventually
from resp import encode
from test_archive import ARCHIVE, archived

USERS = 60_000


def test_archiving_discards_only_its_own_pages(directory, start_node):
    library, source = directory / "large_pages.so", Path(__file__).with_name("large_pages.c")
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, source], check=True)
    # /proc still counts the real pages, so the node would overrate its memory.
    node = start_node("--max-memory", "off", "--cores", 1,
                      env=ARCHIVE | {"LD_PRELOAD": str(library)})
    with node.resp() as resp:
        def grab(rain, first):
            users = range(first, first + 1_000)
            resp.send(b"".join(encode("RAIN.GRAB", rain, user) for user in users))
            return [resp.read()[1:3] for _ in users]

        for rain in ("gone", "kept"):
            resp.call("RAIN.CREATE", rain, "AMOUNT", 100 * USERS, "COUNT", USERS + 1, "SLICES", 1,
                      "DURABILITY", "memory")
        # The two rains' tables are neighbours in the heap.
        wins = {}
        for first in range(0, USERS, 1_000):
            grab("gone", first)
            wins[first] = grab("kept", first)
        resp.call("RAIN.CLOSE", "gone")
        eventually(lambda: archived([node]) == 1, 120, "the archive")
        eventually(lambda: "discarded" in node.log(), what="discarded pages")
        for first, won in wins.items():
            assert grab("kept", first) == won
    assert "a part of a page" not in node.log()
