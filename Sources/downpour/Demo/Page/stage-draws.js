// What lucky bags, rains in waves and sales by draw share: their rounds, and this viewer's entries.
// The client finds out the results. A win that is not the reply to a tap is emitted once as ":awarded",
// and a lost draw as ":lost".

/**
 * @typedef {import("./stage.js").Stage} Stage
 * @typedef {{id: string, state: string, opensAt: number, draw: number, rounds: number,
 *   round?: number, drawsAt?: number, paused?: boolean, title?: string, limit?: number, wallet?: boolean}} Pool An announcement.
 * @typedef {{rain?: string, sku?: string, packet?: number, order?: string, isDrawn?: boolean, isLost?: boolean}} Win
 * @typedef {"waiting" | "won" | "lost" | "listed"} Fate "listed" is the waiting list.
 * @typedef {{fate?: Fate, round?: number, drawsAt?: number, wins?: Win[], unshown?: Win}} Entry
 */

const KEPT_POOLS = 50;
const CHECK_MS = 200;

/** @type {Map<string, Entry>} By user and pool. It outlives a reload. */
const entries = new Map(JSON.parse(sessionStorage.entries ?? "[]"));

/** @type {(stage: Stage, id: string) => Entry} */
const entryOf = (stage, id) => entries.get(`${stage.user} ${id}`) ?? {};

/** @type {(stage: Stage, id: string, change: Entry) => void} */
function remember(stage, id, change) {
  entries.set(`${stage.user} ${id}`, { ...entryOf(stage, id), ...change });
  if (entries.size > KEPT_POOLS) entries.delete(entries.keys().next().value);
  sessionStorage.entries = JSON.stringify([...entries]);
}

/**
 * The current round and its end, which a sealed or paused round lacks. Until a round is
 * announced, the plan counts.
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

/** @type {(stage: Stage, id: string) => Win[]} Newest first. A sale has only those of its draws. */
export const winsOf = (stage, id) => entryOf(stage, id).wins ?? [];

/** @type {(stage: Stage, id: string) => boolean} */
const isEntrant = (stage, id) => ["waiting", "listed"].includes(fateOf(stage, id));

/** @type {(stage: Stage, id: string, win: Win) => void} */
function keepWin(stage, id, win) {
  const { wins = [] } = entryOf(stage, id);
  const isKnown = wins.some(({ packet, order }) => packet === win.packet && order === win.order);
  remember(stage, id, { fate: "won", ...(!isKnown && { wins: [win, ...wins], unshown: win }) });
}

/** @type {(stage: Stage, result: import("./downpour.js").Result) => void} */
function keepResult(stage, result) {
  const id = result.rain ?? result.sku;
  const isDrawn = isEntrant(stage, id);
  if (result.waiting) remember(stage, id, { fate: "listed" });
  else if (hasWon(result) && (isDrawn || result.resumed)) keepWin(stage, id, { ...result, isDrawn });
  else if (isDrawn) remember(stage, id, { fate: "lost", unshown: { rain: result.rain, sku: result.sku, isLost: true } });
}

/** @type {(result: import("./downpour.js").Result) => boolean} */
const hasWon = ({ outcome, order }) => outcome === "granted" || Boolean(order);

/**
 * Grabs, or with `qty` reserves. Resolves to the result, or to the outcome "entered" before that.
 * @type {(stage: Stage, pool: Pool, qty?: number) => Promise<object>}
 */
export async function enter(stage, pool, qty) {
  const result = await new Promise((resolve, reject) => {
    const onEntered = ({ drawsAt }) => resolve({ outcome: "entered", drawsAt });
    const options = { oneRound: pool.rounds > 1, onEntered };
    (qty ? stage.client.reserve(pool.id, { ...options, qty }) : stage.client.grab(pool.id, options)).then(resolve, reject);
  });
  if (result.outcome === "entered") {
    remember(stage, pool.id, { fate: "waiting", round: roundOf(stage, pool)?.number, drawsAt: result.drawsAt });
  } else if ((pool.draw || !qty) && hasWon(result)) {
    keepWin(stage, pool.id, result);
    remember(stage, pool.id, { unshown: undefined });
  }
  return result;
}

/** @type {(() => void) | undefined} The listener outlives its stage, for a viewer who comes back. */
let stopListening;

/**
 * Shows the viewer's wins in rains or in sales, by the field that names their pool.
 * @type {(stage: Stage, field: "rain" | "sku") => void}
 */
export function followResults(stage, field) {
  stage.on(":subscribed", () => {
    stopListening?.();
    stopListening = stage.client.onResult((result) => keepResult(stage, result));
  });
  // The inbox's notice of a win matters if the viewer has entered in another tab.
  stage.on(":won", (win) => win[field] && !isEntrant(stage, win[field]) && keepWin(stage, win[field], { ...win, isDrawn: true }));
  stage.every(CHECK_MS, () => entries.forEach((entry) => {
    const id = entry.unshown?.[field];
    if (!id || entry !== entryOf(stage, id)) return;
    remember(stage, id, { unshown: undefined });
    stage.emit(entry.unshown.isLost ? ":lost" : ":awarded", entry.unshown);
  }));
}
