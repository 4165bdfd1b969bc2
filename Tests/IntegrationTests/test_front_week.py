"""A gala's week behind each proxy, from the manual's commands: grow, restart, shrink, restore."""

import collections
import contextlib
import json
import time

import pytest

from audience import Audience
from cluster import free_ports
from front import NAMES, Cluster, Crowd, HTTPLoad, make_proxy, with_rain
from node import downpour, eventually
from servers import MariaDB
from test_observability_prometheus import Prometheus

ADDED = ["n4", "n5"]
# They count what has happened in the last minutes, or measure the machine that runs this test.
TRUE_ON_A_BUSY_MACHINE = {"DownpourSlowReplies", "DownpourLongWait", "DownpourShedding",
                          "DownpourSheddingChat",
                          "DownpourRequestsTimeOut", "DownpourManyErrors"}


class Phones(HTTPLoad):
    PAUSE_SECONDS = 0.03


class Week:
    def __init__(self, stack, directory, make_node, program):
        self.database = MariaDB(directory / "db", *free_ports(1))
        stack.callback(self.database.kill)
        self.cluster = with_rain(Cluster(directory, make_node, replicas=2, env={
            "DOWNPOUR_STORE_URL": self.database.start().url, "DOWNPOUR_ADMIN_TOKEN": "a" * 32}))
        self.proxy = make_proxy(program, directory, self.cluster.network)
        stack.callback(self.proxy.stop)
        self.proxy.export(self.cluster.file)
        self.audience = Audience(self.cluster, self.proxy.start())
        stack.callback(self.audience.close)
        self.prometheus = Prometheus(
            directory / "prometheus", [node.ready["admin"] for node in self.cluster.nodes.values()])
        stack.callback(self.prometheus.kill)
        self.first_file = self.cluster.file.read_text()
        self.fullest = []

    def await_health(self):
        def is_healthy():
            time.sleep(1)
            return self.cluster.run("topology", "status") and self.cluster.run("cluster", "status")
        eventually(is_healthy, 120, "a settled and healthy cluster")

    def apply(self):
        self.cluster.run("topology", "apply", self.cluster.file)
        self.proxy.follow(self.cluster)
        self.cluster.run("topology", "export", "prometheus", self.cluster.file,
                         "--to", self.prometheus.directory)

    def balance(self):
        self.cluster.run("cluster", "balance")
        counts = self.audience.by_node()
        self.fullest.append(max(counts.values()) * len(self.cluster.names) / counts.total())

    def grow(self):
        for name in ADDED:
            self.cluster.join(name)
        self.apply()
        self.await_health()
        self.balance()

    def restart_each_node(self):
        for node in self.cluster.nodes.values():
            assert node.stop() == 0
            node.start()
            self.await_health()
            self.audience.add(10, "gala")
        self.balance()

    def shrink(self):
        self.cluster.file.write_text(self.first_file)
        self.apply()
        for name in ADDED:
            assert self.cluster.nodes[name].stop() == 0
            self.cluster.names.remove(name)
        self.await_health()
        self.balance()

    def restore(self, dump):
        self.database.sql("SET GLOBAL read_only = 1")
        self.database.restore(dump)
        self.database.sql("SET GLOBAL read_only = 0")
        accepted = downpour("cluster", "arbiter", "accept", env=self.cluster.env)
        assert accepted.returncode == 0, accepted.stderr
        eventually(lambda: not downpour(
            "cluster", "arbiter", "status", env=self.cluster.env).returncode, what="all reports")
        disks = [word for name in ADDED for word in ("--data", self.cluster.nodes[name].data)]
        eventually(lambda: self.cluster.run("store", "feed", "--store", self.database.url, *disks),
                   120, "the feed")
        self.await_health()
        assert self.cluster.nodes["n3"].stop() == 0
        self.cluster.nodes["n3"].start()
        self.await_health()

    def lost_writes(self, told):
        with self.cluster.resp("n2") as connection:
            return [user for user, (packet, fen) in told.items()
                    if connection.call("RAIN.GRAB", "rain", user)[:3] != ["repeat", fen, packet]]

    def viewers_without_the_last_event(self):
        data = {"type": "goodbye"}
        with self.cluster.resp("n1") as connection:
            connection.call("ROOM.PUBLISH", "gala", "last", json.dumps(data))
        return what_remains(lambda: [fan for fan in self.audience.fans if not fan.has_seen(data)])

    def untrue_alerts(self):
        """Also those that are only pending, since the test is shorter than most rules wait."""
        up = self.prometheus.get("query", query='up{job="downpour"} == 1')["result"]
        labels = [alert["labels"] for alert in self.prometheus.get("alerts")["alerts"]]
        return ([] if len(up) == len(NAMES) else ["some nodes are not scraped"]) + [
            one for one in labels
            if one["alertname"] not in TRUE_ON_A_BUSY_MACHINE and one.get("limit") != "disk"]


def what_remains(problems):
    with contextlib.suppress(AssertionError):
        eventually(lambda: not problems(), 60)
    return problems()


@pytest.mark.long
@pytest.mark.load
@pytest.mark.parametrize("program", ["nginx", "haproxy"])
def test_a_galas_week(directory, make_node, capsys, program):
    with contextlib.ExitStack() as stack:
        week = Week(stack, directory, make_node, program)
        week.audience.add(300, "gala")
        with Crowd([Phones(1, week.proxy)]) as crowd:
            first_day = week.database.dump()
            week.grow()
            week.restart_each_node()
            week.shrink()
            week.restore(first_day)
            week.audience.add(45, "gala")
            crowd.wait(100)
        fans, told = week.audience.fans, crowd.told()
        lost, alerts = week.lost_writes(told), what_remains(week.untrue_alerts)
        rejections = collections.Counter(status for fan in fans for status in fan.rejections)
        locked_out = {*week.viewers_without_the_last_event(),
                      *(fan for fan in fans if len(fan.rejections) > 1)}
        with capsys.disabled():
            print(f"\n{program}: acknowledged writes lost: {len(lost)} of {len(told)}"
                  f"\n  viewers locked out: {len(locked_out)} of {len(fans)}"
                  f" (rejected handshakes: {dict(rejections)})\n  untrue alerts: {len(alerts)}"
                  "\n  the fullest node against its share, after each balance: "
                  + ", ".join(f"{ratio:.2f}" for ratio in week.fullest))
        eventually(lambda: week.database.number_of("SELECT COUNT(*) FROM v1_claims") == len(told),
                   60, "a row for every grab")
        week.cluster.run("audit")
        week.cluster.run("cluster", "stop")
        assert [week.cluster.nodes[name].wait() for name in NAMES] == [0, 0, 0]
        assert (lost, len(locked_out), alerts) == ([], 0, [])
        assert max(week.fullest) <= 1.2
