// Keeps one WebSocket signed in, and speaks Centrifugo's JSON protocol over it.

import { DownpourError, ENDED, ignore } from "./downpour-errors.js";
import { Nodes } from "./downpour-nodes.js";
import { backOffMs } from "./downpour-time.js";
import { fetchToken, userOf } from "./downpour-token.js";

// Time-outs count ticks, so that they stop while the phone sleeps.
const TICK_MS = 1000;
const REPLY_TICKS = 9;
const QUIET_TICKS = 3;
const IDLE_TICKS = 27; // By default, the node's own ping comes sooner.
const BUSY_TICKS = 10;
const PROBE_TICKS = 4; // Twice as long as an overloaded node lets a command wait.
const STABLE_TICKS = 5;
const HTTP_TIMEOUT_MS = 15000;
const INVALID_TOKEN = 3500;
const TOKEN_CODES = [109, 3005, INVALID_TOKEN];
const PASSING_CODES = [3502, 3504]; // A sign-in that took too long, and too many connections of the user.
const GUEST_CODES = [103, 401];
const SILENT = 3012;
const MOVED = 3001;
const OVERLOADED = 3013;

export class Connection {
  /**
   * @param {Types.Options} options @param {Types.Platform} platform @param {Types.Clock} clock
   * @param {Types.ConnectionOwner} owner
   */
  constructor(options, platform, clock, owner) {
    this.options = options;
    this.platform = platform;
    this.clock = clock;
    this.owner = owner;
    this.nodes = new Nodes(options, platform, clock);
    /** @type {Types.Status} */
    this.status = "connecting";
    this.detail = "";
    this.token = "";
    this.hasToken = false; // False again once a node has rejected it. A guest's empty token counts.
    /** @type {Promise<void> | undefined} */
    this.replacing = undefined;
    this.refreshFailures = 0;
    /** @type {Map<number, {ticks: number, settle: (reply: Types.Fields) => void}>} */
    this.pending = new Map();
    this.lastId = 0;
    this.liveTicks = 0;
    this.quietTicks = 0;
    this.busyTicks = 0; // The ticks with a message since the last pause.
    this.pingTicks = 0;
    this.probeTicks = 0;
    this.refreshAt = Infinity;
    this.tickedAt = clock.steady();
    this.httpCalls = 0;
    this.hasSlept = false;
    this.wasTurnedAway = false;
    /** @type {(cause: Types.Fields) => void} Gives the socket up. */
    this.drop = ignore;
    this.timer = setInterval(() => this.tick(), TICK_MS);
    this.unwatch = platform.watch(() => this.wake());
    Promise.resolve().then(() => this.run());
  }

  hasEnded() {
    return this.status === "ended";
  }

  error() {
    const message = `not connected${this.detail && `: ${this.detail}`}`;
    return new DownpourError(this.hasEnded() ? { code: ENDED, message } : { message });
  }

  /** @type {(status: Types.Status, detail: string) => void} */
  setStatus(status, detail) {
    if (this.hasEnded()) return;
    this.status = status;
    this.detail = detail;
    this.owner.onStatus();
    if (status !== "connecting") this.clock.interrupt();
  }

  /** @param {string} reason */
  end(reason) {
    clearInterval(this.timer);
    this.unwatch();
    this.wasTurnedAway = false;
    this.setStatus("ended", reason);
    this.drop({});
  }

  async run() {
    let [failures, renew] = [0, false];
    while (!this.hasEnded()) {
      /** @type {Types.Fields} */
      let cause = {};
      this.liveTicks = 0;
      try {
        // The token is kept until a node rejects it, so a reconnect does not depend on the app's login service.
        if (!this.hasToken) await this.updateToken(renew);
        else if (!this.token) await this.updateToken(false).catch(ignore); // The guest may have signed in.
        await this.nodes.choose(this.token, failures);
        if (this.hasEnded()) return;
        cause = await this.serve();
        this.nodes.ending = this.endingOf(cause);
        const isFinal = cause.code === INVALID_TOKEN ? renew
          : cause.code > INVALID_TOKEN && cause.code < 4000 && !PASSING_CODES.includes(cause.code);
        renew = isFinal || TOKEN_CODES.includes(cause.code);
        if (renew) this.hasToken = false;
        if (isFinal) cause = { code: ENDED, message: cause.message };
      } catch (error) {
        cause = error;
        this.setStatus("connecting", error.message);
      }
      if (cause.code === ENDED && !this.options.alwaysReconnect) this.end(cause.message);
      if (this.liveTicks > STABLE_TICKS) failures = 0;
      await this.backOff(new DownpourError(cause).waitMs, failures++);
    }
  }

  /** @type {(cause: Types.Fields) => Types.Ending} */
  endingOf({ code, wasOpen }) {
    if (!wasOpen) return "unreachable";
    if (code === MOVED) return "moved";
    // A break is mostly the phone's own, and then the user's node is still the best.
    const isNodesFault = this.liveTicks ? [SILENT, OVERLOADED].includes(code) && !this.hasSlept
      : !TOKEN_CODES.includes(code);
    return isNodesFault ? "failed" : "broken";
  }

  /** @type {(waitMs: number, failures: number) => Promise<void>} */
  async backOff(waitMs, failures) {
    const { clock } = this;
    const until = clock.steady() + waitMs;
    if (waitMs) this.wasTurnedAway = true;
    while (!this.hasEnded() && clock.steady() < until) await clock.sleep(until - clock.steady());
    // A page cannot read the Retry-After of a rejected upgrade, which is up to 10 s.
    if (!this.hasEnded()) await clock.sleep(backOffMs(failures, 500, 10000));
  }

  /** @param {boolean} renew */
  async updateToken(renew) {
    const token = await fetchToken(this.options, renew);
    if (this.token && userOf(token) !== userOf(this.token)) this.end("getToken returned another user's token");
    if (this.hasEnded()) throw this.error();
    if (token && !this.token) this.owner.onUser(userOf(token));
    this.token = token;
    this.hasToken = true;
  }

  // Called when a node has rejected a call's token. Calls that fail together share one new token.
  async replaceToken() {
    const replace = async () => {
      const wasGuest = !this.token;
      await this.updateToken(true);
      if (!wasGuest || !this.token) return;
      // A socket cannot change its user. The sleep ends when the next one is live.
      this.drop({ message: "the guest has signed in" });
      await this.clock.sleep(REPLY_TICKS * TICK_MS);
    };
    try {
      await (this.replacing = this.replacing || replace());
    } finally {
      this.replacing = undefined;
    }
  }

  /** @param {DownpourError} error A guest's call has failed with it. True if the guest has now signed in. */
  async signInAfter({ code }) {
    if (!GUEST_CODES.includes(code)) return false;
    await this.replaceToken().catch(ignore);
    return Boolean(this.token);
  }

  /** @returns {Promise<Types.Fields>} The cause of the socket's end. */
  serve() {
    return new Promise((resolve) => {
      let wasOpen = false;
      const drop = (/** @type {Types.Fields} */ { code, reason, message = reason || "the connection failed" }) => {
        if (socket !== this.socket) return;
        this.socket = undefined;
        socket.close();
        this.setStatus("connecting", message);
        this.pending.forEach(({ settle }) => settle({ error: this.error() }));
        resolve({ code, message, wasOpen });
      };
      /** @type {Types.Socket} */
      const socket = this.platform.connect(this.nodes.routed(this.nodes.current.socket), {
        onOpen: () => {
          wasOpen = true;
          this.send("connect", { token: this.token }, (result) => this.signedIn(result)).catch(drop);
        },
        onClose: drop,
        onText: (text) => {
          try {
            for (const line of text.split("\n")) if (line && socket === this.socket) this.receive(JSON.parse(line));
          } catch (error) {
            drop(error);
          }
        },
      });
      /** @type {Types.Socket | undefined} */
      this.socket = socket;
      this.drop = drop;
      this.quietTicks = this.busyTicks = this.pingTicks = this.probeTicks = 0;
    });
  }

  /** @param {Types.Fields} result */
  signedIn(result) {
    this.liveTicks = 1;
    this.pingTicks = result.ping || 25;
    this.wasTurnedAway = false;
    this.nodes.settle();
    this.planRefresh(result);
    this.setStatus("live", this.nodes.current.name);
  }

  /** @param {Types.Fields} result */
  planRefresh({ expires, ttl = 0 }) {
    this.refreshAt = expires ? this.clock.steady() + ttl * 800 : Infinity;
  }

  async refresh() {
    const { token } = this;
    this.refreshAt = Infinity;
    try {
      await this.updateToken(false);
      if (token === this.token) await this.updateToken(true);
      this.planRefresh(await this.send("refresh", { token: this.token }));
      this.refreshFailures = 0;
    } catch (error) {
      this.refreshAt = this.clock.steady() + backOffMs(this.refreshFailures++, 3000, 60000);
    }
  }

  // The socket may be dead, and the user may have set the clock.
  wake() {
    this.hasSlept = true;
    if (this.platform.isHidden()) return;
    this.tickedAt = this.clock.steady();
    this.clock.interrupt();
    if (this.status !== "live") return;
    this.probe();
    this.nodes.list(this.nodes.current, this.token).catch(ignore);
  }

  // Any message counts as the reply.
  probe() {
    if (this.probeTicks || !this.socket) return;
    this.probeTicks = 1;
    this.socket.send(JSON.stringify({ id: ++this.lastId, ping: {} }));
  }

  tick() {
    const now = this.clock.steady();
    if (now - this.tickedAt > QUIET_TICKS * TICK_MS) this.wake();
    this.tickedAt = now;
    if (++this.quietTicks > this.pingTicks + REPLY_TICKS || (this.probeTicks && ++this.probeTicks > PROBE_TICKS)
      || [...this.pending.values()].some((command) => ++command.ticks > REPLY_TICKS)) {
      this.drop({ code: SILENT, message: "the node is silent" });
    }
    if (this.status !== "live") return;
    this.liveTicks++;
    if (this.quietTicks === 1) this.busyTicks++;
    if (this.quietTicks >= QUIET_TICKS) {
      if (this.needsProbe()) this.probe();
      this.busyTicks = 0;
    }
    if (now >= this.refreshAt) this.refresh();
  }

  // A crowd's pings are costly, so a pause is checked only if time matters or the pause is unusual.
  needsProbe() {
    return this.pending.size > 0 || this.httpCalls > 0 || this.owner.isNearOpening()
      || this.busyTicks >= BUSY_TICKS || this.quietTicks >= IDLE_TICKS;
  }

  /**
   * `apply` gets the result at once, to keep its order with the pushes.
   * @param {string} command @param {object} fields @param {(result: Types.Fields) => void} apply
   * @returns {Promise<Types.Fields>}
   */
  send(command, fields, apply = ignore) {
    return new Promise((resolve, reject) => {
      if (!this.socket || (this.status !== "live" && command !== "connect")) throw this.error();
      const id = ++this.lastId;
      this.socket.send(JSON.stringify({ id, [command]: fields }));
      const settle = (/** @type {Types.Fields} */ { error, [command]: result = {} }) => {
        this.pending.delete(id);
        if (error) return reject(new DownpourError(error));
        resolve(result);
        apply(result);
      };
      this.pending.set(id, { ticks: 0, settle });
    });
  }

  /** @type {(method: string, data: object) => Promise<any>} */
  async rpc(method, data) {
    const [sentAt, isGuest] = [this.clock.steady(), !this.token];
    const reply = await this.send("rpc", { method, data }).catch(async (error) => {
      if (isGuest && await this.signInAfter(error)) error.temporary = true;
      throw error;
    });
    const result = reply.data || {};
    this.clock.observe(result.now, sentAt);
    return result;
  }

  /** @type {(path: string, body?: object, key?: string) => Promise<any>} */
  async fetch(path, body, key) {
    if (this.status !== "live") throw this.error();
    this.httpCalls++;
    try {
      return await this.nodes.fetch(this.nodes.urlOf(path), this.token, HTTP_TIMEOUT_MS, body, key);
    } finally {
      this.httpCalls--;
    }
  }

  /** @param {Types.Fields} message */
  receive(message) {
    this.quietTicks = this.probeTicks = 0;
    this.hasSlept = false;
    const command = this.pending.get(message.id);
    if (command) command.settle(message);
    else if (message.push) this.owner.onPush(message.push);
    else if (this.socket && !Object.keys(message).length) this.socket.send("{}"); // A ping, and its reply.
  }
}
