"""The two lanes of a room: order, recovery, sampling, slow readers, and what crosses the bus."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

import rooms
from raw_websocket import Ended
from resp import encode
from room_fixtures import shared_nodes, show_logs, start_cluster
from rooms import command, metric, publish

SENT, RECEIVED = 'direction="sent"', 'direction="received"'


@pytest.fixture(scope="module")
def _quiet():
    with shared_nodes() as (directory, make):
        cluster = start_cluster(directory, make, env={"DOWNPOUR_ROOM_SAMPLE_RATE": "5"})
        yield list(cluster.nodes.values())


@pytest.fixture
def quiet(_quiet, request):
    """A cluster that samples chat above 5 a second, and whose counters few tests move."""
    show_logs(request, _quiet)
    return _quiet


def publish_many(node, room, payloads):
    with node.resp(timeout=30) as connection:
        connection.send(b"".join(
            encode("ROOM.PUBLISH", room, "-", json.dumps(one)) for one in payloads))
        replies = [connection.read() for _ in payloads]
    assert all(isinstance(reply, list) for reply in replies), replies
    return [offset for _, offset in replies]


def counters(nodes, name, label):
    return [metric(node, name, label) for node in nodes]


def growth(before, after):
    return [new - old for old, new in zip(before, after)]


def test_events_and_chat_have_one_order_on_all_nodes(trio, join, room):
    viewers = [join(trio[n % 3], f"{room}-{n}", room, protobuf=n % 2 == 1) for n in range(6)]

    def produce(number):
        offsets = []
        for turn in range(15):
            viewers[number].say(room, f"{number}.{turn}")
            offsets += publish_many(trio[number], room, [{"from": number, "turn": turn}] * 3)
        return offsets
    with ThreadPoolExecutor(3) as pool:
        offsets = sorted(sum(pool.map(produce, range(3)), []))
    assert offsets == list(range(offsets[0], offsets[0] + 135))
    orders = []
    for viewer in viewers:
        assert [offset for offset, _ in viewer.await_events(room, 135)] == offsets
        orders.append([one["data"] for one in viewer.publications(f"room:{room}")
                       if one["data"].get("type") != "stats"])
    assert all(order == orders[0] for order in orders)
    for number in range(3):
        said = [one["text"] for one in orders[0] if one.get("user") == f"{room}-{number}"]
        assert said == [f"{number}.{turn}" for turn in range(15)]


def test_a_payload_is_compacted_and_otherwise_unchanged(trio, join, room, protobuf):
    viewer = join(trio[0], f"{room}-ann", room, protobuf=protobuf)
    data = {"text": "two  spaces\nand a line", "nested": [1, {"红": None}], "big": 2**63}
    command(trio[1], "ROOM.PUBLISH", room, "-", json.dumps(data, indent=2, ensure_ascii=False))
    assert viewer.await_events(room, 1)[0][1] == data


def test_recovery_replays_the_missed_events_on_any_node(trio, join, room, protobuf):
    epoch = join(trio[0], f"{room}-stays", room).subscribed["epoch"]
    offsets = publish_many(trio[1], room, [{"n": n} for n in range(300)])
    for number, node in enumerate(trio):
        viewer = join(node, f"{room}-{number}", protobuf=protobuf)
        reply = viewer.subscribe(room, recover=True, epoch=epoch, offset=offsets[number])
        assert reply["recovered"] and reply["was_recovering"]
        assert (reply["offset"], reply["epoch"]) == (offsets[number], epoch)
        assert [(one["offset"], one["data"]["n"]) for one in reply["publications"]] == [
            (offsets[n], n) for n in range(number + 1, 300)]


def test_recovery_during_publishing_has_no_gap_and_no_duplicate(trio, join, room):
    epoch = join(trio[0], f"{room}-stays", room).subscribed["epoch"]
    first = publish(trio[0], room, {})
    with ThreadPoolExecutor(1) as pool:
        stream = pool.submit(lambda: [publish(trio[1], room, {}) for _ in range(150)])
        viewers = [join(trio[n % 3], f"{room}-{n}") for n in range(9)]
        replies = [one.subscribe(room, recover=True, epoch=epoch, offset=first) for one in viewers]
        offsets = stream.result()
    offsets.append(publish(trio[2], room, {"type": "end"}))
    for viewer, reply in zip(viewers, replies):
        viewer.await_message(room, "end")
        replayed = [one["offset"] for one in reply.get("publications", [])]
        assert replayed + [offset for offset, _ in viewer.events(room)] == offsets


def test_a_position_that_cannot_be_recovered_is_reported(trio, join, room):
    stays = join(trio[0], f"{room}-stays", room)
    epoch, offsets = stays.subscribed["epoch"], []
    # More than 300 events and more than 1 MB.
    for _ in range(10):
        offsets += publish_many(trio[1], room, [{"pad": "x" * 3900}] * 32)
        stays.await_events(room, len(offsets))
    for position in ({"epoch": epoch, "offset": offsets[0]},
                     {"epoch": epoch, "offset": offsets[-1] + 1},
                     {"epoch": "another", "offset": offsets[-2]}):
        reply = join(trio[2], f"{room}-ann").subscribe(room, recover=True, **position)
        assert not reply.get("recovered") and not reply.get("publications"), position
        assert (reply["offset"], reply["epoch"]) == (offsets[-1], epoch)
    bob = join(trio[2], f"{room}-bob")
    reply = bob.subscribe(room, recover=True, epoch=epoch, offset=offsets[-201])
    assert bob.recovered(room, reply, 200) == offsets[-200:]


@pytest.mark.long
def test_chat_is_sampled_alike_everywhere_and_a_sender_sees_its_own(quiet, join, room):
    senders = [join(node, f"{room}-s{n}", room) for n, node in enumerate(quiet)]
    watchers = [join(node, f"{room}-w{n}", room, protobuf=n == 1) for n, node in enumerate(quiet)]
    sampled = counters(quiet, "downpour_room_chat_sampled_total", "")
    pending = [sender.send(*[("publish", {"channel": f"room:{room}", "data": {"text": str(n)}})
                             for n in range(30)]) for sender in senders]
    for sender, ids in zip(senders, pending):
        for command_id in ids:
            sender.result(command_id)
    offsets = publish_many(quiet[0], room, [{"n": n} for n in range(50)])
    for viewer in senders + watchers:
        assert [offset for offset, _ in viewer.await_events(room, 50)] == offsets
    shown = watchers[0].messages(room, "chat")
    assert 0 < len(shown) < 90
    assert all(watcher.messages(room, "chat") == shown for watcher in watchers)
    for number, sender in enumerate(senders):
        def own(sender=sender, user=f"{room}-s{number}"):
            return [one["text"] for one in sender.messages(room, "chat") if one["user"] == user]
        sender.until(lambda own=own: len(own()) >= 30)
        assert sorted(own(), key=int) == [str(n) for n in range(30)]
        assert [one for one in sender.messages(room, "chat") if one in shown] == shown
    after = counters(quiet, "downpour_room_chat_sampled_total", "")
    assert sum(growth(sampled, after)) == 90 - len(shown)


def test_a_reader_that_stops_loses_chat_then_its_place_and_slows_no_one(start_node, join, room):
    node = start_node("--cores", 1, env=rooms.UNLIMITED)
    slow, healthy = join(node, "slow", room, receive_buffer=4096), join(node, "healthy", room)
    offsets = []
    # The kernel's buffers take some megabytes before the node's queue begins to fill.
    while metric(node, "downpour_room_slow_readers_total") == 0:
        assert len(offsets) < 5_000, "20 MB are queued for one reader"
        offsets += publish_many(node, room, [{"pad": "x" * 4000}] * 20)
        healthy.say(room, "hello")
        healthy.await_events(room, len(offsets))
    assert metric(node, "downpour_room_chat_dropped_total") > 0
    offsets.append(publish(node, room, {}))
    assert [offset for offset, _ in healthy.await_events(room, len(offsets))] == offsets
    try:
        assert slow.until(lambda: slow.unsubscribe_codes(room)) == [2500]
    except Ended as end:
        assert end.code == 3008
    seen = [offset for offset, _ in slow.events(room)]
    assert seen == offsets[:len(seen)] and len(seen) < len(offsets)
    again = join(node, "slow")
    reply = again.subscribe(room, recover=True, epoch=slow.subscribed["epoch"], offset=seen[-1])
    assert seen + again.recovered(room, reply, len(offsets) - len(seen)) == offsets


def test_a_batch_crosses_the_bus_once_and_only_to_interested_nodes(quiet, join, room):
    name = "downpour_room_bus_batches_total"
    # A room whose home is on the viewers' node needs no bus, so other rooms are tried.
    for here in (f"{room}-{number}" for number in range(20)):
        viewers = [join(quiet[0], f"{here}-{n}", here, protobuf=n < 3) for n in range(8)]
        for viewer in viewers:
            viewer.await_message(here, "stats", members=8)
        before = counters(quiet, name, RECEIVED)
        for count in range(1, 9):
            publish(quiet[count % 3], here, {"n": count})
            for viewer in viewers:
                viewer.await_events(here, count)
        at_viewers, *elsewhere = growth(before, counters(quiet, name, RECEIVED))
        assert elsewhere == [0, 0]
        if at_viewers:
            assert at_viewers == 8
            assert sum(counters(quiet, name, SENT)) >= 8
            return
    pytest.fail("no room of twenty has its home on another node")


def test_direct_messages_go_only_to_the_nodes_that_hold_the_user(quiet, join, room):
    name = "downpour_user_bus_deliveries_total"
    users = [f"{room}-{number}" for number in range(16)]
    viewers = [join(quiet[1], user) for user in users]
    sender = join(quiet[2], f"{room}-sender")
    sent, received = counters(quiet, name, SENT), counters(quiet, name, RECEIVED)
    for user, viewer in zip(users, viewers):
        rooms.await_connections(quiet[0], user, 1)
        assert command(quiet[0], "USER.SEND", user, "r", "{}")[0] == "sent"
        assert sender.rpc("dm.send", to=user, text="hi", key=user)["outcome"] == "sent"
        assert [one["type"] for one in viewer.await_inbox(2)] == ["notice", "dm"]
    assert command(quiet[0], "USER.SEND", f"{room}-away", "r", "{}")[0] == "sent"
    first, holder, third = growth(received, counters(quiet, name, RECEIVED))
    assert (first, third) == (0, 0)
    # Users whose directory is on their own node need no bus.
    assert 0 < holder <= 2 * len(users)
    assert sum(growth(sent, counters(quiet, name, SENT))) == holder
