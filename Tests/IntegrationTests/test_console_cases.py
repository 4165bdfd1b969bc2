"""Staff close every kind of case in the console, in Chinese."""

import re
import time

import pytest
from playwright.sync_api import expect

import console
import facts
import providers
from console import button, card, fill
from coordination import admin, store_rows
from node import ROOT, eventually
from rooms import command
from shifted_clock import HOUR_MS, ShiftedClock
from test_console_approvals import settings
from test_console_show import sign_in
from test_wallets_repair import LostPricedOrders
from wallets import SECRET, attempt, await_balances, callback, fund, reserve

browser, open_tab = console.browser, console.open_tab

CASES = "待处理的资金异常"
# Each is closed by a test below.
TITLES = {
    "unassigned": "合并支付被部分退款", "rejected": "退款被渠道拒绝", "suspense": "资金挂账",
    "account": "商户号被渠道拒绝", "waiting": "渠道侧受阻", "no-reply": "渠道无响应",
    "overdue": "超时未完成", "unknown-payment": "退款找不到原支付", "no-wallet": "找不到出资钱包",
    "maybe-recorded": "退款可能已手工入账", "maybe-twice": "退款可能重复入账",
    "payee": "收款人被渠道拒绝", "lost": "订单的付款或退款记录丢失",
    "conflict": "账目与渠道不一致", "bill": "账单有未入账明细", "paused": "提现与退款已暂停"}
CALLBACKS = {"DOWNPOUR_PAYMENT_SECRETS": f"acme:{SECRET}"}
TOKEN = "a-token-that-allows-everything-on-the-admin-api"
WHY = {"原因": "已核实"}


class Desk:
    """A node with one provider, and its Finance page."""

    def __init__(self, node, provider, open_tab):
        self.node, self.provider = node, provider
        self.tab = open_tab(node, "finance", locale="zh-CN")

    def call(self, line):
        return command(self.node, line)

    def notify(self, trade):
        eventually(lambda: self.provider.notify(self.node, trade).status == 200)

    def order(self, buyer, seller):
        """It is listed at ¥199, and costs ¥155."""
        self.call(f"STOCK.CREATE {seller} UNITS 9 PRICE 19900 SLICES 1")
        order = reserve(self.node, seller, buyer)
        self.call(f"ORDER.PRICE {order} TO merchant:{seller} SHIPPING 600 DISCOUNT 5000")
        return order

    def checkout(self, request, fen, purpose):
        payment = self.call(f"PAYMENT.CREATE {self.provider.name} {request} {fen} {purpose}")
        return self.provider.pay(payment["id"])

    def pay(self, *orders):
        paid = self.checkout(orders[0], 15500 * len(orders), "ORDERS " + ",".join(orders))
        self.notify(paid)
        return paid

    def top_up(self, user):
        self.notify(paid := self.checkout(user, 10000, f"WALLET user:{user}"))
        await_balances(self.node, {f"user:{user}": 10000})
        return paid

    def show(self, view):
        self.tab.evaluate("(view) => { location.hash = `#/${view}`; }", view)

    def send(self, problem, action, fields=WHY, outcome=None):
        """Returns the case, and the node's response to the action."""
        [case] = eventually(lambda: facts.cases(self.node, problem), what=f"the case {problem}")
        self.tab.reload()
        row = card(self.tab, CASES).locator("tr", has_text=TITLES[problem])
        button(row, action).click()
        dialog = self.tab.get_by_role("dialog")
        expect(dialog).to_contain_text(TITLES[problem])
        assert not re.search(r"\b(the|has|is|of|fen|undefined)\b", dialog.inner_text())
        fill(self.tab, fields)
        if outcome:
            dialog.get_by_label("结果").select_option(outcome)
        with self.tab.expect_response(lambda reply: reply.request.method == "POST") as sent:
            dialog.locator("button.solid").click()
        return case, sent.value

    def close(self, problem, action, fields=WHY, outcome=None):
        case, response = self.send(problem, action, fields, outcome)
        assert response.ok, response.text()
        eventually(lambda: case["id"] not in [one["id"] for one in facts.cases(self.node)],
                   what=f"the end of the case {problem}")


@pytest.fixture
def desk(start_node, open_tab):
    with providers.WeChatPay() as wechat:
        yield Desk(start_node(env=providers.settings(wechat) | CALLBACKS), wechat, open_tab)


def test_these_tests_cover_the_cases_of_the_manual():
    manual = (ROOT / "Sources/Manual/guides/Payments.md").read_text()
    table = manual.split("| `problem` |")[1].split("\n\n")[0]
    assert set(re.findall(r"^\| `([a-z-]+)`", table, re.MULTILINE)) == set(TITLES)


def test_a_part_of_a_cart_is_assigned_on_its_orders_page_or_written_off(desk):
    tea, cup = desk.order("ann", "tea"), desk.order("ann", "cup")
    paid = desk.pay(tea, cup)
    desk.notify(desk.provider.refund_in_console(paid, 5050))
    [case] = eventually(lambda: facts.cases(desk.node))
    listed = facts.run("payment", "cases", "--admin", desk.node.ready["admin"]).splitlines()
    assert [line.split()[:4] for line in listed[-2:]] == [
        ["id", "provider", "problem", "fen"], [case["id"], "wx", "unassigned", "5050"]]

    desk.show(f"orders/{cup}")
    expect(desk.tab.locator("main .notice")).to_contain_text("请勿发货")
    desk.close("unassigned", "分摊到订单", {**WHY, f"{tea}（元）": "20", f"{cup}（元）": "30.5"})
    expect(desk.tab.locator("main .notice")).to_have_count(0)
    desk.notify(desk.provider.refund_in_console(paid, 700))
    desk.close("unassigned", "核销")
    for order in tea, cup:
        eventually(lambda order=order: "case" not in desk.call(f"ORDER.DETAILS {order}"))
        desk.call(f"ORDER.COMPLETE {order}")
    await_balances(desk.node, {"merchant:tea": 13500, "merchant:cup": 12450,
                               "external:write-offs": -700, "external:refund-clearing": 0})
    for view, amounts in ("users/ann", r"¥155\.00"), ("sales/cup", r"¥155\.00.*¥30\.50"):
        desk.show(view)
        expect(desk.tab.locator("tr", has_text=cup)).to_contain_text(re.compile(amounts))


@pytest.mark.long
def test_a_payees_case_closes_once_the_payee_is_accepted(desk):
    desk.top_up("ann")
    desk.provider.payee_errors["odd"] = "NEW_CODE"
    payout = desk.call("PAYOUT.CREATE wx p 1000 WALLET user:ann ACCOUNT odd")["id"]
    eventually(lambda: attempt(desk.node, "PAYMENT.CHECK", payout) and facts.cases(desk.node))
    desk.provider.payee_errors.clear()
    desk.close("payee", "向渠道查单", {})
    assert desk.provider.bill()[payout] == -1000


@pytest.mark.long
def test_a_rejected_refund_goes_to_the_wallet_or_is_paid_by_hand(desk):
    order = desk.order("bob", "tea")
    desk.provider.close_payer(desk.pay(order))
    for fen, action, more in ((1000, "退到钱包", {}), (200, "已线下退款", {"线下转账单号": "b-1"}),
                              (30, "不再退款", {})):
        desk.call(f"REFUND.CREATE {order} r{fen} {fen}")
        desk.close("rejected", action, {**WHY, **more})

    again = desk.order("dan", "pot")
    desk.provider.close_payer(payment := desk.pay(again))
    desk.call(f"REFUND.CREATE {again} r 500")
    payment.is_payer_closed = False
    desk.close("rejected", "重新发起")
    assert payment.refunded == 500

    cancelled = desk.order("cai", "cup")
    paid = desk.checkout("late", 15500, f"ORDER {cancelled}")
    desk.provider.close_payer(paid)
    desk.call(f"ORDER.CANCEL {cancelled}")
    desk.notify(paid)
    desk.close("waiting", "退到钱包")
    await_balances(desk.node, {"user:bob": 1000, "external:paid-by-hand": 200, "user:cai": 15500,
                               "external:write-offs": 30, f"escrow:order={order}": 14270})


@pytest.mark.long
def test_doubts_about_what_a_provider_reports_are_decided(desk):
    wechat = desk.provider
    foreign = wechat.add("payment", "foreign", 900, note="user:ann", state="done")
    desk.notify(wechat.refund_in_console(foreign, 200))
    desk.close("unknown-payment", "补记")

    desk.notify(wechat.add("payment", "aimless", 500, state="done"))
    desk.close("suspense", "认领入账", {"钱包": "user:ann"})

    paid = desk.top_up("bob")
    callback(desk.node, {"payment": "p", "fen": 10000, "wallet": "user:cai"})
    await_balances(desk.node, {"user:cai": 10000})
    desk.call("WALLET.TRANSFER user:cai external:acme 100 early")
    desk.call("PAYMENT.BOOK acme refund r1 100 PAYMENT p")
    desk.close("maybe-recorded", "关闭")
    desk.call("PAYMENT.BOOK acme refund r2 200 PAYMENT p")
    desk.call("WALLET.TRANSFER user:cai external:acme 200 another")
    desk.close("maybe-twice", "关闭")
    desk.call(f"PAYMENT.BOOK wx payment {paid.transaction} 9999")
    desk.close("conflict", "关闭")

    wechat.payout_error = wechat.no_auth
    payout = desk.call("PAYOUT.CREATE wx p 1000 WALLET user:bob ACCOUNT o1")
    desk.close("account", "关闭")
    # A payout's id ends with the shard of its wallet.
    lost = wechat.add("payout", "o" + "1" * 27 + payout["id"][-4:], 3000, state="done")
    desk.call(f"PAYMENT.BOOK wx payout {lost.id} 3000")
    desk.close("no-wallet", "补记", {**WHY, "钱包": "user:bob"})
    # Bob's own payout waits for the account, with its money held.
    await_balances(desk.node, {"user:ann": 1200, "user:bob": 6000, "user:cai": 9500})


@pytest.mark.long
def test_cases_that_come_with_time_are_closed(make_node, open_tab):
    with providers.Alipay() as alipay:
        staff = settings() | {"DOWNPOUR_ADMIN_TOKEN": TOKEN}
        node = make_node(env=providers.settings(alipay) | staff)
        clock = ShiftedClock.of(node)
        desk = Desk(node.start(), alipay, open_tab)
        fund(node, 1000, "user:ann")
        [(bills, first_ms)] = eventually(lambda: store_rows(
            node, "SELECT id, paid_at FROM v1_trades WHERE kind = 'bill'"))
        desk.call("PAYMENT.CREATE ali unpaid 100 WALLET user:ann")
        alipay.lost_calls = 1
        payout = desk.call("PAYOUT.CREATE ali p 1000 WALLET user:ann ACCOUNT 2088000000000001")

        # It is 17:00 on the day after the second bill.
        later_ms = first_ms + 65 * HOUR_MS
        clock.shift(later_ms - int(time.time() * 1000))
        eventually(lambda: admin(node, "GET", "/v1/clock", token=TOKEN).json()["problem"])
        assert admin(node, "POST", "/v1/clock/accept", {"now": later_ms}, TOKEN).status == 200
        eventually(lambda: attempt(node, "PAYMENT.CHECK", payout["id"])["state"] == "stuck")
        eventually(lambda: 100 in [case["fen"] for case in facts.cases(node, "overdue")])
        # Without the provider's word, two named people must each find that it has failed.
        fay, wei = Desk(node, alipay, open_tab), Desk(node, alipay, open_tab)
        sign_in(fay.tab, "fay")
        sign_in(wei.tab, "wei")
        _, first = fay.send("no-reply", "人工确认结果", {}, outcome="failed")
        assert (first.status, first.json()["type"]) == (422, "urn:downpour:problem:mismatch")
        await_balances(node, {"user:ann": 0})
        wei.close("no-reply", "人工确认结果", {}, outcome="failed")

        # A person would need an approval to book a bill, and the token does not.
        desk.tab.locator("#token").fill(TOKEN)
        desk.tab.locator("#token").press("Enter")
        expect(card(desk.tab, CASES)).to_be_visible()
        alipay.lost_calls = 0
        desk.close("overdue", "关闭支付单", {})

        alipay.add("payment", "elsewhere", 500, note="user:ann", state="done")
        alipay.close_day(time.strftime("%F", time.gmtime(first_ms // 1000 + 8 * 3600)))
        eventually(lambda: attempt(node, "PAYMENT.CHECK", bills) and facts.cases(node, "bill"))
        desk.close("bill", "补记")
        desk.close("waiting", "关闭")
        await_balances(node, {"user:ann": 1500})


@pytest.mark.long
def test_a_pause_after_a_restore_is_ended(start_node, open_tab, directory):
    with providers.WeChatPay() as wechat:
        node = start_node(env=providers.settings(wechat))
        fund(node, 1000, "user:ann")
        facts.run("backup", directory / "backup", "--admin", node.ready["admin"])
        facts.restore(node, directory / "backup")
        desk = Desk(node.start(), wechat, open_tab)
        payout = desk.call("PAYOUT.CREATE wx p 1000 WALLET user:ann ACCOUNT o1")
        assert payout["id"] not in wechat.trades
        desk.close("paused", "关闭")
        eventually(lambda: desk.call(f"PAYMENT.CHECK {payout['id']}")["state"] == "succeeded")


@pytest.mark.long
def test_waiting_payouts_show_with_their_sum_and_time(start_node, open_tab):
    with providers.WeChatPay() as wechat:
        wechat.funds = 0
        own = {"unfunded_payouts": "wait"}
        node = start_node(env=providers.settings(wx=wechat.settings() | own))
        desk = Desk(node, wechat, open_tab)
        fund(desk.node, 3000, "user:ann")
        for number in range(30):
            desk.call(f"PAYOUT.CREATE wx {number} 100 WALLET user:ann ACCOUNT o1")
        queue = card(desk.tab, "排队中的提现")
        expect(queue).to_contain_text(re.compile("wx30¥30.00已暂停"))
        expect(card(desk.tab, CASES)).to_contain_text("余额或额度不足")
        # The payouts that get 429 keep the queue on the page.
        wechat.funds, wechat.rates["payout"] = 3000, 1
        expect(queue).to_contain_text(re.compile(r"\d 秒"))


def test_the_orders_of_a_loss_are_put_right_or_dismissed(directory, make_node, open_tab):
    books = LostPricedOrders(directory, make_node)
    books.recover()
    eventually(lambda: len(facts.cases(books.node, "lost")) > 1, what="the cases")
    tab = open_tab(books.node, "finance", locale="zh-CN")
    for action, state in [("纠正", "closed"), ("关闭", "dismissed")]:
        tab.reload()
        button(card(tab, CASES).locator("tr", has_text=TITLES["lost"]).first, action).click()
        dialog = tab.get_by_role("dialog")
        assert not re.search(r"\b(the|has|is|of|fen|undefined)\b", dialog.inner_text())
        fill(tab, WHY)
        with tab.expect_response(lambda reply: reply.request.method == "POST") as sent:
            dialog.locator("button.solid").click()
        assert sent.value.json()["state"] == state
        ended = sent.value.json()["id"]
        eventually(lambda ended=ended: ended not in [one["id"] for one in facts.cases(books.node)])
