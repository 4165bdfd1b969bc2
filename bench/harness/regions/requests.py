"""Which requests at a node of region a cross to region b, and which fail without it.

Round trips are a request's time divided by the delay, so they need a quiet machine.
"""

import time
from argparse import Namespace
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing

from ..process import BenchError
from .cluster import Node, insist, prepared
from .viewer import Viewer

NODE = Node("a", 1)
# The last turn is made without region b.
TURNS = 3
SUCCESSES = ("OK", "granted", "reserved", "transferred", "sent", "paid")


class Show:
    """A room with its host, a sale, a rain and viewers. Each request returns its seconds."""

    def __init__(self, number: int, at: str, stack: ExitStack) -> None:
        self.at, self.base = at, f"{'regional' if at else 'plain'}-{number}"
        self.name = self.base + at
        self.home = ["WALLET_REGION", "a"] if at else []
        self.shop = f"merchant{at}:{self.base}"
        self.edge = edge = stack.enter_context(NODE.resp())
        self.users = [f"{self.base}-{turn}" for turn in range(TURNS)]
        insist(edge, "ROOM.OPEN", self.name, "HOST", self.base, *self.home)
        insist(edge, "RAIN.CREATE", self.name, "AMOUNT", 10_000, "COUNT", 100)
        insist(edge, "STOCK.CREATE", self.name, "UNITS", 100, "PRICE", 10)
        self.orders = []
        for user in self.users:
            insist(edge, "WALLET.TRANSFER", "external:bank", f"user{at}:{user}", 10_000, user)
            self.orders.append(insist(edge, "STOCK.RESERVE", self.name, user, 1, user)[1])

    def _command(self, *words: object) -> float:
        began = time.monotonic()
        reply = self.edge.call(*words)
        if (reply if isinstance(reply, str) else reply[0]) not in SUCCESSES:
            raise BenchError(f"{words[0]}: {reply}")
        return time.monotonic() - began

    def _viewer(self, user: str) -> "closing[Viewer]":
        claims: dict[str, object] = {"sub": user, "reg": "a"}
        if self.at:
            claims["wallet_region"] = "a"
        return closing(Viewer(NODE, claims))

    def grab_large(self, turn: int) -> float:
        return self._command("RAIN.GRAB", "large", self.users[turn], "REGION", "a")

    def grab(self, turn: int) -> float:
        return self._command("RAIN.GRAB", self.name, self.users[turn])

    def reserve(self, turn: int) -> float:
        return self._command("STOCK.RESERVE", self.name, turn, 1, f"order-{turn}")

    def transfer(self, turn: int) -> float:
        payer = f"user{self.at}:{self.users[turn]}"
        return self._command("WALLET.TRANSFER", payer, self.shop, 1, "transfer")

    def join(self, turn: int) -> float:
        # A room that the node does not know yet.
        with self._viewer(self.users[turn]) as viewer:
            began = time.monotonic()
            viewer.call("subscribe", channel=f"room:{self.users[turn]}{self.at}")
            return time.monotonic() - began

    def chat(self, turn: int) -> float:
        channel, text = f"room:{self.name}", f"hello-{turn}"
        with self._viewer(self.users[turn]) as sender, self._viewer(self.base) as receiver:
            for viewer in (sender, receiver):
                viewer.call("subscribe", channel=channel)
            began = time.monotonic()
            sender.call("publish", channel=channel, data={"text": text})
            while text not in str(receiver.receive()):
                if time.monotonic() > began + 5:
                    raise BenchError("the chat message did not arrive")
            return time.monotonic() - began

    def gift(self, turn: int) -> float:
        return self._command(
            "GIFT.SEND", self.name, self.users[turn], "rose", 1, "gift", *self.home)

    def pay(self, turn: int) -> float:
        return self._command(
            "ORDER.PAY", self.orders[turn], self.users[turn], "WALLET", self.shop, *self.home)

    def red_packet(self, turn: int) -> float:
        data = {"room": self.name, "key": f"packet-{turn}", "amount": 100, "count": 5}
        with self._viewer(self.users[turn]) as viewer:
            viewer.call("subscribe", channel=f"room:{self.name}")
            began = time.monotonic()
            viewer.call("rpc", method="rain.send", data=data)
            return time.monotonic() - began

    def create(self, turn: int) -> float:
        regions = [] if self.at else ["REGIONS", "a=100"]
        return self._command(
            "RAIN.CREATE", self.users[turn] + self.at, "AMOUNT", 1000, "COUNT", 10, *regions)


Request = Callable[[Show, int], float]
ROWS: dict[str, Request] = {
    "grab in a large pool": Show.grab_large, "grab in a small pool": Show.grab,
    "reserve in a small pool": Show.reserve, "transfer": Show.transfer,
    "join a room": Show.join, "chat to a viewer on the same node": Show.chat,
    "gift": Show.gift, "pay an order from a wallet": Show.pay,
    "a viewer's red packet": Show.red_packet, "create a rain for this region": Show.create,
}


def _failures(show: Show) -> set[str]:
    failed = set()
    for title, request in ROWS.items():
        try:
            request(show, TURNS - 1)
        except (BenchError, OSError):
            failed.add(title)
    return failed


def measure(options: Namespace) -> None:
    with prepared(options, has_homes=True) as cluster:
        cluster.start()
        with NODE.resp() as edge:
            insist(edge, "GIFT.SET", "rose", "PRICE", 10, "SHARE", 7000)
            insist(edge, "RAIN.CREATE", "large", "AMOUNT", 10_000_000, "COUNT", 100_000)
        shows = [Show(number, at, cluster.stack)
                 for at in ("", "@a") for number in range(options.shows)]
        # Credits and the catalogue spread in the background.
        time.sleep(2)
        trips = {
            (show, title, turn): int(request(show, turn) * 1000 / options.round_trip)
            for show in shows for title, request in ROWS.items() for turn in range(TURNS - 1)}
        for node in cluster.nodes:
            if node.region == "b":
                cluster.kill(node)
        time.sleep(3)
        with ThreadPoolExecutor(len(shows)) as pool:
            failed = dict(zip(shows, pool.map(_failures, shows), strict=True))
    print("| request at a node of region a | round trips to b | fail while b is down "
          "| round trips with regional names | fail with regional names |\n|---|---|---|---|---|")
    for title in ROWS:
        cells = [title]
        for group in (shows[:options.shows], shows[options.shows:]):
            counts = [trips[show, title, turn] for show in group for turn in range(TURNS - 1)]
            mean = sum(counts) / len(counts)
            cells.append(f"{mean:.1f}, up to {max(counts)}" if mean else "0")
            cells.append(f"{sum(title in failed[show] for show in group)} of {len(group)}")
        print(f"| {' | '.join(cells)} |")
