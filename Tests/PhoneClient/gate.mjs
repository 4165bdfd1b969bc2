// One phone's way to the nodes, which looks like a balancer: `?avoid=` leads to the second node, and all else to the
// first. Faults apply to the way to the first node, whether a call comes over HTTP or on a WebSocket.

import { once } from "node:events";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { nodes, WebSocket } from "./phone.mjs";

const TAP = /\/(grab|reserve)\b|"(rain\.grab|stock\.reserve|gift\.send)"/;
const HEADERS = ["authorization", "content-type", "idempotency-key", "downpour-deadline"];

export class Gate {
  /** @type {"holds" | "loses replies" | "offline" | undefined} */
  fault = undefined;
  waitMs = 0; // The next tap is told to wait so long.
  clockAheadMs = 0;
  /** @type {{isSpare: boolean, at: number, reply?: string}[]} */
  taps = [];
  reads = 0;
  refusals = 0;
  #held = [];
  #sockets = new Set();

  async open() {
    this.server = createServer((request, response) => this.#request(request, response).catch(() => response.destroy()));
    this.server.on("connection", (socket) => (this.fault === "offline" ? (this.refusals++, socket.destroy()) : this.#sockets.add(socket)));
    new WebSocket.Server({ server: this.server }).on("connection", (phone, { url }) => this.#bridge(phone, url));
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${this.server.address().port}`;
  }

  cut() {
    for (const socket of this.#sockets) socket.destroy();
  }

  // What was held goes on to its node, although the phone has long given up on it.
  release() {
    this.fault = undefined;
    for (const send of this.#held.splice(0)) send();
  }

  close() {
    this.release();
    this.cut();
    this.server.close();
  }

  #pass(isSpare, send) {
    if (this.fault === "holds" && !isSpare) this.#held.push(send);
    else send();
  }

  #note(text, isSpare) {
    if (!TAP.test(text)) return {};
    const tap = { isSpare, at: Date.now(), wait: this.waitMs && `the node is overloaded; wait ${this.waitMs} ms` };
    this.waitMs = 0;
    this.taps.push(tap);
    return tap;
  }

  #shifted(text) {
    return text.replace(/"now":(\d+)/g, (_, ms) => `"now":${Number(ms) + this.clockAheadMs}`);
  }

  async #request(request, response) {
    const { url, method } = request;
    const [isSpare, body] = [url.includes("avoid="), await buffer(request)];
    const tap = this.#note(url, isSpare);
    if (tap.wait) return response.writeHead(503, { "Retry-After": "2" }).end(JSON.stringify({ detail: tap.wait }));
    await new Promise((resolve) => this.#pass(isSpare, resolve));
    const headers = Object.entries(request.headers).filter(([name]) => HEADERS.includes(name));
    const reply = await fetch(nodes[Number(isSpare)].url + url, { method, headers, body: method === "POST" ? body : undefined });
    tap.reply = await reply.text();
    this.reads += /\/(claims|orders)(\?|$)/.test(url);
    if (this.fault !== "loses replies" || isSpare) response.writeHead(reply.status).end(this.#shifted(tap.reply));
  }

  #bridge(phone, url) {
    const [isSpare, taps] = [url.includes("avoid="), new Map()];
    const node = new WebSocket(nodes[Number(isSpare)].url.replace("http", "ws") + url);
    const opened = once(node, "open").catch(() => {});
    const closeIfDone = () => phone.readyState > WebSocket.OPEN && [...taps.values()].every(({ reply }) => reply) && node.terminate();
    node.on("error", () => {}).on("close", () => phone.terminate());
    phone.on("error", () => {}).on("close", () => this.#pass(isSpare, closeIfDone));
    phone.on("message", (data) => {
      const [text, tap] = [String(data), this.#note(String(data), isSpare)];
      if (tap.wait) return phone.send(JSON.stringify({ id: JSON.parse(text).id, error: { code: 503, message: tap.wait, temporary: true } }));
      if (tap.at) taps.set(JSON.parse(text).id, tap);
      this.#pass(isSpare, () => opened.then(() => node.send(text, () => {})));
    });
    node.on("message", (data) => {
      for (const line of String(data).split("\n")) Object.assign(taps.get(JSON.parse(line).id) ?? {}, { reply: line });
      if (!this.fault || isSpare) phone.send(this.#shifted(String(data)), () => {});
      closeIfDone();
    });
  }
}
