"""Clusters whose arbiter is an etcd of three real members."""

import json
import shutil
import signal
import time

import pytest

from backups import back_up, fails, succeeds
from cluster import NAMES, Cluster, free_ports
from etcd_servers import Etcd
from failover import status, wait_suspended, wait_works
from node import downpour, eventually, never
from operators import admin_url
from resp import Closed, Failure
from servers import MariaDB, wait_for_lag
from store_fixtures import make_certificates


@pytest.fixture
def make_etcd(directory):
    made = []

    def make(**options):
        made.append(Etcd(directory, **options))
        return made[-1].start()

    yield make
    for one in made:
        one.kill()


@pytest.fixture
def maria(directory):
    server = MariaDB(directory / "maria", *free_ports(1)).start()
    yield server
    server.kill()


class Shop(Cluster):
    """A cluster with one rain, which remembers what each winner was told."""

    def __init__(self, directory, make_node, etcd, arbiter="etcd", **options):
        self.secret = directory / "etcd-urls"
        self.secret.write_text(etcd.urls)
        self.secret.chmod(0o600)
        super().__init__(directory, make_node, cores=1, replicas=2, shards=8, arbiter=arbiter,
                         env={"DOWNPOUR_ETCD_URLS_FILE": str(self.secret)}, **options)
        self.told = {}
        self.start()
        eventually(lambda: self.call("n1", "RAIN.CREATE", "rain", "AMOUNT", 1_000_000, "COUNT",
                                     10_000, "SLICES", 8, "DURABILITY", "journal"), 30, "the rain")
        self.serves("n1")

    def call(self, name, *words):
        try:
            with self.nodes[name].resp() as resp:
                return resp.call(*words)
        except (Closed, Failure) as failure:
            raise AssertionError(failure) from failure

    def grab(self, name, user):
        return eventually(lambda: self.call(name, "RAIN.GRAB", "rain", user), 60, "a grab")

    def serves(self, name):
        """Earlier winners keep their packets, and 40 new users win."""
        for user, prize in self.told.items():
            assert self.grab(name, user)[:3] == ["repeat", *prize]
        for user in range(len(self.told), len(self.told) + 40):
            outcome, *self.told[user], _ = self.grab(name, user)
            assert outcome in ("granted", "repeat")

    def restart(self, name):
        self.nodes[name].start()
        self.wait_whole()

    def wait_whole(self):
        """Every shard is on its planned nodes, as the running processes."""
        self.wait_linked()
        self.wait_settled()
        succeeds("topology", "apply", self.file, "--admin", admin_url(self.nodes["n1"]))
        self.wait_settled()

    def standing(self):
        done = downpour("cluster", "arbiter", "status", "--json", env=self.env)
        return done.returncode, json.loads(done.stdout)

    def accept(self, *words):
        succeeds("cluster", "arbiter", "accept", *words, env=self.env)
        eventually(lambda: self.standing()[0] == 0, 30, "all reports")


def test_a_node_fails_over_with_tls_and_a_login_while_etcd_loses_its_leader(
        make_etcd, directory, make_node):
    etcd = make_etcd(tls=make_certificates(directory))
    anonymous = etcd.urls
    etcd.require_login()
    shop = Shop(directory, make_node, etcd)
    for urls, code, text in ((etcd.urls.replace(":s3%2C", ":xx%2C"), 77, "check the login"),
                             (anonymous, 77, "check the login"),
                             (etcd.urls.split("?")[0], 69, "check ca=")):
        fails(code, text, "cluster", "arbiter", "status", env={"DOWNPOUR_ETCD_URLS": urls})
    # A change of the password ends the nodes' logins.
    etcd.control("user", "passwd", "downpour", "--interactive=false", typed="s3,new\n")
    shop.secret.write_text(etcd.urls.replace("%2Ccret@", "%2Cnew@"))
    for node in shop.nodes.values():
        node.signal(signal.SIGHUP)
    etcd.control("compact", etcd.statuses()[0]["header"]["revision"])
    eventually(etcd.leader).kill()
    shop.nodes["n3"].kill()
    shop.serves("n2")
    assert not any("s3%2C" in node.log() or "s3," in node.log() for node in shop.nodes.values())


@pytest.mark.long
def test_a_login_may_be_given_before_etcd_requires_it(make_etcd, directory, make_node):
    etcd = make_etcd()
    anonymous = etcd.urls
    etcd.urls = anonymous.replace("://", "://downpour:s3%2Ccret@", 1)
    shop = Shop(directory, make_node, etcd)
    assert shop.standing()[0] == 0
    etcd.urls = anonymous
    etcd.require_login()
    wait_works(shop.nodes["n1"])
    etcd.control("role", "grant-permission", "downpour", "--prefix", "read", "/downpour/")
    wait_suspended(shop.nodes["n1"], "denied", "rights")
    etcd.control("role", "grant-permission", "downpour", "--prefix", "readwrite", "/downpour/")
    shop.nodes["n3"].kill()
    shop.serves("n1")


@pytest.mark.long
def test_a_full_etcd_is_reported_and_probes_do_not_fill_it(make_etcd, directory, make_node):
    etcd = make_etcd(options=["--quota-backend-bytes", 4 << 20])
    shop = Shop(directory, make_node, etcd)
    node = shop.nodes["n1"]
    shop.wait_whole()
    wait_works(node)
    before = etcd.statuses()[0]
    eventually(lambda: etcd.statuses()[0]["raftIndex"] >= before["raftIndex"] + 3, 60, "probes")
    assert etcd.statuses()[0]["header"]["revision"] == before["header"]["revision"]

    with pytest.raises(AssertionError, match="space exceeded"):
        for _ in range(100):
            etcd.control("put", "ballast", typed="x" * 500_000)
    assert "problem: failover" in wait_suspended(node, "full", "alarm disarm")
    code, standing = shop.standing()
    assert code == 1 and "space exceeded" in standing["error"]
    etcd.control("del", "ballast")
    etcd.control("compact", "--physical", max(one["header"]["revision"] for one in etcd.statuses()))
    etcd.control("defrag")
    etcd.control("alarm", "disarm")
    wait_works(node)
    shop.nodes["n3"].kill()
    shop.serves("n1")


@pytest.mark.long
def test_a_member_of_etcd_is_replaced_without_an_acceptance(make_etcd, directory, make_node):
    etcd = make_etcd(tls=make_certificates(directory))
    shop = Shop(directory, make_node, etcd)
    accepted = shop.standing()[1]["accepted"]
    etcd.replace_member(etcd.members[0])
    # Each majority now includes the new member, which is also the first that nodes try.
    etcd.members[1].kill()
    wait_works(shop.nodes["n1"])
    code, standing = eventually(lambda: (one := shop.standing())[0] == 0 and one, 30)
    assert (code, standing["answers"], standing["place"]) == (0, accepted, etcd.members[0].url)
    shop.nodes["n3"].kill()
    shop.serves("n1")
    shop.restart("n3")
    assert "suspended" not in status(shop.nodes["n3"]).stdout


def test_a_node_needs_valid_urls_of_etcd(directory, make_node):
    node = Cluster(directory, make_node, replicas=2, arbiter="etcd").nodes["n1"]
    assert node.launch().wait() == 78 and "members in DOWNPOUR_ETCD_URLS" in node.log()
    node.env["DOWNPOUR_ETCD_URLS"] = "127.0.0.1:2379"
    assert node.launch().wait() == 78 and "URL number 1" in node.log()


@pytest.mark.long
def test_etcd_may_require_a_client_certificate(make_etcd, directory, make_node):
    etcd = make_etcd(tls=make_certificates(directory), checks_clients=True)
    assert Shop(directory, make_node, etcd).standing()[0] == 0
    fails(69, "etcd at", "cluster", "arbiter", "status",
          env={"DOWNPOUR_ETCD_URLS": etcd.urls.split("&")[0]})


@pytest.mark.long
def test_failover_needs_a_majority_of_etcd_and_requests_do_not(make_etcd, directory, make_node):
    etcd = make_etcd()
    shop = Shop(directory, make_node, etcd)
    etcd.members[0].pause()
    shop.nodes["n3"].kill()
    shop.serves("n1")
    etcd.members[0].resume()
    shop.restart("n3")
    for member in etcd.members[1:]:
        member.kill()
    shop.serves("n3")
    fails(69, "etcd at", "cluster", "arbiter", "status", env=shop.env)
    wait_suspended(shop.nodes["n1"], "no_quorum", "a majority")
    shop.nodes["n2"].kill()
    etcd.start(*etcd.members[1:])
    shop.serves("n1")
    assert shop.standing()[0] == 0


@pytest.mark.long
def test_without_the_database_only_proven_logs_are_served(make_etcd, maria, directory, make_node):
    shop = Shop(directory, make_node, make_etcd(), store=maria.url)
    nodes = shop.nodes.values()
    shop.wait_whole()
    maria.kill()
    shop.nodes["n3"].kill()
    killed = time.monotonic()
    shop.serves("n1")
    print(f"all grabs were served {time.monotonic() - killed:.2f} s after the kill")
    # Live replicas have its shards.
    shop.nodes["n3"].start()
    shop.serves("n3")

    # etcd names the processes that shut down cleanly.
    for node in nodes:
        node.signal(signal.SIGTERM)
    for node in nodes:
        node.wait(90)
    shop.start()
    shop.serves("n2")

    # After a crash, only the store can tell the directories from older copies.
    for node in nodes:
        node.kill()
    waiting = shop.nodes["n1"]
    waiting.log_path.unlink()
    for node in nodes:
        node.launch()
    eventually(lambda: "waits for the store to confirm" in waiting.log(), 30, "the wait")
    never(waiting.ready_path.exists, 3)
    waiting.stop(10)
    waiting.launch()
    maria.start()
    for node in nodes:
        node.start_launched()
    shop.serves("n3")
    wait_for_lag(nodes)
    assert maria.number_of("SELECT count(*) FROM v1_claims") == len(shop.told)


@pytest.mark.long
def test_without_the_database_a_clean_restart_costs_no_copy(make_etcd, maria, directory, make_node):
    shop = Shop(directory, make_node, make_etcd(), store=maria.url)
    shop.wait_whole()
    maria.kill()
    for name, other in (("n3", "n1"), ("n1", "n2"), ("n2", "n3")):
        shop.serves(name)
        shop.nodes[name].stop(90)
        shop.serves(other)
        shop.restart(name)

    # After a crash the node needs copies, which have entries that it could not deliver.
    shop.nodes["n3"].kill()
    shop.serves("n1")
    shop.nodes["n3"].start()

    def explained():
        text = status(shop.nodes["n1"]).stdout
        short = shop.seen_by("n1")["short"]
        return short and f"  {short} of them wait for the store" in text
    eventually(explained, 60, "the reason")

    # The entries that n3 made as a primary must come from the journals that the others continued.
    shop.nodes["n3"].kill()
    maria.start()
    shop.wait_settled(["n1", "n2"])
    wait_for_lag([shop.nodes["n1"], shop.nodes["n2"]])
    assert maria.number_of("SELECT count(*) FROM v1_claims") == len(shop.told)


@pytest.mark.long
@pytest.mark.parametrize("token", ["etcd-cluster", "another"])
def test_a_restored_etcd_decides_nothing_until_it_is_accepted(
        token, make_etcd, directory, make_node):
    etcd = make_etcd()
    shop = Shop(directory, make_node, etcd)
    etcd.control("snapshot", "save", directory / "snapshot", at=etcd.members[0])
    shop.nodes["n3"].kill()
    shop.serves("n1")
    shop.restart("n3")
    etcd.replace(directory / "snapshot", token)
    code, before = shop.standing()
    assert code == 1 and before["answers"] != before["accepted"]
    wait_suspended(shop.nodes["n1"], "other_server", "accept")
    shop.serves("n1")
    shop.nodes["n2"].kill()
    eventually(lambda: shop.seen_by("n1")["short"] > 0, 30, "the missing copies")
    assert shop.standing()[1]["revision"] == before["revision"]
    shop.accept("--without", "n2")
    shop.serves("n3")
    shop.restart("n2")
    shop.serves("n2")


@pytest.mark.long
def test_a_backup_replaces_a_lost_etcd_or_the_whole_cluster(make_etcd, directory, make_node):
    etcd = make_etcd()
    shop = Shop(directory, make_node, etcd)
    backup, backed_up = directory / "backup", dict(shop.told)
    back_up(shop.nodes["n1"], backup)
    succeeds("backup", "verify", backup)
    fails(78, "nothing is overwritten", "cluster", "arbiter", "load", backup, env=shop.env)
    shop.nodes["n3"].kill()
    shop.serves("n1")

    etcd.replace()
    wait_suspended(shop.nodes["n1"], "missing", "arbiter load")
    assert shop.nodes["n3"].launch().wait() != 0 and "etcd has no arbiter" in shop.nodes["n3"].log()
    succeeds("cluster", "arbiter", "load", backup, env=shop.env)
    assert shop.standing()[0] == 1
    shop.accept("--without", "n3")
    shop.restart("n3")
    shop.serves("n3")

    shop.env["DOWNPOUR_STORE_URL"] = f"sqlite:{directory}/restored.sqlite"
    shop.secret.write_text(etcd.urls + "?name=restored")
    restore = ["restore", backup, "--store", shop.env["DOWNPOUR_STORE_URL"]]
    for name, node in shop.nodes.items():
        node.kill()
        shutil.rmtree(node.data)
        node.env |= shop.env
        restore += ["--node", name, "--data", node.data]
    fails(64, "with --etcd", *restore)
    fails(78, "nothing is overwritten", *restore, "--etcd", etcd.urls)
    succeeds(*restore, "--etcd", shop.secret.read_text())
    shop.told = backed_up
    shop.start()
    eventually(lambda: shop.call("n2", "RAIN.RESUME", "rain"), 60, "the end of the pause")
    shop.serves("n2")
    assert shop.standing()[0] == 0


@pytest.mark.long
def test_a_running_cluster_moves_its_arbiter_to_etcd(make_etcd, maria, directory, make_node):
    etcd = make_etcd()
    shop = Shop(directory, make_node, etcd, arbiter="store", store=maria.url)
    old_topology = shop.file.read_text()
    shop.file.write_text(old_topology.replace("arbiter: store", "arbiter: etcd"))
    for name in NAMES:
        fails(1, name, "cluster", "arbiter", "move", env=shop.env)
        assert shop.nodes[name].stop(60) == 0
        shop.restart(name)
        shop.serves(name)
    assert shop.standing()[1]["place"].endswith(f":{maria.port}")
    succeeds("cluster", "arbiter", "move", env=shop.env)
    assert shop.standing()[1]["place"] in etcd.urls
    fails(1, "is in etcd", "cluster", "arbiter", "accept", env={"DOWNPOUR_STORE_URL": maria.url})

    maria.kill()
    stale = shop.nodes["n3"]
    stale.kill()
    shop.serves("n1")
    maria.start()
    shop.file.write_text(old_topology)
    assert stale.launch().wait() != 0 and "arbiter is in etcd" in stale.log()


@pytest.mark.long
def test_the_database_need_not_be_fit_to_decide(make_etcd, maria, directory, make_node):
    maria.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 2, GLOBAL sql_safe_updates = 1")
    Shop(directory, make_node, make_etcd(), store=maria.url)
    succeeds("store", "migrate", "--store", maria.url)
