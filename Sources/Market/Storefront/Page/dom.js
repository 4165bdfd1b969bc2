// Builds elements and forms. Strings always become text nodes, never markup.

import { get } from "./api.js";

const nodes = (children) => children.flat(Infinity).filter((child) => child || child === 0);

export function fill(element, ...children) {
  element.replaceChildren(...nodes(children));
  return element;
}

// h("a.button", {href, onclick}, "text", …). The attributes are optional.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(tag);
  if (classes.length) element.className = classes.join(" ");
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value !== false && value != null) element.setAttribute(name, value === true ? "" : value);
  }
  return fill(element, children);
}

export const redraw = () => dispatchEvent(new Event("redraw"));
export const go = (hash) => (location.hash === hash ? redraw() : (location.hash = hash));

export const number = (value) => value.toLocaleString("en");
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? "" : "s"}`;
export const yuan = (fen) =>
  "¥" + (fen / 100).toLocaleString("en", { minimumFractionDigits: fen % 100 ? 2 : 0 });
export const day = (ms) => new Date(ms).toLocaleDateString("en-GB", { dateStyle: "medium" });
export const time = (ms) => new Date(ms).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "short" });
// Messages of the API start in lower case, and give amounts in fen.
export const sentence = (text) =>
  text.charAt(0).toUpperCase() + text.slice(1).replace(/\b(\d+) fen\b/g, (_, amount) => yuan(Number(amount)));

// What was typed into a number field, or undefined if it is empty.
export const integer = (text) => (text ? Number(text) : undefined);
export const fen = (text) => (text ? Math.round(Number(text) * 100) : undefined);

export const empty = (...children) => h("p.empty", ...children);
export const badge = (state, text = state) => h("span.badge", { "data-state": state }, sentence(text));
export const section = (title, ...children) => h("section", { "aria-label": title }, h("h2", title), children);
export const panel = (title, ...children) => h("section.panel", { "aria-label": title }, h("h2", title), children);
export const facts = (rows) => h("dl", rows.filter(Boolean).map(([name, value]) => h("div", h("dt", name), h("dd", value))));

let toastTimer;

export function toast(text) {
  const element = fill(document.getElementById("toast"), text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => fill(element), 5000);
}

let lastId = 0;

// A labelled control, named like the field of the API that it fills.
export function field(label, name, { tag = "input", options, hint, value, ...attributes } = {}) {
  const id = `field-${++lastId}`;
  const control = h(options ? "select" : tag, { id, name, "aria-describedby": `${id}-hint ${id}-error`, ...attributes },
    options?.map(([key, text, disabled]) => h("option", { value: key, disabled }, text)));
  if (value != null) control.value = value;
  return h("div.field", h("label", { for: id }, label), control,
    hint && h("small", { id: `${id}-hint` }, hint), h("p.error", { id: `${id}-error`, role: "alert" }));
}

// Shows an error beside the control that it names, or else at the end of the form.
export function showError(element, error) {
  const control = error.field && element.querySelector(`.field [name="${CSS.escape(error.field)}"]`);
  if (!control) return fill(element.querySelector(":scope > .error"), sentence(error.message));
  const label = control.parentNode.querySelector("label").textContent;
  const text = error.message.startsWith(`${error.field} `) ? label + error.message.slice(error.field.length) : error.message;
  fill(control.parentNode.querySelector(".error"), sentence(text));
  control.setAttribute("aria-invalid", "true");
  control.focus();
}

// Calls `submit(values, form)`. The values include the name and value of the button that was pressed.
export function form(selector, submit, ...children) {
  const element = h(selector, children, h("p.error", { role: "alert" }));
  element.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (element.ariaBusy) return;
    for (const error of element.querySelectorAll(".error")) fill(error);
    for (const control of element.elements) control.removeAttribute("aria-invalid");
    element.ariaBusy = "true";
    try {
      await submit(Object.fromEntries(new FormData(element, event.submitter)), element);
    } catch (error) {
      showError(element, error);
      if (!(error.status >= 0 || error.code >= 0)) throw error; // Not from the market or the edge: a bug.
    } finally {
      element.ariaBusy = null;
    }
  });
  return element;
}

// A button whose failure appears beside it.
export const action = (label, run, style = "") => form("form.action", run, h(`button${style}`, label));

// A list of the API with a button for further pages. `first` is its first page, if that is at hand.
export async function pagedList(path, row, nothing, first) {
  const [list, more] = [h("ul.list"), h("div")];
  const add = async ({ items, next }) => {
    list.append(...(await Promise.all(items.map(row))));
    fill(more, next && action("Show more", async () => add(await get(path, { cursor: next }))));
  };
  await add(first ?? (await get(path)));
  return list.children.length ? h("div", list, more) : empty(nothing);
}
