"""Inboxes: messages wait, keep their order, and are sent again until they are acknowledged."""

import time
from unittest.mock import ANY

import pytest

import rooms
from coordination import insist, pipeline, restart, start_together
from room_fixtures import start_cluster
from rooms import command, error_code, metric, send, unacknowledged, wait_for
from viewer import insisting, refusal

# Users that a collation or a normalisation would take for one another.
LOOKALIKES = ["caf\u00e9", "cafe\u0301", "caf\u00e9 ", "Caf\u00e9", "cafe"]


def ids(messages):
    return [one["id"] for one in messages]


def send_many(node, user, count):
    """Sends the notices 0, 1, 2 and so on, and returns their ids."""
    replies = []
    for first in range(0, count, 100):
        replies += pipeline(node, [["USER.SEND", user, f"r{n}", n]
                                   for n in range(first, min(first + 100, count))])
    assert all(isinstance(one, list) for one in replies), replies
    return [identifier for _, identifier in replies]


def conversation(viewer, other, **page):
    return viewer.history("dm.history", **{"with": other}, **page)


def test_messages_wait_in_order_for_a_user_who_is_offline(trio, join, room, protobuf):
    ann, bob = f"{room}-ann", join(trio[0], f"{room}-bob")
    first = bob.rpc("dm.send", to=ann, text="你好 🧧", key="k")
    assert first["outcome"] == "sent"
    second = send(trio[1], ann, {"won": 5})
    info = command(trio[2], "USER.INFO", ann)
    assert (info["online"], info["unacknowledged"]) == (0, 2)
    viewer = join(trio[2], ann, protobuf=protobuf)
    third = send(trio[0], ann, None)
    inbox = viewer.inbox_through(third)
    assert inbox == [
        {"type": "dm", "id": first["id"], "from": f"{room}-bob", "text": "你好 🧧", "at": ANY,
         "seq": ANY},
        {"type": "notice", "id": second, "data": {"won": 5}, "seq": ANY},
        {"type": "notice", "id": third, "data": None, "seq": ANY}]
    assert inbox[0]["seq"] < inbox[1]["seq"] < inbox[2]["seq"]
    assert ids(inbox) == sorted(ids(inbox))


def test_each_connect_brings_what_is_not_acknowledged(trio, join, room):
    ann = f"{room}-ann"
    sent = send_many(trio[0], ann, 3)
    inbox = join(trio[0], ann).await_inbox(3)
    again = join(trio[1], ann)
    assert again.await_inbox(3) == inbox
    assert again.rpc("inbox.ack", seq=inbox[1]["seq"]) == {}
    assert again.rpc("inbox.ack", seq=inbox[0]["seq"]) == {}, "an older one changes nothing"
    assert unacknowledged(trio[2], ann) == 1
    assert join(trio[2], ann).inbox_through(sent[2]) == inbox[2:]


def test_an_acknowledgement_does_not_cover_later_messages(trio, join, room):
    ann = f"{room}-ann"
    send(trio[0], ann, 1)
    join(trio[0], ann).rpc("inbox.ack", seq=2**62)
    later = send(trio[0], ann, 2)
    assert ids(join(trio[1], ann).inbox_through(later)) == [later]


def test_a_message_is_sent_again_until_one_device_acknowledges_it(trio, join, room):
    ann, bob = f"{room}-ann", f"{room}-bob"
    phone, tablet, silent = join(trio[0], ann), join(trio[1], ann), join(trio[2], bob)
    rooms.await_connections(trio[2], ann, 2)
    rooms.await_connections(trio[2], bob, 1)
    resends = sum(metric(node, "downpour_inbox_resends_total") for node in trio)
    send(trio[2], ann, "acknowledged")
    assert tablet.await_inbox(1) == phone.await_inbox(1)
    phone.rpc("inbox.ack", seq=phone.inbox()[0]["seq"])
    assert unacknowledged(trio[2], ann) == 0
    tablet.inbox_through(send(trio[2], ann, "flushes what was under way"))
    tablet.rpc("inbox.ack", seq=tablet.inbox()[1]["seq"])
    tablet.pushes.clear()

    begun = time.monotonic()
    send(trio[0], bob, "ignored")
    silent.until(lambda: len(silent.publications("inbox")) >= 2)
    assert time.monotonic() - begun > 4.5
    assert len(silent.inbox()) == 1, "the same message, with the same id"
    wait_for(lambda: sum(metric(node, "downpour_inbox_resends_total") for node in trio) > resends,
             True, "the counter")
    # By now, Ann's first message would have been sent again as well.
    last = tablet.inbox_through(send(trio[2], ann, "last"))
    assert "acknowledged" not in [one["data"] for one in last]


def test_a_request_id_is_not_used_for_other_content(trio, join, room):
    ann, bob = f"{room}-ann", join(trio[0], f"{room}-bob")
    bob.rpc("dm.send", to=ann, text="one", key="k")
    assert refusal(bob.rpc, "dm.send", to=ann, text="two", key="k") == 422
    command(trio[0], "USER.SEND", ann, "r", 1)
    with trio[1].resp() as connection:
        assert error_code(connection, "USER.SEND", ann, "r", 2) == "MISMATCH"
    assert unacknowledged(trio[2], ann) == 2


@pytest.mark.parametrize("count", [100, 1_050])
def test_the_newest_thousand_wait_and_most_come_from_the_store(trio, join, room, count):
    ann = f"{room}-ann"
    sent = send_many(trio[0], ann, count)
    assert unacknowledged(trio[1], ann) == min(count, 1_000)
    viewer = join(trio[2], ann)
    inbox = viewer.inbox_through(sent[-1])
    assert [(one["id"], one["data"]) for one in inbox] == list(zip(sent, range(count)))[-1_000:]
    viewer.rpc("inbox.ack", seq=inbox[-1]["seq"])
    assert unacknowledged(trio[1], ann) == 0


@pytest.mark.long
def test_without_a_store_all_messages_wait_and_there_is_no_history(start_node, join):
    node = start_node(env={**rooms.UNLIMITED, "DOWNPOUR_STORE_URL": "none"})
    sent = send_many(node, "ann", 100)
    restart(node, "stop")
    viewer = join(node, "ann", "hall")
    assert [one["data"] for one in viewer.inbox_through(sent[-1])] == list(range(100))
    assert refusal(viewer.rpc, "dm.history", **{"with": "bob"}) == 503
    assert refusal(viewer.rpc, "room.messages", room="hall") == 503


def test_acknowledgements_do_not_count_against_the_call_rate(solo, join, room):
    ann = f"{room}-ann"
    send_many(solo, ann, 60)
    viewer = join(solo, ann)
    calls = viewer.send(*[("rpc", {"method": "inbox.ack", "data": {"seq": one["seq"]}})
                          for one in viewer.await_inbox(60)])
    assert [viewer.result(one)["data"] for one in calls] == [{}] * 60
    assert unacknowledged(solo, ann) == 0


def test_a_blocked_sender_is_rejected_until_the_block_is_lifted(trio, join, room):
    ann, bob, cat = (f"{room}-{one}" for one in ("ann", "bob", "cat"))
    anns, bobs, cats = (join(node, user) for node, user in zip(trio, (ann, bob, cat)))
    for _ in range(2):
        assert anns.rpc("dm.block", user=bob) == {}
    assert refusal(bobs.rpc, "dm.send", to=ann, text="blocked", key="k") == 403
    assert anns.rpc("dm.send", to=bob, text="a block has one direction", key="k")["id"]
    cats.rpc("dm.send", to=ann, text="from cat", key="k")
    assert anns.rpc("dm.unblock", user=bob) == {}
    last = bobs.rpc("dm.send", to=ann, text="unblocked", key="k")["id"]
    assert [one["text"] for one in anns.inbox_through(last)] == ["from cat", "unblocked"]


@pytest.mark.parametrize("action", ["mask", "refuse"])
def test_a_banned_word_reaches_neither_inbox_nor_history(start_node, directory, join, action):
    (directory / "words.txt").write_text("scam\n")
    node = start_node("--banned-words", directory / "words.txt", "--banned-words-action", action,
                      env=rooms.UNLIMITED)
    bob = join(node, "bob")
    if action == "mask":
        bob.rpc("dm.send", to="ann", text="a SCAM", key="1")
    else:
        assert refusal(bob.rpc, "dm.send", to="ann", text="a SCAM", key="1") == 1001
    last = bob.rpc("dm.send", to="ann", text="fine", key="2")["id"]
    texts = ["a ****", "fine"] if action == "mask" else ["fine"]
    assert [one["text"] for one in join(node, "ann").inbox_through(last)] == texts
    wait_for(lambda: [one["text"] for one in conversation(bob, "ann")], texts[::-1], "the history")


def test_the_history_of_a_conversation_pages_through_both_directions(trio, join, room):
    users = [f"{room}-{one}" for one in ("ann", "bob", "cat")]
    ann, bob, cat = (join(node, user) for node, user in zip(trio, users))
    cat.rpc("dm.send", to=users[0], text="another conversation", key="k")
    send(trio[0], users[0], "a notice")
    expected = []
    for number in range(11):
        sender, names = (bob, users[1::-1]) if number % 3 else (ann, users[:2])
        # Ids of two shards sort by the millisecond.
        time.sleep(0.005)
        sent = sender.rpc("dm.send", to=names[1], text=str(number), key=str(number))
        expected.insert(0, {"type": "dm", "id": sent["id"], "from": names[0], "to": names[1],
                            "text": str(number), "at": ANY})
    ann.rpc("inbox.ack", seq=ann.await_inbox(9)[-1]["seq"])
    for viewer, other in ((ann, users[1]), (bob, users[0])):
        wait_for(lambda viewer=viewer, other=other: conversation(viewer, other), expected, "all")
        pages = [conversation(viewer, other, count=4)]
        while pages[-1]:
            pages.append(conversation(viewer, other, count=4, before=pages[-1][-1]["id"]))
        assert pages == [expected[:4], expected[4:8], expected[8:], []]
    assert conversation(cat, users[1]) == []


@pytest.mark.parametrize("method, data", [
    ("inbox.ack", {}), ("inbox.ack", {"seq": -1}), ("inbox.ack", {"seq": 2**63}),
    ("dm.history", {}), ("dm.history", {"with": "bob", "count": 101}),
    ("dm.history", {"with": "bob", "before": "yesterday"}), ("dm.block", {"user": ""}),
    ("follow", {"host": "h" * 129})])
def test_a_bad_call_is_a_400(trio, join, room, method, data):
    assert refusal(join(trio[0], f"{room}-ann").rpc, method, **data) == 400


def test_users_who_look_alike_have_their_own_inboxes(trio, join, room):
    users = [f"{room}-{one}" for one in LOOKALIKES]
    bob = join(trio[0], f"{room}-bob")
    bob.rpc("dm.block", user=users[0])
    for user in users:
        bob.rpc("dm.send", to=user, text=f"for {user}.", key="k")
        # These push the direct message out of memory.
        send_many(trio[1], user, 33)
    for user in users:
        viewer = join(trio[2], user)
        assert unacknowledged(trio[0], user) == 34
        assert viewer.await_inbox(34)[0]["text"] == f"for {user}."
        assert [one["to"] for one in conversation(bob, user)] == [user]
        if user == users[0]:
            assert refusal(viewer.rpc, "dm.send", to=f"{room}-bob", text="hi", key="k") == 403
        else:
            viewer.rpc("dm.send", to=f"{room}-bob", text="hi", key="k")
    assert [one["from"] for one in bob.await_inbox(4)] == users[1:]


@pytest.mark.long
def test_inboxes_survive_a_failover_and_a_restart(directory, make_node, join):
    cluster = start_cluster(directory, make_node)
    nodes = list(cluster.nodes.values())
    # So many that each node is the primary of some.
    viewers = {f"user-{n}": join(nodes[n % 2], f"user-{n}") for n in range(16)}
    sent = {user: send_many(nodes[0], user, 40) for user in viewers}
    for viewer in viewers.values():
        viewer.rpc("inbox.ack", seq=viewer.await_inbox(40)[1]["seq"])
        viewer.rpc("dm.block", user="pest")
    nodes[2].kill()

    friend = join(nodes[0], "friend")
    for user, viewer in viewers.items():
        sent[user].append(insisting(friend.rpc, "dm.send", to=user, text="hi", key="k")["id"])
        assert ids(viewer.await_inbox(41)) == sent[user], "on the connection that was open"

    def check(node):
        pest = join(node, "pest")
        for user, viewer in viewers.items():
            assert insist([node], "USER.SEND", user, "r0", 0) == ["repeat", sent[user][0]]
            assert refusal(insisting, pest.rpc, "dm.send", to=user, text="hi", key="k") == 403
            assert join(node, user).inbox_through(sent[user][-1]) == viewer.inbox()[2:]
    check(nodes[1])
    for node in nodes:
        node.kill()
    start_together(nodes)
    check(nodes[2])
