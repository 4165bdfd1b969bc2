"""The memory of an event loop, of TLS and of a winner, and a winner's bytes in the journal."""

import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from .. import tls
from ..downpour import Downpour
from ..rows import Context
from ..tokens import KEY
from .crowd import UPGRADE
from .gauges import journal_bytes, pipeline

SOCKETS, WINNERS = 600, 100_000
# From the row `memory` of bench/run, which needs millions of claims.
GRANT_BYTES = 17


@contextmanager
def lone_node(context: Context, *words: str, durability: str = "memory") -> Iterator[Downpour]:
    with context.directory() as directory, Downpour(
            context.binary, context.server_core, directory, durability, words,
            {"DOWNPOUR_TOKEN_KEY": KEY}) as node:
        yield node


def _socket_bytes(context: Context, has_tls: bool) -> float:
    certificate, key = tls.credentials(context.scratch, context.client_core)
    words = ["--tls-cert", str(certificate), "--tls-key", str(key)] if has_tls else []
    with lone_node(context, *words) as node, ExitStack() as stack:
        sizes = []
        for count in (SOCKETS // 4, SOCKETS):
            for _ in range(count):
                link = stack.enter_context(
                    tls.connect(node.http_port, certificate) if has_tls
                    else socket.create_connection(("127.0.0.1", node.http_port), timeout=30))
                link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                link.sendall(UPGRADE)
                link.recv(4096)
            sizes.append(node.server.rss_bytes())
        return float(sizes[1] - sizes[0]) / SOCKETS


def _winner_bytes(context: Context, *terms: str) -> tuple[float, float]:
    """In memory and in the journal, after a warm-up."""
    with lone_node(context, durability="journal") as node:
        node.create_rain("rain", 2 * WINNERS, *terms)
        sizes = []
        for users in (range(WINNERS, WINNERS * 3 // 2), range(WINNERS)):
            pipeline(node.connection, [f"RAIN.GRAB rain {user + 1}" for user in users])
            sizes.append((node.server.rss_bytes(), journal_bytes(node.directory)))
        return (sizes[1][0] - sizes[0][0]) / WINNERS, (sizes[1][1] - sizes[0][1]) / WINNERS


def _idle_bytes(context: Context, loops: int) -> int:
    with lone_node(context, "--cores", str(loops)) as node:
        return int(node.server.rss_bytes())


def measure(context: Context) -> dict[str, int]:
    plain, funded = _winner_bytes(context), _winner_bytes(context, "FROM", "external:bank")
    sizes = {"memory/tls": _socket_bytes(context, True) - _socket_bytes(context, False),
             "memory/loop": (_idle_bytes(context, 5) - _idle_bytes(context, 1)) / 4,
             "memory/grant": GRANT_BYTES, "memory/wallet": funded[0] - GRANT_BYTES,
             "journal/win": funded[1] - plain[1]}
    return {name: max(0, round(size)) for name, size in sizes.items()}
