"""`downpour topology export`, and the balancers that follow its map."""

import contextlib
import http.client
import re
import ssl
import subprocess
from collections import Counter

import pytest
import yaml

import tokens
from cluster import free_ports
from front import DEPLOY, NAMES, Cluster, HAProxy, Nginx, is_replaced, own_network, with_rain
from node import BINARY, ROOT, Response, downpour, eventually
from resp import Failure

FALSE_HINTS = ["", "shard=", "shard=0", "shard=1", "shard=99999", "shard=-1", "shard=x&shard=2",
               "shard=3&region=nowhere", "region=here", "avoid=", "avoid=nobody", "avoid=%00/1"]


@pytest.fixture
def proxies(directory):
    """nginx and HAProxy, not started yet."""
    directory.chmod(0o755)
    network, ports = own_network(), free_ports(4)
    made = [Nginx(directory / "nginx", network, ports[0]),
            HAProxy(directory / "haproxy", network, *ports[1:])]
    yield made
    for proxy in made:
        proxy.stop()


def export(program, topology, directory, *options):
    return downpour("topology", "export", program, topology, "--to", directory, *options)


def grab(proxy, user, hint):
    """The node that replied, and the user's packet."""
    context = ssl.create_default_context(cafile=proxy.cert)
    with contextlib.closing(http.client.HTTPSConnection(
            "localhost", proxy.port, timeout=15, context=context)) as connection:
        connection.request("POST", f"/v1/rains/rain/grab?{hint}",
                           headers=tokens.bearer(tokens.user_token(user)))
        reply = Response(connection.getresponse())
    assert reply.status == 200, (proxy.PROGRAM, hint, reply.body)
    return reply.headers["Downpour-Node"], reply.json()["packet"]


@pytest.mark.parametrize("program, source, folder", [
    ("nginx", ".", "."), ("haproxy", ".", "."), ("prometheus", ".", "monitoring"),
    ("nginx", "compose", "compose")])
def test_the_shipped_lists_equal_the_export(directory, program, source, folder):
    result = export(program, DEPLOY / source / "topology.yaml", directory)
    assert result.returncode == 0, result.stderr
    assert ("new cluster" in result.stderr) == (program != "prometheus")
    written, shipped = ({path.name: path.read_text() for path in place.glob(f"{program}-nodes.*")}
                        for place in (directory, DEPLOY / folder))
    assert written and written == shipped


def test_a_regions_balancer_has_only_its_nodes_and_all_its_users(directory):
    topology = ROOT / "topology/examples/two-regions.yaml"
    assert export("haproxy", topology, directory, "--region", "chengdu").returncode == 0
    unknown = export("haproxy", topology, directory, "--region", "xian")
    assert unknown.returncode == 65 and "chengdu, hangzhou" in unknown.stderr
    assert export("haproxy", topology, directory / "missing").returncode == 64
    text = "".join(path.read_text() for path in directory.glob("haproxy-nodes.*"))
    assert "hz-" not in text and "/hangzhou" not in text
    assert text.count("/chengdu cd-") == 1024


def test_a_drained_node_is_listed_only_for_prometheus(directory):
    topology = ROOT / "topology/examples/two-regions.yaml"
    for program in ("nginx", "haproxy", "prometheus"):
        assert export(program, topology, directory).returncode == 0
        text = "".join(path.read_text() for path in directory.glob(f"{program}-nodes.*"))
        assert "cd-5" in text and ("cd-4" in text) == (program == "prometheus")


def test_the_balancers_start_although_a_name_does_not_resolve(directory, proxies, run_tool):
    # Without a network, no name server is asked.
    alone = ("unshare", "--net")
    if subprocess.run([*alone, "true"], check=False).returncode:
        pytest.skip("needs a network namespace")
    topology = directory / "names.yaml"
    topology.write_text((DEPLOY / "topology.yaml").read_text()
                        .replace("10.0.0.11", "localhost").replace("10.0.0.12", "gone.invalid"))
    nginx, haproxy = proxies
    for proxy in proxies:
        run_tool(*alone, BINARY, "topology", "export", proxy.PROGRAM, topology,
                 "--to", proxy.directory)
    servers = re.findall(r"server ([\d.]+):7600 (down)?", nginx.nodes.read_text())[:3]
    assert servers == [("127.0.0.1", ""), ("0.0.0.0", "down"), ("10.0.0.13", "")]
    run_tool(*alone, "nginx", "-t", "-c", nginx.configuration, "-e", nginx.directory / "error.log")
    run_tool(*alone, "haproxy", "-c", "-f", haproxy.configuration, "-f", haproxy.nodes)


def test_a_zones_spares_are_dealt_evenly_to_all_other_nodes(directory):
    nodes = [{"name": f"n{n}", "zone": f"z{n // 5}", "host": f"10.0.0.{n + 1}"} for n in range(15)]
    topology = directory / "zones.yaml"
    topology.write_text(yaml.safe_dump({"version": 1, "cluster": "zones", "shards": 64,
                                        "replicas": 2, "regions": [{"name": "r", "nodes": nodes}]}))
    assert export("haproxy", topology, directory).returncode == 0
    text = (directory / "haproxy-nodes.map").read_text()
    spares = Counter(re.findall(r"(?m)^\d+@spare/n[0-4] (\w+)$", text))
    assert spares == {f"n{n}": 8 for n in range(5, 15)}


@pytest.mark.long
def test_the_balancers_load_500_nodes_with_any_names_and_hosts(directory, proxies, run_tool):
    names = ["default", "A", "a", "7", "-", "a:b.c_d", "x" * 64, *(f"n{n}" for n in range(493))]
    nodes = [{"name": name, "zone": f"z{n % 3}", "host": ["::1", "localhost", "127.0.0.1"][n % 3],
              "http": 1000 + n, "resp": 2000 + n, "bus": 3000 + n, "admin": 4000 + n}
             for n, name in enumerate(names)]
    topology = directory / "large.yaml"
    topology.write_text(yaml.safe_dump({
        "version": 1, "cluster": "large", "shards": 16384, "replicas": 1,
        "regions": [{"name": "cn:e.1", "nodes": nodes[:250]},
                    {"name": "CN:E.1", "nodes": nodes[250:]}]}))
    nginx, haproxy = proxies
    for proxy in proxies:
        proxy.export(topology)
    run_tool("nginx", "-t", "-c", nginx.configuration, "-e", nginx.directory / "error.log")
    assert "hash" not in nginx.errors()
    run_tool("haproxy", "-c", "-f", haproxy.configuration, "-f", haproxy.nodes)


def test_hints_lead_to_the_users_node_and_never_change_the_reply(directory, make_node, proxies):
    cluster = with_rain(Cluster(directory, make_node, proxies[0].network, replicas=2))
    users = {user: cluster.get("n1", "/v1/nodes",
                               headers=tokens.bearer(tokens.user_token(user))).json()
             for user in range(1, 25)}
    assert {found["node"] for found in users.values()} == set(NAMES)

    def packets_at(name):
        with cluster.resp(name) as connection, contextlib.suppress(Failure):
            return {user: connection.call("RAIN.GRAB", "rain", user)[2] for user in users}
        return None
    packets = eventually(lambda: packets_at("n1"))
    for proxy in proxies:
        proxy.export(cluster.file, "--admin", f"{cluster.host['n1']}:7603")
        proxy.start()
        for user, found in users.items():
            assert grab(proxy, user, found["route"]) == (found["node"], packets[user])
        for name in NAMES:
            replies = {grab(proxy, 1, f"avoid={name}") for _ in range(8)}
            assert replies <= {(other, packets[1]) for other in NAMES if other != name}
        for hint in FALSE_HINTS:
            assert grab(proxy, 1, hint)[1] == packets[1]

    cluster.nodes["n2"].kill()
    eventually(lambda: is_replaced(cluster, "n2"), 60, "the failover")
    eventually(lambda: packets_at("n1") == packets_at("n3") == packets, 60, "all shards")
    for proxy in proxies:
        for user, found in users.items():
            assert grab(proxy, user, found["route"])[1] == packets[user]
