// The viewer's page: connects, shows the room (chat, moderation, counts and the live list),
// and passes other events to their modules.
// Text from other users reaches the page only as text nodes, never as HTML.

import { showError, showMute } from "./feedback.js";
import { closeDetachedPackets, isRedPacket, loadGifts, onGifts, onRedPacket } from "./gifts.js";
import { keepMessage, openConversation } from "./messages.js";
import { closeDetachedRain, onRain, onSale } from "./pools.js";
import { addressOf, connect, isModerator, room, save, saved, serverNow, session } from "./session.js";
import { $, closeSheets, make, openSheet, spawn } from "./ui.js";
import { readBalance } from "./wallet.js";

const CHAT_LINES = 60;
const RECENT_CHAT = 30;
const HISTORY_LAG_MS = 2000;
const KEPT_DELETIONS = 200;
const MUTE_SECONDS = 300;
const FLOATING_HEARTS = 20;

connect({
  onStatus(status, detail) {
    $("status").dataset.status = status;
    $("status").textContent =
      { live: detail, connecting: "Connecting…", ended: "Disconnected" }[status];
    $("ended").textContent = status === "ended" && detail ? sentence(detail) : "";
    if (status !== "live") return;
    countMembers();
    readBalance();
    loadGifts().catch(() => {});
    loadRooms().catch(() => {});
    // The history lags, so the first read may lack what was said just before the subscription.
    loadRecentChat();
    setTimeout(loadRecentChat, HISTORY_LAG_MS);
  },
  onPools(pools) {
    closeDetachedRain(pools);
    closeDetachedPackets(pools);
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
    case "rain": return isRedPacket(event) ? onRedPacket(event) : onRain(event);
    case "gifts": return onGifts(event);
    case "stock": return onSale(event);
    case "room": return onRoom(event);
    case "delete": return onDelete(event);
    case "slow": return onSlowMode(event);
    case "mute": case "unmute": case "ban": case "unban": return onSanction(event);
  }
}

const sentence = (text) => text[0].toUpperCase() + text.slice(1);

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

$("write").onclick = () => openConversation(selected.user);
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
  if (deleted.push(id) > KEPT_DELETIONS) deleted.shift();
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

// The inbox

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
