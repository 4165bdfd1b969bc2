// Shows any reply of the API. A field's name says whether it is money, a time, a state or a link.

import { getPart } from "./api.js";
import { Pager, badge, card, facts, h, link, note, notice, table, userText } from "./dom.js";
import * as format from "./format.js";
import { label, t, word } from "./language.js";
import { namedLink } from "./names.js";

const MONEY = /^(fen|amount|price|balance|held|refunded|captured|debt|min|max)$|Fen$/;
const TIME = /^(at|opens|closes|time|timeMs|wallMs|created|opened|ended|until|revoked|next|last|exportedBefore)$|At$/;
const VIEWS = {
  user: "users", host: "users", order: "orders", sku: "sales", rain: "rains", room: "rooms", attach: "rooms", payment: "payments",
  wallet: "wallets", from: "wallets", to: "wallets", peer: "wallets", debtWallet: "wallets",
};
const TONES = {
  good: ["completed", "open", "live", "paid", "ok", "succeeded", "captured", "used"], info: ["scheduled", "approved"],
  warn: ["paused", "closing", "reserved", "pending", "held", "waiting"], bad: ["suspense", "stuck", "failed", "refund_due"],
};

export const stateBadge = (state) => badge(word(state), Object.keys(TONES).find((tone) => TONES[tone].includes(state)) ?? "idle");

export function value(key, found) {
  if (found === null || found === undefined || found === "" || found.length === 0) return "–";
  if (typeof found === "boolean") return found ? t("yes") : t("no");
  if (typeof found === "object") return record(found);
  if (typeof found === "number") {
    if (key === "paidFen") return format.orderYuan(found);
    if (MONEY.test(key)) return format.yuan(found);
    return TIME.test(key) ? format.time(found || null) : key.endsWith("Ms") ? `${format.count(found)} ms` : String(found);
  }
  if (key === "tiers") return userText(format.prizes(found));
  if (["state", "outcome", "result"].includes(key)) return stateBadge(found);
  if (["kind", "by", "source"].includes(key)) return word(found);
  if (key === "order" && found.includes(",")) return found.split(",").map((one) => [link("orders", one), " "]);
  return Object.hasOwn(VIEWS, key) ? namedLink(VIEWS[key], found) : userText(found);
}

/** A column is one of `table`, or a field's name with classes: `"memo.wide"`. */
export const rowsTable = (columns, rows) => table(columns.map((column) => {
  if (typeof column !== "string") return column;
  const [key] = column.split(".");
  const own = MONEY.test(key) ? ".number" : TIME.test(key) ? ".tight" : ".name";
  return [label(key), (row) => value(key, row[key]), own + column.slice(key.length)];
}), rows);

export const buttons = (make) => ["", (row) => h("div.tools", null, make(row)), ".number"];

export function record(reply, keys = Object.keys(reply)) {
  if (reply.failure) return notice("bad", reply.failure);
  if (!Array.isArray(reply)) return facts(...keys.map((key) => [label(key), value(key, reply[key])]));
  if (reply[0]?.constructor === Object) return rowsTable(Object.keys(reply[0]), reply);
  return h("ul.chips", null, reply.map((item) => h("li", null, Array.isArray(item) ? item.join(" · ") : value("", item))));
}

/** The rows under `key` of a route that may page by cursors. `path` has a query. */
export class Listing {
  pager = new Pager();
  reply = {};

  constructor(path, key) { Object.assign(this, { path, key }); }

  get rows() { return this.reply[this.key] ?? []; }

  async load() {
    this.reply = await getPart(`${this.path}&cursor=${encodeURIComponent(this.pager.cursor)}`);
    this.pager.next = this.reply.cursor ?? "0";
  }

  card(title, tools, columns) {
    const none = this.reply.failure ? notice("bad", this.reply.failure) : note(t("None."));
    return card(title, tools, this.rows.length ? rowsTable(columns, this.rows) : none,
      this.pager.next === "0" && exportNote(this.reply), this.pager.draw());
  }
}

/** Says that a reply may lack old rows, if it does. */
export const exportNote = ({ exportedBefore }) =>
  Boolean(exportedBefore) && note(t("Records from before {0} may have been moved to the ledger's export files.", format.time(exportedBefore)));

export const loadAll = (...listings) => Promise.all(listings.map((listing) => listing.load()));
