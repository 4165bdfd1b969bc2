"""Starts the nodes of a cluster. Every benchmark with more than one node uses this."""

import json
import os
import secrets
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, nullcontext, suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from .calls import insist, page
from .downpour import LISTENERS, Downpour
from .process import Server, free_port, free_port_range


def all_cores() -> str:
    """Those that this process may use, as a list for taskset."""
    return ",".join(map(str, sorted(os.sched_getaffinity(0))))


@dataclass(frozen=True)
class Location:
    """Where a node runs."""

    zone: str
    host: str = "127.0.0.1"
    # Whether phones are given its address.
    is_public: bool = False
    # Enters its network namespace.
    network: Callable[[], AbstractContextManager[None]] = nullcontext


class Cluster:
    """The nodes n1, n2 and so on, which `stack` kills in the end. A number of nodes is spread over
    three zones. Each shard has two copies, unless there is only one node.

    The store is one SQLite file, unless `env` names another, and is also the arbiter.
    `loops` puts the nodes' event loops into the topology file, with a port for each.
    `topology` has further keys of that file. `cores` is a list for taskset.
    """

    def __init__(self, binary: Path | str, cores: int | str, directory: Path, stack: ExitStack,
                 nodes: int | Sequence[Location], *, shards: int = 64, loops: int | None = None,
                 durability: str = "journal", options: Sequence[object] = (),
                 env: Mapping[str, str] | None = None, tls: tuple[Path, Path] | None = None,
                 topology: Mapping[str, object] | None = None) -> None:
        self.binary, self.cores, self.directory, self.stack = binary, cores, directory, stack
        self.locations = ([Location(f"z{node % 3}") for node in range(nodes)]
                      if isinstance(nodes, int) else nodes)
        self.shards, self.durability, self.tls = shards, durability, tls
        self.names = [f"n{node + 1}" for node in range(len(self.locations))]
        self.ports = [{one: free_port() for one in LISTENERS} for _ in self.names]
        self.http_ports = [ports["http"] for ports in self.ports]
        self.loop_ports = [free_port_range(loops) for _ in self.names if loops and loops > 1]
        self.env = {"DOWNPOUR_CLUSTER_KEY": secrets.token_hex(32),
                    "DOWNPOUR_STORE_URL": f"sqlite:{directory}/shared.sqlite", **(env or {})}
        keys = {**({"cores": loops} if loops else {}), **(topology or {})}
        placement = (f"--topology={self._write_topology(keys)}" if len(self.names) > 1
                     else f"--shards={shards}")
        self.flags = [placement, "--cores", loops or 1, *options]
        # All start before the first wait, or the early ones would take over the others' shards.
        self.nodes = [self._launch(node) for node in range(len(self.names))]
        self.servers: list[Server] = [node.server for node in self.nodes]
        for node in self.nodes:
            node.wait_ready()
        self.settle()

    def _write_topology(self, keys: Mapping[str, object]) -> Path:
        nodes = []
        for node, place in enumerate(self.locations):
            entry = {"name": self.names[node], "zone": place.zone, "host": place.host,
                     **self.ports[node]}
            if self.loop_ports:
                entry["loop-ports"] = self.loop_ports[node][0]
            if place.is_public:
                entry["public"] = self.url(node)
            nodes.append(entry)
        path = self.directory / "topology.yaml"
        path.write_text(json.dumps({
            "version": 1, "cluster": "bench", "shards": self.shards, "replicas": 2,
            "arbiter": "store", **keys, "regions": [{"name": "here", "nodes": nodes}]}))
        return path

    def _launch(self, node: int) -> Downpour:
        name, place = self.names[node], self.locations[node]
        (self.directory / name).mkdir(exist_ok=True)
        with place.network():
            running = Downpour(self.binary, self.cores, self.directory / name, self.durability,
                               self.flags, self.env, tls=self.tls, name=name, host=place.host,
                               ports=self.ports[node], waits=False)
        self.stack.enter_context(running)
        return running

    def url(self, node: int) -> str:
        return f"http://{self.locations[node].host}:{self.http_ports[node]}"

    def restart(self, node: int) -> None:
        """Starts a node that has ended again, with its data."""
        self.nodes[node] = self._launch(node)
        self.servers[node] = self.nodes[node].server
        self.nodes[node].wait_ready()
        self.settle()

    def settle(self) -> None:
        """Waits until every node serves, and all shards are where they are planned."""
        for node in self.nodes:
            node.server.wait_until(partial(self._is_settled, node), timeout=180, pause=0.1)

    def _is_settled(self, node: Downpour) -> bool:
        self.require_alive()
        if "\ndownpour_ready 1" not in page(node, "/metrics"):
            return False
        if len(self.nodes) == 1:
            return True
        view, plan = (json.loads(page(node, path)) for path in ("/v1/cluster", "/v1/topology"))
        return bool(view.get("short") == 0 and plan.get("settled") == self.shards
                    and all(one["linked"] for one in view["nodes"]))

    def pin(self, cores: set[int]) -> None:
        # Twice, for threads that begin during the first pass.
        for server in 2 * self.servers:
            for thread in os.listdir(f"/proc/{server.pid}/task"):
                with suppress(ProcessLookupError):
                    os.sched_setaffinity(int(thread), cores)

    def call(self, *words: object, node: int = 0) -> Any:
        with self.nodes[node].connect() as connection:
            return insist(connection, *words)

    def cpu_seconds(self) -> float:
        return float(sum(server.cpu_seconds() for server in self.servers))

    def background_seconds(self) -> float:
        return float(sum(server.background_seconds() for server in self.servers))

    def require_alive(self) -> None:
        for server in self.servers:
            server.require_alive()
