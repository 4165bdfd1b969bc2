"""Providers that reject, limit, take coupons, or replace their certificates."""

import json
import re
import time
from pathlib import Path

import pytest

import bills
import facts
import providers
from coordination import admin, api, store_rows
from node import downpour, eventually
from provider_keys import Key
from resp import Failure
from rooms import command, metric, wait_for
from test_wallets_facts import case_about, top_up
from wallets import at_once, await_balances, fund, info

pytest_plugins = ["provider_fixtures"]
OPENID = "oUpF8uMuAJO_M2pxb1Q9zNjWeS6o"


def await_success(node, trade):
    eventually(lambda: command(node, "PAYMENT.CHECK", trade["id"])["state"] == "succeeded")


def test_a_rejected_account_has_one_case_and_shows_in_the_status(till, provider, name, monkeypatch):
    def create(number):
        return command(till, f"PAYMENT.CREATE {provider.name} {name}{number} 100 WALLET user:a")
    monkeypatch.setattr(provider, "payment_error", provider.no_auth)
    assert [create(number)["state"] for number in range(3)] == ["failed"] * 3
    (case,) = eventually(lambda: [
        case for case in facts.cases(till, "account") if case["provider"] == provider.name])
    (line,) = api(till, "GET", "/v1/status")["providerRejections"]
    assert provider.no_auth in case["reason"] and provider.no_auth in line
    assert metric(till, "downpour_provider_rejected_products") == 1
    eventually(lambda: provider.no_auth in till.log_tail())
    monkeypatch.undo()
    assert create(3)["qr"]
    assert metric(till, "downpour_provider_rejected_products") == 0


def test_a_payout_with_an_unknown_code_keeps_its_money(till, provider, name, monkeypatch):
    fund(till, 500, f"user:{name}")
    monkeypatch.setattr(provider, "payout_error", "TRANS_ORDER_DEALING")
    payout = command(till, f"PAYOUT.CREATE {provider.name} p 500 WALLET user:{name} ACCOUNT o1")
    assert "TRANS_ORDER_DEALING" in case_about(till, payout)["reason"]
    assert info(till, f"user:{name}") == (0, 500)
    monkeypatch.undo()
    await_success(till, payout)


def test_a_payment_that_was_refunded_before_its_query_cannot_be_spent(till, provider, name):
    payment = command(till, f"PAYMENT.CREATE {provider.name} {name} 900 WALLET user:{name}")
    with provider.lock:
        refund = provider.refund_in_console(provider.pay(payment["id"]))
    payment = command(till, "PAYMENT.CHECK", payment["id"])
    assert (payment["state"], info(till, f"user:{name}")) == ("unapplied", (0, 0))
    eventually(lambda: provider.notify(till, refund).status == 200)
    assert command(till, "PAYMENT.INFO", payment["receipt"])["state"] == "refunded"
    assert info(till, f"user:{name}") == (0, 0)


def test_the_case_of_alipays_refund_notice_has_its_amount(till, alipay, name):
    paid = top_up(till, alipay, name, 5_000_000)
    refund = alipay.refund_in_console(paid, 4_000_000)
    # No query confirms it.
    del alipay.trades[refund.id]
    eventually(lambda: alipay.notify(till, refund).status == 200)
    wait_for(lambda: [case["fen"] for case in facts.cases(till)
                      if case["transaction"] == refund.id], [4_000_000], "the case")


def test_alipay_may_reply_in_gbk(till, alipay, name, monkeypatch):
    monkeypatch.setattr(alipay, "charset", "gbk")
    # The second byte of this character is that of a backslash.
    monkeypatch.setattr(alipay, "payment_error", "錦")
    payment = command(till, f"PAYMENT.CREATE ali {name} 100 WALLET user:a")
    assert (payment["state"], payment["reason"]) == ("failed", "錦: 业务失败")


def test_failing_refunds_keep_to_wechats_limit(till, wechat, name, monkeypatch):
    payments = [top_up(till, wechat, f"{name}-{number}") for number in range(25)]
    monkeypatch.setattr(wechat, "refund_error", "NOT_ENOUGH")
    first, start = len(wechat.calls), time.monotonic()
    refunds = [command(till, f"PAYMENT.REFUND {payments[-1].id} r 1")]
    refunds += at_once([till], 24, lambda node, number: command(
        node, f"PAYMENT.REFUND {payments[number].id} r 1"))
    sent = [call for call, _ in wechat.calls[first:]].count("POST /v3/refund/domestic/refunds")
    assert sent <= 6 * (time.monotonic() - start + 1)
    monkeypatch.undo()
    for refund in refunds:
        await_success(till, refund)
    assert [paid.refunded for paid in payments] == [1] * 25


def test_a_new_certificate_of_alipay_counts_only_if_its_root_has_issued_it(start_node):
    root, middle = Key(), Key()
    with providers.Alipay() as alipay:
        def replace(serial, issuer):
            with alipay.lock:
                alipay.key, alipay.cert_sn = Key(), serial
                alipay.chain = (
                    alipay.key.certificate(serial, issuer) + middle.certificate("2", root, True))
        node = start_node(env=providers.settings(
            ali={**alipay.settings(), "alipay_root_cert": root.certificate("1", root, True)}))
        replace("a1", middle)
        payment = command(node, "PAYMENT.CREATE ali 1 100 WALLET user:a")
        replace("a2", middle)
        eventually(lambda: alipay.notify(node, alipay.pay(payment["id"])).status == 200)
        await_balances(node, {"user:a": 100})
        replace("a3", Key())
        with node.resp() as resp, pytest.raises(Failure, match="of another authority"):
            resp.call("PAYMENT.CREATE ali 2 100 WALLET user:a")


def sample_settings(*stand_ins):
    """The manual's sample, with the stand-ins' addresses and keys."""
    page = (Path(__file__).parents[2] / "Sources/Manual/guides/Payments.md").read_text()
    sample = json.loads(re.search(r"```json\n(.*?)```", page, re.DOTALL)[1])
    for provider in stand_ins:
        provider.close_day(facts.YESTERDAY)
        own = {**provider.settings(), "exclusive_since": facts.SECOND_DAY, "app_cert_sn": "a",
               "alipay_root_cert_sn": "b", "alipay_root_cert": provider.key.certificate("1"),
               **{key: sample[provider.name][key]
                  for key in ("transfer_scene", "transfer_report")}}
        sample[provider.name] = {key: own[key] for key in sample[provider.name]}
    assert all(each["url"].startswith("http://127.0.0.1:") for each in sample.values())
    return providers.settings(**sample)


def test_the_manuals_settings_book_fees_and_coupons(start_node, directory):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        node = start_node(env=sample_settings(wechat, alipay))

        def reconcile(provider, lines):
            file = bills.download(provider.layout, facts.SECOND_DAY, lines, directory / "bill")
            return downpour("reconcile", provider.name, file, "--data", node.data).stdout
        for provider in wechat, alipay:
            payment = command(node, f"PAYMENT.CREATE {provider.name} 1 10000 WALLET user:a")
            paid = provider.pay(payment["id"], coupon=2000)
            command(node, "PAYMENT.CHECK", paid.id)
            await_balances(node, {f"external:{provider.name}": -10000})
            assert f"coupon payment {paid.transaction}: bill ¥20.00" in reconcile(
                provider, [bills.Line(paid.transaction, 10000, coupon=2000)])
            provider.refund_in_console(paid, 2500)
            provider.close_day(facts.SECOND_DAY)
        facts.await_bills(node, facts.SECOND_DAY)
        await_balances(node, {"user:a": 15000, "external:coupons": -3000,
                              "external:wx": -6000 + 36, "external:ali": -6000 + 36})
        for provider in wechat, alipay:
            eventually(lambda provider=provider: re.search(
                r"coupons: ¥15.00\nnet: ¥59.64\n.*\nclean",
                reconcile(provider, provider.lines(facts.SECOND_DAY))))


@pytest.mark.long
def test_a_lost_payout_of_a_wallet_named_by_an_openid_is_booked(start_node, directory, wechat):
    node, wallet = start_node(env=providers.settings(wechat)), f"user:{OPENID}"
    fund(node, 500, wallet)
    facts.run("backup", directory / "backup", "--admin", node.ready["admin"])
    payout = command(node, f"PAYOUT.CREATE wx p 300 WALLET {wallet} ACCOUNT {OPENID}")
    facts.restore(node, directory / "backup")
    node.start()
    eventually(lambda: wechat.notify(node, wechat.trades[payout["id"]]).status == 200)
    await_balances(node, {wallet: 200})


@pytest.mark.parametrize("retention", ["1h", pytest.param("1s", marks=pytest.mark.long)])
def test_erasing_a_seller_removes_the_accounts_of_the_payouts(start_node, alipay, retention):
    node = start_node("--wallet-retention", retention, env={
        **providers.settings(alipay), "DOWNPOUR_CHECKPOINT_INTERVAL": "2s"})
    fund(node, 500, "merchant:7", "merchant:8")
    lines = [f"PAYOUT.CREATE ali {retention} 200 WALLET merchant:{number} ACCOUNT {number}@a.cn"
             for number in (7, 8)]
    for line in lines:
        await_success(node, command(node, line))
    if retention == "1s":
        # Nothing shows that the shard has forgotten them.
        time.sleep(3)
    wrong = {"user": "7", "merchant": "user:8"}
    assert admin(node, "POST", "/v1/user-data/erase", wrong).status == 400
    facts.run("user", "erase", "7", "--merchant", "merchant:7", "--admin", node.ready["admin"])
    assert store_rows(node, "SELECT account FROM trades WHERE account <> ''") == [("8@a.cn",)]
    assert command(node, lines[0])["state"] == "succeeded"
    assert info(node, "merchant:7") == (300, 0)
    facts.run("audit", "--admin", node.ready["admin"])
