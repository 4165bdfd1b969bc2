// A seller's products, sales, and invitations to the weekly offers.

import { get, hasRole, post, put, remove } from "./api.js";
import {
  action, badge, confirmedAction, empty, facts, fen, field, h, integer, moneyField, numberField, pagedList, redraw, section, t, time, yuan,
} from "./dom.js";
import { offerHeading } from "./offers.js";
import { photoPicker } from "./photos.js";
import { reviewNote, withHeldEdit } from "./product-review.js";
import { withdrawButton } from "./products.js";
import { confirmLowPrices, saleHeading, shippingNote, variantLots, variantSaleFields } from "./sale-terms.js";

const STATES = { ready: ["pending", t("Not started", "待开售")], started: ["published", t("Started", "已开售")], ended: ["ended", t("Ended", "已结束")] };

const MAX_VARIANTS = 30;

const priceField = (price) => moneyField(t("Price (¥)", "价格（元）"), "price", { required: true, value: price && price / 100 });
const start = (sale) => post(`/v1/sales/${sale.id}/start`, {}).finally(redraw);

// Sales may have changed the stock since the page was drawn, so it is sent only if it was edited.
const editedStock = (text, old) => (integer(text) === old?.stock ? undefined : integer(text));

// The price and the stock: the product's own, or a row for each variant. `read(values)` gives the API's fields.
function offerFields(old) {
  const own = h("fieldset.plain.pair", priceField(old.price),
    numberField(t("Stock", "库存"), "stock", { required: true, value: old.variants?.length ? undefined : old.stock }));
  const list = h("div.stack.variants");
  const rows = new Map();
  const arrange = () => {
    // An error of the API names its field by the row's place.
    [...rows.keys()].forEach((row, index) => {
      for (const input of row.querySelectorAll("input")) input.name = `variants[${index}].${input.name.split(".").at(-1)}`;
    });
    own.disabled = rows.size > 0;
    more.hidden = rows.size >= MAX_VARIANTS;
  };
  const add = (variant) => {
    const drop = () => {
      rows.delete(row);
      row.remove();
      arrange();
    };
    const row = list.appendChild(h("div.variant-row",
      field(t("Variant", "规格"), "name", { required: true, maxlength: 40, value: variant.name, placeholder: t("Red, M", "红色 M") }),
      priceField(variant.price), numberField(t("Stock", "库存"), "stock", { required: true, value: variant.stock }),
      h("button.link", { type: "button", onclick: drop }, t("Delete", "删除"))));
    rows.set(row, variant);
    arrange();
    return row;
  };
  const addNext = () => {
    const price = fen([...(rows.size ? list : own).querySelectorAll("[name$=price]")].at(-1).value);
    add({ price: price || undefined }).querySelector("input").focus();
  };
  const more = h("button", { type: "button", onclick: addNext }, t("Add a size or colour", "添加规格（尺码、颜色）"));
  old.variants?.forEach(add);
  const read = (values) => ({
    price: fen(values.price),
    stock: editedStock(values.stock, old.variants?.length ? undefined : old),
    variants: [...rows.values()].map((known, index) => {
      const value = (name) => values[`variants[${index}].${name}`];
      return { id: known.id, name: value("name"), price: fen(value("price")), stock: editedStock(value("stock"), known) };
    }),
  });
  return { nodes: [own, list, more], read };
}

function editor(label, old, save, style) {
  const [picker, offer] = [photoPicker(old.photos), offerFields(old)];
  const optionalMoney = (text, name, placeholder) => moneyField(text, name, { value: old[name] ? old[name] / 100 : undefined, placeholder });
  return confirmedAction(label, [
    field(t("Title", "商品名称"), "title", { required: true, value: old.title }),
    field(t("Description", "商品详情"), "description", { tag: "textarea", rows: 3, value: old.description }),
    offer.nodes,
    h("div.pair", optionalMoney(t("Shipping fee (¥)", "运费（元）"), "shipping", t("Free", "包邮")),
      optionalMoney(t("Free from (¥)", "满额包邮（元）"), "freeShippingFrom", t("Never", "不设置"))),
    picker,
    old.id && h("small", t("A sale ends if you change its price, one of its variants, or the shipping.", "修改在售规格的名称、价格或运费，会结束相关活动；修改商品名称、详情、图片和库存则不会。")),
  ], (values) => save({
    title: values.title, description: values.description, photos: picker.ids, ...offer.read(values),
    shipping: fen(values.shipping) ?? 0, freeShippingFrom: fen(values.freeShippingFrom) || undefined,
  }).then(redraw), style);
}

function saleButton(product) {
  const hasVariants = product.variants.length > 0;
  const limit = numberField(t("For each buyer", "每人限购"), "limit", { required: true, value: 1, hint: hasVariants && t("Over all variants.", "所有规格合计") });
  const lots = (values) => (hasVariants ? { variants: variantLots(product, values) } : { price: fen(values.price), units: integer(values.units) });
  const submit = async (values) => {
    await confirmLowPrices(product, lots(values));
    await start(await post("/v1/sales", { product: product.id, ...lots(values), limit: integer(values.limit) }));
  };
  return confirmedAction(t("Put on sale", "开售"),
    hasVariants ? [variantSaleFields(product), limit]
      : [priceField(product.price), h("div.pair", numberField(t("Units", "数量"), "units", { required: true, value: product.stock }), limit)],
    submit, ".primary");
}

const variantCounts = (variants, name) => variants?.length > 0 && h("p.muted", variants.map((one) => `${one.name} × ${one[name]}`).join(" · "));

const productRow = (one) => h("li.panel.stack",
  saleHeading({ ...one, product: one.id, photo: one.photos[0] }, h("small", t(`${one.stock} in stock`, `库存 ${one.stock} 件`), ` · ${shippingNote(one)}`)),
  variantCounts(one.variants, "stock"), reviewNote(one),
  h("div.buttons.end", withdrawButton(one.id, location.hash), editor(t("Edit", "编辑"), withHeldEdit(one), (body) => put(`/v1/products/${one.id}`, body)),
    one.state === "published" && one.stock > 0 && saleButton(one)));

const saleRow = (sale) => h("li.panel.stack", saleHeading(sale, badge(...STATES[sale.state])), variantCounts(sale.variants, "units"),
  facts([
    sale.opensAt && [t("Opens", "开抢时间"), time(sale.opensAt)],
    [t("Paid, unpaid, all units", "已付 / 待付 / 总量"), `${sale.paid} / ${sale.reserved} / ${sale.units}`],
    [t("Revenue, less refunds", "成交额（已扣退款）"), yuan(sale.revenue)], [t("Refunded", "已退款"), yuan(sale.refunded)],
  ]),
  sale.state !== "ended" && h("div.buttons.end",
    confirmedAction(t("End the sale", "结束活动"), t("Unsold units go back to the stock.", "未售出的数量将退回库存。"),
      () => remove(`/v1/sales/${sale.id}`).then(redraw)),
    sale.state === "ready" && action(t("Start", "立即开抢"), () => start(sale), ".primary")));

function invitationRow(offer) {
  const path = `/v1/offers/${offer.id}/consent`;
  return h("li.panel.stack", offerHeading(offer), h("div.buttons.end",
    action(t("Decline", "不参加"), () => remove(path).then(redraw)),
    confirmedAction(t("Agree", "同意参加"),
      t(`From now on the car is kept for next week's offer at ${yuan(offer.price)}.`, `同意后，该车将留作下周特价，以 ${yuan(offer.price)} 出售。`),
      () => put(path).then(redraw), ".primary")));
}

export async function myProducts() {
  const title = h("h1", t("My products", "商品管理"));
  if (!hasRole("seller")) return [title, empty(h("a", { href: "#/studio" }, t("Apply to be a host, and sell your goods.", "申请成为主播，即可发布商品")))];
  const [offers, products, sales] = await Promise.all([
    get("/v1/me/offers"), pagedList("/v1/me/products", productRow, t("You have no products yet.", "还没有商品")),
    pagedList("/v1/me/sales", saleRow, t("You have no sales yet.", "还没有活动")),
  ]);
  const invitations = offers.items.filter(({ valid, sale }) => valid && !sale);
  return [
    h("div.spread.column", title, editor(t("Add a product", "发布商品"), {}, (body) => post("/v1/products", body), ".primary")),
    h("div.stack.column", invitations.length > 0 && section(t("Invitations to weekly offers", "特价邀请"), h("ul.list", invitations.map(invitationRow))),
      section(t("Products", "我的商品"), products), section(t("Sales", "销售活动"), sales)),
  ];
}
