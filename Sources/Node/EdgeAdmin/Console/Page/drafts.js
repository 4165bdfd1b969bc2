// Keeps what was typed into a campaign's form, so that Escape, Back, a reload or an ended session loses nothing.

import { access } from "./api.js";

const KEY = "downpour-drafts";
const MOST_DRAFTS = 10;
const LIFETIME_MS = 12 * 3_600_000;

const inputsOf = ({ element }) => [...element.querySelectorAll("input, select")];

/** @returns {{form: string, at: number, rows: Record<string, (string | boolean)[]>}[]} The newest is last. */
const stored = () => (JSON.parse(sessionStorage.getItem(KEY)) ?? []).filter(({ at }) => Date.now() - at < LIFETIME_MS);

export class Draft {
  #form;

  /** @param {unknown[]} identity What the form is for. Each person has drafts of their own. */
  constructor(identity) { this.#form = JSON.stringify([access.account, ...identity]); }

  #put(...own) {
    sessionStorage.setItem(KEY, JSON.stringify([...stored().filter(({ form }) => form !== this.#form), ...own].slice(-MOST_DRAFTS)));
  }

  /** @param {import("./campaign-controls.js").Control[]} controls */
  save(controls) {
    const rows = Object.fromEntries(controls.map((control) =>
      [control.name, inputsOf(control).map((input) => (input.type === "radio" ? input.checked : input.value))]));
    this.#put({ form: this.#form, at: Date.now(), rows });
  }

  discard() { this.#put(); }

  /**
   * @param {import("./campaign-controls.js").Control[]} controls
   * @returns {boolean} False if there is no draft.
   */
  restore(controls) {
    const draft = stored().find(({ form }) => form === this.#form);
    for (const control of draft ? controls : []) {
      const values = draft.rows[control.name] ?? [];
      control.resize?.(values.length);
      inputsOf(control).slice(0, values.length).forEach((input, index) => {
        input[input.type === "radio" ? "checked" : "value"] = values[index];
        input.onchange?.();
      });
    }
    return Boolean(draft);
  }
}
