"""Carts, coupons, rejections, debts and refunds at the providers, while nodes are killed during
payments, bills and payouts. Once staff have closed the cases, every buyer, seller and provider has
the amount that the test's own ledger has.

The ledger follows from what the people in the test mean to do; it takes no amount from a node.
CASES_PAYMENTS and CASES_KILLS set the size of the long run.
"""

import http.client
import os
import random
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass

import pytest

import facts
import providers
from coordination import store_rows
from node import eventually
from resp import Closed, Failure
from room_fixtures import start_cluster
from wallets import balances, fund

PAYMENTS = int(os.environ.get("CASES_PAYMENTS", 5000))
KILLS = int(os.environ.get("CASES_KILLS", 20))
PATIENCE_SECONDS = 900
PRICE, FEE_POINTS, SELLERS = 19900, 550, 7
FEES, GOODWILL = "platform:fees", "platform:goodwill"
BY_HAND, WRITE_OFFS = "external:paid-by-hand", "external:write-offs"


@dataclass
class Order:
    id: str
    seller: str
    # What the buyer has paid for it, and is not to get back.
    fen: int


class Shop:
    def __init__(self, nodes, stand_ins):
        self.nodes, self.stand_ins = nodes, stand_ins
        self.purchases, self.closed = [], Counter()

    def call(self, line):
        deadline, problem = time.monotonic() + PATIENCE_SECONDS, None
        while time.monotonic() < deadline:
            try:
                with random.choice(self.nodes).resp(protocol=3) as connection:
                    return connection.call(line)
            except Failure as failure:
                # A credit may still be on its way to the wallet.
                if failure.code not in ("TRYAGAIN", "UNKNOWN", "INSUFFICIENT"):
                    raise
                problem = failure
            except (OSError, Closed) as failure:
                problem = failure
            time.sleep(0.1)
        raise AssertionError(f"no reply to {line}: {problem}")

    def serve(self, number):
        purchase = Purchase(self, number)
        purchase.make()
        self.purchases.append(purchase)

    def close_cases(self, pool):
        """Staff decide the cases of the purchases that they know. Returns the open cases."""
        known = {order.id: purchase for purchase in self.purchases for order in purchase.orders}

        def decide(case):
            purchase = known.get(case.get("orders", "").split(",")[0])
            if purchase and (words := purchase.decisions.pop(case["problem"], None)):
                if words.startswith("retry"):
                    purchase.payment.is_payer_closed = False
                self.call(f"PAYMENT.DECIDE {case['id']} {words}")
                return [case["problem"]]
            return []
        cases = self.call("PAYMENT.CASES COUNT 1000")[1]
        for problems in pool.map(decide, cases):
            self.closed.update(problems)
        return cases

    def settle(self, pool):
        """Waits until every case that was to come is closed, and no trade is pending."""
        def is_settled():
            cases = self.close_cases(pool)
            pending = store_rows(
                self.nodes[0], "SELECT id FROM v1_trades WHERE state IN ('pending', 'due')")
            # The nodes' own checks are up to five minutes apart.
            due = [trade for trade, in pending] + [case["id"] for case in cases]
            list(pool.map(self.call, [f"PAYMENT.CHECK {trade}" for trade in due]))
            # The bill of the last day is overdue until the test closes that day.
            assert [case for case in cases if "the bill of" not in case["reason"]][:3] == []
            assert [(one.number, one.decisions) for one in self.purchases if one.decisions] == []
            assert pending == []
            return True
        eventually(is_settled, PATIENCE_SECONDS, "the end of all cases and trades")

    def close_day(self, day):
        for provider in self.stand_ins:
            provider.close_day(day)

        def is_booked():
            with suppress(OSError, Closed):
                facts.await_bills(random.choice(self.nodes), day, PATIENCE_SECONDS)
                return True
            return False
        eventually(is_booked, PATIENCE_SECONDS)


class Purchase:
    """One buyer's payment, and what happens to it. The stories take turns, so 26 buyers have all
    of them at both providers."""

    def __init__(self, shop, number):
        self.shop, self.call, self.number = shop, shop.call, number
        self.dice, self.wallet = random.Random(number), f"user:{number}"
        self.provider = shop.stand_ins[number % 2]
        self.orders, self.payment = [], None
        # What the provider must have sent back, and what wallets get besides the orders' rest.
        self.returned, self.ledger = 0, Counter()
        # By the problem of the case that is to come.
        self.decisions = {}
        # The command of a rejected refund and its last state; a seller with a debt, and its amount.
        self.rejected, self.debt = None, None

    def make(self):
        least_orders, story, *details = [
            (1, self.pay), (1, self.refund), (1, self.cancel), (1, self.refund_all_in_console),
            *((2, self.refund_part_in_console, way) for way in ("orders", "goodwill", "write-off")),
            *((1, self.refund_closed_account, way)
              for way in ("wallet", "hand", "never", "again")),
            (1, self.cancel_with_closed_account), (1, self.refund_after_withdrawal),
        ][self.number % 13]
        self.orders = [self.order(item) for item in range(self.dice.randint(least_orders, 3))]
        story(*details)

    def order(self, item, seller=None):
        seller = seller or f"merchant:{self.dice.randrange(SELLERS)}"
        shipping, discount = self.dice.randrange(1000), self.dice.randrange(5000)
        order = self.call(f"STOCK.RESERVE tea {self.number} 1 item-{item}")[1]
        self.call(f"ORDER.PRICE {order} TO {seller} SHIPPING {shipping} DISCOUNT {discount} "
                  f"FEE {FEES} {FEE_POINTS}")
        return Order(order, seller, PRICE + shipping - discount)

    def notify(self, trade):
        """Without a notification, a query or the bill must find it."""
        for _ in range(self.dice.randrange(3)):
            with suppress(OSError, http.client.HTTPException):
                self.provider.notify(random.choice(self.shop.nodes), trade)

    def check_out(self):
        fen, ids = sum(order.fen for order in self.orders), [order.id for order in self.orders]
        started = self.call(
            f"PAYMENT.CREATE {self.provider.name} {self.number} {fen} ORDERS {','.join(ids)}")
        self.payment = self.provider.pay(started["id"], coupon=self.dice.choice([0, 0, 2000]))
        assert (self.payment.state, self.payment.fen) == ("done", fen)

    def pay(self):
        self.check_out()
        self.notify(self.payment)
        assert self.call(f"PAYMENT.CHECK {self.payment.id}")["state"] == "paid"
        for order in self.orders:
            if self.dice.random() < 0.3:
                self.call(f"ORDER.COMPLETE {order.id}")

    def take_part(self, order):
        fen = self.dice.randrange(1, order.fen)
        order.fen -= fen
        return fen

    def refund(self):
        self.pay()
        for order in self.orders:
            fen = self.take_part(order)
            self.call(f"REFUND.CREATE {order.id} r {fen}")
            self.returned += fen

    def cancel(self, is_closed=False):
        """The shop cancels an order before it learns of the payment."""
        self.check_out()
        order = self.orders[0]
        if is_closed:
            self.provider.close_payer(self.payment)
        self.call(f"ORDER.CANCEL {order.id}")
        self.notify(self.payment)
        # A node's own query may have come first.
        if self.call(f"ORDER.INFO {order.id}")["state"] != "cancelled":
            return
        if is_closed:
            self.repay("waiting", order.fen, self.dice.choice(["wallet", "hand"]))
        else:
            self.returned += order.fen
        order.fen = 0

    def cancel_with_closed_account(self):
        self.cancel(is_closed=True)

    def refund_closed_account(self, way):
        self.pay()
        self.provider.close_payer(self.payment)
        order = self.dice.choice(self.orders)
        fen = order.fen if way == "never" else self.take_part(order)
        self.call(f"REFUND.CREATE {order.id} r {fen}")
        self.rejected = (
            f"REFUND.CREATE {order.id} r {fen}", "waived" if way == "never" else "succeeded")
        if way == "never":
            self.decisions["rejected"] = "dismiss withdrawn"
            self.ledger[WRITE_OFFS], order.fen = fen, 0
        elif way == "again":
            self.decisions["rejected"] = "retry reopened"
            self.returned += fen
        else:
            self.repay("rejected", fen, way)

    def repay(self, problem, fen, way):
        option = f"WALLET {self.wallet}" if way == "wallet" else f"TRANSACTION bank-{self.number}"
        self.decisions[problem] = f"book agreed {option}"
        self.ledger[self.wallet if way == "wallet" else BY_HAND] += fen

    def refund_in_console(self, fen):
        self.returned += fen
        self.notify(self.provider.refund_in_console(self.payment, fen))

    def refund_all_in_console(self):
        self.pay()
        self.refund_in_console(sum(order.fen for order in self.orders))
        for order in self.orders:
            order.fen = 0

    def refund_after_withdrawal(self):
        """A small seller has taken the money out, so the provider's refund leaves a debt."""
        order = self.order("own", f"merchant:small-{self.number}")
        self.orders.append(order)
        self.pay()
        self.call(f"ORDER.COMPLETE {order.id}")
        self.debt = order.seller, order.fen - order.fen * FEE_POINTS // 10_000
        payout = self.pay_out("early", *self.debt)
        eventually(lambda: self.call(f"PAYMENT.CHECK {payout}")["state"] == "succeeded",
                   PATIENCE_SECONDS)
        self.refund_in_console(sum(order.fen for order in self.orders))
        for order in self.orders:
            order.fen = 0

    def pay_out(self, request, seller, fen):
        self.ledger.update({seller: -fen, f"external:{self.provider.name}": fen})
        return self.call(
            f"PAYOUT.CREATE {self.provider.name} {request} {fen} WALLET {seller} ACCOUNT o1")["id"]

    def earn_after_debt(self):
        seller, fen = self.debt
        eventually(lambda: self.call(f"WALLET.INFO {seller}").get("debt") == fen, PATIENCE_SECONDS)
        self.ledger.update({seller: fen + 900, "external:bank": -fen - 900})
        self.call(f"WALLET.TRANSFER external:bank {seller} {fen + 900} more-{self.number}")
        eventually(lambda: self.call(f"WALLET.INFO {seller}")["balance"], PATIENCE_SECONDS)

    def refund_part_in_console(self, way):
        self.pay()
        count = {"orders": 2, "goodwill": 1, "write-off": 0}[way]
        parts = {order.id: self.take_part(order) for order in self.dice.sample(self.orders, count)}
        rest = 0 if way == "orders" else self.dice.randrange(1, 1000)
        self.ledger[GOODWILL if way == "goodwill" else WRITE_OFFS] -= rest
        words = "book asked ORDERS " + ",".join(f"{order}:{fen}" for order, fen in parts.items())
        self.decisions["unassigned"] = {
            "orders": words, "goodwill": f"{words} FROM {GOODWILL}", "write-off": "dismiss ours"
        }[way]
        self.refund_in_console(sum(parts.values()) + rest)

    def complete(self):
        """Returns what each wallet must have got from this purchase."""
        if self.rejected:
            assert self.call(self.rejected[0])["state"] == self.rejected[1]
        if self.debt:
            # The payout repays the debt.
            self.pay_out("late", self.debt[0], 500)
        ledger = Counter({self.wallet: 0, **self.ledger})
        for order in self.orders:
            fee = order.fen * FEE_POINTS // 10_000
            ledger.update({order.seller: order.fen - fee, FEES: fee, f"escrow:order={order.id}": 0})
            if order.fen:
                self.call(f"ORDER.COMPLETE {order.id}")
        ledger[f"external:{self.provider.name}"] += self.returned - self.payment.fen
        return ledger


def trade_while_killing(shop, cluster, pool, numbers, victim):
    """Staff work on the cases so far, so that a kill also falls into their decisions."""
    served = threading.Semaphore(0)
    buyers = [pool.submit(shop.serve, number) for number in numbers]
    for buyer in buyers:
        buyer.add_done_callback(lambda _: served.release())
    for _ in numbers[::2]:
        served.acquire()
    with ThreadPoolExecutor(4) as staff:
        decisions = staff.submit(shop.close_cases, staff)
        time.sleep(random.random() / 5)
        victim.kill()
        victim.start(PATIENCE_SECONDS)
        for work in *buyers, decisions:
            work.result()
    cluster.wait_settled()


def kill_during(work, shop, cluster, kills):
    """Each kill comes when the work has called a provider again, or has ended."""
    def calls():
        return sum(len(provider.arrivals) for provider in shop.stand_ins)
    with ThreadPoolExecutor(1) as worker:
        before, running = calls(), worker.submit(work)
        for victim in shop.nodes[::-1][:kills]:
            eventually(lambda seen=before: calls() > seen or running.done(), PATIENCE_SECONDS)
            victim.kill()
            victim.start(PATIENCE_SECONDS)
            cluster.wait_settled()
            before = calls()
        return running.result()


@pytest.mark.parametrize(("payments", "kills"), [
    pytest.param(26, 1, id="small"),
    pytest.param(PAYMENTS, KILLS, id="full", marks=pytest.mark.long)])
def test_everyone_has_the_right_amount(directory, make_node, payments, kills):
    with (providers.WeChatPay() as wechat, providers.Alipay() as alipay,
          ThreadPoolExecutor(16) as pool):
        wechat.lift_quotas()
        alipay.lift_quotas()
        cluster = start_cluster(directory, make_node, env={
            **facts.settings(wechat, alipay, exclusive_since=facts.FIRST_DAY, quiet_seconds="3"),
            "DOWNPOUR_WALLET_RETENTION": "20s"})
        shop = Shop(list(cluster.nodes.values()), [wechat, alipay])
        node = shop.nodes[0]
        shop.call(f"STOCK.CREATE tea UNITS {1000 * payments} PRICE {PRICE} LIMIT 4 HOLD 7200 "
                  "DURABILITY journal")
        ledger = Counter({"external:suspense": 0, "external:refund-clearing": 0})
        # With a deposit, a credit that a kill has delayed cannot turn a refund into a debt.
        for wallet in GOODWILL, FEES, *(f"merchant:{number}" for number in range(SELLERS)):
            fund(node, 10_000 * payments, wallet)
            ledger.update({wallet: 10_000 * payments, "external:bank": -10_000 * payments})
        for provider in shop.stand_ins:
            provider.lost_calls = provider.lost_replies = 0.03
        for turn in range(kills):
            trade_while_killing(
                shop, cluster, pool, range(turn + 1, payments + 1, kills), shop.nodes[turn % 3])
        kill_during(lambda: shop.close_day(facts.FIRST_DAY), shop, cluster, kills)
        shop.settle(pool)
        debtors = [one for one in shop.purchases if one.debt]
        list(pool.map(Purchase.earn_after_debt, debtors))
        for entries in kill_during(
                lambda: list(pool.map(Purchase.complete, shop.purchases)), shop, cluster, kills):
            ledger.update(entries)

        # Each seller withdraws half, after a first try with an account that the provider rejects.
        for number in range(SELLERS):
            seller, provider = f"merchant:{number}", shop.stand_ins[number % 2]
            fen = ledger[seller] // 2
            for account in "nobody", f"o{number}":
                shop.call(f"PAYOUT.CREATE {provider.name} {account} {fen} WALLET {seller} "
                          f"ACCOUNT {account}")
            ledger.update({seller: -fen, f"external:{provider.name}": fen})
        eventually(lambda: shop.settle(pool) or all(
            sum(each.bill().values()) == -ledger[f"external:{each.name}"]
            for each in shop.stand_ins), PATIENCE_SECONDS, "the providers' amounts")
        shop.close_day(facts.SECOND_DAY)

        assert [one.number for one in shop.purchases if one.payment.refunded != one.returned] == []
        for provider in shop.stand_ins:
            fees, coupons = provider.fees(), provider.coupons()
            ledger.update({f"external:{provider.name}": fees + coupons,
                           "external:provider-fees": -fees, "external:coupons": -coupons})
        assert ledger.total() == 0 and ledger["external:coupons"] < 0

        def is_right():
            wallets = list(ledger)
            for first in range(0, len(wallets), 500):
                found = balances(node, wallets[first:first + 500])
                assert {wallet: (fen, ledger[wallet]) for wallet, fen in found.items()
                        if fen != ledger[wallet]} == {}
            # No other wallet has money or a debt, and none is held.
            stored = store_rows(
                node, "SELECT wallet, balance, held FROM v1_wallets WHERE balance OR held")
            assert set(stored) == {(wallet, fen, 0) for wallet, fen in ledger.items() if fen}
            assert facts.cases(node) == []
            return True
        eventually(is_right, what="books that equal the ledger")
        facts.run("audit", "--admin", node.ready["admin"], env=node.env)
        print(f"{len(shop.purchases)} payments, {kills + 2 * min(kills, 3)} kills, "
              f"{len(debtors)} debts, {len(ledger)} wallets, "
              f"cases closed: {dict(shop.closed)}")
