"""The admin routes that are not commands: their replies against OpenAPI, and the command line
against the replies of other releases."""

import base64
import contextlib
import http.server
import json
import re
import sqlite3
import subprocess
import threading
import time
import urllib.parse

import pytest

import test_declared_replies as commands
from cluster import Cluster
from node import BINARY, downpour, eventually

TOKEN, PASSWORD = "a" * 32, "a password that is long enough"
ADMIN = {"Authorization": f"Bearer {TOKEN}", "X-Actor": "ann"}
OF_CLUSTERS = re.compile(r"(get|post)(Cluster(?!Metrics)|Node|Topology|LossesAccept)")
declared = commands.declared


class Routes(commands.Contract):
    def __init__(self, node):
        super().__init__(node, "/openapi.yaml", "admin")

    def __call__(self, name, headers=ADMIN, **given):
        """Repeats the request until it succeeds, and checks it and its reply."""
        return eventually(lambda: [self.once(name, headers, **given)], 60, name)[0]

    def once(self, name, headers=ADMIN, **given):
        method, path, operation = self.operations[name]
        path = re.sub(r"\{(\w+)}", lambda key: str(given.pop(key[1])), path)
        keys = [one["name"] for one in operation["parameters"] if one["name"] in given]
        query = urllib.parse.urlencode({key: given.pop(key) for key in keys})
        if given:
            self.check(given, operation["requestBody"])
        reply = self.node.request(method, f"{path}?{query}", headers, given or None, "admin")
        assert reply.status == 200, reply.body
        self.sent.add(name)
        (media_type,) = operation["responses"]["200"]["content"]
        assert reply.headers["Content-Type"].startswith(media_type)
        if media_type != "application/json":
            return reply.body
        self.check(reply.json(), operation["responses"]["200"])
        return reply.json()

    def listed(self, name, key, **given):
        return eventually(lambda: self.once(name, **given)[key], 60, f"{key} of {name}")

    def unsent(self, of_clusters):
        return {name for name, (_, _, operation) in self.operations.items()
                if "tags" not in operation and bool(OF_CLUSTERS.match(name)) == of_clusters
                } - self.sent


def schemas(part):
    if isinstance(part, dict):
        yield part
        part = list(part.values())
    for inner in part if isinstance(part, list) else []:
        yield from schemas(inner)


def check_document(api):
    operations = {name: operation for name, (_, _, operation) in api.operations.items()}
    replies = [operation["responses"] for operation in operations.values()]
    assert all("400" in one for one in replies)
    for schema in schemas([replies, api.components]):
        if schema.get("type") == "object":
            assert schema.get("properties") or schema["additionalProperties"], schema
    for schema in schemas([operations, api.components]):
        if schema.get("type") in ("integer", ["integer", "null"]):
            assert schema.get("format") == "int64" or schema["maximum"] < 2**31, schema
    for name, is_required in {"walletTransfer": True, "payoutCreate": True, "giftSend": True,
                              "refundCreate": True, "roomPublish": False}.items():
        body = operations[name]["requestBody"]["content"]["application/json"]["schema"]
        assert ("request" in body["required"]) == is_required, name


def history(api, send):
    api.listed("getUsersIdClaims", "claims", id=7)
    api.listed("getUsersIdOrders", "orders", id="bob")
    api.listed("getStockIdOrders", "orders", id="s", count=2)
    send("STOCK.CREATE", sku="noted", units=1, price=100)
    send("STOCK.RESERVE", sku="noted", user="eve", qty=1, request="a", note="A-1")
    api.listed("getSearchOrders", "orders", note="A-1")
    api.listed("getRainsIdAmounts", "counts", id="r")
    api("getRainsIdAmounts", id="later")
    for family, pool in ("Rains", "later"), ("Stock", "s"):
        api(f"post{family}IdTitle", id=pool, title="春节")
        api.listed(f"getTitles{family}", "titles", ids=pool)
        api(f"get{family}IdDefinition", id=pool)
        api.listed(f"getSearch{family}", "ids")
    api("postNames", users={"bob": "老白"}, stock={"s": "龙井"})
    assert api("getNames", users="nobody,bob")["names"] == ["", "老白"]
    send("WALLET.TRANSFER", **{"from": "external:bank"}, to="merchant:7", fen=1, request="listed")
    api.listed("getSearchWallets", "wallets")
    send("GROUP.SET", name="listed", wins=1)
    api.listed("getSearchGroups", "groups")
    api.listed("getSearchPayments", "payments", id="p1")
    trade = send("PAYMENT.CREATE", provider="demo", request="a", fen=500, wallet="user:dee")
    api.listed("getSearchPayments", "trades", id=trade["id"])
    send("ROOM.OPEN", room="live", host="eve")
    send("ROOM.ATTACH", room="live", kind="stock", id="s")
    api.listed("getSearchShows", "rooms", text="live")
    api.listed("getShowsId", "pools", id="live")
    api.listed("getRainsIdGrants", "grants", id="r")
    api.listed("getRainsIdStanding", "lastTakenAt", id="r", user=7)
    api.listed("getStockIdStanding", "lastTakenAt", id="s", user="bob")
    send("RAIN.CREATE", id="typo", amount=5_000, count=5, opens="+1h")
    send("ROOM.ATTACH", room="live", kind="rain", id="typo")
    api("rainReplace", id="typo", amount=500)
    for verb in "Pause", "Resume":
        api.listed("getShowsIdPlan", "pools", id="live", action=verb.lower(), shift="1m")
        api.listed(f"postShowsId{verb}", "pools", id="live")
        assert bool(api("getShowsIdPause", id="live")["pause"]) == (verb == "Pause")
    api("postPrizesSet", prize="teapot", fen=9_900)
    api.listed("getPrizes", "prizes")
    api("postProvidersRetry")
    api.listed("getDaysDay", "wallets", day=time.strftime("%F", time.gmtime(time.time() + 28_800)))
    api.listed("getShows", "shows", **{"from": now_ms(), "to": now_ms() + 10**6})
    with contextlib.closing(sqlite3.connect(api("getStore")["sqlite"], timeout=30)) as store, store:
        store.execute("INSERT INTO room_messages VALUES ('live', '1', 'u', 'tea', ?)", [now_ms()])
    api.listed("getShowsIdMessages", "messages", id="live", text="tea")
    api.listed("getTotals", "postings", **{"from": now_ms() - 10**6, "to": now_ms() + 10**6})
    api.listed("getActions", "actions")


def now_ms():
    return int(time.time() * 1000)


def letters(api, send):
    for verb, attempts, listing in ("Replay", 1, "getDeadLetters"), ("Discard", 5, "getRetries"):
        send("EVENTS.SET", group=verb, attempts=attempts)
        event = commands.listed(send, "EVENTS.READ", "events", group=verb)[0][0]
        send("EVENTS.NACK", group=verb, ids=event)
        api.listed(listing, "letters")
        api(f"postSinksSinkEventsId{verb}", sink=verb, id=event)
    api.listed("getStatus", "consumerGroups")


def staff(api):
    basic = "Basic " + base64.b64encode(f"fay:{PASSWORD}".encode()).decode()
    fay = {"Authorization": "Bearer " + api("postSession", {"Authorization": basic})["token"]}
    large = {"from": "external:bank", "to": "user:1", "fen": 10**6, "request": "large"}
    api.node.request("POST", "/v1/transfers", {**fay, "X-Reason": "an invoice"}, large, "admin")
    for verdict in "Approve", "Reject":
        (approval,) = api("getApprovals", fay)["approvals"]
        api(f"postApprovalsId{verdict}", id=approval["id"], reason="seen")
    api.node.request("POST", "/v1/transfers", {**fay, "X-Reason": "again"}, large, "admin")
    api("postApprovalsIdApprove", id=approval["id"], reason="seen")
    api("postApprovalsIdRun", id=approval["id"])
    api("getAccess", fay)
    api("postSessionEnd", fay)


def backup(api):
    """A slow machine may exceed the pause, and must then begin again."""
    try:
        for name in ("postBackup", "getBackupId", "postBackupIdPause", "postBackupIdFreeze",
                     "postBackupIdResume", "getBackupIdFiles", "getBackupIdRows"):
            api.once(name, id="ab")
        api.once("getBackupIdFilesIndex", id="ab", index=0)
    finally:
        api.once("deleteBackupId", id="ab")
    return True


@pytest.mark.parametrize("erases", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_nodes_replies_have_exactly_what_the_document_declares(start_node, declared, erases):
    account = subprocess.check_output(
        [BINARY, "account", "fay", "--roles", "finance", "--limit", "¥1"], input=PASSWORD,
        text=True)
    node = start_node(env={
        **commands.PROVIDERS, "DOWNPOUR_ADMIN_TOKEN": TOKEN, "DOWNPOUR_ADMIN_ACCOUNTS": account})
    api, send = Routes(node), commands.OverRESP(node, declared)
    check_document(api)
    for part in commands.pools, commands.wallets, commands.orders:
        part(send)
    letters(api, send)
    staff(api)
    eventually(lambda: backup(api), 60, "a backup")
    for name in ("getConsole", "getHealthz", "getReadyz", "getServingz", "getMetrics", "getAccess",
                 "getShards", "getClock", "getCommands", "getClusterMetrics", "getLosses",
                 "postLossesDismiss", "postAudit", "postStoreDumped", "getProvidersProbe"):
        api(name)
    api("getVerdict")
    api("postClockAccept", now=now_ms())
    api("postLossesRepair", plan=api("getLossesRepair")["plan"])
    api("getJournalId", id=api("getJournal")["files"][0]["name"])
    history(api, send)
    send("ROOM.BAN", room="live", user="troll")
    assert api("postUserDataExport", user="bob")["orders"]
    assert api("postUserDataExport", user="troll")["restrictions"]
    assert api.unsent(of_clusters=False) == {"postUserDataErase"}
    if erases:
        assert api("postUserDataErase", user="troll")["sanctions"]


@pytest.mark.parametrize("forgets", [False, pytest.param(True, marks=pytest.mark.long)])
def test_so_have_a_clusters_replies(directory, make_node, forgets):
    cluster = Cluster(directory, make_node, cores=1, replicas=2, shards=8).start()
    first, *others = cluster.names
    api = Routes(cluster.nodes[first])
    for name in ("getCluster", "getStatus", "postClusterBalance", "postNodeBalance",
                 "postNodeCommitted", "postNodeHoldings", "getNodeVerdict"):
        api(name)
    for name in "postClusterStop", "postNodeStop":
        api(name, cluster="test", step="cancel")
    api("rainCreate", id="r", amount=10_000, count=1000, slices=4)
    api.listed("getTopology", "pools", pools=1)

    def apply():
        topology = api.once("postTopologyAction", action="resume")
        members = [shard["wanted"] for shard in topology["shards"]]
        return api.once("postTopology", version=topology["version"], members=members)
    eventually(apply)
    api("getTopologyDocument")
    assert api("postLossesAccept", process=api("getLosses")["process"])["shards"] == []
    api.listed("getNodesForget", "shards", names=",".join(others))
    assert api.unsent(of_clusters=True) == {"postNodesForget"}
    if forgets:
        assert api("postAudit", cluster="true")["nodes"] == cluster.names
        for name in others:
            cluster.nodes[name].kill()
        api("postNodesForget", names=",".join(others))
        api.listed("getCluster", "removed")
        api.listed("getLosses", "possibleLosses")


@contextlib.contextmanager
def node_that_replies(replies):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(replies[self.path.split("?")[0]]).encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield lambda *words: downpour(*words, "--admin", f"127.0.0.1:{server.server_port}")
        finally:
            server.shutdown()


def test_the_command_line_reads_replies_that_lack_fields_and_keeps_unknown_ones():
    member = {"name": "a", "state": "alive", "admin": "127.0.0.1:0", "linked": True, "later": 1}
    status = {"name": "a", "ready": True, "lagMs": 1500, "failover": {"state": "later", "later": 2},
              "breakers": [{"target": "store", "state": "closed", "later": 2**62 + 1}]}
    replies = {
        "/v1/cluster": {"cluster": "c", "node": "a", "shards": 4, "nodes": [member], "later": 3},
        "/v1/status": status, "/v1/losses": {"node": "a", "waiting": [{"shard": 1, "later": 4}]}}
    with node_that_replies(replies) as run:
        shown = run("cluster", "status")
        assert shown.returncode == 0 and "1 of 1 nodes are healthy" in shown.stdout
        assert "1.5 s" in shown.stdout and "does not know" not in shown.stdout
        document = json.loads(run("cluster", "status", "--json").stdout)
        shown = document["nodes"][0] | {"ready": True}
        assert document["later"] == 3 and shown.items() >= (member | status).items()
        losses = json.loads(run("recover", "--dry-run", "--json").stdout)
        assert losses["nodes"][0]["waiting"] == [{"shard": 1, "later": 4}]
        replies["/v1/cluster"]["nodes"] = "none"
        refused = run("cluster", "status")
        assert refused.returncode == 69 and "check --admin" in refused.stderr
