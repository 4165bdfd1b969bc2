"""A real Kubernetes of one machine in namespaces of its own, and Helm."""

import ctypes
import hashlib
import io
import json
import re
import subprocess
import tarfile
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from node import ROOT, eventually
from sandbox import run
from servers import MariaDB, MissingTool, program

TOOLS = ROOT / ".build/kubernetes"
CHART = ROOT / "topology/deploy/chart"
ADDRESS = "10.88.0.1"
NGINX_IMAGE = "local/nginx:1"
CLONE_NEWNET = 0x40000000


def helm_program() -> Path:
    if not (path := ROOT / ".build/helm/bin/helm").exists():
        raise MissingTool("Helm is not installed: ./Tests/run --only integration gets it")
    return path


def write_image(folder: Path, name: str, command: list[str], programs: list[str]) -> Path:
    """An image of BusyBox and of some programs of this machine, with their libraries."""
    [busybox] = (TOOLS / "debian").glob("**/bin/busybox")
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True) as files:
        files.add(busybox, "bin/busybox")
        for tool in ("sh", "sleep", "cat", "sha256sum", "rm", "ls"):
            link = tarfile.TarInfo(f"bin/{tool}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            files.addfile(link)
        for one in programs:
            for path in [one, *re.findall(r"(/\S+) \(0x", run("ldd", one).stdout)]:
                files.add(path, path[1:])
    parts = {
        "layer.tar": layer.getvalue(),
        "config.json": json.dumps({
            "architecture": run("dpkg", "--print-architecture").stdout.strip(), "os": "linux",
            "config": {"Entrypoint": command, "Env": ["PATH=/bin:/usr/sbin"],
                       "StopSignal": "SIGQUIT"},
            "rootfs": {"type": "layers",
                       "diff_ids": ["sha256:" + hashlib.sha256(layer.getvalue()).hexdigest()]},
        }).encode(),
        "manifest.json": json.dumps(
            [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]).encode()}
    file = folder / (re.sub(r"\W", "-", name) + ".tar")
    with tarfile.open(file, "w") as archive:
        for path, content in parts.items():
            entry = tarfile.TarInfo(path)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return file


class Kubelet:
    """Closing it ends all of its processes."""

    def __init__(self, directory: Path) -> None:
        if not (TOOLS / "debian").exists():
            raise MissingTool("Kubernetes is not installed: ./Tests/run --only kubernetes gets it")
        self.directory, self.volumes = directory, 0
        self.database = MariaDB(directory / "mariadb", 3306, options=[
            f"--bind-address={ADDRESS}", "--skip-name-resolve", "--max-connections=500"])
        images = [write_image(directory, "local/pause:1", ["/bin/sleep", "2147483647"], []),
                  write_image(directory, NGINX_IMAGE, [], [program("nginx")])]
        with open(directory / "log", "wb") as log:
            self.holder = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "unshare", "--user", "--net", "--mount", "--uts",
                 "--ipc", "--pid", "--fork", "--kill-child", "--keep-caps", "sh", "-c",
                 'read -r line && exec "$@"', "sh", ROOT / "Tests/kubelet", TOOLS, directory,
                 *images],
                stdin=subprocess.PIPE, stdout=log, stderr=log, env={"PATH": "/usr/bin:/bin"})
        own = self.holder.pid
        self.pid = int(eventually(Path(f"/proc/{own}/task/{own}/children").read_text))

    def start(self) -> None:
        for kind in ("uid", "gid"):
            Path(f"/proc/{self.pid}/{kind}_map").write_text("0 0 65536")
        assert self.holder.stdin
        self.holder.stdin.write(b"\n")
        self.holder.stdin.flush()
        eventually(lambda: self.holder.poll() is not None
                   or (self.directory / "kubelet.log").exists(), 600)
        assert self.holder.poll() is None, (self.directory / "log").read_text()
        eventually(lambda: self.kubectl("wait", "--for=condition=Ready", "node/machine"), 300)
        launch = self.database.launch
        self.database.launch = lambda *command: launch(
            "nsenter", f"--net=/proc/{self.pid}/ns/net", *command)
        self.database.start(creates_account=False)
        self.database.sql("CREATE USER dp IDENTIFIED BY 'secret';"
                          "GRANT SLAVE MONITOR, PROCESS ON *.* TO dp")

    def close(self) -> None:
        self.database.kill()
        self.holder.kill()
        self.holder.communicate()

    @property
    def enter(self) -> list[str]:
        """What runs a command inside."""
        return ["nsenter", f"--target={self.pid}", "--user", "--net", "--mount", "--pid", "env",
                "-i", f"HOME={self.directory}", f"KUBECONFIG={self.directory}/kubeconfig",
                f"PATH={TOOLS}/bin:{helm_program().parent}:{TOOLS}/debian/usr/bin:/usr/bin"]

    def kubectl(self, *words: object) -> str:
        return str(run(*self.enter, "kubectl", *words).stdout)

    def apply(self, *objects: dict[str, Any], namespace: str = "default") -> None:
        file = self.directory / "objects.json"
        file.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        self.kubectl("apply", "--namespace", namespace, "--filename", file)

    def load(self, image: Path, name: str) -> None:
        """Takes an image of topology/package."""
        ctr = "ctr --namespace k8s.io images"
        run(*self.enter, "sh", "-c", f"gzip -dc {image} | {ctr} import - && "
            f"{ctr} tag --force docker.io/library/downpour:latest docker.io/{name}")

    def add_volumes(self, count: int) -> None:
        """Empty local volumes, which any claim without a class can bind."""
        names = [f"volume-{self.volumes + place}" for place in range(count)]
        self.volumes += count
        machine = {"key": "kubernetes.io/hostname", "operator": "In", "values": ["machine"]}
        for name in names:
            (self.directory / name).mkdir()
        self.apply(*({
            "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
            "spec": {"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"],
                     "local": {"path": str(self.directory / name)},
                     "nodeAffinity": {"required": {"nodeSelectorTerms": [
                         {"matchExpressions": [machine]}]}}}} for name in names))

    def create_database(self, name: str) -> str:
        self.database.sql(f"CREATE DATABASE {name}; GRANT ALL ON {name}.* TO dp")
        return f"mysql://dp:secret@{ADDRESS}/{name}?tls=off"

    def join_network(self) -> None:
        """Moves the calling thread into the pods' network."""
        with open(f"/proc/{self.pid}/ns/net", "rb") as network:
            assert ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) == 0

    def inside(self, work: Callable[[], Any]) -> Any:
        """Calls a function in that network."""
        with ThreadPoolExecutor(1, initializer=self.join_network) as thread:
            return thread.submit(work).result()
