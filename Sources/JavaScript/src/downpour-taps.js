// Calls with a request id, such as gifts. A user who sees no result taps again, and must not pay again.

import { DownpourError, REPEATED_TAP } from "./downpour-errors.js";
import { newKey } from "./downpour-retries.js";
import { SavedList } from "./downpour-saved.js";

const PAYMENTS = ["gift.send", "rain.send"];
const FIRST_ATTEMPT_MS = 5000;
const LAST_ATTEMPT_MS = 30000;
const COMBO_MS = 2000;
const KEPT_KEYS = 50;
const KEPT_MS = 15 * 60000;

/** @type {(error: DownpourError) => boolean} False if the node has said that it changed nothing. */
const mayBeApplied = ({ code }) => code <= 100 || [500, 502, 504].includes(code);

export class Taps {
  /** @param {Types.Connection} connection @param {Types.Retries} retries */
  constructor(connection, retries) {
    this.connection = connection;
    this.clock = connection.clock;
    this.retries = retries;
    /** @type {Set<Types.Tap>} */
    this.running = new Set();
    /** @type {SavedList<{name: string, key: string, keptUntil: number}>} The ids whose outcome is unknown. */
    this.unconfirmed = new SavedList(connection.platform, "taps", KEPT_KEYS);
  }

  /**
   * @param {string} method @param {object} data Calls with the same method and data are taps on one button.
   * @param {(key: string) => Promise<any>} send @param {Types.CallOptions} options @param {string} [ownKey]
   */
  async run(method, data, send, options, ownKey) {
    const name = JSON.stringify([method, data]);
    const tappedAt = this.clock.steady();
    const earlier = [...this.running].filter((other) => other.name === name);
    // Only a prompt reply to the earlier taps shows that this one is a combo, and not impatience.
    if (earlier.length && !(await Promise.all(earlier.map(({ isPrompt }) => isPrompt))).every(Boolean)) {
      throw new DownpourError({ code: REPEATED_TAP, message: "the same call is waiting already" });
    }
    /** @type {(isPrompt: boolean) => void} */
    let release = () => {};
    const isPrompt = new Promise((resolve) => (release = resolve));
    /** @type {Types.Tap} */
    const tap = { name, key: ownKey || "", isPrompt };
    const timer = setTimeout(() => release(false), COMBO_MS);
    this.running.add(tap);
    // A user does not expect to pay long after the tap, so sleep counts here.
    const deadline = () =>
      (PAYMENTS.includes(method) ? tappedAt + (tap.wasSent ? LAST_ATTEMPT_MS : FIRST_ATTEMPT_MS) : Infinity);
    try {
      return await this.retries.run(method, () => this.attempt(tap, send),
        { ...options, deadline, onFailure: ({ temporary }) => temporary && release(false) });
    } catch (error) {
      // The error of an overloaded node is shared between calls.
      throw error instanceof DownpourError
        ? Object.assign(new DownpourError(error), { unconfirmed: Boolean(tap.isUnconfirmed) }) : error;
    } finally {
      clearTimeout(timer);
      this.running.delete(tap);
      release(true);
    }
  }

  /** @type {(tap: Types.Tap, send: (key: string) => Promise<any>) => Promise<any>} */
  async attempt(tap, send) {
    if (this.connection.status !== "live") throw this.connection.error();
    if (!tap.key) this.chooseKey(tap);
    const wasUnconfirmed = tap.isUnconfirmed;
    tap.wasSent = true;
    this.mark(tap, true);
    try {
      const reply = await send(tap.key);
      this.mark(tap, false);
      return reply;
    } catch (error) {
      if (!wasUnconfirmed && !mayBeApplied(error)) this.mark(tap, false);
      throw error;
    }
  }

  /** @param {Types.Tap} tap Takes over the id of an earlier tap that ended without an outcome. */
  chooseKey(tap) {
    const taken = [...this.running].map(({ key }) => key);
    const earlier = this.unconfirmed.read().find(({ name, key }) => name === tap.name && !taken.includes(key));
    tap.key = earlier ? earlier.key : newKey();
    tap.isUnconfirmed = Boolean(earlier);
  }

  /** @type {(tap: Types.Tap, isUnconfirmed: boolean) => void} */
  mark(tap, isUnconfirmed) {
    const { name, key } = tap;
    const others = this.unconfirmed.read().filter((other) => other.key !== key);
    tap.isUnconfirmed = isUnconfirmed;
    this.unconfirmed.write(isUnconfirmed ? [...others, { name, key, keptUntil: Date.now() + KEPT_MS }] : others);
  }
}
