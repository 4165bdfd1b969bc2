// Operators ask for more than their daily limit, approve each other's requests, and read the log.

import { get, me, nameOf, post, withQuery } from "./api.js";
import { badge, confirmDialog, confirmedAction, explain, facts, field, h, pagedList, redraw, t, time, toast, yuan } from "./dom.js";

const PAGE = "#/manage/approvals";
const ACTIONS = {
  refund: t("Refund", "裁决退款"), cancellation: t("Cancel and refund", "取消并退款"),
  completion: t("Pay the seller", "完成订单并打款"), appointment: t("Make an operator", "设为运营"),
  share: t("Raise a gift's share", "提高礼物分成"),
};
const STATES = {
  pending: t("To approve", "待审批"), approved: t("Approved", "已通过"), done: t("Done", "已执行"),
  rejected: t("Rejected", "已驳回"), expired: t("Expired", "已过期"),
};

const reasonField = (maxlength, value) => field(t("Reason", "理由"), "reason", { required: true, maxlength, value });

// Makes a call. If it needs an approval, offers to ask for one with `request`: {action, subject, amount, reason}.
export async function orAskApproval(call, request) {
  try {
    await call;
  } catch (error) {
    if (error.kind !== "over-limit") throw error;
    const asked = await confirmDialog(t("Ask for an approval", "申请审批"), [h("p", explain(error)), reasonField(1000, request.reason)],
      t("Ask", "提交申请"), ({ reason }) => post("/v1/operator-actions", { ...request, reason }));
    if (!asked) throw error;
    toast(t("Nothing has changed yet. Do it again once another operator has approved.", "已提交申请，本次操作尚未执行。审批通过后请重新操作。"));
  }
}

function buttons({ id, state, operator }) {
  const decide = (label, part, style) =>
    confirmedAction(label, reasonField(200), (values) => post(`/v1/operator-actions/${id}/${part}`, values).then(redraw), style);
  const isOwn = operator === me().id;
  return h("div.buttons", decide(isOwn ? t("Withdraw", "撤回") : t("Reject", "驳回"), "rejection"),
    state === "pending" && !isOwn && decide(t("Approve", "通过"), "approval", ".primary"));
}

async function row(item) {
  const { id, action, subject, amount, state, operator, decidedBy } = item;
  const person = async (account) => `${await nameOf(account)} (${account})`;
  const link = action === "appointment"
    ? h("a", { href: withQuery("#/manage/accounts", { who: subject }) }, await person(subject))
    : action === "share" ? h("a", { href: "#/manage/gifts" }, t(`${subject / 100}% for the host`, `主播分成 ${subject / 100}%`))
    : h("a", { href: `#/orders/${subject}` }, t(`Order ${subject}`, `订单 ${subject}`));
  return h("li.panel.stack",
    h("div.spread", h("strong", `${id} · ${ACTIONS[action]}`), badge(state, STATES[state])),
    facts([
      [t("For", "对象"), link], amount > 0 && [t("Amount", "金额"), yuan(amount)],
      [t("Operator", "操作人"), await person(operator)], item.reason && [t("Reason", "理由"), item.reason],
      decidedBy && [t("Decided by", "审批人"), await person(decidedBy)], decidedBy && [t("Their reason", "审批意见"), item.decisionReason],
      [t("Time", "时间"), time(item.changedAt)],
    ]),
    state === "approved" && operator === me().id && h("p.note", t("Follow the link and do it again, within 24 hours.", "请在 24 小时内点击上方链接，重新操作一次。")),
    ["pending", "approved"].includes(state) && buttons(item));
}

export async function approvals(_, { state = "pending" }) {
  const { limit, used } = await get("/v1/me/operator-limit");
  const own = limit === undefined
    ? t("This shop has no daily limits.", "商城未设置每日额度。")
    : t(`You have used ${yuan(used)} of your ${yuan(limit)} in the last 24 hours.`, `你的每日额度为 ${yuan(limit)}，近 24 小时已用 ${yuan(used)}。`);
  return [h("h1", t("Approvals", "审批与记录")), h("div.stack.column", h("p.muted", own),
    h("div.chips", Object.entries(STATES).map(([key, label]) =>
      h("a", { href: withQuery(PAGE, { state: key }), "aria-current": key === state && "page" }, label))),
    await pagedList(withQuery("/v1/operator-actions", { state }), row, t("There is nothing here.", "暂无记录")))];
}
