"""Payments, refunds, payouts and suspense, against the stand-ins of WeChat Pay and Alipay."""

import json
import shutil
import signal

import pytest

import providers
import rooms
import tokens
import wallets
from coordination import store_rows
from node import downpour, eventually
from rooms import command, wait_for
from wallets import at_once, await_balances, await_events, callback, fund, info, rejection, reserve

pytest_plugins = ["provider_fixtures"]


def create(node, provider, name, purpose=None):
    return command(
        node, f"PAYMENT.CREATE {provider.name} {name} 1000 {purpose or 'WALLET user:' + name}")


def order_of(node, name):
    command(node, f"STOCK.CREATE {name} UNITS 1 PRICE 1000")
    return reserve(node, name, name)


def ended(node, trade):
    """A trade once it has ended, without waiting for the node's own queries."""
    return eventually(lambda: (found := command(node, "PAYMENT.CHECK", trade["id"]))["state"]
                      not in ("pending", "due") and found)


def suspended(node, transaction):
    return eventually(lambda: [trade for trade in command(node, "PAYMENT.LIST")[1]
                               if trade["transaction"] == transaction])[0]


def assert_audited(node):
    result = downpour("audit", "--admin", f"127.0.0.1:{node.port('admin')}")
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_top_up_counts_once_in_both_formats(till, provider, name):
    payment = create(till, provider, name)
    assert payment["state"] == "pending" and payment["qr"].endswith(payment["id"])
    assert create(till, provider, name) == payment
    assert rejection(till, f"PAYMENT.CREATE {provider.name} {name} 9 WALLET user:a") == "MISMATCH"
    paid = provider.pay(payment["id"])
    signed = {"payment": paid.transaction, "fen": 1000, "wallet": f"user:{name}"}
    replies = at_once([till], 6, lambda node, number: provider.notify(node, paid).body
                      if number else callback(node, signed, provider=provider.name))
    assert set(replies[1:]) == {
        b"success" if provider.name == "ali" else b'{"code":"SUCCESS","message":"OK"}'}
    assert info(till, f"user:{name}") == (1000, 0)
    [event] = await_events(till, "payment.paid", paid.id, 1)
    assert (event["transaction"], event["fen"]) == (paid.transaction, 1000)


def test_a_signed_callback_that_comes_first_pays_the_orders_payee(till, provider, name):
    order = order_of(till, name)
    payments = [create(till, provider, name + turn, f"ORDER {order} TO merchant:{name}{turn}")
                for turn in "ab"]
    paid = provider.pay(payments[1]["id"])
    signed = {"payment": paid.transaction, "fen": 1000, "order": order}
    assert callback(till, signed, provider=provider.name) == "paid"
    assert provider.notify(till, paid).status == 200
    assert ended(till, payments[1])["state"] == "paid"
    assert [info(till, f"merchant:{name}{turn}") for turn in "ab"] == [(0, 0), (1000, 0)]


def test_a_wrong_notification_moves_nothing(till, provider, name):
    paid = provider.add("payment", name, 1000, note=f"user:{name}", state="done")
    wrong = {
        "wx": [({"age": 400}, 401), ({"api_key": "k" * 32}, 400), ({"mchid": "1"}, 403),
               ({"appid": "wx1"}, 403), ({"amount": {"total": 1000, "currency": "JPY"}}, 422),
               ({"amount": {"total": -1}}, 400), ({"trade_state": "PAYERROR"}, 200)],
        "ali": [({"seller_id": "1"}, 403), ({"app_id": "1"}, 403), ({"total_amount": "1.001"}, 400),
                ({"trans_currency": "JPY"}, 422), ({"trade_status": "WAIT_BUYER_PAY"}, 200)]}
    for changes, status in [({"key": provider.merchant_key}, 401), *wrong[provider.name]]:
        assert provider.notify(till, paid, **changes).status == status, changes
    headers, body = provider.notification(paid)
    for damaged in b"", b"%\xff=%", body[:-9], body + b"&total_amount=99":
        assert till.request("POST", f"/v1/payments/{provider.name}", headers, damaged).status == 401
    assert info(till, f"user:{name}") == (0, 0)
    assert provider.notify(till, paid, charset="gbk").status == 200
    assert info(till, f"user:{name}") == (1000, 0)
    wait_for(lambda: store_rows(till, "SELECT paid_at FROM v1_trades WHERE reference = ?", name),
             [(int(paid.at.timestamp()) * 1000,)], "the provider's time")


def test_an_order_is_booked_and_refunded(till, provider, name):
    order, shop = order_of(till, name), f"merchant:{name}"
    assert rejection(till, f"PAYMENT.CREATE {provider.name} {name} 9 ORDER {order}") == "MISMATCH"
    first, second = [create(till, provider, name + turn, f"ORDER {order} TO {shop}")
                     for turn in "ab"]
    for payment in first, second:
        assert provider.notify(till, provider.pay(payment["id"])).status == 200
    assert ended(till, second)["state"] == "unapplied" and info(till, shop) == (1000, 0)
    replies = at_once([till], 4, lambda node, number: wallets.attempt(
        node, f"PAYMENT.REFUND {first['id']} r{number} 800"))
    states = [ended(till, reply)["state"] for reply in replies if isinstance(reply, dict)]
    assert states.count("succeeded") == 1 and info(till, shop) == (200, 0)
    assert ended(till, first)["refunded"] == command(till, "ORDER.INFO", order)["refunded"] == 800
    assert ended(till, {"id": ended(till, second)["receipt"]})["state"] == "refunded"
    assert provider.trades[second["id"]].refunded == 1000
    if provider.name == "wx":
        assert provider.notify(till, list(provider.trades.values())[-1]).status == 200
    wait_for(lambda: command(till, "ORDER.INFO", order)["due"], [], "the due refund")


@pytest.mark.parametrize("refunded", [0, 300, 1000])
def test_a_top_up_goes_back_once_by_refund_or_reversal(till, alipay, name, refunded):
    fund(till, 5000, f"user:{name}")
    paid = alipay.pay(create(till, alipay, name)["id"])
    assert alipay.notify(till, paid).status == 200
    if refunded:
        assert command(till, f"PAYMENT.REFUND {paid.id} a {refunded}")["state"] == "succeeded"
    transfer = eventually(
        lambda: command(till, f"WALLET.FIND external:ali {paid.transaction}").get("transfer"))
    for _ in range(2):
        if refunded == 1000:
            assert rejection(till, f"WALLET.REVERSE {transfer} r") == "BADARG"
        else:
            assert command(till, f"WALLET.REVERSE {transfer} r")["fen"] == 1000 - refunded
    assert alipay.notify(till, paid).status == 200
    assert rejection(till, f"PAYMENT.REFUND {paid.id} b 1") == "BADARG"
    assert info(till, f"user:{name}") == (5000, 0) and paid.refunded == refunded


def test_freezes_and_typing_checks_cover_the_cashier(start_node, alipay, name):
    node = start_node("--external-wallets", "external:bank", "--largest-transfer", "500",
                      env=providers.settings(alipay))
    stray = alipay.add("payment", name, 1000, state="done")
    for paid in stray, alipay.pay(create(node, alipay, name + "a", "WALLET user:a")["id"]):
        assert alipay.notify(node, paid).status == 200
    receipt = suspended(node, stray.transaction)["id"]
    assert rejection(node, "PAYOUT.CREATE ali p 501 WALLET user:a ACCOUNT o1") == "BADARG"
    assert rejection(node, f"PAYMENT.SETTLE {receipt} external:bnak") == "BADARG"
    lines = f"PAYMENT.REFUND {receipt} r 600", f"PAYMENT.SETTLE {receipt} external:ali"
    command(node, "WALLET.FREEZE all")
    assert [rejection(node, line) for line in lines] == ["FROZEN"] * 2
    command(node, "WALLET.UNFREEZE all")
    assert [command(node, line)["state"] for line in lines] == ["succeeded", "settled"]


def test_a_payout_is_held_until_the_provider_has_decided(till, provider, name, monkeypatch):
    fund(till, 1000, f"user:{name}")
    line = f"PAYOUT.CREATE {provider.name} %s 600 WALLET user:{name} ACCOUNT %s"
    failed = command(till, line % ("a", "nobody"))
    assert failed["state"] == "failed"
    assert {"wx": "格式错误", "ali": "失败"}[provider.name] in failed["reason"]
    monkeypatch.setattr(provider, "lost_replies", 1)
    payout = command(till, line % ("b", "o1"))
    assert payout["state"] == "pending" and info(till, f"user:{name}") == (400, 600)
    assert rejection(till, line % ("c", "o1")) == "INSUFFICIENT"
    monkeypatch.undo()
    assert ended(till, payout)["state"] == "succeeded" and info(till, f"user:{name}") == (400, 0)
    assert await_events(till, "payout.succeeded", payout["id"], 1)[0]["fen"] == 600


def test_a_freeze_cancels_a_payout_that_is_not_confirmed(till, wechat, name, monkeypatch):
    fund(till, 1000, f"user:{name}")
    monkeypatch.setattr(wechat, "payouts", "pending")
    payout = command(till, f"PAYOUT.CREATE wx p 600 WALLET user:{name} ACCOUNT o1")
    assert rejection(till, f"PAYMENT.RESOLVE {payout['id']} failed") == "MISMATCH"
    command(till, f"WALLET.FREEZE user:{name}")
    wait_for(lambda: wechat.trades[payout["id"]].state, "closed", "the cancellation")
    assert ended(till, payout)["reason"] == "CANCELLED"
    result = downpour("payment", "resolve", payout["id"], "failed",
                      "--admin", f"127.0.0.1:{till.port('admin')}")
    assert result.returncode == 0, result.stderr
    command(till, f"WALLET.UNFREEZE user:{name}")
    assert info(till, f"user:{name}") == (1000, 0)


def test_money_without_a_purpose_is_refunded_or_settled(till, provider, name):
    paid = provider.add("payment", name, 1000, state="done")
    assert provider.notify(till, paid).status == 200
    receipt = suspended(till, paid.transaction)["id"]
    assert ended(till, command(till, f"PAYMENT.REFUND {receipt} r 300"))["state"] == "succeeded"
    for _ in range(2):
        result = downpour("payment", "settle", receipt, f"user:{name}",
                          "--admin", f"127.0.0.1:{till.port('admin')}")
        assert result.returncode == 0, result.stderr
    assert eventually(lambda: store_rows(
        till, "SELECT 1 FROM v1_trades JOIN v1_transfers USING (actor) WHERE id = ?", receipt))
    assert rejection(till, f"PAYMENT.SETTLE {receipt} user:other") == "MISMATCH"
    signed = {"payment": paid.transaction, "fen": 1000, "wallet": f"user:{name}"}
    assert callback(till, signed, provider=provider.name) == 422
    assert info(till, f"user:{name}") == (700, 0)


def test_a_signed_callback_that_fits_nothing_is_in_suspense(till, name):
    order = order_of(till, name)
    before = wallets.balances(till, ["external:suspense", "platform:orders"])
    body = {"payment": name, "fen": 1000, "order": order}
    for _ in range(2):
        assert callback(till, {**body, "payment": name + "a", "fen": 900}) == 422
        assert callback(till, {**body, "payment": name + "b", "order": order[:-3] + "zzz"}) == 404
    [event] = await_events(till, "payment.suspended", suspended(till, name + "a")["id"], 1)
    assert "costs 1000 fen, not 900" in event["reason"]
    assert [callback(till, body, provider=each) for each in ("acme", "other") * 2] == [
        "paid", "refund", "repeat", "refund"]
    assert command(till, "ORDER.INFO", order)["due"] == [{"payment": f"other:{name}", "fen": 1000}]
    await_balances(till, {"external:suspense": before["external:suspense"] + 2900,
                          "platform:orders": before["platform:orders"] + 1000})
    command(till, "PAYMENT.SETTLE", suspended(till, name)["id"], "external:other")
    assert command(till, "ORDER.INFO", order)["due"] == []
    assert_audited(till)


def test_a_signed_callback_needs_a_success_in_yuan_and_may_have_a_long_id(till, name):
    body = {"payment": name.ljust(255, "x"), "fen": 5, "wallet": f"user:{name}"}
    assert callback(till, {**body, "status": "failed"}) == "ignored"
    assert callback(till, {**body, "currency": "JPY"}) == 422
    assert callback(till, {**body, "status": "SUCCESS", "currency": "cny"}) == "credited"
    assert callback(till, body) == "repeat"
    assert callback(till, {**body, "payment": body["payment"][:-1] + "y"}) == "credited"
    assert info(till, f"user:{name}") == (10, 0)


def test_a_phone_pays_only_for_itself(till, name):
    def post(user, key, **body):
        return till.request(
            "POST", "/v1/cashier", {**tokens.bearer(rooms.token(user)), "Idempotency-Key": key},
            {"provider": "demo", "fen": 1000, **body})
    order = order_of(till, name)
    assert post("other", name, order=order).status == 404
    for wrong in ({"wallet": "user:other"}, {"fen": 1.5}, {"fen": 0}, {"provider": "acme"},
                  {"return": "javascript:1"}, {"method": "mini"}):
        assert post(name, "k", **wrong).status == 400, wrong
    assert till.request("POST", "/v1/cashier", body={}).status == 401
    for payment in post(name, "a").json(), post(name, "b", order=order).json():
        assert b'id="pay"' in till.request("GET", payment["url"].partition("#")[0]).body
        assert till.request("POST", "/v1/payments/demo", body={"id": payment["id"]}).status == 200
        assert wallets.phone(till, name, f"/v1/cashier/{payment['id']}").json()["state"] == "paid"
        assert wallets.phone(till, "other", f"/v1/cashier/{payment['id']}").status == 404
    assert info(till, f"user:{name}") == (1000, 0)
    real = post(name, "c", provider="wx", method="h5").json()["id"]
    assert till.request("POST", "/v1/payments/demo", body={"id": real}).status == 404
    assert 429 in [post(name, f"more{turn}").status for turn in range(30)]


@pytest.mark.long
def test_older_data_finds_its_payments_and_sends_nothing_twice(start_node, directory):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        node = start_node(env=providers.settings(wechat, alipay))
        for provider in wechat, alipay:
            create(node, provider, "early")
        node.kill()
        shutil.copytree(node.data, directory / "copy")

        def trade(provider):
            paid = provider.pay(create(node, provider, provider.name)["id"])
            assert ended(node, {"id": paid.id})["state"] == "paid"
            wallet = f"user:{provider.name}"
            for line in (f"PAYMENT.REFUND {paid.id} r 100",
                         f"PAYOUT.CREATE {provider.name} p 200 WALLET {wallet} ACCOUNT o1"):
                assert ended(node, command(node, line))["state"] == "succeeded"
            assert info(node, wallet) == (700, 0) and sum(provider.bill().values()) == 700
        for restores in False, True:
            if restores:
                node.kill()
                shutil.rmtree(node.data)
                shutil.copytree(directory / "copy", node.data)
            node.start()
            trade(wechat)
            trade(alipay)
        for provider in wechat, alipay:
            provider.pay(next(iter(provider.trades)))
        await_balances(node, {"user:early": 2000, "external:wx": -1700, "external:ali": -1700})
        assert_audited(node)


def test_a_providers_new_key_is_read_at_sighup(start_node, directory):
    with providers.WeChatPay() as wechat:
        path, settings = directory / "providers.json", wechat.settings()
        path.write_text(json.dumps({"wx": settings}))
        node = start_node(env={**wallets.SETTINGS, "DOWNPOUR_PAYMENT_PROVIDERS_FILE": str(path)})
        assert node.request("GET", "/v1/payments/demo/page").status == 404
        paid = wechat.add("payment", "a", 5, note="user:a", state="done")
        old = wechat.notification(paid)
        wechat.key_id, wechat.key = "PUB_KEY_ID_02", providers.Key()
        assert "PUB_KEY_ID_02" in wechat.notify(node, paid).json()["message"]
        (directory / "new.pem").write_text(wechat.key.public)
        settings["public_keys"][wechat.key_id] = str(directory / "new.pem")
        path.write_text(json.dumps({"wx": settings}))
        node.signal(signal.SIGHUP)
        eventually(lambda: wechat.notify(node, paid).status == 200)
        assert node.request("POST", "/v1/payments/wx", *old).status == 200
        assert info(node, "user:a") == (5, 0)


@pytest.mark.parametrize("first", ["reply", "notification", "payout"])
def test_a_new_platform_certificate_is_downloaded(start_node, first):
    with providers.WeChatPay() as wechat:
        wechat.key_id = "B1"
        node = start_node(env={**wallets.SETTINGS, **providers.settings(wechat)})
        wechat.key_id, wechat.key = "A2", providers.Key()
        if first == "reply":
            assert create(node, wechat, "b")["qr"]
        if first == "payout":
            fund(node, 100, "user:b")
            command(node, "PAYOUT.CREATE wx p 100 WALLET user:b ACCOUNT o1 NAME Ann")
            assert wechat.key.decrypt(wechat.calls[1][1]["user_name"]) == "Ann"
        paid = wechat.add("payment", "a", 5, note="user:a", state="done")
        assert wechat.notify(node, paid).status == 200 and info(node, "user:a") == (5, 0)
        assert wechat.notify(node, paid, key=wechat.merchant_key).status == 401
        wechat.key_id = "C3"
        assert wechat.notify(node, paid).status == 401
        assert [name for name, _ in wechat.calls].count("GET /v3/certificates") == 1


@pytest.mark.parametrize("key, value", [
    ("format", None), ("url", None), ("url", "http://pay.invalid"), ("api_v3_key", "hunter2"),
    ("private_key", "hunter2"), ("public_keys", {}), ("merchant_id", 19), ("appid", "hunter2"),
    ("unfunded_payouts", "hunter2")])
def test_a_wrong_setting_is_named_and_not_printed(directory, wechat, key, value):
    result = downpour("node", "--check-config", "--data", directory,
                      env=providers.settings(wechatpay={**wechat.settings(), key: value}))
    assert result.returncode == 78 and key in result.stderr and "hunter2" not in result.stderr
