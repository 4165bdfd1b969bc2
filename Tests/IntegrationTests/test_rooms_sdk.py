"""The unchanged centrifuge-python SDK runs every command, in JSON and in Protobuf."""

import json
import time

import centrifuge
import pytest

import rooms
from node import eventually
from rooms import command, publish, wait_for


def giving(*texts):
    """A `get_token` callback that returns these tokens in turn, and the last one ever after."""
    left = list(texts)

    async def get_token():
        return left.pop(0) if len(left) > 1 else left[0]
    return get_token


def events_of(app, subscription):
    return [(offset, data) for offset, data in app.received(subscription) if offset]


def test_chat_reaches_both_encodings_on_other_nodes(trio, make_app, room, protobuf):
    ann = make_app(trio[0], f"{room}-安", protobuf=protobuf).connect()
    bob = make_app(trio[1], f"{room}-bob", protobuf=not protobuf).connect()
    assert ann.events.wait("subscribed").channel == "inbox"
    assert ann.events.wait("connected").client != bob.events.wait("connected").client
    mine, theirs = ann.subscribe(room), bob.subscribe(room)
    text = '红包来了 🧧 "quoted" \\ <b>\nsecond line'
    ann.run(mine.publish(ann.encode({"text": text})))
    message = bob.await_data(theirs, type="chat")
    assert (message["user"], message["text"]) == (f"{room}-安", text)
    assert isinstance(message["id"], str) and abs(message["at"] / 1000 - time.time()) < 120
    assert ann.await_data(mine, type="chat") == message
    assert events_of(bob, theirs) == [], "chat carries no offset"


def test_presence_and_its_stats_cover_the_cluster(trio, make_app, room, protobuf):
    info = {"name": "安", "avatar": "https://shop.example/a.png"}
    token = rooms.token(f"{room}-ann", info=info, mod=[room])
    ann = make_app(trio[0], token=token, protobuf=protobuf)
    apps = [ann, make_app(trio[1], f"{room}-bob"), make_app(trio[1], f"{room}-bob")]
    mine, *_ = [app.connect().subscribe(room) for app in apps]
    wait_for(lambda: ann.run(mine.presence_stats()), centrifuge.PresenceStatsResult(3, 2), "stats")
    clients = ann.run(mine.presence()).clients
    ids = [app.events.wait("connected").client for app in apps]
    assert {key: one.user for key, one in clients.items()} == dict(
        zip(ids, [f"{room}-ann", f"{room}-bob", f"{room}-bob"]))
    assert ann.decode(clients[ids[0]].conn_info) == info


def test_unsubscribe_leaves_the_room_and_subscribe_returns(trio, make_app, room, protobuf):
    app = make_app(trio[2], f"{room}-ann", protobuf=protobuf).connect()
    subscription = app.subscribe(room)
    rooms.await_members(trio[0], room, 1)
    app.run(subscription.unsubscribe())
    rooms.await_members(trio[0], room, 0)
    app.run(subscription.subscribe())
    subscription.events.wait("subscribed", 2)
    publish(trio[0], room, {"n": 1})
    app.await_data(subscription, n=1)
    assert len(app.events.seen["connected"]) == 1


def test_history_pages_in_both_directions(trio, make_app, room, protobuf):
    app = make_app(trio[0], f"{room}-ann", protobuf=protobuf).connect()
    subscription = app.subscribe(room)
    offsets = [publish(trio[1], room, {"n": n}) for n in range(5)]

    def numbers(**options):
        result = app.run(subscription.history(**options))
        assert result.offset == offsets[-1]
        found = [app.decode(one.data)["n"] for one in result.publications]
        assert [one.offset for one in result.publications] == [offsets[n] for n in found]
        return found
    epoch = app.run(subscription.history()).epoch
    assert epoch == command(trio[2], "ROOM.INFO", room)["epoch"]
    assert numbers() == [], "without a limit there is only the position"
    assert numbers(limit=100) == [0, 1, 2, 3, 4]
    assert numbers(limit=2, since=centrifuge.StreamPosition(offsets[1], epoch)) == [2, 3]
    assert numbers(limit=2, reverse=True) == [4, 3]


def test_missed_events_are_recovered_after_a_reconnect(trio, make_app, join, room, protobuf):
    join(trio[2], f"{room}-stays", room)
    app = make_app(trio[0], f"{room}-ann", protobuf=protobuf).connect()
    subscription = app.subscribe(room)
    assert subscription.events.wait("subscribed").recoverable
    offsets = [publish(trio[1], room, {"n": 0})]
    app.await_data(subscription, n=0)
    app.run(app.client.disconnect())
    offsets += [publish(trio[1], room, {"n": n}) for n in (1, 2, 3)]
    app.connect()
    again = subscription.events.wait("subscribed", 2)
    assert again.was_recovering and again.recovered
    offsets.append(publish(trio[1], room, {"n": 4}))
    app.await_data(subscription, n=4)
    assert events_of(app, subscription) == [(one, {"n": n}) for n, one in enumerate(offsets)]


def test_every_rpc_method(trio, make_app, room, protobuf):
    command(trio[0], "RAIN.CREATE", f"{room}-rain", "AMOUNT", 700, "COUNT", 1)
    command(trio[0], "STOCK.CREATE", f"{room}-sku", "UNITS", 5)
    token = rooms.token(f"{room}-ann", mod=[room])
    ann = make_app(trio[0], token=token, protobuf=protobuf).connect()
    bob = make_app(trio[1], f"{room}-bob", protobuf=protobuf).connect()
    subscription = ann.subscribe(room)
    assert ann.rpc("rain.grab", id=f"{room}-rain")["amount"] == 700
    order = ann.rpc("stock.reserve", sku=f"{room}-sku", qty=1, key="k")["order"]
    assert ann.rpc("order.cancel", order=order)["outcome"] == "cancelled"
    assert ann.rpc("room.like", room=room, count=7) == {}
    ann.await_data(subscription, type="stats", likes=7, members=1)
    assert ann.rpc("room.members", room=room, cursor="0", count=10)["users"] == [f"{room}-ann"]
    rooms.await_connections(trio[0], f"{room}-bob", 1)
    sent = ann.rpc("dm.send", to=f"{room}-bob", text="hello", key="k")
    assert bob.await_data(bob.client, type="dm", id=sent["id"])["text"] == "hello"
    with pytest.raises(centrifuge.ReplyError) as caught:
        ann.rpc("rain.grab", id=f"{room}-none")
    assert (caught.value.code, caught.value.temporary) == (404, False)


def test_a_notice_arrives_on_the_inbox(trio, make_app, room, protobuf):
    app = make_app(trio[0], f"{room}-ann", protobuf=protobuf).connect()
    rooms.await_connections(trio[1], f"{room}-ann", 1)
    _, identifier = command(trio[1], "USER.SEND", f"{room}-ann", "r", json.dumps({"won": 5}))
    assert app.await_data(app.client, type="notice", id=identifier)["data"] == {"won": 5}


def test_the_token_is_refreshed_on_the_same_connection(trio, make_app, room, protobuf):
    issued = []

    async def get_token():
        issued.append(rooms.token(f"{room}-ann", seconds=2))
        return issued[-1]
    app = make_app(trio[0], get_token=get_token, protobuf=protobuf).connect()
    subscription = app.subscribe(room)
    # The SDK asks for the second one only after the first refresh has succeeded.
    wanted = len(issued) + 2
    eventually(lambda: len(issued) >= wanted, 30, "two refreshes")
    publish(trio[1], room, {"n": 1})
    app.await_data(subscription, n=1)
    assert len(app.events.seen["connected"]) == 1


def test_an_expired_token_is_replaced_at_connect(trio, make_app, room, protobuf):
    get_token = giving(rooms.token(f"{room}-ann", seconds=-3600), rooms.token(f"{room}-ann"))
    app = make_app(trio[0], get_token=get_token, protobuf=protobuf).connect()
    assert [one.error.code for one in app.events.seen["error"]] == [109]


def test_the_sdk_stays_away_after_a_kick_and_a_disconnect(trio, make_app, room, protobuf):
    app = make_app(trio[0], f"{room}-ann", protobuf=protobuf).connect()
    subscription = app.subscribe(room)
    rooms.await_members(trio[1], room, 1)
    assert command(trio[1], "ROOM.KICK", room, f"{room}-ann") == 1
    assert subscription.events.wait("unsubscribed").code == 2000
    rooms.await_connections(trio[2], f"{room}-ann", 1)
    assert command(trio[2], "USER.DISCONNECT", f"{room}-ann") == 1
    assert app.events.wait("disconnected").code == 3503
    assert app.client.state == centrifuge.ClientState.DISCONNECTED


def test_get_state_is_called_again_when_its_position_cannot_be_recovered(
        solo, make_app, room, protobuf):
    publish(solo, room, "loaded with the state")
    epoch = command(solo, "ROOM.INFO", room)["epoch"]
    positions = [centrifuge.StreamPosition(1, epoch), centrifuge.StreamPosition(7, "1234")]

    async def get_state(_):
        return positions.pop()

    publish(solo, room, "later")
    app = make_app(solo, room, protobuf=protobuf).connect()
    subscription = app.subscribe(room, get_state=get_state)
    assert not positions and subscription.events.wait("subscribed").recovered
    subscription.events.wait("publication")
    assert app.received(subscription)[0] == (2, "later")
    rooms.await_members(solo, room, 1)
