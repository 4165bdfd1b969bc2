// Gifts, the leaderboard, and the red packets that viewers send.

import { showError, toast } from "./feedback.js";
import { randomKey, room, session } from "./session.js";
import { $, closeSheets, make, openSheet, yuan } from "./ui.js";
import { expectCredit, readBalance, showBalance } from "./wallet.js";

const PICTURES = ["rose", "tea", "lantern", "rocket"]; // In gifts.svg. Other gifts get a box.
const FEED_ROWS = 3;
const TOP_ROWS = 10;
const TOP_MS = 1000;
const PACKET = { amount: 888, count: 5 };
const NO_MONEY = "Not enough money. Catch some packets!";

// Sending gifts

let names = new Map(); // The catalogue's names, by id.

function picture(id) {
  const svg = $("gift-picture").content.firstElementChild.cloneNode(true);
  svg.firstElementChild.setAttribute("href", `gifts.svg#${PICTURES.includes(id) ? id : "box"}`);
  return svg;
}

export async function loadGifts() {
  const { gifts } = await room.rpc("gift.list", {});
  names = new Map(gifts.map(({ id, name }) => [id, name]));
  $("catalogue").replaceChildren(...gifts.map(({ id, name, price }) =>
    make("button", { type: "button", onclick: () => sendGift(id).catch(showError) },
      picture(id), make("b", {}, name), make("small", {}, yuan(price)))));
}

async function sendGift(gift) {
  const request = { room: session.room, gift, count: 1, key: randomKey() };
  const { outcome, balance } = await room.rpc("gift.send", request);
  if (outcome === "closed") return toast("This room is not live");
  showBalance(balance);
  if (outcome === "insufficient") toast(NO_MONEY);
}

$("open-gifts").onclick = $("open-wallet").onclick = () => {
  openSheet("gift-sheet");
  readBalance();
};

// Gifts in the room

// An event names its largest gifts first. Those that do not fit are summed up in one row.
export function onGifts({ gifts, others }) {
  isTopStale = true;
  const fitsAll = gifts.length <= FEED_ROWS && !others.count;
  const shown = fitsAll ? gifts : gifts.slice(0, FEED_ROWS - 1);
  for (const { user, gift, count } of shown) {
    showGift(user, gift, `sent ${names.get(gift) ?? gift}`, count);
  }
  if (fitsAll) return;
  const rest = gifts.slice(shown.length).reduce((sum, { count }) => sum + count, others.count);
  showGift("Other viewers", "", "sent gifts", rest);
}

// A gift that is still on show from the same user is replaced by a row with the total.
function showGift(user, gift, text, count) {
  const feed = $("gift-feed");
  const earlier = [...feed.children].find((row) => row.user === user && row.gift === gift);
  const total = count + (earlier?.total ?? 0);
  const className = user === session.user ? "own" : "";
  const row = make("li", { className, user, gift, total, onanimationend: () => row.remove() },
    make("span", {}, make("bdi", {}, user), make("small", {}, text)),
    picture(gift), make("b", {}, `×${total}`));
  if (earlier) {
    row.style.animationDelay = "-0.4s"; // Skips the entrance.
    return earlier.replaceWith(row);
  }
  feed.append(row);
  if (feed.children.length > FEED_ROWS) feed.firstElementChild.remove();
}

// The leaderboard. A viewer's calls are rate-limited, so it is read at most once a second.

let isTopStale = false;

async function loadTop() {
  isTopStale = false;
  const reply = await room.rpcOnce("gift.top", { room: session.room, count: TOP_ROWS })
    .catch(() => {});
  if (!reply) return (isTopStale = true);
  $("top").replaceChildren(...reply.top.map(([user, fen]) =>
    make("li", { className: user === session.user ? "own" : "" },
      make("bdi", {}, user), make("b", {}, yuan(fen)))));
}

$("open-top").onclick = () => {
  openSheet("top-sheet");
  loadTop();
};
setInterval(() => isTopStale && $("top-sheet").open && loadTop(), TOP_MS);

// Viewers' red packets. They are announced like rains, but wait behind a button instead of falling.

// Whether this viewer has tried each open packet, by id. A room has at most 16.
const packets = new Map();

export const isRedPacket = ({ id }) => id.startsWith("rp-");
const nextPacket = () => [...packets.keys()].find((id) => !packets.get(id));
const drawPackets = () => ($("red-packet").hidden = !nextPacket());

export function onRedPacket({ id, state }) {
  if (state !== "open") packets.delete(id);
  else if (!packets.has(id)) packets.set(id, false);
  drawPackets();
}

export function closeDetachedPackets(pools) {
  for (const id of packets.keys()) if (!pools.some((pool) => pool.id === id)) packets.delete(id);
  drawPackets();
}

async function openPacket(id) {
  packets.set(id, true);
  drawPackets();
  const { outcome, amount } = await room.rpc("rain.grab", { id, key: randomKey() });
  if (outcome !== "granted") return toast(outcome === "limit" ? "Already opened" : "All gone");
  toast(`+${yuan(amount)}`, "win");
  expectCredit();
}
$("red-packet").onclick = () => openPacket(nextPacket()).catch(showError);

async function sendPacket() {
  closeSheets();
  await room.rpc("rain.send", { room: session.room, ...PACKET, key: randomKey() });
  toast("Your red packet is in the room");
  readBalance();
}
$("send-packet").onclick = () => sendPacket().catch((error) =>
  /does not cover/.test(error.message) ? toast(NO_MONEY) : showError(error));
$("packet-terms").textContent = `${yuan(PACKET.amount)}, split at random among ${PACKET.count} viewers`;
