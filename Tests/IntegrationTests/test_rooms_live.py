"""The live list, follows, and the notice that followers get when a room opens."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import ANY

import pytest

import rooms
import tokens
from coordination import (
    api, cli, insist, now_ms, pipeline, restart, start_together, store_rows)
from resp import Failure
from room_fixtures import start_cluster
from rooms import command, error_code, metric, send, unacknowledged, wait_for
from viewer import refusal


@pytest.fixture
def go_live(trio):
    """Opens rooms of the shared cluster, and closes them after the test."""
    opened = []

    def open_room(room, host, *options):
        opened.append(room)
        assert command(trio[len(opened) % 3], "ROOM.OPEN", room, "HOST", host, *options) == "OK"
    yield open_room
    for room in opened:
        command(trio[0], "ROOM.CLOSE", room)


def live(node, prefix="", count=100):
    """The pages of ROOM.LIST, joined; only the ids that begin with `prefix`."""
    cursor, found = "0", []
    while True:
        cursor, page = command(node, "ROOM.LIST", "CURSOR", cursor, "COUNT", count)
        assert len(page) <= count
        found += [one for one in page if one.startswith(prefix)]
        if cursor == "0":
            return found


def notices(node, viewer, user):
    """The rooms of the go-live notices that a viewer has got by now."""
    return [one["room"] for one in viewer.inbox_through(send(node, user, "end"))
            if one["type"] == "live"]


def test_a_room_that_opens_is_first_in_the_list_on_every_node(trio, go_live, room):
    names = []
    for number in range(5):
        names.insert(0, f"{room}-{number}")
        begun = time.monotonic()
        go_live(names[0], f"{room}-host")
        # ROOM.OPEN waits about a second for the list, and then replies without it.
        if time.monotonic() - begun > 0.8:
            wait_for(lambda: live(trio[0], f"{room}-"), names, "the list")
        for node in trio:
            assert command(node, "ROOM.LIST", "COUNT", 1)[1] == names[:1]
    assert live(trio[1], f"{room}-", count=2) == names
    for _ in range(2):
        assert command(trio[0], "ROOM.CLOSE", names[2]) == "OK"
    for node in trio:
        wait_for(lambda node=node: live(node, f"{room}-"), names[:2] + names[3:], "the closing")
    go_live(names[2], f"{room}-another-host")
    wait_for(lambda: live(trio[2], f"{room}-"), [names[2], *names[:2], *names[3:]], "the list")


def test_a_cursor_outlives_the_room_that_it_points_at(trio, go_live, room):
    for number in range(4):
        go_live(f"{room}-{number}", f"{room}-host")
        wait_for(lambda: len(live(trio[0], f"{room}-")), number + 1, "the list")
    cursor, page = command(trio[0], "ROOM.LIST", "COUNT", 2)
    assert page == [f"{room}-3", f"{room}-2"]
    go_live(f"{room}-4", f"{room}-host")
    for number in (2, 1):
        command(trio[0], "ROOM.CLOSE", f"{room}-{number}")
    wait_for(lambda: command(trio[1], "ROOM.LIST", "CURSOR", cursor, "COUNT", 1)[1], [f"{room}-0"],
             "the next page")


def test_every_interface_shows_the_same_list(trio, go_live, join, room):
    host, begun = f"auth0|{room}/安", now_ms()
    viewers = [join(node, f"{room}-{number}", room) for number, node in enumerate(trio)]
    go_live(room, host, "TITLE", '红包雨 "live"', "COVER", "https://shop.example/c.png?a=1&b=2")
    opened = command(trio[0], "ROOM.INFO", room)["opened"]
    assert abs(opened - begun) < 60_000
    expected = [{"id": room, "title": '红包雨 "live"', "host": host, "members": 3, "opened": opened,
                 "cover": "https://shop.example/c.png?a=1&b=2"}]
    signed = tokens.bearer(rooms.token("ann"))
    for read in (lambda: trio[0].request("GET", "/v1/rooms?cursor=0&count=1", signed).json(),
                 lambda: api(trio[1], "GET", "/v1/rooms?count=1"),
                 lambda: viewers[2].rpc("room.list", count=1),
                 lambda: cli(trio[2], "room list --count 1")):
        wait_for(lambda read=read: read()["rooms"], expected, "the list")
    for query in ("count=0", "count=1001", "cursor=x"):
        assert trio[0].request("GET", f"/v1/rooms?{query}", signed).status == 400, query


@pytest.mark.parametrize("options, status", [([], 401), (["--room-guests"], 200)])
def test_the_list_needs_a_token_unless_guests_are_admitted(start_node, options, status):
    node = start_node(*options, env=rooms.SIGNED, insecure=False)
    assert node.request("GET", "/v1/rooms").status == status
    signed = node.request("GET", "/v1/rooms", tokens.bearer(rooms.token("ann")))
    assert signed.json() == {"cursor": "0", "rooms": [], "now": ANY}


@pytest.mark.long
def test_a_list_that_has_not_changed_is_served_from_memory(start_node):
    node = start_node("--cores", 1, env=rooms.SIGNED)
    command(node, "ROOM.OPEN hall HOST ann")
    wait_for(lambda: live(node), ["hall"], "the list")
    name = "downpour_room_list_refreshes_total"
    wait_for(lambda: metric(node, name) > 0, True, "the counter")
    before = metric(node, name)
    assert [live(node) for _ in range(50)] == [["hall"]] * 50
    assert metric(node, name) - before <= 2


def test_a_room_opens_is_retitled_and_closes(trio, join, room):
    host, fan = f"{room}-host", f"{room}-fan"
    viewer = join(trio[0], fan, room)
    viewer.rpc("follow", host=host)

    def state():
        info = command(trio[2], "ROOM.INFO", room)
        return [info[field] for field in ("state", "host", "title", "opened")]
    assert state() == ["closed", None, None, None]
    body = {"host": host, "title": "first", "cover": "https://c/1"}
    assert api(trio[1], "POST", f"/v1/rooms/{room}/open", body) == {"ok": True}
    viewer.await_message(room, "room", state="live", host=host, title="first")
    opened = state()[3]
    assert cli(trio[2], f"room open {room} --host {host} --title", "second one") == {"ok": True}
    with trio[0].resp() as connection:
        assert error_code(connection, "ROOM.OPEN", room, "HOST", "another") == "EXISTS"
    assert state() == ["live", host, "second one", opened]
    viewer.await_inbox(1)
    assert notices(trio[0], viewer, fan) == [room]
    assert cli(trio[2], f"room close {room}") == {"ok": True}
    viewer.await_message(room, "room", state="closed")
    assert state() == ["closed", host, "second one", opened]
    viewer.say(room, "viewers stay")

    data = {"room": room, "host": host, "cover": "https://c/1", "openedAt": opened}
    wait_for(lambda: [(kind, json.loads(text)) for kind, text in store_rows(
        trio[0], "SELECT type, data FROM outbox WHERE subject = ? ORDER BY entry_id", room)],
        [("room.opened", {**data, "title": "first"}),
         ("room.closed", {**data, "title": "second one"})], "the events")


def test_followers_get_a_notice_and_others_do_not(trio, go_live, join, room):
    host = f"{room}-host"
    users = [f"{room}-{one}" for one in ("rpc", "resp", "api", "cli", "left", "gone", "never")]
    viewer = join(trio[0], users[0])
    for _ in range(2):
        assert viewer.rpc("follow", host=host) == {}
    for user in (users[1], users[4], users[5]):
        assert command(trio[1], "USER.FOLLOW", user, host) == "OK"
    api(trio[2], "POST", f"/v1/users/{users[2]}/follow", {"host": host})
    cli(trio[0], "user follow", users[3], host)
    assert command(trio[2], "USER.UNFOLLOW", users[4], host) == "OK"
    assert join(trio[1], users[5]).rpc("unfollow", host=host) == {}
    go_live(room, host)
    assert viewer.await_inbox(1) == [
        {"type": "live", "id": ANY, "room": room, "host": host, "seq": ANY}]
    wait_for(lambda: [unacknowledged(trio[1], user) for user in users], [1] * 4 + [0] * 3,
             "the notices")
    assert [notices(trio[0], join(trio[2], user), user) for user in users] == (
        [[room]] * 4 + [[]] * 3)


def test_the_notice_of_a_room_that_has_closed_is_not_delivered(trio, go_live, join, room):
    host, fan = f"{room}-host", f"{room}-fan"
    command(trio[0], "USER.FOLLOW", fan, host)
    for name in ("closed", "reopened", "stays"):
        go_live(f"{room}-{name}", host)
    wait_for(lambda: unacknowledged(trio[1], fan), 3, "the notices")
    for name in ("closed", "reopened"):
        command(trio[2], "ROOM.CLOSE", f"{room}-{name}")
    wait_for(lambda: unacknowledged(trio[1], fan), 1, "the end of the notices")
    go_live(f"{room}-reopened", host)
    wait_for(lambda: unacknowledged(trio[1], fan), 2, "the new notice")
    assert notices(trio[0], join(trio[2], fan), fan) == [f"{room}-stays", f"{room}-reopened"]


@pytest.mark.long
def test_follows_have_a_limit_and_survive_a_restart_with_the_list(start_node, join):
    node = start_node(env=rooms.UNLIMITED)
    for first in range(0, 2_000, 250):
        follows = [f"USER.FOLLOW fan host-{n}" for n in range(first, first + 250)]
        assert pipeline(node, follows) == ["OK"] * 250
    for number in range(3):
        command(node, f"ROOM.OPEN hall-{number} HOST host-{number}")
        wait_for(lambda: (len(live(node)), unacknowledged(node, "fan")), (number + 1,) * 2, "both")
    restart(node, "stop")

    assert live(node) == ["hall-2", "hall-1", "hall-0"]
    viewer = join(node, "fan")
    assert refusal(viewer.rpc, "follow", host="one-more") == 507
    with node.resp() as connection:
        assert error_code(connection, "USER.FOLLOW fan one-more") == "FULL"
    viewer.rpc("unfollow", host="host-7")
    viewer.rpc("follow", host="one-more")
    command(node, "ROOM.OPEN hall-3 HOST host-1999")
    assert [one["room"] for one in viewer.await_inbox(4)] == [f"hall-{n}" for n in range(4)]


@pytest.mark.parametrize("victim", [
    "n1", *(pytest.param(one, marks=pytest.mark.long) for one in ("n2", "n3"))])
def test_each_follower_gets_one_notice_although_a_node_is_killed(
        directory, make_node, join, victim):
    cluster = start_cluster(directory, make_node)
    nodes = list(cluster.nodes.values())
    survivor = next(node for name, node in cluster.nodes.items() if name != victim)
    fans, names = [f"fan-{n}" for n in range(150)], [f"hall-{n}" for n in range(12)]

    def replies(node, lines):
        found = pipeline(node, lines)
        assert not any(isinstance(one, Failure) for one in found), found
        return found
    for room in names:
        follows = [f"USER.FOLLOW {fan} host-{room}" for fan in fans]
        wait_for(lambda follows=follows: set(replies(survivor, follows)), {"OK"}, "the follows")

    def open_room(room):
        assert insist(nodes, "ROOM.OPEN", room, "HOST", f"host-{room}") == "OK"
        if room == names[3]:
            cluster.nodes[victim].kill()
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(open_room, names))

    def check(node):
        lines = [f"USER.INFO {fan}" for fan in fans]
        wait_for(lambda: {one["unacknowledged"] for one in replies(node, lines)}, {len(names)},
                 "one notice of each room")
        wait_for(lambda: sorted(live(node)), sorted(names), "the list")
    check(survivor)
    start_together([cluster.nodes[victim]])
    cluster.wait_linked()
    cluster.wait_settled()
    check(cluster.nodes[victim])
    for number, fan in enumerate(fans[:15]):
        assert sorted(notices(survivor, join(nodes[number % 3], fan), fan)) == sorted(names)
    wait_for(lambda: sorted(subject for subject, in store_rows(
        survivor, "SELECT subject FROM outbox WHERE type = 'room.opened'")), sorted(names),
        "one event of each room")


def test_a_follow_counts_for_an_opening_later_in_the_same_pipeline(trio, room):
    names = [f"{room}-{number}" for number in range(20)]
    commands = []
    for name in names:
        commands += [("USER.FOLLOW", f"{name}-fan", name), ("ROOM.OPEN", name, "HOST", name)]
    try:
        assert pipeline(trio[0], commands) == ["OK"] * len(commands)
        for name in names:
            wait_for(lambda name=name: unacknowledged(trio[1], f"{name}-fan"), 1, "the notice")
    finally:
        pipeline(trio[0], [("ROOM.CLOSE", name) for name in names])
