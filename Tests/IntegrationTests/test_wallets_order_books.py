"""An order's books have the money that moved, whichever command has moved it."""

import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

import order_lives
import providers
from cluster import Cluster
from coordination import start_three, store_rows
from order_lives import Provider, Purchase, check_books, each, events
from room_fixtures import shared_nodes, show_logs, start_cluster
from rooms import command, wait_for
from wallets import await_balances, await_events, rejection, reserve


@pytest.fixture(scope="module")
def _shop():
    with Provider() as wechat, shared_nodes() as (directory, make):
        cluster = start_cluster(directory, make, env=providers.settings(wechat))
        yield list(cluster.nodes.values()), wechat


@pytest.fixture
def nodes(_shop, request):
    show_logs(request, _shop[0])
    return _shop[0]


@pytest.fixture
def buy(nodes, _shop, name):
    """Takes the first steps of a purchase. A plain one costs ¥199, and a priced one ¥105."""
    def run(steps, suffix=""):
        purchase = Purchase(name + suffix, "reserved").attach(nodes, _shop[1])
        purchase.begin()
        purchase.run(steps)
        return purchase
    return run


@pytest.mark.long
def test_new_orders_live_all_lives(directory, make_node):
    with Provider() as wechat:
        cluster = Cluster(directory, make_node, cores=1, shards=8, replicas=2,
                          env=providers.settings(wechat))
        nodes = start_three(cluster)
        purchases = order_lives.begin("new", nodes, wechat)
        each(purchases, Purchase.finish)
        check_books(nodes, purchases, wechat)


@pytest.mark.parametrize("paying", [order_lives.PAY, order_lives.CHARGE], ids=["cashier", "wallet"])
def test_a_priced_order_reports_what_was_paid_and_refunded(nodes, buy, paying):
    order = buy(f"{paying}; refund back 5000").order
    [repaid] = await_events(nodes[0], "order.repaid", order, 1)
    [refunded] = await_events(nodes[0], "order.refunded", order, 1)
    assert [event["fen"] for event in events(nodes[0], order, "order.paid")] == [10500]
    assert (refunded["request"], refunded["fen"], refunded["refundedFen"]) == ("back", 5000, 5000)
    assert refunded["owedFen"] == 0
    assert (repaid["request"], repaid["fen"]) == ("back", 5000)
    info = command(nodes[1], "ORDER.INFO", order)
    assert (info["charged"], info["refunded"]) == (10500, 5000)


@pytest.mark.long
def test_the_team_owes_only_what_downpour_does_not_move(nodes, buy, name):
    node = nodes[0]
    own = buy("").order
    assert [command(node, "ORDER.PAY", own, one)[0] for one in "ab"] == ["paid", "refund"]
    command(node, "REFUND.CREATE", own, "back", 50)
    orders = [own] + [buy(f"{paying}; refund back 50", way).order
                      for paying, way in [(order_lives.WALLET, "w"), (order_lives.PLAIN, "c")]]
    refunds = [await_events(node, "order.refunded", order, 1)[0]["owedFen"] for order in orders]
    assert refunds == [50, 0, 0]
    assert await_events(node, "refund.due", own, 1)[0]["owedFen"] == 19900
    for rain, funder in ("own", ""), ("funded", "FROM external:bank"):
        command(node, f"RAIN.CREATE {name}-{rain} AMOUNT 7 COUNT 1 {funder}")
        command(node, "RAIN.GRAB", f"{name}-{rain}", "ann")

    def owed(has_owed_rows):
        path = node.env["DOWNPOUR_STORE_URL"].removeprefix("sqlite:")
        with (closing(sqlite3.connect(path)) as store,
              closing(sqlite3.connect(":memory:")) as copy):
            store.backup(copy)
            if not has_owed_rows:
                copy.executescript("DELETE FROM owed_rains; DELETE FROM owed_refunds")
            keys = [("claims", "pool", f"{name}-{rain}") for rain in ("own", "funded")]
            keys += [("payments", "order_id", own)] + [("refunds", "order_id", o) for o in orders]
            return [copy.execute(f"SELECT sum(owed_fen) FROM v1_{view} WHERE {column} = ?",
                                 [key]).fetchone()[0] for view, column, key in keys]

    # Without those rows, the store is as release 0.9.0 leaves it.
    for has_owed_rows in True, False:
        wait_for(lambda has=has_owed_rows: owed(has), [7, 0, 19900, 50, 0, 0], "the views")


@pytest.mark.parametrize("first", ["refund", "record"])
@pytest.mark.parametrize("fee", [0, 500])
def test_both_commands_of_a_refund_share_their_request_ids(nodes, buy, name, first, fee):
    purchase = buy("fund 19900")
    order, option = purchase.order, f" FEE platform:{name} {fee}" if fee else ""
    command(nodes[0], f"ORDER.PAY {order} p WALLET merchant:{name}{option}")
    purchase.run(f"{first} back 5000")
    for node in nodes:
        assert command(node, f"ORDER.REFUND {order} back 5000") == ["repeat"]
        assert command(node, f"REFUND.CREATE {order} back 5000")["state"] == "succeeded"
        for verb in "ORDER.REFUND", "REFUND.CREATE":
            assert rejection(node, f"{verb} {order} back 5001") == "MISMATCH"
    kept = 14900 * fee // 10000
    await_balances(nodes[0], {
        f"user:{name}": 5000, f"merchant:{name}": 14900 - kept, f"platform:{name}": kept})
    assert command(nodes[0], "ORDER.INFO", order)["refunded"] == 5000


def test_a_full_order_refund_returns_the_platforms_fee(nodes, buy, name):
    buy(f"{order_lives.WALLET}; record all 19900")
    await_balances(nodes[0], {f"user:{name}": 19900, f"merchant:{name}": 0, f"platform:{name}": 0})


def test_of_refunds_that_outrun_the_sellers_wallet_one_is_made(nodes, buy, name):
    order = buy(order_lives.WALLET).order
    await_balances(nodes[0], {f"merchant:{name}": 18905})
    command(nodes[0], f"WALLET.TRANSFER merchant:{name} external:bank 13905 out-{name}")
    lines = [f"ORDER.REFUND {order} r{number} 4000" for number in range(3)]
    with ThreadPoolExecutor(3) as pool:
        replies = list(pool.map(command, nodes, lines))
    assert sorted(replies) == [["insufficient"], ["insufficient"], ["refunded"]]
    await_balances(nodes[0], {
        f"user:{name}": 4000, f"merchant:{name}": 1200, f"platform:{name}": 795})
    # The id is unused, so it takes another amount.
    unused = f"r{replies.index(['insufficient'])}"
    assert command(nodes[1], f"ORDER.REFUND {order} {unused} 1000") == ["refunded"]


def test_a_refund_names_a_payment_that_bought_nothing(nodes, buy):
    order = buy("report; report_again").order
    for node in nodes:
        reply = command(node, f"REFUND.CREATE {order} back 19900 PAYMENT second")
        assert (reply["state"], reply["fen"]) == ("recorded", 19900)
    assert command(nodes[0], f"ORDER.REFUND {order} back 19900 PAYMENT second") == ["repeat"]
    assert command(nodes[0], f"ORDER.PAY {order} second 19900") == ["refunded"]
    [settled] = await_events(nodes[0], "refund.settled", order, 1)
    assert (settled["request"], settled["fen"], settled["dueFen"]) == ("back", 19900, 0)
    info = command(nodes[0], "ORDER.INFO", order)
    assert (info["state"], info["refunded"], info["due"]) == ("paid", 0, [])


@pytest.mark.parametrize("verb", ["ORDER.REFUND", "REFUND.CREATE"])
def test_a_free_order_stays_paid_until_all_its_units_are_back(nodes, name, verb):
    command(nodes[0], f"STOCK.CREATE {name} UNITS 3 PRICE 0 LIMIT 3 SLICES 1")
    order = reserve(nodes[0], name, "ann", 3)
    command(nodes[0], f"ORDER.PAY {order} p")
    for units, state in (1, "paid"), (2, "refunded"):
        command(nodes[1], f"{verb} {order} back-{units} 0 RESTOCK {units}")
        assert command(nodes[2], "ORDER.INFO", order)["state"] == state
        sql = "SELECT state FROM v1_orders WHERE order_id = ?"
        wait_for(lambda sql=sql: store_rows(nodes[0], sql, order), [(state,)], "its row")


def test_a_bare_order_pay_records_a_priced_orders_total(nodes, name):
    command(nodes[0], f"STOCK.CREATE {name} UNITS 1 PRICE 900 SLICES 1")
    order = reserve(nodes[0], name, "ann")
    command(nodes[0], f"ORDER.PRICE {order} TO merchant:{name} SHIPPING 100")
    assert [command(node, f"ORDER.PAY {order} p")[0] for node in nodes] == [
        "paid", "repeat", "repeat"]
    [paid] = await_events(nodes[0], "order.paid", order, 1)
    assert paid["fen"] == command(nodes[1], "ORDER.INFO", order)["charged"] == 1000
