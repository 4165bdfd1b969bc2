// What a room's latest broadcast sells and brings: its campaigns, revenue and orders.

import { at, getPart, may } from "./api.js";
import { Pager, card, h, link, note, notice, render, table, tiles, userText } from "./dom.js";
import * as format from "./format.js";
import { action, showResult } from "./forms.js";
import { label, t, word } from "./language.js";
import { RAINS, SALES, pathOf, poolActions, progress, titlesOf } from "./pools.js";
import { buttons, rowsTable, stateBadge } from "./records.js";

const PAGE_SIZE = 8;
const FAMILIES = { rain: RAINS, stock: SALES };

/** Adds to each `{kind, id}` its title. */
async function withTitles(pools) {
  const named = new Map();
  await Promise.all(Object.entries(FAMILIES).map(async ([kind, family]) => {
    const own = pools.filter((pool) => pool.kind === kind);
    const titles = own.length ? await titlesOf(family, own.map(({ id }) => id)) : [];
    own.forEach((pool, index) => named.set(pool, titles[index]));
  }));
  return pools.map((pool) => ({ ...pool, title: named.get(pool) }));
}

const nameColumn = [label("title"), ({ kind, id, title }) =>
  [h("div", null, userText(title)), h("small", null, word(kind), " ", link(FAMILIES[kind].view, id))], ".name"];

/** Lets a person choose among the campaigns that are neither closed nor in the room. */
function chooseCampaign(room, attached) {
  const list = h("div");
  const input = h("input", { type: "search", placeholder: t("Id or title"), "aria-label": t("Id or title"), oninput: find });
  input.onkeydown = (event) => event.key !== "Enter";
  async function find() {
    const text = input.value.trim();
    try {
      const pages = await Promise.all(Object.entries(FAMILIES).map(async ([kind, family]) =>
        ({ kind, ...await getPart(at`search/${family.path}?text=${text}&state=active&count=30`) })));
      const found = await withTitles(pages.flatMap(({ kind, ids = [] }) => ids.map((id) => ({ kind, id })))
        .filter(({ kind, id }) => !attached.some((pool) => pool.kind === kind && pool.id === id)));
      if (text !== input.value.trim()) return;
      const failure = pages.find((page) => page.failure)?.failure;
      const attach = ({ kind, id }) => action("room.attach", { room, kind, id }, { text: t("Attach"), atOnce: true });
      render(list, found.length ? table([nameColumn, buttons(attach)], found) : failure ? notice("bad", failure) : note(t("None.")));
    } catch (error) {
      render(list, notice("bad", error.message));
    }
  }
  showResult(label("room.attach"), h("div.tools", null, input, action("room.attach", { room }, { text: t("Enter an id") })), list);
  find();
}

export class Show {
  reply = {};
  pools = [];
  pager = new Pager();

  constructor(room) { this.room = room; }

  /** The store says which pools the show has, and the nodes how each stands now. */
  async load() {
    this.reply = await getPart(at`shows/${this.room}`);
    const [all, start] = [this.reply.pools ?? [], Number(this.pager.cursor)];
    this.pager.next = start + PAGE_SIZE < all.length ? String(start + PAGE_SIZE) : "0";
    this.pools = await Promise.all((await withTitles(all.slice(start, start + PAGE_SIZE))).map(
      async (pool) => ({ state: "unknown", ...await getPart(pathOf(FAMILIES[pool.kind], pool.id)), ...pool })));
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
    const { room, reply } = this;
    const tools = (pool) => [
      poolActions(FAMILIES[pool.kind], pool, true),
      pool.attached && action("room.detach", { room, kind: pool.kind, id: pool.id }, { text: t("Detach") }),
    ];
    const attach = h("button.solid", {
      disabled: !may("room.attach"), onclick: () => chooseCampaign(room, (reply.pools ?? []).filter((pool) => pool.attached)),
    }, label("room.attach"));
    const columns = [
      nameColumn, [label("state"), (pool) => [stateBadge(pool.state), !pool.attached && h("div", null, h("small", null, t("not in the room")))]],
      [t("Progress"), (pool) => progress(FAMILIES[pool.kind], pool), ".grow"], buttons(tools),
    ];
    return card(t("Campaigns"), [reply.failure && action("room.detach", { room }), attach],
      reply.complete === false && notice("warn", t("Some campaigns are not counted yet, or the show has more than 500.")),
      this.pools.length ? table(columns, this.pools) : reply.failure ? notice("bad", reply.failure) : note(t("None.")), this.pager.draw());
  }

  orders() {
    const { orders = [] } = this.reply;
    const amount = [label("fen"), ({ price, qty, paidAt, paidFen }) => format.orderYuan(paidAt ? paidFen : price * qty), ".number"];
    const placed = [label("at"), ({ reservedAt }) => format.clock(reservedAt), ".tight.wide"];
    return card(t("Newest orders"), null, orders.length ? rowsTable([placed, "order", "sku", "user.wide", "state", amount], orders) : note(t("None.")));
  }
}
