"""Slow links between two new network namespaces, one for the servers and one for the phones."""

import ctypes
import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from ..process import BenchError
from ..wallets.servers import program

CLONE_NEWNET = 0x4000_0000
OWN_NETWORK = "/proc/thread-self/ns/net"
_libc = ctypes.CDLL(None, use_errno=True)


def run(name: str, *words: object) -> str:
    result = subprocess.run([program(name) or name, *map(str, words)], stdin=subprocess.DEVNULL,
                            capture_output=True, text=True, timeout=60, check=False)
    if result.returncode != 0:
        raise BenchError(f"{name} failed: {result.stderr.strip()}")
    return result.stdout


@contextmanager
def _network(descriptor: int | None = None) -> Iterator[None]:
    """Puts this thread, and the programs that it starts, into that namespace or a new one."""
    with open(OWN_NETWORK, "rb") as previous:
        if _libc.unshare(CLONE_NEWNET) if descriptor is None else _libc.setns(descriptor, 0):
            raise BenchError(f"a network namespace needs root: {os.strerror(ctypes.get_errno())}")
        try:
            yield
        finally:
            _libc.setns(previous.fileno(), 0)


@contextmanager
def slow_links(count: int, kbit: int) -> Iterator[list[tuple[socket.socket, str]]]:
    """Enters the servers' namespace. Each link is a phone's socket, and the address to dial."""
    links = []
    with _network(), open(OWN_NETWORK, "rb") as servers:
        # Ethernet's packets also between a balancer and the node, since buffers grow by packets.
        run("ip", "link", "set", "lo", "up", "mtu", 1500)
        with _network():
            for link in range(count):
                near, far, address = f"phone{link}", f"server{link}", f"10.9.{link}.1"
                run("ip", "link", "add", near, "up", "type", "veth", "peer", "name", far,
                    "netns", f"/proc/{os.getpid()}/fd/{servers.fileno()}")
                run("ip", "address", "add", f"10.9.{link}.2/24", "dev", near)
                # The sockets keep their namespace alive.
                links.append((socket.socket(), address))
                with _network(servers.fileno()):
                    run("ip", "address", "add", f"{address}/24", "dev", far)
                    run("ip", "link", "set", far, "up")
                    run("tc", "qdisc", "add", "dev", far, "root", "tbf", "rate", f"{kbit}kbit",
                        "burst", 1600, "latency", "300ms")
        try:
            yield links
        finally:
            for phone, _ in links:
                phone.close()
