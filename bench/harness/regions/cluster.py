"""A cluster in the regions a and b, with its database and its arbiter in a."""

import http.client
import json
import os
import secrets
import socket
import tempfile
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ..process import BenchError, Server
from ..resp import Connection
from ..wallets.servers import run
from .network import HOSTS, inside, network

LISTENERS = ("http", "resp", "bus", "admin")
KEY = secrets.token_hex(32)
ETCD_URL = f"http://{HOSTS['a']}:2379"


@dataclass(frozen=True)
class Node:
    region: str
    number: int

    @property
    def name(self) -> str:
        return f"{self.region}{self.number}"

    def port(self, listener: str) -> int:
        return 7600 + 10 * self.number + LISTENERS.index(listener)

    def resp(self) -> Connection:
        with inside(self.region):
            return Connection(self.port("resp"), HOSTS[self.region], timeout=20)

    def admin(self, path: str) -> Any:
        with inside(self.region), closing(http.client.HTTPConnection(
                HOSTS[self.region], self.port("admin"), timeout=20)) as connection:
            connection.request("GET", path)
            return json.loads(connection.getresponse().read())


@dataclass
class Shape:
    binary: str
    arbiter: str
    round_trip_ms: float
    shards: int = 64
    nodes_per_region: int = 3
    has_homes: bool = False


class Cluster:
    def __init__(self, shape: Shape, directory: Path, stack: ExitStack) -> None:
        self.shape, self.directory, self.stack = shape, directory, stack
        self.nodes = [Node(region, number + 1)
                      for region in HOSTS for number in range(shape.nodes_per_region)]
        self.running: dict[Node, Server] = {}
        self.database = self._start_database()
        self.env = {"DOWNPOUR_CLUSTER_KEY": KEY, "DOWNPOUR_TOKEN_KEY": KEY,
                    "DOWNPOUR_STORE_URL": f"mysql://dp:dp@{HOSTS['a']}:3306/dp?tls=off"}
        if shape.arbiter == "etcd":
            self.env["DOWNPOUR_ETCD_URLS"] = ETCD_URL
            etcd = self._spawn("a", "etcd", ["etcd", "--listen-client-urls", ETCD_URL,
                                             "--advertise-client-urls", ETCD_URL])
            etcd.wait_until(lambda: "ready to serve" in etcd.log_path.read_text())
        (directory / "topology.yaml").write_text(self._topology())
        with inside("b"):
            socket.create_connection((HOSTS["a"], 3306), timeout=20).close()

    def _spawn(self, region: str, name: str, words: list[object],
               env: dict[str, str] | None = None) -> Server:
        cores = ",".join(map(str, os.sched_getaffinity(0)))
        with inside(region):
            server = Server(name, words, cores, self.directory, env)
        self.stack.enter_context(server)
        return server

    def _start_database(self) -> Server:
        files = [f"--datadir={self.directory}/data", f"--tmpdir={self.directory}", "--user=root"]
        run("mariadb-install-db", *files, "--skip-test-db",
            "--auth-root-authentication-method=normal")
        server = self._spawn("a", "mariadbd", [
            "mariadbd", "--no-defaults", *files, f"--bind-address={HOSTS['a']}",
            f"--socket={self.directory}/socket", "--skip-name-resolve", "--max-connections=500"])
        server.wait_until(lambda: "ready for connections" in server.log_path.read_text())
        self.sql("CREATE DATABASE dp; CREATE USER dp IDENTIFIED BY 'dp'; GRANT ALL ON dp.* TO dp")
        return server

    def _topology(self) -> str:
        lines = [f"version: 1\ncluster: bench\nshards: {self.shape.shards}\nreplicas: 2",
                 f"arbiter: {self.shape.arbiter}\nregions:"]
        for node in self.nodes:
            if node.number == 1:
                homes = f"\n    homes: [{node.region}]" if self.shape.has_homes else ""
                lines.append(f"  - name: {node.region}{homes}\n    nodes:")
            ports = ", ".join(f"{one}: {node.port(one)}" for one in LISTENERS)
            lines.append(f"      - {{name: {node.name}, zone: z{node.number % 3}, "
                         f"host: {HOSTS[node.region]}, {ports}}}")
        return "\n".join(lines) + "\n"

    def sql(self, text: str) -> str:
        return run("mariadb", "-uroot", f"-S{self.directory}/socket", "-N", "-B", text=text)

    def counter(self, name: str) -> int:
        return int(self.sql(f"SHOW GLOBAL STATUS LIKE '{name}'").split()[1])

    def launch(self, node: Node) -> None:
        listeners = [f"--{one}={HOSTS[node.region]}:{node.port(one)}" for one in LISTENERS]
        self.running[node] = self._spawn(node.region, node.name, [
            self.shape.binary, "node", "--topology", "topology.yaml", "--name", node.name,
            "--data", self.directory / node.name, "--cores", 1, "--insecure", "--drain", "0s",
            *listeners], self.env)

    def kill(self, node: Node) -> None:
        self.running.pop(node).stop(hard=True)

    def wait(self, node: Node, condition: Callable[[], object]) -> None:
        self.running[node].wait_until(condition, timeout=180, pause=0.05)

    def settle(self) -> None:
        """Waits until each node reaches all others, and all shards are where they are planned."""
        def is_settled() -> bool:
            view = node.admin("/v1/cluster")
            return (view.get("short") == 0 and all(one["linked"] for one in view["nodes"])
                    and node.admin("/v1/topology").get("settled") == self.shape.shards)

        for node in self.nodes:
            self.wait(node, is_settled)

    def start(self) -> float:
        """Returns the seconds until the cluster has settled."""
        began = time.monotonic()
        for node in self.nodes:
            self.launch(node)
        self.settle()
        return time.monotonic() - began


@contextmanager
def prepared(options: Namespace, **changes: Any) -> Iterator[Cluster]:
    """A cluster whose nodes are not started yet."""
    usual = {"binary": options.binary, "arbiter": options.arbiter,
             "round_trip_ms": options.round_trip}
    shape = Shape(**(usual | changes))
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=options.scratch)))
        stack.enter_context(network(directory, shape.round_trip_ms))
        yield Cluster(shape, directory, stack)


def insist(connection: Connection, *words: object) -> Any:
    """Repeats a command while its error is temporary."""
    deadline = time.monotonic() + 30
    while True:
        try:
            return connection.call(*words)
        except BenchError as error:
            if not str(error).startswith(("TRYAGAIN", "UNKNOWN")) or time.monotonic() > deadline:
                raise BenchError(f"{words[0]}: {error}") from error
            time.sleep(0.01)
