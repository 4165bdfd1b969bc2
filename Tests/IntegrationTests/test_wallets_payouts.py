"""Payouts at providers that limit their calls and run out of money."""

import json
import math
from contextlib import closing

import pytest

import facts
import providers
from cluster import Cluster
from coordination import api, store_rows
from node import downpour, eventually
from releases import previous_binary
from room_fixtures import start_cluster
from rooms import command, metric, wait_for
from test_manual import PAYOUT_GUIDES, Shell, run_steps, steps_of
from wallets import await_events, fund, info, retried

pytest_plugins = ["provider_fixtures"]


def withdraw(node, provider, count, first=0):
    """The ids of that many winners' payouts of ¥1."""
    numbers = range(first, first + count)
    fund(node, 100, *(f"user:{number}" for number in numbers))
    return [reply["id"] for reply in retried(node, [
        f"PAYOUT.CREATE {provider.name} p 100 WALLET user:{number} ACCOUNT o{number}"
        for number in numbers])]


def count(node, event):
    return store_rows(node, "SELECT count(*) FROM outbox WHERE type = ?", event)[0][0]


def await_paid(node, provider, ids):
    eventually(lambda: count(node, "payout.succeeded") == len(ids), 300, "all payouts")
    assert provider.bill() == dict.fromkeys(ids, -100)
    wait_for(lambda: info(node, f"external:{provider.name}"), (100 * len(ids), 0), "the books")


def test_the_manuals_recipe_pays_a_winner(directory):
    english, chinese = map(steps_of, PAYOUT_GUIDES)
    assert english == chinese
    with providers.WeChatPay() as wechat, closing(Shell(directory)) as shell:
        (directory / "tmp/providers.json").write_text(
            providers.settings(wechat)["DOWNPOUR_PAYMENT_PROVIDERS"])
        shell.run("OPENID=o-ann")
        run_steps(shell, english)
        assert [(trade.payee, trade.fen) for trade in wechat.trades.values()] == [("o-ann", 30)]


def test_alipay_gets_the_reason_of_a_large_payout(start_node):
    with providers.Alipay() as alipay:
        node = start_node(env=providers.settings(alipay))
        fund(node, 5_000_000, "user:ann")
        payout = command(node, f"PAYOUT.CREATE {alipay.name} p 5000000 WALLET user:ann ACCOUNT o1")
        await_events(node, "payout.succeeded", payout["id"], 1)


def test_only_a_matching_success_needs_no_query(till, wechat, name, monkeypatch):
    fund(till, 100, f"user:{name}")
    monkeypatch.setitem(wechat.rates, "payout query", 0)
    payout = command(till, f"PAYOUT.CREATE wx p 100 WALLET user:{name} ACCOUNT o1")
    sent = eventually(lambda: wechat.trades.get(payout["id"]))
    assert wechat.notify(till, sent, state="FAIL").status >= 500
    assert wechat.notify(till, sent, transfer_amount=99).status >= 500
    assert info(till, f"user:{name}") == (0, 100)
    assert wechat.notify(till, sent).status == 200
    assert await_events(till, "payout.succeeded", sent.id, 1)[0]["transaction"] == sent.transaction
    assert metric(till, "downpour_provider_throttled_total") > 0
    assert count(till, "payout.confirmable") == 0


@pytest.mark.parametrize("stand_in", [providers.WeChatPay, providers.Alipay])
@pytest.mark.parametrize("fen, funds, choice, state", [
    (9, math.inf, {}, "failed"), (100, 0, {}, "pending"),
    (100, 0, {"unfunded_payouts": "fail"}, "failed")])
def test_a_tiny_payout_fails_and_an_unfunded_one_waits_by_default(
        start_node, stand_in, fen, funds, choice, state):
    with stand_in() as provider:
        provider.funds = funds
        node = start_node(env=providers.settings(**{provider.name: provider.settings() | choice}))
        fund(node, 100, "user:ann")
        payout = command(node, f"PAYOUT.CREATE {provider.name} p {fen} WALLET user:ann ACCOUNT o1")
        if state == "failed":
            await_events(node, "payout.failed", payout["id"], 1)
        else:
            eventually(lambda: "money or quota" in str(command(node, "PAYMENT.INFO", payout["id"])))
        assert command(node, "PAYMENT.INFO", payout["id"])["state"] == state
        assert info(node, "user:ann") == ((100, 0) if state == "failed" else (0, 100))


@pytest.mark.long
@pytest.mark.parametrize("stand_in, lack", [
    *((providers.WeChatPay, lack) for lack in ["money", "quota", "PROCESSING", "ACCEPTED"]),
    (providers.Alipay, "money"), (providers.Alipay, "quota")])
def test_payouts_pause_with_one_case_and_go_on(start_node, stand_in, lack):
    with stand_in() as provider:
        if lack == "money":
            provider.funds = 0
        elif lack == "quota":
            provider.quotas["day"] = 0
        else:
            provider.payouts, provider.unfunded_state = "unfunded", lack
        node = start_node("--extra-events", "payout.confirmable", env=providers.settings(provider))
        ids = withdraw(node, provider, 4)
        wait_for(lambda: api(node, "GET", "/v1/status").get("payouts"),
                 [{"provider": provider.name, "waiting": 4, "fen": 400, "doneInMs": None}],
                 "the pause")
        eventually(lambda: ": 4, ¥4.00 in all; paused" in downpour(
            "cluster", "status", "--admin", node.ready["admin"]).stdout)
        (case,) = eventually(lambda: facts.cases(node))
        provider.funds, provider.payouts = math.inf, "done"
        provider.lift_quotas()
        for payout in ids if provider.name == "wx" else []:
            [event] = await_events(node, "payout.confirmable", payout, 1)
            assert json.loads(event["parameters"])["package"] == "confirm"
            assert provider.notify(node, provider.trades[payout]).status == 200
        await_paid(node, provider, ids)
        assert command(node, "PAYMENT.CHECK", case["id"])["state"] == "closed"
        assert count(node, "case.opened") == 1
        wait_for(lambda: metric(node, "downpour_payouts_waiting"), 0, "the empty queue")


@pytest.mark.long
@pytest.mark.parametrize(
    "stand_in, winners", [(providers.WeChatPay, 1500), (providers.Alipay, 300)])
def test_a_crowd_is_paid_once_through_a_kill(directory, make_node, stand_in, winners):
    with stand_in() as provider:
        cluster = start_cluster(directory, make_node, cores=1, env=providers.settings(provider))
        node = cluster.nodes["n1"]
        ids = withdraw(node, provider, winners)
        for number in range(20):
            assert command(node, f"PAYMENT.CREATE {provider.name} {number} 1 WALLET user:b")["qr"]
        cluster.nodes["n2"].kill()
        await_paid(node, provider, ids)
        assert store_rows(node, "SELECT reason FROM v1_trades WHERE kind = 'case'") == []
        print(f"{provider.throttled.total()} of {len(provider.calls)} calls got 429")


@pytest.mark.long
def test_old_and_new_nodes_take_over_each_others_payouts(directory, make_node):
    with providers.WeChatPay() as wechat:
        cluster = Cluster(directory, make_node, cores=1, replicas=2, env=providers.settings(wechat))
        cluster.nodes["n3"].binary = previous_binary()
        cluster.start()
        ids = withdraw(cluster.nodes["n1"], wechat, 300)
        for name in "n2", "n3":
            cluster.nodes[name].kill()
            cluster.nodes[name].start()
            cluster.wait_settled()
        await_paid(cluster.nodes["n1"], wechat, ids)
