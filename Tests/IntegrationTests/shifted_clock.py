"""A wall clock for one process that a test can step while it runs (see shifted_clock.c)."""

import ctypes
import mmap
import subprocess
from pathlib import Path

MINUTE_MS = 60_000
HOUR_MS = 60 * MINUTE_MS
YEAR_MS = 365 * 24 * HOUR_MS


class ShiftedClock:
    """Processes that are started with `env` read the machine's wall clock plus the shift."""

    def __init__(self, directory, name="clock", shift_ms=0):
        library, path = Path(directory) / "shifted_clock.so", Path(directory) / f"{name}.shift"
        if not library.exists():
            source = Path(__file__).with_suffix(".c")
            subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, source], check=True)
        path.write_bytes(bytes(8))
        with path.open("r+b") as file:
            # One aligned store, so that a process never reads half of a change.
            self._shift = ctypes.c_int64.from_buffer(mmap.mmap(file.fileno(), 8))
        self.env = {"LD_PRELOAD": str(library), "SHIFTED_CLOCK": str(path)}
        self.shift(shift_ms)

    @classmethod
    def of(cls, node, shift_ms=0):
        """Gives a node a clock of its own from its next start on."""
        clock = cls(node.directory.parent, node.directory.name, shift_ms)
        node.env = {**(node.env or {}), **clock.env}
        return clock

    def shift(self, ms):
        """Steps the clock to `ms` ahead of the machine's; 0 corrects it."""
        self._shift.value = ms
