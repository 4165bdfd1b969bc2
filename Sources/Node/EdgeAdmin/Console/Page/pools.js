// The lists of rains and of sales.

import { get, post } from "./api.js";
import { Pager, badge, bar, card, empty, finder, h, heading, linkTo, reload, select, table } from "./dom.js";
import * as format from "./format.js";
import { action, createButton } from "./forms.js";

const PAGE_SIZE = 15;
/** A listing queries every shard, so it is repeated less often than the pools' counts are read. */
const LISTING_MS = 10_000;
const FILTERS = {
  active: { label: "Not closed", queries: ["&state=scheduled", "&state=open", "&state=paused"] },
  closed: { label: "Closed", queries: ["&state=closed"] },
  all: { label: "All", queries: [""] },
};
const TONES = { open: "good", paused: "warn", closing: "warn", scheduled: "info" };

export const RAINS = {
  path: "rains", view: "rains", noun: "rain", title: "Rains", subtitle: "Red packets, and how many have been won",
  total: (pool) => pool.count,
  parts: (pool) => [{ name: "granted", color: "c0", count: pool.granted }],
  closing: (pool) => `No further packet can be won. The ${format.plural(pool.remaining, "remaining packet")} will count as returned.`,
  columns: [
    ["Granted", (pool) => format.yuan(pool.grantedFen), ".number.wide"],
    ["Total", (pool) => format.yuan(pool.amount), ".number.wide"],
  ],
};

export const SALES = {
  path: "stock", view: "sales", noun: "sale", title: "Sales", subtitle: "Stock, and how much is sold or waits for payment",
  total: (pool) => pool.units,
  parts: (pool) => [
    { name: "sold", color: "c0", count: pool.sold }, { name: "waiting for payment", color: "c1", count: pool.pending },
  ],
  closing: () => "No further unit can be reserved. Open orders can still be paid until they expire.",
  columns: [
    ["Unpaid", (pool) => format.count(pool.pending), ".number.wide"],
    ["Price", (pool) => format.yuan(pool.price), ".number.wide"],
  ],
};

export const pathOf = (family, id) => `${family.path}/${encodeURIComponent(id)}`;
export const stateBadge = (pool) => badge(pool.state, TONES[pool.state] ?? "idle");

/** In a list, whose rows can shift under the pointer, pausing asks first too. */
export function poolActions(family, pool, isInList = false) {
  if (!["scheduled", "open", "paused"].includes(pool.state)) return [];
  const change = (verb, result) => ({
    run: () => post(`${pathOf(family, pool.id)}/${verb}`), done: `The ${family.noun} ${pool.id} is ${result}.`,
  });
  const pause = {
    ...change("pause", "paused"), question: isInList && `Pause the ${family.noun} ${pool.id}?`,
    consequence: "Users are turned away until you resume it.", confirmation: `Pause ${family.noun}`,
  };
  return [
    pool.state === "paused" ? action("Resume", change("resume", "resumed")) : action("Pause", pause),
    action("Close", {
      ...change("close", "closed"), question: `Close the ${family.noun} ${pool.id}?`,
      consequence: `${family.closing(pool)} This cannot be undone.`, confirmation: `Close ${family.noun}`,
    }),
  ];
}

function progress(family, pool) {
  if (pool.problem) return h("small", null, pool.problem);
  const [parts, total] = [family.parts(pool), family.total(pool)];
  return [
    bar(parts, total),
    h("small", null, `${format.count(parts[0].count)} of ${format.count(total)}`,
      h("span.wide", null, ` ${parts[0].name} · ${format.percent(parts[0].count, total)}`)),
  ];
}

export function poolList(family) {
  let [filter, pager] = ["active", new Pager()];
  let listing = { key: null };
  let pools = [];

  async function list() {
    const key = `${filter} ${pager.cursor}`;
    if (key === listing.key && performance.now() - listing.at < LISTING_MS) return;
    const query = `${family.path}?count=${PAGE_SIZE}&cursor=${encodeURIComponent(pager.cursor)}`;
    const pages = await Promise.all(FILTERS[filter].queries.map((state) => get(query + state)));
    const found = [...new Set(pages.flatMap(([, ids]) => ids))].sort();
    const ids = found.slice(0, PAGE_SIZE);
    const hasMore = found.length > PAGE_SIZE || pages.some(([cursor]) => cursor !== "0");
    listing = { key, ids, at: performance.now(), next: hasMore && ids.length ? ids.at(-1) : "0" };
  }

  /** A pool that cannot be read, because its shard is failing over, does not hide the others. */
  const read = (id) => pools.find((pool) => pool.id === id && pool.state === "closed" && !pool.pending)
    ?? get(pathOf(family, id)).catch((error) => {
      if (error.status === 0 || error.status === 401) throw error;
      return { id, state: "unknown", problem: error.message };
    });

  return {
    async load() {
      await list();
      pools = await Promise.all(listing.ids.map(read));
      pager.next = listing.next;
    },
    draw() {
      const chooser = select("State", Object.entries(FILTERS).map(([name, { label }]) => [name, label]), filter, (name) => {
        [filter, pager] = [name, new Pager()];
        reload();
      });
      const columns = [
        ["Id", (pool) => h("a", { href: linkTo(family.view, pool.id) }, pool.id), ".name"],
        ["State", stateBadge], ["Progress", (pool) => progress(family, pool), ".grow"], ...family.columns,
        ["Closes", (pool) => (pool.closesAt === null ? "never" : format.time(pool.closesAt)), ".wide.tight"],
        ["", (pool) => h("div.tools", null, poolActions(family, pool, true)), ".number.wide"],
      ];
      const nothing = filter === "active" ? `No ${family.noun} is scheduled, open or paused` : `No ${family.noun} to show`;
      return [
        heading(family.title, family.subtitle, createButton(family)),
        card("Sorted by id", [finder(family.view, `Go to a ${family.noun}'s id`), chooser],
          pools.length ? table(columns, pools) : empty(nothing, `Create one with “New ${family.noun}”, or choose another state.`),
          pager.draw()),
      ];
    },
  };
}
