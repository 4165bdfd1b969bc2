// How calls give way to an overloaded node, in simulated time.

import assert from "node:assert/strict";
import { ENDED, OFFLINE } from "downpour-client";
import { Edge, pass, runInTurn } from "./simulation.mjs";

const WAIT_MS = 2000;
const SHED = `the node is overloaded; wait ${WAIT_MS} ms`;
const LOW_ERRORS = {
  "room.like": { code: 429 }, "wallet.info": { code: 429 }, "/v1/wallet": { message: "the node is overloaded; try again in 2 s" },
};

// A phone in a room. `reject` makes the node reject the next requests of one name.
async function inRoom() {
  const [edge, requests, errors] = [new Edge(), [], {}];
  const { client } = edge.phone({ onInbox() {} });
  const room = client.join("lobby");
  await pass(1000);
  edge.errorOf = (name, data) => {
    const error = errors[name]?.shift();
    requests.push({ name, data, error });
    return error;
  };
  return {
    edge, client, room, requests,
    like: (count, id = "lobby") => client.call("room.like", { room: id, count }),
    reject: (name, times = 1, { code = /[./]/.test(name) ? 503 : 111, message = SHED } = {}) =>
      (errors[name] = Array(times).fill({ code, message, temporary: true })),
    served: (name) => requests.filter((one) => one.name === name && !one.error).map(({ data }) => data),
  };
}

// The name of each request, its rank, and the call that sends it.
const CALLS = [
  ["room.like", 0, ({ like }) => like(1)],
  ["wallet.info", 0, ({ client }) => client.call("wallet.info")],
  ["presence_stats", 0, ({ room }) => room.members()],
  ["/v1/wallet", 0, ({ client }) => client.request("/v1/wallet")],
  ["publish", 1, ({ room }) => room.say("hello")],
  ["gift.send", 2, ({ client }) => client.call("gift.send", { room: "lobby", gift: "rose", price: 100 })],
  ["room.ban", 3, ({ client }) => client.call("room.ban", { room: "lobby", user: "bo" })],
  ["/v1/rains/gala/claims", 3, ({ client }) => client.request("/v1/rains/gala/claims")],
  ["rain.grab", 4, ({ client }) => client.grab("gala")],
  ["stock.reserve", 4, ({ client }) => client.reserve("tea")],
  ["/v1/cashier", 4, ({ client }) => client.request("/v1/cashier", { fen: 100 })],
];

await runInTurn({
  async "a shed call holds back its own rank and lower ones, and never a higher one"() {
    for (const [shed, shedRank, first] of CALLS) {
      for (const [name, rank, second] of CALLS) {
        const phone = await inRoom();
        phone.reject(shed, 1, LOW_ERRORS[shed]);
        first(phone).catch(() => {});
        await pass(100);
        second(phone).catch(() => {});
        await pass(WAIT_MS - 100);
        assert.deepEqual(phone.requests.map((one) => one.name), rank > shedRank ? [shed, name] : [shed], `${name} after ${shed}`);
      }
    }
  },

  async "the likes of each room add up, whether they were shed or made during the wait"() {
    for (const error of [{}, { code: 429 }, { code: 429, message: `too many calls; wait ${WAIT_MS} ms` }]) {
      const { client, like, reject, served } = await inRoom();
      reject("room.like", 3, error);
      const calls = [like(1), like(2)];
      await pass(500);
      calls.push(like(), like(40), like(7, "other"));
      await pass(500);
      assert.equal(client.isBusy, false);
      await pass(10_000);
      assert.deepEqual(served("room.like").map(({ room, count }) => `${room} ${count}`).sort(), ["lobby 44", "other 7"]);
      await Promise.all(calls);
    }
  },

  async "a sum stays within the node's limit, and takes in no wrong count"() {
    const { like, reject, served } = await inRoom();
    reject("room.like");
    for (const count of [60, 40, 30, 30]) await (like(count), pass(100));
    for (const count of [-5, "1", 0.5, 101]) await assert.rejects(like(count));
    await pass(5000);
    assert.deepEqual(served("room.like").map(({ count }) => count).sort(), [100, 60]);
  },

  async "a like that may have been counted is not sent again"() {
    const { edge, like, served } = await inRoom();
    edge.fail("mute", ["n1"]);
    await Promise.all([assert.rejects(like(1), { code: OFFLINE }), pass(30_000)]);
    assert.equal(served("room.like").length, 1);
  },

  async "equal reads become one, and each caller gets a reply of its own"() {
    for (const [name, , read] of CALLS.slice(1, 4)) {
      const phone = await inRoom();
      phone.reject(name, 3);
      const calls = [read(phone), read(phone)];
      await pass(500);
      calls.push(read(phone));
      assert.equal(phone.client.isBusy, false);
      await pass(10_000);
      assert.deepEqual([phone.requests.length, phone.served(name).length], [4, 1]);
      const [first, ...others] = await Promise.all(calls);
      assert.deepEqual(others, [first, first]);
      if (name !== "presence_stats") assert.ok(!others.includes(first));
    }
  },

  async "a read joins neither another read nor one in flight"() {
    const { client, reject, served } = await inRoom();
    const read = (id) => client.call("rain.top", { id });
    reject("rain.top");
    read("a");
    while (!served("rain.top").length) await pass(50);
    read("a");
    reject("rain.top", 2);
    await Promise.all([read("b"), read("c"), pass(5000)]);
    assert.deepEqual(served("rain.top").map(({ id }) => id).sort(), ["a", "a", "b", "c"]);
  },

  async "merged calls keep their options, and end with the time-out or the client"() {
    for (const code of [503, ENDED]) {
      const [{ client, reject }, told] = [await inRoom(), new Set()];
      const read = (options) => client.call("gift.list", {}, options).catch((error) => error.code);
      reject("gift.list", 100);
      const calls = [1, 2].map((caller) => read({ onWait: () => told.add(caller) }));
      await pass(500);
      assert.equal(await read({ retry: false }), 503);
      if (code === ENDED) client.close();
      await pass(91_000);
      assert.deepEqual([told.size, ...await Promise.all(calls)], [2, code, code]);
    }
  },

  async "the wait for a silent store or for slow mode holds back nothing else"() {
    const { client, room, like, reject, requests } = await inRoom();
    reject("rain.top", 1, { message: "this needs the store, which does not reply; wait 10000 ms" });
    reject("publish", 1, { message: "the room is in slow mode; wait 30000 ms" });
    client.call("rain.top", { id: "gala" });
    await Promise.all([assert.rejects(room.say("one"), { waitMs: 30_000 }), pass(100)]);
    await Promise.all([client.grab("gala"), like(1), room.say("two"), pass(100)]);
    assert.equal(requests.length, 5);
  },

  async "a shed acknowledgement is sent again, for the latest message"() {
    const { edge, reject, served } = await inRoom();
    reject("inbox.ack");
    for (const seq of [1, 2, 3]) {
      for (const { deliver } of edge.sockets) deliver({ push: { channel: "inbox", pub: { data: { seq } } } });
      await pass(200);
    }
    await pass(5000);
    assert.deepEqual(served("inbox.ack"), [{ seq: 3 }]);
  },
});
