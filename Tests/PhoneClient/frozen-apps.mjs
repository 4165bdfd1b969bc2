// A real node freezes under all three clients, which reach it directly and through the balancers in FRONTS.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { connect } from "node:tls";
import { KINDS, makeApp } from "./apps.mjs";
import { backEnd, countOf, nodes, read, run, until } from "./phone.mjs";

const [FROZEN, FUNDS_FEN] = [nodes.length, 1000];

// The drivers do not trust the test's certificates, so this speaks TLS for them.
async function plain(front) {
  const server = createServer((phone) => {
    const balancer = connect(Number(new URL(front).port), "localhost");
    for (const [from, to] of [[phone, balancer], [balancer, phone]]) from.on("error", () => to.destroy()).pipe(to);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${server.address().port}`, balanced: true };
}

const entrances = [{ url: nodes[0].url }, ...await Promise.all(JSON.parse(process.env.FRONTS).map(plain))];
const apps = new Map();

await run({
  async "a grab, an order and a gift happen once"() {
    for (const line of [
      "RAIN.CREATE gala AMOUNT 900000 COUNT 30000 LIMIT 5", "STOCK.CREATE tea UNITS 30000 LIMIT 5",
      "GIFT.SET rose PRICE 100", "ROOM.OPEN lobby HOST host",
    ]) await backEnd(line);
    for (let number = 0; apps.size < KINDS.length * entrances.length; number++) {
      const user = `u${number}`;
      if ((await read(user, "/v1/nodes")).node !== `n${FROZEN}`) continue;
      await backEnd(`WALLET.TRANSFER external:bank user:${user} ${FUNDS_FEN} ${user}`);
      await until(async () => (await read(user, "/v1/wallet")).balance === FUNDS_FEN);
      const [kind, entrance] = [KINDS[apps.size % KINDS.length], Math.floor(apps.size / KINDS.length)];
      apps.set(user, Object.assign(makeApp(kind, user, entrances[entrance]), { label: `${kind} at entrance ${entrance}` }));
      await apps.get(user).start();
    }

    process.kill(nodes[FROZEN - 1].pid, "SIGSTOP");
    const startMs = Date.now();
    const timed = (call) => call.then(({ outcome }) => [outcome, Date.now() - startMs]);
    await Promise.all([...apps.values()].map(async (app) => {
      const taps = await Promise.all([app.grab("gala"), app.reserve("tea"), app.sendGift("lobby", "rose", 100)].map(timed));
      console.log(`${app.label}: ${taps.map(([outcome, ms]) => `${outcome} in ${ms} ms`).join(", ")}`);
      assert.match(taps.map(([outcome]) => outcome).join(" "), /^granted reserved (sent|repeat)$/);
    })).finally(() => process.kill(nodes[FROZEN - 1].pid, "SIGCONT"));

    // The first copies wait in the sockets of the node that has woken.
    await until(async () => (await read("host", "/v1/nodes")).nodes.length === nodes.length);
    for (const user of apps.keys()) {
      const books = [await countOf(`RAIN.CLAIMS gala ${user}`), (await read(user, "/v1/stock/tea/orders")).orders.length, (await read(user, "/v1/wallet")).balance];
      assert.deepEqual(books, [1, 1, FUNDS_FEN - 100]);
    }
  },
}, 200_000);
for (const app of apps.values()) app.stop();
process.exit();
