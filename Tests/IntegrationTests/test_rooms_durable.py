"""What a room has acknowledged survives failover, restarts, a full disk and a dead store."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import rooms
import test_durability
import test_stores
from coordination import insist, pipeline, restart, start_together
from node import eventually
from raw_websocket import PATIENCE_SECONDS
from resp import Failure
from room_fixtures import start_cluster
from rooms import command, error_code, publish, wait_for
from viewer import insisting, refusal

maria, small_disk = test_stores.maria, test_durability.small_disk
# So many that each node is the primary of some.
ROOMS = [f"hall-{number}" for number in range(16)]


def position(node, room):
    info = command(node, "ROOM.INFO", room)
    return info["epoch"], info["offset"]


def recover(viewer, room, epoch, offset):
    """The events after a position, as (offset, data). The recovery must succeed."""
    reply = insisting(viewer.subscribe, room, recover=True, epoch=epoch, offset=offset)
    assert reply.get("recovered") and reply["epoch"] == epoch, (room, reply)
    return [(one["offset"], one["data"]) for one in reply.get("publications", [])]


@pytest.mark.parametrize("how", [pytest.param("kill", marks=pytest.mark.long), "stop"])
def test_events_and_attached_pools_survive_a_restart(start_node, join, how):
    node = start_node(env=rooms.UNLIMITED)
    command(node, "RAIN.CREATE rain AMOUNT 100 COUNT 1")
    command(node, "ROOM.ATTACH hall RAIN rain")
    epoch, start = position(node, "hall")
    lines = [f'ROOM.PUBLISH hall r{n} {{"n":{n}}}' for n in range(5)]
    offsets = [command(node, line)[1] for line in lines]
    restart(node, how)

    assert position(node, "hall") == (epoch, offsets[-1])
    assert [command(node, line) for line in lines] == [["repeat", one] for one in offsets]
    with node.resp() as connection:
        assert error_code(connection, 'ROOM.PUBLISH hall r0 "other"') == "MISMATCH"
    viewer = join(node, "ann")
    assert recover(viewer, "hall", epoch, start) == [(offsets[n], {"n": n}) for n in range(5)]
    [pool] = join(node, "bob", "hall").subscribed["data"]["pools"]
    assert (pool["id"], pool["state"]) == ("rain", "open")
    viewer.rpc("rain.grab", id="rain")
    [(offset, data)] = viewer.await_events("hall", 1)
    assert (offset, data["state"]) == (offsets[-1] + 1, "soldout")


@pytest.mark.long
def test_each_event_is_published_once_while_its_primary_is_killed(directory, make_node, join):
    cluster = start_cluster(directory, make_node)
    nodes = list(cluster.nodes.values())
    command(nodes[0], "RAIN.CREATE rain AMOUNT 100 COUNT 1")
    for room in ROOMS:
        command(nodes[0], "ROOM.ATTACH", room, "RAIN", "rain")
    starts = {room: position(nodes[0], room) for room in ROOMS}
    offsets = {room: [] for room in ROOMS}

    def produce(room):
        for number in range(12):
            offsets[room].append(insist(nodes, "ROOM.PUBLISH", room, f"r{number}", number)[1])
            if (room, number) == (ROOMS[0], 3):
                nodes[2].kill()
    with ThreadPoolExecutor(len(ROOMS)) as pool:
        list(pool.map(produce, ROOMS))

    def check(node):
        viewer = join(node, "ann")
        for room, (epoch, start) in starts.items():
            assert offsets[room] == list(range(start + 1, start + 13)), room
            assert recover(viewer, room, epoch, start) == list(zip(offsets[room], range(12)))
            assert command(node, "ROOM.PUBLISH", room, "r0", 0) == ["repeat", start + 1]
        return viewer
    check(nodes[1])
    for node in nodes:
        node.kill()
    start_together(nodes)
    viewer = check(nodes[2])
    insist(nodes, "RAIN.GRAB rain 1")
    for room in ROOMS:
        viewer.await_message(room, "rain", state="soldout")


@pytest.mark.long
def test_the_largest_event_survives_a_kill(start_node, join):
    node = start_node("--room-event-bytes", 30_720, env=rooms.UNLIMITED)
    data = "x" * 30_718
    with node.resp() as connection:
        assert error_code(connection, "ROOM.PUBLISH", "hall", "-", f'"x{data}"') == "BADARG"
    publish(node, "hall", {})
    epoch, start = position(node, "hall")
    offset, notice = publish(node, "hall", data), rooms.send(node, "ann", data)
    restart(node, "kill")
    viewer = join(node, "ann")
    assert recover(viewer, "hall", epoch, start) == [(offset, data)]
    assert viewer.inbox_through(notice)[0]["data"] == data


def test_acknowledged_chat_survives_a_kill(start_node, join):
    node = start_node(env=rooms.UNLIMITED)
    ann, texts = join(node, "ann", "hall"), [f"m{number}" for number in range(20)]
    for text in texts:
        ann.say("hall", text)
    node.kill()
    start_together([node])
    bob = join(node, "bob", "hall")
    wait_for(lambda: [one["text"] for one in insisting(bob.rpc, "room.messages", room="hall")[
        "messages"]], texts[::-1], "the history has every message")


def test_a_full_disk_rejects_events_and_viewers_keep_chatting(small_disk, make_node, join):
    # One core, because each has its own journal and finds the disk full at its own time.
    node = make_node("--data", small_disk / "data", "--room-event-bytes", 30_720, "--cores", 1,
                     env={**rooms.UNLIMITED, "DOWNPOUR_STORE_URL": "none"}).start()
    ann, bob = join(node, "ann", "hall"), join(node, "bob", "hall")
    rooms.send(node, "ann", {})
    first = command(node, "ROOM.PUBLISH hall r1 {}")[1]
    # Leaves no space for a snapshot, after which the node could delete journal files.
    with open(small_disk / "ballast", "wb", buffering=0) as file, pytest.raises(OSError):
        while True:
            file.write(bytes(4096))
    filler, replies = ["ROOM.PUBLISH", "filler", "-", json.dumps("x" * 30_000)], []
    while not any(isinstance(one, Failure) and one.code == "FULL" for one in replies[-10:]):
        assert len(replies) < 2_000, "60 MB do not fill a disk of 24 MB"
        replies += pipeline(node, [filler] * 10)
    last = max(one[1] for one in replies if isinstance(one, list))

    with node.resp() as connection:
        for line in ("ROOM.PUBLISH hall r2 {}", "USER.SEND ann r {}", "ROOM.OPEN hall HOST ann",
                     "USER.FOLLOW bob ann"):
            assert error_code(connection, line) == "FULL", line
        assert connection.call("ROOM.PUBLISH hall r1 {}") == ["repeat", first]
    assert refusal(bob.rpc, "dm.send", to="ann", text="hi", key="k") == 507
    late = join(node, "cat", "hall", "a-new-room")
    # The message is shown, but cannot be committed.
    assert refusal(ann.say, "hall", "still here") == 100
    assert [one.await_chat("hall", 1)[0]["text"] for one in (bob, late)] == ["still here"] * 2
    assert ann.rpc("inbox.ack", seq=ann.await_inbox(1)[0]["seq"]) == {}
    assert command(node, "ROOM.MUTE hall bob 600") == "OK"
    assert refusal(bob.say, "hall", "hello") == 1002

    node.kill()
    (small_disk / "ballast").unlink()
    start_together([node])
    assert position(node, "filler")[1] == last
    assert rooms.unacknowledged(node, "ann") == 0
    assert refusal(join(node, "bob", "hall").say, "hall", "hello") == 1002


@pytest.mark.long
def test_a_store_that_is_down_costs_only_history_and_lag(maria, start_node, join):
    node = start_node(env={**rooms.UNLIMITED, "DOWNPOUR_STORE_URL": maria.url})
    ann, bob = join(node, "ann", "hall"), join(node, "bob", "hall")
    ann.say("hall", "before")
    wait_for(lambda: len(bob.history("room.messages", room="hall")), 1, "the history")
    maria.kill()

    ann.say("hall", "during")
    offset = publish(node, "hall", {"n": 1})
    sent = ann.rpc("dm.send", to="bob", text="hi", key="k")["id"]
    assert command(node, "ROOM.OPEN hall HOST ann") == "OK"
    assert [one["text"] for one in bob.await_chat("hall", 2)] == ["before", "during"]
    assert bob.await_events("hall", 1) == [(offset, {"n": 1})]
    assert bob.await_inbox(1)[0]["id"] == sent
    assert refusal(bob.rpc, "room.messages", room="hall") == 503
    assert refusal(bob.rpc, "dm.history", **{"with": "ann"}) == 503
    # The oldest of these have left memory, and the newer ones must not overtake them.
    waiting = [rooms.send(node, "cat", n) for n in range(40)]
    cat = join(node, "cat")
    time.sleep(1)

    maria.start()
    assert [one["id"] for one in cat.await_inbox(40)] == waiting
    eventually(lambda: [one["text"] for one in bob.history("room.messages", room="hall")]
               == ["during", "before"], 2 * PATIENCE_SECONDS, "the history")
    wait_for(lambda: [one["id"] for one in bob.history("dm.history", **{"with": "ann"})], [sent],
             "the direct message")
