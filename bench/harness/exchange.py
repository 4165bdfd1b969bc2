"""Callers in Python, for calls whose arguments come from earlier replies. They use RESP or HTTP."""

import re
import selectors
import socket
import time
from collections.abc import Sequence

from .calls import PATIENCE_SECONDS
from .process import BenchError

# A wallet lacks money only while its credit is on the way.
TEMPORARY = (b"-TRYAGAIN", b"-UNKNOWN", b"HTTP/1.1 503", b"HTTP/1.1 504", b"-INSUFFICIENT",
             b"*1\r\n$12\r\ninsufficient")


def is_complete(reply: bytes) -> bool:
    """A reply over HTTP is one JSON object, and no string of RESP has a line break."""
    if reply.startswith(b"HTTP/"):
        return reply.rstrip().endswith(b"}")
    missing, is_text = 1, False
    for line in reply.split(b"\r\n")[:-1]:
        if not is_text and line.startswith(b"*"):
            missing += max(0, int(line[1:]))
        is_text = not is_text and line.startswith(b"$") and line != b"$-1"
        missing -= not is_text
    return missing == 0


def exchange(links: Sequence[Sequence[socket.socket]], requests: Sequence[tuple[int, str]],
             wanted: bytes) -> list[str]:
    """Keeps one request open on each link. Returns the group that `wanted` finds in each reply.

    `links` has the links of each node, and a request begins with the index of its node.
    """
    waiting = [[number for number in reversed(range(len(requests))) if requests[number][0] == node]
               for node in range(len(links))]
    found, pattern = [""] * len(requests), re.compile(wanted)
    deadline = time.monotonic() + PATIENCE_SECONDS
    sent: dict[socket.socket, tuple[int, bytes]] = {}

    def send(link: socket.socket, node: int) -> None:
        if waiting[node]:
            number = waiting[node].pop()
            sent[link] = number, b""
            link.sendall(requests[number][1].encode())

    with selectors.DefaultSelector() as selector:
        for node, some in enumerate(links):
            for link in some:
                selector.register(link, selectors.EVENT_READ, (link, node))
                send(link, node)
        while sent:
            if time.monotonic() > deadline:
                raise BenchError(f"{len(sent)} requests have not succeeded in {PATIENCE_SECONDS} s")
            for link, node in (key.data for key, _ in selector.select(1)):
                if not (data := link.recv(65536)):
                    raise BenchError("a node closed a connection")
                number, reply = sent.pop(link)
                if not is_complete(reply := reply + data):
                    sent[link] = number, reply
                    continue
                if reply.startswith(TEMPORARY):
                    waiting[node].append(number)
                elif match := pattern.search(reply):
                    found[number] = match[1].decode()
                else:
                    raise BenchError(f"{requests[number][1]!r} got the reply {reply!r}")
                send(link, node)
    return found
