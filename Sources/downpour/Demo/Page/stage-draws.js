// What lucky bags, rains in waves and sales by draw share: their rounds, and this viewer's entries.
// A result is shown only when the node has given it: in a notice, which the page emits as ":won",
// or in its reply to a repeated request. Either way, each win is emitted once as ":drawn".

import { randomKey } from "./ui.js";

/**
 * @typedef {import("./stage.js").Stage} Stage
 * @typedef {{id: string, state: string, opensAt: number, draw: number, rounds: number,
 *   round?: number, drawsAt?: number, paused?: boolean}} Pool An announcement.
 * @typedef {{rain?: string, sku?: string, packet?: number, order?: string}} Win
 * @typedef {{method: string, data: {key: string, id?: string, sku?: string}}} Call
 * @typedef {"waiting" | "won" | "lost" | "listed"} Fate "listed" is the waiting list.
 * @typedef {{fate?: Fate, call?: Call, round?: number, drawsAt?: number, wins?: Win[]}} Entry
 */

const KEPT_POOLS = 50;
const CHECK_MS = 200;
// A viewer asks after half to one and a half times as long, so that a crowd does not ask at once.
const ASK_MS = { waiting: 2000, listed: 30_000 };
const LOSSES = ["soldout", "closed", "limit", "lost", "denied"];

/** @type {Map<string, Entry>} By user and pool. It outlives a reload. */
const entries = new Map(JSON.parse(sessionStorage.draws ?? "[]"));

/** @type {(stage: Stage, id: string) => Entry} */
const entryOf = (stage, id) => entries.get(`${stage.user} ${id}`) ?? {};

/** @type {(stage: Stage, id: string, change: Entry) => void} */
function remember(stage, id, change) {
  entries.set(`${stage.user} ${id}`, { ...entryOf(stage, id), ...change });
  if (entries.size > KEPT_POOLS) entries.delete(entries.keys().next().value);
  sessionStorage.draws = JSON.stringify([...entries]);
}

/**
 * The current round and its end, which a sealed or paused round lacks. Nodes of earlier releases
 * announce neither, and keep to the plan.
 * @type {(stage: Stage, pool: Pool) => {round: number, drawsAt?: number}}
 */
export function scheduleOf(stage, { opensAt, draw, rounds, round, drawsAt }) {
  if (round) return { round, drawsAt };
  const planned = Math.min(Math.floor(Math.max(stage.now() - opensAt, 0) / (1000 * draw)) + 1, rounds);
  return { round: planned, drawsAt: opensAt + 1000 * draw * planned };
}

/**
 * The round that takes entries now, if there is one.
 * @type {(stage: Stage, pool?: Pool) => {number: number, leftMs: number, hasEntered: boolean} | undefined}
 */
export function roundOf(stage, pool) {
  if (!pool?.draw || pool.state === "closed" || stage.now() < pool.opensAt) return undefined;
  const [{ round, drawsAt = 0 }, entry] = [scheduleOf(stage, pool), entryOf(stage, pool.id)];
  if (stage.now() >= drawsAt) return undefined;
  return { number: round, leftMs: drawsAt - stage.now(), hasEntered: entry.round === round || entry.drawsAt === drawsAt };
}

/** @type {(stage: Stage, pool: Pool) => boolean} True once no round is left to enter. */
export function isOver(stage, pool) {
  const { round, drawsAt = 0 } = scheduleOf(stage, pool);
  return pool.state === "closed" || (!pool.paused && round >= pool.rounds && stage.now() >= Math.max(drawsAt, pool.opensAt));
}

/** @type {(stage: Stage, id: string) => Fate | undefined} What the node last said of the viewer's entry. */
export const fateOf = (stage, id) => entryOf(stage, id).fate;

/** @type {(stage: Stage, id: string) => Win | undefined} */
export const winOf = (stage, id) => entryOf(stage, id).wins?.[0];

/** @type {(stage: Stage, id: string, win: Win) => boolean} False if the win was known. */
function keepWin(stage, id, win) {
  const { wins = [] } = entryOf(stage, id);
  if (wins.some(({ packet, order }) => packet === win.packet && order === win.order)) return false;
  remember(stage, id, { fate: "won", call: undefined, wins: [win, ...wins] });
  return true;
}

/**
 * Sends a call of a draw, and remembers what its reply says. `win` is set if it is news.
 * @type {(stage: Stage, pool: Pool, call: Call) => Promise<{result: object, win?: Win}>}
 */
async function send(stage, pool, call) {
  const lastWin = winOf(stage, pool.id);
  const result = await stage.room.rpc(call.method, call.data);
  const hasWon = result.outcome === "granted" || Boolean(result.order);
  const win = { ...result, rain: call.data.id, sku: call.data.sku };
  if (hasWon && keepWin(stage, pool.id, win)) return { result, win };
  // The notice of a win may have overtaken this reply.
  if (winOf(stage, pool.id) !== lastWin) return { result };
  if (result.outcome === "entered") {
    remember(stage, pool.id, { fate: "waiting", call, round: roundOf(stage, pool)?.number, drawsAt: result.drawsAt });
  } else if (hasWon) {
    remember(stage, pool.id, { fate: "won", call: undefined });
  } else if (result.waiting) {
    remember(stage, pool.id, { fate: "listed", call });
  } else if (entryOf(stage, pool.id).call && LOSSES.includes(result.outcome)) {
    remember(stage, pool.id, { fate: "lost" });
  }
  return { result };
}

/**
 * Sends a grab or a reservation, and resolves to the reply. An entrant keeps one key until it wins.
 * @type {(stage: Stage, pool: Pool, method: string, data: object) => Promise<object>}
 */
export async function enter(stage, pool, method, data) {
  if (!pool.draw) return stage.room.rpc(method, { ...data, key: randomKey() });
  const key = entryOf(stage, pool.id).call?.data.key ?? randomKey();
  return (await send(stage, pool, { method, data: { ...data, key } })).result;
}

/**
 * Finds out the results of the viewer's entries in one type of pool.
 * @type {(stage: Stage, type: "rain" | "stock") => void}
 */
export function followDraws(stage, type) {
  /** @type {Map<string, Pool & {askAt?: number}>} */
  const pools = new Map();
  stage.on(type, (pool) => pool.draw && pools.set(pool.id, { ...pool }));
  // The pools that are still open are announced right after this.
  stage.on(":state", () => pools.forEach((pool) => (pool.state = "closed")));

  stage.on(":won", (win) => {
    const id = type === "rain" ? win.rain : win.sku;
    const { call } = entryOf(stage, id);
    if (!id || !keepWin(stage, id, win)) return;
    // The repeated call puts the viewer's name on a rain's list of winners, or marks an order as seen.
    if (call && (win.rain || !document.hidden)) stage.room.rpc(call.method, call.data).catch(() => {});
    stage.emit(":drawn", win);
  });

  /** @type {(pool: Pool & {askAt?: number}) => Promise<void>} */
  async function askIfDue(pool) {
    const { fate, call } = entryOf(stage, pool.id);
    // Before the last round has ended, the call would enter the next one.
    if (!ASK_MS[fate] || !isOver(stage, pool)) return;
    pool.askAt ??= Date.now() + ASK_MS[pool.state === "closed" ? "waiting" : fate] * (0.5 + Math.random());
    if (Date.now() < pool.askAt) return;
    pool.askAt = Infinity;
    const { win } = await send(stage, pool, call).catch(() => ({}));
    pool.askAt = undefined;
    if (win) stage.emit(":drawn", win);
  }
  stage.every(CHECK_MS, () => document.hidden || pools.forEach(askIfDue));
}
