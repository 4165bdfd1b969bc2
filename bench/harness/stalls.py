"""When the machine itself stood still: the host takes a virtual machine's cores away now and then.

As jHiccup does it: on each core a thread that comes before all others sleeps a millisecond at a time, and
notes when it woke too late.
"""

import bisect
import os
import subprocess
import sys
import tempfile
import time
from array import array

SLEEP_NS = 1_000_000
LATE_NS = 500_000


def watch(core):
    """Prints between which moments (monotonic, ns) the core did nothing, as long as its parent lives."""
    os.sched_setaffinity(0, {core})
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(50))
    before = time.monotonic_ns()
    parent = os.getppid()
    while os.getppid() == parent:
        time.sleep(SLEEP_NS / 1e9)
        now = time.monotonic_ns()
        if now - before > SLEEP_NS + LATE_NS:
            os.write(1, b"%d %d\n" % (before, now))
        before = now


class Watch:
    """Watches all cores from its start to its `end`."""

    def __init__(self):
        # Not a pipe: it is full after 2,000 lines, and whoever waits for it sees nothing more.
        self.notes = tempfile.TemporaryFile("a+", dir="/dev/shm")
        self.watchers = [subprocess.Popen([sys.executable, __file__, str(core)], stdout=self.notes)
                         for core in os.sched_getaffinity(0)]

    def end(self, aftermath=1):
        """The moments at which a core stood still, and after each `aftermath` times as long, in which what had
        piled up was answered: (start, end), sorted, apart from each other."""
        found = []
        for watcher in self.watchers:
            watcher.kill()
            watcher.wait()
        with self.notes:
            self.notes.seek(0)
            for line in self.notes:
                start, end = map(int, line.split())
                found.append((start, end + aftermath * (end - start)))
        apart = []
        for start, end in sorted(found):
            if apart and start <= apart[-1][1]:
                apart[-1] = (apart[-1][0], max(end, apart[-1][1]))
            else:
                apart.append((start, end))
        return apart


def without(stalls, start, end):
    """How much of a time, in ns, no stall fell into."""
    near = stalls[max(0, bisect.bisect(stalls, (start,)) - 1):bisect.bisect(stalls, (end,))]
    return end - start - sum(max(0, min(end, until) - max(start, since)) for since, until in near)


def calm_latencies(path, stalls):
    """Of the answers in a file of `load-worker --answers`: microseconds, sorted, of those that no stall
    fell into."""
    words = array("Q")
    with open(path, "rb") as file:
        words.frombytes(file.read())
    calm, place = [], 0
    for moment, latency in zip(words[0::2], words[1::2]):
        while place < len(stalls) and stalls[place][1] < moment - latency * 1000:
            place += 1
        if place == len(stalls) or moment < stalls[place][0]:
            calm.append(latency)
    return sorted(calm)


if __name__ == "__main__":
    watch(int(sys.argv[1]))
