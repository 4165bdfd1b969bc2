// The shop behind a room's products, as stage-sales.js needs it.

import { everyPage, getPublic, me, post, stored } from "./api.js";
import { chooseAndBuy, claim, hasChoices, showReservation } from "./buy.js";
import { confirmDialog, h, t, yuan } from "./dom.js";
import { describe } from "./feedback.js";
import { photoURL } from "./photos.js";
import { choicesOf, itemLink } from "./sale-terms.js";
import { picture } from "./ui.js";

const product = (sale) => ({
  ...sale,
  skus: choicesOf(sale).map(({ sku }) => sku),
  hasChoices: hasChoices(sale),
  link: itemLink(sale),
  note: sale.listing && sale.deposit < sale.price && t(`Deposit ${yuan(sale.deposit)}`, `定金 ${yuan(sale.deposit)}`),
  picture: () => (sale.photo ? h("img", { src: photoURL(sale.photo), alt: "" }) : picture("box")),
});

export function showShop(stage, signIn) {
  // The unpaid reservations, by sale. The browser keeps them, so that a viewer who comes back finds
  // them, and the market is not asked about all the viewers who have none.
  const key = `market.unpaid.${me()?.id}`;
  const unpaid = new Map((stored(key) ?? []).filter(([, { expiresAt }]) => expiresAt > Date.now()));
  const keeper = (id) => (reservation) => {
    if (reservation && id) unpaid.set(id, { order: reservation.order, expiresAt: reservation.expiresAt, isPaid: false });
    else unpaid.delete(id);
    localStorage.setItem(key, JSON.stringify([...unpaid]));
    // The wallet may have paid it.
    if (!reservation) stage.emit(":balance");
  };
  for (const [id, held] of unpaid) claim(held).then(({ state }) => state !== "reserved" && keeper(id)(), () => {});

  return {
    signIn,
    products: async () => (await everyPage(getPublic, "/v1/sales", { room: stage.id })).sort((a, b) => (b.opensAt ?? 0) - (a.opensAt ?? 0)).map(product),
    choose(sale, { reserve, poolOf }) {
      const worded = (error) => Promise.reject({ code: error.code ?? 0, message: describe(error) });
      chooseAndBuy(sale, { poolOf, reserve: (sku, qty) => reserve(sku, qty).catch(worded) }, keeper(sale.id));
    },
    onReserved: ({ id }, reservation) => showReservation(reservation, keeper(id)),
    reservationOf: ({ id }) => (unpaid.get(id)?.expiresAt > stage.now() ? unpaid.get(id) : undefined),
    pay: ({ id }) => showReservation(unpaid.get(id), keeper(id)),
    cancel: ({ id }) => confirmDialog(t("Cancel the order", "取消订单"), t("The units go on sale again.", "取消后，商品将不再为你保留。"), t("Confirm", "确定"),
      async () => {
        const order = await claim(unpaid.get(id));
        if (order.state === "reserved") await post(`/v1/orders/${order.id}/cancellation`);
        keeper(id)();
      }),
  };
}
