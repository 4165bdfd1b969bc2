"""Grabs, purchases and bans on one event loop, which a crowd's likes, chat and reads overload."""

import asyncio
import itertools
import json
import os
import random
import time
from argparse import Namespace
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

from ..downpour import Downpour
from ..generators import Generator, Sample, generator
from ..process import BenchError
from ..rows import Context
from .lone_node import lone_node
from .phone import Phone, token

PLAYERS, UNITS, PATIENCE_S = 100, 100_000, 30
# Each ban is an event for the whole room, so many of them would be a load of their own.
CALLS_PER_SECOND, BANS_PER_SECOND = 50, 4
FIRST_PLAYER, HOST, FIRST_BANNED = 100_000, 200_000, 300_000
SERVED, SHED = "served", "503"


@dataclass
class Tally:
    outcomes: Counter[str] = field(default_factory=Counter)
    served_ms: list[float] = field(default_factory=list)

    def text(self, max_wait_ms: int) -> str:
        text = (f"{self.outcomes[SERVED]} of {self.outcomes.total()} served, "
                f"{self.outcomes[SHED]} shed")
        for outcome in sorted(self.outcomes.keys() - {SERVED, SHED}):
            text += f", {self.outcomes[outcome]} got {outcome}"
        if times := sorted(self.served_ms):
            p99 = times[len(times) * 99 // 100]
            text += (f"; p50 {times[len(times) // 2]:.1f} ms, p99 {p99:.1f} ms: "
                     f"{p99 / max_wait_ms:.2f}x --max-wait")
        return text


class Players:
    """The users whose calls must be served. Each call returns its outcome."""

    def __init__(self, port: int, phones: list[Phone], host: Phone) -> None:
        self.port, self.phones, self.host = port, itertools.cycle(phones), host
        self.numbers = itertools.count()
        self.idle: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []
        self.tallies: dict[str, Tally] = defaultdict(Tally)

    @classmethod
    async def connect(cls, port: int) -> "Players":
        tokens = [token(FIRST_PLAYER + number) for number in range(PLAYERS)]
        *phones, host = [await Phone.connect(one, host="127.0.0.1", port=port)
                         for one in [*tokens, token(HOST, host=["bench"], mod=["bench"])]]
        await host.require("rpc", method="room.open", data={"room": "bench"})
        return cls(port, phones, host)

    @staticmethod
    async def _rpc(phone: Phone, method: str, expected: str | None, **data: object) -> str:
        reply = await phone.call("rpc", method=method, data=data)
        if "error" in reply:
            return str(reply["error"]["code"])
        outcome = reply["rpc"]["data"].get("outcome")
        return SERVED if outcome == expected else str(outcome)

    async def grab(self) -> str:
        return await self._rpc(next(self.phones), "rain.grab", "granted", id="rain",
                               key=f"k{next(self.numbers)}")

    async def purchase(self) -> str:
        return await self._rpc(next(self.phones), "stock.reserve", "reserved", sku="sale", qty=1,
                               key=f"k{next(self.numbers)}")

    async def ban(self) -> str:
        return await self._rpc(self.host, "room.ban", None, room="bench",
                               user=str(FIRST_BANNED + next(self.numbers)))

    async def http_grab(self) -> str:
        reader, writer = (self.idle.pop() if self.idle
                          else await asyncio.open_connection("127.0.0.1", self.port))
        writer.write("POST /v1/rains/rain/grab HTTP/1.1\r\nHost: bench\r\nContent-Length: 0\r\n"
                     f"Authorization: Bearer {token(HOST + 1 + next(self.numbers))}\r\n"
                     "Idempotency-Key: k\r\n\r\n".encode())
        head = (await reader.readuntil(b"\r\n\r\n")).decode().lower().split()
        body = await reader.readexactly(int(head[head.index("content-length:") + 1]))
        self.idle.append((reader, writer))
        outcome = str(json.loads(body).get("outcome", head[1]))
        return SERVED if outcome == "granted" else outcome

    async def measure(self, name: str, call: Callable[[], Awaitable[str]], after_s: float) -> None:
        tally = self.tallies[name]
        await asyncio.sleep(after_s)
        began = time.monotonic()
        try:
            outcome = await asyncio.wait_for(call(), PATIENCE_S)
        except (OSError, EOFError):
            outcome = "no reply"
        tally.outcomes[outcome] += 1
        if outcome == SERVED:
            tally.served_ms.append((time.monotonic() - began) * 1000)

    async def burst(self) -> None:
        await asyncio.gather(*(self.measure("grabs", self.grab, 0) for _ in range(PLAYERS)),
                             self.measure("bans", self.ban, 0))

    async def play(self, seconds: int) -> None:
        """Calls at random times, whether or not earlier calls have their replies."""
        draw = random.Random(1)
        kinds = [("grabs", self.grab, CALLS_PER_SECOND),
                 ("HTTP grabs", self.http_grab, CALLS_PER_SECOND),
                 ("purchases", self.purchase, CALLS_PER_SECOND),
                 ("bans", self.ban, BANS_PER_SECOND)]
        await asyncio.gather(*(self.measure(name, call, draw.uniform(0, seconds))
                               for name, call, rate in kinds for _ in range(rate * seconds)))
        for _, writer in self.idle:
            writer.close()


async def _round(node: Downpour, crowd: Generator, is_burst: bool,
                 seconds: int) -> tuple[Sample, dict[str, Tally]]:
    players = await Players.connect(node.http_port)
    # Lets the node finish telling the crowd that the room has opened.
    await asyncio.sleep(1)
    cpu_s, began = node.server.cpu_seconds(), time.monotonic()
    crowd.round(seconds)
    await (players.burst() if is_burst else players.play(seconds))
    counts = crowd.read() | crowd.read()
    counts["node_busy"] = (node.server.cpu_seconds() - cpu_s) / (time.monotonic() - began)
    return counts, players.tallies


def _run(context: Context, options: Namespace, load: str | int, seconds: int,
         max_wait_ms: int) -> tuple[Sample, dict[str, Tally]]:
    """One of chatter.c's loads, on a new node."""
    tokens = context.scratch / "crowd-tokens"
    tokens.write_text("".join(f"{token(user + 1)}\n" for user in range(options.crowd)))
    with lone_node(context, options, "--room-call-rate", "0", "--room-chat-rate", "0",
                   "--max-wait", f"{max_wait_ms}ms",
                   "--request-timeout", f"{max(5000, 2 * max_wait_ms)}ms") as node:
        node.create_rain("rain", UNITS, "LIMIT", 100)
        node.connection.call("STOCK.CREATE", "sale", "UNITS", UNITS, "LIMIT", 100)
        node.connection.call("STOCK.WARM", "sale")
        with generator(context, "chatter", node.http_port, tokens, load) as crowd:
            # The players share its core, and their times must not include waiting for it.
            os.setpriority(os.PRIO_PROCESS, crowd.process.pid, min(19, os.nice(0) + 10))
            return asyncio.run(_round(node, crowd, load == "burst", seconds))


def _report(counts: Sample, tallies: dict[str, Tally], max_wait_ms: int) -> None:
    print("    crowd       {sent:.0f} calls sent and {skipped:.0f} held back; {served:.0f} served, "
          "{shed:.0f} shed, {failed:.0f} other errors; p99 {p99_ms:.0f} ms".format(**counts))
    print(f"    {'CPU':12}node {counts['node_busy']:.0%}, generator {counts['client_busy']:.0%}")
    for name, tally in tallies.items():
        print(f"    {name:12}{tally.text(max_wait_ms)}")


def overload(context: Context, options: Namespace) -> None:
    max_wait_ms, seconds = options.max_wait, options.seconds
    print(f"  one burst of {options.crowd} viewers, with --max-wait {max_wait_ms}ms")
    _report(*_run(context, options, "burst", 1, max_wait_ms), max_wait_ms)
    counts, _ = _run(context, options, "closed", min(seconds, 4), 15_000)
    if not (capacity := round(counts["served"] / counts["seconds"])):
        raise BenchError("the node served none of the crowd's calls")
    print(f"  the loop can serve {capacity} of their calls a second")
    _report(counts, {}, max_wait_ms)
    for factor in (2, 4):
        counts, tallies = _run(context, options, factor * capacity, seconds, max_wait_ms)
        reached = (counts["sent"] + counts["skipped"]) / seconds / capacity
        print(f"  {factor}x that for {seconds} s; the generator reached {reached:.1f}x")
        _report(counts, tallies, max_wait_ms)
