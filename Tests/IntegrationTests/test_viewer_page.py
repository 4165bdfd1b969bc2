"""The page of `downpour demo --serve`, in headless Chromium against the demo's real nodes."""

import contextlib
import json
import os
import re
import select
import signal
import socket
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path
from urllib.parse import quote

import pytest
from playwright.sync_api import expect, sync_playwright

from browsers import BLOCK_STORAGE, chromium
from node import BINARY, clean_environment, downpour, eventually
from resp import Connection

PLAY_MONEY_FEN = 10_000
WAIT_MS = 60_000
expect.set_options(timeout=WAIT_MS)

# Lets a test break the page's connection.
KEEP_SOCKET = """
window.WebSocket = class extends WebSocket {
  constructor(...options) { super(...options); window.lastSocket = this; }
};
"""

KEEP_NOTICES = """
window.notices = "";
new MutationObserver(() => {
  for (const element of document.querySelectorAll("#busy, #toast")) notices += element.textContent;
}).observe(document, { childList: true, subtree: true });
"""

DROP_ACKNOWLEDGEMENTS = """() => {
  const send = lastSocket.send.bind(lastSocket);
  lastSocket.send = (text) => send(text.replace("inbox.ack", "no.such.method"));
}"""


class Demo:
    """A running `downpour demo --serve`, as its JSON document describes it."""

    def __init__(self, process):
        self.process = process
        assert select.select([process.stdout], [], [], 120)[0], "the demo printed no URL"
        document = json.loads(process.stdout.readline())
        self.url, self.room, self.sku = document["url"], document["room"], document["sku"]
        self.nodes = {node["name"]: node for node in document["nodes"]}

    def admin(self, path, body=None):
        request = urllib.request.Request(
            self.nodes["demo-1"]["admin"] + path,
            data=body and json.dumps(body).encode(),
            headers={"Content-Type": "application/json"},
        )

        def send():
            with urllib.request.urlopen(request, timeout=20) as response:
                return json.load(response)

        return eventually(send, 30, path)

    def publish(self, request, text):
        event = {"request": request, "data": {"type": "host", "text": text}}
        self.admin(f"/v1/rooms/{self.room}/publish", event)

    def resp(self):
        return Connection(int(self.nodes["demo-1"]["resp"].rsplit(":", 1)[1]))


@contextlib.contextmanager
def serve(*options, listen="127.0.0.1:0"):
    command = [BINARY, "demo", "--serve", "--json", "--listen", listen, *map(str, options)]
    with subprocess.Popen(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, env=clean_environment()
    ) as process:
        try:
            yield Demo(process)
        finally:
            process.terminate()


@pytest.fixture(scope="module")
def demo():
    """Three nodes without simulated viewers, so that all counts are the tests' own."""
    with serve("--viewers", 0, "--rain-every", 12) as running:
        yield running


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=chromium())


@pytest.fixture
def open_tab(browser, request):
    """Opens phone-sized tabs. A script error, a dialog or a foreign request fails the test."""
    context = browser.new_context(
        viewport={"width": 390, "height": 844},
        has_touch=True,
        locale=getattr(request, "param", "en-US"),
    )
    context.set_default_timeout(WAIT_MS)
    context.add_init_script(KEEP_SOCKET)
    problems = []

    def open_one(demo, query="", overload=None, script=None):
        def check_request(request):
            host = re.escape(demo.url.rsplit(":", 1)[0])
            routes = r":\d+/v1/(nodes(\?region=here)?|cashier|orders/\w+|payments/demo.*)"
            is_for_a_node = re.fullmatch(host + routes + r"(\?(shard|avoid)=[\w-]+)?", request.url)
            if not request.url.startswith(demo.url) and not is_for_a_node:
                problems.append(request.url)

        tab = context.new_page()
        tab.on("pageerror", lambda error: problems.append(error))
        tab.on("dialog", lambda dialog: (problems.append(dialog.message), dialog.dismiss()))
        tab.on("request", check_request)
        if script:
            tab.add_init_script(script)
        if overload:
            tab.route_web_socket("**/v1/ws*", overload.relay)
        tab.goto(demo.url + query)
        expect_status(tab, "live")
        return tab

    yield open_one
    context.close()
    assert not problems


class Overload:
    """Stands between a tab and its real node, and sheds commands as an overloaded node does."""

    def __init__(self):
        self.waits_ms = {}  # By method or command: the times that the next rejections name.
        self.commands = []  # When each came, its method, and its data.

    def relay(self, page):
        node = page.connect_to_server()

        def on_message(text):
            command = json.loads(text)
            call = command.get("rpc") or {"method": min(command.keys() - {"id"}, default=None)}
            self.commands.append((time.monotonic(), call["method"], call.get("data")))
            if not self.waits_ms.get(call["method"]):
                return node.send(text)
            reason = f"the node is overloaded; wait {self.waits_ms[call['method']].pop(0)} ms"
            if "connect" in command:
                return page.close(code=3013, reason=reason)
            error = {"code": 503 if "rpc" in command else 111, "message": reason, "temporary": True}
            return page.send(json.dumps({"id": command["id"], "error": error}))

        page.on_message(on_message)

    def of(self, method):
        return [(at, data) for at, name, data in self.commands if name == method]


def expect_status(tab, status):
    expect(tab.locator("#status")).to_have_attribute("data-status", status)


def user_of(tab):
    return tab.locator("#text").get_attribute("placeholder").removeprefix("Chat as ")


def say(tab, text):
    tab.locator("#text").fill(text)
    tab.locator("#text").press("Enter")


def lines(tab, text):
    return tab.locator("#chat li", has_text=text)


def write_to(tab, user):
    tab.locator("#open-inbox").tap()
    tab.locator("#dm-to").fill(user)
    tab.locator("#dm-to").press("Enter")


def expect_balance(tab, fen):
    expect(tab.locator("#balance")).to_have_text(f"¥{fen / 100:.2f}")


def tap_a_packet(tab):
    """Touches the screen where a falling packet is."""
    for box in tab.evaluate(
        "[...document.querySelectorAll('.packet')].map(p => p.getBoundingClientRect().toJSON())"
    ):
        if 150 < box["y"] < 500:
            tab.touchscreen.tap(box["x"] + box["width"] / 2, box["bottom"] - 10)
            return


def catch_a_packet(tab):
    tab.locator(".packet:not(.caught)").last.dispatch_event("pointerdown")


@pytest.mark.long
def test_two_tabs_share_chat_counts_and_likes_and_markup_stays_text(demo, open_tab):
    first, second = open_tab(demo), open_tab(demo)
    assert user_of(first) != user_of(second)
    say(first, "新年快乐, second tab")
    for tab in (first, second):
        expect(tab.locator("#members")).to_have_text("2")
        expect(lines(tab, "新年快乐, second tab").locator("bdi")).to_have_text(user_of(first))
    for _ in range(3):
        second.get_by_label("Like").tap()
    expect(first.locator("#likes")).to_have_text("3")
    markup = "<script>alert(1)</script><img src=x onerror=alert(2)> &amp; <b>bold</b>"
    say(second, markup)
    for tab in (first, second):
        expect(lines(tab, "<b>bold</b>")).to_have_text(user_of(second) + markup)
        assert tab.locator("#chat script, #chat img, #chat b").count() == 0
    second.close()
    expect(first.locator("#members")).to_have_text("1")


@pytest.mark.long
def test_a_tapped_packet_shows_the_amount_that_the_node_granted(demo, open_tab):
    tab = open_tab(demo)
    expect(tab.locator("#countdown")).to_be_visible()
    expect(tab.locator("#seconds")).to_have_text(re.compile(r"^[1-3]$"))
    won = tab.locator("#won")
    eventually(lambda: won.text_content() or tap_a_packet(tab), 60, "a win")
    with demo.resp() as back_end:

        def page_agrees():
            rains = back_end.call("RAIN.LIST COUNT 1000")[1]
            newest = max(int(id_[5:]) for id_ in rains if id_.startswith("rain-"))
            claims = back_end.call("RAIN.CLAIMS", f"rain-{newest}", user_of(tab))
            if not claims:
                tap_a_packet(tab)
            fen = sum(claim[1] for claim in claims)
            return won.text_content() == f"You won ¥{fen / 100:.2f}" and fen

        won_fen = eventually(page_agrees, 60, "the same total on the page and on the node")
    eventually(
        lambda: round(100 * float(tab.locator("#balance").text_content()[1:]))
        >= PLAY_MONEY_FEN + won_fen,
        60,
        "the win in the page's balance",
    )


def look(tab, name):
    """With DOWNPOUR_SCREENSHOTS set to a directory, saves a picture there."""
    assert tab.evaluate("document.documentElement.scrollWidth") == 390, f"{name} is too wide"
    if folder := os.environ.get("DOWNPOUR_SCREENSHOTS"):
        tab.screenshot(path=Path(folder) / f"{name}.png")


def show_rain(demo, room, name, options):
    with demo.resp() as back_end:
        back_end.call(f"RAIN.CREATE {name} {options}")
        back_end.call("ROOM.ATTACH", room, "RAIN", name)


def in_both_languages(*names):
    """Passes `words`: for each name, its English or its Chinese text."""
    def words(place):
        return [texts[place] for texts in names]

    return pytest.mark.parametrize(("open_tab", "words"), [
        ("zh-CN", words(1)), pytest.param("en-US", words(0), marks=pytest.mark.long)],
        indirect=["open_tab"], ids=["zh", "en"])


def language_of(tab):
    return tab.evaluate("document.documentElement.lang")[:2]


@pytest.mark.long
@in_both_languages(("It goes to your wallet", "自动存入钱包"), ("Great", "开心收下"),
                   ("Too late, sold out", "手慢了，红包抢完了"), ("Sold out", "红包已抢完"))
def test_a_rain_has_a_title_stops_at_the_limit_and_ends_with_a_card(demo, open_tab, words):
    paid, accept, too_late, sold_out = words
    room, title = f"end-{len(paid)}", "<b>八点</b> 红包雨"
    winner, watcher = (open_tab(demo, f"?room={room}") for _ in range(2))
    language = language_of(winner)
    demo.admin("/v1/rains", {"id": room, "amount": 2664, "count": 3, "limit": 2, "kind": "equal",
                             "from": "merchant:demo", "title": title, "attach": room})
    expect(winner.locator("#rain-title")).to_have_text(title)
    catch_a_packet(winner)
    expect(winner.locator("#progress")).to_have_text("1/2")
    look(winner, f"rain-{language}")
    catch_a_packet(winner)
    expect(winner.locator("#result h2")).to_have_text(title)
    expect(winner.locator("#result-amount")).to_have_text("¥17.76")
    expect(winner.locator("#result-payout")).to_have_text(paid)
    expect(winner.get_by_role("button", name=accept)).to_be_enabled()
    assert winner.locator(".packet").count() == 0
    look(winner, f"card-won-{language}")
    winner.get_by_role("button", name=accept).tap()
    expect(winner.locator("#result")).to_be_hidden()
    expect_balance(winner, PLAY_MONEY_FEN + 1776)

    # A packet is left, but not for this viewer, even on a page that has loaded again.
    winner.reload()
    expect(winner.locator("#won")).to_contain_text("¥17.76")
    assert winner.locator(".packet").count() == 0
    expect(watcher.locator(".packet").first).to_be_attached()
    with demo.resp() as back_end:
        back_end.call("RAIN.GRAB", room, "someone", "last")
    expect(watcher.locator("#result h3")).to_have_text(too_late)
    expect(watcher.locator("#result .more")).to_be_enabled()
    assert watcher.locator(".packet").count() == 0
    look(watcher, f"card-soldout-{language}")
    watcher.locator("#result .more").tap()
    expect(watcher.locator("#winners li")).to_have_count(3)

    # A late viewer has missed nothing that needs a card.
    watcher.reload()
    expect(watcher.locator("#banner")).to_have_text(title + sold_out)
    expect(watcher.locator("#result")).to_be_hidden()


@pytest.mark.long
@in_both_languages(("The organiser pays it separately", "由主办方另行发放"),
                   ("1 packet · It has ended", "1 个红包 · 活动已结束"))
def test_a_rain_without_a_wallet_promises_none_and_ends_when_it_closes(demo, open_tab, words):
    payout, note = words
    room = f"unfunded-{len(payout)}"
    tab = open_tab(demo, f"?room={room}")
    show_rain(demo, room, room, "AMOUNT 500 COUNT 5 LIMIT 3 KIND equal")
    catch_a_packet(tab)
    expect(tab.locator("#won")).to_contain_text("¥1.00")
    with demo.resp() as back_end:
        back_end.call("RAIN.CLOSE", room)
    expect(tab.locator("#result-note")).to_have_text(note)
    for place in ("#result-payout", "#hint"):
        expect(tab.locator(place)).to_have_text(payout)
    assert not re.search("钱包|wallet", tab.locator(".stage").inner_text())
    expect(tab.locator("#result .accept")).to_be_enabled()
    look(tab, f"card-unfunded-{language_of(tab)}")


@pytest.mark.long
def test_a_closed_sheet_hides_no_draws_result(demo, open_tab):
    tabs = [open_tab(demo, "?room=away") for _ in range(2)]
    demo.admin("/v1/rains", {"id": "away", "amount": 0, "count": 1, "tiers": "1x0=Teapot",
                             "draw": 600, "title": "Tea lottery", "attach": "away"})
    for tab in tabs:
        tab.locator("#lucky-bag").tap()
        expect(tab.locator("dialog[open] h2")).to_have_text("Tea lottery")
        tab.get_by_role("button", name="Enter the draw").tap()
        expect(tab.locator("#bag-status")).to_have_text("You are in. Good luck!")
        tab.get_by_role("button", name="Close").tap()
    with demo.resp() as back_end:
        back_end.call("RAIN.DRAW away now")
    results = [tab.locator("#result .outcome").text_content() for tab in tabs]
    assert sorted(results) == ["No luck this time",
                               "You wonTeapotThe organiser hands out the prize"]
    for place, tab in enumerate(tabs):
        look(tab, f"card-bag-{place}")


@pytest.mark.long
def test_a_sale_by_draw_tells_its_loser(demo, open_tab):
    def add_product(route):
        session = route.fetch().json()
        session["products"] = [{"sku": "vase", "english": "Vase", "priceFen": 9, "picture": "box"}]
        route.fulfill(json=session)

    tabs = [open_tab(demo, "?room=vase") for _ in range(2)]
    with demo.resp() as back_end:
        back_end.call("STOCK.CREATE vase UNITS 1 PRICE 9 DRAW 600")
        back_end.call("ROOM.ATTACH vase STOCK vase")
        for tab in tabs:
            tab.route("**/session", add_product)
            tab.reload()
            tab.get_by_role("button", name="Enter", exact=True).tap()
            expect(tab.locator("#sale")).to_contain_text("Entered")
        back_end.call("STOCK.DRAW vase now")
        for tab in tabs:
            expect(tab.locator("#terms")).to_have_text(re.compile("Reserved for|Not drawn"))
        [loser] = [tab for tab in tabs if "Not drawn" in tab.locator("#terms").text_content()]
        back_end.call("STOCK.CLOSE vase")
    expect(loser.locator("#result")).to_contain_text("VaseYou were not drawn")
    look(loser, "card-sale")


@pytest.mark.long
@pytest.mark.parametrize("open_tab", ["zh-CN"], indirect=True)
def test_a_chinese_browser_sees_no_english_in_the_whole_show(open_tab):
    with serve("--nodes", 1, "--viewers", 15, "--rain-every", 12) as demo:
        tab = open_tab(demo)
        # Hidden sheets count too, and so does whatever appears only for a moment.
        tab.evaluate("""() => {
          window.words = new Set();
          setInterval(() => {
            const labels = [...document.querySelectorAll("[aria-label], [placeholder], [title]")]
              .map((one) => `${one.ariaLabel ?? ""} ${one.placeholder ?? ""} ${one.title}`);
            const text = [document.title, document.body.textContent, ...labels].join(" ");
            for (const word of text.match(/[A-Za-z]+/g) ?? []) words.add(word);
          }, 100);
        }""")
        expect(tab.locator("#title")).to_have_text("元宵灯会夜")
        expect(tab.locator("#chat li:not(.host, .note)").nth(2)).to_be_attached()
        expect(tab.locator("#countdown-title")).to_have_text(re.compile("..红包雨"))
        expect(tab.locator("#countdown")).to_be_visible()
        look(tab, "show-countdown")
        catch_a_packet(tab)
        look(tab, "show-rain")
        expect(tab.locator("#result .accept")).to_be_enabled()
        look(tab, "show-card")
        for name, rows in (("更多直播", "rooms"), ("贡献榜", "top"), ("手气榜", "winners")):
            tab.get_by_role("button", name=name).tap()
            expect(tab.locator(f"#{rows} li").first).to_be_visible()
            look(tab, f"show-{rows}")
        tab.keyboard.press("Escape")
        expect(tab.locator("#rain-title")).to_have_text("好运三连抽")
        assert set(tab.evaluate("[...words]")) == {"Downpour", "ID"}

        # A person's words are never translated.
        say(tab, "My thumbs are ready")
        expect(tab.locator("#chat .own")).to_contain_text("My thumbs are ready")


@pytest.mark.long
@pytest.mark.parametrize("open_tab", ["zh-CN"], indirect=True)
def test_a_lucky_bag_counts_down_and_names_its_winner(demo, open_tab):
    tabs = [open_tab(demo, "?room=bag") for _ in range(2)]
    show_rain(demo, "bag", "lucky", "AMOUNT 888 COUNT 1 DRAW 600")
    for tab in tabs:
        expect(tab.locator("#lucky-bag")).to_have_text(re.compile(r"福袋 \d+:\d\d"))
        tab.locator("#lucky-bag").tap()
        tab.get_by_role("button", name="参与抽奖").tap()
        expect(tab.locator("#bag-status")).to_have_text("已参与，等待开奖")
    look(tabs[0], "bag-entered")
    tabs[1].reload()
    tabs[1].locator("#lucky-bag").tap()
    with demo.resp() as back_end:
        for line, clock in (("EXTEND lucky a 1200", r"^2\d:"), ("PAUSE lucky", "已暂停"),
                            ("RESUME lucky", r"^2\d:")):
            back_end.call(f"RAIN.{line}")
            expect(tabs[1].locator("#bag-clock")).to_have_text(re.compile(clock))
            expect(tabs[1].locator("#bag-status")).to_have_text("已参与，等待开奖")
        back_end.call("RAIN.DRAW lucky b")
    for tab in tabs:
        expect(tab.locator("#bag-status")).to_have_text(re.compile("抽中"))
        assert tab.locator(".packet").count() == 0

    def fates():
        return sorted((tab.locator("#bag-status").text_content(), place)
                      for place, tab in enumerate(tabs))

    expected = ["很遗憾，这次没抽中", "恭喜，抽中 ¥8.88"]
    eventually(lambda: [text for text, _ in fates()] == expected, 60)
    loser, winner = (tabs[place] for _, place in fates())
    expect(loser.locator("#bag-winners li")).to_have_text([re.compile(r"^[一-鿿]{4}\d+¥8.88$")])
    expect(winner.locator("#bag-winners .own")).to_have_count(1)
    look(winner, "bag-won")


@pytest.mark.long
def test_a_bags_named_prize_goes_to_the_one_entrant_who_is_not_banned(demo, open_tab):
    tab = open_tab(demo, "?room=extra")
    show_rain(demo, "extra", "extra", "AMOUNT 0 COUNT 1 TIERS 1x0=cup DRAW 20")
    bots = [f"extra-{number}" for number in range(300)]
    with demo.resp() as back_end:
        for bot in bots:
            back_end.call("RAIN.GRAB", "extra", bot)
        tab.locator("#lucky-bag").tap()
        tab.get_by_role("button", name="Enter the draw").tap()
        expect(tab.locator("#bag-status")).to_have_text("You are in. Good luck!")
        for bot in bots:
            back_end.call("USER.BAN", bot)
    expect(tab.locator("#bag-status")).to_have_text("You won cup", timeout=60_000)
    expect(tab.locator("#bag-winners b")).to_have_text("cup")


@pytest.mark.long
def test_without_storage_an_open_rain_comes_before_the_next_and_its_prize_is_named(demo, open_tab):
    show_rain(demo, "two", "present", "AMOUNT 0 COUNT 2 TIERS 2x0=cup")
    show_rain(demo, "two", "coming", "AMOUNT 888 COUNT 1 OPENS +1h")
    tab = open_tab(demo, "?room=two", script=BLOCK_STORAGE)
    catch_a_packet(tab)
    expect(tab.locator("#won")).to_have_text("You won cup")
    expect(tab.locator("#countdown")).to_be_hidden()
    expect(tab.locator("#result-prize")).to_have_text("cup")
    expect(tab.locator("#result-note")).to_have_text("1 packet · You have had your share")
    expect(tab.locator("#next-rain")).to_be_visible()


@pytest.mark.long
def test_a_bag_that_is_closed_before_its_draw_says_so(demo, open_tab):
    tab = open_tab(demo, "?room=called-off")
    show_rain(demo, "called-off", "never", "AMOUNT 888 COUNT 1 DRAW 600")
    tab.locator("#lucky-bag").tap()
    with demo.resp() as back_end:
        back_end.call("RAIN.CLOSE never")
    expect(tab.locator("#bag-status")).to_have_text("The host has called this bag off")
    tab.get_by_role("button", name="Close").tap()
    expect(tab.locator("#lucky-bag")).to_be_hidden()


@pytest.mark.long
def test_a_rain_in_waves_takes_one_entry_in_each(demo, open_tab):
    tab = open_tab(demo, "?room=waves")
    show_rain(demo, "waves", "waves", "AMOUNT 10000 COUNT 100 LIMIT 2 KIND equal DRAW 3 ROUNDS 100")
    for won in ("¥1.00", "¥2.00"):
        catch_a_packet(tab)
        expect(tab.locator("#hint")).to_have_text(re.compile(r"Wave \d+/100: you are in, draw in"))
        look(tab, "waves")
        expect(tab.locator("#won")).to_have_text(f"You won {won}")
    expect(tab.locator("#result-amount")).to_have_text("¥2.00")
    expect(tab.locator(".packet")).to_have_count(0)


@pytest.mark.long
def test_a_sale_by_draw_gives_its_winner_a_reservation(demo, open_tab):
    tab = open_tab(demo)
    tab.get_by_role("button", name="Products").tap()
    box = tab.locator("#products").get_by_label("Mystery box")
    expect(box).to_contain_text("Draw in 0:0")
    box.get_by_role("button", name="Enter", exact=True).tap()
    look(tab, "sale-entered")
    expect(box).to_contain_text("Reserved for")
    order = demo.admin("/v1/orders/" + box.get_attribute("data-order"))
    assert (order["state"], order["user"]) == ("reserved", user_of(tab))


@pytest.mark.long
def test_the_host_shields_the_viewers(demo, open_tab):
    tab = open_tab(demo, "?room=shielded&moderator")
    tab.locator("#open-slow").tap()
    tab.locator("#shield").check()
    look(tab, "shield")
    expect(tab.locator("#shield")).to_be_enabled()
    tab.reload()
    expect_status(tab, "live")
    tab.locator("#open-slow").tap()
    expect(tab.locator("#shield")).to_be_checked()


@pytest.mark.long
def test_gifts_are_paid_once_shown_as_text_and_ranked(demo, open_tab):
    markup = "<img src=x onerror=alert(1)>"
    giver, reader = open_tab(demo, "?room=tea-house"), open_tab(demo, "?room=tea-house")
    reader.get_by_role("button", name="Top fans").tap()
    expect_balance(giver, PLAY_MONEY_FEN)
    giver.get_by_role("button", name="Gifts").tap()
    rocket = giver.get_by_role("button", name="Rocket ¥66.00")
    rocket.tap()
    expect(reader.locator("#gift-feed li")).to_have_text([f"{user_of(giver)}sent Rocket×1"])
    expect_balance(giver, 3_400)
    rocket.tap()
    expect(giver.locator("#toast")).to_contain_text("Not enough money")
    with demo.resp() as back_end:
        back_end.call("WALLET.TRANSFER", "external:bank", f"user:{markup}", 300, "top-up")
        eventually(lambda: demo.admin(f"/v1/wallets/user:{quote(markup)}")["balance"])
        assert back_end.call("GIFT.SEND", "tea-house", markup, "rose", 3, "roses")[0] == "sent"
    expect(reader.locator("#gift-feed li").last).to_have_text(f"{markup}sent Rose×3")
    expect(reader.locator("#top li")).to_have_text([f"{user_of(giver)}¥66.00", f"{markup}¥3.00"])
    # Signing in again brings no more play money.
    giver.reload()
    expect_balance(giver, 3_400)


@pytest.mark.long
def test_a_red_packet_moves_money_from_one_visitor_to_another(demo, open_tab):
    sender, reader = open_tab(demo, "?room=tea-house"), open_tab(demo, "?room=tea-house")
    expect_balance(sender, PLAY_MONEY_FEN)
    sender.get_by_role("button", name="Gifts").tap()
    sender.get_by_role("button", name="Send a red packet").tap()
    expect_balance(sender, PLAY_MONEY_FEN - 888)
    reader.locator("#red-packet").tap()
    fen = round(100 * float(reader.locator("#result-amount").text_content().removeprefix("¥")))
    look(reader, "viewers-packet")
    expect_balance(reader, PLAY_MONEY_FEN + fen)
    expect(reader.locator("#red-packet")).to_be_hidden()
    assert demo.admin(f"/v1/wallets/user:{user_of(reader)}")["balance"] == PLAY_MONEY_FEN + fen


@pytest.mark.long
def test_a_reservation_holds_a_unit_until_it_is_cancelled(demo, open_tab):
    tab = open_tab(demo)
    tab.get_by_role("button", name="Reserve").tap()
    expect(tab.locator("#terms")).to_contain_text("Reserved for")
    path = "/v1/orders/" + tab.locator("#sale").get_attribute("data-order")
    order = demo.admin(path)
    assert (order["sku"], order["state"]) == (demo.sku, "reserved")
    # After a reload the visitor is the same user, and the page remembers the order.
    tab.reload()
    expect(tab.locator("#sale")).to_have_attribute("data-order", path.rsplit("/", 1)[1])
    tab.get_by_role("button", name="Cancel").tap()
    expect(tab.locator("#terms")).to_have_text("One per viewer")
    assert demo.admin(path)["state"] == "cancelled"


@pytest.mark.long
@pytest.mark.parametrize("open_tab", ["zh-CN"], indirect=True)
def test_in_chinese_a_late_viewer_sees_names_and_the_pin_and_pays_for_a_product(demo, open_tab):
    moderator = open_tab(demo, "?moderator")
    say(moderator, "八点抽奖")
    name = lines(moderator, "八点抽奖").get_by_role("button")
    expect(name).to_have_text(re.compile(r"^[一-鿿]{4}\d+$"))
    name.tap()
    moderator.get_by_role("button", name="置顶", exact=True).tap()
    expect(moderator.locator("#pin")).to_be_visible()
    tab = open_tab(demo)
    expect(tab.locator("#title")).to_have_text("元宵灯会夜")
    expect(tab.locator("#pin")).to_contain_text(f"{name.text_content()}：八点抽奖")
    moderator.get_by_role("button", name="取消置顶").tap()
    expect(tab.locator("#pin")).to_be_hidden()

    tab.get_by_role("button", name="全部商品").tap()
    expect(tab.locator("#products section")).to_have_count(4)
    lantern = tab.locator("#products").get_by_label("手工花灯")
    lantern.get_by_role("button", name="马上抢").tap()
    lantern.get_by_role("button", name="去付款").tap()
    tab.get_by_role("button", name="确认支付").tap()
    tab.get_by_role("button", name="全部商品").tap()
    expect(lantern).to_contain_text("已付款")
    assert demo.admin("/v1/orders/" + lantern.get_attribute("data-order"))["state"] == "paid"


@pytest.mark.long
@pytest.mark.parametrize("open_tab", ["zh-CN"], indirect=True)
def test_a_shed_reservation_and_payment_wait_and_keep_their_keys(demo, open_tab):
    overload, payments = Overload(), []
    tab = open_tab(demo, overload=overload)
    overload.waits_ms["stock.reserve"] = [1200, 700]
    tab.get_by_role("button", name="马上抢").tap()
    expect(tab.locator("#busy")).to_have_text("当前人数较多，正在自动重试…")
    expect(tab.locator("#terms")).to_contain_text("为你保留")
    expect(tab.locator("#busy")).to_be_hidden()
    times, data = zip(*overload.of("stock.reserve"))
    assert len({copy.pop("deadline") for copy in data}) == 3
    assert data == (data[0],) * 3
    assert times[1] - times[0] >= 1.2 and times[2] - times[1] >= 0.7

    def shed(route):
        payments.append((time.monotonic(), route.request.headers["idempotency-key"]))
        if len(payments) > 2:
            return route.continue_()
        return route.fulfill(status=[503, 429][len(payments) - 1], body="not JSON", headers={
            "Retry-After": "1", "Access-Control-Allow-Origin": "*",
            "Access-Control-Expose-Headers": "Retry-After"})

    tab.route("**/v1/cashier*", shed)
    tab.get_by_role("button", name="去付款").tap()
    expect(tab.locator("#busy")).to_be_visible()
    expect(tab.get_by_role("button", name="确认支付")).to_be_visible()
    times, keys = zip(*payments)
    assert keys == (keys[0],) * 3
    assert times[1] - times[0] >= 1 and times[2] - times[1] >= 1


@pytest.mark.long
def test_more_taps_neither_shorten_a_wait_nor_spend_more(demo, open_tab):
    overload = Overload()
    tab = open_tab(demo, overload=overload)
    expect_balance(tab, PLAY_MONEY_FEN)
    tab.get_by_role("button", name="Gifts").tap()
    rose = tab.get_by_role("button", name="Rose ¥1.00")
    overload.waits_ms["gift.send"] = [2000]
    # The page taps by itself as soon as it shows the notice, so a slow test cannot miss the wait.
    rose.evaluate("""(rose) => new MutationObserver((_, observer) => {
      observer.disconnect();
      for (const button of [rose, rose, rose, document.querySelector("#like")]) button.click();
      window.said = new Promise((resolve) => setTimeout(() => resolve(toast.textContent)));
    }).observe(document.querySelector("#busy"), { childList: true })""")
    rose.tap()
    expect_balance(tab, PLAY_MONEY_FEN - 100)
    assert tab.evaluate("said") == "Your last tap is still waiting"
    expect(tab.locator("#busy")).to_be_hidden()
    (shed_at, first), (again_at, second) = overload.of("gift.send")
    assert first.pop("deadline") < second.pop("deadline")
    assert first == second and again_at - shed_at >= 2
    assert [at for at, _ in overload.of("room.like") if at < shed_at + 2] == []


@pytest.mark.long
def test_a_shed_grab_is_sent_again_with_its_key(demo, open_tab):
    overload = Overload()
    # In a room of its own, where no other rain falls.
    tab = open_tab(demo, "?room=shed", overload)
    overload.waits_ms["rain.grab"] = [1000]
    show_rain(demo, "shed", "shed", "AMOUNT 123 COUNT 1")
    catch_a_packet(tab)
    expect(tab.locator("#toast .win")).to_have_text("+¥1.23")
    (shed_at, first), (again_at, second) = overload.of("rain.grab")
    assert first.pop("deadline") < second.pop("deadline")
    assert first == second and again_at - shed_at >= 1


@pytest.mark.long
def test_shed_likes_and_reads_are_made_up_for_without_a_notice(demo, open_tab):
    overload = Overload()
    overload.waits_ms = {"wallet.info": [300], "gift.list": [300], "presence_stats": [300],
                         "room.messages": [300, 300], "room.like": [1200]}
    with demo.resp() as back_end:
        back_end.call("ROOM.OPEN patient HOST mei")
    say(writer := open_tab(demo, "?room=patient"), "Said before")
    expect(lines(writer, "Said before")).to_have_count(1)
    writer.close()
    tab = open_tab(demo, "?room=patient", overload, KEEP_NOTICES)
    tab.evaluate("for (let tap = 0; tap < 9; tap++) setTimeout(() => like.click(), 250 * tap)")
    expect(tab.locator("#likes")).to_have_text("9")
    expect_balance(tab, PLAY_MONEY_FEN)
    expect(tab.locator("#catalogue")).to_contain_text("Rose")
    expect(lines(tab, "Said before")).to_have_count(1)
    assert not any(overload.waits_ms.values())
    assert tab.evaluate("notices") == ""
    with demo.resp() as back_end:
        back_end.call("ROOM.CLOSE patient")


@pytest.mark.parametrize(("open_tab", "notice"), [
    ("en-US", "Please send your message again"),
    pytest.param("zh-CN", "请稍后再发一次", marks=pytest.mark.long)], indirect=["open_tab"])
def test_shed_chat_keeps_its_text_and_delays_no_grab(demo, open_tab, notice):
    overload, room = Overload(), f"crowded-{len(notice)}"
    overload.waits_ms = {"wallet.info": [80_000], "publish": [600_000]}
    tab = open_tab(demo, f"?room={room}", overload)
    say(tab, "Is it in stock?")
    expect(tab.locator("#toast")).to_contain_text(notice)
    expect(tab.locator("#text")).to_have_value("Is it in stock?")
    tab.locator("#text").press("Enter")
    show_rain(demo, room, room, "AMOUNT 123 COUNT 1")
    catch_a_packet(tab)
    expect(tab.locator("#toast .win")).to_have_text("+¥1.23")
    assert len(overload.of("publish")) == len(overload.of("wallet.info")) == 1


@pytest.mark.long
def test_the_balance_is_read_only_when_it_may_have_changed(demo, open_tab):
    overload = Overload()
    tab = open_tab(demo, "?room=thrifty", overload)
    user = tab.evaluate("import('./session.js').then(({ session }) => session.user)")

    def credit(fen):
        with demo.resp() as back_end:
            back_end.call("WALLET.TRANSFER", "external:bank", f"user:{user}", fen, f"late-{fen}")

    def reads():
        tab.wait_for_timeout(1)  # Lets the relay run.
        return len(overload.of("wallet.info"))

    # The rain is not funded, so the test decides when the win arrives: after the first read.
    expect_balance(tab, PLAY_MONEY_FEN)
    before = reads()
    show_rain(demo, "thrifty", "thrifty", "AMOUNT 123 COUNT 1")
    catch_a_packet(tab)
    eventually(lambda: reads() > before)
    credit(123)
    expect_balance(tab, PLAY_MONEY_FEN + 123)

    # A top-up arrives after the viewer is back from the provider's page.
    tab.locator("#open-wallet").tap()
    tab.locator("#top-up").tap()
    tab.wait_for_url("**/v1/payments/**")
    tab.goto(demo.url + "?room=thrifty")
    expect_balance(tab, PLAY_MONEY_FEN + 123)
    credit(500)
    expect_balance(tab, PLAY_MONEY_FEN + 623)

    before = reads()
    credit(7)
    eventually(lambda: demo.admin(f"/v1/wallets/user:{quote(user)}")["balance"] % 10 == 0)
    tab.evaluate("""() => new Promise((resolve) => {
      const { now } = Date;
      Date.now = () => now() + 60_000;
      setTimeout(resolve, 600);
    })""")
    assert reads() == before
    tab.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
    expect_balance(tab, PLAY_MONEY_FEN + 630)

    with demo.resp() as back_end:
        back_end.call("ROOM.OPEN", "thrifty", "HOST", user)
        back_end.call("WALLET.TRANSFER external:bank user:admirer 100 admirer")
        eventually(lambda: demo.admin("/v1/wallets/user:admirer")["balance"])
        expect(tab.locator("#live")).to_be_visible()
        assert back_end.call("GIFT.SEND thrifty admirer rose 1 rose")[0] == "sent"
    expect(tab.locator("#balance")).not_to_have_text("¥106.30")
    with demo.resp() as back_end:
        back_end.call("ROOM.CLOSE thrifty")


@pytest.mark.long
def test_a_connection_that_is_turned_away_waits_for_its_time(demo, open_tab):
    overload = Overload()
    tab = open_tab(demo, overload=overload)
    overload.waits_ms["connect"] = [2000]
    tab.evaluate("lastSocket.close()")
    expect(tab.locator("#busy")).to_have_text("It is very busy. Trying again…")
    expect_status(tab, "live")
    expect(tab.locator("#busy")).to_be_hidden()
    _, (shed_at, _), (again_at, _) = overload.of("connect")
    assert again_at - shed_at >= 2


def test_the_page_starts_on_its_users_node(demo, open_tab):
    tab = open_tab(demo)
    shard = int(re.search(r"/v1/ws\?shard=(\d+)$", tab.evaluate("lastSocket.url"))[1])
    with urllib.request.urlopen(demo.nodes["demo-1"]["admin"] + "/v1/shards", timeout=30) as reply:
        primary = json.load(reply)["shards"][shard]["nodes"][0]
    expect(tab.locator("#status")).to_have_text(primary)


@pytest.mark.long
def test_the_page_stays_in_a_quiet_room_and_leaves_a_frozen_node(open_tab):
    with serve("--viewers", 0, "--rain-every", 600) as demo:
        tab = open_tab(demo, "?room=quiet")
        tab.evaluate("window.firstSocket = lastSocket")
        tab.wait_for_timeout(15_000)
        assert tab.evaluate("firstSocket.readyState === WebSocket.OPEN")
        node = demo.nodes[tab.locator("#status").text_content()]
        show_rain(demo, "quiet", "soon", "AMOUNT 888 COUNT 1 OPENS +10s")
        expect(tab.locator("#countdown")).to_be_visible()
        os.kill(node["pid"], signal.SIGSTOP)
        try:
            # The node's own ping would be missed only after 33 s.
            expect(tab.locator("#status")).not_to_have_text(node["name"], timeout=15_000)
        finally:
            os.kill(node["pid"], signal.SIGCONT)
        expect_status(tab, "live")


@pytest.mark.long
def test_events_missed_while_offline_are_recovered_once_on_another_node(demo, open_tab):
    tab, witness = open_tab(demo), open_tab(demo)
    demo.publish("before", "Event before the break")
    expect(lines(tab, "Event before")).to_have_count(1)
    # The login service stays down, and for a while no socket opens.
    tab.route("**/session", lambda route: route.abort())
    tab.evaluate("() => { window.kept = WebSocket; window.WebSocket = undefined; }")
    tab.evaluate("lastSocket.onclose({code: 3001})")
    expect_status(tab, "connecting")
    demo.publish("during", "Event during the break")
    expect(lines(witness, "Event during")).to_have_count(1)
    assert lines(tab, "Event during").count() == 0
    tab.evaluate("() => { window.WebSocket = kept; }")
    expect_status(tab, "live")
    # The code of a node that drains. After other breaks, the page returns to its user's node.
    node = tab.evaluate("() => { lastSocket.onclose({code: 3001}); return lastSocket.url; }")
    expect_status(tab, "live")
    assert tab.evaluate("lastSocket.url").split("/")[2] != node.split("/")[2]
    expect(lines(tab, "the break")).to_have_text(
        ["HostEvent before the break", "HostEvent during the break"]
    )


@pytest.mark.long
def test_a_page_that_has_recovered_reads_only_the_chat_again(demo, open_tab):
    tab, sent = open_tab(demo, "?room=return"), []
    expect(tab.locator("#members")).to_have_text("1")
    expect(tab.locator("#catalogue button").first).to_be_attached()
    expect(tab.locator("#open-wallet")).to_contain_text("100")
    tab.on("websocket", lambda socket: socket.on("framesent", sent.append))
    # The shortest delay of the read.
    tab.evaluate("() => { Math.random = () => 0; lastSocket.onclose({code: 1006}); }")
    eventually(lambda: tab.wait_for_timeout(100) or "room.messages" in "".join(sent), 60)
    commands = [json.loads(text) for text in sent]
    assert [one["subscribe"]["recover"] for one in commands if "subscribe" in one] == [True]
    assert [one["rpc"]["method"] for one in commands if "rpc" in one] == ["room.messages"]
    assert not any("presence_stats" in one for one in commands)


@pytest.mark.long
def test_a_follower_is_told_of_a_new_room_and_finds_its_recent_chat(demo, open_tab):
    title = "<img src=x onerror=alert(1)> Encore"
    early = open_tab(demo, "?room=encore")
    say(early, "Said before the show")
    tab = open_tab(demo)
    expect(tab.locator("#title")).to_have_text("Lantern Night")
    tab.get_by_role("button", name="Rooms").tap()
    expect(tab.locator("#rooms b")).to_have_text(["Lantern Night", "Tea House"])
    follow = tab.locator("#rooms li", has_text="Tea House").get_by_role("button")
    follow.tap()
    expect(follow).to_have_text("Unfollow")
    demo.admin("/v1/rooms/encore/open", {"host": "Bo", "title": title})
    expect(tab.locator("#go-live")).to_contain_text("Bo is live")
    tab.get_by_role("link", name="Watch", exact=True).tap()
    for viewer in (tab, early):
        expect(viewer.locator("#title")).to_have_text(title)
    expect(lines(tab, "Said before the show")).to_have_count(1)


@pytest.mark.long
def test_a_direct_message_is_shown_once_acknowledged_and_kept(demo, open_tab):
    sender, reader = open_tab(demo), open_tab(demo)
    markup = "<img src=x onerror=alert(1)> <b>psst</b>"
    # The first acknowledgement is lost, so the node repeats the message at the next connect.
    reader.evaluate(DROP_ACKNOWLEDGEMENTS)
    write_to(sender, user_of(reader))
    sender.locator("#dm-text").fill(markup)
    sender.locator("#dm-text").press("Enter")
    expect(sender.locator("#dms .own")).to_have_text([markup])
    expect(reader.locator("#unread")).to_have_text("1")
    path = f"/v1/users/{user_of(reader)}"
    assert demo.admin(path)["unacknowledged"] == 1
    reader.reload()
    eventually(lambda: demo.admin(path)["unacknowledged"] == 0, 60, "the acknowledgement")
    expect(reader.locator("#unread")).to_have_text("1")
    reader.locator("#open-inbox").tap()
    reader.locator("#peers button", has_text=user_of(sender)).tap()
    expect(reader.locator("#dms li")).to_have_text([markup])
    expect(reader.locator("#unread")).to_have_text("")
    # Without the tab's own copy, the message comes from dm.history.
    reader.evaluate("delete sessionStorage.saved")
    reader.reload()
    expect_status(reader, "live")

    def history_has_it():
        write_to(reader, user_of(sender))
        expect(reader.locator("#dms li")).to_have_text([markup], timeout=2_000)
        return True

    eventually(history_has_it, 60, "the message in the history")


@pytest.mark.long
def test_a_moderator_deletes_slows_mutes_and_bans(demo, open_tab):
    viewer, moderator = open_tab(demo, "?room=strict"), open_tab(demo, "?room=strict&moderator")
    expect(viewer.locator("#open-slow")).to_be_hidden()

    def moderate(line, button):
        lines(moderator, line).get_by_role("button").tap()
        moderator.get_by_role("button", name=button, exact=True).tap()

    moderator.get_by_role("button", name="Chat rules").tap()
    moderator.get_by_role("button", name="30 s").tap()
    expect(lines(viewer, "one message every 30 s")).to_have_count(1)
    say(viewer, "Rude words")
    expect(lines(viewer, "Rude words")).to_have_count(1)
    say(viewer, "Too soon")
    expect(viewer.locator("#toast")).to_contain_text("Slow mode: wait")
    moderate("Rude words", "Mute 5 min")
    expect(viewer.locator("#muted")).to_contain_text("A moderator has muted you until")
    moderate("Rude words", "Delete message")
    for tab in (viewer, moderator):
        expect(lines(tab, "Rude words")).to_have_count(0)
    moderate("was muted", "Ban")
    expect(viewer.locator("#ended")).to_have_text("You are banned from this room")
    viewer.reload()
    expect(viewer.locator("#ended")).to_have_text("You are banned from this room")


@pytest.mark.long
def test_the_page_outlives_its_node_and_the_node_is_restarted(open_tab):
    with serve("--viewers", 5) as demo:
        tab = open_tab(demo)
        expect(tab.locator("#members")).to_have_text("6")
        node = demo.nodes[tab.locator("#status").text_content()]
        os.kill(node["pid"], signal.SIGKILL)
        expect(tab.locator("#status")).to_have_text(re.compile(rf"^(?!{node['name']})demo-\d$"))

        def chat_works():
            say(tab, "Still here")
            tab.wait_for_timeout(1_100)
            return lines(tab, "Still here").count()

        eventually(chat_works, 60, "chat after the crash")
        expect(tab.locator("#members")).to_have_text("6")
        eventually(
            lambda: urllib.request.urlopen(node["admin"] + "/readyz", timeout=5).status == 200,
            60,
            "the restarted node",
        )


def test_one_node_serves_on_the_given_host_until_interrupted(open_tab):
    with serve("--nodes", 1, listen="127.0.0.2:0") as demo:
        assert demo.url.startswith("http://127.0.0.2:")
        tab = open_tab(demo)
        assert tab.evaluate("lastSocket.url").startswith("ws://127.0.0.2:")
        expect(tab.locator("#members")).to_have_text("13")
        expect(tab.locator("#chat li:not(.host, .note)").first).to_be_visible()
        demo.process.send_signal(signal.SIGINT)
        assert demo.process.wait(20) == 128 + signal.SIGINT
        expect_status(tab, "connecting")
        assert not (Path(tempfile.gettempdir()) / f"downpour-demo-{demo.process.pid}").exists()


@pytest.mark.parametrize("secret", [b"", b"short", b"x" * 129])
def test_a_session_needs_a_secret_of_the_right_length(demo, secret):
    with pytest.raises(urllib.error.HTTPError) as raised:
        urllib.request.urlopen(demo.url + "session", data=secret, timeout=20)
    assert raised.value.code == 400
    assert b"16 to 128 bytes" in raised.value.read()


@pytest.mark.parametrize(
    "options",
    [
        ["--listen", "127.0.0.1:0"],
        ["--serve", "--listen", "nonsense"],
        ["--serve", "--listen", "127.0.0.1:70000"],
        ["--serve", "--rain-every", "0"],
        ["--viewers", "501"],
    ],
)
def test_a_bad_option_is_named(options):
    result = downpour("demo", *options)
    assert result.returncode == 64
    assert options[-2] in result.stderr.splitlines()[0]


def test_a_port_that_is_taken_is_reported():
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        result = downpour("demo", "--serve", "--listen", address)
    assert result.returncode == 75
    assert f"cannot listen on {address}" in result.stderr
