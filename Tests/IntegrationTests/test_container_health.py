"""The Containerfile's health check, run outside a container."""

import json
import re
import subprocess

from cluster import KEY, free_ports
from node import ROOT, clean_environment
from store_fixtures import make_certificates


def test_the_health_check_finds_a_node_at_the_address_of_its_topology(directory, make_node):
    text = (ROOT / "topology/deploy/Containerfile").read_text().replace("\\\n", "")
    assert re.search(r"^ENV .*DOWNPOUR_READY_FILE=/var/lib/downpour/", text, re.MULTILINE)
    command = json.loads(re.search(r"^HEALTHCHECK .*? CMD (.*)", text, re.MULTILINE)[1])
    http, resp, bus, admin = free_ports(4)
    topology = directory / "topology.yaml"
    topology.write_text(
        "version: 1\ncluster: test\nshards: 4\nreplicas: 1\narbiter: none\nregions:\n"
        "  - name: here\n    nodes:\n      - {name: n1, zone: a, host: 127.0.0.2, "
        f"http: {http}, resp: {resp}, bus: {bus}, admin: {admin}}}\n")
    files = make_certificates(directory)
    node = make_node(env={"DOWNPOUR_CLUSTER_KEY": KEY, "DOWNPOUR_ADMIN_TOKEN": KEY})
    node.ready_path = node.data / "ready.json"
    node.data.mkdir(parents=True)
    node.options = ["--name", "n1", "--topology", topology, "--data", node.data, "--cores", "1",
                    "--insecure", "--ready-file", node.ready_path,
                    "--tls-cert", files.cert, "--tls-key", files.key]

    def is_healthy():
        environment = clean_environment(
            {"DOWNPOUR_READY_FILE": str(node.ready_path), "HEALTH_HOST": ""})
        return subprocess.run(
            command, env=environment, capture_output=True, timeout=10, check=False).returncode == 0

    assert not is_healthy()
    node.start()
    assert node.ready["admin"] == f"127.0.0.2:{admin}"
    assert is_healthy()
    node.kill()
    assert node.ready_path.exists() and not is_healthy()
