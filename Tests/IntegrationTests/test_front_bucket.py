"""The leaky bucket of deploy/nginx.conf, made small enough for a test to fill."""

import http.client
import json
import ssl

import pytest

import rooms
import tokens
import wallets
from cluster import free_ports
from front import Nginx, own_network, substituted
from node import Response, eventually
from raw_websocket import Rejected
from test_front_cors import ORIGIN, PREFLIGHT, ask

BURST = 5


@pytest.fixture
def entrance(directory, start_node):
    """Starts one node, and nginx with a bucket that drains at the given rate."""
    made = []

    def start(rate, **settings):
        directory.chmod(0o755)
        network = own_network()
        node = start_node("--http", f"{network}.11:7600", env={
            **rooms.SIGNED, "DOWNPOUR_CORS_ORIGINS": ORIGIN,
            "DOWNPOUR_PAYMENT_SECRETS": f"acme:{wallets.SECRET}", **settings})
        nginx = Nginx(directory / "nginx", network, *free_ports(1))
        text = nginx.text()
        for old, new in {"rate=1000r/s": f"rate={rate}", "burst=4000": f"burst={BURST}"}.items():
            assert old in text
            text = text.replace(old, new)
        nginx.configuration.write_text(text)
        nginx.nodes.write_text(substituted(
            nginx.nodes.name, network, {".12:7600": ".11:7600", ".13:7600": ".11:7600"}))
        made.append(nginx)
        rooms.command(node, "RAIN.CREATE", "rain", "AMOUNT", 1000, "COUNT", 100)
        return node, nginx.start()
    yield start
    for one in made:
        one.stop()


def post(nginx, path, headers, body=None, source="127.0.0.1"):
    connection = http.client.HTTPSConnection(
        "127.0.0.1", nginx.port, timeout=15, source_address=(source, 0),
        context=ssl.create_default_context(cafile=nginx.cert))
    try:
        connection.request("POST", path, body, {"Origin": ORIGIN, **headers})
        return Response(connection.getresponse())
    finally:
        connection.close()


def grab(nginx, user, **options):
    return post(nginx, "/v1/rains/rain/grab", tokens.bearer(tokens.user_token(user)), **options)


def test_a_full_bucket_rejects_only_new_requests_of_its_address(entrance, join, open_viewer):
    node, nginx = entrance("1r/m")
    viewer = join(nginx.port, "ann", certificate=nginx.cert)
    # nginx admits one request more than the burst, and the handshake was that one.
    assert [grab(nginx, user).status for user in range(BURST)] == [200] * BURST

    reply = grab(nginx, 99)
    assert reply.status == reply.json()["status"] == 429
    assert reply.json()["type"] == "urn:downpour:problem:throttled"
    for name, value in {"Content-Type": "application/problem+json", "Retry-After": "1",
                        "Access-Control-Allow-Origin": ORIGIN, "Vary": "Origin",
                        "Access-Control-Allow-Credentials": "true",
                        "Access-Control-Expose-Headers": "Retry-After"}.items():
        assert reply.headers.get_all(name) == [value]
    assert rooms.command(node, "RAIN.GRAB", "rain", 99)[0] == "granted", "429 applied the grab"
    with pytest.raises(Rejected) as caught:
        open_viewer(nginx.port, certificate=nginx.cert)
    assert caught.value.status == 429

    assert grab(nginx, 98, source="127.0.0.2").status == 200
    assert [ask(nginx, "GET", path=path).status for path in ("/healthz", "/readyz")] == [200, 200]
    assert ask(nginx, "OPTIONS", PREFLIGHT).status == 204
    body = json.dumps({"payment": "txn-1", "fen": 500, "wallet": "user:bob"})
    headers = {"Content-Type": "application/json", **wallets.signed(body)}
    paid = wallets.insisting(lambda: post(nginx, "/v1/payments/acme", headers, body))
    assert (paid.status, paid.json().get("outcome")) == (200, "credited"), paid.body
    for _ in range(2 * BURST):
        assert viewer.rpc("rain.grab", id="rain")["outcome"] == "granted"
    assert grab(nginx, 97).status == 429


@pytest.mark.long
def test_the_bucket_drains_and_a_nodes_own_429_passes_unchanged(entrance):
    _, nginx = entrance("30r/m", DOWNPOUR_HTTP_USER_RATE="1:1")
    limited = eventually(lambda: (reply := grab(nginx, 1)).status == 429 and reply)
    assert limited.headers["Downpour-Node"]
    eventually(lambda: "Downpour-Node" not in grab(nginx, 1).headers, what="a full bucket")
    eventually(lambda: grab(nginx, 2).status == 200, what="room in the bucket")
