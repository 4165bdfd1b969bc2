"""A shop without cars, inside WeChat on a phone: from signing in to a returned dress.

Each step has a browser of its own, and only what a phone keeps on disk passes to the next one.
With DOWNPOUR_SCREENSHOTS set to a directory, it saves the pictures of each step there.
"""

import os
import re
import subprocess
from contextlib import contextmanager
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect, sync_playwright

import providers
from browsers import chromium
from market import TOKEN_KEY
from node import Node, eventually
from sign_in_providers import WECHAT_AGENT, WeChat
from test_market_show import confirm, count_down, look, menu, tab
from test_market_storefront import WAIT_MS, fact, fill, follow, press, region

HOST, BUYER = "阿青的衣橱", "小美"
SHOW, DRESS = "夏装上新专场", "法式碎花连衣裙"
ADDRESS = {
    "收货人": "王小美",
    "手机号": "13800138000",
    "所在地区": "上海市 徐汇区",
    "详细地址": "桂花路 8 号",
}
# Words that only a shop with cars has. A cart is 购物车.
CAR_WORDS = re.compile("(?<!购物)车|试驾|估价|优惠券|定金|特价")


class Shop:
    def __init__(self, marketplace, playwright, wechat):
        self.playwright, self.wechat = playwright, wechat
        self.node = marketplace.node
        ports = {name: self.node.port(name) for name in ("http", "resp")}
        self.market = marketplace.start(
            cars="false",
            payment_providers="wechat",
            edge_public_url=f"ws://127.0.0.1:{ports['http']}/v1/ws",
            **wechat.settings(),
        )
        # The node must admit the market's origin, which is known only now.
        self.node.kill()
        self.node = marketplace.node = Node(
            self.node.directory,
            *("--cores", "1", "--cors-origins", self.market.url),
            *("--http", f"127.0.0.1:{ports['http']}", "--resp", f"127.0.0.1:{ports['resp']}"),
            env={"DOWNPOUR_TOKEN_KEY": TOKEN_KEY, **providers.settings(wechat.pay)},
        ).start()
        eventually(lambda: self.market.guest.get("/readyz")["edge"] == "reachable")
        self.stream = f"http://localhost:{self.market.port}/live.webm"
        self.film, self.disks = b"", {}

    @contextmanager
    def phone(self, nickname, path=""):
        """Starts this user's WeChat at a page of the shop, and closes the whole browser after."""
        browser = self.playwright.chromium.launch(
            executable_path=chromium(), args=["--no-proxy-server"]
        )
        try:
            context = browser.new_context(
                user_agent=WECHAT_AGENT,
                viewport={"width": 390, "height": 844},
                device_scale_factor=2 if "DOWNPOUR_SCREENSHOTS" in os.environ else 1,
                locale="zh-CN",
                timezone_id="Asia/Shanghai",
                has_touch=True,
                is_mobile=True,
                reduced_motion="reduce",
                storage_state=self.disks.get(nickname),
            )
            context.set_default_timeout(WAIT_MS)
            self.wechat.install(context, self.node, nickname)
            context.route(
                self.stream, lambda route: route.fulfill(body=self.film, content_type="video/webm")
            )
            page, problems = context.new_page(), []
            page.on("pageerror", lambda error: problems.append(error))
            page.on("console", lambda line: line.type == "error" and problems.append(line.text))
            page.goto(f"{self.market.url}/#/{path}")
            yield page
            assert not problems
            self.disks[nickname] = context.storage_state()
        finally:
            browser.close()


@pytest.fixture
def shop(marketplace):
    with providers.WeChatPay() as pay, WeChat(pay) as wechat, sync_playwright() as playwright:
        pay.name = "wechat"
        yield Shop(marketplace, playwright, wechat)


def see(page, name):
    assert not CAR_WORDS.findall(page.locator("body").inner_text()), name
    look(page, f"wechat-{name}")


def photograph(page, url, height):
    camera = page.context.new_page()
    camera.set_content(
        '<meta name=viewport content="width=device-width"><body style="margin:0">'
        f'<img src="{url}" style="width:390px;height:{height}px;object-fit:cover">'
    )
    image = camera.locator("img").screenshot()
    camera.close()
    return image


def picture(page, market):
    image = photograph(page, f"{market.url}/v1/photos/drawing-dress-345", 390)
    return {"name": "dress.png", "mimeType": "image/png", "buffer": image}


def film(page, market):
    """Two minutes of the stage's backdrop, in place of a host's camera."""
    still = photograph(page, f"{market.url}/store/stage.svg", 844)
    encoder = "ffmpeg -v error -r 2 -i - -vf scale=390:844,loop=240:1 -pix_fmt yuv420p"
    options = "-c:v libvpx -deadline realtime -b:v 2M -g 240 -f webm -"
    command = f"{encoder} {options}".split()
    return subprocess.run(command, input=still, stdout=subprocess.PIPE, check=True).stdout


def prepare_show(shop):
    """The host signs in, applies, and publishes the dress. Returns the studio's path."""
    market, desk = shop.market, shop.market.operator
    with shop.phone(HOST, "studio") as page:
        press(page, "微信登录")
        fill(page, {"介绍一下你和你的商品": "杭州女装工作室，自己设计打版。"})
        press(page, "提交申请")
        expect(page.locator("main")).to_contain_text("申请已提交")
        shop.film = film(page, market)
    (host,) = desk.get("/v1/hosts", state="pending")["items"]
    desk.post(f"/v1/hosts/{host['id']}/approval")

    with shop.phone(HOST) as page:
        photo = picture(page, market)
        menu(page, "商品管理")
        press(page, "发布商品")
        fill(page, {"商品名称": DRESS, "商品详情": "收腰中长款，垂感好。", "价格（元）": "299"})
        fill(page, {"运费（元）": "8", "满额包邮（元）": "299"})
        for size in "SML":
            press(page, "添加规格（尺码、颜色）")
            fill(page.locator(".variant-row").last, {"规格": size, "库存": "10"})
        page.get_by_label("添加图片").set_input_files(photo)
        expect(page.locator(".photo-tiles img")).to_have_count(1)
        see(page, "publish")
        press(page, "确定")
        expect(region(page, "我的商品")).to_contain_text("审核中")
    (dress,) = desk.get("/v1/product-reviews")["items"]
    desk.post(f"/v1/products/{dress['id']}/approval", {"revision": 1})

    with shop.phone(HOST, "studio") as page:
        fill(page, {"直播标题": SHOW, "播放地址": shop.stream})
        page.get_by_label("添加图片").set_input_files(photo)
        expect(page.locator(".photo-tiles img")).to_have_count(1)
        press(page, "创建直播")
        press(page, "添加商品")
        fill(page, {f"{size} 价格（元）": "159" for size in "SML"})
        fill(page, {"S 数量": "1", "M 数量": "5", "L 数量": "5", "每人限购": "2"})
        press(page, "上架到直播间")
        press(page, "讲解")
        expect(page.get_by_role("button", name="结束讲解")).to_be_visible()
        confirm(page, "开始直播")
        expect(page.locator("#sale")).to_contain_text(f"讲解中{DRESS}")
        see(page, "studio")
        return urlsplit(page.url).fragment[1:]


def join(shop, studio):
    """The buyer comes after the pin, and signs in from the room. Returns the room's path."""
    with shop.phone(BUYER) as page:
        expect(region(page, "正在直播")).to_contain_text(SHOW)
        follow(page, SHOW)
        expect(page.locator("#sale")).to_contain_text(f"讲解中{DRESS}")
        press(page, "登录后聊天、抢红包")
        expect(page.get_by_role("button", name="微信登录")).to_be_visible()
        see(page, "sign-in")
        press(page, "微信登录")
        expect(page.locator("#status")).to_have_attribute("data-status", "live")
        expect(page.locator("#sale")).to_contain_text("即将开抢")
        expect(page.locator("#verify")).to_have_count(0)
        press(page, "礼物")
        expect(page.locator("#catalogue button")).to_have_count(4)
        press(page, "关闭")

        with shop.phone(HOST, studio) as host:
            press(host, "结束讲解")
            expect(page.locator("#sale")).to_be_hidden()
            press(host, "讲解")
            expect(page.locator("#sale")).to_contain_text("讲解中")
            count_down(host, "开始秒杀", "0")
            expect(page.locator("#sale")).to_contain_text("马上抢")
        return urlsplit(page.url).fragment[1:]


def watch(page):
    """Waits for the picture, and marks its element, which a redrawn room would lose."""
    video = page.locator("video")
    expect(video).to_have_js_property("videoWidth", 390)
    video.evaluate("(video) => { video.dataset.first = '' }")
    expect(page.locator("#status")).to_have_attribute("data-status", "live")


def buy(shop, room):
    with shop.phone(BUYER) as page:
        expect(region(page, "在售好物")).to_contain_text(DRESS)
        see(page, "home")
        follow(page, DRESS)
        expect(page.get_by_role("link", name="去直播间抢")).to_be_visible()
        see(page, "product")
        follow(page, "去直播间抢")
        watch(page)
        see(page, "room")
        press(page.locator("#sale"), "马上抢")
        sheet = page.locator("dialog.sheet")
        press(sheet, "立即购买")
        expect(sheet.get_by_role("alert")).to_have_text("请先选择规格")
        sheet.get_by_label("S", exact=True).check()
        expect(sheet.get_by_role("button", name="增加")).to_be_disabled()
        sheet.get_by_label("M", exact=True).check()
        expect(sheet).to_contain_text("合计（含运费 ¥8）¥167")
        press(sheet, "增加")
        expect(sheet).to_contain_text("合计¥318")
        see(page, "choose")
        press(sheet, "立即购买")
        expect(fact(sheet, "合计")).to_have_text("¥318")

    # The buyer cancels WeChat's sheet. The order still waits when they come back.
    with shop.phone(BUYER, room) as page:
        watch(page)
        expect(page.locator("#sale")).to_contain_text("为你保留")
        see(page, "reserved")
        press(page.locator("#sale"), "去付款")
        fill(page, ADDRESS)
        see(page, "address")
        shop.wechat.answer = "cancel"
        press(page, "立即付款")
        eventually(lambda: page.evaluate("1") and shop.wechat.sheets, what="WeChat's sheet")
        see(page, "cancelled")

    with shop.phone(BUYER, room) as page:
        watch(page)
        press(page.locator("#sale"), "去付款")
        expect(page.get_by_label("收货地址")).to_contain_text("桂花路 8 号")
        shop.wechat.answer = "ok"
        press(page, "立即付款")
        expect(page.get_by_role("dialog", name="付款成功")).to_be_visible()
        see(page, "paid")
        press(page, "继续看直播")
        video = page.locator("video[data-first]")
        seconds = video.evaluate("(video) => video.currentTime")
        expect(video).not_to_have_js_property("currentTime", seconds)

        # The limit holds over all sizes.
        press(page.locator("#sale"), "马上抢")
        page.get_by_label("L", exact=True).check()
        press(page, "立即购买")
        expect(page.locator("dialog.sheet").get_by_role("alert")).to_have_text("超过了限购数量")
    assert [result for _, result in shop.wechat.sheets] == ["cancel", "ok"]


@contextmanager
def order_of(shop, nickname):
    with shop.phone(nickname) as page:
        menu(page, "卖出的订单" if nickname == HOST else "我的订单")
        follow(page, DRESS)
        expect(page.get_by_role("heading", name="订单详情")).to_be_visible()
        yield page


def ship_and_return(shop):
    with order_of(shop, HOST) as page:
        expect(fact(page, "收货地址")).to_contain_text("桂花路 8 号")
        confirm(page, "发货", {"快递公司": "顺丰", "运单号": "SF1380042917365"})
        expect(fact(page, "物流状态")).to_have_text("已发货")
    with order_of(shop, BUYER) as page:
        expect(fact(page, "运单号")).to_contain_text("SF1380042917365")
        see(page, "shipped")
        photo = picture(page, shop.market)
        press(page, "退货退款")
        fill(page, {"申请原因": "腰围偏小，穿不下"})
        page.get_by_label("凭证图片").set_input_files(photo)
        see(page, "request")
        press(page, "确定")
        expect(fact(page, "进度")).to_have_text("等待卖家处理")
    with order_of(shop, HOST) as page:
        expect(page.get_by_alt_text("买家凭证")).to_be_visible()
        confirm(page, "同意退货", {"退货地址": "阿青 13900139000 杭州市上城区 九堡路 12 号"})
        expect(fact(page, "进度")).to_have_text("等待买家寄回")
    with order_of(shop, BUYER) as page:
        expect(fact(page, "退货地址")).to_contain_text("九堡路 12 号")
        see(page, "send-back")
        confirm(page, "填写退货单号", {"快递公司": "圆通", "运单号": "YT7719203348561"})
        expect(fact(page, "进度")).to_have_text("等待卖家收货")
    with order_of(shop, HOST) as page:
        confirm(page, "确认收到退货")
        expect(fact(page, "进度")).to_have_text(re.compile("退款中|已退款"))


def get_the_money_back(shop):
    pay, desk = shop.wechat.pay, shop.market.operator
    (refund,) = eventually(
        lambda: [trade for trade in pay.trades.values() if trade.kind == "refund"],
        what="the refund at WeChat Pay",
    )
    assert refund.fen == 31_800
    assert pay.notify(shop.node, pay.pay(refund.id)).status == 200
    eventually(lambda: desk.get("/v1/orders", role="operator")["items"][0]["refunded"] == 31_800)
    with order_of(shop, BUYER) as page:
        expect(fact(page, "进度")).to_have_text("已退款")
        expect(fact(page, "已退款")).to_have_text("¥318")
        expect(fact(page, "物流状态")).to_have_text("已退回")
        see(page, "refunded")
        tab(page, "消息")
        follow(page, "系统通知")
        expect(page.get_by_role("log")).to_contain_text("退款")
        see(page, "notices")
        tab(page, "我的")
        expect(page.get_by_role("navigation", name="常用功能")).to_be_visible()
        see(page, "account")


@pytest.mark.long
def test_from_signing_in_to_a_returned_dress(shop):
    buy(shop, join(shop, prepare_show(shop)))
    ship_and_return(shop)
    get_the_money_back(shop)
