"""One verdict on the cluster: in status, the admin API and the metrics, whichever node is asked."""

import json
import re
import signal
from datetime import UTC, datetime

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from cluster import Cluster, free_ports
from failover import status
from node import downpour, eventually
from rooms import command
from servers import MariaDB
from store_fixtures import Relay, make_certificates

TOKEN = "an-admin-token-of-enough-length-for-a-node"


def five_nodes(directory, make_node, **options):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=32, spare=["n4", "n5"],
                      **options)
    cluster.names += ["n4", "n5"]
    cluster.file = cluster.file_of(cluster.names)
    cluster.nodes = {name: cluster.make(name, cores=1) for name in cluster.names}
    return cluster.start()


def agreed(nodes, *kinds):
    """Waits until every node has these kinds of problems in all three places, and returns them."""
    def problems(node):
        done = downpour("cluster", "status", "--json", "--admin", node.ready["admin"],
                        env={"DOWNPOUR_ADMIN_TOKEN": TOKEN})
        listed = json.loads(done.stdout)["problems"]
        assert [problem["kind"] for problem in listed] == list(kinds), listed
        assert done.returncode == bool(kinds)
        served = node.request("GET", "/v1/verdict", {"Authorization": f"Bearer {TOKEN}"},
                              listener="admin").json()
        assert served == {"problems": listed}
        metrics = node.request("GET", "/metrics", listener="admin").body.decode()
        gauges = dict(re.findall(r'^downpour_problem\{problem="(\w+)".* (\d)$', metrics, re.M))
        assert gauges and [kind for kind, value in gauges.items() if value == "1"] == list(kinds)
        return listed

    def are_equal():
        first, *others = map(problems, nodes)
        assert all(other == first for other in others)
        return [first]
    return eventually(are_equal, 90, f"the verdict {kinds}")[0]


def test_regions_of_three_and_two_nodes_agree_on_health_and_on_lost_copies(directory, make_node):
    cluster = five_nodes(directory, make_node, regions={"n4": "west"},
                         env={"DOWNPOUR_ADMIN_TOKEN": TOKEN})
    nodes = list(cluster.nodes.values())
    agreed(nodes)
    # By now the small region's witness has been silent for longer than a partner may be.
    for name in cluster.names:
        assert cluster.seen_by(name)["unserved"] == cluster.seen_by(name)["short"] == 0

    lost = sum(member["shards"] for member in cluster.seen_by("n1")["nodes"]
               if member["region"] == "west")
    for node in nodes[3:]:
        node.signal(signal.SIGSTOP)
    for node in nodes[3:]:
        node.kill()
    worst, down = agreed(nodes[:3], "shards_unserved", "node_down")
    assert (worst["count"], down["subjects"]) == (lost, ["n4", "n5"])
    assert "downpour recover" in worst["remedy"]
    addresses = ",".join(node.ready["admin"] for node in nodes[::-1])
    done = downpour("cluster", "status", "--admin", addresses, env={"DOWNPOUR_ADMIN_TOKEN": TOKEN})
    assert "2 problems" in done.stdout and f"worst: {lost} of 32 shards" in done.stdout
    assert done.returncode == 1 and "healthy" not in done.stdout


@pytest.mark.parametrize("end", ["RAIN.RESOLVE eve b RELEASE", "RAIN.CLOSE eve"])
def test_users_who_are_left_out_stay_in_the_verdict_after_a_return(start_node, end):
    node = start_node()
    node.resp().call("RAIN.CREATE eve AMOUNT 9000 COUNT 900 SLICES 4 DURABILITY memory")
    assert node.resp().call("RAIN.GRAB eve 1")[0] == "granted"
    agreed([node])
    assert "test-1 is healthy\n" in status(node).stdout
    node.kill()
    node.start()
    agreed([node], "users_left_out", "units_quarantined")
    node.resp().call("RAIN.RESOLVE eve a RETURN")
    [problem] = agreed([node], "users_left_out")
    assert "100 %" in problem["summary"] and problem["summary"].endswith(" eve")
    assert node.resp().call("RAIN.GRAB eve 2")[0] == "lost"
    node.resp().call(end)
    agreed([node])


@pytest.mark.long
def test_a_node_without_a_place_or_on_another_host_is_a_problem_until_a_file_is_applied(
        directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=16, spare=["n4"]).start()
    first = cluster.nodes["n1"]

    def apply():
        done = downpour("topology", "apply", cluster.file, "--admin", first.ready["admin"])
        assert done.returncode == 0, done.stdout + done.stderr
        agreed([first])

    cluster.add("n4")
    assert agreed([first, cluster.nodes["n4"]], "node_unplaced")[0]["subjects"] == ["n4"]
    apply()
    assert cluster.nodes["n4"].stop() == 0
    cluster.file.write_text(cluster.file.read_text().replace(
        "zone: n4, host: 127.0.0.1", "zone: n4, host: localhost"))
    cluster.nodes["n4"].start()
    assert agreed([first, cluster.nodes["n4"]], "host_differs")[0]["subjects"] == ["n4"]
    apply()


@pytest.mark.long
def test_a_node_that_has_another_token_is_said_to_reject_it(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, shards=4, env={"DOWNPOUR_ADMIN_TOKEN": TOKEN})
    (file := directory / "token").write_text(TOKEN)
    del cluster.nodes["n2"].env["DOWNPOUR_ADMIN_TOKEN"]
    cluster.nodes["n2"].env |= {"DOWNPOUR_ADMIN_TOKEN_FILE": str(file),
                                "DOWNPOUR_SECRET_OVERLAP": "0s"}
    cluster.start()
    file.write_text(TOKEN[::-1])

    def shown():
        text = downpour("cluster", "status", "--admin", cluster.nodes["n1"].ready["admin"],
                        env={"DOWNPOUR_ADMIN_TOKEN": TOKEN}).stdout
        return "a problem: the token is rejected by n2" in text and text
    assert "firewall" not in eventually(shown)


def expired(files):
    """The certificate of `make_certificates` again, with an end in the past."""
    old = x509.load_pem_x509_certificate(files.cert.read_bytes())
    start, end = (datetime(year, 1, 1, tzinfo=UTC) for year in (2020, 2021))
    builder = x509.CertificateBuilder(
        old.issuer, old.subject, old.public_key(), 7, start, end, list(old.extensions))
    key = serialization.load_pem_private_key(files.ca_key.read_bytes(), None)
    return builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


@pytest.mark.long
def test_a_databases_certificate_is_named_once_and_stops_no_restart(request, directory, make_node):
    files = make_certificates(directory, days=10)
    maria = MariaDB(directory / "maria", free_ports(1)[0],
                    options=[f"--ssl-cert={files.cert}", f"--ssl-key={files.key}"])
    request.addfinalizer(maria.kill)
    maria.start()
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=4,
                      store=f"{maria.url}?tls=verify&ca={files.ca}").start()
    first, _, last = cluster.nodes.values()
    [ending] = agreed([first], "certificate_ending")
    assert ending["reason"] == "database"

    def install(cert, key):
        files.cert.write_bytes(cert)
        files.key.write_bytes(key)
        maria.stop()
        maria.start()

    def says(words):
        [problem] = agreed([first], "certificate_invalid")
        return problem["subjects"] == cluster.names and words in problem["details"][0]

    install(expired(files), files.key.read_bytes())
    eventually(lambda: says("certificate has expired; renew it"), 60)
    (directory / "new").mkdir()
    new = make_certificates(directory / "new")
    install(new.cert.read_bytes(), new.key.read_bytes())
    eventually(lambda: says("from an unknown authority"), 60)
    assert "rights" not in status(first).stdout
    last.kill()
    assert last.launch().wait() == 69
    files.ca.write_bytes(files.ca.read_bytes() + new.ca.read_bytes())
    last.start()
    agreed([first, last])


class PortForward(Relay):
    """Leads to one node, and replaces the admin addresses in its replies by one that is closed."""

    def __init__(self, target):
        self.closed = b'"admin":"127.0.0.1:%d"' % free_ports(1)[0]
        super().__init__(target)

    def passed(self, data):
        return re.sub(rb'"admin":"127.0.0.1:\d+"', self.closed, data)


@pytest.mark.long
def test_status_backup_and_audit_work_through_a_port_forward(directory, make_node):
    env = {"DOWNPOUR_ADMIN_TOKEN": TOKEN, "DOWNPOUR_ADMIN_READ_TOKEN": TOKEN[::-1]}
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8, env=env).start()
    first = cluster.nodes["n1"]
    command(first, "RAIN.CREATE r AMOUNT 90 COUNT 9 SLICES 4")
    for user in range(5):
        assert command(first, f"RAIN.GRAB r {user}")[0] == "granted"
    with PortForward(cluster.ports["n1"]["admin"]) as forward:
        def run(*words):
            done = downpour(*words, "--admin", f"127.0.0.1:{forward.port}", env=env, timeout=120)
            assert done.returncode == 0, done.stdout + done.stderr
            return done.stdout
        assert "3 of 3 nodes are healthy" in eventually(lambda: run("cluster", "status"), 60)
        assert "journals of 3 of 3 nodes" in eventually(lambda: run("audit"), 60)
        run("backup", directory / "backup")
    assert len(list((directory / "backup").glob("node-*"))) == 3
    verified = downpour("backup", "verify", directory / "backup", "--json")
    assert verified.returncode == 0 and json.loads(verified.stdout)["audits"][0]["claims"] == 5

    def relayed(method, path, token, name="n2"):
        headers = {"Authorization": f"Bearer {token}", "Downpour-Relay": name}
        return first.request(method, path, headers, listener="admin").status
    assert relayed("GET", "/v1/status", TOKEN[::-1]) == 200
    assert relayed("GET", "/v1/status", "wrong") == 401
    assert relayed("GET", "/v1/status", TOKEN, "n9") == 503
    assert relayed("GET", "/v1/backup/a1", TOKEN[::-1]) == 403
    assert relayed("GET", "/v1/losses", TOKEN) == 400


def test_each_address_that_does_not_reply_is_named():
    addresses = [f"127.0.0.1:{port}" for port in free_ports(2)]
    done = downpour("rain", "list", "--admin", ",".join(addresses))
    assert done.returncode == 69 and all(address in done.stderr for address in addresses)
