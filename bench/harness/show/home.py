"""What a room's home pays for chat and gifts from other nodes, and a quiet room's delay."""

import asyncio
import itertools
import statistics
import time
from argparse import Namespace
from collections.abc import Callable
from contextlib import ExitStack

from ..calls import page
from ..fleet.rounds import Clocks
from ..fleet.users import shard_of
from ..process import BenchError
from ..rows import Context
from .phone import Message, Phone, token
from .site import UNLIMITED, Site

NODES, SHARDS, PHONES, PER_SECOND, LEAD_S = 4, 1024, 400, 5000, 3
QUIET_VIEWERS, QUIET_MESSAGES = 50, 40
KEYS = itertools.count()
Send = Callable[[Phone], "asyncio.Future[Message]"]
KINDS: dict[str, Send] = {
    "chat": lambda phone: phone.call("publish", channel="room:hall",
                                     data={"text": "主播好这个多少钱"}),
    "gift": lambda phone: phone.call("rpc", method="gift.send", data={
        "room": "hall", "gift": "rose", "price": 100, "count": 1, "key": f"k{next(KEYS)}"}),
}


class Hall(Site):
    def __init__(self, context: Context, options: Namespace, stack: ExitStack) -> None:
        super().__init__(context, options, NODES, stack, shards=SHARDS, env=UNLIMITED)
        # On one core, the other nodes would shed calls before the home gets them.
        self.pin({context.server_core, context.client_core})

    def open_room(self) -> int:
        """Returns the node of the room's home."""
        self.call("ROOM.OPEN", "hall", "HOST", "host")
        self.call("ROOM.SET", "hall", "RATE", 10)
        self.call("GIFT.SET", "rose", "PRICE", 100)
        self.call("ROOM.INFO", "hall")
        return next(node for node in range(NODES)
                    if "\ndownpour_rooms 1" in page(self.nodes[node], "/metrics"))

    def users_without(self, home: int) -> dict[int, int]:
        """Users of whose wallets that node has no copy, each with the node of the primary."""
        copied = set(map(int, self.sql("SELECT shard FROM edge.arbiter_configurations "
                                       f"WHERE members REGEXP '(^| ){home}[.]'").split()))
        if not copied:
            raise BenchError("the arbiter names no shard of the room's home")
        primaries = self.primaries()
        users = (user for user in itertools.count(1) if shard_of(user, SHARDS) not in copied)
        return {user: self.names.index(primaries[shard_of(user, SHARDS)])
                for user in itertools.islice(users, PHONES)}

    async def join(self, user: int, node: int, room: str) -> Phone:
        phone = await Phone.connect(token(user, info={"name": f"观众{user}"}), host="127.0.0.1",
                                    port=self.http_ports[node])
        await phone.require("subscribe", channel=f"room:{room}")
        return phone


async def _send_evenly(phones: list[Phone], send: Send,
                       seconds: float) -> list["asyncio.Future[Message]"]:
    replies: list[asyncio.Future[Message]] = []
    start = time.monotonic()
    while (elapsed := time.monotonic() - start) < seconds:
        while len(replies) < elapsed * PER_SECOND:
            replies.append(send(phones[len(replies) % len(phones)]))
        await asyncio.sleep(0.001)
    return replies


async def _crowd(hall: Hall, home: int, seconds: int) -> None:
    users = hall.users_without(home)
    for user in users:
        hall.call("WALLET.TRANSFER", "external:bank", f"user:{user}", 10**8, f"u{user}")
    phones = [await hall.join(user, node, "hall") for user, node in users.items()]
    before = hall.loop_seconds()
    await asyncio.sleep(2)
    idle = [(after - earlier) / 2 for after, earlier in zip(hall.loop_seconds(), before)]
    for kind, send in KINDS.items():
        print(f"  {kind}:", end=" ")
        await _send_evenly(phones, send, LEAD_S)
        start, before = Clocks.read(hall), hall.loop_seconds()
        sent = await _send_evenly(phones, send, seconds)
        used = Clocks.read(hall) - start
        loops = [after - earlier - rest * used.wall_s
                 for after, earlier, rest in zip(hall.loop_seconds(), before, idle)]
        replies = await asyncio.wait_for(asyncio.gather(*sent), 60)
        if not (served := sum("error" not in reply for reply in replies)):
            raise BenchError(f"no call was served: {replies[0]}")
        print(f"{served} of {len(sent)} served; for each, "
              f"{1e6 * loops[home] / served:.1f} µs on the home's loop, "
              f"{1e6 * (sum(loops) - loops[home]) / served:.1f} on the other loops, "
              f"{1e6 * used.database_s / served:.1f} in the database")
        await asyncio.sleep(LEAD_S)


async def _quiet(hall: Hall) -> None:
    phones = [await hall.join(10**6 + n, n % NODES, "quiet") for n in range(QUIET_VIEWERS)]
    delays_ms: list[float] = []

    def note(message: Message) -> None:
        if message["type"] == "chat":
            delays_ms.append(1000 * (time.monotonic() - float(message["text"])))

    await asyncio.sleep(1.5)
    for phone in phones:
        phone.on_publication = note
    for phone in phones[:QUIET_MESSAGES]:
        await phone.require("publish", channel="room:quiet", data={"text": str(time.monotonic())})
        await asyncio.sleep(0.15)
    print(f"  a quiet room of {QUIET_VIEWERS}: {len(delays_ms)} deliveries, "
          f"median {statistics.median(delays_ms):.2f} ms, slowest {max(delays_ms):.2f} ms")


def home(context: Context, options: Namespace) -> None:
    with ExitStack() as stack:
        hall = Hall(context, options, stack)
        node = hall.open_room()
        asyncio.run(_quiet(hall))
        asyncio.run(_crowd(hall, node, options.seconds))
