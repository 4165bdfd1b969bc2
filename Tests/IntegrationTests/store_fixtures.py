"""Certificates and a relay for the tests of databases and Redis."""

import contextlib
import select
import socket
import subprocess
import threading
from types import SimpleNamespace


def make_certificates(directory, address="127.0.0.1", days=90):
    """An authority, and one certificate of it that serves both the address and a client."""
    files = SimpleNamespace(**{name: directory / f"{name}.pem"
                               for name in ("ca", "ca_key", "cert", "key")})
    new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
           "-nodes", "-days", str(days)]
    for rest in (
        ["-subj", "/CN=authority", "-keyout", files.ca_key, "-out", files.ca],
        ["-subj", f"/CN={address}", "-keyout", files.key, "-out", files.cert,
         "-CA", files.ca, "-CAkey", files.ca_key, "-addext", f"subjectAltName=IP:{address}",
         "-addext", "basicConstraints=CA:FALSE"],
    ):
        subprocess.run([*new, *rest], check=True, capture_output=True, timeout=30)
    return files


class Relay:
    """One address in front of a server, like a balancer or a name that follows the primary.

    A change of `target` affects new connections only. While `drops_tls` is set, a connection is
    closed when the client begins a TLS handshake.
    """

    def __init__(self, target):
        self.target, self.drops_tls, self.dropped = target, False, 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                threading.Thread(target=self.carry, args=(client,), daemon=True).start()

    def carry(self, client):
        with (contextlib.suppress(OSError), client,
              socket.create_connection(("127.0.0.1", self.target)) as server):
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for end in select.select([client, server], [], [])[0]:
                    data = end.recv(65536)
                    if not data:
                        return
                    if self.drops_tls and end is client and b"\x16\x03\x01" in data:
                        self.dropped += 1
                        return
                    if end is client:
                        self.observe(client, data)
                    else:
                        data = self.passed(data)
                    (server if end is client else client).sendall(data)

    def observe(self, client, data):
        """Is given what a client sends."""

    def passed(self, data):
        """What a client gets of the server's bytes."""
        return data


class ReadSplitter(Relay):
    """Lists the queries of tables that a proxy would send to a replica, and to the primary."""

    def __init__(self, target):
        self.pinned, self.replica, self.primary = set(), [], []
        super().__init__(target)

    def observe(self, client, data):
        is_query = data[3:5] == b"\x00\x03"
        sql = data[5:].decode(errors="replace").strip() if is_query else ""
        if sql.startswith(("START TRANSACTION", "BEGIN")) and "READ ONLY" not in sql:
            self.pinned.add(client)
        elif sql in ("COMMIT", "ROLLBACK"):
            self.pinned.discard(client)
        elif sql.startswith("SELECT") and "FROM" in sql and ".collations" not in sql:
            (self.primary if client in self.pinned else self.replica).append(sql)
