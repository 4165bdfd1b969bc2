// The overview's warnings and tables about overload: who waits at each node, and who was shed and why.

import { card, note, notice, table } from "./dom.js";
import * as format from "./format.js";
import { t } from "./language.js";

/** The threshold of the alert DownpourLongWait. */
const LONG_WAIT_SECONDS = 0.5;
/** Shorter waits are normal, and get no row. */
const NOTABLE_WAIT_SECONDS = 0.1;
/** A warning stays for this long after the last shedding, so that it does not flicker. */
const RECENT_MS = 30_000;

const LANES = {
  back_ends: t("Back ends"), back_end_pipelines: t("Back ends' pipelines"), callbacks: t("Payment callbacks"),
  phones: t("Phones' critical requests"), phones_normal: t("Phones' normal requests"), phones_low: t("Phones' low-priority requests"),
  phone_pipelines: t("Phones' pipelines"), joins: t("Viewers who are joining"),
  handshakes: t("New connections"),
};
const CLASSES = {
  critical: t("Critical: grabs, purchases, payments, moderation"), normal: t("Normal: joins, gifts, direct messages"),
  low: t("Low: chat, likes, reads"),
};
const CAUSES = {
  queue_full: t("Shed: queue full"), overdue: t("Shed: waited too long"), standing_queue: t("Shed: lasting overload"),
};

/** One warning for the nodes that shed, and one for those that only make clients wait. */
export function overloadWarnings(points) {
  const last = points.at(-1);
  const recent = points.filter((point) => last.at - point.at <= RECENT_MS);
  const names = [...last.nodes.keys()];
  const shedding = names.filter((name) => recent.some((point) => point.nodes.get(name)?.shed > 0));
  const slow = names.filter((name) => !shedding.includes(name) && last.nodes.get(name).waitSeconds > LONG_WAIT_SECONDS);
  return [
    shedding.length > 0 && notice("bad",
      t("Overloaded, and telling clients to come back later: {0}. If it goes on, add cores or nodes.", shedding.join(", "))),
    slow.length > 0 && notice("warn", t("Clients have had a long wait within the last minute at: {0}.", slow.join(", "))),
  ].filter(Boolean);
}

/** Has all classes of each node that has shed, so that it also shows that no grab was shed. Null without such a node. */
export function shedByClassCard(point) {
  const rows = [...point.nodes].filter(([, { shedByClass }]) => [...shedByClass.values()].some(Boolean))
    .flatMap(([node, { shedByClass, shedRatesByClass }]) => Object.entries(CLASSES).map(([name, title]) =>
      ({ node, title, total: shedByClass.get(name), rate: shedRatesByClass?.get(name) })));
  if (!rows.length) return null;
  return card(t("Shed by class"), null,
    table([
      [t("Node"), (row) => row.node],
      [t("Class of requests"), (row) => row.title],
      [t("Shed a second"), (row) => format.count(row.rate && Math.ceil(row.rate)), ".number"],
      [t("Shed since the start"), (row) => format.count(row.total), ".number"],
    ], rows),
    note(t("A node sheds the low class first, and the critical class last.")));
}

/** Null while no node has shed a client or made one wait. */
export function overloadCard(point) {
  const rows = [...point.nodes].flatMap(([node, { lanes }]) => lanes.map((lane) => ({ node, ...lane })))
    .filter(({ waitSeconds, shed }) => waitSeconds >= NOTABLE_WAIT_SECONDS || [...shed.values()].some(Boolean));
  if (!rows.length) return null;
  return card(t("Overload"), null,
    table([
      [t("Node"), (row) => row.node],
      [t("Clients"), (row) => LANES[row.lane] ?? row.lane],
      [t("Waiting now"), (row) => format.count(row.waiting), ".number"],
      [t("Longest wait"), (row) => format.duration(row.waitSeconds), ".number"],
      ...Object.entries(CAUSES).map(([cause, title]) => [title, (row) => format.count(row.shed.get(cause)), ".number"]),
    ], rows),
    note(t("The wait is the longest of the last 30 to 60 s. What was shed is counted since the node started; none of it was applied.")));
}
