"""Carts, and reservations that name their price."""

import contextlib
import json
import sqlite3

import pytest

from cluster import Cluster, free_ports
from coordination import admin, api
from node import downpour, eventually
from rooms import UNLIMITED, command, wait_for
from servers import MariaDB
from test_sale_books import ARCHIVE, phone, run
from viewer import refusal
from wallets import at_once, attempt, rejection


def create(node, *skus, units=9):
    command(node, "GROUP.SET g")
    for sku in skus:
        command(node, f"STOCK.CREATE {sku} UNITS {units} LIMIT 9 PRICE 100 GROUP g")


def test_three_nodes_sell_whole_carts_through_a_kill(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8).start()
    first, second, third = nodes = list(cluster.nodes.values())
    create(first, "a", "b", units=3)
    replies = at_once(nodes, 12, lambda node, user: command(
        node, f"CART.RESERVE u{user} r {('a=1,b=1', 'b=1,a=1')[user % 2]} NOTE n{user}"))
    assert sorted(reply[0] for reply in replies) == ["reserved"] * 3 + ["soldout"] * 9
    paid, cancelled, _ = (reply for reply in replies if reply[1])
    assert rejection(second, "ORDER.PAY", paid[4][1], "p") == "BADARG"
    assert rejection(second, "ORDER.PRICE", paid[4][1], "TO", "merchant:m") == "BADARG"
    assert api(third, "POST", f"/v1/carts/{paid[1]}/pay",
               {"payment": "p", "charged": 201}) == {"outcome": "paid"}
    assert api(first, "POST", f"/v1/carts/{cancelled[1]}/cancel", {}) == {"outcome": "cancelled"}

    first.kill()
    assert command(second, "CART.PAY", paid[1], "p") == ["repeat"]
    assert command(third, "CART.PAY", cancelled[1], "q") == ["refund"]
    first.start()
    wish = {"user": "ann", "request": "r", "lines": "a=1,b=1"}
    assert command(first, "CART.RESERVE ann r a=1,b=1 TOTAL 199")[:4] == ["price", None, 0, 200]
    assert admin(second, "POST", "/v1/carts", wish | {"lines": "a=1,a=1"}).status == 400
    cart = api(second, "POST", "/v1/carts", wish | {"total": 200})
    assert api(third, "GET", f"/v1/carts/{cart['cart']}")["state"] == "reserved"

    def events():
        with contextlib.closing(sqlite3.connect(directory / "shared.sqlite", timeout=30)) as store:
            rows = store.execute("SELECT type, data FROM outbox ORDER BY entry_id").fetchall()
        found = [(kind, json.loads(data)) for kind, data in rows]
        return [[(kind, data["lines"], data.get("note", data.get("fen"))) for kind, data in found
                 if data.get("cart") == reply[1]] for reply in (paid, cancelled)]

    notes = [[("order.reserved", 2, f"n{replies.index(reply)}")] * 2 for reply in (paid, cancelled)]
    wait_for(events, [notes[0] + [("order.paid", 2, 100), ("order.paid", 2, 101)],
                      notes[1] + [("order.cancelled", 2, None)] * 2 + [("refund.due", 2, 200)]],
             "the events")
    run(second, "audit")


def stock(nodes, group, **skus):
    """Creates SKUs whose ids begin with their group's."""
    command(nodes[0], f"GROUP.SET {group} WINS 4")
    for number, (sku, options) in enumerate(skus.items()):
        command(nodes[number % 3], f"STOCK.CREATE {group}-{sku} {options} GROUP {group}")
    return [f"{group}-{sku}" for sku in skus]


def test_each_line_is_refunded_what_was_due_for_it(trio, room):
    dress, tea = stock(trio, room, dress="UNITS 9 PRICE 10000", tea="UNITS 9")
    wish = {"user": "ann", "request": "r", "lines": f"{dress}=1,{tea}=1"}
    for bad in ({}, {"due": "10000"}):
        assert admin(trio[0], "POST", "/v1/carts", wish | bad).status == 400
    cart = api(trio[1], "POST", "/v1/carts", wish | {"due": "10000,5000"})["cart"]
    assert command(trio[2], f"ORDER.EXTEND {cart} 60 e")[0] == "extended"
    assert rejection(trio[2], f"CART.PAY {cart} p CHARGED 20000") == "MISMATCH"
    assert command(trio[0], f"CART.PAY {cart} p") == ["paid"]
    assert command(trio[1], f"REFUND.CREATE {cart} dress 9000")["fen"] == 9000
    for node in trio:
        refund = command(node, f"REFUND.CREATE {cart} rest")
        assert (refund["order"], refund["state"], refund["fen"]) == (cart, "recorded", 6000)
    assert rejection(trio[0], f"REFUND.CREATE {cart} more") == "BADARG"
    assert command(trio[0], "CART.INFO", cart)["state"] == "refunded"


def test_a_buyer_changes_the_size_of_the_only_skirt(trio, room):
    small, large, tea = stock(trio, room, s="UNITS 1 PRICE 900 PRODUCT skirt",
                              l="UNITS 0 PRICE 900 PRODUCT skirt", tea="UNITS 1 PRICE 5")
    old = command(trio[0], f"CART.RESERVE ann r {small}=1,{tea}=1")
    assert rejection(trio[1], f"CART.RESERVE ann r {large}=1") == "MISMATCH"
    assert command(trio[1], f"CART.RESERVE ann s {large}=1") == [
        "limit", None, 0, 0, [old[1]], "PRODUCT skirt"]
    change = f"CART.RESERVE ann s {large}=1,{tea}=1 REPLACES {old[1]}"
    assert command(trio[2], change)[0] == "soldout"
    command(trio[0], f"STOCK.REFILL {large} 1 erp")
    new = eventually(lambda: (reply := command(trio[2], change))[1] and reply)
    assert (new[0], new[2]) == ("reserved", old[2])
    assert command(trio[1], f"CART.PAY {old[1]} p") == ["refund"]
    assert command(trio[0], f"STOCK.RESERVE {large} bo 1 r")[0] == "soldout"


def test_a_cart_has_the_tags_of_its_user(trio, room):
    tea, cup = stock(trio, room, tea="UNITS 9 PRICE 5", cup="UNITS 9 PRICE 5 REQUIRE fan")
    for number, node in enumerate(trio):
        wish = {"user": f"u{number}", "request": "r", "lines": f"{tea}=1,{cup}=1"}
        assert admin(node, "POST", "/v1/carts", wish).status == 400
        for tags, outcome in (("-", "denied"), ("new,fan", "reserved")):
            assert api(node, "POST", "/v1/carts", wish | {"tags": tags})["outcome"] == outcome


def test_a_phone_reserves_only_at_the_price_that_it_has_seen(start_node, join):
    node = start_node(env=UNLIMITED)
    command(node, "STOCK.CREATE s UNITS 9 PRICE 990")
    viewer = join(node, "cai")
    for bad in (-1, 1.5, [990]):
        assert phone(node, "2", {"qty": 1, "price": bad}).status == 400
        assert refusal(viewer.rpc, "stock.reserve", sku="s", qty=1, key="r", price=bad) == 400
    for price, expected in ((900, ("price", 990)), (990, ("reserved", None))):
        for reply in (phone(node, "2", {"qty": 1, "price": price}).json(),
                      viewer.rpc("stock.reserve", sku="s", qty=1, key="r", price=price)):
            assert (reply["outcome"], reply.get("price")) == expected
    assert command(node, "STOCK.RESERVE s ann 1 r PRICE 0") == ["price", None, 0, 990]
    assert len(command(node, "STOCK.RESERVE s ann 1 r PRICE 990")) == 3


@pytest.mark.parametrize("kind", ["sqlite", pytest.param("mariadb", marks=pytest.mark.long)])
def test_the_store_answers_for_an_archived_cart(request, directory, start_node, kind):
    env = dict(ARCHIVE)
    if kind == "mariadb":
        maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
        request.addfinalizer(maria.kill)
        env["DOWNPOUR_STORE_URL"] = maria.url
    node = start_node("--shards", "4", env=env)
    create(node, "a", "b")
    paid = command(node, "CART.RESERVE ann r a=2,b=1")
    ended = command(node, "CART.RESERVE 7 r a=2,b=1 DUE 150,110")
    command(node, f"CART.PAY {paid[1]} p CHARGED 330")
    command(node, f"CART.CANCEL {ended[1]}")
    assert command(node, "CART.RESERVE ann r b=1,a=2")[1:5] == [*paid[1:4], paid[4][::-1]]
    assert "SKU 'none' does not" in str(attempt(node, "CART.RESERVE ann s a=1,none=1"))
    assert rejection(node, "REFUND.CREATE", paid[1], "all", "RESTOCK", 1) == "BADARG"
    before = command(node, "CART.INFO", paid[1])
    for sku in "ab":
        command(node, "STOCK.CLOSE", sku)
        eventually(lambda sku=sku: (info := command(node, "STOCK.INFO", sku))["archived"]
                   == info["slices"])
        assert command(node, "CART.INFO", paid[1]) == before
        assert command(node, "CART.RESERVE ann r a=2,b=1") == ["repeat", *paid[1:]]
        assert rejection(node, "CART.RESERVE ann r a=1,b=1") == "MISMATCH"
        assert command(node, f"CART.PAY {paid[1]} p CHARGED 330") == ["repeat"]
        assert command(node, f"CART.PAY {ended[1]} q") == ["refund"]
        for order in paid[4] + ended[4]:
            assert rejection(node, "ORDER.PAY", order, "q") == "BADARG"
    wait_for(lambda: command(node, "CART.INFO", ended[1])["due"], [{"payment": "q", "fen": 260}],
             "the refund")
    run(node, "audit")
    if kind == "sqlite":
        with contextlib.closing(sqlite3.connect(node.data / "store.sqlite", timeout=30)) as store:
            assert store.execute(
                "SELECT o.cart, l.line_count, l.due FROM v1_orders o JOIN v1_cart_lines l"
                " USING (order_id) WHERE o.user = 7 ORDER BY order_id"
            ).fetchall() == [(ended[1], 2, 150), (ended[1], 2, 110)]
            store.execute("UPDATE cart_lines SET line_count = 3")
            store.commit()
        audit = downpour("audit", "--admin", f"127.0.0.1:{node.port('admin')}", env=node.env)
        assert audit.returncode == 1 and paid[1] in audit.stdout
