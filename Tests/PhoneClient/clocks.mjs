// The native helpers on a phone whose clock is set, or that sleeps.

import assert from "node:assert/strict";
import { setTimeout as pass } from "node:timers/promises";
import { KINDS, makeApp } from "./apps.mjs";
import { Gate } from "./gate.mjs";
import { backEnd, read, run, until } from "./phone.mjs";

const HOUR = 3600;
let serial = 0;

const told = (call) => call.then(({ outcome }) => outcome, ({ code }) => code);
const hoursAhead = async (app) => Math.abs(Math.round((await app.now() - Date.now()) / 1000 / HOUR));

const SCENARIOS = {
  async "a clock that is set back after a temporary failure holds no grab back"(app, gate) {
    await backEnd(`RAIN.CREATE ${app.user} AMOUNT 500 COUNT 5 LIMIT 5`);
    await app.start();
    gate.waitMs = 1;
    assert.equal(await told(app.grab(app.user)), "granted");
    app.shiftClocks({ setSeconds: -HOUR });
    assert.equal(await told(app.grab(app.user)), "granted");
  },

  async "a clock that is set ahead moves neither the server's time nor a gift's refusal"(app, gate) {
    await app.start();
    app.shiftClocks({ setSeconds: HOUR });
    assert.equal(await hoursAhead(app), 0);
    gate.fault = "holds";
    assert.equal(await told(app.sendGift("lobby", "rocket", 100)), "insufficient");
  },

  async "the server's time goes on while the phone sleeps"(app) {
    await app.start();
    app.shiftClocks({ sleptSeconds: HOUR });
    assert.equal(await hoursAhead(app), 1);
  },

  async "a gift's 30 s include the wait for the list of nodes"(app, gate) {
    gate.fault = "offline";
    app.launch();
    const gift = told(app.sendGift("lobby", "rocket", 100));
    await until(() => gate.refusals);
    app.shiftClocks({ sleptSeconds: 40 });
    gate.release();
    assert.deepEqual([[0, 408].includes(await gift), app.rpcs], [true, 0]);
  },

  async "a gift that is tapped offline is not paid after a sleep"(app) {
    await backEnd(`WALLET.TRANSFER external:bank user:${app.user} 100 ${app.user}`);
    await app.start();
    app.socket.isLive = false;
    const gift = told(app.sendGift("lobby", "rocket", 100));
    // The helper waits at least 800 ms after its fourth copy, and the phone falls asleep in that wait.
    await until(() => app.rpcs >= 4);
    await pass(200);
    app.shiftClocks({ sleptSeconds: HOUR });
    await pass(100);
    app.socket.isLive = true;
    assert.ok([0, 408].includes(await gift));
    assert.equal((await read(app.user, "/v1/wallet")).balance, 100);
  },
};

async function play(kind, scenario) {
  const gate = new Gate();
  const app = makeApp(kind, `u${++serial}`, { url: await gate.open(), balanced: true });
  app.shiftClocks({});
  try {
    await scenario(app, gate);
  } finally {
    app.stop();
    gate.close();
  }
}

await backEnd("GIFT.SET rocket PRICE 100");
await backEnd("ROOM.OPEN lobby HOST host");
await run(Object.fromEntries(KINDS.filter((kind) => kind !== "JavaScript").flatMap((kind) =>
  Object.entries(SCENARIOS).map(([name, scenario]) => [`${kind}: ${name}`, () => play(kind, scenario)]))), 150_000);
process.exit();
