"""Chat history, the store's views of rooms and inboxes, retention, and their audit."""

import base64
import json
import sqlite3
from contextlib import closing
from unittest.mock import ANY

import pytest

import rooms
import test_stores
from coordination import api, store_rows
from operators import audit
from rooms import command, publish, wait_for
from servers import wait_for_lag
from test_rooms_inboxes import LOOKALIKES, conversation
from viewer import Refused, refusal

maria, pair = test_stores.maria, test_stores.pair
TEXT = "红包 🧧 'quoted' \\ \"twice\""
COLUMNS = {"rooms": "room state host title cover opened_at closed_at",
           "room_events": "room epoch position data published_at",
           "room_messages": "room id sender body sent_at",
           "inbox_messages": "recipient id seq type sender body sent_at",
           "follows": "follower host followed_at"}
# By table: the column of a text or a time, and a column of the key.
TABLES = {"rooms": ("title", "room"), "room_events": ("data", "room"),
          "room_messages": ("body", "room"), "inbox_messages": ("body", "recipient"),
          "follows": ("followed_at", "follower")}


def say_many(viewer, room, count):
    """Says 0, 1, 2 and so on, and returns the chat as its sender sees it."""
    for call in viewer.send(*[("publish", {"channel": f"room:{room}", "data": {"text": str(n)}})
                              for n in range(count)]):
        viewer.result(call)
    return sorted(viewer.await_chat(room, count), key=lambda one: int(one["text"]))


def texts(viewer, room):
    return [one["text"] for one in viewer.history("room.messages", room=room)]


def test_history_has_the_chat_that_was_sampled_out(trio, join, room):
    command(trio[0], "ROOM.SET", room, "RATE", 1)
    ann, bob = join(trio[0], f"{room}-ann", room), join(trio[1], f"{room}-bob", room)
    said = say_many(ann, room, 45)
    publish(trio[2], room, {"type": "end"})
    bob.await_message(room, "end")
    assert 0 < len(bob.messages(room, "chat")) < 45
    wait_for(lambda: bob.history("room.messages", room=room), said[::-1], "the history")


def test_history_pages_from_the_newest_message(trio, join, room, protobuf):
    ann = join(trio[0], f"{room}-ann", room, f"{room}-other")
    ann.say(f"{room}-other", "elsewhere")
    said = say_many(ann, room, 60)[::-1]
    reader = join(trio[2], f"{room}-bob", protobuf=protobuf)

    def page(**fields):
        return reader.history("room.messages", room=room, **fields)
    wait_for(lambda: page(count=100), said, "the history")
    assert page() == said[:50]
    assert page(count=7, before=said[9]["id"]) == said[10:17]
    assert page(before=said[-1]["id"]) == []
    assert reader.history("room.messages", room=f"{room}-unused") == []
    for bad in ({"count": 0}, {"count": 101}, {"before": "yesterday"}, {"before": 7}):
        assert refusal(page, **bad) == 400, bad
    outsider = join(trio[1], f"{room}-cat", claims={"rooms": [f"{room}-other"]})
    assert refusal(outsider.rpc, "room.messages", room=room) == 403


def test_a_deleted_message_is_not_returned_even_by_a_store_that_lags(start_node, join):
    node = start_node(env=rooms.UNLIMITED)
    ann = join(node, "ann", "hall")
    said = say_many(ann, "hall", 3)
    wait_for(lambda: texts(ann, "hall"), ["2", "1", "0"], "the history")
    with closing(sqlite3.connect(node.data / "store.sqlite", timeout=30)) as store:
        # Readers go on while this holds the write lock.
        store.execute("BEGIN IMMEDIATE")
        assert command(node, "ROOM.DELETE", "hall", said[1]["id"]) == "OK"
        try:
            assert ann.rpc("room.messages", room="hall")["messages"] == [said[2], said[0]]
        except Refused as refused:
            assert (refused.code, refused.temporary) == (503, True)
    assert texts(ann, "hall") == ["2", "0"]
    assert store_rows(node, "SELECT body FROM v1_room_messages ORDER BY id") == [("0",), ("2",)]


def fill(node, join):
    """Gives every table several rows, and returns the rows that each view must then have."""
    views = {name: [] for name in TABLES}
    for user in LOOKALIKES:
        command(node, "USER.FOLLOW", user, "host")
        views["follows"].append((user, "host", ANY))
    command(node, "USER.FOLLOW gone host")
    command(node, "USER.UNFOLLOW gone host")
    # The rooms differ by case, which a collation must not fold.
    for room in ("hall", "Hall"):
        command(node, "ROOM.OPEN", room, "HOST", "other", "TITLE", TEXT, "COVER", "https://c/1")
        offset = publish(node, room, {"gift": "🌹"})
        info = command(node, "ROOM.INFO", room)
        views["room_events"].append((room, info["epoch"], offset, '{"gift":"\\ud83c\\udf39"}', ANY))
        state, closed = ("live", None) if room == "hall" else ("closed", ANY)
        views["rooms"].append((room, state, "other", TEXT, "https://c/1", info["opened"], closed))
    command(node, "ROOM.CLOSE Hall")
    bob = join(node, "bob", "hall")
    for number, user in enumerate(LOOKALIKES):
        viewer = join(node, user, "hall")
        viewer.say("hall", TEXT)
        chat = bob.await_chat("hall", number + 1)[number]
        views["room_messages"].append(("hall", chat["id"], user, TEXT, chat["at"]))
        bob.rpc("dm.send", to=user, text=TEXT, key="k")
        [message] = viewer.await_inbox(1)
        views["inbox_messages"].append(
            (user, message["id"], message["seq"], "dm", "bob", TEXT, message["at"]))
    views["inbox_messages"].append(
        ("bob", rooms.send(node, "bob", [1]), ANY, "notice", "", "[1]", ANY))
    wait_for(lambda: [[one["to"] for one in conversation(bob, user)] for user in LOOKALIKES],
             [[user] for user in LOOKALIKES], "the conversations")
    wait_for(lambda: [texts(bob, "hall"), texts(bob, "Hall")], [[TEXT] * len(LOOKALIKES), []],
             "the chat")
    wait_for_lag([node])
    return views


def check_views(read, views):
    for name, expected in views.items():
        found = read(", ".join(COLUMNS[name].split()), f"v1_{name}")
        assert sorted(found) == sorted(expected), name


def findings(node, store):
    result = audit(node, "--store", store, "--json")
    assert result.returncode in (0, 1), result.stderr
    found = json.loads(result.stdout)["findings"]
    assert result.returncode == bool(found)
    return found


def test_sqlite_has_the_views_and_the_audit_finds_each_damaged_row(start_node, directory, join):
    node = start_node(env=rooms.UNLIMITED)
    check_views(lambda columns, view: store_rows(node, f"SELECT {columns} FROM {view}"),
                fill(node, join))
    assert node.stop() == 0
    assert findings(node, f"sqlite:{node.data}/store.sqlite") == []
    for table, (column, key) in TABLES.items():
        path = directory / f"{table}.sqlite"
        with closing(sqlite3.connect(node.data / "store.sqlite")) as store:
            store.execute("VACUUM INTO ?", (str(path),))
        with closing(sqlite3.connect(path)) as copy, copy:
            # One row differs. Another gets a new key, so it is missing and an extra one is there.
            row = f"({', '.join(COLUMNS[table].split()[:2])})"
            for change, order in ((f"{column} = 7", "ASC"), (f"{key} = 'stranger'", "DESC")):
                changed = copy.execute(
                    f"UPDATE {table} SET {change} WHERE {row} = (SELECT {row[1:-1]} FROM {table} "
                    f"ORDER BY 1 {order}, 2 {order} LIMIT 1)")
                assert changed.rowcount == 1
        found = findings(node, f"sqlite:{path}")
        assert len(found) == 3, (table, found)
        for kind in ("that differ", "missing in the store", "that the journal does not know"):
            assert any(one.startswith("1 rows") and f"{kind}; first: {table} " in one
                       for one in found), (table, found)


@pytest.mark.long
def test_mariadb_has_the_views_and_is_audited(maria, start_node, join):
    node = start_node(env={**rooms.UNLIMITED, "DOWNPOUR_STORE_URL": maria.url})

    def value(cell):
        # OceanBase's kernel keeps names as bytes, which its JSON writes in Base64.
        [found] = json.loads(bytes.fromhex(cell))
        if isinstance(found, str) and found.startswith("base64:type"):
            return base64.b64decode(found.split(":")[2]).decode()
        return found

    def read(columns, view):
        # As hexadecimal JSON, so that the client's escapes and character set play no part.
        cells = ", ".join(f"hex(json_array({one}))" for one in columns.split(", "))
        return [tuple(value(cell) for cell in row)
                for row in maria.sql(f"SET NAMES utf8mb4; SELECT {cells} FROM {view}", "dp")]
    check_views(read, fill(node, join))
    assert node.stop() == 0
    assert findings(node, maria.url) == []
    maria.sql("UPDATE room_messages SET body = 'forged' ORDER BY id LIMIT 1", "dp")
    [finding] = findings(node, maria.url)
    assert "that differ; first: room_messages " in finding


@pytest.mark.long
def test_retention_deletes_history_and_spares_messages_that_wait(start_node, join):
    node = start_node(env=rooms.UNLIMITED)
    bob = join(node, "bob", "hall")
    bob.say("hall", "old")
    publish(node, "hall", {})
    waiting = [bob.rpc("dm.send", to="ann", text="hi", key=str(n))["id"] for n in range(40)]

    def counts():
        return [store_rows(node, f"SELECT count(*) FROM v1_{table}")[0][0]
                for table in ("room_messages", "room_events", "inbox_messages")]
    wait_for(counts, [1, 1, 40], "the rows")
    assert node.stop() == 0
    node.options += ["--message-retention", "1s"]
    node.start()
    wait_for(counts, [0, 0, 40], "the deletion")
    ann = join(node, "ann")
    assert texts(ann, "hall") == []
    wait_for(lambda: conversation(ann, "bob"), [], "the end of the conversation")
    assert [one["id"] for one in ann.await_inbox(40)] == waiting
    assert node.stop() == 0
    assert findings(node, f"sqlite:{node.data}/store.sqlite") == []


@pytest.mark.long
def test_a_read_replica_serves_history_but_no_deleted_message(pair, start_node, join):
    primary, replica = pair
    node = start_node(env={**rooms.UNLIMITED, "DOWNPOUR_STORE_URL": primary.url,
                           "DOWNPOUR_STORE_READ_URL": replica.url})
    ann = join(node, "ann", "hall")
    said = say_many(ann, "hall", 3)

    def read_from_the_replica():
        before = api(node, "GET", "/v1/status")["readsByReplicas"]
        return texts(ann, "hall"), api(node, "GET", "/v1/status")["readsByReplicas"] > before
    wait_for(read_from_the_replica, (["2", "1", "0"], True), "a reply from the replica")
    replica.sql("STOP SLAVE")
    command(node, "ROOM.DELETE", "hall", said[1]["id"])
    assert texts(ann, "hall") == ["2", "0"]
    assert replica.number_of("SELECT count(*) FROM v1_room_messages") == 3
    replica.sql("START SLAVE")
    wait_for(read_from_the_replica, (["2", "0"], True), "a reply from the replica")
