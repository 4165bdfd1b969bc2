"""A cluster with its MariaDB, the counters that the parts read, and `downpour load` against it."""

import itertools
import json
import os
import resource
import signal
import subprocess
import sys
import tempfile
import time
from argparse import Namespace
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ..calls import fields
from ..database import program
from ..fleet.cluster import StoredCluster
from ..fleet.model import OURS, Shape
from ..fleet.rounds import Clocks
from ..process import BenchError, die_with_parent
from ..rows import Context
from ..tokens import KEY

SHARDS = 256
# A few phones stand for many, so a user's calls have no limit.
UNLIMITED = {"DOWNPOUR_ROOM_CHAT_RATE": "0", "DOWNPOUR_ROOM_CALL_RATE": "0"}
NO_HABITS = {name: {"share": 0}
             for name in ("room.like", "chat", "gift.send", "gift.top", "rain.top")}


@dataclass(frozen=True)
class Played:
    report: dict[str, Any]
    # At the first arrival, at each mark, and at the end of the show.
    clocks: list[Clocks]
    # Each event loop's CPU time, from the last of those moments before the end.
    loops_s: list[float]

    def count(self, request: str, field: str = "count") -> int:
        return int(self.report["requests"].get(request, {}).get(field, 0))

    def unserved(self) -> str:
        """The requests without a result, with the codes of their errors."""
        return ", ".join(
            f"{name} {one['count'] - one['served']} ({' '.join(one['errors']) or 'no reply'})"
            for name, one in self.report["requests"].items() if one["served"] < one["count"]
        ) or "none"

    def require_correct(self) -> None:
        if failed := [check["name"] for check in self.report["checks"] if not check["holds"]]:
            raise BenchError(f"these checks failed: {'; '.join(failed)}")


class Site(StoredCluster):
    def __init__(self, context: Context, options: Namespace, nodes: int, stack: ExitStack,
                 loops: int = 1, shards: int = SHARDS, env: Mapping[str, str] | None = None,
                 tls: tuple[Path, Path] | None = None) -> None:
        super().__init__(context, options, Shape(OURS, nodes, shards, loops), stack, env, tls)
        self.prefixes = (f"s{number}-" for number in itertools.count())

    def loop_seconds(self) -> list[float]:
        """The CPU time of each event loop, node by node, without the nodes' other threads."""
        seconds = []
        for server in self.servers:
            loops_ns = []
            for thread in sorted(Path(f"/proc/{server.pid}/task").iterdir()):
                try:
                    if (thread / "comm").read_text().startswith("loop-"):
                        loops_ns.append(int((thread / "schedstat").read_text().split()[0]))
                except (FileNotFoundError, ProcessLookupError):
                    continue
            if not any(loops_ns):
                raise BenchError(f"/proc has no CPU time for the event loop of {server.name}")
            seconds += [ns / 1e9 for ns in loops_ns]
        return seconds

    def primaries(self) -> dict[int, str]:
        return {int(row["shard"]): row["node"] for row in map(fields, self.call("SHARDS"))}

    def play(self, scenario: str, marks_s: Sequence[float] = (),
             is_routed: bool = True) -> Played:
        """Measures from the first arrival to the show's end, without set-up and final checks."""
        prefix = next(self.prefixes)
        path, output = self.directory / "show.yaml", self.directory / "report.json"
        path.write_text(scenario)
        words = [str(self.binary), "load", str(path), "--json", "--play-money", "--prefix", prefix,
                 "--feed-consumers"]
        if not is_routed:
            words.append("--no-route")
        for listener in ("resp", "http", "admin"):
            words += [f"--{listener}", ",".join(f"127.0.0.1:{one[listener]}" for one in self.ports)]
        with output.open("w") as report, subprocess.Popen(
                words, stdin=subprocess.DEVNULL, stdout=report, stderr=subprocess.PIPE, text=True,
                env={**os.environ, "DOWNPOUR_TOKEN_KEY": KEY}, preexec_fn=die_with_parent) as load:
            try:
                _await_note(load, "viewers are coming")
                clocks, loops = [Clocks.read(self)], self.loop_seconds()
                for mark in marks_s:
                    time.sleep(max(0, clocks[0].wall_s + mark - time.monotonic()))
                    clocks.append(Clocks.read(self))
                    loops = self.loop_seconds()
                _await_note(load, "the show has ended")
                clocks.append(Clocks.read(self))
                loops = [after - before for after, before in zip(self.loop_seconds(), loops)]
                notes = load.communicate()[1]
            finally:
                load.kill()
                for server in self.servers:
                    server.require_alive()
        if not (text := output.read_text()):
            raise BenchError(f"downpour load gave no report: {notes}")
        return Played(json.loads(text), clocks, loops)


@contextmanager
def machine(options: Namespace) -> Iterator[Context]:
    """Gives the servers one core and this process another, and makes a scratch directory."""
    cores = sorted(os.sched_getaffinity(0))
    if len(cores) < 2:
        sys.exit("show: the servers and the load need a core each")
    if not program("mariadbd"):
        sys.exit("show: mariadbd is missing; run ./topology/install-packages bench")
    for name in [name for name in os.environ if name.startswith("DOWNPOUR_")]:
        del os.environ[name]
    os.sched_setaffinity(0, {cores[1]})
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(prefix="show-", dir=options.scratch) as scratch:
        yield Context(Path(options.binary), Path(scratch), cores[0], cores[1], quick=False)


def _await_note(load: "subprocess.Popen[str]", words: str) -> None:
    notes = ""
    for line in load.stderr or ():
        if words in line:
            return
        notes += line
    raise BenchError(f"downpour load ended early: {notes}")
