"""The order desk: its page, and its search beside a copy of the previous release."""

import json
from datetime import date

import pytest
from playwright.sync_api import expect, sync_playwright

from browsers import chromium
from market import PASSWORD
from market_shopping import edge, fund, money, path
from node import eventually
from releases import previous_binary
from test_market_after_sale import PARCEL, sell_tea
from test_market_storefront import fact, fill, follow, press

LAPTOP = {"width": 1366, "height": 768}
PHONE = {"width": 375, "height": 740}


def found(seller, text):
    return [order["id"] for order in seller.get("/v1/orders", role="seller", q=text)["items"]]


@pytest.mark.long
@pytest.mark.parametrize("engine", ["sqlite", "mysql"])
def test_the_search_follows_what_the_previous_release_writes_and_erases(
    marketplace, monkeypatch, engine
):
    if engine == "mysql":
        marketplace.use_mysql()
    with monkeypatch.context() as patch:
        patch.setattr("market.COMMAND", [previous_binary(), "market"])
        seller, buyer, (first, second) = sell_tea(marketplace.start(), 2)
    desk = seller.at(marketplace.start())
    for text in "=安安", "+86 138 0000 0000", "Ann", "龙":
        assert found(desk, text) == [second["id"], first["id"]], text

    place = {"name": " 李/雷🌧", "phone": "+86 139-0000-1111", "region": '"name":"x', "street": "1"}
    buyer.put(path(second, "address"), {"address": buyer.post("/v1/me/addresses", place)["id"]})
    seller.put(path(second, "shipment"), PARCEL)
    texts = "李/雷🌧", "13900001111", PARCEL["tracking"].lower()
    assert [found(desk, text) for text in texts] == [[second["id"]]] * 3
    assert found(desk, "13800000000") == [first["id"]]
    day = {"since": second["createdAt"], "until": second["createdAt"] + 1}
    assert [one["id"] for one in desk.get("/v1/orders", role="seller", **day)["items"]] == [
        second["id"]]
    queues = desk.get("/v1/order-queues", role="seller")["items"]
    assert {one["queue"]: one["count"] for one in queues} == {
        "ship": 1, "request": 0, "held": 0, "refund": 0}

    seller.put(path(first, "shipment"), PARCEL)
    for order in first, second:
        buyer.post(path(order, "completion"))
    buyer.post("/v1/me/deletion", {"password": PASSWORD})
    assert [found(desk, text) for text in (*texts, "Ann")] == [[]] * 4


@pytest.mark.long
def test_a_seller_ships_from_the_table_and_an_operator_sees_a_stuck_refund(market, tmp_path):
    seller, buyer, orders = sell_tea(market, 21)
    stuck = orders[0]
    seller.put(path(stuck, "shipment"), PARCEL)
    buyer.post(path(stuck, "completion"))
    eventually(lambda: money(market, f"merchant:{seller.id}") == (9_000, 0))
    edge(market, "WALLET.TRANSFER", f"merchant:{seller.id}", "platform:spent", 9_000, "spent")
    buyer.put(path(stuck, "dispute"), {"reason": "破损"})
    market.operator.post(path(stuck, "dispute/decision"), {"refund": 4_000, "verdict": "属实"})
    eventually(lambda: buyer.get(path(stuck))["refundUnfunded"])
    errors = []

    def visit(user, route):
        for earlier in browser.contexts:
            earlier.close()
        page = browser.new_page(locale="zh-CN", viewport=LAPTOP)
        page.on("pageerror", lambda error: errors.append(error))
        page.add_init_script(
            f"localStorage['market.session'] = {json.dumps(json.dumps(user.session))}"
        )
        page.goto(f"{market.url}/#/{route}")
        return page

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium(), args=["--no-proxy-server"])
        page = visit(seller, "sold")
        rows = page.locator("tbody tr")
        expect(rows).to_have_count(20, timeout=30_000)
        expect(rows.nth(7)).to_be_in_viewport(ratio=1)
        expect(rows.first).to_contain_text("138****0000")
        page.screenshot(path=tmp_path / "seller.png")
        follow(page, "下一页")
        expect(rows).to_have_count(1)
        follow(page, "待发货 20")
        expect(rows).to_have_count(20)
        press(rows.first, "发货")
        expect(page.get_by_role("dialog")).to_contain_text(f"订单 {orders[-1]['id']} · 龙井 × 1")
        fill(page.get_by_role("dialog"), {"快递公司": "圆通", "运单号": "YT7719203348561"})
        press(page, "确定")
        expect(page.get_by_role("link", name="待发货 19")).to_be_visible(timeout=30_000)
        fill(page, {"搜索订单": "yt7719203348561"})
        press(page, "搜索")
        follow(page, "在全部订单中搜索")
        expect(rows).to_have_count(1)
        expect(rows).to_contain_text("已发货")
        today = date.fromtimestamp(orders[-1]["createdAt"] / 1000).isoformat()
        for day, count in ("2020-01-01", 0), (today, 1):
            fill(page, {"下单日期": day})
            press(page, "搜索")
            expect(rows).to_have_count(count)
        buyer.put(path(orders[-1], "dispute"), {"kind": "refund", "reason": "不想要了"})
        page.reload()
        expect(rows).to_contain_text("已发货仅退款 ¥100")
        press(rows, "同意退款")
        expect(page.get_by_role("dialog")).to_contain_text("买家无需退回")
        press(page, "再想想")
        page.set_viewport_size(PHONE)
        assert page.evaluate("document.documentElement.scrollWidth") == PHONE["width"]

        page = visit(market.operator, "manage")
        follow(page, "订单管理")
        expect(page.locator("tbody tr").nth(7)).to_be_in_viewport(ratio=1, timeout=30_000)
        expect(page.locator("#sections a")).to_have_count(5)
        follow(page, "退款异常 1")
        expect(page.locator("tbody tr")).to_have_count(1)
        expect(page.locator("tbody")).to_contain_text("余额不足，待退 ¥40")
        page.screenshot(path=tmp_path / "operator.png")
        follow(page, "详情")
        expect(page.locator("main")).to_contain_text("platform:refunds")
        fund(market, "platform:refunds", 4_000)
        eventually(lambda: buyer.get(path(stuck))["status"] == "partly-refunded", 90)
        page = visit(buyer, f"orders/{stuck['id']}")
        expect(fact(page, "进度")).to_have_text("部分退款", timeout=30_000)
        expect(page.locator(".badge")).to_have_text("部分退款")
    assert not errors
