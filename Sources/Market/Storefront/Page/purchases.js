// Parts of the buyer's list of orders.

import { everyPage, get } from "./api.js";
import { empty, h, t, yuan } from "./dom.js";

// What an order costs through the shop, and what has come back. Only a paid order has a shipment.
export function amountLine({ listing, state, shipment, deposit, shipping, refunded }) {
  const label = listing ? t("Deposit", "定金") : shipment ? t("Paid", "实付") : state === "reserved" ? t("To pay", "应付") : t("Total", "合计");
  return h("p.order-amount",
    refunded > 0 && h("small", t(`${yuan(refunded)} refunded`, `已退 ${yuan(refunded)}`)),
    shipping > 0 && h("small", t(`${yuan(shipping)} shipping included`, `含运费 ${yuan(shipping)}`)),
    h("span", `${label} `, h("strong", yuan(deposit))));
}

// The parcels whose receipt the buyer has yet to confirm, even if the seller has marked them as
// delivered. The API filters by one state of the shipment, and a buyer has few open orders.
export async function awaitedList(row) {
  const open = await everyPage(get, "/v1/orders", { role: "buyer", state: "paid" });
  const awaited = open.filter(({ shipment }) => ["shipped", "delivered"].includes(shipment.state));
  return awaited.length ? h("ul.list", awaited.map(row)) : empty(t("No parcel is on its way to you.", "暂无待收货的订单"));
}
