"""A buyer's cart, orders, wallet and show in Chromium, in Chinese and at a phone's size.

With DOWNPOUR_SCREENSHOTS set to a directory, it saves a picture of each step there.
"""

import json
import re

import pytest
from playwright.sync_api import expect

import test_market_cashier as cashier
import test_market_storefront as storefront
from market_shopping import key, path
from node import eventually
from test_market_cashier import ADDRESS, PARCEL, pay_twice, start_sale
from test_market_show import look
from test_market_storefront import WAIT_MS, fact, follow, press, region

pytestmark = pytest.mark.long
browser, demo = storefront.browser, storefront.demo
shop, market = cashier.shop, cashier.market


@pytest.fixture
def phone(browser, request):
    """Opens a page as a user. A script error fails the test."""
    contexts, problems = [], []

    def open_page(user, path):
        url = user.market.url
        request.node.nodes = [user.market]
        stored = [{"name": "market.session", "value": json.dumps(user.session)}]
        context = browser.new_context(
            viewport={"width": 390, "height": 844},
            locale="zh-CN",
            has_touch=True,
            reduced_motion="reduce",
            storage_state={"origins": [{"origin": url, "localStorage": stored}]},
        )
        contexts.append(context)
        context.set_default_timeout(WAIT_MS)
        page = context.new_page()
        page.on("pageerror", lambda error: problems.append(error))
        page.goto(f"{url}/#/{path}")
        return page

    yield open_page
    for context in contexts:
        context.close()
    assert not problems


def funded_user(demo):
    user = demo.user()
    user.post("/v1/me/wallet/top-ups")
    user.address = {"address": user.post("/v1/me/addresses", ADDRESS)["id"]}
    eventually(lambda: user.get("/v1/me/wallet")["balance"], what="the play money")
    return user


def sell(demo, seller, title, fen, **fields):
    product = demo.product(seller, {"title": title, "price": fen, "stock": 20, **fields})
    return start_sale(seller, product=product["id"], units=10, limit=5)


def row(scope, text):
    return scope.get_by_role("listitem").filter(has_text=text)


def await_show(page):
    """Hides the packets of the sample show's rain, which could take a click."""
    expect(page.locator("#status")).to_have_attribute("data-status", "live")
    page.locator(".stage-frame").evaluate("""(frame) => {
        const sheet = new CSSStyleSheet();
        sheet.replaceSync(".packet { display: none }");
        frame.shadowRoot.adoptedStyleSheets = [sheet];
    }""")


def test_an_open_cart_marks_what_was_withdrawn_and_repriced(demo, phone):
    seller, buyer = demo.user(seller=True, name="阿青茶铺"), funded_user(demo)
    goods = {"明前龙井 250g": 9_900, "青瓷茶杯": 4_400, "竹制茶盘": 12_000}
    tea, cup, _ = sales = [sell(demo, seller, *one) for one in goods.items()]
    for sale in sales:
        buyer.put(f"/v1/cart/goods/{sale['id']}", {"quantity": 1})
    page = phone(buyer, "cart")
    expect(fact(page, "合计")).to_have_text("¥263")

    seller.delete(f"/v1/products/{tea['product']}")
    seller.put(f"/v1/products/{cup['product']}", {"title": cup["title"], "price": 5_000})
    press(page, "去结算")
    expect(row(page, tea["title"])).to_contain_text("已下架")
    expect(row(page, cup["title"])).to_contain_text("已调价，暂未开售")
    expect(fact(page, "合计")).to_have_text("¥120")
    look(page, "cart-ended")

    start_sale(seller, product=cup["product"], units=5)
    page.reload()
    expect(row(page, cup["title"])).to_contain_text("比加入时涨 ¥6，原 ¥44")
    expect(page.get_by_role("note")).to_have_text(re.compile("^1 种商品已失效.*1 种商品价格"))
    expect(fact(page, "合计")).to_have_text("¥170")
    look(page, "cart-repriced")
    press(page, "去结算")
    expect(region(page, "付款")).to_contain_text("应付 ¥170")
    assert [one["sale"] for one in buyer.get("/v1/cart")["goods"]] == [tea["id"]]


def test_the_orders_have_amounts_and_a_tab_for_those_on_their_way(demo, phone):
    seller = demo.user(seller=True)
    titles = ["待发的龙井", "在途的茶杯", "送达的茶盘", "收下的茶壶"]
    sales = [sell(demo, seller, title, 9_900, shipping=800) for title in titles]
    buyer, orders = funded_user(demo), {}
    for title, sale in zip(titles, sales):
        goods = [{"sale": sale["id"], "quantity": 2}]
        (orders[title],) = buyer.post("/v1/checkouts", {"goods": goods}, key())["orders"]
        buyer.post(path(orders[title], "payment"), buyer.address)
    for title in titles[1:]:
        seller.put(path(orders[title], "shipment"), PARCEL)
    seller.put(path(orders["送达的茶盘"], "shipment"), {"state": "delivered"})
    buyer.post(path(orders["收下的茶壶"], "completion"))
    seller.post(path(orders["收下的茶壶"], "refunds"), {"amount": 5_000}, key())

    page = phone(buyer, "orders")
    expect(row(page, "待发的龙井")).to_contain_text("含运费 ¥8实付 ¥206")
    expect(row(page, "收下的茶壶")).to_contain_text("已退 ¥50")
    look(page, "orders")
    follow(page, "待收货")
    expect(page.get_by_role("heading", level=3)).to_have_text(["送达的茶盘", "在途的茶杯"])
    look(page, "orders-to-receive")


def test_a_viewer_tops_up_buys_and_sends_a_rocket_without_losing_the_show(demo, phone):
    viewer = demo.user()
    viewer.post("/v1/me/addresses", ADDRESS)
    page = phone(viewer, "shows/1")
    await_show(page)
    expect(page.locator("#balance")).to_have_text("¥0.00")
    press(page, "礼物")
    press(page, "充值")
    press(page, "¥128")
    look(page, "room-top-up")
    press(page, "立即充值")
    press(page, "确认支付")
    expect(page).to_have_url(re.compile("#/shows/1$"))
    expect(page.locator("#balance")).to_have_text("¥128.00")

    page.reload()
    await_show(page)
    press(page, "全部商品")
    press(region(page.locator("#products"), "龙泉青瓷杯"), "马上抢")
    press(page, "立即购买")
    press(page, "立即付款")
    press(page, "继续看直播")
    expect(page.locator("#balance")).to_have_text("¥84.00")
    press(page.get_by_role("dialog", name="全部商品"), "关闭")
    look(page, "room-bought")

    press(page, "礼物")
    press(page, "火箭 ¥66.00")
    expect(page.locator("#balance")).to_have_text("¥18.00")
    eventually(lambda: viewer.get("/v1/me/statement")["items"][0]["kind"] == "gift")
    page.evaluate("location.hash = '#/wallet'")
    lines = region(page, "收支记录").get_by_role("listitem")
    expect(lines).to_have_text([re.compile(text) for text in (
        "^送出礼物火箭 × 1.*−¥66$", "^订单付款.*−¥44$", r"^充值入账.*\+¥128$")])
    look(page, "statement")


def test_the_wallet_shows_that_a_second_payment_was_returned(market, phone):
    buyer, _ = pay_twice(market, 1)
    eventually(lambda: len(buyer.get("/v1/me/payments")["items"]) == 2, 30, "the return")
    page = phone(buyer, "wallet")
    payments = region(page, "支付与提现")
    expect(row(payments, "订单付款")).to_contain_text(re.compile("已原路退回.*已退回"))
    expect(payments).not_to_contain_text("未完成")
    look(page, "wallet-returned")


def test_the_wallet_shows_that_a_second_payment_is_still_owed(market, phone, monkeypatch):
    monkeypatch.setattr(market.wechat, "refund_error", "USER_ACCOUNT_ABNORMAL")
    buyer, _ = pay_twice(market, 1)
    eventually(lambda: buyer.get("/v1/me/payments")["items"][0]["state"] == "failed")
    page = phone(buyer, "wallet")
    expect(region(page, "支付与提现")).to_contain_text(re.compile("将退还给你(待退回|已发起退款)"))
    look(page, "wallet-owed")
