"""Servers for the tests of valuations, comments and the detail page."""

import json
import os
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit


from conda_forge import conda_file
from node import eventually
from servers import Server


def mongod():
    """DOWNPOUR_TEST_MONGOD, or else conda-forge's, because Debian has no MongoDB."""
    return os.environ.get("DOWNPOUR_TEST_MONGOD") or conda_file("mongodb", "bin/mongod")


class MongoDB(Server):
    def __init__(self, directory, port, options=()):
        self.directory, self.port, self.options = Path(directory), port, options
        self.url = f"mongodb://127.0.0.1:{port}/market"

    def start(self):
        self.directory.mkdir(parents=True, exist_ok=True)
        self.launch(
            mongod(),
            "--dbpath",
            self.directory,
            "--port",
            self.port,
            "--bind_ip",
            "127.0.0.1",
            "--nounixsocket",
            "--wiredTigerCacheSizeGB",
            "0.25",
            *self.options,
        )
        eventually(lambda: self.alive() or self.listens(), 60, "mongod")
        return self

    def listens(self):
        socket.create_connection(("127.0.0.1", self.port), 1).close()
        return True


class PriceService:
    """Replies with `replies[model]`, a status and a body, or 404, once `gate` is set."""

    def __init__(self):
        self.replies, self.queries, self.gate = {}, [], threading.Event()
        self.gate.set()
        service = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                query = dict(parse_qsl(urlsplit(self.path).query))
                service.queries.append(query)
                service.gate.wait(30)
                status, body = service.replies.get(query["model"], (404, {}))
                self.send_response(status)
                self.end_headers()
                self.wfile.write(json.dumps(body).encode())

            def log_message(self, *_):
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}/prices?key=k1"

    def asked(self, model):
        return sum(query["model"] == model for query in self.queries)

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_):
        self.gate.set()
        self.server.shutdown()
        self.server.server_close()
