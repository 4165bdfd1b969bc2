"""The pods of topology/deploy/kubernetes.yaml, as processes. No Kubernetes runs.

Each has the manifest's variables, a loopback address, and a private /etc/hosts in the place of the
headless service.
"""

import contextlib
import http.client
import json
import os
import subprocess
import sys

import pytest
import yaml

from cluster import KEY
from node import BINARY, ROOT, eventually
from resp import Connection, Failure
from servers import Server, program

OBJECTS = {one["kind"]: one for one in
           yaml.safe_load_all((ROOT / "topology/deploy/kubernetes.yaml").read_text())}
SET = OBJECTS["StatefulSet"]
CONTAINER, = SET["spec"]["template"]["spec"]["containers"]
PORTS = {port["name"]: port["containerPort"] for port in CONTAINER["ports"]}
SECRET, PASSWORD = "0123456789abcdef" * 2, "the-password-of-op"


class Pod(Server):
    def __init__(self, directory, ordinal):
        self.name = f"{SET['metadata']['name']}-{ordinal}"
        self.address = f"127.76.{os.getpid() % 256}.{10 + ordinal}"
        self.directory = directory / self.name
        for mount in CONTAINER["volumeMounts"]:
            (self.directory / mount["mountPath"][1:]).mkdir(parents=True)
        for name, text in OBJECTS["ConfigMap"]["data"].items():
            (self.directory / "etc/downpour" / name).write_text(text)

    def start(self, has_own_network=False):
        shared = self.directory.parent
        fields = {"metadata.name": self.name, "status.podIP": self.address}
        env = {"DOWNPOUR_CLUSTER_KEY": KEY, "DOWNPOUR_TOKEN_KEY": SECRET[::-1],
               "DOWNPOUR_ADMIN_TOKEN": SECRET, "DOWNPOUR_RESP_USERS": f"op:{PASSWORD}:operator",
               "DOWNPOUR_STORE_URL": f"sqlite:{shared}/store.sqlite"}
        for item in CONTAINER["env"]:
            value = item.get("value") or fields[item["valueFrom"]["fieldRef"]["fieldPath"]]
            for name, earlier in env.items():
                value = value.replace(f"$({name})", earlier)
            env[item["name"]] = f"{self.directory}{value}" if value.startswith("/") else value
        namespaces, setup = ["--mount"], 'mount --bind "$0" /etc/hosts'
        if has_own_network:
            namespaces, setup = ["--mount", "--net"], setup + " && ip link set lo up"
        else:
            # Pods that share a network cannot all listen on every address.
            env = {name: text.replace("0.0.0.0", self.address) for name, text in env.items()}
        self.launch("unshare", *namespaces, "sh", "-c", setup + ' && exec "$@"',
                    shared / "hosts", "env", "-i", *(f"{k}={v}" for k, v in env.items()),
                    BINARY, *CONTAINER["args"])

    def get(self, path, port, headers=None):
        self.alive()
        with contextlib.closing(http.client.HTTPConnection(self.address, PORTS[port], 10)) as link:
            link.request("GET", path, headers=headers or {})
            reply = link.getresponse()
            assert reply.status == 200
            return reply.read()

    def is_healthy(self):
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            self.get(**CONTAINER[probe]["httpGet"])
        seen = json.loads(self.get("/v1/cluster", "admin", {"Authorization": f"Bearer {SECRET}"}))
        assert all(one["state"] == "alive" and one["linked"] == 1 for one in seen["nodes"]), seen
        return seen["short"] == 0

    def call(self, *words):
        def attempt():
            with Connection(PORTS["resp"], host=self.address) as resp, contextlib.suppress(Failure):
                resp.call("AUTH", "op", PASSWORD)
                return resp.call(*words)

        return eventually(attempt, 30, words[0])


@pytest.mark.long
def test_port_forward_reaches_the_console(directory):
    """`kubectl port-forward` connects to the pod's localhost, and probes to its address."""
    if subprocess.run(["unshare", "--mount", "--net", "true"], check=False).returncode:
        pytest.skip("needs mount and network namespaces")
    pod = Pod(directory, 0)
    (directory / "hosts").write_text(f"{pod.address} {pod.name}.{SET['spec']['serviceName']}\n")

    def get(host, path):
        pod.alive()
        script = "import sys, urllib.request as u; print(u.urlopen(sys.argv[1]).read().decode())"
        done = subprocess.run(
            [program("nsenter"), f"--net=/proc/{pod.process.pid}/ns/net", sys.executable,
             "-c", script, f"http://{host}:{PORTS['admin']}{path}"],
            capture_output=True, text=True, timeout=30, env={}, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    try:
        pod.start(has_own_network=True)
        eventually(lambda: (pod.directory / "log").read_text(), 60, "the pod's start")
        assert eventually(lambda: get(pod.address, "/healthz"), 60).startswith("ok")
        assert "console/" in get("127.0.0.1", "/")
    finally:
        pod.kill()


@pytest.mark.long
def test_the_pods_form_a_cluster_and_one_returns_at_another_address(directory):
    if subprocess.run(["unshare", "--mount", "true"], check=False).returncode:
        pytest.skip("needs a mount namespace")
    pods = [Pod(directory, ordinal) for ordinal in range(SET["spec"]["replicas"])]
    (directory / "hosts").write_text("".join(
        f"{pod.address} {pod.name}.{SET['spec']['serviceName']}\n" for pod in pods))
    try:
        for pod in pods:
            pod.start()
        eventually(lambda: all(pod.is_healthy() for pod in pods), 90, "a healthy cluster")
        pods[0].call("RAIN.CREATE", "rain", "AMOUNT", 10_000, "COUNT", 1_000, "SLICES", 16)
        told = [pods[1].call("RAIN.GRAB", "rain", user)[1:3] for user in range(50)]
        moved = pods[2]
        moved.process.terminate()
        assert moved.process.wait(90) == 0
        # The name keeps the old address, as with a cached record.
        moved.address += "0"
        moved.start()
        eventually(lambda: all(pod.is_healthy() for pod in pods), 90, "a healthy cluster")
        for user, prize in enumerate(told):
            assert moved.call("RAIN.GRAB", "rain", user)[:3] == ["repeat", *prize]
    finally:
        for pod in pods:
            pod.kill()
