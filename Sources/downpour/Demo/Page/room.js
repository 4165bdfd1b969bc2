// A small client for one Downpour room. It speaks Centrifugo's JSON protocol over a WebSocket,
// moves to another node when the connection breaks, and recovers the events that it missed.
// It also receives and acknowledges the messages of the user's inbox.

const REPLY_TIMEOUT_MS = 8000;
const LIST_TIMEOUT_MS = 2000;
const ATTEMPTS = 40;
const TOO_FAST = 111;
const OFFLINE = { code: 0, message: "not connected", temporary: true };

// Jitter keeps the viewers of a failed node from coming back all at once.
const backOff = (attempt) => new Promise((resolve) =>
  setTimeout(resolve, Math.min(200 * 2 ** attempt, 3000) * (0.5 + Math.random() / 2)));

export class Room {
  #app;
  #session;
  #socket;
  #node;
  #region; // The viewer's, or else that of the first node that was asked.
  #listed = []; // The serving nodes, nearest first, as of the last GET /v1/nodes.
  #signedIn = false;
  #position; // The epoch and the offset of the last event that was received.
  #pending = new Map(); // Commands that await their replies, by id.
  #lastId = 0;
  #failures = 0;
  #pingMs = 0;
  #pingTimer;
  #refreshTimer;

  // app.session() asks your back end for {token, room, nodes: [{name, url}]}, and optionally the
  // viewer's `region`. One node is enough, such as a name in GeoDNS: it lists the others.
  // app.onStatus(status, detail) gets "live" with the node's name, "connecting" or "ended".
  // app.onPools(pools) gets the rains and sales that are attached, after each subscription.
  // app.onEvent(event) gets chat, counts, announcements and your back end's own events.
  // app.onGap() is called when missed events could not be recovered.
  // app.onInbox(message) gets direct messages and notices. It may get the same id again, and must
  // store the message before it returns, because the message is then acknowledged.
  constructor(app) {
    this.#app = app;
    this.#connect();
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
  async rpcOnce(method, data) {
    if (!this.#signedIn) throw OFFLINE;
    return (await this.#call("rpc", { method, data })).data;
  }

  // Retries across temporary errors and reconnects. The `key` in `data` makes that safe: a
  // request that was applied already returns its first result.
  async rpc(method, data) {
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.rpcOnce(method, data);
      } catch (error) {
        if (!(error.temporary || error.code === TOO_FAST) || attempt === ATTEMPTS) throw error;
        await backOff(attempt);
      }
    }
  }

  get #channel() {
    return `room:${this.#session.room}`;
  }

  async #connect() {
    this.#app.onStatus("connecting");
    try {
      this.#session = await this.#app.session();
    } catch {
      return this.#reconnect();
    }
    this.#node = await this.#chooseNode();
    const socket = (this.#socket = new WebSocket(this.#node.url));
    socket.onopen = () =>
      this.#call("connect", { token: this.#session.token }).catch(() => this.#drop(socket));
    socket.onclose = (event) => this.#drop(socket, event);
    socket.onmessage = ({ data }) => {
      this.#watchPings();
      for (const line of data.split("\n")) if (line) this.#receive(JSON.parse(line));
    };
    this.#pingMs = 0;
    this.#watchPings();
  }

  // The nearest serving node, other than the one that was just used. After several failures any
  // known node will do, since this phone may not reach the nearest ones.
  async #chooseNode() {
    const isOther = (node) => node.url !== this.#node?.url;
    const known = [...this.#session.nodes, ...this.#listed].filter(isOther);
    const any = known[Math.floor(Math.random() * known.length)] ?? this.#node;
    try {
      const url = new URL("/v1/nodes", any.url.replace(/^ws/, "http"));
      this.#region = this.#session.region ?? this.#region;
      if (this.#region) url.searchParams.set("region", this.#region);
      const response = await fetch(url, { signal: AbortSignal.timeout(LIST_TIMEOUT_MS) });
      const { nodes } = await response.json();
      this.#region ??= nodes[0]?.region;
      this.#listed = nodes.map((node) => {
        const url = `${node.url.replace(/^http/, "ws")}/v1/ws`;
        return this.#session.nodes.find((one) => one.url === url) ?? { name: new URL(url).host, url };
      });
    } catch {
      // The last list stays.
    }
    return (this.#failures < 3 && this.#listed.find(isOther)) || any;
  }

  async #reconnect() {
    await backOff(this.#failures++);
    this.#connect();
  }

  // Gives a connection up without waiting for its close handshake, which a dead node never ends.
  #drop(socket, { code, reason } = {}) {
    if (socket !== this.#socket) return;
    socket.onopen = socket.onclose = socket.onmessage = null;
    socket.close();
    this.#socket = undefined;
    this.#signedIn = false;
    clearTimeout(this.#pingTimer);
    clearTimeout(this.#refreshTimer);
    for (const settle of this.#pending.values()) settle({ error: OFFLINE });
    // Close codes from 3500 to 3999 are final, for example a bad token.
    if (code >= 3500 && code < 4000) return this.#app.onStatus("ended", reason);
    this.#app.onStatus("connecting");
    this.#reconnect();
  }

  // A connection that stays silent for longer than the node's ping interval is dead.
  #watchPings() {
    clearTimeout(this.#pingTimer);
    this.#pingTimer = setTimeout(() => this.#drop(this.#socket), this.#pingMs + REPLY_TIMEOUT_MS);
  }

  #call(command, fields) {
    const [socket, id] = [this.#socket, ++this.#lastId];
    return new Promise((resolve, reject) => {
      if (socket?.readyState !== WebSocket.OPEN) return reject(OFFLINE);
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

  // Results are applied here, not after an `await`, to keep their order with the pushes.
  #receive(message) {
    if (message.connect) this.#connected(message.connect);
    if (message.subscribe) this.#subscribed(message.subscribe);
    if (message.id) return this.#pending.get(message.id)?.(message);
    if (!message.push) return this.#socket?.send("{}"); // An empty object is a ping, and its pong.
    const { channel, pub, unsubscribe } = message.push;
    if (channel === "inbox" && pub) return this.#deliverInbox(pub.data);
    if (channel !== this.#channel) return;
    if (pub) this.#deliver(pub);
    // Codes from 2500 ask for a new subscription, for example after the room has failed over.
    if (unsubscribe?.code >= 2500) this.#subscribe();
    else if (unsubscribe) this.#removed(unsubscribe.reason);
  }

  // A kick and a ban have the same code, and the ban's event may not arrive before it. Only a
  // banned user is denied the room's history, with an error that says why.
  async #removed(reason) {
    const socket = this.#socket;
    this.#app.onStatus("ended", reason);
    try {
      await this.rpcOnce("room.messages", { room: this.#session.room, count: 1 });
    } catch ({ code, message }) {
      if (code === 403 && socket === this.#socket) this.#app.onStatus("ended", message);
    }
  }

  #connected(result) {
    this.#signedIn = true;
    this.#pingMs = (result.ping ?? 25) * 1000;
    this.#watchPings();
    this.#refreshBeforeExpiry(result);
    this.#subscribe();
  }

  #refreshBeforeExpiry({ expires, ttl }) {
    if (!expires) return;
    const socket = this.#socket;
    this.#refreshTimer = setTimeout(async () => {
      try {
        const { token } = await this.#app.session();
        if (socket !== this.#socket) return;
        this.#refreshBeforeExpiry(await this.#call("refresh", { token }));
      } catch {
        this.#drop(socket);
      }
    }, Math.min(ttl ?? 1, 86400) * 800);
  }

  async #subscribe() {
    const socket = this.#socket;
    this.#app.onStatus("connecting");
    for (let attempt = 0; socket === this.#socket; attempt++) {
      const recovery = this.#position && { recover: true, ...this.#position };
      try {
        return await this.#call("subscribe", { channel: this.#channel, ...recovery });
      } catch (error) {
        if (!error.temporary && error.code !== TOO_FAST) {
          return this.#app.onStatus("ended", error.message);
        }
        await backOff(attempt);
      }
    }
  }

  #subscribed({ epoch, offset = 0, recovered, publications = [], data }) {
    if (this.#position && !recovered) this.#app.onGap();
    this.#position = { epoch, offset };
    this.#failures = 0;
    for (const publication of publications) this.#deliver(publication);
    this.#app.onPools(data?.pools ?? []);
    this.#app.onStatus("live", this.#node.name);
  }

  // Events have an offset and are recovered. Chat and counts have none.
  #deliver({ offset, data }) {
    if (offset) this.#position.offset = offset;
    this.#app.onEvent(data);
  }

  // A lost acknowledgement needs no retry: the node sends the message again.
  #deliverInbox(message) {
    this.#app.onInbox(message);
    this.rpcOnce("inbox.ack", { seq: message.seq }).catch(() => {});
  }
}
