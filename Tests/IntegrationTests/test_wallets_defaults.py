"""A node keeps money safe without any setting that asks for that."""

import base64
import json
import signal
import subprocess


import providers
import wallets
from coordination import admin
from node import BINARY, eventually
from rooms import command
from wallets import await_balances, callback, fund, info, rejection, reserve


def test_a_callback_counts_only_with_a_status_of_success(start_node):
    node = start_node(env=wallets.SETTINGS)
    body = {"payment": "p", "fen": 5000, "wallet": "user:ann"}
    for status in "processing", "settled", "failed", "TRADE_CLOSED", "NOTPAY", "支付失败":
        assert callback(node, {**body, "status": status}) == "ignored"
    assert callback(node, {**body, "status": None}) == 400
    assert callback(node, {**body, "currency": "JPY"}) == 422
    assert info(node, "user:ann") == (0, 0)
    assert callback(node, {**body, "status": "paid", "currency": "rmb"}) == "credited"
    assert info(node, "user:ann") == (5000, 0)


def test_a_wallet_pays_an_order_only_at_its_own_price(start_node):
    node = start_node()
    fund(node, 50_000, "user:ann")
    command(node, "STOCK.CREATE tea UNITS 1 PRICE 19900")
    order = reserve(node, "tea", "ann")
    command(node, f"ORDER.PRICE {order} TO merchant:tea GOODS 9900")
    assert rejection(node, f"ORDER.PAY {order} p WALLET merchant:tea") == "MISMATCH"
    assert info(node, "user:ann") == (50_000, 0)
    assert command(node, f"ORDER.CHARGE {order} p") == ["paid"]
    assert info(node, "user:ann") == (50_000 - 9900, 0)


def test_an_order_without_a_price_is_free_only_if_its_pricing_says_so(start_node):
    node = start_node()
    command(node, "STOCK.CREATE tea UNITS 1")
    order = reserve(node, "tea", "ann")
    assert rejection(node, f"ORDER.PRICE {order} TO merchant:tea") == "BADARG"
    assert command(node, f"ORDER.PRICE {order} TO merchant:tea GOODS 0")["fen"] == 0


def test_order_refund_does_not_record_a_refund_of_the_cashiers_money(start_node):
    node = start_node(env=providers.settings(demo={"format": "demo"}))
    command(node, "STOCK.CREATE tea UNITS 2 PRICE 1000")
    order, outside = reserve(node, "tea", "ann"), reserve(node, "tea", "bob")
    payment = command(node, f"PAYMENT.CREATE demo a 1000 ORDER {order}")["id"]
    assert node.request("POST", "/v1/payments/demo", body={"id": payment}).status == 200
    command(node, f"ORDER.PAY {outside} txn")
    assert command(node, f"ORDER.REFUND {outside} a 400") == ["refunded"]
    assert rejection(node, f"ORDER.REFUND {order} a 400") == "BADARG"
    reply = admin(node, "POST", f"/v1/orders/{order}/refund", {"request": "a", "fen": 400})
    assert reply.status == 400 and "REFUND.CREATE" in reply.json()["detail"]
    assert command(node, "ORDER.INFO", order)["state"] == "paid"
    await_balances(node, {"platform:orders": 1000})
    assert command(node, f"REFUND.CREATE {order} b")["fen"] == 1000
    await_balances(node, {"platform:orders": 0})


def test_a_transfer_cannot_record_what_a_provider_reports_by_itself(start_node):
    node = start_node(env=providers.settings(demo={"format": "demo"}) | wallets.SETTINGS)
    fund(node, 1000, "user:ann")
    for line in "TRANSFER user:ann external:demo 100 a", "HOLD user:ann external:demo 100 a TTL 9":
        assert rejection(node, f"WALLET.{line}") == "BADARG"
    # A settlement to the bank, and a provider that only sends callbacks.
    for parties in "external:bank external:demo", "user:ann external:acme":
        assert command(node, f"WALLET.TRANSFER {parties} 100 a")[0] == "transferred"
    assert info(node, "user:ann") == (900, 0)


def test_a_provider_cannot_lose_its_name(directory, make_node):
    with providers.WeChatPay() as wechat:
        def name(*names):
            file.write_text(json.dumps(dict.fromkeys(names, wechat.settings())))
        file = directory / "providers.json"
        name("wx")
        node = make_node(env={"DOWNPOUR_PAYMENT_PROVIDERS_FILE": str(file)}).start()
        name("weixin")
        node.signal(signal.SIGHUP)
        eventually(lambda: all(part in node.log() for part in ("external:wx", "old name")))
        assert command(node, "PAYMENT.CREATE wx a 100 WALLET user:ann")["state"] == "pending"
        assert node.stop() == 0
        assert node.launch().wait() == 78
        name("weixin", "wx")
        node.start()
        assert command(node, "PAYMENT.CREATE weixin b 100 WALLET user:ann")["state"] == "pending"


def test_one_member_of_staff_cannot_move_a_million_yuan(start_node):
    password = "a password of fay's own"
    account = subprocess.check_output(
        [BINARY, "account", "fay", "--roles", "finance"], input=password, text=True)
    node = start_node(env={"DOWNPOUR_ADMIN_ACCOUNTS": account})
    basic = "Basic " + base64.b64encode(f"fay:{password}".encode()).decode()
    session = node.request("POST", "/v1/session", {"Authorization": basic}, listener="admin")
    fay = {"Authorization": "Bearer " + session.json()["token"]}

    def transfer(fen, **headers):
        body = {"from": "external:bank", "to": "user:ann", "fen": fen, "request": str(fen)}
        return node.request("POST", "/v1/transfers", fay | headers, body, listener="admin")
    assert transfer(100_000_000).status == 403
    assert transfer(100_000_000, **{"X-Reason": "an invoice"}).status != 200
    [waiting] = node.request("GET", "/v1/approvals", fay, listener="admin").json()["approvals"]
    assert waiting["fen"] == 100_000_000
    assert transfer(100).json()["outcome"] == "transferred"
    await_balances(node, {"user:ann": 100})


def test_staff_cannot_hide_a_rain_among_the_load_tests(start_node):
    password = "a password of op's own"
    account = subprocess.check_output(
        [BINARY, "account", "op", "--roles", "operator"], input=password, text=True)
    node = start_node(env={"DOWNPOUR_ADMIN_ACCOUNTS": account})
    op = {"Authorization": "Basic " + base64.b64encode(f"op:{password}".encode()).decode()}
    for rain, status in ("downpour-load.eve", 400), ("eve", 200):
        body = {"id": rain, "amount": 100, "count": 1}
        assert node.request("POST", "/v1/rains", op, body, listener="admin").status == status
