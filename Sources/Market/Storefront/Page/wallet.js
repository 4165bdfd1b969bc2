// A user's balance and earnings, and the money that goes from and to payment providers.

import { config, get, hasRole, me, post } from "./api.js";
import { guardedAction } from "./confirm.js";
import {
  action, badge, confirmDialog, confirmedAction, facts, fen, field, h, moneyField, pagedList, panel, poll, redraw, t, time, toast, yuan,
} from "./dom.js";
import { failureNote, statementPanel } from "./statement.js";
import { allProviders, pay, postOnce, providerField, providerName, providers, unappliedText } from "./top-up.js";
import { isInWeChat, requestTransfer, signInMethods } from "./wechat.js";

const POLL_MS = 2000;

const KINDS = { "top-up": t("Top-up", "充值"), refund: t("Sent back", "原路退回"), withdrawal: t("Withdrawal", "提现"), order: t("Order", "订单付款") };
const STATES = {
  pending: ["pending", t("Pending", "处理中")],
  succeeded: ["completed", t("Done", "已到账")],
  failed: ["rejected", t("Not completed", "未完成")],
};

const amountField = (amount) => moneyField(t("Amount (¥)", "金额（元）"), "amount", { required: true, value: amount > 0 ? amount / 100 : "" });

function sendBack(topUp, balance) {
  const [label, send] = [t("Send back", "原路退回"), postOnce(`/v1/me/payments/${topUp.id}/refunds`)];
  return action(label, async () => {
    const { refunded } = await get(`/v1/me/payments/${topUp.id}`);
    const most = Math.min(balance, topUp.amount - refunded);
    await confirmDialog(label,
      [h("p", t(`Up to ${yuan(most)} can go back to the account that paid.`, `最多可将 ${yuan(most)} 退回原付款账户。`)), amountField(most)],
      t("Confirm", "确定"), ({ amount }) => send({ amount: fen(amount) }).then(redraw));
  }, ".link");
}

// The badge and the note of a payment whose money, or a part of it, has bought nothing.
async function surplus({ id, kind, state, amount, returned }) {
  if (returned === amount) {
    return [badge("completed", t("Returned", "已退回")), t("The order was already paid or closed, so this went back to you.", "订单此前已付款或已关闭，这笔款项已原路退回")];
  }
  if (returned) {
    return [badge("completed", t("Partly returned", "部分退回")),
      t(`An order was already paid or closed, so ${yuan(returned)} went back to you.`, `部分订单此前已付款或已关闭，${yuan(returned)} 已原路退回`)];
  }
  const shown = kind === "order" && state === "failed" && (await get(`/v1/me/payments/${id}`).catch(() => null));
  if (!shown?.unapplied) return [];
  return [badge("pending", shown.refunded ? t("Refund started", "已发起退款") : t("To be returned", "待退回")), unappliedText];
}

const stateBadge = ({ kind, state }) => (kind === "order" && state === "succeeded" ? badge("completed", t("Paid", "已付款")) : badge(...STATES[state]));

const paymentRow = (balance) => async (payment) => {
  const [mark = stateBadge(payment), note] = await surplus(payment);
  return h("li.spread",
    h("div", h("h3", `${KINDS[payment.kind]} ${yuan(payment.amount)}`),
      h("small", `${providerName(payment.provider)} · ${time(payment.createdAt)}`), note && h("p.muted", note), await failureNote(payment),
      payment.kind === "top-up" && payment.state === "succeeded" && balance > 0 && sendBack(payment, balance)),
    mark);
};

// At `weChatPay`, the money goes to the linked WeChat account, whose openid no user knows.
function withdrawalFields(sources, names, weChatPay) {
  const provider = providerField(names, t("To", "提现到"));
  const target = h("div");
  const drawTarget = () => {
    const isWeChat = provider.querySelector("select").value === weChatPay;
    target.replaceChildren(isWeChat
      ? h("p.note", me().wechat
        ? t("It goes to your linked WeChat account, once you have accepted it in WeChat.", "将提现到已绑定的微信零钱，需要在微信中确认收款。")
        : h("a", { href: "#/account" }, t("Link WeChat first.", "请先绑定微信")))
      : field(t("Receiving account", "收款账号"), "account", { required: true }));
  };
  provider.addEventListener("change", drawTarget);
  drawTarget();
  return [
    field(t("From", "提现来源"), "source", { options: sources.map(([key, label, amount]) => [key, `${label} ${yuan(amount)}`]) }),
    amountField(), provider, target,
    field(t("Holder's real name", "真实姓名"), "name", { hint: names.includes(weChatPay) && t("WeChat needs it from ¥2,000.", "提现到微信满 2000 元时必填") }),
  ];
}

function withdraw(sources, names, weChatPay) {
  const send = postOnce("/v1/me/withdrawals");
  return guardedAction(t("Withdraw", "提现"), () => withdrawalFields(sources, names, weChatPay), (values, confirmation) =>
    send({ ...values, confirmation, amount: fen(values.amount), name: values.name.trim() || undefined }).then(redraw));
}

// Pending withdrawals. The market has what WeChat's sheet needs, so any later visit can offer it.
async function acceptancePanels(signal) {
  const { items } = await get("/v1/me/payments", { state: "pending", limit: 100 });
  const load = () => Promise.all(items.filter(({ kind }) => kind === "withdrawal").map(({ id }) => get(`/v1/me/payments/${id}`)));
  const summary = (payments) => payments.map(({ state, parameters }) => `${state} ${parameters}`).join();
  const shown = await load().catch(() => []);
  // A redraw would take a dialog's outcome away from its button.
  if (shown.length) poll(POLL_MS, async () => summary(await load()) !== summary(shown) && !document.querySelector("dialog[open]") && redraw(), signal);
  return shown.filter(({ state, parameters }) => state === "pending" && parameters).map(({ amount, parameters }) =>
    panel(t(`Accept your withdrawal of ${yuan(amount)}`, `提现 ${yuan(amount)} 待确认收款`), h("div.stack",
      h("p.muted", t("What is not accepted within 24 hours goes back to your earnings.", "24 小时内未确认，款项将退回你的收入。")),
      isInWeChat
        ? action(t("Accept in WeChat", "确认收款"), () => requestTransfer(parameters), ".primary")
        : h("p.note", t("Open this page in WeChat to accept it.", "请在微信中打开本页，确认收款。")))));
}

function earningsPanel({ sales, gifts, settling, withheld, debt, withdrawable, settlementDays: days }, names, weChatPay) {
  const labels = { sales: t("Earned from sales", "货款收入"), gifts: t("Earned from gifts", "礼物收入") };
  const filled = Object.entries(labels).map(([key, label]) => [key, label, withdrawable[key]]).filter(([, , amount]) => amount > 0);
  return panel(t("Earnings", "我的收入"), h("div.stack",
    facts([
      [labels.sales, yuan(sales)],
      gifts > 0 && [labels.gifts, yuan(gifts)],
      settling > 0 && [t("Not settled yet", "待结算"), yuan(settling)],
      withheld > 0 && [t("Withheld for refunds", "售后暂扣"), yuan(withheld)],
      debt > 0 && [t("Debt, already deducted", "欠款（已扣减）"), yuan(debt)],
      [t("Can be withdrawn", "可提现"), h("strong", yuan(withdrawable.sales + withdrawable.gifts))],
    ]),
    h("small", t("An order's money arrives here once the buyer has received it. ", "买家确认收货后，货款才会计入收入。"),
      days > 0 && t(`Earnings can be withdrawn after ${days} days. `, `收入满 ${days} 天结算后可提现。`),
      t("Top-ups and red packets cannot be withdrawn.", "充值和红包不能提现。")),
    names.length > 0 && filled.length > 0 && withdraw(filled, names, weChatPay)));
}

export async function wallet(_, __, signal) {
  const [money, earnings, names, payees, pending, { playMoney }, { wechat }] = await Promise.all([
    get("/v1/me/wallet"), get("/v1/me/earnings"), providers(), allProviders(), acceptancePanels(signal), config(), signInMethods(),
  ]);
  const getPlayMoney = async () => {
    await post("/v1/me/wallet/top-ups");
    toast(t("The play money is in your wallet.", "体验金已到账"));
    redraw();
  };
  const sells = hasRole("seller") || earnings.sales > 0;
  const statements = Promise.all([
    sells && statementPanel(t("Statement of sales", "货款明细"), "sales"), statementPanel(t("Statement", "收支记录"), "own"),
  ]);
  return [h("h1", t("Wallet", "我的钱包")), h("div.stack.column", pending,
    panel(t("Your money", "账户余额"), h("div.stack",
      facts([[t("Balance", "可用余额"), h("strong.amount", yuan(money.balance))], [t("Held for orders", "担保中"), yuan(money.held)]]),
      names.length > 0 && confirmedAction(t("Top up", "充值"), [amountField(), providerField(names)],
        ({ provider, amount }) => pay({ provider, amount: fen(amount) }).then(redraw), ".primary"),
      playMoney && action(t(`Get ${yuan(playMoney)} of play money`, `领取 ${yuan(playMoney)} 体验金`), getPlayMoney))),
    (sells || earnings.gifts > 0) && earningsPanel(earnings, payees, wechat?.provider),
    panel(t("Payments and withdrawals", "支付与提现"),
      await pagedList("/v1/me/payments", paymentRow(money.balance), t("There are none yet.", "暂无记录"))),
    await statements)];
}
