// Sends calls again after temporary errors, and never before the time that the node has named.

import { DownpourError, notify } from "./downpour-errors.js";
import { rankOf } from "./downpour-ranks.js";
import { backOffMs } from "./downpour-time.js";

const SHED = /^the node is overloaded;/; // Other waits have the same codes.
const LONGEST_ATTEMPT_MS = 15000; // If one takes longer, the phone has slept.

// A request id needs to be unique, not secret.
export const newKey = () => [Date.now(), Math.random(), Math.random()]
  .map((number) => number.toString(36).slice(-10).replace(".", "")).join("-");

export class Retries {
  /** @param {Types.Connection} connection */
  constructor(connection, timeoutMs = 90000) {
    this.connection = connection;
    this.clock = connection.clock;
    this.timeoutMs = timeoutMs;
    /** @type {Map<string | number, {until: number, error: DownpourError}>} By method or by rank. */
    this.holds = new Map();
    this.heldCalls = 0; // The calls that a node has asked to wait, except the quiet ones.
  }

  /** @param {string} method */
  holdOf(method) {
    this.holds.forEach(({ until }, scope) => until > this.clock.steady() || this.holds.delete(scope));
    return [...this.holds].filter(([scope]) => (typeof scope === "number" ? scope >= rankOf(method) : scope === method))
      .map(([, hold]) => hold).sort((one, other) => other.until - one.until)[0];
  }

  /** @type {(method: string, send: () => Promise<any>) => Promise<any>} */
  async once(method, send) {
    if (this.connection.hasEnded()) throw this.connection.error();
    const hold = this.holdOf(method);
    if (hold) throw hold.error;
    try {
      return await send();
    } catch (error) {
      // A rate limit is about one method. That of chat is about one room, and a moderator can lift it.
      const scope = SHED.test(error.message) ? rankOf(method) : method;
      if (scope === "publish") throw error;
      const [until, known] = [this.clock.steady() + error.waitMs, this.holds.get(scope)];
      if (error.code && error.waitMs && !(known && known.until > until)) this.holds.set(scope, { until, error });
      throw error;
    }
  }

  /** @type {(method: string, send: () => Promise<any>, options: Types.RetryOptions) => Promise<any>} */
  async run(method, send, { retry = true, onWait, onFailure, mayRetry, isQuiet, deadline = () => Infinity }) {
    let isHeld = false;
    try {
      for (let attempt = 0, spentMs = 0; ; attempt++) {
        const sentAt = this.clock.steady();
        try {
          if (sentAt > deadline()) throw new DownpourError({ message: `it is too late to send ${method}` });
          return await this.once(method, send);
        } catch (error) {
          notify(onFailure, error);
          const [hold, now] = [this.holdOf(method), this.clock.steady()];
          const waitMs = (hold ? hold.until - now : 0) + backOffMs(attempt);
          spentMs += Math.min(now - sentAt, LONGEST_ATTEMPT_MS);
          if (!retry || !error.temporary || spentMs + waitMs > this.timeoutMs) throw error;
          if ((hold ? hold.until : now) >= deadline()) throw error;
          if (mayRetry && !mayRetry(error)) throw error;
          if (hold && !isQuiet && !isHeld) {
            this.heldCalls++;
            isHeld = true;
          }
          if (hold) notify(onWait);
          await this.clock.sleep(Math.min(waitMs, deadline() - now));
          spentMs += Math.min(this.clock.steady() - now, waitMs);
        }
      }
    } finally {
      if (isHeld) this.heldCalls--;
    }
  }
}
