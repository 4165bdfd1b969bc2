// One rain or sale: its progress, its terms and, for a rain, the distribution of its amounts.

import { get, getIfAny } from "./api.js";
import { histogram } from "./chart.js";
import { bar, card, code, empty, facts, h, heading, legend, note, notice, tiles } from "./dom.js";
import * as format from "./format.js";
import { RAINS, pathOf, poolActions, stateBadge } from "./pools.js";

/** The distribution is a query of the store, so it is repeated less often than the counts. */
const AMOUNTS_MS = 5_000;
const AMOUNTS_TITLE = "Distribution of amounts";

function progressCard(family, pool) {
  const parts = [
    ...family.parts(pool),
    ...[{ name: "quarantined", color: "c3", count: pool.quarantined }, { name: "returned", color: "grey", count: pool.returned }]
      .filter((part) => part.count),
  ];
  const left = { name: "left", color: "track", count: pool.remaining ?? pool.available };
  return card("Progress", h("b", null, format.percent(parts[0].count, family.total(pool))),
    bar(parts, family.total(pool)), legend([...parts, left].map((part) => ({ ...part, value: format.count(part.count) }))));
}

function amountsCard(pool, amounts) {
  let body;
  if (!pool.granted) body = empty("No packet has been won yet", "The amounts appear here after the first grabs.");
  else if (amounts.problem) body = empty("The amounts are not available", `They are read from the store: ${amounts.problem}.`);
  else if (!amounts.sampled) body = empty("No amounts to show yet", "The store may be behind. If other rains are much busier, the sample can miss this one; query ", code("v1_claims"), " then.");
  else {
    const source = amounts.sampled >= pool.granted
      ? `All ${format.plural(amounts.sampled, "packet")}` : `A sample of ${format.plural(amounts.sampled, "packet")}`;
    body = [
      histogram(AMOUNTS_TITLE, amounts),
      note(`${source}: smallest ${format.yuan(amounts.minFen)}, median ${format.yuan(amounts.medianFen)}, largest ${format.yuan(amounts.maxFen)}.`),
    ];
  }
  return card(AMOUNTS_TITLE, null, body);
}

function termsCard(pool, ...own) {
  return card("Terms", null, facts(
    ...own, ["Limit per user", format.count(pool.limit)],
    ["Opens", pool.opensAt ? format.time(pool.opensAt) : "at once"], ["Closes", pool.closesAt ? format.time(pool.closesAt) : "never"],
    ["Created", format.time(pool.created)], ["Durability", pool.durability], ["Slices", format.count(pool.slices)],
    pool.commitment && ["Commitment", code(pool.commitment)], pool.seed && ["Seed", code(pool.seed)]));
}

const rainBody = (pool, amounts) => [
  tiles(
    ["Packets granted", format.count(pool.granted), `of ${format.count(pool.count)}`],
    ["Money granted", format.yuan(pool.grantedFen), `of ${format.yuan(pool.amount)}`],
    ["Mean packet", format.yuan(Math.round(pool.grantedFen / pool.granted)), "of those granted"],
    ["Returned", format.yuan(pool.returnedFen), format.plural(pool.returned, "packet")]),
  progressCard(RAINS, pool),
  h("div.grid", null, amountsCard(pool, amounts), termsCard(
    pool, ["Amounts", `${pool.kind}, from ${format.yuan(pool.min)}${pool.max ? ` to ${format.yuan(pool.max)}` : ""}`],
    pool.from && ["Paying wallet", pool.from])),
];

const saleBody = (family, pool) => [
  tiles(
    ["Sold", format.count(pool.sold), `of ${format.plural(pool.units, "unit")}`],
    ["Waiting for payment", format.count(pool.pending), "units"],
    ["Available", format.count(pool.available), "units"], ["Price", format.yuan(pool.price), "a unit"]),
  progressCard(family, pool), termsCard(pool, ["Time to pay", format.duration(pool.hold)]),
];

export function poolPage(family, id) {
  let pool;
  let amounts = {};
  let asked = { at: -Infinity, granted: 0, repeats: 0 };

  /** Once grabs have stopped, a minute of further queries lets the store catch up. */
  async function loadAmounts() {
    const repeats = pool.granted === asked.granted ? asked.repeats + 1 : 0;
    const isFinal = amounts.sampled >= pool.granted || (amounts.sampled && repeats > 12);
    if (isFinal || performance.now() - asked.at < AMOUNTS_MS) return;
    asked = { at: performance.now(), granted: pool.granted, repeats };
    amounts = await get(`${pathOf(family, id)}/amounts`).catch((error) => ({ problem: error.message }));
  }

  return {
    async load() {
      pool = await getIfAny(pathOf(family, id));
      if (pool?.granted) await loadAmounts();
    },
    draw() {
      const back = h("a", { href: `#/${family.view}` }, `All ${family.title.toLowerCase()}`);
      if (!pool) return [heading(id, back), h("section.card", null, empty(`There is no ${family.noun} with this id`, "Check its spelling; case matters."))];
      return [
        heading([id, stateBadge(pool)], back, poolActions(family, pool)),
        h("div", null, pool.quarantined > 0 && notice("warn", `A crash has quarantined ${format.plural(pool.quarantined, "unit")}. Decide about them with `,
          code(`downpour ${family === RAINS ? "rain" : "stock"} resolve`), ".")),
        family === RAINS ? rainBody(pool, amounts) : saleBody(family, pool),
      ];
    },
  };
}
