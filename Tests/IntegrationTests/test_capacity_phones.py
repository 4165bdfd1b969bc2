"""The capacity model's phone and our JavaScript client go through the same losses."""

import json

import pytest

import test_phones
from node import downpour

app = test_phones.app

SCENARIO = """kind: capacity
name: returns
nodes: 6
cores: 2
replicas: 2
shards: 64
entrance: {{via: websocket, tls: ECDSA}}
links: {{client: 100ms}}
pools:
  - {{name: gala, kind: rain, users: 900, packets: 900, amount: 90.00 CNY, durability: journal,
     arrivals: {{notification: {tap_ms}ms, reaction: 0ms}}}}
losses: [{{zone: b, at: 5s, silent: {silent}}}]
"""
SHOW = """show:
  viewers: 900
  duration: 15s
  page: false
  mix: {room.like: {share: 0}, chat: {share: 0}, gift.send: {share: 0},
        gift.top: {share: 0}, rain.top: {share: 0}}
"""


@pytest.mark.parametrize("fault, room, tap_ms", [
    ("dead", "busy", None), ("silent", "busy", 500), ("silent", "quiet", None),
    *(pytest.param(*case, marks=pytest.mark.long) for case in [
        ("dead", "quiet", 100), ("silent", "busy", None), ("silent", "busy", 4000),
        ("silent", "quiet", 3000)])])
def test_the_model_returns_as_the_client_does(app, directory, fault, room, tap_ms):
    client = json.loads(test_phones.run(app, "node", "returns.mjs", fault, room, tap_ms,
                                        EDGE=json.dumps({"key": "simulated"})))
    path = directory / "returns.yaml"
    text = SCENARIO.format(tap_ms=5000 + tap_ms if tap_ms else 0,
                           silent=json.dumps(fault == "silent"))
    path.write_text(text + (SHOW if room == "busy" else ""))
    result = downpour("simulate", "capacity", path, "--json", "--no-range")
    assert result.returncode == 0, result.stderr
    report = json.loads(result.stdout)["replications"][0]
    model = report["admission"]
    phones = model["displacedPhones"]

    assert phones == model["joins"] > 250
    assert model["handshakes"] / phones == client["dials"] == 1
    assert model["lists"] == client["lists"] == 0
    calls = {name: kind["count"] / phones
             for name, kind in report.get("show", {}).get("requests", {}).items()}
    assert calls == {name: count for name, count in client["commands"].items()
                     if name not in ("connect", "rain.grab")}
    # The client's clock moves in steps of 50 ms, and its nodes' messages come at one instant of
    # each second.
    for ours, theirs in (("joinP50Ms", "medianMs"), ("joinMaxMs", "longestMs")):
        margin_ms = 300 + 0.08 * client[theirs]
        assert model[ours] == pytest.approx(client[theirs], abs=margin_ms), (model, client)
