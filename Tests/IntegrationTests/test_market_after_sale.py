"""After a sale: private photos, sheets as spreadsheets save them, the pages, and upgrades."""

import csv
import io
import json

import pytest
from playwright.sync_api import expect, sync_playwright

from browsers import chromium
from market_pictures import png
from market_shopping import edge, path, shopper
from node import eventually

PLACE = {"name": "=安安", "phone": "13800000000", "region": "杭州", "street": '文一路1号,"甲"座'}
PARCEL = {"state": "shipped", "carrier": "顺丰", "tracking": "SF1380042917365"}
IMAGE = {"Content-Type": "image/png"}


def sell_tea(market, count):
    """A seller, a buyer, and the buyer's paid orders at ¥100."""
    seller, buyer = market.user(seller=True), shopper(market, fen=count * 10_000)
    tea = market.product(seller, {"title": "龙井", "price": 10_000, "stock": count})
    sale = seller.post("/v1/sales", {"product": tea["id"], "units": count, "limit": count})
    seller.post(f"/v1/sales/{sale['id']}/start", {})
    address = buyer.post("/v1/me/addresses", PLACE)["id"]

    def buy(tap):
        won = eventually(lambda: edge(market, "STOCK.RESERVE", sale["sku"], buyer.id, 1, tap)[1])
        order = buyer.put(f"/v1/reservations/{won}")
        return buyer.post(path(order, "payment"), {"address": address})

    return seller, buyer, [buy(f"tap-{number}") for number in range(count)]


def test_only_the_parties_and_operators_see_an_orders_photos(market):
    seller, buyer, (order, other) = sell_tea(market, 2)
    stranger, photos = market.user(), path(order, "evidence")
    added = buyer.post(photos, png(40, 30), IMAGE)
    photo = f"{photos}/{added['id']}"
    assert set(added) == {"id", "owner", "createdAt"}
    assert seller.get(photos)["items"] == [added]
    for user in buyer, seller, market.operator:
        reply = user.request("GET", photo)
        assert reply.body[:2] == b"\xff\xd8" and reply.headers["Cache-Control"] == "no-store"
    assert market.guest.request("GET", photo).status == 401
    for method, route in ("GET", photo), ("GET", photos), ("POST", photos):
        assert stranger.request(method, route).status == 404
    assert buyer.request("GET", path(other, f"evidence/{added['id']}")).status == 404
    assert buyer.problem("POST", photos, b"not an image", IMAGE)[0] in (400, 415)
    assert seller.request("DELETE", photo).status == 403
    market.operator.delete(photo)
    assert buyer.get(photos)["items"] == []


def test_the_exported_sheet_ships_as_spreadsheets_save_it(market):
    forms = [("utf-8-sig", ","), ("gbk", ","), ("utf-16", "\t"), ("utf-8", ";")]
    seller, buyer, orders = sell_tea(market, len(forms))
    for index, (encoding, delimiter) in enumerate(forms):
        file = seller.request(
            "GET", "/v1/me/orders.csv", None, {"Accept-Language": "zh"}, shipment="preparing"
        ).body
        assert file.startswith(b"\xef\xbb\xbf")
        header, first, *rest = csv.reader(io.StringIO(file.decode("utf-8-sig")))
        assert first[6:9] == ["'=安安", "'13800000000", '杭州 文一路1号,"甲"座']
        first[1:3] = "中通", f"77321884012957{index}"
        saved = io.StringIO()
        csv.writer(saved, delimiter=delimiter).writerows([header, first, *rest])
        file, name = saved.getvalue().encode(encoding), encoding.removesuffix("-sig")
        if name != "utf-8":
            reply = seller.request("POST", "/v1/me/shipments", file)
            assert "name its encoding" in reply.json()["detail"]
        report = seller.expect("POST", "/v1/me/shipments", file, encoding=name)
        assert (report["shipped"], report["empty"], report["rejected"]) == (1, len(rest), [])
        shipment = buyer.get(path(orders[index]))["shipment"]
        assert [shipment["carrier"], shipment["tracking"]] == first[1:3]


@pytest.mark.long
def test_from_a_new_address_to_an_operators_decision_in_the_browser(market, tmp_path):
    seller, buyer, (order, other) = sell_tea(market, 2)
    errors = []

    def phone(user, route):
        page = browser.new_page(locale="zh-CN", viewport={"width": 375, "height": 740})
        page.on("pageerror", lambda error: errors.append(error))
        page.add_init_script(
            f"localStorage['market.session'] = {json.dumps(json.dumps(user.session))}"
        )
        page.goto(f"{market.url}/#/{route}")
        return page

    def step(page, button, fields, photo=False, prepare=None):
        page.reload()
        page.get_by_role("button", name=button, exact=True).click()
        dialog = page.get_by_role("dialog")
        if prepare:
            prepare(dialog)
        for label, text in fields.items():
            dialog.get_by_label(label, exact=True).fill(text)
        if photo:
            file = {"name": "a.png", "mimeType": "image/png", "buffer": png(400, 300)}
            dialog.get_by_label("凭证图片").set_input_files(file)
        page.screenshot(path=tmp_path / f"{button}.png")
        dialog.get_by_role("button", name="确定").click()
        expect(dialog).to_have_count(0, timeout=30_000)

    def see(page, name, text):
        expect(page.locator(f"dt:text-is('{name}') + dd")).to_contain_text(text, timeout=30_000)

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=chromium(), args=["--no-proxy-server"]
        )
        page, shop = (phone(user, f"orders/{order['id']}") for user in (buyer, seller))
        expect(shop.get_by_role("button", name="发货", exact=True)).to_be_visible(timeout=30_000)
        moved = {
            "收货人": "安安",
            "手机号": "13800000000",
            "所在地区": "杭州",
            "详细地址": "文二路2号",
        }
        step(
            page, "修改地址", moved, prepare=lambda d: d.get_by_label("收货地址").select_option("")
        )
        see(page, "收货地址", "文二路2号")
        expect(page.get_by_role("button", name="确认收货")).to_have_count(0)

        # The seller's page still shows the first address.
        shop.get_by_role("button", name="发货", exact=True).click()
        shop.get_by_label("快递公司").fill(PARCEL["carrier"])
        shop.get_by_label("运单号").fill(PARCEL["tracking"])
        shop.get_by_role("button", name="确定").click()
        expect(shop.get_by_role("dialog")).to_contain_text("订单已有变动", timeout=30_000)
        see(shop, "收货地址", "文二路2号")

        sheets = phone(seller, "sold")
        sheets.get_by_role("link", name="批量发货").click()
        with sheets.expect_download() as download:
            sheets.get_by_role("button", name="导出待发货订单").click()
        sheet = download.value.path().read_text("utf-8-sig")
        for one, number in (order, PARCEL["tracking"]), (other, "4.2E+17"):
            sheet = sheet.replace(f"\n{one['id']},,,", f"\n{one['id']},顺丰,{number},")
        file = {"name": "a.csv", "mimeType": "text/csv", "buffer": sheet.encode("gbk")}
        sheets.get_by_label("CSV 文件").set_input_files(file)
        sheets.get_by_label("保存格式").select_option("gbk")
        sheets.get_by_role("button", name="上传并发货").click()
        expect(sheets.get_by_text("第 3 行：运单号被表格软件改写了")).to_be_visible(timeout=30_000)
        sheets.screenshot(path=tmp_path / "sheets.png", full_page=True)

        step(shop, "主动退款", {"退款金额（元）": "5"})
        see(shop, "已退款", "¥5")
        step(page, "退货退款", {"申请原因": "罐子破了"}, photo=True)
        step(shop, "同意退货", {"退货地址": "山姆 13900000000 龙井路1号"})
        step(page, "填写退货单号", {"快递公司": "圆通", "运单号": "YT7719203348561"})
        see(page, "进度", "等待卖家收货")
        page.screenshot(path=tmp_path / "buyer.png", full_page=True)
        step(shop, "提出异议", {"情况说明（买家和平台可见）": "寄回的是空罐"}, photo=True)

        operator = market.operator
        operator.session["account"] = operator.get("/v1/me")
        desk = phone(operator, "manage/orders?queue=dispute")
        expect(desk.get_by_role("link", name="待裁决 1")).to_be_visible(timeout=30_000)
        desk.screenshot(path=tmp_path / "queue.png", full_page=True)
        desk.get_by_role("link", name="详情").click()
        for name in "买家凭证", "卖家凭证":
            expect(desk.get_by_alt_text(name)).to_have_js_property(
                "naturalWidth", 400, timeout=30_000
            )
        desk.screenshot(path=tmp_path / "operator.png", full_page=True)
        step(desk, "裁决", {"退款金额（元）": "50", "处理意见": "各担一半"})
        eventually(lambda: buyer.get(path(order))["refunded"] == 5_500)
    assert not errors


@pytest.mark.long
def test_the_page_names_the_unpaid_order_that_blocks_another_size(marketplace):
    node = marketplace.node
    node.kill()
    node.env["DOWNPOUR_CORS_ORIGINS"] = "*"
    node.start()
    market = marketplace.start(edge_public_url=f"ws://{node.ready['http']}/v1/ws")
    seller, buyer = market.user(seller=True), market.user()
    sizes = [{"name": name, "price": 10_000, "stock": 2} for name in "ML"]
    dress = market.product(seller, {"title": "Dress", "variants": sizes})
    lots = [{"id": size["id"], "units": 2} for size in dress["variants"]]
    sale = seller.post("/v1/sales", {"product": dress["id"], "variants": lots, "limit": 1})
    medium = seller.post(f"/v1/sales/{sale['id']}/start", {})["variants"][0]["sku"]
    won = eventually(lambda: edge(market, "STOCK.RESERVE", medium, buyer.id, 1, "tap")[1])
    unpaid = buyer.put(f"/v1/reservations/{won}")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium(), args=["--no-proxy-server"])
        page = browser.new_page(locale="zh-CN", viewport={"width": 375, "height": 740})
        page.add_init_script(
            f"localStorage['market.session'] = {json.dumps(json.dumps(buyer.session))}"
        )
        page.goto(f"{market.url}/#/products/{dress['id']}")
        for button, text in ("马上抢", f"订单 {unpaid['id']} 占用"), ("取消它并重选", "确认订单"):
            page.get_by_role("button", name=button).click()
            page.locator("label.option", has_text="L").click()
            page.get_by_role("button", name="立即购买").click()
            expect(page.get_by_role("dialog")).to_contain_text(text, timeout=30_000)
