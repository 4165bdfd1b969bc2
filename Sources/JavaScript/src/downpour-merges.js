// Likes and reads that a node has asked to wait. Equal calls become one, and their counts add up.
// A call never joins one that is in flight, whose reply could be older than the call.

import { notify } from "./downpour-errors.js";

export const MOST_LIKES = 100; // In one call.

export class Merges {
  /** @param {Types.Retries} retries */
  constructor(retries) {
    this.retries = retries;
    /** @type {Map<string, Types.Batch>} */
    this.waiting = new Map();
  }

  /**
   * @param {string} method @param {object} data Calls with the same method and data are equal.
   * @param {(count: number) => Promise<any>} send @param {Types.MergeOptions} options
   */
  async run(method, data, send, { retry, onWait, count = 0 } = {}) {
    const name = JSON.stringify([method, data, retry]);
    /** @type {Types.Batch} */
    const batch = { name, count, onWaits: new Set([onWait]) };
    batch.reply = this.join(batch) || this.deliver(batch, method, send, retry);
    // Each caller may change its own reply.
    return JSON.parse(JSON.stringify(await batch.reply));
  }

  /** @param {Types.Batch} batch Returns the reply of an equal batch that waits and has taken this one in. */
  join(batch) {
    const other = this.waiting.get(batch.name);
    if (!other || other === batch || other.count + batch.count > MOST_LIKES) return undefined;
    other.count += batch.count;
    batch.onWaits.forEach((onWait) => {
      other.onWaits.add(onWait);
      notify(onWait);
    });
    return other.reply;
  }

  /**
   * @param {Types.Batch} batch @param {string} method @param {(count: number) => Promise<any>} send
   * @param {boolean} [retry] @returns {Promise<any>}
   */
  async deliver(batch, method, send, retry) {
    /** @type {Promise<any> | undefined} */
    let joined;
    const stopWaiting = () => this.waiting.get(batch.name) === batch && this.waiting.delete(batch.name);
    const attempt = () => {
      stopWaiting();
      return send(batch.count);
    };
    const mayRetry = (/** @type {Types.DownpourError} */ { waitMs }) => {
      if (!waitMs) return Boolean(retry);
      joined = this.join(batch);
      if (!joined) this.waiting.set(batch.name, batch);
      return !joined;
    };
    const onWait = () => batch.onWaits.forEach((handler) => notify(handler));
    try {
      return await this.retries.run(method, attempt, { retry, mayRetry, onWait, isQuiet: true });
    } catch (error) {
      if (!joined) throw error;
      return joined;
    } finally {
      stopWaiting();
    }
  }
}
