#!/usr/bin/env python3
"""Measures what clients that send much and never read cost a node, and its other clients.

Starts a node with one event loop on loopback for each listener, and ends it.
"""

import argparse
import contextlib
import json
import multiprocessing
import os
import select
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

MOST_WAIT_MS = 200
MOST_KB = 128
REQUESTS = {
    "http": b"GET /v1/rains/r HTTP/1.1\r\nHost: a\r\n\r\n",
    "resp": b"COMMAND\r\n",
    "admin": b"GET /v1/status HTTP/1.1\r\nHost: a\r\n\r\n",
}


@contextlib.contextmanager
def node(binary: str) -> Iterator[tuple[int, dict[str, int]]]:
    """The process id and the ports of a fresh node."""
    with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
        ready = Path(directory) / "ready.json"
        command = [binary, "node", "--data", f"{directory}/data", "--cores", "1",
                   "--log-level", "error", "--ready-file", str(ready)]
        for listener in ("http", "resp", "bus", "admin"):
            command += [f"--{listener}", "127.0.0.1:0"]
        environment = {key: text for key, text in os.environ.items() if "DOWNPOUR_" not in key}
        with subprocess.Popen(command, env=environment) as process:
            try:
                while not ready.exists():
                    if process.poll() is not None:
                        sys.exit(f"the node ended with status {process.returncode}")
                    time.sleep(0.02)
                addresses = json.loads(ready.read_text())
                yield process.pid, {
                    name: int(addresses[name].rsplit(":", 1)[1]) for name in REQUESTS}
            finally:
                process.kill()


def resident_kb(pid: int) -> int:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("VmRSS:"))


def flood(port: int, request: bytes, connections: int, seconds: float) -> None:
    """Sends up to 1 MB on each connection, and keeps them open until the time is over."""
    deadline = time.monotonic() + seconds
    data = memoryview(request * (1_000_000 // len(request)))
    sockets = [socket.create_connection(("127.0.0.1", port)) for _ in range(connections)]
    sent = dict.fromkeys(sockets, 0)
    while time.monotonic() < deadline:
        unfinished = [one for one in sockets if sent[one] < len(data)]
        for one in select.select([], unfinished, [], 0.05)[1]:
            try:
                sent[one] += one.send(data[sent[one]:], socket.MSG_DONTWAIT)
            except BlockingIOError:
                pass
            except OSError:
                sent[one] = len(data)


def wait_ms(port: int) -> float:
    """The time that a new client needs for one request."""
    start = time.monotonic()
    with socket.create_connection(("127.0.0.1", port), timeout=60) as client:
        client.sendall(b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
        if not client.recv(4096).startswith(b"HTTP/1.1 200"):
            sys.exit("the other client was not served")
    return (time.monotonic() - start) * 1000


def measure(binary: str, listener: str, connections: int, seconds: float) -> bool:
    """Prints one row, and returns whether it meets both limits."""
    with node(binary) as (pid, ports):
        wait_ms(ports["http"])
        before = peak = resident_kb(pid)
        senders = multiprocessing.Process(
            target=flood, args=(ports[listener], REQUESTS[listener], connections, seconds))
        senders.start()
        waits = []
        while senders.is_alive():
            waits.append(wait_ms(ports["http"]))
            peak = max(peak, resident_kb(pid))
            time.sleep(0.005)
        senders.join()
    waits.sort()
    each_kb = (peak - before) / connections
    print(f"{listener:<6} others wait {waits[len(waits) // 2]:6.1f} ms (median), "
          f"{waits[-1]:7.1f} ms (longest of {len(waits)}); {each_kb:5.0f} KB a connection")
    return senders.exitcode == 0 and waits[-1] <= MOST_WAIT_MS and each_kb <= MOST_KB


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", help="a release build of downpour")
    parser.add_argument("--connections", type=int, default=200, help="at most 1000")
    parser.add_argument("--seconds", type=float, default=5, help="for each listener")
    parser.add_argument("--only", choices=list(REQUESTS))
    options = parser.parse_args()
    results = [measure(options.binary, listener, options.connections, options.seconds)
               for listener in ([options.only] if options.only else REQUESTS)]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
