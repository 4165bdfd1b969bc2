// The rain and the sale that are attached to the room.

import { showError, toast } from "./feedback.js";
import { randomKey, room, serverNow, setClock } from "./session.js";
import { $, spawn, yuan } from "./ui.js";
import { expectCredit } from "./wallet.js";

const FALLING_PACKETS = 24;

// The rain

let rain; // The latest announcement, plus this viewer's `wonFen` and `atLimit`.
let column = 0; // Where the last packet fell, from 0 to 1. The next one keeps its distance.

export function onRain(event) {
  setClock(event.now);
  if (event.id === rain?.id) Object.assign(rain, event);
  else if (!rain || event.opensAt >= rain.opensAt) rain = { ...event, wonFen: 0, atLimit: false };
}

export function closeDetachedRain(pools) {
  if (rain && !pools.some(({ id }) => id === rain.id)) rain.state = "closed";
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
    expectCredit();
    return toast(`+${yuan(amount)}`, "win");
  }
  if (outcome === "limit") from.atLimit = true;
  toast({ limit: "That's your share of this rain", early: "Not yet" }[outcome] ?? "All gone");
}

// The sale

let sale; // The latest announcement.
let order; // This viewer's reservation: {order, expiresAt}.

export function onSale(event) {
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
