"""With http_proxy set, no token reaches the proxy. All runs in a network namespace."""

import http.server
import threading
from urllib.parse import urlsplit

import pytest

from market import HOUR_MS, PASSWORD, TOKEN_KEY, Market
from node import downpour, eventually
from test_namespaces import Network, inside, ip, network  # noqa: F401

TOKEN, ERASE_TOKEN = "the-admin-token-of-this-test", "the-erase-token-of-this-test"
OUTSIDE = "sms.example.com"


class Proxy(http.server.BaseHTTPRequestHandler):
    """An HTTP proxy that notes each request. It replies itself, and passes nothing on."""

    def do_GET(self):
        url = urlsplit(self.path)
        self.server.seen.append((url.hostname, self.headers["Authorization"]))
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        self.send_response(200)
        self.send_header("Content-Length", "2")
        self.end_headers()
        self.wfile.write(b"{}")

    do_POST = do_GET


@pytest.fixture
def site(network, make_node):  # noqa: F811
    """A node, its admin port, the variables that name the proxy, and what the proxy has seen."""
    ip("-n", network.hub, "link", "set", "lo", "up")
    with inside(network.hub), http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        proxy.seen = []
        threading.Thread(target=proxy.serve_forever, args=[0.01], daemon=True).start()
        env = {"http_proxy": f"http://127.0.0.1:{proxy.server_port}",
               "no_proxy": "", "NO_PROXY": ""}
        try:
            node = make_node("--cores", "1", "--admin", "0.0.0.0:0", env=env | {
                "DOWNPOUR_ADMIN_TOKEN": TOKEN, "DOWNPOUR_ADMIN_ERASE_TOKEN": ERASE_TOKEN,
                "DOWNPOUR_TOKEN_KEY": TOKEN_KEY}).start()
            yield node, node.ready["admin"].rpartition(":")[2], env, proxy.seen
        finally:
            proxy.shutdown()


def test_commands_call_nodes_without_the_proxy(site):
    _, port, env, seen = site
    for command, host in [("health", Network.middle), ("rain list", "localhost"),
                          ("rain list", Network.middle), ("audit", Network.middle)]:
        result = downpour(*command.split(), "--admin", f"{host}:{port}",
                          env=env | {"DOWNPOUR_ADMIN_TOKEN": TOKEN, "DOWNPOUR_CLUSTER_TLS": "off"})
        assert result.returncode == 0, result.stderr
    for name in "DOWNPOUR_ADMIN_TOKEN", "DOWNPOUR_ADMIN_READ_TOKEN":
        result = downpour("rain", "list", "--admin", f"{Network.middle}:{port}", env={name: TOKEN})
        assert result.returncode == 78 and "DOWNPOUR_CLUSTER_TLS=off" in result.stderr
    assert seen == []


def test_the_shop_uses_the_proxy_only_for_outside_services(site, directory, request):
    node, port, env, seen = site
    market = Market(
        directory, node, edge_admin_url=f"http://{Network.middle}:{port}?tls=off",
        edge_admin_token=ERASE_TOKEN, sms_url=f"http://{OUTSIDE}/codes?tls=off",
        sms_secret="whsec_" + "c2Vj" * 11)
    request.addfinalizer(market.kill)
    market.variables |= env
    market.start()
    market.guest.post("/v1/phone-codes", {"phone": "13800138000"})
    eventually(lambda: [host for host, _ in seen] == [OUTSIDE])

    market.user().post("/v1/me/deletion", {"password": PASSWORD})
    market.set_clock(market.now() + 2 * HOUR_MS)
    eventually(lambda: "a user was erased" in node.log())
    assert [host for host, _ in seen] == [OUTSIDE]
