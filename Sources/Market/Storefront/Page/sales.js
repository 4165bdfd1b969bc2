// A sale with its countdown and its button. The tap goes to the edge; only a winner calls the market.

import { Problem, getPublic, me, signInLink } from "./api.js";
import { buyButtons, outcomeProblem } from "./buy.js";
import { action, fen, fill, go, h, integer, moneyField, numberField, t, yuan } from "./dom.js";
import { reserve } from "./inbox.js";
import { photo } from "./photos.js";

const DAY_SECONDS = 86_400;

export const itemLink = (sale) => (sale.product ? `#/products/${sale.product}` : `#/cars/${sale.listing}`);
export const salePrice = ({ price, listPrice, variants }) => {
  const amount = variants?.some((one) => one.price > price) ? t(`from ${yuan(price)}`, `${yuan(price)} 起`) : yuan(price);
  return h("p.price", h("strong", amount), price < listPrice && h("s", yuan(listPrice)));
};
export const saleHeading = (sale, ...more) =>
  h("div.media", photo(sale.photo, ""), h("div", h("h3", h("a", { href: itemLink(sale) }, sale.title)), salePrice(sale), more));

// What a buyer can choose in a sale. Each has a `sku`, a `price`, a `listPrice` and `units`.
export const choicesOf = (sale) => sale.variants ?? [sale];

// These take a product, a sale or a line of the cart.
export const shippingFee = ({ shipping = 0, freeShippingFrom = Infinity }, goodsFen) => (goodsFen >= freeShippingFrom ? 0 : shipping);
export function shippingNote({ shipping, freeShippingFrom: from }) {
  if (!shipping) return t("Free shipping", "包邮");
  return t(`Shipping ${yuan(shipping)}`, `运费 ${yuan(shipping)}`) + (from ? t(`, free from ${yuan(from)}`, `，满 ${yuan(from)} 包邮`) : "");
}

// The seller's fields for a new sale of a product with variants. `variantLots` reads them.
export const variantSaleFields = ({ variants }) => variants.filter(({ stock }) => stock > 0).map(({ id, name, price, stock }) =>
  h("div.pair", moneyField(t(`${name}: price (¥)`, `${name} 价格（元）`), `price-${id}`, { required: true, value: price / 100 }),
    numberField(t(`${name}: units`, `${name} 数量`), `units-${id}`, { value: stock, hint: t(`${stock} in stock`, `库存 ${stock} 件`) })));

export function variantLots({ variants }, values) {
  const lots = variants.map(({ id }) => ({ id, units: integer(values[`units-${id}`]), price: fen(values[`price-${id}`]) })).filter(({ units }) => units);
  if (!lots.length) throw new Problem(400, { detail: t("Enter the units of at least one variant that is in stock.", "请至少为一个有库存的规格填写数量") });
  return lots;
}

function timeUntil(ms) {
  const seconds = Math.ceil((ms - Date.now()) / 1000);
  const days = Math.floor(seconds / DAY_SECONDS);
  return (days ? t(`${days} d `, `${days}天 `) : "") + new Date(seconds * 1000).toISOString().slice(11, 19);
}

function countdown({ opensAt, closesAt }) {
  const element = h("small.countdown", { role: "timer" });
  const draw = () => fill(element, opensAt > Date.now()
    ? t(`Starts in ${timeUntil(opensAt)}`, `距开抢 ${timeUntil(opensAt)}`)
    : closesAt > Date.now() ? t(`Ends in ${timeUntil(closesAt)}`, `距结束 ${timeUntil(closesAt)}`) : "");
  // The page may wait for other replies before it is shown.
  const shownBy = Date.now() + 30_000;
  const timer = setInterval(() => (element.isConnected || Date.now() < shownBy ? draw() : clearInterval(timer)), 250);
  return draw();
}

// The button is not disabled during the countdown: the edge's clock decides, not the phone's.
function buyButton(sale) {
  if (sale.room) return h("a.button.primary", { href: `#/shows/${sale.room.match(/\d+/)}` }, t("Buy in the show", "去直播间抢"));
  if (sale.state === "ready") return h("p.note", t("Coming soon", "即将开售"));
  if (sale.seller === me()?.id) return null;
  if (sale.product) return buyButtons(sale);
  return action(t("Buy now", "马上抢"), async () => {
    if (!me()) return go(signInLink());
    const { outcome, order } = await reserve(sale.sku, 1);
    if (!order) throw outcomeProblem(outcome);
    return go(`#/reservations/${order}`);
  }, ".primary");
}

const terms = (sale) => h("small", t(`${sale.units} on sale, ${sale.limit} for each buyer`, `限量 ${sale.units} 件 · 每人限购 ${sale.limit} 件`),
  sale.product && ` · ${shippingNote(sale)}`);

export const saleRow = (sale) => h("li.panel.stack", saleHeading(sale, terms(sale)), countdown(sale), buyButton(sale));

// The sales of `{product}` or `{listing}`, or null if it has none.
export async function salesOf(item) {
  const { items } = await getPublic("/v1/sales", item).catch(() => ({ items: [] }));
  return items.length ? h("ul.list", items.map((sale) => h("li.stack.sale", h("div", salePrice(sale), terms(sale)), countdown(sale), buyButton(sale)))) : null;
}

let periods;

// Says when paid goods are shipped at the latest, as soon as the market has told the page.
export function shippingPromise() {
  const element = h("small");
  (periods ??= getPublic("/v1/order-terms")).then(
    ({ shipDays }) => fill(element, t(`Shipped within ${shipDays} days, or refunded. `, `付款后 ${shipDays} 天内发货，逾期自动退款。`)),
    () => (periods = undefined));
  return element;
}
