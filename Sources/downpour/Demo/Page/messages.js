// Direct messages: the list of conversations, and the open one.

import { client, save, saved, session, stage } from "./session.js";
import { t } from "./text.js";
import { button, make } from "./ui.js";

const $ = (id) => document.getElementById(id);
const { showError } = stage;
const input = (id, label, more) => make("input", { id, ariaLabel: label, placeholder: label, autocomplete: "off", ...more });

stage.nav.prepend(button({ id: "open-inbox", className: "pill" }, t("Messages", "私信"), make("b", { id: "unread" })));
const inboxSheet = stage.sheet(t("Messages", "私信"),
  make("ul", { id: "peers", className: "rows", empty: t("Tap a name in the chat, or type one below.", "点击评论里的昵称，就能发私信") }),
  make("form", { id: "new-dm" }, input("dm-to", t("User id", "用户 ID"), { maxLength: 128, autocapitalize: "off" }),
    make("button", {}, t("Write", "发私信"))));
const conversationSheet = stage.sheet(t("Conversation", "对话"),
  button({ id: "older", hidden: true }, t("Older messages", "更早的消息")), make("ol", { id: "dms", ariaLive: "polite" }),
  make("form", { id: "dm-composer" }, input("dm-text", t("Direct message", "发私信"), { maxLength: 500, enterKeyHint: "send", autofocus: true }),
    make("button", {}, t("Send", "发送"))));

let peer; // The user whose conversation is shown.
let peerName;
let conversation = new Map(); // Its messages, by id.
let olderThan; // The id at which the next page of its history starts.

const peerOf = ({ from, to }) => (from === session.user ? to : from);

export function keepMessage(message) {
  saved.messages.push(message);
  if (peerOf(message) === peer) conversation.set(message.id, message);
  const isShown = peerOf(message) === peer && conversationSheet.open;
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
  const rows = [...latest].sort(([, a], [, b]) => b.at - a.at).map(([user, { text, name = user }]) =>
    make("li", { className: saved.unread.includes(user) ? "unread" : "" },
      make("button", { type: "button", onclick: () => openConversation(user, name) },
        make("b", {}, name), make("small", {}, text))));
  $("peers").replaceChildren(...rows);
}

export function openConversation(user, name = user) {
  if (user !== peer) $("dm-text").value = "";
  peer = user;
  peerName = conversationSheet.querySelector("h2").textContent = name;
  // The history lags, so the tab's own copies supply the newest messages.
  const kept = saved.messages.filter((message) => peerOf(message) === user);
  conversation = new Map(kept.map((message) => [message.id, message]));
  olderThan = undefined;
  saved.unread = saved.unread.filter((other) => other !== user);
  save();
  drawUnread();
  $("older").hidden = true;
  stage.open(conversationSheet);
  drawConversation();
  loadHistory().catch(showError);
}

async function loadHistory() {
  const [shown, before, count] = [conversation, olderThan, 50];
  const { messages } = await client.call("dm.history", { with: peer, before, count });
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
$("open-inbox").onclick = () => {
  drawPeers();
  stage.open(inboxSheet);
};
$("new-dm").onsubmit = (event) => {
  event.preventDefault();
  const user = $("dm-to").value.trim();
  if (user) openConversation(user);
};
$("dm-composer").onsubmit = async (event) => {
  event.preventDefault();
  const [to, name, text] = [peer, peerName, $("dm-text").value.trim()];
  if (!text) return;
  $("dm-text").value = "";
  try {
    const { id } = await client.call("dm.send", { to, text });
    keepMessage({ id, from: session.user, to, name, text, at: stage.now() });
  } catch (error) {
    if (to === peer) $("dm-text").value ||= text;
    showError(error);
  }
};
