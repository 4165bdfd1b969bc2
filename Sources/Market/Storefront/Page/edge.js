// A connection to the edge's WebSocket, in its JSON protocol, for the user's inbox and direct messages.

import { accessToken } from "./api.js";

const REPLY_TIMEOUT_MS = 8000;
const MAX_BACKOFF_MS = 15_000;
const TOKEN_EXPIRED = 109;
const OFFLINE = { code: 0, message: "the chat is not connected; try again in a moment" };

export class Edge {
  isConnected = false;
  #url;
  #app;
  #socket;
  #pending = new Map();
  #lastId = 0;
  #failures = 0;
  #silenceMs;
  #silenceTimer;
  #nextStep; // The timer of the next reconnect, or of the next refresh of the token.
  #isClosed = false;

  // app.onMessage(message) must store the message, because it is acknowledged afterwards. It may
  // get the same id again. app.onStatus() is called when `isConnected` may have changed.
  constructor(url, app) {
    this.#url = new URL(url);
    // An edge that listens on all addresses of the market's machine has the page's host.
    if (["0.0.0.0", "[::]"].includes(this.#url.hostname)) this.#url.hostname = location.hostname;
    this.#app = app;
    this.#connect(false);
  }

  async rpc(method, data) {
    if (!this.isConnected) throw OFFLINE;
    return (await this.#call("rpc", { method, data })).data;
  }

  close() {
    this.#isClosed = true;
    this.#drop(this.#socket);
  }

  async #connect(renew) {
    const token = await accessToken({ renew }).catch(() => undefined);
    if (this.#isClosed) return;
    if (!token) return this.#drop(undefined, renew);
    const socket = (this.#socket = new WebSocket(this.#url));
    // After a code from 3500, such as that of signing out everywhere, the session must prove itself.
    socket.onclose = ({ code }) => this.#drop(socket, code >= 3500);
    socket.onmessage = ({ data }) => {
      this.#watchSilence(socket);
      for (const line of data.split("\n")) if (line) this.#receive(JSON.parse(line));
    };
    socket.onopen = () => this.#signIn(socket, "connect", token);
    this.#silenceMs = REPLY_TIMEOUT_MS;
    this.#watchSilence(socket);
  }

  async #signIn(socket, command, token) {
    try {
      const { ping, ttl } = await this.#call(command, { token });
      if (ping) this.#silenceMs = ping * 1000 + REPLY_TIMEOUT_MS;
      this.#watchSilence(socket);
      this.#failures = 0;
      this.#nextStep = setTimeout(async () => {
        const next = await accessToken().catch(() => token);
        if (socket === this.#socket) this.#signIn(socket, "refresh", next);
      }, Math.max((ttl ?? 0) - 30, 10) * 1000);
      if (command === "connect") this.#app.onStatus();
    } catch (error) {
      this.#drop(socket, error.code === TOKEN_EXPIRED);
    }
  }

  #watchSilence(socket) {
    clearTimeout(this.#silenceTimer);
    this.#silenceTimer = setTimeout(() => this.#drop(socket), this.#silenceMs);
  }

  #drop(socket, renew = false) {
    if (socket !== this.#socket) return;
    if (socket) socket.onopen = socket.onclose = socket.onmessage = null;
    socket?.close();
    this.#socket = undefined;
    this.isConnected = false;
    clearTimeout(this.#silenceTimer);
    clearTimeout(this.#nextStep);
    for (const settle of this.#pending.values()) settle({ error: OFFLINE });
    if (this.#isClosed) return;
    this.#app.onStatus();
    const backoffMs = Math.min(250 * 2 ** this.#failures++, MAX_BACKOFF_MS) * (0.5 + Math.random() / 2);
    this.#nextStep = setTimeout(() => this.#connect(renew), backoffMs);
  }

  #call(command, fields) {
    const [socket, id] = [this.#socket, ++this.#lastId];
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.#drop(socket), REPLY_TIMEOUT_MS);
      this.#pending.set(id, (reply) => {
        clearTimeout(timer);
        this.#pending.delete(id);
        if (reply.error) reject(reply.error);
        else resolve(reply[command] ?? {});
      });
      socket.send(JSON.stringify({ id, [command]: fields }));
    });
  }

  #receive(message) {
    // Set here, because the inbox's messages may follow in the same frame.
    if (message.connect) this.isConnected = true;
    if (message.id) return this.#pending.get(message.id)?.(message);
    if (!message.push) return this.#socket?.send("{}"); // The reply to a ping.
    const { channel, pub } = message.push;
    if (channel !== "inbox" || !pub) return;
    this.#app.onMessage(pub.data);
    // If the acknowledgement is lost, the edge sends the message again.
    this.rpc("inbox.ack", { seq: pub.data.seq }).catch(() => {});
  }
}
