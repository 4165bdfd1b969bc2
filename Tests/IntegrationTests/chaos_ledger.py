"""What the clients of a show under faults were told. It is made from their replies alone."""

from collections import Counter
from dataclasses import dataclass, field
from typing import NamedTuple

USERS = [*map(str, range(1, 31)), *(f"viewer-{number}" for number in range(30))]
ROOMS = [f"hall-{number}" for number in range(4)]
BANK, SPONSOR, SHOP, HOST = "external:bank", "merchant:sponsor", "merchant:shop", "host"
DEPOSITS = {SPONSOR: 1_000_000_000} | {f"user:{user}": 1_000_000 for user in USERS}
PRICE_FEN, ROSE_FEN, ROSE_HOST_FEN = 199, 10, 7


class Win(NamedTuple):
    fen: int
    packet: int


class Gift(NamedTuple):
    room: str
    user: str
    roses: int
    request: str


@dataclass
class Rain:
    name: str
    packets: int
    fen: int
    wins: dict[str, Win] = field(default_factory=dict)

    @property
    def won_fen(self) -> int:
        return sum(win.fen for win in self.wins.values())


@dataclass
class Sale:
    name: str
    units: int
    # By user: an order that was paid.
    orders: dict[str, str] = field(default_factory=dict)


@dataclass
class Ledger:
    # Pools are listed once they are closed.
    rains: list[Rain] = field(default_factory=list)
    sales: list[Sale] = field(default_factory=list)
    gifts: list[Gift] = field(default_factory=list)
    # The room, name and offset of each announcement.
    announcements: list[tuple[str, str, int]] = field(default_factory=list)
    # A crash may lose chat, so only the lines that were said after the faults must be stored.
    chat_attempted: set[str] = field(default_factory=set)
    chat_acknowledged: set[str] = field(default_factory=set)
    # By id: what the consumer group has delivered.
    events: dict[str, dict] = field(default_factory=dict)

    def claims(self) -> list[tuple[str, str, int, int]]:
        return [(rain.name, user, *win) for rain in self.rains for user, win in rain.wins.items()]

    def orders(self) -> list[tuple[str, str, str]]:
        return [(sale.name, *order) for sale in self.sales for order in sale.orders.items()]

    def balances(self) -> dict[str, int]:
        """What each wallet has once no money is in transit."""
        moves = [(BANK, wallet, fen) for wallet, fen in DEPOSITS.items()]
        moves += [(SPONSOR, f"user:{user}", fen) for _, user, fen, _ in self.claims()]
        moves += [(f"user:{user}", SHOP, PRICE_FEN) for _, user, _ in self.orders()]
        for _, user, roses, _ in self.gifts:
            moves += [(f"user:{user}", f"user:{HOST}", roses * ROSE_HOST_FEN),
                      (f"user:{user}", "platform:gifts", roses * (ROSE_FEN - ROSE_HOST_FEN))]
        balances = Counter({f"escrow:{rain.name}": 0 for rain in self.rains})
        for payer, payee, fen in moves:
            balances[payer] -= fen
            balances[payee] += fen
        return dict(balances)
