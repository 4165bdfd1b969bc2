"""As many chat messages, or gifts, as one room takes. A phone sends again after its replies."""

import base64
import itertools
import json
import select
import socket
import time
from contextlib import ExitStack
from dataclasses import dataclass

from ..fleet.rounds import Clocks
from ..fleet.users import request, shard_of
from ..process import BenchError, Server
from ..show.site import SHARDS, Site

PHONES, WINDOW, SECONDS = 200, 4, 5
REPLY = b'{"id":7,'
SUCCESS = {"chat": REPLY + b'"publish"', "gift.send": b'"outcome":"sent"'}
KEYS = itertools.count()


@dataclass(frozen=True)
class Flood:
    """The messages served and rejected, and the CPU time for each that was served."""

    per_second: float
    rejected: int
    home_us: float
    other_loops_us: float
    threads_us: float
    # The part of their core that nodes and database took.
    busy: float


class UnlimitedSite(Site):
    """Its nodes limit neither a user's calls nor a crowd's."""

    def launch(self, node: int) -> Server:
        self.env |= {"DOWNPOUR_ROOM_CHAT_RATE": "0", "DOWNPOUR_ROOM_CALL_RATE": "0"}
        return super().launch(node)


def _frame(command: dict[str, object]) -> bytes:
    data = json.dumps({"id": 7, **command}, ensure_ascii=False).encode().ljust(126)
    return b"\x81\xfe" + len(data).to_bytes(2, "big") + bytes(4) + data


def _message(kind: str) -> bytes:
    if kind == "chat":
        return _frame({"publish": {"channel": "room:flood", "data": {"text": "主播好这个多少钱"}}})
    return _frame({"rpc": {"method": kind, "data": {
        "room": "flood", "gift": "flood", "price": 100, "count": 1, "key": f"k{next(KEYS)}"}}})


class Phone:
    def __init__(self, port: int, user: int, stack: ExitStack) -> None:
        self.socket = stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=30))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.tail, self.pending = b"", 0
        token = request("/", user, True).split(b"Bearer ")[1].split()[0].decode()
        upgrade = (b"GET /v1/ws HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\n"
                   b"Connection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                   b"Sec-WebSocket-Key: %s\r\n\r\n" % base64.b64encode(bytes(16)))
        for sent, awaited in [(upgrade, b" 101 "), (_frame({"connect": {"token": token}}), REPLY),
                              (_frame({"subscribe": {"channel": "room:flood"}}), REPLY)]:
            self.socket.sendall(sent)
            while self.read(awaited) == [0]:
                continue

    def read(self, *patterns: bytes) -> list[int]:
        """Reads once, and counts the patterns that end in the new bytes."""
        if not (data := self.socket.recv(1 << 17)):
            raise BenchError("a node closed a phone's connection")
        data = self.tail + data
        counts = [data.count(one) - self.tail.count(one) for one in patterns]
        self.tail = data[-32:]
        return counts

    def send(self, kind: str) -> None:
        self.socket.sendall(b"".join(_message(kind) for _ in range(WINDOW)))
        self.pending = WINDOW


def _drive(phones: list[Phone], kind: str, seconds: float) -> tuple[int, int]:
    """Returns the numbers of replies and of successes."""
    active = {phone.socket.fileno(): phone for phone in phones}
    end, replies, served = time.monotonic() + seconds, 0, 0
    with select.epoll() as poller:
        for descriptor, phone in active.items():
            poller.register(descriptor, select.EPOLLIN)
            phone.send(kind)
        while any(phone.pending for phone in phones):
            if time.monotonic() > end + 30:
                raise BenchError(f"some calls of {kind} got no reply")
            for descriptor, _ in poller.poll(1):
                phone = active[descriptor]
                replied, succeeded = phone.read(REPLY, SUCCESS[kind])
                replies, served = replies + replied, served + succeeded
                phone.pending -= replied
                if not phone.pending and time.monotonic() < end:
                    phone.send(kind)
    if not served:
        raise BenchError(f"no call of {kind} was served: {phones[0].tail!r}")
    return replies, served


def _flood(site: Site, kind: str, seconds: float, without: int | None) -> tuple[Flood, int]:
    """Leaves out the users of one node. Also returns the node of the busiest loop."""
    primaries = site.primaries() if len(site.names) > 1 else dict.fromkeys(range(SHARDS), "n1")
    nodes = ((user, site.names.index(primaries[shard_of(user, SHARDS)]))
             for user in itertools.count(1))
    with ExitStack() as stack:
        phones = []
        for user, node in itertools.islice((one for one in nodes if one[1] != without), PHONES):
            if kind == "gift.send":
                site.call("WALLET.TRANSFER", "external:flood", f"user:{user}", 10**6, f"u{user}")
            phones.append(Phone(site.http_ports[node], user, stack))
        time.sleep(0.5)
        before, loops = Clocks.read(site), site.loop_seconds()
        replies, served = _drive(phones, kind, seconds)
        used = Clocks.read(site) - before
        loops = [after - earlier for after, earlier in zip(site.loop_seconds(), loops)]
    home_s = loops[without or 0]
    costs_us = [1e6 * cpu_s / served
                for cpu_s in (home_s, sum(loops) - home_s, used.servers_s - sum(loops))]
    flood = Flood(served / used.wall_s, replies - served, costs_us[0], costs_us[1], costs_us[2],
                  (used.servers_s + used.database_s) / used.wall_s)
    return flood, loops.index(max(loops))


def measure(site: UnlimitedSite) -> dict[str, Flood]:
    """In a cluster, no phone is on the room's home, so its loop does only the room's own work."""
    site.call("ROOM.OPEN", "flood", "HOST", "host")
    site.call("GIFT.SET", "flood", "PRICE", 100)
    home = _flood(site, "chat", 1, None)[1] if len(site.names) > 1 else None
    return {kind: _flood(site, kind, SECONDS, home)[0] for kind in SUCCESS}
