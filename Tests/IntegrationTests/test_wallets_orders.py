"""ORDER.PAY … WALLET, and refunds into the wallet."""

import pytest

from coordination import api, store_rows
from rooms import command, wait_for
from wallets import (
    at_once, await_balances, await_postings, first_reply, fund, info, rejection, reserve)

pytest_plugins = ["wallet_fixtures"]


@pytest.fixture
def buyer(node, name):
    """A user whose wallet has 1000 fen."""
    user = f"{name}-买家"
    fund(node, 1000, f"user:{user}")
    return user


def pay(node, order, payment, payee, *fen):
    [outcome] = command(node, "ORDER.PAY", order, payment, *fen, "WALLET", payee)
    return outcome


def pay_first(node, order, payment, payee, *fen, outcome="paid"):
    """The outcome of a payment that was not sent before."""
    return first_reply(node, outcome, "ORDER.PAY", order, payment, *fen, "WALLET", payee)[0]


def assert_refunds(node, order, *words):
    assert first_reply(node, "refunded", "ORDER.REFUND", order, *words) == ["refunded"]


def state(node, order):
    return command(node, "ORDER.INFO", order)["state"]


def await_money(node, buyer, left, shop, earned):
    wait_for(lambda: (info(node, f"user:{buyer}"), info(node, shop)), ((left, 0), (earned, 0)),
             "the wallets of the buyer and the shop")


def test_an_order_is_paid_once_and_refunded_into_the_wallet(bank, name, buyer, shop):
    command(bank[0], f"STOCK.CREATE {name} UNITS 5 PRICE 300 LIMIT 2")
    order = reserve(bank[0], name, buyer, 2)
    assert rejection(bank[0], "ORDER.PAY", order, "p", 300, "WALLET", shop) == "MISMATCH"
    for payee in ("shop", "escrow:a"):
        assert rejection(bank[0], "ORDER.PAY", order, "p", "WALLET", payee) == "BADARG"
    assert rejection(bank[0], "ORDER.PAY", "00000000000zz", "p", "WALLET", shop) == "NOORDER"
    assert pay_first(bank[0], order, "p", shop, 600) == "paid"
    assert info(bank[1], f"user:{buyer}")[0] == 400 and state(bank[1], order) == "paid"
    assert pay(bank[1], order, "p", shop) == "repeat"
    assert pay(bank[2], order, "second", shop) == "returned"
    await_money(bank[0], buyer, 400, shop, 600)
    assert_refunds(bank[0], order, "a", 250, "RESTOCK", 1)
    for node in bank[1:]:
        assert command(node, f"ORDER.REFUND {order} a 250 RESTOCK 1") == ["repeat"]
    assert rejection(bank[0], f"ORDER.REFUND {order} a 251 RESTOCK 1") == "MISMATCH"
    assert rejection(bank[0], f"ORDER.REFUND {order} b 351") == "BADARG"
    await_money(bank[0], buyer, 650, shop, 350)
    await_postings(bank[0], shop, [("order", 600), ("refund", -250)])


def test_an_order_stays_payable_when_the_wallet_is_short(node, name, buyer, shop):
    command(node, f"STOCK.CREATE {name} UNITS 1 PRICE 1001")
    order = reserve(node, name, buyer)
    before = state(node, order)
    assert pay(node, order, "p", shop) == "insufficient"
    assert state(node, order) == before and info(node, f"user:{buyer}") == (1000, 0)
    command(node, f"WALLET.TRANSFER external:downpour-load.{name} user:{buyer} 1 a")
    await_balances(node, {f"user:{buyer}": 1001})
    assert pay_first(node, order, "p", shop) == "paid"
    await_money(node, buyer, 0, shop, 1001)


def test_a_refund_waits_until_the_shop_can_cover_it(node, name, buyer, shop):
    command(node, f"STOCK.CREATE {name} UNITS 1 PRICE 300")
    order = reserve(node, name, buyer)
    assert pay_first(node, order, "p", shop) == "paid"
    await_balances(node, {shop: 300})
    command(node, f"WALLET.TRANSFER {shop} external:downpour-load.{name} 1 out")
    assert command(node, f"ORDER.REFUND {order} a 300 RESTOCK 1") == ["insufficient"]
    assert command(node, "STOCK.INFO", name)["sold"] == 1
    command(node, f"WALLET.TRANSFER external:downpour-load.{name} {shop} 1 in")
    await_money(node, buyer, 700, shop, 300)
    assert_refunds(node, order, "a", 300, "RESTOCK", 1)
    await_money(node, buyer, 1000, shop, 0)


def test_an_order_that_a_provider_paid_moves_nothing_in_wallets(node, name, buyer, shop):
    command(node, f"STOCK.CREATE {name} UNITS 1 PRICE 300")
    order = reserve(node, name, buyer)
    assert first_reply(node, "paid", "ORDER.PAY", order, "card") == ["paid"]
    assert pay(node, order, "p", shop) == "returned"
    assert_refunds(node, order, "a", 300)
    await_money(node, buyer, 1000, shop, 0)


def test_an_expired_order_is_paid_late_or_the_money_is_returned(node, name, buyer, shop):
    orders = {}
    for case, seconds in (("late", 1), ("taken", 1), ("cancelled", 3600)):
        command(node, f"STOCK.CREATE {name}-{case} UNITS 1 PRICE 300 HOLD {seconds} SLICES 1")
        orders[case] = reserve(node, f"{name}-{case}", buyer)
    assert command(node, "ORDER.CANCEL", orders["cancelled"]) == ["cancelled"]
    wait_for(lambda: {state(node, orders[one]) for one in ("late", "taken")}, {"expired"}, "expiry")
    other = reserve(node, f"{name}-taken", 2)
    assert first_reply(node, "paid", "ORDER.PAY", other, "card") in (["paid"], ["late"])
    assert {case: pay_first(node, order, "p", shop, outcome="late")
            for case, order in orders.items()} == {
        "late": "late", "taken": "returned", "cancelled": "returned"}
    await_money(node, buyer, 700, shop, 300)
    assert rejection(node, f"ORDER.REFUND {orders['taken']} a 300 PAYMENT p") == "BADARG"


def test_concurrent_retries_pay_and_refund_once(bank, name, buyer, shop):
    command(bank[0], f"STOCK.CREATE {name} UNITS 1 PRICE 1000")
    order = reserve(bank[0], name, buyer)
    assert sorted(at_once(bank, 9, lambda node, _: pay(node, order, "p", shop))) == [
        "paid"] + ["repeat"] * 8
    await_money(bank[0], buyer, 0, shop, 1000)
    refunds = at_once(bank, 9, lambda node, _: command(node, f"ORDER.REFUND {order} a 1000")[0])
    assert sorted(refunds) == ["refunded"] + ["repeat"] * 8
    await_money(bank[0], buyer, 1000, shop, 0)


def test_of_concurrent_payments_one_pays_and_the_others_are_returned(bank, name, buyer, shop):
    command(bank[0], f"STOCK.CREATE {name} UNITS 1 PRICE 100")
    order = reserve(bank[0], name, buyer)
    outcomes = at_once(bank, 9, lambda node, number: pay_first(node, order, f"p{number}", shop))
    assert sorted(outcomes) == ["paid"] + ["returned"] * 8
    await_money(bank[0], buyer, 900, shop, 100)


def test_concurrent_orders_cannot_overdraw_the_buyer(bank, name, buyer, shop):
    command(bank[0], f"STOCK.CREATE {name} UNITS 9 PRICE 300 LIMIT 9 SLICES 1")
    orders = [reserve(bank[0], name, buyer, request=number) for number in range(9)]
    outcomes = at_once(bank, 9, lambda node, number: pay_first(node, orders[number], "p", shop))
    assert sorted(outcomes) == ["insufficient"] * 6 + ["paid"] * 3
    await_money(bank[0], buyer, 100, shop, 900)


def test_an_archived_order_is_still_refunded_into_the_wallet(bank, name, buyer, shop):
    def archived():
        return sum(api(node, "GET", "/v1/status")["archivedOrders"] for node in bank)
    command(bank[0], f"STOCK.CREATE {name} UNITS 2 PRICE 300 LIMIT 2 SLICES 1")
    paid, cancelled = (reserve(bank[0], name, buyer, request=one) for one in "ab")
    assert pay_first(bank[0], paid, "p", shop) == "paid"
    command(bank[0], "ORDER.CANCEL", cancelled)
    before = archived()
    command(bank[0], "STOCK.CLOSE", name)
    wait_for(lambda: archived() >= before + 2, True, "the archive")
    assert pay(bank[1], paid, "p", shop) == "repeat"
    assert pay(bank[1], paid, "second", shop) == "returned"
    assert pay(bank[1], cancelled, "p", shop) == "returned"
    assert_refunds(bank[0], paid, "a", 120)
    assert command(bank[1], f"ORDER.REFUND {paid} a 120") == ["repeat"]
    await_money(bank[2], buyer, 820, shop, 180)
    wait_for(lambda: store_rows(bank[0], "SELECT * FROM v1_purchases WHERE order_id = ?", paid),
             [(paid, f"user:{buyer}", shop)], "the purchase")
    for number, node in enumerate(bank):
        assert_refunds(node, paid, f"b{number}", 10)
    await_money(bank[2], buyer, 850, shop, 150)


def test_a_wallet_pays_for_a_free_sku_but_not_for_one_without_a_price(bank, name, buyer, shop):
    for number, node in enumerate(bank):
        bare, free = f"{name}-bare{number}", f"{name}-free{number}"
        command(node, f"STOCK.CREATE {bare} UNITS 9 SLICES 3")
        command(node, f"STOCK.CREATE {free} UNITS 9 SLICES 3 PRICE 0")
        order = reserve(node, bare, buyer)
        assert rejection(node, "ORDER.PAY", order, "p", "WALLET", shop) == "BADARG"
        assert pay_first(node, reserve(node, free, buyer), "p", shop) == "paid"


def test_another_payment_with_the_same_id_is_not_taken_for_a_retry(node, name, buyer, shop):
    command(node, f"STOCK.CREATE {name} UNITS 1 PRICE 300")
    order = reserve(node, name, buyer)
    assert pay_first(node, order, "1001", shop) == "paid"
    assert rejection(node, "ORDER.PAY", order, "1001") == "MISMATCH"
    assert rejection(node, "ORDER.PAY", order, "1001", "WALLET", "merchant:other") == "MISMATCH"
    assert pay(node, order, "1001", shop) == "repeat"
    assert command(node, "ORDER.PAY", order, "1002") == ["refund"]
