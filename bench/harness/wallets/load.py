"""Drives transfers.c, and checks the balances that its transfers of one fen leave."""

import itertools
import re
from argparse import Namespace
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from ..downpour import Downpour
from ..generators import Generator, generator
from ..messages.nodes import PATIENCE_SECONDS, pipeline
from ..process import BenchError, Server
from ..rows import Context

# The fields that transfers.c fills in, and the number of its first wallet.
FROM, TO, REQUEST = "<-from->", "<--to-->", "<---request---->"
FIRST_WALLET = 10_000_000
FUNDS_FEN = 1_000_000_000
BANK = "external:bank"
TRANSFERRED = "*2\r\n$11\r\ntransferred\r\n:"
BALANCE = re.compile(rb"balance\r\n:(-?\d+)")
ERROR = re.compile(rb"(?m)^-(?!TRYAGAIN|UNKNOWN).*")


def encode(*words: object) -> str:
    return f"*{len(words)}\r\n" + "".join(f"${len(str(one))}\r\n{one}\r\n" for one in words)


def chunks(words: Iterable[str]) -> Iterator[list[str]]:
    rest = iter(words)
    while some := list(itertools.islice(rest, 500)):
        yield some


def users(numbers: Iterable[int]) -> Iterator[str]:
    return (f"user:{number}" for number in numbers)


def numbers(wallets: int) -> range:
    return range(FIRST_WALLET, FIRST_WALLET + wallets)


def balances(node: Downpour, wallets: Iterable[str]) -> list[int]:
    """Reads the wallets, again if a shard is moving."""
    def read(some: list[str]) -> list[int] | None:
        replies = pipeline(node, [f"WALLET.INFO {wallet}" for wallet in some])
        found = [int(text) for text in BALANCE.findall(replies)]
        if len(found) == len(some):
            return found
        if error := ERROR.search(replies):
            raise BenchError(f"WALLET.INFO replied {error[0]!r}")
        return None

    return [fen for some in chunks(wallets)
            for fen in node.server.wait_until(lambda some=some: read(some), PATIENCE_SECONDS)]


@dataclass
class Target:
    """A server, and how to transfer and read money there."""

    server: Server
    ports: Sequence[int]
    request: str
    # The balances of the wallets with these numbers.
    read: Callable[[Sequence[int]], list[int]]
    reply: str = TRANSFERRED
    protocol: str = "resp"

    def require(self, holds: Callable[[], bool], what: str) -> None:
        """Waits for a condition, because credits follow their debits."""
        try:
            self.server.wait_until(holds, PATIENCE_SECONDS)
        except BenchError as problem:
            raise BenchError(f"while waiting until {what}: {problem}") from problem

    def require_total(self, wallets: Sequence[int], fen: int) -> None:
        self.require(lambda: sum(self.read(wallets)) == fen, f"the balances add up to {fen}")


def target_of(*nodes: Downpour) -> Target:
    return Target(nodes[0].server, [node.resp_port for node in nodes],
                  encode("WALLET.TRANSFER", f"user:{FROM}", f"user:{TO}", 1, REQUEST),
                  lambda some: balances(nodes[0], users(some)))


@dataclass
class Round:
    transfers: int
    retries: int
    seconds: float
    p99_ms: float
    # The share of its core that the generator took.
    generator_load: float
    # By how much this generator has changed the wallets that it paid last.
    changes: dict[int, int]


@dataclass
class Load:
    running: Generator

    def round(self, size: int) -> Round:
        counts, figures = self.running.round(size), self.running.read()
        return Round(int(counts["transfers"]), int(counts["retries"]),
                     figures["operations"] / figures["rate"], figures["p99_ms"],
                     figures["client_busy"],
                     {int(key): int(value) for key, value in counts.items() if key.isdigit()})

    def run_for(self, seconds: float) -> Round:
        return self.round(max(10, round(seconds * 1000)))


@contextmanager
def load(
    context: Context, options: Namespace, target: Target, pattern: str, wallets: int
) -> Iterator[Load]:
    shape = ((options.sql_connections, 1) if target.protocol == "mariadb"
             else (options.connections, options.pipeline))
    with generator(context, "transfers", target.protocol, pattern, ",".join(map(str, target.ports)),
                   *shape, wallets, target.request, target.reply) as running:
        yield Load(running)


def fund(
    context: Context, options: Namespace, target: Target, wallets: int,
    request: str = encode("WALLET.TRANSFER", BANK, f"user:{TO}", FUNDS_FEN, REQUEST),
    reply: str = TRANSFERRED,
) -> None:
    """Sends the request once for each wallet, and waits until the last ones have their funds."""
    funding = Target(target.server, target.ports, request, target.read, reply)
    with load(context, options, funding, "fund", wallets) as running:
        last = list(running.round(wallets).changes)
    target.require_total(last, len(last) * FUNDS_FEN)


def require_credited(target: Target, done: Round, before: Callable[[int], int]) -> None:
    """Waits until the last payees of a round have exactly the balances that the replies imply."""
    payees = list(done.changes)
    expected = [before(number) + done.changes[number] for number in payees]
    target.require(lambda: target.read(payees) == expected, "the last payees are credited")
