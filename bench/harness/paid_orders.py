"""A paid order on one node and on three: whole beside stored procedures, or step by step.

Step by step, each includes the idle work of its own wait, so they add up to more than an order.
"""

import itertools
import json
import socket
from argparse import Namespace
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace

from .calls import fields
from .exchange import exchange
from .generators import Sample
from .meter import MeteredCluster
from .procedures import CONNECTIONS, Procedures, require_books
from .rows import Context
from .turns import Figures, show, take_turns

# Orders that take a step together. With more, payments would be old enough to be polled.
GROUP = 500
ALONE, WITH_REPLICA = "stored procedures", "stored procedures with a replica"
PROVIDERS = {"DOWNPOUR_PAYMENT_PROVIDERS": json.dumps({"demo": {"format": "demo"}})}
# Crockford's base 32, as the digits that `int` reads.
DIGITS = str.maketrans("jkmnpqrstvwxyz", "ijklmnopqrstuv")


def shard_of_order(order: str) -> int:
    """The same as `OrderID.shard`."""
    return (int(order.translate(DIGITS), 32) >> 40) & 0xffff


def callback(payment: str) -> str:
    body = json.dumps({"id": payment})
    return ("POST /v1/payments/demo HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            f"Content-Length: {len(body)}\r\n\r\n{body}")


class Nodes(MeteredCluster):
    """Downpour's side, with its callers."""

    def __init__(self, context: Context, options: Namespace, nodes: int, stack: ExitStack) -> None:
        super().__init__(context, nodes, options.shards, stack, PROVIDERS)
        self.is_routed, self.users, self.completed = not options.any_node, 0, 0
        self.resp = stack.enter_context(self._links(self.resp_ports))
        self.call("STOCK.CREATE", "s", "UNITS", 20_000_000, "PRICE", 900)
        self.call("STOCK.WARM", "s")
        # Payments get TRYAGAIN until a node knows the installation's salt.
        self._run(["PAYMENT.CREATE demo warm 1 WALLET user:warm"] * nodes, rb"(pending)")
        self.homes = [self.names.index(fields(shard)["node"]) for shard in self.call("SHARDS")]

    @contextmanager
    def _links(self, ports: Sequence[int]) -> Iterator[list[list[socket.socket]]]:
        with ExitStack() as stack:
            yield [[stack.enter_context(socket.create_connection(("127.0.0.1", port)))
                    for _ in range(node, CONNECTIONS, len(ports))]
                   for node, port in enumerate(ports)]

    def _in_turns(self) -> Iterator[int]:
        return itertools.cycle(range(len(self.nodes)))

    def _run(self, commands: Sequence[str], wanted: bytes, places: Sequence[int] = ()) -> list[str]:
        nodes = places if places and self.is_routed else self._in_turns()
        return exchange(self.resp, list(zip(nodes, (f"{one}\r\n" for one in commands))), wanted)

    def _for_orders(self, orders: Sequence[str], command: str, wanted: bytes) -> list[str]:
        """Sends the command for each order to that order's node, as the client libraries do."""
        return self._run([command.format(order=order) for order in orders], wanted,
                         [self.homes[shard_of_order(order)] for order in orders])

    def new_users(self, count: int) -> range:
        self.users += count
        return range(self.users - count + 1, self.users + 1)

    def reserve(self, users: range) -> list[str]:
        return self._run([f"STOCK.RESERVE s {user} 1 tap" for user in users], rb"\$13\r\n(\w+)",
                         self.places(users))

    def pay(self, orders: Sequence[str]) -> Iterator[str]:
        """Takes reserved orders to their end, and yields the name of each step after it."""
        self._for_orders(
            orders, "ORDER.PRICE {order} TO merchant:m SHIPPING 100 FEE platform:fees 500",
            rb"\n(reserved)\r")
        yield "price"
        payments = self._for_orders(
            orders, "PAYMENT.CREATE demo {order} 1000 ORDER {order}", rb"\$32\r\n(p\w+)")
        yield "payment"
        # A provider knows nothing of shards.
        with self._links(self.http_ports) as http:
            exchange(http, list(zip(self._in_turns(), map(callback, payments))),
                     rb"^HTTP/1.1 (200)")
        yield "callback"
        self._for_orders(orders, "ORDER.COMPLETE {order}", rb"state\r\n\$9\r\n(completed)")
        self.completed += len(orders)
        yield "complete"

    def check(self) -> None:
        require_books(lambda wallet: fields(self.call("WALLET.INFO", wallet))["balance"],
                      self.completed)
        require_books(
            lambda wallet: self.sql(f"SELECT balance FROM edge.wallets WHERE wallet = '{wallet}'"),
            self.completed)

    def round(self, count: int) -> Sample:
        """The cost of an order from its price until the store has its last row."""
        orders = self.reserve(self.new_users(count))
        self.wait_for_rows()
        self.meter.start()
        for first in range(0, count, GROUP):
            list(self.pay(orders[first:first + GROUP]))
        return self.meter.per_checked_call(
            count, lambda: self.wait_for_rows(has_credits=True), self.check)

    def steps(self, count: int) -> dict[str, Sample]:
        """The cost of each step, and of other orders that a wallet pays and that are refunded."""
        costs = {}

        def end(step: str) -> None:
            self.wait_for_rows(has_credits=step not in ("reserve", "price", "payment"))
            costs[step] = self.meter.per_call(count)
            self.meter.start()

        buyers = self.new_users(count)
        self._run([f"WALLET.TRANSFER external:bank user:{user} 900 f{user}" for user in buyers],
                  rb"(transferred|repeat)")
        others = self.reserve(buyers)
        self.wait_for_rows(has_credits=True)
        self.meter.start()
        orders = self.reserve(self.new_users(count))
        end("reserve")
        for step in self.pay(orders):
            end(step)
        self._for_orders(others, "ORDER.PAY {order} p WALLET merchant:w FEE platform:w 500",
                         rb"(paid|repeat)")
        end("wallet's payment")
        self._for_orders(others, "REFUND.CREATE {order} all", rb"(succeeded)")
        end("wallet's refund")
        self.check()
        return costs


def clusters(context: Context, options: Namespace, nodes: int,
             stack: ExitStack) -> dict[str, Nodes]:
    return {binary: Nodes(replace(context, binary=binary), options, nodes, stack)
            for binary in options.binary}


def measure(context: Context, options: Namespace) -> Figures:
    figures: Figures = {}
    for nodes in dict.fromkeys(options.nodes):
        with ExitStack() as stack:
            sides: dict[str, Nodes | Procedures] = dict(clusters(context, options, nodes, stack))
            if not options.no_peer:
                sides[ALONE] = Procedures(context, False, stack)
                if nodes > 1:
                    sides[WITH_REPLICA] = Procedures(context, True, stack)
            for side in sides.values():
                side.round(CONNECTIONS)
            figures |= take_turns(
                f"order {nodes}", sides, lambda side: side.round(options.orders), options)
    return figures


def measure_steps(context: Context, options: Namespace) -> Figures:
    figures: Figures = {}
    for nodes in dict.fromkeys(options.nodes):
        with ExitStack() as stack:
            sides = clusters(context, options, nodes, stack)
            runs = [{name: side.steps(min(options.orders, GROUP)) for name, side in sides.items()}
                    for _ in range(options.runs)]
        for step in runs[0][options.binary[0]]:
            figures |= show(f"order {nodes} {step}",
                            {name: [run[name][step] for run in runs] for name in sides})
    return figures
