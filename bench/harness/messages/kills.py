"""The row `kills`: what centrifuge-python clients receive while nodes are killed."""

import asyncio
import itertools
import logging
import random
import sys
import time
from argparse import Namespace
from collections import Counter
from collections.abc import Callable, Coroutine, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any

import centrifuge  # type: ignore[import-untyped]
from websockets.exceptions import ConnectionClosed

from ..process import BenchError
from ..resp import Connection
from ..rows import Context
from .nodes import NAMES, PATIENCE_SECONDS, TEMPORARY, Trio, fields, trio

ROOMS = 8
ROOMS_A_VIEWER = 2
EVENT_PAUSE_SECONDS = 0.02
MESSAGE_PAUSE_SECONDS = 0.1
RETRY_SECONDS = 0.1
# An inbox keeps 1,000 messages.
MOST_WAITING = 900
# Longer than the longest wait before a resend.
DELIVERY_SECONDS = 70


class Balancer:
    """Passes each connection to a random node that accepts it, as a load balancer would."""

    def __init__(self, ports: list[int]) -> None:
        self.ports = ports

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        for port in random.sample(self.ports, len(self.ports)):
            with suppress(OSError):
                from_node, to_node = await asyncio.open_connection("127.0.0.1", port)
                await asyncio.gather(self.copy(reader, to_node), self.copy(from_node, writer))
                break
        writer.close()

    @staticmethod
    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            while data := await reader.read(1 << 16):
                writer.write(data)
                await writer.drain()
        writer.close()


class Publisher:
    """A back end that publishes numbered events to one room, each until it is acknowledged."""

    def __init__(self, room: str, ports: list[int]) -> None:
        self.room, self.ports = room, ports
        self.connection: Connection | None = None
        # (offset, number) of each acknowledged event.
        self.acknowledged: list[tuple[int, int]] = []
        self.repeats = 0

    def attempt(self) -> None:
        number = len(self.acknowledged)
        try:
            self.connection = self.connection or Connection(random.choice(self.ports), timeout=10)
            outcome, offset = self.connection.call(
                "ROOM.PUBLISH", self.room, f"event-{number}", f'{{"type":"gift","n":{number}}}')
        except (OSError, BenchError) as problem:
            if isinstance(problem, BenchError) and not str(problem).startswith(
                    (*TEMPORARY, "the server closed")):
                raise
            self.close()
            time.sleep(RETRY_SECONDS)
        else:
            self.acknowledged.append((offset, number))
            self.repeats += outcome == "repeat"

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None


class Watcher(centrifuge.SubscriptionEventHandler):  # type: ignore[misc]
    """One viewer's subscription to one room."""

    def __init__(self, publisher: Publisher) -> None:
        self.publisher = publisher
        self.events: list[tuple[int, int]] = []
        self.subscriptions = self.unrecovered = 0

    async def on_subscribed(self, context: Any) -> None:
        self.unrecovered += self.subscriptions > 0 and not context.recovered
        self.subscriptions += 1

    async def on_publication(self, context: Any) -> None:
        if context.pub.data["type"] == "gift":
            self.events.append((context.pub.offset, context.pub.data["n"]))


class Viewer(centrifuge.ClientEventHandler):  # type: ignore[misc]
    """An app that deduplicates its inbox by id and acknowledges what it has received."""

    def __init__(self, user: str, url: str) -> None:
        self.user = user
        self.client = centrifuge.Client(
            url, self, data={"user": user}, max_reconnect_delay=0.5, proxy=None)
        # The first arrival of each id, in order.
        self.inbox: dict[str, dict[str, Any]] = {}
        # (id, number) of each message to this user that its sender saw acknowledged.
        self.expected: list[tuple[str, int]] = []
        self.has_news = asyncio.Event()
        self.last_seq = self.sent = self.repeats = self.resent = 0

    async def on_publication(self, context: Any) -> None:
        message = context.pub.data
        self.resent += message["id"] in self.inbox
        self.inbox.setdefault(message["id"], message)
        self.last_seq = max(self.last_seq, message["seq"])
        self.has_news.set()

    async def call(self, method: str, **data: object) -> Any:
        """Repeats the call until it has a result."""
        while True:
            try:
                return (await self.client.rpc(method, data)).data
            except centrifuge.ReplyError as error:
                if not error.temporary:
                    raise BenchError(f"{method} of {self.user} failed: {error}") from error
            except (centrifuge.CentrifugeError, ConnectionClosed, OSError):
                pass
            await asyncio.sleep(RETRY_SECONDS)

    async def acknowledge(self) -> None:
        while await self.has_news.wait():
            self.has_news.clear()
            await self.call("inbox.ack", seq=self.last_seq)

    async def send(self, recipient: "Viewer") -> None:
        number = self.sent
        reply = await self.call("dm.send", to=recipient.user, text=str(number), key=f"dm-{number}")
        recipient.expected.append((reply["id"], number))
        self.sent += 1
        self.repeats += reply["outcome"] == "repeat"

    def messages(self) -> list[tuple[str, int]]:
        return [(name, int(message["text"])) for name, message in self.inbox.items()]


def faults(expected: Iterable[tuple[Any, int]], received: list[tuple[Any, int]]) -> Counter[str]:
    """Compares (offset or id, number) of one sender's acknowledged items with those received."""
    numbers = [number for _, number in received]
    return Counter({
        "lost": len(set(expected) - set(received)),
        "out of order": sum(later < earlier for earlier, later in itertools.pairwise(numbers)),
        "twice": len(numbers) - len(set(numbers))})


class Show:
    """The clients. Each viewer writes to the next one, and to a user who connects at the end."""

    def __init__(self, cluster: Trio, url: str, viewers: int) -> None:
        self.cluster, self.is_sending = cluster, True
        ports = [ports["resp"] for ports in cluster.ports.values()]
        self.publishers = [Publisher(f"show-{number}", ports) for number in range(ROOMS)]
        self.viewers = [Viewer(f"viewer-{number}", url) for number in range(viewers)]
        self.absent = [Viewer(f"absent-{number}", url) for number in range(viewers)]
        self.watchers: list[Watcher] = []
        self.tasks: list[asyncio.Task[None]] = []

    def spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        self.tasks.append(asyncio.create_task(work))
        return self.tasks[-1]

    async def reaches(self, holds: Callable[[], bool], seconds: float) -> bool:
        """Waits for a condition, and raises the error of any client that has failed."""
        deadline = time.monotonic() + seconds
        while not holds() and time.monotonic() < deadline:
            await asyncio.sleep(0.05)
            for task in self.tasks:
                if task.done():
                    task.result()
            for node in list(self.cluster.nodes.values()):
                node.server.require_alive()
        return holds()

    async def require(self, holds: Callable[[], bool], what: str) -> None:
        if not await self.reaches(holds, PATIENCE_SECONDS):
            raise BenchError(f"waited {PATIENCE_SECONDS} s for {what}")

    async def connect(self, viewers: list[Viewer]) -> None:
        for viewer in viewers:
            await viewer.client.connect()
            self.spawn(viewer.acknowledge())

    async def subscribe(self) -> None:
        publishers = itertools.cycle(self.publishers)
        for viewer in self.viewers:
            for publisher in itertools.islice(publishers, ROOMS_A_VIEWER):
                self.watchers.append(Watcher(publisher))
                await viewer.client.new_subscription(
                    f"room:{publisher.room}", self.watchers[-1],
                    max_resubscribe_delay=0.5).subscribe()
        await self.require(lambda: all(one.subscriptions for one in self.watchers), "subscriptions")

    async def publish(self, publisher: Publisher) -> None:
        # An event whose outcome is unknown at the end is not expected, but may be received.
        while self.is_sending:
            await asyncio.to_thread(publisher.attempt)
            await asyncio.sleep(EVENT_PAUSE_SECONDS)
        publisher.close()

    async def write(self, index: int) -> None:
        sender, absent = self.viewers[index], self.absent[index]
        while self.is_sending:
            is_for_absent = sender.sent % 5 == 0 and len(absent.expected) < MOST_WAITING
            await sender.send(absent if is_for_absent else self.viewers[index - 1])
            await asyncio.sleep(MESSAGE_PAUSE_SECONDS)

    async def progress(self) -> None:
        """Waits until each publisher and sender has had two more acknowledgements."""
        def counts() -> list[int]:
            return ([len(one.acknowledged) for one in self.publishers]
                    + [one.sent for one in self.viewers])

        before = counts()
        await self.require(lambda: all(now >= then + 2 for now, then in zip(counts(), before)),
                           "all publishers and senders to continue")

    async def kill(self, number: int) -> None:
        name = NAMES[number % len(NAMES)]
        await asyncio.sleep(random.uniform(0.5, 1))
        self.cluster.kill(name)
        killed = time.monotonic()
        # Every fourth node returns at once, which races with the failover.
        if number % 4 != 3:
            await self.progress()
        restarted = time.monotonic()
        await asyncio.to_thread(self.cluster.start, name)
        await asyncio.to_thread(self.cluster.wait_healthy)
        await self.progress()
        print(f"round {number + 1}: {name} was down for {restarted - killed:.1f} s, and the "
              f"cluster healthy {time.monotonic() - restarted:.1f} s later", file=sys.stderr)

    def event_faults(self) -> Counter[str]:
        return sum((faults(one.publisher.acknowledged, one.events) for one in self.watchers),
                   Counter())

    def message_faults(self) -> Counter[str]:
        return sum((faults(one.expected, one.messages()) for one in self.viewers + self.absent),
                   Counter())

    def are_inboxes_empty(self) -> bool:
        node = self.cluster.nodes[NAMES[0]]
        try:
            return not any(int(fields(node, "USER.INFO", one.user)["unacknowledged"])
                           for one in self.viewers + self.absent)
        except BenchError as problem:
            # Shards may still be moving back to the node that restarted last.
            if not str(problem).startswith(TEMPORARY):
                raise
            return False

    async def run(self, rounds: int) -> bool:
        began = time.monotonic()
        await self.connect(self.viewers)
        await self.subscribe()
        senders = [self.spawn(self.publish(one)) for one in self.publishers]
        senders += [self.spawn(self.write(index)) for index in range(len(self.viewers))]
        await self.progress()
        for number in range(rounds):
            await self.kill(number)
        self.is_sending = False
        await self.require(lambda: all(task.done() for task in senders), "the last replies")
        await self.connect(self.absent)
        await self.reaches(lambda: not self.event_faults()["lost"]
                           and not self.message_faults()["lost"], DELIVERY_SECONDS)
        await self.require(self.are_inboxes_empty, "all inboxes to be empty")
        print(f"kills: {rounds} rounds in {time.monotonic() - began:.0f} s, three nodes, "
              f"two copies, {len(self.viewers)} viewers in {ROOMS} rooms")
        return self.report()

    def report(self) -> bool:
        columns = ("lost", "out of order", "twice")
        print(f"{'':16} {'acknowledged':>12} {'repeats':>8}", *(f"{one:>12}" for one in columns))
        events, messages = self.event_faults(), self.message_faults()
        for name, count, repeats, found in (
            ("events", sum(len(one.acknowledged) for one in self.publishers),
             sum(one.repeats for one in self.publishers), events),
            ("direct messages", sum(one.sent for one in self.viewers),
             sum(one.repeats for one in self.viewers), messages),
        ):
            print(f"{name:16} {count:12,} {repeats:8,}", *(f"{found[one]:12,}" for one in columns))
        unrecovered = sum(one.unrecovered for one in self.watchers)
        print(f"recovered: false in {unrecovered} of "
              f"{sum(one.subscriptions - 1 for one in self.watchers)} resubscriptions")
        print(f"{sum(one.resent for one in self.viewers + self.absent):,} messages were resent "
              "with an id that the app had seen, which is allowed")
        return not (events or messages or unrecovered)

    async def close(self) -> None:
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)
        for viewer in self.viewers + self.absent:
            await viewer.client.disconnect()
        await asyncio.sleep(0.5)


async def run(cluster: Trio, options: Namespace) -> bool:
    # One thread for each publisher and one for the cluster. A node ends with the thread that
    # started it, so the threads stay until the figures are complete.
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(ROOMS + 1))
    balancer = Balancer([ports["http"] for ports in cluster.ports.values()])
    async with await asyncio.start_server(balancer.serve, "127.0.0.1", 0) as listener:
        url = f"ws://127.0.0.1:{listener.sockets[0].getsockname()[1]}/v1/ws"
        show = Show(cluster, url, options.viewers)
        try:
            return await show.run(options.rounds)
        finally:
            await show.close()


def measure(context: Context, options: Namespace) -> None:
    # The SDK logs each lost connection.
    logging.getLogger("centrifuge").setLevel(logging.CRITICAL)
    with trio(context, "--room-dm-rate", "0", "--room-call-rate", "0") as cluster:
        if not asyncio.run(run(cluster, options)):
            raise BenchError("deliveries or recoveries went wrong; see the counts above")
