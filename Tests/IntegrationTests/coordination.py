"""What the tests of locks, timers and rate limits share."""

import json
import random
import re
import sqlite3
import time
from contextlib import closing

from node import eventually
from operators import operate_json
from raw_websocket import PATIENCE_SECONDS
from resp import Closed, Connection, Failure, encode

PROTOCOL = 14
HOUR_MS = 3_600_000
# A node converts between its monotonic clock and the wall clock, and rounds.
SLACK_MS = 50
# Of this many names, each of three nodes leads some, except once in 10^8 runs.
SPREAD = 48
ACCOUNTS = {
    "DOWNPOUR_RESP_USERS": "shop:s-secret:app,ops:o-secret:operator",
    "DOWNPOUR_ADMIN_TOKEN": "write-secret", "DOWNPOUR_ADMIN_READ_TOKEN": "read-secret"}


def now_ms():
    return time.time_ns() // 1_000_000


def sleep_until(unix_ms):
    time.sleep(max(0, unix_ms - now_ms()) / 1000)


def admin(node, method, path, body=None, token=None):
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    return node.request(method, path, headers, body, listener="admin")


def api(node, method, path, body=None):
    """The JSON reply to a request of the admin API that must succeed."""
    response = admin(node, method, path, body)
    assert response.status == 200, response.body
    return response.json()


def cli(node, line, *more):
    """The JSON output of a subcommand that must succeed. Words in `more` may contain spaces."""
    return operate_json(node, *line.split(), *more)


def pipeline(node, commands):
    """Sends commands, each a line or a list of words, at once. Errors are returned, not raised."""
    with node.resp(protocol=3, timeout=PATIENCE_SECONDS) as connection:
        connection.send(b"".join(
            encode(*(one.split() if isinstance(one, str) else one)) for one in commands))
        return [connection.read() for _ in commands]


def insist(nodes, *words):
    """The reply of any of the nodes, retried as a back end must while nodes fail."""
    deadline, last = time.monotonic() + 4 * PATIENCE_SECONDS, None
    while time.monotonic() < deadline:
        try:
            with Connection(random.choice(nodes).port("resp"), PATIENCE_SECONDS) as connection:
                connection.call("HELLO 3")
                return connection.call(*words)
        except Failure as failure:
            if failure.code not in ("TRYAGAIN", "UNKNOWN"):
                raise
            last = failure
        except (OSError, Closed) as problem:
            last = problem
        time.sleep(0.02)
    raise AssertionError(f"{words} got no reply; last: {last!r}")


def start_three(cluster):
    """Starts a cluster and returns its nodes, once all have their copies and the protocol."""
    cluster.start().wait_settled()
    eventually(lambda: all(cluster.status(name)["protocol"] >= PROTOCOL for name in cluster.names),
               PATIENCE_SECONDS, f"protocol {PROTOCOL}")
    return list(cluster.nodes.values())


def start_together(nodes):
    """Starts nodes again, all at once. A debug build is slow to scan a killed node's journal."""
    for node in [node.launch() for node in nodes]:
        node.start_launched(4 * PATIENCE_SECONDS)


def restart(node, how):
    """Restarts a node: after `kill` from its journal, after `stop` from snapshots."""
    if how == "kill":
        node.kill()
    else:
        assert node.stop() == 0
    start_together([node])
    replayed = api(node, "GET", "/v1/status")["replayedEntries"]
    if how == "kill":
        assert replayed > 0
    else:
        # What falls due during the stop, such as an expiry, is journaled after the snapshots.
        eventually(lambda: replayed < int(re.findall(r"recovered .*covered=(\d+)", node.log())[-1]))


def store_rows(node, sql, *values):
    url = (node.env or {}).get("DOWNPOUR_STORE_URL", f"sqlite:{node.data}/store.sqlite")
    path = url.removeprefix("sqlite:")
    with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True, timeout=30)) as store:
        return store.execute(sql, values).fetchall()


def firings(node, timer):
    """The data of a timer's events in the outbox, oldest first."""
    rows = store_rows(node, "SELECT data FROM outbox WHERE type = 'timer.fired' AND subject = ? "
                            "ORDER BY entry_id", timer)
    return [json.loads(data) for data, in rows]


def await_firings(node, timer, count):
    def found():
        events = firings(node, timer)
        return len(events) >= count and events
    return eventually(found, PATIENCE_SECONDS, f"{count} events of {timer}")


