// The page of conversations and order notices.

import { config, nameOf, newKey } from "./api.js";
import { action, empty, field, fill, form, h, time } from "./dom.js";
import * as inbox from "./inbox.js";

const HISTORY_PAGE = 50;

const title = (peer) => (peer === "notices" ? "Order notices" : nameOf(peer));

async function conversations(open) {
  const messages = inbox.kept();
  const peers = new Set(["notices", ...messages.map(({ peer }) => peer).reverse(), open]);
  return Promise.all([...peers].map(async (peer) => {
    const unread = messages.filter((message) => message.peer === peer && message.isUnread).length;
    return h("a.spread", { href: `#/messages/${encodeURIComponent(peer)}`, "aria-current": peer === open && "page" },
      h("span", await title(peer)), unread > 0 && h("span.count", unread));
  }));
}

function bubble(message, peer) {
  const isOwn = peer !== "notices" && message.from !== peer;
  return h(isOwn ? "div.bubble.own" : "div.bubble",
    h("p.text", peer === "notices" ? h("a", { href: "#/orders" }, message.text) : message.text),
    h("small", time(message.at)));
}

function composer(peer) {
  let draft = {};
  return form("form.inline", async ({ text }, element) => {
    if (draft.text !== text) draft = { text, key: newKey() };
    await inbox.send(peer, text, draft.key);
    draft = {};
    if (element.elements.text.value === text) element.reset();
  }, field("Message", "text", { required: true, maxlength: 500, autocomplete: "off" }), h("button.primary", "Send"));
}

// `signal` is aborted when the user leaves the page.
export async function messages(id, _, signal) {
  if (!(await config()).edgeURL) return [h("h1", "Messages"), empty("This market has no chat.")];
  const peer = id ? decodeURIComponent(id) : inbox.kept().findLast(({ isUnread }) => isUnread)?.peer ?? "notices";
  const isChat = peer !== "notices";
  const [list, log, earlier, status] = [h("nav.panel.peers", { "aria-label": "Conversations" }), h("div.log", { role: "log" }), h("div"), h("small")];
  const sender = isChat && composer(peer);
  const fetched = new Map();
  let hasHistory = !isChat;

  const drawLog = () => {
    // The store's text comes last, so that it wins: the edge may have masked words in it.
    const all = new Map([...inbox.kept().filter((message) => message.peer === peer).map((message) => [message.id, message]), ...fetched]);
    const sorted = [...all.values()].sort((a, b) => a.id.length - b.id.length || (a.id < b.id ? -1 : 1));
    fill(log, h("div", earlier, sorted.length ? sorted.map((message) => bubble(message, peer)) : empty("No messages yet.")));
  };
  const loadHistory = async (before) => {
    const page = await inbox.history(peer, before, HISTORY_PAGE);
    for (const message of page) fetched.set(message.id, message);
    fill(earlier, page.length === HISTORY_PAGE && action("Show earlier messages", () => loadHistory(page.at(-1).id), ".link"));
    drawLog();
  };
  const update = async () => {
    if (signal.aborted) return;
    if (!document.hidden) inbox.markRead(peer);
    fill(status, !inbox.isConnected() && "Connecting…");
    if (sender) sender.querySelector("button").disabled = !inbox.isConnected();
    drawLog();
    if (!hasHistory && inbox.isConnected()) {
      hasHistory = true;
      loadHistory().catch(() => fill(earlier, action("Load earlier messages", () => loadHistory(), ".link")));
    }
    fill(list, await conversations(peer));
  };
  inbox.events.addEventListener("change", update, { signal });
  document.addEventListener("visibilitychange", update, { signal });
  await update();
  return [
    h("h1", "Messages"),
    h("div.sidebar-left", list,
      h("section.panel.stack", { "aria-label": "Conversation" }, h("div.spread", h("h2", await title(peer)), status), log, sender)),
  ];
}
