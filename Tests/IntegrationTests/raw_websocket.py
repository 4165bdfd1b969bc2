"""A WebSocket client that sends whatever frames a test wants, and checks what it receives."""

import base64
import hashlib
import os
import socket
import ssl
import struct
import zlib

CONTINUATION, TEXT, BINARY, CLOSE, PING, PONG = 0, 1, 2, 8, 9, 10
# How long a test waits for something that must come. Generous, for a loaded machine.
PATIENCE_SECONDS = 30
# RFC 6455, section 1.3.
_ACCEPT_SUFFIX = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"


class Rejected(Exception):
    """The handshake got another status than 101."""

    def __init__(self, status):
        super().__init__(f"the handshake got status {status}")
        self.status = status


class Ended(Exception):
    """The server ended the connection. `code` is that of its close frame, or None without one."""

    def __init__(self, code, reason=""):
        super().__init__(f"the connection ended with code {code} {reason}")
        self.code = code


def frame(opcode, payload=b"", final=True, masked=True, reserved=0, length=None):
    """A client's frame. `length` announces another size than the payload has."""
    length = len(payload) if length is None else length
    head = bytes([final << 7 | reserved << 4 | opcode])
    if length < 126:
        head += bytes([masked << 7 | length])
    elif length < 1 << 16:
        head += struct.pack("!BH", masked << 7 | 126, length)
    else:
        head += struct.pack("!BQ", masked << 7 | 127, length)
    if not masked:
        return head + payload
    mask = os.urandom(4)
    return head + mask + bytes(byte ^ mask[place % 4] for place, byte in enumerate(payload))


class WebSocket:
    """A connection to a node. A header whose value is None is left out.

    `certificate` turns TLS on.
    """

    def __init__(self, port, path="/v1/ws", headers=None, certificate=None, receive_buffer=None,
                 host="127.0.0.1", timeout=PATIENCE_SECONDS):
        self.socket, self.buffer = socket.socket(), bytearray()
        self.saved_bytes = 0
        if receive_buffer:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.settimeout(timeout)
        try:
            self.socket.connect((host, port))
            if certificate:
                context = ssl.create_default_context(cafile=certificate)
                self.socket = context.wrap_socket(self.socket, server_hostname="localhost")
            self.headers = self._handshake(port, path, headers or {})
        except BaseException:
            self.socket.close()
            raise

    def _handshake(self, port, path, headers):
        key = base64.b64encode(os.urandom(16)).decode()
        headers = {"Host": f"127.0.0.1:{port}", "Upgrade": "websocket", "Connection": "Upgrade",
                   "Sec-WebSocket-Version": "13", "Sec-WebSocket-Key": key, **headers}
        lines = "".join(f"{name}: {text}\r\n" for name, text in headers.items() if text is not None)
        self.send(f"GET {path} HTTP/1.1\r\n{lines}\r\n".encode())
        while (end := self.buffer.find(b"\r\n\r\n")) < 0:
            self._receive_more()
        first, *rest = self._take(end + 4).decode().strip().split("\r\n")
        if (status := int(first.split()[1])) != 101:
            raise Rejected(status)
        reply = {name.lower(): text.strip() for name, text in (one.split(":", 1) for one in rest)}
        digest = hashlib.sha1((key + _ACCEPT_SUFFIX).encode()).digest()
        assert reply["sec-websocket-accept"] == base64.b64encode(digest).decode()
        return reply

    def send(self, data):
        self.socket.sendall(data)

    def _receive_more(self):
        try:
            data = self.socket.recv(1 << 16)
        except (ConnectionResetError, ssl.SSLEOFError):
            data = b""
        if not data:
            raise Ended(None)
        self.buffer += data

    def _take(self, count):
        while len(self.buffer) < count:
            self._receive_more()
        data = bytes(self.buffer[:count])
        del self.buffer[:count]
        return data

    def receive(self):
        """The next message or control frame as (opcode, payload). A close frame raises Ended."""
        opcode, message = None, b""
        while True:
            first, length = self._take(2)
            allowed = 0x40 if "sec-websocket-extensions" in self.headers else 0
            assert first & 0x70 in (0, allowed), "a reserved bit is set"
            assert length < 128, "a server's frame is masked"
            if length >= 126:
                length = int.from_bytes(self._take(2 if length == 126 else 8), "big")
            payload = self._take(length)
            if first & 0x40:
                payload = zlib.decompressobj(-15).decompress(payload + b"\0\0\xff\xff")
                self.saved_bytes += len(payload) - length
            if first & 0xF == CLOSE:
                # 1005 stands for a close frame without a code.
                code = int.from_bytes(payload[:2], "big") if payload else 1005
                raise Ended(code, payload[2:].decode())
            opcode, message = opcode or first & 0xF, message + payload
            if first & 0x80:
                return opcode, message

    def close_code(self):
        """Discards messages until the connection ends, and returns the code."""
        try:
            while True:
                self.receive()
        except Ended as end:
            return end.code

    def close(self):
        self.socket.close()
