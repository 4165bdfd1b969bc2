// The operators' page of the gifts that viewers can send.

import { get, post, put } from "./api.js";
import { orAskApproval } from "./approvals.js";
import { action, confirmedAction, empty, fen, field, h, moneyField, redraw, t, yuan } from "./dom.js";
import { giftName, giftPicture } from "./stage-gifts.js";

// A percentage with two decimals is read like an amount of money.
const editor = (label, gift, style) => confirmedAction(label, [
  field(t("Name", "名称"), "name", { required: true, maxlength: 16, value: gift.name && giftName(gift) }),
  h("div.pair", moneyField(t("Price (¥)", "价格（元）"), "price", { required: true, value: gift.price && gift.price / 100 }),
    field(t("Host's share (%)", "主播分成（%）"), "share", { required: true, type: "number", min: 0, max: 100, step: 0.01, value: gift.share / 100 })),
  h("small", t("A gift can be changed later, but not removed.", "礼物添加后可以修改，但不能删除。")),
], ({ name, price, share }) => orAskApproval(put(`/v1/gifts/${encodeURIComponent(gift.id)}`,
  { name: gift.name && name === giftName(gift) ? gift.name : name, price: fen(price), share: fen(share) }),
{ action: "share", subject: fen(share), reason: name }).then(redraw), style);

const row = (gift) => h("li.panel.media", giftPicture(gift.id), h("div.spread",
  h("div", h("h3", giftName(gift)), h("p.price", h("strong", yuan(gift.price)), h("small", t(`${gift.share / 100}% for the host`, `主播分成 ${gift.share / 100}%`)))),
  editor(t("Edit", "编辑"), gift)));

export async function manageGifts() {
  const { items } = await get("/v1/gifts");
  return [
    h("div.spread.column", h("h1", t("Gifts", "礼物管理")), editor(t("Add a gift", "添加礼物"), { id: `gift-${Date.now().toString(36)}`, share: 5000 }, ".primary")),
    items.length ? h("ul.list.column", items.map(row)) : [
      empty(t("Viewers have no gifts to send yet.", "还没有礼物，观众暂时不能给主播送礼。")),
      action(t("Add the starting set", "添加默认礼物"), () => post("/v1/starter-gifts").then(redraw))],
  ];
}
