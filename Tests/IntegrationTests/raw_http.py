"""An HTTP client that sends exactly the bytes that a test wants, and reads replies strictly."""

import http.client
import json
import re
import socket


def request(method, target, *headers, body=b"", host="127.0.0.1"):
    lines = [f"{method} {target} HTTP/1.1", f"Host: {host}", *headers]
    if body:
        lines += ["Content-Type: application/json", f"Content-Length: {len(body)}"]
    return "\r\n".join([*lines, "", ""]).encode() + body


class Reply:
    def __init__(self, status, headers, body):
        self.status, self.headers, self.body = status, headers, body

    def json(self):
        return json.loads(self.body)


class Client:
    """One connection to a loopback port."""

    def __init__(self, port, timeout=30):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=timeout)
        self.input = self.socket.makefile("rb")

    def send(self, data):
        self.socket.sendall(data)

    def read(self, has_body=True):
        line = self.input.readline()
        assert re.fullmatch(rb"HTTP/1\.1 \d{3} .*\r\n", line), line
        headers = http.client.parse_headers(self.input)
        length = int(headers.get("Content-Length", 0)) if has_body else 0
        return Reply(int(line[9:12]), headers, self.input.read(length))

    def ask(self, method, target, *headers, **rest):
        self.send(request(method, target, *headers, **rest))
        return self.read(has_body=method != "HEAD")

    def rest(self):
        """Everything up to the end of the connection."""
        return self.input.read()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.input.close()
        self.socket.close()


def metric(node, name):
    """The sum of the samples whose name and labels begin so."""
    page = node.request("GET", "/metrics", listener="admin").body.decode()
    samples = [float(line.split()[-1]) for line in page.splitlines() if line.startswith(name)]
    assert samples, f"no metric {name}"
    return sum(samples)
