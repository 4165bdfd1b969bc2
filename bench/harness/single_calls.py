"""Single transfers, gifts and reservations on three nodes, beside Redis with and without rows."""

import collections
import random
from argparse import Namespace
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

from .calls import fields
from .fleet.cluster import empty_store
from .fleet.model import PEER, Shape
from .fleet.peer import RedisFleet
from .generators import Sample, consumer, generator
from .meter import Meter, MeteredCluster
from .process import BenchError
from .rows import Context
from .turns import Figures, take_turns

JOBS = ("transfer", "gift", "reserve")
NODES, WALLETS, FIRST_USER, OPEN_CALLS = 3, 2_000, 1_000_000, 32
FUNDING_FEN, UNITS, PRICE_FEN = 1_000_000, 20_000_000, 990
NO_ROWS, WITH_ROWS = "Redis without rows", "Redis with rows"
# The rows that each call adds, on every side that has a store.
TRANSFER_ROWS = {"transfers": 1, "postings": 2}
ROWS = {"funding": TRANSFER_ROWS, "transfer": TRANSFER_ROWS, "gift": TRANSFER_ROWS | {"gifts": 1},
        "reserve": {"v1_orders": 1, "outbox WHERE type = 'order.reserved'": 1}}
TABLES = ("transfers", "postings", "wallets", "gifts", "orders", "stock_movements", "outbox")
# As long as a busy node gathers its rows.
GATHER_MS = 500


class Nodes(MeteredCluster):
    """Downpour's side."""

    dialect = "alone"

    def __init__(self, context: Context, options: Namespace, stack: ExitStack) -> None:
        super().__init__(context, NODES, options.shards, stack)
        self.call("GIFT.SET", "rose", "PRICE", 1, "SHARE", 10_000)
        self.call("ROOM.OPEN", "show", "HOST", "mei")

    def prepare(self, job: str) -> None:
        if job == "reserve":
            self.call("STOCK.CREATE", "s", "UNITS", UNITS, "PRICE", PRICE_FEN)
            self.call("STOCK.WARM", "s")

    def command(self, job: str, user: int, other: int, request: int) -> str:
        return {"funding": f"WALLET.TRANSFER external:bank user:{user} {FUNDING_FEN} r{request}",
                "transfer": f"WALLET.TRANSFER user:{user} user:{other} 1 r{request}",
                "gift": f"GIFT.SEND show {user} rose 1 r{request}",
                "reserve": f"STOCK.RESERVE s {user} 1 r{request}"}[job]

    def finish(self, job: str) -> None:
        self.wait_for_rows(has_credits=job in ("transfer", "gift"))

    def reserved(self) -> int:
        return int(fields(self.call("STOCK.INFO", "s"))["pending"])


class Scripts(RedisFleet):
    """The peer. It credits the payee on the payer's server, and keeps no ranking of gifts."""

    dialect = "wait"

    def __init__(self, context: Context, stack: ExitStack) -> None:
        super().__init__(context, Shape(PEER, NODES, 64), stack, replica_sync="everysec")
        self.resp_ports = [one.port for one in self.primaries]
        self.meter = Meter(self.servers)
        for one in self.primaries:
            self.transfer, self.reserve = map(one.load_script, ("transfer.lua", "reserve.lua"))
            one.connection.call("SET", "external:bank", 10**12)
            one.connection.call("HSET", "s", "available", UNITS, "price", PRICE_FEN, "limit", 1,
                                "hold", 900)

    def prepare(self, job: str) -> None:
        """The servers are ready for every job."""

    def keys(self, first: str, second: str) -> str:
        return f"2 {first} {second}"

    def command(self, job: str, user: int, other: int, request: int) -> str:
        if job == "reserve":
            return f"EVALSHA {self.reserve} {self.keys('s', 'holds')} {user} 1 r{request}"
        payer, payee, fen = movement(job, user, other)
        return f"EVALSHA {self.transfer} {self.keys(payer, payee)} {fen} r{request}"

    def finish(self, job: str) -> None:
        """Each call has waited for its replica."""

    def reserved(self) -> int:
        return sum(int(one.connection.call("ZCARD", "holds")) for one in self.replicas)

    def balances(self, wallets: Sequence[str]) -> dict[str, int]:
        parts = zip(*(one.connection.call("MGET", *wallets) for one in self.replicas))
        return {wallet: sum(int(fen or 0) for fen in part) for wallet, part in zip(wallets, parts)}


class StoredScripts(Scripts):
    """The same with a stream on each server, and one consumer that writes the rows of all three."""

    def __init__(self, context: Context, schema: str, stack: ExitStack) -> None:
        super().__init__(context, stack)
        self.context, self.consuming = context, stack.enter_context(ExitStack())
        store, self.store_port, sql = empty_store(context, self.shape, stack)
        sql(f"USE edge; {schema}; CREATE VIEW v1_orders AS SELECT * FROM orders")
        self.meter = Meter(self.servers, [store], sql)

    def prepare(self, job: str) -> None:
        self.consuming.close()
        self.consumer = self.consuming.enter_context(consumer(
            self.context, "transfer" if job == "funding" else job, self.store_port,
            self.resp_ports, GATHER_MS))
        self.meter.servers = [*self.servers, self.consumer]

    def keys(self, first: str, second: str) -> str:
        return f"3 {first} {second} log"

    def command(self, job: str, user: int, other: int, request: int) -> str:
        details = " room show gift rose count 1" if job == "gift" else ""
        return super().command(job, user, other, request) + details

    def finish(self, job: str) -> None:
        """The consumer trims a stream once it has committed the rows."""
        self.consumer.wait_until(
            lambda: not any(one.connection.call("XLEN", "log") for one in self.primaries),
            timeout=600, pause=0.1)


def movement(job: str, user: int, other: int) -> tuple[str, str, int]:
    """The payer, the payee and the fen of a call."""
    return {"funding": ("external:bank", f"user:{user}", FUNDING_FEN),
            "transfer": (f"user:{user}", f"user:{other}", 1),
            "gift": (f"user:{user}", "user:mei", 1)}[job]


class Side:
    """One side's servers with their callers. Every side gets the same calls."""

    def __init__(self, context: Context, fleet: Nodes | Scripts, stack: ExitStack) -> None:
        self.fleet, self.meter, self.requests, self.random = fleet, fleet.meter, 0, random.Random(1)
        self.folder = stack.enter_context(context.directory())
        self.generator = stack.enter_context(generator(
            context, "single_calls", fleet.dialect, self.folder / "plan", OPEN_CALLS,
            *fleet.resp_ports))
        # What the calls so far must have left behind.
        self.balances, self.rows = collections.Counter[str](), collections.Counter[str]()
        self.users = range(FIRST_USER, FIRST_USER + WALLETS)
        fleet.prepare("funding")
        self.send("funding", self.users)

    def plan(self, job: str, users: Sequence[int]) -> None:
        """Writes a call for each user, for the server with that user's wallet and stock."""
        plans: list[list[str]] = [[] for _ in self.fleet.resp_ports]
        for user, place in zip(users, self.fleet.places(users), strict=True):
            self.requests += 1
            other = self.users[(user - FIRST_USER + self.random.randrange(1, WALLETS)) % WALLETS]
            plans[place].append(self.fleet.command(job, user, other, self.requests))
            if job != "reserve":
                payer, payee, fen = movement(job, user, other)
                self.balances[payer] -= fen
                self.balances[payee] += fen
        self.rows.update({table: each * len(users) for table, each in ROWS[job].items()})
        for place, plan in enumerate(plans):
            # ext4 writes a truncated file out at once, which would delay the servers' syncs.
            (self.folder / f"plan{place}").unlink(missing_ok=True)
            (self.folder / f"plan{place}").write_text("".join(f"{line}\r\n" for line in plan))

    def send(self, job: str, users: Sequence[int]) -> Sample:
        self.plan(job, users)
        self.meter.start()
        sample = self.generator.round(len(users))
        return sample | self.meter.per_checked_call(
            len(users), partial(self.fleet.finish, job), partial(self.check, job))

    def check(self, job: str) -> None:
        """Compares the servers and the store with the calls that were sent."""
        if job == "reserve" and (count := self.fleet.reserved()) != self.rows["v1_orders"]:
            raise BenchError(f"{count} units are reserved instead of {self.rows['v1_orders']}")
        users = {wallet: fen for wallet, fen in self.balances.items() if wallet.startswith("user")}
        if isinstance(self.fleet, Scripts) and self.fleet.balances(list(users)) != users:
            raise BenchError(f"after a round of {job}, the replicas have wrong balances")
        if not (sql := self.meter.sql):
            return
        for rows in ROWS[job]:
            if (count := int(sql(f"SELECT count(*) FROM edge.{rows}"))) != self.rows[rows]:
                raise BenchError(f"the store has {count} of {self.rows[rows]} rows of {rows}")
        stored = fields(sql("SELECT wallet, balance FROM edge.wallets").split())
        if stored != {wallet: str(fen) for wallet, fen in self.balances.items()}:
            raise BenchError(f"after a round of {job}, the store has wrong balances")

    def round(self, job: str, count: int) -> Sample:
        if job == "reserve":
            # New users, since each may reserve one unit.
            return self.send(job, range(self.requests + 1, self.requests + count + 1))
        return self.send(job, self.random.choices(self.users, k=count))


def measure(context: Context, options: Namespace) -> Figures:
    figures: Figures = {}
    with ExitStack() as stack:
        clusters = {binary: Nodes(replace(context, binary=binary), options, stack)
                    for binary in options.binary}
        fleets: dict[str, Nodes | Scripts] = dict(clusters)
        if not options.no_peer:
            fleets[NO_ROWS] = Scripts(context, stack)
            schema = clusters[options.binary[0]].schema(*TABLES)
            fleets[WITH_ROWS] = StoredScripts(context, schema, stack)
        sides = {name: Side(context, fleet, stack) for name, fleet in fleets.items()}
        for job in dict.fromkeys(options.jobs):
            for fleet in fleets.values():
                fleet.prepare(job)
            one_round = partial(Side.round, job=job, count=options.calls)
            figures |= take_turns(f"{job} {NODES}", sides, one_round, options)
    return figures
