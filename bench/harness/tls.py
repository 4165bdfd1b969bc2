"""A certificate for the nodes, and connections that trust it."""

import functools
import socket
import ssl
from pathlib import Path

from . import load
from .resp import Connection


@functools.cache
def credentials(directory: Path, core: int) -> tuple[Path, Path]:
    """Makes a self-signed ECDSA P-256 certificate and its key, once."""
    certificate, key = directory / "certificate.pem", directory / "key.pem"
    load.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
              "-nodes", "-days", 90, "-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1",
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
