"""Opens the console in headless Chromium, and finds its parts."""

import functools
import re
import subprocess

import pytest
from playwright.sync_api import expect, sync_playwright

from browsers import chromium
from node import BINARY, ROOT

PAGE = ROOT / "Sources/Node/EdgeAdmin/Console/Page"
PASSWORD = "一个足够长的 password"
WAIT_MS = 60_000
expect.set_options(timeout=WAIT_MS)

REPORT_VIOLATIONS = """addEventListener("securitypolicyviolation", (event) => {
  throw new Error(`${event.violatedDirective}: ${event.blockedURI}`);
})"""


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=chromium())


@pytest.fixture
def open_tab(browser):
    """Opens a console. A script error, a foreign request or a token in a URL fails the test."""
    contexts, problems = [], []

    def open_one(node, view="", locale="en", width=1280, zone=None):
        context = browser.new_context(viewport={"width": width, "height": 900}, locale=locale,
                                      timezone_id=zone)
        contexts.append(context)
        context.set_default_timeout(WAIT_MS)
        context.add_init_script(REPORT_VIOLATIONS)
        base = f"http://127.0.0.1:{node.port('admin')}/"

        def check_request(request):
            if not request.url.startswith(base) or "secret" in request.url:
                problems.append(request.url)

        tab = context.new_page()
        tab.on("pageerror", lambda error: problems.append(error))
        tab.on("dialog", lambda dialog: (problems.append(dialog.message), dialog.dismiss()))
        tab.on("request", check_request)
        tab.goto(f"{base}#/{view}")
        return tab

    yield open_one
    for context in contexts:
        context.close()
    assert not problems


def button(scope, name):
    return scope.get_by_role("button", name=name, exact=True)


def card(tab, title):
    return tab.get_by_role("region", name=title)


def tile(tab, label):
    return tab.get_by_role("group", name=label, exact=True).locator("strong")


def go(tab, view):
    """Returns once the former view is gone."""
    link = tab.get_by_role("navigation").get_by_role("link", name=view)
    link.click()
    expect(link).to_have_attribute("aria-current", "page")


def fill(tab, fields):
    for label, text in fields.items():
        tab.get_by_role("dialog").get_by_label(label, exact=True).fill(text)


@functools.cache
def account_line(name, roles):
    wallets = ["--wallets", "merchant:shop,platform:orders"] if roles == "campaigns" else []
    return subprocess.run([BINARY, "account", name, "--roles", roles, *wallets], check=True,
                          input=PASSWORD + "\r\n", capture_output=True, text=True).stdout


def translator(locale):
    """Gives the console's text for an English one."""
    texts = "".join(file.read_text() for file in sorted(PAGE.glob("*texts.js"), reverse=True))
    pairs = re.findall(r'"([^"\n]+)"[:,] "([^"\n]+)"', texts)
    return str if locale == "en" else dict(reversed(pairs)).__getitem__


class CampaignForm:
    """The open form of a rain or a sale. Its rows go by the API's keys, in either language."""

    def __init__(self, tab):
        self.tab, self.form = tab, tab.locator("dialog[open] form.campaign")
        self.summary = self.form.locator(".review")
        self.confirm = self.form.locator(".buttons .danger")

    def row(self, name):
        return self.form.locator(f".row[data-name={name}]")

    def error(self, name):
        return self.row(name).get_by_role("alert")

    def enter(self, values):
        """Types a text, ticks a choice, or picks from a list. A tuple is typed in place of that."""
        for name, value in values.items():
            row = self.row(name)
            kind = row.locator("input, select").first.evaluate("""(input) => {
              input.closest("details")?.setAttribute("open", "");
              return input.type;
            }""")
            if kind == "radio":
                row.locator(f"[value={value}]").check()
            elif isinstance(value, tuple):
                row.locator("select").select_option(" other")
                row.locator("input").fill(*value)
            elif kind == "select-one":
                row.locator("select").select_option(value)
            else:
                row.locator("input").fill(value)
        return self

    def add_prize(self, *name_yuan_and_count):
        self.row("tiers").locator("button.add").click()
        for place, text in enumerate(name_yuan_and_count):
            self.form.locator(".prizes > div").last.locator("input").nth(place).fill(text)
        return self

    def next(self, values=None):
        self.enter(values or {})
        self.form.locator(".buttons .solid:not(.danger)").click()
        return self

    def back_to(self, step):
        self.form.locator(".steps button").nth(step - 1).click()
        return self

    def expect_step(self, step):
        expect(self.form.locator("[aria-current=step] i")).to_have_text(str(step))

    def send(self):
        self.confirm.click()
        expect(self.form).to_have_count(0)
