"""A MariaDB as a machine of its own would run it: the defaults are meant for small ones."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "Tests/IntegrationTests"), str(ROOT / "bench")]
os.environ.setdefault("DOWNPOUR_BINARY", str(ROOT / ".build-production/release/downpour"))

from cluster import free_ports  # noqa: E402
from servers import MariaDB  # noqa: E402

# With a redo log of 96 MiB it would write its pages out all the time.
OPTIONS = ["--innodb-buffer-pool-size=2G", "--innodb-log-file-size=2G"]


def start(directory):
    return MariaDB(directory, free_ports(1)[0], options=OPTIONS).start()


def measure(directory, claims):
    """What `downpour-store-bench` says of a fresh server."""
    server = start(directory)
    try:
        return subprocess.run(
            [ROOT / ".build-production/release/downpour-store-bench", server.url, str(claims)],
            capture_output=True, text=True, check=True).stdout
    finally:
        server.kill()
        shutil.rmtree(directory)
