// Pings, taps, tokens and the choice of a node, in simulated time.

import assert from "node:assert/strict";
import { OFFLINE, REPEATED_TAP } from "downpour-client";
import { token } from "./phone.mjs";
import { Edge, pass, runInTurn, sleep } from "./simulation.mjs";

const HOUR_MS = 3_600_000;
const PAYMENTS = [
  ({ client }) => client.call("gift.send", { room: "lobby", gift: "rocket", price: 100 }),
  ({ client }) => client.call("rain.send", { room: "lobby", amount: 888, count: 5 }),
];
const CALLS = [
  ...PAYMENTS, ({ client }) => client.call("dm.send", { to: "bo", text: "hello" }), ({ client }) => client.request("/v1/cashier", { fen: 100 }),
];

/** @type {(call: Promise<{outcome: string}>) => Promise<string | number>} */
const told = (call) => call.then(({ outcome }) => outcome, ({ code, unconfirmed }) => (unconfirmed ? "unconfirmed" : code));

/** @type {(id: string, inMs: number) => object} */
const rainIn = (id, inMs) => ({ type: "rain", id, state: inMs > 0 ? "early" : "open", opensAt: Date.now() + inMs });

/** @type {(edge?: Edge, options?: object) => Promise<{edge: Edge, phone: object, room: object}>} */
async function inRoom(edge = new Edge(), options = {}) {
  const phone = edge.phone(options);
  const room = phone.client.join("lobby");
  await pass(1000);
  return { edge, phone, room };
}

/** @type {(count: number, tap: () => Promise<object>, gapMs: number) => Promise<Promise<string | number>[]>} */
async function tapOften(count, tap, gapMs) {
  const taps = [];
  while (taps.push(told(tap())) < count) await pass(gapMs);
  return taps;
}

const scenarios = {
  async "in a quiet room a phone only replies to the node's pings, even with rains far from their opening"() {
    const { edge, phone } = await inRoom();
    edge.publish(rainIn("past", -60_000));
    edge.publish(rainIn("future", HOUR_MS));
    edge.messages = 0;
    await pass(600_000);
    assert.deepEqual([edge.messages, phone.dials], [2 * 600 / 25, ["n1"]]);
  },

  async "a rain that is announced 30 s ahead is grabbed in its first 10 s, whenever the node falls silent"() {
    for (let silentAtMs = 1000; silentAtMs <= 57_000; silentAtMs += 1000) {
      const [edge, rain] = [new Edge(), rainIn("gala", 57_000)];
      const { client } = edge.phone();
      let isGrabbed = false;
      client.join("lobby", { onRain: ({ id, opensAt }) => client.countdown(opensAt, (left) => left || client.grab(id).then(() => (isGrabbed = true))) });
      setTimeout(() => edge.fail("silent", ["n1"]), silentAtMs);
      setTimeout(() => edge.publish(rain), 27_000);
      await pass(67_000);
      assert.ok(isGrabbed, `silent from ${silentAtMs} ms`);
    }
  },

  async "a phone leaves a silent node soon near an opening, with a call pending, or if the room was busy"() {
    for (const prepare of [
      ({ edge }) => edge.publish(rainIn("soon", 10_000)),
      ({ phone }) => setTimeout(() => phone.client.call("wallet.info")),
      ({ phone }) => setTimeout(() => phone.client.request("/v1/wallet")),
      ({ edge }) => (setInterval(() => edge.publish({ type: "stats" }), 1000), pass(15_000)),
    ]) {
      const { edge, phone } = await inRoom();
      await prepare({ edge, phone });
      edge.fail("silent", ["n1"]);
      await pass(9000);
      assert.ok(["n0", "n2"].includes(phone.node), String(prepare));
    }
  },

  async "entrants ask for their results within the window that the node gives"() {
    for (const spreadMs of [undefined, 10_000]) {
      const [edge, drawsAt, delaysMs] = [new Edge(), Date.now() + 5000, []];
      edge.onCall = () => (Date.now() < drawsAt ? { outcome: "entered", drawsAt, spreadMs } : (delaysMs.push(Date.now() - drawsAt), { outcome: "soldout" }));
      for (let count = 0; count < 40; count++) edge.phone().client.grab("bag");
      await pass(30_000);
      const [firstMs, lastMs, startMs] = [Math.min(...delaysMs), Math.max(...delaysMs), spreadMs || 0];
      assert.equal(delaysMs.length, 40);
      assert.ok(firstMs >= startMs && lastMs <= 2 * startMs + 3000 && lastMs - firstMs > startMs / 2, String(delaysMs));
    }
  },

  async "a combo pays for each tap"() {
    for (const call of CALLS) {
      for (const gapMs of [0, 50, 200]) {
        const { edge, phone } = await inRoom();
        const taps = await tapOften(6, () => call(phone), gapMs);
        await pass(1000);
        assert.deepEqual([await Promise.all(taps), edge.applied.size], [Array(6).fill("sent"), 6]);
      }
    }
  },

  async "six taps without a reply or a connection pay once"() {
    for (const call of CALLS) {
      for (const [fault, gapMs] of [["silent", 100], ["silent", 400], ["mute", 100], ["mute", 400], ["dead", 50]]) {
        const { edge, phone } = await inRoom();
        edge.fail(fault, ["n1"]);
        const taps = await tapOften(6, () => call(phone), gapMs);
        assert.equal(phone.client.isBusy, false);
        await pass(20_000);
        assert.deepEqual([edge.applied.size, ...await Promise.all(taps)], [1, fault === "mute" ? "repeat" : "sent", ...Array(5).fill(REPEATED_TAP)]);
      }
    }
  },

  async "the tap after a time-out or a reload keeps the id, and the next one pays again"() {
    for (const call of CALLS) {
      for (const reloads of [false, true]) {
        let { edge, phone } = await inRoom();
        edge.fail("mute");
        const taps = [told(call(phone))];
        await pass(reloads ? 100 : 120_000);
        edge.fail(undefined);
        if (reloads) {
          phone.client.close();
          phone = edge.phone({}, phone.storage);
        } else {
          await pass(30_000);
        }
        taps.push(...await tapOften(2, () => call(phone), 1000));
        await pass(20_000);
        assert.deepEqual([edge.applied.size, ...await Promise.all(taps)], [2, "unconfirmed", "repeat", "sent"]);
      }
    }
  },

  async "a payment is not sent late, although a message is"() {
    for (const call of CALLS.slice(0, 3)) {
      for (const [fault, wait, result] of [
        ["dead", () => sleep(8 * HOUR_MS), OFFLINE], ["dead", () => pass(5000), OFFLINE], ["silent", () => sleep(8 * HOUR_MS), "unconfirmed"],
      ]) {
        const { edge, phone } = await inRoom();
        edge.fail(fault);
        const tap = told(call(phone));
        await pass(100);
        await wait();
        edge.fail(undefined);
        await pass(30_000);
        assert.deepEqual([edge.applied.size, await tap], PAYMENTS.includes(call) ? [0, result] : [1, "sent"]);
      }
    }
  },

  async "while the login service is down, a token is kept until a node rejects it"() {
    const asked = [];
    const getToken = ({ renew }) => (asked.push(renew) === 1 || renew ? token("ann") : Promise.reject(503));
    const { edge, phone } = await inRoom(new Edge(), { getToken });
    for (const expected of [[false], [false, true]]) {
      edge.fail("dead");
      await pass(60_000);
      edge.fail(undefined);
      await pass(15_000);
      assert.deepEqual([phone.client.status, asked], ["live", expected]);
      edge.closeAll(3005);
    }
  },

  async "a failing refresh asks less and less often"() {
    let logins = 0;
    const edge = Object.assign(new Edge(), { tokenSeconds: 600 });
    await inRoom(edge, { getToken: () => (logins++ ? Promise.reject(503) : token("ann")) });
    await pass(590_000);
    assert.ok(logins > 3 && logins < 10, `${logins} logins`);
  },

  async "a dead node's phones spread although one node takes its shards, and follow the hint when they are moved"() {
    for (const [fault, failoverMs] of [["dead", 0], ["dead", 900], ["silent", 900]]) {
      const edge = new Edge(12);
      const phones = Array.from({ length: 150 }, () => edge.phone());
      const countAt = (name) => phones.filter(({ node }) => node === name).length;
      await pass(10_000);
      edge.fail(fault, ["n1"]);
      setTimeout(() => (edge.usersNode = "n2"), failoverMs);
      await pass(40_000);
      assert.equal(countAt("n1") + countAt(undefined), 0);
      assert.ok(edge.names.every((name) => countAt(name) <= 30), String(edge.names.map(countAt)));
      Object.assign(edge, { faults: {}, usersNode: "n1" });
      for (const code of [3001, 1006]) {
        edge.closeAll(code);
        // Without a change of the network, the phones would take the break for their node's death.
        if (code === 1006) for (const phone of phones) phone.wake();
        await pass(10_000);
        assert.equal(countAt("n1"), 150);
      }
      edge.fail("dead");
      await pass(30_000);
      edge.fail(undefined);
      await pass(15_000);
      assert.ok(countAt("n0") <= 30, "after an outage, the phones crowd at the app's address");
    }
  },

  async "a phone that may dial only the app's address returns to it after one failure"() {
    const edge = new Edge(12);
    edge.fail("dead", edge.names.slice(1));
    const phones = Array.from({ length: 40 }, () => edge.phone());
    for (let round = 0; round < 2; round++) {
      await pass(2000);
      for (const { node, dials } of phones) assert.deepEqual([node, dials.splice(0)], ["n0", ["n1", "n0"]]);
      await pass(10_000);
      edge.closeAll(1006);
    }
  },

  async "the current rain is the open one that opened last, or else the next"() {
    const { edge, room } = await inRoom();
    for (const [rain, current] of [
      [rainIn("later", 2 * HOUR_MS), "later"], [rainIn("next", HOUR_MS), "next"], [rainIn("open", -1000), "open"],
      [rainIn("soon", 60_000), "open"], [rainIn("older", -60_000), "open"], [{ ...rainIn("open", -1000), state: "soldout" }, "older"],
      [{ ...rainIn("unscheduled", 0), opensAt: 0 }, "unscheduled"],
    ]) {
      edge.publish(rain);
      await pass(100);
      assert.equal(room.currentRain().id, current);
    }
    edge.pools = [];
    edge.closeAll(1006);
    await pass(2000);
    assert.equal(room.currentRain(), undefined);
  },
};

await runInTurn(scenarios);
