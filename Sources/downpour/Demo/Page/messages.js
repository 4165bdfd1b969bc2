// Direct messages: the list of conversations, and the open one.

import { showError } from "./feedback.js";
import { randomKey, room, save, saved, serverNow, session } from "./session.js";
import { $, make, openSheet } from "./ui.js";

let peer; // The user whose conversation is shown.
let conversation = new Map(); // Its messages, by id.
let olderThan; // The id at which the next page of its history starts.

const peerOf = ({ from, to }) => (from === session.user ? to : from);

export function keepMessage(message) {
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

export function openConversation(user) {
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
