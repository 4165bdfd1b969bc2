// Signing in with a phone number or with WeChat, and linking them to an account.

import { get, me, post, put, setAccount, setSession } from "./api.js";
import { codeField, guardedAction, keepConfirmation } from "./confirm.js";
import { emailField, newPasswordField } from "./credentials.js";
import { action, field, form, h, panel, redraw, t, toast } from "./dom.js";
import { authorize, canAuthorize, noteOwnWeChat, signInMethods } from "./wechat.js";

const phoneField = () => field(t("Phone number", "手机号"), "phone", { type: "tel", autocomplete: "tel", required: true });

// True if a show's rains and sales would deny this user. The account's page helps with that.
export async function mustVerify() {
  if (me()?.duplicate) return true;
  if (me()?.verified !== false || !(await signInMethods()).verifiedShows) return false;
  // The mail's link may have been opened in another browser.
  setAccount(await get("/v1/me"));
  return me()?.verified === false;
}

function enter({ confirmation, ...grant }) {
  keepConfirmation(confirmation, grant.account);
  setSession(grant);
}

export const finishSignIn = async (code) => enter(noteOwnWeChat(await post("/v1/sessions/wechat", { code })));

export const weChatSignIn = () =>
  action(t("Sign in with WeChat", "微信登录"), () => authorize("identities.finishSignIn", null, { profile: true }), ".wechat");

export const phoneSignIn = () => form("form.stack",
  async ({ name, ...values }) => enter(await post("/v1/sessions/phone", { ...values, name: name.trim() || undefined })),
  phoneField(), codeField(({ phone }) => post("/v1/phone-codes", { phone })),
  field(t("Name (optional)", "昵称（选填）"), "name", {
    autocomplete: "nickname", hint: t("A new number gets an account, with this name.", "未注册的手机号将自动创建账号，并使用此昵称"),
  }),
  h("button.primary", t("Sign in", "登录")));

function changed(grant, text = t("Linked.", "绑定成功")) {
  setSession(grant);
  toast(text);
  redraw();
}

export const finishLink = async (code, confirmation) => changed(noteOwnWeChat(await put("/v1/me/wechat", { code, confirmation })));

const linkWeChat = () => guardedAction(t("Link WeChat", "绑定微信"),
  () => h("p", t("This WeChat account can then sign in, and take withdrawals.", "绑定后，可以用当前微信登录和提现。")),
  (_, confirmation) => authorize("identities.finishLink", confirmation, { profile: true }));

const linkPhone = (label) => guardedAction(label,
  () => [phoneField(), codeField(({ phone }) => post("/v1/me/codes", { phone }))],
  async (values, confirmation) => changed(await put("/v1/me/phone", { ...values, confirmation })));

const addEmail = () => guardedAction(t("Add e-mail", "绑定邮箱"),
  () => [emailField(), codeField(({ email }) => post("/v1/me/codes", { email })), newPasswordField()],
  async (values, confirmation) => changed(await put("/v1/me/email", { ...values, confirmation })));

const unlink = (kind, label) => guardedAction(label,
  () => h("p", t("It can no longer sign in, and your other devices are signed out.", "解绑后将不能再用它登录，其他设备也需要重新登录。")),
  async (_, confirmation) => changed(await post(`/v1/me/${kind}/removal`, { confirmation }), t("Unlinked.", "已解绑")));

// Null in a shop that has only e-mail.
export function identitiesPanel({ email, phone, wechat }, methods) {
  if (!methods.phone && !methods.wechat && !phone && !wechat) return null;
  const hasSeveral = [email, phone, wechat].filter(Boolean).length > 1;
  const row = (name, value, ...buttons) =>
    h("li.spread", h("div.identity", h("h3", name), h("small", value || t("Not linked", "未绑定"))), h("div.buttons.end", buttons));
  return panel(t("Ways to sign in", "登录方式"), h("ul.list",
    (wechat || methods.wechat) && row(t("WeChat", "微信"), wechat && t("Linked", "已绑定"), wechat
      ? hasSeveral && unlink("wechat", t("Unlink WeChat", "解绑微信"))
      : canAuthorize(methods) ? linkWeChat() : h("small", t("Open this page in WeChat to link it.", "请在微信中打开本页绑定"))),
    (phone || methods.phone) && row(t("Phone number", "手机号"), phone,
      methods.phone && linkPhone(phone ? t("Change number", "更换手机号") : t("Link a number", "绑定手机号")),
      phone && hasSeveral && unlink("phone", t("Unlink the number", "解绑手机号"))),
    !email && methods.mail && row(t("E-mail", "邮箱"), "", addEmail())));
}
