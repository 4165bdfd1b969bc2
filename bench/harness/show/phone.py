"""One viewer's WebSocket, for the few phones whose times and bytes a part reports."""

import asyncio
import hmac
import itertools
import json
import zlib
from collections.abc import Callable
from typing import Any

from ..process import BenchError
from ..tokens import KEY, encoded

TEXT, CLOSE, PING, PONG = 1, 8, 9, 10
HANDSHAKE = (
    b"GET /v1/ws HTTP/1.1\r\nHost: bench\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
    b"Sec-WebSocket-Key: ZG93bnBvdXItYmVuY2gtMQ==\r\nSec-WebSocket-Version: 13\r\n"
    b"Sec-WebSocket-Extensions: permessage-deflate\r\n\r\n")
Message = dict[str, Any]


def token(user: int, **claims: object) -> str:
    payload = json.dumps({"sub": str(user), "exp": 2**32, **claims}, ensure_ascii=False)
    signed = encoded(b'{"alg":"HS256"}') + b"." + encoded(payload.encode())
    return (signed + b"." + encoded(hmac.digest(KEY.encode(), signed, "sha256"))).decode()


class Phone:
    """It reads all the time, replies to both kinds of ping, and never retries or dials again."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer
        self.ids = itertools.count(1)
        self.waiting: dict[int, asyncio.Future[Message]] = {}
        # Compressed frames with their headers, without TLS and TCP.
        self.received_bytes = 0
        self.on_publication: Callable[[Message], None] | None = None
        self.reading = asyncio.create_task(self._read())

    @classmethod
    async def connect(cls, signed: str, **address: Any) -> "Phone":
        """Signs in. The address is given as to `asyncio.open_connection`."""
        reader, writer = await asyncio.open_connection(**address)
        writer.write(HANDSHAKE)
        if not (status := await reader.readline()).startswith(b"HTTP/1.1 101"):
            raise BenchError(f"a WebSocket's handshake got {status!r}")
        await reader.readuntil(b"\r\n\r\n")
        phone = cls(reader, writer)
        await phone.require("connect", token=signed)
        return phone

    def call(self, command: str, **fields: object) -> "asyncio.Future[Message]":
        """Sends at once. If the connection ends, the reply is an error with the code `closed`."""
        number = next(self.ids)
        reply = self.waiting[number] = asyncio.get_running_loop().create_future()
        if self.reading.done():
            self._fail_calls()
        else:
            self._send(TEXT, json.dumps({"id": number, command: fields}).encode())
        return reply

    async def require(self, command: str, **fields: object) -> None:
        if "error" in (reply := await asyncio.wait_for(self.call(command, **fields), 30)):
            raise BenchError(f"{command} failed: {reply['error']}")

    def _send(self, opcode: int, payload: bytes) -> None:
        size = len(payload)
        length = bytes([0x80 | size]) if size < 126 else b"\xfe" + size.to_bytes(2, "big")
        # A mask of zeros leaves the payload as it is.
        self.writer.write(bytes([0x80 | opcode]) + length + bytes(4) + payload)

    async def _take(self, count: int) -> bytes:
        data = await self.reader.readexactly(count)
        self.received_bytes += count
        return data

    async def _read(self) -> None:
        try:
            while True:
                first, size = await self._take(2)
                if size >= 126:
                    size = int.from_bytes(await self._take(2 if size == 126 else 8), "big")
                payload, opcode = await self._take(size), first & 15
                if first & 0x40:
                    payload = zlib.decompressobj(-15).decompress(payload + b"\0\0\xff\xff")
                if opcode == CLOSE:
                    return
                if opcode == PING:
                    self._send(PONG, payload)
                elif opcode == TEXT:
                    for line in payload.splitlines():
                        self._on_line(line)
        except (OSError, EOFError):
            return
        finally:
            self.writer.transport.abort()
            self._fail_calls()

    def _on_line(self, line: bytes) -> None:
        if line == b"{}":
            self._send(TEXT, line)
        elif not line.startswith(b'{"push"'):
            reply = json.loads(line)
            if not (waiter := self.waiting.pop(reply["id"])).done():
                waiter.set_result(reply)
        elif self.on_publication and (publication := json.loads(line)["push"].get("pub")):
            self.on_publication(publication["data"])

    def _fail_calls(self) -> None:
        while self.waiting:
            if not (waiter := self.waiting.popitem()[1]).done():
                waiter.set_result({"error": {"code": "closed"}})
