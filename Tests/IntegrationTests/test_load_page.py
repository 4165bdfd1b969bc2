"""The phones of `downpour load` against the real page: one of each attends the same show."""

import contextlib
import json
import re
import select
import socket
import socketserver
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer

import pytest
from playwright.sync_api import expect, sync_playwright

import rooms
from browsers import chromium
from node import ROOT, eventually
from test_load_show import play

PAGE = ROOT / "Sources/downpour/Demo/Page"
# The default mix, for a viewer who has all of its habits.
SHOW = """
kind: show
name: room
viewers: 1
duration: 36s
mix: {room.like: {share: 1}, chat: {share: 1}, gift.send: {share: 1}, gift.top: {share: 1},
      rain.top: {share: 1}}
pools:
  - {name: rain, kind: rain, opens: 8s, packets: 9, amount: 900, funded: true}
  - {name: bag, kind: rain, opens: 14s, draw: 8s, packets: 2, amount: 200, funded: true}
  - {name: tea, kind: sale, opens: 27s, units: 9, price: 990, reaction: 100ms,
     payments: {share: 1, after: 6s, via: cashier}}
"""
QUIET_SHOW = """
kind: show
name: room
viewers: 1
duration: 36s
mix: {room.like: {share: 0}, chat: {share: 0}, gift.send: {share: 0}, gift.top: {share: 0},
      rain.top: {share: 0}}
pools: [{name: rain, kind: rain, opens: 30s, packets: 9, amount: 900, share: 0}]
"""


class Recorder(socketserver.ThreadingTCPServer):
    """Relays connections to a node, and keeps what the clients send."""

    daemon_threads = True

    def __init__(self, node):
        super().__init__(("127.0.0.1", 0), None)
        self.node, self.streams = node, []
        self.address = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def finish_request(self, client, _):
        self.streams.append(sent := bytearray())
        with (socket.create_connection(("127.0.0.1", self.node.port("http"))) as node,
              contextlib.suppress(ConnectionError)):
            while data := (source := select.select([client, node], [], [])[0][0]).recv(65536):
                if source is client:
                    sent += data
                (node if source is client else client).sendall(data)

    def requests(self):
        found = Counter()
        for stream in map(bytes, self.streams):
            if stream.startswith(b"GET /v1/ws"):
                found.update(map(shape, filter(None, messages(stream.split(b"\r\n\r\n", 1)[1]))))
            else:
                lines = re.findall(r"((?:GET|POST) /v1/\w+)\S* HTTP/1.1", stream.decode())
                found.update(lines)
        return found


def messages(frames):
    while frames:
        size, start = frames[1] & 127, 6
        if size == 126:
            size, start = int.from_bytes(frames[2:4]), 8
        if frames[0] == 0x81:
            yield json.loads(bytes(frames[start + at] ^ frames[start - 4 + at % 4]
                                   for at in range(size)))
        frames = frames[start + size:]


def shape(message):
    """A request's name and fields, with the values that decide what it costs."""
    (name,) = message.keys() - {"id"}
    fields = message[name]
    if name == "rpc":
        name, fields = fields["method"], fields["data"]
    valued = {"id", "sku", "room", "channel"} | (set() if name == "room.like" else {"count"})
    return " ".join([name, *(f"{key}={fields[key]}" if key in valued else key
                             for key in sorted(fields))])


@pytest.fixture
def page_url():
    files = partial(SimpleHTTPRequestHandler, directory=PAGE)
    with ThreadingHTTPServer(("127.0.0.1", 0), files) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}/"
        server.shutdown()


@pytest.fixture
def attend(start_node, directory, page_url):
    """Plays a show while `act` uses the page. Returns the page's and the generator's requests."""
    providers = {"demo": {"format": "demo", "url": "http://127.0.0.1"}}
    node = start_node("--room-compression", "off", "--cors-origins", "*",
                      env={**rooms.SIGNED, "DOWNPOUR_PAYMENT_PROVIDERS": json.dumps(providers)})

    def run(show, act, code=0):
        (directory / "show.yaml").write_text(show)
        with (Recorder(node) as real, Recorder(node) as generated, node.resp() as connection,
              ThreadPoolExecutor() as threads, sync_playwright() as playwright):
            connection.call("WALLET.TRANSFER external:bank user:ann 10000 r")
            tab = playwright.chromium.launch(executable_path=chromium()).new_page(
                viewport={"width": 390, "height": 844}, locale="en-US", reduced_motion="reduce")
            # The page loads first, and waits for its sign-in until the show begins.
            sign_ins = []
            tab.route("**/session", lambda route: sign_ins.append(route))
            with tab.expect_request("**/session"):
                tab.goto(page_url, wait_until="commit")
            load = threads.submit(play, directory / "show.yaml", "--feed-consumers",
                                  "--prefix", "t-",
                                  "--resp", node.ready["resp"], "--http", generated.address,
                                  code=code)
            eventually(lambda: connection.call("ROOM.LIST")[1])
            tab.route("**/session", lambda route: sign_in(route, real.address))
            for route in sign_ins:
                sign_in(route, real.address)
            expect(tab.locator("#status")).to_have_attribute("data-status", "live", timeout=60_000)
            act(tab)
            while not load.done():
                tab.wait_for_timeout(100)
            assert all(one["served"] == one["count"] for one in load.result()["requests"].values())
            return real.requests(), generated.requests()

    return run


def sign_in(route, address):
    token = rooms.token("ann", tags=["downpour-load"])
    session = {"user": "ann", "name": "Ann", "token": token, "room": "t-room",
               "nodes": [f"http://{address}"],
               "products": [{"sku": "t-tea", "english": "Tea", "priceFen": 990, "picture": "tea"}]}
    route.fulfill(json=session)


def take_part(tab):
    def tap(selector):
        tab.locator(selector).first.dispatch_event("click")

    tap("#like")
    tab.locator("#text").fill("hello")
    tab.locator("#text").press("Enter")
    tap("#catalogue button")
    tap("button:text-is('Top fans')")
    tap("button:text-is('Winners')")
    tap(".packet")
    tap("#bag-enter:enabled")
    tap("#lucky-bag")
    tab.locator("#bag-winners li").first.wait_for()
    tap("button:text-is('Top fans')")
    with tab.expect_response("**/v1/orders/*"):
        tap("#sale button:enabled:text-is('Reserve')")
    tab.wait_for_timeout(4000)
    with tab.expect_response("**/v1/cashier*"):
        tap("#sale button:enabled:text-is('Pay')")


def expect_same(real, generated, by_the_clock, by_the_person=()):
    """Counts must be equal, or close where a timer decides them."""
    assert real.keys() == generated.keys(), (real.keys() - generated, generated.keys() - real)
    for request, count in real.items():
        if not request.startswith(by_the_person):
            slack = max(2, count // 4) if request.startswith(by_the_clock) else 0
            assert abs(generated[request] - count) <= slack, (request, real, generated)


@pytest.mark.long
@pytest.mark.load
def test_a_viewer_who_takes_part_sends_what_the_page_sends(attend):
    # The generator does not know of the page's wins, so its check of the pools' totals fails.
    real, generated = attend(SHOW, take_part, code=1)
    # The provider's page is not ours, and a busy viewer pings only by chance.
    for request in ("GET /v1/payments", "POST /v1/payments", "ping"):
        del real[request], generated[request]
    expect_same(real, generated, ("wallet.info", "GET /v1/orders", "rain.grab id=t-bag"),
                ("room.like", "publish", "gift.send", "gift.top", "rain.top"))


@pytest.mark.long
@pytest.mark.load
def test_a_waiting_viewer_reads_and_pings_as_often_as_the_page(attend):
    real, generated = attend(QUIET_SHOW, lambda _: None)
    assert real["ping"] > 0
    assert real["wallet.info"] == 1
    expect_same(real, generated, ("ping",))
