"""Rooms for back ends and operators: RESP and its roles, the admin API, the CLI, and metrics."""

import json
import urllib.parse
from unittest.mock import ANY

import pytest
import yaml

import rooms
import tokens
from node import downpour
from rooms import command, error_code, metric, wait_for

COMMANDS = ["ROOM.PUBLISH", "ROOM.ATTACH", "ROOM.INFO", "ROOM.MEMBERS", "ROOM.KICK", "USER.SEND",
            "USER.INFO", "USER.DISCONNECT", "ROOM.OPEN", "ROOM.CLOSE", "ROOM.LIST", "ROOM.SET",
            "ROOM.MUTE", "ROOM.BAN", "ROOM.UNBAN", "ROOM.DELETE", "USER.FOLLOW", "USER.UNFOLLOW"]


def admin(node, method, path, body=None, headers=None):
    return node.request(method, path, headers, body, listener="admin")


def cli(node, *arguments, **options):
    return downpour(*arguments, "--admin", f"http://127.0.0.1:{node.port('admin')}", **options)


def test_a_request_is_published_once_from_any_node(trio, join, room):
    viewer = join(trio[0], f"{room}-ann", room)
    outcome, offset = command(trio[0], "ROOM.PUBLISH", room, "r1", '{"n":1}')
    assert outcome == "published"
    for node in trio:
        assert command(node, "room.publish", room, "r1", '{"n":1}') == ["repeat", offset]
    assert [rooms.publish(trio[1], room, {"n": 2}) for _ in range(2)] == [offset + 1, offset + 2]
    assert [data["n"] for _, data in viewer.await_events(room, 3)] == [1, 2, 2]
    with trio[2].resp() as connection:
        info = connection.mapping("ROOM.INFO", room)
    assert (info["offset"], info["epoch"]) == (offset + 2, viewer.subscribed["epoch"])


def test_replies_keep_the_order_of_a_pipeline(trio, join, room):
    join(trio[0], f"{room}-ann", room)
    for node in trio:
        with node.resp(protocol=3) as connection:
            connection.send(f"ROOM.PUBLISH {room} - 1\r\nPING\r\nUSER.INFO {room}-away\r\n"
                            f"RAIN.INFO {room}\r\nROOM.INFO {room}\r\nECHO end\r\n".encode())
            published, pong, user, rain, info, end = (connection.read() for _ in range(6))
        assert (published[0], pong, user["online"], rain.code, info["offset"], end) == (
            "published", "PONG", 0, "NORAIN", published[1], "end")


@pytest.mark.parametrize("words, codes", [
    (["ROOM.PUBLISH", "a", "-"], "ERR"),
    (["ROOM.PUBLISH", "a", "-", "{not json"], "BADARG"),
    (["ROOM.PUBLISH", "a", "-", '{}\n{"id":1}'], "BADARG"),
    (["ROOM.PUBLISH", "a", "-", b'"\xff"'], "BADARG"),
    (["ROOM.PUBLISH", "a", "-", json.dumps("x" * 4095)], "BADARG"),
    (["ROOM.PUBLISH", "a b", "-", "{}"], "BADARG ERR"),
    (["ROOM.ATTACH", "a", "RAIN", "none"], "NORAIN"),
    (["ROOM.ATTACH", "a", "STOCK", "none"], "NOSTOCK"),
    (["ROOM.ATTACH", "a", "SNOW", "none"], "BADARG ERR"),
    (["ROOM.MEMBERS", "a", "COUNT", "0"], "BADARG ERR"),
    (["ROOM.MEMBERS", "a", "CURSOR", "?"], "BADARG ERR"),
    (["USER.SEND", "ann", "r", "{not json"], "BADARG"),
    (["USER.INFO", "u" * 129], "BADARG ERR"),
    (["ROOM.OPEN", "a", "TITLE", "no host"], "BADARG"),
    (["ROOM.OPEN", "a", "HOST", "ann", "TITLE", "two\nlines"], "BADARG"),
    (["ROOM.OPEN", "a", "HOST", "ann", "COVER", "u" * 5000], "BADARG"),
    (["ROOM.LIST", "COUNT", "0"], "BADARG"),
    (["ROOM.SET", "a"], "BADARG"),
    (["ROOM.SET", "a", "SLOW", "-1"], "BADARG"),
    (["ROOM.MUTE", "a", "ann", "soon"], "BADARG"),
    (["ROOM.DELETE", "a", "not-an-id"], "BADARG"),
    (["USER.FOLLOW", "ann", "h" * 129], "BADARG"),
], ids=lambda value: None if isinstance(value, str) else value[0])
def test_bad_arguments_get_an_error_and_the_connection_goes_on(solo, words, codes):
    with solo.resp() as connection:
        assert error_code(connection, *words) in codes.split()
        assert connection.call("ROOM.PUBLISH", "a", "-", json.dumps("x" * 4094))[0] == "published"


def test_the_commands_are_documented(solo):
    with solo.resp() as connection:
        docs = connection.mapping("COMMAND DOCS")
    assert {name.lower() for name in COMMANDS} <= {name.lower() for name in docs}
    paths = yaml.safe_load(admin(solo, "GET", "/openapi.yaml").body)["paths"]
    assert {"/v1/rooms/{room}", "/v1/rooms/{room}/publish", "/v1/rooms/{room}/attach",
            "/v1/rooms/{room}/members", "/v1/rooms/{room}/kick", "/v1/users/{user}",
            "/v1/users/{user}/send", "/v1/users/{user}/disconnect"} <= set(paths)
    assert {"/v1/rooms", "/v1/users/{user}/follow", "/v1/users/{user}/unfollow",
            *(f"/v1/rooms/{{room}}/{verb}" for verb in (
                "open", "close", "set", "mute", "ban", "unban", "delete"))} <= set(paths)


def test_roles_and_admin_tokens(start_node, join, room):
    node = start_node(env={
        **rooms.SIGNED, "DOWNPOUR_RESP_USERS": "shop:s-secret:app,ops:o-secret:operator",
        "DOWNPOUR_ADMIN_TOKEN": "write-secret", "DOWNPOUR_ADMIN_READ_TOKEN": "read-secret"})
    viewer = join(node, "ann", room)
    with node.resp() as app, node.resp() as operator:
        assert error_code(app, "ROOM.INFO", room) == "NOAUTH"
        app.call("AUTH shop s-secret")
        operator.call("AUTH ops o-secret")
        operator.call("RAIN.CREATE rain AMOUNT 100 COUNT 1")
        assert app.call("ROOM.PUBLISH", room, "-", "{}")[0] == "published"
        assert app.call("ROOM.ATTACH", room, "RAIN", "rain") == "OK"
        assert app.call("ROOM.MEMBERS", room)[1] == ["ann"]
        assert app.call("USER.SEND ann r {}")[0] == "sent"
        assert app.mapping("USER.INFO ann")["online"] == 1
        assert error_code(app, "ROOM.KICK", room, "ann") == "NOPERM"
        assert error_code(app, "USER.DISCONNECT ann") == "NOPERM"
        for line in ("USER.FOLLOW ann host", "USER.UNFOLLOW ann host"):
            assert app.call(line) == "OK"
        assert app.call("ROOM.LIST") == ["0", []]
        for line in ("ROOM.OPEN a HOST host", "ROOM.CLOSE a", "ROOM.SET a SLOW 1",
                     "ROOM.MUTE a ann 1", "ROOM.BAN a ann", "ROOM.UNBAN a ann"):
            assert error_code(app, line) == "NOPERM"
            assert operator.call(line) == "OK"
        reader = tokens.bearer("read-secret")
        assert admin(node, "GET", f"/v1/rooms/{room}").status == 401
        assert admin(node, "GET", f"/v1/rooms/{room}", headers=reader).status == 200
        assert admin(node, "POST", f"/v1/rooms/{room}/publish", {"data": 1}, reader).status == 403
        assert admin(node, "POST", "/v1/users/ann/disconnect", headers=reader).status == 403
        assert cli(node, "room", "kick", room, "ann",
                   env={"DOWNPOUR_ADMIN_TOKEN": "read-secret"}).returncode == 77
        assert operator.call("ROOM.KICK", room, "ann") == 1
        assert operator.call("USER.DISCONNECT ann") == 1
    assert viewer.close_code() == 3503


def test_the_admin_api(trio, join, room):
    user, base = f"auth0|{room}/安", f"/v1/rooms/{room}"
    of_user = "/v1/users/" + urllib.parse.quote(user, safe="")
    viewer = join(trio[0], user, room)
    rooms.await_members(trio[1], room, 1)
    rooms.await_connections(trio[1], user, 1)

    def call(method, path, body=None):
        response = admin(trio[1], method, path, body)
        assert response.status == 200, response.body
        return response.json()
    event = {"request": "r1", "data": {"gift": ["rose", 3]}}
    first = call("POST", base + "/publish", event)
    assert first["outcome"] == "published"
    assert call("POST", base + "/publish", event) == {**first, "outcome": "repeat"}
    assert viewer.await_events(room, 1) == [(first["offset"], event["data"])]
    assert call("GET", base) == command(trio[1], "ROOM.INFO", room)
    assert call("GET", base + "/members?cursor=0&count=10") == {"cursor": "0", "users": [user]}
    command(trio[1], "STOCK.CREATE", f"{room}-sku", "UNITS", 1)
    assert call("POST", base + "/attach", {"kind": "stock", "id": f"{room}-sku"}) == {"ok": True}
    viewer.await_message(room, "stock", id=f"{room}-sku")
    assert call("GET", of_user)["connections"] == 1
    sent = call("POST", of_user + "/send", {"request": "r1", "data": {"won": 5}})
    assert viewer.await_inbox(1) == [
        {"type": "notice", "id": sent["id"], "data": {"won": 5}, "seq": ANY}]
    assert call("GET", of_user)["unacknowledged"] == 1
    for path, body, status in [
            ("/publish", {}, 400), ("/publish", "{not json", 400), ("/kick", {}, 400),
            ("/attach", {"kind": "snow", "id": "x"}, 400),
            ("/attach", {"kind": "rain", "id": "none"}, 404)]:
        response = admin(trio[1], "POST", base + path, body)
        assert (response.status, response.json()["status"]) == (status, status), (path, body)
    assert call("POST", base + "/kick", {"user": user}) == {"connections": 1}
    assert call("POST", of_user + "/disconnect") == {"connections": 1}
    assert viewer.close_code() == 3503
    assert viewer.unsubscribe_codes(room) == [2000]


@pytest.mark.long
def test_the_command_line(trio, join, room):
    user = f"auth0|{room}/安"
    viewer = join(trio[0], user, room)
    rooms.await_members(trio[2], room, 1)
    rooms.await_connections(trio[2], user, 1)

    def run(*arguments):
        result = cli(trio[2], *arguments, "--json")
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)
    published = run("room", "publish", room, "-", '{"n": 1}')
    assert viewer.await_events(room, 1) == [(published["offset"], {"n": 1})]
    command(trio[2], "RAIN.CREATE", f"{room}-rain", "AMOUNT", 100, "COUNT", 1)
    run("room", "attach", room, "RAIN", f"{room}-rain")
    viewer.await_message(room, "rain", id=f"{room}-rain")
    assert run("room", "info", room)["members"] == 1
    assert run("room", "members", room)["users"] == [user]
    assert user in cli(trio[2], "room", "members", room).stdout
    assert run("user", "info", user)["connections"] == 1
    assert run("user", "send", user, "r1", "[1]")["id"] == viewer.await_inbox(1)[0]["id"]
    bad = cli(trio[2], "room", "publish", room, "-", "{not json")
    assert bad.returncode != 0 and "json" in bad.stderr.lower()
    assert cli(trio[2], "room", "kick", room).returncode == 64
    assert run("room", "kick", room, user) == {"connections": 1}
    assert run("user", "disconnect", user) == {"connections": 1}
    assert viewer.close_code() == 3503


def test_metrics_count_connections_rooms_and_deliveries(start_node, join, run_tool):
    node = start_node(env=rooms.UNLIMITED)

    def gauges():
        return [metric(node, f"downpour_{name}")
                for name in ("room_connections", "rooms", "room_subscriptions")]
    assert gauges() == [0, 0, 0]
    viewers = [join(node, "ann", "a", "b"), join(node, "bob", "a"), join(node, "cat")]
    wait_for(gauges, [3, 2, 3], "the gauges")
    for number in range(5):
        rooms.publish(node, "a", {"n": number})
    viewers[0].say("a", "hello")
    for viewer in viewers[:2]:
        viewer.await_chat("a", 1)
    wait_for(lambda: [metric(node, f"downpour_room_{name}_total") for name in (
        "events", "chat", "chat_sampled", "chat_dropped", "slow_readers")], [5, 1, 0, 0, 0],
        "the counters")
    # Stats are delivered, too.
    wait_for(lambda: metric(node, "downpour_room_deliveries_total") >= 12, True, "the deliveries")
    run_tool("promtool", "check", "metrics", stdin=admin(node, "GET", "/metrics").body.decode())
    for viewer in viewers:
        viewer.close()
    wait_for(lambda: gauges()[::2], [0, 0], "the gauges")


@pytest.mark.parametrize("option, value", [
    ("--room-chat-rate", "fast"), ("--room-connections-per-user", "-1"),
    ("--room-ping-interval", "soon"), ("--banned-words-action", "shout"),
    ("--room-event-bytes", "30721"), ("--message-retention", "0s")])
def test_a_bad_setting_is_named(option, value):
    result = downpour("node", "--check-config", f"{option}={value}")
    assert result.returncode in (64, 78) and option[2:] in result.stderr
