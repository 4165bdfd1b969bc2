"""What the tests of rooms do as back ends and operators: commands, tokens and metrics."""

import json
import time

import jwt

import tokens
from node import eventually
from raw_websocket import PATIENCE_SECONDS
from resp import Failure

PROTOCOL = 15
SIGNED = {"DOWNPOUR_TOKEN_KEY": tokens.KEY}
# No rate limits, and no pings while a test lasts: a Viewer answers them only while it is read.
UNLIMITED = {**SIGNED, "DOWNPOUR_ROOM_CHAT_RATE": "0", "DOWNPOUR_ROOM_DM_RATE": "0",
             "DOWNPOUR_ROOM_CALL_RATE": "0", "DOWNPOUR_ROOM_VIEWER_BYTES": "off",
             "DOWNPOUR_ROOM_PING_INTERVAL": "300s"}


def token(user, seconds=3600, key=tokens.KEY, **claims):
    return jwt.encode({"sub": user, "exp": int(time.time()) + seconds, **claims}, key, "HS256")


def wait_for(read, expected, what):
    """Waits until `read` returns `expected`; a failure shows what it returned last."""
    def equal():
        assert (found := read()) == expected, f"{found} is not {expected}"
        return True
    eventually(equal, PATIENCE_SECONDS, what)


def command(node, *words):
    """The reply to a RESP command, which is sent again while the node says to."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    with node.resp(protocol=3, timeout=PATIENCE_SECONDS) as connection:
        while True:
            try:
                return connection.call(*words)
            except Failure as failure:
                if failure.code not in ("TRYAGAIN", "UNKNOWN") or time.monotonic() > deadline:
                    raise
                time.sleep(0.02)


def error_code(connection, *words):
    """The first word of the error of a RESP command that must fail."""
    try:
        reply = connection.call(*words)
    except Failure as failure:
        return failure.code
    raise AssertionError(f"{words} got {reply}")


def publish(node, room, data):
    """Publishes an event, and returns its offset."""
    outcome, offset = command(node, "ROOM.PUBLISH", room, "-", json.dumps(data))
    assert outcome == "published"
    return offset


def send(node, user, data):
    """Puts a notice into a user's inbox, and returns its id."""
    outcome, identifier = command(node, "USER.SEND", user, "-", json.dumps(data))
    assert outcome == "sent"
    return identifier


def unacknowledged(node, user):
    return command(node, "USER.INFO", user)["unacknowledged"]


def await_members(node, room, count):
    wait_for(lambda: command(node, "ROOM.INFO", room)["members"], count, f"the members of {room}")


def await_connections(node, user, count):
    wait_for(lambda: command(node, "USER.INFO", user)["connections"], count,
             f"the connections of {user}")


def all_members(node, room, count=100):
    """The pages of ROOM.MEMBERS, joined."""
    cursor, users = "0", []
    while True:
        cursor, page = command(node, "ROOM.MEMBERS", room, "CURSOR", cursor, "COUNT", count)
        assert len(page) <= count
        users += page
        if str(cursor) == "0":
            return users


def metric(node, name, label=""):
    """The sum of a metric's series, or of those that contain `label`."""
    lines = node.request("GET", "/metrics", listener="admin").body.decode().splitlines()
    series = [line for line in lines if line.startswith((name + " ", name + "{")) and label in line]
    assert series, f"there is no metric {name} {label}"
    return sum(float(line.split()[-1]) for line in series)


def await_rooms(cluster):
    """Waits until every node knows that the cluster speaks the protocol of rooms."""
    for name in cluster.names:
        eventually(lambda name=name: cluster.status(name).get("protocol", 0) >= PROTOCOL,
                   PATIENCE_SECONDS, f"protocol {PROTOCOL} on {name}")
