"""The proxies of topology/deploy, in front of nodes that shed requests."""

import contextlib
import http.client
import http.server
import ssl
import threading

import pytest

import test_front
from front import NAMES, own_network
from node import Response

make_proxies = test_front.make_proxies

COUNT = 30
UPGRADE = {"Upgrade": "websocket", "Connection": "Upgrade"}
# The example of RFC 6455, section 1.3.
KEY, ACCEPT = "dGhlIHNhbXBsZSBub25jZQ==", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
REQUESTS = {"grab": ("POST", "/v1/rains/rain/grab", {}),
            "upgrade": ("GET", "/v1/ws", {**UPGRADE, "Sec-WebSocket-Key": KEY})}


class Handler(http.server.BaseHTTPRequestHandler):
    """Like a node, it passes its health checks while it sheds."""

    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.path == "/servingz":
            return self.reply(200)
        self.server.requests.append(self.path)
        if self.server.sheds:
            return self.reply(503, {"Retry-After": "7"})
        if self.headers["Upgrade"]:
            self.close_connection = True
            return self.reply(101, {**UPGRADE, "Sec-WebSocket-Accept": ACCEPT})
        return self.reply(200)

    do_POST = do_GET

    def reply(self, status, headers=None):
        self.send_response(status)
        for name, value in {"Downpour-Node": "n", **(headers or {})}.items():
            self.send_header(name, value)
        if status != 101:
            self.send_header("Content-Length", "0")
        self.end_headers()


@pytest.fixture
def site(make_proxies):
    """Three stand-ins for nodes, which all shed at first, and both proxies."""
    network, nodes = own_network(), []
    with contextlib.ExitStack() as stack:
        for host in (11, 12, 13):
            node = stack.enter_context(
                http.server.ThreadingHTTPServer((f"{network}.{host}", 7600), Handler))
            node.sheds, node.requests = True, []
            threading.Thread(target=node.serve_forever, args=(0.02,), daemon=True).start()
            stack.callback(node.shutdown)
            nodes.append(node)
        yield nodes, make_proxies(network)


def send(proxy, kind, nodes, query=""):
    """One request's reply, and the number of times that each node got it."""
    for node in nodes:
        node.requests.clear()
    method, path, headers = REQUESTS[kind]
    context = ssl.create_default_context(cafile=proxy.cert)
    with contextlib.closing(http.client.HTTPSConnection(
            "localhost", proxy.port, timeout=15, context=context)) as connection:
        connection.request(method, path + query, headers=headers)
        return Response(connection.getresponse()), [len(node.requests) for node in nodes]


@pytest.mark.parametrize("kind", REQUESTS)
def test_a_shed_request_is_sent_twice_keeps_its_time_and_leaves_no_node_out(site, kind):
    nodes, (nginx, haproxy) = site
    for proxy in nginx, haproxy:
        for _ in range(COUNT):
            reply, tries = send(proxy, kind, nodes)
            assert (reply.status, reply.headers["Retry-After"]) == (503, "7")
            assert sorted(tries) == [0, 1, 1]
    assert "temporarily disabled" not in nginx.errors()
    for backend in "nodes_http", "nodes_viewers":
        assert haproxy.servers(backend) == dict.fromkeys(NAMES, 1)


def test_a_viewer_whom_one_node_sheds_gets_in_at_another(site):
    nodes, proxies = site
    nodes[1].sheds = nodes[2].sheds = False
    for proxy in proxies:
        results = [send(proxy, "upgrade", nodes) for _ in range(2 * COUNT)]
        assert {reply.status for reply, _ in results} == {101}
        assert any(tries[0] for _, tries in results)


def test_a_hinted_node_gets_the_first_try_and_any_other_node_the_second(site):
    nodes, proxies = site
    for proxy in proxies:
        for kind, accepted in ("grab", 200), ("upgrade", 101):
            for node in nodes:
                node.sheds = False
            [hinted] = {send(proxy, kind, nodes, "?shard=17")[1].index(1) for _ in range(8)}
            nodes[hinted].sheds = True
            results = [send(proxy, kind, nodes, "?shard=17") for _ in range(COUNT)]
            for reply, tries in results:
                assert (reply.status, tries[hinted], sum(tries)) == (accepted, 1, 2)
            assert len({tuple(tries) for _, tries in results}) == 2
