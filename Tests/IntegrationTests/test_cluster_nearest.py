"""How a client finds a node that is near and serves: GET /v1/nodes, and gdnsd."""

import signal
import subprocess

import pytest

import tokens
from cluster import KEY, Cluster, rows
from front import DEPLOY
from node import eventually
from servers import program
from test_namespaces import inside, network  # noqa: F401


def listed(node, query="", headers=None):
    reply = node.request("GET", "/v1/nodes" + query, headers)
    assert reply.status == 200
    return [one["url"].removeprefix("https://") for one in reply.json()["nodes"]]


def test_serving_nodes_are_listed_with_the_callers_region_first(directory, make_node):
    cluster = Cluster(directory, make_node, regions={"n3": "there"},
                      env={"DOWNPOUR_TOKEN_KEY": tokens.KEY})
    text = cluster.file.read_text()
    # n2 has no public address.
    for name in ("n1", "n3"):
        text = text.replace(f"zone: {name},", f"zone: {name}, public: https://{name}.test,")
    cluster.file.write_text(text)
    n1, n2, n3 = cluster.start().nodes.values()
    here, there = ["n1.test", "n3.test"], ["n3.test", "n1.test"]
    eventually(lambda: listed(n2) == here and listed(n3) == there)
    for query, claims, expected in [("?region=there", None, there), ("?region=moon", None, here),
                                    ("", {"reg": "there"}, there)]:
        headers = claims and tokens.bearer(tokens.user_token(7, **claims))
        assert listed(n2, query, headers) == expected
    reply = n2.request("GET", "/v1/nodes").json()
    assert set(reply) == {"nodes", "spares", "now", "features"}
    assert reply["nodes"][0] == {"url": "https://n1.test", "region": "here", "zone": "n1"}
    assert reply["spares"] == [{"url": "https://n3.test", "region": "there", "zone": "n3"}]
    assert n2.request("GET", "/v1/nodes", tokens.bearer("wrong")).status == 401

    n3.signal(signal.SIGSTOP)
    eventually(lambda: listed(n2) == ["n1.test"])
    with n2.resp() as connection:
        assert [one["serving"] for one in rows(connection, "NODES")] == ["1", "1", "0"]
    n3.signal(signal.SIGCONT)
    n1.stop()
    eventually(lambda: listed(n2) == ["n3.test"])


def test_a_single_node_lists_nothing(make_node):
    assert listed(make_node().start()) == []


def start_nodes(network, directory, make_node, regions):  # noqa: F811
    """A cluster without an arbiter, with each node in its own namespace."""
    file = directory / "topology.yaml"
    file.write_text(
        "version: 1\ncluster: near\nshards: 64\nreplicas: 1\narbiter: none\nregions:\n" + "".join(
            f"  - name: {region}\n    nodes:\n" + "".join(
                f"      - {{name: {name}, zone: {name}, host: {network.host[name]}}}\n"
                for name in names) for region, names in regions.items()))
    nodes = {}
    for name in (name for names in regions.values() for name in names):
        listeners = [word for port, listener in enumerate(("http", "resp", "bus", "admin"), 7600)
                     for word in (f"--{listener}", f"{network.host[name]}:{port}")]
        nodes[name] = make_node(
            "--topology", file, "--name", name, "--cores", 1, *listeners, name=name,
            env={"DOWNPOUR_CLUSTER_KEY": KEY, "DOWNPOUR_STORE_URL": "none"})
        with inside(network.space[name]):
            nodes[name].launch()
    for one in nodes.values():
        one.start_launched()
    return nodes


@pytest.mark.long
def test_gdnsd_gives_a_client_its_regions_living_nodes(network, directory, make_node):  # noqa: F811
    for name, number in {"n4": 14, "dns": 2, "east": 70, "west": 85}.items():
        network.add(name, number)
    nodes = start_nodes(network, directory, make_node,
                        {"hangzhou": ["n1", "n2"], "chengdu": ["n3", "n4"]})
    folder = directory / "gdnsd"
    (folder / "zones").mkdir(parents=True)
    for name in ("config", "zones/example.com"):
        text = (DEPLOY / "gdnsd" / name).read_text().replace("192.0.2.", "10.99.0.")
        (folder / name).write_text(text.replace(
            "options => {", f"options => {{ run_dir => {folder}/run, state_dir => {folder}/state"))

    def resolves(client, *names):
        with inside(network.space[client]):
            reply = subprocess.run(
                [program("dig"), "+short", "+time=1", "+tries=1", f"@{network.host['dns']}",
                 "edge.example.com"], capture_output=True, text=True, check=False)
        return set(reply.stdout.split()) == {network.host[name] for name in names}

    with inside(network.space["dns"]):
        server = subprocess.Popen([program("gdnsd"), "-c", folder, "start"])
    try:
        eventually(lambda: resolves("east", "n1", "n2") and resolves("west", "n3", "n4"), 60)
        nodes["n3"].kill()
        eventually(lambda: resolves("west", "n4") and resolves("east", "n1", "n2"), 60)
        nodes["n4"].kill()
        eventually(lambda: resolves("west", "n1", "n2"), 60)
        with inside(network.space["n3"]):
            nodes["n3"].start()
        eventually(lambda: resolves("west", "n3"), 60)
    finally:
        server.kill()
        server.wait()
