"""An approval binds a rain's terms, and a pause is a state of its show."""

import base64
import itertools
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

import console
from cluster import Cluster
from console import PASSWORD, CampaignForm, button, card, translator
from node import BINARY, downpour, eventually
from rooms import command
from test_console_approvals import settings
from test_console_show import sign_in

browser, open_tab = console.browser, console.open_tab

MINUTE = 60_000
OK = {"ok": True}
RAIN = {"amount": 1_500_000, "count": 1_500, "opens": "+5h", "from": "merchant:7"}
_keys = itertools.count()


def staffed():
    more = {"ma": "--roles campaigns --wallets merchant:7", "op": "--roles operator --limit none"}
    lines = [subprocess.run([BINARY, "account", name, *options.split()], check=True,
                            input=PASSWORD, capture_output=True, text=True).stdout
             for name, options in more.items()]
    env = settings()
    return env | {"DOWNPOUR_ADMIN_ACCOUNTS": env["DOWNPOUR_ADMIN_ACCOUNTS"] + "".join(lines)}


def funded(node):
    command(node, "WALLET.TRANSFER external:bank merchant:7 90000000 funds")
    eventually(lambda: command(node, "WALLET.INFO merchant:7")["balance"])
    return node


@pytest.fixture
def node(start_node):
    return funded(start_node(env=staffed()))


class Person:
    """Each call gives the reply, or the type of its problem."""

    def __init__(self, node, name):
        basic = "Basic " + base64.b64encode(f"{name}:{PASSWORD}".encode()).decode()
        session = node.request("POST", "/v1/session", {"Authorization": basic}, listener="admin")
        self.node, self.token = node, session.json()["token"]

    def __call__(self, path, body=None, method="POST", reason="", key=None):
        headers = {"Authorization": "Bearer " + self.token, "X-Reason": quote(reason),
                   "Idempotency-Key": key or f"k{next(_keys)}"}
        reply = self.node.request(method, "/v1/" + path, headers, body, listener="admin").json()
        return reply.get("type", "").split(":")[-1] or reply

    def get(self, path):
        return self(path, method="GET")

    def alter(self, rain, **terms):
        return self(f"rains/{rain}", terms, "PATCH")

    def with_approval(self, approver, path, body, method="POST"):
        key = f"k{next(_keys)}"
        assert self(path, body, method, "please", key) == "awaiting-approval"
        asked = approver.get("approvals")["approvals"][0]
        approver(f"approvals/{asked['id']}/approve", {"reason": "seen"})
        return self(path, body, method, key=key)


@pytest.mark.long
def test_no_steps_of_one_manager_concentrate_an_approved_rain(node):
    lin, wei = Person(node, "小林"), Person(node, "wei")
    assert lin.with_approval(wei, "rains", RAIN | {"id": "a"}) == OK
    opens = lin.get("rains/a")["opensAt"]
    assert [lin.alter("a", limit=1000), lin.alter("a", opens="now")] == ["over-limit"] * 2
    # Small steps do not add up, nor do replacements, a restart or the creation's repeat.
    assert lin.alter("a", opens=opens - 20 * MINUTE) == OK
    node.kill()
    node.start()
    lin, wei = Person(node, "小林"), Person(node, "wei")
    assert lin.alter("a", opens=opens - 40 * MINUTE) == "over-limit"
    assert lin("rains/a/replace", {"opens": opens - 40 * MINUTE}) == "over-limit"
    assert lin("rains/a/replace", {"count": 3_000, "limit": 2})["id"] == "a.fix"
    assert lin.alter("a.fix", opens=opens - 40 * MINUTE) == "over-limit"
    assert [lin.alter("a.fix", limit=limit) for limit in (1, 3, 2)] == [OK, "over-limit", OK]
    assert lin("rains/a.fix/replace", {"count": 1_500}) == "over-limit"
    assert lin.get("approvals")["used"] == 0
    # An approved change gives the new terms, so the host's cue is free.
    assert lin.with_approval(wei, "rains/a.fix", {"opens": "+10m"}, "PATCH") == OK
    assert lin.alter("a.fix", opens="now") == OK

    assert lin.with_approval(wei, "rains", RAIN | {"id": "d", "opens": "+5m", "draw": 600}) == OK
    assert lin.alter("d", opens="now") == OK
    assert lin("rains/d/draw", {"request": "a"}) == "over-limit"
    assert lin.with_approval(wei, "rains/d/draw", {"request": "a"}) == OK

    # A rain within the limit counts once for each person.
    assert lin("rains", RAIN | {"id": "s", "amount": 600_000, "draw": 600, "rounds": 2}) == OK
    ma = Person(node, "ma")
    for person in lin, ma:
        assert person.alter("s", limit=2 if person is lin else 3) == OK
        assert person.alter("s", opens="+9h" if person is lin else "now") == OK
        assert person.get("approvals")["used"] == 600_000
    assert ma("rains/s/draw", {"request": "a"}) == OK


@pytest.mark.long
def test_a_failed_replacement_approves_nothing(node):
    lin, wei = Person(node, "小林"), Person(node, "wei")
    assert lin("rains", RAIN | {"id": "x", "amount": 900_000, "opens": "+1m"}) == OK
    assert lin("rains/x/close") == OK
    eventually(lambda: lin.get("rains/x")["state"] == "closed")
    assert isinstance(lin("rains/x/replace", {"amount": 1_500_000, "limit": 1000}), str)
    assert lin.with_approval(wei, "rains", RAIN | {"id": "x.fix"}) == OK
    assert [lin.alter("x.fix", limit=1000), lin.alter("x.fix", opens="now")] == ["over-limit"] * 2


@pytest.mark.long
def test_named_prizes_count_and_only_a_wallets_managers_display_its_rain(node):
    lin, wei, old = (Person(node, name) for name in ("小林", "wei", "old"))
    phones = {"id": "p", "amount": 0, "count": 1_000, "tiers": "1000x0=iPhone 16 Pro"}
    assert lin("rains", phones) == "over-limit"
    value = {"prize": "iPhone 16 Pro", "fen": 799_900}
    assert [person("prizes/set", value) for person in (lin, wei)] == ["forbidden", OK]
    assert lin("rains", phones) == "over-limit"
    assert lin("rains", phones | {"count": 1, "tiers": "1x0=iPhone 16 Pro", "opens": "+1h"}) == OK
    assert lin("rains/p/replace", {"title": "again"})["id"] == "p.fix"
    assert lin.get("approvals")["used"] == 799_900

    assert lin("rains", RAIN | {"id": "r", "amount": 1_500, "attach": "gala"}) == OK
    for path, body in [("rains/r/title", {"title": "x"}),
                       ("rooms/gala/detach", {"kind": "rain", "id": "r"})]:
        assert [person(path, body) for person in (old, lin)] == ["forbidden", OK]


@pytest.mark.long
def test_a_manager_ends_her_pause_once_and_never_an_operators(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2,
                      env=staffed() | {"DOWNPOUR_ADMIN_TOKEN": "a" * 32}).start()
    first, second, third = cluster.nodes.values()
    lin, ma, op = Person(funded(first), "小林"), Person(second, "ma"), Person(third, "op")
    for sku in "tea", "wrong":
        assert ma("stock", {"sku": sku, "units": 9, "opens": "+1h", "attach": "gala"}) == OK
    opens = ma.get("stock/tea")["opensAt"]
    assert op("stock/wrong/pause") == OK

    def paused():
        return [sku for sku in ("tea", "wrong", "late") if op.get(f"stock/{sku}").get("paused")]

    assert lin("shows/gala/pause")["complete"]
    assert ma.get("shows/gala/pause")["pause"]["actor"] == "小林"
    assert ma("stock", {"sku": "late", "units": 9, "attach": "gala"}) == OK
    assert paused() == ["tea", "wrong", "late"]
    plan = lin.get("shows/gala/plan?action=resume")["pools"]
    assert {pool["id"]: pool["effect"] for pool in plan} == {
        "tea": "waits", "wrong": "not-yours", "late": "continues"}
    assert lin("shows/gala/resume?shift=5h&request=far") == "forbidden"
    assert paused() == ["tea", "wrong", "late"]
    with ThreadPoolExecutor() as pool:
        replies = pool.map(lambda name: lin(f"shows/gala/resume?shift=10m&request={name}"), "ab")
    assert all(reply["complete"] for reply in replies)
    assert lin("shows/gala/resume?shift=10m&request=c")["complete"]
    assert paused() == ["wrong"] and ma.get("stock/tea")["opensAt"] == opens + 10 * MINUTE
    assert ma.get("shows/gala/pause") == {"pause": None}

    assert op("shows/gala/pause")["complete"] and lin("shows/gala/pause")["complete"]
    assert ma("shows/gala/resume") == "forbidden"
    assert op("shows/gala/resume")["complete"] and paused() == []


def test_a_file_of_pools_is_checked_against_dates_wallets_and_rooms(start_node, directory):
    node = funded(start_node())

    def apply(*rains):
        file = directory / "pools.yaml"
        file.write_text("rains:\n" + "".join(
            f"  - {{id: r{number}, count: 5, {rain}}}\n" for number, rain in enumerate(rains)))
        return downpour("pool", "apply", file, "--admin", node.ready["admin"], timeout=120)

    half, small = "amount: 500000 CNY, from: 'merchant:7'", "amount: 5 CNY, attach: gala"
    earlier = int(time.time() - 3600) * 1000
    for rains, words in [([small, f"{small}, opens: {earlier}"], "minute ago"),
                         ([half, half], "merchant:7"), ([small] * 201, "more than 200 pools")]:
        result = apply(*rains)
        assert result.returncode != 0 and words in result.stderr, result.stderr
        assert node.request("GET", "/v1/rains/r0", listener="admin").status == 404
    assert [apply(half, small).returncode for _ in range(2)] == [0, 0]


@pytest.mark.parametrize("locale", ["zh-CN", pytest.param("en", marks=pytest.mark.long)])
def test_the_console_keeps_a_draft_shows_a_pause_and_warns_of_a_detached_rain(
        node, open_tab, locale):
    say, lin = translator(locale), Person(node, "小林")
    assert lin("rains", RAIN | {"id": "r", "amount": 1_500, "attach": "gala"}) == OK
    assert lin("shows/gala/pause")["complete"]
    tab = sign_in(open_tab(node, locale=locale), "小林")
    button(tab, say("New rain")).click()
    CampaignForm(tab).enter({"title": "开场", "amount": "88"}).add_prize("茶壶", "", "2")
    tab.keyboard.press("Escape")
    tab.reload()
    button(tab, say("New rain")).click()
    form = CampaignForm(tab)
    expect(form.row("amount").locator("input")).to_have_value("88")
    expect(form.row("tiers").locator("input").first).to_have_value("茶壶")
    button(tab, say("Start over")).click()
    expect(form.row("title").locator("input")).to_have_value("")
    tab.keyboard.press("Escape")

    tab.evaluate("location.hash = '#/rooms/gala'")
    expect(card(tab, say("Campaigns")).locator(".notice.warn")).to_contain_text("小林")
    assert lin("shows/gala/resume")["complete"]
    expect(card(tab, say("Campaigns")).locator(".notice.warn")).to_have_count(0)
    button(tab, say("Detach")).click()
    button(tab, say("Close it instead")).click()
    button(tab.get_by_role("dialog"), say("Close rain")).click()
    eventually(lambda: lin.get("rains/r")["state"] == "closed")

    tab = sign_in(open_tab(node, locale=locale), "wei")
    console.go(tab, say("Approvals"))
    button(tab, say("Set a prize's value")).click()
    for name, text in ("prize", "茶壶"), ("fen", "99"):
        tab.locator(f"dialog #field-{name}").fill(text)
    button(tab.get_by_role("dialog"), say("Set a prize's value")).click()
    expect(card(tab, say("Values of named prizes"))).to_contain_text("¥99.00")
