"""The storefront, in headless Chromium against `downpour market demo`."""

import json
import re
import shutil
import tempfile
from pathlib import Path

import pytest
from playwright.sync_api import expect, sync_playwright

from browsers import chromium
from market import PASSWORD, TOKEN_KEY, User
from market_demo import Demo
from node import Node, eventually

WAIT_MS = 30_000
expect.set_options(timeout=WAIT_MS)

MARKUP = "<img src=x onerror=alert(1)><b>&amp;</b>"
# A name that is not localhost makes the page an insecure context, as it is on another machine.
HOST = "market.test"
ADDRESS = {"name": "Ann", "phone": "13800000000", "region": "Hangzhou", "street": "1 Lake Road"}
DESKTOP, PHONE = {"width": 1280, "height": 900}, {"width": 375, "height": 740}


@pytest.fixture(scope="module")
def demo():
    directory = Path(tempfile.mkdtemp(prefix="dp-", dir="/var/tmp"))
    made = Demo(directory)
    yield made.start()
    code = made.stop()
    shutil.rmtree(directory, ignore_errors=True)
    assert code == 0


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(
            executable_path=chromium(),
            args=[f"--host-resolver-rules=MAP {HOST} 127.0.0.1", "--no-proxy-server"],
        )


@pytest.fixture
def visit(browser, demo, request):
    """Opens a page in a browser of its own. Any console error fails the test, except for the
    replies whose statuses are `expected`."""
    request.node.nodes = [demo]
    contexts, problems = [], []
    base = f"http://{HOST}:{demo.port}/"

    def open_page(path="", user=None, expected=(), viewport=DESKTOP):
        def check(message):
            if message.type == "error" and not any(
                f"status of {status}" in message.text for status in expected
            ):
                problems.append(f"{message.text} at {message.location['url']}")

        stored = [{"name": "market.session", "value": json.dumps(user.session)}] if user else []
        state = {"origins": [{"origin": base.rstrip("/"), "localStorage": stored}]}
        contexts.append(browser.new_context(viewport=viewport, storage_state=state))
        contexts[-1].set_default_timeout(WAIT_MS)
        page = contexts[-1].new_page()
        page.on("console", check)
        page.on("pageerror", lambda error: problems.append(error))
        page.on("dialog", lambda dialog: (problems.append(dialog.message), dialog.dismiss()))
        # The page asks only the shop, and the edge for the user's route.
        allowed = re.compile(rf"{re.escape(base)}|http://127\.0\.0\.1:\d+/v1/nodes$")
        page.on("request", lambda sent: allowed.match(sent.url) or problems.append(sent.url))
        page.goto(f"{base}#/{path}")
        return page

    yield open_page
    for context in contexts:
        context.close()
    assert not problems


def press(scope, name):
    scope.get_by_role("button", name=name, exact=True).click()


def follow(scope, name):
    scope.get_by_role("link", name=name).first.click()


def go(page, name):
    follow(page.get_by_role("navigation", name="Main"), name)


def fill(scope, fields):
    for label, text in fields.items():
        scope.get_by_label(label, exact=True).fill(text)


def region(page, name):
    return page.get_by_role("region", name=name, exact=True)


def fact(scope, name):
    return scope.locator(f"dt:text-is('{name}') + dd")


def say(page, text):
    expect(page.get_by_role("button", name="Send")).to_be_enabled()
    fill(page, {"Message": text})
    press(page, "Send")
    expect(page.get_by_label("Message", exact=True)).to_have_value("")


def test_shows_lead_the_home_page_and_coupons_and_providers_say_what_they_are(demo, visit):
    page = visit("", demo.user())
    expect(page.get_by_role("heading", level=1)).to_have_text("Watch, chat and buy")
    expect(page.get_by_role("main").get_by_role("heading", level=2).first).to_have_text("Live now")
    script = page.locator("script[type=module]").first.get_attribute("src")
    names = page.evaluate("""async (script) => {
        const { providerName } = await import(new URL("top-up.js", new URL(script, location)));
        return ["wx", "alipay-2", "bank"].map(providerName);
    }""", script)
    assert names == ["WeChat Pay", "Alipay", "bank"]
    page.evaluate("location.hash = '#/account'")
    expect(page.get_by_role("main")).to_contain_text("for cars only")


@pytest.mark.long
def test_from_registration_to_a_paid_deposit_and_a_completed_order(demo, visit):
    page = visit(expected=[409])
    expect(region(page, "This week's offers").get_by_role("listitem")).to_have_count(4)
    go(page, "Register")
    fill(page, {"Name": "Mei", "E-mail": demo.ready["sellerEmail"], "Password": PASSWORD})
    press(page, "Register")
    expect(page.get_by_label("E-mail")).to_have_accessible_description(
        "E-mail is registered already; sign in"
    )
    fill(page, {"E-mail": "mei@example.com"})
    press(page, "Register")

    fill(page, {"Search the shop": "宝马"})
    press(page, "Search")
    expect(region(page, "Results").get_by_role("heading", level=3)).to_have_text(
        [re.compile("宝马")] * 6
    )
    found = demo.guest.get("/v1/search", q="宝马")["items"]
    car = next(one for one in found if not demo.guest.get("/v1/sales", listing=one["id"])["items"])
    page.locator(f"a[href='#/cars/{car['id']}']").click()
    expect(fact(region(page, "Valuation"), "Estimated value")).to_contain_text("¥")
    expect(region(page, "Similar cars").get_by_role("listitem")).to_have_count(4)
    press(page, "Book a test drive")
    expect(region(page, "Test drive")).to_contain_text("Booked for")

    press(page, "Add to cart")
    # The demo limits a discount to the commission.
    discount = min(car["deposit"] // 10, 200_000)
    expect(page.get_by_label("Coupon")).to_contain_text(f"¥{discount // 100:,} off")
    press(page, "Check out")
    expect(fact(page, "Price")).to_have_text(f"¥{car['price'] // 100:,}")
    expect(fact(page, "Coupon")).to_have_text(f"− ¥{discount // 100:,}")
    expect(region(page, "Payment")).to_contain_text(f"¥{car['deposit'] // 100:,} to pay")
    order = page.url
    go(page, "Account")
    follow(page, "Wallet")
    press(page, "Get ¥100,000 of play money")
    expect(fact(page, "Balance")).to_have_text("¥100,000")
    page.goto(order)
    page.get_by_role("button", name="Pay the deposit").dblclick(delay=150)
    expect(fact(page, "Shipment")).to_have_text("Preparing")
    page.goto(order.split("#")[0] + "#/wallet")
    expect(fact(page, "Held for orders")).to_have_text(f"¥{car['deposit'] // 100:,}")
    page.goto(order.split("#")[0] + "#/messages/notices")
    expect(page.get_by_role("log")).to_contain_text(f"Your deposit for {car['title']} is paid")

    seller = demo.sign_in("seller")
    sales = visit(order.split("#/")[1], seller)
    press(sales, "Mark as shipped")
    expect(fact(sales, "Shipment")).to_have_text("Shipped")
    page.goto(order)
    press(page, "I have received the car")
    expect(page.get_by_role("dialog")).to_contain_text("to the seller")
    assert seller.get("/v1/me/wallet")["earnings"] == 0
    press(page, "Confirm")
    expect(fact(page, "Shipment")).to_have_text("Delivered")
    earned = car["deposit"] * 9 // 10 + discount
    eventually(
        lambda: seller.get("/v1/me/wallet")["earnings"] == earned,
        what="the deposit and the discount",
    )


def sent_back(user):
    payments = user.get("/v1/me/payments")["items"]
    return [
        one["amount"] for one in payments if (one["kind"], one["state"]) == ("refund", "succeeded")
    ]


@pytest.mark.long
def test_goods_are_bought_through_the_cashier_and_partly_refunded(demo, browser, tmp_path):
    def phone(user, path):
        page = browser.new_page(locale="zh-CN", viewport=PHONE)
        page.goto(demo.url)
        page.evaluate("(s) => localStorage['market.session'] = JSON.stringify(s)", user.session)
        page.goto(f"{demo.url}/?#/{path}")
        return page

    def step(page, button, fields):
        press(page, button)
        fill(page.get_by_role("dialog"), fields)
        page.screenshot(path=tmp_path / f"{button}.png")
        press(page, "确定")
        expect(page.get_by_role("dialog")).to_have_count(0)

    seller, buyer = demo.user(seller=True), demo.user()
    shop = phone(seller, "my-products")
    step(shop, "发布商品", {"商品名称": "安吉白茶", "价格（元）": "128", "库存": "5"})
    demo.approve_goods()
    shop.reload()
    step(shop, "开售", {"价格（元）": "100"})
    expect(region(shop, "销售活动")).to_contain_text("0 / 0 / 5")
    page = phone(buyer, f"products/{seller.get('/v1/me/products')['items'][0]['id']}")
    press(page, "马上抢")
    fill(page, {"收货人": "安安", "手机号": "13800000000", "所在地区": "杭州", "详细地址": "1号"})
    order = f"{demo.url}/#/orders/{buyer.get('/v1/orders')['items'][0]['id']}"
    press(page, "立即付款")
    # The buyer pays at the provider, and closes the tab without coming back to the shop.
    page.locator("#pay").wait_for()
    page.route(f"{demo.url}/**", lambda route: route.abort())
    with page.expect_response("**/v1/payments/demo"):
        page.locator("#pay").click()
    page.close()
    eventually(lambda: seller.get("/v1/orders", state="paid")["items"], what="the paid order")
    page = phone(buyer, order.split("#/")[1])
    expect(fact(page, "物流状态")).to_have_text("待发货")
    shop.goto(order)
    step(shop, "发货", {"快递公司": "顺丰", "运单号": "SF1380042917365"})
    page.reload()
    step(page, "申请退款", {"申请原因": "少了一罐"})
    step(page, "申请平台介入", {})
    desk = phone(demo.operator, "manage/disputes")
    step(desk, "裁决", {"退款金额（元）": "40", "处理意见": "情况属实"})
    eventually(lambda: buyer.get("/v1/orders")["items"][0]["refunded"] == 4_000)
    page.reload()
    expect(fact(page, "已退款")).to_have_text("¥40")
    page.get_by_role("link", name="去评价").click()
    fill(page, {"写评论": "茶不错，少发了一罐"})
    page.get_by_label("评分", exact=True).select_option("3")
    press(page, "发表评论")
    expect(region(page, "买家评价")).to_contain_text("★ 3.0 · 1 人评分")
    for one in page, shop:
        one.goto(f"{demo.url}/#/wallet")
    step(page, "充值", {"金额（元）": "60"})
    page.locator("#pay").click()
    step(page, "原路退回", {})
    eventually(lambda: sent_back(buyer) == [6_000])
    step(shop, "提现", {"金额（元）": "54", "收款账号": "fail", "登录密码": PASSWORD})
    expect(region(shop, "支付与提现")).to_contain_text("原因：收款账户不存在")
    expect(region(shop, "货款明细")).to_contain_text("安吉白茶货款 ¥60，平台佣金 ¥6")
    eventually(lambda: seller.get("/v1/me/earnings")["withdrawable"]["sales"] == 5_400)
    shop.reload()
    step(shop, "提现", {"金额（元）": "54", "收款账号": "13800000000", "登录密码": PASSWORD})
    expect(fact(shop, "货款收入")).to_have_text("¥0")

    desk.goto(f"{demo.url}/#/manage/offers")
    fill(desk, {"车源编号": str(demo.publish(seller)["id"]), "特价（元）": "18.8万"})
    press(desk, "邀请卖家")
    expect(region(desk, "下周")).to_contain_text("卖家未确认")
    shop.goto(f"{demo.url}/#/my-products")
    step(shop, "同意参加", {})
    page.goto(f"{demo.url}/#/offers")
    expect(page.get_by_role("timer").last).to_contain_text("距开抢")
    press(region(page, "下周预告"), "马上抢")
    expect(page.get_by_role("alert")).to_contain_text("还没开抢")
    press(region(page, "本周特价").get_by_role("listitem").first, "马上抢")
    expect(region(page, "付款")).to_contain_text("支付定金")
    step(page, "取消订单", {})
    for one in page, shop, desk:
        one.close()


@pytest.mark.long
def test_a_dress_is_published_in_sizes_and_two_are_paid_from_the_cart(demo, visit, tmp_path):
    seller, buyer = demo.user(seller=True), demo.user()
    shop = visit("my-products", seller, expected=[400], viewport=PHONE)
    press(shop, "Add a product")
    dialog = shop.get_by_role("dialog")
    fill(dialog, {"Title": "Dress", "Price (¥)": "100", "Shipping fee (¥)": "8"})
    fill(dialog, {"Free from (¥)": "300"})
    for name in "XS", "S", "M", "M":
        press(dialog, "Add a size or colour")
        fill(dialog.locator(".variant-row").last, {"Variant": name, "Stock": "5"})
    press(dialog.locator(".variant-row").first, "Delete")
    press(dialog, "Confirm")
    last = dialog.locator(".variant-row").last
    expect(last.get_by_label("Variant")).to_have_accessible_description(re.compile("must differ"))
    fill(last, {"Variant": "L", "Price (¥)": "120"})
    shop.screenshot(path=tmp_path / "product.png")
    press(dialog, "Confirm")
    expect(region(shop, "Products")).to_contain_text("S × 5 · M × 5 · L × 5")
    (dress,) = seller.get("/v1/me/products")["items"]
    if dress["state"] == "pending":
        demo.operator.post(f"/v1/products/{dress['id']}/approval", {"revision": 1})
        shop.reload()
    press(shop, "Put on sale")
    fill(dialog, {"S: price (¥)": "90", "M: units": "0", "For each buyer": "3"})
    shop.screenshot(path=tmp_path / "sale.png")
    press(dialog, "Confirm")
    expect(region(shop, "Sales")).to_contain_text("S × 5 · L × 5")

    (sale,) = seller.get("/v1/me/sales")["items"]
    for size in sale["variants"]:
        buyer.put(f"/v1/cart/goods/{sale['id']}", {"variant": size["id"], "quantity": 1})
    page = visit("cart", buyer, viewport=PHONE)
    expect(fact(page, "Total")).to_have_text("¥218")
    page.get_by_label("Dress L").uncheck()
    expect(fact(page, "Total")).to_have_text("¥98")
    page.get_by_label("Dress L").check()
    page.get_by_role("button", name="More").last.click()
    expect(fact(page, "Shipping")).to_have_text("Free")
    page.screenshot(path=tmp_path / "cart.png", full_page=True)
    buyer.post("/v1/me/addresses", ADDRESS)
    buyer.post("/v1/me/wallet/top-ups")
    press(page, "Check out")
    expect(region(page, "Payment")).to_contain_text("¥330 to pay")
    page.screenshot(path=tmp_path / "checkout.png", full_page=True)
    press(page, "Pay now")
    expect(page.get_by_role("heading", name="Your orders", exact=True)).to_be_visible()
    sold = seller.get("/v1/orders", state="paid")["items"]
    assert {(one["variant"], one["quantity"]) for one in sold} == {("S", 1), ("L", 2)}
    assert buyer.get("/v1/cart")["goods"] == []


@pytest.mark.long
def test_a_car_is_valued_rejected_edited_and_published(demo, visit):
    page = visit("sell", demo.user(), expected=[400, 422], viewport=PHONE)
    follow(page, "Sell my car")
    fill(
        page,
        {
            "Brand": "Volvo",
            "Series": "XC60",
            "Model": "B9",
            "Mileage (km)": "60000",
            "Age (months)": "36",
        },
    )
    press(page, "Get a valuation")
    expect(page.get_by_label("Model")).to_have_accessible_description(
        re.compile("has no known price")
    )
    fill(page, {"Model": "B5"})
    press(page, "Get a valuation")
    expect(fact(page, "Estimated value")).to_have_text("¥186,700")
    fill(page, {"City": "苏州", "Title": " ", "Asking price (¥)": "185000.5"})
    press(page, "Submit for review")
    expect(page.get_by_label("Title")).to_have_accessible_description("Title must not be blank")
    fill(page, {"Title": "Lakeside Volvo"})
    press(page, "Submit for review")
    expect(page.get_by_role("listitem")).to_contain_text("Waiting for review")
    assert page.evaluate("document.documentElement.scrollWidth") == PHONE["width"]

    desk = visit("review", expected=[400])
    fill(desk, {"E-mail": demo.ready["operatorEmail"], "Password": demo.ready["operatorPassword"]})
    press(desk, "Sign in")
    row = desk.get_by_role("listitem").filter(has_text="Lakeside Volvo")
    expect(row).to_contain_text("¥185,000.50")
    fill(row, {"Reason for rejecting": "Describe the car."})
    press(row, "Reject")
    expect(row).to_have_count(0)

    page.reload()
    expect(page.get_by_role("listitem")).to_contain_text("Reason: Describe the car.")
    follow(page, "Edit")
    fill(page, {"Description": "Dark blue."})
    press(page, "Submit for review")
    expect(page.get_by_role("listitem")).to_contain_text("Waiting for review")

    follow(desk, "Review")
    fill(row, {"Tag 1": "suv", "Tag 2": "suv", "Tag 3": "hybrid"})
    press(row, "Approve")
    expect(row.get_by_label("Tag 2")).to_have_accessible_description(
        re.compile("^Tag 2 must differ")
    )
    fill(row, {"Tag 2": "family"})
    press(row, "Approve")
    eventually(lambda: demo.guest.get("/v1/search", q="Lakeside")["total"] == 1, what="the listing")
    page.reload()
    follow(page, "Lakeside Volvo")
    expect(region(page, "About this car")).to_contain_text("Dark blue.")


def test_two_browsers_chat_and_hostile_text_stays_text(demo, visit):
    seller, buyer = demo.user(seller=True, name=f"S{MARKUP}"), demo.user(name=f"B{MARKUP}")
    texts = dict.fromkeys(["title", "description", "brand", "series", "model", "city"], MARKUP)
    tags = ["<b>x</b>", "constructor", "a&q=1"]
    for kind, name in [("brands", MARKUP), ("cities", MARKUP), *(("tags", tag) for tag in tags)]:
        demo.operator.put(f"/v1/lists/{kind}", {"name": name})
    demo.operator.put("/v1/lists/series", {"name": MARKUP, "brand": MARKUP})
    car = demo.publish(seller, tags=tags, **texts)

    def expect_only_text(page):
        expect(page.locator("main")).to_contain_text(MARKUP)
        expect(page.locator("main, #toast").locator("img[src=x], b")).to_have_count(0)

    page = visit(f"cars/{car['id']}", buyer)
    expect(page.get_by_role("heading", level=1)).to_have_text(MARKUP)
    fill(page, {"Your comment": f"C{MARKUP}"})
    page.get_by_label("Rating").select_option("4")
    press(page, "Post comment")
    press(page, "Reply")
    fill(page, {"Your reply": f"R{MARKUP}"})
    press(page, "Post reply")
    expect(region(page, "Comments").locator(".text")).to_have_text([f"C{MARKUP}", f"R{MARKUP}"])
    expect_only_text(page)

    follow(page, "Chat with the seller")
    say(page, f"Q{MARKUP}")
    other = visit("sell", seller, viewport=PHONE)
    # The notice of the listing's approval, and the question.
    expect(other.get_by_role("link", name="Messages")).to_have_text("Messages2")
    expect_only_text(other)
    go(other, "Messages")
    follow(other, "Notices")
    expect(other.get_by_role("log")).to_contain_text(MARKUP)
    go(other, "Messages")
    follow(other, f"B{MARKUP}")
    expect(region(other, "Conversation").get_by_role("heading")).to_have_text(f"B{MARKUP}")
    say(other, "还在。Yes.")
    for side in (page, other):
        expect(side.get_by_role("log").locator(".text")).to_have_text([f"Q{MARKUP}", "还在。Yes."])
        expect(side.get_by_role("link", name="Messages")).to_have_text("Messages")
        expect_only_text(side)
    assert other.evaluate("document.documentElement.scrollWidth") == PHONE["width"]

    # A browser that has stored nothing lists the conversation, and reads it from the edge.
    third = visit("messages", buyer)
    follow(third, f"S{MARKUP}")
    expect(third.get_by_role("log").locator(".text").first).to_have_text(f"Q{MARKUP}")

    buyer.put(f"/v1/cart/{car['id']}", {"quantity": 1})
    go(page, "Cart")
    expect(region(page, "Checkout")).to_be_visible()
    expect_only_text(page)
    press(page, "Check out")
    press(page, "Cancel the order")
    press(page, "Confirm")
    expect(page.locator("main")).to_contain_text("Cancelled")
    expect_only_text(page)


@pytest.mark.long
def test_search_filters_sorts_and_pages(demo, visit):
    def titles(**query):
        return [car["title"] for car in demo.guest.get("/v1/search", limit=12, **query)["items"]]

    page = visit("search", expected=[400])
    shown = region(page, "Results").get_by_role("heading", level=3)
    fill(page, {"Tags": "petrol", "Price from (¥)": "100000"})
    page.get_by_label("Sort by").select_option("-price")
    query = {"tags": "petrol", "minPrice": 10_000_000, "sort": "-price"}
    expect(shown).to_have_text(titles(**query))
    follow(page, "Next")
    expect(shown).to_have_text(titles(offset=12, **query))
    fill(page, {"Km to": "99999999999"})
    press(page, "Search")
    expect(page.get_by_label("Km to")).to_have_accessible_description(
        re.compile("^Km to must be an integer")
    )


@pytest.mark.long
def test_a_guest_follows_the_ad_and_returns_to_the_car_after_signing_in(demo, visit):
    eventually(lambda: demo.guest.get("/v1/ads/slots/home"), what="the ad")
    page = visit()
    page.get_by_role("complementary", name="Advertisement").get_by_role("link").click()
    eventually(lambda: demo.operator.get("/v1/ads/1")["clicks"] == 1, what="the click")
    press(page, "Add to cart")
    fill(page, {"E-mail": demo.user().email, "Password": PASSWORD})
    press(page, "Sign in")
    expect(page.get_by_role("heading", level=1)).to_contain_text("奥德赛")
    go(page, "Account")
    page.evaluate("""() => {
        const { id, email } = JSON.parse(localStorage["market.session"]).account;
        localStorage[`market.inbox.${id}.${email}`] = '[{"id": 1, "peer": "2", "text": "secret"}]';
    }""")
    press(page, "Sign out")
    expect(page.get_by_role("heading", level=1)).to_have_text("Sign in")
    assert "secret" not in page.evaluate("JSON.stringify(localStorage)")


@pytest.mark.long
def test_tokens_are_refreshed_and_signing_out_everywhere_reaches_other_browsers(demo, visit):
    user = demo.user()
    stale = User(demo, demo.guest.post("/v1/sessions", {"email": user.email, "password": PASSWORD}))
    stale.session["accessToken"] = "expired"
    first, second = visit("account", user, expected=[401]), visit("account", stale, expected=[401])
    expect(fact(second, "E-mail")).to_have_text(user.email)
    go(second, "Messages")
    expect(region(second, "Conversation")).to_have_text("NoticesOfficialNo notices yet.")
    press(first, "Sign out everywhere")
    for page in (first, second):
        expect(page.get_by_role("heading", level=1)).to_have_text("Sign in")


@pytest.mark.long
def test_chat_renews_its_token_and_comes_back_after_the_nodes_restart(browser, marketplace):
    node = marketplace.node
    ports = {name: node.port(name) for name in ("http", "resp")}
    market = marketplace.start(edge_public_url=f"ws://127.0.0.1:{ports['http']}/v1/ws")
    user, peer = market.user(), market.user()
    page = browser.new_page()
    page.clock.install()
    page.goto(f"{market.url}/#/messages/{peer.id}")
    fill(page, {"E-mail": user.email, "Password": PASSWORD})
    press(page, "Sign in")
    # The node does not admit the page's origin yet.
    expect(region(page, "Conversation")).to_contain_text("Connecting…")

    node.kill()
    marketplace.node = Node(
        node.directory,
        "--http",
        f"127.0.0.1:{ports['http']}",
        "--resp",
        f"127.0.0.1:{ports['resp']}",
        "--cors-origins",
        market.url,
        "--room-ping-interval",
        "1h",
        env={"DOWNPOUR_TOKEN_KEY": TOKEN_KEY},
    )
    marketplace.node.start()
    say(page, "before")

    with page.expect_response("**/v1/sessions/refresh") as refreshed:
        page.clock.fast_forward("14:45")
    assert refreshed.value.ok
    say(page, "after")
    expect(page.get_by_role("log").locator(".text")).to_have_text(["before", "after"])
    page.close()


@pytest.mark.long
def test_back_keeps_the_place_and_a_double_click_acts_once(demo, visit):
    user = demo.user()
    page = visit("search", user, viewport=PHONE)
    fill(page, {"Keywords": "not sent"})
    car = region(page, "Results").get_by_role("heading", level=3).nth(9).get_by_role("link")
    car.evaluate("(link) => link.scrollIntoView({block: 'center'})")
    top = page.evaluate("scrollY")
    car.click()
    expect(region(page, "Purchase")).to_be_visible()
    page.go_back()
    expect(page.get_by_label("Keywords")).to_have_value("not sent")
    assert page.evaluate("scrollY") == top > 500

    go(page, "Account")
    follow(page, "Wallet")
    button = page.get_by_role("button", name="play money")
    box = button.bounding_box()
    # With the timers stopped, the second click comes in time however slow the reply is.
    page.evaluate("window.setTimeout = () => 0")
    page.evaluate("window.sent = 0; addEventListener('submit', () => sent++, true)")
    for _ in range(2):
        page.mouse.click(box["x"] + 40, box["y"] + 20)
        expect(page.locator("[aria-busy]")).to_have_count(0)
    assert page.evaluate("sent") == 1


@pytest.mark.long
def test_amounts_are_read_and_shown_with_wan_and_every_menu_page_is_chinese(demo, browser):
    page = browser.new_page(locale="zh-CN", viewport=PHONE)
    page.goto(f"{demo.url}/#/account")

    def call(name, values):
        script = "async ([name, values]) => values.map((await import('/store/text.js'))[name])"
        return page.evaluate(f"{script}.map(String)", [name, values])

    assert call("fen", ["5.8万", "５．８万元", "5万8", "¥58,000", "5.8w"]) == ["5800000"] * 5
    assert call("fen", ["5,8", "1.001", "-1", "万", "1e3", "5万80"]) == ["NaN"] * 6
    assert call("integer", ["12万公里", " "]) == ["120000", "undefined"]
    assert call("yuan", [5_800_000, 5_800_100, 990]) == ["¥5.8万", "¥58,001", "¥9.90"]

    fill(page, {"邮箱": demo.ready["operatorEmail"], "密码": "not the password"})
    press(page, "登录")
    expect(page.get_by_role("alert")).to_have_text("邮箱或密码不正确")
    fill(page, {"密码": demo.ready["operatorPassword"]})
    press(page, "登录")
    expect(page.get_by_role("heading", level=1)).to_have_text("我的")
    links = page.evaluate(
        "import('/store/routes.js').then(({menuLinks}) => "
        "['sections', 'account', 'trade', 'goods', 'shows', 'users', 'cars']"
        ".flatMap(menuLinks).map((link) => link.href))"
    )
    assert f"{demo.url}/#/manage/orders" in links
    for link in links:
        page.evaluate("document.querySelector('main').replaceChildren()")
        page.goto(link)
        heading = page.get_by_role("heading", level=1).text_content()
        assert not heading.isascii() and heading not in ("没有找到", "页面加载失败"), link
        assert page.evaluate("document.documentElement.scrollWidth") == PHONE["width"], link
    page.close()


def test_serve_has_the_storefront_but_no_play_money(marketplace):
    market = marketplace.start(edge_public_url="wss://edge.example.com/v1/ws")
    guest, user = market.guest, market.user()
    assert guest.get("/v1/config") == {"edgeURL": "wss://edge.example.com/v1/ws"}
    assert user.problem("POST", "/v1/me/wallet/top-ups") == (404, None)
    policy = guest.request("GET", "/").headers["Content-Security-Policy"]
    assert (
        "default-src 'none'; script-src 'self';" in policy
        and "connect-src 'self' wss://edge.example.com https://edge.example.com/v1/nodes;" in policy
    )
    tag = guest.request("GET", "/store/app.js").headers["ETag"]
    assert guest.request("GET", "/store/app.js", headers={"If-None-Match": tag}).status == 304
    assert guest.problem("GET", "/store/absent.js") == (404, None)
    assert user.get(f"/v1/accounts/{user.id}/name") == {"name": "Ann"}
    assert guest.problem("GET", f"/v1/accounts/{user.id}/name") == (401, None)

    market.settings["edge_public_url"] = "https://edge.example.com"
    result = market.command("serve", "--http", "127.0.0.1:0")
    assert result.returncode == 78 and "DOWNPOUR_MARKET_EDGE_PUBLIC_URL" in result.stderr
