// Arguments, tokens, rooms and the inbox on one real node.

import assert from "node:assert/strict";
import { Downpour, ENDED } from "downpour-client";
import { backEnd, nodes, Phone, run, token, until } from "./phone.mjs";

const appErrors = [];
process.on("uncaughtException", (error) => (error.message === "the app's bug" ? appErrors.push(error) : assert.ifError(error)));

await run({
  async "a wrong argument is named, and nothing is sent"() {
    const phone = new Phone("careless");
    const { client } = phone;
    const make = (options) => () => new Downpour({ url: nodes[0].url, getToken: () => "", ...options });
    const room = await phone.join("careless");
    for (const [name, ...calls] of [
      ["options", () => new Downpour(), () => client.reserve("tea", 2)],
      ["url", ...[undefined, [], "live.example.com", "https://", [{ name: "n1" }], 7].map((url) => make({ url }))],
      ["getToken", make({ getToken: "ey" }), make({ getToken: undefined })],
      ["timeoutMs", make({ timeoutMs: "5s" }), make({ timeoutMs: NaN })],
      ["rain", ...[undefined, 7, "", "a b", "x".repeat(65), { id: "a" }].map((rain) => () => client.grab(rain))],
      ["qty", ...[0, 1.5, "1", 10_001, null].map((qty) => () => client.reserve("tea", { qty }))],
      ["quantity", () => client.reserve("tea", { quantity: 2 })],
      ["sku", () => client.reserve()], ["order", () => client.cancel()], ["room", () => client.join("直播")],
      ["onchat", () => client.join("a", { onchat() {} })], ["text", () => room.say(" ")],
      ["until", () => client.countdown("20:00", () => {})], ["data", () => client.call("follow", "ann")],
      ["path", () => client.request("v1/wallet")], ["listener", () => client.onResult()],
    ]) {
      for (const call of calls) await assert.rejects(async () => call(), { name: "TypeError", message: RegExp(`^${name} `) });
    }
    assert.deepEqual(phone.commands.filter(({ rpc, publish }) => rpc || publish), []);
  },

  async "unknown outcomes, fields and messages break nothing"() {
    const [phone, events] = [new Phone("future"), []];
    await phone.join("future", { onEvent: (event) => event?.type === "stats" || events.push(event) });
    for (const message of [{ news: 1 }, { id: 999 }, { push: { news: 1 } }, { push: { channel: "room:future", join: {} } }]) phone.push(message);
    for (const data of [null, 7, { type: "poll" }]) phone.push({ push: { channel: "room:future", pub: { data } } });
    assert.equal(phone.client.status, "live");
    assert.deepEqual(events, [null, 7, { type: "poll" }]);
    phone.intercept = ({ rpc }) => rpc && { rpc: { data: { outcome: "doubled", factor: 2 } }, news: 1 };
    assert.deepEqual(await phone.client.grab("x"), { outcome: "doubled", factor: 2, rain: "x", resumed: false });
  },

  async "every form of an address works"() {
    const socket = nodes[0].url.replace("http", "ws");
    await Promise.all([`${nodes[0].url}/`, socket, `${socket}/connection/websocket?a=1`, [{ url: `${socket}/v1/ws` }]]
      .map(async (url) => assert.equal((await new Phone(42, { url }).client.request("/v1/wallet")).balance, 0)));
  },

  async "an expired token is renewed, although the back end fails once"() {
    let failures = 1;
    const getToken = ({ renew }) => (renew && failures-- > 0 ? Promise.reject() : token("expired", renew ? 3600 : -3600));
    assert.equal((await new Phone("", { getToken }).client.call("wallet.info")).balance, 0);
  },

  async "a cached token is replaced before it expires"() {
    const [first, second] = [token("brief", 3), token("brief")];
    const phone = new Phone("", { getToken: ({ renew }) => (renew ? second : first) });
    // On a slow machine, the first token has expired before the connect.
    await until(() => phone.commands.some(({ refresh, connect }) => (refresh ?? connect)?.token === second));
    assert.ok(phone.commands.every(({ refresh }) => refresh?.token !== first));
    assert.equal((await phone.client.request("/v1/wallet")).balance, 0);
  },

  async "a token that cannot work ends the client with the reason"() {
    const ends = (phone, message) => assert.rejects(phone.client.grab("x"), { code: ENDED, temporary: false, message });
    await ends(new Phone("", { getToken: () => ({ token: "" }) }), /getToken must return a string/);
    await ends(new Phone("", { getToken: () => token("cut off").slice(0, -5) }), /token/);
    await ends(new Phone("", { getToken: ({ renew }) => (renew ? token("bo") : token("ann", -3600)) }), /another user/);
  },

  async "a guest who signs in goes on with the same client"() {
    await backEnd("RAIN.CREATE guests AMOUNT 900 COUNT 9");
    await Promise.all([
      (client) => client.grab("guests"), (client) => client.call("dm.send", { to: "host", text: "hello" }),
      (client) => client.request("/v1/wallet"), (_, room) => room.say("hello"),
    ].map(async (act, number) => {
      let signed = "";
      const phone = new Phone("", { getToken: () => signed });
      const room = await phone.join("guests");
      await assert.rejects(act(phone.client, room), ({ code, temporary }) => [103, 401].includes(code) && !temporary);
      signed = token(`guest-${number}`);
      await act(phone.client, room);
      assert.equal((await phone.client.call("wallet.info")).balance, 0);
    }));
  },

  async "a phone that was too slow to sign in connects again"() {
    const phone = new Phone("slow");
    phone.intercept = () => {
      phone.intercept = () => undefined;
      setTimeout(() => phone.sockets.at(-1).emit("close", 3502, "stale"));
      return { id: 0 }; // The connect gets no reply.
    };
    assert.equal((await phone.client.call("wallet.info")).balance, 0);
  },

  async "a room has chat, and recovers each missed event once"() {
    let gate;
    // A reconnect first asks for the list of nodes.
    const [phone, seen] = [new Phone("chat", { platform: { fetch: async () => (await gate, { status: 404 }) } }), []];
    const earlier = await phone.join("chat", { onChat: () => seen.push("replaced") });
    const room = await phone.join("chat", { onChat: ({ text }) => seen.push(text), onEvent: ({ n }) => n && seen.push(n) });
    earlier.leave();
    await room.say("新年快乐");
    await until(() => seen.length);
    const publish = (n) => backEnd(`ROOM.PUBLISH chat r${n} {"n":${n}}`);
    await publish(1);
    phone.cut();
    await (gate = publish(2));
    await until(() => seen.includes(2));
    await publish(3);
    await until(() => seen.includes(3));
    assert.deepEqual(seen, ["新年快乐", 1, 2, 3]);
    await until(async () => (await room.members()) === 1);
  },

  async "a message whose handler fails stays in the inbox"() {
    const stored = [];
    const onInbox = async ({ text }) => (text === "one" && phone.sockets.length === 1 ? assert.fail("the app's bug") : stored.push(text));
    const [phone, sender] = [new Phone("reader", { onInbox }), new Phone("writer")];
    for (const text of ["one", "two"]) await sender.client.call("dm.send", { to: "reader", text });
    await until(() => appErrors.length && stored.includes("two"));
    assert.deepEqual([phone.calls("inbox.ack"), sender.keys("dm.send")], [[], 2]);
    phone.cut();
    await until(() => stored.includes("one") && phone.calls("inbox.ack").length);
  },
});
