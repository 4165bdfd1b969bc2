// The page of a user.

import { at, get, getPart } from "./api.js";
import { badge, card, h, heading, link, notice, tiles, userText } from "./dom.js";
import { save } from "./downloads.js";
import * as format from "./format.js";
import { action } from "./forms.js";
import { label, t } from "./language.js";
import { knownName } from "./names.js";
import { Listing, loadAll, record } from "./records.js";
import { standingCard, winnings } from "./standing.js";

/** Beyond this lag of the store, the page warns that its lists may lack the latest rows. */
const BEHIND_MS = 5_000;

export function userPage(user) {
  const orders = new Listing(at`users/${user}/orders?count=50`, "orders");
  const claims = new Listing(at`users/${user}/claims?count=50`, "claims");
  const wallet = `user:${user}`;
  const whyNothing = standingCard(user);
  let presence, standing, money, status;
  const isBehind = () => status.breakers?.some(({ target, lagMs, error }) => target === "store" && (lagMs > BEHIND_MS || error));
  const saveData = (data) => save("user-data.json", "application/json", [JSON.stringify(data, null, 2)]);
  return {
    async load() {
      [presence, standing, money, status] = await Promise.all([
        get(at`users/${user}`), getPart(at`users/${user}/access`), getPart(at`wallets/${wallet}`), getPart("status"), loadAll(orders, claims),
      ]);
    },
    draw: () => [
      heading([userText(user), Boolean(standing.banned) && badge(t("banned"), "bad")], [label("user"), " ", userText(knownName("users", user))],
        ["user.send", "user.disconnect", "user.revoke", standing.banned ? "user.unban" : "user.ban"].map((name) =>
          action(name, { user }, { without: name === "user.revoke" ? ["seconds"] : [] }))),
      tiles(
        [label("balance"), format.yuan(money.balance), link("wallets", wallet)],
        [label("connections"), format.count(presence.connections)], [label("unacknowledged"), format.count(presence.unacknowledged)]),
      whyNothing(),
      h("div", null, isBehind() && notice("warn", t("The store is behind, so the latest orders and red packets may be missing below."))),
      h("div.grid", null,
        orders.card(t("Latest orders"), null, ["order", "sku", "state", "paidFen"]),
        claims.card(t("Latest red packets"), null, ["rain", [t("Won"), ({ fen, prize }) => winnings(fen, prize ? [prize] : []), ".name"], [label("at"), (row) => format.time(row.ms), ".tight"]])),
      card(t("Access and personal data"),
        [action("user-data.export", { user }, { done: saveData }), action("user-data.erase", { user })], record(standing, ["until", "revoked"])),
    ],
  };
}
