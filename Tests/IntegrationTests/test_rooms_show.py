"""Names, pins, a room's state, the host's own rooms, and the lists for operators."""

import json

import pytest

import rooms
import tokens
from coordination import store_rows
from node import downpour, eventually
from rooms import command, wait_for
from viewer import insisting, refusal
from wallets import fund, retried

INFO = {"name": "安安", "avatar": "https://img.example/scam/1.png"}
NAMED = {"info": INFO}


def say(viewer, room, text, **fields):
    insisting(viewer.call, "publish", channel=f"room:{room}", data={"text": text, **fields})
    return viewer.await_message(room, "chat", text=text)


def test_chat_and_its_history_carry_the_name_and_the_extra(trio, join, room, protobuf):
    ann = join(trio[0], f"{room}-ann", room, claims=NAMED)
    bob = join(trio[1], f"{room}-bob", room, protobuf=protobuf)
    chat = say(ann, room, "hi", extra={"replyTo": "17"})
    assert (chat["info"], chat["extra"]) == (INFO, {"replyTo": "17"})
    assert bob.await_chat(room, 1) == [chat]
    assert [one["info"] for one in bob.publications(f"room:{room}") if "info" in one] == [
        {"user": f"{room}-ann", "client": ann.connected["client"], "conn_info": INFO}]
    plain = say(bob, room, "plain")
    assert set(plain) == {"type", "id", "user", "text", "at"}
    wait_for(lambda: bob.history("room.messages", room=room), [plain, chat], "the history")
    cursor, [newest] = command(trio[2], "ROOM.MESSAGES", room, "COUNT", 1)
    end, [oldest] = command(trio[2], "ROOM.MESSAGES", room, "CURSOR", cursor)
    assert (newest["text"], json.loads(oldest["info"]), end) == ("plain", INFO, "0")
    assert refusal(say, ann, room, "long", extra="x" * 255) == 107


def test_a_flood_of_named_messages_does_not_push_a_notice_out(trio, join, room):
    user, ann = f"{room}-bob", join(trio[0], f"{room}-ann", claims=NAMED)
    notice = rooms.send(trio[1], user, {"order": "shipped"})
    message = ("rpc", {"method": "dm.send", "data": {"to": user, "text": "hi", "extra": [1]}})
    for _ in range(5):
        for pending in ann.send(*[message] * 210):
            ann.result(pending)
    bob = join(trio[2], user)
    first, *direct = bob.await_inbox(1000)
    assert first["id"] == notice
    direct += bob.history("dm.history", **{"with": f"{room}-ann"})
    assert all((one["info"], one["extra"]) == (INFO, [1]) for one in direct)


def test_a_host_opens_pins_and_closes_and_a_late_viewer_is_told(trio, join, room):
    mei = join(trio[0], f"{room}-mei", room, claims={"host": [room]})
    rival = join(trio[1], f"{room}-rival", claims={"host": [room]})
    assert refusal(mei.rpc, "room.open", room=f"{room}-other") == 403
    mei.rpc("room.open", room=room, title="春茶")
    assert [refusal(rival.rpc, one, room=room) for one in ("room.open", "room.close")] == [403] * 2
    chat = say(mei, room, "link 3")
    assert refusal(rival.rpc, "room.pin", room=room, id=chat["id"]) == 403
    assert refusal(mei.rpc, "room.pin", room=room, id="0" * 16) == 400
    mei.rpc("room.pin", room=room, id=chat["id"])
    mei.rpc("room.slow", room=room, ms=2000)
    mei.rpc("room.mute", room=room, user=f"{room}-ann", seconds=600)
    until = mei.await_message(room, "mute")["until"]
    for node in trio:
        ann = join(node, f"{room}-ann", room)
        state = ann.subscribed["data"]["room"]
        assert state == {"state": "live", "host": f"{room}-mei", "title": "春茶", "cover": "",
                         "opened": state["opened"], "slow": 2000, "pin": chat, "mutedUntil": until}
        assert ann.rpc("room.info", room=room) == {**state, "shield": False, "pools": []}
    mei.rpc("room.delete", room=room, id=chat["id"])
    ann.await_message(room, "pin", pin=None)
    assert refusal(insisting, mei.rpc, "room.pin", room=room, id=chat["id"]) == 400
    mei.rpc("room.close", room=room)
    assert rival.subscribe(room)["data"]["room"]["state"] == "closed"


def test_arrivals_are_announced_only_where_a_room_asks(trio, join, room):
    watcher = join(trio[0], f"{room}-watcher", room)
    join(trio[1], f"{room}-early", room)
    command(trio[2], "ROOM.SET", room, "ENTRIES", 5)
    join(trio[1], f"{room}-ann", room, claims=NAMED)
    assert watcher.await_message(room, "enter") == {"type": "enter", "user": f"{room}-ann", **NAMED}


def test_a_detached_sale_leaves_the_room_and_stays_open(trio, join, room):
    ann = join(trio[0], f"{room}-ann", room)
    command(trio[1], "STOCK.CREATE", room, "UNITS", 1)
    for verb in ("ATTACH", "DETACH", "DETACH"):
        assert command(trio[2], f"ROOM.{verb}", room, "STOCK", room) == "OK"
    ann.await_message(room, "stock", id=room, state="closed", detached=True)
    assert ann.rpc("room.info", room=room)["pools"] == []
    assert ann.rpc("stock.reserve", sku=room, qty=1, key="k")["outcome"] == "reserved"


def test_operators_list_bans_and_only_they_lift_their_own(trio, join, room):
    moderator = join(trio[0], f"{room}-mod", claims={"mod": [room]})
    moderator.rpc("room.ban", room=room, user="a")
    command(trio[1], "ROOM.BAN", room, "b")
    assert refusal(moderator.rpc, "room.unban", room=room, user="b") == 403
    cursor, first = command(trio[2], "ROOM.BANS", room, "COUNT", 1)
    rest = trio[0].request("GET", f"/v1/rooms/{room}/bans?cursor={cursor}", listener="admin").json()
    assert sorted((one["user"], one["by"], one["until"]) for one in first + rest["users"]) == [
        ("a", "moderator", None), ("b", "operator", None)]
    assert command(trio[2], "ROOM.MUTES", room) == ["0", []]


def test_the_live_list_has_only_the_rooms_of_the_token(solo, join, room):
    for name in (room, f"{room}-secret"):
        command(solo, "ROOM.OPEN", name, "HOST", name)
    headers = tokens.bearer(rooms.token(room, rooms=[room]))
    pages = [join(solo, room, claims={"rooms": [room]}).rpc("room.list"),
             solo.request("GET", "/v1/rooms", headers).json()]
    assert [[one["id"] for one in page["rooms"]] for page in pages] == [[room]] * 2
    for name in (room, f"{room}-secret"):
        command(solo, "ROOM.CLOSE", name)


def test_texts_are_cleaned_and_names_pass_the_filter(start_node, directory, join):
    (directory / "words").write_text("scam\n赌博\n")
    node = start_node("--banned-words", directory / "words", env=rooms.UNLIMITED)
    ann = join(node, "ann", "a", claims={"info": {**INFO, "name": "赌博王", "nickName": "scam"}})
    for text in ("  ", "\u200b", "\n" * 400):
        assert refusal(ann.say, "a", text) == 107
        assert refusal(ann.rpc, "dm.send", to="bob", text=text) == 400
    ann.call("publish", channel="room:a", data={"text": "a\0b\u202ec", "extra": {"q": "a scam"}})
    [chat] = ann.await_chat("a", 1)
    assert (chat["text"], chat["extra"]) == ("abc", {"q": "a ****"})
    assert chat["info"] == {**INFO, "name": "**王", "nickName": "****"}


@pytest.fixture
def restarted(start_node, join):
    """A node that crashed after Ann chatted and gave a rose, Bob in her room, and her message."""
    node = start_node("--extra-events", "chat.sent", env=rooms.UNLIMITED)
    retried(node, ["GIFT.SET rose PRICE 10", "ROOM.OPEN a HOST mei"])
    fund(node, 10, "user:ann")
    ann = join(node, "ann", "a", claims={"info": {"name": "Annabel"}})
    chat = say(ann, "a", "I am Annabel")
    ann.rpc("gift.send", room="a", gift="rose", price=10, key="k")
    assert ann.await_message("a", "gifts")["gifts"][0]["info"] == chat["info"]
    [(event,)] = eventually(
        lambda: store_rows(node, "SELECT data FROM outbox WHERE type = 'chat.sent'"))
    assert {**json.loads(event), "type": "chat"} == {**chat, "room": "a"}
    node.kill()
    node.start()
    command(node, "ROOM.PIN", "a", chat["id"])
    return node, join(node, "bob", "a"), chat


def test_names_outlive_a_crash(restarted):
    _, bob, chat = restarted
    assert bob.subscribed["data"]["room"]["pin"] == chat
    assert bob.rpc("gift.top", room="a") == {"top": [["ann", 10]], "info": {"ann": chat["info"]}}


@pytest.mark.long
def test_an_erasure_removes_the_name(restarted):
    node, bob, _ = restarted
    erased = downpour("user", "erase", "ann", "--admin", f"127.0.0.1:{node.port('admin')}",
                      timeout=200)
    assert erased.returncode == 0, erased.stderr
    left = [bob.rpc(method, room="a") for method in ("gift.top", "room.info", "room.messages")]
    left.append(bob.call("history", channel="room:a", limit=100))
    left += [store_rows(node, f"SELECT * FROM {table}")
             for table in ("outbox", "room_events", "room_message_details")]
    assert "Annabel" not in str(left)
    assert node.stop() == 0
    audit = downpour("audit", "--data", node.data)
    assert audit.returncode == 0, audit.stdout + audit.stderr
