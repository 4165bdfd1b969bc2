"""A viewer's WebSocket, with one command at a time."""

import base64
import hmac
import json
import os
import socket
import time
from typing import Any

from ..process import BenchError
from ..tokens import encoded
from .cluster import KEY, Node
from .network import HOSTS, inside


class Viewer:
    def __init__(self, node: Node, claims: dict[str, object]) -> None:
        with inside(node.region):
            self.socket = socket.create_connection((HOSTS[node.region], node.port("http")), 7)
        self.reader = self.socket.makefile("rb")
        self.messages: list[Any] = []
        self.socket.sendall(
            b"GET /v1/ws HTTP/1.1\r\nHost: bench\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: %s\r\n\r\n"
            % base64.b64encode(os.urandom(16)))
        while self.reader.readline().strip():
            pass
        claims = claims | {"exp": int(time.time()) + 600}
        signed = encoded(b'{"alg":"HS256"}') + b"." + encoded(json.dumps(claims).encode())
        token = signed + b"." + encoded(hmac.digest(KEY.encode(), signed, "sha256"))
        self.call("connect", token=token.decode())

    def close(self) -> None:
        self.reader.close()
        self.socket.close()

    def call(self, command: str, **fields: object) -> Any:
        self._send({"id": 1, command: fields})
        while "id" not in (reply := self.receive()):
            pass
        if "error" in reply:
            raise BenchError(f"{command}: {reply['error']}")
        return reply.get(command)

    def receive(self) -> Any:
        while not self.messages:
            head = self.reader.read(2)
            if head[:1] != b"\x81":
                raise BenchError("the node closed the WebSocket")
            size = head[1]
            if size >= 126:
                size = int.from_bytes(self.reader.read(2 if size == 126 else 8), "big")
            self.messages = [json.loads(line) for line in self.reader.read(size).splitlines()]
        message = self.messages.pop(0)
        if not message:
            self._send({})
        return message

    def _send(self, message: object) -> None:
        body = json.dumps(message).encode()
        size = len(body)
        length = bytes([0x80 | size]) if size < 126 else b"\xfe" + size.to_bytes(2, "big")
        # A mask of zeros leaves the bytes as they are.
        self.socket.sendall(b"\x81" + length + bytes(4) + body)
