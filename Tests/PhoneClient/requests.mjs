// Grabs, reservations and draws on one real node.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ENDED, OFFLINE } from "downpour-client";
import { backEnd, countOf, Phone, run, until } from "./phone.mjs";

const createRain = (id, more = "") => backEnd(`RAIN.CREATE ${id} AMOUNT 900 COUNT 9 KIND equal LIMIT 9${more}`);
const isWin = (line) => /"(granted|reserved)"/.test(line);
const outcomes = async (entries) => (await Promise.all(entries.map(({ result }) => result))).map(({ outcome }) => outcome).sort();

// The node has granted a packet, and the phone has not learned of it.
async function loseAWin(id, options) {
  await createRain(id);
  const phone = new Phone(id, options);
  await until(() => phone.node);
  phone.loses = isWin;
  const result = phone.client.grab(id).catch((error) => error);
  await until(() => phone.lost.length);
  phone.loses = () => false;
  return { phone, result };
}

await run({
  async "a double tap reserves once, and a later tap again"() {
    await backEnd("STOCK.CREATE tea UNITS 9 LIMIT 9");
    const [{ client }, results] = [new Phone("tea"), []];
    client.onResult((result) => results.push(result));
    const [first, second] = await Promise.all([client.reserve("tea", { qty: 2 }), client.reserve("tea", { qty: 2 })]);
    assert.deepEqual([first, results], [second, [second]]);
    assert.equal((await client.request(`/v1/orders/${first.order}`)).qty, 2);
    assert.notEqual((await client.reserve("tea", { qty: 2 })).order, first.order);
    assert.equal((await client.cancel(first.order)).outcome, "cancelled");
    assert.equal((await client.reserve("tea", { price: 5 })).outcome, "price");
    await assert.rejects(client.grab("absent"), { name: "DownpourError", code: 404, temporary: false });
    assert.deepEqual(await countOf("STOCK.ORDERS tea tea"), 2);
  },

  async "a reservation carries its note"() {
    await backEnd("STOCK.CREATE noted UNITS 9");
    const phone = new Phone("noted");
    await assert.rejects(phone.client.reserve("noted", { note: "址".repeat(86) }), TypeError);
    const note = `${"址".repeat(84)}🧧`;
    assert.equal((await phone.client.reserve("noted", { note })).outcome, "reserved");
    assert.equal(phone.calls("stock.reserve")[0].note, note);
  },

  async "a shed grab waits for its time, and keeps its id"() {
    await createRain("shed");
    const phone = new Phone("shed");
    const errors = [{ code: 503, message: "the node is overloaded; wait 1200 ms" }, { code: 504, message: "unknown" }];
    phone.intercept = ({ rpc }) => rpc && errors.length && { error: { ...errors.shift(), temporary: true } };
    let wasBusy;
    assert.equal((await phone.client.grab("shed", { onWait: () => (wasBusy = phone.client.isBusy) })).amount, 100);
    const [first, second] = phone.calls("rain.grab");
    assert.ok(second.at - first.at >= 1200);
    assert.deepEqual([phone.keys("rain.grab"), wasBusy, phone.client.isBusy], [1, true, false]);
  },

  async "ten taps on a rain with a limit of 1 report one win, also across a reload"() {
    await backEnd("RAIN.CREATE single AMOUNT 1776 COUNT 2 KIND equal");
    const [phone, amounts] = [new Phone("single"), []];
    for (let tap = 0; tap < 10; tap++) {
      if (tap % 5 === 0) phone.reload("single").onResult(({ amount }) => amounts.push(amount));
      const { amount, repeated = false } = await phone.client.grab("single");
      assert.deepEqual([amount, repeated], [888, tap > 0]);
    }
    assert.deepEqual(amounts, [888]);
  },

  async "a win whose reply is lost is won once"() {
    const { phone, result } = await loseAWin("cut");
    phone.cut();
    assert.equal((await result).replayed, true);
    assert.equal(await countOf("RAIN.CLAIMS cut cut"), 1);
  },

  async "the call after a time-out gets the first call's win"() {
    const { phone, result } = await loseAWin("late", { timeoutMs: 0 });
    phone.cut();
    assert.deepEqual([(await result).code, (await result).temporary], [OFFLINE, true]);
    await until(() => phone.node);
    assert.equal((await phone.client.grab("late")).replayed, true);
  },

  async "the call after a reload gets the first call's win, and the next one a new packet"() {
    const { phone, result } = await loseAWin("reload");
    assert.equal((await phone.reload("reload").grab("reload")).replayed, true);
    assert.equal((await result).code, ENDED);
    await phone.reload("reload").grab("reload");
    assert.equal(await countOf("RAIN.CLAIMS reload reload"), 2);
  },

  async "after a reload a listener gets the win, but another user's does not"() {
    const [{ phone }, results] = [await loseAWin("heir"), []];
    phone.reload("stranger").onResult((result) => results.push(result));
    await phone.client.call("wallet.info");
    phone.reload("heir").onResult((result) => results.push(result));
    await until(() => results.length);
    assert.deepEqual(results.map(({ rain, resumed, replayed }) => [rain, resumed, replayed]), [["heir", true, true]]);
    assert.equal(await countOf("RAIN.CLAIMS heir stranger"), 0);
  },

  async "damaged or full storage stops no grab"() {
    await createRain("storage");
    for (const text of ["{", "7", "[null]", "[{}]"]) {
      const { client } = new Phone("storage", { platform: { load: () => text, save: () => assert.fail("full") } });
      assert.equal((await client.grab("storage")).outcome, "granted");
    }
  },

  async "a room's rain waits for the subscription"() {
    await createRain("fans", " ROOM fans");
    const phone = new Phone("fans");
    assert.equal((await phone.client.grab("fans")).outcome, "denied");
    phone.intercept = ({ subscribe }) => subscribe && phone.calls("rain.grab").length < 3 && { error: { code: 100, temporary: true } };
    phone.client.join("fans");
    assert.equal((await phone.client.grab("fans")).outcome, "granted");
  },

  async "a draw gives both entrants their outcomes, without notices and through a reload"() {
    await backEnd("RAIN.CREATE bag AMOUNT 888 COUNT 1 DRAW 600");
    await backEnd("ROOM.ATTACH bag RAIN bag");
    const phones = [new Phone("bag-1"), new Phone("bag-2")];
    const entries = await Promise.all(phones.map((phone) => phone.enter("grab", "bag")));
    entries[1].result = new Promise((resolve) => phones[1].reload("bag-2").onResult(resolve));
    for (const phone of phones) {
      phone.loses = (line) => line.includes('"won"');
      await phone.join("bag");
    }
    await backEnd("RAIN.DRAW bag now");
    assert.deepEqual(await outcomes(entries), ["granted", "soldout"]);
  },

  async "a gift that is retried under the room's next host pays nothing"() {
    await backEnd("GIFT.SET relay PRICE 100 SHARE 10000");
    await backEnd("WALLET.TRANSFER external:bank user:relay 100 relay");
    await backEnd("ROOM.OPEN relay HOST first");
    const phone = new Phone("relay");
    let host;
    await phone.join("relay", { onEvent: (event) => (host = event.host || host) });
    const tap = () => phone.client.call("gift.send", { room: "relay", gift: "relay", price: 100 });
    phone.intercept = ({ rpc }) => rpc && host !== "second" && { error: { code: 504, message: "lost", temporary: true } };
    const delayed = tap();
    await backEnd("ROOM.CLOSE relay");
    await backEnd("ROOM.OPEN relay HOST second");
    assert.equal((await delayed).outcome, "closed");
    assert.equal((await tap()).outcome, "sent");
  },

  async "a back end's event is no news of the host, and a missed change of host stops only one gift"() {
    await backEnd("GIFT.SET stale PRICE 100 SHARE 10000");
    await backEnd("WALLET.TRANSFER external:bank user:stale 200 stale");
    await backEnd("ROOM.OPEN stale HOST first");
    const phone = new Phone("stale");
    let isDelivered;
    await phone.join("stale", { onEvent: ({ host }) => (isDelivered ||= host === "Ann") });
    const tap = async () => (await phone.client.call("gift.send", { room: "stale", gift: "stale", price: 100 })).outcome;
    await backEnd('ROOM.PUBLISH stale news {"type":"room","host":"Ann"}');
    await until(() => isDelivered);
    assert.equal(await tap(), "sent");
    phone.loses = (line) => line.includes('"type":"room"');
    await backEnd("ROOM.CLOSE stale");
    await backEnd("ROOM.OPEN stale HOST second");
    assert.deepEqual([await tap(), await tap()], ["closed", "sent"]);
  },

  async "an entrant who has left the room still wins"() {
    await backEnd("RAIN.CREATE away AMOUNT 888 COUNT 1 DRAW 600 ROOM away");
    const phone = new Phone("away");
    const room = await phone.join("away");
    const { result } = await phone.enter("grab", "away");
    room.leave();
    await phone.enter("grab", "away");
    assert.equal((await phone.client.call("rain.grab", { id: "away" })).outcome, "entered");
    await backEnd("RAIN.DRAW away now");
    assert.equal((await result).amount, 888);
  },

  async "a loser enters the next round, except with oneRound"() {
    await Promise.all([false, true].map(async (oneRound) => {
      const id = `waves-${oneRound}`;
      await backEnd(`RAIN.CREATE ${id} AMOUNT 300 COUNT 3 DRAW 600 ROUNDS 3`);
      await backEnd(`ROOM.ATTACH ${id} RAIN ${id}`);
      const phones = [new Phone(`${id}-1`), new Phone(`${id}-2`)];
      await Promise.all(phones.map((phone) => new Promise((onRain) => phone.join(id, { onRain }))));
      const entries = await Promise.all(phones.map((phone) => phone.enter("grab", id, { oneRound })));
      await backEnd(`RAIN.DRAW ${id} first`);
      if (oneRound) await sleep(3500);
      else await until(async () => /round\r\n:2\r/.test(await backEnd(`RAIN.INFO ${id}`)) && /entrants\r\n:1\r/.test(await backEnd(`RAIN.INFO ${id}`)));
      await until(() => backEnd(`RAIN.DRAW ${id} second ROUND 2`).catch(() => false));
      await until(async () => /round\r\n:3\r/.test(await backEnd(`RAIN.INFO ${id}`)));
      await backEnd(`RAIN.CLOSE ${id}`);
      assert.deepEqual(await outcomes(entries), [oneRound ? "closed" : "granted", "granted"]);
    }));
  },

  async "a user on the waiting list gets the unit that comes back, once the page is visible"() {
    await backEnd("STOCK.CREATE dress UNITS 1 DRAW 600");
    await backEnd("ROOM.ATTACH dress STOCK dress");
    const phones = [new Phone("dress-1"), new Phone("dress-2")];
    await Promise.all(phones.map((phone) => phone.join("dress")));
    const entries = await Promise.all(phones.map((phone) => phone.enter("reserve", "dress")));
    await backEnd("STOCK.DRAW dress now");
    const results = await Promise.all(entries.map(({ result }) => result));
    const [place, later] = [results.findIndex(({ waiting }) => waiting), []];
    phones[place].client.onResult(({ outcome }) => later.push(outcome));
    phones[place].isHidden = true;
    await phones[1 - place].client.cancel(results[1 - place].order);
    await sleep(1000);
    assert.deepEqual(later, []);
    phones[place].isHidden = false;
    await until(() => later.length);
    assert.deepEqual(later, ["reserved"]);
  },
});
