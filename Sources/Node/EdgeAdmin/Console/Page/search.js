// One search for users, orders, carts, notes, payments, wallets, pools and rooms.

import { at, getIfAny } from "./api.js";
import { card, empty, heading, link, notice, table, userText } from "./dom.js";
import * as format from "./format.js";
import { label, t, word } from "./language.js";
import { totalOf } from "./order.js";
import { RAINS, SALES, pathOf, titlesOf } from "./pools.js";

async function pools(family, text) {
  const [exact, found] = await Promise.all([getIfAny(pathOf(family, text)), getIfAny(at`search/${family.path}?text=${text}&count=10`)]);
  const ids = [...new Set([...(exact ? [text] : []), ...(found?.ids ?? [])])];
  const titles = await titlesOf(family, ids);
  return ids.map((id, index) => ({ kind: family.title, view: family.view, id, detail: titles[index] }));
}

async function shows(text) {
  const found = await getIfAny(at`search/shows?text=${text}`);
  return (found?.rooms ?? []).map(({ id, title, state }) => ({ kind: label("room"), view: "rooms", id, detail: `${title} · ${word(state)}` }));
}

const orderRow = (kind, { order, sku, qty, state }) => ({ kind, view: "orders", id: order, detail: `${sku} × ${qty} · ${word(state)}` });

/** A cart has no page of its own, so each of its lines is a result. */
const cartLines = async (text) => ((await getIfAny(at`carts/${text}`))?.orders ?? []).map((line) => orderRow(label("cart"), line));

const notedOrders = async (text) => ((await getIfAny(at`search/orders?note=${text}`))?.orders ?? []).map((one) => orderRow(label("order"), one));

export function searchPage(text) {
  let results;
  /** `describe` gives nothing for a reply that is no match. */
  async function probe(kind, path, describe) {
    const reply = await getIfAny(path);
    const detail = reply && describe(reply);
    return detail ? [{ kind: label(kind), view: `${kind}s`, id: text, detail }] : [];
  }
  return {
    isStill: true,
    async load() {
      results = await Promise.allSettled([
        probe("order", at`orders/${text}/details`, (order) => `${order.sku} · ${totalOf(order)} · ${word(order.state)}`),
        cartLines(text), notedOrders(text),
        probe("payment", at`search/payments?id=${text}`, ({ trades, payments }) => [...trades, ...payments].map(({ fen }) => format.yuan(fen))[0]),
        probe("wallet", at`wallets/${text}`, (wallet) => format.yuan(wallet.balance)),
        pools(RAINS, text), pools(SALES, text), shows(text),
        probe("room", at`rooms/${text}`, (room) => (room.host || room.members) && (room.title || word(room.state))),
        // Users are not registered here, so any valid id may be one.
        probe("user", at`users/${text}`, (user) => (user.online ? t("online") : t("Look this id up as a user"))),
      ]);
      const signedOut = results.find(({ reason }) => reason?.status === 401);
      if (signedOut) throw signedOut.reason;
    },
    draw() {
      const rows = [...new Map(results.flatMap(({ value = [] }) => value).map((row) => [`${row.view} ${row.id}`, row])).values()];
      const failure = results.find(({ reason }) => reason)?.reason;
      return [
        heading(userText(text)),
        failure && notice("warn", t("The results may be incomplete: {0}", failure.message)),
        card(t("Results"), null, rows.length
          ? table([
            [label("kind"), (row) => row.kind, ".tight"], [label("id"), (row) => link(row.view, row.id), ".name"],
            ["", (row) => userText(row.detail), ".name"],
          ], rows)
          : empty(t("Nothing has this id"), t("Check its spelling; case matters."))),
      ];
    },
  };
}
