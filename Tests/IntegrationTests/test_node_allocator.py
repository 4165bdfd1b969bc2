"""A node starts itself again to tune glibc's allocator, but only where that is safe."""

import re
import subprocess
from pathlib import Path

import pytest

from node import BINARY


def tunables(node):
    environment = Path(f"/proc/{node.process.pid}/environ").read_bytes().decode().split("\0")
    return [line.partition("=")[2] for line in environment if line.startswith("GLIBC_TUNABLES=")]


@pytest.mark.parametrize("own", [None, "glibc.malloc.arena_max=4"])
def test_a_node_keeps_its_name_and_the_operators_settings(make_node, directory, own):
    node = make_node(env={"GLIBC_TUNABLES": own} if own else None)
    node.binary = directory / "linked-name"
    node.binary.symlink_to(Path(BINARY).resolve())
    node.start()
    assert tunables(node) == [own or "glibc.malloc.tcache_count=512"]
    name = Path(f"/proc/{node.process.pid}/comm").read_text().strip()
    assert name == "linked-name"


def test_a_node_starts_through_a_loader(make_node, directory):
    libraries = subprocess.run(["ldd", BINARY], capture_output=True, text=True, check=True).stdout
    loader = re.search(r"/\S+/ld-linux\S+", libraries)[0]
    node = make_node()
    node.binary = directory / "launch"
    node.binary.write_text(f'#!/bin/sh\nexec {loader} "{BINARY}" "$@"\n')
    node.binary.chmod(0o755)
    assert tunables(node.start()) == []
