// Buttons that run a command, and the forms that are made from its declaration.

import { may } from "./api.js";
import { commands } from "./commands.js";
import { closeDialog, dialog, showForm, showResult } from "./dialog.js";
import { facts, h, notice, render, toast, userText } from "./dom.js";
import { field, labelOf, read, show } from "./fields.js";
import { label, lookUp, t, word } from "./language.js";
import { record } from "./records.js";
import { Submission, requestArgument } from "./submission.js";

export { closeDialog, showResult };

/** Arguments that few people need. */
const ADVANCED = ["exclude", "slices", "durability", "regions", "region", "wallet_region", "host_region", "details", "cursor"];

/** By a command's name: `open(given, options)` of a form that is not made from the declaration. */
export const ownForms = new Map();

// The second click of a double click would land on whatever the first one has put under the pointer.
addEventListener("click", (event) => {
  if (event.detail < 2 || !event.target.closest("button") || event.target.closest(".pager")) return;
  event.preventDefault();
  event.stopPropagation();
}, true);

/** What a command does, if it moves money or cannot be undone. */
const consequence = (name) => lookUp(`${name}!`);

function finish(command, reply, values, { done }) {
  const isShort = command.method !== "GET" && Object.keys(reply).every((key) => key === "ok" || key === "outcome");
  if (!isShort && !done) return showResult(label(command.name), record(reply, command.shown?.filter((key) => key in reply)));
  closeDialog();
  toast(t("{0}: {1}", label(command.name), word(reply.outcome ?? (reply.complete === false ? "incomplete" : "ok"))));
  return done?.(reply, values);
}

function open(command, given, options) {
  if (ownForms.has(command.name)) return ownForms.get(command.name)(given, options);
  const request = requestArgument(command);
  const shown = [...command.arguments, ...(options.extra ?? [])].filter((one) => one !== request && !options.without?.includes(one.name))
    .map((one) => (options.required?.includes(one.name) ? { ...one, required: true } : one));
  const asked = shown.filter(({ name }) => !(name in given));
  const summary = h("div.summary");
  const title = options.title ?? label(command.name);
  const confirm = h(consequence(command.name) ? "button.danger.solid" : "button.solid", null, title);
  const submission = new Submission(command, confirm);

  function values({ skipsErrors }) {
    const [found, typed] = [{ ...given }, new FormData(form)];
    for (const argument of asked) {
      const text = typed.get(argument.name).trim();
      try {
        if (text) found[argument.name] = read(argument, text);
      } catch (error) {
        if (!skipsErrors) throw error;
      }
    }
    return { ...found, ...options.derive?.(found) };
  }

  /** Repeats the values as they are understood, so that a wrong amount is seen before it is sent. */
  function summarize() {
    const known = consequence(command.name) ? values({ skipsErrors: true }) : given;
    const rows = shown.filter(({ name }) => known[name] !== undefined).map((one) => [labelOf(command, one), userText(show(one, known[one.name]))]);
    const all = [...rows, ...(options.facts ?? [])];
    render(summary, all.length > 0 && facts(...all), options.details?.(), consequence(command.name) && notice("warn", options.note, " ", options.consequence ?? consequence(command.name)));
  }

  function checkedValues() {
    const all = values({ skipsErrors: false });
    if (all.opens < Date.now()) throw new Error(t("The opening time is in the past. Check the date, and AM or PM."));
    if (all.closes <= Date.now()) throw new Error(t("The closing time is in the past. Choose a later one, or leave it empty."));
    return all;
  }

  function onsubmit(event) {
    event.preventDefault();
    submission.send(checkedValues, { succeeded: (reply, all) => form.isConnected && finish(command, reply, all, options) });
  }

  /** In a form that moves money or cannot be undone, Enter in a field only shows the summary. */
  function onkeydown(event) {
    if (event.key !== "Enter" || !event.target.matches("input, select") || !consequence(command.name)) return;
    event.preventDefault();
    confirm.scrollIntoView({ block: "nearest" });
  }

  const fields = (list) => list.length > 0 && h("div.fields", null, list.map((one) => field(command, one, options.defaults?.[one.name])));
  const advanced = fields(asked.filter(({ name }) => ADVANCED.includes(name)));
  const form = h("form", { onsubmit, oninput: summarize },
    h("h2", { id: "dialog-title" }, title), !lookUp(command.name) && h("p", null, command.help),
    fields(asked.filter(({ name }) => !ADVANCED.includes(name))),
    advanced && h("details", null, h("summary", null, t("More options")), advanced), summary, submission.elements,
    h("div.buttons", null, h("button", { type: "button", onclick: closeDialog }, t("Cancel")), confirm));
  form.addEventListener("keydown", onkeydown);
  summarize();
  if (!options.atOnce) return showForm(form);
  dialog.replaceChildren(form);
  form.requestSubmit();
}

/**
 * A button that asks for the arguments that are not `given`, and runs the command.
 *
 * Options: its `text` and `style`; the form's `title`; `atOnce`, to ask nothing; the fields' `defaults`; arguments to do
 * `without` or that are `required` here, and `extra` ones; a `note`, `facts`, `details()` and another `consequence` to show; `derive(values)`, for further values;
 * `done(reply, values)`; and `load()`, which fetches further options at the click. One of `ownForms` has options of its own.
 */
export function action(name, given = {}, options = {}) {
  const command = commands.get(name);
  const disabled = command.method !== "GET" && !may(name);
  const onclick = () => (options.load
    ? options.load().then((more) => open(command, given, { ...options, ...more }), (error) => showResult(label(name), notice("bad", error.message)))
    : open(command, given, options));
  return h(`button${options.style ?? (consequence(name) ? ".danger" : "")}`, {
    type: "button", onclick, disabled,
    title: disabled && t("Your role or token does not allow this."),
  }, options.text ?? label(name));
}
