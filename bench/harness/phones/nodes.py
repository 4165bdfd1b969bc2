"""The nodes that phones dial: one alone, or a cluster of three. All run on the server's core."""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from ..downpour import Downpour
from ..messages.nodes import NAMES, TEMPORARY, Trio, page
from ..process import BenchError
from ..tls import SecureConnection
from . import credentials
from .setting import Setting

UNITS = 10_000_000
# What one viewer may take from the pools `show`.
VIEWER_LIMIT = 1000


def start(setting: Setting, directory: Path, durability: str, options: Sequence[object] = (),
          env: dict[str, str] | None = None) -> Downpour:
    context, (_, public) = setting.context, credentials.token_keys(setting)
    name = "DOWNPOUR_TOKEN_KEY" if setting.token == "hs256" else "DOWNPOUR_TOKEN_PUBLIC_KEYS"
    words = ["--log-level", "info", "--log-format", "json", *options, *context.node_options]
    if setting.uses_tls:
        chain, key = credentials.certificate(setting)
        words += ["--tls-cert", chain, "--tls-key", key]
    node = Downpour(context.binary, context.server_core, directory, durability, words,
                    {name: public.read_text(), **(env or {})})
    if setting.uses_tls:
        node.connection.close()
        node.connection = SecureConnection(node.resp_port, chain)
    return node


def create_pools(node: Downpour) -> None:
    """The pools that phone.h names."""
    def call(command: str) -> bool:
        try:
            node.connection.call(*command.split())
        except BenchError as problem:
            if not str(problem).startswith(TEMPORARY):
                raise
            return False
        return True

    for kind, name, options in (
            ("RAIN", "rain", f"AMOUNT {100 * UNITS} COUNT {UNITS}"),
            ("RAIN", "show", f"AMOUNT {10 * UNITS} COUNT {UNITS // 10} LIMIT {VIEWER_LIMIT}"),
            ("STOCK", "sale", f"UNITS {UNITS} PRICE 990"),
            ("STOCK", "show", f"UNITS {UNITS // 10} PRICE 990 LIMIT {VIEWER_LIMIT}")):
        for command in (f"{kind}.CREATE {name} {options}", f"{kind}.WARM {name}"):
            node.server.wait_until(lambda command=command: call(command), pause=0.1)


@contextmanager
def single(setting: Setting, options: Sequence[object] = ()) -> Iterator[Downpour]:
    with setting.context.directory() as directory, start(
            setting, directory, "memory", options) as node:
        create_pools(node)
        yield node
        node.server.require_alive()


def serving_seconds(node: Downpour) -> float:
    """The node's CPU without its store's threads, which run only when the core is free."""
    node.server.require_alive()
    return float(node.server.cpu_seconds() - node.server.background_seconds())


def admission(node: Downpour) -> dict[str, float]:
    """The node's own counts of clients that were shed or hung up, if it has such metrics."""
    found: dict[str, float] = {}
    for name, labels, value in re.findall(
            r"(?m)^downpour_admission_(\w+)_total(\S*) (\S+)$", page(node.admin_port, "/metrics")):
        key = ".".join([name, *re.findall(r'(?:lane|cause)="(\w+)"', labels)])
        if float(value):
            found[key] = found.get(key, 0) + float(value)
    return found


class Cluster(Trio):
    """Three nodes with two copies of each shard, which take the setting's tokens."""

    def __init__(self, setting: Setting, directory: Path, options: Sequence[str]) -> None:
        super().__init__(setting.context, directory, options)
        self.setting = setting

    def start(self, name: str) -> None:
        words = ["--topology", self.directory / "topology.yaml", "--name", name, *self.options]
        for listener, port in self.ports[name].items():
            words += [f"--{listener}", f"127.0.0.1:{port}"]
        self.nodes[name] = start(self.setting, self.directory / name, "replicated", words, self.env)

    def replicas(self) -> dict[tuple[int, int], set[str]]:
        """The nodes of each shard and epoch that a node has logged as a change."""
        changes = {}
        for node in self.nodes.values():
            for line in node.server.log_path.read_text(errors="replace").splitlines():
                if '"shard replicas changed"' in line and line.endswith("}"):
                    entry = json.loads(line)
                    changes[int(entry["shard"]), int(entry["epoch"])] = set(entry["nodes"].split())
        return changes


@contextmanager
def cluster(setting: Setting, options: Sequence[str] = ()) -> Iterator[Cluster]:
    with setting.context.directory() as directory:
        trio = Cluster(setting, directory, options)
        try:
            for name in NAMES:
                trio.start(name)
            trio.wait_healthy()
            create_pools(trio.nodes["n1"])
            yield trio
        finally:
            for node in trio.nodes.values():
                node.stop()
