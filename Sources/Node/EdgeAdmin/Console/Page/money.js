// What waits for finance, and the pages of a wallet and of a payment.

import { at, get } from "./api.js";
import { CASE_COLUMNS, cancelButton } from "./cases.js";
import { badge, card, h, heading, link, missing, reload, select, tiles, userText } from "./dom.js";
import { exportButton } from "./downloads.js";
import * as format from "./format.js";
import { action } from "./forms.js";
import { label, t, word } from "./language.js";
import { WaitingPayouts } from "./payouts.js";
import { inLanguage, reasonText } from "./reasons.js";
import { Listing, buttons, exportNote, loadAll, record, rowsTable, stateBadge } from "./records.js";
import { moment, money, plain } from "./results.js";
import { DayTotals } from "./totals.js";

const REVERSIBLE = ["transfer", "top_up", "gift"];

function tradeActions({ id, kind, state, fen, refunded, order, wallet }) {
  const facts = [[label("fen"), format.yuan(fen - refunded)]];
  const isRefundable = ["payment", "receipt"].includes(kind) && ["paid", "suspense"].includes(state) && refunded < fen
    && !(state === "paid" && order && !wallet);
  return [
    ["pending", "stuck"].includes(state) && [
      action("payment.check", { id }), kind === "payment" && action("payment.close", { id }), kind === "payout" && cancelButton(id, facts),
      ["refund", "payout"].includes(kind) && action("payment.resolve", { id }, { facts }),
    ],
    state === "suspense" && action("payment.settle", { id }, { facts }),
    isRefundable && action("payment.refund", { id }, { defaults: { fen: ((fen - refunded) / 100).toFixed(2) } }),
  ];
}

export function financePage() {
  const totals = new DayTotals();
  const payouts = new WaitingPayouts();
  const cases = new Listing("cases?count=20", "cases");
  let state = "suspense";
  const list = () => new Listing(`payments?state=${state}&count=20`, "trades");
  let trades = list();
  const frozen = new Listing("freezes?count=20", "wallets");
  const states = ["suspense", "stuck", "pending", "unapplied", "failed", "paid"].map((one) => [one, word(one)]);
  return {
    load: () => loadAll(totals, payouts, cases, trades, frozen),
    draw: () => [
      heading(t("Finance"), t("Search above for any wallet, order or payment"),
        h("a", { href: "#/days" }, t("Close a day")), ["wallet.find", "wallet.holdinfo", "audit", "wallet.transfer", "payout.create"].map((name) => action(name))),
      totals.draw(),
      payouts.draw(),
      cases.card(label("payment.cases"), null, CASE_COLUMNS),
      trades.card(t("Payments, refunds and payouts"),
        select(label("state"), states, state, (chosen) => { state = chosen; trades = list(); reload(); }),
        [[label("id"), ({ id }) => link("payments", id), ".name"], "kind.wide", "provider.wide", "fen",
          [label("reason"), ({ reason }) => reasonText(reason), ".name"], "created.wide", buttons(tradeActions)]),
      frozen.card(label("wallet.frozen"), action("wallet.freeze", { wallet: "all" }, { text: t("Freeze all wallets") }),
        ["wallet", "reason", "actor.wide", "at.wide", buttons(({ wallet }) => action("wallet.unfreeze", { wallet }))]),
    ],
  };
}

export function walletPage(wallet) {
  const history = new Listing(at`wallets/${wallet}/history?count=20`, "postings");
  const statement = [moment("at"), ...["transfer", "kind", "peer"].map((key) => plain(key)), money("fen"), money("balance"), ...["memo", "actor", "request"].map((key) => plain(key))];
  const reverse = ({ transfer, kind, peer, fen }) => REVERSIBLE.includes(kind) && action("wallet.reverse", { transfer, wallet }, {
    text: t("Reverse"), without: kind === "gift" ? ["fen"] : [], facts: [[t("Amount of the posting"), format.yuan(Math.abs(fen))], [label("payee"), userText(fen < 0 ? wallet : peer)]],
  });
  const user = /^user(?:@[^:]+)?:(.+)/s.exec(wallet)?.[1];
  let info;
  return {
    async load() { [info] = await Promise.all([get(at`wallets/${wallet}`), history.load()]); },
    draw: () => [
      heading([userText(wallet), info.frozen && badge(word("frozen"), "bad")], [label("wallet"), user && [" · ", link("users", user)]],
        action("wallet.find", { wallet }), action("wallet.transfer", { from: wallet }),
        action(info.frozen === "wallet" ? "wallet.unfreeze" : "wallet.freeze", { wallet })),
      tiles([label("balance"), format.yuan(info.balance)], [label("held"), format.yuan(info.held)],
        info.debt && [label("debt"), format.yuan(info.debt), action("wallet.transfer", { from: wallet, to: info.debtWallet }, { text: t("Repay") })]),
      history.card(label("postings"), exportButton("statement", at`wallets/${wallet}/statement?count=1000`, "postings", statement),
        ["at.wide", "kind", "peer", "memo.wide", "fen", buttons(reverse)]),
    ],
  };
}

export function paymentPage(id) {
  let trades, payments, exportedBefore;
  return {
    async load() { ({ trades, payments, exportedBefore } = await get(at`search/payments?id=${id}`)); },
    draw: () => (!trades.length && !payments.length ? [...missing(id), exportNote({ exportedBefore })] : [
      heading(userText(id), label("payment")),
      trades.map((trade) => card(t("Details"), [stateBadge(trade.state), tradeActions(trade)],
        record({ ...trade, reason: inLanguage(trade.reason) }, ["id", "kind", "provider", "fen", "refunded", "wallet", "order", "transaction", "reason", "created"]))),
      payments.length > 0 && card(t("In the books"), null, rowsTable(["provider.wide", "order", "wallet", "outcome", "fen", "at.wide"], payments)),
    ]),
  };
}
