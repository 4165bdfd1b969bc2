"""A real OpenSearch on loopback, for the market's long tests."""

import fcntl
import itertools
import json
import os
import shutil
import subprocess
import tempfile
import time
import urllib.request
from pathlib import Path
from typing import Any

from node import _die_with_parent

PACKAGE = "opensearch=3.5"
# OpenSearch does not run as root. With another id in a user namespace, it can still read a checkout
# that is closed to other users.
NOT_AS_ROOT = ["unshare", "--map-user=65534", "--map-group=65534"] if os.geteuid() == 0 else []
_direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class NotInstalled(RuntimeError):
    """There is no OpenSearch, and no micromamba to install it with."""


def installation() -> Path:
    """The conda prefix in DOWNPOUR_TEST_OPENSEARCH, or one under .build that is made if missing."""
    if named := os.environ.get("DOWNPOUR_TEST_OPENSEARCH"):
        return Path(named).resolve()
    prefix = Path(__file__).resolve().parents[2] / ".build" / PACKAGE.replace("=", "-")
    prefix.parent.mkdir(exist_ok=True)
    with open(f"{prefix}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if (prefix / "bin/opensearch").exists():
            return prefix
        if not shutil.which("micromamba"):
            raise NotInstalled("OpenSearch needs micromamba, or DOWNPOUR_TEST_OPENSEARCH")
        if subprocess.call(["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix),
                            "--channel", "conda-forge", PACKAGE]):
            shutil.rmtree(prefix, ignore_errors=True)
            raise RuntimeError(f"micromamba could not install {PACKAGE}")
    return prefix


class OpenSearch:
    """One node. It keeps its port and its data until `close`."""

    def __init__(self, scratch: str, heap: str, port: int) -> None:
        self.prefix = installation()
        self.home = self.prefix / "libexec/opensearch"
        self.directory = Path(tempfile.mkdtemp(prefix="dp-", dir=scratch))
        self.process: subprocess.Popen[bytes] | None = None
        self.numbers = itertools.count(1)
        self.url = f"http://127.0.0.1:{port}"

        config = self.directory / "config"
        config.mkdir()
        shutil.copy(self.home / "config/log4j2.properties", config)
        (config / "jvm.options").write_text("\n".join([
            f"-Xms{heap}", f"-Xmx{heap}", "-XX:+UseG1GC", f"-Djava.io.tmpdir={self.directory}",
            "--add-modules=jdk.incubator.vector", "-javaagent:agent/opensearch-agent.jar"]))
        (config / "opensearch.yml").write_text(json.dumps({
            "discovery.type": "single-node", "network.host": "127.0.0.1", "http.port": port,
            "transport.port": 0, "cluster.routing.allocation.disk.threshold_enabled": False,
            "path.data": f"{self.directory}/data", "path.logs": f"{self.directory}/logs"}))
        # The package has no such folder, and OpenSearch cannot start without it.
        (self.home / "plugins").mkdir(exist_ok=True)

    def start(self) -> None:
        log = self.directory / "log"
        with log.open("ab") as output:
            self.process = subprocess.Popen(
                [*NOT_AS_ROOT, self.home / "bin/opensearch"], cwd=self.directory,
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, preexec_fn=_die_with_parent,
                env={"PATH": os.defpath, "OPENSEARCH_JAVA_HOME": f"{self.prefix}/lib/jvm",
                     "OPENSEARCH_PATH_CONF": f"{self.directory}/config",
                     "OPENSEARCH_TMPDIR": str(self.directory)})
        deadline = time.monotonic() + 300
        while self.process.poll() is None and time.monotonic() < deadline:
            try:
                self.call("GET", f"{self.url}/_cluster/health?wait_for_status=yellow&timeout=5s")
                return
            except OSError:
                time.sleep(0.2)
        raise RuntimeError(f"OpenSearch did not start:\n{log.read_text(errors='replace')[-3000:]}")

    def new_url(self) -> str:
        """The URL of an index that does not exist yet."""
        return f"{self.url}/listings{next(self.numbers)}"

    def call(self, method: str, url: str, body: bytes | None = None) -> Any:
        request = urllib.request.Request(url, body, {"Content-Type": "application/json"},
                                         method=method)
        with _direct.open(request, timeout=60) as reply:
            return json.load(reply)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def close(self) -> None:
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)
