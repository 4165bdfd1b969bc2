"""Reads what the nodes have used."""

import re
import time
from dataclasses import dataclass
from pathlib import Path

from ..calls import page
from ..fleet.rounds import Clocks
from ..fleet.speed import speedometer
from ..process import BenchError, Server
from ..resp import Connection
from ..show.site import Site


def metric(site: Site, name: str) -> list[float]:
    """By node, the sum of the series that begin with `name`."""
    pages = (page(node, "/metrics") for node in site.nodes)
    return [sum(map(float, re.findall(rf"(?m)^{re.escape(name)}\S* (\S+)", text)))
            for text in pages]


def journal_bytes(data: Path) -> int:
    """What a node has written to its segments, which begin as zeros."""
    total = 0
    for path in data.rglob("*-*-*.log"):
        with path.open("rb") as file:
            while written := file.read(1 << 16).rstrip(b"\0"):
                total += len(written)
    return total


def pipeline(connection: Connection, commands: list[str]) -> None:
    """Sends commands 200 at a time."""
    for start in range(0, len(commands), 200):
        lines = "".join(f"{command}\r\n" for command in [*commands[start:start + 200], "PING"])
        connection.socket.sendall(lines.encode())
        replies = b""
        while not replies.endswith(b"+PONG\r\n"):
            replies += (data := connection.socket.recv(1 << 16))
            if not data or b"\n-" in b"\n" + replies:
                raise BenchError(f"{commands[start]} or a later command failed: {replies[-200:]!r}")


def _wakes(server: Server) -> int:
    for thread in Path(f"/proc/{server.pid}/task").iterdir():
        try:
            if (thread / "comm").read_text().startswith("loop-"):
                return int((thread / "status").read_text().split("\nvoluntary_ctxt")[1].split()[1])
        except (FileNotFoundError, ProcessLookupError):
            continue
    raise BenchError(f"{server.name} has no event loop")


@dataclass(frozen=True)
class Reading:
    clocks: Clocks
    loops_s: list[float]
    # By node: how often its first loop has slept.
    wakes: list[int]

    @property
    def threads_s(self) -> float:
        return self.clocks.servers_s - sum(self.loops_s)


class Meter:
    """A cluster whose idle work is known."""

    def __init__(self, site: Site) -> None:
        self.site, self.speed = site, speedometer(site.context.server_core)
        time.sleep(1.5)
        self.idle = Reading(Clocks(1, 0, 0), [0.0 for _ in site.loop_seconds()], [])
        start = self.read()
        time.sleep(2)
        self.idle = self.since(start)

    def read(self) -> Reading:
        return Reading(Clocks.read(self.site), self.site.loop_seconds(),
                       [_wakes(server) for server in self.site.servers])

    def since(self, start: Reading) -> Reading:
        """Without the CPU time of idle work."""
        now = self.read()
        clocks = now.clocks - start.clocks
        loops_s = [after - before for after, before in zip(now.loops_s, start.loops_s)]
        return Reading(clocks.without(self.idle.clocks), self.above_idle(loops_s, clocks.wall_s),
                       [after - before for after, before in zip(now.wakes, start.wakes)])

    def above_idle(self, loops_s: list[float], wall_s: float) -> list[float]:
        return [round(cpu_s - idle_s * wall_s / self.idle.clocks.wall_s, 4)
                for cpu_s, idle_s in zip(loops_s, self.idle.loops_s)]

    def await_store(self) -> None:
        """Waits until the database and the nodes' other threads are about idle, or for 10 s."""
        for _ in range(25):
            start = self.read()
            time.sleep(0.4)
            used = self.since(start)
            if used.clocks.database_s + used.threads_s < 0.02:
                return

    def journal_bytes(self) -> list[int]:
        return [journal_bytes(self.site.directory / name) for name in self.site.names]
