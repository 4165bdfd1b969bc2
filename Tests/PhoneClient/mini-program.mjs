// Runs the manual's mini program with a stand-in for `wx`, `tt` or `uni`: `node mini-program.mjs tt`.
// The page and the client get a context of their own, which has timers but none of a browser's other globals.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createContext, SourceTextModule } from "node:vm";
import { backEnd, countOf, nodes, run, token, until, WebSocket } from "./phone.mjs";

const runtime = process.argv[2];
const [mini, next, lobby] = ["mini", "next", "lobby"].map((name) => `${name}-${runtime}`);
const [storage, listeners] = [new Map(), new Set()];
let [failedConnects, losesWins, lostWins, logins] = [0, true, 0, 0];
let app, definition;

const api = {
  login: async () => ({ code: mini }),
  getStorageSync: (key) => storage.get(key) ?? "",
  setStorageSync: (key, value) => storage.set(key, value),
  request({ url, method, header, data, dataType = "json", success, fail }) {
    if (runtime === "tt") assert.ok(["json", "string"].includes(dataType));
    // The back end is overloaded at first.
    if (url === "https://shop.example.com/token") {
      return success(logins++ ? { statusCode: 200, data: token(data.code) } : { statusCode: 503, data: { error: "busy" } });
    }
    fetch(url, { method, headers: header, body: data }).then(async (reply) => success({
      statusCode: reply.status, header: Object.fromEntries(reply.headers), data: await (dataType === "json" ? reply.json() : reply.text()),
    }), () => fail({ errMsg: "request:fail" }));
  },
  // The first connection fails. As on a phone, it reports an error and no close.
  connectSocket({ url, fail: onFail }) {
    if (runtime === "uni" && !onFail) return Promise.resolve();
    // uni-app is built for Alipay here.
    const eventOf = (data) => (runtime === "uni" ? { data: { data, isBuffer: false } } : { data });
    const socket = new WebSocket(failedConnects++ ? url : `${nodes[0].url.replace("http", "ws")}/nowhere`);
    const ifOpen = (step, fail) => (socket.readyState === WebSocket.OPEN ? step() : fail({ errMsg: "fail not open" }));
    return {
      onOpen: (call) => socket.on("open", () => call({})),
      onError: (call) => socket.on("error", () => call({ errMsg: "connectSocket:fail" })),
      onClose: (call) => socket.on("open", () => socket.on("close", (code, reason) => call({ code, reason: String(reason) }))),
      onMessage: (call) => socket.on("message", (data) => (losesWins && data.includes("granted") ? lostWins++ : call(eventOf(String(data))))),
      send: ({ data, fail }) => ifOpen(() => socket.send(data), fail),
      close: ({ fail }) => ifOpen(() => socket.close(1000), fail),
    };
  },
};
for (const type of [...(runtime === "uni" ? [] : ["AppShow", "AppHide"]), "NetworkStatusChange"]) {
  api[`on${type}`] = (listener) => listeners.add(listener);
  api[`off${type}`] = (listener) => listeners.delete(listener);
}

function source(path) {
  const text = readFileSync(path, "utf8");
  return path === "page.js" ? text.replaceAll("wx.", `${runtime}.`).replace("lobby", lobby) : text;
}

function openPage() {
  const page = { ...definition, data: {}, setData: (change) => Object.assign(page.data, change) };
  page.onShow();
  return page;
}

async function launch() {
  app = {};
  const [Page, getApp] = [(given) => (definition = given), () => app];
  const context = createContext({ [runtime]: api, Page, getApp, setTimeout, clearTimeout, setInterval, clearInterval });
  const modules = {};
  const load = (path) => (modules[path] ??= new SourceTextModule(source(path), { context }));
  // "Build npm" copies the folder that the package names, and starts at its index.js.
  const root = "node_modules/downpour-client";
  const { miniprogram } = JSON.parse(readFileSync(`${root}/package.json`));
  await load("page.js").link((name) => load(`${root}/${miniprogram}/${name.replace("downpour-client", "index.js")}`));
  await load("page.js").evaluate();
  return openPage();
}

await run({
  async "the page counts down, keeps to the open rain, and shows a named prize and a win that came while it was closed"() {
    await backEnd(`RAIN.CREATE ${mini} AMOUNT 1776 COUNT 2 KIND equal LIMIT 2 OPENS +1h`);
    await backEnd(`ROOM.ATTACH ${lobby} RAIN ${mini}`);
    let page = await launch();
    try {
      await until(() => page.data.left > 3000);
      const dials = failedConnects;
      for (let stacked = 1; stacked < 6; stacked++) {
        page.onHide();
        page = openPage();
        await until(() => page.data.left > 3000);
      }
      assert.equal(failedConnects, dials);
      await backEnd(`RAIN.ALTER ${mini} soon OPENS +1s`);
      await until(() => page.data.left === 0);
      await backEnd(`RAIN.CREATE ${next} AMOUNT 0 COUNT 1 TIERS 1x0=cup OPENS +1h`);
      await backEnd(`ROOM.ATTACH ${lobby} RAIN ${next}`);
      await until(() => page.room.currentRain(({ id }) => id === next));
      page.data = {};
      page.announce();
      await until(() => page.data.id);
      assert.deepEqual(page.data, { id: mini, left: 0 });
      page.grab();
      await until(() => lostWins);
      page.onUnload();
      app.client.close();
      assert.equal(listeners.size, 0);
      losesWins = false;
      page = await launch();
      await until(() => page.data.result);
      assert.equal(page.data.result, "¥8.88");
      assert.equal(await countOf(`RAIN.CLAIMS ${mini} ${mini}`), 1);
      assert.equal((await app.client.request(`/v1/rains/${mini}/grab`, {})).amount, 888);
      await backEnd(`RAIN.ALTER ${next} soon OPENS +1s`);
      await until(() => page.data.id === next && page.data.left === 0);
      page.grab();
      await until(() => page.data.result === "cup");
    } finally {
      page.onUnload();
      app.client.close();
    }
  },
});
