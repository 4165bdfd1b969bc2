// Finds the user's node and its spare, and sends HTTP requests.

import { check, DownpourError, ignore, is, OFFLINE } from "./downpour-errors.js";

const LIST_TIMEOUT_MS = 3000;
const RELIST_TIMEOUT_MS = 1000; // The earlier list will do, and the node that is asked may be the silent one.
const HINTED_ATTEMPTS = 3; // After so many failures, any node will do.
const AVOIDING_ATTEMPTS = 6; // After so many, even one of the lost zone.
const OFFLINE_TURNS = 3; // While nothing replies, one dial in so many is not to the user's own node.

/** @type {(address: any) => Types.Node} */
const nodeAt = (address) => {
  const url = (address && address.url) || address;
  check("url", url, is.url);
  const base = url.replace(/^ws/, "http").replace(/\/+$/, "");
  const [scheme, , host, path] = base.split("/");
  const name = address.name || host;
  if (path && url.startsWith("ws")) return { name, http: `${scheme}//${host}`, socket: url };
  return { name, http: base, socket: `${base.replace(/^http/, "ws")}/v1/ws` };
};

/** @type {(nodes: Types.Node[]) => Types.Node | undefined} */
const anyOf = (nodes) => nodes[Math.floor(Math.random() * nodes.length)];

/** @type {(one?: Types.Node, other?: Types.Node) => boolean} */
const isSame = (one, other) => Boolean(one && other && one.socket === other.socket);

export class Nodes {
  /** @param {Types.Options} options @param {Types.Platform} platform @param {Types.Clock} clock */
  constructor({ url, region, balanced }, platform, clock) {
    this.platform = platform;
    this.clock = clock;
    this.region = region;
    this.keepsRegion = Boolean(region);
    this.isBalanced = balanced;
    this.seeds = (Array.isArray(url) && url.length ? url : [url]).map(nodeAt);
    this.current = this.seeds[0];
    /** @type {Types.Node[]} The best comes first. */
    this.listed = [];
    /** @type {Types.Node[]} Outside the zone of the best node, in the order to try. */
    this.spares = [];
    this.route = "";
    this.usesHint = true;
    /** @type {Types.Ending} How the last socket, which was to `current`, has ended. */
    this.ending = "broken";
    /** @type {Types.Node | undefined} The node of the last sign-in. */
    this.served = undefined;
    this.servedName = ""; // As that node has given it.
    this.wasServedByBest = false;
    this.wasAway = false; // From the user's own node.
    this.lostZone = ""; // Until the next list.
    this.wasUnanswered = false; // The last request for a list has had no reply of any kind.
    this.excused = 0; // The failures that were the phone's own.
    this.hasList = false;
  }

  /** @param {string} name Called when the user has signed in at `current`. */
  settle(name) {
    this.served = this.current;
    this.servedName = name;
    this.wasAway = Boolean(this.current.query) || !isSame(this.current, this.listed[0] || this.current);
    this.wasServedByBest = isSame(this.current, this.listed[0]);
  }

  /** @param {string} url Gets the query by which a balancer finds the user's node, or a spare. */
  routed(url, { query = this.usesHint ? this.route : "" } = this.current) {
    return query ? `${url}${url.includes("?") ? "&" : "?"}${query}` : url;
  }

  /** @param {string} path */
  urlOf(path) {
    return this.routed(this.current.http + path);
  }

  /** @param {Types.Node} node If its zone is unknown, it counts as a zone of its own. */
  zoneOf(node) {
    const { region, zone } = this.listed.concat(this.spares).find((one) => isSame(one, node)) || node;
    return zone ? `${region} ${zone}` : node.socket;
  }

  /**
   * Where to go if `current` fails: to another zone, or else to another node.
   * @type {(isRegional: boolean) => Types.Node | undefined} `isRegional` keeps the phone in its region.
   */
  spare(isRegional) {
    const { current, servedName } = this;
    const staysNear = isRegional || this.keepsRegion;
    const isOther = (/** @type {Types.Node} */ node) =>
      !isSame(node, current) && !(staysNear && node.region && node.region !== this.region);
    const isOutside = (/** @type {Types.Node} */ node) =>
      isOther(node) && ![this.zoneOf(current), this.lostZone].includes(this.zoneOf(node));
    const pick = (/** @type {(node: Types.Node) => boolean} */ suits) =>
      this.spares.find(suits) || anyOf(this.listed.filter(suits));
    // Only a cluster gives a route. If it has one address, that may be a balancer's.
    const node = pick(isOutside) || pick(isOther) || anyOf(this.seeds.filter(isOther))
      || (this.route && servedName && this.listed.length < 2 ? current : undefined);
    // With the route, a balancer would choose the same node again.
    return node && { ...node, query: `avoid=${encodeURIComponent(servedName || "")}` };
  }

  /** @param {Types.Node} spare */
  moveTo(spare) {
    this.lostZone = this.zoneOf(this.current);
    this.current = spare;
  }

  /** @param {boolean} isRegional False if the phone needs a new list. */
  chooseSpare(isRegional) {
    // After a mere break, a phone that was away looks for its own node again.
    const spare = this.wasAway && this.ending === "broken" ? undefined : this.spare(isRegional);
    if (spare) this.moveTo(spare);
    return Boolean(spare);
  }

  // True if neither the last list nor the last dial has reached any node.
  seemsOffline() {
    return this.wasUnanswered && this.ending === "unreachable";
  }

  /** @type {(token: string, attempts: number) => Promise<void>} `attempts` have failed in a row. */
  async choose(token, attempts) {
    const wasOffline = this.seemsOffline();
    if (wasOffline) this.excused = attempts;
    const failures = attempts - this.excused;
    this.current = { ...this.current, query: undefined };
    this.usesHint = failures < HINTED_ATTEMPTS;
    if (this.ending === "failed" && !this.lostZone) this.lostZone = this.zoneOf(this.current);
    if (failures > AVOIDING_ATTEMPTS) this.lostZone = "";
    // An address of the app that is also listed must not get twice its share of the phones.
    const others = this.listed.filter((node) => !this.isSeed(node));
    const asked = anyOf(this.usable(this.seeds.concat(this.reachesListed() ? others : []))) || this.current;
    const timeoutMs = this.listed.length > 1 && !this.lostZone ? RELIST_TIMEOUT_MS : LIST_TIMEOUT_MS;
    const listing = this.list(asked, token, timeoutMs).then(ignore, (error) => error);
    // A route stays valid, so a reconnect through a balancer does not wait for it.
    const error = this.isBalanced && this.route ? undefined : await listing;
    const [own] = this.listed;
    const triesOwn = wasOffline && own && (this.reachesListed() || this.isSeed(own))
      && (!this.wasUnanswered || attempts % OFFLINE_TURNS > 0);
    this.current = (triesOwn && own) || (this.usesHint && this.preferred()) || this.near(asked);
    if (error && error.waitMs && this.usesHint && isSame(this.current, asked)) throw error;
  }

  /** @param {Types.Node} node Another one if it is outside the region that the app has named. */
  near(node) {
    const isNear = (/** @type {Types.Node} */ { region }) => !this.keepsRegion || !region || region === this.region;
    return isNear(node) ? node : anyOf(this.usable(this.listed.filter(isNear))) || node;
  }

  /** @param {Types.Node[]} nodes */
  usable(nodes) {
    const others = nodes.filter((node) => this.ending === "broken" || !isSame(node, this.current));
    const outside = others.filter((node) => this.zoneOf(node) !== this.lostZone);
    return outside.length ? outside : others;
  }

  /** @param {Types.Node} node */
  isSeed(node) {
    return this.seeds.some((seed) => isSame(seed, node));
  }

  // A mini program's legal domains, or a firewall, may allow only the app's own addresses.
  reachesListed() {
    return this.ending !== "unreachable" || this.isSeed(this.current)
      || Boolean(this.served && !this.isSeed(this.served));
  }

  preferred() {
    const [[best], usable] = [this.listed, this.usable(this.listed)];
    if (!this.reachesListed()) return undefined;
    // One node may take over all shards of a failed one, but it has no room for all its viewers.
    const hasFailedOver = this.wasServedByBest && this.ending !== "moved" && !isSame(best, this.served);
    if (usable[0] === best && !hasFailedOver) return best;
    return this.listed.length > 1 ? anyOf(usable.filter(({ region }) => region === usable[0].region)) : undefined;
  }

  /** @param {Types.Node} asked @param {string} token */
  async list(asked, token, timeoutMs = LIST_TIMEOUT_MS) {
    const query = this.region ? `?region=${encodeURIComponent(this.region)}` : "";
    const reply = this.fetch(`${asked.http}/v1/nodes${query}`, token, timeoutMs);
    this.wasUnanswered = await reply.then(() => false, ({ code }) => code === OFFLINE);
    const { nodes, spares = [], route, node } = await reply;
    this.hasList = true;
    this.route = route || this.route;
    this.lostZone = "";
    if (this.isBalanced) return;
    const read = (/** @type {Types.Fields} */ { url, region, zone }) => {
      const one = nodeAt(url);
      return { ...(this.seeds.find(({ http }) => http === one.http) || one), region, zone };
    };
    this.spares = Array.from(spares, read);
    if (nodes.length) {
      this.region = this.region || nodes[0].region;
      this.listed = Array.from(nodes, read);
    } else {
      // Nodes without a public address are not listed, but the app may know them by name.
      this.listed = this.seeds.filter(({ name }) => name === node);
    }
  }

  /** @param {string} url @param {string} token @param {number} timeoutMs @param {object} [body] */
  async fetch(url, token, timeoutMs, body, key = "") {
    /** @type {Types.Fields} */
    const headers = body ? { "Content-Type": "application/json", "Idempotency-Key": key } : {};
    if (token) headers.Authorization = `Bearer ${token}`;
    const request = { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) };
    const sentAt = this.clock.steady();
    const { status, text, retryAfter } = await this.platform.fetch(url, request, timeoutMs)
      .catch(({ message }) => Promise.reject(new DownpourError({ message })));
    let message = `unexpected reply with status ${status}`;
    try {
      const reply = JSON.parse(text);
      this.clock.observe(reply.now, sentAt);
      if (status < 300) return reply;
      message = reply.detail || message;
    } catch (error) {
      // A proxy's reply may not be JSON.
    }
    const temporary = [408, 429, 502, 503, 504].includes(status);
    throw new DownpourError({ code: status, message, temporary, waitMs: 1000 * Number(retryAfter) || 0 });
  }
}
