// A subscription to a room, which recovers the events that it missed.

import { Chat } from "./downpour-chat.js";
import { check, ignore, is, notify } from "./downpour-errors.js";
import { backOffMs } from "./downpour-time.js";

const ALREADY_SUBSCRIBED = 105;
const SUBSCRIBE_AGAIN = 2500;
const NEAR_MS = 10000; // Long enough to notice a silent node and to move to another.
const SPREAD_MS = 3000;

/** @type {(pool: Types.Announcement) => boolean} */
const isAvailable = ({ state }) => state === "early" || state === "open";

export class Room {
  /**
   * @param {Types.Connection} connection @param {Types.Merges} merges @param {string} id
   * @param {Types.RoomHandlers} handlers @param {() => void} onLeave
   */
  constructor(connection, merges, id, handlers, onLeave) {
    this.connection = connection;
    this.merges = merges;
    this.id = id;
    this.channel = `room:${id}`;
    this.handlers = handlers;
    this.onLeave = onLeave;
    /** @type {Types.Status} */
    this.status = "connecting";
    this.generation = 0;
    this.hasLeft = false;
    /** @type {string | undefined} Of the latest show. */
    this.host = undefined;
    /** @type {Map<string, Types.Announcement>} */
    this.pools = new Map();
    /** @type {Chat} */
    this.chat = new Chat(connection, merges.retries, this);
    // A crowd must not start to ping all at once.
    this.leadMs = NEAR_MS + SPREAD_MS * Math.random();
  }

  /** @type {Types.Room["currentRain"]} */
  currentRain(accepts = () => true) {
    check("accepts", accepts, is.handler);
    const now = this.connection.clock.now();
    const rains = [...this.pools.values()].filter((pool) => pool.type === "rain" && isAvailable(pool) && accepts(pool));
    const open = rains.filter(({ state, opensAt }) => state === "open" || opensAt <= now);
    if (!open.length) return rains.sort((one, other) => one.opensAt - other.opensAt)[0];
    // A rain that is announced without a time counts by the order of the announcements.
    return open.reduce((newest, rain) =>
      ((rain.openedAt || rain.opensAt || Infinity) < (newest.openedAt || newest.opensAt) ? newest : rain));
  }

  isNearOpening() {
    const now = this.connection.clock.now();
    return [...this.pools.values()]
      .some((pool) => isAvailable(pool) && now >= pool.opensAt - this.leadMs && now < pool.opensAt + NEAR_MS);
  }

  /** @param {Types.Announcement} pool The end of a draw is kept too, because its entrants wait for it. */
  keep(pool) {
    this.connection.clock.observe(pool.now);
    if (pool.draw || isAvailable(pool)) this.pools.set(`${pool.type} ${pool.id}`, { ...pool });
    else this.pools.delete(`${pool.type} ${pool.id}`);
  }

  /** @type {Types.Room["say"]} */
  async say(text, extra) {
    check("text", text, is.text);
    const { connection } = this;
    const isGuest = !connection.token;
    const publish = () => this.chat.send({ text, extra });
    try {
      await publish();
    } catch (error) {
      if (!isGuest || !(await connection.signInAfter(error))) throw error;
      await publish();
    }
  }

  async members() {
    const fields = { channel: this.channel };
    const send = () => this.connection.send("presence_stats", fields);
    return (await this.merges.run("presence_stats", fields, send)).num_clients || 0;
  }

  leave() {
    if (this.hasLeft) return;
    this.hasLeft = true;
    this.handlers = {};
    this.unsubscribe();
    this.onLeave();
  }

  unsubscribe() {
    this.connection.send("unsubscribe", { channel: this.channel }).catch(ignore);
  }

  /** @param {Types.Status} status @param {string} [detail] */
  setStatus(status, detail) {
    this.status = status;
    if (status === "ended") this.pools.clear();
    notify(this.handlers.onStatus, status, detail);
  }

  // Called whenever the connection's status changes.
  async subscribe() {
    const { connection, channel } = this;
    const generation = ++this.generation;
    const isCurrent = () => generation === this.generation && !this.hasLeft;
    if (connection.hasEnded()) return this.setStatus("ended", connection.detail);
    this.setStatus("connecting");
    for (let attempt = 0; isCurrent() && connection.status === "live"; attempt++) {
      try {
        await connection.send("subscribe", { channel, ...this.position }, (result) => this.subscribed(result));
        return;
      } catch (error) {
        if (!isCurrent()) return;
        if (error.code === ALREADY_SUBSCRIBED) this.unsubscribe();
        else if (!error.temporary) return this.setStatus("ended", error.message);
        await connection.clock.sleep(error.waitMs + backOffMs(attempt));
      }
    }
  }

  /** @param {Types.Fields} result */
  subscribed({ epoch, offset = 0, recovered, publications = [], data }) {
    if (this.position && !recovered) notify(this.handlers.onGap);
    this.position = { recover: true, epoch, offset };
    for (const publication of publications) this.deliver(publication);
    const state = { room: {}, pools: [], ...data };
    this.host = state.room.host || undefined;
    this.pools.clear();
    for (const pool of state.pools) this.keep(pool);
    notify(this.handlers.onState, state);
    for (const pool of state.pools) this.deliver({ data: pool });
    this.setStatus("live", this.connection.detail);
  }

  /** @param {Types.Fields} push */
  receive({ pub, unsubscribe }) {
    if (this.status !== "live") return;
    if (pub) this.deliver(pub);
    if (!unsubscribe) return;
    if (unsubscribe.code >= SUBSCRIBE_AGAIN) return this.subscribe();
    this.setStatus("ended", unsubscribe.reason);
    // A kick and a ban have the same code. Only a banned user is denied the history.
    const data = { room: this.id, count: 1 };
    this.merges.run("room.messages", data, () => this.connection.rpc("room.messages", data))
      .catch(({ code, message }) => code === 403 && this.setStatus("ended", message));
  }

  /** @param {Types.Fields} publication */
  deliver({ offset, data }) {
    if (offset && this.position) this.position.offset = offset;
    const type = data && data.type;
    if (type === "chat" && !offset && this.chat.isRepeat(data)) return;
    if (type === "rain" || type === "stock") {
      this.keep(data);
      notify(type === "rain" ? this.handlers.onRain : this.handlers.onStock, data);
    }
    // With an offset it is a back end's own event, which may have any type.
    if (type === "room" && !offset) this.host = data.host || this.host;
    if (type === "chat") notify(this.handlers.onChat, data);
    notify(this.handlers.onEvent, data);
  }
}
