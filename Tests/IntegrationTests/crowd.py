"""A crowd that overloads one event loop on any machine: its ES512 tokens are dear to verify."""

import contextlib
import functools
import os
import re
import resource
import signal

from issuer import KeyPair
from raw_http import Client, request

ISSUER = KeyPair("ES512")
KEYS = {"DOWNPOUR_TOKEN_PUBLIC_KEYS": ISSUER.pem()}
# About a second of signatures.
SIZE = 2000
RAIN = f"RAIN.CREATE rain AMOUNT {10 * SIZE} COUNT {2 * SIZE} SLICES 1"
OVERLOADED = re.compile(r"the node is overloaded; wait (\d+) ms")


@functools.cache
def token(user):
    return ISSUER.token(sub=str(user))


def grab(user, rain="rain", signed=None):
    header = f"Authorization: Bearer {signed or token(user)}"
    return request("POST", f"/v1/rains/{rain}/grab", header, "Content-Length: 0")


def allow_many_files():
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


def connections(stack, node, count=SIZE):
    """HTTP connections that the node has accepted. They close with the stack."""
    clients = [stack.enter_context(Client(node.port("http"))) for _ in range(count)]
    for client in clients:
        assert client.ask("GET", "/healthz").status == 200
    return clients


def send_each(clients, requests):
    for client, data in zip(clients, requests, strict=True):
        client.send(data)


def grabs():
    return [grab(user) for user in range(SIZE)]


@contextlib.contextmanager
def frozen(node):
    """What is sent meanwhile reaches the node at once and in order, however slow the test is."""
    # A socket stays at the front of epoll's ready list until the poll after its last request, and
    # would be read before those that are written to earlier. One more request causes that poll.
    # The tests with TLS connect only while the node is stopped.
    if "--tls-cert" not in node.options:
        with Client(node.port("http")) as last:
            assert last.ask("GET", "/healthz").status == 200
    node.signal(signal.SIGSTOP)
    os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
    try:
        yield
    finally:
        node.signal(signal.SIGCONT)


def wait_ms(text):
    """The time to come back in the text of a rejection for overload."""
    found = OVERLOADED.fullmatch(text)
    assert found, text
    assert 1000 <= int(found[1]) <= 10_000
    return int(found[1])
