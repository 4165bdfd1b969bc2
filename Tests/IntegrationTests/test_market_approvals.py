"""An operator's refund above the daily limit, through the pages."""

import json

import pytest
from playwright.sync_api import expect, sync_playwright

from browsers import chromium
from market_shopping import DEPOSIT, check_out, path, shopper
from node import eventually


@pytest.mark.long
def test_a_second_operator_approves_a_refund_above_the_limit(marketplace, tmp_path):
    market = marketplace.start(operator_daily_fen=10_000)
    first, second = market.operator, market.new_operator()
    buyer = shopper(market, fen=DEPOSIT)
    buyer.put(f"/v1/cart/{market.publish()['id']}", {"quantity": 1})
    [order] = check_out(buyer)
    buyer.post(path(order, "payment"))
    buyer.put(path(order, "dispute"), {"reason": "有划痕"})
    errors = []

    def phone(user, route):
        user.session["account"] = user.get("/v1/me")
        page = browser.new_page(locale="zh-CN", viewport={"width": 375, "height": 740})
        page.set_default_timeout(60_000)
        page.on("pageerror", lambda error: errors.append(error))
        session = json.dumps(json.dumps(user.session))
        page.add_init_script(f"localStorage['market.session'] = {session}")
        page.goto(f"{market.url}/#/{route}")
        return page

    def confirm(page, title, fields, button="确定"):
        dialog = page.get_by_role("dialog", name=title)
        for label, text in fields.items():
            dialog.get_by_label(label, exact=True).fill(text)
        page.screenshot(path=tmp_path / f"{title}.png")
        dialog.get_by_role("button", name=button).click()

    def decide():
        desk.get_by_role("button", name="裁决").click()
        confirm(desk, "裁决", {"退款金额（元）": "500", "处理意见": "补偿划痕"})

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=chromium(), args=["--no-proxy-server"])
        desk = phone(first, f"orders/{order['id']}")
        decide()
        confirm(desk, "申请审批", {"理由": "<b>已核实</b>"}, "提交申请")
        expect(desk.get_by_role("dialog")).to_have_count(0, timeout=60_000)
        assert buyer.get(path(order))["dispute"]["state"] == "open"
        assert b"downpour_market_approvals_waiting 1" in first.request("GET", "/metrics").body

        other = phone(second, "manage/approvals")
        expect(other.get_by_text("<b>已核实</b>")).to_be_visible(timeout=60_000)
        other.screenshot(path=tmp_path / "approvals.png", full_page=True)
        other.get_by_role("button", name="通过").click()
        confirm(other, "通过", {"理由": "看过照片"})
        expect(other.get_by_text("暂无记录")).to_be_visible(timeout=60_000)

        decide()
        eventually(lambda: buyer.get(path(order))["refunded"] == 50_000, 60)
        other.get_by_role("link", name="已执行").click()
        expect(other.get_by_text("看过照片")).to_be_visible(timeout=60_000)
    assert not errors
