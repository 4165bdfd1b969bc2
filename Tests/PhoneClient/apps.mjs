// The three clients behind one interface. APPS names the commands that run the drivers in Tests/MobileHelpers.
//
// A driver reads and writes lines of words with tabs between them. It gets `CALL id arguments…`, and replies
// `done id json` or `failed id code text`. It also writes `result json`, `reconnect url` and `rpc id method json`,
// which gets `reply id code text`. This file holds the app's WebSocket, in place of Centrifugo's SDK.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, renameSync, writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Phone, token, until, WebSocket } from "./phone.mjs";

const COMMANDS = JSON.parse(process.env.APPS);
export const KINDS = ["JavaScript", ...Object.keys(COMMANDS)];

class PageApp {
  results = [];

  constructor(user, { url, balanced, hasOldToken }) {
    const getToken = ({ renew }) => token(user, (hasOldToken &&= !renew) ? -3600 : 3600);
    Object.assign(this, { user, options: { url, balanced, getToken } });
  }

  async start() {
    this.phone ? this.phone.reload(this.user, this.options) : (this.phone = new Phone(this.user, this.options));
    this.client = this.phone.client;
    this.client.onResult((result) => this.results.push(result));
    await this.phone.join("lobby");
  }

  stop() {
    this.client.close();
  }

  now = async () => this.client.now();
  grab = (rain) => this.client.grab(rain);
  reserve = (sku) => this.client.reserve(sku);
  cancel = (order) => this.client.cancel(order);
  sendGift = (room, gift, price) => this.client.call("gift.send", { room, gift, price });
}

class NativeApp {
  results = [];
  calls = new Map();
  lastId = 0;
  rpcs = 0;

  constructor(command, user, { url, balanced, hasOldToken }) {
    const folder = mkdtempSync("app-");
    writeFileSync(`${folder}/token`, token(user, hasOldToken ? -3600 : 3600));
    writeFileSync(`${folder}/renewed`, token(user));
    Object.assign(this, { user, folder, command: [...command, url, String(Boolean(balanced)), folder] });
  }

  // Call it before the start too. CLOCKS names the library that is built from MobileHelpers/clocks.c.
  shiftClocks({ setSeconds = 0, sleptSeconds = 0 }) {
    this.env = { LD_PRELOAD: process.env.CLOCKS, CLOCK_SHIFTS: `${this.folder}/shifts` };
    writeFileSync(`${this.folder}/next-shifts`, `${setSeconds} ${sleptSeconds}`);
    renameSync(`${this.folder}/next-shifts`, this.env.CLOCK_SHIFTS);
  }

  launch() {
    const [program, ...rest] = this.command;
    this.process = spawn(program, rest, { stdio: ["pipe", "pipe", "inherit"], env: { ...process.env, ...this.env } });
    this.process.stdin.on("error", () => {});
    createInterface(this.process.stdout).on("line", (line) => this.#receive(...line.split("\t")));
  }

  async start() {
    this.launch();
    this.#connect(await this.#call("start"));
    await until(() => this.socket.isLive);
  }

  stop() {
    this.process.kill("SIGKILL");
    [this.socket, this.lastSocket] = [undefined, this.socket];
    this.lastSocket?.terminate();
  }

  now = () => this.#call("now");
  grab = (rain, viaSocket = false) => this.#call("grab", rain, viaSocket);
  reserve = (sku) => this.#call("reserve", sku);
  cancel = (order) => this.#call("cancel", order);
  sendGift = (room, gift, price) => this.#call("gift", room, gift, price);

  #write(...words) {
    this.process.stdin.write(`${words.join("\t")}\n`);
  }

  #call(name, ...words) {
    this.#write(name, ++this.lastId, ...words);
    return new Promise((resolve, reject) => this.calls.set(String(this.lastId), { resolve, reject }));
  }

  #receive(type, first, second, third) {
    if (type === "done") this.calls.get(first).resolve(JSON.parse(second));
    if (type === "failed") this.calls.get(first).reject(Object.assign(new Error(third), { code: Number(second) }));
    if (type === "result") this.results.push(JSON.parse(first));
    if (type === "reconnect") this.#connect(first);
    if (type !== "rpc") return;
    this.rpcs++;
    if (!this.socket?.isLive) return this.#write("reply", first, 0, "not connected");
    const id = this.socket.rpcs.push(first) + 9;
    this.socket.send(JSON.stringify({ id, rpc: { method: second, data: JSON.parse(third) } }));
  }

  #connect(url) {
    const [earlier, socket] = [this.socket, Object.assign(new WebSocket(url), { rpcs: [] })];
    this.socket = socket;
    earlier?.terminate();
    socket.on("error", () => {}).on("close", () => {
      socket.isLive = false;
      setTimeout(() => this.socket === socket && this.#connect(url), 500);
    });
    once(socket, "open").then(() => socket.send([
      { id: 1, connect: { token: token(this.user) } }, { id: 2, subscribe: { channel: "room:lobby" } },
    ].map((command) => JSON.stringify(command)).join("\n")), () => {});
    socket.on("message", (data) => String(data).split("\n").forEach((line) => {
      const { id, error, rpc } = JSON.parse(line);
      if (line === "{}") socket.send(line);
      if (id === 2) error ? socket.terminate() : (socket.isLive = true);
      if (id > 9) this.#write("reply", socket.rpcs[id - 10], error?.code ?? 200, error?.message ?? JSON.stringify(rpc.data));
    }));
  }
}

export const makeApp = (kind, user, options) =>
  (kind === "JavaScript" ? new PageApp(user, options) : new NativeApp(COMMANDS[kind], user, options));
