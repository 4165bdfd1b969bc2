// Short codes, and the proof that a withdrawal, a deletion or a new way to sign in needs.

import { me, post, Problem } from "./api.js";
import { passwordField } from "./credentials.js";
import { action, confirmDialog, field, fill, h, redraw, showError, t, toast } from "./dom.js";
import { authorize, canAuthorize, signInMethods } from "./wechat.js";

const KEPT = "market.confirmation";
// A confirmation lasts five minutes, and the user still has a form to fill in.
const FRESH_MS = 180_000;

// A field for a code, with a button that calls `send(values)` for one.
export function codeField(send, name = "code", label = t("Code", "验证码")) {
  const ready = t("Send a code", "获取验证码");
  const button = h("button", { type: "button" }, ready);
  const input = field(label, name, { inputmode: "numeric", autocomplete: "one-time-code", required: true });
  const countDown = (untilMs) => {
    const seconds = Math.ceil((untilMs - Date.now()) / 1000);
    fill(button, seconds > 0 ? t(`Again in ${seconds} s`, `${seconds} 秒后重发`) : ready).disabled = seconds > 0;
    if (seconds > 0 && button.isConnected) setTimeout(countDown, 1000, untilMs);
  };
  button.onclick = async () => {
    for (const error of button.form.querySelectorAll(".error")) fill(error);
    button.disabled = true;
    try {
      const { retryAfter, code } = await send(Object.fromEntries(new FormData(button.form)));
      countDown(Date.now() + retryAfter * 1000);
      // The demo sends nothing, and replies with the code.
      if (code) input.querySelector("input").value = code;
      input.querySelector("input").focus();
    } catch (error) {
      button.disabled = false;
      showError(button.form, error);
    }
  };
  return h("div.inline.code", input, button);
}

export const keepConfirmation = (confirmation, account = me()) =>
  sessionStorage.setItem(KEPT, JSON.stringify({ confirmation, account: account.id, at: Date.now() }));

function kept() {
  const { confirmation, account, at } = JSON.parse(sessionStorage.getItem(KEPT)) ?? {};
  return account === me().id && Date.now() - at < FRESH_MS ? confirmation : undefined;
}

const confirmWith = async (proof) => (await post("/v1/me/confirmations", proof)).confirmation;

// The label of the button whose dialog opens by itself, because the user has been to WeChat for it.
let resumed;

export async function finishConfirmation(wechatCode, label) {
  keepConfirmation(await confirmWith({ wechatCode }));
  resumed = label;
  redraw();
}

// The field that asks for the proof, and the step that turns its value into a confirmation.
function question() {
  const { email, phone } = me();
  let confirmation = kept();
  if (confirmation) return [null, () => confirmation];
  if (email) return [passwordField(t("Password", "登录密码")), ({ password }) => confirmWith({ password })];
  if (!phone) throw new Problem(0, { type: "open-in-wechat", detail: "open this page in WeChat to confirm that it is you" });
  // The code works once, and the rest of the form may need correcting.
  const redeem = async ({ ownCode: code }) =>
    (confirmation ??= await confirmWith({ code }).catch((error) => Promise.reject(Object.assign(error, { field: "ownCode" }))));
  return [codeField(() => post("/v1/me/codes", {}), "ownCode", t(`Code sent to ${phone}`, `${phone} 收到的验证码`)), redeem];
}

// Like `confirmedAction`, but `run(values, confirmation)` also gets the proof. `content()` makes the fields.
export function guardedAction(label, content, run, style) {
  const open = async () => {
    if (!kept() && !me().email && me().wechat && canAuthorize(await signInMethods())) return authorize("confirm.finishConfirmation", label);
    const [ask, confirm] = question();
    return confirmDialog(label, [content(), ask], t("Confirm", "确定"), async ({ password, ownCode, ...values }) => {
      const confirmation = await confirm({ password, ownCode });
      sessionStorage.removeItem(KEPT);
      await run(values, confirmation);
    });
  };
  if (resumed === label) {
    resumed = undefined;
    open().catch((error) => toast(error.message));
  }
  return action(label, open, style);
}
