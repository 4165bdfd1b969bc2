"""A web page can read the errors that nginx and HAProxy produce themselves."""

import http.client
import ssl

import pytest

from cluster import free_ports
from front import HAProxy, Nginx, own_network
from node import Response, eventually
from test_front import Pretender

ORIGIN = "https://a.example"
PREFLIGHT = {"Access-Control-Request-Method": "POST",
             "Access-Control-Request-Headers": "authorization,sentry-trace"}


@pytest.fixture(params=["nginx", "haproxy"])
def front(request, directory):
    """Starts the proxy before a network of nodes."""
    made = []

    def start(network):
        directory.chmod(0o755)
        ports = free_ports(3)
        made.append(Nginx(directory / "nginx", network, ports[0]) if request.param == "nginx"
                    else HAProxy(directory / "haproxy", network, *ports))
        return made[0].start()
    yield start
    for one in made:
        one.stop()


def ask(proxy, method, headers=None, path="/v1/rains/rain/grab", origin=ORIGIN):
    connection = http.client.HTTPSConnection(
        "localhost", proxy.port, timeout=15, context=ssl.create_default_context(cafile=proxy.cert))
    try:
        connection.request(method, path, headers={"Origin": origin, **(headers or {})})
        return Response(connection.getresponse())
    finally:
        connection.close()


def check_readable(proxy, statuses):
    reply, preflight = ask(proxy, "POST"), ask(proxy, "OPTIONS", PREFLIGHT)
    assert reply.status in statuses and preflight.status in (200, 204)
    assert reply.headers["Access-Control-Expose-Headers"] == "Retry-After"
    assert preflight.headers["Access-Control-Allow-Headers"] == "authorization,sentry-trace"
    for one in (reply, preflight, ask(proxy, "GET", path="/nothing")):
        assert one.headers.get_all("Access-Control-Allow-Origin") == [ORIGIN]
        assert one.headers["Access-Control-Allow-Credentials"] == "true"
    return reply


def test_no_node_is_up(front):
    proxy = front(own_network())
    eventually(lambda: check_readable(proxy, (503, 504)).status == 503)


def test_the_nodes_break_their_connections(front):
    network = own_network()
    nodes = [Pretender(f"{network}.{host}", None) for host in (11, 12, 13)]
    for one in nodes:
        one.start()
    try:
        check_readable(front(network), (502, 504))
    finally:
        for one in nodes:
            one.close()


def test_a_node_decides_who_reads_its_replies(front, start_node):
    network = own_network()
    start_node("--http", f"{network}.11:7600", env={"DOWNPOUR_CORS_ORIGINS": ORIGIN})
    proxy = front(network)

    def allowed(origin):
        reply = ask(proxy, "POST", origin=origin)
        assert reply.headers["Downpour-Node"]
        return [reply.headers.get_all("Access-Control-Allow-Origin")]
    assert eventually(lambda: allowed(ORIGIN)) == [[ORIGIN]]
    assert eventually(lambda: allowed("https://other.example")) == [None]
