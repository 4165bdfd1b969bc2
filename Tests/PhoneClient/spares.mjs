// How a phone leaves a lost node or zone, in simulated time.

import assert from "node:assert/strict";
import { Edge, pass, runInTurn } from "./simulation.mjs";

const LOST = ["n0", "n1"]; // The zone of the user's node and of the app's address.
const FRONT = { url: "http://front", balanced: true };
const TAPS = [
  (client) => client.grab("gala"), (client) => client.reserve("tea"), (client) => client.request("/v1/cashier", { fen: 100 }),
  (client) => client.call("gift.send", { room: "lobby", gift: "rocket", price: 100 }),
];

// Twelve nodes: two regions, each with three zones.
async function crowd(count, options = {}, room = "lobby") {
  const edge = new Edge(12);
  edge.placeOf = (name) => ({ region: name.slice(1) < 6 ? "here" : "there", zone: `z${(name.slice(1) >> 1) % 3}` });
  const phones = Array.from({ length: count }, () => edge.phone(options));
  for (const { client } of phones) client.join(room);
  await pass(1000);
  // A balancer learns the route only after the first list.
  for (const phone of phones) assert.equal(phone.node && phone.dials.at(-1), "n1");
  await pass(6000);
  for (const phone of phones) Object.assign(phone, { dials: [], lists: 0 });
  return { edge, phones, phone: phones[0] };
}

/** @type {(tap: Promise<unknown>) => {ms?: number}} */
function timed(tap) {
  const [startMs, result] = [Date.now(), {}];
  tap.then(() => (result.ms = Date.now() - startMs));
  return result;
}

function assertOneDial(phones) {
  for (const { node, dials, lists } of phones) {
    assert.deepEqual([Boolean(node), dials.length, lists, LOST.includes(dials[0])], [true, 1, 0, false]);
  }
}

await runInTurn({
  async "a lost zone's phones return with one connection and no list, and spread over all other nodes"() {
    for (const options of [{}, FRONT]) {
      for (const fault of ["dead", "silent"]) {
        const { edge, phones } = await crowd(300, options);
        edge.fail(fault, LOST);
        await pass(40_000);
        assertOneDial(phones);
        const counts = edge.names.slice(2).map((name) => phones.filter(({ dials }) => dials[0] === name).length);
        assert.ok(counts.every((count) => count >= 15 && count <= 45), String(counts));
      }
    }
  },

  async "a phone that names its region, or is in a room of one, stays there"() {
    for (const [options, room] of [[{ region: "here" }, "lobby"], [{}, "lobby@here"]]) {
      const { edge, phones } = await crowd(40, options, room);
      edge.fail("dead", LOST);
      await pass(2000);
      assertOneDial(phones);
      assert.deepEqual([...new Set(phones.map(({ node }) => node))].sort(), ["n2", "n3", "n4", "n5"]);
    }
  },

  async "a tap on a silent node has its reply within 3 s, and is applied once"() {
    for (const options of [{}, FRONT]) {
      for (const fault of ["silent", "mute"]) {
        for (const tap of TAPS) {
          const { edge, phones } = await crowd(10, options);
          edge.fail(fault, LOST);
          const taps = phones.map(({ client }) => timed(tap(client)));
          await pass(20_000);
          assert.ok(taps.every(({ ms }) => ms > 2000 && ms <= 3000), `${tap}: ${JSON.stringify(taps)}`);
          assert.deepEqual([edge.applied.size, edge.sockets.size], [10, 10]);
          assertOneDial(phones);
        }
      }
    }
  },

  async "slow handshakes delay a return, and cause neither a list nor another dial"() {
    for (const handshakeMs of [1200, 7000]) {
      const { edge, phones } = await crowd(30);
      edge.handshakeMs = handshakeMs;
      edge.fail("silent", LOST);
      const taps = phones.map(({ client }) => timed(client.grab("gala")));
      await pass(20_000);
      assert.ok(taps.every(({ ms }) => ms <= 3000 + handshakeMs), JSON.stringify(taps));
      assertOneDial(phones);
    }
  },

  async "phones whose spares turn them away do not dial the lost zone, even without a new list"() {
    const { edge, phones } = await crowd(60);
    edge.errorOf = (name) => ["connect", "/v1/nodes"].includes(name) && { code: 500, message: "busy" };
    edge.fail("silent", LOST);
    for (const { client } of phones) client.grab("gala");
    await pass(15_000);
    edge.errorOf = () => undefined;
    assert.ok(phones.every(({ dials }) => dials.length > 2 && !dials.some((name) => LOST.includes(name))));
    await pass(40_000);
    assert.equal(edge.applied.size, 60);
  },

  async "a node that is slow to reply, but replies to a ping, keeps its phone"() {
    const { edge, phone } = await crowd(1);
    edge.callMs = 6000;
    const tap = timed(phone.client.grab("gala"));
    await pass(10_000);
    assert.deepEqual([tap.ms >= 6000, phone.dials, edge.arrivals.length], [true, [], 1]);
  },

  async "a spare that is rejected, dead or slower does not end the first socket"() {
    for (const spoil of [
      (edge) => (edge.errorOf = (name) => name === "connect" && { code: 106, message: "this user already has 1 connections" }),
      (edge) => edge.fail("dead", edge.names.slice(2)),
      (edge) => (edge.handshakeMs = 3000),
    ]) {
      const { edge, phone } = await crowd(1);
      const [first] = edge.sockets;
      spoil(edge);
      edge.callMs = 3500;
      edge.fail("mute", ["n1"]);
      const tap = timed(phone.client.reserve("tea"));
      await pass(3000);
      assert.deepEqual([phone.node, phone.dials.length], ["n1", 1]);
      edge.fail(undefined, ["n1"]);
      await pass(20_000);
      assert.deepEqual([tap.ms < 4000, phone.node, phone.dials.length, [...edge.sockets], edge.arrivals.length], [true, "n1", 1, [first], 1]);
    }
  },

  async "chat and reads dial no spare, and chat is sent again with its key"() {
    const { edge, phone } = await crowd(1);
    const keys = [];
    edge.errorOf = (name, data) => void (name === "publish" && keys.push(data.key));
    const room = phone.client.join("lobby");
    await pass(500);
    edge.fail("mute", LOST);
    const said = room.say("hello");
    phone.client.call("wallet.info");
    await pass(5000);
    assert.deepEqual(phone.dials, []);
    await pass(10_000);
    await said;
    assert.deepEqual([keys, Boolean(phone.node)], [[keys[0], keys[0]], true]);
  },

  async "a phone that has changed its network returns to its own node, and so does one that was away"() {
    for (const options of [{}, FRONT]) {
      const { edge, phone } = await crowd(1, options);
      for (const [wakes, isHome] of [[true, true], [false, false], [false, true]]) {
        edge.closeAll(1006);
        if (wakes) phone.wake();
        await pass(10_000);
        assert.deepEqual(phone.dials.splice(0).map((name) => name === "n1"), [isHome]);
      }
    }
  },

  async "closing the client closes its spare too"() {
    const { edge, phone } = await crowd(1);
    edge.fail("silent");
    const failure = assert.rejects(phone.client.grab("gala"), { temporary: false });
    await pass(3000);
    assert.equal(edge.sockets.size, 2);
    phone.client.close();
    await pass(20_000);
    await failure;
    assert.deepEqual([edge.sockets.size, phone.dials.length], [0, 1]);
  },

  async "with 5 % loss and a round trip of 400 ms, a phone that keeps tapping dials at most once a minute"() {
    const MINUTES = 10;
    for (const isBusy of [false, true]) {
      const { edge, phones } = await crowd(20);
      edge.link = { roundTripMs: 400, loss: 0.05 };
      if (isBusy) setInterval(() => edge.publish({ type: "stats" }), 1000);
      let wins = 0;
      const tap = ({ client }) => client.grab("gala").then(() => (wins++, setTimeout(() => tap({ client }), 2000)));
      phones.forEach(tap);
      await pass(MINUTES * 60_000);
      const dials = phones.map((phone) => phone.dials.length);
      console.log(`${dials.reduce((sum, one) => sum + one) / phones.length / MINUTES} extra dials a minute; the most of a phone: ${Math.max(...dials) / MINUTES}`);
      assert.ok(Math.max(...dials) <= MINUTES && Math.max(...dials) > 0, String(dials));
      assert.ok(wins > 150 * phones.length && edge.applied.size - wins <= phones.length, `${wins} of ${edge.applied.size}`);
    }
  },

  async "a network that stalls again and again costs one spare a minute"() {
    const { edge, phone } = await crowd(1);
    Object.assign(edge, { callMs: 3200, handshakeMs: 3000 });
    for (let round = 0; round < 30; round++) {
      edge.fail("mute", ["n1"]);
      phone.client.grab("gala");
      await pass(3000);
      edge.fail(undefined);
      await pass(1000);
    }
    assert.deepEqual([phone.node, phone.dials.length, edge.applied.size], ["n1", 2, 30]);
  },
});
