"""Rains in a room that is full of chat and gifts, as slow phones and a fast one see them."""

import asyncio
import itertools
import random
import socket
import ssl
import string
import time
from argparse import Namespace

from ..downpour import Downpour
from ..process import BenchError
from ..rows import Context
from .balancers import PORTS, balancers
from .links import run, slow_links
from .lone_node import lone_node
from .phone import Message, Phone, token

KBIT, RAINS, GRACE_S = 128, 6, 7
# More chat than the default --room-sample-rate lets through.
SENDERS, CHAT_PER_SECOND = 40, 150
GIFTS_PER_SECOND = 30
# As `downpour init` writes it.
BUDGET = ["--room-viewer-bytes", "2800"]
CHANNEL = "room:bench"
CHARACTERS = "主播好漂亮这个多少钱还有货吗已经下单了红包来啦抢到谢老板支持一什么时候发颜色尺码"


class Watcher:
    """Grabs from each rain as soon as it is announced."""

    def __init__(self, phone: Phone) -> None:
        self.phone, self.chat, self.has_gifts = phone, 0, False
        self.announced: dict[str, float] = {}
        self.results_s: list[float] = []
        phone.on_publication = self._on_publication

    def _on_publication(self, data: Message) -> None:
        self.chat += data["type"] == "chat"
        self.has_gifts |= data["type"] == "gifts"
        if data["type"] != "rain" or data["id"] in self.announced:
            return
        began = self.announced[data["id"]] = time.monotonic()

        def record(reply: "asyncio.Future[Message]") -> None:
            if reply.result().get("rpc", {}).get("data", {}).get("outcome") == "granted":
                self.results_s.append(time.monotonic() - began)
        grab = self.phone.call("rpc", method="rain.grab", data={"id": data["id"]})
        grab.add_done_callback(record)


def _info(draw: random.Random) -> dict[str, str]:
    """A name and an avatar's URL, which has as long a random part as WeChat's."""
    picture = "".join(draw.choices(string.ascii_letters + string.digits, k=90))
    return {"name": "".join(chr(draw.randrange(0x4E00, 0x9FA5)) for _ in range(4)),
            "avatar": f"https://avatars.example.com/open/vi_32/{picture}/132"}


async def _chat(senders: list[Phone], draw: random.Random) -> None:
    due = time.monotonic()
    for sender in itertools.cycle(senders):
        text = "".join(draw.choices(CHARACTERS, k=draw.randint(4, 16)))
        sender.call("publish", channel=CHANNEL, data={"text": text})
        due += draw.expovariate(CHAT_PER_SECOND)
        await asyncio.sleep(due - time.monotonic())


async def _give(senders: list[Phone]) -> None:
    for number, sender in enumerate(itertools.cycle(senders)):
        sender.call("rpc", method="gift.send",
                    data={"room": "bench", "gift": "rose", "key": f"k{number}"})
        await asyncio.sleep(1 / GIFTS_PER_SECOND)


def _slowest(seconds: list[float]) -> str:
    return f"{len(seconds)} of {RAINS}" + (f", {max(seconds):.2f} s" if seconds else "")


async def _play(node: Downpour, links: list[tuple[socket.socket, str]], trust: ssl.SSLContext,
                seconds: int) -> None:
    draw, users = random.Random(1), itertools.count(100_000_000, 7_654_321)
    node.connection.call("GIFT.SET", "rose", "PRICE", 100)
    node.connection.call("ROOM.OPEN", "bench", "HOST", "host")
    senders = []
    for user in itertools.islice(users, 1 + SENDERS):
        node.connection.call("WALLET.TRANSFER", "external:bank", f"user:{user}", 100_000, user)
        senders.append(await Phone.connect(token(user, info=_info(draw)), host="127.0.0.1",
                                           port=node.http_port))
    watchers = {"fast": Watcher(senders.pop())}
    for (path, port), (link, address) in zip(PORTS.items(), links):
        link.connect((address, port))
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        tls = {} if path == "direct" else {"ssl": trust, "server_hostname": "bench"}
        phone = await Phone.connect(token(next(users)), sock=link, **tls)
        watchers[f"slow, {path}"] = Watcher(phone)
    for phone in senders + [watcher.phone for watcher in watchers.values()]:
        await phone.require("subscribe", channel=CHANNEL)
    loads = [asyncio.create_task(load) for load in (_chat(senders, draw), _give(senders))]
    await asyncio.sleep(seconds / 2)
    for watcher in watchers.values():
        watcher.chat = watcher.phone.received_bytes = 0
    began, attached = time.monotonic(), {}
    for rain in (f"rain-{number}" for number in range(RAINS)):
        node.create_rain(rain, 1000)
        attached[rain] = time.monotonic()
        node.connection.call("ROOM.ATTACH", "bench", "RAIN", rain)
        await asyncio.sleep(seconds / RAINS)
    deadline = time.monotonic() + GRACE_S
    while time.monotonic() < deadline and any(
            len(watcher.results_s) < RAINS for watcher in watchers.values()):
        await asyncio.sleep(0.1)
    for load in loads:
        load.cancel()
    if not watchers["fast"].has_gifts:
        raise BenchError("no gift reached the room")
    elapsed = time.monotonic() - began
    print(f"    {'phone':15}{'announced, slowest':20}{'results, slowest':18}"
          f"{'bytes/s':>8}{'chat/s':>8}  connection")
    for name, watcher in watchers.items():
        delays = [at - attached[rain] for rain, at in watcher.announced.items()]
        print(f"    {name:15}{_slowest(delays):20}{_slowest(watcher.results_s):18}"
              f"{watcher.phone.received_bytes / elapsed:8.0f}{watcher.chat / elapsed:8.1f}  "
              + ("lost" if watcher.phone.reading.done() else "kept"))


def slow_link(context: Context, options: Namespace) -> None:
    for budget in ([], BUDGET):
        print(f"  {KBIT} kbit/s, with {' '.join(budget) or 'no budget'}")
        if budget and budget[0] not in run(str(context.binary), "node", "--help-hidden"):
            print("    this executable has no such setting")
            continue
        with (slow_links(len(PORTS), KBIT) as links,
              lone_node(context, options, "--http", f"0.0.0.0:{PORTS['direct']}",
                        "--room-chat-rate", "0", *budget) as node,
              balancers(context) as trust):
            asyncio.run(_play(node, links, trust, options.seconds))
