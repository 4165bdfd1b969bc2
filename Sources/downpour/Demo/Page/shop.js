// The demo's products, the viewer's reservations, and payments through the edge's cashier.

import { client, save, saved, session, stage } from "./session.js";
import { isChinese } from "./text.js";
import { picture } from "./ui.js";

const TOP_UP_FEN = 10_000;
const CHECK_MS = 2000;

// The provider's page takes the money, and then comes back to this one.
async function pay(payment) {
  const { url } = await client.request("/v1/cashier", { provider: "demo", method: "h5", return: location.href, ...payment });
  // The demo's provider is the node itself, which this browser may know by another name.
  const { pathname, hash } = new URL(url, location.href);
  location.assign(client.urlOf(pathname) + hash);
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
    await client.cancel(saved.reservations[sku].order);
    keep(sku);
  },
};

// Only the edge knows whether a remembered order has been paid, or has ended.
stage.every(CHECK_MS, async () => {
  for (const [sku, held] of Object.entries(saved.reservations)) {
    if (held.isPaid || client.status !== "live") continue;
    const { state } = await client.request(`/v1/orders/${held.order}`, undefined, { retry: false })
      .catch(({ code }) => ({ state: code === 404 ? "gone" : "reserved" }));
    if (state !== "reserved" && saved.reservations[sku] === held) keep(sku, state === "paid" && { ...held, isPaid: true });
  }
});
