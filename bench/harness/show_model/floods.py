"""Keeps one node busy with one kind of request at a time.

Each of four nodes has one role, so its loop's CPU time is that role's cost: the phones and their
wallets, the wallets' backup, the room's home, and the home's backup.
"""

import itertools
import json
import socket
import statistics
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from typing import Any

from ..fleet.users import shard_of
from ..process import BenchError
from ..resp import Connection
from ..show.site import SHARDS, UNLIMITED
from .crowd import RECORDERS, REPLY, Crowd, Phone, frame, rpc
from .gauges import Meter, Reading, metric, pipeline

NODES, PHONES = 4, 3000
# The part of their core that the loops are to take. The journals and the database need the rest.
BUSY, LEAST_BUSY = 0.6, 0.45
LARGE_EVENT_BYTES = 3000
VIEWER_BYTES = 512
# The nodes limit no calls, do not ping, and show viewers next to no chat or gifts.
SETTINGS = UNLIMITED | {"DOWNPOUR_ROOM_PING_INTERVAL": "5m",
                        "DOWNPOUR_ROOM_VIEWER_BYTES": str(VIEWER_BYTES)}


@dataclass(frozen=True)
class Flood:
    """CPU times are in seconds, without idle work."""

    count: int
    wall_s: float
    phones_s: float
    wallets_backup_s: float
    home_s: float
    home_backup_s: float
    threads_s: float
    # Of the phones' loop: its sleeps, and its writes of events.
    wakes: int
    pushes: int
    slowness: float

    @property
    def loops_s(self) -> float:
        return self.phones_s + self.wallets_backup_s + self.home_s + self.home_backup_s


class Floods:
    def __init__(self, meter: Meter, seconds: float) -> None:
        self.meter, self.site, self.seconds = meter, meter.site, seconds
        self.floods: dict[str, Flood] = {}
        self.sizes: dict[str, float] = {}
        self.users = self._users()
        self.site.call("GIFT.SET", "flood", "PRICE", 100)
        self._pipeline([
            f"WALLET.TRANSFER external:bank user:{user} 1000000 u{user}" for user in self.users])
        meter.await_store()
        holders = self._holders([f"WALLET.TRANSFER user:{self.users[0]} user:{user} 1 u{user}"
                                 for user in self.users[1:200]])
        self.room, self.roles = self._open_room(holders)

    def _users(self) -> list[int]:
        """Users of one shard of the first node, whose gifts therefore share a few records."""
        shard = max(one for one, name in self.site.primaries().items()
                    if name == self.site.names[0])
        found = (user for user in itertools.count(1) if shard_of(user, SHARDS) == shard)
        return list(itertools.islice(found, PHONES))

    def _pipeline(self, commands: list[str]) -> None:
        with Connection(self.site.ports[0]["resp"]) as connection:
            pipeline(connection, commands)

    def _holders(self, commands: list[str]) -> set[int]:
        """The two nodes that log these commands."""
        before = self.meter.journal_bytes()
        self._pipeline(commands)
        # A backup writes its journal a little after the reply.
        for _ in range(200):
            after = self.meter.journal_bytes()
            holders = sorted(range(NODES), key=lambda node: before[node] - after[node])[:2]
            if all(after[node] - before[node] > 50 * len(commands) for node in holders):
                return set(holders)
            time.sleep(0.05)
        raise BenchError("no backup has logged the commands within 10 s")

    def _open_room(self, wallets: set[int]) -> tuple[str, list[int]]:
        """Finds a room on the other two nodes. Returns the nodes in the order of `Flood`."""
        for room in (f"flood{number}" for number in range(100)):
            holders = self._holders([f"ROOM.PUBLISH {room} e{n} {{}}" for n in range(20)])
            if not holders & wallets:
                self.site.call("ROOM.OPEN", room, "HOST", "host")
                events = metric(self.site, f'downpour_room_messages_total{{room="{room}"')
                return room, [*sorted(wallets), *sorted(holders, key=lambda node: -events[node])]
        raise BenchError("no room is on other nodes than the wallets")

    def _dial(self) -> socket.socket:
        return socket.create_connection(("127.0.0.1", self.site.http_ports[0]), timeout=30)

    def _keep(self, name: str, start: Reading, count: int, pushes: int = 0,
              stores: bool = False) -> None:
        used = self.meter.since(start)
        slowness = self.meter.speed.slowness(start.clocks.wall_s, time.monotonic())
        if stores:
            self.meter.await_store()
        phones_s, wallets_s, home_s, backup_s = (used.loops_s[node] for node in self.roles)
        self.floods[name] = Flood(
            count, round(used.clocks.wall_s, 3), phones_s, wallets_s, home_s, backup_s,
            round(self.meter.since(start).threads_s, 4), used.wakes[0], pushes, round(slowness))

    def _flood(self, name: str, crowd: Crowd, request: Callable[[Phone], bytes],
               stores: bool = False) -> None:
        """Finds the rate that keeps the loops busy. If the node sheds, it measures a lower one."""
        rate = 3000.0
        for _ in range(2):
            start, replies = self.meter.read(), crowd.replies
            crowd.send(request, rate, 0.3)
            cpu_s = max(sum(self.meter.since(start).loops_s), 0.001)
            rate = min(3 * rate, BUSY * (crowd.replies - replies) / cpu_s)
        # The short trials overrate what is paid once a beat, so the rate may have to rise again.
        may_rise, rises = True, 0
        for _ in range(6):
            logged = sum(self.meter.journal_bytes()) if stores else 0
            crowd.replies = crowd.errors = crowd.pushes = crowd.received_bytes = 0
            start = self.meter.read()
            crowd.send(request, rate, self.seconds)
            self._keep(name, start, crowd.replies - crowd.errors, crowd.pushes, stores)
            flood = self.floods[name]
            if crowd.errors >= crowd.replies / 20:
                rate, may_rise = 0.6 * rate, False
            elif may_rise and rises < 2 and flood.loops_s < LEAST_BUSY * flood.wall_s:
                rate, rises = rate * min(3, BUSY * flood.wall_s / flood.loops_s), rises + 1
            else:
                if stores:
                    logged = sum(self.meter.journal_bytes()) - logged
                    self.sizes[f"journal/{name}"] = logged / 2 / flood.count
                return
        raise BenchError(f"the node keeps rejecting {name}: {crowd.last_error!r}")

    def _note_sizes(self, name: str, crowd: Crowd) -> None:
        lines = crowd.messages()
        self.sizes[f"reply/{name}"] = 2 + statistics.median(
            len(line) for line in lines if line.startswith(REPLY))
        for line in lines:
            if line.startswith(b'{"push"'):
                data = json.loads(line)["push"]["pub"]["data"]
                if data.get("type") == "gifts":
                    self.sizes["push/gift"] = 1 + len(json.dumps(
                        data["gifts"][0], ensure_ascii=False, separators=(",", ":")).encode())
                elif key := {"chat": "push/chat", "stats": "push/event"}.get(data.get("type")):
                    self.sizes[key] = 2 + len(line)

    def _call(self, name: str, crowd: Crowd, request: bytes, stores: bool = False) -> None:
        if b"KEY" in request:
            keys = (request.replace(b"KEY.....", b"%08d" % key) for key in itertools.count())
            self._flood(name, crowd, lambda _: next(keys), stores)
        else:
            self._flood(name, crowd, lambda _: request, stores)
        self._note_sizes(name, crowd)

    def _push(self, name: str, crowd: Crowd, size: int) -> None:
        start, events = self.meter.read(), round(self.seconds / 0.15)
        crowd.pushes = 0
        for number in range(events):
            self.site.call("ROOM.PUBLISH", self.room, f"p{size}-{number}",
                           json.dumps({"text": "x" * size}), node=self.roles[2])
            crowd.listen(0.15)
        crowd.listen(0.2)
        self._keep(name, start, events * PHONES, crowd.pushes)

    def _back_end(self, name: str, commands: list[str], node: int) -> None:
        """Repeats commands, each time after their replies, so that no two repeats share a read."""
        with Connection(self.site.ports[node]["resp"]) as connection:
            pipeline(connection, commands)
            start, count = self.meter.read(), 0
            while time.monotonic() < start.clocks.wall_s + self.seconds / 2:
                pipeline(connection, commands)
                count += len(commands)
            self._keep(name, start, count)

    def _viewers(self, stack: ExitStack) -> None:
        room, channel, server = self.room, f"room:{self.room}", self.site.servers[0]
        memory = server.rss_bytes()
        crowd = Crowd(self._dial, self.users, stack)
        crowd.join(room)
        self.sizes["reply/subscribe"] = sum(
            len(line) for line in crowd.messages() if line.startswith(REPLY)) / RECORDERS
        self._call("ping", crowd, frame(ping={}))
        self._call("wallet.info", crowd, rpc("wallet.info"))
        start = self.meter.read()
        crowd.listen(self.seconds)
        self._keep("quiet", start, PHONES)
        self._push("push", crowd, 0)
        self._push("large push", crowd, LARGE_EVENT_BYTES)
        self._call("room.like", crowd, rpc("room.like", room=room, count=2))
        self.sizes["memory/phone"] = (server.rss_bytes() - memory) / PHONES
        crowd.each(lambda _: rpc("rain.grab", id="flood", key="1"))
        self._note_sizes("tap", crowd)
        self._call("gift.list", crowd, rpc("gift.list"))
        self._call("presence_stats", crowd, frame(presence_stats={"channel": channel}))
        self._call("rain.top", crowd, rpc("rain.top", id="flood", count=10))
        self._call("chat", crowd, stores=True, request=frame(
            publish={"channel": channel, "data": {"text": "主播好，这个多少钱？123"}}))
        self._call("gift.send", crowd, stores=True, request=rpc(
            "gift.send", room=room, host="host", gift="flood", price=100, count=1, key="KEY....."))
        self._call("room.messages", crowd, rpc("room.messages", room=room, count=30))
        self._call("gift.top", crowd, rpc("gift.top", room=room, count=10))

    def measure(self) -> dict[str, Any]:
        site, home = self.site, self.roles[2]
        site.call("RAIN.CREATE", "flood", "AMOUNT", 100 * PHONES, "COUNT", PHONES, "SLICES", 1)
        site.call("STOCK.CREATE", "flood", "UNITS", 200, "PRICE", 100, "SLICES", 1)
        with ExitStack() as stack:
            self._viewers(stack)
        # The phones' leaving must not count.
        time.sleep(1)
        for name, command in (("gift.top", f"GIFT.TOP {self.room} COUNT 10"),
                              ("room.messages", f"ROOM.MESSAGES {self.room} COUNT 30"),
                              ("stock.info", "STOCK.INFO flood"),
                              ("rain.top", "RAIN.TOP flood COUNT 10")):
            self._back_end(f"{name}/home", [command], home)
        self._back_end("message", [f"USER.INFO {user}" for user in self.users[:200]], 0)
        with ExitStack() as stack:
            crowd = Crowd(self._dial, self.users, stack)
            head = b"GET /v1/stock/flood HTTP/1.1\r\nHost: n1\r\nAuthorization: Bearer %s\r\n\r\n"
            self._flood("stock.info", crowd, lambda phone: head % phone.token.encode())
            self.sizes["reply/stock.info"] = crowd.received_bytes / crowd.replies
        site.call("ROOM.CLOSE", self.room)
        return {"cpu": {name: asdict(flood) for name, flood in self.floods.items()},
                "bytes": {name: round(size) for name, size in self.sizes.items()}}


def costs_ns(floods: dict[str, Flood], node: dict[str, Any], slowness: float) -> dict[str, float]:
    """What each flood took at one speed of the machine, beyond the costs that `node` has."""
    def each(name: str, cpu_s: float) -> float:
        return 1e9 * cpu_s * slowness / floods[name].slowness / floods[name].count

    def above_timers(name: str, cpu_s: float) -> float:
        return each(name, cpu_s) - viewer * PHONES * floods[name].wall_s / floods[name].count

    quiet, message = floods["quiet"], floods["message"]
    viewer = max(0, each("quiet", quiet.phones_s - quiet.home_s) / quiet.wall_s)
    small, large = (above_timers(name, floods[name].phones_s) for name in ("push", "large push"))
    costs = {"push": small - node["viewerNs"], "viewer": viewer,
             "push/kB": (large - small) * 1000 / LARGE_EVENT_BYTES,
             "standing": statistics.median(1e9 * floods[name].home_s / floods[name].wall_s
                                           for name in ("quiet", "ping", "wallet.info")),
             # The users' directories are on all nodes alike.
             "message": each("message", message.loops_s - message.phones_s) * NODES / (NODES - 1)}
    for name, flood in floods.items():
        if name.endswith("/home"):
            costs[name] = each(name, flood.loops_s)
            if name in ("rain.top/home", "room.messages/home"):
                costs[name.replace("home", "store")] = each(name, flood.threads_s)
        elif name not in ("quiet", "push", "large push", "message"):
            # The model has no write for the echo of a sender's own chat, so that stays in.
            pushes = max(0, flood.pushes - flood.count) if name == "chat" else flood.pushes
            costs[name] = (above_timers(name, flood.phones_s) - node["readNs"] - node["writeNs"]
                           - (flood.wakes * node["wakeNs"] + pushes * small) / flood.count)
    for name in ("chat", "gift.send"):
        flood = floods[name]
        costs[name] += each(name, flood.wallets_backup_s)
        costs |= {f"{name}/home": each(name, flood.home_s),
                  f"{name}/copy": each(name, flood.home_backup_s),
                  f"{name}/store": each(name, flood.threads_s)}
    return costs
