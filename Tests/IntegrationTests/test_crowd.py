"""An overloaded node: who waits, who is shed, and what they are told."""

import contextlib
import json
import signal
import socket
import ssl
import time

import pytest

import crowd
import wallets
from crowd import SIZE, connections, frozen, grab, grabs, send_each, wait_ms
from raw_http import request
from raw_websocket import TEXT, Ended, Rejected, WebSocket, frame
from resp import Failure, encode
from rooms import command, metric, wait_for
from test_proxies_tls import certificate

pytestmark = pytest.mark.load

BRIEFLY = ("--max-wait", "200ms")
# Long enough that no one is shed, even on a busy machine.
PATIENTLY = ("--request-timeout", "60s", "--max-wait", "30s")
SHED = "downpour_admission_shed_total"


@pytest.fixture
def stack():
    crowd.allow_many_files()
    with contextlib.ExitStack() as opened:
        yield opened


@pytest.fixture
def start(start_node, stack):
    """A node with one event loop and a rain, whose packets are numbered in the order of grants."""
    def with_rain(*options):
        node = start_node("--cores", 1, "--durability", "memory", *options, env={
            **crowd.KEYS, "DOWNPOUR_PAYMENT_SECRETS": f"acme:{wallets.SECRET}"})
        command(node, crowd.RAIN)
        command(node, "RAIN.WARM rain")
        return node
    return with_rain


def granted(node):
    return int(command(node, "RAIN.INFO rain")["granted"])


def open_socket(stack, node, **options):
    return stack.enter_context(contextlib.closing(WebSocket(node.port("http"), **options)))


def message(**fields):
    return frame(TEXT, json.dumps(fields).encode())


def connect(user):
    return message(id=1, connect={"token": crowd.token(user)})


def reply_to(viewer, identifier):
    while True:
        for reply in map(json.loads, viewer.receive()[1].splitlines()):
            if reply.get("id") == identifier:
                return reply


def test_a_short_burst_waits_and_is_served(start, stack):
    node = start(*PATIENTLY)
    phones, requests = connections(stack, node), grabs()
    with frozen(node):
        send_each(phones, requests)
    assert {phone.read().json().get("outcome") for phone in phones} == {"granted"}
    assert metric(node, SHED) == metric(node, "downpour_admission_waiting") == 0
    assert metric(node, "downpour_admission_wait_seconds", 'lane="phones"') > 0


def test_a_long_burst_is_shed_without_effect_and_its_retries_are_served(start, stack):
    node = start(*BRIEFLY)
    phones, requests = connections(stack, node), grabs()
    with frozen(node):
        send_each(phones, requests)
    replies = [phone.read() for phone in phones]
    assert {reply.status for reply in replies} == {200, 503}
    shed = [user for user, reply in enumerate(replies) if reply.status == 503]
    waits = set()
    for user in shed:
        problem = replies[user].json()
        assert problem["type"] == "urn:downpour:problem:try-again"
        waits.add(wait := wait_ms(problem["detail"]))
        assert int(replies[user].headers["Retry-After"]) == -(-wait // 1000)
    assert len(waits) > min(len(shed), 1000) // 4, "they would come back together"
    assert metric(node, SHED) == metric(node, SHED, 'lane="phones"') == len(shed)
    assert metric(node, "downpour_admission_waiting") == 0
    assert granted(node) == SIZE - len(shed)

    # A second reply to the grab would be read here.
    for phone in phones:
        assert phone.ask("GET", "/nowhere").status == 404
    for user in shed[::10]:
        phones[user].send(requests[user])
        reply = phones[user].read().json()
        assert (reply["outcome"], reply.get("replayed")) == ("granted", None)
    assert granted(node) == SIZE - len(shed) + len(shed[::10])


def test_no_outcome_is_told_before_the_token_is_verified(start, stack):
    node = start(*BRIEFLY)
    command(node, "RAIN.CREATE gone AMOUNT 1 COUNT 1")
    assert command(node, "RAIN.GRAB gone winner")[0] == "granted"
    wait_for(lambda: command(node, "RAIN.GRAB gone loser")[0], "soldout", "the end of the rain")
    signed, _ = crowd.token("winner").rsplit(".", 1)
    forged = signed + "." + crowd.token("loser").rsplit(".", 1)[1]
    # Each kind of request, and what it gets if it is not shed.
    kinds = [(grab("winner", "gone"), {"granted"}), (grab("loser", "gone"), {"soldout"}),
             (grab("winner", "gone", forged), {401, 429}), (grab("loser", "unknown"), {404})]
    phones, late = connections(stack, node), connections(stack, node, 10 * len(kinds))
    requests = [grab(user, "gone") for user in range(SIZE)]
    with frozen(node):
        send_each(phones, requests)
        send_each(late, [data for data, _ in kinds] * 10)

    rejections = {}
    for at, phone in enumerate(late):
        reply, kind = phone.read(), at % len(kinds)
        if reply.status != 503:
            assert reply.json().get("outcome", reply.status) in kinds[kind][1]
            continue
        problem = reply.json()
        wait_ms(problem.pop("detail"))
        problem.pop("now", None)
        rejections[kind] = (problem, sorted(reply.headers.keys()))
    assert len(rejections) == len(kinds), "some kind of request was never shed"
    assert all(one == rejections[0] for one in rejections.values())
    assert "outcome" not in rejections[0][0]


@pytest.mark.parametrize("options", [BRIEFLY, PATIENTLY], ids=["shedding", "waiting"])
def test_health_checks_back_ends_and_providers_go_before_phones(start, stack, options):
    node = start(*options)
    phones, requests = connections(stack, node), grabs()
    health, ready, provider = connections(stack, node, 3)
    back_end = stack.enter_context(node.resp())
    back_end.call("PING")
    body = json.dumps({"payment": "p1", "fen": 100, "wallet": "user:ann"}).encode()
    headers = [f"{name}: {value}" for name, value in wallets.signed(body).items()]
    with frozen(node):
        send_each(phones, requests)
        health.send(request("GET", "/healthz"))
        ready.send(request("GET", "/readyz"))
        provider.send(request("POST", "/v1/payments/acme", *headers, body=body))
        back_end.send(encode("RAIN.GRAB", "rain", "ann"))
    assert [one.read().status for one in (health, ready, provider)] == [200] * 3
    outcome, _, packet, _ = back_end.read()
    assert outcome == "granted"
    statuses = {phone.read().status for phone in phones}
    wallets.await_balances(node, {"user:ann": 100})
    if options == BRIEFLY:
        assert 503 in statuses
        return
    assert statuses == {200}
    assert packet < SIZE / 2, "the back end waited behind the phones"
    waits = {lane: metric(node, "downpour_admission_wait_seconds", f'lane="{lane}"')
             for lane in ("phones", "callbacks")}
    assert waits["callbacks"] < waits["phones"] / 2


def test_a_pipelined_health_check_carries_no_grab_past_the_queue(start, stack):
    node = start(*PATIENTLY)
    phones, requests = connections(stack, node), grabs()
    [cheat], hidden = connections(stack, node, 1), request("GET", "/healthz") + grab("cheat")
    with frozen(node):
        send_each(phones, requests)
        cheat.send(hidden)
    assert cheat.read().status == 200
    reply = cheat.read()
    assert reply.status == 503
    wait_ms(reply.json()["detail"])
    assert {phone.read().status for phone in phones} == {200}


def test_a_long_health_check_carries_no_grab_into_the_lane_of_pipelines(start, stack):
    node = start(*PATIENTLY)
    phones, requests = connections(stack, node), grabs()
    [cheat] = connections(stack, node, 1)
    # A read buffer grows with long requests, until one read brings more than a turn decodes.
    for _ in range(3):
        assert cheat.ask("GET", "/healthz", "Cookie: " + "x" * 8000).status == 200
    filler = 2048 - len(request("GET", "/healthz", "Cookie: "))
    with frozen(node):
        send_each(phones, requests)
        cheat.send(request("GET", "/healthz", "Cookie: " + "x" * filler) + grab("cheat"))
    assert cheat.read().status == 200
    packet = cheat.read().json()["packet"]
    assert packet > max(phone.read().json()["packet"] for phone in phones)


def test_a_grab_behind_a_connect_waits_with_the_phones(start, stack):
    node = start(*PATIENTLY)
    phones, requests = connections(stack, node), grabs()
    viewer = open_socket(stack, node)
    commands = [{"id": 1, "connect": {"token": crowd.token("viewer")}},
                {"id": 2, "rpc": {"method": "rain.grab", "data": {"id": "rain"}}}]
    with frozen(node):
        send_each(phones, requests)
        viewer.send(frame(TEXT, "\n".join(map(json.dumps, commands)).encode()))
    packet = reply_to(viewer, 2)["rpc"]["data"]["packet"]
    assert packet > max(phone.read().json()["packet"] for phone in phones)


def test_a_notification_is_served_among_health_checks_and_in_two_pieces(start, stack):
    node = start(*PATIENTLY)
    probes, [provider] = connections(stack, node), connections(stack, node, 1)
    phones, requests = connections(stack, node), grabs()
    body = json.dumps({"payment": "p1", "fen": 100, "wallet": "user:ann"}).encode()
    headers = [f"{name}: {value}" for name, value in wallets.signed(body).items()]
    notification = request("POST", "/v1/payments/acme", *headers, body=body)
    provider.send(notification[:40])
    assert probes[0].ask("GET", "/healthz").status == 200
    with frozen(node):
        send_each(phones, requests)
        send_each(probes, [request("GET", "/healthz")] * SIZE)
        provider.send(notification[40:])
    assert provider.read().status == 200
    assert granted(node) < SIZE, "the notification waited behind the phones"
    assert {one.read().status for one in probes + phones} == {200}


def test_a_node_that_stops_replies_to_those_who_wait(start, stack):
    node = start(*PATIENTLY, "--drain", "0s")
    phones, requests = connections(stack, node), grabs()
    # After this long without a request, a node that stops takes a connection for idle.
    time.sleep(1.1)
    with frozen(node):
        send_each(phones, requests)
    replies = [phone.read() for phone in phones[:-500]]
    node.signal(signal.SIGTERM)
    replies += [phone.read() for phone in phones[-500:]]
    assert {reply.status for reply in replies} == {200}
    assert node.wait() == 0


def test_an_overdue_back_end_loses_only_its_grab(start, stack):
    node = start("--max-wait", "50ms")
    back_ends = [stack.enter_context(node.resp()) for _ in range(SIZE)]
    for back_end in back_ends:
        back_end.call("PING")
    # Unknown commands take the loop some time, and do not wait for the grab.
    rest = encode("X", "a") * 90
    with frozen(node):
        send_each(back_ends, [encode("RAIN.GRAB", "rain", user) + rest for user in range(SIZE)])
    shed = 0
    for back_end in back_ends:
        reply = back_end.read()
        if isinstance(reply, Failure):
            wait_ms(str(reply).removeprefix("TRYAGAIN "))
            shed += 1
        assert {str(back_end.read()).split()[0] for _ in range(90)} == {"ERR"}
    assert 0 < shed == metric(node, SHED, 'lane="back_ends"') == SIZE - granted(node)


def test_many_transactions_at_once_all_run_in_order(start, stack):
    node = start(*BRIEFLY)
    back_ends = [stack.enter_context(node.resp()) for _ in range(20)]
    for number, back_end in enumerate(back_ends):
        commands = [("RAIN.GRAB", "rain", f"user-{number}")] * 2000
        back_end.send(b"".join(encode(*words) for words in [("MULTI",), *commands]))
        assert [back_end.read() for _ in range(2001)][-1] == "QUEUED"
    with frozen(node):
        send_each(back_ends, [encode("EXEC") + encode("PING")] * len(back_ends))
    for back_end in back_ends:
        assert [reply[0] for reply in back_end.read()] == ["granted"] + ["repeat"] * 1999
        assert back_end.read() == "PONG"


def test_a_viewers_grab_is_shed_and_the_viewer_stays(start, stack):
    node = start(*BRIEFLY)
    # Any one place in a crowd may be served, even the last, once those before it have been shed.
    viewers = {place: open_socket(stack, node) for place in range(0, SIZE, 97)}
    for place, viewer in viewers.items():
        viewer.send(connect(f"viewer-{place}"))
        assert "connect" in reply_to(viewer, 1)
    phones, requests = connections(stack, node), grabs()
    call = {"method": "rain.grab", "data": {"id": "rain"}}
    with frozen(node):
        for place, phone in enumerate(phones):
            phone.send(requests[place])
            if place in viewers:
                viewers[place].send(message(id=2, rpc=call))
    errors = {viewer: reply_to(viewer, 2).get("error") for viewer in viewers.values()}
    for phone in phones:
        phone.read()
    assert any(errors.values())
    for viewer in filter(errors.get, errors):
        assert (errors[viewer]["code"], errors[viewer]["temporary"]) == (503, True)
        wait_ms(errors[viewer]["message"])
        viewer.send(message(id=3, rpc=call))
        result = reply_to(viewer, 3)["rpc"]["data"]
        assert (result["outcome"], result.get("replayed")) == ("granted", None)


def test_a_connect_that_waits_too_long_is_closed_with_the_time_to_come_back(start, stack):
    node = start(*BRIEFLY)
    commands = [connect(user) for user in range(SIZE)]
    viewers = [open_socket(stack, node) for _ in commands]
    with frozen(node):
        send_each(viewers, commands)
    shed = []
    for user, viewer in enumerate(viewers):
        try:
            assert "connect" in reply_to(viewer, 1)
        except Ended as end:
            assert end.code == 3013
            wait_ms(str(end).partition("3013 ")[2])
            shed.append(user)
    assert shed
    assert metric(node, SHED) == metric(node, SHED, 'lane="joins"') == len(shed)
    again = open_socket(stack, node)
    again.send(commands[shed[0]])
    assert "connect" in reply_to(again, 1)


def client_hello():
    sent = ssl.MemoryBIO()
    session = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(
        ssl.MemoryBIO(), sent, server_hostname="localhost")
    with pytest.raises(ssl.SSLWantReadError):
        session.do_handshake()
    return sent.read()


def test_nothing_is_signed_for_a_client_that_has_hung_up(start_node, directory, stack):
    chain, key = certificate(directory, "node")
    node = start_node("--cores", 1, "--tls-cert", chain, "--tls-key", key, *PATIENTLY)
    with frozen(node):
        *gone, patient = (
            stack.enter_context(socket.create_connection(("127.0.0.1", node.port("http")), 30))
            for _ in range(51))
        for one in (*gone, patient):
            one.sendall(client_hello())
        for one in gone:
            one.shutdown(socket.SHUT_WR)
    handshake_record = b"\x16"
    assert patient.recv(1) == handshake_record
    for one in gone:
        with contextlib.suppress(ConnectionResetError):
            assert one.recv(1) != handshake_record
    wait_for(lambda: metric(node, "downpour_admission_hung_up_total"), len(gone), "the count")
    assert metric(node, SHED) == 0


class Dialer(WebSocket):
    """A viewer that has only sent its ClientHello. The node must not have replied yet."""

    def __init__(self, port, context):
        self.port, self.buffer, self.saved_bytes = port, bytearray(), 0
        self.socket = context.wrap_socket(socket.create_connection(("127.0.0.1", port), 30),
                                          server_hostname="localhost",
                                          do_handshake_on_connect=False)
        self.socket.setblocking(False)
        with pytest.raises(ssl.SSLWantReadError):
            self.socket.do_handshake()
        self.socket.settimeout(30)

    def join(self, user):
        """False if the node has sent the viewer away."""
        try:
            self.socket.do_handshake()
            self.headers = self._handshake(self.port, "/v1/ws", {})
            self.send(connect(user))
            assert "connect" in reply_to(self, 1)
        except (ssl.SSLEOFError, ssl.SSLZeroReturnError, ConnectionError, Ended, Rejected):
            return False
        self.send(message(id=2, subscribe={"channel": "room:show"}))
        assert "subscribe" in reply_to(self, 2)
        return True


@pytest.mark.long
def test_a_herd_of_handshakes_all_join(start_node, directory, stack, run_tool):
    chain, key, count = directory / "chain.pem", directory / "key.pem", 150
    run_tool("openssl", "req", "-x509", "-newkey", "rsa:4096", "-nodes", "-subj", "/CN=localhost",
             "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", chain)
    node = start_node("--cores", 1, "--tls-cert", chain, "--tls-key", key, "--max-wait", "50ms",
                      "--room-ping-interval", "300s", env=crowd.KEYS)
    context, outside = ssl.create_default_context(cafile=chain), set(range(count))

    def dial_together():
        with frozen(node):
            herd = {user: Dialer(node.port("http"), context) for user in outside}
        for viewer in herd.values():
            stack.callback(viewer.close)
        outside.difference_update(user for user, viewer in herd.items() if viewer.join(user))

    for _ in range(count):
        if outside:
            dial_together()
    assert not outside
    wait_for(lambda: metric(node, "downpour_room_connections"), count, "the viewers")
    assert metric(node, SHED, 'lane="handshakes"') > 0
