"""The manual as a site: its strict build, its package, and how it works in Chromium."""

import functools
import http.server
import re
import shutil
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from playwright.sync_api import expect, sync_playwright

from browsers import chromium
from node import ROOT, clean_environment
from servers import program

MANUAL = ROOT / "Sources/Manual"


def build(folder):
    settings = clean_environment({"MKDOCS": str(Path(sys.executable).with_name("mkdocs"))})
    return subprocess.run([MANUAL / "tools/build", folder], env=settings, capture_output=True,
                          text=True, check=False)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site") / "manual"
    result = build(folder)
    assert result.returncode == 0, result.stderr
    return folder


@pytest.fixture
def phone(site):
    """A tab on the site's first page. It fails the test if it asks another host, or for no file."""
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=site)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server, \
            sync_playwright() as playwright:
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        home, problems = f"http://127.0.0.1:{server.server_port}/", []
        context = playwright.chromium.launch(executable_path=chromium()).new_context(
            base_url=home, viewport={"width": 375, "height": 700})
        context.set_default_timeout(60_000)
        context.route(lambda url: not url.startswith(home),
                      lambda route: (problems.append(route.request.url), route.abort()))
        context.on("response", lambda reply: reply.status < 400 or problems.append(reply.url))
        page = context.new_page()
        page.goto("index.html")
        yield page
        server.shutdown()
    assert problems == []


def test_a_phone_searches_in_both_languages_and_asks_no_other_host(phone):
    phone.locator(".md-header label[for=__search]").first.click()
    for words, page in [("quarantined units", "Durability"), ("主备切换", "DatabaseChinese"),
                        ("--max-wait", "Overload"), ("-TRYAGAIN", "Errors"),
                        ("oversell", "FlashSale"), ("no-idempotency-key", "Errors"),
                        ("seckill", "FlashSale"), ("超卖", "FlashSaleChinese"),
                        ("退款", "RefundsChinese")]:
        phone.get_by_role("textbox", name="Search").fill(words)
        phone.keyboard.press("End")
        first_five = phone.locator(".md-search-result__item:nth-child(-n+5)")
        expect(first_five.locator(f"a[href*='/{page}.html']").first).to_be_visible(timeout=60_000)
    for page in ("index", "start/Overview", "concepts/Architecture", "guides/FlashSaleChinese",
                 "operating/MonitoringChinese"):
        phone.goto(f"{page}.html")
        assert phone.evaluate("document.documentElement.scrollWidth") <= 375, page
        assert phone.evaluate("[...document.images].every(image => image.naturalWidth > 0)"), page
    assert phone.get_attribute("html", "lang") == "zh-Hans"


def test_the_first_page_has_a_picture_and_a_command(phone):
    expect(phone.locator("article img").first).to_be_visible()
    expect(phone.locator("article pre").first).to_contain_text("./topology/quickstart")


def test_the_button_of_an_example_copies_only_its_commands(phone):
    phone.context.grant_permissions(["clipboard-read", "clipboard-write"])
    phone.goto("guides/FlashSale.html")
    phone.locator(".highlight", has_text="reserve() {").get_by_role("button").click()
    lines = phone.evaluate("navigator.clipboard.readText()").splitlines()
    assert lines[0] == "reserve() {"
    assert lines[3:5] == ["}", "reserve 1 tap-1"]
    assert lines[5].startswith("first=$(")


def test_no_page_loads_from_another_host_or_shows_raw_markdown(site):
    for page in site.rglob("*.html"):
        html = page.read_text()
        assert not re.search(r'(<link [^>]*href|\ssrc)="(\w+:)?//', html), page
        text = re.sub(r"<(code|script)\b.*?</\1>", "", html, flags=re.DOTALL)
        assert not re.findall(r"(?:```|\|---|\]\(|\n *- ).*", text), page


@pytest.mark.long
def test_the_manual_has_a_debian_package(site, directory):
    program("dpkg-deb")
    shutil.copytree(site, directory / "manual")
    (directory / "out").mkdir()
    settings = {"root": str(ROOT), "work": str(directory), "version": "1.2.3",
                "SOURCE_DATE_EPOCH": "1800000000"}
    script = 'umask 022; source "$root/topology/packaging/deb.sh"; build_manual_deb'
    subprocess.run(["bash", "-euc", script], env=clean_environment(settings), check=True)
    files = subprocess.check_output(
        ["dpkg-deb", "--contents", directory / "out/downpour-doc_1.2.3_all.deb"], text=True)
    for name in ("operating/Monitoring.html", "search/search_index.json",
                 "files/topology/deploy/monitoring/alerts.yaml.txt"):
        assert f"./usr/share/doc/downpour/manual/{name}\n" in files


def test_the_build_deletes_nobodys_files(directory):
    (directory / "mine").write_text("notes")
    result = build(directory)
    assert result.returncode == 64 and "is not empty" in result.stderr
    assert (directory / "mine").read_text() == "notes"
