// The connection to the edge, and the user's direct messages and notices. The market lists
// conversations and notices for every device. This browser keeps the latest messages, because the
// edge's history lags.

import { accessToken, config, get, isBanned, me, nameOf, post, Problem, stored } from "./api.js";
import { toast } from "./dom.js";
import { Downpour } from "./downpour.js";
import { BUSY, describe } from "./feedback.js";
import { isChinese, t } from "./text.js";
import { prizeOf } from "./ui.js";

const MAX_KEPT = 500;
const RETRY_MS = 5000;

let edge;
let connecting;
let key;
let listed = [];
let syncing = Promise.resolve();

// Dispatches "change", and "arrival" with a new message as its `detail`.
export const events = new EventTarget();
const changed = () => events.dispatchEvent(new Event("change"));
addEventListener("storage", (event) => event.key === key && changed());

// Oldest first. Each has `id`, `at`, `text`, and `peer`, which is "notices" for a notice.
export const kept = () => (key && stored(key)) || [];
export const conversations = () => listed;
export const unreadNotices = () => kept().filter(({ peer, isUnread }) => peer === "notices" && isUnread).length;
export const unread = () => unreadNotices() + listed.filter((conversation) => conversation.unread).length;
export const isConnected = () => edge?.status === "live";
// Resolves to nothing for a guest, and in a market without a public edge.
export const connection = () => connecting.then(() => edge);

function store(messages) {
  localStorage.setItem(key, JSON.stringify(messages.slice(-MAX_KEPT)));
  changed();
}

function keep(message) {
  const messages = kept();
  if (!messages.some(({ id }) => id === message.id)) store([...messages, message]);
}

// Reports what happened in a conversation, if `peer` is given, and reads the list again. Calls run
// in order, so that "read" cannot overtake "received". After a failure, the next call catches up.
export function sync(peer, activity) {
  const own = key;
  syncing = syncing.then(async () => {
    if (own !== key) return;
    if (peer) await post(`/v1/me/conversations/${encodeURIComponent(peer)}`, { activity });
    const { items } = await get("/v1/me/conversations");
    if (own !== key) return;
    listed = items.map((item) => ({ ...item, peer: String(item.peer) }));
    changed();
  }).catch(() => {});
  return syncing;
}

function arrive(message) {
  keep(message);
  events.dispatchEvent(new CustomEvent("arrival", { detail: message }));
}

const describeWin = (win) => (win.sku
  ? { link: `#/reservations/${win.order}`, text: t("You were drawn in a sale. Pay in time to keep it.", "恭喜中签，请及时付款") }
  : { link: "#/wallet", text: t(`You won ${prizeOf(win)} in a draw.`, `恭喜，你抽中了 ${prizeOf(win)}`) });

let listing;

// A notice is worded when it is sent, in the language of the account's last visit. The market's
// list has it in this browser's language.
async function inOwnLanguage({ type, link, text, language }) {
  if (!language || (language === "zh") === isChinese) return text;
  listing ??= get("/v1/me/notices", { limit: 100 }).catch(() => ({ items: [] })).finally(() => (listing = undefined));
  return (await listing).items.find((one) => one.type === type && one.link === link)?.text ?? text;
}

// Other applications on the same edge may have notices and rooms of their own.
async function receive({ type, id, from, text, at = Date.now(), data, room, host }) {
  const notice = { id, at, peer: "notices", isUnread: true };
  const show = room?.match(/^show-(\d+)-/)?.[1];
  if (type === "dm") {
    arrive({ id, at, peer: from, from, text });
    sync(from, "received");
  } else if (type === "live" && show) {
    const [own, name] = [key, await nameOf(host)];
    if (own === key) arrive({ ...notice, type, link: `#/shows/${show}`, text: t(`${name} is live now.`, `你关注的 ${name} 开播了`) });
  } else if (data?.type === "won" && (data.sku?.startsWith("market:sale:") || data.rain?.startsWith("show-"))) {
    if (kept().some((known) => known.id === id)) return;
    arrive({ ...notice, type: "won", win: data, ...describeWin(data) });
  } else if (typeof data?.text === "string") {
    const [own, worded] = [key, await inOwnLanguage(data)];
    if (own === key) arrive({ ...notice, type: data.type, link: data.link, text: worded });
  }
}

export function markRead(peer) {
  if (peer === "notices" && unreadNotices()) store(kept().map((message) => ({ ...message, isUnread: false })));
  const conversation = listed.find((one) => one.peer === peer);
  if (!conversation?.unread) return;
  conversation.unread = false;
  sync(peer, "read");
}

function connect(edgeURL) {
  const url = new URL(edgeURL);
  // An edge that listens on all addresses of the market's machine has the page's host.
  if (["0.0.0.0", "[::]"].includes(url.hostname)) url.hostname = location.hostname;
  return new Downpour({
    url: { name: t("Connected", "已连接"), url: url.href }, balanced: true, alwaysReconnect: true,
    getToken: accessToken, onInbox: receive, onStatus: changed,
  });
}

async function start(own) {
  while (own && own === key && !edge) {
    const settings = await config().catch(() => null);
    if (!settings) await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    else if (!settings.edgeURL) return;
    else if (own === key) edge ??= connect(settings.edgeURL);
  }
}

// Connects as the signed-in user, or disconnects if there is none or the user is banned.
export function followSession() {
  const user = isBanned() ? undefined : me();
  key = user && `market.inbox.${user.id}.${user.email}`;
  edge?.close();
  [edge, listed] = [undefined, []];
  connecting = start(key);
  if (user) sync();
}

// Runs `send(client, options)`, and words its error for the user.
async function withEdge(send) {
  const client = await connection();
  if (!client) throw new Problem(503, { type: "unavailable", detail: "this market has no connection to the edge" });
  return send(client, { onWait: () => toast(BUSY) })
    .catch((error) => Promise.reject({ code: error.code, message: describe(error) }));
}

export const rpc = (method, data) => withEdge((client, options) => client.call(method, data, options));

// An entry in a draw resolves at once. Its win comes as a notice.
export const reserve = (sku, qty) => withEdge((client, options) => new Promise((resolve, reject) =>
  client.reserve(sku, { ...options, qty, onEntered: () => resolve({ outcome: "entered" }) }).then(resolve, reject)));

// A retry with the same `requestKey` sends nothing twice.
export async function send(peer, text, requestKey) {
  const { id } = await rpc("dm.send", { to: peer, text, key: requestKey });
  keep({ id, at: Date.now(), peer, from: String(me().id), text });
  sync(peer, "sent");
}

// A page of the conversation from the edge's store, newest first.
export const history = async (peer, before, count) =>
  (await withEdge((client) => client.call("dm.history", { with: peer, before, count }))).messages;
