"""A whole show in Chromium, in Chinese and at a phone's size, from registration to withdrawal.

With DOWNPOUR_SCREENSHOTS set to a directory, it saves a picture of each step there.
"""

import os
import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

import test_market_storefront as storefront
from market import PASSWORD, User
from node import eventually
from test_market_storefront import WAIT_MS, fact, fill, follow, press, region

browser, demo = storefront.browser, storefront.demo

TITLE, PRODUCT = "春茶上新专场", "明前龙井 250g"

# Films the stage's backdrop, in place of a host's camera.
RECORD = """async () => {
  const image = Object.assign(new Image(), { src: "/store/stage.svg" });
  await image.decode();
  const canvas = Object.assign(document.createElement("canvas"), { width: 390, height: 844 });
  const context = canvas.getContext("2d");
  const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: "video/webm" });
  const timer = setInterval(() => context.drawImage(image, 0, 0, 390, 844), 100);
  const parts = [];
  recorder.ondataavailable = ({ data }) => data.size && parts.push(data) === 4 && recorder.stop();
  recorder.start(100);
  await new Promise((resolve) => (recorder.onstop = resolve));
  clearInterval(timer);
  return [...new Uint8Array(await new Blob(parts).arrayBuffer())];
}"""


@pytest.fixture
def phone(browser, demo, request):
    """Opens a page on a new phone. A script error or a console error fails the test."""
    request.node.nodes = [demo]
    contexts, problems = [], []

    def open_page(path):
        context = browser.new_context(
            viewport={"width": 390, "height": 844},
            device_scale_factor=2 if "DOWNPOUR_SCREENSHOTS" in os.environ else 1,
            locale="zh-CN",
            timezone_id="Asia/Shanghai",
            has_touch=True,
            reduced_motion="reduce",
        )
        contexts.append(context)
        context.set_default_timeout(WAIT_MS)
        page = context.new_page()
        page.on("pageerror", lambda error: problems.append(error))
        page.on("console", lambda line: line.type == "error" and problems.append(line.text))
        page.goto(f"{demo.url}/#/{path}")
        return page

    yield open_page
    for context in contexts:
        context.close()
    assert not problems


def look(page, name):
    assert page.evaluate("document.documentElement.scrollWidth") == 390, f"{name} is too wide"
    if folder := os.environ.get("DOWNPOUR_SCREENSHOTS"):
        page.evaluate("document.getElementById('toast').replaceChildren()")
        page.screenshot(path=Path(folder) / f"{name}.png")


def tab(page, name):
    follow(page.get_by_role("navigation", name="主导航"), name)


def menu(page, name):
    tab(page, "我的")
    follow(page.get_by_role("navigation", name="常用功能"), name)


def confirm(page, button, fields=None):
    press(page, button)
    dialog = page.locator("dialog.modal")
    fill(dialog, fields or {})
    press(dialog, "确定")
    expect(dialog).to_have_count(0)


def count_down(host, button, seconds, fields=None, mode=None):
    """Starts a sale or a rain through its dialog."""
    press(host, button)
    dialog = host.locator("dialog.modal")
    fill(dialog, fields or {})
    dialog.get_by_label("倒计时").select_option(seconds)
    if mode:
        dialog.get_by_label("玩法").select_option(label=mode)
    press(dialog, "确定")
    expect(dialog).to_have_count(0)


def register(page, name, email):
    fill(page, {"昵称": name, "邮箱": email, "密码": PASSWORD})
    press(page, "注册")
    expect(page.get_by_label("昵称")).to_have_count(0)


def api(demo, page):
    return User(demo, page.evaluate("JSON.parse(localStorage['market.session'])"))


def say(page, text):
    expect(page.locator("#status")).to_have_attribute("data-status", "live")
    page.get_by_label("发评论").fill(text)
    press(page, "发送")


def line(page, text):
    return page.locator("#chat li", has_text=text)


def become_host(demo, host, desk, email="qing@example.com"):
    register(host, "茶姑娘阿青", email)
    expect(region(host, "正在直播")).to_contain_text("小林严选")
    look(host, "home")
    menu(host, "主播中心")
    fill(host, {"介绍一下你和你的商品": "杭州茶农，自家茶园直发。"})
    press(host, "提交申请")
    expect(host.locator("main")).to_contain_text("申请已提交")
    fill(desk, {"邮箱": demo.ready["operatorEmail"], "密码": demo.ready["operatorPassword"]})
    press(desk, "登录")
    press(desk, "通过")
    expect(host.get_by_label("直播标题")).to_be_visible()

    menu(host, "我的钱包")
    confirm(host, "充值", {"金额（元）": "1.2万"})
    press(host, "确认支付")
    expect(fact(host, "可用余额")).to_have_text("¥1.2万")


def prepare_show(demo, host, stream, draw=""):
    menu(host, "商品管理")
    press(host, "发布商品")
    fill(host, {"商品名称": PRODUCT, "价格（元）": "268", "库存": "50"})
    camera = host.context.new_page()
    camera.set_viewport_size({"width": 400, "height": 300})
    sample = demo.guest.get("/v1/shows")["items"][0]["cover"]
    camera.set_content(f'<img width=384 src="{demo.url}/v1/photos/{sample}">')
    photo = {
        "name": "tea.png",
        "mimeType": "image/png",
        "buffer": camera.locator("img").screenshot(),
    }
    camera.close()
    host.get_by_label("添加图片").set_input_files(photo)
    expect(host.get_by_role("button", name="删除")).to_be_visible()
    press(host, "确定")
    expect(host.get_by_text("审核通过后即可开售")).to_be_visible()
    demo.approve_goods()
    menu(host, "主播中心")
    fill(host, {"直播标题": TITLE, "播放地址": stream})
    press(host, "创建直播")
    press(host, "添加商品")
    fill(host, {"直播价（元）": "99", "数量": "1"})
    host.get_by_label("抢购方式").select_option(draw)
    press(host, "上架到直播间")
    expect(region(host, "直播商品")).to_contain_text("待开抢")


def gather(host, ann, bob):
    register(ann, "安安", "an@example.com")
    tab(ann, "直播")
    follow(region(ann, "直播预告"), TITLE)
    press(ann, "关注")
    expect(ann.get_by_role("button", name="已关注")).to_be_visible()
    follow(ann, "退出直播间")

    # A guest waits in the room, and comes back to it after registering.
    bob.reload()
    follow(bob, TITLE)
    press(bob, "登录后聊天、抢红包")
    follow(bob.locator("main"), "注册")
    register(bob, "老白", "bai@example.com")
    expect(bob.locator("#notice")).to_contain_text("开播")

    confirm(host, "开始直播")
    tab(ann, "消息")
    expect(ann.locator("main")).to_contain_text("你关注的 茶姑娘阿青 开播了")
    look(ann, "inbox")
    follow(ann, "系统通知")
    follow(ann.get_by_role("listitem").filter(has_text="开播了"), "查看详情")
    for viewer in (ann, bob):
        expect(viewer.locator("video")).to_have_js_property("videoWidth", 390)
        viewer.locator("video").evaluate("(video) => { video.loop = true; video.play() }")
        expect(viewer.locator("#notice")).to_be_hidden()


def chat_and_rain(host, ann, bob):
    """Returns what Ann has won, in fen."""
    say(host, "今年头采的龙井，马上开抢！")
    press(line(host, "今年头采"), "茶姑娘阿青")
    press(host, "置顶")
    expect(ann.locator("#pin")).to_contain_text("茶姑娘阿青：今年头采")
    say(ann, "去年买过，特别香")
    say(bob, "蹲一个秒杀")
    expect(line(bob, "特别香")).to_contain_text("安安")

    count_down(host, "发红包雨", "0", {"总金额（元）": "66", "红包个数": "2"})
    won = []
    for viewer in (ann, bob):
        viewer.locator(".packet").last.dispatch_event("pointerdown")
        expect(viewer.locator("#won")).to_contain_text("抢到")
        won.append(round(100 * float(viewer.locator("#won").text_content().split("¥")[1])))
    assert sum(won) == 6_600
    expect(region(host, "红包雨")).to_contain_text("已抢完已抢 2 / 2 个已发出 ¥66")
    press(bob, "手气榜")
    expect(bob.locator("#winners li")).to_have_count(2)
    expect(bob.locator("#winners")).to_contain_text("安安")
    look(bob, "winners")
    press(bob, "关闭")
    return won[0]


def sell(host, ann, bob, won):
    press(host, "预热")
    count_down(host, "开始秒杀", "5")
    expect(ann.locator("#sale")).to_contain_text(f"{PRODUCT}¥99¥268")

    expect(ann.locator(".win")).to_have_css("opacity", "0")
    giver, other = (ann, bob) if won >= 3_300 else (bob, ann)
    expect(giver.locator("#balance")).not_to_have_text("¥0.00")
    press(giver, "礼物")
    press(giver, "灯笼 ¥18.00")
    expect(other.locator("#gift-feed")).to_contain_text("送出 灯笼")
    look(other, "room")
    press(giver, "关闭")

    press(ann, "马上抢")
    expect(bob.locator("#sale")).to_contain_text("已抢光")
    address = {
        "收货人": "安安",
        "手机号": "13800000000",
        "所在地区": "上海市 徐汇区",
        "详细地址": "桂花路 8 号",
    }
    fill(ann, address)
    look(ann, "payment")
    press(ann, "立即付款")
    press(ann, "确认支付")
    # The order's notice may replace the page's message at once. The stage has a toast of its own.
    expect(ann.locator("body > #toast")).to_contain_text(re.compile("支付成功|付款成功"))
    follow(ann, "退出直播间")
    expect(fact(host, "成交额（已扣退款）")).to_have_text("¥99")
    host.evaluate("scrollTo(0, 0)")
    look(host, "studio")

    press(line(host, "蹲一个"), "老白")
    press(host, "禁言 5 分钟")
    expect(bob.locator("#muted")).to_contain_text("你已被禁言")
    confirm(host, "结束直播")
    expect(bob.locator("#notice")).to_have_text("直播已结束")


def deliver_and_withdraw(demo, host, ann):
    expect(host.locator("main .badge").first).to_have_text("已结束")
    follow(region(host, "最新订单"), "安安")
    expect(fact(host, "收货地址")).to_contain_text("桂花路 8 号")
    confirm(host, "发货", {"快递公司": "顺丰", "运单号": "SF1380042917365"})
    tab(ann, "消息")
    follow(ann, "系统通知")
    follow(ann.get_by_role("listitem").filter(has_text="SF1380042917365"), "查看详情")
    expect(fact(ann, "运单号")).to_have_text("顺丰 SF1380042917365")
    look(ann, "order")
    confirm(ann, "确认收货")

    seller = api(demo, host)
    earned = eventually(lambda: seller.get("/v1/me/earnings")["sales"], what="the earnings")
    assert earned == 9_900 * 9 // 10
    menu(host, "我的钱包")
    # The top-up, less the rain, plus half of the gift.
    expect(fact(host, "可用余额")).to_have_text("¥11,943")
    confirm(
        host, "提现", {"金额（元）": "89.1", "收款账号": "qing@example.com", "登录密码": PASSWORD}
    )
    expect(fact(host, "货款收入")).to_have_text("¥0")
    eventually(
        lambda: (
            [one["state"] for one in seller.get("/v1/me/payments")["items"]] == ["succeeded"] * 2
        ),
        what="the payout",
    )
    look(host, "wallet")


def ask_customer_service(bob, desk):
    follow(bob, "退出直播间")
    menu(bob, "联系客服")
    fill(bob, {"消息内容": "没抢到，还会补货吗？"})
    press(bob, "发送")
    expect(bob.get_by_role("log")).to_contain_text("还会补货吗")
    follow(desk.locator("#sections"), "用户")
    follow(desk, "回复")
    fill(desk, {"消息内容": "下周五还有一场。"})
    press(desk, "发送")
    expect(bob.get_by_role("log")).to_contain_text(re.compile("还会补货吗.*下周五"))
    look(bob, "support")


@pytest.mark.long
def test_the_demos_own_show_has_a_rain_and_goods(demo, phone):
    page = phone("register?next=/shows/1")
    register(page, "小雨", "yu@example.com")
    page.locator(".packet").last.dispatch_event("pointerdown")
    expect(page.locator("#won")).to_contain_text("抢到")
    look(page, "rain")
    press(page, "全部商品")
    expect(page.locator("#products section")).to_have_count(5)
    look(page, "products")
    press(region(page.locator("#products"), "龙泉青瓷杯"), "马上抢")
    press(page, "立即购买")
    expect(fact(page, "合计")).to_have_text("¥44")
    press(page.locator("dialog.sheet"), "关闭")
    expect(page.locator("#sale")).to_contain_text(re.compile("龙泉青瓷杯.*为你保留"))
    press(page.get_by_role("dialog", name="全部商品"), "关闭")
    press(page.locator("#sale"), "取消")
    press(page, "确定")
    expect(page.locator("#sale")).to_contain_text("讲解中法式碎花连衣裙")
    say(page, "抢到了")
    expect(line(page, "抢到了")).to_have_count(1)


@pytest.mark.long
def test_a_host_offers_a_lucky_bag_waves_and_a_sale_by_draw(demo, phone):
    host, ann, desk = map(phone, ["register", "register", "manage/hosts"])
    become_host(demo, host, desk, "bo@example.com")
    prepare_show(demo, host, "", draw="10")
    expect(region(host, "直播商品")).to_contain_text("抽签购")
    confirm(host, "开始直播")
    register(ann, "小满", "man@example.com")
    ann.goto(host.url.replace("studio", "shows"))
    expect(ann.locator("#status")).to_have_attribute("data-status", "live")

    def rain(mode, amount, count):
        count_down(host, "发红包雨", "0", {"总金额（元）": amount, "红包个数": count}, mode)

    rain("福袋，5 分钟后开奖", "8.88", "1")
    look(host, "studio-draws")
    ann.locator("#lucky-bag").tap()
    press(ann, "参与抽奖")
    expect(region(host, "抽奖进度")).to_contain_text("1 人参与")
    press(host, "延长 1 分钟")
    expect(ann.locator("#bag-clock")).to_contain_text("5:")
    confirm(host, "立即开奖")
    expect(ann.locator("#bag-status")).to_have_text("恭喜，抽中 ¥8.88")
    expect(ann.locator("#bag-winners")).to_have_text("小满¥8.88")
    press(ann, "关闭")

    rain("分 3 波抽奖，每波 5 秒", "3", "3")
    ann.locator(".packet").last.dispatch_event("pointerdown")
    expect(ann.locator("#won")).to_contain_text("抢到")
    look(ann, "shop-waves")

    count_down(host, "开始秒杀", "0")
    press(ann, "报名抽签")
    expect(ann.locator("#sale")).to_contain_text("已报名")
    look(ann, "shop-sale")
    expect(fact(ann, "合计")).to_have_text("¥99")
    confirm(host, "结束直播")


def test_a_show_from_registration_to_delivery_and_withdrawal(demo, phone):
    host, ann, bob, desk = map(phone, ["register", "register", "live", "manage/hosts"])
    # Another origin than the shop's, as a video service has. The browser's route answers for it.
    stream, film = f"http://localhost:{demo.port}/live.webm", bytes(desk.evaluate(RECORD))
    for page in (host, ann, bob):
        page.route(stream, lambda route: route.fulfill(body=film, content_type="video/webm"))
    become_host(demo, host, desk)
    prepare_show(demo, host, stream)
    gather(host, ann, bob)
    won = chat_and_rain(host, ann, bob)
    sell(host, ann, bob, won)
    deliver_and_withdraw(demo, host, ann)
    ask_customer_service(bob, desk)
