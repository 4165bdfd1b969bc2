"""Rejected refunds at the providers' stand-ins, in the audit, and across an upgrade."""

import pytest

import facts
import providers
from coordination import insist
from frozen import Fixture, thaw
from node import Node, downpour, eventually
from provider_keys import Key
from resp import Failure
from rooms import command


def buy(node: Node, provider: providers.Provider, buyer: str) -> tuple[str, providers.Trade]:
    """A priced order of ¥100, and its payment."""
    insist([node], f"STOCK.CREATE {buyer} UNITS 9 PRICE 10000 SLICES 1 DURABILITY journal")
    order = insist([node], f"STOCK.RESERVE {buyer} {buyer} 1 r")[1]
    insist([node], f"ORDER.PRICE {order} TO merchant:tea")
    paid = provider.pay(insist([node], f"PAYMENT.CREATE wx {buyer} 10000 ORDER {order}")["id"])
    assert insist([node], f"PAYMENT.CHECK {paid.id}")["state"] == "paid"
    return order, paid


def audit(node: Node) -> tuple[int, str]:
    result = downpour("audit", "--admin", node.ready["admin"], env=node.env)
    return result.returncode, result.stdout


def test_the_audit_reports_money_that_a_dismissal_has_left_in_escrow(directory, make_node):
    """A dismissal of release 0.4.0 writes nothing off."""
    site, recorded = thaw(Fixture("cluster", 21), directory, make_node)
    node, refunds = site.nodes[0], recorded["refunds"]
    left = [one["order"] for one in refunds if one["fate"] == "was-dismissed"]
    while left:
        # The audit names only the first order, and counts none that has an open case.
        finding = f"{len(left)} ended orders with money in escrow"
        code, text = eventually(lambda text=finding: text in (found := audit(node))[1] and found)
        [order] = (one for one in left if one in text)
        assert code == 1
        site.call(f"ORDER.COMPLETE {order}")
        left.remove(order)
    eventually(lambda: audit(node)[0] == 0)


def test_a_refund_that_went_to_the_merchants_bank_is_still_owed(start_node):
    with providers.WeChatPay() as wechat:
        node = start_node(env=providers.settings(wechat))
        order, _ = buy(node, wechat, "ann")
        wechat.refund_account = "商户结算银行账户"
        command(node, f"REFUND.CREATE {order} r")
        (sent,) = eventually(lambda: [one for one in wechat.trades.values() if one.payment])
        assert wechat.notify(node, sent).status == 200
        assert command(node, f"REFUND.CREATE {order} r")["state"] == "pending"
        (case,) = eventually(lambda: facts.cases(node))
        assert (case["problem"], case["provider"], case["fen"]) == ("rejected", "wx", 10000)
        facts.decide(node, case, "book", "sent from our bank", "--transaction", "bank-1")
        assert command(node, f"REFUND.CREATE {order} r")["state"] == "succeeded"


def test_a_case_names_the_refund_that_staff_have_made_in_the_console(start_node):
    with providers.WeChatPay() as wechat:
        node = start_node(env=providers.settings(wechat))
        order, paid = buy(node, wechat, "ann")
        wechat.close_payer(paid)
        assert command(node, f"REFUND.CREATE {order} r 3000")["state"] == "pending"
        (case,) = eventually(lambda: facts.cases(node, "rejected"))
        made = wechat.refund_in_console(paid, 3000)
        assert wechat.notify(node, made).status == 200
        eventually(lambda: [one for one in facts.cases(node)
                            if made.id in one["reason"] and case["id"] in one["reason"]])
        with node.resp(protocol=3) as connection, pytest.raises(Failure, match="FROZEN"):
            connection.call(f"PAYMENT.DECIDE {case['id']} book again WALLET user:ann")
        facts.decide(node, case, "book", "made in the console", "--transaction", made.id)
        assert command(node, f"REFUND.CREATE {order} r 3000")["state"] == "succeeded"
        assert command(node, f"ORDER.DETAILS {order}")["refundable"] == 7000


@pytest.mark.parametrize("kind", [providers.WeChatPay, providers.Alipay])
def test_rejected_keys_open_one_case(start_node, kind):
    with kind() as provider:
        node = start_node(env=providers.settings(provider))
        provider.merchant_key = Key()
        with node.resp(protocol=3) as connection:
            for number in range(25):
                with pytest.raises(Failure, match="UNKNOWN"):
                    connection.call(f"PAYMENT.CREATE {provider.name} r{number} 100 WALLET user:ann")
        (case,) = eventually(lambda: facts.cases(node))
        assert case["problem"] == "account" and "sign" in case["reason"].lower()
