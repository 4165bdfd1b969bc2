// Buttons that change something, their confirmations, and the forms that create a rain or a sale.

import { access, post } from "./api.js";
import { h, linkTo, notice, reload, render, toast } from "./dom.js";

const dialog = document.querySelector("dialog");

export const closeDialog = () => dialog.close();

/** Shows a form. If `submit` throws, the form stays open with its input and shows the error. */
function ask({ title, body, button, isDestructive, submit }) {
  const problem = h("div", { role: "alert" });
  const confirm = h(isDestructive ? "button.danger.solid" : "button.solid", null, button);
  const form = h("form", {
    async onsubmit(event) {
      event.preventDefault();
      confirm.disabled = true;
      try {
        await submit(new FormData(form));
        if (form.isConnected) dialog.close();
      } catch (error) {
        render(problem, notice("bad", error.message));
      }
      confirm.disabled = false;
      reload();
    },
  },
  h("h2", { id: "dialog-title" }, title), body, problem,
  h("div.buttons", null, h("button", { type: "button", onclick: closeDialog }, "Cancel"), confirm));
  dialog.replaceChildren(form);
  dialog.showModal();
}

function changeButton(selector, label, onclick) {
  const reason = access.tokens ? "This needs the admin token." : "Set DOWNPOUR_ADMIN_TOKEN on the node to make changes here.";
  return h(selector, { onclick, disabled: !access.mayChange, title: !access.mayChange && reason }, label);
}

/** A button that calls `run` and then shows `done`. With a `question`, it asks first. */
export function action(label, { run, done, question, consequence, confirmation }) {
  const submit = async () => { await run(); toast(done); };
  if (question) {
    return changeButton("button.danger", label, () =>
      ask({ title: question, body: h("p", null, consequence), button: confirmation, isDestructive: true, submit }));
  }
  return changeButton("button", label, () => submit().catch((error) =>
    ask({ title: `${label} failed`, body: notice("bad", error.message), button: "Try again", submit })).finally(reload));
}

// A field is `{name, label, hint, read}` and the attributes of its input.

// The API takes a bare number as fen, so the form always adds the unit.
const money = { inputmode: "decimal", read: (text) => `¥${text.replace(/^[¥￥]|元$/g, "")}` };
const moment = { type: "datetime-local", step: 1, read: (text) => new Date(text).getTime() };
const id = { required: true, maxlength: 64, hint: "Letters, digits and . _ : -" };
const TERMS = [
  { name: "opens", label: "Opens", hint: "Local time. Empty: at once.", ...moment },
  { name: "closes", label: "Closes", hint: "Local time. Empty: never.", ...moment },
];
const FIELDS = {
  rains: [
    { name: "id", label: "Id", ...id },
    { name: "kind", label: "Amounts", options: ["spread", "luck", "equal"], hint: "luck gives a few large packets." },
    { name: "amount", label: "Total (¥)", required: true, hint: "In yuan, such as 1,000.00", ...money },
    { name: "count", label: "Packets", required: true, hint: "Such as 500 or 60k" },
    { name: "min", label: "Smallest packet (¥)", hint: "Empty: ¥0.01", ...money },
    { name: "max", label: "Largest packet (¥)", hint: "Empty: no limit", ...money },
    ...TERMS,
    { name: "limit", label: "Limit per user", hint: "Empty: 1" },
    { name: "from", label: "Paying wallet", hint: "Empty: no wallet is charged." },
  ],
  stock: [
    { name: "sku", label: "SKU", ...id },
    { name: "units", label: "Units", required: true, hint: "Such as 500 or 60k" },
    { name: "price", label: "Price (¥)", required: true, hint: "In yuan, such as 199.00", ...money },
    { name: "hold", label: "Time to pay", hint: "Such as 90s or 15m" },
    ...TERMS,
    { name: "limit", label: "Limit per user", hint: "Empty: 1" },
  ],
};

function field({ label, hint, options, read, ...attributes }) {
  const names = { id: `field-${attributes.name}`, "aria-describedby": `hint-${attributes.name}` };
  const input = options
    ? h("select", { ...attributes, ...names }, options.map((option) => h("option", null, option)))
    : h("input", { autocomplete: "off", ...attributes, ...names });
  return h("div.field", null, h("label", { for: names.id }, label), input, h("small", { id: names["aria-describedby"] }, hint));
}

export function createButton(family) {
  const fields = FIELDS[family.path];
  async function submit(form) {
    const body = {};
    for (const { name, read = (text) => text } of fields) {
      const text = form.get(name).trim();
      if (text) body[name] = read(text);
    }
    if (body.closes <= Date.now()) throw new Error("The closing time is in the past. Choose a later one, or leave it empty.");
    await post(family.path, body);
    const name = body[fields[0].name];
    toast(`The ${family.noun} ${name} is created.`);
    location.hash = linkTo(family.view, name);
  }
  return changeButton("button.solid", `New ${family.noun}`, () => ask({
    title: `New ${family.noun}`, body: h("div.fields", null, fields.map(field)), button: `Create ${family.noun}`, submit,
  }));
}
