"""A pool says what it is: its maker, definition and replacement, and the field of a mistake."""

import base64
import subprocess
import time
from urllib.parse import quote

import pytest

from console import PASSWORD
from node import BINARY, downpour, eventually
from rooms import command
from test_console_approvals import settings

RAIN = {"id": "a", "amount": 900_000, "count": 9, "opens": "+1h"}


def caller(node, name=None):
    """A function that sends an admin request as a person, or as a back end, and gives the body."""
    headers = {}
    if name:
        basic = "Basic " + base64.b64encode(f"{name}:{PASSWORD}".encode()).decode()
        session = node.request("POST", "/v1/session", {"Authorization": basic}, listener="admin")
        headers = {"Authorization": "Bearer " + session.json()["token"]}

    def send(path, body=None, reason="", method="POST"):
        more = {"X-Reason": quote(reason), "Idempotency-Key": str(time.time_ns())}
        if method != "PATCH":
            del more["Idempotency-Key"]
        return node.request("GET" if body is None else method, "/v1/" + path, headers | more, body,
                            listener="admin").json()

    return send


def fault(reply):
    return reply.get("field"), reply.get("reason")


def kind(reply):
    return reply.get("type", "").split(":")[-1] or reply.get("outcome", reply)


@pytest.fixture
def node(start_node):
    boss = subprocess.run([BINARY, "account", "boss", "--roles", "operator"], check=True,
                          input=PASSWORD, capture_output=True, text=True).stdout
    env = settings()
    node = start_node(env=env | {"DOWNPOUR_ADMIN_ACCOUNTS": env["DOWNPOUR_ADMIN_ACCOUNTS"] + boss})
    command(node, "WALLET.TRANSFER external:bank merchant:7 3000000 funds")
    eventually(lambda: command(node, "WALLET.INFO merchant:7")["balance"])
    return node


def test_staff_mend_their_slips(node):
    lin, wei, boss = (caller(node, name) for name in ("小林", "wei", "boss"))
    past = int(time.time() * 1000) - 61_000
    for change, expected in [
        ({"tiers": "2x500000"}, ("tiers", "above-amount")),
        ({"count": None}, ("count", "required")),
        ({"group": "no"}, ("group", "missing")), ({"from": "merchant：7"}, ("from", "malformed")),
        ({"from": "merchant:8"}, ("from", "not-allowed")), ({"opens": past}, ("opens", "past")),
        ({"closes": "+1m"}, ("closes", "before-opening")),
        ({"title": "\n"}, ("title", "malformed")),
        ({"draw": 60, "closes": "+3630s"}, ("closes", "before-draw")),
        ({"maker": "viewer"}, ("maker", "not-allowed")),
        ({"seed": "ab" * 32}, ("seed", "not-allowed")),
    ]:
        assert fault(lin("rains", RAIN | change)) == expected, change
    assert lin("rains", RAIN | {"amount": 8})["least"] == 9
    assert command(node, f"RAIN.CREATE rp-1 AMOUNT 9 COUNT 9 OPENS {past}") == "OK"
    assert lin("rains/rp-1")["maker"] == "backend"

    # A wrong tag, wallet and group cost nothing more of the limit.
    command(node, "GROUP.SET night WINS 2")
    wei("prizes/set", {"prize": "iPhone 16 Pro", "fen": 50_000})
    assert lin("rains", RAIN | {"require": "vpi", "tiers": "1x0=iPhone 16 Pro",
                                "title": "开场"})["ok"]
    assert fault(lin("rains", RAIN | {"amount": 9})) == ("id", "exists")
    assert fault(lin("rains/a", {"opens": past}, method="PATCH")) == ("opens", "past")
    assert fault(lin("rains/a/replace", {"opens": past})) == ("opens", "past")
    assert fault(lin("rains/a/replace", {"group": "no"})) == ("group", "missing")
    mended = {"require": "vip", "from": "merchant:7", "group": "night"}
    assert [kind(lin("rains/a/replace", mended)) for _ in range(2)] == ["replaced", "repeat"]
    assert lin("approvals")["used"] == 950_000
    shown = lin("rains/a.fix/definition")
    assert (shown["title"], shown["maker"], shown["replaceable"]) == ("开场", "staff", True)
    assert shown["definition"].items() >= (mended | {"tiers": "1x0=iPhone 16 Pro"}).items()

    # Closing it frees the limit for its copy. So does a back end's closing.
    assert lin("rains/a.fix/close", {})["ok"] and lin("approvals")["used"] == 0
    assert lin("rains", shown["definition"] | {"id": "copy"}) == {"ok": True}
    assert lin("rains/copy/definition")["definition"] == shown["definition"] | {"id": "copy"}
    command(node, "RAIN.CLOSE copy")
    eventually(lambda: lin("rains/copy")["state"] == "closed")
    assert lin("rains", RAIN | {"id": "won", "opens": "now"}) == {"ok": True}
    assert command(node, "RAIN.GRAB won 1")[0] == "granted"
    assert lin("rains/won/close", {})["ok"] and lin("approvals")["used"] == 900_000

    # An approval is for one audience, and shows both definitions.
    big = RAIN | {"id": "big", "require": "vip", "title": "压轴"}
    assert kind(lin("rains", big, "finale")) == "awaiting-approval"
    (asked,) = wei("approvals")["approvals"]
    assert (asked["new"]["require"], asked["title"], "old" in asked) == ("vip", "压轴", False)
    wei(f"approvals/{asked['id']}/approve", {"reason": "seen"})
    assert lin("rains", big) == {"ok": True}
    assert kind(lin("rains/big/replace", {"require": "none"}, "all")) == "awaiting-approval"
    asked = wei("approvals")["approvals"][0]
    assert asked["old"] == asked["new"] | {"require": "vip"} and "require" not in asked["new"]
    assert (asked["title"], asked["fen"]) == ("压轴", 900_000)

    # An approval that comes too late opens nothing.
    late = RAIN | {"id": "late", "opens": int(time.time() * 1000) - 55_000}
    assert kind(lin("rains", late, "hurry")) == "awaiting-approval"
    wei(f"approvals/{wei('approvals')['approvals'][0]['id']}/approve", {"reason": "seen"})
    eventually(lambda: time.time() * 1000 > late["opens"] + 60_100)
    assert fault(lin("rains", late)) == ("opens", "past") and lin("rains/late")["status"] == 404

    # An operator replaces her paused draw after its opening, and it stays hers.
    assert lin("stock", {"sku": "tea", "units": 5, "draw": 60})["ok"]
    assert fault(boss("stock/tea/replace", {"units": 6})) == ("id", "open")
    assert lin("stock/tea/pause", {})["ok"]
    assert fault(boss("stock/tea/replace", {"units": 6})) == ("opens", "at-once")
    assert kind(boss("stock/tea/replace", {"units": 6, "opens": "+1h"})) == "replaced"
    assert kind(caller(node, "old")("stock/tea.fix/resume", {})) == "forbidden"
    assert lin("stock/tea.fix/resume", {}) == {"ok": True}


def test_a_pool_file_describes_an_evening(start_node, directory):
    node = start_node()
    path = directory / "evening.yaml"
    path.write_text("""
rains:
  - {id: first, amount: ¥500, count: 9, opens: +1h, title: 开场 红包雨, attach: gala, require: vip}
stock:
  - {sku: tea, units: 5, opens: +2h, title: 2027, attach: gala}
""")
    admin = ("--admin", f"127.0.0.1:{node.port('admin')}")
    for outcome in "created", "unchanged":
        assert downpour("pool", "apply", path, *admin).stdout.count(outcome) == 2
    send = caller(node)
    assert [send(f"{pool}/definition")["title"] for pool in ("rains/first", "stock/tea")] == [
        "开场 红包雨", "2027"]
    eventually(lambda: {one["id"] for one in send("shows/gala")["pools"]} == {"first", "tea"})
    assert downpour("rain", "replace", "first", "--require", "none", "--draw", "none",
                    *admin).returncode == 0
    assert "require" not in send("rains/first.fix")
