"""`downpour load`: a capacity scenario's users at real nodes, and at one that tells lies."""

import json
import socketserver
import sqlite3
import subprocess
import threading
from contextlib import closing

import pytest

import test_retired
from cluster import Cluster
from node import BINARY, clean_environment, downpour, eventually
from rooms import SIGNED, metric
from test_load_show import SALE, listeners, play, write

maria = test_retired.maria

SCENARIO = """
kind: capacity
name: small
nodes: 4
shards: 64
pools:
  - name: plenty
    kind: rain
    users: 6k
    packets: 8k
    amount: 80000.00 CNY
    durability: memory
    slices: 4
    arrivals: {notification: {uniform: {from: 0ms, to: 300ms}}, reaction: 10ms}
  - name: scarce
    kind: rain
    users: 4k
    packets: 1k
    amount: 1000.00 CNY
    durability: journal
    limit: 2
    slices: 4
    closes: 60s
    arrivals: {notification: {uniform: {from: 0ms, to: 300ms}}, reaction: 10ms}
slo:
  p99: 60s
  unserved: 0%
"""


@pytest.fixture
def scenario(directory):
    def write(*changes):
        text = SCENARIO
        for old, new in changes:
            assert old in text
            text = text.replace(old, new)
        path = directory / "scenario.yaml"
        path.write_text(text)
        return path
    return write


def load(nodes, *arguments, **options):
    resp = ",".join(node.ready["resp"] for node in nodes)
    return downpour("load", *arguments, "--resp", resp, **options)


@pytest.mark.load
def test_every_user_comes_and_is_told_of(start_node, scenario):
    node = start_node()
    result = load([node], scenario(), "--json", "--prefix", "first-")
    assert result.returncode == 0, result.stdout + result.stderr
    report = json.loads(result.stdout)
    assert report["holds"] and all(check["holds"] for check in report["checks"])
    plenty, scarce = report["pools"]
    assert plenty["outcomes"] == {"granted": 6000}
    assert scarce["outcomes"] == {"granted": 1000, "soldout": 3000}
    assert scarce["grantedFen"] == 100_000 and plenty["unserved"] == scarce["unserved"] == 0
    assert {one["name"] for one in report["objectives"]} == {"p99", "unserved"}
    with node.resp() as connection:
        info = connection.mapping("RAIN.INFO downpour-load.first-scarce")
        assert (info["state"], info["granted"], info["limit"]) == ("closed", 1000, 2)
        assert connection.mapping("RAIN.INFO downpour-load.first-plenty")["granted_fen"] == plenty["grantedFen"]

    # The same names again are refused; others are found by themselves.
    result = load([node], scenario(), "--prefix", "first-")
    assert result.returncode == 1 and "use another id" in result.stderr
    result = load([node], scenario(), "--users", "1000")
    assert result.returncode == 0, result.stdout + result.stderr
    assert result.stdout.startswith("The SLO holds: ") and "scarce: soldout 300" in result.stdout


@pytest.mark.load
def test_users_go_to_their_own_nodes_or_to_any(directory, make_node, scenario):
    cluster = Cluster(directory, make_node).start()
    result = load(cluster.nodes.values(), scenario(), "--json")
    assert result.returncode == 0, result.stdout + result.stderr
    report = json.loads(result.stdout)
    assert report["nodes"] == 3 and report["pools"][0]["outcomes"] == {"granted": 6000}

    def forwarded():
        return sum(
            metric(node, "downpour_grabs_forwarded_total") for node in cluster.nodes.values())

    # The first pool is large enough for a layout, and the second has one user.
    large = scenario(("users: 6k", "users: 600"), ("packets: 8k", "packets: 20k"),
                     ("memory\n    slices: 4", "memory"), ("users: 4k", "users: 1"))
    for number, flags in enumerate([["--no-route"], ["--compare"], []]):
        before = forwarded()
        result = load(cluster.nodes.values(), large, "--json", "--prefix", f"r{number}-", *flags)
        assert result.returncode == 0, result.stdout + result.stderr
        assert json.loads(result.stdout)["routed"] == (not flags)
        hops = forwarded() - before
        assert hops > 300 if flags else hops <= 1


@pytest.mark.load
def test_a_node_that_dies_costs_its_users_time_and_no_answer(directory, make_node, scenario):
    cluster = Cluster(directory, make_node, replicas=2).start()
    cluster.wait_settled()
    resp = ",".join(node.ready["resp"] for node in cluster.nodes.values())
    file = scenario(("durability: memory", "durability: journal"), ("to: 300ms", "to: 3s"))
    process = subprocess.Popen(
        [BINARY, "load", file, "--resp", resp, "--json", "--prefix", "x-"], stdout=subprocess.PIPE,
        stderr=subprocess.PIPE, text=True, env=clean_environment())
    assert "users are coming" in process.stderr.readline()
    with cluster.nodes["n1"].resp() as connection:
        eventually(lambda: connection.mapping("RAIN.INFO downpour-load.x-plenty")["granted"] > 1000)
    cluster.nodes["n2"].kill()
    output, errors = process.communicate(timeout=60)
    assert process.returncode == 0, output + errors
    plenty, scarce = json.loads(output)["pools"]
    assert plenty["outcomes"] == {"granted": 6000}
    assert scarce["outcomes"] == {"granted": 1000, "soldout": 3000}


def test_an_slo_that_does_not_hold_ends_with_1(start_node, scenario):
    result = load([start_node()], scenario(("p99: 60s", "p99: 1us")), "--users", "500")
    assert result.returncode == 1, result.stderr
    assert result.stdout.startswith("The SLO does not hold: p99 is ")


def test_who_may_not_is_told_so(start_node, scenario):
    node = start_node(env={"DOWNPOUR_RESP_USERS": "web:w:app,boss:b secret:operator"})
    for user, status in [(None, 77), ("boss:wrong", 77), ("web:w", 77), ("boss:b secret", 0)]:
        env = {"DOWNPOUR_RESP_USER": user} if user else None
        result = load([node], scenario(), "--users", "100", env=env)
        assert result.returncode == status, (user, result.stderr)
        assert "secret" not in result.stderr
        assert ("set DOWNPOUR_RESP_USER" in result.stderr) == (status == 77)


@pytest.mark.long
def test_a_run_has_no_events_unless_it_asks(start_node, directory):
    node = start_node("--extra-events", "rain.claimed,gift.sent,chat.sent", env=SIGNED)
    show = write(directory, SALE, seconds=2)

    def read(connection, group):
        return [json.loads(text) for _, text in connection.call(f"EVENTS.READ {group} COUNT 1000")]

    def stored():
        with closing(sqlite3.connect(node.data / "store.sqlite")) as store:
            return {kind for kind, in store.execute("SELECT DISTINCT type FROM outbox")}

    with node.resp() as connection:
        connection.call("EVENTS.SET before TYPES rain.claimed,order.*,rain.*,room.* AFTER commit")
        report = play(show, *listeners(node), "--prefix", "quiet-")
        assert all(pool["outcomes"].keys() & {"granted", "reserved"} for pool in report["pools"])
        connection.call("RAIN.CREATE real AMOUNT 1 COUNT 1")
        connection.call("RAIN.GRAB real ann r")
        connection.call("RAIN.CLOSE real")
        eventually(lambda: "rain.settled" in stored())
        assert stored() == {"rain.claimed", "rain.closed", "rain.settled"}
        connection.call("EVENTS.SET after TYPES rain.claimed,order.*,rain.* START oldest AFTER commit")
        for group in ("before", "after"):
            events = []
            eventually(lambda group=group, events=events:
                       events.extend(read(connection, group)) or len(events) >= 3)
            assert [event["subject"] for event in events] == ["real"] * 3
        audit = downpour("audit", "--data", node.data)
        assert audit.returncode == 0, audit.stdout + audit.stderr

    play(show, *listeners(node), "--prefix", "loud-", "--feed-consumers")
    eventually(lambda: stored() >= {"order.reserved", "room.opened", "room.closed"})


@pytest.mark.long
def test_a_later_group_gets_no_win_of_a_run_from_mariadb(start_node, scenario, maria):
    node = start_node(env={"DOWNPOUR_STORE_URL": maria.url})
    assert load([node], scenario(), "--users", "100").returncode == 0
    with node.resp() as connection:
        connection.call("RAIN.CREATE real AMOUNT 2 COUNT 2")
        connection.call("RAIN.GRAB real ann r")
        eventually(lambda: maria.sql("SELECT 1 FROM claims WHERE pool = 'real'", "dp"))
        connection.call("EVENTS.SET g TYPES rain.claimed START oldest AFTER commit")
        events = eventually(lambda: connection.call("EVENTS.READ g COUNT 1000"))
        assert [json.loads(text)["subject"] for _, text in events] == ["real"]


def test_bad_files_options_and_addresses(scenario, directory):
    assert downpour("load", directory / "none.yaml").returncode == 65
    assert downpour("load", scenario(("users: 6k", "users: some"))).returncode == 65
    assert downpour("load", scenario(), "--users", "10001").returncode == 64
    assert downpour("load", scenario(), "--prefix", "a b").returncode == 64
    assert downpour("load", scenario(), "--resp", "nowhere").returncode == 64
    assert downpour("load", scenario(), "--resp", "127.0.0.1:1").returncode == 69


class Liar(socketserver.StreamRequestHandler):
    """A node that grants every user the same packet, and more than there is."""

    def handle(self):
        for line in self.rfile:
            match line.split()[0]:
                case b"PING":
                    answer = b"+PONG\r\n"
                case b"RAIN.INFO":
                    answer = b"*4\r\n$7\r\ngranted\r\n:0\r\n$11\r\ngranted_fen\r\n:0\r\n"
                case b"RAIN.GRAB":
                    answer = b"*4\r\n$7\r\ngranted\r\n:100000000\r\n:7\r\n:1\r\n"
                case _:
                    answer = b"+OK\r\n"
            self.wfile.write(answer)


def test_what_cannot_be_is_found(scenario):
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Liar) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        result = downpour("load", scenario(), "--users", "100", "--json", "--connections", "2",
                          "--feed-consumers", "--resp", f"127.0.0.1:{server.server_address[1]}")
        server.shutdown()
    assert result.returncode == 1, result.stderr
    checks = [check["holds"] for check in json.loads(result.stdout)["checks"]]
    assert checks == [True, False, False, False]
