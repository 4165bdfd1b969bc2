"""What the rows share: a cluster of three nodes, pipelined commands and metrics."""

import json
import random
import re
import secrets
import socket
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from ..downpour import Downpour
from ..peers import http_request
from ..process import BenchError
from ..rows import Context

NAMES = ("n1", "n2", "n3")
LISTENERS = ("http", "resp", "bus", "admin")
PATIENCE_SECONDS = 120
# The store may be minutes behind after a million follows.
STORE_PATIENCE_SECONDS = 900
# Errors after which the same command is sent again.
TEMPORARY = ("TRYAGAIN", "UNKNOWN")


def page(port: int, path: str) -> str:
    status, body = http_request(port, "GET", path, None)
    if status != 200:
        raise BenchError(f"{path} replied with status {status}")
    return str(body.decode())


def metric(node: Downpour, name: str) -> int:
    values = re.findall(rf"\n{name}(?:{{.*}})? (\S+)", page(node.admin_port, "/metrics"))
    if not values:
        raise BenchError(f"this build has no metric {name}")
    return round(sum(map(float, values)))


def fields(node: Downpour, *command: object) -> dict[str, Any]:
    """The reply of a command that returns a map."""
    flat = node.connection.call(*command)
    return dict(zip(flat[::2], flat[1::2]))


def wait_for_store(node: Downpour) -> None:
    node.server.wait_until(
        lambda: json.loads(page(node.admin_port, "/v1/status"))["lagEntries"] == 0,
        timeout=STORE_PATIENCE_SECONDS, pause=0.1)


def receive(link: socket.socket) -> bytes:
    data = link.recv(1 << 18)
    if not data:
        raise BenchError("the node closed the connection")
    return data


def pipeline(node: Downpour, commands: Sequence[str]) -> bytes:
    """Sends inline commands in one write, and returns their replies."""
    link, replies = node.connection.socket, bytearray()
    link.sendall("\r\n".join([*commands, "PING\r\n"]).encode())
    while not replies.endswith(b"+PONG\r\n"):
        replies += receive(link)
    return bytes(replies).removesuffix(b"+PONG\r\n")


def require_ok(replies: bytes, count: int) -> None:
    if replies != b"+OK\r\n" * count:
        others = replies.replace(b"+OK\r\n", b"")
        raise BenchError(f"expected OK, and the node replied {others[:200]!r}")


def listening_ports(count: int) -> list[int]:
    """Free ports below the ephemeral range, so that no connection takes one of a dead node."""
    ports = []
    for port in random.sample(range(10_000, 20_000), 1000):
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        ports.append(port)
        if len(ports) == count:
            return ports
    raise BenchError("too few free ports from 10000 to 19999")


class Trio:
    """Three nodes with two copies of each shard. One SQLite file is their store and arbiter."""

    def __init__(self, context: Context, directory: Path, options: Sequence[str]) -> None:
        self.context, self.directory, self.options = context, directory, options
        self.nodes: dict[str, Downpour] = {}
        free = iter(listening_ports(len(NAMES) * len(LISTENERS)))
        self.ports = {name: {one: next(free) for one in LISTENERS} for name in NAMES}
        self.env = {**context.node_env, "DOWNPOUR_CLUSTER_KEY": secrets.token_hex(32),
                    "DOWNPOUR_STORE_URL": f"sqlite:{directory}/shared.sqlite"}
        lines = ["version: 1", "cluster: bench", "shards: 64", "replicas: 2", "arbiter: store",
                 "regions:", "  - name: here", "    nodes:"]
        for name, ports in self.ports.items():
            listed = ", ".join(f"{one}: {port}" for one, port in ports.items())
            lines.append(f"      - {{name: {name}, zone: {name}, host: 127.0.0.1, {listed}}}")
            (directory / name).mkdir()
        (directory / "topology.yaml").write_text("\n".join(lines) + "\n")

    def start(self, name: str) -> None:
        words = ["--topology", self.directory / "topology.yaml", "--name", name, *self.options]
        for listener, port in self.ports[name].items():
            words += [f"--{listener}", f"127.0.0.1:{port}"]
        cores = f"{self.context.server_core},{self.context.client_core}"
        self.nodes[name] = Downpour(self.context.binary, cores, self.directory / name, "replicated",
                                    words, self.env, timeout=PATIENCE_SECONDS)

    def kill(self, name: str) -> None:
        self.nodes[name].server.require_alive()
        self.nodes.pop(name).stop(hard=True)

    def wait_healthy(self) -> None:
        """Waits until each node sees all links up and two copies of every shard."""
        def is_healthy(node: Downpour) -> bool:
            for other in self.nodes.values():
                other.server.require_alive()
            seen = json.loads(page(node.admin_port, "/v1/cluster"))
            linked = [one for one in seen["nodes"] if one["linked"] and one["state"] == "alive"]
            return not seen["short"] and len(linked) == len(NAMES)

        for node in self.nodes.values():
            node.server.wait_until(lambda node=node: is_healthy(node), PATIENCE_SECONDS, pause=0.1)


@contextmanager
def trio(context: Context, *options: str) -> Iterator[Trio]:
    with context.directory() as directory:
        cluster = Trio(context, directory, options)
        try:
            for name in NAMES:
                cluster.start(name)
            cluster.wait_healthy()
            yield cluster
        finally:
            for node in cluster.nodes.values():
                node.stop()
