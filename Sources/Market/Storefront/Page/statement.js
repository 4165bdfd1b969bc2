// What has come into and gone out of a wallet, and why a withdrawal or a refund has failed.

import { get, withQuery } from "./api.js";
import { empty, h, pagedList, panel, t, time, yuan } from "./dom.js";
import { giftName } from "./stage-gifts.js";

const KINDS = {
  order: t("Order paid", "订单付款"), order_release: t("Sale", "货款入账"), refund: t("Refund", "退款"),
  refund_share: t("Refund to a buyer", "售后退款"), top_up: t("Paid in", "充值入账"), payout: t("Paid out", "提现转出"),
  provider_refund: t("Returned to the payer", "退回付款账户"),
  rain_payout: t("Red packet", "抢到红包"), rain_funding: t("Red packets sent", "发红包"),
  rain_return: t("Red packets returned", "红包退回"), rain_cancelled: t("Red packets returned", "红包退回"),
  reversal: t("Correction", "冲正"), debt: t("Debt", "欠款"),
};

// By the providers' codes. Any other reason is shown as the provider gave it.
const REASONS = [
  [/NAME_NOT_CORRECT|NAME_MISMATCH|USER_INFO_ERROR/, t("The name is not that of the account's holder.", "姓名与收款账户不一致")],
  [/(ACCOUNT|PAYEE)_NOT_EXI?S?I?T|OPENID_INVALID|account does not exist/, t("The receiving account does not exist.", "收款账户不存在")],
  [/REAL_NAME_CHECK_FAIL|NOT_RELNAME/, t("The receiving account has no verified name.", "收款账户未实名认证")],
  [/EXCEED/, t("It exceeds a limit of the provider. Try less, or another day.", "超出支付渠道的限额，请减少金额或改日再试")],
  [/OVERDUE_CLOSE|CANCELLED/, t("It was not accepted in time, or was cancelled.", "超时未确认收款，或转账已撤销")],
];

/** @type {(kind: string, amount: number) => string} */
function heading(kind, amount) {
  if (kind === "gift") return amount < 0 ? t("Gift sent", "送出礼物") : t("Gift received", "收到礼物");
  return KINDS[kind] ?? (amount < 0 ? t("Transfer out", "转出") : t("Transfer in", "转入"));
}

/**
 * @param {{kind: string, amount: number, at: number, order?: number, title?: string, commission?: number,
 *   gift?: {id: string, name?: string, count: number}}} entry
 */
function line({ kind, amount, at, order, title, commission, gift }) {
  const gross = commission > 0 && yuan(amount + commission);
  return h("li.spread",
    h("div", h("h3", heading(kind, amount)), gift && h("p", `${giftName(gift)} × ${gift.count}`),
      order && h("p", h("a", { href: `#/orders/${order}` }, t(`Order ${order}: ${title}`, `订单 ${order}：${title}`))),
      gross && h("p.muted", t(`${gross} less a commission of ${yuan(commission)}`, `货款 ${gross}，平台佣金 ${yuan(commission)}`)),
      h("small", time(at))),
    h("strong", `${amount < 0 ? "−" : "+"}${yuan(Math.abs(amount))}`));
}

/**
 * The books are in the edge's database. The rest of the wallet's page works without that.
 * @param {string} title
 * @param {"own" | "sales"} wallet
 */
export const statementPanel = async (title, wallet) => panel(title,
  await pagedList(withQuery("/v1/me/statement", { wallet }), line, t("There is nothing yet.", "暂无明细"))
    .catch(() => empty(t("The statement cannot be shown at the moment.", "明细暂时无法显示。"))));

/** @param {{id: number, kind: string, state: string}} payment */
export async function failureNote({ id, kind, state }) {
  if (state !== "failed" || !["withdrawal", "refund"].includes(kind)) return null;
  const shown = await get(`/v1/me/payments/${id}`).catch(() => null);
  if (!shown) return null;
  const reason = shown.reason || t("The wallet could not pay it at that time.", "钱包当时无法转出这笔款项");
  return h("p.muted", t("Reason: ", "原因："), REASONS.find(([codes]) => codes.test(reason))?.[1] ?? reason);
}
