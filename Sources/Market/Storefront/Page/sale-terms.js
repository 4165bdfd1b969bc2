// A sale's price, variants and shipping, as the pages of buyers and sellers show them.

import { Problem, getPublic } from "./api.js";
import { confirmDialog, fen, fill, h, integer, moneyField, numberField, t, yuan } from "./dom.js";
import { photo } from "./photos.js";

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

// A slipped digit gives a tenth of the price, and a real offer is rarely below this share of it.
const LOW_SHARE = 0.3;

// Asks before a sale far below the item's own price, since buyers keep what they get at that price.
// `terms` has the API's `price` and `units`, or its `variants`. Rejects if the seller goes back.
export async function confirmLowPrices(item, terms) {
  const low = (terms.variants ?? [terms]).map((lot) => ({ ...lot, own: item.variants?.find(({ id }) => id === lot.id) ?? item }))
    .filter(({ price, own }) => price > 0 && price < own.price * LOW_SHARE);
  if (!low.length) return;
  const lossFen = low.reduce((sum, { price, units, own }) => sum + (own.price - price) * units, 0);
  const isConfirmed = await confirmDialog(t("Is this price right?", "价格远低于原价，确认没填错？"), [
    low.map(({ price, units, own }) => h("div", [item.title, own.name].filter(Boolean).join(" · "), ` × ${units}`, salePrice({ price, listPrice: own.price }))),
    h("p.note", t(`Sold out, it brings ${yuan(lossFen)} less than at the full price. Viewers can buy it all within seconds.`,
      `全部售出将比原价少收 ${yuan(lossFen)}。开抢后可能几秒内就被抢光。`)),
  ], t("Sell at this price", "按此价格出售"));
  if (isConfirmed) return;
  throw new Problem(400, { detail: t("Check this price.", "请核对价格"), field: low[0].id ? `price-${low[0].id}` : "price" });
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
