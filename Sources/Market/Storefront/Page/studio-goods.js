// The goods of a show: their states and stock, and the host's buttons.

import { everyPage, get, hasCars, post, put, remove } from "./api.js";
import {
  action, badge, confirmDialog, confirmedAction, empty, fen, field, fill, h, integer, moneyField, number, numberField, t, toast, yuan,
} from "./dom.js";
import { photo } from "./photos.js";
import { choicesOf, confirmLowPrices, salePrice, variantLots, variantSaleFields } from "./sale-terms.js";
import { DRAW_SECONDS, FIRST_COME, countdownField, length, meter, onChange, openDialog, toolPanel } from "./studio-parts.js";
import { minutes } from "./ui.js";

// A sale that has just started takes a moment to reach the room.
const ANNOUNCE_MS = 10_000;

const modeField = () => field(t("Who gets it", "抢购方式"), "draw", {
  options: [FIRST_COME, ...DRAW_SECONDS.map((seconds) => [seconds, t(`A draw after ${length(seconds)}`, `抽签购，报名 ${length(seconds)}`)])],
});

async function addSale(show, update) {
  const [products, cars] = await Promise.all([everyPage(get, "/v1/me/products"), hasCars ? everyPage(get, "/v1/me/listings") : []]);
  const choices = (kind, list) => list.filter(({ state }) => state === "published").map((item) => [`${kind} ${item.id}`, item]);
  const items = new Map([...choices("product", products), ...choices("listing", cars)]);
  const title = t("Add goods", "添加商品");
  const link = h("a", { href: "#/my-products" }, t("Publish a new product", "去发布新商品"));
  if (!items.size) return openDialog(title, h("p", t("You have no product that can be sold yet.", "还没有可以上架的商品。")), link);
  const lots = h("div.stack");
  const drawLots = (item) => {
    const limit = numberField(t("Per viewer", "每人限购"), "limit", { placeholder: 1 });
    fill(lots, item.variants?.length ? [variantSaleFields(item), limit] : h("div.triple",
      moneyField(t("Show price (¥)", "直播价（元）"), "price", { placeholder: t("Full price", "原价") }),
      numberField(t("Units", "数量"), "units", { required: true, hint: item.stock >= 0 && t(`${item.stock} in stock`, `库存 ${item.stock} 件`) }), limit));
  };
  const submit = async ({ item: key, units, price, limit, draw, ...values }) => {
    const item = items.get(key);
    const terms = item.variants?.length ? { variants: variantLots(item, values) } : { units: integer(units), price: fen(price) };
    await confirmLowPrices(item, terms);
    await post(`/v1/shows/${show.id}/sales`, { [key.split(" ")[0]]: item.id, ...terms, limit: integer(limit), draw: Number(draw) || undefined });
  };
  drawLots([...items.values()][0]);
  const choice = field(hasCars ? t("Product or car", "商品或车源") : t("Product", "商品"), "item", {
    options: [...items].map(([key, item]) => [key, `${item.title} · ${yuan(item.price)}`]), onchange: ({ target }) => drawLots(items.get(target.value)),
  });
  return await confirmDialog(title, [choice, lots, modeField(), link], t("Put it up", "上架到直播间"), submit) && update();
}

function buttons(sale, show, update) {
  const path = `/v1/sales/${sale.id}`;
  const pin = async (send, body) => (show.pinnedSale = (await send(`/v1/shows/${show.id}/pin`, body)).pinnedSale);
  const start = async ({ countdown }) => {
    await post(`${path}/start`, { countdown: Number(countdown) });
    // Another pinned product would hide the countdown from the viewers.
    await (show.pinnedSale ? pin(put, { sale: sale.id }) : Promise.resolve()).finally(update);
  };
  const terms = h("p", h("b", sale.title), h("br"), `${yuan(sale.price)} · `, t(`${sale.units} units`, `共 ${sale.units} 件`));
  return sale.state !== "ended" && [
    sale.state === "ready" && show.state === "live" && confirmedAction(t("Start the sale", "开始秒杀"), [terms, countdownField()], start, ".primary"),
    show.pinnedSale === sale.id ? action(t("Unpin", "结束讲解"), () => pin(remove).then(update), ".cart")
      : action(t("Pin", "讲解"), () => pin(put, { sale: sale.id }).then(update)),
    h("div.lesser",
      sale.state === "ready" && action(t("Warm up", "预热"), () => post(`${path}/warming`).then(() => toast(t("The sale is ready for the crowd.", "预热完成，可以开抢了"))), ".link"),
      confirmedAction(t("End", "下架"), t(`The unsold units of ${sale.title} go back to your stock.`, `「${sale.title}」没卖出的数量会退回库存。`),
        () => remove(path).then(update), ".link")),
  ];
}

function stock({ state, units, available, reserved, paid, variants }) {
  const left = (count) => (count ? t(`${number(count)} left`, `剩 ${number(count)}`) : t("sold out", "售罄"));
  const sizes = state !== "ended" && variants?.map((one) => `${one.name} ${left(one.available)}`).join(" · ");
  return [
    state === "ended" ? h("p", t("Sold ", "售出 "), h("b", number(paid)), ` / ${number(units)}`)
      : h("p", t("Left ", "剩余 "), h("b", number(available)), ` / ${number(units)}`),
    meter(units, paid, reserved),
    h("small", t(`${number(paid)} paid · ${number(reserved)} unpaid`, `已付款 ${number(paid)} · 待付款 ${number(reserved)}`)),
    sizes && h("small", { title: sizes }, sizes),
  ];
}

class SaleRow {
  #startSeenAt;

  constructor(sale, show, update) {
    const [state, counts, controls] = [h("span.sale-state"), h("div.stock"), h("div.controls")];
    this.element = h("li.sale-row", photo(sale.photo, ""),
      h("div.about", h("h3", { title: sale.title }, sale.title), salePrice(sale), state), counts, controls);
    this.drawStock = onChange((latest) => fill(counts, stock(latest)));
    this.drawButtons = onChange(() => fill(controls, buttons(this.sale, show, update)));
    this.drawState = onChange(([tone, text], isPinned) => {
      fill(state, badge(tone, text), isPinned && badge("pinned", t("Pinned", "讲解中")), sale.draw && h("small", t("By draw", "抽签购")));
      Object.assign(this.element.dataset, { state: tone, pinned: isPinned });
    });
  }

  /** @returns {[string, string]} The badge's tone and text: what viewers can do with the sale now. */
  #state(pools, nowMs) {
    const { sale } = this;
    if (sale.state === "ready") return ["ready", t("Not started", "待开抢")];
    if (sale.state === "ended") return ["ended", t("Ended", "已结束")];
    this.#startSeenAt ??= nowMs;
    const own = choicesOf(sale).map(({ sku }) => pools.get(sku)).filter(Boolean);
    if (own.some(({ paused }) => paused)) return ["paused", own.every(({ paused }) => paused) ? t("Paused", "已暂停") : t("Partly paused", "部分规格暂停")];
    const isAnnounced = nowMs > Math.min(this.#startSeenAt, sale.opensAt) + ANNOUNCE_MS;
    if (pools.isKnown && !own.length && isAnnounced) return ["rejected", t("Stopped by staff", "平台已停售")];
    const waitMs = (own[0] ?? sale).opensAt - nowMs;
    if (waitMs > 0) return ["pending", t(`In ${minutes(waitMs)}`, `${minutes(waitMs)} 后开抢`)];
    const isSoldOut = own.length ? own.every(({ state }) => state === "soldout") : !sale.available;
    return isSoldOut ? ["soldout", t("Sold out", "已抢光")] : ["available", t("On sale", "抢购中")];
  }

  draw(show, pools, nowMs) {
    const isPinned = show.pinnedSale === this.sale.id && this.sale.state !== "ended";
    this.drawStock(this.sale);
    this.drawButtons(this.sale.state, isPinned);
    this.drawState(this.#state(pools, nowMs), isPinned);
  }
}

// `take(sales)` gives it the show's sales, and `draw(nowMs)` shows them.
export function goodsPanel(show, pools, update) {
  const rows = new Map();
  const list = h("ul.scroll");
  const nothing = show.state === "ended" ? t("This show had no goods.", "本场没有上架商品") : t("No goods yet. Add the first.", "还没有商品，点「添加商品」上架吧");
  const arrange = onChange((ids) => fill(list, ids.length ? ids.map((id) => rows.get(id).element) : h("li", empty(nothing))));
  return {
    element: toolPanel(".studio-goods", t("Products", "直播商品"), show.state !== "ended" && action(t("Add goods", "添加商品"), () => addSale(show, update)), list),
    take(sales) {
      for (const sale of sales) rows.set(sale.id, Object.assign(rows.get(sale.id) ?? new SaleRow(sale, show, update), { sale }));
      // In the order of the host's plan, and the ended ones last.
      arrange([...sales].sort((a, b) => (a.state === "ended") - (b.state === "ended") || a.id - b.id).map(({ id }) => id));
    },
    draw: (nowMs) => rows.forEach((row) => row.draw(show, pools, nowMs)),
  };
}
