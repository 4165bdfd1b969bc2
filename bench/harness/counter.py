"""Reads what counter.c counts inside the nodes. That takes none of their CPU."""

import mmap
import os
from collections.abc import Iterable
from contextlib import ExitStack

from .generators import compiled
from .rows import Context

# The layout of `struct counts`, in words of 8 bytes.
PORTS, THREADS, LINE = 65536, 4096, 8
SIZE_BYTES = 8 * (PORTS + THREADS * LINE + 1)


class Counter:
    """Adds up all processes that are started with `env`."""

    def __init__(self, context: Context, stack: ExitStack) -> None:
        file = os.memfd_create("counter")
        stack.callback(os.close, file)
        os.ftruncate(file, SIZE_BYTES)
        self.words = memoryview(mmap.mmap(file, SIZE_BYTES)).cast("Q")
        self.env = {"LD_PRELOAD": str(compiled("counter", context.scratch)),
                    "BENCH_COUNTER": f"/proc/{os.getpid()}/fd/{file}"}

    def allocations(self) -> int:
        return sum(self.words[PORTS:PORTS + THREADS * LINE:LINE])

    def writes(self, ports: Iterable[int]) -> int:
        """The system calls that wrote to either end of a connection to one of these ports."""
        return sum(self.words[port] for port in ports)
