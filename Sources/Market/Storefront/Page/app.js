// Chooses the page by the URL's fragment, and draws the navigation.

import { get, hasRole, isBanned, me, nameOf, setAccount, signInLink } from "./api.js";
import { empty, explain, fill, h, icon, redraw, t, toast } from "./dom.js";
import * as inbox from "./inbox.js";
import { changePlace, forgetPlaces, place, restorePlace } from "./place.js";
import { findRoute, groupLinks, isGroup, menuLinks } from "./routes.js";
import { resumePayment } from "./top-up.js";
import { finishAuthorization, isBackFromWeChat } from "./wechat.js";

const SHOP = t("Downpour Market", "Downpour 商城");

const main = document.querySelector("main");
let visit = new AbortController();
let route;
let userId = me()?.id;
// What the connection to the edge depends on.
const standing = () => `${isBanned()} ${me()?.verified} ${me()?.duplicate}`;
let knownStanding = standing();

function drawNavigation() {
  const unread = inbox.unread();
  const here = location.hash.match(/^#\/[^/?]*/)?.[0] ?? "#/";
  // A phone's tab bar has only the links with an icon.
  const link = (href, symbol, ...children) =>
    h(symbol ? "a" : "a.wide", { href, "aria-current": here === href.split("?")[0] && "page" }, symbol && icon(symbol), children);
  fill(document.getElementById("tabs"), link("#/", "home", t("Home", "首页")), link("#/live", "live", t("Live", "直播")),
    me()
      ? [
        link("#/cart", "cart", t("Cart", "购物车")), link("#/orders", null, t("Orders", "订单")),
        link("#/messages", "chat", t("Messages", "消息"), unread > 0 && h("span.count", unread)),
        link("#/account", "user", t("Account", "我的")), hasRole("operator") && link("#/manage", null, t("Operations", "运营后台")),
      ]
      : [link(signInLink(), "user", t("Sign in", "登录")), link("#/register", "gift", t("Register", "注册"))],
  ).ariaLabel = t("Main", "主导航");
  const group = hasRole("operator") && isGroup(route?.menuName) ? route.menuName : undefined;
  Object.assign(fill(document.getElementById("sections"), group ? groupLinks(group) : menuLinks("sections")),
    { className: group ? "manage" : "sections", ariaLabel: t("Sections", "频道") });
  fill(document.getElementById("pages"), group && menuLinks(group)).ariaLabel = t("Pages of this section", "二级菜单");
  document.querySelector("header").classList.toggle("manage", Boolean(group));
}

const failure = (heading, text, ...more) =>
  [h("h1", heading), empty(text), h("p.buttons", more, h("a.button", { href: "#/" }, t("Home", "回到首页")))];

const banNote = () => h("p.panel", { role: "note" },
  t(`Your account is banned: ${me().banReason}. You can still ask for refunds in `, `账号已被封禁：${me().banReason}。你仍可以在`),
  h("a", { href: "#/orders" }, t("your orders", "我的订单")), t(", send top-ups back from ", "申请退款，在"),
  h("a", { href: "#/wallet" }, t("your wallet", "我的钱包")), t(", and write to ", "将充值原路退回，或"),
  h("a", { href: "#/support" }, t("customer service", "联系客服")), t(".", "。"));

async function content(query, signal) {
  const notFound = t("Not found", "没有找到");
  if (!route) return failure(notFound, t("This page does not exist", "页面不存在"));
  if (route.audience === "operator" && !hasRole("operator")) return failure(notFound, t("This page is for operators", "此页面仅限运营人员访问"));
  try {
    return await route.draw(query, signal);
  } catch (error) {
    const isFromMarket = error.status !== undefined;
    if (!isFromMarket) console.error(error);
    if (error.status === 404) return failure(notFound, explain(error));
    // A browser does not fetch a module again that failed to load, until the page is reloaded.
    return failure(t("This page cannot be shown", "页面加载失败"), explain(error),
      h("button", { onclick: isFromMarket ? redraw : () => location.reload() }, t("Try again", "重试")));
  }
}

async function drawPage() {
  visit.abort();
  const { signal } = (visit = new AbortController());
  const [, path, parameters] = location.hash.match(/^#?([^?]*)\??(.*)$/);
  const query = Object.fromEntries(new URLSearchParams(parameters));
  route = findRoute(path);
  if (["user", "operator"].includes(route?.audience) && !me()) return location.replace(signInLink());
  if (route?.audience === "guest" && me()) return location.replace(`#${query.next ?? "/"}`);
  drawNavigation();
  main.ariaBusy = "true";
  const nodes = await content(query, signal);
  if (signal.aborted) return;
  fill(main, isBanned() && banNote(), nodes).ariaBusy = null;
  document.title = [main.querySelector("h1")?.textContent, SHOP].filter(Boolean).join(" · ");
  if (place.isShown) return;
  restorePlace();
  main.focus({ preventScroll: true });
}

function openPage() {
  for (const dialog of document.querySelectorAll("dialog.modal, dialog.sheet")) dialog.close();
  changePlace();
  drawPage();
}

addEventListener("hashchange", openPage);
addEventListener("redraw", drawPage);
// A link to the page that is shown loads it again.
addEventListener("click", ({ target }) => target.closest?.("a")?.href === location.href && redraw());
addEventListener("session", () => {
  if (me()?.id === userId && standing() === knownStanding) return drawNavigation();
  if (userId) forgetPlaces();
  [userId, knownStanding] = [me()?.id, standing()];
  inbox.followSession();
  redraw();
});

inbox.events.addEventListener("change", drawNavigation);
inbox.events.addEventListener("arrival", async ({ detail: message }) => {
  const isNotice = message.peer === "notices";
  if (isNotice && location.hash === "#/orders") redraw();
  if (/^#\/(messages|support)/.test(location.hash)) return;
  toast(isNotice ? message.text : `${await nameOf(message.peer)}: ${message.text}`);
});

fill(document.querySelector(".logo span"), SHOP);
if (!isBackFromWeChat()) {
  inbox.followSession();
  openPage();
  // An operator may have changed the account's roles since it signed in.
  const known = me() && get("/v1/me").then(setAccount, () => {});
  Promise.resolve(known).then(finishAuthorization).then(resumePayment);
}
