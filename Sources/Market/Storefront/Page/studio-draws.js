// The draws that are under way in a show: their entrants, and the host's buttons that end a round.

import { get, newKey, post } from "./api.js";
import { action, confirmedAction, fill, h, poll, t } from "./dom.js";
import { toolPanel } from "./studio-parts.js";
import { minutes } from "./ui.js";

/**
 * @typedef {import("./stage.js").Stage} Stage
 * @typedef {{state: string, round?: number, entrants: number, drawsAt?: number}} Status
 */

const POLL_MS = 2000;
const CLOCK_MS = 250;
const EXTENSION_SECONDS = 60;

class DrawRow {
  /** @type {Status | undefined} */
  status;
  #attempt = { terms: "", key: "" };
  #text = h("small");
  #buttons = h("div.buttons");

  /** @param {string} path @param {string} title */
  constructor(path, title) {
    this.path = path;
    this.element = h("li.draw-row", h("h3", { title }, title), this.#buttons, this.#text);
  }

  /** @param {Status} status */
  take(status) {
    const { state, round } = status;
    // Each button names its round, so that a late tap cannot end the next one.
    if (state !== this.status?.state || round !== this.status?.round) {
      fill(this.#buttons, state === "entering" && [
        action(t("One more minute", "延长 1 分钟"), () => this.#move({ round, extend: EXTENSION_SECONDS }), ".link"),
        confirmedAction(t("Draw now", "立即开奖"), t("This round takes no more entries.", "本轮将立即截止报名并开奖。"), () => this.#move({ round }), ".link"),
      ]);
    }
    this.status = status;
  }

  /** @param {number} now */
  show(now) {
    if (!this.status?.round) return;
    const { state, round, entrants, drawsAt } = this.status;
    const left = minutes(Math.max(drawsAt - now, 0));
    const step = { entering: t(`draw in ${left}`, `${left} 后开奖`), drawn: t("drawn", "已开奖") }[state] ?? t("drawing…", "开奖中…");
    fill(this.#text, t(`Round ${round} · ${entrants} entered · ${step}`, `第 ${round} 轮 · ${entrants} 人参与 · ${step}`));
  }

  /** A retry after a failure has the same key. @param {{round: number, extend?: number}} body */
  async #move(body) {
    const terms = JSON.stringify(body);
    if (this.#attempt.terms !== terms) this.#attempt = { terms, key: newKey() };
    this.take(await post(this.path, body, { "Idempotency-Key": this.#attempt.key }));
    this.#attempt.terms = "";
  }
}

/**
 * @param {{id: number}} show
 * @param {Stage} stage announces the show's rains.
 * @param {() => {id: number, title: string, state: string, draw?: number}[]} sales
 * @returns {HTMLElement}
 */
export function drawsPanel(show, stage, sales) {
  /** @type {Map<string | number, DrawRow>} */
  const rows = new Map();
  const list = h("ul.scroll");
  const element = Object.assign(toolPanel(".studio-draws", t("Draws", "抽奖进度"), undefined, list), { hidden: true });
  /** @type {(id: string | number, title: string) => void} */
  const add = (id, title) => {
    if (!rows.has(id)) rows.set(id, new DrawRow(`/v1/shows/${show.id}/draws/${id}`, title));
  };
  stage.on("rain", ({ id, rounds }) => rounds && id.startsWith(`show-${show.id}-`)
    && add(id, rounds === 1 ? t("Lucky bag", "福袋") : t("Rain in waves", "分波红包雨")));

  /** @param {DrawRow} row */
  async function refresh(row) {
    if (row.status?.state === "closed") return;
    row.take(await get(row.path));
    if (row.status.state === "closed") row.element.remove();
    else if (!row.element.parentNode) list.append(row.element);
  }
  poll(POLL_MS, async () => {
    for (const { id, title, state, draw } of sales()) if (draw && state === "started") add(id, title);
    await Promise.allSettled([...rows.values()].map(refresh));
    element.hidden = !list.children.length;
  }, stage.signal);
  stage.every(CLOCK_MS, () => rows.forEach((row) => row.show(stage.now())));
  return element;
}
