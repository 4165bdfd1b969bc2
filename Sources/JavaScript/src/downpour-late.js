// Finds what an unanswered copy of a grab or reservation has won after the user was shown a refusal.

import { CLOCKS_DIFFER_MS, waitUntil } from "./downpour-copies.js";
import { SavedList } from "./downpour-saved.js";

const KEPT_DOUBTS = 50;
const KEPT_MS = 24 * 3600000;
const QUEUE_MS = 1000; // A request may wait so long for its slice's next units.
const SPREAD_MS = 2000; // A lost zone's phones must not read all at once.

export class LateWins {
  /** @param {Types.Connection} connection @param {Types.LateOwner} owner */
  constructor(connection, owner) {
    this.connection = connection;
    this.owner = owner;
    /** @type {SavedList<Types.Doubt>} */
    this.doubts = new SavedList(connection.platform, "doubts", KEPT_DOUBTS);
    /** @type {Set<Types.Doubt>} */
    this.running = new Set();
  }

  /** @param {Types.SavedRequest} saved It has ended without a win. */
  add({ type, id, openSince = 0, openUntil }) {
    if (!openUntil) return;
    this.doubts.write([...this.doubts.read(), { type, id, openSince, openUntil, keptUntil: Date.now() + KEPT_MS }]);
  }

  resume() {
    for (const doubt of this.doubts.read()) if (!this.running.has(doubt)) this.settle(doubt);
  }

  /** @param {Types.Doubt} doubt It stays for the next `resume` if it cannot be settled now. */
  async settle(doubt) {
    const { connection, owner } = this;
    this.running.add(doubt);
    try {
      let [dueAt, wins] = [doubt.openUntil + CLOCKS_DIFFER_MS + QUEUE_MS, /** @type {Types.Result[]} */ ([])];
      do {
        await waitUntil(connection, dueAt + SPREAD_MS * Math.random());
        wins = await this.read(doubt);
        dueAt = connection.clock.now() + QUEUE_MS;
      } while (owner.isTapping(doubt)); // That tap reports its own win.
      if (!wins.every((win) => owner.report(doubt, win))) return;
    } catch (error) {
      if (error.temporary || connection.hasEnded()) return;
    } finally {
      this.running.delete(doubt);
    }
    this.doubts.write(this.doubts.read().filter((other) => other !== doubt));
  }

  /** @type {(doubt: Types.Doubt) => Promise<Types.Result[]>} It only reads: the user has not tapped again. */
  async read({ type, id, openSince }) {
    /** @type {{claims?: Types.Fields[], orders?: Types.Fields[], now: number}} */
    const { claims = [], orders = [], now } =
      await this.owner.read(type === "rain" ? `/v1/rains/${id}/claims` : `/v1/stock/${id}/orders`);
    return [
      ...claims.filter(({ at }) => at >= openSince - CLOCKS_DIFFER_MS)
        .map((claim) => ({ ...claim, outcome: "granted", rain: id, now })),
      ...orders.filter(({ state }) => state === "reserved")
        .map(({ order, expiresAt }) => ({ outcome: "reserved", order, expiresAt, sku: id, now })),
    ];
  }
}
