"""No one person can empty the till: daily limits, approvals, and what a manager may touch."""

import base64
import functools
import subprocess
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

import console
import facts
import providers
from cluster import Cluster
from console import PASSWORD, button, fill, go, tile
from node import BINARY, eventually
from test_console_show import sign_in

browser, open_tab = console.browser, console.open_tab

ERASE = "a-token-that-only-erases-the-users-of-a-shop"
STAFF = {
    "fay": "--roles finance --limit ¥100", "wei": "--roles finance",
    "小林": "--roles campaigns --wallets merchant:7 --refunds merchant:shop",
    "old": "--roles campaigns --wallets platform:orders",
}


@functools.cache
def settings():
    lines = [
        subprocess.run([BINARY, "account", name, *options.split()], check=True, input=PASSWORD,
                       capture_output=True, text=True).stdout
        for name, options in STAFF.items()
    ]
    return {"DOWNPOUR_ADMIN_ACCOUNTS": "".join(lines), "DOWNPOUR_ADMIN_ERASE_TOKEN": ERASE}


def person(node, name):
    """A function that sends a request, and gives its outcome or the type of its problem."""
    basic = "Basic " + base64.b64encode(f"{name}:{PASSWORD}".encode()).decode()
    session = node.request("POST", "/v1/session", {"Authorization": basic}, listener="admin")
    headers = {"Authorization": "Bearer " + session.json()["token"]}

    def send(path, body=None, reason="", method="POST"):
        reply = node.request(method if body else "GET", "/v1/" + path,
                             {**headers, "Idempotency-Key": method, "X-Reason": quote(reason)},
                             body, listener="admin").json()
        return reply.get("type", "").split(":")[-1] or reply.get("outcome", reply)

    return send


def transfer(fen, request, payer="external:bank"):
    return {"from": payer, "to": "user:1", "fen": fen, "request": request}


def test_a_second_person_approves_what_exceeds_the_limit(start_node):
    node = start_node(env=settings())
    fay, wei = person(node, "fay"), person(node, "wei")
    assert fay("transfers", transfer(9_000, "empty", "merchant:1")) == "insufficient"
    first = transfer(6_000, "a")
    assert [fay("transfers", first) for _ in range(2)] == ["transferred", "repeat"]
    large = transfer(5_000, "b")
    assert fay("transfers", large) == "over-limit"
    assert wei("transfers", transfer(1_000_001, "c")) == "over-limit"
    posting = eventually(lambda: fay("wallets/user:1/history")["postings"])[0]["transfer"]
    assert fay(f"transfers/{posting}/reverse", {"request": "r"}) == "over-limit"
    assert fay("transfers", large, "发票 17") == "awaiting-approval"
    assert person(node, "old")("approvals")["approvals"] == []
    approve = f"approvals/{wei('approvals')['approvals'][0]['id']}/approve"
    assert fay(approve, {"reason": "mine"}) == "forbidden"
    assert wei(approve, {"reason": " "}) == "bad-request"
    assert wei(approve, {"reason": "seen"}) == "approved"
    assert fay("transfers", {**large, "to": "user:2"}) == "over-limit"
    assert [fay("transfers", large) for _ in range(2)] == ["transferred", "repeat"]
    assert fay("approvals")["used"] == 6_000

    def logged():
        return {(row["actor"], row["result"], row["reason"], row["approver"])
                for row in wei("actions")["actions"]}

    eventually(lambda: {("wei", "ok", "seen", None), ("fay", "transferred", "发票 17", "wei")}
               <= logged())


def test_restocking_a_paid_order_counts_with_the_money_that_its_shop_will_refund(start_node):
    node = start_node(env=settings())
    with node.resp() as resp:
        resp.call("WALLET.TRANSFER external:bank user:1 20000 a")
        eventually(lambda: resp.call("WALLET.INFO user:1")[1])
        resp.call("STOCK.CREATE tea UNITS 1 PRICE 20000")
        order = resp.call("STOCK.RESERVE tea 1 1 a")[1]
        resp.call(f"ORDER.PRICE {order} TO merchant:shop")
        assert resp.call(f"ORDER.CHARGE {order} a") == ["paid"]
    fay, restock = person(node, "fay"), {"request": "a", "fen": 0, "restock": 1}
    assert fay("refunds", {**restock, "order": order}) == "over-limit"
    assert fay(f"orders/{order}/refund", restock) == "over-limit"
    assert fay("refunds", {**restock, "order": order, "fen": 1})["state"] == "succeeded"


def test_a_second_person_approves_a_change_of_who_gets_money(start_node):
    node = start_node(env=settings())
    lin, wei = person(node, "小林"), person(node, "wei")
    done = lin("gifts/rose/set", {"price": 100, "share": 3000})
    assert lin("gifts/rose/set", {"price": 200, "share": 3000}) == done != "over-limit"
    assert lin("gifts/rose/set", {"price": 200, "share": 10000}) == "over-limit"
    assert lin("gifts/car/set", {"price": 200}) == "over-limit"
    payment = {"provider": "wx", "request": "a", "fen": 1, "order": "1001z00000000", "to": "user:2"}
    assert wei("payments", payment) == "over-limit"

    for title in "first", "second":
        assert eventually(lambda title=title: lin(
            "rooms/hall/open", {"host": "mei", "title": title}) == done)
    friend = {"host": "friend"}
    assert lin("rooms/hall/open", friend) == "over-limit"
    assert lin("rooms/hall/close", {"lock": None}) == done
    assert lin("rooms/hall/open", friend, "mei is ill") == "awaiting-approval"
    approval = wei("approvals")["approvals"][0]["id"]
    assert wei(f"approvals/{approval}/approve", {"reason": "seen"}) == "approved"
    assert lin("rooms/hall/open", friend) == done
    assert lin("rooms/hall")["host"] == "friend"


def test_a_second_person_approves_the_end_of_a_pause(start_node, directory):
    with providers.WeChatPay() as wechat:
        node = start_node()
        facts.run("backup", directory / "backup", "--admin", node.ready["admin"])
        facts.restore(node, directory / "backup")
        node.env = {**settings(), **providers.settings(wechat)}
        node.start()
        fay, wei = person(node, "fay"), person(node, "wei")
        (pause,) = eventually(lambda: facts.cases(node, "paused"))
        decide, dismiss = f"cases/{pause['id']}/decide", {"decision": "dismiss", "reason": "done"}
        assert fay(decide, {**dismiss, "decision": "book"})["state"] == "open"
        assert fay(decide, dismiss) == "over-limit"
        assert fay(decide, dismiss, "reconciled") == "awaiting-approval"
        approval = wei("approvals")["approvals"][0]["id"]
        assert wei(f"approvals/{approval}/approve", {"reason": "seen"}) == "approved"
        assert fay(decide, dismiss)["state"] == "dismissed"


def test_a_manager_refunds_without_spending_and_keeps_to_her_campaigns(start_node):
    # An erasure waits for checkpoints. By default, a node looks for such work only every 10 s.
    node = start_node(env={**settings(), "DOWNPOUR_CHECKPOINT_INTERVAL": "2s"})
    lin, old = person(node, "小林"), person(node, "old")
    rain = {"id": "r", "amount": 100, "count": 1}
    assert lin("rains", {**rain, "from": "merchant:shop"}) == "forbidden"
    assert old("rains", {**rain, "from": "platform:orders"}) == "forbidden"
    assert lin("rains", {**rain, "amount": 100_000_000, "count": 1_000}) == "over-limit"
    done = lin("stock", {"sku": "tea", "units": 1, "price": 100})
    lin("stock", {"sku": "box", "units": 1, "price": 100, "draw": 600})
    for who, result in ((old, "forbidden"), (lin, done)):
        assert who("stock/box/draw", {"request": "a"}) == result
        assert who("stock/tea/refill", {"units": 1}) == result
        assert who("stock/tea", {"price": 100}, method="PATCH") == result
    with node.resp() as resp:
        resp.call("WALLET.TRANSFER external:bank user:1 100 a")
        eventually(lambda: resp.call("WALLET.INFO user:1")[1])
        order = resp.call("STOCK.RESERVE tea 1 1 a")[1]
        resp.call(f"ORDER.PAY {order} p WALLET merchant:shop")
    assert lin(f"orders/{order}/refund", {"request": "a", "fen": 40}) == "refunded"
    assert lin("approvals")["used"] == 40

    def erasing(method, path):
        headers = {"Authorization": f"Bearer {ERASE}"}
        body = {"user": "9"} if method == "POST" else None
        return node.request(method, "/v1/" + path, headers, body, listener="admin").status

    assert [erasing("GET", "status"), erasing("POST", "user-data/export")] == [403, 403]
    assert erasing("POST", "user-data/erase") == 200
    assert erasing("GET", "names") == 403
    named = node.request("POST", "/v1/names", {"Authorization": f"Bearer {ERASE}"},
                         {"users": {"9": "Lin"}}, listener="admin")
    assert named.status == 200 and lin("names?users=9")["names"] == ["Lin"]
    assert erasing("POST", "user-data/erase") == 200 and lin("names?users=9")["names"] == [""]


@pytest.mark.long
def test_a_limit_holds_on_all_nodes_and_through_their_restart(directory, make_node):
    cluster = Cluster(directory, make_node, cores=1,
                      env={**settings(), "DOWNPOUR_ADMIN_TOKEN": ERASE[::-1]}).start()

    def attempts(round_):
        def attempt(fay, request):
            return eventually(lambda: (found := fay("transfers", transfer(4_000, request)))
                              not in ("try-again", "unknown-outcome") and found)

        return [attempt(person(node, "fay"), name + round_) == "over-limit"
                for name, node in cluster.nodes.items()]

    assert attempts("a") == [False, False, True]
    for node in cluster.nodes.values():
        node.kill()
    cluster.start()
    assert attempts("b") == [True] * 3


@pytest.mark.long
def test_the_console_asks_approves_and_carries_out(start_node, open_tab):
    node = start_node(env=settings())
    fay, wei = (sign_in(open_tab(node, "finance"), name) for name in ("fay", "wei"))
    button(fay, "Transfer").click()
    for name, text in {"from": "external:bank", "to": "user:1", "fen": "500"}.items():
        fay.locator(f"#field-{name}").fill(text)
    fay.locator("dialog button.solid").click()
    fill(fay, {"Reason for the approver": "<b>发票</b>"})
    button(fay, "Ask for approval").click()
    button(fay, "Done").click()
    go(wei, "Approvals")
    button(wei, "Approve").click()
    expect(wei.get_by_role("dialog")).to_contain_text("<b>发票</b>")
    expect(wei.get_by_role("dialog")).to_contain_text("user:1")
    fill(wei, {"Reason": "seen"})
    wei.locator("dialog button.solid").click()
    expect(wei.get_by_role("dialog")).to_contain_text("transferred")
    go(fay, "Approvals")
    expect(tile(fay, "Your daily limit")).to_have_text("¥100.00")
    expect(fay.locator("main .approvals")).to_contain_text("carried out")
