// One table of faults, played to the JavaScript client and to both native helpers on real nodes.
// Each row returns what the user was told and what the books hold, which must be the same for all three.

import assert from "node:assert/strict";
import { KINDS, makeApp } from "./apps.mjs";
import { Gate } from "./gate.mjs";
import { backEnd, countOf, read, run, until } from "./phone.mjs";

const PRICE_FEN = 10_000;
const TOO_SLOW = "the held copy has expired before its release";
let serial = 0;

const told = (call) => call.then(({ outcome }) => outcome, ({ code }) => code);

// A user with a rain, a sale and a wallet, all named after the user.
class Play {
  id = `u${++serial}`;
  gate = new Gate();

  rain = (options = "") => backEnd(`RAIN.CREATE ${this.id} AMOUNT 500 COUNT 5 ${options || "LIMIT 5"}`);
  sale = (units = 5) => backEnd(`STOCK.CREATE ${this.id} UNITS ${units} LIMIT 5`);
  gift = () => told(this.app.sendGift("lobby", "rocket", PRICE_FEN));
  claims = () => countOf(`RAIN.CLAIMS ${this.id} ${this.id}`);
  orders = async () => (await read(this.id, `/v1/stock/${this.id}/orders`)).orders.length;
  balance = async () => (await read(this.id, "/v1/wallet")).balance;
  results = () => this.app.results.map(({ outcome, late }) => (late ? `late ${outcome}` : outcome));

  async topUp() {
    await backEnd(`WALLET.TRANSFER external:bank user:${this.id} ${3 * PRICE_FEN} ${this.id}`);
    await until(async () => (await this.balance()) > 0);
  }

  // Returns the node's reply to the first copy.
  async release() {
    this.gate.release();
    await until(() => this.gate.taps[0].reply);
    return /deadline has passed/.test(this.gate.taps[0].reply) ? "expired" : "applied";
  }

  async releaseInTime() {
    if (await this.release() === "expired") throw TOO_SLOW;
  }
}

const TABLE = [
  ["nothing fails", ["granted", "reserved", "cancelled", "sent", 404, 2 * PRICE_FEN], async (play, { app, id }) => {
    await Promise.all([play.rain(), play.sale(), play.topUp()]);
    const [grab, order] = [await told(app.grab(id)), await app.reserve(id)];
    return [grab, order.outcome, await told(app.cancel(order.order)), await play.gift(), await told(app.grab("none")), await play.balance()];
  }],

  ["the node is silent, and gets the first copies later", ["granted", "reserved", 1, 1], async (play, { app, id, gate }) => {
    await Promise.all([play.rain(), play.sale()]);
    gate.fault = "holds";
    const outcomes = await Promise.all([told(app.grab(id)), told(app.reserve(id))]);
    gate.release();
    await until(() => gate.taps.every(({ reply }) => reply));
    return [...outcomes, await play.claims(), await play.orders()];
  }],

  ["a paid gift's reply is lost", ["repeat", 2 * PRICE_FEN], async (play, { gate }) => {
    await play.topUp();
    gate.fault = "loses replies";
    return [await play.gift(), await play.balance()];
  }],

  ["a gift is refused, and its first copy comes after a top-up", ["insufficient", "expired", "sent", 2 * PRICE_FEN], async (play, { gate }) => {
    gate.fault = "holds";
    const refusal = await play.gift();
    await play.topUp();
    return [refusal, await play.release(), await play.gift(), await play.balance()];
  }],

  ["the first copy pays while the refusal is held back", ["repeat", 2 * PRICE_FEN], async (play, { gate }) => {
    gate.fault = "holds";
    const gift = play.gift();
    await until(() => gate.taps.some(({ reply }) => /insufficient/.test(reply)));
    await play.topUp();
    await play.releaseInTime();
    return [await gift, await play.balance()];
  }],

  ["a grab's first copy wins after a pause", ["paused", "late granted", 1], async (play, { app, id, gate }) => {
    await play.rain();
    await backEnd(`RAIN.PAUSE ${id}`);
    gate.fault = "holds";
    await app.grab(id);
    await backEnd(`RAIN.RESUME ${id}`);
    await play.releaseInTime();
    await until(() => app.results.length > 1);
    return [...play.results(), await play.claims()];
  }],

  ["a reservation's first copy gets a unit after a refill, and the app restarts", ["soldout", "late reserved", 1], async (play, { app, id, gate }) => {
    await play.sale(1);
    await backEnd(`STOCK.RESERVE ${id} other 1 first`);
    gate.fault = "holds";
    await app.reserve(id);
    await backEnd(`STOCK.REFILL ${id} 1 more`);
    await play.releaseInTime();
    app.stop();
    await app.start();
    await until(() => app.results.length > 1);
    return [...play.results(), await play.orders()];
  }],

  ["a refused grab's first copy comes after the phone has read its claims", ["paused", "expired", 0], async (play, { app, id, gate }) => {
    await play.rain();
    await backEnd(`RAIN.PAUSE ${id}`);
    gate.fault = "holds";
    await app.grab(id);
    await until(() => gate.reads);
    await backEnd(`RAIN.RESUME ${id}`);
    return [...play.results(), await play.release(), await play.claims()];
  }],

  ["the app is killed before the reply", ["granted", 1], async (play, { app, id, gate }) => {
    await play.rain();
    gate.fault = "loses replies";
    told(app.grab(id));
    await until(() => gate.taps[0]?.reply);
    app.stop();
    gate.fault = undefined;
    await app.start();
    await until(() => app.results.length);
    return [...play.results(), await play.claims()];
  }],

  ["the node asks for a wait", ["granted", true], async (play, { app, id, gate }) => {
    await play.rain();
    gate.waitMs = 1500;
    return [await told(app.grab(id)), gate.taps[1].at - gate.taps[0].at >= 1500];
  }],

  ["the phone is offline during a tap, and the next goes to its own node", ["granted", "granted", false, 2], async (play, { app, id, gate }) => {
    await play.rain();
    gate.fault = "offline";
    gate.cut();
    const grab = told(app.grab(id));
    await until(() => gate.refusals >= 5);
    gate.release();
    const [first, count] = [await grab, gate.taps.length];
    return [first, await told(app.grab(id)), gate.taps[count].isSpare, await play.claims()];
  }],

  ["the token has expired", ["granted"], async (play, { app, id }) => {
    await play.rain();
    return [await told(app.grab(id))];
  }, { hasOldToken: true }],

  ["the rain has a draw", ["granted", 1], async (play, { app, id }) => {
    await play.rain("DRAW 3");
    await app.grab(id);
    return [...play.results(), await play.claims()];
  }],

  ["the rain is for a room's viewers", ["granted"], async (play, { app, id }) => {
    await play.rain("ROOM lobby");
    return [await told(app.grab(id, true))];
  }],

  ["the phone's clock is an hour behind", [60], async (_, { app }) => [Math.round((await app.now() - Date.now()) / 60_000)],
    { clockAheadMs: 3_600_000 }],
];

async function playRow(kind, [, expected, steps, { clockAheadMs = 0, ...options } = {}]) {
  const play = new Play();
  play.gate.clockAheadMs = clockAheadMs;
  play.app = makeApp(kind, play.id, { url: await play.gate.open(), balanced: true, ...options });
  try {
    await play.app.start();
    assert.deepEqual(await steps(play, play), expected);
  } finally {
    play.app.stop();
    play.gate.close();
  }
}

// A copy lives for 5 s, and a busy machine can take longer to prepare its release.
const untilInTime = (step) => step().catch((error) => (error === TOO_SLOW ? untilInTime(step) : Promise.reject(error)));

await backEnd(`GIFT.SET rocket PRICE ${PRICE_FEN}`);
await backEnd("ROOM.OPEN lobby HOST host");
for (const kind of process.argv.length > 2 ? process.argv.slice(2) : KINDS) {
  await run(Object.fromEntries(TABLE.map((row) => [`${kind}: ${row[0]}`, () => untilInTime(() => playRow(kind, row))])), 150_000);
}
process.exit();
