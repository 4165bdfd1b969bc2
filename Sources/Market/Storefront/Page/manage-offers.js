// The operators' page for weekly offers.

import { get, post, remove } from "./api.js";
import {
  badge, confirmedAction, empty, fen, form, h, integer, moneyField, numberField, panel, redraw, section, t, time,
} from "./dom.js";
import { offerHeading } from "./offers.js";

function offerRow(offer) {
  const consent = offer.sale ? badge("published", t("The seller agrees", "卖家已同意")) : badge("pending", t("No consent yet", "卖家未确认"));
  return h("li.panel.stack", offerHeading(offer), h("div.spread",
    offer.valid ? consent : badge("rejected", t("The listing has changed", "车源已变更")),
    confirmedAction(t("Remove", "移除"), t("The offer ends. Its orders keep their price.", "移除后特价结束，已有订单的价格不变。"),
      () => remove(`/v1/offers/${offer.id}`).then(redraw))));
}

export async function manageOffers() {
  const [present, coming] = await Promise.all([get("/v1/offers"), get("/v1/offers/queue")]);
  const rows = ({ items }) => (items.length ? h("ul.list", items.map(offerRow)) : empty(t("There are none.", "暂无")));
  const invite = ({ listing, price }) => post("/v1/offers", { listing: integer(listing), price: fen(price) }).then(redraw);
  return [h("h1", t("Weekly offers", "特价管理")), h("div.stack.column",
    panel(t(`A new offer from ${time(coming.startsAt)}`, `新增特价（${time(coming.startsAt)} 开抢）`), form("form.stack", invite,
      numberField(t("Listing number", "车源编号"), "listing", { required: true, hint: t("The end of the address of its page.", "即车源页网址末尾的数字") }),
      moneyField(t("Offer price (¥)", "特价（元）"), "price", { required: true }), h("button.primary", t("Invite the seller", "邀请卖家")))),
    section(t("Next week", "下周"), rows(coming)), section(t("This week", "本周"), rows(present)))];
}
