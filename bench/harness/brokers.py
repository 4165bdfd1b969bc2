"""The servers of the fan-out rows, each started fresh: Downpour, nchan and nats-server."""

import os
import resource
import shutil
import socket
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from .downpour import Downpour
from .peers import PEERS, http_request, nginx_program
from .process import BenchError, Server, free_port
from .rows import Context

NCHAN_MODULE = Path("/usr/lib/nginx/modules/ngx_nchan_module.so")
# Descriptors that a process needs besides those of its members.
SPARE_FILES = 1000


@dataclass(frozen=True)
class Broker:
    """A running server. `protocol` is its name in crowd.c."""

    protocol: str
    server: Server
    subscribe_port: int
    publish_port: int


def allow_connections(count: int) -> None:
    """Raises the limit of open files, which servers and generators inherit."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    needed = count + SPARE_FILES
    if hard < needed:
        raise BenchError(f"{count} connections need {needed} open files; `ulimit -Hn` is {hard}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, needed), hard))


def configuration(name: str, directory: Path, **variables: object) -> Path:
    """Copies a file of bench/peers into the directory and fills in its variables."""
    text = (PEERS / name).read_text()
    for variable, value in variables.items():
        text = text.replace(f"@{variable}@", str(value))
    (directory / name).write_text(text)
    return directory / name


@contextmanager
def node(context: Context, *options: str) -> Iterator[Downpour]:
    """A Downpour node with memory durability."""
    if context.binary is None:
        raise BenchError("this row runs Downpour on both sides: build it, or set DOWNPOUR_BINARY")
    with context.directory() as directory, Downpour(
            context.binary, context.server_core, directory, "memory",
            [*options, *context.node_options], context.node_env) as running:
        yield running


@contextmanager
def downpour(context: Context, members: int) -> Iterator[Broker]:
    allow_connections(members)
    with node(context) as running:
        yield Broker("downpour", running.server, running.http_port, running.resp_port)


@contextmanager
def nchan(context: Context, members: int) -> Iterator[Broker]:
    if not NCHAN_MODULE.exists():
        raise BenchError("libnginx-mod-nchan is not installed")
    allow_connections(members)
    port = free_port()
    with context.directory() as directory:
        # nginx closes idle connections once fewer than a sixteenth of its slots are free.
        path = configuration(
            "nchan.conf", directory, MODULE=NCHAN_MODULE, DIR=directory, PORT=port,
            USER="user root;" if os.geteuid() == 0 else "", CONNECTIONS=members * 11 // 10 + 64)
        argv = [nginx_program(), "-p", directory, "-c", path, "-e", "stderr"]
        server = Server("nginx", argv, context.server_core, directory)
        try:
            server.wait_until(lambda: http_request(port, "GET", "/ready", None)[0] == 200)
            yield Broker("nchan", server, port, port)
        finally:
            # SIGKILL would leave the worker running.
            server.stop(hard=False)


def nats_program() -> str:
    program = shutil.which("nats-server") or shutil.which("nats-server", path="/usr/sbin")
    if program is None:
        raise BenchError("nats-server is not installed")
    return program


@contextmanager
def nats(context: Context, members: int) -> Iterator[Broker]:
    program = nats_program()
    allow_connections(members)
    port = free_port()

    def accepts() -> bool:
        with socket.create_connection(("127.0.0.1", port), timeout=10):
            return True

    with context.directory() as directory:
        argv = [program, "-c", configuration("nats.conf", directory, PORT=port)]
        with Server("nats-server", argv, context.server_core, directory) as server:
            server.wait_until(accepts)
            yield Broker("nats", server, port, port)
