// The viewer's sign-in, connection, clock and saved state.

import { Room } from "./room.js";
import { $, yuan } from "./ui.js";

const KEPT_ENTRIES = 200;

export const randomKey = () => crypto.getRandomValues(new Uint32Array(4)).join("-").padEnd(16, "-");

// The address names the room and the role, so the page changes either by loading again.
const query = new URLSearchParams(location.search);
export const isModerator = query.has("moderator");
export const addressOf = (id, moderator = isModerator) =>
  `?room=${encodeURIComponent(id)}${moderator ? "&moderator" : ""}`;

// What the tab keeps across loads. `seen` has the ids of inbox messages, `unread` their senders.
export const saved = {
  follows: [], messages: [], seen: [], unread: [], ...JSON.parse(sessionStorage.saved ?? "{}"),
};
export function save() {
  for (const list of [saved.messages, saved.seen, saved.unread]) {
    list.splice(0, list.length - KEPT_ENTRIES);
  }
  sessionStorage.saved = JSON.stringify(saved);
}

export let session;

// The countdown follows the server's clock, because a phone's clock may be wrong. A timestamp is
// always late when it arrives, so the largest offset is the best estimate.
let clockOffset = -Infinity;
export const setClock = (now) => (clockOffset = Math.max(clockOffset, now - Date.now()));
export const serverNow = () => Date.now() + clockOffset;

// Replace this with your own login. The back end signs the token; its key never gets here.
async function signIn() {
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
}

export let room;

export function connect(handlers) {
  room = new Room({ session: signIn, ...handlers });
}
