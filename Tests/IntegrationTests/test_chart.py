"""The Helm chart, linted and rendered. test_kubernetes.py runs it."""

import functools
import json

import pytest
import yaml

from kubelet import CHART, helm_program
from node import downpour
from sandbox import run

REQUIRED = ["--set", "image.repository=local/downpour,store.url=mysql://dp:one@db/dp"]
ALL = {
    "nodes": 5, "zones": ["c", "a", "b"], "protocol": 26, "monitoring": {"enabled": True},
    "settings": {"DOWNPOUR_SEGMENT_BYTES": 67108864}, "store": {"ca": "PEM"},
    "backup": {"claim": "backups", "restore": "latest"},
    "gateway": {"tlsSecret": "edge", "trustedProxies": ["10.0.1.0/24"]}}


@functools.cache
def render(*options):
    text = run(helm_program(), "template", "downpour", CHART, *REQUIRED, *options).stdout
    return {(one["kind"], one["metadata"]["name"]): one
            for one in yaml.load_all(text, yaml.CSafeLoader) if one}


def test_the_chart_passes_lint_and_is_of_this_release():
    run(helm_program(), "lint", "--strict", CHART, *REQUIRED)
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["version"] == chart["appVersion"] == downpour("--version").stdout.strip()


def test_growing_or_a_new_password_restarts_no_pod_and_new_cores_do():
    first, grown, wider = (
        render(*options)["StatefulSet", "downpour"]["spec"]["template"] for options in (
            [], ["--set", "nodes=5,store.url=mysql://dp:two@db/dp"], ["--set", "cores=4"]))
    assert first == grown and first["metadata"] != wider["metadata"]


def test_all_options_together_give_a_valid_topology_and_the_same_pods(directory):
    (directory / "values.json").write_text(json.dumps(ALL))
    objects = render("--values", directory / "values.json")
    (file := directory / "topology.yaml").write_text(
        objects["ConfigMap", "downpour"]["data"]["topology.yaml"])
    checked = downpour("topology", "check", file, "--json")
    assert checked.returncode == 0, checked.stderr
    sets = {name: one["spec"] for (kind, name), one in objects.items() if kind == "StatefulSet"}
    pods = [f"{name}-{n}" for name, spec in sets.items() for n in range(spec["replicas"])]
    assert pods == [f"downpour-{end}" for end in ("a-0", "a-1", "b-0", "b-1", "c-0")]
    assert [node["name"] for node in json.loads(checked.stdout)["nodes"]] == pods
    [node] = sets["downpour-a"]["template"]["spec"]["containers"]
    assert {"name": "DOWNPOUR_SEGMENT_BYTES", "value": "67108864"} in node["env"]
    # One Job for the store, and one for each node.
    assert sum(name.startswith("downpour-restore-") for _, name in objects) == 6
    # An attempt after a failed one is an upgrade, and a rollback must restore nothing.
    for job, when in (("restore-0", "pre"), ("recover", "post")):
        hooks = objects["Job", f"downpour-{job}"]["metadata"]["annotations"]["helm.sh/hook"]
        assert hooks == f"{when}-install,{when}-upgrade"
    [job] = objects["ServiceMonitor", "downpour"]["spec"]["endpoints"][0]["relabelings"][:1]
    down = objects["PrometheusRule", "downpour"]["spec"]["groups"][0]["rules"][0]
    assert f'job="{job["replacement"]}"' in down["expr"]


def test_the_gateway_has_all_routes_of_the_example_for_nginx():
    def routes(text):
        return text[text.index("recursive_error_pages"):].split()

    rendered = render()["ConfigMap", "downpour-gateway"]["data"]["nginx.conf"]
    assert routes(rendered) == routes((CHART.parent / "nginx.conf").read_text())
    assert "ssl_certificate" not in rendered and "/var/" not in rendered


@pytest.mark.parametrize("wrong, message", [
    ("nodes=2,copies=3", "2 nodes cannot hold 3 copies"),
    ("node=5", "'node' not allowed"),
    ("store.url=", "set either store.url or store.existingSecret")])
def test_wrong_values_are_rejected(wrong, message):
    result = run(helm_program(), "template", CHART, *REQUIRED, "--set", wrong, check=False)
    assert result.returncode != 0 and message in result.stderr, result.stderr
