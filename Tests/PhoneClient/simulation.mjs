// Simulated time and nodes, for the client's rules that depend on time. Importing this replaces the
// process's timers, `Date.now` and `Math.random`.

import { setImmediate as settle } from "node:timers/promises";
import { Downpour } from "downpour-client";
import { seeded, token } from "./phone.mjs";

const STEP_MS = 50;
const PING_MS = 25_000;
const timers = new Set();
let [awakeMs, wallMs] = [0, Date.now()];

Date.now = () => wallMs;
Math.random = seeded(1);
const schedule = (timer) => (timers.add(timer), timer);
globalThis.setTimeout = (run, ms = 0) => schedule({ run, at: awakeMs + ms });
globalThis.setInterval = (run, ms) => schedule({ run, at: awakeMs + ms, everyMs: ms });
globalThis.clearTimeout = globalThis.clearInterval = (timer) => timers.delete(timer);

/** @type {(ms: number) => Promise<void>} */
export async function pass(ms) {
  await settle();
  for (const end = awakeMs + ms; awakeMs < end; await settle()) {
    awakeMs += STEP_MS;
    wallMs += STEP_MS;
    for (const timer of [...timers]) {
      if (timer.at > awakeMs || !timers.has(timer)) continue;
      if (timer.everyMs) timer.at += timer.everyMs;
      else timers.delete(timer);
      timer.run();
    }
  }
}

/** @type {(ms: number) => void} Time passes, and no timer runs. */
export const sleep = (ms) => void (wallMs += ms);

/** @param {Record<string, () => Promise<void>>} scenarios They share the time, so one runs after another. */
export async function runInTurn(scenarios) {
  for (const [name, scenario] of Object.entries(scenarios)) {
    await scenario().catch((error) => {
      console.error(`FAILED: ${name}\n`, error);
      process.exitCode = 1;
    });
  }
}

// The nodes n0, n1 and so on. Each message to a phone takes one step of time.
export class Edge {
  /** @type {Record<string, "dead" | "silent" | "mute" | undefined>} A mute node applies calls without replying. */
  faults = {};
  usersNode = "n1";
  pools = [];
  applied = new Set(); // Request ids.
  sockets = new Set();
  messages = 0;
  tokenSeconds = 0;
  /** @type {(data: object) => object | undefined} A reply in place of the usual one. */
  onCall = () => undefined;
  /** @type {(name: string, data?: object) => object | undefined} The error for a method, a command or a path. */
  errorOf = () => undefined;

  /** @param {number} count */
  constructor(count = 3) {
    timers.clear();
    this.names = Array.from({ length: count }, (_, number) => `n${number}`);
  }

  /** @param {Partial<import("downpour-client").Options>} options */
  phone(options = {}, storage = new Map()) {
    const phone = { storage, dials: [] };
    phone.client = new Downpour({
      url: "http://n0", getToken: () => token("ann"), ...options,
      onStatus: (status, detail) => (phone.node = status === "live" ? detail : undefined),
      platform: {
        connect: (url, handlers) => (phone.dials.push(new URL(url).host), this.#connect(new URL(url).host, handlers)),
        fetch: (url, request, timeoutMs) => this.#fetch(new URL(url), request, timeoutMs),
        load: (key) => storage.get(key), save: (key, value) => storage.set(key, value),
      },
    });
    return phone;
  }

  /** @type {(fault?: string, names?: string[]) => void} */
  fail(fault, names = this.names) {
    for (const name of names) this.faults[name] = fault;
    for (const { node, onClose } of this.sockets) if (this.faults[node] === "dead") onClose({ code: 1006 });
  }

  /** @param {number} code */
  closeAll(code) {
    for (const { onClose } of this.sockets) onClose({ code });
  }

  /** @param {{type: string}} data */
  publish(data) {
    if (data.type === "rain") this.pools.push(data);
    for (const { deliver } of this.sockets) deliver({ push: { channel: "room:lobby", pub: { data } } });
  }

  #apply(key) {
    const outcome = this.applied.has(key) ? "repeat" : "sent";
    this.applied.add(key);
    return { outcome };
  }

  #fetch({ host, pathname }, { body, headers }, timeoutMs) {
    const error = this.errorOf(pathname);
    if (error) return Promise.resolve({ status: error.code, retryAfter: "2", text: JSON.stringify({ detail: error.message }) });
    const fault = this.faults[host];
    const turn = Math.floor(Math.random() * this.names.length);
    const nodes = [...new Set([this.usersNode, ...this.names.slice(turn), ...this.names])].map((name) => ({ url: `http://${name}`, region: "here" }));
    const reply = body && (!fault || fault === "mute") ? this.#apply(headers["Idempotency-Key"]) : { nodes, now: wallMs };
    return new Promise((resolve, reject) => (fault ? setTimeout(() => reject(new Error(fault)), fault === "dead" ? 0 : timeoutMs)
      : setTimeout(() => resolve({ status: 200, text: JSON.stringify(reply) }))));
  }

  #connect(node, { onOpen, onText, onClose }) {
    const deliver = (message) => this.faults[node] || (this.messages++, setTimeout(() => onText(JSON.stringify(message))));
    const [socket, pings] = [{ node, deliver, onClose }, setInterval(() => deliver({}), PING_MS)];
    this.sockets.add(socket);
    setTimeout(() => (this.faults[node] === "dead" ? onClose({ code: 1006 }) : this.faults[node] || onOpen()));
    const send = (text) => {
      const { id, rpc, ...command } = JSON.parse(text);
      this.messages++;
      if (!id || this.faults[node] === "silent") return;
      const error = this.errorOf(rpc ? rpc.method : Object.keys(command)[0], rpc?.data);
      if (error) return deliver({ id, error });
      const session = { ping: PING_MS / 1000, expires: this.tokenSeconds > 0, ttl: this.tokenSeconds };
      deliver({ id, connect: session, refresh: session, subscribe: { data: { pools: this.pools } }, rpc: rpc && { data: this.onCall(rpc.data) || this.#apply(rpc.data.key) } });
    };
    return { send, close: () => (clearInterval(pings), this.sockets.delete(socket)) };
  }
}
