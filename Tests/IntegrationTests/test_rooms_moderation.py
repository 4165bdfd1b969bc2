"""Mutes, bans, deletions and slow mode, by moderators, the host and back ends."""

import time
from unittest.mock import ANY

import pytest

import rooms
from coordination import api, cli, now_ms, restart, start_together
from node import eventually
from raw_websocket import PATIENCE_SECONDS
from room_fixtures import start_cluster
from rooms import command, wait_for
from viewer import Refused, insisting, refusal

MUTED, NOT_ALLOWED, TOO_FAST, KICKED = 1002, 103, 111, 2000


def code_of(action, *arguments, **fields):
    """The error code of an action; None if it succeeds."""
    try:
        action(*arguments, **fields)
    except Refused as refused:
        return refused.code


def await_code(code, action, *arguments, **fields):
    wait_for(lambda: code_of(action, *arguments, **fields), code, f"the code {code}")


@pytest.fixture
def moderator(trio, join, room):
    return join(trio[0], f"{room}-mod", room, claims={"mod": [room]})


def test_a_mute_holds_on_every_node_until_it_is_lifted(trio, join, room, moderator):
    ann = f"{room}-ann"
    before = join(trio[1], ann, room, f"{room}-other")
    begun = now_ms()
    assert moderator.rpc("room.mute", room=room, user=ann, seconds=600) == {}
    event = before.await_message(room, "mute", user=ann)
    assert abs(event["until"] - begun - 600_000) < 60_000
    for viewer in (before, *(join(node, ann, room) for node in trio)):
        assert refusal(viewer.say, room, "muted") == MUTED
    before.say(f"{room}-other", "a mute is for one room")
    moderator.say(room, "a muted user still reads")
    assert before.await_chat(room, 1)[0]["user"] == f"{room}-mod"
    moderator.rpc("room.mute", room=room, user=ann, seconds=0)
    before.say(room, "back")
    assert [one["text"] for one in moderator.await_chat(room, 2)][1:] == ["back"]
    assert [data for _, data in moderator.await_events(room, 2)] == [
        event, {"type": "unmute", "user": ann}]


def test_a_ban_removes_every_device_and_keeps_the_user_out(trio, join, room, moderator):
    ann = f"{room}-ann"
    devices = [join(node, ann, room, f"{room}-other") for node in trio]
    assert moderator.rpc("room.ban", room=room, user=ann) == {}
    for viewer in devices:
        assert viewer.until(lambda viewer=viewer: viewer.unsubscribe_codes(room)) == [KICKED]
        assert refusal(viewer.subscribe, room) == NOT_ALLOWED
        assert refusal(viewer.say, room, "banned") == NOT_ALLOWED
        for name in ("history", "presence"):
            assert refusal(viewer.call, name, channel=f"room:{room}") == NOT_ALLOWED, name
        for method in ("room.messages", "room.members"):
            assert refusal(viewer.rpc, method, room=room) == 403, method
        viewer.say(f"{room}-other", "a ban is for one room")
    assert refusal(join(trio[2], ann).subscribe, room) == NOT_ALLOWED
    rooms.await_members(trio[1], room, 1)
    assert moderator.rpc("room.unban", room=room, user=ann) == {}
    for viewer in devices:
        await_code(None, viewer.subscribe, room)
    assert [data for _, data in moderator.await_events(room, 2)] == [
        {"type": "ban", "user": ann}, {"type": "unban", "user": ann}]


def test_mutes_and_bans_end_by_themselves(trio, join, room):
    ann, bob = join(trio[0], f"{room}-ann", room), join(trio[1], f"{room}-bob")
    command(trio[2], "ROOM.MUTE", room, f"{room}-ann", 1)
    command(trio[2], "ROOM.BAN", room, f"{room}-bob", "SECONDS", 1)
    ends = [ann.await_message(room, kind)["until"] for kind in ("mute", "ban")]
    await_code(None, ann.say, room, "back")
    assert now_ms() > ends[0] - 100
    time.sleep(max(0, ends[1] - now_ms()) / 1000)
    await_code(None, bob.subscribe, room)


def test_a_deleted_message_is_announced_and_leaves_the_history(trio, join, room, moderator):
    ann = join(trio[1], f"{room}-ann", room)
    for text in ("fine", "rude"):
        ann.say(room, text)
    fine, rude = moderator.await_chat(room, 2)
    assert moderator.rpc("room.delete", room=room, id=rude["id"]) == {}
    assert ann.await_events(room, 1)[0][1] == {"type": "delete", "id": rude["id"]}
    assert ann.history("room.messages", room=room) == [fine]


def test_slow_mode_spares_moderators_and_the_host(trio, join, room, moderator, request):
    command(trio[2], "ROOM.OPEN", room, "HOST", f"{room}-host")
    request.addfinalizer(lambda: command(trio[2], "ROOM.CLOSE", room))
    host = join(trio[2], f"{room}-host", room)
    phone, tablet = (join(node, f"{room}-ann", room) for node in trio[1:])
    assert moderator.rpc("room.slow", room=room, ms=300_000) == {}
    phone.await_message(room, "slow", ms=300_000)
    assert command(trio[1], "ROOM.INFO", room)["slow"] == 300_000
    phone.say(room, "first")
    assert [refusal(one.say, room, "second") for one in (phone, tablet)] == [TOO_FAST] * 2
    for viewer in (moderator, host) * 2:
        viewer.say(room, "exempt")
    assert command(trio[1], "ROOM.SET", room, "SLOW", 0) == "OK"
    tablet.await_message(room, "slow", ms=0)
    tablet.say(room, "second")


def edits(room):
    """Each moderator's method once, as (method, data)."""
    return [(f"room.{verb}", {"room": room, **data}) for verb, data in (
        ("mute", {"user": "pest", "seconds": 60}), ("ban", {"user": "pest"}),
        ("unban", {"user": "pest"}), ("slow", {"ms": 1}))]


@pytest.mark.parametrize("claim, code", [
    ("*", None), (["*"], None), (["elsewhere", "THIS"], None), (None, 403), ([], 403),
    (["elsewhere"], 403), (True, 403), ("THIS", 403)], ids=str)
def test_the_mod_claim_names_the_rooms_of_a_moderator(trio, join, room, claim, code):
    if isinstance(claim, list):
        claim = [room if one == "THIS" else one for one in claim]
    claims = {} if claim is None else {"mod": room if claim == "THIS" else claim}
    viewer = join(trio[1], f"{room}-ann", room, claims=claims)
    viewer.say(room, "mine")
    [chat] = viewer.await_chat(room, 1)
    calls = [*edits(room), ("room.delete", {"room": room, "id": chat["id"]})]
    assert [code_of(viewer.rpc, method, **data) for method, data in calls] == [code] * 5
    assert command(trio[0], "ROOM.INFO", room)["offset"] == (0 if code else 5)


def test_the_host_moderates_while_the_room_is_live(trio, join, room, moderator):
    name = f"{room}-host"
    host = join(trio[1], name, room)

    def codes():
        return [code_of(host.rpc, method, **data) for method, data in edits(room)]
    assert codes() == [403] * 4
    command(trio[2], "ROOM.OPEN", room, "HOST", name)
    assert codes() == [None] * 4
    assert refusal(moderator.rpc, "room.mute", room=room, user=name, seconds=60) == 403
    assert refusal(moderator.rpc, "room.ban", room=room, user=name) == 403
    command(trio[0], "ROOM.MUTE", room, name, 60)
    assert refusal(host.rpc, "room.mute", room=room, user=name, seconds=0) == 403
    host.rpc("room.ban", room=room, user=f"{room}-mod")
    assert refusal(moderator.rpc, "room.unban", room=room, user=f"{room}-mod") == 403
    command(trio[2], "ROOM.CLOSE", room)
    assert codes() == [403] * 4


def test_back_ends_moderate_by_the_admin_api_and_the_command_line(trio, join, room):
    viewer = join(trio[0], f"{room}-ann", room)
    viewer.say(room, "rude")
    chat, pest = viewer.await_chat(room, 1)[0]["id"], "auth0|安"
    for verb, body in (("mute", {"user": pest, "seconds": 60}), ("ban", {"user": pest}),
                       ("unban", {"user": pest}), ("set", {"slow": 500}), ("delete", {"id": chat})):
        assert api(trio[1], "POST", f"/v1/rooms/{room}/{verb}", body) == {"ok": True}
    for line in (f"mute {room} {pest} 0", f"ban {room} {pest} --seconds 60",
                 f"set {room} --slow 0"):
        assert cli(trio[2], f"room {line}") == {"ok": True}
    assert [data for _, data in viewer.await_events(room, 8)] == [
        {"type": "mute", "user": pest, "until": ANY}, {"type": "ban", "user": pest},
        {"type": "unban", "user": pest}, {"type": "slow", "ms": 500},
        {"type": "delete", "id": chat}, {"type": "unmute", "user": pest},
        {"type": "ban", "user": pest, "until": ANY}, {"type": "slow", "ms": 0}]


def sanction(node, room):
    for line in (f"ROOM.MUTE {room} muted 3600", f"ROOM.BAN {room} banned",
                 f"ROOM.BAN {room} pardoned", f"ROOM.UNBAN {room} pardoned",
                 f"ROOM.SET {room} SLOW 300000"):
        assert command(node, line) == "OK"


def check_sanctions(node, join, names):
    muted, banned, pardoned = (join(node, user) for user in ("muted", "banned", "pardoned"))
    for room in names:
        assert refusal(insisting, banned.subscribe, room) == NOT_ALLOWED, room
        for viewer in (muted, pardoned):
            insisting(viewer.subscribe, room)
        assert refusal(insisting, muted.say, room, "hello") == MUTED, room
        eventually(lambda room=room: code_of(pardoned.say, room, "hello") == TOO_FAST,
                   PATIENCE_SECONDS, f"slow mode in {room}")


def test_sanctions_survive_a_clean_restart(start_node, join):
    node = start_node(env=rooms.UNLIMITED)
    sanction(node, "hall")
    restart(node, "stop")
    check_sanctions(node, join, ["hall"])


@pytest.mark.long
def test_sanctions_survive_a_failover(directory, make_node, join):
    nodes = list(start_cluster(directory, make_node).nodes.values())
    # So many that each node is the primary of some.
    names = [f"hall-{number}" for number in range(16)]
    for room in names:
        sanction(nodes[0], room)
    nodes[2].kill()
    check_sanctions(nodes[1], join, names)
    start_together(nodes[2:])
    check_sanctions(nodes[2], join, names)


def test_only_moderators_list_members(solo, join, room):
    join(solo, "ann", room)
    stranger, moderator = join(solo, "bob"), join(solo, "cai", claims={"mod": [room]})
    assert refusal(stranger.call, "presence", channel=f"room:{room}") == 103
    assert refusal(stranger.rpc, "room.members", room=room) == 403
    assert stranger.counts(room) == (1, 1)
    assert moderator.rpc("room.members", room=room)["users"] == ["ann"]


def test_the_shield_and_a_large_red_packet_outlast_a_restart(start_node, join):
    node = start_node(env=rooms.UNLIMITED)

    def send(name, fen):
        rooms.command(node, "RAIN.CREATE", name, "AMOUNT", fen, "COUNT", 1, "MAKER", "viewer")
        rooms.command(node, "ROOM.ATTACH", "a", "RAIN", name)

    send("rp-large", 20_000)
    rooms.command(node, "ROOM.BAN", "a", "pest")
    rooms.command(node, "ROOM.SHIELD", "a", "on")
    node.stop()
    node.start()
    for number in range(16):
        send(f"rp-{number}", 1)
    ann, pest = join(node, "ann", "a"), join(node, "pest")
    info = ann.rpc("room.info", room="a")
    assert info["shield"] and [one["id"] for one in info["pools"]][:2] == ["rp-large", "rp-1"]
    rooms.wait_for(lambda: rooms.metric(node, "downpour_room_barred_senders"), 1, "the ban")
    assert refusal(pest.rpc, "dm.send", to="ann", text="buy from me") == 403
    assert pest.rpc("dm.send", to="friend", text="hello")["outcome"] == "sent"
