"""A database or an etcd that runs and is unwell stops no shard, and is not made worse."""

import contextlib
import itertools
import json
import signal
import time

import pytest

from cluster import NAMES, Cluster, free_ports
from etcd_servers import Etcd
from failover import status, wait_suspended, wait_works
from node import eventually, never
from resp import Closed, Connection, Failure, encode
from rooms import metric
from servers import MariaDB, wait_for_lag
from test_replicas import insist

SESSIONS = "SELECT id FROM information_schema.processlist WHERE user = 'dp'"
long = pytest.mark.long


class Site:
    def __init__(self, directory, make_node, stack, arbiter="store", replicas=2, shards=8, **env):
        self.users, self.shards = itertools.count(1), shards
        self.maria = MariaDB(directory / "maria", *free_ports(1))
        stack.callback(self.maria.kill)
        self.maria.start()
        if arbiter == "etcd":
            self.etcd = Etcd(directory)
            stack.callback(self.etcd.kill)
            env["DOWNPOUR_ETCD_URLS"] = self.etcd.start().urls
        self.cluster = Cluster(directory, make_node, cores=2, replicas=replicas, shards=shards,
                               store=self.maria.url, arbiter=arbiter, env=env).start()
        self.first, _, self.third = self.cluster.nodes.values()
        eventually(lambda: self.first.request("GET", "/v1/topology", listener="admin").json()[
            "settled"] == shards, 120, "every shard in its place")
        with self.first.resp() as connection:
            insist(connection, f"RAIN.CREATE rain AMOUNT 1000000 COUNT 1000000 SLICES {shards}")
        self.wait_served()
        wait_for_lag(self.cluster.nodes.values())
        wait_works(self.first)

    def serves(self):
        """Whether enough new users win to reach nearly every shard."""
        requests = [encode("RAIN.GRAB", "rain", next(self.users)) for _ in range(4 * self.shards)]
        with contextlib.suppress(Closed, OSError), \
                Connection(self.first.port("resp"), timeout=1) as connection:
            connection.send(b"".join(requests))
            return not any(isinstance(connection.read(), Failure) for _ in requests)
        return False

    def wait_served(self):
        began = time.monotonic()
        eventually(self.serves, 60, "grants on all shards")
        return time.monotonic() - began

    def pause_third(self, until=lambda: time.sleep(2)):
        self.third.signal(signal.SIGSTOP)
        try:
            self.serves()
            until()
        finally:
            self.third.signal(signal.SIGCONT)

    def disconnect(self):
        for [number] in self.maria.sql(SESSIONS):
            with contextlib.suppress(AssertionError):
                self.maria.sql(f"KILL {number}")

    @contextlib.contextmanager
    def sick(self, fault):
        with contextlib.ExitStack() as cure:
            if fault == "locked":
                cure.callback(self.maria.hold("FLUSH TABLES WITH READ LOCK").communicate)
            if fault == "denied":
                self.maria.sql("REVOKE INSERT, UPDATE ON dp.* FROM dp@'127.0.0.1'")
                cure.callback(self.disconnect)
                cure.callback(self.maria.sql, "GRANT ALL ON dp.* TO dp@'127.0.0.1'")
                self.disconnect()
            if fault == "full":
                for table in ("arbiter_cluster", "arbiter_configurations"):
                    cure.enter_context(self.rejecting(table, "TRUE", 1114))
            hanging = self.etcd.members if fault == "etcd" else [self.maria] * (fault == "hung")
            for server in hanging:
                server.pause()
                cure.callback(server.resume)
            yield

    @contextlib.contextmanager
    def rejecting(self, table, condition, code):
        self.maria.sql(
            f"DELIMITER //\nCREATE TRIGGER sick_{table} BEFORE UPDATE ON {table} FOR EACH ROW "
            f"IF {condition} THEN SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = {code}; END IF//", "dp")
        yield
        self.maria.sql(f"DROP TRIGGER sick_{table}", "dp")

    def rates(self, seconds):
        """Each node's statements and new connections in a second."""
        def counts():
            return [int(value) for _, value in self.maria.sql(
                "SHOW GLOBAL STATUS WHERE variable_name IN ('Connections', 'Questions')")]
        began, before = time.monotonic(), counts()
        time.sleep(seconds)
        connections, statements = (
            (late - early) / (time.monotonic() - began) / 3 for early, late in zip(
                before, counts(), strict=True))
        print(f"{statements:.1f} statements and {connections:.2f} connections a second")
        return statements, connections


@pytest.fixture
def make_site(directory, make_node):
    with contextlib.ExitStack() as stack:
        yield lambda **options: Site(directory, make_node, stack, **options)


@pytest.mark.parametrize(("fault", "replicas"), [
    pytest.param(*case, marks=() if case == ("locked", 2) else long)
    for case in itertools.product(["locked", "denied", "full", "hung", "etcd"], [2, 3])])
def test_a_node_that_pauses_serves_again_while_the_fault_lasts(make_site, fault, replicas):
    site = make_site(arbiter="etcd" if fault == "etcd" else "store", replicas=replicas)
    with site.sick(fault):
        # It leads some shards, and is the backup of others.
        site.pause_third()
        print(f"served {site.wait_served():.1f} s after the pause")
    site.third.kill()
    print(f"failed over {site.wait_served():.1f} s after the cure")


@long
@pytest.mark.parametrize("replicas", [2, 3])
def test_a_proposal_that_certainly_failed_is_withdrawn(make_site, replicas):
    site = make_site(replicas=replicas)
    # Probes succeed, and changes fail as if their wait for a lock had ended.
    with site.rejecting("arbiter_configurations", "NEW.epoch > OLD.epoch", 1205):
        site.pause_third(lambda: eventually(lambda: stopped(site.first, "awaits_arbiter"), 60))
        print(f"served {site.wait_served():.1f} s after the pause")
    wait_works(site.first)


def stopped(node, reason):
    told = node.request("GET", "/v1/status", listener="admin").json()
    return [shard for one in told["stopped"] if one["reason"] == reason for shard in one["shards"]]


@long
def test_a_proposal_without_an_outcome_is_named_and_counted(make_site):
    site = make_site()
    # A node does not rely on a rollback after this error.
    with site.rejecting("arbiter_configurations", "NEW.epoch > OLD.epoch", 1114):
        site.pause_third(lambda: eventually(lambda: stopped(site.first, "awaits_arbiter"), 60))
        eventually(lambda: stopped(site.third, "no_lease"), 60, "the old primary's finding")
        for node in (site.first, site.third):
            assert metric(node, "downpour_unserved_shards") > 0
        told = status(site.first)
        assert told.returncode == 1 and "not decided" in told.stdout
    site.wait_served()
    wait_works(site.first)


@long
def test_sessions_do_not_pile_up_behind_a_dump(make_site):
    """Only Oracle's MySQL keeps a waiting session whose client has gone."""
    site = make_site()
    tables = [f"dp.{name} READ LOCAL" for [name] in site.maria.sql(
        "SELECT table_name FROM information_schema.tables "
        "WHERE table_schema = 'dp' AND table_type = 'BASE TABLE'")]
    dump = site.maria.hold("LOCK TABLES " + ", ".join(tables))
    wait_suspended(site.first, "locked", "end the transaction")
    never(lambda: site.serves() and len(site.maria.sql(SESSIONS)) > 6 * len(NAMES), 45)
    print(f"{len(site.maria.sql(SESSIONS))} sessions")
    dump.communicate()
    wait_works(site.first)


@long
@pytest.mark.parametrize("fault", ["read_only", "denied"])
def test_a_failing_database_is_asked_seldom(make_site, fault):
    site = make_site(shards=64)
    with site.sick(fault):
        if fault == "read_only":
            site.maria.sql("SET GLOBAL read_only = 1")
            site.disconnect()
        wait_suspended(site.first, fault, "")
        site.pause_third(lambda: time.sleep(8))
        statements, connections = site.rates(15)
    assert statements <= 20 and connections <= 1


@long
def test_a_zone_with_the_leader_of_etcd_fails_over(make_site):
    site = make_site(arbiter="etcd")
    site.etcd.leader().pause()
    site.third.kill()
    print(f"failed over after {site.wait_served():.1f} s")


@long
def test_status_names_the_password_that_new_copies_wait_for(make_site):
    site = make_site()
    site.maria.sql("ALTER USER dp@'127.0.0.1' IDENTIFIED BY 'changed'")
    assert site.serves()
    site.third.kill()
    site.wait_served()

    def explains():
        told = status(site.first).stdout
        assert "wait for the store" in told and "Correct it in DOWNPOUR_STORE_URL" in told, told
        return True
    eventually(explains, 60, "the remedy")
    site.maria.sql("ALTER USER dp@'127.0.0.1' IDENTIFIED BY 'secret'")
    site.cluster.wait_settled(["n1", "n2"])


def test_a_node_that_cannot_be_asked_is_not_called_healthy(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8)
    # It listens elsewhere than the topology says.
    cluster.ports["n3"]["admin"] = 0
    cluster.nodes["n3"] = cluster.make("n3", cores=1)
    first = cluster.start().nodes["n1"]

    def says_so():
        told = status(first)
        assert "healthy" not in told.stdout and "failover works" in told.stdout
        assert "n3, whose health" in told.stdout and "fewer" not in told.stdout
        return told.returncode == 1
    eventually(says_so, 60, "the status")
    assert json.loads(status(first, "--json").stdout)["unasked"] == ["n3"]
