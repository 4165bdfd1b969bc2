// A small client for one Downpour room at a time. It speaks Centrifugo's JSON protocol over a WebSocket,
// moves to another node when the connection breaks, and recovers the events that it missed.
// It starts on the user's node, which needs no other node for a grab, and never leaves a working connection.
// It also receives and acknowledges the messages of the user's inbox.

import { backOffMs, Retries, retryAfterMs, sleep, waitMsIn } from "./retries.js";

const REPLY_TIMEOUT_MS = 8000;
const LIST_TIMEOUT_MS = 2000;
const QUIET_MS = 3000; // After so long without a message in a room, the node is pinged.
const PROBE_TIMEOUT_MS = 4000; // Twice as long as an overloaded node lets a command wait.
const FIRST_RECONNECT_MS = 500;
// A page cannot read the Retry-After of a rejected upgrade, so it backs off as far as a node may ask.
const LONGEST_RECONNECT_MS = 10_000;
const HINTED_ATTEMPTS = 3; // After so many failures in a row, any node will do.
const TOKEN_EXPIRED = 109;
const OFFLINE = { code: 0, message: "not connected", temporary: true };

const httpURL = (node, path) => new URL(path, String(node.url).replace(/^ws/, "http"));

export class Room {
  retries = new Retries(); // The page's HTTP requests to the node share it, and so its waits.
  #app;
  #session;
  #socket;
  #node;
  #region; // The viewer's, or else that of the first node that was asked.
  #listed = []; // The serving nodes, the best first, as of the last GET /v1/nodes.
  #route; // The query by which a balancer finds the user's node, such as "shard=17".
  #signedIn = false;
  #isClosed = false;
  #wasTurnedAway = false; // True from a node's request to connect later until a connection succeeds.
  #visit; // The room's `id`, its `handlers`, and the `position` of the last event that was received.
  #pending = new Map(); // Commands that await their replies, by id.
  #lastId = 0;
  #failures = 0;
  #pingMs = 0;
  #pingTimer;
  #refreshTimer;

  // app.session({renew}) asks your back end for {token, nodes: [{name, url}]}, and optionally the
  // viewer's `region`. One node is enough, such as a name in GeoDNS: it lists the others, unless
  // the session has `isBalanced`. `renew` is true if the node has rejected the last token.
  // app.onInbox(message) gets direct messages and notices. It may get the same id again, and must
  // store the message before it returns, because the message is then acknowledged.
  // app.onConnection(), which is optional, is called when `isConnected` may have changed.
  // With app.alwaysReconnects, even a final close code only leads to a new session.
  constructor(app) {
    this.#app = app;
    this.#connect();
  }

  get isConnected() {
    return this.#signedIn;
  }

  // True while a call or the connection is tried again because the node has asked for a wait.
  get isBusy() {
    return this.retries.isWaiting || this.#wasTurnedAway;
  }

  // The address of a route on the node in use.
  urlOf(path) {
    return this.#routed(httpURL(this.#node, path));
  }

  #routed(address) {
    const url = new URL(address);
    if (this.#route && this.#failures < HINTED_ATTEMPTS) url.search += (url.search ? "&" : "") + this.#route;
    return url;
  }

  close() {
    this.#isClosed = true;
    this.retries.stop();
    if (this.#socket) this.#drop(this.#socket);
  }

  // Subscribes to a room until `leave()`.
  // handlers.onStatus(status, detail) gets "live" with the node's name, "connecting" or "ended".
  // handlers.onState({room, pools}) gets the room's state and pools, after each subscription.
  // handlers.onEvent(event) gets chat, counts, announcements and your back end's own events.
  // handlers.onGap() is called when missed events could not be recovered.
  enter(id, handlers) {
    this.leave();
    this.#visit = { id, handlers };
    handlers.onStatus("connecting");
    if (this.#signedIn) this.#subscribe();
  }

  leave() {
    if (this.#visit && this.#signedIn) this.#call("unsubscribe", { channel: this.#channel }).catch(() => {});
    this.#visit = undefined;
  }

  // Chat is not retried: it has no key, so a retry could show the message twice.
  async say(text) {
    if (!this.#signedIn) throw OFFLINE;
    await this.#call("publish", { channel: this.#channel, data: { text } });
  }

  // The number of viewers in the room, on all nodes.
  async members() {
    return (await this.#call("presence_stats", { channel: this.#channel })).num_clients ?? 0;
  }

  // One call without retries, for methods that have no key, such as room.like.
  rpcOnce(method, data) {
    return this.retries.once(method, () => this.#rpc(method, data));
  }

  // Retries across temporary errors and reconnects. The `key` in `data` makes that safe: a
  // request that was applied already returns its first result. `onWait()` is optional, and is
  // called when the node asks for a wait.
  rpc(method, data, onWait) {
    return this.retries.repeat(method, data, () => this.#rpc(method, data), onWait);
  }

  async #rpc(method, data) {
    if (!this.#signedIn) throw OFFLINE;
    return (await this.#call("rpc", { method, data })).data;
  }

  get #channel() {
    return this.#visit && `room:${this.#visit.id}`;
  }

  async #connect(renew = false) {
    if (this.#isClosed) return;
    try {
      this.#session = await this.#app.session({ renew });
    } catch {
      return this.#reconnect(renew);
    }
    this.#node = await (this.#session.isBalanced ? this.#useBalancer() : this.#chooseNode());
    if (this.#isClosed) return;
    const socket = (this.#socket = new WebSocket(this.#routed(this.#node.url)));
    socket.onopen = () =>
      this.#call("connect", { token: this.#session.token }, (result) => this.#connected(result))
        .catch((error) => this.#drop(socket, error));
    socket.onclose = (event) => this.#drop(socket, event);
    socket.onmessage = ({ data }) => {
      this.#watchPings();
      for (const line of data.split("\n")) if (line) this.#receive(JSON.parse(line));
    };
    this.#pingMs = 0;
    this.#watchPings();
  }

  // A node rejects an expired token, but lists the nodes without one.
  async #fetchNodes(url) {
    const signal = AbortSignal.timeout(LIST_TIMEOUT_MS);
    const response = await fetch(url, { signal, headers: { Authorization: `Bearer ${this.#session.token}` } });
    return response.status === 401 ? fetch(url, { signal }) : response;
  }

  // The route does not depend on which nodes serve, so a reconnect does not wait for it.
  async #useBalancer() {
    const [balancer] = this.#session.nodes;
    if (this.#route) return balancer;
    const asking = this.#fetchNodes(httpURL(balancer, "/v1/nodes"))
      .then(async (response) => (this.#route = (await response.json()).route ?? this.#route))
      .catch(() => {}); // Without a route, the balancer picks any node.
    if (!this.#node) await asking;
    return balancer;
  }

  // The user's node or else the nearest serving one, other than the one that was just used. After
  // several failures any known node will do, since this phone may not reach the nearest ones.
  async #chooseNode() {
    const isOther = (node) => node.url !== this.#node?.url;
    const known = [...this.#session.nodes, ...this.#listed].filter(isOther);
    const any = known[Math.floor(Math.random() * known.length)] ?? this.#node;
    let waitMs = 0;
    try {
      const url = httpURL(any, "/v1/nodes");
      this.#region = this.#session.region ?? this.#region;
      if (this.#region) url.searchParams.set("region", this.#region);
      const response = await this.#fetchNodes(url);
      waitMs = retryAfterMs(response);
      const { nodes, route, node: ownName } = await response.json();
      this.#route = route ?? this.#route;
      this.#region ??= nodes[0]?.region;
      this.#listed = nodes.map((node) => {
        const url = `${node.url.replace(/^http/, "ws")}/v1/ws`;
        return this.#session.nodes.find((one) => one.url === url) ?? { name: new URL(url).host, url };
      });
      // Nodes without a public address are not listed, but the session may know them by name.
      if (!nodes.length && ownName) this.#listed = this.#session.nodes.filter(({ name }) => name === ownName);
    } catch {
      // The last list stays.
    }
    const node = (this.#failures < HINTED_ATTEMPTS && this.#listed.find(isOther)) || any;
    if (waitMs && node.url === any.url) await this.#backOff(waitMs);
    return node;
  }

  async #reconnect(renew, waitMs = 0) {
    await this.#backOff(waitMs);
    this.#connect(renew);
  }

  // `waitMs` is the time that the node has asked for, or 0.
  #backOff(waitMs) {
    this.#wasTurnedAway ||= waitMs > 0;
    return sleep(waitMs + backOffMs(this.#failures++, FIRST_RECONNECT_MS, LONGEST_RECONNECT_MS));
  }

  // Gives a connection up without waiting for its close handshake, which a dead node never ends.
  #drop(socket, { code, reason, message } = {}) {
    if (socket !== this.#socket) return;
    socket.onopen = socket.onclose = socket.onmessage = null;
    socket.close();
    this.#socket = undefined;
    this.#signedIn = false;
    clearTimeout(this.#pingTimer);
    clearTimeout(this.#refreshTimer);
    for (const settle of this.#pending.values()) settle({ error: OFFLINE });
    if (this.#isClosed) return;
    this.#app.onConnection?.();
    // Close codes from 3500 to 3999 are final, for example a bad token.
    const isFinal = code >= 3500 && code < 4000;
    if (isFinal) this.#wasTurnedAway = false;
    if (isFinal && !this.#app.alwaysReconnects) return this.#visit?.handlers.onStatus("ended", reason);
    this.#visit?.handlers.onStatus("connecting");
    this.#reconnect(isFinal || code === TOKEN_EXPIRED, waitMsIn(reason ?? message));
  }

  // A connection that stays silent for longer than the node's ping interval is dead. A viewer in a
  // room would miss a rain by then, and so asks sooner. Any message counts as the reply.
  #watchPings() {
    const socket = this.#socket;
    const dropAfter = (ms) => (this.#pingTimer = setTimeout(() => this.#drop(socket), ms));
    clearTimeout(this.#pingTimer);
    if (!this.#signedIn || !this.#visit) return dropAfter(this.#pingMs + REPLY_TIMEOUT_MS);
    this.#pingTimer = setTimeout(() => {
      socket.send(JSON.stringify({ id: ++this.#lastId, ping: {} }));
      dropAfter(PROBE_TIMEOUT_MS);
    }, QUIET_MS);
  }

  // `apply` gets the result at once, not after an `await`, to keep its order with the pushes.
  #call(command, fields, apply) {
    const [socket, id] = [this.#socket, ++this.#lastId];
    return new Promise((resolve, reject) => {
      if (socket?.readyState !== WebSocket.OPEN) return reject(OFFLINE);
      const timer = setTimeout(() => this.#drop(socket), REPLY_TIMEOUT_MS);
      this.#pending.set(id, (reply) => {
        clearTimeout(timer);
        this.#pending.delete(id);
        if (reply.error) return reject(reply.error);
        apply?.(reply[command]);
        resolve(reply[command] ?? {});
      });
      socket.send(JSON.stringify({ id, [command]: fields }));
    });
  }

  #receive(message) {
    if (message.id) return this.#pending.get(message.id)?.(message);
    if (!message.push) return this.#socket?.send("{}"); // An empty object is a ping, and its pong.
    const { channel, pub, unsubscribe } = message.push;
    if (channel === "inbox" && pub) return this.#deliverInbox(pub.data);
    if (channel !== this.#channel || !this.#visit?.position) return;
    if (pub) this.#deliver(pub);
    // Codes from 2500 ask for a new subscription, for example after the room has failed over.
    if (unsubscribe?.code >= 2500) this.#subscribe();
    else if (unsubscribe) this.#removed(unsubscribe.reason);
  }

  // A kick and a ban have the same code, and the ban's event may not arrive before it. Only a
  // banned user is denied the room's history, with an error that says why.
  async #removed(reason) {
    const [socket, { id, handlers }] = [this.#socket, this.#visit];
    handlers.onStatus("ended", reason);
    try {
      await this.#rpc("room.messages", { room: id, count: 1 });
    } catch ({ code, message }) {
      if (code === 403 && socket === this.#socket) handlers.onStatus("ended", message);
    }
  }

  #connected(result) {
    this.#signedIn = true;
    this.#wasTurnedAway = false;
    this.#pingMs = (result.ping ?? 25) * 1000;
    this.#watchPings();
    this.#refreshBeforeExpiry(result);
    this.#app.onConnection?.();
    if (this.#visit) this.#subscribe();
    else this.#failures = 0;
  }

  #refreshBeforeExpiry({ expires, ttl }) {
    if (!expires) return;
    const socket = this.#socket;
    this.#refreshTimer = setTimeout(async () => {
      try {
        const { token } = await this.#app.session({ renew: false });
        if (socket !== this.#socket) return;
        this.#refreshBeforeExpiry(await this.#call("refresh", { token }));
      } catch ({ message }) {
        this.#drop(socket, { message });
      }
    }, Math.min(ttl ?? 1, 86400) * 800);
  }

  async #subscribe() {
    const [socket, visit] = [this.#socket, this.#visit];
    visit.handlers.onStatus("connecting");
    for (let attempt = 0; socket === this.#socket && visit === this.#visit; attempt++) {
      const recovery = visit.position && { recover: true, ...visit.position };
      try {
        return await this.#call("subscribe", { channel: this.#channel, ...recovery },
          (result) => visit === this.#visit && this.#subscribed(result));
      } catch (error) {
        if (!error.temporary) return visit.handlers.onStatus("ended", error.message);
        await sleep(waitMsIn(error.message) + backOffMs(attempt));
      }
    }
  }

  #subscribed({ epoch, offset = 0, recovered, publications = [], data }) {
    const { position, handlers } = this.#visit;
    if (position && !recovered) handlers.onGap();
    this.#visit.position = { epoch, offset };
    this.#failures = 0;
    for (const publication of publications) this.#deliver(publication);
    handlers.onState({ room: {}, pools: [], ...data });
    handlers.onStatus("live", this.#node.name);
  }

  // Events have an offset and are recovered. Chat and counts have none.
  #deliver({ offset, data }) {
    if (offset) this.#visit.position.offset = offset;
    this.#visit.handlers.onEvent(data);
  }

  // A lost acknowledgement needs no retry: the node sends the message again. That costs more
  // than the acknowledgement, which is therefore sent even to a busy node.
  #deliverInbox(message) {
    this.#app.onInbox(message);
    this.#rpc("inbox.ack", { seq: message.seq }).catch(() => {});
  }
}
