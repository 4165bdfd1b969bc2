"""The repair of the books after a loss, and the debits that wait for it."""

import json
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

import wallets
from coordination import pipeline, store_rows
from lost_books import MERCHANTS, PAID, PAYMENTS, PRICE, USERS, LostBooks
from recovery import losses, record_loss, recover
from resp import Failure
from rooms import command, wait_for


@pytest.fixture
def books(directory, make_node):
    return LostBooks(directory, make_node)


def waiting(node, commands):
    """The commands that get the error which names the remedy."""
    return [words for words, reply in zip(commands, pipeline(node, commands), strict=True)
            if isinstance(reply, Failure) and reply.code == "TRYAGAIN"
            and "downpour recover" in str(reply)]


def shown_plan(books):
    shown = books.operate("recover", "--dry-run", "--json")
    assert shown.returncode == 1, shown.stderr
    return json.loads(shown.stdout)["books"]


def reasons(plan):
    return {correction["reason"] for correction in plan["corrections"]}


def assert_sound(books):
    wallets.await_balances(books.node, PAID | {"external:loss": 0})
    assert "nothing to recover" in books.operate("recover", "--dry-run").stdout
    assert store_rows(books.node, "SELECT sum(balance + held) FROM v1_wallets") == [(0,)]
    audit = books.operate("audit")
    assert audit.returncode == 0, audit.stdout + audit.stderr


def test_a_repair_lets_every_retried_payment_count_once(books):
    assert 0 < len(waiting(books.node, PAYMENTS)) < len(PAYMENTS)
    before = books.balances()
    plan = shown_plan(books)
    assert reasons(plan) == {"missing_credit", "lost_debit"} and not plan["journaled"]
    stale = books.node.request("POST", "/v1/losses/repair", listener="admin",
                               body=json.dumps({"plan": "0" * 16}))
    assert stale.status == 409 and plan["plan"] in stale.json()["detail"]
    unanswered = books.operate("recover")
    assert unanswered.returncode == 1 and "again with --yes" in unanswered.stderr
    assert books.balances() == before

    # From two machines at once. One of them may find that the other has changed the plan.
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda name: books.operate("recover", "--yes", name=name), ["n1", "n3"]))
    books.recover()
    for correction in plan["corrections"]:
        before[correction["wallet"]] += correction["fen"]
    assert books.balances() == before

    outcomes = {reply[0] for reply in wallets.retried(books.node, PAYMENTS)}
    assert outcomes <= {"transferred", "repeat"}
    assert_sound(books)
    merchant = next(one["wallet"] for one in plan["corrections"] if one["wallet"] in MERCHANTS)
    history = command(books.node, "WALLET.HISTORY", merchant)[1]
    assert [(one["kind"], one["fen"]) for one in history] == [
        ("repair", PRICE), ("loss", -PRICE), ("transfer", PRICE)]


@pytest.mark.long
def test_debits_wait_for_the_repair_although_the_reports_are_dismissed(books):
    held = waiting(books.node, PAYMENTS)

    def is_dismissed(node):
        node.request("POST", "/v1/losses/dismiss", listener="admin")
        return not losses(node)["possibleLosses"]
    wait_for(lambda: all(map(is_dismissed, books.cluster.nodes.values())), True, "no report")
    assert held and waiting(books.node, PAYMENTS) == held
    books.recover()
    wallets.retried(books.node, PAYMENTS)
    assert_sound(books)


@pytest.mark.long
def test_debits_wait_through_a_failover_and_a_repair_needs_the_store(books):
    held = waiting(books.node, PAYMENTS)
    books.cluster.nodes["n1"].kill()
    wait_for(lambda: waiting(books.node, PAYMENTS), held, "the debits that wait")
    books.cluster.wait_settled(["n2", "n3"])
    with books.lagging_store():
        pipeline(books.node, [["WALLET.TRANSFER", merchant, "platform:fees", 1, "fee"]
                              for merchant in MERCHANTS])
        early = recover(books.node, "--yes", "--timeout", "1")
    assert early.returncode == 75 and "not caught up" in early.stderr
    books.recover()
    assert not waiting(books.node, PAYMENTS)


class LostOrders(LostBooks):
    """Each user has paid an order with a quarter of the money, and has got half of that back."""

    def before_payments(self):
        command(self.node, f"STOCK.CREATE sku UNITS 4000 PRICE {PRICE // 4} SLICES 16 HOLD 3600")
        orders = [wallets.reserve(self.node, "sku", number) for number in range(len(USERS))]
        self.payments = [["ORDER.PAY", order, "p", "WALLET", merchant]
                         for order, merchant in zip(orders, MERCHANTS, strict=True)]
        self.refunds = [["ORDER.REFUND", order, "r", PRICE // 8] for order in orders]
        wait_for(lambda: store_rows(self.node, "SELECT count(*) FROM v1_orders"), [(len(orders),)],
                 "the stored orders")

    def pay(self):
        wallets.retried(self.node, self.payments)
        wallets.await_balances(self.node, dict.fromkeys(MERCHANTS, PRICE // 4))
        wallets.retried(self.node, self.refunds)
        wallets.await_balances(self.node, dict.fromkeys(USERS, PRICE - PRICE // 8))


def test_a_retry_of_a_payment_or_refund_that_its_order_has_lost_moves_no_money(
        directory, make_node):
    books = LostOrders(directory, make_node)
    shown = shown_plan(books)["undebited"]
    assert "the books add up" in books.operate("recover", "--yes").stdout
    assert ["paid"] in wallets.retried(books.node, books.payments)
    assert ["refunded"] in wallets.retried(books.node, books.refunds)
    wait_for(lambda: json.loads(books.operate("audit", "--json").stdout)["unstoredEntries"], 0,
             "a store that has everything")
    # The plan has named exactly the payments that no buyer has made.
    posted = "SELECT wallet FROM v1_postings WHERE fen < 0 AND kind IN ('order', 'refund')"
    payers = {wallet for wallet, in store_rows(books.node, posted)}
    assert {one["payer"] for one in shown} - set(MERCHANTS) == set(USERS) - payers != set()
    assert store_rows(books.node, "SELECT DISTINCT kind, count(*) FROM v1_postings WHERE fen < 0 "
                      "AND kind IN ('order', 'refund') GROUP BY kind, memo ORDER BY kind") == [
        ("order", 1), ("refund", 1)]


class LostPricedOrders(LostBooks):
    """Each user has paid a priced order from their wallet."""

    def before_payments(self):
        command(self.node, f"STOCK.CREATE sku UNITS 4000 PRICE {PRICE} SLICES 16 HOLD 3600")
        self.orders = [wallets.reserve(self.node, "sku", number) for number in range(len(USERS))]
        wallets.retried(self.node, [
            ["ORDER.PRICE", order, "TO", merchant]
            for order, merchant in zip(self.orders, MERCHANTS, strict=True)])
        wait_for(lambda: store_rows(self.node, "SELECT count(*) FROM v1_priced_orders"),
                 [(len(USERS),)], "the stored prices")

    def pay(self):
        charges = [["ORDER.CHARGE", order, "p"] for order in self.orders]
        assert wallets.retried(self.node, charges) == [["paid"]] * len(USERS)


def test_each_order_that_has_lost_its_debit_or_its_payment_has_a_case(directory, make_node):
    books = LostPricedOrders(directory, make_node)
    node, plan = books.node, shown_plan(books)
    undebited, unrecorded = (
        {one["order"] for one in plan[key]} for key in ("undebited", "unrecorded"))
    assert undebited and unrecorded
    books.recover()
    listed = "SELECT orders, id FROM v1_cases WHERE problem = 'lost' AND state = 'open'"
    wait_for(lambda: set(dict(store_rows(node, listed))), undebited | unrecorded, "the cases")
    cases = dict(store_rows(node, listed))
    for order in undebited:
        wait_for(lambda order=order: command(node, "ORDER.DETAILS", order).get("case"),
                 cases[order], "the hold")
        assert wallets.rejection(node, f"REFUND.CREATE {order} back") == "FROZEN"
    wallets.retried(node, [["PAYMENT.DECIDE", case, "book", "checked"] for case in cases.values()])

    # Each buyer has either the money or a paid order, which can be completed.
    states = [command(node, "ORDER.DETAILS", order)["state"] for order in books.orders]
    paid = [order for order, state in zip(books.orders, states, strict=True) if state == "paid"]
    wallets.retried(node, [["ORDER.COMPLETE", order] for order in paid])
    expected = {"external:loss": 0}
    for user, merchant, state in zip(USERS, MERCHANTS, states, strict=True):
        expected[user], expected[merchant] = (0, PRICE) if state == "paid" else (PRICE, 0)
    wallets.await_balances(node, expected)
    assert books.operate("audit").returncode == 0


def test_a_single_node_waits_through_a_restart(directory, make_node):
    node = make_node("--cores", "1", env={"DOWNPOUR_STORE_URL": f"sqlite:{directory}/store.sqlite"})
    wallets.fund(node.start(), PRICE, "user:ann")
    wait_for(lambda: store_rows(node, "SELECT count(*) FROM v1_wallets"), [(2,)], "the wallets")
    assert node.stop() == 0
    shutil.rmtree(node.data)
    assert record_loss(node).start().stop() == 0
    payment = ["WALLET.TRANSFER", "user:ann", "user:bob", 100, "pay"]
    assert waiting(node.start(), [payment]) and wallets.info(node, "user:ann") == (PRICE, 0)
    # A repair without corrections needs no answer.
    repaired = recover(node)
    assert repaired.returncode == 0 and "booked 0 corrections" in repaired.stdout, repaired.stderr
    assert node.stop() == 0
    assert command(node.start(), *payment) == ["transferred", PRICE - 100]
