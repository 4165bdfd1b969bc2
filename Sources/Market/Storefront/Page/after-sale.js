// Refunds and returns: what each party can do with a request, how it stands, and its photos.

import { get, getFile, hasRole, me, post, put, remove, withQuery } from "./api.js";
import { orAskApproval } from "./approvals.js";
import { action, confirmedAction, explain, facts, fen, field, h, moneyField, panel, redraw, t, time, toast, yuan } from "./dom.js";
import { requestText } from "./order-status.js";
import { postOnce } from "./top-up.js";

const MAX_PHOTO_BYTES = 10 << 20;
const RETURN_ADDRESS = "market.returnAddress";

export const path = (order, step) => `/v1/orders/${order.id}/${step}`;
// The market rejects a step if the order is no longer as this page shows it.
export const stepPath = (order, step) => withQuery(path(order, step), { revision: order.revision });
// Draws the order again after a step, and also after a conflict, which a change may have caused.
export const thenRedraw = (reply) => reply.then(redraw, (error) => {
  if (error.status === 409) redraw();
  throw error;
});
export const roleIn = (order) => (order.buyer === me()?.id ? "buyer" : order.seller === me()?.id ? "seller" : "operator");
export const may = (order, step) => order.steps?.[roleIn(order)]?.includes(step) ?? false;
export const sharedFeeText = (order) => (order.payTogether && order.shipping > 0
  ? t(` Up to ${yuan(order.shipping)} of that stays as the shipping fee, unless the rest of the parcel is refunded too.`,
    `若同一包裹的其他商品不退，其中的运费（最多 ${yuan(order.shipping)}）不予退还。`) : "");
export const left = (order) => order.deposit - order.refunded - order.refunding - order.refundRejected;
export const isDisputed = (order) => order.dispute?.state === "open";

const isShipped = (order) => order.shipment.state !== "preparing";
const asked = (order) => Math.min(order.dispute.amount ?? order.deposit, left(order));
const textField = (label, name, more) => field(label, name, { tag: "textarea", rows: 3, maxlength: 1000, required: true, ...more });
const amountField = (name, value, hint) => moneyField(t("Refund (¥)", "退款金额（元）"), name, { required: true, value: value && value / 100, hint });

// A dialog covers the desk's table, so it names its order.
export const subject = ({ id, title, variant, quantity }) =>
  h("p", h("b", t(`Order ${id}`, `订单 ${id}`)), ` · ${[title, variant].filter(Boolean).join(" · ")} × ${quantity}`);

export const parcelFields = (carrier, tracking) => [
  field(t("Carrier", "快递公司"), "carrier", { required: true, maxlength: 40, value: carrier }),
  field(t("Tracking number", "运单号"), "tracking", { required: true, maxlength: 64, autocomplete: "off", value: tracking }),
];

// A step whose dialog also takes photos. They are sent first, and only once if the step is tried again.
function withPhotos(order, label, fields, run, style) {
  const picker = field(t("Photos", "凭证图片"), "photos", {
    type: "file", accept: "image/*", multiple: true, hint: t("Only the buyer, the seller and operators see them.", "仅买卖双方和平台可见，每人最多 12 张"),
  });
  const [input, sent] = [picker.querySelector("input"), new WeakSet()];
  return confirmedAction(label, [fields, picker], async (values) => {
    for (const file of [...input.files].filter((one) => !sent.has(one))) {
      if (file.size > MAX_PHOTO_BYTES) throw Object.assign(new Error(t(`${file.name} is larger than 10 MB`, `${file.name} 超过了 10 MB`)), { status: 413 });
      await post(path(order, "evidence"), file);
      sent.add(file);
    }
    await thenRedraw(Promise.resolve(run?.(values)));
  }, style);
}

const morePhotos = (order) => withPhotos(order, t("Add photos", "补充凭证"));

export const request = (order, kind, label, wantsReturn = false) => withPhotos(order, label, [
  textField(t("What is wrong?", "申请原因"), "reason"),
  sharedFeeText(order) && h("p.note", t(`You have paid ${yuan(order.deposit)}.`, `本单实付 ${yuan(order.deposit)}。`), sharedFeeText(order)),
  isShipped(order) && amountField("amount", left(order), t(`At most ${yuan(left(order))}. The seller gets the rest.`, `最多 ${yuan(left(order))}，其余款项将打给卖家`)),
], ({ reason, amount }) => put(stepPath(order, "dispute"), { kind, reason, amount: fen(amount), return: wantsReturn }));

export const newRequests = (order) => may(order, "request") && [
  request(order, "refund", t("Ask for a refund", "申请退款")),
  order.product && isShipped(order) && request(order, "refund", t("Return the goods", "退货退款"), true),
];

export function buyerRequestSteps(order) {
  const { waitingFor, reason, returnAddress, returnCarrier, returnTracking } = order.dispute;
  return [
    morePhotos(order),
    waitingFor !== "operator" && confirmedAction(t("Ask an operator", "申请平台介入"),
      t("An operator then decides, and the seller's silence no longer grants the refund.", "平台介入后将由平台裁决，卖家超时不再自动退款。"),
      () => thenRedraw(put(stepPath(order, "dispute"), { kind: "dispute", reason }))),
    may(order, "withdraw") && confirmedAction(t("Withdraw the request", "撤销申请"),
      t("The order goes on. If its time is over, the seller is paid at once.", "撤销后订单将继续；如已过自动确认时间，款项会立即打给卖家。"),
      () => thenRedraw(remove(stepPath(order, "dispute")))),
    may(order, "send-back") && confirmedAction(returnTracking ? t("Correct the tracking", "修改退货单号") : t("Enter the tracking number", "填写退货单号"),
      [h("p.note.text", returnAddress), parcelFields(returnCarrier, returnTracking)],
      (values) => thenRedraw(put(stepPath(order, "dispute/return"), values)), returnTracking ? "" : ".primary"),
  ];
}

const addressField = (value, more) => textField(t("Return address", "退货地址"), "returnAddress", {
  maxlength: 300, value, placeholder: t("Recipient, phone and address", "收件人、电话和详细地址"), ...more,
});

export function sellerRequestSteps(order) {
  const { returnAddress, returnTracking, round } = order.dispute;
  const accept = (body) => thenRedraw(post(stepPath(order, "dispute/acceptance"), { ...body, round }));
  const remembered = `${RETURN_ADDRESS}.${order.seller}`;
  const acceptReturn = (values) => accept(values).then(() => localStorage.setItem(remembered, values.returnAddress));
  const refund = (label, style) => may(order, "accept") && confirmedAction(label, [
    subject(order),
    h("p", t(`${yuan(asked(order))} goes back to the buyer, the way it was paid.`, `${yuan(asked(order))} 将原路退还买家。`), sharedFeeText(order)),
    order.product && isShipped(order) && (returnTracking ? h("p", t("Add returned goods to your stock yourself.", "退回的商品请自行补回库存。"))
      : h("p.note.held", t("The goods were shipped, and the buyer need not send them back.", "商品已发出，退款后买家无需退回。"))),
  ], () => accept({}), style);
  const reply = may(order, "object") && withPhotos(order, returnTracking ? t("Object", "提出异议") : t("Reply", "回复申请"),
    textField(t("Your side, for the buyer and the operator", "情况说明（买家和平台可见）"), "text", { hint: t("An operator then decides.", "提交后由平台裁决") }),
    ({ text }) => put(stepPath(order, "dispute/reply"), { text }));
  if (returnTracking) return [reply, refund(t("I have the goods back", "确认收到退货"), ".primary")];
  if (!order.dispute.return) return [reply, refund(t("Agree to the refund", "同意退款"), ".primary")];
  return [reply, refund(t("Refund without a return", "直接退款")), may(order, "accept-return") && (returnAddress
    ? confirmedAction(t("Correct the address", "修改退货地址"), addressField(returnAddress), acceptReturn)
    : confirmedAction(t("Accept the return", "同意退货"), [subject(order), addressField(localStorage.getItem(remembered))], acceptReturn, ".primary"))];
}

export function ownRefund(order) {
  if (!may(order, "refund") || left(order) <= 0) return undefined;
  const send = postOnce(stepPath(order, "refunds"));
  return confirmedAction(t("Refund", "主动退款"),
    amountField("amount", undefined, t(`At most ${yuan(left(order))}. It goes back the way that it was paid.`, `最多 ${yuan(left(order))}，原路退还买家`)),
    ({ amount }) => thenRedraw(send({ amount: fen(amount) })));
}

export const decision = (order) => confirmedAction(t("Decide", "裁决"), [
  subject(order),
  h("p.note.text", t(`The buyer asks for ${yuan(asked(order))}: `, `买家申请退款 ${yuan(asked(order))}：`), order.dispute.reason,
    order.dispute.reply && [h("br"), t("The seller: ", "卖家说明："), order.dispute.reply]),
  amountField("refund", undefined, t(`0 rejects the request. Less than ${yuan(left(order))} also completes the order.`, `填 0 为驳回，最多 ${yuan(left(order))}；部分退款后订单即完成。`)),
  textField(t("Explanation", "处理意见"), "verdict"),
  order.product && isShipped(order) && !order.dispute.returnTracking
    && addressField(undefined, { required: false, hint: t("Only if the goods must go back before the refund.", "需要先退货再退款时才填写") }),
], ({ refund, verdict, returnAddress }) =>
  orAskApproval(thenRedraw(post(stepPath(order, "dispute/decision"), { refund: fen(refund), verdict, returnAddress: returnAddress?.trim() || undefined })),
    { action: "refund", subject: order.id, amount: fen(refund), reason: verdict }), ".primary");

// The photos need the user's token, so the page fetches them itself.
async function evidence(order, signal) {
  const { items } = await get(path(order, "evidence"));
  const image = (id, size, alt) => {
    const element = h("img.photo", { alt });
    getFile(path(order, `evidence/${id}`), { size }).then(async (reply) => {
      const url = URL.createObjectURL(await reply.blob());
      element.src = url;
      signal.addEventListener("abort", () => URL.revokeObjectURL(url));
    }).catch((error) => toast(explain(error)));
    return element;
  };
  const mayDelete = hasRole("operator") && ![order.buyer, order.seller].includes(me().id);
  const tile = ({ id, owner }) => {
    const name = owner === order.buyer ? t("The buyer's photo", "买家凭证") : owner === order.seller ? t("The seller's photo", "卖家凭证") : t("An operator's photo", "平台凭证");
    const enlarge = () => {
      const dialog = h("dialog.modal.evidence", { "aria-label": name, onclose: () => dialog.remove() },
        h("div.stack", image(id, "large", name), action(t("Close", "关闭"), () => dialog.close())));
      document.body.appendChild(dialog).showModal();
    };
    return h("div", h("button.evidence", { type: "button", onclick: enlarge }, image(id, "small", name)), h("div.spread", h("small", name),
      mayDelete && confirmedAction(t("Delete", "删除"), name, () => remove(path(order, `evidence/${id}`)).then(redraw), ".link")));
  };
  return items.length > 0 && h("div.photo-tiles", items.map(tile));
}

export async function disputePanel(order, signal) {
  const { dispute } = order;
  return panel(t("Refund", "退款与售后"), facts([
    [t("State", "进度"), requestText(order)],
    [t("Kind", "售后类型"), dispute.return ? t("Return and refund", "退货退款") : t("Refund only", "仅退款")],
    [t("Requested", "申请时间"), time(dispute.openedAt)],
    dispute.reason && [t("Reason", "申请原因"), dispute.reason],
    isDisputed(order) && [t("Asked for", "申请金额"), yuan(asked(order))],
    dispute.returnAddress && [t("Return to", "退货地址"), dispute.returnAddress],
    dispute.returnTracking && [t("Return parcel", "退货单号"), `${dispute.returnCarrier} ${dispute.returnTracking}`],
    dispute.reply && [t("Seller's reply", "卖家说明"), dispute.reply],
    dispute.verdict && [t("Decision", "平台意见"), dispute.verdict],
    dispute.refund && [t("Amount", "退款金额"), yuan(dispute.refund)],
  ]), await evidence(order, signal));
}
