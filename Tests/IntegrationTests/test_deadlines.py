"""Every request gets a reply in time, on every listener, and a balancer can tell who serves."""

import contextlib
import json
import sqlite3
import subprocess
import time
from pathlib import Path

import pytest

import raw_http
import rooms
import tokens
from cluster import NAMES, Cluster, free_ports
from node import downpour, eventually
from resp import Failure, encode
from room_fixtures import start_cluster
from servers import MariaDB
from viewer import Refused, Viewer


def outcome(reply):
    """The first word of a RESP reply."""
    if isinstance(reply, Failure):
        return reply.code
    return reply[0] if isinstance(reply, list) else reply


class Callers:
    """Open connections to every listener of one node. Each grabs, or takes locks, `count` times."""

    def __init__(self, node, stack, count):
        self.count = count
        self.pipeline, self.transaction = (stack.enter_context(node.resp()) for _ in range(2))
        self.http = stack.enter_context(raw_http.Client(node.port("http")))
        self.admins = [
            stack.enter_context(raw_http.Client(node.port("admin"))) for _ in range(count)]
        self.viewers = [Viewer(node.port("http")) for _ in range(count)]
        for number, viewer in enumerate(self.viewers):
            stack.callback(viewer.websocket.socket.close)
            viewer.call("connect", token=rooms.token(f"{node.port('http')}{number}"))
        self.calls = []

    def send(self, first):
        users = range(first, first + self.count)
        self.pipeline.send(b"".join(
            encode("RAIN.GRAB", "rain", user) + encode("ECHO", user) for user in users))
        self.transaction.send(b"".join([
            encode("MULTI"), *(encode("RAIN.GRAB", "rain", user + 100) for user in users),
            encode("EXEC")]))
        self.http.send(b"".join(raw_http.request(
            "POST", "/v1/rains/rain/grab",
            f"Authorization: Bearer {tokens.user_token(user + 200)}") for user in users))
        for user, admin in zip(users, self.admins):
            admin.send(raw_http.request(
                "POST", f"/v1/locks/lock-{user}/acquire",
                body=json.dumps({"owner": "me", "ttl": 60_000}).encode()))
        grab = ("rpc", {"method": "rain.grab", "data": {"id": "rain"}})
        self.calls = [viewer.send(grab)[0] for viewer in self.viewers]
        self.users = users

    def read(self):
        """The kinds of replies on RESP, and the statuses on the other listeners."""
        seen = {"pipeline": set(), "websocket": set()}
        for user in self.users:
            seen["pipeline"].add(outcome(self.pipeline.read()))
            assert self.pipeline.read() == str(user)
        queued = [self.transaction.read() for _ in range(self.count + 1)]
        assert queued == ["OK"] + ["QUEUED"] * self.count
        replies = self.transaction.read()
        assert len(replies) == self.count
        seen["transaction"] = set(map(outcome, replies))
        seen["http"] = {self.http.read().status for _ in self.users}
        seen["admin"] = {admin.read().status for admin in self.admins}
        for viewer, call in zip(self.viewers, self.calls):
            try:
                viewer.result(call)
                seen["websocket"].add(200)
            except Refused as refused:
                seen["websocket"].add(refused.code)
        return seen


def everywhere(words, statuses):
    return {"pipeline": words, "transaction": words,
            "http": statuses, "admin": statuses, "websocket": statuses}


def statuses(node, path):
    return {node.request("GET", path, listener=one).status for one in ("http", "admin")}


def test_a_stalled_disk_gives_unknown_and_then_tryagain(start_node, directory):
    library, gate = directory / "held_sync.so", directory / "gate"
    source = Path(__file__).with_name("held_sync.c")
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, source], check=True)
    node = start_node(env={**rooms.UNLIMITED, "LD_PRELOAD": str(library), "HELD_SYNC": str(gate),
                           "DOWNPOUR_STORE_URL": "none"})
    with contextlib.ExitStack() as stack:
        stack.callback(gate.unlink, missing_ok=True)
        operator = stack.enter_context(node.resp())
        operator.call("RAIN.CREATE rain AMOUNT 100000 COUNT 10000")
        callers = Callers(node, stack, 8)
        gate.touch()
        begun = time.monotonic()
        callers.send(1_000)
        assert callers.read() == everywhere({"UNKNOWN"}, {504})
        assert time.monotonic() - begun > 3.9
        assert rooms.metric(node, "downpour_request_timeouts_total", "client") == 4 * 8
        assert rooms.metric(node, "downpour_request_timeouts_total", "admin") == 8

        callers.send(2_000)
        assert callers.read() == everywhere({"TRYAGAIN"}, {503})
        assert (statuses(node, "/readyz"), statuses(node, "/servingz")) == ({200}, {503})

        gate.unlink()
        eventually(lambda: statuses(node, "/servingz") == {200}, what="a disk that commits")
        # The same connections go on, and get no late reply.
        callers.send(3_000)
        assert callers.read() == everywhere({"granted"}, {200})
        assert operator.call("RAIN.GRAB rain 1000")[0] == "repeat"
        assert operator.call("RAIN.GRAB rain 2000")[0] == "granted"


def test_a_wait_that_the_caller_asks_for_lengthens_the_deadline(start_node):
    node = start_node("--request-timeout", "2s")
    with node.resp() as locker, node.resp() as reader, raw_http.Client(node.port("admin")) as admin:
        eventually(lambda: reader.send(encode("EVENTS.READ", "g")) or reader.read() == [])
        assert locker.call("LOCK.ACQUIRE lock first 60000")[0] == "acquired"
        locker.send(encode("LOCK.ACQUIRE", "lock", "second", 1_000, "WAIT", 2_500))
        reader.send(encode("EVENTS.READ", "g", "WAIT", 2_500))
        body = json.dumps({"owner": "third", "ttl": 1_000, "wait": 2_500}).encode()
        assert admin.ask("POST", "/v1/locks/lock/acquire", body=body).json()["outcome"] == "busy"
        assert (outcome(locker.read()), reader.read()) == ("busy", [])


@pytest.mark.parametrize("value", ["1s", "2h", "soon"])
def test_a_timeout_outside_its_range_is_rejected(value):
    result = downpour("node", "--check-config", "--request-timeout", value)
    assert result.returncode in (64, 78) and "request-timeout" in result.stderr


@contextlib.contextmanager
def locked(path):
    """No node can write to the SQLite database meanwhile."""
    with contextlib.closing(sqlite3.connect(path, timeout=30, isolation_level=None)) as database:
        database.execute("BEGIN IMMEDIATE")
        yield


@contextlib.contextmanager
def stopped(server):
    server.kill()
    yield
    server.start(creates_account=False)


@pytest.mark.parametrize("store", ["sqlite", pytest.param("mariadb", marks=pytest.mark.long)])
def test_the_database_is_down_and_then_a_node_dies(request, directory, make_node, store):
    env, outage = {}, locked(directory / "shared.sqlite.arbiter")
    if store == "mariadb":
        server = MariaDB(directory / "mariadb", free_ports(1)[0]).start()
        request.addfinalizer(server.kill)
        env = {"DOWNPOUR_STORE_URL": f"mysql://dp:secret@127.0.0.1:{server.port}/dp"}
        outage = stopped(server)
    cluster = start_cluster(directory, make_node, env=env)
    survivors = [cluster.nodes["n1"], cluster.nodes["n2"]]

    def topology():
        return survivors[0].request("GET", "/v1/topology", listener="admin").json()
    eventually(lambda: topology()["settled"] == 64, 60, "every shard in its place")
    shards = survivors[0].request("GET", "/v1/shards", listener="admin").json()["shards"]
    stuck = sum("n3" in shard["nodes"] for shard in shards)
    assert stuck > sum(shard["nodes"][0] == "n3" for shard in shards)
    rooms.command(survivors[0], "RAIN.CREATE", "rain", "AMOUNT", 640_000, "COUNT", 64_000,
                  "SLICES", 64)
    with contextlib.ExitStack() as stack:
        callers = [Callers(node, stack, 20) for node in survivors]

        def grab(first):
            for number, one in enumerate(callers):
                one.send(first + 500 * number)
            seen = [one.read() for one in callers]
            return {name: seen[0][name] | seen[1][name] for name in seen[0]}

        with outage:
            cluster.nodes["n3"].kill()
            # While their leases last, primaries apply requests that they cannot commit.
            allowed = everywhere({"granted", "TRYAGAIN", "UNKNOWN"}, {200, 503, 504})
            assert all(seen <= allowed[name] for name, seen in grab(1_000).items())

            for node in survivors:
                rooms.wait_for(lambda node=node: rooms.metric(node, "downpour_unserved_shards"),
                               stuck, "the stopped shards")
                status = downpour("cluster", "status", "--json", "--admin", node.ready["admin"])
                assert status.returncode == 1 and stuck == sum(
                    problem["count"] for problem in json.loads(status.stdout)["problems"]
                    if problem["kind"] == "shards_unserved")
                assert statuses(node, "/servingz") == {200}
            # Now the stopped shards reject requests, and the others go on.
            assert grab(2_000)["pipeline"] == {"granted", "TRYAGAIN"}

        eventually(lambda: grab(3_000)["pipeline"] <= {"granted", "repeat"}, 60, "all shards")


@pytest.mark.long
def test_the_first_node_of_a_cold_start_is_ready_but_does_not_serve(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=16).start()
    first = cluster.nodes["n1"]
    rooms.command(first, "RAIN.CREATE", "rain", "AMOUNT", 1_000, "COUNT", 100)
    for node in cluster.nodes.values():
        node.signal(9)
    for node in cluster.nodes.values():
        node.kill()
    # In order, each once the one before is ready.
    for name in NAMES:
        node = cluster.nodes[name]
        node.start()
        eventually(lambda node=node: statuses(node, "/readyz") == {200}, what=f"a ready {name}")
        if node is first:
            assert statuses(first, "/servingz") == {503}
            assert first.request("GET", "/servingz").json()["type"].endswith(":not-serving")
            assert first.as_user(1, "POST", "/v1/rains/rain/grab").status == 503
    for node in cluster.nodes.values():
        eventually(lambda node=node: statuses(node, "/servingz") == {200}, what="a serving node")
    eventually(lambda: first.as_user(1, "POST", "/v1/rains/rain/grab").status == 200)
