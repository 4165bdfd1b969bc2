// What the studio's panels share.

import { field, h, t } from "./dom.js";

export const countdownField = (value = 30) => field(t("Countdown", "倒计时"), "countdown", {
  hint: t("With less than 30 s, a viewer whose connection has stalled may miss the start.", "少于 30 秒时，连接卡住的观众可能错过开始。"),
  value, options: [[0, t("None", "立即开始")], ...[5, 10, 30, 60, 300].map((seconds) => [seconds, t(`${seconds} s`, `${seconds} 秒`)])],
});

// A draw gives every viewer who enters in time the same chance, so a script gains nothing by its speed.
export const DRAW_SECONDS = [10, 60, 300];
export const FIRST_COME = ["", t("First come, first served", "先到先得")];
export const length = (seconds) => (seconds < 60 ? t(`${seconds} s`, `${seconds} 秒`) : t(`${seconds / 60} min`, `${seconds / 60} 分钟`));

// A panel with a control beside its title.
export const toolPanel = (selector, title, tool, ...children) =>
  h(`section.panel${selector}`, { "aria-label": title }, h("div.spread", h("h2", title), tool), children);

// A bar with a part for each of `counts`, out of `total`. The text beside it gives the numbers.
export const meter = (total, ...counts) => h("div.meter", { "aria-hidden": "true" }, counts.map((count) => {
  const part = h("i");
  part.style.width = `${(100 * count) / Math.max(total, 1)}%`;
  return part;
}));

// Returns a function that calls `draw` only when its arguments change, so that a button stays
// under the pointer, and a screen reader repeats nothing.
export function onChange(draw) {
  let shown;
  return (...values) => {
    if (shown !== JSON.stringify(values)) draw(...values);
    shown = JSON.stringify(values);
  };
}

// A dialog whose content has its own buttons.
export function openDialog(title, ...children) {
  const dialog = h("dialog.modal.stack", { "aria-label": title, onclose: () => dialog.remove() },
    h("div.spread", h("h2", title), h("button.link", { type: "button", onclick: () => dialog.close() }, t("Close", "关闭"))), children);
  document.body.appendChild(dialog).showModal();
  return dialog;
}

// The room's latest announcement of each rain and SKU. Only the edge knows that staff have paused
// or closed one. `isKnown` is false until the room has told its state.
export function followPools(stage) {
  const pools = Object.assign(new Map(), { isKnown: false });
  stage?.on(":state", () => {
    pools.clear();
    pools.isKnown = true;
  });
  for (const type of ["rain", "stock"]) {
    stage?.on(type, (pool) => (pool.state === "closed" || pool.fromViewer ? pools.delete(pool.id) : pools.set(pool.id, pool)));
  }
  return pools;
}
