"""Two network namespaces, and a link between them that can be cut."""

import ctypes
import os
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from ..process import BenchError

HOSTS = {"a": "10.98.0.1", "b": "10.98.0.2"}
CLONE_NEWNET = 0x40000000
_libc = ctypes.CDLL(None, use_errno=True)


def _namespace(place: str) -> str:
    return f"zones{os.getpid()}-{place}"


def _ip(words: str) -> None:
    result = subprocess.run(["ip", *words.split()], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise BenchError(f"ip {words}: {result.stderr.strip()}")


@contextmanager
def inside(place: str) -> Iterator[None]:
    """This thread's new sockets and child processes are in that namespace."""
    def enter(descriptor: int) -> None:
        if _libc.setns(descriptor, CLONE_NEWNET) != 0:
            raise BenchError(f"setns: {os.strerror(ctypes.get_errno())}")

    with (Path("/proc/thread-self/ns/net").open("rb") as own,
          Path("/run/netns", _namespace(place)).open("rb") as other):
        enter(other.fileno())
        try:
            yield
        finally:
            enter(own.fileno())


@contextmanager
def direct_network() -> Iterator[None]:
    """Makes the two namespaces, and joins them."""
    with ExitStack() as stack:
        for place in HOSTS:
            _ip(f"netns add {_namespace(place)}")
            stack.callback(_ip, f"netns del {_namespace(place)}")
        _ip(f"-n {_namespace('a')} link add eth0 type veth peer name eth0 netns {_namespace('b')}")
        for place, host in HOSTS.items():
            for words in (f"addr add {host}/24 dev eth0", "link set eth0 up", "link set lo up"):
                _ip(f"-n {_namespace(place)} {words}")
        yield


def cut() -> None:
    """Loses all packets between the two. A link that is down would give the senders an error."""
    for place, other in (("a", "b"), ("b", "a")):
        _ip(f"-n {_namespace(place)} neigh replace {HOSTS[other]} lladdr 02:00:00:00:00:99 "
            "dev eth0 nud permanent")
