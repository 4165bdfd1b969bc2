"""A provider's signed notifications in one burst, against a few at a time."""

import base64
import hmac
import json
import select
import socket
import statistics
import struct
import time
from argparse import Namespace
from collections import Counter
from contextlib import ExitStack

from ..downpour import Downpour
from ..process import BenchError
from ..rows import Context
from .lone_node import lone_node

SECRET = b"the secret of bench/show's provider"
AT_A_TIME, ROUNDS, FEN, PATIENCE_S = 30, 3, 100, 30
NO_REPLY = 0


def _notification(number: int) -> bytes:
    body = json.dumps({"payment": f"p{number}", "fen": FEN, "wallet": f"user:{number}"})
    now = int(time.time())
    signature = base64.b64encode(hmac.digest(SECRET, f"m{number}.{now}.{body}".encode(), "sha256"))
    return ("POST /v1/payments/bench HTTP/1.1\r\nHost: bench\r\nContent-Type: application/json\r\n"
            f"Content-Length: {len(body)}\r\nwebhook-id: m{number}\r\nwebhook-timestamp: {now}\r\n"
            f"webhook-signature: v1,{signature.decode()}\r\n\r\n{body}").encode()


def _notify(port: int, numbers: range, at_once: int) -> tuple[dict[int, int], float]:
    """Sends each once. Returns the statuses by number, and the seconds until the last reply."""
    unsent = [(number, _notification(number)) for number in numbers]
    statuses = dict.fromkeys(numbers, NO_REPLY)
    under_way: dict[int, tuple[socket.socket, int, bytearray]] = {}

    def send(connection: socket.socket) -> None:
        number, request = unsent.pop()
        connection.sendall(request)
        under_way[connection.fileno()] = connection, number, bytearray()

    with ExitStack() as stack, select.epoll() as poller:
        connections = [stack.enter_context(socket.create_connection(("127.0.0.1", port)))
                       for _ in range(at_once)]
        for connection in connections:
            # A reset leaves no ports in TIME_WAIT for the next round.
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            poller.register(connection, select.EPOLLIN)
        # Lets the node accept them.
        time.sleep(at_once / 10_000)
        began = time.monotonic()
        for connection in connections:
            send(connection)
        while under_way and (events := poller.poll(PATIENCE_S)):
            for descriptor, _ in events:
                connection, number, reply = under_way[descriptor]
                reply += (data := connection.recv(4096))
                # The body is one flat JSON object.
                if data and b"}" not in data:
                    continue
                del under_way[descriptor]
                statuses[number] = int(reply[9:12]) if data else NO_REPLY
                if data and unsent:
                    send(connection)
                else:
                    poller.unregister(descriptor)
        return statuses, time.monotonic() - began


def _check_wallets(node: Downpour, statuses: dict[int, int]) -> None:
    """Of a sample: a served notification is credited once, and no other more than once."""
    def balance(number: int) -> int:
        flat = node.connection.call("WALLET.INFO", f"user:{number}")
        return int(flat[flat.index("balance") + 1])

    for number, status in list(statuses.items())[::20]:
        if status == 200:
            node.server.wait_until(lambda number=number: balance(number))
        if (fen := balance(number)) not in (0, FEN):
            raise BenchError(f"user:{number} has {fen} fen after a notification of {FEN}")


def _served_per_second(context: Context, options: Namespace, at_once: int) -> float:
    count = options.callbacks
    env = {"DOWNPOUR_PAYMENT_SECRETS": f"bench:whsec_{base64.b64encode(SECRET).decode()}"}
    with lone_node(context, options, "--max-wait", f"{options.max_wait}ms", durability="journal",
                   env=env) as node:
        _notify(node.http_port, range(count + 1, count + 101), AT_A_TIME)
        statuses, seconds = _notify(node.http_port, range(1, count + 1), at_once)
        _check_wallets(node, statuses)
    counts = Counter(statuses.values())
    if others := counts.keys() - {200, 503, 504, NO_REPLY}:
        raise BenchError(f"notifications got the statuses {sorted(others)}")
    print(f"  {at_once:5} at a time: {counts[200] / seconds:.0f} served a second for "
          f"{seconds:.1f} s; {counts[200]} served, {counts[503]} shed, "
          f"{counts[504] + counts[NO_REPLY]} timed out")
    return counts[200] / seconds


def callbacks(context: Context, options: Namespace) -> None:
    rates = [_served_per_second(context, options, at_once)
             for at_once in ROUNDS * [AT_A_TIME, options.callbacks]]
    if not (calm := statistics.median(rates[::2])):
        raise BenchError("the node served no notification")
    burst = statistics.median(rates[1::2])
    print(f"  the burst against {AT_A_TIME} at a time: {burst / calm:.2f}x")
