"""The row `golive`: the time until all followers of a host have the notice of a room."""

import random
import select
import socket
import threading
import time
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor

from ..downpour import Downpour
from ..process import BenchError
from ..rows import Context
from .nodes import (PATIENCE_SECONDS, TEMPORARY, fields, metric, pipeline, receive, require_ok,
                    trio, wait_for_store)

PIPELINE = 1000
SAMPLED_USERS = 1000
GRABS_A_SECOND = 500
QUIET_SECONDS = 3
HOST = "host"


def follow(node: Downpour, users: range) -> None:
    for start in range(0, len(users), PIPELINE):
        commands = [f"USER.FOLLOW {user} {HOST}" for user in users[start:start + PIPELINE]]
        deadline = time.monotonic() + PATIENCE_SECONDS
        replies = pipeline(node, commands)
        while any(code.encode() in replies for code in TEMPORARY) and time.monotonic() < deadline:
            time.sleep(0.1)
            replies = pipeline(node, commands)
        require_ok(replies, len(commands))


def is_readable(link: socket.socket, seconds: float) -> bool:
    return bool(select.select([link], [], [], max(0, seconds))[0])


def grab_until(stop: threading.Event, port: int) -> list[tuple[float, float]]:
    """Grabs on a fixed schedule, without waiting for replies.

    Returns when each grab was due, and its latency from then.
    """
    grabs: list[tuple[float, float]] = []
    with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as link:
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        began, sent, partial = time.monotonic(), 0, b""
        while not stop.is_set() or len(grabs) < sent:
            wait = began + sent / GRABS_A_SECOND - time.monotonic()
            if wait <= 0 and not stop.is_set():
                sent += 1
                link.sendall(b"RAIN.GRAB rain %d\r\n" % sent)
            elif wait <= 0 and len(grabs) < sent or is_readable(link, wait):
                *lines, partial = (partial + receive(link)).split(b"\r\n")
                for line in lines:
                    if line.startswith(b"-") or line.endswith((b"repeat", b"soldout")):
                        raise BenchError(f"a grab is not a new grant: {line!r}")
                    if line.endswith(b"granted"):
                        due = began + len(grabs) / GRABS_A_SECOND
                        grabs.append((due, time.monotonic() - due))
    return grabs


def p99(grabs: list[tuple[float, float]], start: float, end: float) -> str:
    seconds = sorted(latency for due, latency in grabs if start <= due < end)
    if not seconds:
        return "no grabs"
    return f"{seconds[len(seconds) * 99 // 100] * 1e3:.1f} ms of {len(seconds):,}"


def notices(nodes: list[Downpour]) -> int:
    return sum(metric(node, "downpour_inbox_messages_total") for node in nodes)


def open_room(nodes: list[Downpour], followers: int) -> tuple[float, float]:
    """Returns when ROOM.OPEN was sent, and when the last notice had been counted."""
    began = time.monotonic()
    nodes[0].connection.call("ROOM.OPEN", "show", "HOST", HOST)
    while (count := notices(nodes)) < followers:
        elapsed = time.monotonic() - began
        if elapsed > PATIENCE_SECONDS:
            raise BenchError(f"{count} of {followers} notices after {PATIENCE_SECONDS} s")
        time.sleep(max(0.005, elapsed / 50))
    return began, time.monotonic()


def verify(nodes: list[Downpour], followers: int) -> None:
    sampled = random.sample(range(1, followers + 1), min(followers, SAMPLED_USERS))
    for user in [*sampled, followers + 1]:
        waiting = int(fields(nodes[user % len(nodes)], "USER.INFO", user)["unacknowledged"])
        if waiting != (user <= followers):
            raise BenchError(f"user {user} has {waiting} notices; 1 to {followers} follow the host")
    if (count := notices(nodes)) != followers:
        raise BenchError(f"{count} notices for {followers} followers")


def sample(context: Context, followers: int) -> float:
    """Prints one line, and returns the seconds until all inboxes have the notice."""
    with trio(context) as cluster, ThreadPoolExecutor() as threads:
        nodes, stop = list(cluster.nodes.values()), threading.Event()
        shares = [range(1 + at, followers + 1, len(nodes)) for at in range(len(nodes))]
        began = time.monotonic()
        list(threads.map(follow, nodes, shares))
        nodes[0].create_rain("rain", 1_000_000)
        for node in nodes:
            wait_for_store(node)
        setup = time.monotonic() - began
        grabbing = threads.submit(grab_until, stop, nodes[0].resp_port)
        try:
            time.sleep(1 + QUIET_SECONDS)
            opened, complete = open_room(nodes, followers)
        finally:
            stop.set()
        grabs = grabbing.result()
        verify(nodes, followers)
    before, during = p99(grabs, opened - QUIET_SECONDS, opened), p99(grabs, opened, complete)
    print(f"{followers:10,} {complete - opened:8.3f} {before:>22} {during:>22} {setup:8.0f}",
          flush=True)
    return complete - opened


def measure(context: Context, options: Namespace) -> None:
    print(f"golive: three nodes, two copies, {GRABS_A_SECOND} grabs a second")
    print(f"{'followers':>10} {'seconds':>8} {'grab p99 before':>22} {'grab p99 during':>22} "
          f"{'setup s':>8}", flush=True)
    few = sample(context, max(1, options.followers // 10))
    many = sample(context, options.followers)
    print(f"all inboxes after {many:.2f} s; ratio {many / few:.1f}")
