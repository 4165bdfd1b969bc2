// The page of an order: its amounts, how it was paid, its history and its refunds.

import { at, get, getIfAny, getPart } from "./api.js";
import { CASE_COLUMNS } from "./cases.js";
import { card, h, heading, link, missing, notice, table, tiles, userText } from "./dom.js";
import * as format from "./format.js";
import { action } from "./forms.js";
import { label, t, word } from "./language.js";
import { knownName } from "./names.js";
import { inLanguage } from "./reasons.js";
import { buttons, record, rowsTable, stateBadge } from "./records.js";

const inYuan = (fen) => (fen / 100).toFixed(2);
const buyerFact = ({ user }) => [[t("Buyer"), [userText(knownName("users", user)), " ", userText(user)]]];

/** Earlier releases of the shop paid with a hold, under such an id. The shop gives that money back itself. */
const isShopsHold = (order) => /^[\w-]{20}:payment$/.test(order.payment);

const outsideNote = (order) => (isShopsHold(order)
  ? t("The shop took this money from the buyer's wallet, so refund it in the shop. Do not send it yourself: if you record a full refund or restock here before completion, the shop returns all of it.")
  : t("This order was paid outside Downpour, so the refund is only recorded. You must send the money yourself."));

const refundButton = (order) => action("refund.create", { order: order.order }, {
  defaults: { fen: inYuan(order.refundable) }, facts: buyerFact(order), without: ["from"], text: t("Refund"),
  note: order.way === "outside" && outsideNote(order),
});

/** For a payment that bought nothing. The cashier sends its own back by itself, unless it is in suspense. */
function dueButton(order, due, { trades, providers }) {
  const receipt = trades.find((one) => one.kind === "receipt" && one.order?.includes(order.order) && providers.includes(one.provider));
  const options = { defaults: { fen: inYuan(due.fen) }, facts: buyerFact(order), text: t("Refund") };
  if (!receipt) return action("order.refund", { order: order.order, payment: due.payment }, { ...options, without: ["restock"] });
  return receipt.state === "paid" ? t("Being refunded") : action("payment.refund", { id: receipt.id }, options);
}

/** Only an order that was priced is known to be free. */
export const totalOf = ({ fen, priced }) => (priced ? format.yuan(fen) : format.orderYuan(fen));

function makeUp({ qty, goods, shipping, discount, priced }) {
  if (!goods && !priced) return "";
  if (!shipping && !discount) return goods % qty ? "" : `${qty} × ${format.yuan(goods / qty)}`;
  return t("Goods {0}, shipping {1}, discount {2}", format.yuan(goods), format.yuan(shipping), format.yuan(discount));
}

const history = (order) => [
  { at: order.created, what: t("Priced"), fen: order.fen },
  { at: order.paid, what: t("Paid"), fen: order.fen, note: order.provider ?? word(order.way ?? "") },
  { at: order.completed, what: t("Released to the payee"), note: order.payee },
  ...order.refunds.map(({ created, fen, state, actor, reason }) => (
    { at: created, what: t("Refund"), fen, state, note: [actor === "provider" ? label("provider") : actor, inLanguage(reason)].filter(Boolean).join(" · ") })),
].filter((row) => row.at).sort((one, other) => one.at - other.at);

const historyTable = (rows) => table([
  [label("at"), (row) => format.time(row.at), ".tight"], ["", (row) => [row.what, " ", row.state && stateBadge(row.state)]],
  [label("fen"), (row) => (row.fen === undefined ? "" : format.yuan(row.fen)), ".number"], ["", (row) => userText(row.note ?? ""), ".name"],
], rows);

function warnings(order) {
  const isFree = order.payment && order.fen === 0 && !order.priced;
  return [
    order.case && notice("warn", t("A case holds this order: {0}. Do not ship it until the case is closed.", word(`case ${order.problem}`))),
    isFree && notice("warn", t("Downpour does not know this order's amount. Refund it in the shop that took the money.")),
    order.way === "cashier" && !order.priced && order.recorded > 0 && notice("warn",
      t("{0} is recorded as refunded, but Downpour has not sent it. If the payer did not get it, refund the payment.", format.yuan(order.recorded)),
      " ", link("payments", order.receipt)),
  ];
}

/** `id` may also be the shop's own number of the order. */
export function orderPage(id) {
  let order, due, found, cases;
  return {
    async load() {
      const details = await getIfAny(at`orders/${id}/details`);
      const listed = details ? (await get(at`orders/${details.order}`)).due : [];
      found = await Promise.all(listed.map(({ payment }) => get(at`search/payments?id=${payment}`)));
      const page = details?.case ? await getPart(at`cases?cursor=${details.case}&count=1`) : {};
      [order, due, cases] = [details, listed, page.cases?.filter((one) => one.id === details.case) ?? []];
    },
    draw() {
      if (!order) return missing(id);
      const [rows, fen] = [history(order), order.fen];
      const mayRestock = order.fen > 0 && order.payment && order.restocked < order.qty && !order.refunding;
      return [
        heading([order.order, stateBadge(order.state)], label("order"),
          order.state === "reserved" && ["order.extend", ...(order.priced ? [] : ["order.pay"]), "order.cancel"].map(
            (name) => action(name, { order: order.order, fen })),
          order.refundable > 0 ? refundButton(order)
            : mayRestock && action("refund.create", { order: order.order, fen: 0 }, { without: ["from"], text: t("Put back on sale") })),
        warnings(order),
        cases.length > 0 && card(label("payment.cases"), null, rowsTable(CASE_COLUMNS, cases)),
        tiles([t("Total"), totalOf(order), makeUp(order)],
          (fen > 0 || order.priced > 0) && [label("refunded"), format.yuan(order.refunded)],
          order.refunding > 0 && [t("Being refunded"), format.yuan(order.refunding)],
          order.owed > 0 && [t("Rejected, and still owed"), format.yuan(order.owed)],
          order.waived > 0 && [t("Waived"), format.yuan(order.waived)],
          order.recorded > 0 && [t("Recorded as refunded"), format.yuan(order.recorded)],
          order.waiting > 0 && [t("Waiting for completion"), format.yuan(order.waiting)],
          order.fee > 0 && [t("Fee"), format.yuan(order.fee)]),
        h("div.grid", null,
          card(t("Details"), null, record({ ...order, way: order.way && word(order.way), expiresAt: order.expires },
            ["reference", "user", "sku", "way", "payment", "payee", "expiresAt", "restocked"])),
          rows.length > 0 && card(t("The order's history"), null, historyTable(rows))),
        due.length > 0 && card(label("due"), null, rowsTable(
          ["payment", "fen", buttons((one) => dueButton(order, one, found[due.indexOf(one)]))], due)),
      ];
    },
  };
}
