"""Drives phones.c, whose head describes the commands."""

import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from ..process import BenchError, die_with_parent
from . import credentials
from .setting import Figures, Setting

AT_ONCE = 1e9
# For an offer that lasts until `finish`.
ENDLESS = 10**9
# How long a phone waits for a connection or a reply.
TIMEOUT_SECONDS = 5
POLL_SECONDS = 0.05
# The generator has kept its schedule if 99 % of its dials and arrivals were at most this late.
PUNCTUAL_MS = 20
FAILURES = ("served_late", "shed", "unavailable", "timed_out", "cut", "no_connection", "other")


class Phones:
    """One running generator."""

    def __init__(self, setting: Setting, process: subprocess.Popen[str], count: int) -> None:
        self.setting, self.process, self.count = setting, process, count

    def command(self, *words: object) -> Figures:
        assert self.process.stdin and self.process.stdout and self.process.stderr
        # If the generator has exited, its reason follows.
        with suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), " ".join(map(str, words)).encode() + b"\n")
        line = self.process.stdout.readline()
        if not line:
            raise BenchError(f"the generator failed: {self.process.stderr.read()[:1000].strip()}")
        figures: Figures = json.loads(line)
        return figures

    def prepare_tokens(self, count: int) -> None:
        """Makes sure of `count` more tokens. Signing takes time, so do it before a measurement."""
        needed = self.command("status")["next_token"] + count
        self.command("tokens", credentials.tokens(self.setting, max(needed, 1)))

    def offer(self, rate: float, count: int, reservation_percent: int = 0, retries: bool = False,
              window: int = 0) -> None:
        self.command("offer", rate, count, reservation_percent, int(retries), window)

    def watch(self, is_done: Callable[[Figures], bool], seconds: float) -> list[Figures]:
        """The counters over time, until they are as wanted or the time is up."""
        deadline, seen = time.monotonic() + seconds, [self.command("status")]
        while not is_done(seen[-1]) and (left := deadline - time.monotonic()) > 0:
            time.sleep(min(POLL_SECONDS, left))
            seen.append(self.command("status"))
        return seen

    def have_joined(self, status: Figures) -> bool:
        return bool(status["joined"] == self.count)

    def await_joined(self) -> None:
        if not self.have_joined(self.watch(self.have_joined, 120)[-1]):
            raise BenchError(f"{self.count} calm phones did not all join: {self.command('report')}")

    def join(self, rate: float) -> None:
        """Brings all phones in before a measurement."""
        self.command("dial", rate)
        self.await_joined()

    def drain(self, seconds: float = 2 * TIMEOUT_SECONDS) -> Figures:
        """Waits until every request has arrived and ended, and reports."""
        self.watch(lambda status: not status["unfinished"], seconds)
        return self.command("report")

    def finish(self) -> Figures:
        """Ends the arrivals, waits for the replies, and reports."""
        self.command("stop")
        return self.drain()


@contextmanager
def phones(setting: Setting, kind: str, count: int, port: int,
           first_token: int = 0) -> Iterator[Phones]:
    """`count` viewers or HTTP phones, not dialling yet, on the generator's core."""
    argv = ["taskset", "-c", setting.context.client_core, setting.program("phones"), kind,
            "tls" if setting.uses_tls else "plain", count, first_token]
    with subprocess.Popen(
            [str(word) for word in argv], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, text=True, errors="replace",
            preexec_fn=die_with_parent) as process:
        running = Phones(setting, process, count)
        running.command("ports", port)
        running.prepare_tokens(count if kind == "viewers" else 0)
        yield running


def calm_rate(setting: Setting, kind: str) -> float:
    """Dials a second that leave a core time to spare."""
    if setting.uses_tls:
        return 400 if setting.certificate == "rsa2048" else 800
    return 2000 if kind == "viewers" else 8000


def some(report: Figures, *prefixes: str) -> Figures:
    """The figures whose names begin so."""
    return {name: value for name, value in report.items() if name.startswith(prefixes)}


def requests(report: Figures) -> Figures:
    """What became of the requests."""
    return {"failures": sum(report[name] for name in FAILURES),
            **some(report, "arrivals", "served", "replayed", "retries", "first_error", *FAILURES)}


def effort(report: Figures, is_scheduled: bool = True) -> Figures:
    """The generator's own load. A crowd that comes at once has no schedule, only a duration."""
    figures = {"cpu_s": report["generator_cpu_s"],
               "busy": round(report["generator_cpu_s"] / report["seconds"], 2)}
    if not is_scheduled:
        return figures | {"all_sent_ms": report["lag_max_ms"]}
    return figures | {"lag_p99_ms": report["lag_p99_ms"],
                      "kept_schedule": report["lag_p99_ms"] <= PUNCTUAL_MS}


def each_second(seen: list[Figures], name: str) -> list[int]:
    """A counter's last value in each second."""
    by_second = {int(status["seconds"]): status[name] for status in seen}
    values = [by_second.get(0, 0)]
    for second in range(1, max(by_second) + 1):
        values.append(by_second.get(second, values[-1]))
    return values
