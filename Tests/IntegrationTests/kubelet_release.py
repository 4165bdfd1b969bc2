"""A release of the chart on a kubelet, and a show whose ledger is kept outside it."""

import base64
import contextlib
import http.client
import itertools
import json
import re
import ssl
import subprocess
import threading
import time
from typing import Any

import yaml

from kubelet import ADDRESS, CHART, NGINX_IMAGE, Kubelet
from node import eventually
from sandbox import run
from tokens import bearer, user_token

IMAGE = "local/downpour"
SMALL = {"requests": {"cpu": "10m", "memory": "64Mi"}}
# All pods share the machine's processors with Kubernetes, so a slow node is no fault.
SETTINGS = {"DOWNPOUR_DRAIN": "4s", "DOWNPOUR_SEGMENT_BYTES": 2097152,
            "DOWNPOUR_SIDELINE_SLOW_NODES": "off"}
VALUES = {
    "image": {"repository": IMAGE, "tag": "new", "pullPolicy": "Never"},
    "shards": 16, "cores": 1, "oneNodePerMachine": False, "settings": SETTINGS,
    "resources": SMALL, "toolResources": SMALL,
    "gateway": {"image": NGINX_IMAGE, "replicas": 1, "workers": 1, "resources": SMALL}}


class Release:
    """The release `downpour` in a new namespace that enforces the level `restricted`."""

    def __init__(self, kubelet: Kubelet, namespace: str) -> None:
        self.kubelet, self.namespace = kubelet, namespace
        self.store_url = kubelet.create_database(namespace)
        self.database = namespace
        kubelet.add_volumes(7)
        kubelet.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {
            "name": namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        self.values = kubelet.directory / "values.json"
        self.values.write_text(json.dumps(VALUES))
        # What the last deployment has set beside that file.
        self.changes: list[str] = []

    def kubectl(self, *words: object) -> str:
        return self.kubelet.kubectl("--namespace", self.namespace, *words)

    def helm(self, *words: object, check: bool = True) -> subprocess.CompletedProcess[str]:
        result: subprocess.CompletedProcess[str] = run(
            *self.kubelet.enter, "helm", "--namespace", self.namespace, words[0], "--timeout=20m",
            *words[1:], check=False, timeout=4000)
        assert not check or result.returncode == 0, result.stderr + self.report()
        return result

    def deploy(self, changes: list[str], *options: object, rejection: str = "") -> None:
        """The guide's one command. With a rejection, it must fail and say that."""
        result = self.helm("upgrade", "--install", "downpour", CHART, "--values", self.values,
                           *(f"--set={one}" for one in changes), "--wait", *options,
                           check=not rejection)
        assert not rejection or (result.returncode and rejection in result.stderr), result.stderr
        if not rejection:
            self.changes = changes

    def install(self, values: str, *options: object, rejection: str = "") -> None:
        self.deploy([values], *options, rejection=rejection)

    def uninstall(self) -> None:
        self.helm("uninstall", "downpour", "--wait", "--cascade=foreground")

    def upgrade(self, values: str) -> None:
        self.deploy([*self.changes, values])

    def rejects(self, values: str, message: str) -> None:
        """The upgrade fails, says why, and replaces no pod."""
        before = self.pods()
        self.deploy([*self.changes, values], rejection=message)
        assert self.pods() == before

    def deployed_revision(self) -> str:
        return self.kubectl("get", "secrets", "-l", "owner=helm,status=deployed", "-o",
                            "jsonpath={.items[0].metadata.labels.version}")

    def report(self) -> str:
        """The pods, and the ends of their logs."""
        script = ("k=\"kubectl -n $0\"; $k get pods -o wide; for pod in $($k get pods -o name); "
                  "do $k logs --all-containers --prefix --ignore-errors --tail 15 $pod; done")
        return str(run(*self.kubelet.enter, "sh", "-c", script, self.namespace, check=False).stdout)

    def pods(self, app: str = "downpour") -> dict[str, str]:
        """By name: an id that changes when the pod is replaced, or its container restarts."""
        listed = json.loads(self.kubectl("get", "pods", "-l", f"app={app}", "-o", "json"))
        return {pod["metadata"]["name"]: pod["metadata"]["uid"] + str(
            [one["restartCount"] for one in pod["status"].get("containerStatuses", [])])
            for pod in listed["items"]}

    def downpour(self, *words: object) -> str:
        return self.kubectl("exec", min(self.pods()), "-c", "downpour", "--", "downpour", *words)

    def status(self) -> Any:
        """Waits for a healthy cluster."""
        return json.loads(eventually(lambda: self.downpour("cluster", "status", "--json"), 300))

    def secret(self, key: str, name: str = "downpour") -> str:
        data = json.loads(self.kubectl("get", "secret", name, "-o", "json"))["data"]
        return base64.b64decode(data[key]).decode()

    def address_of(self, app: str) -> str:
        """That of the newest pod."""
        return self.kubectl("get", "pods", "-l", f"app={app}", "--sort-by=.status.startTime", "-o",
                            "jsonpath={.items[-1].status.podIP}")

    def counts_of_grabs(self) -> tuple[float, float]:
        """Those that nodes have sent on to another, and all."""
        text = "".join(self.kubectl(
            "get", "--raw", f"/api/v1/namespaces/{self.namespace}/pods/{pod}:7603/proxy/metrics")
            for pod in self.pods())
        def total(pattern: str) -> float:
            return sum(map(float, re.findall(rf"(?m)^downpour_{pattern}\S* (\S+)$", text)))
        return (total("grabs_forwarded_total"),
                total(r'command_duration_seconds_count\S*"rain\.grab"'))

    def close(self) -> None:
        print(self.report())
        self.kubectl("delete", "statefulsets,deployments,cronjobs,jobs,pods", "--all", "--now")


class Show:
    """One new viewer after the other grabs through the gateway, and retries as a phone would."""

    # Only a cluster that has lost all its pods needs more than a few seconds.
    PATIENCE_SECONDS = 300

    def __init__(self, release: Release, service: str = "downpour-gateway") -> None:
        self.release, self.service = release, service
        self.key = release.secret("DOWNPOUR_TOKEN_KEY")
        self.wins: dict[int, int] = {}
        self.failures: list[str] = []
        self.longest_seconds = 0.0
        self.is_over = threading.Event()
        # The gateway's certificates, which have no pod's address.
        self.trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.trust.check_hostname = False
        self.turn = threading.Lock()
        self.targets: list[tuple[str, int, str]] = []
        # By user: the rain in which that user has grabbed.
        self.rains: dict[int, str] = {}
        self.open_rain()
        self.thread = threading.Thread(target=self.play, daemon=True)
        self.thread.start()

    def open_rain(self) -> None:
        """Further viewers grab in a new rain."""
        name = f"rain-{time.time_ns()}"
        self.release.downpour("rain", "create", name, "--amount", 10_000_000, "--count", 100_000)
        self.rain = name

    def find_targets(self) -> list[tuple[str, int, str]]:
        """The Service's ready endpoints, since there is no kube-proxy."""
        directory = self.release.kubelet.directory
        token = yaml.safe_load((directory / "kubeconfig").read_text())["users"][0]["user"]["token"]
        trust = ssl.create_default_context(cafile=directory / "certificates/apiserver.crt")
        with contextlib.closing(http.client.HTTPSConnection(ADDRESS, context=trust)) as api:
            api.request(
                "GET", f"/apis/discovery.k8s.io/v1/namespaces/{self.release.namespace}/endpoint"
                f"slices?labelSelector=kubernetes.io/service-name={self.service}",
                headers=bearer(token))
            slices = json.load(api.getresponse())["items"]
        return [(end["addresses"][0], port["port"], port["name"]) for one in slices
                for port in one["ports"] or [] if port["name"].startswith("http")
                for end in one["endpoints"] or [] if end["conditions"]["ready"]]

    def call(self, user: int, method: str, path: str) -> Any:
        headers = bearer(user_token(user, self.key, seconds=3600))
        deadline, last = time.monotonic() + self.PATIENCE_SECONDS, "no endpoint"
        while time.monotonic() < deadline and not self.is_over.is_set():
            self.targets = self.targets or self.find_targets()
            for host, port, scheme in self.targets:
                link = (http.client.HTTPConnection(host, port, 10) if scheme == "http" else
                        http.client.HTTPSConnection(host, port, timeout=10, context=self.trust))
                try:
                    with contextlib.closing(link):
                        link.request(method, path, headers=headers)
                        reply = link.getresponse()
                        last = reply.read().decode()
                except (OSError, http.client.HTTPException) as problem:
                    last = repr(problem)
                    continue
                if reply.status < 500:
                    return json.loads(last)
            self.targets = []
            time.sleep(0.3)
        return {"gave up": last}

    def grab(self, user: int) -> Any:
        route = self.call(user, "GET", "/v1/nodes").get("route", "")
        self.rains[user] = self.rain
        return self.call(user, "POST", f"/v1/rains/{self.rains[user]}/grab?{route}")

    def play(self) -> None:
        self.release.kubelet.join_network()
        for user in itertools.count(1):
            if self.is_over.wait(0.1):
                return
            with self.turn:
                began = time.monotonic()
                reply = self.grab(user)
                self.longest_seconds = max(self.longest_seconds, time.monotonic() - began)
                if reply.get("outcome") == "granted":
                    self.wins[user] = reply["amount"]
                elif not self.is_over.is_set():
                    self.failures.append(f"{user}: {reply}")

    def wait_for(self, count: int) -> None:
        goal = len(self.wins) + count
        eventually(lambda: self.failures or len(self.wins) >= goal, 600, "further wins")
        assert self.failures == []

    def check_nodes(self, wins: dict[int, int]) -> None:
        """The nodes give each of these winners the same packet again."""
        replies = self.release.kubelet.inside(
            lambda: [self.call(one, "POST", f"/v1/rains/{self.rains[one]}/grab") for one in wins])
        assert [(one.get("replayed"), one.get("amount")) for one in replies] == [
            (True, fen) for fen in wins.values()]

    def check(self) -> None:
        """No grab has failed, and the store, the journals and the nodes have every win."""
        self.wait_for(10)
        self.release.status()
        wins = dict(self.wins)

        def missing() -> set[tuple[int, int]]:
            rows = self.release.kubelet.database.sql(
                "SELECT user, owed_fen FROM v1_claims", self.release.database)
            return wins.items() - {(int(user), int(fen)) for user, fen in rows}
        eventually(lambda: not missing(), 120, "every win in the store")
        audit = eventually(lambda: self.release.downpour("audit", "--json"), 120)
        assert json.loads(audit)["clean"]
        self.check_nodes(dict(list(wins.items())[::max(1, len(wins) // 100)]))
        print(f"{len(wins)} wins; the slowest grab took {self.longest_seconds:.1f} s")
        self.longest_seconds = 0

    def close(self) -> None:
        self.is_over.set()
        self.thread.join()
