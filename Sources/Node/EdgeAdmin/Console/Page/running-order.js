// A show's rains and sales by their opening time, and what staff do with all of them at once.

import { at, get, getPart, may } from "./api.js";
import { brakeButtons, pauseNotice } from "./brake.js";
import { campaignState, fromNow, isSoldOut, keyOf, nameColumn, nameOf, when, withTitles, zoneNote } from "./campaigns.js";
import { Pager, card, h, note, notice, render, table, userText } from "./dom.js";
import { exportAllButton } from "./downloads.js";
import * as format from "./format.js";
import { action, showResult } from "./forms.js";
import { label, t, word } from "./language.js";
import { FAMILIES, RAINS, SALES, copyButton, isActive, openingOf, pathOf, poolAction, poolActions, progress, replaceButton, startButton } from "./pools.js";
import { buttons } from "./records.js";
import { GRANT_COLUMNS, moment, plain } from "./results.js";

/** @typedef {{kind: "rain" | "stock", id: string, attached: boolean, title?: string, info?: object}} Item */

const PAGE_SIZE = 12;
/** How often the pools on other pages are read. */
const OTHER_PAGES_MS = 20_000;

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

function times({ info }) {
  const [date, clock] = format.time(openingOf(info)).split(" ");
  const closing = format.time(info.closesAt).replace(`${date} `, "");
  return [
    h("b", null, clock ?? date), h("div", null, h("small", null, clock && date)),
    h("small", null, info.closesAt ? t("until {0}", closing) : info.closesAt === null && t("no closing time")),
  ];
}

function draw({ draw: seconds, rounds, round, drawsAt, entrants, state }) {
  const plan = t("Draw: {0} round{s} of {1}", rounds, format.duration(seconds));
  if (state !== "open" || !drawsAt) return plan;
  return [plan, " · ", t("round {0} is drawn at {1}", round, when(drawsAt)), entrants > 0 && [" · ", t("{0} entrant{s}", entrants)]];
}

const contents = (item) => [
  nameOf(item), item.info.tiers && h("div", null, h("small", null, t("Prizes: {0}", ""), userText(format.prizes(item.info.tiers)))),
  item.info.draw && h("div", null, h("small", null, draw(item.info))),
];

/**
 * Detaching only hides a campaign.
 * @param {"rain" | "stock"} kind
 * @param {object} info
 */
function stillGives(kind, info) {
  if (!isActive(info)) return null;
  const text = info.state === "scheduled" && !info.paused
    ? t("It still opens at {0}, and gives to anyone who knows its id.", when(info.opensAt)) : t("This does not close it. While it is open, it gives to anyone who knows its id.");
  return notice("warn", text, " ", poolAction(FAMILIES[kind], info, "close", { text: t("Close it instead"), note: FAMILIES[kind].closing(info) }));
}

export class RunningOrder {
  /** @type {Item[]} Viewers' own red packets come last. */
  all = [];
  /** @type {Item[]} */
  page = [];
  pager = new Pager();
  /** @type {Map<string, {info: object, at: number}>} */
  #known = new Map();
  /** @type {Item[]} The campaign that opens next, if there is one. */
  #next = [];

  constructor(room) { this.room = room; }

  #infoOf = (item) => this.#known.get(keyOf(item))?.info ?? {};

  #isViewers = (item) => this.#infoOf(item).maker === "viewer";

  /** The campaigns that can still give, in their order. */
  #active = () => this.all.filter((item) => !this.#isViewers(item) && isActive(this.#infoOf(item)));

  /** @type {(items: Item[], since: number) => Promise<unknown>} A pool that cannot be read keeps its place. */
  #read = (items, since) => Promise.all(items.map(async (item) => {
    const last = this.#known.get(keyOf(item));
    if (last?.at >= since || last?.info.state === "closed") return;
    const info = await getPart(pathOf(FAMILIES[item.kind], item.id));
    this.#known.set(keyOf(item), { info: info.failure ? { ...last?.info, ...info, state: "unknown" } : info, at: performance.now() });
  }));

  /** @param {Item[]} items */
  async load(items) {
    const [now, keys] = [performance.now(), new Set(items.map(keyOf))];
    const planned = () => items.filter((item) => !this.#isViewers(item));
    for (const key of this.#known.keys()) if (!keys.has(key)) this.#known.delete(key);
    await Promise.all([this.#read(planned(), now - OTHER_PAGES_MS), this.#read([...this.page, ...this.#next], now)]);
    const opening = (item) => openingOf(this.#infoOf(item)) ?? Number.MAX_SAFE_INTEGER;
    const sorted = planned().filter((item) => !keys.has(keyOf({ ...item, id: this.#infoOf(item).replacedBy })))
      .sort((one, other) => opening(one) - opening(other) || one.id.localeCompare(other.id));
    this.all = [...sorted, ...items.filter(this.#isViewers)];
    const start = Number(this.pager.cursor);
    const page = this.all.slice(start, start + PAGE_SIZE);
    this.pager.next = start + PAGE_SIZE < this.all.length ? String(start + PAGE_SIZE) : "0";
    await this.#read(page, now);
    const next = this.#active().filter((item) => item.attached && this.#infoOf(item).state === "scheduled").slice(0, 1);
    const named = (await withTitles([...page, ...next])).map((item) => ({ ...item, info: this.#infoOf(item) }));
    [this.page, this.#next] = [named.slice(0, page.length), named.slice(page.length)];
  }

  #upNext() {
    return this.#next.map(({ id, title, info }) => h("p.up-next", null, h("b", null, t("Next up")), " ", userText(title || id), " · ", when(info.opensAt), " · ",
      info.paused ? t("paused, so it will not open") : fromNow(info.opensAt)));
  }

  /** A rain that has ended, or has left the room, counts only with what it has granted. */
  #total() {
    const rains = this.all.filter((item) => item.kind === "rain" && !this.#isViewers(item)).map((item) => ({ ...this.#infoOf(item), ...item }));
    const sum = (read) => format.yuan(rains.reduce((total, rain) => total + read(rain), 0));
    const total = sum(({ attached, amount, returnedFen, grantedFen }) => (attached ? amount - returnedFen : grantedFen));
    return rains.length > 0 && h("p", null, t("{0} rain{s}: {1} in all, of which {2} is won.", rains.length, total, sum(({ grantedFen }) => grantedFen)));
  }

  /** The winners of a sale's draw are its orders. */
  async #winnerLists() {
    const lists = await Promise.all((await withTitles(this.all)).map(async ({ kind, id, title }) => {
      const shared = { id, title };
      if (kind === "rain") return [{ path: at`rains/${id}/grants?`, key: "grants", shared }];
      return (await get(pathOf(SALES, id))).draw ? [{ path: at`stock/${id}/orders?count=1000`, key: "orders", shared }] : [];
    }));
    return lists.flat();
  }

  #tools() {
    const { room } = this;
    const attached = this.all.filter((item) => item.attached);
    const columns = [plain("id"), plain("title"), ...GRANT_COLUMNS, plain("order"), [label("state"), ({ state }) => word(state)], moment("reservedAt")];
    return [
      brakeButtons(room, () => this.#active().filter((item) => !item.attached && !this.#infoOf(item).paused && !isSoldOut(this.#infoOf(item)))),
      exportAllButton(t("Export all winners"), `${room}-winners`, () => this.#winnerLists(), columns),
      [RAINS, SALES].map((family) => action(`${family.group}.create`, { attach: room }, { text: family.create, style: "" })),
      h("button.solid", { disabled: !may("room.attach"), onclick: () => chooseCampaign(room, attached) }, label("room.attach")),
    ];
  }

  /**
   * @param {{failure?: string, complete?: boolean}} reply Of the show.
   * @param {?{actor: string, at: number, byOperator: boolean}} pause
   */
  draw({ failure, complete }, pause) {
    const { room } = this;
    const tools = ({ kind, id, attached, info }) => [
      startButton(FAMILIES[kind], info), replaceButton(FAMILIES[kind], info), copyButton(FAMILIES[kind], { ...info, id }, room),
      poolActions(FAMILIES[kind], info, true), attached && action("room.detach", { room, kind, id }, { text: t("Detach"), details: () => stillGives(kind, info) }),
    ];
    const columns = [
      [label("opens"), times, ".tight"], [label("title"), contents, ".name"],
      [label("state"), ({ info, attached }) => [campaignState(info), !attached && h("div", null, h("small", null, t("not in the room")))]],
      [label("fen"), ({ kind, info }) => (kind === "rain" ? format.yuan(info.amount) : t("{0} each", format.yuan(info.price))), ".number"],
      [t("Progress"), ({ kind, info }) => progress(FAMILIES[kind], info), ".grow"], buttons(tools),
    ];
    return card(t("Campaigns"), [failure && action("room.detach", { room }), this.#tools()], pauseNotice(pause),
      complete === false && notice("warn", t("Some campaigns are not counted yet, or the show has more than 500.")), this.#upNext(), this.#total(),
      this.page.length ? h("div.running-order", null, table(columns, this.page)) : failure ? notice("bad", failure) : note(t("None.")),
      this.pager.draw(), note(zoneNote()));
  }
}
