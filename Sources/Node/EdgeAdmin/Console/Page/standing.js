// Why a user may have got nothing in a rain or a sale, from what is known without a record of each rejection.

import { at, get, getIfAny, getPart } from "./api.js";
import { campaignState, isSoldOut } from "./campaigns.js";
import { card, facts, finder, h, link, note, notice, redraw, userText } from "./dom.js";
import * as format from "./format.js";
import { label, t, word } from "./language.js";
import { FAMILIES, RAINS, SALES, pathOf, titlesOf } from "./pools.js";

/** @typedef {{id: string, units: number, fen: number, prize?: string}} Win */

const MOST_POOLS = 6;

/** The pools with this id, or else the newest whose id or title matches. */
async function findPools(text) {
  const read = async (idsOf) => (await Promise.all(Object.values(FAMILIES).map(async (family) =>
    Promise.all((await idsOf(family)).map(async (id) => ({ family, pool: await getIfAny(pathOf(family, id)) })))))).flat().filter(({ pool }) => pool);
  const exact = await read(() => [text]);
  if (exact.length) return exact;
  const found = await read(async (family) => (await get(at`search/${family.path}?text=${text}&count=${MOST_POOLS}`)).ids);
  return found.filter(({ pool }) => !pool.replacedBy);
}

/** @type {(user: string, count: number, rain: string) => Promise<Win[]>} */
const claimsOf = async (user, count, rain) => (await get(at`users/${user}/claims?count=${count}&rain=${rain}`))
  .claims.map(({ rain: id, fen, prize }) => ({ id, units: 1, fen, prize }));

/** @type {(user: string, count: number) => Promise<Win[]>} */
const ordersOf = async (user, count) => (await get(at`users/${user}/orders?count=${count}`))
  .orders.map(({ sku, state, qty }) => ({ id: sku, units: ["cancelled", "expired"].includes(state) ? 0 : qty, fen: 0 }));

const sum = (wins, key) => wins.reduce((total, win) => total + Number(win[key] ?? 0), 0);

/** Money, prizes or both. @type {(fen: number, prizes: string[]) => Node} */
export const winnings = (fen, prizes) => userText([...(fen > 0 || !prizes.length ? [format.yuan(fen)] : []), ...prizes].join(" + "));

/** Puts into words what the user's shard says about one limit. */
function limitText({ name, value, left }, pool) {
  if (left > 0) {
    const which = name === "limit" ? t("The limit of {0} for each user", value) : name === "product" ? t("The limit of {0} for the product {1}", value, pool.product)
      : t("The limit of {0} in the group {1}", value, pool.group);
    return t("{0} allows {1} more. A larger order or cart is rejected.", which, left);
  }
  return name === "limit" ? t("The user has reached the limit of {0} for each user.", value)
    : name === "product" ? t("The user has reached the limit of {0} for the product {1}.", value, pool.product)
    : t("The user has reached a limit of the group {0}. {1}: {2}.", pool.group, label(`group.set ${name}`, name), name === "fen" ? format.yuan(value) : value);
}

function timeline(pool, soldOutMs, closedMs) {
  const pauses = (pool.pauses?.split(",") ?? []).map((span) => span.split("-").map(Number))
    .flatMap(([from, until]) => [[t("Paused"), from], [t("Resumed"), until]]);
  return [pool.openedAt ? [t("Opened"), pool.openedAt] : [t("Planned for"), pool.opensAt], ...pauses, [t("Sold out"), soldOutMs], [t("Closed"), closedMs]]
    .filter(([, ms]) => ms).sort((one, other) => one[1] - other[1]).map(([name, ms]) => [name, format.time(ms)]);
}

async function explain(user, { family, pool }) {
  const [known, access, [title], own] = await Promise.all([
    get(pathOf(family, pool.id) + at`/standing?user=${user}`), getPart(at`users/${user}/access`), titlesOf(family, [pool.id]),
    family === RAINS ? claimsOf(user, 10_000, pool.id) : ordersOf(user, 10_000).then((all) => all.filter(({ id }) => id === pool.id)),
  ]);
  const isBehind = known.missing !== undefined;
  const soldOutMs = isSoldOut(pool) && !isBehind && known.lastTakenAt;
  // The slices are never behind, but only the store knows what the user has won in other regions.
  const stored = { units: sum(own, "units"), fen: sum(own, "fen"), prizes: own.map(({ prize }) => prize).filter(Boolean) };
  const { units, fen, prizes } = known.held?.units >= stored.units ? known.held : stored;
  const won = family === SALES ? format.count(units) : [t("{0} packet{s}", units), " · ", winnings(fen, prizes)];
  const limits = known.limits ?? [];
  const reasons = [
    isBehind && !units && t("The store is behind, so a win may not show yet."),
    access.failure, access.banned && t("The user is banned now."),
    known.bannedFromRoom && t("The user is banned from the room {0} now, and only its viewers can take part.", pool.room),
    ...limits.filter(({ left }) => !left).map((limit) => limitText(limit, pool)),
    pool.draw && !known.entries.length && t("The store has no entry of the user in this draw."),
    !pool.openedAt && t("It has not opened."),
    isSoldOut(pool) && isBehind && !units && t("It has sold out."),
    soldOutMs && !units && !pool.draw && t("It sold out {0} after it opened.", format.duration(Math.max(0, soldOutMs - pool.openedAt) / 1000)),
  ].filter(Boolean);
  const isDrawn = (round) => !isBehind && (!pool.round || round < pool.round || pool.roundState === "drawn");
  const entry = ({ round, outcome }) => [t("Round {0}", round), outcome === "entered" && isDrawn(round) ? t("entered, but not drawn") : word(outcome)];
  return () => h("div.summary", null,
    h("p", null, userText(title), " ", link(family.view, pool.id), " ", campaignState(pool)), reasons.map((reason) => notice("warn", reason)),
    limits.filter(({ left }) => left).map((limit) => notice("info", limitText(limit, pool))),
    !known.limits && note(t("The user's limits are not known: the campaign ended long ago, or its node did not reply.")),
    facts(
      [t("Won"), units ? won : isBehind ? t("nothing so far") : t("nothing")],
      ...known.entries.slice(-10).map(entry), ...timeline(pool, soldOutMs, known.closedAt),
      ...["require", "exclude", "room"].map((key) => pool[key] && [label(`rain.create ${key}`, key), userText(pool[key])])));
}

/** @type {(user: string) => () => HTMLElement} It reads only when asked, because a large draw's entries take a while. */
export function standingCard(user) {
  let [asked, parts] = ["", []];
  async function find(text) {
    asked = text;
    const found = !text ? [] : await findPools(text).then((pools) => Promise.all(pools.map((one) => explain(user, one))))
      .then((all) => (all.length ? all : [() => note(t("None."))]), (error) => [() => notice("bad", error.message)]);
    if (text === asked) parts = found;
    redraw();
  }
  return () => card(t("Why did this user get nothing?"), finder(t("Id or title"), find), parts.map((draw) => draw()),
    note(t("Enter a rain or a sale. Rejected taps and the tags in a user's token are not recorded.")));
}
