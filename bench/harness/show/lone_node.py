"""The node of the parts that need no cluster."""

import shlex
from argparse import Namespace
from collections.abc import Iterator
from contextlib import contextmanager

from ..downpour import Downpour
from ..rows import Context
from ..tokens import KEY


@contextmanager
def lone_node(context: Context, options: Namespace, *words: str, durability: str = "memory",
              env: dict[str, str] | None = None) -> Iterator[Downpour]:
    """A new node with one event loop and SQLite, which checks tokens."""
    with context.directory() as directory, Downpour(
            context.binary, context.server_core, directory, durability,
            [*shlex.split(options.node_options), *words],
            {"DOWNPOUR_TOKEN_KEY": KEY, **(env or {})}) as node:
        try:
            yield node
        finally:
            node.server.require_alive()
