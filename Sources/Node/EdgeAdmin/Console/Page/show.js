// What a room's latest broadcast sells and brings: its campaigns, revenue and orders.

import { at, getPart } from "./api.js";
import { card, note, tiles } from "./dom.js";
import * as format from "./format.js";
import { label, t } from "./language.js";
import { rowsTable } from "./records.js";
import { RunningOrder } from "./running-order.js";
import { loadWaiting, waitingCard } from "./waiting.js";

export class Show {
  reply = {};
  waiting = [];
  pause = null;

  constructor(room) { Object.assign(this, { room, runningOrder: new RunningOrder(room) }); }

  async load() {
    [this.reply, this.waiting, { pause: this.pause }] = await Promise.all([getPart(at`shows/${this.room}`), loadWaiting(), getPart(at`shows/${this.room}/pause`)]);
    await this.runningOrder.load([...this.reply.pools ?? [], ...this.reply.earlierPools ?? []]);
  }

  tiles(info) {
    const { placed, paid, refundedFen, gifts, packets } = this.reply;
    return tiles(
      [label("members"), format.count(info.members), t("{0} user{s}, {1} likes", info.users, info.likes)],
      paid?.count > 0 && paid.fen === 0 ? [t("Revenue of sales"), "–", t("The sales have no price here.")]
        : [t("Revenue of sales"), format.yuan(paid?.fen - refundedFen), paid && t("after {0} of refunds", format.yuan(refundedFen))],
      [t("Orders paid"), format.count(paid?.count), paid && t("of {0} placed", placed)],
      [t("Gifts received"), format.yuan(gifts?.fen), gifts && t("in {0} payment{s}", gifts.count)],
      [t("Red packets won"), format.yuan(packets?.fen), packets && t("{0} packet{s}", packets.count)]);
  }

  campaigns() {
    const isOwn = ({ isNew, room, id }) => (isNew ? room === this.room : this.runningOrder.all.some((item) => item.kind === "rain" && item.id === id));
    return [waitingCard(this.waiting.filter(isOwn)), this.runningOrder.draw(this.reply, this.pause)];
  }

  orders() {
    const { orders = [] } = this.reply;
    const amount = [label("fen"), ({ price, qty, paidAt, paidFen }) => format.orderYuan(paidAt ? paidFen : price * qty), ".number"];
    const placed = [label("at"), ({ reservedAt }) => format.clock(reservedAt), ".tight.wide"];
    return card(t("Newest orders"), null, orders.length ? rowsTable([placed, "order", "sku", "user.wide", "state", amount], orders) : note(t("None.")));
  }
}
