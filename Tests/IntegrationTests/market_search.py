"""Helpers of the tests of search and recommendations."""

import threading
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

import pytest

from cluster import free_ports
from opensearch_server import NotInstalled, OpenSearch


@pytest.fixture(scope="module")
def opensearch():
    try:
        server = OpenSearch("/var/tmp", heap="384m", port=free_ports(70)[-1])
    except NotInstalled as reason:
        pytest.skip(str(reason))
    with closing(server):
        server.start()
        yield server


def found(market, **query):
    """The ids that a search finds, in order."""
    return [one["id"] for one in market.guest.get("/v1/search", **query)["items"]]


def indexed(market):
    """The number of entries. The page is past the end, so the database corrects nothing."""
    return market.guest.get("/v1/search", offset=9_900)["total"]


def settled(market):
    return market.operator.get("/v1/search/index")["current"]


def sql(place, text):
    """Runs a statement on the marketplace's database, and returns the rows."""
    if url := place.settings.get("database_url"):
        return place.request.getfixturevalue("market_mariadb").server.sql(text, url.split("/")[-1])
    return place.copies[0].sql(text)


def offer_now(place, listing, price):
    """Starts an offer without waiting for a Monday, and without telling the index."""
    sql(place, f"INSERT INTO market_offer_swaps VALUES (99990101, 0, {2**50}, 0, 1)")
    sql(place, f"""INSERT INTO market_offers (listing_id, listing_version, price, week, queued_ms)
                   VALUES ({listing}, 1, {price}, 99990101, 0)""")


def add_listings(place, count, **columns):
    """Inserts published listings without the outbox. Values are SQL, and `n` counts from 1."""
    texts = "title description brand series model city inspection".split()
    numbers = "seller_id price deposit km months retention units created_ms published_ms".split()
    columns = {"state": "'published'", **dict.fromkeys(texts, "''"), **dict.fromkeys(numbers, "1"),
               **columns}
    ten = " UNION ".join(f"SELECT {digit} AS d" for digit in range(10))
    tables = ", ".join(f"({ten}) t{power}" for power in range(5))
    number = " + ".join(f"t{power}.d * {10**power}" for power in range(5))
    sql(place, f"""
        INSERT INTO market_listings ({', '.join(columns)}) SELECT {', '.join(columns.values())}
        FROM (SELECT 1 + {number} AS n FROM {tables}) numbers WHERE n <= {count} ORDER BY n""")


@contextmanager
def proxy_holding(word, target):
    """A proxy that keeps the requests with this word in `held`, and passes the others on."""
    class Handler(BaseHTTPRequestHandler):
        def forward(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            if word in body:
                proxy.held.append((self.command, target + self.path, body))
                return self.send_error(504)
            request = Request(target + self.path, body or None,
                              {"Content-Type": self.headers["Content-Type"]}, method=self.command)
            try:
                reply = build_opener(ProxyHandler({})).open(request, timeout=30)
            except HTTPError as error:
                reply = error
            with reply:
                self.send_response(reply.status)
                self.end_headers()
                self.wfile.write(reply.read())

        do_GET = do_PUT = do_POST = forward

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as proxy:
        proxy.held, proxy.url = [], f"http://127.0.0.1:{proxy.server_port}"
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()
