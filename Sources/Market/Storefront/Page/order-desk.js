// The table in which a seller or an operator finds orders, and works through those that wait.

import { addressText } from "./addresses.js";
import { get, withQuery } from "./api.js";
import { empty, form, go, h, number, t, when, yuan } from "./dom.js";
import { statusBadge, statusText } from "./order-status.js";
import { steps } from "./order-steps.js";
import { photo } from "./photos.js";
import { forgetInput } from "./place.js";

const PAGE_SIZE = 20;
// A search reads a part of the orders with each request.
const MAX_REQUESTS = 10;
const MAX_COUNT = 9999;

// A tab is [its name in the page's query, its label, its filter]. One without a filter is a queue.
const ALL = ["", t("All", "全部"), {}];
const byState = (status, state = status) => [status, statusText(status), { state }];
const byRequest = (dispute, label) => [`request-${dispute}`, label, { dispute }];
const SHIP = ["ship", t("To ship", "待发货")];
const STUCK = ["refund", t("Stuck refunds", "退款异常")];
const HELD = ["held", t("Not completing", "暂停自动确认")];
const STATES = [
  byState("unpaid", "reserved"), ["shipped", statusText("shipped"), { state: "paid", shipment: "shipped" }],
  ["delivered", statusText("delivered"), { state: "paid", shipment: "delivered" }], byState("completed"),
  ["cancelled", t("Cancelled or refunded", "已取消或退款"), { state: "cancelled" }], byState("expired"),
  byRequest("open", statusText("requested")), byRequest("refunding", statusText("refunding")),
];

const DESKS = {
  seller: {
    page: "#/sold", title: t("Sold orders", "卖出的订单"),
    tabs: [ALL, SHIP, ["request", t("Requests to answer", "售后待处理")], STUCK, HELD], more: STATES,
  },
  operator: {
    page: "#/manage/orders", title: t("All orders", "订单管理"),
    tabs: [ALL, ["dispute", t("To decide", "待裁决")], STUCK, HELD, ["unconfirmed", t("To be checked", "待核实")]],
    more: [
      SHIP, ...STATES, byRequest("refunded", t("Request: refunded", "售后已退款")), byRequest("rejected", t("Request: rejected", "售后已驳回")),
      byRequest("withdrawn", t("Request: withdrawn", "售后已撤销")),
    ],
  },
};

const DEADLINES = {
  "complete": (at) => t(`Completes ${at}`, `${at} 自动确认`), "cancel": (at) => t(`Refunded ${at}`, `${at} 自动退款`),
  "unshipped": (at) => t(`Ship by ${at}`, `${at} 前发货`), "refund": (at) => t(`Answer by ${at}`, `${at} 前处理`),
  "accept-return": (at) => t(`Answer by ${at}`, `${at} 前处理`), "close-request": (at) => t(`Sent back by ${at}`, `${at} 前寄回`),
};
const HOLDS = {
  "payment": t("Do not ship", "请勿发货"), "seller-banned": t("The seller is banned", "卖家已封禁"), "tracking": t("Doubtful tracking number", "运单号存疑"),
};

// The day of a date field, as the browser shows times.
function dayRange(day) {
  const start = new Date(`${day}T00:00`);
  return Number.isNaN(start.getTime()) ? {} : { since: start.getTime(), until: start.setDate(start.getDate() + 1) };
}

async function load(parameters, cursor) {
  const found = { items: [], names: {}, next: cursor };
  for (let request = 0; request < MAX_REQUESTS; request++) {
    const { items, names, next } = await get("/v1/orders", { ...parameters, cursor: found.next, limit: PAGE_SIZE - found.items.length });
    Object.assign(found, { items: [...found.items, ...items], names: { ...found.names, ...names }, next });
    if (!next || found.items.length === PAGE_SIZE) break;
  }
  return found;
}

// Sweden writes 2027-01-09 20:15, which is short and reads the same in both languages.
const stamp = (ms) => new Date(ms).toLocaleString("sv").slice(0, 16);
// A line that is cut to its column, and has the whole text as its tooltip.
const line = (selector, text) => text && h(`${selector}.line`, { title: text }, text);
// Others may look at the screen. The order's page and the dialog for shipping have the whole number.
const masked = (phone) => phone.replace(/\D/g, "").replace(/\d{4}(?=\d{4}$|\d{3}$)/, "****");

function remark(order) {
  if (order.refundUnfunded > 0) return line("small.warning", t(`No money for ${yuan(order.refundUnfunded)}`, `余额不足，待退 ${yuan(order.refundUnfunded)}`));
  if (order.refundRejected > 0) return line("small.warning", t(`${yuan(order.refundRejected)} rejected`, `渠道拒绝，待退 ${yuan(order.refundRejected)}`));
  if (order.held) return line("small.warning", HOLDS[order.held]);
  return order.deadline && line("small", DEADLINES[order.deadline.outcome](when(order.deadline.at, Date.now())));
}

// What the next step needs: the request, the parcel, or where to send it.
function particulars({ dispute, shipment, address, addressChanges, deposit, refunded, refunding }) {
  if (dispute?.state === "open") {
    const asked = yuan(Math.min(dispute.amount ?? deposit, deposit - refunded - refunding));
    const parcel = shipment.state === "preparing" ? t("not shipped", "未发货") : t("shipped", "已发货");
    return [
      line("span", dispute.return ? t(`Return for ${asked}`, `退货退款 ${asked}`) : t(`Asks for ${asked}, ${parcel}`, `${parcel}仅退款 ${asked}`)),
      line("small", dispute.returnTracking ? `${dispute.returnCarrier} ${dispute.returnTracking}` : dispute.reason),
    ];
  }
  if (shipment?.tracking) return [line("span", shipment.tracking), line("small", shipment.carrier)];
  return shipment?.state === "preparing" && address && h("div", { title: addressText(address) },
    h("span.line", addressChanges > 0 && h("b.warning", t("New: ", "已改址 ")), address.region), h("small.line", address.street));
}

const ANSWERED_BY = { seller: "seller", receipt: "seller", return: "buyer", operator: "operator" };

// The step that the order expects of this role. The order's page has the others too.
function mainSteps(order, role) {
  const stage = order.dispute?.waitingFor;
  if (stage && ANSWERED_BY[stage] !== role && order.shipment?.state !== "preparing") return [];
  return [steps(order)].flat(Infinity).filter((step) => step && step.querySelector(".primary"));
}

function row(order, names, role) {
  const href = `#/orders/${order.id}`;
  const { address, refunded, refunding } = order;
  const isPaid = order.shipment || refunded + refunding > 0;
  const amount = (name, label, ...content) => h(`td.amount-${name}`, { "data-label": label }, content);
  return h("tr",
    h("td.number", h("a", { href }, order.id), line("small", stamp(order.createdAt))),
    h("td.item", h("div", photo(order.item?.photos?.[0], ""), h("div", h("a.line", { href, title: order.title }, order.title),
      line("small", [`${order.variant ?? ""} × ${order.quantity}`.trim(), role === "operator" && names[order.seller]].filter(Boolean).join(" · "))))),
    h("td.buyer", line("span", names[order.buyer]), address && line("small", `${address.name} ${masked(address.phone)}`)),
    h("td.particulars", particulars(order)),
    amount("paid", t("Paid", "实付"), isPaid ? [h("strong", yuan(order.deposit)), order.listing && h("small.line", t("Deposit", "定金"))]
      : [h("span.muted", yuan(0)), h("small.line", t(`of ${yuan(order.deposit)}`, `应付 ${yuan(order.deposit)}`))]),
    amount("refunded", t("Refunded", "已退款"), refunded + refunding > 0 && [h("span.warning", yuan(refunded)),
      refunding > 0 && h("small.line", t(`${yuan(refunding)} to come`, `${yuan(refunding)} 退款中`))]),
    h("td.status", statusBadge(order), remark(order)),
    h("td.steps", h("div", mainSteps(order, role), h("a", { href }, t("Details", "详情")))));
}

const COLUMNS = [
  ["number", t("Order", "订单号")], ["item", t("Product", "商品")], ["buyer", t("Buyer and recipient", "买家 / 收货人")],
  ["particulars", t("Parcel or request", "物流 / 售后")], ["amount-paid", t("Paid", "实付")], ["amount-refunded", t("Refunded", "已退款")],
  ["status", t("State", "状态")], ["steps", t("Next step", "操作")],
];

const table = (rows) => h("table.orders",
  h("thead", h("tr", COLUMNS.map(([name, label]) => h(`th.${name}`, { scope: "col" }, label)))), h("tbody", rows));

// `search` gets the text, the day, and one of the states in `more` or "".
function searchForm({ queue, q, day }, more, search) {
  const submit = (values) => search(values.q.trim(), values.day, values.state);
  const onchange = ({ target }) => {
    forgetInput(target.form);
    submit(Object.fromEntries(new FormData(target.form)));
  };
  return form("form.desk-search", submit,
    h("input", {
      type: "search", name: "q", value: q, maxlength: 120, autocomplete: "off", "aria-label": t("Search orders", "搜索订单"),
      placeholder: t("Order, buyer, phone, product or parcel", "订单号、买家、手机号、商品或运单号"),
    }),
    h("label", h("small", t("Day", "下单日期")), h("input", { type: "date", name: "day", value: day, min: "2000-01-01", max: "9999-12-31" })),
    h("select", { name: "state", "aria-label": t("State", "订单状态"), onchange },
      [["", t("State", "订单状态")], ...more].map(([name, label]) => h("option", { value: name, selected: name === queue }, label))),
    h("button.primary", t("Search", "搜索")));
}

// `queue` names the tab or the state, and `after` has the cursors of the pages up to this one.
async function desk(role, { queue: chosen = "", q, day, room, after }) {
  const { page, title, tabs, more } = DESKS[role];
  const [queue, , filter = { queue }] = [...tabs, ...more].find(([name]) => name === chosen) ?? ALL;
  const link = (changes) => withQuery(page, { queue, q, day, room, ...changes });
  const cursors = after?.split(",") ?? [];
  const [queues, { items, names, next }] = await Promise.all([
    get("/v1/order-queues", { role }), load({ role, ...filter, room, q, ...dayRange(day) }, cursors.at(-1))]);
  const waiting = (name) => queues.items.find((one) => one.queue === name);
  const isSearch = Boolean(q || day || room);
  const tabName = tabs.some(([name]) => name === queue) ? queue : "";
  const search = searchForm({ queue, q, day }, more, (q, day, state) => go(link({ q, day, queue: state || tabName })));
  // A count is of the whole queue, so its tab ends a search.
  const tab = ([name, label]) => {
    const count = waiting(name)?.count;
    return h("a", { href: withQuery(page, { queue: name }), "aria-current": name === queue && "true" }, label,
      count > 0 && [" ", h("span.count", count > MAX_COUNT ? `${MAX_COUNT}+` : count)]);
  };
  const { since } = waiting(queue) ?? {};
  const summary = isSearch
    ? [room && t("Only this show's orders. ", "仅显示本场直播的订单 "), h("a", { href: withQuery(page, { queue }) }, t("Clear the search", "清除搜索"))]
    : since && t(`The oldest has waited since ${when(since, Date.now())}.`, `最早一单自 ${when(since, Date.now())} 起等待`);
  const nothing = next ? t("None of the newer orders fits.", "较新的订单中没有找到")
    : !isSearch ? t("There are no orders here.", "暂无相关订单")
      : [t("No order fits. Enter names and numbers in full.", "没有找到订单。姓名、手机号和单号需完整输入。"),
        queue && [" ", h("a", { href: link({ queue: "" }) }, t("Search all orders", "在全部订单中搜索"))]];
  const turn = (label, to) => h("a.button", { href: link({ after: to.join(",") }) }, label);

  return h("div.desk",
    h("div.desk-head", h("h1", title), search, role === "seller" && h("a.button", { href: "#/order-sheets" }, t("Ship in bulk", "批量发货"))),
    h("div.desk-body",
      h("div.desk-tabs", h("nav", { "aria-label": t("Orders that wait", "待办") }, tabs.map(tab)), h("small", summary)),
      items.length ? table(items.map((order) => row(order, names, role))) : empty(nothing)),
    (next || after) && h("div.paging", after && turn(t("Previous", "上一页"), cursors.slice(0, -1)),
      h("small", t(`Page ${number(cursors.length + 1)}`, `第 ${number(cursors.length + 1)} 页`)),
      next && turn(items.length < PAGE_SIZE ? t("Search older orders", "继续查找更早的订单") : t("Next", "下一页"), [...cursors, next])));
}

export const sold = (_, query) => desk("seller", query);
export const allOrders = (_, query) => desk("operator", query);
// Notices of earlier releases have this address.
export const disputes = (_, query) => desk("operator", { queue: "dispute", ...query });
