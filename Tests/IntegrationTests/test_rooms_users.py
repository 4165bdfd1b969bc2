"""The router: direct messages, notices, kicks and disconnects reach all of a user's devices."""

from unittest.mock import ANY

import pytest

import rooms
from raw_websocket import Ended
from resp import Failure
from rooms import command


@pytest.fixture
def devices(trio, join, room):
    """Three connections of the user ROOM-ann on two nodes, all in the room."""
    user = f"{room}-ann"
    viewers = [join(trio[0], user, room), join(trio[0], user, room, protobuf=True),
               join(trio[1], user, room)]
    rooms.await_connections(trio[2], user, 3)
    rooms.await_members(trio[2], room, 3)
    return viewers


def test_a_notice_reaches_each_device_once(trio, devices, room):
    user = f"{room}-ann"
    info = command(trio[2], "USER.INFO", user)
    assert (info["online"], info["connections"], info["nodes"]) == (1, 3, 2)
    outcome, first = command(trio[2], "USER.SEND", user, "r1", '{"won": 5}')
    assert outcome == "sent"
    assert command(trio[0], "USER.SEND", user, "r1", '{"won": 5}') == ["repeat", first]
    _, second = command(trio[1], "USER.SEND", user, "r2", '"text"')
    assert first != second
    for viewer in devices:
        assert viewer.await_inbox(2) == [
            {"type": "notice", "id": first, "data": {"won": 5}, "seq": ANY},
            {"type": "notice", "id": second, "data": "text", "seq": ANY}]
        assert not any(one.get("offset") for one in viewer.publications("inbox"))


def test_a_direct_message_is_sent_once_for_each_sender_and_key(trio, devices, join, room):
    bob, cat = join(trio[2], f"{room}-bob"), join(trio[1], f"{room}-cat")
    message = {"to": f"{room}-ann", "text": "你好", "key": "k"}
    first = bob.rpc("dm.send", **message)
    assert first["outcome"] == "sent"
    assert bob.rpc("dm.send", **message) == {"outcome": "repeat", "id": first["id"]}
    second = cat.rpc("dm.send", **message)
    assert second["outcome"] == "sent"
    for viewer in devices:
        assert [(one["type"], one["id"], one["from"], one["text"])
                for one in viewer.await_inbox(2)] == [("dm", first["id"], f"{room}-bob", "你好"),
                                                      ("dm", second["id"], f"{room}-cat", "你好")]
    assert bob.publications("inbox") == []


def test_a_user_without_connections_is_offline(trio, join, room):
    user = f"{room}-ann"
    viewer = join(trio[0], user)
    rooms.await_connections(trio[1], user, 1)
    viewer.close()
    rooms.await_connections(trio[1], user, 0)
    assert command(trio[1], "USER.INFO", user) == {
        "online": 0, "connections": 0, "nodes": 0, "unacknowledged": 0}
    assert command(trio[1], "USER.DISCONNECT", user) == 0


def test_an_id_with_leading_zeros_reaches_no_inbox(trio, join):
    with pytest.raises(Ended, match="begins with a zero"):
        join(trio[0], "00700700")
    with pytest.raises(Failure, match="begins with a zero"):
        command(trio[2], "USER.SEND", "0700700", "r", "{}")


def test_a_kick_takes_one_user_out_of_one_room(trio, devices, join, room):
    devices[0].subscribe(f"{room}-other")
    bob = join(trio[0], f"{room}-bob", room)
    assert command(trio[2], "ROOM.KICK", room, f"{room}-ann") == 3
    for viewer in devices:
        assert viewer.until(lambda viewer=viewer: viewer.unsubscribe_codes(room)) == [2000]
    rooms.await_members(trio[1], room, 1)
    assert command(trio[2], "ROOM.KICK", room, f"{room}-ann") == 0
    rooms.publish(trio[1], room, {"n": 1})
    bob.await_events(room, 1)
    rooms.publish(trio[1], f"{room}-other", {"n": 2})
    devices[0].await_events(f"{room}-other", 1)
    assert devices[0].events(room) == []


def test_a_disconnect_closes_every_device(trio, devices, room):
    assert command(trio[2], "USER.DISCONNECT", f"{room}-ann") == 3
    assert [viewer.close_code() for viewer in devices] == [3503] * 3
    rooms.await_members(trio[1], room, 0)
    rooms.await_connections(trio[1], f"{room}-ann", 0)
