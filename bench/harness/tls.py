"""The cost of a new TLS connection: a full handshake and one HTTP grab, against nginx."""

import functools
import os
import socket
import ssl
from pathlib import Path

from . import load
from .downpour import Downpour
from .generators import Sample, generator
from .peers import PEERS, nginx_program, sample_body
from .process import BenchError, Server, free_port
from .resp import Connection
from .rows import OURS, Context, Row

ROWS = [
    Row("tls", "HTTP grab, a new TLS connection each", "nginx return 200", "cpu_us", "µs CPU",
        True),
]
CONNECTIONS = 64


@functools.cache
def credentials(directory: Path, core: int) -> tuple[Path, Path]:
    """Makes a self-signed ECDSA P-256 certificate and its key, once."""
    certificate, key = directory / "certificate.pem", directory / "key.pem"
    load.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
              "-nodes", "-days", 2, "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1",
              "-out", certificate, "-keyout", key], core, 60)
    return certificate, key


def connect(port: int, certificate: Path) -> ssl.SSLSocket:
    return ssl.create_default_context(cafile=certificate).wrap_socket(
        socket.create_connection(("127.0.0.1", port), timeout=120), server_hostname="127.0.0.1")


class SecureConnection(Connection):
    """RESP over TLS, which a node with a certificate requires."""

    def __init__(self, port: int, certificate: Path) -> None:
        self.socket = connect(port, certificate)
        self.reader = self.socket.makefile("rb")


def drive(context: Context, server: Server, port: int, certificate: Path, count: int) -> Sample:
    """Warms the server up on the rain `warm`, and measures `count` grabs from `rain`."""
    def grab(rain: str, grabs: int) -> Sample:
        path = f"/v1/rains/{rain}/grab"
        with generator(context, "handshakes", port, CONNECTIONS, certificate, path) as client:
            before = server.cpu_seconds()
            figures = client.round(grabs)
            server.require_alive()
            return figures | {"cpu_us": (server.cpu_seconds() - before) / grabs * 1e6}

    grab("warm", count // 10)
    return grab("rain", count)


def ours(context: Context, certificate: Path, key: Path, count: int) -> Sample:
    options = ["--tls-cert", certificate, "--tls-key", key, *context.node_options]
    with context.directory() as directory, Downpour(
            context.binary, context.server_core, directory, "memory", options,
            context.node_env) as node:
        node.connection.close()
        node.connection = SecureConnection(node.resp_port, certificate)
        for name in ("warm", "rain"):
            node.create_rain(name, 2 * count)
        figures = drive(context, node.server, node.http_port, certificate, count)
        granted = node.check("rain", 2 * count)
    if granted != count:
        raise BenchError(f"{granted} granted over {count} connections")
    return figures


def peer(context: Context, certificate: Path, key: Path, count: int) -> Sample:
    with context.directory() as directory:
        port = free_port()
        text = (PEERS / "nginx-tls.conf").read_text()
        for name, value in {"DIR": directory, "PORT": port, "CERTIFICATE": certificate, "KEY": key,
                            "USER": "user root;" if os.geteuid() == 0 else "",
                            "BODY": sample_body()}.items():
            text = text.replace(f"@{name}@", str(value))
        configuration = directory / "nginx.conf"
        configuration.write_text(text)
        argv = [nginx_program(), "-p", directory, "-c", configuration,
                "-e", directory / "nginx-error.log"]
        server = Server("nginx", argv, context.server_core, directory)
        try:
            server.wait_until(lambda: connect(port, certificate)).close()
            return drive(context, server, port, certificate, count)
        finally:
            # SIGTERM, because SIGKILL would leave the worker running.
            server.stop()


def sample(context: Context, side: str) -> Sample:
    certificate, key = credentials(context.scratch, context.client_core)
    count = 1_000 if context.quick else 10_000
    return (ours if side == OURS else peer)(context, certificate, key, count)
