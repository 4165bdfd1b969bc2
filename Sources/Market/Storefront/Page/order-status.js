// The words for how an order stands, which the market gives as its `status`.

import { badge, h, t, yuan } from "./dom.js";

// [colour, text]
const STATUSES = {
  "unpaid": ["reserved", t("Unpaid", "待付款")],
  "processing": ["", t("In progress", "处理中")],
  "to-ship": ["paid", t("Preparing", "待发货")],
  "shipped": ["paid", t("Shipped", "已发货")],
  "delivered": ["paid", t("Delivered", "已送达")],
  "completed": ["completed", t("Completed", "已完成")],
  "requested": ["pending", t("Refund requested", "售后处理中")],
  "refunding": ["pending", t("Being refunded", "退款中")],
  "refund-stuck": ["rejected", t("Refund stuck", "退款异常")],
  "refunded": ["", t("Refunded", "已退款")],
  "partly-refunded": ["", t("Partly refunded", "部分退款")],
  "cancelled": ["", t("Cancelled", "已取消")],
  "expired": ["", t("Expired", "已超时")],
  "checking": ["pending", t("To be checked", "待平台核实")],
};
const STAGES = {
  seller: t("Awaits the seller", "等待卖家处理"), return: t("Awaits the return", "等待买家寄回"),
  receipt: t("Being returned", "等待卖家收货"), operator: t("Awaits an operator", "等待平台处理"),
};

export const statusText = (status) => STATUSES[status][1];

export const statusBadge = ({ status, dispute }) =>
  badge(STATUSES[status][0], status === "requested" ? STAGES[dispute.waitingFor] : statusText(status));

// How the order's latest request stands.
export function requestText({ dispute, status, refunded, deposit }) {
  switch (dispute.state) {
    case "open": return STAGES[dispute.waitingFor];
    case "refunding": return statusText(status === "refund-stuck" ? status : "refunding");
    case "refunded": return statusText(refunded < deposit ? "partly-refunded" : "refunded");
    case "rejected": return t("Rejected", "已驳回");
    default: return dispute.closedBy === "clock" ? t("Closed: not sent back in time", "未按时寄回，已关闭") : t("Withdrawn", "已撤销");
  }
}

// Why a refund is stuck, and what this party can do about it.
export function stuckNote({ refundUnfunded, refundRejected }, role) {
  const owed = yuan(refundUnfunded + refundRejected);
  const texts = refundUnfunded > 0 ? {
    buyer: t(`Your refund of ${owed} is granted, but not paid yet. Our staff are seeing to it.`, `${owed} 退款已通过，暂未到账，平台正在处理。`),
    seller: t(`Your earnings cannot pay the refund of ${owed}. It is paid as soon as they or the platform can.`, `货款不足以退还 ${owed}，货款到账或平台垫付后将自动退给买家。`),
    operator: t(`Neither the seller nor the reserve can pay ${owed}. Have finance fill or unfreeze the wallet platform:refunds; the refund follows within a minute.`,
      `卖家货款和退款准备金都无法支付 ${owed}。请财务为钱包 platform:refunds 充值（或解冻），一分钟内将自动退款。`),
  } : refundRejected > 0 && {
    buyer: t(`${owed} could not go back the way it was paid. Our staff will return it another way.`, `${owed} 未能原路退回，平台将另行退还。`),
    operator: t(`The provider has rejected the refund of ${owed}. Have finance decide its case in the console.`, `支付渠道拒绝了 ${owed} 的退款，请财务在控制台的“资金异常”中处理。`),
  };
  return texts && h("p.note.held", texts[role] ?? texts.buyer);
}
