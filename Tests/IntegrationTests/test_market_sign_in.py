"""Phone numbers and WeChat, with stand-ins for WeChat, its browser, WeChat Pay and SMS."""

import json
import os
from contextlib import closing

import pytest
from playwright.sync_api import expect, sync_playwright

import providers
from browsers import chromium
from market import PASSWORD, User
from market_demo import Demo
from market_fixtures import Marketplace
from market_shopping import check_out, fund, info, key, money, path, shopper, together
from node import eventually
from sdk import App
from sign_in_providers import SMS, WECHAT_AGENT, WeChat

WAIT_MS = 30_000
expect.set_options(timeout=WAIT_MS)


@pytest.fixture(scope="module")
def module_shop(request):
    pay = providers.WeChatPay()
    pay.name, pay.payouts = "wechat", "pending"
    with pay, WeChat(pay) as wechat, SMS() as sms:
        made = Marketplace(request)
        made.node.stop()
        made.node.env.update({**providers.settings(pay), "DOWNPOUR_CORS_ORIGINS": "*"})
        made.node.start()
        made.settings |= {
            "payment_providers": "alipay,wechat",
            "settlement_days": 0,
            "edge_public_url": f"ws://127.0.0.1:{made.node.port('http')}/v1/ws",
            **wechat.settings(),
            **sms.settings(),
        }
        made.pay, made.wechat, made.sms, made.market = pay, wechat, sms, made.start()
        yield made
        made.close()


@pytest.fixture
def shop(module_shop, request):
    request.node.nodes = [*module_shop.copies, module_shop.node]
    return module_shop


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=chromium(), args=["--no-proxy-server"])


@pytest.fixture
def visit(browser, shop):
    """Opens a page on a phone that remembers nothing; with a nickname, in that user's WeChat."""
    contexts, errors = [], []

    def open_page(place, nickname=None, market=shop.market):
        agent = {"user_agent": WECHAT_AGENT} if nickname else {}
        size = {"width": 375, "height": 740}
        contexts.append(browser.new_context(viewport=size, locale="zh-CN", has_touch=True, **agent))
        contexts[-1].set_default_timeout(WAIT_MS)
        if nickname:
            shop.wechat.install(contexts[-1], shop.node, nickname)
        page = contexts[-1].new_page()
        page.on("pageerror", lambda error: errors.append(error))
        page.goto(f"{market.url}/#/{place}")
        return page

    yield open_page
    for context in contexts:
        context.close()
    assert not errors


def press(scope, name):
    scope.get_by_role("button", name=name, exact=True).click()


def fill(scope, fields):
    for label, text in fields.items():
        scope.get_by_label(label, exact=True).fill(text)


def fact(page, name):
    return page.locator(f"dt:text-is('{name}') + dd")


def look(page, name):
    """DOWNPOUR_SCREENSHOTS names a folder for pictures of the steps."""
    if folder := os.environ.get("DOWNPOUR_SCREENSHOTS"):
        page.screenshot(path=f"{folder}/sign-in-{name}.png")


def enter_code(shop, page, phone):
    fill(page, {"手机号": phone})
    with page.expect_response("**/v1/**codes"):
        press(page, "获取验证码")
    fill(page, {"验证码": shop.sms.code(phone)})


def problem(reply):
    return reply.status, reply.json()["type"].rsplit(":", 1)[1]


def live_show(market):
    host = market.user(seller=True)
    host.put("/v1/me/host", {"introduction": "茶"})
    market.operator.post(f"/v1/hosts/{host.id}/approval")
    show = host.post("/v1/shows", {"title": "新茶专场"})
    host.post(f"/v1/shows/{show['id']}/start")
    fund(market, f"user:{host.id}", 1_000)
    return host, show


def start_rain(host, show):
    terms = {"amount": 500, "count": 5, "countdown": 0, "seconds": 300}
    return host.post(f"/v1/shows/{show['id']}/rains", terms, key())["id"]


def test_two_copies_send_one_signed_code_and_an_outage_loses_nothing(shop):
    guests, phone = [shop.market.guest, shop.start().guest], "13700137000"

    def ask(guest, number=phone):
        return guest.request("POST", "/v1/phone-codes", {"phone": number})

    replies = together(*(lambda guest=guest: ask(guest) for guest in guests * 3))
    assert sorted(reply.status for reply in replies) == [201] + [429] * 5
    assert not any("code" in reply.json() for reply in replies)
    [message] = [one for one in shop.sms.messages if one["phone"] == "+86" + phone]
    assert (message["purpose"], message["expiresIn"]) == ("sign-in", 300)

    def spent():
        metrics = shop.market.operator.request("GET", "/metrics").body
        return int(metrics.split(b"\ndownpour_market_sms_sent ")[1].split()[0])

    before = spent()
    for shop.sms.status, number, expected in (
        (504, "13700137003", (503, "unavailable")),
        (500, "13700137001", (503, "unavailable")),
        (422, "13700137002", (409, "no-sms")),
    ):
        assert problem(ask(guests[0], number)) == expected
    shop.sms.status = 204
    assert spent() == before + 1, "only the message that timed out may have been sent"

    body = {"phone": phone, "code": message["code"]}
    replies = together(
        *(lambda guest=guest: guest.request("POST", "/v1/sessions/phone", body) for guest in guests)
    )
    assert sorted(reply.status for reply in replies) == [201, 409]
    assert len(shop.market.operator.get("/v1/accounts", phone=phone)["items"]) == 1
    assert "1370013700" not in shop.market.log_tail(10**6)
    shop.copies.pop().kill()


def test_wechat_signs_in_only_with_a_fresh_code_of_a_real_user(shop):
    def sign_in(code):
        return shop.market.guest.request("POST", "/v1/sessions/wechat", {"code": code})

    code = shop.wechat.code("阿青🍵")
    account = sign_in(code).json()["account"]
    assert (account["name"], account["verified"]) == ("阿青🍵", True)
    assert shop.wechat.user(shop.market, "阿青🍵").id == account["id"]
    for wrong in code, "x&appid=other":
        assert problem(sign_in(wrong)) == (409, "wechat-code")
    snapshot = shop.wechat.code("微信用户", is_snapshotuser=1)
    assert problem(sign_in(snapshot)) == (409, "wechat-snapshot")
    for nameless in shop.wechat.code("阿红", "snsapi_base"), shop.wechat.code("\x07"):
        assert sign_in(nameless).json()["account"]["name"].startswith("用户")


@pytest.mark.long
def test_the_notice_of_a_queued_withdrawal_comes_when_it_can_be_accepted(shop, monkeypatch):
    market, seller = shop.market, shop.wechat.user(shop.market, "阿兰")
    seller.post("/v1/me/seller")
    fund(market, f"merchant:{seller.id}", 100)
    proof = seller.post("/v1/me/confirmations", {"wechatCode": shop.wechat.code("阿兰")})

    def notices():
        return [one["type"] for one in seller.get("/v1/me/notices")["items"]]

    monkeypatch.setitem(shop.pay.rates, "payout", 0)
    body = {"provider": "wechat", "amount": 100, "confirmation": proof["confirmation"]}
    assert seller.post("/v1/me/withdrawals", body, key())["state"] == "pending"
    assert "withdrawal.pending" not in notices()
    monkeypatch.undo()
    eventually(lambda: "withdrawal.pending" in notices(), 60)


def test_the_edge_gives_a_shows_rain_and_sale_only_to_verified_accounts(shop):
    market = shop.market
    host, show = live_show(market)
    product = market.product(host, {"title": "龙井", "price": 10_000, "stock": 5})
    sale = host.post(f"/v1/shows/{show['id']}/sales", {"product": product["id"], "units": 5})
    host.post(f"/v1/sales/{sale['id']}/start", {})
    rain = start_rain(host, show)
    eventually(lambda: info(market, "STOCK.INFO", sale["sku"])["state"] == "open")
    eventually(lambda: info(market, "RAIN.INFO", rain)["state"] == "open")

    def outcomes(user):
        url = f"ws://127.0.0.1:{shop.node.port('http')}/connection/websocket"
        with closing(App(url, token=user.token)) as app:
            app.connect().subscribe(show["room"])
            grab = app.rpc("rain.grab", id=rain, key="a")
            reservation = app.rpc("stock.reserve", sku=sale["sku"], qty=1, key="b")
            return grab["outcome"], reservation["outcome"]

    user = market.user(verified=False)
    assert outcomes(user) == ("denied", "denied")
    cart = {"goods": [{"sale": sale["id"], "quantity": 1}]}
    assert problem(user.request("POST", "/v1/checkouts", cart, key())) == (403, "unverified")
    link = {"code": shop.wechat.code("老王"), "password": PASSWORD}
    assert outcomes(User(market, user.put("/v1/me/wechat", link))) == ("granted", "reserved")

    # The same WeChat user gets no second share with another account.
    user.post("/v1/me/wechat/removal", {"password": PASSWORD})
    second = shop.wechat.user(market, "老王")
    assert outcomes(second) == ("denied", "denied")
    reply = second.request("POST", "/v1/checkouts", cart, key())
    assert problem(reply) == (403, "duplicate-account")


def test_a_jsapi_payment_is_for_the_linked_openid_alone(shop):
    body = {"provider": "wechat", "amount": 700, "method": "jsapi"}
    unlinked = shop.market.user().request("POST", "/v1/me/payments", body, key())
    assert problem(unlinked) == (409, "not-linked")
    user = shop.wechat.user(shop.market, "阿珍")
    elsewhere = {**body, "provider": "alipay"}
    assert user.problem("POST", "/v1/me/payments", elsewhere, key()) == (400, "method")
    payment = f"/v1/me/payments/{user.post('/v1/me/payments', body, key())['id']}"
    given = json.loads(eventually(lambda: user.get(payment).get("parameters")))
    for nickname, result in ("阿强", "fail"), ("阿珍", "ok"):
        openid = shop.wechat.openid(nickname)
        assert shop.wechat.sheet("getBrandWCPayRequest", given, shop.node, openid) == result
    eventually(lambda: money(shop.market, f"user:{user.id}") == (700, 0))


@pytest.mark.long
def test_inside_wechat_a_seller_pays_withdraws_and_accepts_on_a_later_visit(shop, visit):
    market, wechat = shop.market, shop.wechat
    page = visit("wallet", "小美")
    expect(page.get_by_role("button", name="微信登录")).to_be_visible()
    look(page, "entrance")
    press(page, "微信登录")
    press(page, "充值")
    assert page.url == f"{market.url}/#/wallet"
    expect(page.get_by_label("支付方式").locator("option")).to_have_text(["微信支付"])
    fill(page, {"金额（元）": "60"})
    wechat.answer = "cancel"
    press(page, "确定")
    page.get_by_role("button", name="继续支付").wait_for()
    eventually(lambda: page.title() and wechat.sheets == [("getBrandWCPayRequest", "cancel")])
    look(page, "waiting")
    wechat.answer = "ok"
    press(page, "继续支付")
    expect(fact(page, "可用余额")).to_have_text("¥60")

    seller = wechat.user(market, "小美")
    seller.post("/v1/me/seller")
    car = market.publish(seller, price=200_000)
    buyer = shopper(market, car, fen=car["deposit"])
    [order] = check_out(buyer)
    for step in "payment", "completion":
        buyer.post(path(order, step))
    eventually(lambda: money(market, f"merchant:{seller.id}")[0])
    body = {"provider": "wechat", "amount": 100}
    unconfirmed = seller.request("POST", "/v1/me/withdrawals", body, key())
    assert problem(unconfirmed) == (403, "unconfirmed")

    # This tab has no confirmation, so it goes to WeChat for one, and then opens the form by itself.
    page.evaluate("sessionStorage.clear()")
    page.reload()
    press(page, "提现")
    fill(page, {"金额（元）": "54"})
    page.get_by_label("提现到").select_option("wechat")
    look(page, "withdrawal")
    press(page, "确定")
    page.get_by_role("button", name="确认收款").wait_for()
    page.context.close()
    assert "withdrawal.pending" in [one["type"] for one in seller.get("/v1/me/notices")["items"]]

    page = visit("wallet", "小美")
    press(page, "微信登录")
    page.get_by_role("button", name="确认收款").wait_for()
    look(page, "acceptance")
    press(page, "确认收款")
    expect(page.get_by_role("listitem").filter(has_text="提现 ¥54")).to_contain_text("已到账")
    assert wechat.sheets[-2:] == [("config", "ok"), ("requestMerchantTransfer", "ok")]
    assert sorted(shop.pay.bill().values())[0] == -5_400


@pytest.mark.long
def test_a_phone_user_pays_inside_wechat_then_links_it_and_deletes_the_account(shop, visit):
    market = shop.market
    page = visit("wallet", "小李")
    enter_code(shop, page, "13600136000")
    press(page, "登录")
    press(page, "充值")
    fill(page, {"金额（元）": "5"})
    press(page, "确定")
    expect(fact(page, "可用余额")).to_have_text("¥5")
    [account] = market.operator.get("/v1/accounts", phone="13600136000")["items"]
    assert not account["wechat"]

    # A stranger's link with the stranger's code changes nothing.
    page.goto(f"{market.url}/?code={shop.wechat.code('骗子')}&state=1#/account")
    press(page, "绑定微信")
    press(page, "确定")
    page.get_by_role("button", name="解绑微信").wait_for()
    look(page, "account")
    assert shop.wechat.user(market, "小李").id == account["id"]

    press(page, "注销账号")
    page.get_by_label("如果还有余额").select_option("yes")
    press(page, "确定")
    expect(page.locator("#toast")).to_have_text("账号已注销")
    assert market.operator.get("/v1/accounts", phone="13600136000")["items"] == []


@pytest.mark.long
def test_the_visitor_pays_for_an_account_that_is_linked_to_another_wechat(shop, visit):
    user = shop.market.user()
    user.put("/v1/me/wechat", {"code": shop.wechat.code("妈妈"), "password": PASSWORD})
    page = visit("sign-in?by=email&next=/wallet", "女儿")
    fill(page, {"邮箱": f"\u202d{user.email}\u202c", "密码": PASSWORD})
    press(page, "登录")
    press(page, "充值")
    fill(page, {"金额（元）": "\u200e5"})
    press(page, "确定")
    expect(fact(page, "可用余额")).to_have_text("¥5")


@pytest.mark.long
def test_the_room_tells_an_unverified_viewer_who_then_links_a_number_and_wins(shop, visit):
    host, show = live_show(shop.market)
    viewer = shop.market.user(verified=False)
    page = visit(f"sign-in?by=email&next=/shows/{show['id']}")
    fill(page, {"邮箱": viewer.email, "密码": PASSWORD})
    press(page, "登录")
    note = page.locator("a[href='#/account']", has_text="验证")
    expect(note).to_be_visible()
    look(page, "room")
    note.click()
    press(page, "绑定手机号")
    enter_code(shop, page, "13500135000")
    fill(page, {"登录密码": PASSWORD})
    look(page, "link")
    press(page, "确定")
    page.get_by_role("button", name="更换手机号").wait_for()

    start_rain(host, show)
    page.goto(f"{shop.market.url}/#/shows/{show['id']}")
    page.get_by_role("button", name="抢红包", exact=True).first.dispatch_event("click")
    expect(page.locator("#won")).to_contain_text("抢到")
    expect(note).to_have_count(0)


@pytest.mark.long
def test_the_demo_has_stand_ins_for_both(visit, tmp_path):
    demo = Demo(tmp_path).start()
    try:
        page = visit("account", market=demo)
        press(page, "微信登录")
        fill(page, {"微信昵称": "小美"})
        press(page, "允许")
        expect(fact(page, "昵称")).to_have_text("小美")
        press(page, "绑定手机号")
        fill(page, {"手机号": "13800138000"})
        press(page, "获取验证码")
        expect(page.get_by_label("验证码", exact=True)).not_to_have_value("")
        press(page, "确定")
        expect(page.get_by_role("region", name="登录方式")).to_contain_text("138****8000")
    finally:
        demo.stop()
