"""The nginx and HAProxy of topology/deploy, in front of one node in a network namespace."""

import socket
import ssl
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from ..process import BenchError, Server
from ..rows import Context
from ..wallets.servers import program
from .links import run

DEPLOY = Path(__file__).resolve().parents[3] / "topology/deploy"
PORTS = {"direct": 7600, "nginx": 443, "HAProxy": 444}
TOPOLOGY = """version: 1
cluster: bench
shards: 64
replicas: 1
arbiter: none
regions:
  - name: here
    nodes:
      - {name: bench, zone: a, host: 127.0.0.1}
"""


def _copy(name: str, directory: Path, replacements: dict[str, str]) -> Path:
    lines = (DEPLOY / name).read_text().splitlines(keepends=True)
    text = "".join(line for line in lines if "[::]" not in line)
    for old, new in replacements.items():
        if old not in text:
            raise BenchError(f"{name} no longer says {old!r}")
        text = text.replace(old, new)
    (directory / name).write_text(text)
    return directory / name


def _nginx(directory: Path) -> list[object]:
    return ["-e", "stderr", "-c", _copy("nginx.conf", directory, {
        "worker_processes auto;": "daemon off; master_process off;",
        "worker_connections 65536;": "worker_connections 256;", "worker_rlimit_nofile": "#",
        **dict.fromkeys(("/run/", "/var/log/nginx/", "/etc/nginx/tls/", "/etc/nginx/"),
                        f"{directory}/")})]


def _haproxy(directory: Path) -> list[object]:
    return ["-db", "-f", _copy("haproxy.cfg", directory, {
        "log /dev/log local0": "log stderr local0 notice", "user haproxy": "", "group haproxy": "",
        "maxconn 200000": "maxconn 200", "maxconn 100000": "maxconn 100",
        "bind :443": f"bind :{PORTS['HAProxy']}", "bind :7601": "bind :7701", "stats socket": "#",
        **dict.fromkeys(("/etc/haproxy/tls/", "/etc/haproxy/"), f"{directory}/")}),
        "-f", directory / "haproxy-nodes.cfg"]


def _listens(port: int) -> bool:
    with socket.create_connection(("127.0.0.1", port)):
        return True


@contextmanager
def balancers(context: Context) -> Iterator[ssl.SSLContext]:
    """Starts both, and gives what a client needs to trust them under the name `bench`."""
    with context.directory() as directory, ExitStack() as stack:
        chain, key = directory / "downpour.pem", directory / "downpour.key"
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
            "-nodes", "-subj", "/CN=bench", "-addext", "subjectAltName=DNS:bench",
            "-keyout", key, "-out", chain)
        trust = ssl.create_default_context(cafile=chain)
        chain.write_text(chain.read_text() + key.read_text())
        (directory / "topology.yaml").write_text(TOPOLOGY)
        for title, words in (("nginx", _nginx), ("HAProxy", _haproxy)):
            if not (path := program(name := title.lower())):
                raise BenchError(f"{name} is missing; run ./topology/install-packages bench")
            run(str(context.binary), "topology", "export", name, directory / "topology.yaml",
                "--to", directory)
            server = stack.enter_context(
                Server(name, [path, *words(directory)], context.server_core, directory))
            server.wait_until(lambda title=title: _listens(PORTS[title]))
        yield trust
