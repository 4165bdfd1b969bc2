// The cart and the checkout.

import { get, newKey, post, put, remove } from "./api.js";
import { carLink, carRow, price, summary } from "./car.js";
import { action, badge, day, empty, facts, field, form, go, h, integer, panel, redraw, yuan } from "./dom.js";

function row({ listing: car, quantity, available, price: unitPrice }) {
  const path = `/v1/cart/${car.id}`;
  return carRow(car,
    h("div", h("h3", h("a", { href: carLink(car.id) }, car.title)), h("p.muted", summary(car))),
    h("div.spread", price(car, unitPrice),
      available < quantity && badge("rejected", available ? `Only ${available} left` : "Not available")),
    h("div.inline.bottom",
      car.units > 1 && form("form.inline", (values) => put(path, { quantity: integer(values.quantity) }).then(redraw),
        field("Quantity", "quantity", { type: "number", min: 1, required: true, value: quantity }), h("button", "Update")),
      action("Remove", () => remove(path).then(redraw))));
}

function checkout(items, coupons) {
  const total = items.reduce((sum, item) => sum + item.price * item.quantity, 0);
  const options = coupons.map(({ id, amount, expiresAt }) => [id, `${yuan(amount)} off, until ${day(expiresAt)}`]);
  let key = newKey();
  const submit = async ({ coupon }) => {
    try {
      await post("/v1/checkouts", { coupon: integer(coupon), total }, { "Idempotency-Key": key });
    } catch (error) {
      // After any other failure the checkout may have happened, and the retry must not repeat it.
      if (error.status >= 400 && error.status < 500) key = newKey();
      throw error;
    }
    go("#/orders");
  };
  return form("form.stack", submit,
    facts([["Total before the coupon", h("strong", yuan(total))]]),
    field("Coupon", "coupon", { options: [...options, ["", "No coupon"]] }),
    h("button.primary", "Check out"),
    h("small", "Checking out reserves the cars for you. You pay the deposit next."));
}

export async function cart() {
  const [{ items }, coupons] = await Promise.all([get("/v1/cart"), get("/v1/me/coupons")]);
  if (!items.length) return [h("h1", "Cart"), empty("Your cart is empty. ", h("a", { href: "#/search" }, "Browse the cars"))];
  return [
    h("h1", "Cart"),
    h("div.sidebar-right", h("ul.list", items.map(row)),
      panel("Checkout", checkout(items, coupons.items.filter(({ state }) => state === "available")))),
  ];
}
