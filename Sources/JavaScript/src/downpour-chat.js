// A room's chat. A message has a key, so it can be sent again, and is shown once.

import { mayBeApplied } from "./downpour-copies.js";
import { DownpourError, OFFLINE } from "./downpour-errors.js";
import { Outboxes } from "./downpour-outbox.js";
import { newKey } from "./downpour-retries.js";

const UNAVAILABLE = 100;
const NOT_ALLOWED = 103;
const OWN_RATE = /^too many chat messages;/;
const RETRY_MS = 10000;
const HELD_UP_MS = 1000;
const UNCONFIRMED_MS = 30000;
const SHOWN_KEYS = 5000;

export class Chat {
  /** @param {Types.Connection} connection @param {Types.Retries} retries @param {Types.ChatRoom} room */
  constructor(connection, retries, room) {
    this.connection = connection;
    this.retries = retries;
    this.room = room;
    this.outboxes = new Outboxes();
    /** @type {{name: string, key: string, until: number}[]} The messages that have failed, but may have been shown. */
    this.unconfirmed = [];
    /** @type {Set<string>} Oldest first. */
    this.shown = new Set();
  }

  /** @param {{text: string, extra?: unknown}} data */
  send(data) {
    return this.outboxes.run(this.room.channel, (turn) => this.deliver(data, turn));
  }

  /** @param {object} data @param {Promise<unknown>} [turn] */
  async deliver(data, turn) {
    const { connection, connection: { clock }, room } = this;
    const [name, saidAt] = [JSON.stringify(data), clock.steady()];
    if (turn) await turn;
    const earlier = this.unconfirmed.find((other) => other.name === name && other.until > saidAt);
    this.unconfirmed = this.unconfirmed.filter((other) => other !== earlier && other.until > saidAt);
    const key = earlier ? earlier.key : newKey();
    let unconfirmed = Boolean(earlier);
    const attempt = async () => {
      const wasLive = connection.status === "live";
      try {
        await connection.send("publish", { channel: room.channel, data: { ...data, key } });
      } catch (error) {
        unconfirmed = unconfirmed || (wasLive && mayBeApplied(error));
        const isJoining = error.code === NOT_ALLOWED && room.status === "connecting" && !room.hasLeft;
        // Messages that were held up leave closer together than the user has sent them.
        const isBunched = OWN_RATE.test(error.message) && clock.steady() - saidAt > HELD_UP_MS
          && clock.steady() + error.waitMs < saidAt + RETRY_MS;
        if (isBunched) await clock.sleep(error.waitMs);
        throw isJoining || isBunched ? new DownpourError({ message: error.message }) : error;
      }
    };
    try {
      await this.retries.run("publish", attempt,
        { deadline: () => saidAt + RETRY_MS, mayRetry: ({ code }) => code === OFFLINE || code === UNAVAILABLE });
    } catch (error) {
      if (unconfirmed) this.unconfirmed.push({ name, key, until: clock.steady() + UNCONFIRMED_MS });
      // The error of an overloaded node is shared between calls.
      throw Object.assign(new DownpourError(error), { unconfirmed });
    }
  }

  /** @param {Types.Fields} chat A home that has crashed has forgotten its keys, so its successor accepts a repeat. */
  isRepeat({ user, keyHash }) {
    if (!keyHash) return false;
    const [name, { shown }] = [`${keyHash} ${user}`, this];
    if (shown.has(name)) return true;
    if (shown.add(name).size > SHOWN_KEYS) shown.delete(shown.values().next().value);
    return false;
  }
}
