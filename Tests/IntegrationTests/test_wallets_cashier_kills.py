"""The books equal the stand-ins' bills after lost messages and killed nodes.

CASHIER_PAYMENTS and CASHIER_KILLS make the run smaller.
"""

import http.client
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest

import providers
from coordination import store_rows
from node import downpour, eventually
from resp import Closed, Failure
from room_fixtures import start_cluster
from wallets import await_balances

PAYMENTS = int(os.environ.get("CASHIER_PAYMENTS", 5000))
KILLS = int(os.environ.get("CASHIER_KILLS", 20))
PATIENCE_SECONDS = 400
BOOKED = """SELECT reference, fen FROM v1_trades WHERE provider = ?1 AND kind = 'receipt'
    UNION ALL SELECT id, -fen FROM v1_trades WHERE provider = ?1 AND state = 'succeeded'"""


class Shop:
    def __init__(self, nodes, stand_ins):
        self.nodes, self.stand_ins = nodes, stand_ins
        self.late, self.balances = [], {}
        self.finished = threading.Semaphore(0)

    def call(self, line):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < deadline:
            try:
                with random.choice(self.nodes).resp(protocol=3) as connection:
                    return connection.call(line)
            except Failure as failure:
                # A credit may still be on its way to the wallet.
                if failure.code not in ("TRYAGAIN", "UNKNOWN", "INSUFFICIENT"):
                    raise
            except (OSError, Closed):
                pass
            time.sleep(0.1)
        raise AssertionError(f"no reply to {line}")

    def notify(self, provider, trade):
        with suppress(OSError, http.client.HTTPException):
            provider.notify(random.choice(self.nodes), trade)

    def serve(self, number):
        try:
            self.balances[f"user:{number}"] = self.customer(number, random.Random(number))
        finally:
            self.finished.release()

    def customer(self, number, dice):
        """Returns what the customer's wallet must have in the end."""
        provider, wallet = dice.choice(self.stand_ins), f"user:{number}"
        fen, purpose = dice.randrange(100, 100_000), f"WALLET {wallet}"
        if dice.random() < 0.25:
            order = self.call(f"STOCK.RESERVE tea {number} 1 r")[1]
            fen, purpose = 1999, f"ORDER {order} TO {wallet}"
        payment = self.call(f"PAYMENT.CREATE {provider.name} {number} {fen} {purpose}")["id"]
        if dice.random() < 0.05:
            assert self.call(f"PAYMENT.CLOSE {payment}")["state"] == "closed"
            return 0
        is_cancelled = purpose.startswith("ORDER") and dice.random() < 0.2
        if is_cancelled:
            self.call(f"ORDER.CANCEL {order}")
        paid = provider.pay(payment)
        for _ in range(dice.randrange(3)):
            self.notify(provider, paid)
        if dice.random() < 0.3:
            self.late.append((provider, paid))
            self.notify(*random.choice(self.late[-50:]))
        if is_cancelled or dice.random() < 0.6:
            return 0 if is_cancelled else fen
        assert self.call(f"PAYMENT.CHECK {payment}")["state"] == "paid"
        part, account = fen // 3, dice.choice(["o1", "o2", "nobody"])
        self.call(f"PAYMENT.REFUND {payment} r {part}")
        self.call(f"PAYOUT.CREATE {provider.name} p {part} WALLET {wallet} ACCOUNT {account}")
        return fen - part * (1 if account == "nobody" else 2)


@pytest.mark.long
def test_the_books_equal_the_bills(directory, make_node):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        brief = {each.name: each.settings() | {"quiet_seconds": "3"} for each in (wechat, alipay)}
        cluster = start_cluster(directory, make_node, env={
            **providers.settings(**brief), "DOWNPOUR_WALLET_RETENTION": "20s"})
        shop = Shop(list(cluster.nodes.values()), [wechat, alipay])
        node = shop.nodes[0]
        shop.call(f"STOCK.CREATE tea UNITS {100 * PAYMENTS} PRICE 1999 HOLD 3600 "
                  "DURABILITY journal")
        for provider in shop.stand_ins:
            provider.lift_quotas()
            provider.lost_calls = provider.lost_replies = 0.05
        with ThreadPoolExecutor(16) as pool:
            for turn in range(KILLS):
                numbers = range(turn + 1, PAYMENTS + 1, KILLS)
                shop.finished = threading.Semaphore(0)
                results = pool.map(shop.serve, numbers)
                for _ in numbers[::2]:
                    shop.finished.acquire()
                victim = shop.nodes[turn % 3]
                victim.kill()
                victim.start(PATIENCE_SECONDS)
                list(results)
                cluster.wait_settled()

        def balanced():
            assert store_rows(
                node, "SELECT * FROM v1_trades WHERE state IN ('pending', 'due') LIMIT 3") == []
            return all(sorted(store_rows(node, BOOKED, provider.name))
                       == sorted(provider.bill().items()) for provider in shop.stand_ins)
        eventually(balanced, PATIENCE_SECONDS, "books that equal the bills")
        bills = {f"external:{each.name}": -sum(each.bill().values()) for each in shop.stand_ins}
        await_balances(node, {**shop.balances, **bills, "external:suspense": 0})
        result = downpour("audit", "--admin", node.ready["admin"], env=cluster.env, timeout=300)
        assert result.returncode == 0, result.stdout + result.stderr
        print(bills, store_rows(node, "SELECT kind, state, count(*) FROM v1_trades GROUP BY 1, 2"))
