"""The lives of orders, each cut in two at one state, and the books at their ends.

One release takes the steps before the cut, and the same or a later one takes the rest.
make_frozen_data.py freezes the first halves, and test_released_orders.py runs the second ones.
"""

import json
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass, field
from datetime import datetime
from typing import Any

import providers
from coordination import insist, store_rows
from frozen import ShiftedWeChatPay
from node import Node, downpour, eventually
from resp import Failure
from rooms import wait_for
from servers import wait_for_lag
from wallets import balances

LISTED, PRICED = 19_900, 10_500
DAY_SECONDS = 24 * 3600


@dataclass(frozen=True)
class Life:
    """A step is a method of `Purchase` with its arguments. The amounts are those at the end."""

    before: str
    after: str
    # What the buyer has got back for each order.
    refunded: tuple[int, ...]
    # The balances of the wallets.
    payee: int = 0
    fee: int = 0
    buyer: int = 0
    # What the provider has returned to the buyer.
    returned: int = 0
    written_off: int = 0
    # The SKU's price, and the units of an order.
    listed: int = LISTED
    units: int = 1


PAY = "price; start; pay; notify"
CHARGE = "price; fund 10500; charge"
CART = "price; add; price; start; pay; notify"
PLAIN = "start; pay; notify"
WALLET = "fund 19900; spend"
OWED = "close_payer; refund a 5000 pending; await_case"
# The fee is 5 %: 525 of 10,500 fen, 275 of 5,500, and 995 of 19,900.
# fmt: off
LIVES = {
    "unpaid": Life("price", "start; pay; notify; complete", (0,), 9975, 525),
    "unpaid-wallet": Life("price; fund 10500", "charge; complete", (0,), 9975, 525),
    "unpaid-cancelled": Life("price", "cancel", (0,)),
    "reserved": Life("", f"{PAY}; complete; refund a 5000", (5000,), 5225, 275, returned=5000),
    "paying": Life("price; start", "pay; notify; complete", (0,), 9975, 525),
    "paying-unreported": Life("price; start; pay; hide", "show; check; complete", (0,), 9975, 525),
    "paying-too-late": Life("price; start; pay; hide; cancel", "show; notify", (0,),
                            returned=10500),
    "paying-cart": Life("price; add; price; start", "pay; notify; complete; use 0; refund a",
                        (10500, 0), 9975, 525, returned=10500),
    "paying-plain": Life("start", "pay; notify; refund a 5000", (5000,), 14900, returned=5000),
    "escrow": Life(PAY, "complete", (0,), 9975, 525),
    "escrow-refunded": Life(PAY, "refund a", (10500,), returned=10500),
    "escrow-wallet": Life(CHARGE, "refund a 5000; complete", (5000,), 5225, 275, 5000),
    "escrow-part": Life(f"{PAY}; refund a 3333", "refund b 1667; complete",
                        (5000,), 5225, 275, returned=5000),
    "completed": Life(f"{PAY}; complete", "refund a 5000", (5000,), 5225, 275, returned=5000),
    "completed-wallet": Life(f"{CHARGE}; complete", "refund a", (10500,), buyer=10500),
    "completed-part": Life(f"{PAY}; complete; refund a 5000", "refund b", (10500,), returned=10500),
    "completed-part-wallet": Life(f"{CHARGE}; complete; refund a 1; refund b 3332",
                                  "refund c 1667", (5000,), 5225, 275, 5000),
    "completed-advanced": Life(f"{CHARGE}; complete; advance a 5000", "refund b",
                               (10500,), 4750, 250, 10500),
    "listed-free": Life(f"{PAY}; refund a 3333", "refund b 1667; complete",
                        (5000,), 5225, 275, returned=5000, listed=0),
    "listed-cheap": Life(f"{CHARGE}; complete; refund a 3333", "refund b 1667",
                         (5000,), 5225, 275, 5000, listed=7),
    "refunded": Life(f"{PAY}; refund a", "", (10500,), returned=10500),
    "outside": Life("price; report; refund a 5000 recorded", "refund b 5500 recorded", (10500,)),
    "refunding": Life(f"{PAY}; delay; refund a 5000 pending", "resume; refund a 5000; complete",
                      (5000,), 5225, 275, returned=5000),
    "refunding-completed": Life(f"{PAY}; complete; delay; refund a 5000 pending",
                                "resume; refund a 5000", (5000,), 5225, 275, returned=5000),
    "refunding-plain": Life(f"{PLAIN}; delay; refund a 5000 pending", "resume; refund a 5000",
                            (5000,), 14900, returned=5000),
    "refunding-unsent": Life(f"{PAY}; complete; fail; refund a 5000 pending",
                             "mend; resume; refund a 5000",
                             (5000,), 5225, 275, returned=5000),
    "rejected-retried": Life(f"{PAY}; {OWED}", "open_payer; decide retry; refund a 5000; complete",
                             (5000,), 5225, 275, returned=5000),
    "rejected-booked": Life(f"{PAY}; complete; {OWED}", "decide book WALLET; refund a 5000",
                            (5000,), 5225, 275, 5000),
    "rejected-waived": Life(f"{PAY}; {OWED}", "decide dismiss; refund a 5000 waived; complete",
                            (0,), 5225, 275, written_off=5000),
    "rejected-plain": Life(f"{PLAIN}; {OWED}", "open_payer; decide retry; refund a 5000",
                           (5000,), 14900, returned=5000),
    "waived": Life(f"{PAY}; {OWED}; decide dismiss; refund a 5000 waived", "refund b 500 pending; "
                   "await_case; decide book WALLET; refund b 500; complete",
                   (500,), 4750, 250, 500, written_off=5000),
    "held": Life(f"{CART}; refund_in_console 5000; await_case",
                 "is_held; decide book ORDERS; complete; use 0; complete",
                 (0, 5000), 15200, 800, returned=5000),
    "cart": Life(f"{CART}; complete; use 0; refund a 5000", "complete; use 1; refund b",
                 (5000, 10500), 5225, 275, returned=15500),
    "console": Life(f"{PAY}; complete; refund a 5000", "refund_in_console 5500",
                    (10500,), returned=10500),
    "plain": Life(f"{PLAIN}; refund a 5000", "refund b", (19900,), returned=19900),
    "plain-wallet": Life(WALLET, "refund a 9950", (9950,), 9452, 498, 9950),
    "plain-wallet-part": Life(f"{WALLET}; refund a 9950", "refund b", (19900,), buyer=19900),
    "plain-wallet-recorded": Life(f"{WALLET}; record a 19", "refund b 1", (20,), 18886, 994, 20),
    "plain-outside": Life("report; record a 5000", "refund b 900 recorded", (5900,)),
    "free": Life("report; restock a 1", "", (0,), listed=0, units=3),
    "plain-due": Life("report; report_again; settle a 900", "settle b 19000", (0,)),
}
# fmt: on


class Provider(ShiftedWeChatPay):
    """It can keep one payment's news to itself, and its books can be stored."""

    moods = ("hidden", "delayed", "failing")

    def __init__(self, shift_ms: int = 0) -> None:
        super().__init__(shift_ms)
        # The payments that it reports as unpaid, and those whose refunds it reports as under way.
        self.hidden, self.delayed = set(), set()
        # The transactions whose refunds it fails to take.
        self.failing = set()

    def route(self, path: list[str], body: dict[str, Any]) -> tuple[int, Any]:
        if path[-1] == "refunds" and body["transaction_id"] in self.failing:
            return 500, "SYSTEM_ERROR"
        status, reply = super().route(path, body)
        # Its refunds succeed at once, which spares the wait for a query.
        if path[-1] == "refunds" and status == 200:
            return status, self.describe(self.trades[body["out_refund_no"]])
        return status, reply

    def describe(self, trade: providers.Trade) -> dict[str, Any]:
        described = super().describe(trade)
        if trade.id in self.hidden:
            return described | {"trade_state": "NOTPAY"}
        is_delayed = trade.payment and trade.payment.id in self.delayed
        return described | {"status": "PROCESSING"} if is_delayed else described

    def books(self) -> dict[str, Any]:
        trades = [
            vars(one) | {"at": one.at.isoformat(), "payment": one.payment and one.payment.id}
            for one in self.trades.values()
        ]
        return {"trades": trades} | {key: list(getattr(self, key)) for key in self.moods}

    def restore(self, books: dict[str, Any]) -> None:
        for key in self.moods:
            setattr(self, key, set(books[key]))
        for one in books["trades"]:
            at, payment = datetime.fromisoformat(one["at"]), self.trades.get(one["payment"])
            rest = one | {"at": at, "payment": payment}
            # A reading of the monotonic clock means nothing on another machine.
            del rest["refunded_at"]
            self.add(rest.pop("kind"), rest.pop("id"), **rest)


@dataclass
class Purchase:
    """A buyer's orders from a seller, who both have `name`, as do the SKU and the fee's wallet."""

    name: str
    life: str
    orders: list[str] = field(default_factory=list)
    order: str = ""
    is_priced: bool = False
    payment: str = ""
    case: str = ""
    # Commands that have taken effect, each with the id in its reply, if it has one.
    sent: dict[str, str | None] = field(default_factory=dict)

    def attach(self, nodes: list[Node], provider: Provider) -> "Purchase":
        self.nodes, self.provider = nodes, provider
        return self

    def run(self, steps: str) -> None:
        for step in filter(None, steps.split("; ")):
            method, *words = step.split()
            try:
                getattr(self, method)(*(int(one) if one.isdigit() else one for one in words))
            except (AssertionError, Failure) as problem:
                raise AssertionError(f"{self.name}, {self.order}, {step}: {problem}") from problem

    def begin(self) -> None:
        life = LIVES[self.life]
        options = f"PRICE {life.listed} LIMIT 3 SLICES 1 HOLD {DAY_SECONDS}"
        self.call(f"STOCK.CREATE {self.name} UNITS 3 {options}")
        self.run(f"add; {life.before}")

    def finish(self) -> None:
        self.run(f"repeat; {LIVES[self.life].after}; repeat")

    def call(self, line: str) -> Any:
        return insist(self.nodes, line)

    def send(self, line: str) -> Any:
        reply = self.call(line)
        identifier = reply.get("id") if isinstance(reply, dict) else None
        assert self.sent.setdefault(line, identifier) == identifier, f"{line} has got a new id"
        return reply

    def once_covered(self, line: str, is_done: Callable[[Any], bool]) -> None:
        """Repeats a command while it lacks money, since credits follow the replies."""

        def attempt() -> bool:
            try:
                reply = self.send(line)
            except Failure as failure:
                if failure.code != "INSUFFICIENT":
                    raise
                reply = None
            if not (reply and is_done(reply)):
                time.sleep(0.2)
                raise AssertionError(reply)
            return True

        eventually(attempt, what=line)

    def repeat(self) -> None:
        """A back end may send any request again, however late."""
        for line in self.sent:
            reply = self.send(line)
            if line.startswith("ORDER.REFUND"):
                assert reply == ["repeat"], line

    def add(self) -> None:
        units, request = LIVES[self.life].units, f"r{len(self.orders)}"
        self.order = self.call(f"STOCK.RESERVE {self.name} {self.name} {units} {request}")[1]
        self.orders.append(self.order)

    def use(self, index: int) -> None:
        self.order = self.orders[index]

    def price(self) -> None:
        self.is_priced = True
        terms = f"GOODS {LISTED} SHIPPING 600 DISCOUNT 10000 FEE platform:{self.name} 500"
        line = f"ORDER.PRICE {self.order} TO merchant:{self.name} {terms} REFERENCE R-{self.order}"
        assert self.send(line)["fen"] == PRICED

    def cancel(self) -> None:
        assert self.call(f"ORDER.CANCEL {self.order}") == ["cancelled"]

    def fund(self, fen: int, wallet: str = "") -> None:
        wallet = wallet or f"user:{self.name}"
        self.call(f"WALLET.TRANSFER external:bank {wallet} {fen} {wallet}")
        wait_for(lambda: self.call(f"WALLET.INFO {wallet}")["balance"], fen, wallet)

    def charge(self) -> None:
        assert self.send(f"ORDER.CHARGE {self.order} c") == ["paid"]

    def spend(self) -> None:
        line = f"ORDER.PAY {self.order} p WALLET merchant:{self.name} FEE platform:{self.name} 500"
        assert self.send(line) in (["paid"], ["repeat"])
        wait_for(lambda: self.call(f"WALLET.INFO platform:{self.name}")["balance"], 995, "the fee")

    def report(self) -> None:
        charged = f" CHARGED {PRICED}" * self.is_priced
        assert self.send(f"ORDER.PAY {self.order} own{charged}") in (["paid"], ["repeat"])

    def report_again(self) -> None:
        assert self.send(f"ORDER.PAY {self.order} second {LISTED}") == ["refund"]

    def start(self) -> None:
        what = f"{LISTED} ORDER {self.order} TO merchant:{self.name}"
        if self.is_priced:
            count = len(self.orders)
            what = f"{PRICED * count} ORDER{'S' * (count > 1)} {','.join(self.orders)}"
        self.payment = self.send(f"PAYMENT.CREATE wx {self.name} {what} TTL 7000")["id"]

    @property
    def trade(self) -> providers.Trade:
        return self.provider.trades[self.payment]

    def pay(self) -> None:
        self.provider.pay(self.payment)

    def hide(self) -> None:
        self.provider.hidden.add(self.payment)

    def show(self) -> None:
        self.provider.hidden.discard(self.payment)

    def deliver(self, trade: providers.Trade) -> None:
        eventually(lambda: any(self.provider.notify(one, trade).status == 200 for one in self.up()))

    def up(self) -> list[Node]:
        return [node for node in self.nodes if node.process.poll() is None]

    def notify(self) -> None:
        self.deliver(self.trade)
        eventually(lambda: self.call(f"PAYMENT.INFO {self.payment}")["state"] != "pending")

    def check(self) -> None:
        wait_for(lambda: self.call(f"PAYMENT.CHECK {self.payment}")["state"], "paid", "the payment")

    def complete(self) -> None:
        eventually(lambda: "case" not in self.call(f"ORDER.DETAILS {self.order}"))
        assert self.call(f"ORDER.COMPLETE {self.order}")["state"] == "completed"

    def refund(self, request: str, fen: int | str = "", state: str = "succeeded") -> None:
        line = f"REFUND.CREATE {self.order} {request} {fen}".strip()
        self.once_covered(line, lambda reply: reply["state"] == state)

    def advance(self, request: str, fen: int) -> None:
        self.fund(fen, f"platform:{self.name}-care")
        line = f"REFUND.CREATE {self.order} {request} {fen} FROM platform:{self.name}-care"
        self.once_covered(line, lambda reply: reply["state"] == "succeeded")

    def record(self, request: str, fen: int, rest: str = "") -> None:
        line = f"ORDER.REFUND {self.order} {request} {fen}{rest}"
        self.once_covered(line, lambda reply: reply in (["refunded"], ["repeat"]))

    def restock(self, request: str, units: int) -> None:
        self.record(request, 0, f" RESTOCK {units}")

    def settle(self, request: str, fen: int) -> None:
        self.record(request, fen, " PAYMENT second")

    def delay(self) -> None:
        self.provider.delayed.add(self.payment)

    def resume(self) -> None:
        self.provider.delayed.discard(self.payment)
        self.deliver(
            eventually(
                lambda: next(
                    (one for one in [*self.provider.trades.values()] if one.payment is self.trade),
                    None,
                )
            )
        )

    def close_payer(self) -> None:
        self.provider.close_payer(self.trade)

    def open_payer(self) -> None:
        self.trade.is_payer_closed = False

    def fail(self) -> None:
        self.provider.failing.add(self.trade.transaction)

    def mend(self) -> None:
        self.provider.failing.discard(self.trade.transaction)
        # This spares the wait for its next attempt.
        sql = "SELECT id FROM v1_trades WHERE kind = 'refund' AND order_id = ?"
        [(refund,)] = eventually(lambda: store_rows(self.nodes[0], sql, self.order))
        self.call(f"PAYMENT.CHECK {refund}")

    def refund_in_console(self, fen: int) -> None:
        self.deliver(self.provider.refund_in_console(self.trade, fen))

    def await_case(self) -> None:
        self.case = eventually(lambda: self.call(f"ORDER.DETAILS {self.order}").get("case"))

    def is_held(self) -> None:
        for order in self.orders:
            try:
                reply = self.call(f"ORDER.COMPLETE {order}")
            except Failure as failure:
                reply = failure.code
            assert reply == "FROZEN"

    def decide(self, verb: str, option: str = "") -> None:
        value = {"WALLET": f"user:{self.name}", "ORDERS": self.order, "": ""}[option]
        self.call(f"PAYMENT.DECIDE {self.case} {verb} why {option} {value}")


def each(purchases: Iterable[Purchase], step: Callable[[Purchase], None]) -> None:
    """Takes a step for several purchases at a time, and reports all that fail."""
    with ThreadPoolExecutor(8) as pool:
        results = [pool.submit(step, purchase) for purchase in purchases]
    problems = [repr(one.exception()) for one in results if one.exception()]
    assert not problems, "\n".join(problems)


def begin(prefix: str, nodes: list[Node], provider: Provider) -> list[Purchase]:
    purchases = [Purchase(f"{prefix}-{life}", life).attach(nodes, provider) for life in LIVES]
    each(purchases, Purchase.begin)
    return purchases


def stored(purchases: list[Purchase]) -> list[dict[str, Any]]:
    return [asdict(purchase) for purchase in purchases]


def await_values(read: Callable[[], dict[str, Any]], expected: dict[str, Any], what: str) -> None:
    """Waits for the values of these keys. A failure shows only those that differ."""

    def agrees() -> bool:
        found = read()
        wrong = {key: (found.get(key), expected[key]) for key in expected}
        wrong = {key: pair for key, pair in wrong.items() if pair[0] != pair[1]}
        if wrong:
            time.sleep(0.5)
        assert not wrong, f"found and expected: {wrong}"
        return True

    eventually(agrees, what=what)


def check_money(purchases: list[Purchase], node: Node, provider: Provider) -> None:
    """The wallets, the provider and the orders' details agree with the ends of the lives."""
    lives = [(one, LIVES[one.life]) for one in purchases]
    await_values(
        lambda: {one.name: one.trade.refunded for one, _ in lives if one.payment},
        {one.name: life.returned for one, life in lives if one.payment},
        "the provider's refunds",
    )
    wallets = {
        "external:wx": -sum(provider.bill().values()),
        "external:write-offs": sum(life.written_off for _, life in lives),
        "external:suspense": 0,
        "external:refund-clearing": 0,
    }
    for one, life in lives:
        wallets |= {f"escrow:order={order}": 0 for order in one.orders}
        wallets |= {
            f"user:{one.name}": life.buyer,
            f"merchant:{one.name}": life.payee,
            f"platform:{one.name}": life.fee,
        }
    await_values(lambda: balances(node, list(wallets)), wallets, "the balances")

    def details(one: Purchase) -> list[tuple[int, int, int]]:
        found = [one.call(f"ORDER.DETAILS {order}") for order in one.orders]
        return [(d["refunded"] + d["recorded"], d["refunding"], d["waiting"]) for d in found]

    for one, life in lives:
        wait_for(lambda one=one: details(one), [(fen, 0, 0) for fen in life.refunded], one.name)
    wait_for(lambda: insist([node], "PAYMENT.CASES")[1], [], "the cases")


def has_own_books(order: str) -> bool:
    """True for an order that was reserved at cluster protocol 26 or later: bit 39 of its id."""
    return bool("0123456789abcdefghjkmnpqrstvwxyz".index(order[-8]) & 16)


def check_views(purchases: list[Purchase], node: Node) -> None:
    """The views and the events have the amounts that moved.

    Only the events of an earlier priced order are scaled to its SKU's price.
    """
    orders, priced, reported = {}, {}, {}
    for one in purchases:
        life = LIVES[one.life]
        if "cancel" in life.before + life.after:
            continue
        for order, fen in zip(one.orders, life.refunded, strict=True):
            paid = PRICED if one.is_priced else life.listed
            if one.is_priced and "report" not in life.before.split("; "):
                priced[order] = [paid, fen, life.written_off, 0]
            orders[order] = [paid, fen, paid, fen]
            if has_own_books(order) or not one.is_priced:
                reported[order] = [[paid], fen]
            elif life.listed == 0:
                # Scaled to 0 fen, its partial refunds have no rows. `v1_order_refunds` has them.
                orders[order][3] = 0

    def rows(sql: str) -> dict[str, Any]:
        return {key: rest for key, *rest in store_rows(node, sql)}

    def amounts(order: str, kind: str) -> list[int]:
        return [event["fen"] for event in events(node, order, kind)]

    sql = "SELECT order_id, fen, refunded, waived, waiting FROM v1_priced_orders"
    await_values(lambda: rows(sql), priced, "v1_priced_orders")
    sql = """SELECT order_id, paid_fen, refunded_fen,
        (SELECT fen FROM v1_payments p WHERE p.order_id = o.order_id AND p.payment = o.payment),
        (SELECT coalesce(sum(fen), 0) FROM v1_refunds r
            WHERE r.order_id = o.order_id AND r.payment IS NULL)
        FROM v1_orders o"""
    await_values(lambda: rows(sql), orders, "v1_orders")
    totals = {
        one.name: [sum(orders[order][place] for order in one.orders) for place in (0, 1)]
        for one in purchases
        if one.order in orders
    }
    sql = "SELECT sku, paid_fen, refunded_fen FROM v1_stock_totals"
    await_values(lambda: rows(sql), totals, "v1_stock_totals")
    assert reported == {
        order: [amounts(order, "order.paid"), sum(amounts(order, "order.refunded"))]
        for order in reported
    }


def check_books(nodes: list[Node], purchases: list[Purchase], provider: Provider) -> None:
    check_money(purchases, nodes[0], provider)
    wait_for_lag(nodes)
    result = downpour("audit", "--admin", nodes[0].ready["admin"], env=nodes[0].env)
    assert result.returncode == 0, result.stdout + result.stderr
    check_views(purchases, nodes[0])


def events(node: Node, order: str, kind: str) -> list[dict[str, Any]]:
    sql = "SELECT data FROM outbox WHERE subject = ? AND type = ? ORDER BY entry_id"
    return [json.loads(data) for (data,) in store_rows(node, sql, order, kind)]
