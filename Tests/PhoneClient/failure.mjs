// The phones of one real node that fails: `node failure.mjs kill|freeze PHONES`. FRONT names a balancer.

import assert from "node:assert/strict";
import { backEnd, nodes, Phone, read, run, until } from "./phone.mjs";

const [mode, count] = [process.argv[2], Number(process.argv[3])];
const options = process.env.FRONT ? { url: process.env.FRONT, balanced: true } : {};
const [victim, survivors] = [nodes.at(-1), nodes.slice(0, -1)];

/** @type {(node: {admin: number}) => Promise<number>} */
async function viewersOf({ admin }) {
  const metrics = await (await fetch(`http://127.0.0.1:${admin}/metrics`)).text();
  return [...metrics.matchAll(/^downpour_room_connections\b\S* (\d+)/gm)].reduce((sum, match) => sum + Number(match[1]), 0);
}

/** @type {Record<string, (phones: Phone[]) => Promise<void>>} */
const modes = {
  async kill(phones) {
    let viewers;
    process.kill(victim.pid, "SIGKILL");
    const away = () => phones.filter(({ node }) => !node).length;
    await until(async () => !away() && (viewers = await Promise.all(survivors.map(viewersOf))).reduce((sum, one) => sum + one) === count)
      .catch(() => assert.fail(`${away()} phones are not connected, and the survivors counted ${viewers}`));
    console.log(`the fullest survivor has ${Math.max(...viewers)} of ${count} phones: ${viewers}`);
    assert.ok(Math.max(...viewers) <= count / 5);
  },

  async freeze(phones) {
    await backEnd("RAIN.CREATE gala AMOUNT 900000 COUNT 30000 OPENS +15s");
    await backEnd("ROOM.ATTACH lobby RAIN gala");
    const [{ opensAt }] = await Promise.all(phones.map((phone) => new Promise((onRain) => phone.join("lobby", { onRain }))));
    // The worst moment: no phone can notice it before the rain.
    setTimeout(() => process.kill(victim.pid, "SIGSTOP"), opensAt - Date.now() - 200);
    const delaysMs = await Promise.all(phones.map(async ({ client }) => {
      await new Promise((resolve) => client.countdown(opensAt, (left) => left || resolve()));
      assert.equal((await client.grab("gala")).outcome, "granted");
      return Date.now() - opensAt;
    }));
    console.log(`${delaysMs.filter((ms) => ms <= 10_000).length} of ${count} phones won within 10 s, the last after ${Math.max(...delaysMs)} ms`);
    process.kill(victim.pid, "SIGKILL");
  },
};

await run({
  async [mode]() {
    const [users, phones] = [[], []];
    for (let first = 0; users.length < count; first += 100) {
      await Promise.all(Array.from({ length: 100 }, async (_, place) => {
        const user = `u${first + place}`;
        if ((await read(user, "/v1/nodes")).node === `n${nodes.length}`) users.push(user);
      }));
    }
    for (const user of users.slice(0, count)) {
      // One at a time, because a phone that waits too long for its hint connects without it.
      phones.push(new Phone(user, options));
      await until(() => phones.at(-1).node);
    }
    const viewers = await Promise.all(nodes.map(viewersOf));
    assert.ok(viewers.at(-1) >= 0.9 * count, `the phones are not on their node: ${viewers}`);
    await modes[mode](phones);
  },
}, 300_000);
