"""The host's studio on a laptop and a phone, in Chinese, and the shop's names in the console.

With DOWNPOUR_SCREENSHOTS set to a directory, it saves a picture of each step there.
"""

import http.client
import json
import os
import re
from contextlib import closing
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

import test_market_storefront as storefront
from market_shopping import key
from node import eventually
from test_market_show import count_down
from test_market_storefront import ADDRESS, WAIT_MS, fact, fill, press, region

pytestmark = pytest.mark.long
browser, demo = storefront.browser, storefront.demo

LAPTOP, PHONE = {"width": 1366, "height": 768}, {"width": 390, "height": 844}
TEA, DRESS, CUP, HEADPHONES = "明前龙井 100g", "法式碎花连衣裙", "龙泉青瓷杯", "无线降噪耳机"
REVENUE = "成交额（已扣退款）"
# A show's pools give only to a socket that is in its room.
TAP = """async ([url, token, room, verb, id]) => {
  const { Downpour } = await import("/store/downpour.js");
  const client = new Downpour({ url, getToken: async () => token });
  await new Promise((done) => client.join(room, { onStatus: (now) => now === "live" && done() }));
  return client[verb](id).finally(() => client.close());
}"""


class Evening:
    """A new show of the demo's host, which has no rains but the test's."""

    def __init__(self, demo):
        self.demo, self.host = demo, demo.sign_in("host")
        self.edge = demo.guest.get("/v1/config")["edgeURL"]
        for earlier in self.host.get("/v1/me/shows")["items"]:
            self.host.post(f"/v1/shows/{earlier['id']}/end")
        self.show = self.host.post("/v1/shows", {"title": "灯会好物夜"})
        self.path = f"/v1/shows/{self.show['id']}"
        self.products = {one["title"]: one for one in self.host.get("/v1/me/products")["items"]}

    def staff(self, method, path, body=None):
        address = urlsplit(self.demo.ready["console"]).netloc
        headers = {"Authorization": f"Bearer {self.demo.ready['consoleToken']}",
                   "Content-Type": "application/json"}
        with closing(http.client.HTTPConnection(address, timeout=30)) as connection:
            connection.request(method, f"/v1/{path}", body and json.dumps(body), headers)
            reply = connection.getresponse()
            assert reply.status == 200, reply.read()

    def tap(self, page, user, verb, pool):
        return page.evaluate(TAP, [self.edge, user.token, self.show["room"], verb, pool])

    def put_up(self, title, is_started=True, **terms):
        product = self.products[title]["id"]
        sale = self.host.post(f"{self.path}/sales", {"product": product, **terms})
        if is_started:
            self.host.post(f"/v1/sales/{sale['id']}/start", {})
        return sale

    def viewer(self, name):
        user = self.demo.user(name=name)
        user.post("/v1/me/wallet/top-ups")
        eventually(lambda: user.get("/v1/me/wallet")["balance"], what="the play money")
        return user

    def buy(self, page, user, sku, is_paid=True):
        """Returns the order's id on the edge."""
        won = self.tap(page, user, "reserve", sku)["order"]
        order = user.put(f"/v1/reservations/{won}")
        if is_paid:
            address = user.post("/v1/me/addresses", ADDRESS)["id"]
            user.post(f"/v1/orders/{order['id']}/payment", {"address": address})
        return won


@pytest.fixture
def open_page(browser, demo, request):
    """Opens a page in Chinese. A script error fails the test."""
    request.node.nodes = [demo]
    contexts, problems = [], []

    def open_one(url, user=None, viewport=LAPTOP):
        stored = [{"name": "market.session", "value": json.dumps(user.session)}] if user else []
        context = browser.new_context(
            viewport=viewport, locale="zh-CN", timezone_id="Asia/Shanghai", reduced_motion="reduce",
            device_scale_factor=1.5 if "DOWNPOUR_SCREENSHOTS" in os.environ else 1,
            storage_state={"origins": [{"origin": demo.url, "localStorage": stored}]})
        contexts.append(context)
        context.set_default_timeout(WAIT_MS)
        page = context.new_page()
        page.on("pageerror", lambda error: problems.append(error))
        page.goto(url)
        return page

    yield open_one
    for context in contexts:
        context.close()
    assert not problems


def look(page, name):
    width = page.viewport_size["width"]
    assert page.evaluate("document.documentElement.scrollWidth") == width, f"{name} is too wide"
    if folder := os.environ.get("DOWNPOUR_SCREENSHOTS"):
        page.evaluate("document.getElementById('toast').replaceChildren()")
        page.screenshot(path=Path(folder) / f"{name}.png")


def row(page, title):
    return region(page, "直播商品").get_by_role("listitem").filter(has_text=title)


def put_up_goods(evening, page):
    """Returns the sales of the tea, the dress and the cup."""
    press(page, "添加商品")
    page.get_by_label("商品或车源").select_option(label=f"{HEADPHONES} · ¥399")
    fill(page, {"直播价（元）": "1.99", "数量": "50"})
    press(page, "上架到直播间")
    warning = page.get_by_role("dialog", name="价格远低于原价")
    expect(warning).to_contain_text("少收 ¥19,850.50")
    look(page, "low-price")
    press(warning, "再想想")
    expect(page.get_by_label("直播价（元）")).to_be_focused()
    assert evening.host.get("/v1/me/sales", room=evening.show["room"])["items"] == []
    sizes = [{"id": one["id"], "units": 20, "price": 15_900}
             for one in evening.products[DRESS]["variants"]]
    evening.host.post(f"{evening.path}/start")
    sales = [evening.put_up(TEA, units=10, price=9_900), evening.put_up(DRESS, variants=sizes),
             evening.put_up(CUP, units=1, price=4_400)]
    fill(page, {"直播价（元）": "199"})
    look(page, "add-goods")
    press(page, "上架到直播间")
    expect(row(page, HEADPHONES)).to_contain_text("¥199¥399待开抢")
    page.reload()
    return sales


def rain(evening, page, viewers):
    # The dialog's rain would end after 30 seconds.
    terms = {"amount": 6_600, "count": 10, "countdown": 0, "seconds": 300}
    name = evening.host.post(f"{evening.path}/rains", terms, key())["id"]
    rains = region(page, "红包雨")
    expect(rains).to_contain_text(re.compile("进行中.*已抢 0 / 10 个"))
    won = [evening.tap(page, user, "grab", name)["amount"] for user in viewers]
    expect(rains).to_contain_text(f"已抢 {len(won)} / 10 个已发出 ¥{sum(won) // 100}")
    look(page, "studio-rain")
    evening.staff("POST", f"rains/{name}/close")
    page.reload()
    returned = (6_600 - sum(won)) // 100
    expect(rains).to_contain_text(re.compile(f"已结束.*手气最佳.*已退回 ¥{returned}"))


def pause(evening, page):
    room = evening.show["room"]
    evening.staff("POST", f"shows/{room}/pause")
    expect(page.get_by_role("alert").filter(has_text="平台已暂停")).to_contain_text(TEA)
    expect(row(page, TEA)).to_contain_text("已暂停")
    expect(region(page, "直播商品")).not_to_contain_text("抢购中")
    look(page, f"paused-{page.viewport_size['width']}")
    evening.staff("POST", f"shows/{room}/resume")
    expect(row(page, TEA)).to_contain_text("抢购中")
    expect(page.get_by_text("平台已暂停")).to_have_count(0)


def stop_in_the_console(evening, console, order):
    console.get_by_label("令牌").fill(evening.demo.ready["consoleToken"])
    press(console, "登录")
    expect(console.locator("main")).to_contain_text(re.compile(f"安安.*{TEA}"))
    press(console, "退款")
    dialog = console.get_by_role("dialog")
    expect(fact(dialog, "买家")).to_contain_text("安安")
    look(console, "console-refund")
    press(dialog, "取消")
    evening.staff("POST", "refunds", {"order": order, "fen": 900, "request": "late"})
    console.evaluate(f"location.hash = '#/rooms/{evening.show['room']}'")
    expect(region(console, "最新订单")).to_contain_text(re.compile(f"{DRESS} · M.*老白"))
    expect(console.get_by_role("group", name="成交额")).to_contain_text("¥400.00")
    look(console, "console-show")
    console.evaluate("location.hash = '#/search/降噪'")
    newest = evening.host.get("/v1/me/sales")["items"][0]
    console.get_by_role("link", name=newest["sku"]).click()
    expect(console.get_by_role("heading", level=1)).to_contain_text(HEADPHONES)
    evening.staff("POST", f"stock/{newest['sku']}/close")


def test_an_evening_in_the_studio_and_the_console(demo, open_page):
    evening = Evening(demo)
    url = f"{demo.url}/#/studio/{evening.show['id']}"
    page = open_page(url, evening.host)
    expect(region(page, "直播商品")).to_contain_text("还没有商品")
    look(page, "scheduled")
    tea, dress, cup = put_up_goods(evening, page)
    ann, bai, man = viewers = [evening.viewer(name) for name in ("安安", "老白", "小满")]
    order = evening.buy(page, ann, tea["sku"])
    evening.buy(page, bai, tea["sku"])
    evening.buy(page, man, tea["sku"], is_paid=False)
    evening.buy(page, man, cup["sku"])
    evening.buy(page, bai, dress["variants"][1]["sku"])
    expect(row(page, TEA)).to_contain_text("抢购中剩余 7 / 10已付款 2 · 待付款 1")
    expect(row(page, DRESS)).to_contain_text("S 剩 20 · M 剩 19 · L 剩 20")
    expect(row(page, CUP)).to_contain_text("已抢光")
    expect(fact(page, REVENUE)).to_have_text("¥409")
    press(row(page, DRESS), "讲解")
    expect(page.locator("#sale")).to_contain_text(f"讲解中{DRESS}")
    for name in "直播数据", "直播商品", "红包雨", "最新订单":
        expect(region(page, name)).to_be_in_viewport(ratio=1)
    expect(page.locator(".stage")).to_be_in_viewport(ratio=1)
    assert page.evaluate("document.documentElement.scrollHeight") == LAPTOP["height"]
    rain(evening, page, viewers)
    pause(evening, page)

    count_down(page, "开始秒杀", "0")
    expect(row(page, HEADPHONES)).to_contain_text("抢购中")
    console = open_page(f"{demo.ready['console']}#/orders/{order}")
    stop_in_the_console(evening, console, order)
    console.close()
    expect(fact(page, REVENUE)).to_have_text("¥400")
    expect(fact(page, "已退款")).to_have_text("¥9")
    expect(row(page, HEADPHONES)).to_contain_text("平台已停售")
    look(page, "studio")

    page.set_viewport_size(PHONE)
    for name in "发红包雨", "讲解":
        expect(page.get_by_role("button", name=name, exact=True).first).to_be_in_viewport(ratio=1)
    look(page, "studio-phone")
    pause(evening, page)
    page.set_viewport_size(LAPTOP)
    evening.host.post(f"{evening.path}/end")
    page.reload()
    expect(row(page, TEA)).to_contain_text("已结束售出 2 / 10")
    look(page, "ended")


def test_a_notice_from_before_the_first_visit_is_in_the_browsers_language(demo, open_page):
    seller = demo.user(seller=True)
    seller.put("/v1/me/host", {"introduction": "Tea"})
    demo.operator.post(f"/v1/hosts/{seller.id}/approval")
    page = open_page(f"{demo.url}/#/studio", seller)
    expect(page.locator("#toast")).to_have_text("主播认证已通过，现在可以开播了。")
