"""A reply about the cluster's state does not depend on the node that was asked."""

import functools
import json
import shlex
import subprocess

import pytest
import yaml

import twin_journeys as journeys
from cluster import Cluster
from node import BINARY, clean_environment, downpour, eventually
from one_owner import OTHER, OWNER, SHARDS, gather_shards
from releases import previous_binary
from room_fixtures import shared_nodes, show_logs
from twins import OverHTTP, OverRESP, operator
from wallets import SECRET

PROVIDERS = {"DOWNPOUR_PAYMENT_SECRETS": f"acme:{SECRET}",
             "DOWNPOUR_PAYMENT_PROVIDERS": '{"demo": {"format": "demo", "url": "http://127.0.0.1"}}'}

# What is not compared, and why.
ABOUT_ONE_NODE = {
    "its health": "getHealthz getReadyz getServingz /healthz /readyz /servingz",
    "its counters": "getStatus getMetrics INFO",
    "its clock": "getClock postClockAccept TIME",
    "its own reports of losses": "getLosses postLossesDismiss",
    "its journal's files": "getJournal getJournalId",
    "a backup of its data directory": """postBackup getBackupId deleteBackupId getBackupIdFiles
        getBackupIdFilesIndex getBackupIdRows postBackupIdFreeze postBackupIdPause
        postBackupIdResume""",
    "its part of a route that is compared": """postNodeBalance postNodeCommitted postNodeHoldings
        postNodeStop getNodeVerdict""",
    "its way to the providers": "getProvidersProbe postProvidersRetry",
    "one of its connections": """AUTH HELLO RESET QUIT SELECT CLIENT PING ECHO MULTI EXEC DISCARD
        WATCH UNWATCH READONLY READWRITE""",
    "its executable, as Redis clients ask about it": "COMMAND CONFIG ROLE CLUSTER",
}
EXEMPT = {name for names in ABOUT_ONE_NODE.values() for name in names.split()}
# Their rejections are compared. The first three succeed only after a node has died, and the
# next two take seconds, so they succeed in a long test. The last names one node's process.
ONLY_REJECTED = {
    "RAIN.RESOLVE", "STOCK.RESOLVE", "postNodesForget", "postAudit", "postUserDataErase",
    "postLossesAccept"}


def make_cluster(directory, make_node, binary=BINARY):
    """Three nodes with what `downpour init` writes, but with fewer shards and on free ports."""
    subprocess.run([binary, "init", directory], check=True, capture_output=True,
                   env=clean_environment())
    lines = shlex.split((directory / "secrets.env").read_text(), comments=True)
    env = dict(line.split("=", 1) for line in lines) | PROVIDERS
    account = subprocess.check_output(
        [binary, "account", "fay", "--roles", "finance", "--limit", "¥1"], text=True,
        input=journeys.PASSWORD)
    (directory / "accounts.txt").write_text(
        "".join(account.replace("fay", f"fay{tag}", 1) for tag in ("Hown", "Hoth")))
    topology = yaml.safe_load((directory / "topology.yaml").read_text())
    cluster = Cluster(
        directory, functools.partial(make_node, insecure=False), shards=SHARDS, env=env,
        **{key: topology[key] for key in ("cores", "replicas", "arbiter")})
    for node in cluster.nodes.values():
        node.binary = binary
    cluster.start()
    # A group gets a layout only while several nodes lead shards.
    OverRESP(cluster, OWNER, "", declarations())("GROUP.SET", name="spread", wins=1)
    return gather_shards(cluster)


@pytest.fixture(scope="module")
def _cluster():
    with shared_nodes() as (directory, make):
        yield make_cluster(directory, make)


@pytest.fixture
def cluster(_cluster, request):
    show_logs(request, _cluster.nodes.values())
    return _cluster


@functools.cache
def declarations():
    return {command["name"]: command for command in json.loads(downpour("declarations").stdout)}


@functools.cache
def operations_of(node):
    def fetch(document):
        reply = node.request("GET", document, listener="admin")
        assert reply.status == 200, reply.body
        return yaml.load(reply.body, getattr(yaml, "CSafeLoader", yaml.SafeLoader))["paths"]

    return {prefix + operation["operationId"]: (method.upper(), path, operation)
            for prefix, document in [("", "/openapi.yaml"), ("/", "/openapi-client.yaml")]
            for path, methods in eventually(functools.partial(fetch, document)).items()
            for method, operation in methods.items()}


def over_http(cluster, writer, tag):
    return OverHTTP(cluster, writer, tag, declarations(), operations_of(cluster.nodes[OTHER]))


def compare(at_owner, at_other, parts):
    for part in parts:
        for ask in at_owner, at_other:
            part(ask)
        for expected, got in zip(at_owner.writes, at_other.writes, strict=True):
            assert got == expected or None in (got[1], expected[1]), f"{got} is not {expected}"


def test_every_command_replies_alike(cluster):
    declared = declarations()
    twins = [OverRESP(cluster, OWNER, "Rown", declared), OverRESP(cluster, OTHER, "Roth", declared)]
    compare(*twins, [*journeys.COMMANDS, journeys.other_commands])
    with operator(cluster, cluster.nodes[OWNER]) as connection:
        names = {name.upper().split("|")[0] for name in connection.call("COMMAND LIST")}
    covered = twins[0].succeeded | (twins[0].rejected & ONLY_REJECTED)
    assert (names | set(declared)) - covered - EXEMPT == set(), "add these to twin_journeys.py"


def test_every_route_replies_alike(cluster):
    twins = [over_http(cluster, OWNER, "Hown"), over_http(cluster, OTHER, "Hoth")]
    compare(*twins, [*journeys.COMMANDS, *journeys.ROUTES])
    ask = twins[0]
    covered = set(map(ask.operation_of, ask.succeeded | (ask.rejected & ONLY_REJECTED)))
    assert set(ask.operations) - covered - EXEMPT == set(), "add these to twin_journeys.py"


@pytest.mark.long
def test_an_erasure_and_an_audit_reply_alike(cluster):
    twins = [over_http(cluster, OWNER, "Lown"), over_http(cluster, OTHER, "Loth")]
    compare(*twins, [journeys.erasure, journeys.audit])


def open_show(ask):
    """A live room with an open rain."""
    ask("ROOM.OPEN", room="gala~", host="eve")
    ask("RAIN.CREATE", id="rain~", amount=500, count=5)
    ask("ROOM.ATTACH", room="gala~", kind="rain", id="rain~")


def read(ask, name, /, **given):
    """The reply of the asker's own node alone."""
    return eventually(lambda: ask.send(ask.node, name, dict(given))).body


def check_pause_stops_a_detached_rain(ask):
    open_show(ask)
    ask("ROOM.DETACH", room="gala~", kind="rain", id="rain~")
    assert ask("postShowsIdPause", id="gala~")["complete"]
    assert ask("RAIN.GRAB", id="rain~", user="ann")["outcome"] == "paused"


def check_resume_names_a_lapsed_rain(ask):
    ask("ROOM.OPEN", room="gala~", host="eve")
    ask("RAIN.CREATE", id="rain~", amount=500, count=5, opens="+1h")
    ask("ROOM.ATTACH", room="gala~", kind="rain", id="rain~")
    ask("postShowsIdPause", id="gala~")
    ask("RAIN.ALTER", id="rain~", request="a", opens="+1s", closes="+2s")

    def has_left():
        given = {"id": "gala" + ask.tag, "action": "resume"}
        plan = ask.send(ask.cluster.nodes[OWNER], "getShowsIdPlan", given).body
        return [pool["attached"] for pool in plan["pools"]] == [False]

    eventually(has_left, what="the closed rain to leave the room")
    assert ask("postShowsIdResume", id="gala~")["pools"] == [
        {"kind": "rain", "id": "rain" + ask.tag, "outcome": "closed", "effect": "lapsed"}]


def check_today_shows_a_live_room(ask):
    open_show(ask)
    shows = read(ask, "getShows", **journeys.today())["shows"]
    assert [show["live"] for show in shows if show["id"] == "gala" + ask.tag] == [True]


SHOW_CHECKS = [check_pause_stops_a_detached_rain, check_resume_names_a_lapsed_rain,
               check_today_shows_a_live_room]


@pytest.mark.parametrize("check", SHOW_CHECKS)
def test_a_show_is_controlled_from_a_node_that_is_not_its_home(cluster, name, check):
    check(over_http(cluster, OTHER, name))


@pytest.mark.long
def test_a_show_is_controlled_during_an_upgrade(directory, make_node):
    cluster = make_cluster(directory, make_node, previous_binary())
    upgraded = cluster.nodes[OTHER]
    assert upgraded.stop() == 0
    upgraded.binary = None
    upgraded.start()
    cluster.wait_linked()
    for number, check in enumerate(SHOW_CHECKS):
        check(over_http(cluster, OTHER, str(number)))
    assert read(over_http(cluster, OTHER, ""), "getTopology", pools=1)["state"] == "settled"

    # The released node gets what it knows: it would close its link on anything else.
    gather_shards(cluster, OTHER)
    ask = over_http(cluster, OWNER, "old")
    open_show(ask)
    listed = read(ask, "getShows", **journeys.today())
    assert listed["complete"] and "galaold" in [show["id"] for show in listed["shows"]]
    assert ask("postShowsIdPause", id="gala0")["complete"]
