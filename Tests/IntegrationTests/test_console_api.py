"""The console's files, the routes that it reads, and who may make changes from a web page."""

import collections
import re
import socket
import subprocess
import urllib.request

import pytest
import yaml

from cluster import Cluster, free_ports
from node import BINARY, ROOT, clean_environment, eventually
from resp import encode
from servers import MariaDB

PAGE = ROOT / "Sources/Node/EdgeAdmin/Console/Page"
ROUTES = ["/v1/access", "/v1/cluster/metrics", "/v1/rains/{id}/amounts", "/v1/dead-letters"]


def admin(node, method, path, headers=None, body=None):
    return node.request(method, path, headers, body, listener="admin")


def create_from(node, origin, name, host=None):
    headers = {"Origin": origin, **({"Host": host} if host else {})}
    return admin(node, "POST", "/v1/rains", headers, {"id": name, "amount": 100, "count": 10})


def grab(resp, rain, users):
    """The amounts that so many users win."""
    won = []
    for first in range(0, users, 1000):
        batch = range(first, min(users, first + 1000))
        resp.send(b"".join(encode("RAIN.GRAB", rain, user) for user in batch))
        won += [resp.read()[1] for _ in batch]
    return won


def test_every_file_is_served_with_a_strict_policy(shared):
    for file in PAGE.iterdir():
        reply = admin(shared, "GET", "/" if file.name == "index.html" else f"/console/{file.name}")
        assert reply.status == 200, file.name
        policy = reply.headers["Content-Security-Policy"]
        assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy
        assert "unsafe" not in policy and reply.headers["X-Content-Type-Options"] == "nosniff"
    assert admin(shared, "GET", "/console/nothing.js").status == 404


@pytest.mark.long
def test_the_demo_names_its_console():
    command = [BINARY, "demo", "--serve", "--nodes", "1", "--listen", "127.0.0.1:0"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                          env=clean_environment()) as demo:
        try:
            line = next(line for line in demo.stdout if "console" in line)
            with urllib.request.urlopen(line.split()[-1], timeout=20) as page:
                assert b"Downpour console" in page.read()
        finally:
            demo.terminate()


def test_the_contract_has_the_routes(shared):
    paths = yaml.safe_load(admin(shared, "GET", "/openapi.yaml").body)["paths"]
    assert {"/", *ROUTES} <= set(paths)


def test_without_tokens_only_the_nodes_own_page_makes_changes(shared, name):
    port = shared.port("admin")
    own = f"127.0.0.1:{port}"
    for origin, host in [
        ("http://page.example", own), ("null", own), ("", own), (f"https://{own}", own),
        (f"http://127.0.0.1:{port + 1}", own), ("http://127.0.0.1", own),
        (f"http://localhost:{port}", own), (f"http://{own}.page.example", own),
        # DNS rebinding: the origin matches a Host that is not this machine's.
        (f"http://page.example:{port}", f"page.example:{port}"),
    ]:
        assert create_from(shared, origin, name, host).status == 403, origin
    assert admin(shared, "GET", f"/v1/rains/{name}").status == 404
    for host in (own, f"localhost:{port}"):
        assert create_from(shared, f"http://{host}", name, host).status == 200
    assert admin(shared, "GET", "/v1/access").json()["mayChange"] is True


def test_without_tokens_no_page_makes_changes_on_a_public_listener(start_node):
    # This is 127.0.0.1 as one number, which the node does not recognise as loopback.
    node = start_node("--admin", "2130706433:0")
    assert create_from(node, f"http://127.0.0.1:{node.port('admin')}", "r").status == 403
    assert admin(node, "GET", "/v1/access").json()["mayChange"] is False


def test_with_tokens_the_page_is_public_and_its_data_is_not(start_node):
    node = start_node(env={"DOWNPOUR_ADMIN_TOKEN": "write-secret",
                           "DOWNPOUR_ADMIN_READ_TOKEN": "read-secret"})
    assert admin(node, "GET", "/").status == 200
    for path in ROUTES:
        assert admin(node, "GET", path.format(id="r")).status == 401, path
    assert create_from(node, f"http://127.0.0.1:{node.port('admin')}", "r").status == 401
    for token, may_change in (("read-secret", False), ("write-secret", True)):
        access = admin(node, "GET", "/v1/access", {"Authorization": f"Bearer {token}"}).json()
        assert (access["tokens"], access["mayChange"]) == (True, may_change)


def sampled(node, rain, at_least):
    def read():
        reply = admin(node, "GET", f"/v1/rains/{rain}/amounts").json()
        return reply.get("sampled", -1) >= at_least and reply
    return eventually(read, 60, "the amounts")


def test_the_histogram_of_a_small_rain_counts_each_of_its_packets(shared, resp, name):
    resp.call(f"RAIN.CREATE {name} AMOUNT 100000 COUNT 300 KIND luck")
    resp.call(f"RAIN.CREATE {name}:other AMOUNT 9000000 COUNT 300")
    assert sampled(shared, name + ":other", 0) == {"sampled": 0, "counts": []}
    grab(resp, name + ":other", 50)
    won = sorted(grab(resp, name, 200))
    reply = sampled(shared, name, 200)
    assert [reply[key] for key in ("minFen", "medianFen", "maxFen")] == [won[0], won[100], won[-1]]
    bins = collections.Counter((fen - reply["fromFen"]) // reply["widthFen"] for fen in won)
    assert reply["counts"] == [bins[index] for index in range(max(bins) + 1)]
    assert 10 < len(reply["counts"]) <= 40


def test_the_histogram_of_a_large_rain_is_a_bounded_sample(shared, resp, name):
    resp.call(f"RAIN.CREATE {name} AMOUNT 3000000 COUNT 30000 KIND equal SLICES 1")
    grab(resp, name, 30_000)
    eventually(lambda: admin(shared, "GET", "/v1/status").json()["lagEntries"] == 0, 60)
    reply = sampled(shared, name, 15_000)
    assert reply["sampled"] <= 20_000
    assert (reply["fromFen"], reply["counts"]) == (100, [reply["sampled"]])


@pytest.mark.long
def test_the_histogram_is_read_from_mariadb(directory, start_node):
    maria = MariaDB(directory / "maria", free_ports(1)[0]).start()
    try:
        node = start_node(env={"DOWNPOUR_STORE_URL": maria.url})
        with node.resp() as resp:
            resp.call("RAIN.CREATE r AMOUNT 100000 COUNT 1000 SLICES 4")
            won = grab(resp, "r", 300)
            resp.call("RAIN.CLOSE r")
        reply = sampled(node, "r", 300)
        assert (sum(reply["counts"]), reply["maxFen"]) == (300, max(won))
    finally:
        maria.kill()


@pytest.mark.parametrize("path, status, words", [
    ("/v1/rains/never-made/amounts", 404, "no rain never-made"),
    (f"/v1/rains/{'x' * 65}/amounts", 400, "1-64"),
    ("/v1/dead-letters?count=201", 400, "1 to 200"),
    ("/v1/dead-letters?count=many", 400, "count"),
    ("/v1/cluster/metrics?prefix=" + "a," * 33, 400, "1 to 32"),
])
def test_bad_input_is_explained(shared, path, status, words):
    reply = admin(shared, "GET", path)
    assert reply.status == status and words in reply.json()["detail"]


def test_metrics_come_from_every_member_and_a_missing_one_is_named(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1)
    # Its admin listener is not where the topology says.
    cluster.nodes["n3"].options += ["--admin", "127.0.0.1:0"]
    cluster.start()

    def scrape():
        path = "/v1/cluster/metrics?prefix=downpour_member_alive,downpour_ready"
        nodes = admin(cluster.nodes["n1"], "GET", path).json()["nodes"]
        return nodes[1]["samples"] and nodes

    first, second, third = eventually(scrape)
    for node, others in ((first, ["n2", "n3"]), (second, ["n1", "n3"])):
        assert re.findall(r'node="(\w+)"', node["samples"]) == others
        assert len(node["samples"].splitlines()) == 3
    assert third["samples"] is None and f":{cluster.ports['n3']['admin']}" in third["error"]


def test_dead_letters_are_listed_while_redis_is_down(start_node):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        port = closed.getsockname()[1]
        node = start_node(env={"DOWNPOUR_REDIS_URL": f"redis://127.0.0.1:{port}"})
        reply = admin(node, "GET", "/v1/dead-letters")
    assert reply.status == 200 and reply.json()["letters"] == [] and reply.json()["redisError"]
