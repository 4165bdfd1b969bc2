"""What waits when a provider refuses, fails or hangs, and the command that checks an account."""

import json
import time

import pytest

import facts
import providers
from cluster import Cluster
from coordination import api
from node import downpour, eventually
from rooms import command
from test_wallets_facts import top_up
from test_wallets_payouts import await_paid, count, withdraw
from wallets import at_once, attempt, fund, info, rejection, retried

pytest_plugins = ["provider_fixtures"]
MOODS = {"unlisted": {None}, "rejects_keys": True, "lost_calls": 1}


def probe(node, *options):
    return downpour("payment", "probe", *options, "--admin", node.ready["admin"])


@pytest.mark.parametrize("stand_in, mood", [
    (providers.WeChatPay, "unlisted"),
    *(pytest.param(stand_in, mood, marks=pytest.mark.long) for stand_in, mood in [
        (providers.WeChatPay, "rejects_keys"), (providers.WeChatPay, "lost_calls"),
        (providers.Alipay, "unlisted"), (providers.Alipay, "rejects_keys")])])
def test_payouts_wait_for_their_account_with_one_case(start_node, stand_in, mood):
    with stand_in() as provider:
        healthy = getattr(provider, mood)
        setattr(provider, mood, MOODS[mood])
        node = start_node(env=providers.settings(provider))
        ids = withdraw(node, provider, 8)
        eventually(lambda: "in all; paused" in downpour(
            "cluster", "status", "--admin", node.ready["admin"]).stdout)
        assert api(node, "GET", "/v1/status")["providerRejections"]
        eventually(lambda: facts.cases(node, "account"))
        setattr(provider, mood, healthy)
        for payout in ids if provider.name == "wx" else []:
            sent = eventually(lambda payout=payout: provider.trades.get(payout), 60)
            assert provider.notify(node, sent).status == 200
        await_paid(node, provider, ids)
        assert (count(node, "case.opened"), count(node, "payout.failed")) == (1, 0)


@pytest.mark.long
@pytest.mark.parametrize("stand_in, code", [
    (providers.WeChatPay, "NEW_CODE"), (providers.WeChatPay, "INVALID_REQUEST"),
    (providers.Alipay, "NEW_CODE")])
def test_one_users_rejected_payouts_hold_up_no_others(start_node, stand_in, code):
    with stand_in() as provider:
        provider.payee_errors["odd"] = code
        node = start_node(env=providers.settings(provider))
        fund(node, 1000, "user:greedy")
        retried(node, [f"PAYOUT.CREATE {provider.name} p{number} 10 WALLET user:greedy ACCOUNT odd"
                       for number in range(100)])
        eventually(lambda: len(provider.calls) >= 30)
        ids = withdraw(node, provider, 5)
        eventually(lambda: set(provider.trades) == set(ids))
        (case,) = eventually(lambda: facts.cases(node, "payee"), 400)
        assert "to odd" in case["reason"] and "resolve each payout" in case["action"]


def test_a_wrong_app_stops_the_payouts_until_staff_ask_for_a_probe(start_node):
    with providers.WeChatPay() as wechat:
        wechat.payee_errors = {f"o{number}": "PARAM_ERROR Openid格式错误" for number in range(60)}
        node = start_node(env=providers.settings(wechat))
        assert "no payouts have stopped" in probe(node, "--retry").stdout
        # Calls that are under way at the stop fail too, so the other payouts come after it.
        withdraw(node, wechat, 10)
        eventually(
            lambda: "Openid" in str(api(node, "GET", "/v1/status").get("providerRejections")))
        withdraw(node, wechat, 50, first=10)
        (case,) = eventually(lambda: facts.cases(node))
        assert "payout after payout fails" in case["reason"]
        assert "payout of wx" in probe(node, "--retry").stdout
        wechat.payee_errors = {}
        eventually(lambda: len(wechat.trades) + count(node, "payout.failed") == 60, 60)
        assert len(wechat.trades) >= 30


def test_staff_cancel_a_transfer_that_stays_in_processing(start_node):
    with providers.WeChatPay() as wechat:
        wechat.payouts = "unfunded"
        node = start_node(env=providers.settings(wechat))
        (payout,) = withdraw(node, wechat, 1)
        eventually(lambda: payout in wechat.trades)
        assert "PAYMENT.CLOSE" in str(attempt(node, "PAYMENT.RESOLVE", payout, "failed"))
        facts.run("payment", "close", payout, "--admin", node.ready["admin"])
        eventually(lambda: command(node, "PAYMENT.CHECK", payout)["state"] == "failed")
        assert info(node, "user:0") == (100, 0)


def test_a_trailing_comma_in_the_providers_is_named_with_its_line(directory):
    text = '{\n  "demo": {\n    "format": "demo",\n  }\n}'
    result = downpour("node", "--data", directory / "data", "--insecure",
                      env={"DOWNPOUR_PAYMENT_PROVIDERS": text})
    assert result.returncode != 0 and "line 3" in result.stderr and "comma" in result.stderr


@pytest.mark.long
def test_one_stall_of_the_provider_opens_no_case(start_node):
    with providers.WeChatPay() as wechat:
        node = start_node(env=providers.settings(wechat))
        wechat.is_up.clear()
        ids = withdraw(node, wechat, 8)
        eventually(lambda: api(node, "GET", "/v1/status").get("providerRejections"))
        wechat.is_up.set()
        await_paid(node, wechat, ids)
        assert count(node, "case.opened") == 0


@pytest.mark.long
def test_the_probe_names_the_node_that_is_refused(directory, make_node):
    with providers.WeChatPay() as wechat, providers.Alipay() as alipay:
        cluster = Cluster(directory, make_node, cores=1, env=providers.settings(wechat, alipay))
        cluster.nodes["n2"].env = {**cluster.nodes["n2"].env, **providers.settings(
            alipay, wx=wechat.settings() | {"url": wechat.listen("n2")})}
        node = cluster.start().nodes["n1"]
        healthy = probe(node)
        assert healthy.returncode == 0, healthy.stdout + healthy.stderr
        assert healthy.stdout.count("queries are accepted") == 6
        assert "cannot prove" in healthy.stdout
        for text in healthy.stdout, node.log():
            assert "no transfer_scene" in text
        wechat.unlisted, alipay.rejects_keys = {"n2"}, True
        result = probe(node, "--json")
        problems = {(each["node"], each["provider"]): each["problems"][0]
                    for each in json.loads(result.stdout)["probes"] if each["problems"]}
        assert result.returncode == 1 and "IP地址" in problems.pop(("n2", "wx"))
        assert list(problems) == [(name, "ali") for name in cluster.nodes]
        assert all("invalid-signature" in text for text in problems.values())
        assert wechat.trades == alipay.trades == {}
        cluster.nodes["n3"].kill()
        assert "n3: not checked" in probe(node).stdout


def test_payouts_wait_for_the_download_of_a_new_certificate(start_node):
    with providers.WeChatPay() as wechat:
        wechat.key_id = "B1"
        node = start_node(env=providers.settings(wechat))
        wechat.key_id, wechat.key = "A2", providers.Key()
        fund(node, 2000, "user:b")
        wechat.is_up.wait = lambda: time.sleep(0.3)
        at_once([node], 20, lambda node, number: command(
            node, f"PAYOUT.CREATE wx p{number} 100 WALLET user:b ACCOUNT o1 NAME Ann"))
        eventually(lambda: len(wechat.trades) == 20)
        assert len([call for call, _ in wechat.calls if call.startswith("POST")]) == 20


def test_the_refunds_of_one_payment_are_spaced(start_node):
    with providers.WeChatPay() as wechat:
        wechat.refund_gap = 60
        node = start_node(env=providers.settings(wechat))
        paid = top_up(node, wechat, "ann")
        refunds = [command(node, f"PAYMENT.REFUND {paid.id} r{part} 1") for part in range(5)]
        assert all("an earlier refund" in refund["reason"] for refund in refunds[1:])
        assert (paid.refunded, wechat.throttled.total()) == (1, 0)


def test_a_phone_number_without_a_name_is_explained(till, alipay, name, monkeypatch):
    fund(till, 100, f"user:{name}")
    monkeypatch.setattr(alipay, "payout_error", "INVALID_PARAMETER")
    payout = command(till, f"PAYOUT.CREATE ali p 100 WALLET user:{name} ACCOUNT 13800000000")
    assert payout["state"] == "failed" and "needs NAME" in payout["reason"]


@pytest.mark.long
def test_an_erased_users_payout_does_not_stand_for_a_new_one(start_node):
    with providers.Alipay() as alipay:
        node = start_node(env=providers.settings(alipay))
        line = "PAYOUT.CREATE ali p 100 WALLET user:7 ACCOUNT %s NAME Ann"
        fund(node, 100, "user:7")
        assert command(node, line % "a@a.cn")["state"] == "succeeded"
        facts.run("user", "erase", "7", "--admin", node.ready["admin"])
        fund(node, 100, "user:7")
        assert rejection(node, line % "b@a.cn") == "MISMATCH"
        assert info(node, "user:7") == (100, 0)
