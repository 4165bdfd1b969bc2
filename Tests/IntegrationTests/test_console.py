"""The console, in headless Chromium against real nodes."""

import contextlib
import itertools
import re
import sqlite3

import pytest
from playwright.sync_api import expect

import console
import rooms
from cluster import Cluster, free_ports
from console import CampaignForm, button, card, go, tile
from node import eventually
from servers import Redis
from sinks import Receiver, fire
from viewer import Viewer

browser, open_tab = console.browser, console.open_tab

TOKENS = {"DOWNPOUR_ADMIN_TOKEN": "write-secret", "DOWNPOUR_ADMIN_READ_TOKEN": "read-secret"}
MARKUP = "<img src=x onerror=alert(1)><b>&amp;</b>"

SET_HIDDEN = """(hidden) => {
  Object.defineProperty(document, "hidden", {value: hidden, configurable: true});
  document.dispatchEvent(new Event("visibilitychange"));
}"""


def sign_in(tab, token):
    tab.get_by_label("Token").fill(token)
    button(tab, "Sign in").click()


@pytest.mark.long
def test_a_rain_is_created_watched_paused_and_closed(shared, resp, name, open_tab):
    tab = open_tab(shared, "rains")
    button(tab, "New rain").click()
    form = CampaignForm(tab).next(
        {"id": f"{name}:eve", "amount": "1,000", "count": "many", "payer": "backEnd"})
    expect(form.error("count")).to_contain_text("many")
    form.next({"count": "200"})
    form.next({"opening": "now", "closing": "at", "closes": "2020-01-01T00:00"})
    expect(form.error("closes")).to_contain_text("must close after it opens")
    form.next({"closing": "never"}).send()
    expect(card(tab, "Distribution")).to_contain_text("No packet has been won yet")
    assert resp.mapping(f"RAIN.INFO {name}:eve")["amount"] == 100_000

    won = [resp.call("RAIN.GRAB", f"{name}:eve", user)[1] for user in range(50)]
    button(tab, "Pause").click()
    expect(tab.locator("h1 .badge")).to_have_text("paused")
    assert resp.call("RAIN.GRAB", f"{name}:eve", 99)[0] == "paused"
    expect(tile(tab, "Money granted")).to_have_text(f"¥{sum(won) / 100:.2f}")
    expect(card(tab, "Progress")).to_contain_text("25%")
    expect(card(tab, "Distribution")).to_contain_text(
        f"All 50 packets: smallest ¥{min(won) / 100:.2f}")
    button(tab, "Resume").click()
    expect(tab.locator("h1 .badge")).to_have_text("open")

    button(tab, "Close").click()
    expect(tab.get_by_role("dialog")).to_contain_text("150 remaining packets")
    button(tab, "Cancel").click()
    assert resp.mapping(f"RAIN.INFO {name}:eve")["state"] == "open"
    button(tab, "Close").click()
    button(tab, "Close rain").click()
    expect(tab.locator("h1 .badge")).to_have_text("closed")


def test_tokens_decide_what_the_console_allows_and_sales_are_paged(start_node, open_tab):
    node = start_node(env=TOKENS)
    with node.resp() as resp:
        for number in range(17):
            resp.call(f"STOCK.CREATE s{number:02} UNITS 10 PRICE 990")
        resp.call("STOCK.PAUSE s01")
        resp.call("STOCK.RESERVE s00 7 1 a")
    tab = open_tab(node, "sales")
    sign_in(tab, "wrong-secret")
    expect(tab.locator("main [role=alert]")).to_contain_text("does not accept this token")
    sign_in(tab, "read-secret")
    ids = tab.locator("tbody a")
    expect(ids).to_have_text([f"s{number:02}" for number in range(15)])
    expect(tab.locator("tbody tr").first).to_contain_text("¥9.90")
    expect(tab.locator("main button:enabled")).to_have_text(["Next"])
    button(tab, "Next").click()
    expect(ids).to_have_text(["s15", "s16"])

    button(tab, "Sign out").click()
    assert tab.evaluate("sessionStorage.length") == 0
    sign_in(tab, "write-secret")
    tab.reload()
    button(tab, "New sale").click()
    form = CampaignForm(tab).next({"sku": "tea", "units": "1k", "price": "199", "hold": "15m"})
    form.next({"opening": "now"}).send()
    expect(tile(tab, "Price")).to_have_text("¥199.00")
    button(tab, "Close").click()
    button(tab, "Close sale").click()
    expect(tab.locator("h1 .badge")).to_have_text("closed")
    with node.resp() as resp:
        sale = resp.mapping("STOCK.INFO tea")
    assert (sale["units"], sale["price"], sale["hold"]) == (1000, 19_900, 900)
    assert tab.evaluate("localStorage.length + document.cookie.length") == 0

    node.kill()
    expect(tab.locator("#problem")).to_contain_text("does not reply")


@pytest.mark.long
def test_users_text_stays_text_in_rooms_and_dead_letters(directory, start_node, open_tab):
    redis = Redis(directory / "redis", free_ports(1)[0]).start()
    try:
        node = start_node(env={**rooms.SIGNED, "DOWNPOUR_REDIS_URL": redis.url})
        rooms.command(node, "ROOM.OPEN", "stage", "HOST", MARKUP, "TITLE", MARKUP)
        viewer = Viewer(node.port("http"))
        viewer.call("connect", token=rooms.token(MARKUP))
        viewer.subscribe("stage")
        letter = {"id": "3-7", "group": MARKUP, "reason": MARKUP, "event": MARKUP, "time": 1}
        redis.client.xadd("downpour:dead", letter)

        tab = open_tab(node, "rooms")
        expect(tab.locator("td bdi")).to_have_text(["stage", MARKUP, MARKUP])
        tab.get_by_role("link", name="stage").click()
        expect(card(tab, "In the room").locator("li")).to_have_text([MARKUP])
        expect(tab.locator("h1 bdi")).to_have_text(MARKUP)
        go(tab, "Events")
        expect(card(tab, "Dead letters").locator("td").nth(2)).to_have_text(MARKUP)
        tab.get_by_text("3-7").click()
        expect(tab.locator("pre")).to_have_text(MARKUP)
        tab.get_by_role("searchbox").fill(MARKUP)
        tab.get_by_role("searchbox").press("Enter")
        expect(tab.locator("h1")).to_have_text(MARKUP)
        assert tab.locator("main img, main b").count() == 0
        viewer.close()
    finally:
        redis.kill()


@pytest.mark.long
def test_a_webhooks_dead_letter_and_open_breaker_are_shown(start_node, open_tab):
    with Receiver() as shop:
        shop.reply = lambda event: 422 if event["subject"] == "bad" else 204
        node = start_node("--event-backoff", "20ms:200ms", env=shop.env)
        fire(node, "bad", *(f"good-{number}" for number in range(20)))
        tab = open_tab(node, "events")
        expect(card(tab, "Dead letters")).to_contain_text("replied 422")
        shop.reply = lambda event: 503
        fire(node, "later")
        go(tab, "Overview")
        expect(tab.locator("main")).to_contain_text("paused its calls to: webhook:shop")
        expect(tab.locator("main")).to_contain_text("1 event could not be delivered")
        go(tab, "Events")
        row = card(tab, "Delivery").locator("tr", has_text="webhook:shop")
        expect(row).to_contain_text("breaker open")


def test_a_hidden_tab_sends_no_requests(shared, open_tab):
    tab = open_tab(shared, "rooms")
    tab.clock.install()
    tab.reload()
    expect(tab.locator("h1")).to_have_text("Rooms")
    tab.evaluate(SET_HIDDEN, True)
    tab.evaluate("() => { window.calls = 0; const real = fetch; "
                 "window.fetch = (...all) => (calls += 1, real(...all)); }")
    tab.clock.run_for(60_000)
    assert tab.evaluate("calls") == 0
    with tab.expect_request(re.compile("/v1/rooms")):
        tab.evaluate(SET_HIDDEN, False)


def test_percentiles_are_interpolated_within_buckets(shared, open_tab):
    found = open_tab(shared).evaluate("""async () => {
      const { percentile } = await import("./console/metrics.js");
      const point = { buckets: new Map([
        ["fast", new Map([[1, 50], [2, 100], [Infinity, 100]])],
        ["slow", new Map([[1, 0], [2, 0], [Infinity, 100]])]]) };
      return [["fast", 0.25], ["fast", 0.75], ["", 0.25], ["", 0.99], ["idle", 0.5]]
        .map(([command, share]) => percentile(point, command, share));
    }""")
    assert found == [0.5, 1.5, 1, 2, None]


@pytest.mark.long
@pytest.mark.parametrize(("locale", "title", "warning", "lane", "classes", "low"), [
    ("en", "Overload", "come back later", "Phones' low-priority requests", "Shed by class", "Low"),
    ("zh-CN", "过载情况", "稍后重试", "手机的低优先级请求", "各优先级的拒绝次数", "低")])
def test_the_overview_shows_the_wait_and_what_was_shed(
        start_node, open_tab, locale, title, warning, lane, classes, low):
    """The node's own series get the values of an overload, so their names and labels are real."""
    tab = open_tab(start_node("--cores", 2), locale=locale, width=1366)
    expect(tab.locator(".tiles")).to_be_visible()
    assert card(tab, title).count() == tab.locator(".notice").count() == 0
    assert card(tab, classes).count() == 0
    shed = itertools.count(100, 100)

    def overload(route):
        reply = route.fetch().json()
        [node] = reply["nodes"]
        for name, labels, value in [
                ("waiting", "", 600), ("wait_seconds", "", 1.5),
                ("shed_total", ',cause="queue_full"', 4000),
                ("shed_total", ',cause="standing_queue"', next(shed))]:
            series = rf'(downpour_admission_{name}{{core="\d",lane="phones_low"{labels}}}) \S+'
            node["samples"] = re.sub(series, rf"\1 {value}", node["samples"])
        series = r'(downpour_admission_shed_by_class_total{core="\d",class="low"}) \S+'
        node["samples"] = re.sub(series, rf"\1 {next(shed)}", node["samples"])
        route.fulfill(json=reply)

    tab.route(re.compile("/v1/cluster/metrics"), overload)
    expect(tab.locator(".notice.bad")).to_contain_text(warning)
    expect(card(tab, title).locator("td")).to_have_text(
        [re.compile("."), lane, "1,200", re.compile(r"^1\.5 "), "8,000", "0", re.compile("00$")])
    expect(card(tab, classes).locator("td.number")).to_have_text(
        ["0", "0", "0", "0", re.compile("^[1-9]"), re.compile("00$")])
    expect(card(tab, classes).locator("tr").last).to_contain_text(low)
    assert tab.evaluate("""[document.documentElement, ...document.querySelectorAll(".scroll")]
        .every((element) => element.scrollWidth <= element.clientWidth)""")
    tab.unroute_all(behavior="ignoreErrors")


@pytest.fixture
def cluster(directory, make_node):
    started = Cluster(directory, make_node, cores=1, replicas=2, shards=16).start()
    started.wait_settled()
    return started


def drain_third_node_while_paused(cluster):
    """The pause keeps the change from ending before the page has shown it."""
    node = cluster.nodes["n1"]
    version = node.request("POST", "/v1/topology/pause", listener="admin").json()["version"]
    change = {"version": version, "members": [["n1", "n2"], ["n2", "n1"]] * 8}
    assert node.request("POST", "/v1/topology", body=change, listener="admin").status == 200


def copies_of_third_node(tab):
    return card(tab, "Nodes").locator("tr", has_text="n3").locator("td").last


@pytest.mark.long
def test_a_cluster_is_charted_and_its_topology_change_is_followed(cluster, open_tab):
    first, other = cluster.nodes["n1"], cluster.nodes["n2"]
    rooms.command(first, "RAIN.CREATE rain AMOUNT 10000000 COUNT 1000000 SLICES 16")
    tab = open_tab(first)
    expect(tile(tab, "Nodes alive")).to_have_text("3 of 3")
    expect(card(tab, "Requests").locator(".legend li")).to_contain_text(["n1", "n2", "n3"])
    users = iter(range(1_000_000))

    def grabs_at_another_node_are_charted():
        rooms.command(other, "RAIN.GRAB", "rain", next(users))
        return re.fullmatch(r"[1-9][\d,]*", tile(tab, "Packets granted").text_content())

    eventually(grabs_at_another_node_are_charted, 60, "a rate of grants")

    def some_grabs_are_local():
        rooms.command(other, "RAIN.GRAB", "rain", next(users))
        return re.fullmatch(r"[1-9]\d?(\.\d)?%", tile(tab, "Local grabs").text_content())

    eventually(some_grabs_are_local, 60, "a share of local grabs between none and all")
    expect(tab.get_by_label("Command")).to_contain_text(re.compile("grab", re.IGNORECASE))
    expect(card(tab, "Latency").locator("path").first).to_have_attribute("d", re.compile(r"^M\d"))

    go(tab, "Cluster")
    topology = card(tab, "Topology")
    expect(topology).to_contain_text("16 of 16 shards")
    held = first.request("GET", "/v1/shards", listener="admin").json()["shards"]
    card(tab, "Shard map").get_by_role("img").hover(position={"x": 20, "y": 20})
    expect(card(tab, "Shard map")).to_contain_text(
        "Shard 0: primary {}, copies on {}.".format(*held[0]["nodes"]))

    drain_third_node_while_paused(cluster)
    expect(topology.locator(".badge")).to_have_text("paused")
    expect(copies_of_third_node(tab)).to_have_text(re.compile(r"^\d+ → 0$"))
    expect(card(tab, "Shard map").locator("path.moving")).to_have_count(1)
    button(tab, "Resume moves").click()
    expect(topology.locator(".badge")).to_have_text("settled")
    expect(copies_of_third_node(tab)).to_have_text("0")


@pytest.mark.long
@pytest.mark.long
@pytest.mark.parametrize("locale, title, works, suspended, remedy", [
    ("en", "Failover", "works", "suspended", "end the transaction"),
    ("zh-CN", "故障切换", "可用", "已暂停", "请结束")])
def test_the_overview_shows_whether_failover_works(
        cluster, directory, open_tab, locale, title, works, suspended, remedy):
    tab = open_tab(cluster.nodes["n1"], locale=locale)
    expect(tile(tab, title)).to_have_text(works)
    with contextlib.closing(sqlite3.connect(directory / "shared.sqlite.arbiter")) as holder:
        holder.execute("BEGIN IMMEDIATE")
        expect(tile(tab, title)).to_have_text(suspended)
        expect(tab.locator("#verdict .bad", has_text=remedy)).to_contain_text("database is locked")
    expect(tile(tab, title)).to_have_text(works)


def test_a_topology_change_is_aborted_and_a_dead_node_is_reported(cluster, open_tab):
    drain_third_node_while_paused(cluster)
    tab = open_tab(cluster.nodes["n1"], "cluster")
    button(tab, "Abort").click()
    button(tab, "Abort the change").click()
    expect(card(tab, "Topology").locator(".badge")).to_have_text("settled")
    expect(copies_of_third_node(tab)).to_have_text(re.compile(r"^[1-9]\d*$"))
    cluster.nodes["n3"].kill()
    go(tab, "Overview")
    expect(tab.locator("#verdict")).to_contain_text("not running, or cut off: n3")
    expect(tile(tab, "Nodes alive")).to_have_text("2 of 3")
