"""Latency histograms, the metrics of single pools and rooms, and the log of operators' actions."""

import itertools
import json
import time

import pytest

import rooms
import wallets
from cluster import Cluster
from coordination import admin, api, pipeline
from node import eventually
from observed import DURATION, by_label, command_counts, scrape
from resp import encode
from rooms import wait_for
from servers import wait_for_lag


def test_each_request_is_counted_once_under_its_command(start_node, join, run_tool):
    node = start_node(env=rooms.UNLIMITED)
    assert command_counts(node) == {"rain.grab": 0, "stock.reserve": 0}
    mixed = ["RAIN.GRAB r ann", "PING", "RAIN.INFO r", "WALLET.INFO user:a", "ROOM.INFO a",
             ['EVIL"}\n'], "RAIN.GRAB missing 1"]
    pipeline(node, ["RAIN.CREATE r AMOUNT 100000 COUNT 5000",
                    *(f"RAIN.GRAB r {user}" for user in range(3000)), *mixed * 20])
    with node.resp() as connection:
        for words in (["MULTI"], ["RAIN.CLAIMS", "r", 1], ["EXEC"]):
            connection.call(*words)
    signed = {"Authorization": "Bearer " + rooms.token("bob")}
    assert node.request("POST", "/v1/rains/r/grab", signed).status == 200
    assert node.request("GET", "/v1/rains/r").status == 401
    assert node.request("GET", "/nowhere").status == 404
    assert node.request("GET", "/healthz").status == 200
    viewer = join(node, "cat", "a")
    viewer.rpc("rain.grab", id="r")
    viewer.rpc("gift.list")
    viewer.rpc("follow", host="dan")
    viewer.say("a", "hello")
    viewer.counts("a")
    assert command_counts(node) == {
        "hello": 1, "rain.create": 1, "rain.grab": 3042, "ping": 20, "rain.info": 21,
        "wallet.info": 20, "room.info": 20, "other": 21, "multi": 1, "rain.claims": 1, "exec": 1,
        "gift.list": 1, "stock.reserve": 0, "ws.connect": 1, "ws.subscribe": 1, "ws.rpc": 1,
        "ws.publish": 1, "ws.query": 1}
    run_tool("promtool", "check", "metrics", stdin=admin(node, "GET", "/metrics").body.decode())


def test_a_duration_lasts_until_the_reply_is_released(start_node):
    node = start_node()
    begun = time.monotonic()
    # The reply to ECHO is ready at once, and must wait behind the other.
    pipeline(node, ["EVENTS.READ g WAIT 300", "ECHO x"])
    seconds = time.monotonic() - begun
    for command in ("events.read", "echo"):
        buckets = by_label(node, DURATION + "_bucket", "le", command=command)
        assert (buckets["0.25"], buckets["+Inf"]) == (0, 1)
        assert 0.25 < by_label(node, DURATION + "_sum", "command")[command] <= seconds


def test_only_the_most_active_pools_and_largest_rooms_have_series(start_node, join):
    node = start_node("--metrics-top", 2, env=rooms.UNLIMITED)
    quiet = [f"q{number}" for number in range(1500)]
    pipeline(node, ["RAIN.CREATE hot AMOUNT 9000 COUNT 900 SLICES 4", "STOCK.CREATE sku UNITS 70",
                    *(f"RAIN.CREATE {name} AMOUNT 10 COUNT 2" for name in quiet)])
    pipeline(node, [*(f"RAIN.GRAB hot {user}" for user in range(300)),
                    *(f"STOCK.RESERVE sku {user} 1 key" for user in range(50)),
                    *(f"RAIN.GRAB {name} 1" for name in quiet), *["RAIN.GRAB missing 1"] * 400])
    for _ in range(2):
        assert by_label(node, "downpour_pool_requests_total", "pool") == {"hot": 300, "sku": 50}
    wait_for(lambda: by_label(node, "downpour_pool_units", "state", pool="hot", family="rain"),
             {"granted": 300, "available": 600}, "the rain's packets")
    assert by_label(node, "downpour_pool_units", "state", pool="sku", family="stock") == {
        "granted": 0, "pending": 50, "available": 20}

    viewers = [join(node, "ann", *"abc"), join(node, "bob", *"bc"), join(node, "cat", "c")]
    viewers[0].say("c", "hello")
    for number in range(3):
        rooms.publish(node, "c", {"n": number})
    wait_for(lambda: by_label(node, "downpour_room_members", "room"), {"b": 2, "c": 3}, "members")
    assert by_label(node, "downpour_room_messages_total", "kind", room="c") == {
        "chat": 1, "event": 3}


@pytest.mark.long
def test_money_for_the_shards_of_a_dead_node_is_in_transit_until_it_is_back(directory, make_node):
    cluster = Cluster(directory, make_node, arbiter="store").start()
    cluster.wait_settled()
    node, payees = cluster.nodes["n1"], [f"user:p{number}" for number in range(30)]

    def transit():
        return [value for name, _, value in scrape(node) if name == "downpour_wallet_transit_fen"]
    assert transit() == []
    payers = [f"user:{number}" for number in range(20)]
    wallets.fund(node, 100_000, *payers)
    wait_for_lag(cluster.nodes.values())
    wait_for(transit, [0], "no money in transit")
    cluster.nodes["n3"].kill()

    def served(names):
        replies = pipeline(node, [["WALLET.INFO", name] for name in names])
        return [name for name, reply in zip(names, replies) if isinstance(reply, dict)]
    payer, away = served(payers)[0], len(payees) - len(served(payees))
    wallets.retried(node, [["WALLET.TRANSFER", payer, payee, 7, payee] for payee in payees])
    assert away > 0
    wait_for(transit, [7 * away], "the money for the dead node")
    requests = itertools.count()

    def age():
        """Of the oldest credit, while other money moves."""
        wallets.retried(node, [["WALLET.TRANSFER", payer, other, 1, f"more-{next(requests)}"]])
        return max(value for one in (node, cluster.nodes["n2"]) for name, _, value in scrape(one)
                   if name == "downpour_wallet_transit_age_seconds")
    other = served(payees)[0]
    eventually(lambda: age() > 3, 60, "an old credit")
    cluster.nodes["n3"].start()
    eventually(lambda: age() < 3, 60, "no old credit")
    wait_for(transit, [0], "its arrival")


def actions(node, count):
    """The fields of the lines about operators' actions in a JSON log, once there are `count`."""
    def found():
        lines = [json.loads(line) for line in node.log().splitlines()]
        lines = [line for line in lines if line["message"] == "operator action"]
        return len(lines) >= count and lines
    return eventually(found)


def test_each_action_of_an_operator_is_logged_with_its_result_and_no_secret(start_node):
    seed, token, password = "5e" * 32, "admin-token-0123456789", "password-0123456789"
    node = start_node("--log-format", "json", env={
        "DOWNPOUR_ADMIN_TOKEN": token,
        "DOWNPOUR_RESP_USERS": f"olga:{password}:operator,shop:{password}x:app"})
    with node.resp() as connection:
        commands = [
            ["RAIN.CLOSE", "r"], ["AUTH", "olga", password],
            ["RAIN.CREATE", "r", "AMOUNT", 10, "COUNT", 2, "SEED", seed], ["RAIN.GRAB", "r", 1],
            ["RAIN.PAUSE", "r"], ["RAIN.PAUSE", "missing"], ["RAIN.CREATE", "bad"], ["TIMER.LIST"],
            ["ROOM.BAN", "lobby", '张 "三"'], ["AUTH", "shop", password + "x"], ["RAIN.CLOSE", "r"]]
        connection.send(b"".join(encode(*words) for words in commands))
        for _ in commands:
            connection.read()
    for method, path, body, status in [
            ("POST", "/v1/rains", {"id": "s", "amount": 10, "count": 2, "seed": seed}, 200),
            ("GET", "/v1/rains/s", None, 200), ("POST", "/v1/rains/s/close", None, 200),
            ("POST", "/v1/stock/missing/pause", None, 404),
            ("POST", "/v1/rooms/lobby/unban", {"user": "eve"}, 200)]:
        headers = {"Authorization": f"Bearer {token}", "X-Actor": "ada"}
        assert node.request(method, path, headers, body, listener="admin").status == status
    assert admin(node, "POST", "/v1/rains/r/close", token="wrong").status == 401
    lines = actions(node, 10)
    keys = ("listener", "actor", "action", "subject", "target", "result")
    assert [tuple(line.get(key) for key in keys) for line in lines] == [
        ("resp", "olga", "rain.create", "r", None, "ok"),
        ("resp", "olga", "rain.pause", "r", None, "ok"),
        ("resp", "olga", "rain.pause", "missing", None, "norain"),
        ("resp", "olga", "rain.create", "bad", None, "err"),
        ("resp", "olga", "room.ban", "lobby", '张 "三"', "ok"),
        ("resp", "shop", "rain.close", "r", None, "noperm"),
        ("admin", "ada", "rain.create", "s", None, "ok"),
        ("admin", "ada", "rain.close", "s", None, "ok"),
        ("admin", "ada", "stock.pause", "missing", None, "not-found"),
        ("admin", "ada", "room.unban", "lobby", "eve", "ok")]
    assert {line["peer"] for line in lines} == {"127.0.0.1"}
    assert not [secret for secret in (seed, token, password) if secret in node.log()]


def test_a_flood_of_one_action_is_counted_and_hides_no_other(start_node):
    node = start_node()
    pipeline(node, [f"RAIN.CREATE r{number} AMOUNT 10 COUNT 2" for number in range(1500)])
    api(node, "POST", "/v1/rains/r1/close")
    pipeline(node, [["RAIN.PAUSE", 'x result=ok\n"\x1b[2J']])
    eventually(lambda: 'result=badarg subject="x result=ok\\u{a}\\"\\u{1b}[2J"\n' in node.log())
    counts = by_label(node, "downpour_operator_actions_total", "outcome")
    assert counts["logged"] + counts["omitted"] == 1502 and counts["omitted"] > 0
    assert node.log().count("operator action") == counts["logged"] >= 502
    assert "action=rain.close actor=admin listener=admin" in node.log()

    def reports_the_gap():
        pipeline(node, ["RAIN.CREATE late AMOUNT 10 COUNT 2"])
        return " omitted=" in node.log()
    eventually(reports_the_gap)
