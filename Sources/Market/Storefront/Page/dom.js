// Builds elements and forms. Strings always become text nodes, never markup.

import { get } from "./api.js";
import { forgetInput, place } from "./place.js";
import { explain, sentence } from "./problems.js";
import { fen, integer, t, visible } from "./text.js";

export * from "./text.js";
export { explain, sentence };

const DOUBLE_CLICK_MS = 600;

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

const ICONS = {
  home: "M3 11l9-8 9 8M5 10v10h5v-6h4v6h5V10",
  live: "M3 7h13v11H3zM16 11l5-3v9l-5-3",
  cart: "M2 4h3l3 11h10l3-8H6M9 19v1M17 19v1",
  chat: "M4 5h16v12H10l-4 4v-4H4zM9 11h6",
  user: "M12 3a4 4 0 100 8 4 4 0 000-8M4 21c0-9 16-9 16 0z",
  gift: "M3 8h18v4H3zM5 12v9h14v-9M12 8v13M12 8C4 8 8-1 12 8c4-9 8 0 0 0",
  bell: "M4 17h16l-2-3v-4a6 6 0 00-12 0v4zM10 21h4",
};

export function icon(name) {
  const [svg, path] = ["svg", "path"].map((tag) => document.createElementNS("http://www.w3.org/2000/svg", tag));
  path.setAttribute("d", ICONS[name]);
  svg.setAttribute("viewBox", "0 0 24 24");
  svg.setAttribute("class", "icon");
  svg.ariaHidden = "true";
  return fill(svg, path);
}

// Repeats a step while the page is shown. A failure is not shown, because the next step follows.
export async function poll(ms, step, signal) {
  while (!signal.aborted) {
    await new Promise((resolve) => setTimeout(resolve, ms));
    if (!signal.aborted && !document.hidden) await step().catch(() => {});
  }
}

export const avatar = (name) => h("span.avatar", { "aria-hidden": "true" }, [...name][0]);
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
  // The browser would reject a pasted address for marks that the user cannot see.
  if (attributes.type === "email") {
    control.addEventListener("input", () => visible(control.value) === control.value || (control.value = visible(control.value)));
  }
  return h("div.field", h("label", { for: id }, label), control,
    hint && h("small", { id: `${id}-hint` }, hint), h("p.error", { id: `${id}-error`, role: "alert" }));
}

// A field of type "number" would drop a typed 万, so these are text fields that check themselves.
const quantityField = (parse, advice) => (label, name, attributes) => field(label, name, {
  autocomplete: "off", ...attributes,
  oninput: ({ target }) => target.setCustomValidity(Number.isNaN(parse(target.value)) ? advice : ""),
});

// Its `value` is in yuan. Read it with `fen`.
export const moneyField = quantityField(fen, t("Enter an amount like 59.90 or 58,000.", "请输入金额，例如 59.9 或 5.8万"));
// Read it with `integer`.
export const numberField = quantityField(integer, t("Enter a whole number like 120,000.", "请输入整数，例如 800 或 12万"));

// Shows an error beside the control that it names, or else at the end of the form.
export function showError(element, error) {
  const control = error.field && element.querySelector(`.field [name="${CSS.escape(error.field)}"]`);
  if (!control) return fill(element.querySelector(":scope > .error"), explain(error));
  const label = control.parentNode.querySelector("label").textContent;
  const text = error.message.startsWith(`${error.field} `) ? label + error.message.slice(error.field.length) : error.message;
  fill(control.parentNode.querySelector(".error"), explain({ kind: error.kind, message: text }));
  control.setAttribute("aria-invalid", "true");
  control.focus();
}

// Covers the place of a click for a moment, so that the second click of a double click hits
// nothing, even if another button has appeared there.
export function shield({ detail, clientX, clientY }) {
  if (!detail) return; // A key was pressed.
  const cover = document.body.appendChild(h("div.shield"));
  Object.assign(cover.style, { left: `${clientX}px`, top: `${clientY}px` });
  setTimeout(() => cover.remove(), DOUBLE_CLICK_MS);
}

// Calls `submit(values, form)`. The values include the name and value of the button that was pressed.
export function form(selector, submit, ...children) {
  const element = h(selector, children, h("p.error", { role: "alert" }));
  // iOS 15 does not tell a form which button has submitted it. The Enter key clicks the first one.
  let pressed;
  element.addEventListener("click", (event) => {
    const button = event.target.closest("button");
    if (button?.type !== "submit") return;
    pressed = button.name ? { [button.name]: button.value } : {};
    shield(event);
  });
  element.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (element.ariaBusy) return;
    for (const error of element.querySelectorAll(".error")) fill(error);
    for (const control of element.elements) control.removeAttribute("aria-invalid");
    element.ariaBusy = "true";
    try {
      const address = location.hash;
      await submit({ ...Object.fromEntries(new FormData(element)), ...pressed }, element);
      if (location.hash !== address) forgetInput(element);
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

// Asks before a step that cannot be undone. `content` is a text or nodes, and may have fields.
// `run(values)` is called on confirmation; if it fails, the dialog stays and shows why.
// Resolves to the values, or to undefined if the user went back.
export function confirmDialog(title, content, label, run) {
  return new Promise((resolve) => {
    const yes = h("button.primary", { disabled: true }, label);
    const submit = async (values) => {
      await run?.(values);
      resolve(values);
      dialog.close();
    };
    const onclose = () => {
      dialog.remove();
      resolve(undefined);
    };
    const dialog = h("dialog.modal", { "aria-label": title, onclose },
      form("form.stack", submit, h("h2", title), typeof content === "string" ? h("p", content) : content,
        h("div.pair", h("button", { type: "button", onclick: () => dialog.close() }, t("Not now", "再想想")), yes)));
    document.body.appendChild(dialog).showModal();
    setTimeout(() => (yes.disabled = false), DOUBLE_CLICK_MS);
  });
}

// A button that asks first.
export const confirmedAction = (label, content, run, style) =>
  action(label, () => confirmDialog(label, content, t("Confirm", "确定"), run), style);

// A list of the API with a button for further pages. `first` is its first page, if that is at hand.
export async function pagedList(path, row, nothing, first) {
  const [list, more, { pages }] = [h("ul.list"), h("div"), place];
  const add = async ({ items, next }, loaded) => {
    list.append(...(await Promise.all(items.map(row))));
    const addNext = async () => add(await get(path, { cursor: next }), loaded + 1);
    if (next && loaded < pages[path]) return addNext();
    pages[path] = loaded;
    return fill(more, next && action(t("Show more", "加载更多"), addNext));
  };
  await add(first ?? (await get(path)), 1);
  return list.children.length ? h("div", list, more) : empty(nothing);
}
