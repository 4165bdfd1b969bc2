// A user's purchases and sales, and the wallet that pays the deposits.

import { config, get, me, nameOf, post, put } from "./api.js";
import { carLink } from "./car.js";
import { action, badge, empty, facts, h, pagedList, panel, redraw, sentence, time, toast, yuan } from "./dom.js";

const STATES = { paid: "Deposit paid" };

async function row(order) {
  const isBuyer = order.buyer === me()?.id;
  const other = isBuyer ? order.seller : order.buyer;
  const step = (label, name, style) => action(label, () => post(`/v1/orders/${order.id}/${name}`).then(redraw), style);
  const ship = (state) => action(`Mark as ${state}`, () => put(`/v1/orders/${order.id}/shipment`, { state }).then(redraw), ".primary");
  const [isReserved, isPaid] = [order.state === "reserved", order.state === "paid"];
  const nextShipment = { preparing: "shipped", shipped: "delivered" }[order.shipment?.state];
  return h("li.panel.stack",
    h("div.spread", h("h3", h("a", { href: carLink(order.listing) }, order.title)), badge(order.state, STATES[order.state])),
    facts([
      ["Order", String(order.id)],
      [isBuyer ? "Seller" : "Buyer", h("a", { href: `#/messages/${other}` }, await nameOf(other))],
      order.quantity > 1 && ["Quantity", order.quantity],
      ["Price", yuan(order.price)],
      order.discount > 0 && ["Coupon", `− ${yuan(order.discount)}`],
      ["Deposit", h("strong", yuan(order.deposit))],
      ["Balance, due on delivery", yuan(order.balance)],
      isReserved && order.expiresAt && ["Reserved until", time(order.expiresAt)],
      order.shipment && ["Shipment", sentence(order.shipment.state)],
    ]),
    (isReserved || isPaid) && h("div.buttons",
      isReserved && isBuyer && step("Pay the deposit", "payment", ".primary"),
      isPaid && isBuyer && step("I have received the car", "completion", ".primary"),
      isPaid && !isBuyer && nextShipment && ship(nextShipment),
      isPaid && isBuyer ? h("small", "To cancel, ask the seller.") : step("Cancel the order", "cancellation")));
}

export async function wallet() {
  const [money, { playMoney }] = await Promise.all([get("/v1/me/wallet").catch(() => null), config()]);
  const topUp = async () => {
    await post("/v1/me/wallet/top-ups");
    toast("The play money is in your wallet.");
    redraw();
  };
  return panel("Wallet", h("div.stack",
    money
      ? facts([
        ["Balance", h("strong", yuan(money.balance))], ["Held for deposits", yuan(money.held)],
        money.earnings > 0 && ["Earned from sales", yuan(money.earnings)],
      ])
      : empty("This cannot be shown at the moment."),
    playMoney && action(`Get ${yuan(playMoney)} of play money`, topUp)));
}

export async function orders() {
  return [h("h1", "Orders"), h("div.sidebar-right", await Promise.all([pagedList("/v1/orders", row, "You have no orders yet."), wallet()]))];
}
