"""The part `kills`: whether each gift is paid and shown exactly once while nodes are killed."""

import json
import os
import random
import sqlite3
import subprocess
import sys
import threading
import time
from argparse import Namespace
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any

from ..messages.nodes import NAMES, PATIENCE_SECONDS, TEMPORARY, Trio, trio, wait_for_store
from ..process import BenchError
from ..resp import Connection
from ..rows import Context
from .load import BANK, FUNDS_FEN, balances

SENDERS = 16
GIVERS = [f"viewer-{number}" for number in range(200)]
HOSTS = {f"show-{number}": f"host-{number}" for number in range(6)}
# Odd prices, so that the host's share is rounded.
PRICES = {"rose": 1, "cake": 99, "rocket": 5001}
WALLETS = [*(f"user:{user}" for user in (*GIVERS, *HOSTS.values())), "platform:gifts", BANK]
GIFT_PAUSE_SECONDS = 0.02
RETRY_SECONDS = 0.1
# How long credits and events may follow the last reply.
SETTLE_SECONDS = 30

# The key is a room and a unit: "sends", "gifts" or "fen".
Tally = Counter[tuple[str, str]]


class Sender:
    """A back end that sends one gift at a time through a random node, until it is acknowledged."""

    def __init__(self, number: int, ports: list[int]) -> None:
        self.number, self.ports = number, ports
        self.connection: Connection | None = None
        self.tally: Tally = Counter()
        self.spent: Counter[str] = Counter()
        self.sent = self.retries = self.repeats = 0

    def call(self, *words: object) -> tuple[Any, int]:
        """Repeats a command until it has a result. Returns that, and the number of retries."""
        deadline, retries = time.monotonic() + PATIENCE_SECONDS, 0
        while True:
            try:
                if not self.connection:
                    self.connection = Connection(random.choice(self.ports), timeout=10)
                return self.connection.call(*words), retries
            except (OSError, BenchError) as problem:
                is_temporary = isinstance(problem, OSError) or str(problem).startswith(
                    (*TEMPORARY, "the server closed"))
                if not is_temporary or time.monotonic() > deadline:
                    raise BenchError(f"{' '.join(map(str, words))}: {problem}") from problem
            self.close()
            retries += 1
            time.sleep(RETRY_SECONDS)

    def send(self) -> None:
        room, giver, gift = (random.choice(list(one)) for one in (HOSTS, GIVERS, PRICES))
        count, request = random.randint(1, 5), f"gift-{self.number}-{self.sent}"
        (outcome, _), retries = self.call("GIFT.SEND", room, giver, gift, count, request)
        if outcome != "sent" and not (outcome == "repeat" and retries):
            raise BenchError(f"{request} got the reply {outcome} after {retries} retries")
        fen = count * PRICES[gift]
        self.tally.update({(room, "sends"): 1, (room, "gifts"): count, (room, "fen"): fen})
        self.spent[giver] += fen
        self.sent += 1
        self.retries += retries
        self.repeats += outcome == "repeat"

    def run(self, stop: threading.Event) -> None:
        with closing(self):
            while not stop.wait(GIFT_PAUSE_SECONDS):
                self.send()

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None


def prepare(sender: Sender) -> None:
    for gift, price in PRICES.items():
        sender.call("GIFT.SET", gift, "PRICE", price)
    for room, host in HOSTS.items():
        sender.call("ROOM.OPEN", room, "HOST", host)
    for giver in GIVERS:
        sender.call("WALLET.TRANSFER", BANK, f"user:{giver}", FUNDS_FEN, giver)


def reaches(cluster: Trio, holds: Callable[[], bool], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            return False
        for node in cluster.nodes.values():
            node.server.require_alive()
        time.sleep(0.05)
    return True


def kill_rounds(cluster: Trio, senders: list[Sender], rounds: int) -> None:
    stop = threading.Event()
    with ThreadPoolExecutor(len(senders)) as threads:
        tasks = [threads.submit(sender.run, stop) for sender in senders]

        def progress() -> None:
            """Waits until each sender has had five more gifts acknowledged."""
            goals = [sender.sent + 5 for sender in senders]

            def holds() -> bool:
                for task in tasks:
                    if task.done():
                        task.result()
                return all(sender.sent >= goal for sender, goal in zip(senders, goals))

            if not reaches(cluster, holds, PATIENCE_SECONDS):
                raise BenchError(f"a sender made no progress for {PATIENCE_SECONDS} s")

        try:
            for number in range(rounds):
                progress()
                name = random.choice(NAMES)
                cluster.kill(name)
                # Every third node restarts at once, which may be before its shards fail over.
                if number % 3 != 2:
                    progress()
                restarted = time.monotonic()
                cluster.start(name)
                cluster.wait_healthy()
                print(f"round {number + 1}: the cluster was healthy "
                      f"{time.monotonic() - restarted:.1f} s after {name} restarted",
                      file=sys.stderr)
            progress()
        finally:
            stop.set()
        for task in tasks:
            task.result()


def stored(cluster: Trio) -> tuple[Tally, Tally, int]:
    """The gifts paid, the gifts counted in events, and the sum of the store's balances."""
    paid: Tally = Counter()
    shown: Tally = Counter()
    path = (cluster.directory / "shared.sqlite").as_uri()
    with closing(sqlite3.connect(f"{path}?mode=ro", timeout=30, uri=True)) as store:
        store.text_factory = bytes
        for room, sends, gifts, fen in store.execute(
                "SELECT room, COUNT(*), SUM(count), SUM(fen) FROM gifts GROUP BY room"):
            room = room.decode()
            paid.update({(room, "sends"): sends, (room, "gifts"): gifts, (room, "fen"): fen})
        for room, data in store.execute("SELECT room, data FROM room_events"):
            room, event = room.decode(), json.loads(data)
            for one in [*event["gifts"], event["others"]] if event["type"] == "gifts" else []:
                shown.update({(room, "gifts"): one["count"], (room, "fen"): one["fen"]})
        total = store.execute("SELECT COALESCE(SUM(balance + held), 0) FROM wallets").fetchone()[0]
    return paid, shown, total


def audit(context: Context, cluster: Trio) -> subprocess.CompletedProcess[str]:
    homes = [f"--data={cluster.directory / name / 'data'}" for name in NAMES]
    return subprocess.run(
        [str(context.binary), "audit", *homes], env={**os.environ, **cluster.env}, text=True,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE_SECONDS, check=False)


def verify(context: Context, cluster: Trio, senders: list[Sender]) -> None:
    node = cluster.nodes[NAMES[0]]
    acknowledged: Tally = sum((sender.tally for sender in senders), Counter())
    spent: Counter[str] = sum((sender.spent for sender in senders), Counter())
    # An event merges sends, so it has no number of them.
    to_show = Counter({key: value for key, value in acknowledged.items() if key[1] != "sends"})
    reaches(cluster, lambda: sum(balances(node, WALLETS)) == 0
            and stored(cluster) == (acknowledged, to_show, 0), SETTLE_SECONDS)
    for one in cluster.nodes.values():
        wait_for_store(one)
    paid, shown, stored_total = stored(cluster)
    live, report = balances(node, WALLETS), audit(context, cluster)
    print(f"{'':20} {'sends':>10} {'gifts':>10} {'fen':>14}")
    for name, tally in (("acknowledged", acknowledged), ("paid, in the store", paid),
                        ("counted in events", shown)):
        sends, gifts, fen = (sum(tally[room, unit] for room in HOSTS)
                             for unit in ("sends", "gifts", "fen"))
        print(f"{name:20} {f'{sends:,}' if sends else '':>10} {gifts:10,} {fen:14,}")
    checks = {
        "each room's paid gifts are those acknowledged": paid == acknowledged,
        "each room's events count those gifts": shown == to_show,
        "each giver paid for exactly those gifts":
            live[:len(GIVERS)] == [FUNDS_FEN - spent[giver] for giver in GIVERS],
        f"the nodes' balances add up to 0 (found {sum(live)})": sum(live) == 0,
        f"the store's balances add up to 0 (found {stored_total})": stored_total == 0,
        f"downpour audit is clean (status {report.returncode})": report.returncode == 0,
    }
    for text, holds in checks.items():
        print(f"{'ok' if holds else 'FAILED':6} {text}")
    if not all(checks.values()):
        raise BenchError(f"a check failed; the audit printed:\n{report.stdout[-4000:]}")


def measure(context: Context, options: Namespace) -> None:
    with trio(context) as cluster:
        began, node = time.monotonic(), cluster.nodes[NAMES[0]]
        ports = [ports["resp"] for ports in cluster.ports.values()]
        senders = [Sender(number, ports) for number in range(SENDERS)]
        prepare(senders[0])
        if not reaches(cluster, lambda: sum(balances(node, WALLETS)) == 0, SETTLE_SECONDS):
            raise BenchError(f"the givers were not funded within {SETTLE_SECONDS} s")
        kill_rounds(cluster, senders, options.rounds)
        print(f"kills: {options.rounds} rounds in {time.monotonic() - began:.0f} s, three nodes, "
              f"two copies; {sum(one.retries for one in senders):,} retries, of which "
              f"{sum(one.repeats for one in senders):,} found their gift paid")
        verify(context, cluster, senders)
