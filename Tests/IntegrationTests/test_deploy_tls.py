"""Real nodes on loopback, with the certificates that `init --hosts` and `install` make."""

import json
import os
import socket
import ssl
import subprocess
from http.client import HTTPConnection, HTTPSConnection
from types import SimpleNamespace

import pytest
import redis

from cluster import free_ports
from front import own_network
from machines import SSH, write_script
from market import Market
from node import BINARY, _die_with_parent, clean_environment, downpour, eventually
from servers import MariaDB
from store_fixtures import make_certificates
from test_deploy_files import init, settings_in

# It keeps the files that `install` sends, and runs nothing.
KEEP = 'mkdir -p "$SENT/${2#*@}" && exec tar -C "$SENT/${2#*@}" -xf -\n'


def install(home, *words):
    tools = home.parent / "bin"
    write_script(tools / "ssh", SSH + KEEP)
    write_script(tools / "downpour", f'#!/bin/sh\nexec {BINARY} "$@"\n')
    env = {"PATH": f"{tools}:{os.environ['PATH']}", "SENT": str(home.parent / "sent")}
    done = subprocess.run([home / "install", *words], env=clean_environment(env), text=True,
                          capture_output=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def openssl(*words):
    return subprocess.run(["openssl", *words], text=True, capture_output=True, check=False)


def sign_again(home, certificate, name, days):
    """Has the folder's authority certify the key in that file for another name or time."""
    made = openssl("req", "-x509", "-key", certificate, "-subj", "/CN=other", "-days", str(days),
                   "-addext", f"subjectAltName={name}", "-CA", home / "tls/cluster-ca.pem",
                   "-CAkey", home / "authority/key.pem")
    assert made.returncode == 0, made.stderr
    return made.stdout


def test_install_issues_and_renews_certificates_and_keeps_the_authoritys_key(directory):
    home = directory / "live"
    assert init(home, "--balancers", "10.0.0.8", hosts="10.0.0.11,n2.example").returncode == 0
    authority, hosts = home / "tls/cluster-ca.pem", home / "authority/hosts"

    def is_valid(certificate, *options):
        return openssl("verify", "-CAfile", authority, *options, certificate).returncode == 0

    def add(name, host):
        with (home / "topology.yaml").open("a") as file:
            file.write(f"      - {{name: {name}, zone: c, host: {host}}}\n")
        return install(home, f"{name}=root@{host}")

    first, before = hosts / "10.0.0.11.pem", authority.read_text()
    assert is_valid(first, "-verify_ip", "10.0.0.8")
    assert not is_valid(first, "-verify_hostname", "n2.example")
    (forged := directory / "forged.pem").write_text(sign_again(home, first, "DNS:bank.example", 9))
    assert "subtree violation" in openssl("verify", "-CAfile", authority, forged).stderr

    assert add("n3", "10.9.0.13") == "" and authority.read_text() == before
    assert "now also covers n4.example" in add("n4", "n4.example")
    assert is_valid(hosts / "n4.example.pem", "-verify_hostname", "n4.example") and is_valid(first)

    names = "IP:10.0.0.11,IP:10.0.0.8,IP:127.0.0.1,DNS:localhost"
    # One is due, and Safari rejects the other.
    for days in (300, 3_000):
        first.write_text(sign_again(home, first, names, days))
        assert install(home, "nodes").count("has a new certificate") == 1
        assert [openssl("x509", "-in", first, "-checkend", str(left * 86_400)).returncode
                for left in (800, 825)] == [0, 1]
    machines = list((directory / "sent").iterdir())
    assert len(machines) == 4
    for machine in machines:
        keys = [path for path in machine.rglob("*.pem") if "PRIVATE KEY" in path.read_text()]
        assert keys == [machine / "tls/node.pem"]
        assert keys[0].read_text() == (hosts / f"{machine.name}.pem").read_text()


@pytest.fixture
def cluster(directory):
    """The folder and the hosts of two running nodes."""
    home, hosts, nodes = directory / "live", [f"{own_network()}.{last}" for last in (11, 12)], []
    made = init(home, hosts=",".join(hosts), cores=1, store="mysql://unused@127.0.0.1/unused")
    assert made.returncode == 0, made.stderr
    with (home / "secrets.env").open("a") as file:
        file.write(f"DOWNPOUR_STORE_URL=sqlite:{directory}/store.sqlite\n")
    install(home, "nodes")
    try:
        for number, host in enumerate(hosts, 1):
            etc = directory / "sent" / host
            settings = {name: value.replace("/etc/downpour", str(etc))
                        for name, value in settings_in(etc / "secrets.env").items()}
            nodes.append(subprocess.Popen(
                [BINARY, "node", "--topology", etc / "topology.yaml", "--name", f"n{number}",
                 "--data", etc / "data"], env=clean_environment(settings),
                preexec_fn=_die_with_parent))
        eventually(lambda: all(
            call(HTTPConnection(host, 7603), "/readyz")[0] == 200 for host in hosts), 120)
        yield home, hosts
    finally:
        for node in nodes:
            node.kill()
            node.wait()


def call(connection, path, method="GET", token=None):
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    try:
        connection.request(method, path, headers=headers)
        reply = connection.getresponse()
        return reply.status, reply.read().decode()
    finally:
        connection.close()


def test_only_health_checks_and_metrics_are_in_clear(cluster, directory, request):
    home, (host, other) = cluster
    env, authority = settings_in(home / "operator.env"), home / "tls/cluster-ca.pem"
    token, trust = env["DOWNPOUR_ADMIN_TOKEN"], ssl.create_default_context(cafile=authority)

    def secure(path, method="GET"):
        return call(HTTPSConnection(host, 7603, context=trust), path, method, token)

    for path in ("/healthz", "/servingz", "/metrics"):
        assert call(HTTPConnection(host, 7603), path)[0] == 200
    eventually(lambda: 'limit="certificate"' in secure("/metrics")[1], 60)
    for method, path in [("GET", "/"), ("POST", "/v1/session"), ("GET", "/v1/cluster")]:
        status, text = call(HTTPConnection(host, 7603), path, method, token)
        assert status == 403 and "use https://" in text
    assert secure("/")[0] == secure("/v1/cluster")[0] == 200

    user, password = env["DOWNPOUR_RESP_USER"].split(":")
    with redis.Redis(host, 7601, username=user, password=password, ssl=True,
                     ssl_ca_certs=str(authority)) as client:
        assert client.ping()
    with socket.create_connection((host, 7601), 20) as plain:
        plain.sendall(b"PING\r\n")
        assert plain.recv(1) in (b"", b"\x15")

    # The shop's TLS is BoringSSL, which accepts fewer kinds of authority than OpenSSL does.
    node = SimpleNamespace(ready={"resp": f"{host}:7601", "admin": f"{host}:7603"})
    shop = Market(directory / "shop", node,
                  edge_user=user, edge_password=password, edge_ca=authority)
    shop.variables["DOWNPOUR_TOKEN_KEY"] = env["DOWNPOUR_TOKEN_KEY"]
    request.addfinalizer(shop.kill)
    shop.start()
    eventually(lambda: '"reachable"' in call(HTTPConnection("127.0.0.1", shop.port), "/readyz")[1])
    shop.kill()

    def run(*words):
        done = downpour(*words, env=env)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    admin = ("--admin", f"{host}:7603")
    eventually(lambda: "2 of 2 nodes are healthy" in run("cluster", "status", *admin), 60)
    eventually(lambda: run("pool", "apply", home / "pools.yaml", *admin), 60)
    load = downpour("load", home / "scenario.yaml", "--viewers", 20, env=env)
    assert "10 × granted" in load.stdout, load.stdout + load.stderr
    eventually(lambda: "journals of 2 of 2 nodes" in run("audit", *admin), 60)
    stranger = downpour("cluster", "status", *admin, env={"DOWNPOUR_ADMIN_TOKEN": token})
    assert stranger.returncode == 77 and "DOWNPOUR_CLUSTER_CA" in stranger.stderr

    # The nodes call each other for these two.
    status, report = secure("/v1/audit?cluster=true", "POST")
    assert status == 200 and json.loads(report)["claims"] == 10, report
    run("cluster", "stop", "--yes", *admin)


def test_a_database_on_another_address_needs_a_trusted_certificate_for_it(directory, request):
    # Only 127.0.0.1 counts as loopback here.
    files, port = make_certificates(directory, "127.0.0.2"), free_ports(1)[0]
    maria = MariaDB(directory / "maria", port, options=[
        "--bind-address=127.0.0.2,127.0.0.3", f"--ssl-cert={files.cert}", f"--ssl-key={files.key}"])
    request.addfinalizer(maria.kill)
    maria.start()

    def migrate(host, query=""):
        url = maria.url.replace("127.0.0.1", host) + query
        return downpour("store", "migrate", "--print", "--store", url)

    (directory / "other").mkdir()
    other = make_certificates(directory / "other", "127.0.0.2")
    for rejected in (migrate("127.0.0.2"), migrate("127.0.0.3", f"?ca={files.ca}"),
                     migrate("127.0.0.2", f"?tls=verify-ca&ca={other.ca}")):
        assert rejected.returncode == 69 and "ca=FILE" in rejected.stderr, rejected.stderr
    for host, query in [("127.0.0.2", f"?ca={files.ca}"), ("127.0.0.3", "?tls=required"),
                        ("127.0.0.3", f"?tls=verify-ca&ca={files.ca}")]:
        accepted = migrate(host, query)
        assert accepted.returncode == 0, accepted.stderr
