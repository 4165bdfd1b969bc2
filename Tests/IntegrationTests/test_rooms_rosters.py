"""Rosters of a healthy cluster: counts, paging, heartbeats, and a node that drains."""

import resource
import selectors
import signal
import time

import rooms
from rooms import command, wait_for


def test_every_node_counts_the_whole_cluster(trio, join, room):
    # A user is counted once on each node that holds it.
    places = [(0, "ann"), (0, "ann"), (0, "ann"), (1, "ann"), (1, "bob"), (2, "cat")]
    viewers = [join(trio[node], f"{room}-{name}", room) for node, name in places]
    for viewer in viewers:
        wait_for(lambda viewer=viewer: viewer.counts(room), (6, 4), "the counts")
        viewer.await_message(room, "stats", members=6)
    for node in trio:
        info = command(node, "ROOM.INFO", room)
        assert (info["members"], info["users"]) == (6, 4)
    viewers[0].call("unsubscribe", channel=f"room:{room}")
    viewers[5].close()
    wait_for(lambda: viewers[4].counts(room), (4, 3), "the counts")
    viewers[4].until(lambda: viewers[4].messages(room, "stats")[-1]["members"] == 4)
    assert not any("join" in push or "leave" in push for push in viewers[4].pushes)


def test_likes_add_up_and_stats_come_at_most_once_a_second(trio, join, room):
    began = time.monotonic()
    viewers = [join(node, f"{room}-{number}", room) for number, node in enumerate(trio)]
    for _ in range(20):
        for viewer in viewers:
            viewer.rpc("room.like", room=room, count=100)
    viewers[0].await_message(room, "stats", likes=6000, members=3)
    assert len(viewers[0].messages(room, "stats")) <= time.monotonic() - began + 1
    assert command(trio[1], "ROOM.INFO", room)["likes"] == 6000


def test_paging_lists_each_member_once(trio, join, room):
    users = sorted(f"{room}-观众|{number}" for number in range(40))
    viewers = [join(trio[number % 3], user, room, claims={"mod": [room]})
               for number, user in enumerate(users)]
    rooms.await_members(trio[0], room, 40)
    for node, count in zip(trio, (1, 7, 100)):
        assert sorted(rooms.all_members(node, room, count)) == users
    cursor, listed = "0", []
    while not listed or cursor != "0":
        page = viewers[0].rpc("room.members", room=room, cursor=cursor, count=9)
        assert len(page["users"]) <= 9
        cursor, listed = page["cursor"], listed + page["users"]
    assert sorted(listed) == users
    assert rooms.all_members(trio[0], f"{room}-empty") == []


def test_presence_lists_at_most_a_thousand(trio, join, room):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    viewers = [join(trio[number % 3], f"{room}-{number}", claims={"mod": [room]})
               for number in range(1_020)]
    pending = [viewer.send(("subscribe", {"channel": f"room:{room}"})) for viewer in viewers]
    for viewer, (command_id,) in zip(viewers, pending):
        viewer.result(command_id)
    rooms.await_members(trio[0], room, 1_020)
    assert len(viewers[0].call("presence", channel=f"room:{room}")["presence"]) == 1_000
    assert len(set(rooms.all_members(trio[1], room))) == 1_020
    offset = rooms.publish(trio[2], room, {"n": 1})
    assert all(viewer.await_events(room, 1) == [(offset, {"n": 1})] for viewer in viewers)


def test_a_silent_viewer_is_dropped_and_one_that_answers_stays(start_node, join, make_app, room):
    node = start_node("--room-ping-interval", "1s", "--room-pong-timeout", "2s", env=rooms.SIGNED)
    apps = [make_app(node, "ann", protobuf=protobuf).connect() for protobuf in (False, True)]
    for app in apps:
        app.subscribe(room)
    silent = join(node, "silent", room)
    assert silent.connected["ping"] == 1
    # Below the viewer, which would answer the pings.
    assert silent.websocket.close_code() == 3012
    rooms.await_members(node, room, 2)
    assert [len(app.events.seen["connecting"]) for app in apps] == [1, 1]


def test_a_draining_node_closes_with_3001_and_not_all_at_once(start_node, join, room):
    node = start_node("--drain", "3s", env=rooms.UNLIMITED)
    viewers = [join(node, f"viewer-{number}") for number in range(40)]
    closed_at = []
    with selectors.DefaultSelector() as selector:
        for viewer in viewers:
            selector.register(viewer.websocket.socket, selectors.EVENT_READ, viewer)
        node.signal(signal.SIGTERM)
        while selector.get_map():
            ready = selector.select(30)
            assert ready, "some viewers are never closed"
            for key, _ in ready:
                assert key.data.close_code() == 3001
                closed_at.append(time.monotonic())
                selector.unregister(key.fileobj)
                key.data.close()
    assert closed_at[-1] - closed_at[0] > 0.5
    assert node.wait() == 0
