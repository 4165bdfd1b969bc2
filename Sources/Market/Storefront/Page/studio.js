// The page from which a host runs a show. On a laptop it is one screen, and its forms are dialogs.

import { everyPage, get, nameOf, post, put } from "./api.js";
import { confirmedAction, empty, facts, fill, h, number, poll, redraw, t, time, yuan } from "./dom.js";
import { showForm } from "./host.js";
import * as inbox from "./inbox.js";
import { orderBadge } from "./orders.js";
import { choicesOf } from "./sale-terms.js";
import { showStage } from "./show.js";
import { showBadge } from "./shows.js";
import { drawsPanel } from "./studio-draws.js";
import { goodsPanel } from "./studio-goods.js";
import { followPools, onChange, openDialog, toolPanel } from "./studio-parts.js";
import { rainsPanel } from "./studio-rains.js";
import { streamStatus } from "./studio-stream.js";

const POLL_MS = 2000;
const CLOCK_MS = 250;
const NAMED_PAUSES = 3;

function editShow(show) {
  const save = async (draft) => {
    await put(`/v1/shows/${show.id}`, draft);
    dialog.close();
    redraw();
  };
  const dialog = openDialog(t("Title, cover and stream", "修改标题、封面和播放地址"), showForm(show, t("Save", "保存"), save));
}

function controls(show) {
  const step = (name) => () => post(`/v1/shows/${show.id}/${name}`).then(redraw);
  return show.state !== "ended" && h("div.buttons",
    h("button", { onclick: () => editShow(show) }, t("Settings", "直播设置")),
    confirmedAction(show.state === "live" ? t("End the show", "结束直播") : t("Cancel the show", "取消直播"),
      t("Its sales end too, and it cannot be started again. Orders stay.", "本场商品会一起下架，且不能重新开播。已有订单不受影响。"), step("end")),
    show.state === "scheduled" && confirmedAction(t("Go live", "开始直播"), t("Your followers will be told.", "开播后会通知你的粉丝。"), step("start"), ".primary"));
}

function describeTime({ state, startsAt }, nowMs) {
  if (state !== "live") return time(startsAt);
  const clock = new Date(Math.max(nowMs - startsAt, 0)).toISOString().slice(11, 19);
  return t(`On air for ${clock}`, `已播 ${clock}`);
}

// The names of what the platform's staff have paused.
function pausedNames(sales, pools) {
  const titles = new Map(sales.flatMap((sale) => choicesOf(sale).map(({ sku }) => [sku, sale.title])));
  const names = [...pools.values()].filter(({ paused }) => paused)
    .map(({ type, id }) => (type === "rain" ? t("red packets", "红包雨") : titles.get(id) ?? t("a sale", "秒杀")));
  return [...new Set(names)];
}

function describePause(names) {
  const more = names.length > NAMED_PAUSES ? t(` and ${names.length - NAMED_PAUSES} more`, ` 等 ${names.length} 项`) : "";
  return [
    h("strong", t("Paused by the platform", "平台已暂停")), h("span", names.slice(0, NAMED_PAUSES).join(t(", ", "、")), more),
    h("span", t("Viewers cannot grab or buy these until staff resume them.", "观众暂时不能抢，等待平台恢复。")),
    h("a", { href: "#/support" }, t("Customer service", "联系客服")),
  ];
}

function describeFigures(sales, wallet) {
  const sum = (name) => sales.reduce((total, sale) => total + sale[name], 0);
  return [
    [t("Revenue, less refunds", "成交额（已扣退款）"), yuan(sum("revenue"))], [t("Refunded", "已退款"), yuan(sum("refunded"))],
    [t("Units paid", "已付款件数"), number(sum("paid"))], [t("Units unpaid", "待付款件数"), number(sum("reserved"))],
    wallet && [t("Earnings, all shows", "账户货款"), yuan(wallet.earnings)], wallet && [t("Balance, with gifts", "账户余额（含礼物）"), yuan(wallet.balance)],
  ];
}

const orderRow = ([order, buyer]) => h("li", h("a", { href: `#/orders/${order.id}` },
  h("div.spread", h("b", buyer), h("span", yuan(order.deposit))),
  h("div.spread", h("small", [order.title, order.variant].filter(Boolean).join(" · "), order.quantity > 1 && ` × ${order.quantity}`), orderBadge(order))));

export async function studio(id, _, signal) {
  const read = () => get(`/v1/me/shows/${id}`);
  const show = await read();
  const room = show.state !== "ended" ? await showStage(show, read, signal) : undefined;
  const stage = room?.stage;
  // A host gives no gifts, and has the balance among the figures.
  for (const button of stage?.element.querySelectorAll("#open-wallet, #open-gifts") ?? []) button.hidden = true;
  // An assistant may pin from another browser.
  stage?.on(":pin", (sale) => (show.pinnedSale = sale));
  const pools = followPools(stage);
  let [version, sales, wallet] = [0, [], null];

  const [clock, pause, figures, orders] = [h("small.clock"), h("div.studio-pause", { role: "alert" }), h("div.figures"), h("ul.scroll")];
  const goods = goodsPanel(show, pools, update);
  const rains = rainsPanel(show, { stage, pools, balance: () => wallet?.balance, update, signal });
  const drawClock = onChange((text) => fill(clock, text));
  const drawPause = onChange((names) => fill(pause, names.length > 0 && describePause(names)));
  const drawFigures = onChange((rows) => fill(figures, facts(rows)));
  const drawOrders = onChange((rows) => fill(orders, rows.length ? rows.map(orderRow) : h("li", empty(t("No orders yet.", "还没有订单")))));

  function draw() {
    const nowMs = stage?.now() ?? Date.now();
    drawClock(describeTime(show, nowMs));
    drawPause(pausedNames(sales, pools));
    goods.draw(nowMs);
    rains.draw(nowMs);
  }

  async function update() {
    const own = ++version;
    const [all, { items }, money] = await Promise.all([
      everyPage(get, "/v1/me/sales", { room: show.room }), get("/v1/orders", { role: "seller", room: show.room, limit: 10 }),
      get("/v1/me/wallet").catch(() => wallet)]);
    const rows = await Promise.all(items.map(async (order) => [order, await nameOf(order.buyer)]));
    if (own !== version) return;
    [sales, wallet] = [all, money];
    goods.take(sales);
    drawFigures(describeFigures(sales, wallet));
    drawOrders(rows);
    draw();
  }

  const [stream] = await Promise.all([stage && streamStatus(show, stage, signal), update()]);
  poll(POLL_MS, update, signal);
  poll(CLOCK_MS, async () => draw(), signal);
  inbox.events.addEventListener("arrival", ({ detail }) => ["show.stopped", "host.rejected"].includes(detail.type) && redraw(), { signal });
  return h("div.studio-page", { "data-state": show.state },
    h("div.studio-bar", h("a.back", { href: "#/studio" }, t("My shows", "主播中心")), h("h1", show.title), showBadge(show), clock, controls(show)),
    pause,
    h("div.studio",
      h("div.studio-main", h("section.panel.studio-figures", { "aria-label": t("This show", "直播数据") }, figures), goods.element),
      room && h("div.monitor", room.frame, stream, h("small", t("Tap a name in the chat to pin, delete, mute or ban.", "点击评论里的昵称，可以置顶、删除、禁言或移出。"))),
      h("div.studio-side", rains.element, show.state === "live" && drawsPanel(show, stage, () => sales),
        toolPanel(".studio-orders", t("Latest orders", "最新订单"), h("a", { href: "#/orders?role=seller" }, t("All orders", "全部订单")), orders))));
}
