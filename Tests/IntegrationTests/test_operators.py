"""The admin listener, the operators' subcommands, metrics, logs, exit codes."""

import contextlib
import json
import os
import select
import shutil
import signal
import socket
import sqlite3
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import openapi_spec_validator
import pytest
import yaml

from node import BINARY, ROOT, clean_environment, downpour, eventually
from operators import audit, demo, operate, operate_json


def test_promtool_finds_nothing_wrong_with_the_metrics(shared, resp, name, run_tool):
    resp.call(f"RAIN.CREATE {name} AMOUNT 1000 COUNT 10")
    for user in range(12):
        resp.call(f"RAIN.GRAB {name} {user}")
    response = shared.request("GET", "/metrics", listener="admin")
    assert response.status == 200
    assert response.headers["Content-Type"].startswith("text/plain")
    text = response.body.decode()
    assert "# TYPE downpour_" in text
    result = run_tool("promtool", "check", "metrics", stdin=text, check=False)
    # 3 is promtool's code for style remarks; they are held to be errors here too.
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_pool_name_never_becomes_a_label_by_the_thousand(shared, resp, name):
    """Metrics stay bounded however many pools there are."""
    before = len(shared.request("GET", "/metrics", listener="admin").body)
    for number in range(500):
        resp.call(f"RAIN.CREATE {name}:{number} AMOUNT 100 COUNT 10")
    after = len(shared.request("GET", "/metrics", listener="admin").body)
    assert after < before + 60_000


@pytest.mark.long
def test_openapi_names_the_routes(shared):
    response = shared.request("GET", "/openapi.yaml", listener="admin")
    assert response.status == 200
    text = response.body.decode()
    assert text.startswith("openapi: 3") and "/metrics" in text and "rains" in text
    openapi_spec_validator.validate(yaml.safe_load(text))


def test_a_page_in_a_browser_changes_nothing_without_a_token(shared, name):
    body = {"id": name, "amount": 1000, "count": 10}
    page = {"Origin": "http://page.example"}
    told = shared.request("POST", "/v1/rains", page, body, listener="admin")
    assert told.status == 403 and "DOWNPOUR_ADMIN_TOKEN" in told.json()["detail"]
    assert shared.request("POST", "/v1/rains", None, body, listener="admin").status < 300


def test_admin_tokens(start_node):
    node = start_node(env={"DOWNPOUR_ADMIN_TOKEN": "write-secret",
                           "DOWNPOUR_ADMIN_READ_TOKEN": "read-secret"})
    with node.resp() as connection:
        connection.call("RAIN.CREATE r AMOUNT 1000 COUNT 10")
    show = operate(node, "rain", "show", "r", check=False)
    assert show.returncode == 77, show.stderr
    for secret in ("read-secret", "write-secret"):
        operate(node, "rain", "show", "r", env={"DOWNPOUR_ADMIN_TOKEN": secret})
    pause = operate(node, "rain", "pause", "r", check=False,
                    env={"DOWNPOUR_ADMIN_TOKEN": "read-secret"})
    assert pause.returncode == 77, pause.stderr
    operate(node, "rain", "pause", "r", env={"DOWNPOUR_ADMIN_TOKEN": "write-secret"})
    with node.resp() as connection:
        assert connection.mapping("RAIN.INFO r")["state"] == "paused"
    assert "write-secret" not in node.log()
    for path in ("/v1/status", "/v1/shards", "/v1/cluster", "/v1/topology", "/v1/rains"):
        assert node.request("GET", path, listener="admin").status == 401, path
        read = node.request("GET", path, {"Authorization": "Bearer read-secret"}, listener="admin")
        assert read.status in (200, 404), path
    for path in ("/healthz", "/readyz", "/metrics", "/openapi.yaml"):
        assert node.request("GET", path, listener="admin").status == 200, path


def test_commands_read_their_token_from_a_file(start_node, directory):
    node = start_node(env={"DOWNPOUR_ADMIN_TOKEN": "write-secret",
                           "DOWNPOUR_ADMIN_READ_TOKEN": "read-secret"})
    for kind, changes in (("ADMIN_TOKEN", 0), ("ADMIN_READ_TOKEN", 77)):
        secret = directory / kind
        secret.write_text(("write" if kind == "ADMIN_TOKEN" else "read") + "-secret\n")
        env = {f"DOWNPOUR_{kind}_FILE": str(secret)}
        operate(node, "rain", "list", env=env)
        create = operate(node, "rain", "create", "r", "--amount", 9, "--count", 3, env=env,
                         check=False)
        assert create.returncode == changes, create.stderr
    missing = operate(node, "rain", "list", check=False,
                      env={"DOWNPOUR_ADMIN_TOKEN_FILE": str(directory / "nothing")})
    assert missing.returncode == 78 and "DOWNPOUR_ADMIN_TOKEN_FILE" in missing.stderr


def test_what_is_true_is_no_number(shared, name):
    def ask(method, path, body=None):
        return shared.request(method, path, body=body, listener="admin").json()
    assert ask("GET", "/v1/status")["ready"] is True
    created = ask("POST", "/v1/rains", {"id": name, "amount": 1000, "count": 10})
    assert created == {"ok": True} and created["ok"] is True
    assert ask("POST", "/v1/audit")["clean"] is True


def test_admin_takes_host_and_port(shared):
    for place in ("127.0.0.1", "localhost", "http://127.0.0.1"):
        listed = downpour("rain", "list", "--admin", f"{place}:{shared.port('admin')}")
        assert listed.returncode == 0, listed.stderr


@pytest.mark.long
def test_a_node_ends_cleanly_while_operators_connect(make_node):
    """Whoever scrapes it knows nothing of its end: connections go on being made meanwhile."""
    node = make_node("--drain", "0s").start()
    ends = threading.Event()

    def connect():
        while not ends.is_set():
            with contextlib.suppress(OSError), socket.create_connection(
                    ("127.0.0.1", node.port("admin")), timeout=5) as one:
                one.sendall(b"GET /v1/status HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n")
                one.recv(1)
    scrapers = [threading.Thread(target=connect, daemon=True) for _ in range(8)]
    for one in scrapers:
        one.start()
    try:
        for _ in range(5):
            node.request("GET", "/v1/status", listener="admin")
            assert node.stop() == 0
            node.start()
    finally:
        ends.set()
        for one in scrapers:
            one.join()


def test_rain_subcommands(shared, resp, name):
    operate(shared, "rain", "create", name, "--amount", 100000, "--count", 100)
    operate(shared, "rain", "create", name, "--amount", 100000, "--count", 100)
    assert operate(shared, "rain", "create", name, "--amount", 5, "--count", 1,
                   check=False).returncode != 0
    operate(shared, "rain", "warm", name)
    for user in range(30):
        resp.call(f"RAIN.GRAB {name} {user}")
    shown = operate_json(shared, "rain", "show", name)
    assert str(shown["granted"]) == "30" and shown["state"] == "open"
    operate(shared, "rain", "pause", name)
    assert resp.call(f"RAIN.GRAB {name} 99")[0] == "paused"
    operate(shared, "rain", "resume", name)
    assert name in operate(shared, "rain", "list").stdout
    operate(shared, "rain", "close", name)
    eventually(lambda: resp.mapping(f"RAIN.INFO {name}")["state"] == "closed")
    operate(shared, "rain", "verify", name)


def test_stock_and_order_subcommands(shared, resp, name):
    operate(shared, "stock", "create", name, "--units", 5, "--price", 100)
    order = resp.call(f"STOCK.RESERVE {name} 1 1 q")[1]
    assert resp.call(f"ORDER.PAY {order} p1 100")[0] == "paid"
    operate(shared, "stock", "refill", name, 5, "--request", "r1")
    assert str(operate_json(shared, "stock", "show", name)["units"]) == "10"
    assert operate_json(shared, "order", "show", order)["state"] == "paid"


def test_pools_from_a_file(shared, resp, name, directory):
    path = directory / "pools.yaml"
    path.write_text(
        f"rains:\n  - {{id: {name}, amount: 100000, count: 100, kind: spread}}\n"
        f"stock:\n  - {{sku: {name}, units: 10, price: 500}}\n")
    operate(shared, "pool", "apply", path, "--dry-run")
    with pytest.raises(Exception, match="NORAIN"):
        resp.call(f"RAIN.INFO {name}")
    operate(shared, "pool", "apply", path)
    operate(shared, "pool", "apply", path)
    assert resp.mapping(f"RAIN.INFO {name}")["count"] == 100
    assert resp.mapping(f"STOCK.INFO {name}")["units"] == 10
    path.write_text("rains:\n  - {id: x, amount: 1, count: 1, colour: red}\n")
    refused = operate(shared, "pool", "apply", path, check=False)
    assert refused.returncode == 65 and "colour" in refused.stderr and "2" in refused.stderr


@pytest.mark.long
def test_a_file_of_pools_is_checked_whole_before_anything_is_created(shared, resp, name, directory):
    path = directory / "pools.yaml"

    def apply(*pools, options=()):
        path.write_text("rains:\n" + "".join(f"  - {{{pool}}}\n" for pool in pools))
        return operate(shared, "pool", "apply", path, *options, check=False)
    good = f"id: {name}, amount: 100, count: 10"
    planned = apply(good, options=["--dry-run", "--json"])
    assert json.loads(planned.stdout) == {"dryRun": True, "pools": [
        {"family": "rains", "name": name, "outcome": "created"}]}
    refusals = [
        (65, "AMOUNT / COUNT", f"id: {name}-2, amount: 3, count: 5"),
        (65, "at least the count of REGIONS",
         f"id: {name}-2, amount: 9, count: 9, slices: 1, regions: {{a: 1, b: 1}}"),
        (65, "twice", f"id: {name}, amount: 200, count: 10"),
    ]
    for code, reason, bad in refusals:
        for options in ([], ["--dry-run"], ["--json"]):
            refused = apply(good, bad, options=options)
            assert refused.returncode == code and refused.stdout == "", refused.stdout
            assert f"{path}:3: " in refused.stderr and reason in refused.stderr
    with pytest.raises(Exception, match="NORAIN"):
        resp.call(f"RAIN.INFO {name}")
    created = apply(good, good, options=["--json"])
    assert [one["outcome"] for one in json.loads(created.stdout)["pools"]] == ["created"] * 2
    assert "unchanged" in apply(good, options=["--dry-run"]).stdout
    for options in ([], ["--dry-run"]):
        differs = apply(f"id: {name}-3, amount: 9, count: 3",
                        f"id: {name}, amount: 200, count: 10", options=options)
        assert differs.returncode == 1 and f"{path}:3: " in differs.stderr
    with pytest.raises(Exception, match="NORAIN"):
        resp.call(f"RAIN.INFO {name}-3")


@pytest.mark.long
def test_exit_codes(directory):
    assert downpour("--version").returncode == 0
    assert "demo" in downpour("--help").stdout
    assert downpour("nonsense").returncode == 64
    assert downpour("node", "--no-such-option").returncode == 64
    unreachable = downpour("rain", "show", "r", "--admin", "http://127.0.0.1:1")
    assert unreachable.returncode == 69, unreachable.stderr
    bad = directory / "bad.yaml"
    bad.write_text("rains: [\n")
    assert downpour("pool", "apply", bad, "--admin", "http://127.0.0.1:1").returncode == 65
    # A port that is taken may be free soon: a supervisor tries again.
    with socket.create_server(("127.0.0.1", 0)) as taken:
        busy = downpour("node", "--data", directory / "y", "--insecure", "--http", "127.0.0.1:0",
                        "--admin", "127.0.0.1:0", "--resp", f"127.0.0.1:{taken.getsockname()[1]}")
    assert busy.returncode == 75, busy.stderr
    for wrong in (["--http", "nonsense"], ["--durability", "paper"], ["--cores", "0"],
                  ["--archive-after", "soon"], ["--archive-orders-after", "never"]):
        result = downpour("node", "--data", directory / "x", "--check-config", *wrong)
        assert result.returncode in (64, 78), (wrong, result.stderr)
        assert result.stderr.strip()


@pytest.mark.long
def test_options_come_from_flag_environment_and_file(directory):
    """In this order of precedence; a file with an unknown key is refused."""
    base = ["node", "--check-config", "--data", directory / "x"]
    good = directory / "node.yaml"
    good.write_text("durability: nonsense\n")
    assert downpour(*base, "--config", good).returncode == 78
    environment = {"DOWNPOUR_DURABILITY": "journal"}
    assert downpour(*base, "--config", good, env=environment).returncode == 0
    environment = {"DOWNPOUR_DURABILITY": "nonsense"}
    assert downpour(*base, env=environment).returncode in (64, 78)
    assert downpour(*base, "--durability", "memory", env=environment).returncode == 0
    for after in ("off", "0s", "500ms", "1h"):
        assert downpour(*base, env={"DOWNPOUR_ARCHIVE_AFTER": after}).returncode == 0
        assert downpour(*base, env={"DOWNPOUR_ARCHIVE_ORDERS_AFTER": after}).returncode == 0
    assert downpour(*base, "--archive-orders-after", "30d").returncode == 0
    good.write_text("colour: red\n")
    refused = downpour(*base, "--config", good)
    assert refused.returncode == 78 and "colour" in refused.stderr


def test_json_logs_are_json(start_node):
    node = start_node("--log-format", "json", "--log-level", "debug")
    with node.resp() as connection:
        connection.call("RAIN.CREATE r AMOUNT 1000 COUNT 10")
    assert node.stop() == 0
    lines = node.log().splitlines()
    assert lines
    for line in lines:
        assert isinstance(json.loads(line), dict), line


def test_the_store_reconciles_and_the_audit_is_clean(start_node, run_tool):
    node = start_node()
    with node.resp() as connection:
        connection.call("RAIN.CREATE r AMOUNT 100000 COUNT 100")
        connection.call("STOCK.CREATE s UNITS 10 PRICE 100")
        granted = {user: connection.call(f"RAIN.GRAB r {user}") for user in range(60)}
        order = connection.call("STOCK.RESERVE s 1 1 q")[1]
        connection.call(f"ORDER.PAY {order} p1 100")
    database = store(node)

    def stored():
        return run_tool("sqlite3", "-readonly", database,
                        "SELECT count(*), sum(amount) FROM claims WHERE pool = 'r'",
                        check=False).stdout.strip()

    total = sum(reply[1] for reply in granted.values())
    eventually(lambda: stored() == f"60|{total}", what="the reconciliation")
    assert node.stop() == 0
    report = audit(node)
    assert report.returncode == 0, report.stdout + report.stderr
    run_tool("sqlite3", database, "UPDATE claims SET amount = amount + 1 WHERE rowid = "
             "(SELECT rowid FROM claims WHERE user = 17 OR user = '17' LIMIT 1)")
    report = audit(node)
    assert report.returncode == 1, "an audit that misses one fen is none"
    assert "17" in report.stdout, report.stdout


def test_views_say_what_operators_are_told_of_closed_pools(start_node, run_tool):
    node = start_node()
    with node.resp() as connection:
        connection.call("RAIN.CREATE r AMOUNT 1000 COUNT 10")
        connection.call("STOCK.CREATE s UNITS 10 PRICE 100")
        for user in range(6):
            connection.call(f"RAIN.GRAB r {user}")
        order = connection.call("STOCK.RESERVE s 1 1 q")[1]
        connection.call(f"ORDER.PAY {order} p1 100")

        def told():
            rain, stock = (connection.mapping(one) for one in ("RAIN.INFO r", "STOCK.INFO s"))
            return "|".join(str(value) for value in (
                rain["state"], rain["remaining"], rain["returned"],
                stock["state"], stock["available"], stock["returned"]))

        def viewed():
            return run_tool(
                "sqlite3", "-readonly", store(node),
                "SELECT r.state, remaining, r.returned, s.state, available, s.returned "
                "FROM v1_rain_totals r, v1_stock_totals s", check=False).stdout.strip()
        assert told() == "open|4|0|open|9|0"
        eventually(lambda: viewed() == told(), what="the open pools")
        connection.call("RAIN.CLOSE r")
        connection.call("STOCK.CLOSE s")
        eventually(lambda: told() == "closed|0|4|closed|0|9", what="the end")
        eventually(lambda: viewed() == told(), what="the closed pools")
    assert audit(node).returncode == 0


def store(node):
    """The embedded store's file, wherever in the data directory it is."""
    # A thread of low priority creates it, perhaps after the first replies.
    found = eventually(lambda: [path for path in node.data.rglob("*") if path.is_file()
                                and path.read_bytes()[:15] == b"SQLite format 3"])
    assert len(found) == 1, found
    return found[0]


@pytest.mark.load
def test_the_demo_kills_one_of_three_nodes_and_holds():
    report = demo("--packets", 20000, "--users", 24000)
    local = report["localGrabs"]
    # Without routing, a third would be local.
    assert report["rain"]["layout"] and local["share"] > 0.6
    assert local["share"] == pytest.approx(1 - local["forwarded"] / local["requests"])
    assert [one["node"] for one in report["shares"]] == ["demo-1", "demo-2", "demo-3"]
    # The killed one has nothing any more; its shards and what they gave are the others'.
    assert [one["grants"] > 0 for one in report["shares"]] == [True, False, True]
    assert sum(one["shards"] for one in report["shares"]) == 64
    assert report["crash"]["node"] == "demo-2"
    room = report["room"]
    assert room["viewers"] == 300 and room["granted"] >= 225 and room["chatReceived"] >= 600
    before = [one["before"] for one in room["nodes"]]
    assert sum(before) == 300 and min(before) > 60
    assert room["moved"] == before[1] and room["nodes"][1]["after"] == 0
    assert room["membersBefore"] == [300] * 3 and room["membersAfter"] == [300] * 2
    assert sum(report["outcomes"].values()) == report["users"]
    # Without --rate there was a trial, and the audit's counts leave it out.
    rate = report["rate"]
    assert rate["peak"] == int(rate["trial"]["grants"] / rate["trial"]["seconds"]) > 0
    half, spread = (rate["peak"] // 200 + 1) * 100, round(24000 / 1.8)
    assert (rate["chosen"], rate["reason"]) == min((half, "measured"), (spread, "smallCrowd"))
    assert (report["audit"]["pools"], report["audit"]["settledRains"]) == (4, 1)


@pytest.mark.long
@pytest.mark.load
def test_the_trial_changes_no_count_of_the_demo():
    options = ["--nodes", 1, "--viewers", 0, "--users", 300000]
    measured, given = demo(*options), demo(*options, "--rate", 100000)
    for count in ("claims", "claimsFen", "orders", "pools", "slices", "wallets", "postings"):
        assert measured["audit"][count] == given["audit"][count], count
    assert measured["wallets"] == given["wallets"]
    assert measured["outcomes"] == given["outcomes"]
    rate = measured["rate"]
    assert rate["reason"] == "measured" and rate["soldOut"] == 4 * rate["chosen"]
    assert 0 < rate["chosen"] - rate["peak"] / 2 <= 100
    arrivals = [users for _, users, _, _ in measured["timeline"]]
    assert sum(arrivals) > 299000
    assert given["rate"] == {
        "chosen": 100000, "soldOut": 100000, "reason": "given", "peak": None, "trial": None}


def test_the_crowd_of_the_demo_waits_as_long_as_an_overloaded_node_asks():
    grabs = []

    def serve(listener):
        with listener.accept()[0] as connection, connection.makefile("rb") as lines:
            # The crowd ends its connections with a reset.
            with contextlib.suppress(ConnectionResetError):
                for line in lines:
                    if not line.startswith(b"RAIN.GRAB"):
                        connection.sendall(b"+PONG\r\n")
                        continue
                    grabs.append(time.monotonic())
                    connection.sendall(
                        b"-TRYAGAIN the node is overloaded; wait 600 ms\r\n" if len(grabs) == 1
                        else b"*2\r\n$7\r\nsoldout\r\n:0\r\n")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, args=[listener], daemon=True).start()
        result = downpour(
            "load-worker", "--resp", f"127.0.0.1:{listener.getsockname()[1]}", "--rain", "r",
            "--sku", "s", "--users", 1, "--buyers", 0, "--price", 1, "--connections", 1,
            "--spread-ms", 1)
    report = json.loads(result.stdout.splitlines()[-1])
    assert report["outcomes"] == {"soldout": 1} and report["delayed"] == 1
    assert len(grabs) == 2 and grabs[1] - grabs[0] >= 0.6
    assert report["latencyUs"][-1] >= 600_000, "the wait counts as latency"


@pytest.mark.long
@pytest.mark.load
def test_the_demo_of_one_node_holds():
    report = demo("--nodes", 1, "--rate", 11000)
    assert report["rate"] == {
        "chosen": 11000, "soldOut": 11000, "reason": "given", "peak": None, "trial": None}
    assert report["granted"] == 10000 and report["crash"] is None
    assert report["room"]["membersAfter"] == [300] and report["room"]["moved"] == 0


@pytest.mark.long
@pytest.mark.load
def test_the_demo_without_viewers_has_no_room():
    report = demo("--nodes", 1, "--viewers", 0, "--rate", 50000)
    assert report["room"] is None
    assert (report["rate"]["chosen"], report["rate"]["reason"]) == (11111, "smallCrowd")


@pytest.mark.long
@pytest.mark.load
def test_the_demo_of_two_nodes_goes_on_with_one():
    assert demo("--nodes", 2)["crash"]["node"] == "demo-2"


@pytest.mark.long
@pytest.mark.parametrize(("number", "options", "stage"), [
    (signal.SIGTERM, ["--rate", "50000"], "users are coming"), (signal.SIGINT, [], "measuring")])
def test_a_demo_that_is_asked_to_end_leaves_nothing_behind(number, options, stage):
    process = subprocess.Popen(
        [BINARY, "demo", "--users", "5000000", *options], stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=clean_environment())
    place = Path(tempfile.gettempdir()) / f"downpour-demo-{process.pid}"
    try:
        assert any(stage in line for line in process.stderr), f"the demo never said {stage}"
        assert place.exists() and children(process.pid)
        begun = children(process.pid)
        process.send_signal(number)
        assert process.wait(20) == 128 + number
        eventually(lambda: not any(Path(f"/proc/{pid}").exists() for pid in begun), 10,
                   "the end of what it has started")
        assert not place.exists()
    finally:
        process.kill()


def test_the_nodes_of_a_killed_demo_end():
    process = subprocess.Popen(
        [BINARY, "demo", "--users", "100000", "--rate", "100"], stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=clean_environment())
    with process:
        try:
            assert any("users are coming" in line for line in process.stderr)
            begun = [os.pidfd_open(pid) for pid in children(process.pid)]
        finally:
            process.kill()
    assert len(begun) >= 3
    for child in begun:
        assert select.select([child], [], [], 60)[0], "a child outlives the demo"
        os.close(child)
    shutil.rmtree(Path(tempfile.gettempdir()) / f"downpour-demo-{process.pid}")


def test_a_demo_that_is_ended_while_it_starts_reports_no_failure():
    process = subprocess.Popen(
        [BINARY, "demo", "--nodes", "1"], stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=clean_environment())
    try:
        eventually(lambda: children(process.pid), what="the demo's node")
        process.send_signal(signal.SIGINT)
        assert "did not start" not in process.communicate(timeout=20)[1]
        assert process.returncode == 128 + signal.SIGINT
    finally:
        process.kill()


def children(pid):
    found = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True, check=False)
    return [int(child) for child in found.stdout.split()]


def test_the_demo_leaves_the_store_of_an_older_release_alone(start_node):
    node = start_node()
    assert node.stop() == 0
    path = store(node)
    with contextlib.closing(sqlite3.connect(path)) as database:
        database.execute("PRAGMA user_version = 1")
    before = path.read_bytes()
    result = downpour("demo", "--nodes", 1, "--store", f"sqlite:{path}")
    assert result.returncode == 78 and "has schema 1" in result.stderr, result.stderr
    assert path.read_bytes() == before


def test_the_repository_keeps_its_shape():
    """The top level holds only what the README says."""
    allowed = {"Package.swift", "Sources", "Tests", "topology", "simulator", "bench",
               "README.md", "Package.resolved"}
    found = {path.name for path in ROOT.iterdir() if not path.name.startswith(".")}
    assert found <= allowed, found - allowed


def test_a_node_that_says_nothing_does_not_hold_an_operator_up():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        result = downpour("cluster", "status", "--admin", f"127.0.0.1:{silent.getsockname()[1]}",
                          timeout=20)
    assert result.returncode == 69 and "no answer" in result.stderr, result
