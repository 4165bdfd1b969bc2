"""The pages of `downpour market demo --no-cars`, in Chromium."""

import re

import pytest
from playwright.sync_api import expect

import test_market_storefront as storefront
from market_demo import Demo
from test_market_storefront import PHONE, fact, fill, follow, press, region

browser, visit = storefront.browser, storefront.visit

CAR_WORDS = re.compile(r"\b(?:cars?|listings?|test drives?|valuation|coupons?|offers)\b", re.I)
LAPTOP = {"width": 1366, "height": 768}


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    made = Demo(tmp_path_factory.mktemp("dp"), "--no-cars")
    yield made.start()
    assert made.stop() == 0


def test_no_page_mentions_cars_and_the_operators_menu_is_whole(demo, visit):
    page = visit("", demo.operator, viewport=LAPTOP)
    expect(region(page, "On sale").get_by_role("listitem")).to_have_count(5)
    links = page.evaluate(
        "import('/store/routes.js').then(({menuLinks}) => "
        "['sections', 'account', 'manage'].flatMap(menuLinks).map((link) => link.hash))"
    )
    for link in ["#/cart", "#/account", "#/", *links]:
        page.evaluate(
            "(to) => { document.querySelector('main').replaceChildren(); location = to }", link
        )
        expect(page.get_by_role("heading", level=1)).not_to_have_text(
            re.compile("Not found|cannot")
        )
        assert not CAR_WORDS.findall(page.locator("body").inner_text()), link
    for link in page.get_by_role("navigation", name="Sections").get_by_role("link").all():
        expect(link).to_be_in_viewport(ratio=0.99)
    page.evaluate("location = '#/valuation'")
    expect(page.get_by_role("heading", level=1)).to_have_text("Not found")


@pytest.mark.long
def test_an_operator_adds_a_gift_and_an_unverified_viewer_is_told_before_the_tap(demo, visit):
    page = visit("manage/gifts", demo.operator, viewport=LAPTOP)
    press(page, "Add a gift")
    fill(page, {"Name": "Crown", "Price (¥)": "99.9", "Host's share (%)": "42.5"})
    press(page, "Confirm")
    expect(page.get_by_role("listitem").last).to_contain_text("Crown¥99.9042.5% for the host")

    viewer = visit("shows/1", super(Demo, demo).user(verified=False), viewport=PHONE)
    expect(viewer.locator("#verify")).to_contain_text("for verified accounts")
    press(viewer, "Gifts")
    expect(viewer.locator("#catalogue")).to_contain_text("Crown¥99.90")


@pytest.mark.long
def test_the_products_page_has_the_sheet_and_fills_the_cart(demo, visit):
    seller, buyer = demo.user(seller=True), demo.user()
    sizes = [{"name": name, "price": fen, "stock": 3} for name, fen in [("S", 100), ("M", 200)]]
    coat = demo.product(seller, {"title": "Coat", "variants": sizes})
    lots = [{"id": one["id"], "units": 3} for one in coat["variants"]]
    sale = seller.post("/v1/sales", {"product": coat["id"], "variants": lots, "limit": 3})
    seller.post(f"/v1/sales/{sale['id']}/start", {})
    buyer.post("/v1/me/wallet/top-ups")
    buyer.post("/v1/me/addresses", storefront.ADDRESS)

    page = visit(f"products/{coat['id']}", buyer, viewport=PHONE)
    sheet = page.locator("dialog.sheet")
    press(page, "Add to cart")
    sheet.get_by_label("S", exact=True).check()
    press(sheet, "Add to cart")
    expect(sheet).to_have_count(0)
    (line,) = buyer.get("/v1/cart")["goods"]
    assert (line["variantName"], line["quantity"]) == ("S", 1)

    press(page, "Buy now")
    sheet.get_by_label("M", exact=True).check()
    press(sheet, "More")
    sheet.get_by_role("button", name="Buy now").dblclick()
    press(sheet, "Pay now")
    follow(sheet, "See the order")
    expect(fact(page, "Shipment")).to_have_text("Preparing")
    (order,) = buyer.get("/v1/orders")["items"]
    assert (order["variant"], order["quantity"], order["price"]) == ("M", 2, 400)


@pytest.mark.long
def test_a_size_is_chosen_during_the_countdown_and_won_in_a_draw(demo, visit):
    host = demo.sign_in("host")
    dress = next(one for one in host.get("/v1/me/products")["items"] if one["variants"])
    lots = [{"id": one["id"], "units": 1} for one in dress["variants"]]
    sale = host.post("/v1/shows/1/sales", {"product": dress["id"], "variants": lots, "draw": 10})
    page = visit("shows/1", demo.user(), viewport=PHONE)
    expect(page.locator("#status")).to_have_attribute("data-status", "live")
    host.put("/v1/shows/1/pin", {"sale": sale["id"]})
    expect(page.locator("#sale")).to_contain_text("Soon")
    host.post(f"/v1/sales/{sale['id']}/start", {"countdown": 10})
    page.locator("#sale").get_by_role("button", name=re.compile("^(In|Enter)")).click()
    sheet = page.locator("dialog.sheet")
    sheet.get_by_label("L", exact=True).check()
    press(sheet, "Enter the draw")
    expect(page.get_by_role("dialog", name="Confirm your order")).to_contain_text("L × 1")
    expect(fact(sheet, "Total")).to_have_text("¥299")
    press(sheet, "Close")
    expect(page.locator("#sale")).to_contain_text("Reserved for")
