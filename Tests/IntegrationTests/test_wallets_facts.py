"""The books follow what the stand-ins report by notification and by bill."""

import json
import socket
import time
from urllib.parse import parse_qsl, urlsplit

import bills
import facts
import providers
from node import eventually
from rooms import command
from wallets import attempt, await_balances, await_events, fund, info

pytest_plugins = ["provider_fixtures"]


def top_up(node, provider, name, fen=10000, via=None):
    payment = command(
        node, f"PAYMENT.CREATE {via or provider.name} {name} {fen} WALLET user:{name}")
    paid = provider.pay(payment["id"])
    assert command(node, "PAYMENT.CHECK", paid.id)["state"] == "paid"
    return paid


def case_about(node, trade):
    def find():
        command(node, "PAYMENT.CHECK", trade["id"])
        return [case for case in facts.cases(node) if case["trade"] == trade["id"]]
    return eventually(find)[0]


def test_a_refund_in_the_providers_console_is_booked_once(till, provider, name):
    paid = top_up(till, provider, name)
    command(till, f"WALLET.TRANSFER user:{name} merchant:{name} 7000 spent")
    for number, fen in ("a", 1000), ("b", 4000):
        refund = provider.refund(paid.transaction, f"{name}-{number}"[-32:], fen)
        for _ in range(2):
            # A provider repeats a notice until it is taken, as while a new node's store is not up.
            eventually(lambda refund=refund: provider.notify(till, refund).status == 200)
    assert info(till, f"user:{name}") == (0, 0)
    assert command(till, f"WALLET.INFO user:{name}")["debt"] == 2000
    assert command(till, "PAYMENT.INFO", paid.id)["refunded"] == 5000


def test_a_refund_that_the_account_cannot_cover_is_a_case(till, provider, name, monkeypatch):
    paid = top_up(till, provider, name)
    code = {"wx": "NOT_ENOUGH", "ali": "ACQ.REFUND_CHARGE_ERROR"}[provider.name]
    monkeypatch.setattr(provider, "refund_error", code)
    refund = command(till, f"PAYMENT.REFUND {paid.id} r 100")
    assert refund["state"] == "pending" and code in refund["reason"]
    case = case_about(till, refund)
    assert (case["problem"], case["fen"]) == ("waiting", 100) and case["action"]
    monkeypatch.undo()
    eventually(lambda: command(till, "PAYMENT.CHECK", refund["id"])["state"] == "succeeded")
    await_events(till, "case.closed", case["id"], 1)


def test_a_payout_that_stays_processing_is_sent_again_even_if_unfunded_ones_fail(start_node):
    with providers.WeChatPay() as wechat:
        wechat.payouts = "unfunded"
        settings = wechat.settings() | {"unfunded_payouts": "fail"}
        node = start_node(env=providers.settings(wx=settings))
        fund(node, 500, "user:ann")
        payout = command(node, "PAYOUT.CREATE wx p 500 WALLET user:ann ACCOUNT o1")
        assert "PROCESSING" in case_about(node, payout)["reason"]
        wechat.payouts = "done"
        eventually(lambda: command(node, "PAYMENT.CHECK", payout["id"])["state"] == "succeeded")


def test_emoji_desktops_and_order_codes_are_no_obstacle(till, alipay, name, monkeypatch):
    def create(provider, request, *more):
        return command(
            till, "PAYMENT.CREATE", provider, name + request, 100, "WALLET", "user:a", *more)
    assert create("wx", "emoji", "SUBJECT", "🎁 茶壶", "METHOD", "page")["qr"]
    page = dict(parse_qsl(urlsplit(create("ali", "page", "METHOD", "page")["url"]).query))
    assert page["method"] == "alipay.trade.page.pay"
    assert json.loads(page["biz_content"])["product_code"] == "FAST_INSTANT_TRADE_PAY"
    monkeypatch.setattr(alipay, "qr_product", "QR_CODE_OFFLINE")
    assert create("ali", "order-code")["qr"]
    monkeypatch.undo()
    assert create("ali", "face-to-face")["qr"]


def test_one_providers_outage_does_not_touch_another(start_node):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        node = start_node("--cores", "1", env=providers.settings(wechat, alipay))
        alipay.is_up.clear()
        with socket.create_connection(("127.0.0.1", node.port("resp"))) as payers:
            payers.sendall("".join(f"PAYMENT.CREATE ali {number} 100 WALLET user:a\r\n"
                                   for number in range(300)).encode())
            eventually(lambda: len(alipay.arrivals) >= 256, 60)
            assert attempt(node, "PAYMENT.CREATE wx 1 100 WALLET user:a")["qr"]
        alipay.lost_calls = 1


def test_days_before_an_account_was_opened_do_not_hold_up_its_bills(start_node):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        alipay.registered = facts.YESTERDAY
        wechat.close_day(facts.SECOND_DAY)
        node = start_node(env=facts.settings(wechat, alipay, exclusive_since=facts.SECOND_DAY))
        facts.await_bills(node, facts.SECOND_DAY)
        assert facts.cases(node) == []


def test_a_restored_node_asks_first_and_then_books_the_bills(start_node, directory):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        wechat.lift_quotas()
        node = start_node(env=facts.settings(wechat, alipay, exclusive_since=facts.SECOND_DAY))
        for provider in wechat, alipay:
            top_up(node, provider, provider.name, 100000)
        facts.run("backup", directory / "backup", "--admin", node.ready["admin"])
        payouts = [f"PAYOUT.CREATE {name} p 100000 WALLET user:{name} ACCOUNT o1"
                   for name in ("wx", "ali")]
        for payout in payouts:
            sent = command(node, payout)
            eventually(lambda sent=sent: command(
                node, "PAYMENT.CHECK", sent["id"])["state"] == "succeeded")
        for provider, via in (wechat, "wx"), (wechat, "wx2"), (alipay, "ali"):
            paid = top_up(node, provider, f"late-{via}", via=via)
            provider.refund(paid.transaction, f"staff-{via}", 2500)
        facts.restore(node, directory / "backup")
        node.start()

        again = command(node, "PAYOUT.CREATE wx another 100000 WALLET user:wx ACCOUNT o1")
        assert again["state"] == "pending" and "paused" in again["reason"]
        pauses = eventually(lambda: len(found := facts.cases(node, "paused")) == 2 and found)
        for provider in wechat, alipay:
            provider.close_day(facts.SECOND_DAY)
        for pause in pauses:
            assert facts.decide(node, pause, "book", "this is the live cluster")["state"] == "open"
        facts.await_bills(node, facts.SECOND_DAY)
        for pause in pauses:
            assert facts.decide(node, pause, "dismiss", "booked")["state"] == "dismissed"
        assert [command(node, payout)["state"] for payout in payouts] == ["succeeded"] * 2
        assert "in debt" in case_about(node, again)["reason"]
        assert command(node, "PAYMENT.RESOLVE", again["id"], "failed")["state"] == "failed"
        assert again["id"] not in wechat.trades
        await_balances(node, {
            "user:ali": 0, **{f"user:late-{via}": 7500 for via in ("wx", "wx2", "ali")},
            "external:wx": -7500 + wechat.fees(), "external:wx2": -7500,
            "external:ali": -7500 + alipay.fees()})
        eventually(lambda: facts.cases(node) == [])
        facts.run("audit", "--admin", node.ready["admin"])


def test_a_restored_node_that_first_starts_without_providers_pauses_later(start_node, directory):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        node = start_node()
        facts.run("backup", directory / "backup", "--admin", node.ready["admin"])
        facts.restore(node, directory / "backup")
        node.start()
        # The node looks at its gaps twice a second, and nothing shows that it has kept one.
        time.sleep(1.5)
        node.stop()
        node.env = facts.settings(wechat, alipay)
        node.start()
        eventually(lambda: len(facts.cases(node, "paused")) == 2)


def test_an_account_that_is_added_after_a_restore_is_paused_too(start_node, directory):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        both = facts.settings(wechat, alipay)
        node = start_node(env={"DOWNPOUR_PAYMENT_PROVIDERS": json.dumps({"wx": wechat.settings()})})
        facts.run("backup", directory / "backup", "--admin", node.ready["admin"])
        facts.restore(node, directory / "backup")
        node.start()
        [pause] = eventually(lambda: facts.cases(node, "paused"))
        assert facts.decide(node, pause, "dismiss", "nothing was lost")["state"] == "dismissed"
        node.stop()
        node.env = both
        node.start()
        eventually(lambda: [case["provider"] for case in facts.cases(node, "paused")] == ["ali"])


def test_reconcile_books_a_file_for_all_apps_of_an_account(start_node, directory):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        node = start_node(env=facts.settings(wechat, alipay))
        paid = top_up(node, wechat, "ann", via="wx2")
        wechat.refund(paid.transaction, "staff", 4000)
        wechat.add("payment", "elsewhere", 500, note="user:bob", state="done")
        wechat.close_day(facts.SECOND_DAY)
        file = bills.download(
            "wechat", facts.SECOND_DAY, wechat.lines(facts.SECOND_DAY), directory / "bill.gz")
        facts.await_bills(node, facts.SECOND_DAY)
        await_balances(node, {"user:ann": 10000})
        words = ["reconcile", "wx", file, "--data", node.data]
        book = [*words, "--book", "--admin", node.ready["admin"]]
        assert facts.run(*book).endswith("differences: 2\nbooked: 4\ncases: 0\n")
        await_balances(node, {
            "user:ann": 6000, "user:bob": 500, "external:provider-fees": -wechat.fees()})
        assert facts.run(*book).endswith("booked: 0\ncases: 0\n")
        assert facts.run(*words).endswith("clean: no difference\n")
