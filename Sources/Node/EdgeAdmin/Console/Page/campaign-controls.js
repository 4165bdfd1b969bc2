// The inputs of a campaign's form. Each reads its own value, and shows its own error.

import { prizesOf, spellPrizes } from "./campaign-terms.js";
import { h, render } from "./dom.js";
import { inputOf, read, write } from "./fields.js";
import { t } from "./language.js";

/**
 * @typedef {object} Control
 * @property {string} name
 * @property {HTMLElement} element
 * @property {() => any} read Undefined if it is empty. Throws an error for the user.
 * @property {(text?: string) => void} complain Shows an error, or removes it.
 * @property {(text: any) => void} comment Shows a remark on the value.
 * @property {(values: object) => boolean} [isShown] A hidden control has no value.
 * @property {(inputs: number) => void} [resize] Gives a control with rows that many inputs.
 */

const MOST_PRIZES = 16;
/** No id has a space. */
const OTHER = " other";

/** @returns {Control} */
function control(name, title, body, readValue, { hint, required, isGroup }) {
  const [error, remark] = [h("p.error", { role: "alert", id: `error-${name}` }), h("small.remark")];
  const element = h(required ? "div.row.required" : "div.row", { role: isGroup && "group", "aria-labelledby": isGroup && `label-${name}`, "data-name": name },
    h("label", { id: `label-${name}`, for: !isGroup && `field-${name}` }, title),
    h("div", null, body, error, remark, h("small", { id: `hint-${name}` }, hint)));
  return {
    name, element,
    read() {
      const value = readValue();
      if (value === undefined && required) throw new Error(element.querySelector("select, [type=radio]") ? t("Choose one.") : t("Fill this in."));
      return value;
    },
    complain(text) {
      render(error, text);
      for (const input of element.querySelectorAll("input, select")) input.ariaInvalid = text ? "true" : null;
    },
    comment: (text) => render(remark, text),
  };
}

const described = (name) => ({ id: `field-${name}`, "aria-describedby": `error-${name} hint-${name}` });

/** @param {{name: string, type: string, words?: string[]}} argument */
export function entry(argument, title, value, options = {}) {
  const { name, type } = argument;
  const text = value === undefined ? "" : write(argument, value);
  const input = inputOf(argument, text, { ...described(name), step: type === "time" && (text.endsWith(":00") || !text ? 60 : 1) });
  const first = input.value;
  // An untouched time keeps its milliseconds.
  const readValue = () => (!input.value.trim() ? undefined : input.value === first && value !== undefined ? value : read(argument, input.value.trim()));
  return control(name, type === "fen" ? t("{0} (¥)", title) : title, input, readValue, options);
}

/** Options are `[value, title, explanation]`. */
export function choice(name, title, options, chosen) {
  const cards = h("div.choices", null, options.map(([value, text, explanation]) =>
    h("label", null, h("input", { type: "radio", name, value, checked: value === chosen }), h("span", null, text, explanation && h("small", null, explanation)))));
  return control(name, title, cards, () => cards.querySelector(":checked")?.value, { required: true, isGroup: true });
}

/** A list of `[id, text]`. A list can be incomplete, so its last item lets a person type an id. */
export function picker(name, title, items, chosen, { none, ...options }) {
  const all = chosen && !items.some(([id]) => id === chosen) ? [[chosen, chosen], ...items] : items;
  const typed = h("input", { hidden: true, autocomplete: "off", autocapitalize: "none", placeholder: t("Enter an id"), "aria-label": t("{0}: {1}", title, t("Enter an id")) });
  function onchange() {
    typed.hidden = list.value !== OTHER;
    typed.focus();
  }
  const list = h("select", { ...described(name), onchange },
    [["", none], ...all, [OTHER, t("Another…")]].map(([value, text]) => h("option", { value: value || true, selected: value === chosen }, text)));
  function readValue() {
    if (list.value !== OTHER) return list.value || undefined;
    if (!typed.value.trim()) throw new Error(t("Enter an id, or choose from the list."));
    return typed.value.trim();
  }
  return control(name, title, [list, typed], readValue, options);
}

function readPrize(row) {
  const [name, yuan, count] = [...row.querySelectorAll("input")].map((input) => input.value.trim().replace(/\s+/g, " "));
  if (/[,，、]/.test(name)) throw new Error(t("A prize's name cannot have a comma: “{0}”.", name));
  const prize = { name, fen: yuan ? read({ type: "fen" }, yuan) : 0, count: count ? read({ type: "count" }, count) : 0 };
  if (!prize.name && !prize.fen) throw new Error(t("Give each prize a name or an amount, or remove its row."));
  if (!prize.count) throw new Error(t("Say how many there are of each prize."));
  return prize;
}

/** One row for each prize. Its value is the API's `tiers`. */
export function prizeRows(title, tiers, options) {
  const titles = [t("Name of the prize"), t("Cash (¥)"), t("Number")];
  const rows = h("div.prizes", null, h("div", { "aria-hidden": "true" }, titles.map((text) => h("small", null, text))));
  const filled = () => [...rows.children].slice(1);
  function changed() {
    more.disabled = filled().length >= MOST_PRIZES;
    rows.dispatchEvent(new Event("input", { bubbles: true }));
  }
  function add({ name, fen, count }) {
    const inputs = [["text", name], ["fen", fen && write({ type: "fen" }, fen)], ["count", count]]
      .map(([type, value], index) => inputOf({ type }, value || "", { "aria-label": titles[index], placeholder: [t("Empty: only cash"), "0.00"][index] }));
    const remove = h("button", { type: "button", "aria-label": t("Remove this prize"), onclick() { row.remove(); changed(); more.focus(); } }, "×");
    const row = h("div", null, inputs, remove);
    rows.append(row);
    changed();
    return inputs[0];
  }
  const more = h("button.add", { type: "button", onclick: () => add({ count: 1 }).focus() }, t("Add a prize"));
  prizesOf(tiers).forEach(add);
  /** @param {number} inputs */
  function resize(inputs) {
    for (const row of filled()) row.remove();
    for (let count = 0; count < inputs; count += titles.length) add({});
  }
  return { ...control("tiers", title, [rows, more], () => spellPrizes(filled().map(readPrize)), { ...options, isGroup: true }), resize };
}
