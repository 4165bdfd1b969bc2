"""The two ways to write replies, and the two HTTP decoders, give clients the same bytes."""

import os
import re
import socket
import threading
from pathlib import Path

import pytest


def connect(address, receive_bytes=None):
    host, port = address.rsplit(":", 1)
    client = socket.socket()
    if receive_bytes:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_bytes)
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    client.settimeout(30)
    client.connect((host, int(port)))
    return client


@pytest.mark.parametrize("mode", ["auto", "off"])
def test_a_full_socket_loses_and_reorders_nothing(start_node, mode):
    node = start_node(env={"DOWNPOUR_IO_URING": mode})
    if mode == "off":
        files = [os.readlink(path) for path in Path(f"/proc/{node.ready['pid']}/fd").iterdir()]
        assert not any("io_uring" in name for name in files)
    words = [b"%05d" % number * 600 for number in range(1000)]
    with connect(node.ready["resp"], receive_bytes=4096) as client:
        requests = b"".join(b"ECHO %s\r\n" % word for word in words)
        sender = threading.Thread(target=client.sendall, args=[requests])
        sender.start()
        replies = client.makefile("rb", buffering=512)
        for word in words:
            assert replies.readline() == b"$3000\r\n" and replies.readline() == word + b"\r\n"
        sender.join()


def test_a_connection_may_change_decoders_at_any_byte(start_node):
    plain = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"
    # Its body looks like a request, and must not be taken for one.
    chunked = (
        b"POST /nowhere HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"
        b"%x\r\n%s\r\n0\r\n\r\n" % (2 * len(plain), 2 * plain)
    )
    stream = plain + chunked + plain + plain
    node = start_node()
    with connect(node.ready["http"]) as client, connect(node.ready["resp"]) as other:
        replies = client.makefile("rb")
        for cut in range(1, len(stream)):
            client.sendall(stream[:cut])
            # The round trip lets the node read the first part alone.
            other.sendall(b"PING\r\n")
            assert other.recv(7) == b"+PONG\r\n"
            client.sendall(stream[cut:])
            statuses = []
            for _ in range(4):
                head = b"".join(iter(replies.readline, b"\r\n"))
                replies.read(int(re.search(rb"Content-Length: (\d+)", head)[1]))
                statuses.append(int(head.split()[1]))
            assert statuses == [200, 404, 200, 200], cut
