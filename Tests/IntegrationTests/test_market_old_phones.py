"""The storefront and the viewer's page use only what iOS 15.0 has, or what ios15.js adds."""

import re

import pytest
from playwright.sync_api import expect

import test_market_storefront as storefront
from browsers import BLOCK_STORAGE
from test_market_sign_in import look
from test_market_storefront import PHONE, press
from test_market_texts import FOLDERS

browser, demo, visit = storefront.browser, storefront.demo, storefront.visit

NEWER = {
    ".js": r"""
        \.(findLast|findLastIndex|toSorted|toReversed|toSpliced|with|fromAsync|groupBy|withResolvers
          |union|intersection|difference|isSubsetOf|isWellFormed|toWellFormed|toBase64|fromBase64
          |randomUUID|requestSubmit|showPicker|showPopover|checkVisibility|throwIfAborted
          |startViewTransition|requestFullscreen|requestVideoFrameCallback|attachInternals)\(
        | \b(AbortSignal\.any|Promise\.try|URL\.(parse|canParse)|Response\.json|RegExp\.escape)\(
        | \b(structuredClone|requestIdleCallback|reportError)\(
        | \bnew\ (BroadcastChannel|OffscreenCanvas|\w+ompressionStream|CSSStyleSheet|URLPattern)\b
        | \.(submitter|inert|adoptedStyleSheets)\b | \bsignal\.reason | searchParams\.size
        | navigator\.(locks|wakeLock|storage|permissions|userActivation|connection)\.
        | \.(keys|values|entries)\(\)\.(map|filter|find|some|every|forEach|reduce|toArray)\(
        | new\ FormData\(\w+, | \(\?<[=!] | \bstatic\ \{ | \bwith\ \{\ type | :has\(
        | ^((export\ )?(const|let)\ [^=]+=\ )?await\b
    """,
    ".css": r"""
        :has\( | \d([dsl]v[hw]|cq\w+|r?lh)\b | @(container|layer|property|scope|starting-style)
        | \b(color-mix|oklch|oklab|light-dark)\( | \bsubgrid | & | @media[^{]*[<>]
        | (?<!overflow:\ hidden;\ )overflow:\ clip
        | ^(?!.*-webkit-).*\b(backdrop-filter|mask-image|user-select|appearance):
    """,
    ".html": r"importmap | \bpopover | \binert\b",
}
# Comments, and styles that ask first.
EXEMPT = re.compile(r"(?<!\S)//.*|^\s*(/\*|\* (?!\{)|@supports ).*")

# Takes from Chromium what the pages are known to have needed, including the dialog element.
AS_IOS_15 = """
delete AbortSignal.timeout; delete Array.prototype.at; delete Object.hasOwn;
delete HTMLFormElement.prototype.requestSubmit; delete SubmitEvent.prototype.submitter;
for (const name of ["open", "show", "showModal", "close"]) delete HTMLDialogElement.prototype[name];
"""


def without_newer_styles(route):
    text = (FOLDERS[0] / route.request.url.rsplit("/", 1)[1]).read_text()
    reset = "@layer { dialog { all: unset; } }"
    route.fulfill(body=reset + re.sub("dvh|:has", r"\g<0>-unknown", text), content_type="text/css")


def is_too_new(line, suffix):
    return bool(re.search(NEWER[suffix], EXEMPT.sub("", line), re.VERBOSE))


def test_the_check_finds_newer_features():
    for line in "rows.toSorted()", "/(?<!a)b/", "new FormData(form, button)", "await start();":
        assert is_too_new(line, ".js") and not is_too_new(f"// {line}", ".js")
    for line in "a:has(b) {}", "a { height: 9dvh; }", "a { user-select: none; }":
        assert is_too_new(line, ".css")


def test_no_page_uses_a_newer_feature():
    paths = {path.resolve() for folder in FOLDERS for path in folder.iterdir()}
    assert [
        f"{path.name}: {line}"
        for path in paths
        if path.suffix in NEWER
        for line in path.read_text().splitlines()
        if is_too_new(line, path.suffix)
    ] == []
    for folder in FOLDERS:
        assert "ios15.js" in re.findall("<script.*", (folder / "index.html").read_text())[0]


@pytest.mark.long
def test_a_browser_that_blocks_its_storage_signs_in(demo, visit):
    page = visit("account")
    page.add_init_script(BLOCK_STORAGE)
    page.reload()
    storefront.fill(page, {"E-mail": demo.ready["operatorEmail"],
                           "Password": demo.ready["operatorPassword"]})
    press(page, "Sign in")
    expect(page.get_by_role("button", name="Sign out", exact=True)).to_be_visible()


@pytest.mark.long
def test_a_browser_without_them_fills_the_cart_and_joins_a_show(demo, visit):
    seller, buyer = demo.user(seller=True), demo.user()
    sizes = [{"name": name, "price": 100, "stock": 3} for name in "SM"]
    coat = demo.product(seller, {"title": "Coat", "variants": sizes})
    lots = [{"id": one["id"], "units": 3} for one in coat["variants"]]
    sale = seller.post("/v1/sales", {"product": coat["id"], "variants": lots})
    seller.post(f"/v1/sales/{sale['id']}/start", {})

    page = visit(f"products/{coat['id']}", buyer, viewport=PHONE)
    page.get_by_role("button", name="Add to cart").wait_for()
    page.add_init_script(AS_IOS_15)
    page.route("**/*.css", without_newer_styles)
    page.reload()
    press(page, "Add to cart")
    sheet = page.locator(".backdrop + dialog")
    sheet.get_by_label("M", exact=True).check()
    expect(sheet.locator(".option.chosen")).to_have_text("M")
    look(page, "old-sheet")
    press(sheet, "Add to cart")
    expect(page.locator(".backdrop, dialog")).to_have_count(0)
    assert "Coat" in str(buyer.get("/v1/cart")) and buyer.get("/v1/orders")["items"] == []

    page.evaluate("location = '#/shows/1'")
    expect(page.locator("#status")).to_have_attribute("data-status", "live")
    expect(page.locator("#catalogue")).to_be_hidden()
    press(page, "Gifts")
    expect(page.locator("#catalogue")).to_be_in_viewport()
    look(page, "old-stage")
