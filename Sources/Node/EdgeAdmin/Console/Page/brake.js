// "Pause all" and "Resume all": what they would do to each campaign, and the offer to shift the rest of the evening.

import { access, at, call, get, may } from "./api.js";
import { keyOf, nameColumn, when, withTitles, zoneNote } from "./campaigns.js";
import { closeDialog, dialog, showForm, showResult } from "./dialog.js";
import { h, note, notice, reload, render, table, toast } from "./dom.js";
import { isChinese, label, t, word } from "./language.js";
import { inChinese } from "./problems.js";

/** @typedef {{kind: string, id: string, effect: string, attached: boolean, draw: boolean, shifted: boolean, opensAt: ?number, closesAt: ?number}} Step */

const REFRESH_MS = 2_000;
const LONGEST_SHIFT_MINUTES = 720;

const ending = ({ closesAt }) => closesAt && t("It closes at {0}.", when(closesAt));

/** By effect: its tone, and what it means for a `Step`. */
const EFFECTS = {
  stops: ({ draw, closesAt }) => ["idle", t("It stops giving."),
    draw ? t("Its draw waits.") : closesAt && t("Still paused at {0}, it closes with what is left.", when(closesAt))],
  held: ({ draw, opensAt, closesAt }) => ["idle", t("It will not open at {0} during the pause.", when(opensAt)),
    !draw && closesAt && t("Still paused at {0}, it lapses with nothing given.", when(closesAt))],
  continues: (step) => ["idle", t("It goes on."), !step.draw && ending(step)],
  opens: (step) => ["warn", t("It opens at once. It was due at {0}.", when(step.opensAt)), !step.draw && ending(step)],
  waits: (step) => ["idle", t("It opens at {0}.", when(step.opensAt)), ending(step)],
  lapsed: ({ closesAt }) => ["bad", t("It lapsed at {0} with nothing given.", when(closesAt)), t("To run it after all, copy it on its page.")],
  ended: ({ closesAt }) => ["warn", t("It closed at {0}, during the pause.", when(closesAt))],
  "stays-paused": () => ["idle", t("It stays paused, because it was paused when it was taken out.")],
  "not-yours": () => ["warn", t("It stays paused."), t("Someone else has paused it, or its campaign is not yours. It can be resumed by itself once none of its shows is paused.")],
  unchanged: () => ["idle", t("It is not paused.")],
};

function effectCell(step) {
  const [tone, what, more] = step.problem ? ["bad", t("It cannot be read now.")] : EFFECTS[step.effect](step);
  return [h(`b.${tone}`, null, what), h("div", null, h("small", null, more, step.attached === false && [" ", t("It is not in the room.")]))];
}

/** @param {?{actor: string, at: number, byOperator: boolean}} [pause] */
export const pauseNotice = (pause) => pause && notice("warn",
  t("{0} paused this show at {1}.", pause.actor, when(pause.at)), pause.byOperator && [" ", t("It is an operator's pause.")]);

const explain = ({ id, problem }) => notice("bad", t("{0}: {1}", id, isChinese ? inChinese("", problem) : problem));

/** @param {() => {kind: string, id: string}[]} listed The campaigns of the running order that can still give. */
function open(verb, room, listed) {
  const name = label(`show.${verb}`);
  const request = `console-${crypto.getRandomValues(new BigUint64Array(1))[0].toString(36)}`;
  const [list, problem] = [h("div.plan", null, note(t("Loading…"))), h("div", { role: "alert" })];
  const minutes = h("input", { type: "number", id: "shift", min: 0, max: LONGEST_SHIFT_MINUTES, placeholder: "0", oninput: () => { isChosen = true; refresh(); } });
  // Pausing is an emergency, so it does not wait for the list.
  const confirm = h(verb === "pause" ? "button.danger.solid" : "button.solid", { disabled: verb === "resume" }, name);
  const shift = () => (minutes.validity.valid ? 60 * Number(minutes.value) : 0);
  let [isChosen, isSent, turn, timer] = [false, false, 0];

  function draw(steps, pause) {
    const reached = new Set(steps.map(keyOf));
    const others = verb === "pause" ? listed().filter((pool) => !reached.has(keyOf(pool))) : [];
    const together = steps.filter(({ effect }) => effect === "opens").length;
    const sorted = steps.toSorted((one, other) => one.opensAt - other.opensAt);
    render(list, pauseNotice(pause),
      together > 1 && notice("warn", t("{0} campaigns would open together. A longer shift restores the gaps between them.", together)),
      others.length > 0 && notice("warn", t("These have left the room too long ago. Pause them one by one: {0}", others.map(({ id }) => id).join(", "))),
      steps.length ? table([nameColumn, [t("What happens"), effectCell]], sorted) : note(t("The show has no campaign that is not closed.")));
  }

  async function refresh() {
    const own = ++turn;
    clearTimeout(timer);
    try {
      const plan = await get(at`shows/${room}/plan?action=${verb}&shift=${shift()}s`);
      const steps = await withTitles([...plan.pools, ...plan.unread]);
      if (own !== turn || isSent) return;
      if (!isChosen && plan.suggestedShift > shift()) {
        minutes.value = plan.suggestedShift / 60;
        return refresh();
      }
      draw(steps, plan.pause);
    } catch (error) {
      if (own !== turn || isSent) return;
      render(list, notice("bad", error.message));
    }
    confirm.disabled = false;
    if (dialog.open && form.isConnected) timer = setTimeout(refresh, REFRESH_MS);
  }

  /** A repeat has the same shift and request id, so it moves no campaign twice. */
  async function send() {
    const reply = await call("POST", at`shows/${room}/${verb}?shift=${shift()}s&request=${request}`);
    const failed = reply.pools.filter((pool) => pool.problem);
    toast(t("{0}: {1}", name, !reply.pools.length ? t("nothing to change") : word(failed.length ? "incomplete" : "ok")));
    const again = () => send().catch((error) => toast(error.message));
    if (!failed.length) closeDialog();
    else showResult(t("Some campaigns were not changed"), failed.map(explain), h("div", null, h("button", { type: "button", onclick: again }, t("Try these again"))));
    reload();
  }

  async function onsubmit(event) {
    event.preventDefault();
    if (confirm.disabled) return;
    [isSent, confirm.disabled, minutes.readOnly] = [true, true, true];
    await send().catch((error) => {
      if (dialog.open) render(problem, notice("bad", error.message));
      else showResult(name, notice("bad", error.message));
      confirm.disabled = false;
    });
  }

  const form = h("form", { onsubmit },
    h("h2", { id: "dialog-title" }, name), list,
    h("div.field", null, h("label", { for: "shift" }, t("Shift the rest of the evening, in minutes")), minutes,
      h("small", null, t("It moves the openings and closings of the next 12 hours."), " ", zoneNote())),
    verb === "resume" && access.mayChange && note(t("This also resumes campaigns that were paused one by one. Close a wrong one first.")), problem,
    h("div.buttons", null, h("button", { type: "button", onclick: closeDialog }, t("Cancel")), confirm));
  // Resuming can open campaigns at once, so the list must be seen after a new shift.
  minutes.addEventListener("keydown", (event) => event.key === "Enter" && event.preventDefault());
  showForm(form);
  form.querySelector("button").focus();
  refresh();
}

export const brakeButtons = (room, listed) => ["pause", "resume"].map((verb) => {
  const disabled = !may(`show.${verb}`);
  return h(verb === "pause" ? "button.danger" : "button", {
    disabled, title: disabled && t("Your role or token does not allow this."), onclick: () => open(verb, room, listed),
  }, label(`show.${verb}`));
});
