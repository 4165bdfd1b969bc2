// The cart's page, and the checkout of its cars.

import { get, hasCars, put, remove } from "./api.js";
import { carLink, carRow, price, summary } from "./car.js";
import { goodsCart, showChanges } from "./cart-goods.js";
import { action, badge, day, empty, facts, field, form, go, h, integer, numberField, panel, redraw, t, yuan } from "./dom.js";
import { postOnce } from "./top-up.js";

function row({ listing: car, quantity, available, price: unitPrice }) {
  const path = `/v1/cart/${car.id}`;
  return carRow(car,
    h("div", h("h3", h("a", { href: carLink(car.id) }, car.title)), h("p.muted", summary(car))),
    h("div.spread", price(car, unitPrice), available < quantity
      && badge("rejected", available ? t(`Only ${available} left`, `仅剩 ${available} 辆`) : t("Not available", "暂不可购买"))),
    h("div.inline.bottom",
      car.units > 1 && form("form.inline", (values) => put(path, { quantity: integer(values.quantity) }).then(redraw),
        numberField(t("Quantity", "数量"), "quantity", { required: true, value: quantity }), h("button", t("Update", "修改"))),
      action(t("Remove", "移除"), () => remove(path).then(redraw))));
}

// What the coupon takes off the item with the largest balance.
function discount({ amount, maxRate }, items) {
  const [{ deposit, balance }] = items
    .map((item) => ({ deposit: item.listing.deposit * item.quantity, balance: (item.price - item.listing.deposit) * item.quantity }))
    .sort((one, other) => other.balance - one.balance);
  return Math.min(amount, balance, maxRate === undefined ? amount : Math.floor((deposit * maxRate) / 10_000));
}

function checkout(items, coupons) {
  const total = items.reduce((sum, item) => sum + item.price * item.quantity, 0);
  const seen = items.map(({ listing, quantity }) => ({ listing: listing.id, version: listing.version, quantity }));
  const options = coupons.filter((coupon) => discount(coupon, items) > 0).map((coupon) => {
    const [off, until] = [yuan(discount(coupon, items)), day(coupon.expiresAt)];
    return [coupon.id, t(`${off} off, until ${until}`, `本单可抵 ${off}（${until}到期）`)];
  });
  const send = postOnce("/v1/checkouts");
  const submit = async ({ coupon }) => {
    const { orders } = (await send({ coupon: integer(coupon), total, items: seen }).catch(showChanges)) ?? {};
    if (orders) go(orders.length === 1 ? `#/orders/${orders[0].id}` : "#/orders");
  };
  return form("form.stack", submit,
    facts([[t("Total before the coupon", "合计（优惠前）"), h("strong", yuan(total))]]),
    field(t("Coupon", "优惠券"), "coupon", { options: [...options, ["", t("No coupon", "不使用")]] }),
    h("button.primary", t("Check out", "提交订单")),
    h("small", t("Checking out reserves the cars for you. You pay the deposit next.", "提交后将为你保留车辆，下一步支付定金。")));
}

async function carCart(items) {
  const coupons = (await get("/v1/me/coupons")).items.filter(({ state }) => state === "available");
  return h("div.sidebar-right", h("ul.list", items.map(row)), panel(t("Checkout", "结算"), checkout(items, coupons)));
}

export async function cart() {
  const { items, goods } = await get("/v1/cart");
  return [h("h1", t("Cart", "购物车")), items.length || goods.length
    ? h("div.stack", goods.length > 0 && (await goodsCart(goods)), items.length > 0 && (await carCart(items)))
    : empty(t("Your cart is empty. ", "购物车还是空的，"), h("a", { href: "#/goods" }, t("Browse the goods", "去逛逛好物")),
      hasCars && [" · ", h("a", { href: "#/search" }, t("Browse the cars", "去看看车"))])];
}
