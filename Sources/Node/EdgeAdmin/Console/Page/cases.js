// The open cases, each with the actions that close it.

import { at, get } from "./api.js";
import { h, link, linkTo } from "./dom.js";
import * as format from "./format.js";
import { action } from "./forms.js";
import { label, lookUp, t, word } from "./language.js";
import { reasonText } from "./reasons.js";
import { buttons } from "./records.js";

/** @typedef {{id: string, problem: string, fen: number, age: number, reason: ?string, trade: ?string, orders?: string}} Case */
/** @typedef {(item: Case) => HTMLElement} CaseAction */

const OPTIONS = ["wallet", "orders", "from", "transaction"];

/** @param {Case} item */
const ordersOf = ({ orders }) => orders?.split(",") ?? [];

/** @param {Case} item */
const factsOf = ({ problem, reason, fen }) => [
  [label("problem"), word(`case ${problem}`)], [label("details of case"), reasonText(reason)],
  ...(fen ? [[label("fen"), format.yuan(fen)]] : []),
];

/**
 * @param {Case} item
 * @param {"book" | "dismiss" | "retry"} decision
 * @param {{asks?: string} & Record<string, unknown>} options `asks` is the one of `OPTIONS` to show. The rest is for `action`.
 */
const decide = (item, decision, { asks, ...options } = {}) => action("payment.decide", { id: item.id, decision }, {
  facts: factsOf(item), without: OPTIONS.filter((name) => name !== asks), text: word(decision), done() {}, ...options,
});

/** @type {(id: string, facts: unknown[][]) => HTMLElement} */
export const cancelButton = (id, facts) => action("payment.close", { id }, {
  facts, text: t("Cancel at the provider"), title: t("Cancel at the provider"), consequence: t("The money returns to the wallet once the provider has cancelled the payout."),
});

/** @type {(name: string) => CaseAction} */
const onTrade = (name) => (item) => action(name, { id: item.trade }, {
  facts: factsOf(item), defaults: { fen: (item.fen / 100).toFixed(2) },
});

/** @type {Record<string, CaseAction>} */
const ACTIONS = {
  check: onTrade("payment.check"), close: onTrade("payment.close"), resolve: onTrade("payment.resolve"),
  cancel: (item) => cancelButton(item.trade, factsOf(item)),
  settle: onTrade("payment.settle"), refund: onTrade("payment.refund"),
  book: (item) => decide(item, "book", { note: t("What the provider reports is booked.") }),
  bookFromWallet: (item) => decide(item, "book", { asks: "wallet", note: t("This wallet pays the amount.") }),
  dismiss: (item) => decide(item, "dismiss", { note: t("No money is moved.") }),
  resume: (item) => decide(item, "dismiss", { note: t("Payouts and refunds go on at once.") }),
  writeOff: (item) => decide(item, "dismiss", { text: t("Write off"), note: t("The platform bears the refund, and the orders keep their money.") }),
  retry: (item) => decide(item, "retry", { note: t("The provider is asked once more.") }),
  waive: (item) => decide(item, "dismiss", { text: t("Waive"), note: t("The buyer gets nothing, and your name is recorded. If you have paid the buyer, choose “Paid by hand”.") }),
  byHand: (item) => decide(item, "book", { asks: "transaction", text: t("Paid by hand"), note: t("This only records that you have sent the buyer the money.") }),
  toWallet: (item) => decide(item, "book", {
    asks: "wallet", text: t("Refund to the wallet"), note: t("The buyer's wallet gets the money."),
    async load() {
      return { defaults: { wallet: `user:${(await get(at`orders/${item.orders}/details`)).user}` } };
    },
  }),
  putRight: (item) => decide(item, "book", {
    asks: "wallet", text: t("Put it right"), note: t("A lost debit is taken again. Money that its order has lost goes back to its payer, or to this wallet."),
  }),
  accept: (item) => decide(item, "dismiss", { note: t("The platform bears a lost debit. Money in an order's escrow is written off, and any other stays.") }),
  assign: (item) => decide(item, "book", {
    asks: "from", text: t("Assign to orders"), note: t("Each order counts its part as refunded."),
    async load() {
      const orders = await Promise.all(ordersOf(item).map((order) => get(at`orders/${order}/details`)));
      const extra = orders.map(({ order, reference, payee, refundable }) => ({
        name: order, type: "fen", words: [], hint: [reference, payee, t("up to {0}", format.yuan(refundable))].filter(Boolean).join(" · "),
      }));
      return { extra };
    },
    derive: (values) => ({ orders: ordersOf(item).filter((order) => values[order]).map((order) => `${order}:${values[order]}`).join(",") || undefined }),
  }),
};

/** @type {Record<string, string[]>} */
const BY_PROBLEM = {
  "suspense": ["settle", "refund"], "unassigned": ["assign", "writeOff"], "rejected": ["retry", "toWallet", "byHand", "waive"],
  "unknown-payment": ["book", "dismiss"], "maybe-recorded": ["book", "dismiss"], "bill": ["book", "dismiss"],
  "no-wallet": ["bookFromWallet", "dismiss"], "paused": ["book", "resume"],
  "maybe-twice": ["dismiss"], "conflict": ["dismiss"], "account": ["dismiss"], "lost": ["putRight", "accept"],
};

/**
 * The other cases close with their trade, whose id begins with its kind: bill, payment, refund or payout.
 * @type {Record<string, string[]>}
 */
const BY_TRADE = { b: ["dismiss"], p: ["check", "close"], r: ["check", "resolve"], o: ["check", "cancel", "resolve"] };

/** @param {Case} item */
function caseActions(item) {
  const { problem, trade, orders } = item;
  const isRejectedSurplus = problem === "waiting" && orders;
  const names = BY_PROBLEM[problem] ?? BY_TRADE[trade?.[0]] ?? (isRejectedSurplus ? ["toWallet", "byHand"] : ["check"]);
  return [
    trade && !trade.startsWith("b") && problem !== "lost" && h("a", { href: linkTo("payments", trade) }, t("Details")),
    names.map((name) => ACTIONS[name](item)),
  ];
}

export const CASE_COLUMNS = [
  [label("problem"), (item) => [
    word(`case ${item.problem}`), ordersOf(item).map((order) => [" ", link("orders", order)]),
    h("br"), h("small", null, lookUp(`case ${item.problem}?`)),
  ]],
  "provider.wide", "fen", [label("reason"), ({ reason }) => reasonText(reason), ".name.wide"],
  [label("open for"), ({ age }) => format.duration(age), ".tight.wide"], buttons(caseActions),
];
