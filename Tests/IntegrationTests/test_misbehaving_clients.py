"""Clients that send much, read nothing, stay idle or guess passwords harm only themselves."""

import contextlib
import resource
import select
import shutil
import signal
import socket
import ssl
import tempfile
import threading
import time

import pytest

from cluster import Cluster
from node import BINARY, Node, eventually
from raw_http import Client, metric, request
from raw_websocket import PING, PONG, Rejected, WebSocket, frame
from resp import Failure, encode
from test_proxies_tls import certificate

ADMIN = "admin-token-of-the-tests-0123456789"
PASSWORD = "password-of-the-tests-0123456789"
FLOODS = {"http": request("GET", "/v1/rains/r"), "resp": b"COMMAND\r\n",
          "admin": request("GET", "/openapi.yaml"), "websocket": frame(PING, b"x" * 100)}


@pytest.fixture
def sockets():
    """Connects to a port, with a small receive buffer; closes all afterwards."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with contextlib.ExitStack() as stack:
        def connect(port):
            one = stack.enter_context(socket.socket())
            one.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            one.settimeout(30)
            one.connect(("127.0.0.1", port))
            return one
        yield connect


def send_until_stuck(connections, data):
    """Sends `data` again and again, until no connection takes more. Fails if that does not come."""
    block, sent = data * (65536 // len(data)), dict.fromkeys(connections, 0)
    while writable := select.select([], connections, [], 0.3)[1]:
        for one in writable:
            sent[one] += one.send(block[sent[one] % len(block):])
            assert sent[one] < 32 << 20, "the node goes on reading from a client that does not read"


def is_closed(one):
    poll = select.poll()
    poll.register(one, select.POLLRDHUP)
    return bool(poll.poll(0))


@pytest.mark.parametrize("kind", FLOODS)
def test_a_client_that_does_not_read_is_not_read_from(shared, start_node, sockets, kind):
    if kind == "websocket":
        # With a rate, the pings would close the connection first.
        shared = start_node("--room-call-rate", 0)
    turns = metric(shared, "downpour_connection_turns_total")
    with contextlib.ExitStack() as stack:
        if kind == "websocket":
            deaf = [stack.enter_context(WebSocket(shared.port("http"), receive_buffer=4096).socket)
                    for _ in range(4)]
        else:
            deaf = [sockets(shared.port(kind)) for _ in range(4)]
        send_until_stuck(deaf, FLOODS[kind])
        assert shared.request("GET", "/healthz").status == 200
        assert not any(is_closed(one) for one in deaf)
        if kind != "admin":
            assert metric(shared, "downpour_connection_turns_total") > turns
            held = eventually(lambda: metric(shared, "downpour_connection_buffered_bytes"))
            assert held <= 4 * 96 * 1024


def test_a_long_pipeline_lets_another_client_in(start_node):
    """Packets are numbered in the order of their grants, which shows who was served when."""
    node = start_node("--cores", 1, "--durability", "memory")
    count = 20_000
    with node.resp(timeout=60) as bulk, node.resp() as single:
        single.call(f"RAIN.CREATE r AMOUNT {count + 1} COUNT {count + 1} SLICES 1")
        single.call("RAIN.WARM r")
        node.signal(signal.SIGSTOP)  # Both clients' requests are there when the node goes on.
        data = b"".join(encode("RAIN.GRAB", "r", user) for user in range(1, count + 1))
        sent = bulk.socket.send(data[:200_000])
        single.send(encode("RAIN.GRAB", "r", 0))
        node.signal(signal.SIGCONT)
        sender = threading.Thread(target=bulk.send, args=(data[sent:],))
        sender.start()
        packets = [bulk.read()[2] for _ in range(count)]
        sender.join()
        assert single.read()[2] <= 4096 // len(encode("RAIN.GRAB", "r", 1)), "more than a quantum"
    assert packets == sorted(set(packets))


def test_a_client_that_reads_late_gets_every_reply(start_node):
    # With a rate, so many pings would close the connection.
    viewer = WebSocket(start_node("--room-call-rate", 0).port("http"), receive_buffer=4096)
    pings = [b"%0100d" % number for number in range(3000)]
    data = b"".join(frame(PING, one) for one in pings)
    sender = threading.Thread(target=viewer.send, args=(data,))
    with viewer.socket:
        sender.start()
        sender.join(1)
        assert [viewer.receive() for _ in pings] == [(PONG, one) for one in pings]
        sender.join()


@pytest.mark.long
def test_a_pipeline_over_tls_pauses_and_goes_on(start_node, directory):
    cert, key = certificate(directory, "node")
    node = start_node("--tls-cert", cert, "--tls-key", key)
    with node.resp(context=ssl.create_default_context(cafile=cert), timeout=60) as resp:
        commands = resp.call("COMMAND")
        resp.send(300 * b"COMMAND\r\n" + b"PING" + 20_000 * b" " + b"\r\n")
        held = eventually(lambda: metric(node, "downpour_connection_buffered_bytes"))
        assert held <= 128 * 1024
        assert [resp.read() for _ in range(301)] == 300 * [commands] + ["PONG"]


def test_the_largest_buffers_are_shed_beyond_the_budget(start_node, sockets):
    node = start_node("--cores", 1, "--max-buffered-bytes", 1 << 20)
    argument = b"$60000\r\n" + b"x" * 60_000 + b"\r\n"
    with node.resp() as modest:
        modest.send(b"*2\r\n$4\r\nECHO\r\n$2\r\nh")
        greedy = [sockets(node.port("resp")) for _ in range(10)]
        for one in greedy:
            with contextlib.suppress(ConnectionError):
                one.sendall(b"*20\r\n" + 5 * argument)
        eventually(lambda: sum(map(is_closed, greedy)) >= 7)
        modest.send(b"i\r\n")
        assert modest.read() == "hi"
    assert metric(node, "downpour_connections_shed_total") >= 7
    assert metric(node, "downpour_connection_buffered_bytes") <= 1 << 20
    eventually(lambda: node.log().count("exceed --max-buffered-bytes") == 1)


def test_idle_connections_leave_descriptors_for_the_journal(make_node, sockets, directory):
    node = make_node("--segment-bytes", 1 << 17)
    node.binary = directory / "limited"
    node.binary.write_text(f'#!/bin/sh\nulimit -n 1024\nexec "{BINARY}" "$@"\n')
    node.binary.chmod(0o755)
    with node.start().resp() as resp:
        limits = {kind: metric(node, f'downpour_connections_limit{{listener="{kind}"}}')
                  for kind in ("client", "admin")}
        assert sum(limits.values()) < 900
        admins = [sockets(node.port("admin")) for _ in range(1200)]
        clients = [sockets(node.port("http")) for _ in range(1200)]
        for last in (admins[-1], clients[-1]):
            assert last.recv(4096).startswith(b"HTTP/1.1 503")
        segments = set((node.data / "journal").iterdir())
        resp.call("RAIN.CREATE r AMOUNT 10000000 COUNT 1000000")
        for first in range(0, 1_000_000, 1000):
            resp.send(b"".join(encode("RAIN.GRAB", "r", first + user) for user in range(1000)))
            assert {resp.read()[0] for _ in range(1000)} == {"granted"}
            if len(set((node.data / "journal").glob("*.log")) - segments) >= 2:
                break
        else:
            pytest.fail("the journal began no segment")
    for one in admins + clients:
        one.close()
    rejected = eventually(lambda: metric(node, "downpour_connections_rejected_total"))
    assert rejected >= 2400 - sum(limits.values())
    assert node.stop() == 0


@pytest.mark.long
def test_headers_and_silent_admin_clients_have_ten_seconds(shared, sockets):
    silent, kept = sockets(shared.port("admin")), Client(shared.port("admin"))
    slow = [sockets(shared.port(listener)) for listener in ("http", "admin")]
    assert kept.ask("GET", "/healthz").status == 200
    start = time.monotonic()
    for one in slow:
        one.sendall(b"GET /healthz HTTP/1.1\r\nHost: a\r\nSlow: ")
    while slow:
        assert time.monotonic() - start < 120, "a slow client is never sent away"
        for one in select.select(slow, [], [], 0.5)[0]:
            assert one.recv(4096).startswith(b"HTTP/1.1 408") and time.monotonic() - start > 9
            slow.remove(one)
        for one in slow:
            one.sendall(b"x")
    assert silent.recv(1) == b""
    with kept:
        assert kept.ask("GET", "/healthz").status == 200


@pytest.mark.long
def test_a_flooded_node_stays_in_its_cluster(directory, make_node, sockets):
    cluster = Cluster(directory, make_node, cores=1, replicas=2)
    cluster.start()
    flooded = cluster.nodes["n1"]
    strangers = [sockets(flooded.port("bus")) for _ in range(200)]
    send_until_stuck([sockets(flooded.port("http")) for _ in range(200)], FLOODS["http"])
    eventually(lambda: all(map(is_closed, strangers)))
    cluster.wait_linked()
    for node in cluster.nodes.values():
        assert "dead" not in node.log()


@pytest.mark.parametrize("host, status", [
    ("page.example", 403), ("page.example:7603", 403), ("127.0.0.1.page.example", 403),
    ("localhost.page.example", 403), ("LOCALHOST:7603", 200), ("127.0.0.1:1", 200),
    ("[::1]:7603", 200), ("app.localhost", 200), ("downpour", 200)])
def test_a_rebound_name_gets_nothing_from_a_node_without_secrets(shared, host, status):
    with Client(shared.port("admin")) as admin, Client(shared.port("http")) as phone:
        for target in ("/v1/journal", "/v1/journal/boot", "/v1/status", "/metrics"):
            assert admin.ask("GET", target, host=host).status == status
        assert admin.ask("GET", f"http://{host}/v1/journal").status == status
        assert admin.ask("GET", "/readyz", host=host).status == 200
        reply = phone.ask("GET", "/v1/rains/none", "X-User: 1", host=host)
        assert reply.status == (404 if status == 200 else 403)
    with contextlib.nullcontext() if status == 200 else pytest.raises(Rejected, match="403"):
        WebSocket(shared.port("http"), headers={"Host": host, "Origin": f"http://{host}"}
                  ).socket.close()


@pytest.fixture(scope="module")
def guarded():
    path = tempfile.mkdtemp(prefix="dp-", dir="/var/tmp")
    node = Node(path, env={"DOWNPOUR_ADMIN_TOKEN": ADMIN,
                           "DOWNPOUR_RESP_USERS": f"shop:{PASSWORD}:app"}).start()
    yield node
    node.kill()
    shutil.rmtree(path)


def test_a_token_makes_any_host_valid(guarded):
    with Client(guarded.port("admin")) as admin:
        for value in (f"Bearer {ADMIN}", f"bearer   {ADMIN} "):
            reply = admin.ask("GET", "/v1/status", f"Authorization: {value}", host="ops.example")
            assert reply.status == 200


def test_wrong_secrets_are_slowed_counted_and_logged_once(guarded):
    start = time.monotonic()
    with guarded.resp() as guesser, guarded.resp() as honest:
        guesser.send(1000 * (encode("AUTH", "shop", "guess")
                             + encode("HELLO", 2, "AUTH", "nobody", "guess")))
        for _ in range(7):
            reply = guesser.read()
            assert isinstance(reply, Failure) and reply.code == "WRONGPASS"
        assert honest.call("AUTH", "shop", PASSWORD) == "OK"
        tried = metric(guarded, 'downpour_auth_failures_total{listener="resp"}')
        assert 7 <= tried <= 7 + 10 * (time.monotonic() - start)

    with Client(guarded.port("admin")) as admin:
        assert admin.ask("GET", "/v1/status").headers["WWW-Authenticate"].startswith("Bearer")
        start = time.monotonic()
        for _ in range(8):
            assert admin.ask("GET", "/v1/status", "Authorization: Bearer guess").status == 401
        assert time.monotonic() - start >= 0.29
    assert metric(guarded, 'downpour_auth_failures_total{listener="admin"}') == 8
    assert guarded.log().count("authentication failed") == 1 and "guess" not in guarded.log()
