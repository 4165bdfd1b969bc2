"""The nodes that phones dial: one alone, or a cluster of three. All run on the server's core."""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from ..calls import insist, page
from ..cluster import Cluster
from ..downpour import Downpour
from . import credentials
from .setting import Setting

UNITS = 10_000_000
# What one viewer may take from the pools `show`.
VIEWER_LIMIT = 1000


def _options(setting: Setting, more: Sequence[object]) -> list[object]:
    return ["--log-level", "info", "--log-format", "json", *more, *setting.context.node_options]


def _keys(setting: Setting) -> dict[str, str]:
    name = "DOWNPOUR_TOKEN_KEY" if setting.token == "hs256" else "DOWNPOUR_TOKEN_PUBLIC_KEYS"
    return {name: credentials.token_keys(setting)[1].read_text()}


def _tls(setting: Setting) -> tuple[Path, Path] | None:
    return credentials.certificate(setting) if setting.uses_tls else None


def create_pools(node: Downpour) -> None:
    """The pools that phone.h names."""
    for kind, name, options in (
            ("RAIN", "rain", f"AMOUNT {100 * UNITS} COUNT {UNITS}"),
            ("RAIN", "show", f"AMOUNT {10 * UNITS} COUNT {UNITS // 10} LIMIT {VIEWER_LIMIT}"),
            ("STOCK", "sale", f"UNITS {UNITS} PRICE 990"),
            ("STOCK", "show", f"UNITS {UNITS // 10} PRICE 990 LIMIT {VIEWER_LIMIT}")):
        for command in (f"{kind}.CREATE {name} {options}", f"{kind}.WARM {name}"):
            insist(node.connection, *command.split())


@contextmanager
def single(setting: Setting, options: Sequence[object] = ()) -> Iterator[Downpour]:
    context = setting.context
    with context.directory() as directory, Downpour(
            context.binary, context.server_core, directory, "memory", _options(setting, options),
            _keys(setting), _tls(setting)) as node:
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
            r"(?m)^downpour_admission_(\w+)_total(\S*) (\S+)$", page(node, "/metrics")):
        key = ".".join([name, *re.findall(r'(?:lane|cause)="(\w+)"', labels)])
        if float(value):
            found[key] = found.get(key, 0) + float(value)
    return found


def replicas(trio: Cluster) -> dict[tuple[int, int], set[str]]:
    """The nodes of each shard and epoch that a node has logged as a change."""
    changes = {}
    for server in trio.servers:
        for line in server.log_path.read_text(errors="replace").splitlines():
            if '"shard replicas changed"' in line and line.endswith("}"):
                entry = json.loads(line)
                changes[int(entry["shard"]), int(entry["epoch"])] = set(entry["nodes"].split())
    return changes


@contextmanager
def cluster(setting: Setting, options: Sequence[str] = ()) -> Iterator[Cluster]:
    """Three nodes, which take the setting's tokens."""
    context = setting.context
    with context.directory() as directory, ExitStack() as stack:
        trio = Cluster(str(context.binary), context.server_core, directory, stack, 3,
                       durability="replicated", options=_options(setting, options),
                       env=_keys(setting), tls=_tls(setting))
        create_pools(trio.nodes[0])
        yield trio
