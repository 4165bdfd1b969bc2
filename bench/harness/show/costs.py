"""The CPU of a phone's return, on three nodes.

A return is a TLS handshake with X25519 and ECDSA, the sign-in, 16 missed events of 800 bytes and
the chat's history. A second row adds the list of nodes and five more reads. The nodes share one
core with MariaDB, so this says nothing about latency.
"""

import asyncio
import itertools
import ssl
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from ..fleet.rounds import Clocks, rest
from ..process import BenchError
from ..rows import Context
from ..tls import credentials
from .phone import Message, Phone, token
from .site import UNLIMITED, Site

NODES, MISSED_EVENTS, AT_ONCE = 3, 16, 30
ROOM, CHANNEL = "hall", "room:hall"
USERS = itertools.count(1)
HISTORY: tuple[str, Message] = (
    "rpc", {"method": "room.messages", "data": {"room": ROOM, "count": 30}})
# The page of 0.6.0 asked for the list of nodes first, and repeated the reads of its first visit.
FORMER_READS: list[tuple[str, Message]] = [
    ("presence_stats", {"channel": CHANNEL}), HISTORY, ("rpc", {"method": "wallet.info"}),
    ("rpc", {"method": "gift.list"}), HISTORY]


class Hall(Site):
    """Its phones see few of the others' messages."""

    def __init__(self, context: Context, options: Namespace, stack: ExitStack,
                 tls: tuple[Path, Path]) -> None:
        super().__init__(context, options, NODES, stack, tls=tls, env=UNLIMITED | {
            "DOWNPOUR_ROOM_PING_INTERVAL": "1h", "DOWNPOUR_ROOM_VIEWER_BYTES": "512"})
        self.call("ROOM.OPEN", ROOM, "HOST", "host")

    def measure(self, name: str, load: Callable[[], int], idle: Clocks) -> None:
        """`load` returns how many calls it made. The rows that they cause count too."""
        start, before = Clocks.read(self), self.loop_seconds()
        count = load()
        end_s = time.monotonic()
        for _ in range(60):
            earlier = Clocks.read(self)
            time.sleep(0.5)
            if (Clocks.read(self) - earlier).without(idle).database_s < 0.01:
                break
        gross = Clocks.read(self) - start
        used = gross.without(idle)
        threads_s = gross.servers_s - sum(self.loop_seconds()) + sum(before)
        print(f"  {name:22}{count:8}{1e6 * used.servers_s / count:10.0f}"
              f"{1e6 * threads_s / count:16.0f}{1e6 * used.database_s / count:13.0f}"
              f"   {start.wall_s:.1f} to {end_s:.1f}")


class Returns:
    """Phones that come from a lost node, and have missed the same events."""

    def __init__(self, hall: Hall, certificate: Path) -> None:
        self.hall, self.phones = hall, list[Phone]()
        self.tls = ssl.create_default_context(cafile=certificate)
        # As phones do. The machine's default may be P-384, which costs a node far more.
        self.tls.set_ecdh_curve("X25519")
        self.position: Message = {}

    async def prepare(self) -> None:
        """Each node has a viewer already, and the room has a history of chat."""
        for node in range(NODES):
            phone = await Phone.connect(token(next(USERS)), **self._address(node))
            self.phones.append(phone)
            result = (await phone.call("subscribe", channel=CHANNEL))["subscribe"]
            self.position = {"epoch": result["epoch"], "offset": result.get("offset", 0)}
            for number in range(10):
                await phone.require("publish", channel=CHANNEL, data={"text": f"多少钱？{number}"})
        for number in range(MISSED_EVENTS):
            self.hall.call("ROOM.PUBLISH", ROOM, f"e{number}",
                           f'{{"type":"coupon","number":{number},"text":"{"今晚八点上新" * 40}"}}')

    def _address(self, node: int) -> dict[str, Any]:
        return {"host": "127.0.0.1", "port": self.hall.http_ports[node % NODES], "ssl": self.tls}

    async def _ask_for_nodes(self, user: int, signed: str) -> None:
        reader, writer = await asyncio.open_connection(**self._address(user + 1))
        writer.write(b"GET /v1/nodes HTTP/1.1\r\nHost: bench\r\nConnection: close\r\n"
                     b"Authorization: Bearer %s\r\n\r\n" % signed.encode())
        if not (reply := await reader.read()).startswith(b"HTTP/1.1 200"):
            raise BenchError(f"the list of nodes failed: {reply[:200]!r}")
        writer.transport.abort()

    async def _return_in_turn(self, users: Iterator[int], is_former: bool) -> None:
        for user in users:
            signed = token(user, info={"name": f"观众{user}"})
            if is_former:
                await self._ask_for_nodes(user, signed)
            self.phones.append(phone := await Phone.connect(signed, **self._address(user)))
            reply = await phone.call("subscribe", channel=CHANNEL, recover=True, **self.position)
            if len(reply.get("subscribe", {}).get("publications", ())) != MISSED_EVENTS:
                raise BenchError(f"a phone did not recover: {reply}")
            for command, fields in FORMER_READS if is_former else [HISTORY]:
                await phone.require(command, **fields)

    async def run(self, count: int, is_former: bool) -> int:
        users = itertools.islice(USERS, count)
        await asyncio.gather(*(self._return_in_turn(users, is_former) for _ in range(AT_ONCE)))
        return count

    async def leave(self) -> None:
        for phone in self.phones[NODES:]:
            phone.writer.transport.abort()
        del self.phones[NODES:]
        await asyncio.sleep(1.5)


def _heading(hall: Hall) -> None:
    print("  process ids of the nodes and the database:",
          *(server.pid for server in hall.servers + hall.databases))
    print(f"  {'':22}{'count':>8}{'nodes µs':>10}{'not on a loop':>16}{'database µs':>13}"
          "   monotonic clock")


def returns(context: Context, options: Namespace) -> None:
    with ExitStack() as stack, asyncio.Runner() as runner:
        tls = credentials(context.scratch, context.client_core)
        hall = Hall(context, options, stack, tls)
        crowd = Returns(hall, tls[0])
        runner.run(crowd.prepare())
        runner.run(crowd.run(AT_ONCE, is_former=True))
        runner.run(crowd.leave())
        [idle] = rest([hall], 2)
        _heading(hall)

        def measure(name: str, is_former: bool) -> None:
            hall.measure(name, lambda: runner.run(crowd.run(options.viewers, is_former)), idle)
            runner.run(crowd.leave())

        for _ in range(3):
            measure("a return", is_former=False)
            measure("with a list and reads", is_former=True)
