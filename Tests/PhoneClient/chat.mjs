// Viewers on the first two nodes chat while the third is restarted or killed: `node chat.mjs planned|killed`.
// With so many rooms, it is the home of some. The script prints "ready", and stops chatting when its input ends.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { nodes, Phone, run, until } from "./phone.mjs";

const [isPlanned, ROOMS] = [process.argv[2] === "planned", 16];
let isOver = false;
process.stdin.on("end", () => (isOver = true)).resume();

await run({
  async "no message fails or is shown twice, and a planned move loses none"() {
    const viewers = await Promise.all(Array.from({ length: 2 * ROOMS }, async (_, number) => {
      const [seen, id] = [[], `room-${number >> 1}`];
      const phone = new Phone(`v${number}`, { url: nodes[number % 2].url, balanced: true });
      return { number, phone, seen, said: [], room: await phone.join(id, { onChat: ({ text }) => seen.push(text) }) };
    }));
    console.log("ready");
    const failures = [];
    await Promise.all(viewers.map(async ({ number, room, said }) => {
      const say = (text) => room.say(said[said.push(text) - 1]).catch((error) => failures.push(`${text}: ${error.message}`));
      const sends = [];
      // The nodes allow a user one message a second.
      for (await sleep(1200 * Math.random()); !isOver; await sleep(1200)) sends.push(say(`${number}/${said.length}`));
      await Promise.all(sends);
      await sleep(1200);
      await say(`${number}/last`);
    }));
    assert.deepEqual(failures, []);
    for (const { number, seen } of viewers) {
      for (const { number: sender, said } of [viewers[number], viewers[number ^ 1]]) {
        await until(() => seen.includes(`${sender}/last`));
        // A crash can lose the batch that a message was in.
        assert.deepEqual(seen.filter((text) => text.startsWith(`${sender}/`)), said.filter((text) => isPlanned || seen.includes(text)));
      }
    }
    const count = (each) => viewers.reduce((sum, viewer) => sum + each(viewer), 0);
    const [messages, sends] = [count(({ said }) => said.length), count(({ phone }) => phone.commands.filter(({ publish }) => publish).length)];
    console.log(`${messages} messages, ${sends - messages} retries, ${2 * messages - count(({ seen }) => seen.length)} missed`);
    assert.ok(isPlanned || sends > messages, "no room has lost its home");
  },
}, 300_000);
