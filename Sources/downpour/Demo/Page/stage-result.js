// The card that ends a rain or a draw: what the viewer has won, or why there is nothing.

import { t } from "./text.js";
import { button, make, money, picture } from "./ui.js";

const TICK_MS = 200;
// The viewer may still be tapping packets when the card appears.
const STRAY_TAP_MS = 600;
const [LEAST_MS, LOSS_MS, WIN_MS] = [3000, 8000, 20_000];
const WAITING_CARDS = 5;

/**
 * @typedef {{amount?: number, prize?: string}} Prize
 * @typedef {object} Card
 * @property {string} title
 * @property {string} icon An id in gifts.svg.
 * @property {Prize[]} [wins]
 * @property {boolean} [wallet] As in the rain's announcement.
 * @property {string} [miss] The headline if there are no wins.
 * @property {string} [note]
 * @property {() => void} [showWinners]
 */

/** @type {(wins: Prize[]) => {amount: number, prize: string}} */
export const totalOf = (wins) => ({
  amount: wins.reduce((sum, { amount = 0 }) => sum + amount, 0), prize: wins.map(({ prize }) => prize).filter(Boolean).join(" + "),
});

/**
 * Who pays a win. An announcement may not say whether a rain has a wallet.
 * @type {(total: Prize, wallet?: boolean) => string}
 */
export function describePayout({ amount, prize }, wallet) {
  if (amount && wallet) {
    return prize ? t("The money goes to your wallet. The organiser hands out the prize", "现金自动存入钱包，奖品由主办方发放") : t("It goes to your wallet", "自动存入钱包");
  }
  if (amount) return wallet === false ? t("The organiser pays it separately", "由主办方另行发放") : "";
  return prize ? t("The organiser hands out the prize", "奖品由主办方发放") : "";
}

export class ResultCard {
  #element = make("section", { id: "result", role: "status", hidden: true });
  /** @type {Card[]} */
  #waiting = [];
  #shownMs = 0; // Counts only while the page is visible.
  #lifeMs = 0;

  constructor(stage) {
    stage.composer.before(this.#element);
    stage.every(TICK_MS, () => document.hidden || this.#tick());
  }

  get isShown() {
    return !this.#element.hidden;
  }

  /** @param {Card} card It waits until the viewer has had time to read the one before. */
  show(card) {
    if (this.#waiting.push(card) > WAITING_CARDS) this.#waiting.shift();
    if (!this.isShown) this.#draw(this.#waiting.shift());
  }

  // Hides the card as soon as the viewer has had time to read it.
  giveWay() {
    this.#lifeMs = LEAST_MS;
  }

  #tick() {
    this.#shownMs += TICK_MS;
    if (this.#waiting.length) this.giveWay();
    if (this.isShown && this.#shownMs >= this.#lifeMs) this.#element.hidden = true;
    if (!this.isShown && this.#waiting.length) this.#draw(this.#waiting.shift());
    if (this.isShown) for (const one of this.#element.querySelectorAll("button")) one.disabled = this.#shownMs < STRAY_TAP_MS;
  }

  /** @param {Card} card */
  #draw({ title, icon, wins = [], wallet, miss, note, showWinners }) {
    const hasWon = wins.length > 0;
    const total = totalOf(wins);
    const choice = (className, label, then) => button({
      className, disabled: true,
      onclick: () => {
        this.#element.hidden = true;
        then?.();
      },
    }, label);
    [this.#shownMs, this.#lifeMs] = [0, hasWon ? WIN_MS : LOSS_MS];
    this.#element.className = hasWon ? "won" : "";
    this.#element.hidden = false;
    this.#element.replaceChildren(make("div", { className: "flap" }, make("h2", { dir: "auto" }, title)), picture(hasWon ? "coin" : icon),
      make("div", { className: "outcome" },
        make("h3", {}, hasWon ? t("You won", "恭喜你获得") : miss),
        total.amount > 0 && make("strong", { id: "result-amount" }, money(total.amount)),
        total.prize && make("b", { id: "result-prize", dir: "auto" }, total.prize),
        make("p", { id: "result-payout" }, describePayout(total, wallet)), note && make("p", { id: "result-note" }, note)),
      make("div", { className: "actions" }, choice("accept", hasWon ? t("Great", "开心收下") : t("OK", "知道了")),
        showWinners && choice("more", t("See who was luckiest", "看看大家的手气"), showWinners)));
  }
}
