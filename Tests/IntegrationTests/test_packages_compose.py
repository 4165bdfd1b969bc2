"""The compose file, without a container engine.

Compose resolves the file. This machine's Downpour, MariaDB, Redis and nginx then run with the
services' commands, settings, names and addresses, in one network namespace.
"""

import json
import shutil
import stat

import pytest

from node import BINARY, ROOT, eventually
from sandbox import Sandbox, needs_root, run
from servers import MariaDB
from streaming import MEDIAMTX

pytestmark = pytest.mark.long

NODES = ["n1", "n2", "n3"]
# Stand-ins for the addresses that an engine would choose.
HOSTS = {"mariadb": "172.29.76.130", "mariadb-replica": "172.29.76.131", "redis": "172.29.76.132"}


@pytest.fixture
def folder(directory):
    if not shutil.which("docker-compose"):
        pytest.skip("docker-compose 2 is not on the PATH; ./Tests/run --long gets conda-forge's")
    shutil.copytree(ROOT / "topology/deploy", directory / "deploy",
                    ignore=shutil.ignore_patterns(".env", "tls"))
    return directory / "deploy/compose"


@pytest.fixture(params=[[], ["-f", "compose.yaml", "-f", "market.yaml", "-f", "stream.yaml"]],
                ids=["edge", "market"])
def services(folder, request):
    run(folder / "make-secrets")
    resolved = run("docker-compose", *request.param, "config", "--format", "json", cwd=folder)
    assert resolved.stderr == ""
    return json.loads(resolved.stdout)["services"]


def outside(service, text):
    """Replaces the paths of a service's mounted files with those on this machine."""
    for volume in service["volumes"]:
        if volume["type"] == "bind":
            text = text.replace(volume["target"], volume["source"])
    return text


def settings_of(service):
    """A variable without a value does not reach the container."""
    return {name: outside(service, value) for name, value in service["environment"].items()
            if value is not None}


def address_of(service):
    return service["networks"]["default"]["ipv4_address"]


def test_compose_needs_secrets_which_are_made_once(folder):
    without = run("docker-compose", "config", cwd=folder, check=False)
    assert without.returncode != 0 and "run ./make-secrets" in without.stderr
    run(folder / "make-secrets")
    files = [folder / ".env", folder / "tls/downpour.key"]
    kept = [*files, folder / "nodes/tls/node.pem"]
    first = [file.read_text() for file in kept]
    run(folder / "make-secrets")
    assert [file.read_text() for file in kept] == first
    # The containers' user reads the nodes' key, and no other user of this machine.
    assert [stat.S_IMODE(path.stat().st_mode) for path in (kept[2], *kept[2].parents[:2])] == [
        0o644, 0o755, 0o700]
    assert {stat.S_IMODE(file.stat().st_mode) for file in files} == {0o600}


def test_the_nodes_settings_are_valid_and_ports_stay_on_loopback(services):
    for name in NODES:
        checked = run(BINARY, "node", "--check-config", env=settings_of(services[name]))
        assert "warning" not in checked.stderr
    published = [port for service in services.values() for port in service.get("ports", [])]
    assert {port["host_ip"] for port in published} == {"127.0.0.1"}


def start_database(sandbox, directory, name, service):
    """Does what the image's entry point does for the MARIADB_* variables."""
    database = MariaDB(directory / name, 3306,
                       options=[*service["command"], f"--bind-address={HOSTS[name]}"])
    database.launch = lambda *command: setattr(database, "process", sandbox.start(*command))
    database.start(creates_account=False)
    if "MARIADB_MASTER_HOST" in service["environment"]:
        setup = ("CHANGE MASTER TO master_host='{MARIADB_MASTER_HOST}', "
                 "master_user='{MARIADB_REPLICATION_USER}', "
                 "master_password='{MARIADB_REPLICATION_PASSWORD}'; START SLAVE")
    else:
        setup = ("CREATE DATABASE {MARIADB_DATABASE}; "
                 "GRANT ALL ON {MARIADB_DATABASE}.* TO {MARIADB_USER} "
                 "IDENTIFIED BY '{MARIADB_PASSWORD}'; "
                 "GRANT REPLICATION SLAVE ON *.* TO {MARIADB_REPLICATION_USER} "
                 "IDENTIFIED BY '{MARIADB_REPLICATION_PASSWORD}'")
    database.sql(setup.format(**service["environment"]))
    return database


def prepare(sandbox, directory, services):
    for address in [*HOSTS.values(), *(address_of(services[name]) for name in [*NODES, "nginx"])]:
        sandbox.run("ip", "address", "add", f"{address}/32", "dev", "lo")
    (directory / "hosts").write_text("".join(f"{at} {name}\n" for name, at in HOSTS.items()))
    sandbox.run("mount", "--bind", directory / "hosts", "/etc/hosts")
    for path in ("/run", "/etc/nginx", "/var/log/nginx", "/var/lib/nginx"):
        sandbox.run("mount", "-t", "tmpfs", "tmpfs", path)
    sandbox.run("ln", "-s", outside(services["nginx"], "/etc/nginx/tls"), "/etc/nginx/tls")


@needs_root
def test_a_grab_through_nginx_reaches_the_replica_and_redis(services, folder, directory):
    with Sandbox() as sandbox:
        prepare(sandbox, directory, services)
        start_database(sandbox, directory, "mariadb", services["mariadb"])
        replica = start_database(sandbox, directory, "mariadb-replica", services["mariadb-replica"])
        redis = services["redis"]
        sandbox.start(*redis["command"], "--dir", directory)
        eventually(lambda: sandbox.run("sh", "-c", redis["healthcheck"]["test"][1],
                                       env=redis["environment"]))
        settings = {
            name: {**settings_of(services[name]), "DOWNPOUR_DATA": str(directory / name),
                   "DOWNPOUR_READY_FILE": str(directory / name / "ready.json")}
            for name in NODES}
        for name in NODES:
            sandbox.start(BINARY, "node", env=settings[name])
        for name in NODES:
            check = services[name]["healthcheck"]["test"][2:]
            eventually(lambda: sandbox.run(BINARY, *check, env=settings[name]), 60)  # noqa: B023
        sandbox.start(*(outside(services["nginx"], word) for word in services["nginx"]["command"]))
        curl = ["curl", "--silent", "--fail", "--noproxy", "*", "--cacert",
                folder / "tls/downpour.pem"]
        eventually(lambda: sandbox.run(*curl, "https://127.0.0.1/readyz"))
        sandbox.run("nginx", "-t", "-c", "/run/nginx.conf")

        def downpour(*arguments):
            return sandbox.run(BINARY, *arguments, env=settings["n1"]).stdout.strip()

        admin = ["--admin", f"{address_of(services['n1'])}:7603"]
        eventually(lambda: downpour("cluster", "status", *admin), 60)
        downpour("rain", "create", "r", "--amount", "1000", "--count", "10", *admin)
        grab = sandbox.run(*curl, "-X", "POST", "--oauth2-bearer", downpour("token", "42"),
                           "https://127.0.0.1/v1/rains/r/grab")
        assert json.loads(grab.stdout)["outcome"] == "granted"
        eventually(lambda: replica.sql("SELECT COUNT(*) FROM claims", "downpour") == [["1"]], 60)
        eventually(lambda: json.loads(downpour("audit", "--json", *admin))["claims"] == 1, 60)
        assert "downpour:" in sandbox.run("redis-cli", "--scan", env=redis["environment"]).stdout
        if "market" in services:
            check_market(sandbox, directory, services["market"], curl)
            check_stream(sandbox, services["stream"], curl)


def check_market(sandbox, directory, service, curl):
    sandbox.run("ip", "address", "add", f"{address_of(service)}/32", "dev", "lo")
    sandbox.start(BINARY, *service["command"], env={
        name: value.replace("/var/lib/downpour", str(directory))
        for name, value in settings_of(service).items()})
    eventually(lambda: sandbox.run(*service["healthcheck"]["test"][1:]), 60)
    shop = "https://shop.localhost"
    eventually(lambda: '"reachable"' in sandbox.run(*curl, f"{shop}/readyz").stdout)
    account = json.dumps({"email": "ann@example.com", "password": "correct horse", "name": "Ann"})
    assert "accessToken" in sandbox.run(*curl, "--json", account, f"{shop}/v1/accounts").stdout


def check_stream(sandbox, service, curl):
    hook = "https://shop.localhost/v1/streams/authorization"
    refused = sandbox.run(*curl, "--json", "{}", "--write-out", "%{http_code}", hook, check=False)
    assert refused.stdout == "404"
    if not MEDIAMTX.exists():
        pytest.skip("the rest needs MediaMTX, which ./Tests/run --long installs")
    sandbox.run("ip", "address", "add", f"{address_of(service)}/32", "dev", "lo")
    sandbox.start(MEDIAMTX, outside(service, service["command"][1]), env=settings_of(service))
    eventually(lambda: '"streams":"reachable"' in sandbox.run(
        *curl, "https://shop.localhost/readyz").stdout, 60)
