// Buying in a sheet over the page, so that a show's video plays on: variant and quantity, then
// address and payment. The first step goes to the edge, and only a winner calls the market.

import { addressPicker, chosenAddress } from "./addresses.js";
import { Problem, get, me, post, put, signInLink } from "./api.js";
import { addToCart } from "./cart-goods.js";
import { action, explain, facts, field, fill, form, go, h, t, toast, yuan } from "./dom.js";
import { reserve } from "./inbox.js";
import { photo } from "./photos.js";
import { choicesOf, salePrice, shippingFee, shippingNote, shippingPromise } from "./sale-terms.js";
import { pay, providerName, providers } from "./top-up.js";
import { minutes, setText } from "./ui.js";

const DRAW_MS = 100;
const DOUBLE_TAP_MS = 600;
const OUTCOMES = {
  soldout: t("Sold out. Units that are not paid for come back.", "已抢光，有人未付款时还有机会"),
  early: t("The sale has not started yet.", "还没开抢，请稍等"),
  limit: t("That is more than one person may buy.", "超过了限购数量"),
  ended: t("That order has ended. Please try again.", "该订单已关闭，请重新下单"),
  closed: t("The sale has ended.", "活动已结束"),
  denied: t("You cannot take part in this sale. It may be for verified accounts only.", "你暂时无法参加此活动，请先在“我的”页面确认账号已验证"),
};

export const outcomeProblem = (outcome) => new Problem(409, { detail: OUTCOMES[outcome] ?? t("Please try again.", "人太多了，请再试一次") });

const maxQuantity = (sale, choice) => (sale.draw ? 1 : Math.min(sale.limit, choice.units));
export const hasChoices = (sale) => Boolean(sale.variants) || maxQuantity(sale, sale) > 1;

// One sheet is open at a time. `show(title, …)` replaces its content.
export function openSheet() {
  document.querySelector("dialog.sheet")?.close();
  const openedAt = Date.now();
  // The second tap of a double tap lands on the sheet or its backdrop.
  const isDoubleTap = ({ detail }) => detail > 1 && Date.now() - openedAt < DOUBLE_TAP_MS;
  const dialog = h("dialog.sheet", { onclose: () => dialog.remove(), onclick: ({ target }) => target === dialog && dialog.close() });
  dialog.addEventListener("click", (event) => isDoubleTap(event) && (event.preventDefault(), event.stopPropagation()), true);
  document.body.appendChild(dialog).showModal();
  const close = () => dialog.close();
  const show = (title, ...content) => {
    const heading = h("h2", { tabindex: -1 }, title);
    fill(dialog, h("div.stack", h("div.spread", heading, h("button.close", { "aria-label": t("Close", "关闭"), onclick: close }, "×")), content));
    dialog.ariaLabel = title;
    heading.focus();
  };
  return { dialog, close, show };
}

const summary = (picture, title, ...lines) => h("div.media", photo(picture, ""), h("div", h("h3", title), lines));

// The edge, for a page outside a room. It has no announcements, so it learns by trying.
const edgeCounter = () => ({ poolOf: () => undefined, reserve });

// The first step. `counter` has `reserve(sku, qty)`, and `poolOf(sku)`, which gives the `state` of
// a SKU and the `waitMs` until it opens if they are known. `onChange` is that of `showReservation`.
export function chooseAndBuy(sale, counter, onChange) {
  const [sheet, choices] = [openSheet(), choicesOf(sale)];
  let [choice, quantity] = [choices.length === 1 ? choices[0] : undefined, 1];
  const [heading, amount, total] = [h("div"), h("output", { "aria-label": t("Quantity", "数量") }), h("p.spread")];
  const step = (label, sign, change) => h("button", { type: "button", "aria-label": label, onclick: () => draw(quantity + change) }, sign);
  const [fewer, more] = [step(t("Fewer", "减少"), "−", -1), step(t("More", "增加"), "+", 1)];
  const chips = (sale.variants ?? []).map((one) => [one, h("label.option",
    h("input", { type: "radio", name: "variant", checked: one === choice, onchange: () => ((choice = one), draw(quantity)) }), one.name, h("small"))]);
  const buy = h("button.primary");

  function draw(wanted) {
    const most = maxQuantity(sale, choice ?? sale);
    quantity = Math.max(1, Math.min(wanted, most));
    for (const [one, chip] of chips) chip.classList.toggle("chosen", one === choice);
    [fewer.disabled, more.disabled] = [quantity === 1, quantity === most];
    const price = (choice ?? sale).price * quantity;
    const fee = shippingFee(sale, price);
    fill(heading, summary(sale.photo, sale.title, salePrice(choice ?? sale), h("div", h("small", `${shippingNote(sale)} · `), shippingPromise())));
    fill(amount, quantity);
    fill(total, h("span.muted", fee ? t(`Total, with ${yuan(fee)} for shipping`, `合计（含运费 ${yuan(fee)}）`) : t("Total", "合计")), h("strong", yuan(price + fee)));
    fill(element.querySelector(":scope > .error"));
  }

  function drawStock() {
    if (!element.isConnected) return clearInterval(timer);
    for (const [one, chip] of chips) setText(chip.lastChild, counter.poolOf(one.sku)?.state === "soldout" ? t("Sold out", "已抢光") : "");
    const { state, waitMs } = counter.poolOf((choice ?? sale).sku) ?? {};
    const obstacle = waitMs > 0 ? t(`In ${minutes(waitMs)}`, `${minutes(waitMs)} 开抢`)
      : state === "closed" ? t("Ended", "已结束") : choice && state === "soldout" && t("Sold out", "已抢光");
    setText(buy, obstacle || (sale.draw ? t("Enter the draw", "报名抽签") : t("Buy now", "立即购买")));
    buy.disabled = Boolean(obstacle);
  }

  async function submit({ intent }) {
    if (!choice) throw new Problem(400, { detail: t("Choose one of the options first.", "请先选择规格") });
    if (intent === "cart") {
      await putInCart(sale, choice, quantity);
      return sheet.close();
    }
    const result = await counter.reserve(choice.sku, quantity);
    if (result.outcome === "entered") return sheet.close();
    if (result.outcome === "limit" && !result.order) {
      // The edge does not name an order of another variant.
      const { items } = await get("/v1/orders", { role: "buyer", state: "reserved" });
      const unpaid = items.find((one) => one.sale === sale.id);
      if (unpaid) return showUnpaid(unpaid, sheet, () => (onChange?.(), chooseAndBuy(sale, counter, onChange)));
    }
    return continueWith(result, onChange, sheet);
  }

  const element = form("form.stack", submit, heading,
    chips.length > 0 && h("fieldset.options", h("legend", t("Options", "规格")), chips.map(([, chip]) => chip)),
    h("div.spread", h("div", h("b", t("Quantity", "数量")), " ", h("small", t(`${sale.limit} for each buyer`, `每人限购 ${sale.limit} 件`))),
      h("div.stepper", fewer, amount, more)),
    total, h("div.sheet-buttons", buy, sale.product && !sale.draw && h("button.cart", { name: "intent", value: "cart" }, t("Add to cart", "加入购物车"))));
  sheet.show(t("Your choice", "选择商品"), element);
  const timer = setInterval(drawStock, DRAW_MS);
  draw(1);
  drawStock();
}

function showUnpaid(order, sheet, onCancelled) {
  const cancel = () => post(`/v1/orders/${order.id}/cancellation`).then(onCancelled);
  sheet.show(t("You have an unpaid order", "你有一笔订单未付款"),
    summary(order.item?.photos?.[0], order.title, h("p.muted", [order.variant, `× ${order.quantity}`].filter(Boolean).join(" "))),
    h("p", { role: "alert" }, t(`Order ${order.id} counts towards your limit.`, `订单 ${order.id} 占用了限购数量。`)),
    h("div.sheet-buttons", action(t("Cancel it and choose again", "取消它并重选"), cancel, ".primary"),
      h("a.button", { href: `#/orders/${order.id}` }, t("See the order", "查看订单"))));
}

async function putInCart(sale, choice, quantity) {
  await addToCart(sale, choice, quantity);
  toast(t("It is in your cart.", "已加入购物车"));
}

// Goes on to the payment after the edge's reply, or throws why there is nothing to pay.
async function continueWith(result, onChange, sheet) {
  // The outcome "limit" names an order that this buyer holds already, which may be unpaid.
  const isHeld = result.order && result.outcome !== "ended" && (result.outcome !== "limit" || (await claim(result)).state === "reserved");
  if (!isHeld) throw outcomeProblem(result.outcome);
  // A buyer who closed the sheet while the edge was busy must still learn of the reservation.
  return showReservation(result, onChange, sheet?.dialog.open ? sheet : undefined);
}

// Resolves to the shop's order for a reservation on the edge. It can be repeated.
export const claim = ({ order }) => put(`/v1/reservations/${order}`);

// The second step. `onChange(reservation)` is called with the reservation while it waits for its
// payment, and without one when that is over.
export async function showReservation(reservation, onChange = () => {}, sheet = openSheet()) {
  onChange(reservation);
  sheet.show(t("Placing your order…", "正在下单…"));
  try {
    const order = await claim(reservation);
    const finish = () => (onChange(), showEnd(order.id, sheet, true));
    if (order.state === "reserved") return sheet.show(t("Confirm your order", "确认订单"), await paymentForm(order, finish));
    onChange();
    return showEnd(order.id, sheet, Boolean(order.shipment));
  } catch (error) {
    if (error.status === undefined) throw error;
    const isFinal = [403, 404, 409].includes(error.status);
    if (isFinal) onChange();
    return sheet.show(t("No order was placed", "下单未成功"), h("p", { role: "alert" }, explain(error)),
      error.kind === "unverified" && h("a.button.primary", { href: "#/account" }, t("Account", "去验证")),
      !isFinal && action(t("Try again", "重试"), () => showReservation(reservation, onChange, sheet), ".primary"));
  }
}

async function paymentForm(order, onPaid) {
  const [{ balance }, names, picker] = await Promise.all([get("/v1/me/wallet"), providers(), order.product && addressPicker()]);
  const wallet = ["", t(`Wallet (${yuan(balance)})`, `钱包余额（${yuan(balance)}）`)];
  const ways = [...(balance >= order.deposit || !names.length ? [wallet] : []), ...names.map((name) => [name, providerName(name)])];
  const submit = async (values) => {
    const address = order.product && (await chosenAddress(values));
    if (!values.provider) await post(`/v1/orders/${order.id}/payment`, { address });
    else if (!(await pay({ provider: values.provider, orders: [order.id], address }))) return;
    onPaid();
  };
  const until = order.expiresAt && new Date(order.expiresAt).toTimeString().slice(0, 5);
  const amount = yuan(order.deposit);
  return form("form.stack", submit,
    summary(order.item?.photos?.[0], order.title, h("p.muted", [order.variant, `× ${order.quantity}`].filter(Boolean).join(" ")),
      until && h("small.countdown", t(`Reserved for you until ${until}`, `已为你保留，请在 ${until} 前付款`))),
    picker, field(t("Pay with", "支付方式"), "provider", { options: ways }),
    facts([
      order.listing && [t("Price", "总价"), yuan(order.price)],
      [order.listing ? t("Deposit", "定金") : order.shipping ? t(`Total, with ${yuan(order.shipping)} for shipping`, `合计（含运费 ${yuan(order.shipping)}）`) : t("Total", "合计"),
        h("strong", amount)],
    ]),
    h("div.sheet-buttons", h("button.primary", order.listing ? t("Pay the deposit", "支付定金") : t("Pay now", "立即付款"))));
}

function showEnd(id, sheet, isPaid) {
  const isInRoom = Boolean(document.querySelector(".theatre"));
  sheet.show(isPaid ? t("Paid", "付款成功") : t("This order is no longer open", "订单已关闭"),
    isPaid && h("p.muted", t("We hold the money until you confirm receipt.", "款项由平台担保，确认收货后才会打给卖家。")),
    h("div.sheet-buttons", h("button.primary", { onclick: sheet.close }, isInRoom ? t("Back to the show", "继续看直播") : t("Go on shopping", "继续逛逛")),
      h("a.button", { href: `#/orders/${id}` }, t("See the order", "查看订单"))));
}

// The buttons of a product's page. They skip the first step if there is nothing to choose.
export function buyButtons(sale) {
  const counter = edgeCounter();
  const button = (label, run, style) => action(label, () => (!me() ? go(signInLink()) : hasChoices(sale) ? chooseAndBuy(sale, counter) : run()), style);
  return h("div.pair.buy-buttons", button(t("Add to cart", "加入购物车"), () => putInCart(sale, sale, 1), ".cart"),
    button(t("Buy now", "马上抢"), async () => continueWith(await counter.reserve(sale.sku, 1)), ".primary"));
}
