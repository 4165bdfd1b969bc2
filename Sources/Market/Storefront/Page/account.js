// Registration, signing in and out, and the account's page.

import { config, get, hasCars, post, remove, setAccount, setSession, signOut, withQuery } from "./api.js";
import { guardedAction } from "./confirm.js";
import { askToVerify, changePassword, emailField, narrowPage, newPasswordField, passwordField, verificationPanel } from "./credentials.js";
import { action, badge, day, empty, facts, field, form, h, panel, t, toast, yuan } from "./dom.js";
import { identitiesPanel, phoneSignIn, weChatSignIn } from "./identities.js";
import { menu } from "./routes.js";
import { canAuthorize, signInMethods } from "./wechat.js";

const ROLES = { buyer: t("buyer", "买家"), seller: t("seller", "卖家"), operator: t("operator", "运营") };
const COUPON_STATES = {
  available: t("available", "购车可用"), reserved: t("reserved", "订单占用中"), used: t("used", "已使用"), expired: t("expired", "已过期"),
};

export const roleNames = (roles) => roles.map((role) => ROLES[role]).join(t(", ", "、"));

// `query.by` is "phone" or "email". The demo starts with e-mail, because it prints such sign-ins.
async function entrance(title, query, submit, fields, ...footer) {
  const [methods, { playMoney }] = await Promise.all([signInMethods(), config()]);
  const by = methods.phone ? query.by ?? (playMoney ? "email" : "phone") : "email";
  const tab = (key, label) => h("a", { href: withQuery(location.hash.split("?")[0], { next: query.next, by: key }), "aria-current": key === by && "page" }, label);
  return narrowPage(title, canAuthorize(methods) && weChatSignIn(),
    methods.phone && h("div.chips", tab("phone", t("By phone", "手机验证码")), tab("email", t("By e-mail", "邮箱密码"))),
    by === "phone" ? phoneSignIn() : [form("form.stack", submit, fields, h("button.primary", title)), footer]);
}

export const signIn = (_, { next, by }) => entrance(t("Sign in", "登录"), { next, by },
  async (values) => setSession(await post("/v1/sessions", values)), [emailField(), passwordField()],
  h("p", h("a", { href: "#/reset" }, t("Forgot your password?", "忘记密码？"))),
  h("p", t("New here? ", "还没有账号？"), h("a", { href: withQuery("#/register", { next, by }) }, t("Register", "注册")), hasCars && t(" and get a coupon for a car.", "即送购车券")));

async function signUp(values) {
  const grant = await post("/v1/accounts", values);
  // If this fails, the account's page offers it again.
  const isVerified = await askToVerify({ Authorization: `Bearer ${grant.accessToken}` }).catch(() => false);
  // The edge learns from the token that an account is verified.
  setSession(isVerified ? await post("/v1/sessions/refresh", { refreshToken: grant.refreshToken }) : grant);
}

export const register = (_, { next, by }) => entrance(t("Register", "注册"), { next, by }, signUp,
  [
    field(t("Name", "昵称"), "name", { autocomplete: "nickname", required: true, hint: t("Other users see it.", "其他用户可以看到") }),
    emailField(), newPasswordField(t("Password", "密码"), "password"),
  ],
  h("p", t("Registered already? ", "已有账号？"), h("a", { href: withQuery("#/sign-in", { next, by }) }, t("Sign in", "登录"))));

const coupon = ({ amount, expiresAt, state, maxRate }) =>
  [t(`${yuan(amount)} until ${day(expiresAt)}, for cars only`, `${yuan(amount)} 购车券，${day(expiresAt)}到期`)
    + (maxRate === undefined ? "" : t(`, and at most ${maxRate / 100}% of the deposit`, `，最多抵扣定金的 ${maxRate / 100}%`)), badge(state, COUPON_STATES[state])];

const deleteAccount = () => guardedAction(t("Delete account", "注销账号"),
  () => [
    h("p", t("Your profile, comments and coupons are deleted for good. Withdraw your money and finish your orders first.",
      "注销后，个人资料、评论和优惠券将被删除，且无法恢复。请先提现，并处理完所有订单。")),
    field(t("If money is left", "如果还有余额"), "forfeit", {
      options: [["", t("Do not give it up", "不放弃")], ["yes", t("Give it up, if it is at most ¥100", "自愿放弃（限 100 元以内）")]],
    }),
  ],
  async ({ forfeit }, confirmation) => {
    await post("/v1/me/deletion", { confirmation, forfeit: forfeit ? true : undefined });
    setSession(null);
    toast(t("Your account is deleted.", "账号已注销"));
  });

export async function account() {
  const [user, methods, coupons] = await Promise.all([get("/v1/me"), signInMethods(), get("/v1/me/coupons")]);
  setAccount(user);
  return [
    h("h1", t("Account", "我的")),
    h("div.sidebar-right",
      h("div.stack", menu("account"), user.email && !user.emailVerified && verificationPanel(), identitiesPanel(user, methods),
        hasCars && panel(t("Coupons", "优惠券"), coupons.items.length ? facts(coupons.items.map(coupon)) : empty(t("You have no coupons.", "暂无优惠券")))),
      panel(t("Profile", "账号与安全"), h("div.stack",
        facts([[t("Name", "昵称"), user.name], user.email && [t("E-mail", "邮箱"), user.email], [t("Roles", "身份"), roleNames(user.roles)]]),
        h("div.buttons", action(t("Sign out", "退出登录"), signOut),
          action(t("Sign out everywhere", "退出所有设备"), () => remove("/v1/me/sessions").then(() => setSession(null))),
          user.email && changePassword(), deleteAccount())))),
  ];
}
