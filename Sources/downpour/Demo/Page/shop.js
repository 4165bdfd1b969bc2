// The demo's products, the viewer's reservations, and payments through the edge's cashier.

import { retryAfterMs } from "./retries.js";
import { room, save, saved, session, stage } from "./session.js";
import { isChinese } from "./text.js";
import { picture, randomKey } from "./ui.js";

const TOP_UP_FEN = 10_000;
const CHECK_MS = 2000;

async function request(path, body, key) {
  const response = await fetch(room.urlOf(path), {
    method: body ? "POST" : "GET", body: JSON.stringify(body), signal: AbortSignal.timeout(15_000),
    headers: { Authorization: `Bearer ${session.token}`, ...(body && { "Content-Type": "application/json", "Idempotency-Key": key }) },
  });
  if (response.ok) return response.json();
  // A proxy's error may not be JSON.
  const { detail = response.statusText } = await response.json().catch(() => ({}));
  const waitMs = retryAfterMs(response);
  throw { code: response.status, message: detail, temporary: waitMs > 0, retryAfterMs: waitMs };
}

// The provider's page takes the money, and then comes back to this one.
async function pay(payment) {
  const [body, key] = [{ provider: "demo", method: "h5", return: location.href, ...payment }, randomKey()];
  const { url } = await room.retries.repeat("cashier", { ...payment, key }, () => request("/v1/cashier", body, key));
  // The demo's provider is the node itself, which this browser may know by another name.
  const { pathname, hash } = new URL(url, location.href);
  location.assign(room.urlOf(pathname + hash));
}

export const topUp = () => pay({ fen: TOP_UP_FEN }).catch(stage.showError);

function keep(sku, reservation) {
  if (reservation) saved.reservations[sku] = reservation;
  else delete saved.reservations[sku];
  save();
}

export const shop = {
  products: async () => session.products.map(({ sku, english, chinese, priceFen, picture: id }) =>
    ({ sku, title: isChinese ? chinese : english, price: priceFen, limit: 1, picture: () => picture(id) })),
  onReserved: ({ sku }, { order, expiresAt }) => keep(sku, { order, expiresAt, isPaid: false }),
  reservationOf({ sku }) {
    const held = saved.reservations[sku];
    return held?.isPaid || held?.expiresAt > stage.now() ? held : undefined;
  },
  pay: ({ sku, price }) => pay({ order: saved.reservations[sku].order, fen: price }),
  async cancel({ sku }) {
    await room.rpc("order.cancel", { order: saved.reservations[sku].order });
    keep(sku);
  },
};

// Only the edge knows whether a remembered order has been paid, or has ended.
stage.every(CHECK_MS, async () => {
  for (const [sku, held] of Object.entries(saved.reservations)) {
    if (held.isPaid || !room.isConnected) continue;
    const { state } = await room.retries.once("order", () => request(`/v1/orders/${held.order}`))
      .catch(({ code }) => ({ state: code === 404 ? "gone" : "reserved" }));
    if (state !== "reserved" && saved.reservations[sku] === held) keep(sku, state === "paid" && { ...held, isPaid: true });
  }
});
