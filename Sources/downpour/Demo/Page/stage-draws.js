// What lucky bags, rains in waves and sales by draw share: their rounds, and this viewer's entries.
// A pool has a draw if its announcement has `draw`, the seconds of a round, and `rounds`.
// The page emits ":won" with the data of each notice of a win. Losers are not told.

import { randomKey } from "./ui.js";

const KEPT_POOLS = 50;
// How long after a draw its notice may still be on its way.
const NOTICE_MS = 3000;

// By user and pool: `drawsAt` of the last entry, and the last `win`. It outlives a reload.
const records = new Map(JSON.parse(sessionStorage.draws ?? "[]"));
const recordOf = (stage, id) => records.get(`${stage.user} ${id}`) ?? {};

function remember(stage, id, change) {
  records.set(`${stage.user} ${id}`, { ...recordOf(stage, id), ...change });
  if (records.size > KEPT_POOLS) records.delete(records.keys().next().value);
  sessionStorage.draws = JSON.stringify([...records]);
}

export const lastDrawAt = ({ opensAt, draw, rounds }) => opensAt + 1000 * draw * rounds;

// The round that takes entries now, if there is one.
export function roundOf(stage, pool) {
  const now = stage.now();
  if (!pool?.draw || pool.state === "closed" || now < pool.opensAt || now >= lastDrawAt(pool)) return undefined;
  const number = Math.floor((now - pool.opensAt) / (1000 * pool.draw)) + 1;
  const drawsAt = pool.opensAt + 1000 * pool.draw * number;
  return { number, leftMs: drawsAt - now, hasEntered: recordOf(stage, pool.id).drawsAt >= drawsAt };
}

// The viewer's last entry: "waiting" for its draw, "drawing", "won" or "lost"; undefined without one.
export function fateOf(stage, id) {
  const { drawsAt, win } = recordOf(stage, id);
  if (win) return "won";
  if (!drawsAt) return undefined;
  return stage.now() < drawsAt ? "waiting" : stage.now() < drawsAt + NOTICE_MS ? "drawing" : "lost";
}

export const winOf = (stage, id) => recordOf(stage, id).win;

// Each round has one key, so that a winner can repeat the request that won.
const keyOf = (round) => `draw-round-${round}`;

// Sends a grab or a reservation, and resolves to the reply. After a pool's last round, the reply is
// still `entered` if leftover units go to an extra round.
export async function enter(stage, pool, method, data) {
  const round = roundOf(stage, pool);
  const isWaiting = fateOf(stage, pool.id) === "waiting";
  const key = round ? keyOf(round.number) : (isWaiting && recordOf(stage, pool.id).extraKey) || randomKey();
  const result = await stage.room.rpc(method, { ...data, key });
  if (result.outcome === "entered") remember(stage, pool.id, { drawsAt: result.drawsAt, win: undefined, extraKey: round ? undefined : key });
  return result;
}

// True once for each lost entry, if the pool has units left after its last round.
export function shouldEnterAgain(stage, pool) {
  if (!pool?.draw || pool.state !== "open" || stage.now() < lastDrawAt(pool) || fateOf(stage, pool.id) !== "lost") return false;
  const { drawsAt, retriedAt } = recordOf(stage, pool.id);
  if (drawsAt < lastDrawAt(pool) || retriedAt === drawsAt) return false;
  remember(stage, pool.id, { retriedAt: drawsAt });
  return true;
}

// Remembers a win. Repeating a winning grab puts the viewer's name on the rain's list of winners.
export function keepWin(stage, win) {
  const id = win.rain ?? win.sku;
  const { drawsAt, extraKey } = recordOf(stage, id);
  if (win.rain && drawsAt) stage.room.rpc("rain.grab", { id, key: extraKey ?? keyOf(win.round) }).catch(() => {});
  remember(stage, id, { win });
}
