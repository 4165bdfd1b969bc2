// The buttons for the steps that the market lists with an order. Steps that move money ask first.

import { addressPicker, addressText, chosenAddress } from "./addresses.js";
import {
  buyerRequestSteps, decision, isDisputed, left, may, newRequests, ownRefund, parcelFields, path, request, roleIn, sellerRequestSteps,
  sharedFeeText, stepPath, subject, thenRedraw,
} from "./after-sale.js";
import { get, post, put } from "./api.js";
import { orAskApproval } from "./approvals.js";
import { action, confirmDialog, confirmedAction, field, form, h, panel, redraw, t, yuan } from "./dom.js";
import { shippingPromise } from "./sale-terms.js";
import { pay, providerName, providers } from "./top-up.js";

const balance = async () => (await get("/v1/me/wallet")).balance;

// Pays from the wallet if that covers the order, or at a provider.
export async function paymentPanel(order) {
  if (order.payTogether) {
    return panel(t("Payment", "付款"), h("div.stack",
      h("p.note", t("This order shares its shipping fee with others. They are paid or cancelled together.", "本单与同店其他订单合并计算了运费，需一起付款或一起取消。")),
      h("a.button.primary", { href: `#/checkouts/${order.checkout}` }, t("Pay them together", "合并付款"))));
  }
  const [available, names, picker] = await Promise.all([balance(), providers(), order.product && addressPicker()]);
  const isCovered = available >= order.deposit;
  const ways = [...(isCovered ? [["", t("Wallet", "钱包余额")]] : []), ...names.map((name) => [name, providerName(name)])];
  const submit = async (values) => {
    const address = order.product && (await chosenAddress(values));
    await (values.provider ? pay({ provider: values.provider, orders: [order.id], address }) : post(path(order, "payment"), { address }));
    redraw();
  };
  return panel(t("Payment", "付款"), form("form.stack", submit, picker,
    h("p.note", t(`${yuan(order.deposit)} to pay. Your wallet has ${yuan(available)}.`, `应付 ${yuan(order.deposit)}，钱包余额 ${yuan(available)}`)),
    names.length > 0 && field(t("Pay with", "支付方式"), "provider", { options: ways }),
    h("button.primary", order.product ? t("Pay now", "立即付款") : t("Pay the deposit", "支付定金")),
    order.product && order.checkout && h("a", { href: `#/checkouts/${order.checkout}` }, t("Pay all orders of this checkout at once", "与本次结算的其他订单合并付款")),
    order.product && shippingPromise(),
    h("small", t("We hold the money until you confirm receipt.", "款项由平台担保，确认收货后才会打给卖家。"))));
}

const refundText = (order) => t(`${yuan(left(order))} goes back to the buyer, the way it was paid.`, `${yuan(left(order))} 将原路退还买家。`) + sharedFeeText(order)
  + (order.product && order.shipment.carrier
    ? t(" Shipped goods are not restocked; add them to the stock if they come back.", "已发出的商品不恢复库存，收到退货后请自行补回。")
    : t(" The units go on sale again.", "商品恢复库存。"));

const end = (order, how) => orAskApproval(thenRedraw(post(stepPath(order, how))), { action: how, subject: order.id });

const cancel = (order) => may(order, "cancel") && confirmedAction(t("Cancel the order", "取消订单"),
  order.shipment ? refundText(order) : t("The units go on sale again.", "取消后，商品将不再为此订单保留。"),
  () => end(order, "cancellation"));

const complete = (order, label, style) => may(order, "complete") && confirmedAction(label,
  t(`This pays ${yuan(left(order))} to the seller. Confirm only after receiving and checking the order.`,
    `确认后，${yuan(left(order))} 将立即打给卖家。请务必在收到并验收无误后再确认。`),
  () => end(order, "completion"), style);

const changeAddress = (order, label = t("Change the address", "修改地址")) => action(label, async () =>
  confirmDialog(label, [
    order.payTogether && h("p.note", t("The orders that share this one's shipping fee move with it.", "与本单合并计算运费的订单将一起修改。")),
    await addressPicker(),
  ], t("Confirm", "确定"), async (values) =>
    thenRedraw(put(stepPath(order, "address"), { address: await chosenAddress(values) }))));

function buyerSteps(order) {
  if (isDisputed(order)) return [cancel(order), buyerRequestSteps(order)];
  return [
    cancel(order) || [may(order, "change-address") && changeAddress(order), newRequests(order)],
    order.state === "completed" && order.product && h("a.button", { href: `#/products/${order.product}` }, t("Write a review", "去评价")),
    complete(order, order.product ? t("Confirm receipt", "确认收货") : t("I have received the car", "确认提车"),
      order.shipment?.state === "preparing" ? "" : ".primary"),
  ];
}

function shippingSteps(order) {
  if (!may(order, "ship")) return undefined;
  const { state, carrier, tracking } = order.shipment;
  const ship = (body) => thenRedraw(put(stepPath(order, "shipment"), body));
  const parcel = (label, style) => confirmedAction(label, [subject(order), order.address && h("p.note", addressText(order.address)), parcelFields(carrier, tracking)],
    (values) => ship({ ...values, state: state === "delivered" ? state : "shipped" }), style);
  if (state === "preparing" || order.state === "completed") {
    return order.product ? parcel(t("Ship", "发货"), ".primary") : action(t("Mark as shipped", "已发车"), () => ship({ state: "shipped" }), ".primary");
  }
  return [
    order.product && parcel(t("Correct the tracking", "修改运单"), order.held === "tracking" ? ".primary" : ""),
    state === "shipped" && action(t("Mark as delivered", "标记送达"), () => ship({ state: "delivered" })),
  ];
}

const sellerSteps = (order) => [isDisputed(order) ? sellerRequestSteps(order) : [cancel(order), ownRefund(order)], shippingSteps(order)];

const operatorSteps = (order) => (may(order, "decide") ? decision(order) : [
  cancel(order), complete(order, t("Complete the order", "完成订单")),
  !isDisputed(order) && may(order, "request") && request(order, "dispute", t("Open a dispute", "代买家申请售后")),
]);

export const steps = (order) => ({ buyer: buyerSteps, seller: sellerSteps, operator: operatorSteps })[roleIn(order)](order);
