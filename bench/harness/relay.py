"""A TCP relay on loopback that makes a server seem far away."""

import multiprocessing
import queue
import socket
import threading
import time
from contextlib import suppress

from .process import die_with_parent


class Relay:
    """Holds each request back for `round_trip_ms.value`. It runs in a process of its own."""

    def __init__(self, target_port: int) -> None:
        processes = multiprocessing.get_context("fork")
        self.round_trip_ms = processes.Value("d", 0.0, lock=False)
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.port: int = listener.getsockname()[1]
            self._process = processes.Process(target=self._serve, args=(listener, target_port))
            self._process.start()

    def close(self) -> None:
        self._process.kill()
        self._process.join()

    def _serve(self, listener: socket.socket, target_port: int) -> None:
        die_with_parent()
        while True:
            client, _ = listener.accept()
            server = socket.create_connection(("127.0.0.1", target_port))
            self._pipe(client, server, is_delayed=True)
            self._pipe(server, client, is_delayed=False)

    def _pipe(self, source: socket.socket, target: socket.socket, is_delayed: bool) -> None:
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        chunks: queue.SimpleQueue[tuple[float, bytes] | None] = queue.SimpleQueue()

        def receive() -> None:
            with suppress(OSError):
                while data := source.recv(1 << 18):
                    delay = self.round_trip_ms.value / 1000 if is_delayed else 0
                    chunks.put((time.monotonic() + delay, data))
            chunks.put(None)

        def send() -> None:
            with suppress(OSError):
                for due, data in iter(chunks.get, None):
                    if (wait := due - time.monotonic()) > 0:
                        time.sleep(wait)
                    target.sendall(data)
                target.shutdown(socket.SHUT_WR)

        for work in (receive, send):
            threading.Thread(target=work).start()
