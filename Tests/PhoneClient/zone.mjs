// Real nodes freeze under phones that tap: `node zone.mjs`. The last two nodes are one zone. FRONTS names balancers.

import assert from "node:assert/strict";
import { backEnd, countOf, nodes, Phone, read, run, until } from "./phone.mjs";

const ZONE = [nodes.length - 1, nodes.length].map((number) => `n${number}`);
const FUNDS_FEN = 1000;
const entrances = [{}, ...JSON.parse(process.env.FRONTS).map((url) => ({ url, balanced: true }))];
const signal = (name) => nodes.slice(-2).forEach(({ pid }) => process.kill(pid, name));

class Buyer extends Phone {
  lists = 0;
  signIns = []; // The names of the nodes.
  loses = (line) => void (line.includes('"connect"') && this.signIns.push(JSON.parse(line).connect.node));
}

await run({
  async "a grab, an order and a gift that go to a frozen node and to its spare happen once"() {
    for (const line of [
      "RAIN.CREATE gala AMOUNT 900000 COUNT 30000 LIMIT 5", "STOCK.CREATE tea UNITS 30000 LIMIT 5",
      "GIFT.SET rose PRICE 100 SHARE 10000", "ROOM.OPEN lobby HOST host",
    ]) await backEnd(line);
    const phones = new Map();
    for (let number = 0; phones.size < 2 * entrances.length; number++) {
      const user = `u${number}`;
      if (!ZONE.includes((await read(user, "/v1/nodes")).node)) continue;
      await backEnd(`WALLET.TRANSFER external:bank user:${user} ${FUNDS_FEN} ${user}`);
      await until(async () => (await read(user, "/v1/wallet")).balance === FUNDS_FEN);
      const count = async (url, request) => {
        phone.lists += url.includes("/v1/nodes");
        const reply = await fetch(url, request);
        return { status: reply.status, text: await reply.text() };
      };
      const phone = new Buyer(user, { ...entrances[phones.size % entrances.length], platform: { fetch: count } });
      await phone.join("lobby");
      assert.ok(ZONE.includes(phone.signIns.at(-1)));
      phones.set(user, phone);
    }
    for (const phone of phones.values()) Object.assign(phone, { lists: 0, sockets: [], signIns: [] });

    signal("SIGSTOP");
    const startMs = Date.now();
    await Promise.all([...phones.values()].map(async ({ client }) => {
      const [grab, order, gift] = await Promise.all([
        client.grab("gala").finally(() => console.log(`a grab took ${Date.now() - startMs} ms`)), client.reserve("tea"),
        client.call("gift.send", { room: "lobby", gift: "rose", price: 100 }),
      ]);
      assert.deepEqual([grab.outcome, order.outcome], ["granted", "reserved"]);
      assert.match(gift.outcome, /^(sent|repeat)$/);
    })).finally(() => signal("SIGCONT"));
    for (const phone of phones.values()) {
      assert.deepEqual([phone.sockets.length, phone.lists, ZONE.includes(phone.signIns[0])], [1, 0, false]);
      for (const method of ["rain.grab", "stock.reserve", "gift.send"]) assert.ok(phone.calls(method).length > 1 && phone.keys(method) === 1);
    }

    // The first copies wait in the sockets of the nodes that have woken.
    await until(async () => (await read("host", "/v1/nodes")).nodes.length === nodes.length);
    await until(async () => (await read("host", "/v1/wallet")).balance >= 100 * phones.size);
    for (const user of phones.keys()) {
      const books = [await countOf(`RAIN.CLAIMS gala ${user}`), (await read(user, "/v1/stock/tea/orders")).orders.length, (await read(user, "/v1/wallet")).balance];
      assert.deepEqual(books, [1, 1, FUNDS_FEN - 100]);
    }
  },
});
