"""Four nodes in network namespaces, of which one can be cut off or have its disk filled.

The store is a file, so a node that is cut off still reaches the arbiter."""

import contextlib
import errno
import itertools
import subprocess
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from node import Node, downpour, eventually
from resp import Connection, Failure, encode
from test_namespaces import Cluster, Network, inside
from test_replicas import insist

SICK, HEALTHY = "n4", ["n1", "n2", "n3"]


class FourNodes(Cluster):
    def __init__(self, directory: Path, make_node: Callable[..., Node], network: Network,
                 cores: int = 1, **env: str) -> None:
        network.add(SICK, 14)
        super().__init__(directory, make_node, network, replicas=2, names=[*HEALTHY, SICK],
                         cores=cores)
        for node in self.nodes.values():
            node.env |= {"DOWNPOUR_SEGMENT_BYTES": str(2 << 20), **env}
        self.users = itertools.count(1)

    def open(self) -> None:
        """Starts the nodes, with a rain on all shards."""
        self.start()
        self.wait_placed()
        with self.resp("n1") as connection:
            insist(connection,
                   "RAIN.CREATE rain AMOUNT 1000000000 COUNT 10000000 SLICES 64 DURABILITY journal")
        eventually(lambda: self.outcomes() == {"granted"}, 60, "grants on all shards")

    def wait_placed(self) -> None:
        eventually(lambda: self.get("n1", "/v1/topology", 7603).json()["settled"] == 64,
                   120, "every shard in its place")

    def run(self, name: str, *words: str) -> subprocess.CompletedProcess[str]:
        with inside(self.network.space[name]):
            return downpour(*words, "--admin", f"{self.network.host[name]}:7603")

    def grab(self, name: str, rain: str, users: Iterable[int], timeout: float = 12) -> list[Any]:
        requests = [encode("RAIN.GRAB", rain, user) for user in users]
        with inside(self.network.space[name]):
            connection = Connection(7601, host=self.network.host[name], timeout=timeout)
        with connection:
            connection.send(b"".join(requests))
            return [connection.read() for _ in requests]

    def outcomes(self, name: str = "n1", timeout: float = 12) -> set[str]:
        """What enough new users get to reach nearly every shard."""
        try:
            replies = self.grab(name, "rain", itertools.islice(self.users, 400), timeout)
        except TimeoutError:
            return {"timeout"}
        return {one.code if isinstance(one, Failure) else str(one[0]) for one in replies}


@contextlib.contextmanager
def small_disk(place: Path) -> Iterator[None]:
    place.mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=96m", "downpour-test", place], check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "-l", place], check=True)


def fill(place: Path) -> Path:
    """Takes all the space that is left on a `small_disk`, and returns the file that has it."""
    assert place.is_mount()
    with open(place / "filler", "ab", buffering=0) as file:
        try:
            while True:
                file.write(bytes(1 << 20))
        except OSError as problem:
            if problem.errno != errno.ENOSPC:
                raise
    return place / "filler"
