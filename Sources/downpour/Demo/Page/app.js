// The viewer's page: chat, counts, likes, a red packet rain, a sale, the live list, direct
// messages and moderation.
// Text from other users reaches the page only as text nodes, never as HTML.

import { Room } from "./room.js";

const CHAT_LINES = 60;
const RECENT_CHAT = 30;
const HISTORY_LAG_MS = 2000;
const KEPT_ENTRIES = 200;
const MUTE_SECONDS = 300;
const FALLING_PACKETS = 24;
const FLOATING_HEARTS = 20;

const $ = (id) => document.getElementById(id);
const yuan = (fen) => `¥${(fen / 100).toFixed(2)}`;
const randomKey = () => crypto.getRandomValues(new Uint32Array(4)).join("-").padEnd(16, "-");

// Strings among the children become text nodes.
function make(tag, properties, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

// The address names the room and the role, so the page changes either by loading again.
const query = new URLSearchParams(location.search);
const isModerator = query.has("moderator");
const addressOf = (id, moderator = isModerator) =>
  `?room=${encodeURIComponent(id)}${moderator ? "&moderator" : ""}`;

// What the tab keeps across loads. `seen` has the ids of inbox messages, `unread` their senders.
const saved = {
  follows: [], messages: [], seen: [], unread: [], ...JSON.parse(sessionStorage.saved ?? "{}"),
};
function save() {
  for (const list of [saved.messages, saved.seen, saved.unread]) {
    list.splice(0, list.length - KEPT_ENTRIES);
  }
  sessionStorage.saved = JSON.stringify(saved);
}

let session;

// The countdown follows the server's clock, because a phone's clock may be wrong. A timestamp is
// always late when it arrives, so the largest offset is the best estimate.
let clockOffset = -Infinity;
const setClock = (now) => (clockOffset = Math.max(clockOffset, now - Date.now()));
const serverNow = () => Date.now() + clockOffset;

const room = new Room({
  // Replace this with your own login. The back end signs the token; its key never gets here.
  async session() {
    sessionStorage.visitor ??= randomKey();
    const response = await fetch(isModerator ? "moderator/session" : "session", {
      method: "POST", body: sessionStorage.visitor, signal: AbortSignal.timeout(8000),
    });
    if (!response.ok) throw new Error(`sign-in failed with status ${response.status}`);
    session = await response.json();
    session.room = query.get("room") || session.room;
    $("role").href = addressOf(session.room, !isModerator);
    setClock(session.now);
    $("text").placeholder = `Chat as ${session.user}`;
    $("price").textContent = yuan(session.priceFen);
    return session;
  },
  onStatus(status, detail) {
    $("status").dataset.status = status;
    $("status").textContent =
      { live: detail, connecting: "Connecting…", ended: "Disconnected" }[status];
    $("ended").textContent = status === "ended" && detail ? sentence(detail) : "";
    if (status !== "live") return;
    countMembers();
    loadRooms().catch(() => {});
    // The history lags, so the first read may lack what was said just before the subscription.
    loadRecentChat();
    setTimeout(loadRecentChat, HISTORY_LAG_MS);
  },
  onPools(pools) {
    const attached = (pool) => pools.some(({ id }) => id === pool?.id);
    if (rain && !attached(rain)) rain.state = "closed";
    pools.forEach(onEvent);
  },
  onEvent,
  onInbox,
  onGap() {
    // Deletions may be among the missed events, so the chat is read again from the history.
    for (const line of chatLines()) if (line.dataset.id) line.remove();
    addLine("note", "", "Reconnected. You may have missed some announcements.");
  },
});

function onEvent(event) {
  switch (event?.type) {
    case "chat": return onChat(event);
    case "host": return addLine("host", "Host", event.text);
    case "stats": return showCounts(event);
    case "rain": return onRain(event);
    case "stock": return onSale(event);
    case "room": return onRoom(event);
    case "delete": return onDelete(event);
    case "slow": return onSlowMode(event);
    case "mute": case "unmute": case "ban": case "unban": return onSanction(event);
  }
}

function toast(text, kind = "") {
  $("toast").replaceChildren(make("p", { className: kind }, text));
}

const sentence = (text) => text[0].toUpperCase() + text.slice(1);

function showError({ code, message = "" }) {
  // A viewer who enters later has missed the events that announce a mute and slow mode.
  if (code === 1002) return showMute(Number(message.match(/\d+$/)?.[0] ?? serverNow() + 5000));
  if (code !== 111) return toast(`Sorry: ${message}`);
  const waitMs = message.match(/slow mode; wait (\d+)/)?.[1];
  toast(waitMs ? `Slow mode: wait ${Math.ceil(waitMs / 1000)} s` : "Not so fast");
}

// One sheet is open at a time.
function closeSheets() {
  for (const sheet of document.querySelectorAll("dialog")) sheet.close();
}
function openSheet(id) {
  closeSheets();
  $(id).show();
}
addEventListener("keydown", ({ key }) => key === "Escape" && closeSheets());

// Adds a copy of a template that removes itself when its CSS animation ends.
function spawn(template, parent, properties) {
  const element = $(template).content.firstElementChild.cloneNode(true);
  for (const [name, value] of Object.entries(properties)) element.style.setProperty(name, value);
  element.onanimationend = () => element.remove();
  return parent.appendChild(element);
}

// Chat

const chatLines = () => [...$("chat").children];
const deleted = []; // Ids of deleted messages, which a history reply in flight may still hold.

// `message` is the chat message that the line shows, if any. `next` is the line to insert before.
function addLine(kind, user, text, { message, next = null } = {}) {
  const chat = $("chat");
  const atEnd = chat.scrollHeight - chat.scrollTop - chat.clientHeight < 40;
  const line = make("li", { className: kind }, String(text));
  const name = make("bdi", {}, user);
  const onclick = () => openUser(user, message);
  line.prepend(user && kind !== "host" ? make("button", { type: "button", onclick }, name) : name);
  Object.assign(line.dataset, { id: message?.id ?? "", at: message?.at ?? serverNow() });
  chat.insertBefore(line, next);
  if (chat.children.length > CHAT_LINES) chat.firstElementChild.remove();
  if (atEnd || (kind === "own" && !next)) chat.scrollTop = chat.scrollHeight;
}

function onChat(message, next) {
  const { id, user, text } = message;
  if (deleted.includes(id) || chatLines().some((line) => line.dataset.id === id)) return;
  addLine(user === session.user ? "own" : "", user, text, { message, next });
}

// The chat works without its history, so a failure is not shown.
async function loadRecentChat() {
  const request = { room: session.room, count: RECENT_CHAT };
  const page = await room.rpcOnce("room.messages", request).catch(() => {});
  for (const message of page?.messages.reverse() ?? []) {
    onChat(message, chatLines().find((line) => line.dataset.at > message.at));
  }
}

$("composer").onsubmit = (event) => {
  event.preventDefault();
  const text = $("text").value.trim();
  if (!text) return;
  $("text").value = "";
  room.say(text).catch((error) => {
    $("text").value ||= text;
    showError(error);
  });
};

// Moderation. The page only hides the buttons; the node checks the token's `mod` claim.

let selected; // The user, and the chat message if any, that the user sheet is about.
let muteTimer;

function openUser(user, message) {
  selected = { user, message };
  $("user-name").textContent = user;
  $("user-said").textContent = message?.text ?? "";
  $("delete").hidden = !message;
  $("write").hidden = $("sanctions").hidden = user === session.user;
  openSheet("user-sheet");
}

function moderate(method, data) {
  closeSheets();
  room.rpc(method, { room: session.room, ...data }).catch(showError);
}

$("delete").onclick = () => moderate("room.delete", { id: selected.message.id });
$("mute").onclick = () => moderate("room.mute", { user: selected.user, seconds: MUTE_SECONDS });
$("unmute").onclick = () => moderate("room.mute", { user: selected.user, seconds: 0 });
$("ban").onclick = () => moderate("room.ban", { user: selected.user });
$("unban").onclick = () => moderate("room.unban", { user: selected.user });
$("open-slow").onclick = () => openSheet("slow-sheet");
for (const button of document.querySelectorAll("[data-slow-ms]")) {
  button.onclick = () => moderate("room.slow", { ms: Number(button.dataset.slowMs) });
}
$("role").textContent = isModerator ? "Leave the moderator's role" : "Join as moderator";
document.body.classList.toggle("moderates", isModerator);

function onDelete({ id }) {
  if (deleted.push(id) > KEPT_ENTRIES) deleted.shift();
  chatLines().find((line) => line.dataset.id === id)?.remove();
  if (selected?.message?.id !== id) return;
  $("user-said").textContent = "";
  $("delete").hidden = true;
}

function onSlowMode({ ms }) {
  addLine("note", "", ms ? `Slow mode: one message every ${ms / 1000} s` : "Slow mode is off");
}

function onSanction({ type, user, until = 0 }) {
  if (typeof user !== "string") return;
  const text = { mute: "was muted", unmute: "was unmuted", ban: "was banned", unban: "was unbanned" };
  addLine("note", user, text[type]);
  if (user === session.user && type.endsWith("mute")) showMute(until);
}

function showMute(until) {
  const leftMs = until - serverNow();
  const style = { timeStyle: "short", dateStyle: leftMs > 12 * 3_600_000 ? "medium" : undefined };
  $("muted").textContent = leftMs > 0
    ? `A moderator has muted you until ${new Date(until).toLocaleString("en", style)}` : "";
  clearTimeout(muteTimer);
  if (leftMs > 0) muteTimer = setTimeout(showMute, Math.min(leftMs, 60_000), until);
}

// The live list

// Reads the newest 100 rooms. An app with more passes the reply's `cursor` for the next page.
async function loadRooms() {
  const { rooms } = await room.rpc("room.list", { count: 100 });
  $("rooms").replaceChildren(...rooms.map(roomRow));
  const current = rooms.find(({ id }) => id === session.room);
  showRoom(current ? { ...current, state: "live" } : {});
}

function roomRow({ id, title, host, members }) {
  const link = make("a", { href: addressOf(id), ariaCurrent: id === session.room ? "page" : null },
    make("b", {}, title || id),
    make("small", {}, make("bdi", {}, host), ` · ${members.toLocaleString("en")} watching`));
  return make("li", {}, link, make("button", {
    type: "button", onclick: () => toggleFollow(host).catch(showError),
  }, saved.follows.includes(host) ? "Unfollow" : "Follow"));
}

// No method lists a user's follows, so the tab remembers its own.
async function toggleFollow(host) {
  const follows = !saved.follows.includes(host);
  await room.rpc(follows ? "follow" : "unfollow", { host });
  saved.follows = saved.follows.filter((other) => other !== host).concat(follows ? [host] : []);
  save();
  await loadRooms();
}

function showRoom({ state, title, host }) {
  $("title").textContent = title || $("title").textContent || session.room;
  document.title = `${$("title").textContent} · Downpour`;
  $("live").hidden = state !== "live";
  document.body.classList.toggle(
    "moderates", isModerator || (state === "live" && host === session.user));
}

function onRoom(event) {
  showRoom(event);
  if (event.state === "closed") addLine("note", "", "The broadcast has ended");
}

$("open-rooms").onclick = () => {
  openSheet("rooms-sheet");
  loadRooms().catch(showError);
};

// The inbox and direct messages

let peer; // The user whose conversation is shown.
let conversation = new Map(); // Its messages, by id.
let olderThan; // The id at which the next page of its history starts.

function onInbox(message) {
  if (saved.seen.includes(message.id)) return;
  saved.seen.push(message.id);
  switch (message.type) {
    case "dm": keepMessage({ ...message, to: session.user }); break;
    case "live": showGoLive(message); break;
    case "notice": addLine("note", "", message.data?.text ?? JSON.stringify(message.data)); break;
  }
  save();
}

function showGoLive({ room: id, host }) {
  $("go-live-host").textContent = host;
  $("watch").href = addressOf(id);
  $("go-live").hidden = false;
}
$("dismiss").onclick = () => ($("go-live").hidden = true);

const peerOf = ({ from, to }) => (from === session.user ? to : from);

function keepMessage(message) {
  saved.messages.push(message);
  if (peerOf(message) === peer) conversation.set(message.id, message);
  const isShown = peerOf(message) === peer && $("dm-sheet").open;
  if (!isShown && message.from !== session.user) saved.unread.push(message.from);
  save();
  if (isShown) drawConversation();
  drawUnread();
  drawPeers();
}

function drawUnread() {
  $("unread").textContent = saved.unread.length || "";
}
drawUnread();

// The latest message of each conversation, newest first.
function drawPeers() {
  const latest = new Map(saved.messages.map((message) => [peerOf(message), message]));
  const rows = [...latest].sort(([, a], [, b]) => b.at - a.at).map(([user, { text }]) =>
    make("li", { className: saved.unread.includes(user) ? "unread" : "" },
      make("button", { type: "button", onclick: () => openConversation(user) },
        make("b", {}, user), make("small", {}, text))));
  $("peers").replaceChildren(...rows);
}

function openConversation(user) {
  if (user !== peer) $("dm-text").value = "";
  peer = $("dm-peer").textContent = user;
  // The history lags, so the tab's own copies supply the newest messages.
  const kept = saved.messages.filter((message) => peerOf(message) === user);
  conversation = new Map(kept.map((message) => [message.id, message]));
  olderThan = undefined;
  saved.unread = saved.unread.filter((other) => other !== user);
  save();
  drawUnread();
  $("older").hidden = true;
  openSheet("dm-sheet");
  drawConversation();
  loadHistory().catch(showError);
}

async function loadHistory() {
  const [shown, before, count] = [conversation, olderThan, 50];
  const { messages } = await room.rpc("dm.history", { with: peer, before, count });
  if (shown !== conversation) return;
  for (const message of messages) conversation.set(message.id, message);
  olderThan = messages.at(-1)?.id;
  $("older").hidden = messages.length < count;
  drawConversation({ toEnd: !before });
}

// Ids sort by time.
function drawConversation({ toEnd = true } = {}) {
  const list = $("dms");
  const fromEnd = toEnd ? 0 : list.scrollHeight - list.scrollTop;
  const messages = [...conversation.keys()].sort().map((id) => conversation.get(id));
  list.replaceChildren(...messages.map(({ from, text }) =>
    make("li", { className: from === session.user ? "own" : "", dir: "auto" }, text)));
  list.scrollTop = list.scrollHeight - fromEnd;
}

$("older").onclick = () => loadHistory().catch(showError);
$("write").onclick = () => openConversation(selected.user);
$("open-inbox").onclick = () => {
  if (session) drawPeers();
  openSheet("inbox-sheet");
};
$("new-dm").onsubmit = (event) => {
  event.preventDefault();
  const user = $("dm-to").value.trim();
  if (user && session) openConversation(user);
};
$("dm-composer").onsubmit = async (event) => {
  event.preventDefault();
  const [to, text] = [peer, $("dm-text").value.trim()];
  if (!text) return;
  $("dm-text").value = "";
  try {
    const { id } = await room.rpc("dm.send", { to, text, key: randomKey() });
    keepMessage({ id, from: session.user, to, text, at: serverNow() });
  } catch (error) {
    if (to === peer) $("dm-text").value ||= text;
    showError(error);
  }
};

// Counts and likes

let hasCounts = false;

function showCounts({ members, likes = 0 }) {
  hasCounts = true;
  $("members").textContent = members.toLocaleString("en");
  $("likes").textContent = likes.toLocaleString("en");
}

// Counts are pushed only when they change, so a new subscription asks once.
async function countMembers() {
  hasCounts = false;
  const members = await room.members().catch(() => 0);
  if (members && !hasCounts) $("members").textContent = members.toLocaleString("en");
}

// Taps are counted here and sent twice a second.
let unsentLikes = 0;
$("like").onclick = () => {
  unsentLikes = Math.min(unsentLikes + 1, 100);
  if ($("hearts").children.length >= FLOATING_HEARTS) return;
  spawn("heart", $("hearts"), { "--drift": `${-70 * Math.random()}px` });
};
setInterval(() => {
  if (!unsentLikes) return;
  room.rpcOnce("room.like", { room: session.room, count: unsentLikes }).catch(() => {});
  unsentLikes = 0;
}, 500);

// The rain

let rain; // The latest announcement, plus this viewer's `wonFen` and `atLimit`.
let column = 0; // Where the last packet fell, from 0 to 1. The next one keeps its distance.

function onRain(event) {
  setClock(event.now);
  if (event.id === rain?.id) Object.assign(rain, event);
  else if (!rain || event.opensAt >= rain.opensAt) rain = { ...event, wonFen: 0, atLimit: false };
}

function drawRain() {
  const seconds = rain ? Math.ceil((rain.opensAt - serverNow()) / 1000) : 0;
  const counting = rain?.state === "early";
  const falling = rain?.state === "open" && !rain.atLimit;
  $("countdown").hidden = !counting;
  $("seconds").textContent = Math.max(seconds, 1);
  $("banner").hidden = !rain || counting;
  $("hint").textContent = falling ? "Tap the packets!" : "Next rain soon";
  $("won").textContent = rain?.wonFen ? `You won ${yuan(rain.wonFen)}` : "";
  if (!falling) return $("packets").replaceChildren();
  if (document.hidden || $("packets").children.length >= FALLING_PACKETS) return;
  column = (column + 0.3 + 0.2 * Math.random()) % 1;
  const packet = spawn("packet", $("packets"), {
    "--x": column, "--y": Math.random(), "--tilt": `${50 * Math.random() - 25}deg`,
    "--size": 0.8 + 0.35 * Math.random(), "--time": `${3 + 0.8 * Math.random()}s`,
  });
  // A moving target is caught when the finger lands. The click is for keyboards.
  packet.onpointerdown = packet.onclick = () => {
    packet.onpointerdown = packet.onclick = null;
    packet.classList.add("caught");
    grab(rain).catch(showError);
  };
}
setInterval(drawRain, 300);

async function grab(from) {
  const { outcome, amount } = await room.rpc("rain.grab", { id: from.id, key: randomKey() });
  if (outcome === "granted") {
    from.wonFen += amount;
    return toast(`+${yuan(amount)}`, "win");
  }
  if (outcome === "limit") from.atLimit = true;
  toast({ limit: "That's your share of this rain", early: "Not yet" }[outcome] ?? "All gone");
}

// The sale

let sale; // The latest announcement.
let order; // This viewer's reservation: {order, expiresAt}.

function onSale(event) {
  sale = event;
  drawSale();
}

function drawSale() {
  if (order?.expiresAt <= serverNow()) order = undefined;
  $("sale").hidden = !sale || (sale.state === "closed" && !order);
  if (!sale) return;
  const seconds = order && Math.ceil((order.expiresAt - serverNow()) / 1000);
  $("sale").dataset.order = order?.order ?? "";
  $("terms").textContent = order
    ? `Reserved for ${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`
    : "One per viewer";
  $("buy").textContent =
    order ? "Cancel" : { open: "Reserve", early: "Soon" }[sale.state] ?? "Sold out";
  $("buy").disabled = buying || (!order && sale.state !== "open");
}
setInterval(drawSale, 1000);

// Payment is your back end's job: it takes the order id and sends ORDER.PAY.
async function reserve() {
  const result = await room.rpc("stock.reserve", { sku: sale.id, qty: 1, key: randomKey() });
  // The outcome "limit" names the order that this viewer holds already, if there is one.
  if (result.order) order = result;
  else toast(result.outcome === "limit" ? "One per viewer" : "Not available");
}

async function cancel() {
  await room.rpc("order.cancel", { order: order.order });
  order = undefined;
}

let buying = false;
$("buy").onclick = async () => {
  buying = true;
  drawSale();
  await (order ? cancel() : reserve()).catch(showError);
  buying = false;
  drawSale();
};
