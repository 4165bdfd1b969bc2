"""Installations that share a merchant account, and their request ids."""

import itertools
from datetime import timedelta
from functools import partial

import pytest

import facts
import providers
from cluster import Cluster
from frozen import Fixture, ShiftedWeChatPay, Site
from node import eventually
from rooms import command
from wallets import attempt, info

TOP_UP = "PAYMENT.CREATE {} order-1001 5000 WALLET user:ann"
PAYOUT = "PAYOUT.CREATE {} order-1001 2000 WALLET user:ann ACCOUNT o1"


def state(node, trade):
    return command(node, "PAYMENT.CHECK", trade["id"])["state"]


@pytest.mark.parametrize("stand_in", [providers.WeChatPay, providers.Alipay])
def test_two_installations_use_one_request_id(make_node, directory, stand_in):
    with stand_in() as provider:
        top_up, payout = TOP_UP.format(provider.name), PAYOUT.format(provider.name)
        for name in "rehearsal", "live":
            node = make_node(name=name, env=providers.settings(provider)).start()
            payment = command(node, top_up)
            assert state(node, payment) == "pending" and info(node, "user:ann") == (0, 0)
            provider.pay(payment["id"])
            assert state(node, payment) == "paid" and info(node, "user:ann") == (5000, 0)
            facts.run("backup", directory / f"{name}-backup", "--admin", node.ready["admin"])
            sent = command(node, payout)
            eventually(lambda node=node, sent=sent: state(node, sent) == "succeeded")
            assert info(node, "user:ann") == (3000, 0)
        facts.restore(node, directory / "live-backup")
        node.start()
        assert [command(node, line)["id"] for line in (top_up, payout)] == [
            payment["id"], sent["id"]]
        assert sum(each.fen for each in provider.trades.values() if each.kind == "payout") == 4000
        facts.run("audit", "--admin", node.ready["admin"])


def unpack_unsalted(directory, make_node, name):
    """An installation that has had trades before protocol 26, and so has no salt."""
    (directory / name).mkdir()
    site = Site(Fixture("node", 24), directory / name, partial(make_node, name=f"{name}/node"))
    site.unpack()
    return site


def test_a_payment_from_before_its_record_is_a_case(directory, make_node, monkeypatch):
    # The archive already has the provider's first transactions.
    monkeypatch.setattr(providers, "_numbers", itertools.count(10**9))
    sites = [unpack_unsalted(directory, make_node, name) for name in ("rehearsal", "live")]
    with ShiftedWeChatPay(sites[0].shift_ms) as wechat:
        for site in sites:
            site.set(providers.settings(wechat))
        first, second = (site.nodes[0].start() for site in sites)
        payment = command(first, TOP_UP.format("wx"))
        wechat.pay(payment["id"]).at += timedelta(hours=-1, milliseconds=wechat.shift_ms)
        again = command(second, TOP_UP.format("wx"))
        assert (again["id"], again["state"]) == (payment["id"], "unapplied")
        assert info(second, "user:ann") == (0, 0)
        (case,) = eventually(lambda: facts.cases(second, "suspense"))
        assert "another installation" in case["reason"]


@pytest.mark.parametrize("arbiter", ["store", "none"])
def test_the_nodes_of_a_new_cluster_share_one_salt(directory, make_node, arbiter):
    earlier = unpack_unsalted(directory, make_node, "earlier")
    with ShiftedWeChatPay(earlier.shift_ms) as wechat:
        env = providers.settings(wechat) | earlier.clock.env
        earlier.set(env)
        unsalted = earlier.nodes[0].start()
        cluster = Cluster(directory, make_node, cores=1, shards=8, arbiter=arbiter, env=env).start()
        ids = {attempt(node, TOP_UP.format("wx"))["id"] for node in cluster.nodes.values()}
        assert len(ids) == 1 and command(unsalted, TOP_UP.format("wx"))["id"] not in ids
