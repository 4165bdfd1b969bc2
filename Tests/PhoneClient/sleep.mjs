// A phone's clock is wrong and jumps. This changes `Date.now`, so it has a process of its own.

import assert from "node:assert/strict";
import { backEnd, countOf, Phone, realNow, run, until } from "./phone.mjs";

const HOUR_MS = 3_600_000;
let shiftMs = 5 * HOUR_MS;
Date.now = () => realNow() + shiftMs;

await run({
  async "a countdown and a grab outlast a wrong clock, and an hour's sleep that kills the socket"() {
    await backEnd("RAIN.CREATE night AMOUNT 900 COUNT 9 LIMIT 9");
    const phone = new Phone("sleeper");
    const isOnTime = () => Math.abs(phone.client.now() - realNow()) < HOUR_MS / 60;
    const end = realNow() + 1000;
    await new Promise((resolve) => phone.client.countdown(end, (left) => left || resolve()));
    assert.ok(isOnTime() && realNow() >= end - 100);

    await until(() => phone.node);
    const dead = phone.sockets.at(-1);
    phone.loses = (_, socket) => socket === dead;
    const result = phone.client.grab("night");
    await until(() => phone.lost.some((line) => line.includes("granted")));
    shiftMs += HOUR_MS;
    assert.equal((await result).replayed, true);
    assert.equal(await countOf("RAIN.CLAIMS night sleeper"), 1);
    assert.ok(isOnTime());
    shiftMs = -9 * HOUR_MS;
    assert.ok(isOnTime());
  },
});
