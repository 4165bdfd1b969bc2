// The viewer's page: chat, counts, likes, a red packet rain and a sale.
// Text from other users reaches the page only as text nodes, never as HTML.

import { Room } from "./room.js";

const CHAT_LINES = 60;
const FALLING_PACKETS = 24;
const FLOATING_HEARTS = 20;

const $ = (id) => document.getElementById(id);
const yuan = (fen) => `¥${(fen / 100).toFixed(2)}`;
const randomKey = () => crypto.getRandomValues(new Uint32Array(4)).join("-").padEnd(16, "-");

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
    const response = await fetch("session", {
      method: "POST", body: sessionStorage.visitor, signal: AbortSignal.timeout(8000),
    });
    if (!response.ok) throw new Error(`sign-in failed with status ${response.status}`);
    session = await response.json();
    setClock(session.now);
    $("text").placeholder = `Chat as ${session.user}`;
    $("price").textContent = yuan(session.priceFen);
    return session;
  },
  onStatus(status, detail) {
    $("status").dataset.status = status;
    $("status").textContent =
      { live: detail, connecting: "Connecting…", ended: detail || "Disconnected" }[status];
    if (status === "live") countMembers();
  },
  onPools(pools) {
    const attached = (pool) => pools.some(({ id }) => id === pool?.id);
    if (rain && !attached(rain)) rain.state = "closed";
    pools.forEach(onEvent);
  },
  onEvent,
  onGap: () => addLine("note", "", "Reconnected. You may have missed some announcements."),
});

function onEvent(event) {
  switch (event?.type) {
    case "chat": return addLine(event.user === session.user ? "own" : "", event.user, event.text);
    case "host": return addLine("host", "Host", event.text);
    case "stats": return showCounts(event);
    case "rain": return onRain(event);
    case "stock": return onSale(event);
  }
}

function toast(text, kind = "") {
  const element = Object.assign(document.createElement("p"), { className: kind });
  element.textContent = text;
  $("toast").replaceChildren(element);
}

const showError = (error) => toast(error.code === 111 ? "Not so fast" : `Sorry: ${error.message}`);

// Adds a copy of a template that removes itself when its CSS animation ends.
function spawn(template, parent, properties) {
  const element = $(template).content.firstElementChild.cloneNode(true);
  for (const [name, value] of Object.entries(properties)) element.style.setProperty(name, value);
  element.onanimationend = () => element.remove();
  return parent.appendChild(element);
}

// Chat

function addLine(kind, user, text) {
  const chat = $("chat");
  const atEnd = chat.scrollHeight - chat.scrollTop - chat.clientHeight < 40;
  const line = Object.assign(document.createElement("li"), { className: kind });
  const name = document.createElement("bdi");
  name.textContent = user;
  line.append(name, String(text));
  chat.append(line);
  if (chat.children.length > CHAT_LINES) chat.firstElementChild.remove();
  if (atEnd || kind === "own") chat.scrollTop = chat.scrollHeight;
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
