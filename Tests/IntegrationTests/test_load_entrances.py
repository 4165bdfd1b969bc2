"""`downpour load` over each entrance, beside the simulator's prediction; and the calibration."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from node import downpour, eventually

KEY = {"DOWNPOUR_TOKEN_KEY": "a-key-for-the-load-tests-0123456789abcdef"}
SCENARIO = """
kind: capacity
name: mix
nodes: 1
shards: 64
pools:
  - name: rain
    kind: rain
    users: 300
    packets: 200
    amount: 200.00 CNY
    slices: 2
    arrivals: {notification: {uniform: {from: 0ms, to: 200ms}}, reaction: 1ms}
  - name: sale
    kind: sale
    units: 100
    price: 9.90 CNY
    users: 150
    slices: 2
    payments: {share: 60%, after: 20ms}
    arrivals: {notification: {uniform: {from: 0ms, to: 200ms}}, reaction: 1ms}
slo: {p99: 60s, unserved: 0%}
"""


def write(directory, extra):
    path = directory / "mix.yaml"
    path.write_text(SCENARIO + extra + "\n")
    return path


def load(node, path, *arguments, env=None):
    listeners = ["--resp", node.ready["resp"], "--http", node.ready["http"]]
    return downpour("load", path, *listeners, *arguments, env=env)


def certificate(directory):
    files = directory / "tls.crt", directory / "tls.key"
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        + ["-nodes", "-subj", "/CN=test", "-addext", "subjectAltName=IP:127.0.0.1"]
        + ["-out", files[0], "-keyout", files[1]],
        check=True,
        capture_output=True,
    )
    return files


def expect_every_user_served(result):
    assert result.returncode == 0, result.stdout + result.stderr
    report = json.loads(result.stdout)
    rain, sale = report["pools"]
    assert rain["outcomes"] == {"granted": 200, "soldout": 100} and rain["grantedFen"] == 20_000
    assert sale["outcomes"] == {"reserved": 100, "soldout": 50} and 40 <= sale["paid"] <= 80
    assert report["prediction"]["holds"] and report["prediction"]["unserved"] == 0
    return report


@pytest.mark.parametrize("tls", [False, True], ids=["plain", "tls"])
@pytest.mark.load
@pytest.mark.long
def test_each_entrance_carries_the_same_crowd(start_node, directory, tls):
    env, options = dict(KEY), ["--json", "--compare"]
    if tls:
        crt, key = certificate(directory)
        env |= {"DOWNPOUR_TLS_CERT": str(crt), "DOWNPOUR_TLS_KEY": str(key)}
        options += ["--tls-ca", crt]
    node = start_node(env=env)
    entrances = [
        "via: resp, connections: 3",
        "via: resp, connections: each",
        "via: http, connections: 3, tokens: true",
        "via: http, connections: each, tokens: true",
        "via: websocket",
    ]
    for number, entrance in enumerate(entrances):
        path = write(directory, f"entrance: {{{entrance}, tls: {str(tls).lower()}}}")
        result = load(node, path, *options, "--prefix", f"e{number}-", env=KEY)
        assert ("TLS" in expect_every_user_served(result)["entrance"]) == tls
    if tls:
        result = load(node, path, env=KEY)
        assert result.returncode == 69 and "certificate is not trusted" in result.stderr


def test_a_load_without_tls_is_told_that_the_node_expects_it(start_node, directory):
    crt, key = certificate(directory)
    node = start_node("--tls-cert", crt, "--tls-key", key, env=KEY)
    result = load(node, write(directory, ""), env=KEY)
    assert result.returncode == 69 and "expects TLS" in result.stderr, result.stderr


@pytest.mark.load
def test_viewers_receive_a_rooms_events_meanwhile(start_node, directory):
    node = start_node(env=KEY)
    path = write(directory, "rooms: [{name: lobby, viewers: 40, events-per-second: 20}]")
    report = expect_every_user_served(load(node, path, "--json", "--compare", env=KEY))
    assert report["roomDeliveries"] >= 80 and report["roomDeliveries"] % 40 == 0

    result = load(node, path)
    assert result.returncode == 78 and "DOWNPOUR_TOKEN_KEY" in result.stderr
    result = load(node, path, "--prefix", "b-", env={"DOWNPOUR_TOKEN_KEY": "another key" * 4})
    assert result.returncode == 77, result.stderr


def test_users_who_are_all_rejected_break_the_slo(start_node, directory):
    path = directory / "mix.yaml"
    path.write_text(SCENARIO.replace(", unserved: 0%", "") + "entrance: {via: http}\n")
    result = load(start_node(env=KEY), path)
    assert result.returncode == 77 and "DOWNPOUR_TOKEN_KEY" in result.stderr
    assert "errors is 100 %" in result.stdout.splitlines()[0]


@pytest.mark.long
def test_a_cluster_that_dies_is_reported_as_unreachable(start_node, directory):
    node = start_node()
    path = directory / "mix.yaml"
    path.write_text(SCENARIO.replace("to: 200ms", "to: 5s"))
    with ThreadPoolExecutor(1) as pool, node.resp() as resp:
        running = pool.submit(load, node, path, "--prefix", "t-")
        eventually(lambda: resp.call("RAIN.LIST")[1])
        eventually(lambda: granted(resp))
        node.kill()
        result = running.result()
    assert result.returncode == 69 and "stopped replying" in result.stderr


def granted(resp):
    info = resp.call("RAIN.INFO", "downpour-load.t-rain")
    return info[info.index("granted") + 1]


def test_the_comparison_is_a_table(start_node, directory):
    node = start_node(env={"DOWNPOUR_INSECURE": "true"})
    result = load(node, write(directory, "entrance: {via: http}"), "--compare")
    assert result.returncode == 0, result.stdout + result.stderr
    rows = [line.split() for line in result.stdout.splitlines()]
    assert ["predicted", "measured", "ratio"] in rows and ["SLO", "holds", "holds"] in rows


@pytest.mark.parametrize(
    ("extra", "message"),
    [
        ("entrance: {via: resp, tokens: true}", "RESP has no tokens"),
        ("entrance: {via: websocket, connections: 5}", "belongs to one user"),
        ("entrance: {via: http, connections: 0}", "connections"),
        ("replicas: 2", "at most the number of nodes"),
        ("cores: 64\ncpus: 65", "cpus must be"),
    ],
)
def test_an_impossible_scenario_is_rejected(directory, extra, message):
    result = downpour("simulate", "validate", write(directory, extra))
    assert result.returncode == 65 and message in result.stdout + result.stderr


def test_a_calibration_without_node_costs_still_works(directory):
    assert downpour("init", directory / "x", "--examples").returncode == 0
    path = next(directory.glob("x/**/default.json"))
    calibration = json.loads(path.read_text())
    calibration.pop("node", None)
    path.write_text(json.dumps(calibration))
    result = downpour("simulate", "capacity", write(directory, ""), "--calibration", path)
    assert result.returncode == 0, result.stderr


@pytest.mark.long
def test_calibration_measures_real_nodes(directory, monkeypatch):
    monkeypatch.chdir(directory)
    out = directory / "here.json"
    result = downpour("simulate", "calibrate", "--quick", "--out", out, timeout=600)
    assert result.returncode == 0, result.stderr
    costs = json.loads(out.read_text())["node"]
    assert 0 < costs["respNs"] < costs["handshakeNs"] and costs["writeNs"] > 0
    assert [path.name for path in directory.iterdir()] == ["here.json"]
    result = downpour("simulate", "capacity", write(directory, ""), "--calibration", out)
    assert result.returncode == 0, result.stderr
