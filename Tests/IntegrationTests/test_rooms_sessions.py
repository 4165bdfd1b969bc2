"""Signing in, the order of commands, and the limits of a connection and a user."""

import json

import pytest

import rooms
import tokens
from raw_websocket import TEXT, frame
from viewer import Refused, refusal

BAD_TOKENS = {
    "garbage": "not.a.token",
    "other-key": rooms.token("ann", key="x" * 40),
    "unsigned": tokens.part({"alg": "none"}) + "." + tokens.part({"sub": "1", "exp": 2**32}) + ".",
    "no-user": tokens.token({"exp": 2**32}),
    "long-user": rooms.token("u" * 129),
}


def outcomes(viewer, commands):
    """Sends the commands at once, and returns for each its error code, or 0."""
    codes = []
    for command_id in viewer.send(*commands):
        try:
            viewer.result(command_id)
            codes.append(0)
        except Refused as refused:
            codes.append(refused.code)
    return codes


@pytest.mark.parametrize("case", BAD_TOKENS)
def test_a_bad_token_closes_with_3500_even_where_guests_may_watch(solo, open_viewer, case):
    viewer = open_viewer(solo)
    viewer.send(("connect", {"token": BAD_TOKENS[case]}))
    assert viewer.close_code() == 3500


def test_an_expired_token_is_error_109(solo, open_viewer, protobuf):
    viewer = open_viewer(solo, protobuf=protobuf)
    assert refusal(viewer.call, "connect", token=rooms.token("ann", seconds=-3600)) == 109


@pytest.mark.long
def test_only_a_refreshed_connection_outlives_its_token(trio, join, room):
    kept, lapsed = (join(trio[0], f"{room}-ann", room, claims={"seconds": 3}) for _ in range(2))
    assert lapsed.connected["expires"] and lapsed.connected.get("ttl", 0) <= 3
    assert kept.call("refresh", token=rooms.token(f"{room}-ann"))["ttl"] > 3000
    lapsed.websocket.socket.settimeout(60)
    assert lapsed.websocket.close_code() == 3005
    rooms.await_members(trio[1], room, 1)
    rooms.publish(trio[1], room, {"n": 1})
    assert kept.await_events(room, 1)[0][1] == {"n": 1}


def test_a_refresh_cannot_change_the_user(solo, join, room):
    viewer = join(solo, f"{room}-ann")
    viewer.send(("refresh", {"token": rooms.token(f"{room}-bob")}))
    assert viewer.close_code() == 3500


@pytest.mark.long
@pytest.mark.parametrize("fields", [{}, {"data": {"user": "42"}}], ids=["nothing", "user-in-data"])
def test_a_node_with_a_key_and_no_guests_wants_a_token(trio, open_viewer, fields):
    viewer = open_viewer(trio[0])
    viewer.send(("connect", fields))
    assert viewer.close_code() in (3500, 3501)


def test_an_insecure_node_takes_the_user_from_the_data(shared, open_viewer, room, protobuf):
    viewer = open_viewer(shared, protobuf=protobuf)
    viewer.call("connect", data={"user": f"{room}-ann"})
    viewer.subscribe(room)
    viewer.say(room, "hello")
    assert viewer.await_chat(room, 1)[0]["user"] == f"{room}-ann"


def test_a_guest_watches_and_counts_and_does_nothing_else(solo, open_viewer, join, room):
    ann, guest = join(solo, f"{room}-ann", room), open_viewer(solo)
    assert "inbox" not in guest.call("connect").get("subs", {})
    guest.subscribe(room)
    ann.say(room, "hello")
    assert guest.await_chat(room, 1)[0]["text"] == "hello"
    rooms.wait_for(lambda: guest.counts(room)[0], 2, "the count")
    assert refusal(guest.say, room, "me too") == 103
    assert refusal(guest.call, "presence", channel=f"room:{room}") == 103
    assert refusal(guest.rpc, "room.members", room=room) in (103, 401, 403)
    assert refusal(guest.rpc, "rain.grab", id="any") in (103, 401, 403)
    assert refusal(guest.rpc, "dm.send", to=f"{room}-ann", text="hi", key="k") in (103, 401, 403)


def test_the_rooms_claim_lists_the_only_rooms(solo, join, room):
    join(solo, f"{room}-bob", f"{room}-other")
    viewer = join(solo, f"{room}-ann", room, claims={"rooms": [room]})
    assert refusal(viewer.subscribe, f"{room}-other") == 103
    for name in ("presence", "history"):
        assert refusal(viewer.call, name, channel=f"room:{room}-other") == 103
    assert refusal(viewer.rpc, "room.members", room=f"{room}-other") in (103, 403)


def test_commands_in_one_frame_take_effect_in_order(trio, open_viewer, room, protobuf):
    # On each node, so that the room's home is both near and far.
    for number, node in enumerate(trio):
        viewer = open_viewer(node, protobuf=protobuf)
        assert outcomes(viewer, [
            ("connect", {"token": rooms.token(f"{room}-{number}")}),
            ("subscribe", {"channel": f"room:{room}"}),
            ("publish", {"channel": f"room:{room}", "data": {"text": f"first of {number}"}}),
        ]) == [0, 0, 0]
        viewer.await_message(room, "chat", text=f"first of {number}")
        channel = {"channel": f"room:{room}-brief"}
        assert outcomes(viewer, [("subscribe", channel), ("unsubscribe", channel)]) == [0, 0]
    rooms.await_members(trio[0], f"{room}-brief", 0)


def test_a_command_before_connect_closes_with_3501(solo, open_viewer, room):
    viewer = open_viewer(solo)
    viewer.send(("subscribe", {"channel": f"room:{room}"}))
    assert viewer.close_code() == 3501


def test_unknown_fields_are_ignored(solo, join, room):
    viewer = join(solo, f"{room}-ann")
    viewer.websocket.send(frame(TEXT, json.dumps({
        "later": [{"a": None}], "subscribe": {"x": 1.5e3, "channel": f"room:{room}"}, "id": 9,
    }).encode()))
    assert viewer.result(9)["epoch"]


def test_a_bad_request_gets_an_error_and_the_connection_goes_on(trio, join, room, protobuf):
    viewer = join(trio[0], f"{room}-ann", room, protobuf=protobuf)
    assert refusal(viewer.subscribe, room) == 105
    assert refusal(viewer.call, "subscribe", channel="news") == 102
    for name in ("", "a b", "x" * 65):
        assert refusal(viewer.subscribe, name) in (102, 107), name
    assert refusal(viewer.say, f"{room}-other", "not subscribed") == 103
    for data in ({}, {"text": 7}, {"text": ""}, "text"):
        assert refusal(viewer.call, "publish", channel=f"room:{room}", data=data) == 107, data
    assert refusal(viewer.say, room, "红" * 501) in (106, 107)
    assert refusal(viewer.rpc, "no.such.method") in (104, 404)
    for count in (0, 101, "many"):
        assert refusal(viewer.rpc, "room.like", room=room, count=count) in (107, 400), count
    viewer.say(room, "红" * 500)
    assert [one["text"] for one in viewer.await_chat(room, 1)] == ["红" * 500]


def test_a_user_has_eight_connections_in_the_cluster(trio, join, make_app, room):
    user = f"{room}-ann"
    viewers = [make_app(trio[number % 3], user).connect() for number in range(8)]
    rooms.await_connections(trio[0], user, 8)
    for node in trio:
        assert refusal(join, node, user) == 106
    viewers[0].run(viewers[0].client.disconnect())
    rooms.await_connections(trio[0], user, 7)
    assert join(trio[1], user).connected["client"]


def test_a_connection_has_sixteen_rooms(trio, join, room):
    viewer = join(trio[0], f"{room}-ann", *(f"{room}-{number}" for number in range(16)))
    assert refusal(viewer.subscribe, room) == 106
    viewer.call("unsubscribe", channel=f"room:{room}-0")
    assert viewer.subscribe(room)["epoch"]


def test_chat_that_is_too_fast_is_error_111_for_that_user_alone(solo, join, room):
    ann, again, bob = (join(solo, f"{room}-{name}", room) for name in ("ann", "ann", "bob"))
    chat = [("publish", {"channel": f"room:{room}", "data": {"text": "flood"}})] * 10
    first, second = outcomes(ann, chat), outcomes(again, chat)
    assert first[:3] == [0, 0, 0] and set(first + second) == {0, 111}
    assert second.count(0) < 3, "a second connection brings no new burst"
    bob.say(room, "calm")
    bob.await_message(room, "chat", text="calm")
    assert len(bob.messages(room, "chat")) == (first + second).count(0) + 1


@pytest.mark.parametrize("method, burst", [("room.like", 15), ("dm.send", 3)])
def test_calls_that_are_too_fast_are_refused(solo, join, room, method, burst):
    viewer = join(solo, f"{room}-ann", room)
    codes = outcomes(viewer, [
        ("rpc", {"method": method, "data": {"room": room, "count": 1} if method == "room.like" else
                 {"to": f"{room}-ann", "text": "hi", "key": f"k{number}"}})
        for number in range(3 * burst + 5)])
    assert codes[:burst] == [0] * burst
    assert set(codes) in ({0, 111}, {0, 429})
