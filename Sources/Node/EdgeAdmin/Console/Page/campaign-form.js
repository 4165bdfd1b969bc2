// The form that creates, copies or replaces a rain or a sale. It has three steps, and only a click in the last one sends it.

import { at, get } from "./api.js";
import { explain } from "./campaign-problems.js";
import { idKey, loadLists, mistakesIn, remarksOn, stepsOf, termsOf } from "./campaign-steps.js";
import { changedKeys, comparison, inWords } from "./campaign-terms.js";
import { commands } from "./commands.js";
import { closeDialog, showForm, showResult } from "./dialog.js";
import { finder, h, notice, render, toast, userText } from "./dom.js";
import { Draft } from "./drafts.js";
import * as format from "./format.js";
import { ownForms } from "./forms.js";
import { label, lookUp, t, word } from "./language.js";
import { Submission, unansweredSubject } from "./submission.js";

const PATHS = { rain: "rains", stock: "stock" };
const DEFAULTS = { rain: { kind: "spread", limit: 1, rounds: 1 }, stock: { hold: 1800, limit: 1, rounds: 1 } };
/** How a replacement removes a term. Any other is removed by "none". */
const REMOVED = { title: "", min: 1, max: 0, closes: "never", rounds: undefined };

/** After a creation without a reply, its id is proposed again, so that a second attempt makes no second pool. */
function proposedID(group, model = "") {
  const day = format.time(Date.now()).slice(5, 10).replace("-", "");
  const random = [...crypto.getRandomValues(new Uint8Array(4))].map((byte) => "23456789abcdefghjkmnpqrstuvwxyz"[byte % 31]).join("");
  const region = /@.*/.exec(model)?.[0] ?? "";
  return unansweredSubject(`${group}.create`) ?? `${group === "rain" ? "rain" : "sale"}-${day}-${random}${region}`;
}

/** A duration lets the closing follow a new opening. */
function lengthOf({ opens, closes }) {
  const seconds = (closes - opens) / 1000;
  return Number.isInteger(seconds) && seconds > 0 ? seconds : undefined;
}

/**
 * @param {object} plan `start` has the first values, and `old` the terms that are replaced. `warning` stands above
 *   the fields, and `done(reply, values)` follows a success. A draft is restored only for the same `given` and `origin`.
 */
function show(command, lists, plan) {
  const { title, start, old, given, warning, done, origin } = plan;
  const draft = new Draft([command.name, given, origin]);
  const [group] = command.name.split(".");
  const steps = stepsOf(group, command, { ...DEFAULTS[group], ...start }, lists);
  const controls = steps.flatMap(({ main, rare }) => [...main, ...rare]);
  const last = steps.length;
  let [place, terms] = [0, {}];

  /** The values of the controls that are shown, and the errors of those that cannot be read. */
  function readAll() {
    const [values, errors] = [{}, new Map()];
    for (const control of controls) {
      control.element.hidden = control.isShown?.(values) === false;
      try {
        if (!control.element.hidden) values[control.name] = control.read();
      } catch (error) {
        errors.set(control, error.message);
      }
    }
    return { values, errors };
  }

  function refresh() {
    const remarks = remarksOn(readAll().values);
    for (const control of controls) control.comment(remarks[control.name]);
  }

  const stepOf = (control) => steps.findIndex(({ main, rare }) => [...main, ...rare].includes(control));

  function pointAt(control) {
    move(stepOf(control));
    control.element.closest("details")?.setAttribute("open", "");
    control.element.querySelector("input:not([hidden]), select, button").focus();
    control.element.scrollIntoView({ block: "nearest" });
  }

  /** Shows the mistakes of the steps before `end`. Returns true if they have none. */
  function check(end) {
    const { values, errors } = readAll();
    for (const mistake of mistakesIn(values)) errors.set(controls.find(({ name }) => name === mistake.field), explain(mistake, values));
    const wrong = controls.filter((control) => errors.has(control) && stepOf(control) < end);
    for (const control of controls) control.complain(wrong.includes(control) && errors.get(control));
    if (wrong.length) pointAt(wrong[0]);
    terms = termsOf(values);
    return !wrong.length;
  }

  /** Shows a problem of the node at its field. Returns false if the form has none for it. */
  function locate(problem) {
    const names = { id: [idKey(group)], closes: ["closes", "lasts"], opens: ["opens", "opening"], from: ["from", "payer"] }[problem.field] ?? [problem.field];
    const control = names.map((one) => controls.find(({ name, element }) => name === one && !element.hidden)).find(Boolean);
    if (!control) return false;
    control.complain(explain(problem, terms));
    pointAt(control);
    return true;
  }

  /** The terms that the form does not ask for stay as they are. */
  const replaced = () => ({ ...old, ...Object.fromEntries(controls.map(({ name }) => [name, undefined]).filter(([name]) => name in old)), ...terms });

  function body() {
    if (!old) return terms;
    const next = replaced();
    return { ...given, ...Object.fromEntries(changedKeys(group, old, next).map((key) => [key, next[key] ?? (key in REMOVED ? REMOVED[key] : "none")])) };
  }

  function summarize() {
    const whole = old ? replaced() : terms;
    const isSame = old && !changedKeys(group, old, whole).length;
    confirm.hidden = isSame && !start.isInterrupted;
    render(summary,
      h("h3", { tabindex: -1 }, userText(whole.title ?? whole[idKey(group)]), whole.title && h("small", null, whole[idKey(group)])),
      old && (isSame ? notice("info", t("You have changed nothing.")) : comparison(group, old, whole, { onlyChanges: true })),
      inWords(group, whole, { roomName: lists.roomName, keepsRooms: Boolean(old) }),
      start.isPaused && notice("info", t("The replacement is paused too, until you resume it.")),
      old && h("p.note", null, lookUp(`${command.name}!`)));
  }

  function move(next) {
    place = next;
    submission.reset();
    pages.forEach((page, index) => { page.hidden = index !== place; });
    render(stepper, [...steps.map((step) => step.title), t("Confirm")].map((text, index) =>
      h(index < place ? "li.done" : "li", { "aria-current": index === place && "step" },
        h("button", { type: "button", onclick: () => go(index) }, h("i", null, index + 1), text))));
    [back.hidden, forward.hidden, confirm.hidden] = [place === 0, place === last, place !== last];
    if (place === last) summarize();
    form.classList.toggle("reviewing", place === last);
    form.scrollTop = content.scrollTop = 0;
    pages[place].querySelector("h3, .row:not([hidden]) :is(input:not([type=radio]), select)").focus({ preventScroll: true });
  }

  function go(next) {
    if (!submission.isBusy && (next <= place || check(next))) move(next);
  }

  /** The opening may have passed while the summary was open, so the steps are checked again. */
  const send = () => check(last) && submission.send(body, {
    subject: terms[idKey(group)], locate, waits: () => draft.discard(),
    succeeded(reply, values) {
      draft.discard();
      if (form.isConnected) closeDialog();
      toast(t("{0}: {1}", label(command.name), word(reply.outcome ?? "ok")));
      return form.isConnected && done?.(reply, values);
    },
  });

  const confirm = h("button.solid.danger", { type: "button", onclick: send }, label(command.name));
  const back = h("button", { type: "button", onclick: () => go(place - 1) }, t("Back"));
  const forward = h("button.solid", null, t("Next step"));
  const submission = new Submission(command, confirm);
  const [stepper, summary] = [h("ol.steps"), h("div.review")];
  const pages = [
    ...steps.map(({ main, rare }) => h("div.rows", null, warning && notice("warn", warning), main.map(({ element }) => element),
      rare.length > 0 && h("details", null, h("summary", null, t("More options")), h("div.rows", null, rare.map(({ element }) => element))))),
    h("div.rows", null, summary, submission.elements),
  ];
  /** @param {() => void} then */
  const discarding = (then) => () => {
    draft.discard();
    then();
  };
  const restored = draft.restore(controls) && notice("info", t("This is what you had typed before."), " ",
    h("button", { type: "button", onclick: discarding(() => show(command, lists, plan)) }, t("Start over")));
  const content = h("div.content", null, restored, pages);
  const form = h("form.campaign", {
    novalidate: true,
    onsubmit(event) {
      event.preventDefault();
      if (place < last) go(place + 1);
    },
    oninput({ target }) {
      controls.find(({ element }) => element.contains(target))?.complain();
      draft.save(controls);
      refresh();
    },
  }, h("div.top", null, h("h2", { id: "dialog-title" }, title), stepper), content,
  h("div.buttons", null, h("button", { type: "button", onclick: discarding(closeDialog) }, t("Cancel")), back, forward, confirm));
  confirm.addEventListener("keydown", (event) => event.key === "Enter" && event.preventDefault());
  showForm(form);
  refresh();
  move(0);
}

/** The pool's terms with its title, and whether it can be replaced. */
async function definitionOf(group, id) {
  const { definition, title, replaceable } = await get(at`${PATHS[group]}/${id}/definition`);
  return { terms: { ...definition, title: title || undefined }, replaceable };
}

/** A pool that opened at once has no opening time, but its copy should stay open as long. */
async function modelOf(group, id) {
  const [{ terms }, { created }] = await Promise.all([definitionOf(group, id), get(at`${PATHS[group]}/${id}`)]);
  return { opens: created, ...terms };
}

/** Options: `copyOf`, the id of a pool to begin with; or `terms` to begin with. A copy gets a new id and new times. */
async function create(command, given, { copyOf, terms, done }) {
  const [group] = command.name.split(".");
  const [lists, model] = await Promise.all([loadLists(group), copyOf ? modelOf(group, copyOf) : terms]);
  const start = { ...model, ...given, backEndPays: Boolean(model), lasts: model && lengthOf(model), opens: undefined, closes: undefined };
  // A length that cannot be carried over must not become "until it is closed by hand".
  start.closing = model?.closes && "at";
  if (!terms) start[idKey(group)] = proposedID(group, copyOf);
  const title = copyOf ? t("Copy of {0}", model.title ?? copyOf) : group === "rain" ? t("New rain") : t("New sale");
  show(command, lists, { title, start, given, done, origin: copyOf ?? terms });
}

/** Options: the `terms` to begin with, if not the pool's own. */
async function replace(command, given, options) {
  const [group] = command.name.split(".");
  const id = given.id ?? given.sku;
  if (!id) return showResult(label(command.name), finder(t("Enter an id"), (text) => text && openers.replace(command, { id: text, sku: text }, options)));
  const [lists, { terms: old, replaceable }, pool] = await Promise.all([loadLists(group), definitionOf(group, id), get(at`${PATHS[group]}/${id}`)]);
  const isInterrupted = Boolean(pool.replacedBy);
  if (!replaceable && !isInterrupted) {
    throw new Error(t("Only a campaign that has given nothing and has no entrants can be replaced. If it is open, or opens within 10 s, pause it first."));
  }
  const model = options.terms ?? old;
  const start = { ...model, backEndPays: true, lasts: lengthOf(model), isInterrupted, isPaused: Boolean(pool.paused) || pool.state === "paused" };
  if (!(start.opens > Date.now())) delete start.opens;
  // An interrupted replacement has not kept its changes, and must not bring the wrong amount back.
  if (isInterrupted) Object.assign(start, { amount: undefined, price: undefined });
  show(command, lists, {
    title: t("Replace {0}", old.title ?? id), start, old, given, done: options.done, origin: model,
    warning: isInterrupted && t("The earlier changes were not kept. Enter all of them again."),
  });
}

const reporting = (open) => (command, ...rest) => open(command, ...rest).catch((error) => showResult(label(command.name), notice("bad", error.message)));
const openers = { create: reporting(create), replace: reporting(replace) };

for (const group of Object.keys(PATHS)) {
  for (const [verb, open] of Object.entries(openers)) ownForms.set(`${group}.${verb}`, (given, options) => open(commands.get(`${group}.${verb}`), given, options));
}
