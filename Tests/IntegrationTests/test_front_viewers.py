"""The proxies' limits for viewers, their way around failed nodes, and the PROXY protocol."""

import contextlib
import http.client
import http.server
import socket
import ssl
import struct
import threading

import pytest

import tokens
from cluster import free_ports
from front import make_proxy, own_network, substituted
from node import eventually
from test_front_overload import REQUESTS, Handler
from test_proxies_tls import certificate

BALANCER, CLIENT = "127.0.0.2", "127.7.7.7"


class Keeper(Handler):
    """Keeps WebSockets open, and says who replied to whom."""

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass

    def do_GET(self):
        self.server.is_thawed.wait()
        if self.server.is_broken:
            self.close_connection = True
            return
        super().do_GET()
        if self.headers["Upgrade"]:
            self.rfile.read()

    do_POST = do_GET

    def reply(self, status, headers=None):
        super().reply(status, {**(headers or {}), "Downpour-Node": self.server.number,
                               "Client": self.headers["X-Forwarded-For"]})


@pytest.fixture(params=["nginx", "haproxy"])
def site(request, directory):
    """Three stand-ins for nodes, and a proxy that is not started yet."""
    network, nodes = own_network(), []
    with contextlib.ExitStack() as stack:
        for number in range(3):
            node = stack.enter_context(
                http.server.ThreadingHTTPServer((f"{network}.{11 + number}", 7600), Keeper))
            node.number, node.sheds, node.is_broken, node.requests = number, False, False, []
            node.is_thawed = threading.Event()
            node.is_thawed.set()
            threading.Thread(target=node.serve_forever, args=(0.02,), daemon=True).start()
            stack.callback(node.shutdown)
            stack.callback(node.is_thawed.set)
            nodes.append(node)
        proxy = make_proxy(request.param, directory, network)
        stack.callback(proxy.stop)
        yield nodes, proxy


@pytest.fixture
def send():
    """Sends a request on a connection that stays open until the test ends."""
    with contextlib.ExitStack() as stack:
        def send_one(port, cert, kind, query="", source="127.0.0.1", first=(), headers=None):
            link = stack.enter_context(
                socket.create_connection(("127.0.0.1", port), 15, (source, 0)))
            link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for piece in first:
                link.sendall(piece)
            if cert:
                link = stack.enter_context(ssl.create_default_context(cafile=cert).wrap_socket(
                    link, server_hostname="localhost"))
            connection = http.client.HTTPConnection("localhost")
            connection.sock = link
            method, path, usual = REQUESTS[kind]
            connection.request(method, path + query, headers={**usual, **(headers or {})})
            return stack.enter_context(connection.getresponse())
        yield send_one


def text_header(client):
    family, target = ("TCP6", "::1") if ":" in client else ("TCP4", "127.0.0.1")
    return f"PROXY {family} {client} {target} 5000 443\r\n".encode()


def binary_header(client, command=0x21):
    family, code = (socket.AF_INET6, 0x21) if ":" in client else (socket.AF_INET, 0x11)
    padding = b"\x04\x00\x03abc"
    rest = 2 * socket.inet_pton(family, client) + struct.pack("!HH", 5000, 443) + padding
    return b"\r\n\r\n\0\r\nQUIT\n" + struct.pack("!BBH", command, code, len(rest)) + rest


def test_the_viewers_of_an_address_leave_room_for_its_requests(site, send):
    _, proxy = site
    proxy.edit({"nginx": {"in_progress 2000": "in_progress 2", "viewers 4000": "viewers 4"},
                "haproxy": {"gt 6000": "gt 7", "gt 4000": "gt 4"}}[proxy.PROGRAM])
    at = proxy.start().port, proxy.cert
    assert [send(*at, "upgrade").status for _ in range(5)] == [101] * 4 + [429]
    assert send(*at, "grab").status == 200
    assert send(*at, "upgrade", source=CLIENT).status == 101


def test_viewers_take_only_their_part_of_the_ports_to_a_node(site, send, directory):
    _, proxy = site
    if proxy.PROGRAM == "nginx":
        topology = directory / "topology.yaml"
        topology.write_text(substituted(topology.name, proxy.network, {}))
        proxy.export(topology, "--viewers-per-node", 2)
    else:
        proxy.edit({"maxconn 19000": "maxconn 2", "timeout queue 2s": "timeout queue 100ms"})
    at = proxy.start().port, proxy.cert
    replies = [send(*at, "upgrade", "?shard=17") for _ in range(8)]
    joined = [one.headers["Downpour-Node"] for one in replies if one.status == 101]
    assert sorted(joined) == list("001122")
    assert send(*at, "grab", "?shard=17").status == 200


@pytest.mark.parametrize("site", ["nginx"], indirect=True)
@pytest.mark.parametrize("is_shop", [False, True])
def test_a_node_gets_its_viewers_again_as_soon_as_it_is_back(site, send, is_shop):
    nodes, proxy = site
    if is_shop:
        shop = substituted("nginx-market.conf", None, {
            "10.0.0.21": f"{proxy.network}.21", "shop.localhost": "localhost",
            "listen 443": f"listen 127.0.0.1:{proxy.port}", "listen [::]:443 ssl http2;": "",
            "/etc/nginx/tls/downpour.pem": str(proxy.cert),
            "/etc/nginx/tls/downpour.key": str(proxy.key)})
        proxy.edit({"include /etc/nginx/downpour.d/*.conf;": shop})
    at = proxy.start().port, proxy.cert
    for node, shard in zip(nodes, (0, 3, 1)):
        for node.is_broken in True, False:
            for _ in range(5):
                reply = send(*at, "upgrade", f"?shard={shard}")
                assert reply.status == 101
                assert (reply.headers["Downpour-Node"] != str(node.number)) == node.is_broken


def test_a_frozen_node_does_not_lock_its_users_out(site, send):
    nodes, proxy = site
    nodes[0].is_thawed.clear()
    proxy.start()
    if proxy.PROGRAM == "haproxy":
        eventually(lambda: proxy.servers("nodes_viewers")["n1"] == 0)
    assert send(proxy.port, proxy.cert, "upgrade", "?shard=0").status == 101


def test_a_proxy_believes_only_its_balancers_header_and_limits_by_it(site, send):
    _, proxy = site
    if proxy.PROGRAM == "nginx":
        port = next(one for one in free_ports(2) if one != proxy.port)
        proxy.edit({"#set_real": "set_real", "#real_ip": "real_ip", "viewers 4000": "viewers 1",
                    "#listen 8443": f"listen 127.0.0.1:{port}"})
    else:
        port = proxy.port
        proxy.edit({"#acl": "acl", "#tcp-request": "tcp-request", "gt 4000": "gt 1",
                    "gt 6000": "gt 2"})
    proxy.edit({"10.0.1.0/24": BALANCER})
    at = port, proxy.start().cert
    for header, client in (text_header, CLIENT), (binary_header, "127.8.8.8"):
        one, two = (send(*at, "upgrade", source=BALANCER, first=[header(client)]) for _ in range(2))
        assert (one.status, one.headers["Client"], two.status) == (101, client, 429)
    with contextlib.suppress(ssl.SSLError, ConnectionError):
        assert send(*at, "grab", first=[text_header("127.9.9.9")]).headers["Client"] == "127.0.0.1"
    assert send(proxy.port, proxy.cert, "grab").status == 200


@pytest.mark.parametrize("has_tls", [False, True])
def test_a_node_requires_the_header_of_its_balancer_only(start_node, directory, send, has_tls):
    cert, key = certificate(directory, "node") if has_tls else (None, None)
    node = start_node("--proxy-protocol", BALANCER, "--trusted-proxies", f"{CLIENT},fd00::7",
                      "--http-rate", "1:1", "--cores", 1,
                      *(["--tls-cert", cert, "--tls-key", key] if has_tls else []),
                      env={"DOWNPOUR_TOKEN_KEY": tokens.KEY})
    headers = {**tokens.bearer(tokens.user_token(1)), "X-Forwarded-For": "127.9.9.9",
               "Sec-WebSocket-Version": "13"}

    def status(*first, kind="grab", source=BALANCER):
        with contextlib.suppress(ssl.SSLError, ConnectionError):
            return send(node.port("http"), cert, kind, "", source, first, headers).status
        return "closed"

    # Connections share a rate only if the header names a trusted proxy. There is no such rain.
    for header in text_header, binary_header:
        for first in header(CLIENT), header("fd00::7"):
            eventually(lambda first=first: status(first) == 429)
        assert status(*(bytes([byte]) for byte in header("127.8.8.8"))) == 404
        assert status(header("127.8.8.8"), kind="upgrade") == 101
    assert status(b"PROXY UNKNOWN\r\n") == status(binary_header(CLIENT, command=0x20)) == 404
    signature = binary_header(CLIENT)[:14]
    for bad in (b"", b"PROXY \n", b"PROXY \r\n", b"PROXY " + b"x" * 200, text_header("nowhere"),
                binary_header(CLIENT, command=0x31), signature + b"\0\0", signature + b"\xff\xff"):
        assert status(bad) == "closed", bad
    eventually(lambda: "without a valid PROXY header" in node.log())
    assert status(source="127.0.0.1") == 404
    assert status(text_header(CLIENT), source="127.0.0.1") in (400, "closed")
