"""`downpour init` rejects the servers on which its nodes would not work. All are on loopback."""

import shutil

import pytest
import yaml

from cluster import free_ports
from etcd_servers import Etcd
from front import own_network
from node import downpour
from redis_fixtures import Servers
from servers import MariaDB
from store_fixtures import make_certificates
from test_deploy_files import settings_in

ROWS = "SELECT, INSERT, UPDATE, DELETE"


@pytest.fixture
def maria(directory):
    server = MariaDB(directory / "maria", free_ports(1)[0]).start()
    yield server
    server.kill()


@pytest.fixture
def init(directory, maria):
    def run(*options, status=0):
        """Returns the errors and warnings."""
        home = directory / "live"
        shutil.rmtree(home, ignore_errors=True)
        result = downpour("init", home, "--hosts", own_network() + ".11", "--cores", 1,
                          "--store", maria.url, *options)
        assert (result.returncode, home.exists()) == (status, status == 0), result.stderr
        return result.stderr
    return run


def test_the_database_is_checked_and_the_remedy_works(maria, init):
    def grant(rights):
        maria.sql("REVOKE ALL ON dp.* FROM dp@'127.0.0.1';"
                  f"GRANT {rights} ON dp.* TO dp@'127.0.0.1'")

    maria.sql("SET GLOBAL read_only = 1")
    assert "name the primary's endpoint" in init(status=78)
    maria.sql("SET GLOBAL read_only = 0, GLOBAL innodb_flush_log_at_trx_commit = 2")
    said = init(status=78)
    assert "to 1," in said and "--etcd" in said
    maria.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 1")
    maria.sql("REVOKE SLAVE MONITOR ON *.* FROM dp@'127.0.0.1'")
    assert "run GRANT SLAVE MONITOR, PROCESS ON *.* TO" in init(status=78)
    maria.sql("GRANT SLAVE MONITOR, PROCESS ON *.* TO dp@'127.0.0.1'")
    needed = ["INSERT", "UPDATE", "DELETE", "CREATE", "ALTER", "CREATE VIEW", "DROP"]
    for missing in needed:
        grant(", ".join({"SELECT", *needed} - {missing}))
        assert f"lacks {missing} on" in init(status=78)
    grant(", ".join(["SELECT", *needed]))
    init()
    assert maria.sql("SHOW TABLES", "dp") == []
    assert downpour("store", "migrate", "--store", maria.url).returncode == 0

    maria.sql("DROP DATABASE dp; CREATE DATABASE dp")
    grant(ROWS)
    assert "store migrate --print" in init(status=78)
    maria.restore(downpour("store", "migrate", "--print", "--store", maria.url).stdout.encode())
    init()
    grant("SELECT")
    assert "lacks INSERT, UPDATE, DELETE on" in init(status=78)


def test_redis_is_checked(directory, init):
    with Servers(directory) as servers:
        good = servers.start()
        for options, status, message in [
            (["--maxmemory", "32mb", "--maxmemory-policy", "allkeys-lru"], 78, "noeviction"),
            (["--rename-command", "EVAL", ""], 78, "allows EVAL"),
            (["--rename-command", "EVALSHA", ""], 78, "allows EVAL"),
            (["--replicaof", "127.0.0.1", good.port], 75, "not ready"),
        ]:
            assert message in init("--redis", servers.start(*options).url, status=status)
        init("--redis", good.url, "--no-event-stream")
        assert settings_in(directory / "live/secrets.env")["DOWNPOUR_EVENT_STREAM"] == "off"
        assert good.client.keys() == []
        for command in ("xadd", "hset", "del"):
            good.client.execute_command("ACL", "SETUSER", "default", "+@all", f"-{command}")
            assert "hashes and streams" in init("--redis", good.url, status=78)
            assert good.client.keys() == []
        good.client.execute_command("ACL", "SETUSER", "default", "-@scripting")
        assert "ACL" in init("--redis", good.url, status=77)


@pytest.mark.long
def test_etcd_becomes_the_arbiter(directory, request, maria, init):
    files, home = make_certificates(directory), directory / "live"
    etcd = Etcd(directory, tls=files)
    request.addfinalizer(etcd.kill)
    urls = etcd.endpoints.replace(",", "?ca={},", 1)
    assert "--etcd" in init("--etcd", urls.format(files.ca), status=69)
    etcd.start()
    maria.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 2")
    init("--etcd", urls.format(files.ca))
    assert etcd.control("get", "--prefix", "/") == ""
    assert yaml.safe_load((home / "topology.yaml").read_text())["arbiter"] == "etcd"
    assert settings_in(home / "secrets.env")["DOWNPOUR_ETCD_URLS"] == urls.format(
        "/etc/downpour/tls/etcd-ca.pem")
    checked = downpour("node", "--check-config", "--topology", home / "topology.yaml",
                       "--name", "n1", "--cluster-tls", "off",
                       env=settings_in(home / "operator.env"))
    assert checked.returncode == 0, checked.stderr
