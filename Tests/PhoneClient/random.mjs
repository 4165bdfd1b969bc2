// Random taps, losses, sleeps and reloads against real nodes: `node random.mjs SEED USERS STEPS`.
// What each user was told must equal the nodes' books. The seed fixes the steps, but not the nodes' timing.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { createContext, SourceTextModule } from "node:vm";
import { backEnd, inUse, nodes, read, run, seeded, token, until, WebSocket } from "./phone.mjs";

const [seed, userCount, stepCount] = process.argv.slice(2);
const [FUNDS_FEN, GIFT_FEN] = [1_000_000, 100];
const RAINS = { "random-one": 1, "random-few": 3, "random-many": 100 }; // With their limits.
const SLEEP_MS = 45_000; // Longer than a gift is retried.
const MOST_SLEEPS = 10; // Together shorter than the client keeps request ids.

class User {
  storage = new Map();
  sockets = [];
  wins = [];
  errors = [];
  calls = new Set();
  gifts = { paid: 0, unconfirmed: 0, rejected: 0 };
  sleeps = 0;
  isOffline = false;

  /** @param {string} name */
  constructor(name) {
    this.name = name;
    this.random = seeded(`${seed} ${name}`);
  }

  get socket() {
    return inUse(this.sockets);
  }

  // Each user's client runs in a context of its own, so that it has its own clock.
  async start() {
    const Date = { now: () => globalThis.Date.now() + this.sleeps * SLEEP_MS };
    const context = createContext({ Date, setTimeout, clearTimeout, setInterval, clearInterval, fetch, AbortController });
    const modules = {};
    const load = (name) => (modules[name] ??= new SourceTextModule(readFileSync(`node_modules/downpour-client/src/${name}`, "utf8"), { context }));
    await load("index.js").link(load);
    await load("index.js").evaluate();
    this.library = load("index.js").namespace;
    await backEnd(`WALLET.TRANSFER external:bank user:${this.name} ${FUNDS_FEN} ${this.name}`);
    await until(async () => (await read(this.name, "/v1/wallet")).balance === FUNDS_FEN);
    this.reload();
    await this.recover();
  }

  reload() {
    this.client?.close();
    const platform = {
      connect: (url, handlers) => this.connect(url, handlers), watch: (onWake) => ((this.wake = onWake), () => {}),
      load: (key) => this.storage.get(key), save: (key, value) => this.storage.set(key, value),
    };
    this.client = new this.library.Downpour({ url: nodes[0].url, getToken: () => token(this.name), platform });
    this.client.join("random");
    this.client.onResult(({ outcome, rain, packet, amount, order }) => {
      if (outcome === "granted") this.wins.push(`${rain} ${packet} ${amount}`);
      if (outcome === "reserved") this.wins.push(order);
    });
  }

  /** @type {import("downpour-client").Platform["connect"]} A socket's `loss` is "replies" or "all". */
  connect(url, { onOpen, onText, onClose }) {
    const socket = new WebSocket(url);
    this.sockets.push(socket);
    socket.on("open", () => (this.isOffline ? socket.terminate() : onOpen())).on("error", () => {});
    socket.on("close", (code, reason) => onClose({ code, reason: String(reason) }));
    socket.on("message", (data) => socket.loss || onText(String(data)));
    const send = (text) => {
      if (text.includes("gift.send") && this.sleepsAtGift < this.sleeps) this.errors.push("a gift was sent after a sleep");
      if (socket.loss !== "all") socket.send(text);
    };
    return { send, close: () => socket.terminate() };
  }

  /** @param {Promise<unknown>} call */
  track(call) {
    const { ENDED, REPEATED_TAP } = this.library;
    this.calls.add(call);
    call.catch((error) => error.temporary || [ENDED, REPEATED_TAP].includes(error.code) || this.errors.push(error))
      .then(() => this.calls.delete(call));
  }

  async sendGift() {
    this.sleepsAtGift = this.sleeps;
    try {
      assert.match((await this.client.call("gift.send", { room: "random", gift: "random", price: GIFT_FEN })).outcome, /^(sent|repeat)$/);
      this.gifts.paid++;
    } catch (error) {
      this.gifts[error.unconfirmed ? "unconfirmed" : "rejected"]++;
      throw error;
    }
  }

  async recover() {
    this.isOffline = false;
    for (const socket of this.sockets) if (socket.loss) socket.terminate();
    await until(() => (this.client.status === "live" && this.socket.readyState === WebSocket.OPEN) || this.wake());
  }

  async step() {
    const pick = (list) => list[Math.floor(this.random() * list.length)];
    const taps = (tap) => () => Array.from({ length: pick([1, 1, 3]) }, () => this.track(tap()));
    await pick([
      [5, taps(() => this.client.grab(pick(Object.keys(RAINS))))],
      [2, taps(() => this.client.reserve("random"))],
      [5, taps(() => this.sendGift())],
      [3, () => (this.socket.loss = pick(["replies", "replies", "all"]))],
      [1, () => ((this.isOffline = pick([false, true])), this.socket.terminate())],
      [1, () => ((this.sleeps = Math.min(this.sleeps + 1, MOST_SLEEPS)), this.wake())],
      [2, () => this.reload()],
      [3, () => this.recover()],
    ].flatMap(([weight, action]) => Array(weight).fill(action)))();
    await sleep(pick([0, 5, 50, 300]));
  }

  async check() {
    await this.recover();
    await until(() => !this.calls.size);
    const paidGifts = async () => (FUNDS_FEN - (await read(this.name, "/v1/wallet")).balance) / GIFT_FEN;
    const [{ paid, unconfirmed }, booked] = [this.gifts, await paidGifts()];
    assert.ok(paid <= booked && booked <= paid + unconfirmed, `${booked} gifts are booked: ${JSON.stringify(this.gifts)}`);
    // One more tap for each call without an outcome leaves nothing unknown.
    while (this.gifts.paid < paid + unconfirmed) await this.sendGift().catch((error) => assert.ok(error.temporary, error));
    assert.equal(await paidGifts(), this.gifts.paid);

    const books = [];
    for (const rain of Object.keys(RAINS)) {
      await this.client.grab(rain);
      books.push(...(await read(this.name, `/v1/rains/${rain}/claims`)).claims.map(({ packet, amount }) => `${rain} ${packet} ${amount}`));
    }
    await this.client.reserve("random");
    books.push(...(await read(this.name, "/v1/stock/random/orders")).orders.map(({ order }) => order));
    assert.deepEqual([this.wins.sort(), this.errors], [books.sort(), []]);
  }
}

for (const line of [
  ...Object.entries(RAINS).map(([id, limit]) => `RAIN.CREATE ${id} AMOUNT 1000000 COUNT 10000 LIMIT ${limit}`),
  "STOCK.CREATE random UNITS 10000 LIMIT 100", `GIFT.SET random PRICE ${GIFT_FEN} SHARE 10000`, "ROOM.OPEN random HOST random-host",
]) await backEnd(line);

const users = Array.from({ length: userCount }, (_, number) => new User(`random-${number}`));
await run(Object.fromEntries(users.map((user) => [`seed ${seed}, ${user.name}`, async () => {
  await user.start();
  for (let step = 0; step < stepCount; step++) {
    // In a cluster, a node dies halfway.
    if (nodes.length > 1 && user === users[0] && step === stepCount >> 1) process.kill(nodes.at(-1).pid, "SIGKILL");
    await user.step();
  }
  await user.check();
}])), 300_000);
for (const { client } of users) client?.close();

/** @type {(count: (user: User) => number) => number} */
const total = (count) => users.reduce((sum, user) => sum + count(user), 0);
console.log(`seed ${seed}: ${total(({ wins }) => wins.length)} wins; gifts:`, ...Object.keys(users[0].gifts).map((kind) => `${total(({ gifts }) => gifts[kind])} ${kind}`));
if (!process.exitCode) await until(async () => (await read("random-host", "/v1/wallet")).balance === GIFT_FEN * total(({ gifts }) => gifts.paid));
