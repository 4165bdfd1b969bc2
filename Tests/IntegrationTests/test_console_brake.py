"""A campaign manager finds today's show, pauses and resumes it, and exports its winners."""

import contextlib
import csv
import re
import sqlite3
import time

import pytest
from playwright.sync_api import expect

import console
import rooms
from console import button, card, translator
from node import downpour, eventually
from rooms import command
from test_console_approvals import person, settings
from test_console_live import screenshot
from test_console_show import sign_in

browser, open_tab = console.browser, console.open_tab

LANGUAGES = pytest.mark.parametrize(("locale", "width"), [("zh-CN", 1280), ("en", 390)])


@pytest.fixture
def shop(start_node):
    node = start_node(env={**settings(), **rooms.SIGNED})
    command(node, "WALLET.TRANSFER external:bank merchant:7 9000000 funds")
    eventually(lambda: command(node, "WALLET.INFO merchant:7")["balance"])
    return node


def beginning(text):
    """A text up to its first value, or after it if it begins with one."""
    return next(part for part in re.split(r"\{\w\}", text) if part.strip()).strip()


def look(tab, name, locale):
    size = tab.viewport_size
    for width in 390, 1280:
        tab.set_viewport_size({**size, "width": width})
        assert tab.evaluate("document.documentElement.scrollWidth") == width
        screenshot(tab, f"brake-{name}-{locale}-{width}")
    assert not re.search(r"undefined|NaN|\[object", tab.locator("body").inner_text())
    tab.set_viewport_size(size)


@contextlib.contextmanager
def store_behind(node):
    with contextlib.closing(sqlite3.connect(node.data / "store.sqlite", timeout=30)) as store:
        store.execute("BEGIN IMMEDIATE")
        yield


def test_the_command_line_pauses_every_pool_and_reports_what_the_pause_has_cost(start_node):
    node = start_node()

    def run(*words):
        return downpour("room", *words, "--admin", f"127.0.0.1:{node.port('admin')}")

    for name in "rp-2000", "removed", "wrong":
        command(node, f"RAIN.CREATE {name} AMOUNT 500 COUNT 5")
        command(node, f"ROOM.ATTACH gala RAIN {name}")
    command(node, "RAIN.PAUSE wrong")
    command(node, "ROOM.DETACH gala RAIN removed")
    command(node, "ROOM.DETACH gala RAIN wrong")
    node.kill()
    node.start()
    for name in "brief", "late":
        command(node, f"STOCK.CREATE {name} UNITS 5 OPENS +1h")
        command(node, f"ROOM.ATTACH gala STOCK {name}")
    mistyped = run("pause", "gaal")
    assert mistyped.returncode == 1 and "check its id" in mistyped.stderr
    assert run("pause", "gala").returncode == 0
    for name in "rp-2000", "removed":
        assert command(node, f"RAIN.GRAB {name} ann")[0] == "paused"

    command(node, "STOCK.ALTER brief a OPENS +1s CLOSES +3s")
    command(node, "STOCK.ALTER late a OPENS +1s")
    eventually(lambda: command(node, "STOCK.INFO brief")["state"] == "closed")
    lines = {line.split()[1]: line for line in run("resume", "gala").stdout.splitlines()}
    assert "it has given nothing" in lines["brief"] and "open now" in lines["late"]
    assert [command(node, f"RAIN.INFO {name}")["state"] for name in ("removed", "wrong")] == [
        "open", "paused"]


@pytest.mark.long
@LANGUAGES
def test_a_show_is_paused_and_resumed_with_a_shift(shop, open_tab, locale, width):
    t, lin = translator(locale), person(shop, "小林")

    def info(name):
        return lin(f"{'stock' if name == 'tea' else 'rains'}/{name}")

    # A named prize that finance has given no value would need an approval.
    assert person(shop, "wei")("prizes/set", {"prize": "手机", "fen": 300_000}) == {"ok": True}
    rain = {"amount": 50_000, "count": 50, "from": "merchant:7", "attach": "gala"}
    for name, title, terms in [
        ("rp-2000", "开场红包", {"closes": "+40m"}), ("out", "暖场", {}),
        ("brief", "整点红包", {"opens": "+10m", "closes": "+11m"}),
        ("second", "手机大奖", {"opens": "+20m", "tiers": "1x0=手机,2x8800"}),
        ("bag", "福袋", {"opens": "+30m", "draw": 600, "rounds": 2}),
        ("next-week", "下周预告", {"opens": "+7d"}),
    ]:
        assert lin("rains", {**rain, "id": name, "title": title, **terms}) == {"ok": True}
    sale = {"sku": "tea", "units": 5, "price": 990, "opens": "+25m", "closes": "+1h"}
    assert lin("stock", {**sale, "title": "龙井", "attach": "gala"}) == {"ok": True}
    large = {**rain, "id": "finale", "title": "压轴红包", "amount": 5_000_000, "opens": "+2h"}
    assert lin("rains", large, "please") == "awaiting-approval"
    command(shop, "RAIN.CREATE today AMOUNT 5 COUNT 5 FROM merchant:7")
    command(shop, "ROOM.ATTACH morning RAIN today")
    command(shop, "ROOM.DETACH gala RAIN out")

    # The room has never been on air.
    tab = sign_in(open_tab(shop, "", locale, width, zone="Asia/Shanghai"), "小林")
    expect(tab.locator("h1")).to_have_text(t("Today's shows"))
    expect(card(tab, t("Shows")).get_by_role("link")).to_have_text(["gala", "morning"])
    expect(card(tab, t("Waiting for approval"))).to_contain_text("压轴红包")
    look(tab, "today", locale)
    card(tab, t("Shows")).get_by_role("link", name="gala").click()
    order, dialog = card(tab, t("Campaigns")), tab.get_by_role("dialog")
    expect(order.locator(".up-next")).to_contain_text("整点红包")
    expect(order).to_contain_text("Asia/Shanghai")
    expect(order.locator("tr", has_text="手机大奖")).to_contain_text("2 × ¥88.00")
    expect(order.locator("tr", has_text="福袋")).to_contain_text(
        beginning(t("Draw: {0} round{s} of {1}")))
    closing = time.strftime("%H:%M:%S", time.gmtime(info("brief")["closesAt"] // 1000 + 8 * 3600))
    expect(order.locator("tr", has_text="整点红包")).to_contain_text(closing)
    expect(card(tab, t("Waiting for approval"))).to_contain_text("¥50,000.00")
    look(tab, "order", locale)

    button(order, t("Pause all")).click()
    expect(dialog.locator("tr", has_text="整点红包")).to_contain_text(closing)
    expect(dialog.locator("tr", has_text="暖场")).to_contain_text(t("It is not in the room."))
    look(tab, "pause", locale)
    button(dialog, t("Pause all")).click()
    expect(dialog).to_be_hidden()
    assert [info(name)["state"] for name in ("rp-2000", "out")] == ["paused"] * 2

    # The pause outlasts one rain, and the openings of a rain, a sale and a draw.
    command(shop, "RAIN.ALTER brief a OPENS +3s CLOSES +5s")
    for kind, name, seconds in ("RAIN", "second", 2), ("STOCK", "tea", 3), ("RAIN", "bag", 4):
        command(shop, f"{kind}.ALTER {name} a OPENS +{seconds}s")
    eventually(lambda: info("brief")["state"] == "closed")
    before = {name: info(name) for name in ("rp-2000", "second", "tea", "bag", "next-week")}
    button(order, t("Resume all")).click()
    expect(dialog.locator("tr", has_text="整点红包")).to_contain_text(
        t("To run it after all, copy it on its page."))
    expect(dialog.locator("#shift")).to_have_value(re.compile("[1-9]"))
    look(tab, "resume", locale)
    dialog.locator("#shift").fill("0")
    notices = dialog.locator(".notice")
    together = t(
        "{0} campaigns would open together. A longer shift restores the gaps between them.")
    expect(notices).to_contain_text(["小林", together.format(3)])
    look(tab, "together", locale)
    dialog.locator("#shift").fill("15")
    # Only the notice of who has paused the show stays.
    expect(notices).to_have_count(1)
    expect(notices).to_contain_text("小林")
    tab.route("**/resume?*", lambda route: (route.fetch(), route.abort()), times=1)
    button(dialog, t("Resume all")).click()
    expect(dialog.locator("[role=alert]")).not_to_be_empty()
    button(dialog, t("Resume all")).click()
    expect(dialog).to_be_hidden()
    for name in "second", "tea", "bag":
        now = info(name)
        assert (now["state"], now.get("paused")) == ("scheduled", None), name
        assert now["opensAt"] - before[name]["opensAt"] == 900_000, name
    assert info("rp-2000")["closesAt"] - before["rp-2000"]["closesAt"] == 900_000
    assert info("next-week")["opensAt"] == before["next-week"]["opensAt"]
    assert command(shop, "RAIN.GRAB rp-2000 ann")[0] == "granted"

    tab.evaluate("location.hash = '#/rooms/gaal'")
    expect(tab.locator("h1 bdi")).to_have_text("gaal")
    button(order, t("Pause all")).click()
    button(dialog, t("Pause all")).click()
    expect(dialog.locator("[role=alert]")).to_contain_text("gaal")
    assert ("check" in dialog.locator("[role=alert]").inner_text()) == (locale == "en")
    look(tab, "mistyped", locale)


@pytest.mark.long
@LANGUAGES
def test_winners_are_told_truly_while_the_store_is_behind(shop, open_tab, locale, width):
    t, lin = translator(locale), person(shop, "小林")
    command(shop, "RAIN.CREATE many AMOUNT 1000 COUNT 10 KIND equal")
    command(shop, "RAIN.CREATE phone AMOUNT 0 COUNT 1 TIERS 1x0=手机")
    command(shop, "STOCK.CREATE tea UNITS 1 PRICE 990")
    for name in "many", "phone":
        command(shop, f"ROOM.ATTACH gala RAIN {name}")
    for user in range(3):
        command(shop, f"RAIN.GRAB many {user}")
    eventually(lambda: len(lin("rains/many/grants")["grants"]) == 3)
    tab = sign_in(open_tab(shop, "rooms/gala", locale, width), "小林")
    dialog, why = tab.get_by_role("dialog"), card(tab, t("Why did this user get nothing?"))

    def export(view, name):
        tab.evaluate(f"location.hash = '#/{view}'")
        with tab.expect_download() as download:
            button(tab, t(name)).click()
        with open(download.value.path(), encoding="utf-8-sig", newline="") as file:
            return download.value.suggested_filename, len(list(csv.DictReader(file)))

    def ask(user, pool):
        tab.evaluate(f"location.hash = '#/users/{user}'")
        expect(tab.locator("h1 bdi")).to_have_text(user)
        why.get_by_role("searchbox").fill(pool)
        why.get_by_role("searchbox").press("Enter")
        expect(why.get_by_role("link")).to_have_text(pool)
        return why

    with store_behind(shop):
        for user in range(3, 10):
            command(shop, f"RAIN.GRAB many {user}")
        command(shop, "RAIN.GRAB phone ann")
        command(shop, "STOCK.RESERVE tea ann 1 a")
        assert export("rooms/gala", "Export all winners") == ("gala-winners-incomplete.csv", 3)
        expect(dialog.locator(".notice")).to_contain_text(" 8 ")
        look(tab, "export", locale)
        button(dialog, t("Done")).click()
        assert export("sales/tea", "Export") == ("tea-orders-incomplete.csv", 0)
        button(dialog, t("Done")).click()
        expect(ask("ann", "tea").locator("dd").first).to_have_text("1")
        expect(ask("bo", "phone")).to_contain_text(t("nothing so far"))
        expect(ask("ann", "phone").locator("dd").first).to_contain_text("手机")
        expect(tab.locator("main")).to_contain_text(
            t("The store is behind, so the latest orders and red packets may be missing below."))
        look(tab, "behind", locale)

    expect(card(tab, t("Latest red packets"))).to_contain_text("手机")
    for scope in why, card(tab, t("Latest red packets")):
        expect(scope).not_to_contain_text("¥0.00")
    expect(why.locator(".badge")).to_have_text(t("sold out"))
    look(tab, "winner", locale)
    eventually(lambda: "missing" not in lin("rains/many/grants"))
    assert export("rooms/gala", "Export all winners") == ("gala-winners.csv", 11)
    expect(dialog).to_be_hidden()
