"""Follows the speed of the servers' core, which a cloud VM's neighbours can halve for a while."""

import functools
import math
import os
import statistics
import threading
import time
from collections import deque

# Servers wait for memory more than the computation does, so they slow down less: by 1.8 times
# when it takes 2.4 times as long.
SENSITIVITY = 0.7


class Speedometer:
    """Times the same short computation 20 times a second, on the CPU clock of a thread."""

    def __init__(self, core: int) -> None:
        self.samples: deque[tuple[float, int]] = deque(maxlen=100_000)
        threading.Thread(target=self._run, args=(core,), daemon=True).start()
        while len(self.samples) < 20:
            time.sleep(0.1)

    def _run(self, core: int) -> None:
        os.sched_setaffinity(0, {core})
        while True:
            # The first pass fills the caches that the servers have used.
            for count in (1_000, 5_000):
                start = time.thread_time_ns()
                sum(number * number for number in range(count))
            self.samples.append((time.monotonic(), time.thread_time_ns() - start))
            time.sleep(0.05)

    def slowness(self, from_s: float, to_s: float) -> float:
        """Proportional to the CPU time that a server took for the same work in that interval."""
        samples = self.samples.copy()
        within = [ns for at_s, ns in samples if from_s <= at_s <= to_s] or [samples[-1][1]]
        return math.pow(statistics.harmonic_mean(within), SENSITIVITY)

    def undisturbed(self) -> float:
        """The slowness of the fastest fiftieth of the run so far."""
        times_ns = sorted(ns for _, ns in self.samples.copy())
        return math.pow(times_ns[len(times_ns) // 50], SENSITIVITY)


@functools.cache
def speedometer(core: int) -> Speedometer:
    return Speedometer(core)
