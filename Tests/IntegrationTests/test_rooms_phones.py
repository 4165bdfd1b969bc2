"""Lost connections, weak links, compression, and what SDKs and mini programs send."""

import json
import os
import zlib

import pytest
from websockets.sync.client import connect

import rooms
from node import eventually
from raw_websocket import CONTINUATION, PING, TEXT, Rejected, frame
from wallets import retried

OFFER = {"Sec-WebSocket-Extensions": "permessage-deflate"}
COMPRESSED = 4


def deflated(data):
    stream = zlib.compressobj(wbits=-15)
    return (stream.compress(data) + stream.flush(zlib.Z_SYNC_FLUSH))[:-4]


def test_the_oldest_silent_connection_gives_way(trio, join, make_app, room):
    alive = make_app(trio[0], room).connect()
    oldest = join(trio[1], room, room)
    # Ages are compared across nodes, so they must differ clearly.
    oldest.await_message(room, "stats", members=1)
    oldest.rpc("room.like", room=room)
    oldest.await_message(room, "stats", likes=1)
    others = [join(trio[number % 3], room) for number in range(6)]
    newest = join(trio[2], room)
    assert oldest.websocket.close_code() == 3012
    assert [one.rpc("wallet.info")["balance"] for one in [alive, *others, newest]] == [0] * 8


@pytest.mark.long
def test_a_large_recovery_comes_in_pieces(solo, join, room):
    epoch = join(solo, room, room).subscribed["epoch"]
    retried(solo, [["ROOM.PUBLISH", room, "-", json.dumps("x" * 3750)]] * 100)
    viewer = join(solo, room)
    reply = viewer.subscribe(room, recover=True, epoch=epoch, offset=0)
    assert reply["recovered"] and len(json.dumps(reply)) < 40_000
    assert viewer.recovered(room, reply, 100) == list(range(1, 101))


def test_a_grab_behind_a_subscribe_counts_as_the_rooms_viewer(trio, join, room, protobuf):
    rooms.command(trio[0], "RAIN.CREATE", room, "AMOUNT", 900, "COUNT", 9, "ROOM", room)
    for number, (channel, outcome) in enumerate([(room, "granted"), ("other", "denied")] * 3):
        viewer = join(trio[number % 3], f"{room}-{number}", protobuf=protobuf)
        _, grab = viewer.send(("subscribe", {"channel": f"room:{channel}"}),
                              ("rpc", {"method": "rain.grab", "data": {"id": room}}))
        assert viewer.result(grab)["data"]["outcome"] == outcome


def test_a_compressed_recovery_equals_a_plain_one(solo, join, room, protobuf):
    epoch = join(solo, room, room).subscribed["epoch"]
    retried(solo, [["ROOM.PUBLISH", room, "-", json.dumps(f"{n} " * 900)] for n in range(30)])
    # The second viewer from offset 0 gets the bytes that were compressed for the first.
    for number, (offset, headers) in enumerate([(0, OFFER), (3, OFFER), (0, OFFER), (0, {})]):
        viewer = join(solo, f"{room}-{number}", headers=headers, protobuf=protobuf)
        reply = viewer.subscribe(room, recover=True, epoch=epoch, offset=offset)
        assert reply["recovered"] and reply["epoch"] == epoch and reply["data"]["pools"] == []
        assert viewer.recovered(room, reply, 30 - offset) == list(range(offset + 1, 31))
        for event in reply["publications"]:
            assert event["data"] == f"{event['offset'] - 1} " * 900
        assert (viewer.websocket.saved_bytes > 50_000) == bool(headers)


@pytest.mark.parametrize("read_first", [30, 40, 50])
def test_notices_and_a_rooms_events_stay_whole_on_a_slow_link(solo, join, room, read_first):
    viewer = join(solo, room, room, receive_buffer=4096)
    viewer.await_message(room, "stats", members=1)
    witness = join(solo, f"{room}-2", room)
    viewer.await_message(room, "stats", members=2)
    for _ in range(60):
        rooms.send(solo, room, {"pad": "x" * 3000})
    viewer.until(lambda: len(viewer.publications("inbox")) >= read_first)
    rooms.publish(solo, room, "event")
    assert witness.await_events(room, 1) == viewer.await_events(room, 1) == [(1, "event")]
    viewer.until(lambda: len(viewer.publications("inbox")) >= 60)


def test_a_rooms_messages_are_compressed_only_for_those_who_ask(solo, join, room):
    plain, asking = join(solo, room, room), join(solo, room, room, headers=OFFER)
    with connect(f"ws://127.0.0.1:{solo.port('http')}/v1/ws", proxy=None) as library:
        assert library.protocol.extensions
        library.send(json.dumps({"id": 1, "connect": {"token": rooms.token(room)}}))
        library.send(['{"id":2,"subscribe":', json.dumps({"channel": f"room:{room}"}), "}"])
        while '"subscribe"' not in library.recv(30):
            pass
        rooms.publish(solo, room, "ab" * 1000)
        while "ab" * 1000 not in library.recv(30):
            pass
    assert plain.await_events(room, 1) == asking.await_events(room, 1) == [(1, "ab" * 1000)]
    assert asking.websocket.saved_bytes > 1900


@pytest.mark.parametrize("protobuf", [False, True])
def test_a_client_that_keeps_its_context_is_understood(solo, open_viewer, room, protobuf):
    """iOS 15 agrees to client_no_context_takeover, and ignores it."""
    viewer = open_viewer(solo, protobuf=protobuf, headers=OFFER)
    assert "client_no_context_takeover" in viewer.websocket.headers["sec-websocket-extensions"]
    stream = zlib.compressobj(wbits=-15)

    def call(name, **fields):
        data = viewer.encode({"id": 1, name: fields})
        data = stream.compress(data) + stream.flush(zlib.Z_SYNC_FLUSH)
        viewer.websocket.send(frame(viewer.opcode, data[:-4], reserved=COMPRESSED))
        return viewer.result(1)

    call("connect", token=rooms.token(room))
    assert call("subscribe", channel=f"room:{room}")["epoch"]
    # The second pass refers back by almost the whole window.
    pads = [os.urandom(5_000).hex() for _ in range(3)]
    for pad in pads * 2:
        assert call("rpc", method="wallet.info", data={"pad": pad})["data"]["balance"] == 0


@pytest.mark.parametrize("sent, code", [
    (frame(TEXT, deflated(b" " * 70_000), reserved=COMPRESSED), 1009),
    (frame(TEXT, deflated(b" " * 60_000 + b"{}"), reserved=COMPRESSED) * 100, 3013),
    (frame(TEXT, deflated(b"\xff"), reserved=COMPRESSED), 1007),
    (frame(TEXT, b"\xff\xff", reserved=COMPRESSED), 1007),
    (frame(PING, reserved=COMPRESSED), 1002),
    (frame(TEXT, final=False) + frame(CONTINUATION, reserved=COMPRESSED), 1002),
], ids=["large", "many", "not-utf8", "not-deflate", "control", "continuation"])
def test_a_bad_compressed_message_closes_its_connection(solo, join, room, sent, code):
    viewer = join(solo, room, headers=OFFER)
    viewer.websocket.send(sent)
    assert viewer.close_code() == code


@pytest.mark.parametrize("offer", [
    "x-webkit-deflate-frame", "permessage-deflate; server_max_window_bits=10",
    "permessage-deflate; unknown"])
def test_an_offer_that_does_not_suit_is_declined(solo, join, room, offer):
    viewer = join(solo, room, headers={"Sec-WebSocket-Extensions": offer})
    assert "sec-websocket-extensions" not in viewer.websocket.headers


def test_chat_repeats_the_last_offset_on_request(solo, join, open_viewer, room):
    usual, asking = join(solo, room, room, protobuf=True), open_viewer(solo, protobuf=True)
    asking.call("connect", token=rooms.token(room), data={"offsets": True})
    asking.subscribe(room)
    rooms.publish(solo, room, {})
    usual.say(room, "hi")
    for viewer, offset in ((usual, None), (asking, 1)):
        [chat] = viewer.await_chat(room, 1)
        assert [one.get("offset") for one in viewer.publications(f"room:{room}")
                if one["data"] == chat] == [offset]


def test_likes_use_up_neither_grabs_nor_refreshes(solo, join, room):
    rooms.command(solo, "RAIN.CREATE", room, "AMOUNT", 1, "COUNT", 1)
    viewer = join(solo, room, room)
    *likes, grab, refresh = viewer.send(
        *[("rpc", {"method": "room.like", "data": {"room": room}})] * 60,
        ("rpc", {"method": "rain.grab", "data": {"id": room}}),
        ("refresh", {"token": rooms.token(room)}))
    assert viewer.result(grab)["data"]["outcome"] == "granted" and viewer.result(refresh)["ttl"]
    assert any("error" in viewer.replies[one] for one in likes)


def test_zero_counts_are_sent_and_data_may_be_left_out(solo, join, room):
    viewer = join(solo, room)
    assert viewer.call("presence_stats", channel=f"room:{room}") == {
        "num_clients": 0, "num_users": 0}
    for fields in ({}, {"data": None}):
        assert viewer.call("rpc", method="wallet.info", **fields)["data"]["balance"] == 0


def test_a_default_port_is_the_own_origin_and_a_foreign_one_is_logged(start_node, join):
    node = start_node("--cors-origins", "weapp://mine", "--room-compression", "off",
                      env=rooms.SIGNED)
    for origin in ("https://live.example:443", "weapp://mine"):
        viewer = join(node, "ann", headers={"Host": "live.example", "Origin": origin, **OFFER})
        assert "sec-websocket-extensions" not in viewer.websocket.headers
    for origin in ("weapp://other", "https://live.example:80"):
        with pytest.raises(Rejected, match="403"):
            join(node, "ann", headers={"Host": "live.example", "Origin": origin})
    eventually(lambda: any("weapp://other" in line and "DOWNPOUR_CORS_ORIGINS" in line
                           for line in node.log().splitlines()), what="the warning")
