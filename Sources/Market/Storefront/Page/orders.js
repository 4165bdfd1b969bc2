// The list of a user's orders, and the page of one.

import { addressText } from "./addresses.js";
import { disputePanel, isDisputed, roleIn } from "./after-sale.js";
import { get, hasRole, me, nameOf, put, withQuery } from "./api.js";
import { inspection, specification } from "./car.js";
import { empty, explain, facts, h, pagedList, panel, t, time, yuan } from "./dom.js";
import { statusBadge, statusText, stuckNote } from "./order-status.js";
import { paymentPanel, steps } from "./order-steps.js";
import { gallery, photo } from "./photos.js";
import { amountLine, awaitedList } from "./purchases.js";
import { providerName } from "./top-up.js";

export const STATES = {
  reserved: t("Unpaid", "待付款"), paid: t("Paid", "已付款"), completed: t("Completed", "已完成"),
  cancelled: t("Cancelled", "已取消"), expired: t("Expired", "已超时"), unconfirmed: t("To be checked", "待平台核实"),
};
const SHIPMENTS = {
  preparing: t("Preparing", "待发货"), shipped: t("Shipped", "已发货"), delivered: t("Delivered", "已送达"), cancelled: t("Cancelled", "已取消"),
};

const DEADLINES = {
  complete: t("Completes by itself", "自动确认收货"), cancel: t("Refunded unless completed by", "届时未完成将自动退款"),
  unshipped: t("Refunded unless shipped by", "最晚发货（逾期自动退款）"), refund: t("Refunded unless answered by", "逾期未处理将自动退款"),
  "accept-return": t("Accepted unless answered by", "逾期未处理视为同意"), "close-request": t("Send it back by", "最晚寄回（逾期关闭）"),
};
const HELD = {
  "payment": t("We are checking this order's payment. Until then it must not be shipped, and its deadlines wait.", "平台正在核实本单款项，核实完成前请勿发货，各项时限暂停计算。"),
  "seller-banned": t("The seller is banned. We hold the money, and the order does not complete by itself.", "卖家已被封禁，款项仍由平台保管，订单不会自动确认收货。"),
  "tracking": t("The tracking number looks wrong or is used twice, so the order does not complete by itself.", "运单号有误或与他人重复，订单不会自动确认收货。"),
};
// A full refund cancels the shipment, although the parcel has travelled.
const shipmentText = ({ shipment: { state, carrier }, dispute }) =>
  (state !== "cancelled" || !carrier ? SHIPMENTS[state] : dispute?.returnTracking ? t("Sent back", "已退回") : SHIPMENTS.shipped);
const deadlineFact = ({ deadline }) => deadline && [DEADLINES[deadline.outcome], time(deadline.at)];
const heldNote = ({ held }) => held && h("p.note.held", HELD[held]);

export const orderBadge = statusBadge;

const heading = (order) => [
  h("div.spread", h("small", t(`Order ${order.id}`, `订单 ${order.id}`), ` · ${time(order.createdAt)}`), orderBadge(order)),
  h("div.media", photo(order.item?.photos?.[0], ""), h("div",
    h("h3", h("a", { href: `#/orders/${order.id}` }, order.title)), order.variant && h("small", order.variant),
    h("p.price", h("strong", yuan((order.price - order.shipping) / order.quantity)), h("small", `× ${order.quantity}`)))),
];

export function orderRow(order) {
  const isBuyer = order.buyer === me()?.id;
  const isDue = isBuyer && order.state === "reserved";
  return h("li.panel.stack", heading(order), amountLine(order),
    isDisputed(order) && h("p.note.text", order.dispute.reason), heldNote(order),
    (isDisputed(order) || order.deadline?.outcome === "unshipped") && order.deadline && h("small", deadlineFact(order).join(" ")),
    h("div.buttons.end", h(isDue ? "a.button.primary" : "a.button", { href: `#/orders/${order.id}` },
      isDue ? t("Pay", "去付款") : t("Details", "详情")), steps(order)));
}

const FILTERS = [
  [{}, t("All", "全部")], [{ state: "reserved" }, STATES.reserved], [{ shipment: "preparing" }, SHIPMENTS.preparing],
  [{ role: "buyer", shipment: "awaited" }, t("To receive", "待收货")], [{ dispute: "open" }, t("Refunds", "售后")], [{ state: "completed" }, STATES.completed],
];

export async function orders(_, asked) {
  if (asked.role === "seller") {
    location.replace(withQuery("#/sold", { room: asked.room }));
    return [];
  }
  const query = { ...asked, role: "buyer" };
  return [h("h1", t("Orders", "我的订单")), h("div.column",
    hasRole("seller") && h("nav.chips", h("a", { href: "#/orders", "aria-current": "true" }, t("Bought", "我买到的")), h("a", { href: "#/sold" }, t("Sold", "我卖出的"))),
    h("nav.chips", FILTERS.map(([filter, label]) => h("a", {
      href: withQuery("#/orders", { role: query.role, ...filter }),
      "aria-current": ["state", "shipment", "dispute"].every((name) => query[name] === filter[name]) && "true",
    }, label))),
    await (query.shipment === "awaited" ? awaitedList(orderRow) : pagedList(withQuery("/v1/orders", query), orderRow, t("There are no orders here.", "暂无相关订单"))))];
}

const copyPanel = ({ item, listing }) => h("details.panel", h("summary", t("As it was bought", "交易快照")), h("div.stack",
  item.photos?.length > 0 && gallery(item.photos, item.title), h("p.text", item.description),
  listing && [specification(item), inspection(item)]));

export async function order(id, _, signal) {
  const one = await get(`/v1/orders/${id}`);
  const { shipment, listing } = one;
  const party = async (label, user) => user !== me()?.id && [label, h("a", { href: `#/messages/${user}` }, await nameOf(user))];
  const isUnpaid = one.state === "reserved";
  return [h("h1", t("Order", "订单详情")), h("div.stack.column",
    h("div.panel.stack", heading(one), facts([
      await party(t("Seller", "卖家"), one.seller), await party(t("Buyer", "买家"), one.buyer),
      one.shipping > 0 && [t("Shipping", "运费"), yuan(one.shipping)],
      [t("Price", "总价"), yuan(one.price)],
      one.discount > 0 && [t("Coupon", "优惠券"), `− ${yuan(one.discount)}`],
      listing && [t("Deposit", "定金"), h("strong", yuan(one.deposit))],
      listing && [t("Balance, due on delivery", "尾款（交车时付）"), yuan(one.balance)],
      one.paidBy && [t("Paid with", "付款方式"), one.paidBy === "wallet" ? t("Wallet", "钱包余额") : providerName(one.paidBy)],
      one.refunding > 0 && [statusText("refunding"), yuan(one.refunding)],
      one.refundRejected > 0 && [t("Still owed to the buyer", "待退还"), yuan(one.refundRejected)],
      one.shippingKept > 0 && [t("Kept for the rest of the parcel", "同包裹商品运费（未退）"), yuan(one.shippingKept)],
      one.refunded > 0 && [statusText("refunded"), yuan(one.refunded)],
      isUnpaid && one.expiresAt && [t("Reserved until", "付款截止"), time(one.expiresAt)],
      shipment && one.address && [t("Send to", "收货地址"), addressText(one.address)],
      shipment && [t("Shipment", "物流状态"), shipmentText(one)],
      shipment?.tracking && [t("Tracking number", "运单号"), `${shipment.carrier} ${shipment.tracking}`],
      deadlineFact(one),
    ]), heldNote(one), stuckNote(one, roleIn(one))),
    isUnpaid && one.buyer === me()?.id && (await paymentPanel(one)),
    one.dispute && (await disputePanel(one, signal)), one.item && copyPanel(one), h("div.buttons.end.action-bar", steps(one)))];
}

// Where the winner of a sale arrives, with the id of the reservation on the edge.
export async function reservation(id, _, signal) {
  try {
    const won = await put(`/v1/reservations/${id}`);
    if (!signal.aborted) location.replace(`#/orders/${won.id}`);
    return [];
  } catch (error) {
    if (![403, 409].includes(error.status)) throw error;
    return [h("h1", t("No order was placed", "下单未成功")), empty(explain(error)), error.kind === "unverified"
      ? h("a.button", { href: "#/account" }, t("Account", "去验证")) : h("a.button", { href: "#/orders" }, t("Orders", "我的订单"))];
  }
}
