"""`loop-ports`: balancers and `load` start a connection on its user's event loop."""

import contextlib
import re
import socket
from pathlib import Path

import pytest

import tokens
from front import NAMES, Cluster, is_replaced, make_proxy
from node import downpour, eventually
from resp import Failure
from test_front_export import FALSE_HINTS, grab
from viewer import Viewer

SCENARIO = """
kind: capacity
name: routed
nodes: 3
shards: 64
entrance: {via: http, tokens: true}
pools:
  - {name: rain, kind: rain, users: 300, packets: 100k, amount: 100000.00 CNY,
     arrivals: {notification: {uniform: {from: 0ms, to: 300ms}}, reaction: 10ms}}
"""


def cluster_of(directory, make_node, loops=(3, 3, 3), env=None):
    """The file says three loops; the nodes run `loops`."""
    def make(*options, name, **others):
        words = list(options)
        words[words.index("--cores") + 1] = loops[NAMES.index(name)]
        return make_node(*words, name=name, **others)
    cluster = Cluster(directory, make, replicas=2, env=env)
    cluster.file.write_text("cores: 3\n" + cluster.file.read_text())
    return cluster


def add_ports(cluster):
    cluster.file.write_text("loop-ports: 7610\n" + cluster.file.read_text())
    return cluster


def open_rain(cluster):
    """Returns the route and the node of some users."""
    eventually(lambda: cluster.get("n1", "/v1/topology", 7603).json()["state"] == "settled", 60)
    with cluster.resp("n1") as connection:
        connection.call("RAIN.CREATE rain AMOUNT 10000000 COUNT 100000")
        connection.call("RAIN.WARM rain")
    return {user: cluster.get("n1", "/v1/nodes",
                              headers=tokens.bearer(tokens.user_token(user))).json()
            for user in range(1, 41)}


def series(cluster, metric):
    pages = "".join(cluster.get(name, "/metrics", 7603).body.decode() for name in NAMES)
    values = [float(value) for value in re.findall(rf"(?m)^{metric}\S* (\S+)", pages)]
    assert values, metric
    return values


def loop_changes(cluster):
    return sum(series(cluster, "downpour_grabs_changed_loop_total"))


def front_of(cluster, program, directory, request):
    proxy = make_proxy(program, directory, cluster.network)
    request.addfinalizer(proxy.stop)
    proxy.export(cluster.file, "--admin", f"{cluster.host['n1']}:7603")
    return proxy.start()


def test_no_routed_grab_changes_loops_and_a_dead_nodes_users_spread(directory, make_node, request):
    cluster = add_ports(cluster_of(directory, make_node)).start()
    users = open_rain(cluster)
    proxies = [front_of(cluster, one, directory, request) for one in ("nginx", "haproxy")]
    packets = {user: grab(proxies[0], user, "")[1] for user in users}
    before = loop_changes(cluster)
    assert before > 0
    for proxy in proxies:
        for user, found in users.items():
            assert grab(proxy, user, found["route"]) == (found["node"], packets[user])
        assert loop_changes(cluster) == before, proxy.PROGRAM

    for proxy in proxies:
        for user, found in list(users.items())[:10]:
            with contextlib.closing(Viewer(proxy.port, path="/v1/ws?" + found["route"],
                                           certificate=proxy.cert)) as viewer:
                viewer.call("connect", token=tokens.user_token(user))
                reply = viewer.call("rpc", method="rain.grab", data={"id": "rain"})
                assert reply["data"]["packet"] == packets[user]
        assert loop_changes(cluster) == before, proxy.PROGRAM

    (scenario := directory / "scenario.yaml").write_text(SCENARIO)
    resp, http = (",".join(f"{cluster.host[name]}:{port}" for name in NAMES)
                  for port in (7601, 7600))
    result = downpour("load", scenario, "--resp", resp, "--http", http,
                      env={"DOWNPOUR_TOKEN_KEY": tokens.KEY})
    assert result.returncode == 0, result.stdout + result.stderr
    # A retry goes to another port. Without the loops' ports, 200 grabs would change loops.
    assert loop_changes(cluster) < before + 100

    def is_served():
        with contextlib.suppress(Failure), cluster.resp("n1") as one, cluster.resp("n3") as other:
            return all(node.call("RAIN.GRAB", "rain", user)
                       for node in (one, other) for user in users)
        return False
    cluster.nodes["n2"].kill()
    eventually(lambda: is_replaced(cluster, "n2") and is_served(), 60, "the failover")
    user, found = next(one for one in users.items() if one[1]["node"] == "n2")
    for proxy in proxies:
        assert {grab(proxy, user, found["route"]) for _ in range(50)} == {
            ("n1", packets[user]), ("n3", packets[user])}
        for hint in FALSE_HINTS:
            assert grab(proxy, user, hint)[1] == packets[user]


@pytest.mark.long
def test_a_node_with_fewer_loops_serves_every_port(directory, make_node, request):
    cluster = add_ports(cluster_of(directory, make_node, loops=(3, 2, 1))).start()
    users = open_rain(cluster)
    for name in NAMES:
        assert {cluster.get(name, "/healthz", port).status for port in (7610, 7611, 7612)} == {200}
    for program in ("nginx", "haproxy"):
        proxy = front_of(cluster, program, directory, request)
        for user, found in users.items():
            assert grab(proxy, user, found["route"])[0] == found["node"]
        assert program == "haproxy" or loop_changes(cluster) == 0


@pytest.mark.long
def test_new_ports_are_exported_only_after_the_nodes_restart(directory, make_node):
    cluster = add_ports(cluster_of(directory, make_node).start())
    said = cluster.run("topology", "apply", cluster.file).stderr
    assert "restart n2" in said and "loop-ports: unset → 7610" in said
    assert cluster.nodes["n2"].stop() == 0
    cluster.nodes["n2"].start()
    cluster.wait_linked()
    said = cluster.run("topology", "export", "nginx", cluster.file, "--to", directory).stderr
    assert re.findall(r"(n\d) does not run with", said) == ["n1", "n3"]
    text = (directory / "nginx-nodes.conf").read_text()
    assert set(re.findall(r":761\d .*# (n\d)", text)) == {"n2"}


def test_threads_have_the_names_of_their_jobs(start_node):
    tasks = Path(f"/proc/{start_node('--cores', 2).process.pid}/task")
    names = set()

    def are_named():
        for task in tasks.iterdir():
            with contextlib.suppress(OSError):
                names.add((task / "comm").read_text().strip())
        return names >= {"loop-0", "loop-1", "journal-0", "journal-1", "segments", "store", "time"}
    eventually(are_named)


@pytest.mark.parametrize("listener", ["http", "admin"])
def test_a_busy_port_is_named_with_its_remedy(make_node, listener):
    with socket.create_server(("127.0.0.1", 0)) as holder:
        address = f"127.0.0.1:{holder.getsockname()[1]}"
        node = make_node(f"--{listener}", address)
        node.launch()
        assert node.wait() == 75
    assert f"listen on {address}:" in node.log() and "in use" in node.log()


def test_the_http_port_is_not_taken_for_the_admin_port(shared):
    for words in (["rain", "list"], ["rain", "show", "none"], ["cluster", "status"]):
        result = downpour(*words, "--admin", shared.ready["http"])
        assert result.returncode and "give --admin its admin port" in result.stderr, result
    result = downpour("rain", "show", "none", "--admin", shared.ready["admin"])
    assert result.returncode == 1 and "admin port" not in result.stderr
