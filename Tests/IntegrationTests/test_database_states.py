"""MariaDB and MySQL as they are run: passing states, moves, readers, certificates and URLs.

`./Tests/run --long` runs this file a second time, with MySQL.
"""

import json
import re
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import time
from contextlib import closing
from pathlib import Path

import pytest

import wallets
from cluster import KEY, Cluster, free_ports
from failover import status, wait_suspended, wait_works
from node import ROOT, downpour, eventually
from releases import previous_binary
from resp import Failure
from servers import ORACLE, SEES_APPLIERS, MariaDB, program
from store_fixtures import ReadSplitter, Relay, make_certificates
from test_wallets_closings import await_closings

WAITS = "waits for the arbiter"


@pytest.fixture(scope="module")
def server():
    """One server with TLS. Tests leave its global variables as they were."""
    path = Path(tempfile.mkdtemp(prefix="dp-", dir="/var/tmp"))
    files = make_certificates(path)
    made = MariaDB(path / "db", free_ports(1)[0], options=[
        f"--ssl-ca={files.ca}", f"--ssl-cert={files.cert}", f"--ssl-key={files.key}"]).start()
    made.files = files
    yield made
    made.kill()
    shutil.rmtree(path, ignore_errors=True)


@pytest.fixture
def database(server):
    server.sql("DROP DATABASE dp; CREATE DATABASE dp")
    return server


@pytest.fixture
def make_database(directory):
    """Makes further servers, not started."""
    made = []

    def make(number):
        taken = {one.port for one in made}
        port = next(port for port in reversed(free_ports(40)) if port not in taken)
        made.append(MariaDB(directory / f"db-{len(made)}", port, number))
        return made[-1]

    yield make
    for one in made:
        one.kill()


@pytest.fixture
def member(directory, make_node):
    """Makes the only node of a cluster whose arbiter is at a URL."""
    def make(url, **settings):
        bus, = free_ports(1)
        file = directory / "topology.yaml"
        file.write_text(
            "version: 1\ncluster: test\nshards: 4\nreplicas: 1\narbiter: store\nregions:\n"
            "  - name: here\n    nodes:\n"
            f"      - {{name: test-1, zone: a, host: 127.0.0.1, bus: {bus}}}\n")
        return make_node("--topology", file, "--bus", f"127.0.0.1:{bus}",
                         env={"DOWNPOUR_STORE_URL": url, "DOWNPOUR_CLUSTER_KEY": KEY, **settings})
    return make


def url_of(*ports, account="dp:secret", query=""):
    return f"mysql://{account}@{','.join(f'127.0.0.1:{port}' for port in ports)}/dp{query}"


def arbiter(url, *words):
    return downpour("cluster", "arbiter", *words, env={"DOWNPOUR_STORE_URL": url})


def standing(url):
    answer = arbiter(url, "status", "--json")
    assert answer.stdout, answer.stderr
    return answer.returncode, json.loads(answer.stdout)["answers"]


def grant(node, server, user):
    """Grants a packet, and waits for its row."""
    def granted():
        try:
            with node.resp() as resp:
                resp.call("RAIN.CREATE", "r", "AMOUNT", 1000, "COUNT", 100, "SLICES", 4)
                return resp.call("RAIN.GRAB", "r", user)[0] in ("granted", "repeat")
        except Failure as failure:
            if failure.code not in ("TRYAGAIN", "UNKNOWN"):
                raise
            return False
    eventually(lambda: node.request("GET", "/readyz").status == 200, 30, "readiness")
    eventually(granted, 30, "a grant")
    eventually(lambda: server.number_of(f"SELECT count(*) FROM claims WHERE user = {user}") == 1,
               30, "the claim's row")


def wait_for_log(node, text):
    eventually(lambda: text in node.log() or not node.alive(), 30, text)
    assert node.alive()
    assert WAITS in node.log()


@pytest.mark.long
def test_a_starting_node_outlives_one_passing_state_after_another(database, member):
    read_only = "transaction_read_only" if ORACLE else "tx_read_only"
    with Relay(database.port) as relay:
        relay.drops_tls = True
        node = member(url_of(relay.port, query="?tls=required")).launch()
        wait_for_log(node, "TLS handshake was interrupted")
        try:
            database.sql("SET GLOBAL read_only = 1")
            relay.drops_tls = False
            wait_for_log(node, "(read_only is on)")
            database.sql(f"SET GLOBAL {read_only} = 1, GLOBAL read_only = 0")
            wait_for_log(node, f"({read_only} is on)")
            database.sql(f"SET SESSION {read_only} = 0;"
                         "ALTER USER dp@'127.0.0.1' WITH MAX_CONNECTIONS_PER_HOUR 1")
            wait_for_log(node, "max_connections_per_hour")
        finally:
            database.sql(f"SET GLOBAL {read_only} = 0, GLOBAL read_only = 0")
            database.sql("ALTER USER dp@'127.0.0.1' WITH MAX_CONNECTIONS_PER_HOUR 0")
        grant(node.start_launched(), database, 1)


@pytest.mark.long
def test_a_node_that_goes_silent_while_it_makes_the_tables_holds_up_no_other(database, make_node):
    def holds_lock():
        return database.number_of(
            "SELECT is_used_lock('downpour.dp.schema_migrations') IS NOT NULL")

    env = {"DOWNPOUR_STORE_URL": url_of(database.port)}
    silent, other = make_node(name="silent", env=env), make_node(name="other", env=env)
    # Its first change of the schema waits for as long as this client lives.
    blocker = database.hold("FLUSH TABLES WITH READ LOCK")
    try:
        silent.launch()
        eventually(holds_lock, 30, "the lock of the schema")
        silent.signal(signal.SIGSTOP)
    finally:
        blocker.communicate()
    other.start()
    eventually(lambda: not holds_lock(), 60, "the end of the lock")
    grant(other, database, 1)


def test_a_host_that_drops_handshakes_is_passed_over(database):
    with Relay(database.port) as relay:
        relay.drops_tls = True
        assert arbiter(url_of(relay.port, query="?tls=required"), "status").returncode == 69
        assert standing(url_of(relay.port, database.port, query="?tls=required"))[0] == 0
        assert relay.dropped > 1


def test_wrong_settings_still_end_a_starting_node(database, member):
    closed, = free_ports(1)
    files = database.files
    for url, code in [
        (url_of(database.port, account="dp:wr0ng"), 77),
        (url_of(database.port, closed, account="dp:wr0ng"), 77),
        (url_of(database.port, query="?tls=verify"), 69),
        (url_of(database.port, query=f"?cert={files.cert}&key={files.ca_key}"), 69),
        (url_of(database.port, query="?cert=/no/such/file"), 78),
        (url_of(database.port, query="?tsl=verify"), 78),
    ]:
        node = member(url).launch()
        assert node.wait() == code, url
        assert "wr0ng" not in node.log()


def test_client_certificates_passwords_and_jdbc_urls(database):
    files, password = database.files, "p/a?s#s@w:o rd"
    database.sql(f"CREATE USER strict@'127.0.0.1' IDENTIFIED BY '{password}' REQUIRE X509;"
                 f"GRANT {SEES_APPLIERS} ON *.* TO strict@'127.0.0.1';"
                 "GRANT ALL ON dp.* TO strict@'127.0.0.1'")
    url = url_of(database.port, account=f"strict:{password}", query=f"?ca={files.ca}")
    refused = arbiter(url, "status")
    assert refused.returncode == 77 and "cert=" in refused.stderr
    assert standing(f"{url}&cert={files.cert}&key={files.key}")[0] == 0
    assert standing(
        f"jdbc:mysql://127.0.0.1:{database.port}/dp?serverTimezone=Asia/Shanghai&useSSL=true"
        "&characterEncoding=utf8&user=dp&password=secret")[0] == 0


@pytest.mark.long
def test_error_1020_is_retried_on_the_same_connection(database, start_node):
    if not ORACLE:
        database.sql("SET GLOBAL innodb_snapshot_isolation = ON")
    node = start_node(env={"DOWNPOUR_STORE_URL": database.url})
    grant(node, database, 1)
    # The counter belongs to the connection and survives a rollback.
    database.sql("""
        CREATE TABLE attempts (count INT);
        DELIMITER //
        CREATE TRIGGER conflict BEFORE INSERT ON claims FOR EACH ROW BEGIN
            SET @attempts = coalesce(@attempts, 0) + 1;
            IF @attempts < 4 THEN
                SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1020, MESSAGE_TEXT = 'Record has changed';
            END IF;
            INSERT INTO attempts VALUES (@attempts);
        END//""", "dp")
    grant(node, database, 2)
    assert database.sql("SELECT count FROM attempts", "dp") == [["4"]]


@pytest.mark.long
def test_a_reader_like_auroras_is_passed_over(database, make_database, member):
    reader = make_database(2).start()
    reader.stop()
    reader.options = ["--innodb-read-only=1"]
    reader.start(creates_account=False)
    assert reader.sql("SELECT @@read_only + 0, @@innodb_read_only + 0") == [["0", "1"]]
    grant(member(url_of(reader.port, database.port)).start(), database, 1)


def restart_elsewhere(server, port):
    """MariaDB derives its server_uid from the MAC address and the port: either changes it."""
    server.stop()
    server.port = port
    server.start()


@pytest.mark.long
def test_the_same_data_keeps_its_identity_and_a_copy_does_not(make_database):
    server = make_database(1).start()
    code, name = standing(server.url)
    assert code == 0
    founded = time.time()
    # Chosen together: a later call could return a port that the server has had.
    *ports, last_port = free_ports(3)
    for port in ports:
        restart_elsewhere(server, port)
        assert ORACLE or server.sql("SELECT @@server_uid") != [[name]]
        assert standing(url_of(port)) == (0, name)

    # The same files, copied back to the same directory, under yet another name.
    server.stop()
    eventually(lambda: time.time() > founded + 1.1, what="a later second for the files' times")
    data = server.directory / "data"
    data.rename(server.directory / "backup")
    shutil.copytree(server.directory / "backup", data, ignore=shutil.ignore_patterns("auto.cnf"))
    restart_elsewhere(server, last_port)
    url = url_of(server.port)
    code, other = standing(url)
    assert code == 1 and other != name
    assert arbiter(url, "accept", "--expect", other).returncode == 0
    assert standing(url) == (0, other)


@pytest.mark.long
@pytest.mark.skipif(bool(ORACLE), reason="replication is set up in MariaDB's dialect")
def test_a_running_node_finds_the_promoted_replica_and_waits_for_acceptance(make_database, member):
    old, new = make_database(1).start(), make_database(2).start()
    new.follow(old)
    url = url_of(old.port, new.port)
    node = member(url, DOWNPOUR_ACCEPT_SWITCHOVER="false").start()
    grant(node, new, 1)
    old.sql("SET GLOBAL read_only = 1")
    new.sql("STOP SLAVE; SET GLOBAL read_only = 0")
    wait = "cluster arbiter accept"
    eventually(lambda: wait in node.log(), 30, "the node notices the other server")
    assert standing(url)[0] == 1
    grant(node, new, 2)
    assert arbiter(url, "accept").returncode == 0
    eventually(lambda: standing(url)[0] == 0, 30, "the node has reported")


@pytest.mark.long
def test_a_cluster_fails_over_after_its_database_has_moved(make_database, directory, make_node):
    server, elsewhere = make_database(1).start(), make_database(1).port
    cluster = Cluster(directory, make_node, replicas=2, store=url_of(server.port, elsewhere))
    cluster.start().wait_settled()
    grant(cluster.nodes["n1"], server, 1)
    restart_elsewhere(server, elsewhere)
    cluster.nodes["n3"].kill()
    cluster.wait_settled(among=["n1", "n2"])
    for user in range(2, 20):
        grant(cluster.nodes["n1"], server, user)


@pytest.mark.long
def test_nodes_of_two_releases_fail_over_at_one_arbiter(database, directory, make_node):
    cluster = Cluster(directory, make_node, replicas=2, shards=16, store=database.url)
    cluster.nodes["n2"].binary = previous_binary()
    cluster.start()
    grant(cluster.nodes["n1"], database, 1)
    assert arbiter(database.url, "accept").returncode == 0
    eventually(lambda: standing(database.url)[0] == 0, 30, "all nodes have reported")
    cluster.nodes["n3"].kill()
    held_by_n3 = "SELECT count(*) FROM arbiter_configurations WHERE members REGEXP '(^| )2[.]'"
    eventually(lambda: database.number_of(held_by_n3) == 0, 30, "the failover")
    for user in range(2, 10):
        grant(cluster.nodes[f"n{1 + user % 2}"], database, user)


@pytest.mark.long
def test_a_node_without_ddl_rights_starts_on_the_printed_sql(database, member):
    printed = downpour("store", "migrate", "--print", "--store", database.url)
    database.restore(printed.stdout.encode())
    database.sql("CREATE USER app@'127.0.0.1' IDENTIFIED BY 'x';"
                 "GRANT SELECT, INSERT, UPDATE, DELETE ON dp.* TO app@'127.0.0.1';"
                 f"GRANT {SEES_APPLIERS} ON *.* TO app@'127.0.0.1';"
                 "SET GLOBAL sql_safe_updates = 1")
    url = url_of(database.port, account="app:x")
    try:
        grant(member(url).start(), database, 1)
    finally:
        database.sql("SET GLOBAL sql_safe_updates = 0")
    assert arbiter(url, "status").returncode == 0
    database.sql("REVOKE INSERT ON dp.* FROM app@'127.0.0.1'")
    denied = arbiter(url, "status")
    assert denied.returncode == 1 and "INSERT command denied" in denied.stdout, denied.stderr


@pytest.mark.long
def test_a_database_that_may_forget_is_no_arbiter(database, member):
    database.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 2")
    try:
        node = member(database.url).launch()
        assert node.wait(60) == 75 and "innodb_flush_log_at_trx_commit" in node.log()
    finally:
        database.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 1")


@pytest.mark.long
def test_status_notices_a_held_row_and_a_server_without_connections(database, member):
    node = member(database.url).start()
    wait_works(node)
    held = [database.hold("BEGIN; UPDATE dp.arbiter_configurations SET epoch = 0 WHERE shard = 3")]
    try:
        wait_suspended(node, "locked", "")
        held.pop().communicate()
        wait_works(node)
        held += [database.hold("DO 1") for _ in range(30)]
        assert "warning" not in status(node).stdout
        database.sql("SET GLOBAL max_connections = 30")
        assert any("restarts cannot connect" in status(node).stdout for _ in range(5))
    finally:
        for client in held:
            client.communicate()
        database.sql("SET GLOBAL max_connections = 151")


@pytest.mark.long
def test_a_proxy_may_send_no_query_to_a_replica(database, member):
    with ReadSplitter(database.port) as proxy:
        node = member(url_of(proxy.port, query="?pipeline=off"))
        node.options += ["--closing-interval", "1s"]
        grant(node.start(), database, 1)
        wallets.fund(node, 500, "user:1")
        await_closings(node)
        assert any("FROM postings" in sql for sql in proxy.primary)
        assert proxy.replica == []


@pytest.mark.long
def test_the_manuals_dump_can_be_loaded(database, member):
    name = "mysqldump" if ORACLE else "mariadb-dump"
    tool = Path(ORACLE).with_name(name) if ORACLE else program(name)
    page = (ROOT / "Sources/Manual/operating/Backup.md").read_text()
    options = re.search(f"^{name} (.*) downpour >", page, re.MULTILINE)[1].split()
    node = member(database.url).start()
    grant(node, database, 1)
    node.kill()
    claims = database.sql("SELECT * FROM dp.v1_claims")
    dump = subprocess.run([tool, *database.client[1:], *options, "dp"], check=True,
                          capture_output=True).stdout
    database.sql("DROP DATABASE dp; CREATE DATABASE dp")
    database.restore(dump)
    assert database.sql("SELECT * FROM dp.v1_claims") == claims


@pytest.mark.long
def test_a_new_node_has_its_tables_and_the_manuals_queries_use_an_index(database, start_node):
    page = (ROOT / "Sources/Manual/reference/Store.md").read_text().partition("### One day")[0]
    claims, postings = re.findall(r"^SELECT .*?;", page, re.MULTILINE | re.DOTALL)
    with closing(sqlite3.connect(start_node().data / "store.sqlite")) as store:
        assert "claims_by_pool" in str(store.execute(f"EXPLAIN QUERY PLAN {claims}").fetchall())
    explain = "EXPLAIN FORMAT=TRADITIONAL"
    node = start_node(name="other", env={"DOWNPOUR_STORE_URL": database.url})
    wallets.fund(node, 5, *[f"user:{number}" for number in range(50)])
    eventually(lambda: database.number_of("SELECT count(*) FROM postings") == 100)
    assert "claims_by_pool" in database.sql(f"{explain} {claims}", "dp")[0]
    [[first, end]] = database.sql("SELECT min(posted_at), max(posted_at) + 1 FROM dp.postings")
    assert len(database.sql(f"SET @from_ms = {first}, @to_ms = {end}; {postings}", "dp")) == 100
    plan = database.sql(f"SET @from_ms = 1, @to_ms = {first}; {explain} {postings}", "dp")
    assert "range" in plan[0] and "postings_by_transfer" in plan[0]
