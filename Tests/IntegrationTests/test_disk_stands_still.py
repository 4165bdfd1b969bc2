"""Disks that take nothing, of one node of a cluster: a file system is frozen, and says nothing, as network
disks do; or it is full."""

import contextlib
import os
import subprocess
import threading

import pytest

from cluster import NAMES, Cluster, Crowd
from node import eventually
from resp import encode
from test_replicas import insist


def run(*command):
    subprocess.run(list(map(str, command)), check=True, timeout=30, capture_output=True)


class Disk:
    """A file system of its own, in a file."""

    def __init__(self, place, image):
        self.place, self.image, self.is_frozen = place, image, False

    def mount(self, megabytes):
        with open(self.image, "wb") as file:
            file.truncate(megabytes << 20)
        run("mkfs.ext4", "-q", self.image)
        self.place.mkdir(parents=True)
        run("mount", "-o", "loop", self.image, self.place)

    def freeze(self):
        run("fsfreeze", "-f", self.place)
        self.is_frozen = True

    def fill(self):
        with open(self.place / "filler", "wb", buffering=0) as file, \
                pytest.raises(OSError, match="No space"):
            while True:
                file.write(bytes(1 << 20))

    def empty(self):
        (self.place / "filler").unlink()

    def thaw(self):
        if self.is_frozen:
            run("fsfreeze", "-u", self.place)
        self.is_frozen = False


@pytest.fixture
def disk(directory, request):
    """Of n2, empty; of 1 GiB, or as many MiB as the test wants."""
    if os.geteuid() != 0:
        pytest.skip("only root may mount a file system")
    disk = Disk(directory / "n2" / "data", directory / "n2.img")
    try:
        disk.mount(getattr(request, "param", 1 << 10))
    except (OSError, subprocess.SubprocessError) as problem:
        pytest.skip(f"no file system in a file here: {problem}")
    yield disk
    disk.thaw()
    with contextlib.suppress(subprocess.SubprocessError):
        run("umount", "-l", disk.place)


@pytest.fixture
def cluster(disk, directory, make_node):
    cluster = Cluster(directory, make_node, replicas=2)
    cluster.start()
    cluster.wait_settled()
    packets = 4_000_000
    # Every answer waits for the disk of the node that gives it.
    cluster.nodes["n1"].resp().call(
        f"RAIN.CREATE rain AMOUNT {packets * 100} COUNT {packets} SLICES 48 DURABILITY journal")
    return cluster


@contextlib.contextmanager
def crowd(cluster):
    """Users who grab meanwhile. In the end every node tells them what they were told first."""
    crowd = [Crowd(cluster, number) for number in range(1, 5)]
    for one in crowd:
        one.start()
    threading.Event().wait(1)
    try:
        yield crowd
    finally:
        for one in crowd:
            one.ends = True
    for one in crowd:
        one.join(30)
        assert one.problem is None, repr(one.problem)
    told = {user: prize for one in crowd for user, prize in one.told.items() if prize}
    assert len({packet for _, packet in told.values()}) == len(told), "a packet has two owners"
    for name in NAMES:
        connection = cluster.nodes[name].resp()
        for user, prize in list(told.items())[::3]:
            assert insist(connection, "RAIN.GRAB", "rain", user)[:3] == ["repeat", *prize]


def is_replaced(cluster):
    return {one["name"]: one["copies"] for one in cluster.status("n1")["nodes"]}["n2"] == 0


def wait_served(crowd):
    served = [len(one.told) for one in crowd]
    eventually(lambda: all(len(one.told) > before + 50 for one, before in zip(crowd, served)),
               30, "grants without n2")


@pytest.mark.load
def test_others_go_on_without_a_node_whose_disk_stands_still(disk, cluster):
    with crowd(cluster) as users:
        disk.freeze()
        try:
            eventually(lambda: is_replaced(cluster), 20, "others in the place of n2")
            wait_served(users)
        finally:
            disk.thaw()
        eventually(lambda: cluster.status("n1")["short"] == 0, 60, "n2 as a backup again")


@pytest.mark.parametrize("disk", [64], indirect=True)
@pytest.mark.long
@pytest.mark.load
def test_others_go_on_without_a_node_whose_disk_is_full(disk, cluster):
    """Its journal has room for a while: it is filled, too."""
    with crowd(cluster) as users:
        # Until nothing has room any more its node leads shards, and grants nothing.
        for one in users:
            one.refusals.add("FULL")
        disk.fill()
        connection = cluster.nodes["n1"].resp(timeout=30)
        for first in range(0, 3_000_000, 1_000):
            if is_replaced(cluster):
                break
            connection.send(b"".join(
                encode("RAIN.GRAB", "rain", user) for user in range(first, first + 1_000)))
            for _ in range(1_000):
                connection.read()
        eventually(lambda: is_replaced(cluster), 20, "others in the place of n2")
        wait_served(users)
        disk.empty()
        eventually(lambda: cluster.status("n1")["short"] == 0, 60, "n2 as a backup again")
