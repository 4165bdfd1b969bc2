"""Latency histograms."""

import time

import rooms
from observed import DURATION, by_label, command_counts, pipeline


def test_each_request_is_counted_once_under_its_command(start_node, join, run_tool):
    node = start_node(env=rooms.UNLIMITED)
    assert command_counts(node) == {"rain.grab": 0, "stock.reserve": 0}
    with node.resp() as connection:
        connection.call("RAIN.CREATE", "r", "AMOUNT", 100000, "COUNT", 5000)
        mixed = [("RAIN.GRAB", "r", "ann"), ("PING",), ("RAIN.INFO", "r"), ("WALLET.INFO", "user:a"),
                 ("ROOM.INFO", "a"), ('EVIL"}\n',), ("RAIN.GRAB", "missing", 1)]
        pipeline(connection, [("RAIN.GRAB", "r", user) for user in range(3000)] + mixed * 20)
        pipeline(connection, [("MULTI",), ("RAIN.CLAIMS", "r", 1), ("EXEC",)])
    signed = {"Authorization": "Bearer " + rooms.token("bob")}
    assert node.request("POST", "/v1/rains/r/grab", signed).status == 200
    assert node.request("GET", "/v1/rains/r").status == 401
    assert node.request("GET", "/nowhere").status == 404
    assert node.request("GET", "/healthz").status == 200
    viewer = join(node, "cat")
    viewer.rpc("rain.grab", id="r")
    viewer.rpc("gift.list")
    assert command_counts(node) == {
        "rain.create": 1, "rain.grab": 3042, "ping": 20, "rain.info": 21, "wallet.info": 20,
        "room.info": 20, "other": 21, "multi": 1, "rain.claims": 1, "exec": 1, "gift.list": 1,
        "stock.reserve": 0}
    run_tool("promtool", "check", "metrics",
             stdin=node.request("GET", "/metrics", listener="admin").body.decode())


def test_a_duration_lasts_until_the_reply_is_released(start_node):
    node = start_node()
    with node.resp() as connection:
        connection.call("PING")
        begun = time.monotonic()
        # The reply to ECHO is ready at once, and must wait behind the other.
        pipeline(connection, [("EVENTS.READ", "g", "WAIT", 300), ("ECHO", "x")])
        seconds = time.monotonic() - begun
    for command in ("events.read", "echo"):
        buckets = by_label(node, DURATION + "_bucket", "le", command=command)
        assert (buckets["0.25"], buckets["+Inf"]) == (0, 1)
        assert 0.25 < by_label(node, DURATION + "_sum", "command")[command] <= seconds
