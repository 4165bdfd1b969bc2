// The goods in the cart, their checkout, and the page that pays its orders at once.

import { addressPicker, chosenAddress } from "./addresses.js";
import { get, nameOf, post, put, remove, withQuery } from "./api.js";
import { action, badge, confirmedAction, explain, facts, field, fill, form, go, h, panel, redraw, t, time, toast, yuan } from "./dom.js";
import { orderBadge } from "./orders.js";
import { photo } from "./photos.js";
import { shippingFee, shippingNote, shippingPromise } from "./sale-terms.js";
import { pay, postOnce, providerName, providers } from "./top-up.js";

// The lines that the buyer has left out of the next checkout.
const unticked = new Set();

const STALE = ["changed", "not-on-sale", "sold-out"];

const keyOf = ({ sale, variant }) => `${sale} ${variant}`;
const sum = (items, amount) => items.reduce((total, item) => total + amount(item), 0);
const goodsFen = (lines) => sum(lines, (line) => line.price * line.quantity);
const bySeller = (lines) => [...new Set(lines.map(({ seller }) => seller))].map((id) => lines.filter(({ seller }) => seller === id));
// As the market charges it: the highest fee that the whole parcel's goods do not waive.
const parcelFee = (lines) => Math.max(0, ...lines.map((line) => shippingFee(line, goodsFen(lines))));
const removeLine = ({ sale, variant }) => remove(withQuery(`/v1/cart/goods/${sale}`, { variant }));

// If a line's sale has ended and another has the goods, the page shows that one's terms. The cart
// keeps the line that was `replaced` until the buyer acts on the new one.
const current = ({ successor, ...line }) => (successor ? {
  ...line, state: "started", change: undefined, opensAt: undefined, freeShippingFrom: undefined, ...successor,
  quantity: Math.min(line.quantity, successor.limit), replaced: line,
} : line);

async function setQuantity({ sale, variant, replaced }, quantity) {
  await put(`/v1/cart/goods/${sale}`, { variant, quantity });
  if (replaced) await removeLine(replaced);
}

// Adds to what the cart has of this choice already.
export async function addToCart(sale, choice, quantity) {
  const line = { sale: sale.id, variant: sale.variants && choice.id };
  const known = (await get("/v1/cart")).goods.map(current).find((one) => keyOf(one) === keyOf(line));
  unticked.delete(keyOf(line));
  return setQuantity(known ?? line, quantity + (known?.quantity ?? 0));
}

function obstacle({ state, change, available, quantity }) {
  if (change === "withdrawn") return t("Withdrawn", "已下架");
  if (change === "repriced") return t("Repriced, not on sale now", "已调价，暂未开售");
  if (state === "ended") return t("The sale has ended", "活动已结束");
  if (state === "ready") return t("Coming soon", "即将开售");
  if (!available) return t("Sold out", "已抢光");
  return available < quantity && t(`Only ${available} left`, `仅剩 ${available} 件`);
}

function changeMark({ price, replaced }) {
  if (!replaced) return undefined;
  const [was, by] = [yuan(replaced.price), yuan(Math.abs(price - replaced.price))];
  if (price > replaced.price) return h("p", badge("pending", t(`Up ${by} from ${was}`, `比加入时涨 ${by}，原 ${was}`)));
  return price < replaced.price && h("p", badge("available", t(`Down ${by} from ${was}`, `比加入时降 ${by}，原 ${was}`)));
}

// Says why the total is not what the buyer may remember.
function changesNote(lines) {
  const gone = lines.filter(({ state }) => state === "ended").length;
  const repriced = lines.filter(({ price, replaced }) => replaced && replaced.price !== price).length;
  return gone + repriced > 0 && h("div.note.cart-changes", { role: "note" },
    gone > 0 && h("p", t(`No longer on sale, and not in the total: ${gone}.`, `${gone} 种商品已失效，未计入合计`)),
    repriced > 0 && h("p", t(`At a new price: ${repriced}.`, `${repriced} 种商品价格有变动，已按现价计算`)));
}

const variantName = (name) => name && h("small", name);

function row(line, onTick) {
  const [problem, { quantity, available }] = [obstacle(line), line];
  const step = (label, sign, next) => form("form.action", () => setQuantity(line, next).then(redraw),
    h("button", { "aria-label": label, disabled: next < 1 || next > Math.min(line.limit, available) }, sign));
  const onchange = ({ target }) => {
    unticked[target.checked ? "delete" : "add"](keyOf(line));
    onTick();
  };
  return h(line.state === "ended" ? "li.cart-line.ended" : "li.cart-line",
    h("input", {
      type: "checkbox", "aria-label": `${line.title} ${line.variantName ?? ""}`, disabled: Boolean(problem),
      checked: !problem && !unticked.has(keyOf(line)), onchange,
    }),
    h("div.media", photo(line.photo, ""), h("div",
      h("h3", h("a", { href: `#/products/${line.product}` }, line.title)), variantName(line.variantName),
      h("p.price", h("strong", yuan(line.price)), problem && badge("rejected", problem)), changeMark(line),
      h("small", line.opensAt > Date.now() ? t(`Opens ${time(line.opensAt)}`, `${time(line.opensAt)} 开抢`) : shippingNote(line)))),
    h("div.spread",
      h("div.stepper", step(t("Fewer", "减少"), "−", Math.min(quantity - 1, available)), h("output", quantity), step(t("More", "增加"), "+", quantity + 1)),
      action(t("Remove", "移除"), () => removeLine(line.replaced ?? line).then(redraw))));
}

const totals = (goods, shipping) => facts([
  [t("Goods", "商品金额"), yuan(goods)],
  [t("Shipping", "运费"), shipping ? yuan(shipping) : t("Free", "包邮")],
  [t("Total", "合计"), h("strong", yuan(goods + shipping))],
]);

// Takes the error of a checkout. If the page was out of date, it shows the cart as it is now.
export function showChanges(error) {
  if (!STALE.includes(error.kind)) throw error;
  toast(error.kind === "sold-out" ? explain(error)
    : t("Your cart has changed, so nothing was ordered. Check it and try again.", "购物车有变动，尚未下单，请核对后重新结算"));
  redraw();
}

export async function goodsCart(stored) {
  const lines = stored.map(current);
  const [summary, send] = [h("div"), postOnce("/v1/checkouts")];
  const drawSummary = () => {
    const chosen = lines.filter((line) => !obstacle(line) && !unticked.has(keyOf(line)));
    const [goods, shipping] = [goodsFen(chosen), sum(bySeller(chosen), parcelFee)];
    const submit = async () => {
      const reply = await send({ goods: chosen.map(({ sale, variant, quantity }) => ({ sale, variant, quantity })), total: goods + shipping })
        .catch(showChanges);
      if (!reply) return;
      await Promise.allSettled(chosen.filter(({ replaced }) => replaced).map(({ replaced }) => removeLine(replaced)));
      go(`#/checkouts/${reply.orders[0].checkout}`);
    };
    fill(summary, form("form.stack", submit, changesNote(lines), totals(goods, shipping),
      h("button.primary", { disabled: !chosen.length }, t("Check out", "去结算")),
      h("small", t("The cart reserves nothing. Checking out does, and you pay next.", "加入购物车不保留库存，结算后为你保留，下一步付款。"))));
  };
  drawSummary();
  const parcels = await Promise.all(bySeller(lines).map(async (parcel) =>
    panel(await nameOf(parcel[0].seller), h("ul.list", parcel.map((line) => row(line, drawSummary))))));
  return h("div.sidebar-right", h("div.stack", parcels), panel(t("Checkout of goods", "商品结算"), summary));
}

const orderRow = (order) => h("li.media", photo(order.item?.photos?.[0], ""), h("div",
  h("div.spread", h("h3", h("a", { href: `#/orders/${order.id}` }, order.title)), orderBadge(order)), variantName(order.variant),
  h("p.price", h("strong", yuan((order.price - order.shipping) / order.quantity)), h("small", `× ${order.quantity}`))));

async function paymentPanel(id, unpaid) {
  const due = sum(unpaid, (order) => order.deposit);
  const [{ balance }, names, picker] = await Promise.all([get("/v1/me/wallet"), providers(), addressPicker()]);
  const ways = [...(balance >= due ? [["", t("Wallet", "钱包余额")]] : []), ...names.map((name) => [name, providerName(name)])];
  const submit = async ({ provider, ...values }) => {
    const address = await chosenAddress(values);
    await (provider ? pay({ provider, orders: unpaid.map((order) => order.id), address }) : post(`/v1/checkouts/${id}/payment`, { address }));
    redraw();
  };
  const until = time(Math.min(...unpaid.map((order) => order.expiresAt)));
  return panel(t("Payment", "付款"), form("form.stack", submit, picker,
    h("p.note", t(`${yuan(due)} to pay by ${until}. Your wallet has ${yuan(balance)}.`, `应付 ${yuan(due)}，请在 ${until} 前付款。钱包余额 ${yuan(balance)}`)),
    names.length > 0 && field(t("Pay with", "支付方式"), "provider", { options: ways }),
    h("button.primary", t("Pay now", "立即付款")),
    shippingPromise(),
    h("small", t("We hold the money until you confirm receipt.", "款项由平台担保，确认收货后才会打给卖家。"))));
}

export async function checkout(id) {
  const { orders } = await get(`/v1/checkouts/${id}`);
  const unpaid = orders.filter(({ state }) => state === "reserved");
  const shipping = sum(orders, (order) => order.shipping);
  const cancel = async () => {
    for (const order of unpaid) await post(`/v1/orders/${order.id}/cancellation`);
    redraw();
  };
  return [h("h1", unpaid.length ? t("Pay your orders", "订单付款") : t("Your orders", "本次订单")), h("div.stack.column",
    h("div.panel.stack", h("ul.list", orders.map(orderRow)), totals(sum(orders, (order) => order.price) - shipping, shipping)),
    unpaid.length > 0 && (await paymentPanel(id, unpaid)),
    h("div.buttons.end", unpaid.length
      ? confirmedAction(t("Cancel the orders", "取消订单"), t("The units go on sale again.", "取消后，商品将不再为你保留。"), cancel)
      : h("a.button", { href: "#/orders" }, t("All orders", "我的订单"))))];
}
