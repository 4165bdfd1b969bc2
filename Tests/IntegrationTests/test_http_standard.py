"""HTTP as RFC 9110 and 9112 have it, on the client and the admin listener; request ids; CORS."""

import shutil
import socket
import tempfile

import pytest

from node import Node
from raw_http import Client, request
from test_released_data import unpack
from resp import Failure
from servers import need_jdk

USER = "X-User: 7"
QUANTITY = b'{"qty":1}'
BOTH = pytest.mark.parametrize("listener", ["http", "admin"])
PAGE = "Origin: https://b.example"


@pytest.fixture(scope="module")
def node():
    path = tempfile.mkdtemp(prefix="dp-", dir="/var/tmp")
    origins = "https://a.example, https://b.example  HTTPS://C.example:443/,d.example"
    node = Node(path, env={"DOWNPOUR_CORS_ORIGINS": origins}).start()
    with node.resp() as resp:
        resp.call("RAIN.CREATE rain:1 AMOUNT 1000 COUNT 10")
    yield node
    node.kill()
    shutil.rmtree(path)


@pytest.fixture
def client(node, request):
    listener = request.node.callspec.params.get("listener") if hasattr(
        request.node, "callspec") else None
    with Client(node.port(listener or "http")) as one:
        yield one


@pytest.fixture
def sku(node, name):
    with node.resp() as resp:
        resp.call(f"STOCK.CREATE {name} UNITS 100 LIMIT 50 PRICE 10")
    return name


def reserve(client, sku, *headers):
    return client.ask("POST", f"/v1/stock/{sku}/reserve", USER, *headers, body=QUANTITY)


def test_every_spelling_of_a_key_is_one_order(node, client, sku):
    spellings = [r'a"b\c', r'"a\"b\\c"', 'a"b\\c ', '\t "a\\"b\\\\c" \t']
    orders = {reserve(client, sku, f"Idempotency-Key:{key}").json()["order"] for key in spellings}
    with node.resp() as resp:
        outcome, order, _ = resp.call("STOCK.RESERVE", sku, 7, 1, spellings[0])
    assert (outcome, {order}) == ("repeat", orders)


@pytest.mark.parametrize("keys", [['""'], ["k" * 256], ["a", "b"], ["é"]])
def test_invalid_keys_are_rejected(client, sku, keys):
    reply = reserve(client, sku, *(f"Idempotency-Key: {key}" for key in keys))
    assert (reply.status, reply.json()["type"]) == (400, "urn:downpour:problem:bad-idempotency-key")


def test_long_request_ids_at_every_entrance(node, client, sku):
    first, second = "k" * 254 + "1", "k" * 254 + "2"
    order = reserve(client, sku, f'Idempotency-Key: "{first}"').json()["order"]
    with node.resp() as resp:
        assert resp.call("STOCK.RESERVE", sku, 7, 1, first)[:2] == ["repeat", order]
        assert resp.call("STOCK.RESERVE", sku, 7, 1, second)[0] == "reserved"
        with pytest.raises(Failure, match="1 to 255"):
            resp.call("STOCK.RESERVE", sku, 7, 1, first + "x")

        resp.call("STOCK.REFILL", sku, 5, first)
        again = node.request("POST", f"/v1/stock/{sku}/refill", {"Idempotency-Key": f'"{first}"'},
                             {"units": 5}, listener="admin")
        assert again.status == 200 and resp.mapping("STOCK.INFO", sku)["units"] == 105

        resp.call("ORDER.PAY", order, "p1")
        assert resp.call("ORDER.REFUND", order, first, 1) == ["refunded"]
        assert resp.call("ORDER.REFUND", order, second, 1) == ["refunded"]
        again = node.request("POST", f"/v1/orders/{order}/refund", {},
                             {"request": first, "fen": 1}, listener="admin")
        assert again.json()["outcome"] == "repeat"


def test_a_key_that_release_0_1_0_stored_still_matches(make_node):
    node, recorded = unpack(make_node)
    with Client(node.start().port("http")) as client:
        again = client.ask("POST", "/v1/stock/reserved/reserve", "X-User: 1",
                           "Idempotency-Key: tap", body=QUANTITY)
    assert again.json()["order"] == recorded["orders"]["reserved"]


@pytest.mark.parametrize("key", ['"quoted"', "space "])
def test_a_key_that_was_stored_with_its_quotes_or_space_still_matches(node, client, sku, key):
    # Over RESP a key is stored as it is, as earlier releases did over HTTP.
    with node.resp() as resp:
        order = resp.call("STOCK.RESERVE", sku, 7, 1, key)[1]
        resp.call("RAIN.CREATE", sku, "AMOUNT", 1000, "COUNT", 10, "LIMIT", 5)
        packet = resp.call("RAIN.GRAB", sku, 7, key)[2]
    assert reserve(client, sku, f"Idempotency-Key: {key}").json()["order"] == order
    grab = client.ask("POST", f"/v1/rains/{sku}/grab", USER, f"Idempotency-Key: {key}").json()
    assert (grab["packet"], grab["replayed"]) == (packet, True)


def test_space_around_values_means_nothing(client, sku):
    client.send(f"POST /v1/stock/{sku}/reserve HTTP/1.1\r\nHost: localhost \r\nX-User:\t8 \t\r\n"
                "Idempotency-Key:k\r\nContent-Type: Application/JSON ;charset=utf-8 \r\n"
                "Content-Length: 9 \r\nExpect: 100-Continue \r\n\r\n".encode())
    assert client.read().status == 100
    client.send(QUANTITY)
    order = client.read().json()["order"]
    assert client.ask("GET", f"/v1/orders/{order}", "X-User: 8").json()["user"] == "8"


@BOTH
def test_head_has_the_headers_of_get_and_no_body(client, listener):
    for target in ("/healthz", "/v1/rains/rain:1", "/v1/rains/none", "/nothing", "/v1/rains/%00",
                   "/v1/rains/rain:1/grab", "/v1/ws", "/openapi.yaml"):
        for headers in ([USER], []):
            head, get = (client.ask(method, target, *headers) for method in ("HEAD", "GET"))
            assert head.status == get.status, target
            assert head.headers["Content-Type"] == get.headers["Content-Type"]
            assert int(head.headers["Content-Length"]) > 0


@BOTH
@pytest.mark.parametrize("header, status", [("A: " + "b" * 90_000, 431), ("no colon", 400),
                                            ("Host: second", 400)], ids=["large", "bad", "hosts"])
def test_head_has_no_body_where_the_request_is_malformed(client, listener, header, status):
    assert client.ask("HEAD", "/healthz", header).status == status
    assert client.rest() == b""


@BOTH
def test_every_spelling_of_a_target(client, listener):
    for target in ("http://localhost:1/v1/rains/rain:1", "HTTPS://[::1]/v1/rains/rain%3a1?x=/y",
                   "/v1/rains/rain:1?", "/%761/r%61ins/%72ain%3A1?a=%zz&b"):
        reply = client.ask("GET", target, USER)
        assert (reply.status, reply.json()["count"]) == (200, 10), target
    assert client.ask("GET", "/v1%2Frains/rain:1", USER).status == 404
    assert client.ask("GET", "http://localhost", USER).status == (
        200 if listener == "admin" else 404)  # The admin listener has its console there.


def test_an_order_id_may_be_percent_encoded(client, sku):
    order = reserve(client, sku, "Idempotency-Key: k").json()["order"]
    escaped = "".join(f"%{byte:02X}" for byte in order.encode())
    assert client.ask("GET", f"/v1/orders/{escaped}", USER).json()["state"] == "reserved"


@BOTH
def test_options_and_405_list_the_methods(client, listener):
    for method, status in (("OPTIONS", 204), ("DELETE", 405)):
        reply = client.ask(method, "/healthz")
        assert (reply.status, reply.headers["Allow"]) == (status, "GET, HEAD, OPTIONS")
    reply = client.ask("GET", "/v1/rains/rain:1/grab")
    assert (reply.status, reply.headers["Allow"]) == (405, "POST, OPTIONS")
    assert client.ask("OPTIONS", "*").status == 204
    missing = client.ask("OPTIONS", "/nothing")
    assert missing.status == 404 and "/nothing" in missing.json()["detail"]


def post_with_body(listener, sku):
    if listener == "http":
        return f"/v1/stock/{sku}/reserve", QUANTITY
    return f"/v1/stock/{sku}/refill", b'{"units":1}'


@BOTH
def test_an_upgrade_to_h2c_is_ignored(client, listener, sku):
    offer = ["Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAEAAEAA"]
    target, body = post_with_body(listener, sku)
    client.send(3 * (request("GET", "/healthz", *offer)
                     + request("POST", target, USER, "Idempotency-Key: k", *offer, body=body)))
    replies = [client.read() for _ in range(6)]
    assert {(one.status, one.headers["Connection"]) for one in replies} == {(200, None)}
    assert client.ask("GET", "/healthz").status == 200


@BOTH
def test_a_chunked_body_after_100_continue(client, listener, sku):
    target, body = post_with_body(listener, sku)
    client.send(request("GET", "/healthz") + request(
        "POST", target, USER, "Idempotency-Key: k", "Content-Type: application/json",
        "Transfer-Encoding: Chunked", "Expect: 100-continue"))
    assert [client.read().status for _ in range(2)] == [200, 100]
    client.send(b"2;note=x\r\n%s\r\n%X\r\n%s\r\n0\r\nTrailer-Field: 1\r\n\r\n" % (
        body[:2], len(body) - 2, body[2:]))
    assert client.read().status == 200
    assert client.ask("GET", "/healthz").status == 200


def test_an_unknown_transfer_coding_is_501(client):
    assert client.ask("POST", "/v1/rains/r/grab", "Transfer-Encoding: gzip, chunked").status == 501


@BOTH
@pytest.mark.parametrize("data", [b"GET /healthz HTTP/1.0\r\n\r\n",
                                  request("GET", "/healthz", "Connection: TE, Close")])
def test_the_last_reply_ends_the_connection(client, listener, data):
    client.send(data)
    assert client.read().headers["Connection"] == "close"
    assert client.rest() == b""


@BOTH
def test_requests_before_a_half_close_are_served(client, listener):
    client.send(200 * request("GET", "/healthz"))
    client.socket.shutdown(socket.SHUT_WR)
    assert client.rest().count(b"HTTP/1.1 200") == 200


JAVA = """
import java.net.URI;
import java.net.http.*;

class Calls {
    public static void main(String[] urls) throws Exception {
        var client = HttpClient.newHttpClient();
        for (int round = 0; round < 4; round++) {
            for (int place = 0; place < urls.length; place += 2) {
                var request = HttpRequest.newBuilder(URI.create(urls[place]))
                    .header("X-User", "7").header("Idempotency-Key", "k")
                    .header("Content-Type", "application/json").expectContinue(round % 2 == 1)
                    .POST(HttpRequest.BodyPublishers.ofString(urls[place + 1])).build();
                var reply = client.send(request, HttpResponse.BodyHandlers.ofString());
                System.out.println(reply.statusCode() + reply.headers().firstValue("Connection")
                    .orElse(""));
            }
        }
    }
}
"""


@pytest.mark.long
def test_the_http_client_of_java(node, sku, run_tool, directory):
    need_jdk()
    (directory / "Calls.java").write_text(JAVA)
    arguments = []
    for listener in ("http", "admin"):
        target, body = post_with_body(listener, sku)
        arguments += [f"http://127.0.0.1:{node.port(listener)}{target}", body.decode()]
    assert run_tool("java", directory / "Calls.java", *arguments).stdout.split() == ["200"] * 8


@pytest.mark.parametrize("origin", ["https://a.example", "https://b.example", "https://c.example"])
@pytest.mark.parametrize("target", ["/v1/rains/rain:1/grab", "/nothing"])
def test_a_listed_origin_may_send_any_header_and_credentials(client, origin, target):
    reply = client.ask("OPTIONS", target, f"Origin: {origin}",
                       "Access-Control-Request-Method: POST",
                       "Access-Control-Request-Headers: baggage,sentry-trace, x-user,<b>")
    assert reply.status == 204 and reply.headers["Access-Control-Allow-Origin"] == origin
    assert reply.headers["Access-Control-Allow-Credentials"] == "true"
    assert reply.headers["Access-Control-Allow-Headers"].endswith("baggage, sentry-trace, x-user")
    assert reply.headers.get_all("Vary") == ["Origin", "Access-Control-Request-Headers"]


def test_a_page_can_read_errors_and_other_pages_nothing(node, client):
    for other in (["Origin: https://b.example.org"], []):
        reply = client.ask("GET", "/healthz", *other)
        assert reply.headers["Access-Control-Allow-Origin"] is None
        assert reply.headers["Vary"] == "Origin"
    for headers, status in (([], 401), (["Content-Length: 70000"], 413)):
        reply = client.ask("POST", "/v1/rains/rain:1/grab", PAGE, *headers)
        assert reply.status == status
        assert reply.headers["Access-Control-Allow-Origin"] == "https://b.example"
        assert "Retry-After" in reply.headers["Access-Control-Expose-Headers"]
    assert "matches no page" in node.log() and "entry=d.example" in node.log()


def test_the_wildcard_allows_neither_credentials_nor_x_user(start_node):
    with Client(start_node(env={"DOWNPOUR_CORS_ORIGINS": "*"}).port("http")) as client:
        reply = client.ask("OPTIONS", "/v1/rains/r/grab", PAGE,
                           "Access-Control-Request-Headers: sentry-trace,x-user")
    assert reply.headers["Access-Control-Allow-Headers"].endswith("sentry-trace")
    assert reply.headers["Access-Control-Allow-Credentials"] is None
