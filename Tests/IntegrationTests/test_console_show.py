"""Each role does its part of a show in the console. Every text that users write is hostile."""

import base64
import csv
import json
import os
import re

import pytest
from playwright.sync_api import expect

import console
import providers
import rooms
import wallets
from console import PASSWORD, account_line, button, card, fill, go, tile
from node import ROOT, downpour, eventually
from viewer import Viewer

browser, open_tab = console.browser, console.open_tab

PAGE = ROOT / "Sources/Node/EdgeAdmin/Console/Page"
EVIL = "=cmd|'x'!A1<script>alert(1)</script>"
TOKEN = {"DOWNPOUR_ADMIN_TOKEN": "an-admin-token-of-enough-length-for-a-node"}
STAFF = {"小林": "campaigns", "fay": "finance", "mo": "moderator", "vi": "viewer", "op": "operator"}


def create(node, name, path, body):
    basic = "Basic " + base64.b64encode(f"{name}:{PASSWORD}".encode()).decode()
    reply = node.request("POST", f"/v1/{path}", {"Authorization": basic}, body, "admin")
    assert reply.json() == {"ok": True}


@pytest.fixture
def shop(start_node):
    accounts = "".join(account_line(*person) for person in STAFF.items())
    node = start_node(env={**rooms.SIGNED, "DOWNPOUR_ADMIN_ACCOUNTS": accounts})
    with node.resp() as resp:
        node.call = resp.call
        node.balance = lambda wallet: resp.call("WALLET.INFO", wallet)[1]
        resp.call("WALLET.TRANSFER", "external:bank", f"user:{EVIL}", 10_000, "a", "MEMO", EVIL)
        eventually(lambda: node.balance(f"user:{EVIL}"))
        create(node, "小林", "stock", {"sku": "tea", "units": 10, "price": 1990})
        node.order = resp.call("STOCK.RESERVE", "tea", EVIL, 1, "a")[1]
        resp.call(f"ORDER.PAY {node.order} pay-1 WALLET merchant:shop")
        resp.call("RAIN.CREATE eve AMOUNT 888 COUNT 2 KIND equal")
        resp.call("RAIN.GRAB", "eve", EVIL)
        resp.call("ROOM.OPEN", "stage", "HOST", "anan", "TITLE", EVIL)
        resp.call("GIFT.SET", "rose", "PRICE", 100, "NAME", EVIL)
        yield node


def sign_in(tab, name):
    tab.locator("#account").fill(name)
    tab.locator("#password").fill(PASSWORD)
    tab.locator("#password").press("Enter")
    expect(tab.locator("nav a").first).to_be_visible()
    return tab


def find(tab, text, kind):
    box = tab.locator("header").get_by_role("searchbox")
    box.fill(text)
    box.press("Enter")
    card(tab, "Results").locator("tr", has_text=kind).get_by_role("link").first.click()


def act(tab, name, fields=None, scope=None):
    button(scope or tab.locator("main"), name).first.click()
    fill(tab, fields or {})
    tab.locator("dialog button.solid").dblclick()


def exported(tab, text="Export"):
    with tab.expect_download() as download:
        button(tab, text).click()
    with open(download.value.path(), encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


@pytest.mark.long
def test_a_campaign_manager_extends_a_round_and_draws_it(shop, open_tab):
    def draws_at():
        return rooms.command(shop, "RAIN.INFO", "bag")["draws_at"]

    bag = {"id": "bag", "amount": 0, "count": 1, "tiers": "1x0=cup", "draw": 600}
    create(shop, "op", "prizes/set", {"prize": "cup", "fen": 500})
    create(shop, "小林", "rains", bag)
    planned = shop.call("RAIN.GRAB", "bag", EVIL)[3]
    tab = sign_in(open_tab(shop, "rains/bag"), "小林")
    expect(card(tab, "Draw")).to_contain_text("taking entriesEntrants1")
    act(tab, "Extend the round", {"Duration": "2m"})
    rooms.wait_for(draws_at, planned + 120_000, "the later end")
    act(tab, "Draw now")
    expect(card(tab, "Draw")).to_contain_text("drawn")
    expect(card(tab, "Winners")).to_contain_text("cup")
    expect(card(tab, "Winners")).not_to_contain_text("¥0")


@pytest.mark.long
def test_a_campaign_manager_titles_refills_exports_and_refunds(shop, open_tab):
    tab = sign_in(open_tab(shop, "sales/tea"), "小林")
    act(tab, "Set title", {"Title": f"龙井 {EVIL}"})
    expect(tab.locator("h1 bdi")).to_have_text(f"龙井 {EVIL}")
    act(tab, "Refill", {"Units": "5"})
    expect(tile(tab, "Available")).to_have_text("14")
    find(tab, "龙井", "Sales")
    expect(card(tab, "Orders")).to_contain_text("¥19.90")
    assert [(row["User"], row["Paid (¥)"]) for row in exported(tab)] == [(f"'{EVIL}", "19.9")]

    find(tab, "pay-1", "Payment")
    tab.get_by_role("link", name=shop.order).click()
    act(tab, "Refund", {"Amount (¥)": "1,50"})
    expect(tab.locator("dialog [role=alert]")).to_contain_text("not an amount")
    fill(tab, {"Amount (¥)": "￥５"})
    expect(tab.locator(".summary")).to_contain_text("¥5.00")
    button(tab, "Refund order").dblclick()
    button(tab, "Done").click()
    expect(tile(tab, "Refunded")).to_have_text("¥5.00")
    tab.evaluate("location.hash = '#/actions'")
    expect(tab.locator("tr", has_text="Refund order").locator("td")).to_contain_text(
        ["小林", shop.order, "¥5.00", EVIL])

    find(tab, "eve", "Rains")
    expect(card(tab, "Winners")).to_contain_text(EVIL)
    assert [(row["User"], row["Amount (¥)"]) for row in exported(tab)] == [(f"'{EVIL}", "4.44")]
    tab.evaluate("location.hash = '#/finance'")
    expect(button(tab, "Transfer")).to_be_disabled()


@pytest.mark.long
def test_finance_pays_once_despite_a_lost_reply_and_reverses_and_freezes(shop, open_tab):
    tab = sign_in(open_tab(shop), "fay")
    find(tab, f"user:{EVIL}", "Wallet")
    tab.route("**/v1/transfers", lambda route: (route.fetch(), route.abort()), times=1)
    act(tab, "Transfer", {"Receiving wallet": "user:bo", "Amount (¥)": "10"})
    expect(tab.locator("dialog [role=alert]")).to_contain_text("may have been made")
    tab.route("**/v1/transfers", lambda route: (route.fetch(), route.abort()), times=1)
    tab.locator("dialog button.solid").click()
    expect(tab.locator("dialog button.solid")).to_be_enabled()
    button(tab, "Cancel").click()
    button(tab, "Sign out").click()
    act(sign_in(tab, "fay"), "Transfer", {"Receiving wallet": "user:bo", "Amount (¥)": "10"})
    button(tab, "Done").click()
    assert shop.balance(f"user:{EVIL}") == 7_010

    act(tab, "Reverse", scope=tab.locator("tr", has_text="user:bo"))
    button(tab, "Done").click()
    expect(tile(tab, "Balance")).to_have_text("¥80.10")
    rows = exported(tab)
    assert rows[0]["Memo"] == f"'{EVIL}" and "fay" in [row["Person"] for row in rows]
    act(tab, "Freeze", {"Reason": EVIL})
    expect(tab.locator("h1 .badge")).to_have_text("frozen")
    go(tab, "Finance")
    act(tab, "Unfreeze")
    expect(card(tab, "Frozen wallets")).to_contain_text("None.")


@pytest.fixture
def cashier(start_node):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        node = start_node(env={
            **providers.settings(wechat, alipay, demo={"format": "demo"}), **TOKEN,
            "DOWNPOUR_ADMIN_ACCOUNTS": "".join(account_line(*person) for person in STAFF.items())})
        node.call, node.wechat = lambda line: rooms.command(node, line), wechat
        yield node


@pytest.mark.long
def test_an_order_is_refunded_through_its_provider(cashier, open_tab):
    cashier.call("STOCK.CREATE tea UNITS 2 PRICE 1000")
    first, second = [cashier.call(f"STOCK.RESERVE tea {user} 1 a")[1] for user in "ab"]
    payment = cashier.call(f"PAYMENT.CREATE demo a 1000 ORDER {first}")["id"]
    assert cashier.request("POST", "/v1/payments/demo", body={"id": payment}).status == 200
    tab = sign_in(open_tab(cashier, f"orders/{first}"), "小林")
    act(tab, "Refund", {"Amount (¥)": "4"})
    button(tab, "Done").click()
    expect(tile(tab, "Refunded")).to_have_text("¥4.00")
    assert cashier.call("WALLET.INFO platform:orders")["balance"] == 600

    payment = cashier.call(f"PAYMENT.CREATE wx b 1000 ORDER {second}")["id"]
    assert cashier.wechat.notify(cashier, cashier.wechat.pay(payment)).status == 200
    cashier.wechat.lost_replies = 1
    find(tab, second, "Order")
    act(tab, "Refund")
    button(tab, "Done").click()
    expect(tile(tab, "Being refunded")).to_have_text("¥10.00")
    expect(button(tab, "Refund")).to_have_count(0)


@pytest.mark.long
def test_a_shops_order_is_found_by_its_number_and_shows_its_money(cashier, open_tab):
    cashier.call("STOCK.CREATE tea UNITS 1")
    order = cashier.call("STOCK.RESERVE tea a 1 a")[1]
    cashier.call(f"ORDER.PRICE {order} TO merchant:shop GOODS 1000 SHIPPING 200 DISCOUNT 100 "
                 "FEE platform:fees 1000 REFERENCE 4711")
    payment = cashier.call(f"PAYMENT.CREATE demo a 1100 ORDER {order}")["id"]
    assert cashier.request("POST", "/v1/payments/demo", body={"id": payment}).status == 200
    tab = sign_in(open_tab(cashier), "小林")
    find(tab, "4711", "Order")
    expect(tile(tab, "Waiting for completion")).to_have_text("¥11.00")
    cashier.call(f"ORDER.COMPLETE {order}")
    act(tab, "Refund", {"Amount (¥)": "1"})
    button(tab, "Done").click()
    expect(tile(tab, "Refunded")).to_have_text("¥1.00")
    expect(tile(tab, "Fee")).to_have_text("¥1.00")
    expect(card(tab, "The order's history").locator("tbody tr")).to_contain_text(
        ["Priced", "Paid", "Released", "小林"])
    assert cashier.call("WALLET.INFO merchant:shop")["balance"] == 900


@pytest.mark.long
def test_an_order_whose_shop_kept_its_price_shows_no_amount(cashier, open_tab):
    cashier.call("STOCK.CREATE tea UNITS 1")
    order = cashier.call("STOCK.RESERVE tea a 1 a")[1]
    cashier.call(f"ORDER.PAY {order} {'s' * 20}:payment")
    tab = sign_in(open_tab(cashier), "小林")
    find(tab, order, "Order")
    expect(tile(tab, "Total")).to_have_text("–")
    expect(tab.locator("body")).to_contain_text("does not know this order's amount")
    expect(tab.locator("body")).not_to_contain_text("¥0.00")


def refund_as_manager(node, path):
    basic = {"Authorization": "Basic " + base64.b64encode(f"小林:{PASSWORD}".encode()).decode()}
    return node.request("POST", f"{path}/refund", basic, {"request": "a", "fen": 1}, "admin")


def test_a_campaign_manager_cannot_refund_what_a_provider_paid_to_another_shop(cashier):
    cashier.call("STOCK.CREATE tea UNITS 1 PRICE 1000")
    order = cashier.call("STOCK.RESERVE tea a 1 a")[1]
    payment = cashier.call(f"PAYMENT.CREATE demo a 1000 ORDER {order} TO merchant:rival")["id"]
    assert cashier.request("POST", "/v1/payments/demo", body={"id": payment}).status == 200
    eventually(lambda: cashier.call(f"PAYMENT.INFO {payment}")["state"] == "paid")
    reply = refund_as_manager(cashier, f"/v1/payments/{payment}")
    assert reply.status == 403 and "merchant:rival" in reply.json()["detail"]
    basic = {"Authorization": "Basic " + base64.b64encode(f"小林:{PASSWORD}".encode()).decode()}
    reply = cashier.request("POST", "/v1/refunds", basic, {"order": order, "request": "a"}, "admin")
    assert reply.status == 403 and "merchant:rival" in reply.json()["detail"]


@pytest.mark.long
def test_a_campaign_manager_refunds_archived_orders_only_from_own_wallets(start_node):
    node = start_node(env={
        "DOWNPOUR_ADMIN_ACCOUNTS": account_line("小林", "campaigns"),
        "DOWNPOUR_ARCHIVE_AFTER": "100ms", "DOWNPOUR_ARCHIVE_ORDERS_AFTER": "100ms"})
    wallets.fund(node, 200, "user:ann")
    rooms.command(node, "STOCK.CREATE tea UNITS 2 PRICE 100 LIMIT 2")
    orders = [rooms.command(node, f"STOCK.RESERVE tea ann 1 {key}")[1] for key in "ab"]
    for order, shop in zip(orders, ("shop", "rival"), strict=True):
        rooms.command(node, f"ORDER.PAY {order} p WALLET merchant:{shop}")
    wallets.await_balances(node, {"merchant:shop": 100, "merchant:rival": 100})
    held = rooms.metric(node, "downpour_domain_items", '"wallets"')
    rooms.command(node, "STOCK.CLOSE tea")
    eventually(lambda: rooms.metric(node, "downpour_domain_items", '"wallets"') <= held - 2, 60,
               "the purchases to leave memory")
    assert [refund_as_manager(node, f"/v1/orders/{order}").status for order in orders] == [200, 403]


@pytest.mark.long
def test_the_log_has_what_was_settled_and_a_payout_that_failed(cashier, open_tab):
    paid = cashier.wechat.add("payment", "stray", 1000, state="done")
    assert cashier.wechat.notify(cashier, paid).status == 200
    tab = sign_in(open_tab(cashier, "finance"), "fay")
    act(tab, "Refund to the payer", {"Amount (¥)": "3"})
    button(tab, "Done").click()
    act(tab, "Settle", {"Wallet": "user:bo"})
    button(tab, "Done").click()
    eventually(lambda: cashier.call("WALLET.INFO user:bo")["balance"] == 700)
    payout = downpour(*"payout create wx a 100 --wallet user:bo --account nobody --admin".split(),
                      f"127.0.0.1:{cashier.port('admin')}", env=TOKEN)
    assert (payout.returncode, "failed" in payout.stdout) == (1, True)
    go(tab, "Log")
    expect(tab.locator("tr", has_text="Settle")).to_contain_text("¥7.00")
    expect(tab.locator("tr", has_text="Pay out")).to_contain_text("failed")


@pytest.mark.long
def test_a_moderator_pins_mutes_deletes_and_bans(shop, open_tab):
    viewer = Viewer(shop.port("http"))
    viewer.call("connect", token=rooms.token(EVIL, info={"name": EVIL}))
    viewer.subscribe("stage")
    viewer.say("stage", EVIL)
    tab = sign_in(open_tab(shop, "rooms/stage"), "mo")
    expect(card(tab, "Chat").locator("bdi")).to_have_text([EVIL] * 3)
    act(tab, "Pin")
    eventually(lambda: viewer.rpc("room.info", room="stage").get("pin"))
    act(tab, "Mute")
    expect(card(tab, "Muted users")).to_contain_text(EVIL)
    act(tab, "Delete")
    expect(card(tab, "Chat")).to_contain_text("None.")
    expect(button(tab, "Attach campaign")).to_be_disabled()
    card(tab, "Muted users").get_by_role("link").click()
    act(tab, "Ban user", {"Duration": "7天"})
    expect(tab.locator("h1 .badge")).to_have_text("banned")
    eventually(lambda: shop.call("STOCK.RESERVE", "tea", EVIL, 1, "b")[0] == "denied")
    viewer.close()


@pytest.mark.parametrize("name, locale, width", [
    ("vi", "zh-CN", 390), pytest.param("op", "en", 1280, marks=pytest.mark.long)])
def test_every_page_fits_and_keeps_text_as_text(shop, open_tab, name, locale, width):
    tab = sign_in(open_tab(shop, locale=locale, width=width), name)
    views = ("today rains rains/eve sales sales/tea rooms rooms/stage finance events cluster "
             f"operations actions search/tea payments/pay-1 orders/{shop.order}").split()
    evil = EVIL.replace("/", "%2F")
    for number, view in enumerate([*views, f"users/{evil}", f"wallets/user:{evil}", "commands"]):
        tab.evaluate("""(hash) => new Promise((done) => {
          addEventListener("hashchange", () => done());
          location.hash = hash;
        })""", f"#/{view}")
        expect(tab.locator("h1")).to_be_visible()
        assert tab.locator("main script, .notice.bad").all_inner_texts() == [], view
        assert not re.search(r"undefined|NaN|\[object", tab.locator("body").inner_text()), view
        assert tab.evaluate("document.documentElement.scrollWidth") == width, view
        if name == "vi":
            assert tab.locator("main button.danger:enabled").count() == 0, view
            labels = tab.locator("h2, th, dt, button, nav a, .badge").all_inner_texts()
            assert [label for label in labels if label and label.isascii()] == [], view
        if folder := os.environ.get("SCREENSHOTS"):
            tab.screenshot(path=f"{folder}/console-{width}-{number:02}.png", full_page=True)
    if name == "op":
        act(tab, "Take lock", {"Name": "job", "Owner": "me", "Valid for": "5m"})
        expect(tab.get_by_role("dialog")).to_contain_text("acquired")


def test_no_text_is_missing_in_either_language(shared):
    def table(text):
        return json.loads("{" + ",".join(re.findall(r'^  (".*),$', text, re.MULTILINE)) + "}")

    phrases, names = map(table, (PAGE / "texts.js").read_text().split("const NAMES"))
    of_campaigns = table((PAGE / "campaign-texts.js").read_text())
    assert set(phrases) & set(of_campaigns) == set()
    phrases |= of_campaigns
    code = "".join(file.read_text() for file in PAGE.glob("*.js"))
    assert set(re.findall(r'\b(?:t|rich)\("([^"]*)"', code)) == set(phrases)
    for english, chinese in [*phrases.items(), *names.values()]:
        assert english and chinese, english
        assert set(re.findall(r"\{\d\}", english)) == set(re.findall(r"\{\d\}", chinese))
    needed = set(re.findall(r'\b(?:label|action)\("([^"]*)"', code))
    for command in shared.request("GET", "/v1/commands", listener="admin").json()["commands"]:
        needed |= {command["name"], command["name"].split(".")[0] + "."}
        for argument in command["arguments"]:
            needed |= {f"={word}" for word in argument["words"]}
            if f"{command['name']} {argument['name']}" not in names:
                needed.add(argument["name"])
    assert needed - set(names) == set()
