// Paying at a provider. The tab remembers the payment, so that its page goes on when the payer is back.

import { get, getPublic, me, newKey, post } from "./api.js";
import { action, field, fill, h, redraw, t, toast, yuan } from "./dom.js";
import { authorize, forgetOwnWeChat, isInWeChat, isOwnWeChat, requestPayment, signInMethods } from "./wechat.js";

const PENDING = "market.top-up";
const PAYER = "market.payer";
const POLL_MS = 1000;
const PAID_ATTEMPTS = 20;
const QUIET_ZONE = 4;
// An operator names the providers, usually with one of these beginnings.
const NAMES = [[/^(wechat|weixin|wx)/i, t("WeChat Pay", "微信支付")], [/^(ali|zhifubao|zfb)/i, t("Alipay", "支付宝")], [/^demo$/, t("Demo payment", "模拟支付")]];

export const unappliedText = t("This payment was taken but could not be used, so it will be returned to you.", "这笔款项已扣款但未能使用，将退还给你");
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
export const providerName = (name) => NAMES.find(([start]) => start.test(name))?.[1] ?? name;
export const allProviders = async () => (await getPublic("/v1/payment-providers")).items;
const weChatProvider = async () => isInWeChat && (await signInMethods()).wechat?.provider;

// Those at which this browser can pay. WeChat opens no other provider's page.
export async function providers() {
  const own = await weChatProvider();
  return own ? [own] : allProviders();
}

export const providerField = (names, label = t("Pay with", "支付方式")) =>
  field(label, "provider", { options: names.map((name) => [name, providerName(name)]) });

// Returns a `post` that keeps its Idempotency-Key for as long as the outcome is unknown.
export function postOnce(path) {
  let key = newKey();
  return (body) => post(path, body, { "Idempotency-Key": key }).catch((error) => {
    if ([409, 422].includes(error.status)) key = newKey();
    throw error;
  });
}

function qrCode(rows) {
  const size = rows.length + 2 * QUIET_ZONE;
  const canvas = h("canvas.qr", { width: size, height: size, role: "img", "aria-label": t("QR code", "付款二维码") });
  const context = canvas.getContext("2d");
  rows.forEach((row, y) => [...row].forEach((module, x) => module === "1" && context.fillRect(x + QUIET_ZONE, y + QUIET_ZONE, 1, 1)));
  return canvas;
}

// The orders follow the provider's report by themselves, a moment later.
async function awaitOrders(orders = []) {
  for (const id of orders) {
    for (let attempt = 0; attempt < PAID_ATTEMPTS && (await get(`/v1/orders/${id}`)).state === "reserved"; attempt++) await pause(250);
  }
}

/**
 * The user may have switched to another WeChat account, so the next payment asks who is paying.
 * @type {(error: Error) => never}
 */
function forgetPayer(error) {
  sessionStorage.removeItem(PAYER);
  forgetOwnWeChat();
  throw error;
}

// Shows a dialog until the payment ends or the user gives up, and resolves to true if it was paid.
// With `start`, it also opens the provider's page or sheet, as soon as the provider has one.
async function follow(payment, orders, { start = false } = {}) {
  const title = t(`Waiting for your payment of ${yuan(payment.amount)}`, `等待支付 ${yuan(payment.amount)}`);
  const [name, goOn, content] = [providerName(payment.provider), t("Go on paying", "继续支付"), h("div.stack")];
  const dialog = h("dialog.modal.paying", { "aria-label": title },
    h("div.stack", h("h2", title), content, h("button", { onclick: () => dialog.close() }, t("Not now", "暂不支付"))));
  const leave = () => dialog.close();
  addEventListener("hashchange", leave);
  sessionStorage.setItem(PENDING, JSON.stringify({ id: payment.id, orders, page: location.hash }));
  document.body.appendChild(dialog).showModal();
  let shown;
  while (payment.state === "pending" && dialog.open) {
    const { qr, qrRows, url, parameters } = payment;
    const way = qr ?? url ?? parameters;
    if (way !== shown) {
      const sheet = parameters && action(goOn, () => requestPayment(parameters).catch(forgetPayer), ".primary");
      fill(content, sheet, url && h("a.button.primary", { href: url }, goOn),
        qrRows && [qrCode(qrRows), h("p.muted", t(`Scan the code with ${name}.`, `请使用${name}扫码付款`))]);
      if (start && !shown && sheet) sheet.dispatchEvent(new Event("submit"));
      if (start && !shown && url) location.assign(url);
      shown = way;
    }
    await Promise.race([pause(POLL_MS), new Promise((resolve) => (dialog.onclose = resolve))]);
    payment = await get(`/v1/me/payments/${payment.id}`).catch(() => payment);
  }
  if (payment.state === "failed") toast(payment.unapplied ? unappliedText : t("The payment was not completed.", "支付未完成"));
  if (payment.state === "succeeded") await awaitOrders(orders).catch(() => {});
  sessionStorage.removeItem(PENDING);
  removeEventListener("hashchange", leave);
  dialog.close();
  dialog.remove();
  return payment.state === "succeeded";
}

// Pays `{ provider, orders, address }` or tops up `{ provider, amount }` in the way that this browser
// can, and resolves to true once it is paid. It does not redraw the page. If the browser has to
// leave, the payment goes on when it is back; the provider's report counts even if it never is.
export async function pay(what) {
  const how = { method: matchMedia("(pointer: coarse)").matches ? "h5" : "qr", return: location.origin + location.pathname + location.hash };
  if (what.provider === (await weChatProvider())) {
    Object.assign(how, { method: "jsapi", payer: sessionStorage.getItem(PAYER) ?? undefined });
    // WeChat takes a payment only with the visitor's openid, and the account may be linked to another.
    if (!how.payer && !isOwnWeChat()) return authorize("top-up.finishPayer", what).then(() => false);
  }
  const payment = await postOnce(what.orders ? "/v1/me/order-payments" : "/v1/me/payments")({ ...what, ...how });
  return follow(payment, what.orders, { start: true });
}

// A payment that has outlived its caller.
function conclude(isPaid) {
  if (!isPaid) return;
  toast(t("Paid.", "支付成功"));
  redraw();
}

export async function finishPayer(code, what) {
  sessionStorage.setItem(PAYER, (await post("/v1/wechat/payers", { code })).payer);
  conclude(await pay(what));
}

// Goes on with the payment that this tab was waiting for when it left the page.
export async function resumePayment() {
  const pending = JSON.parse(sessionStorage.getItem(PENDING));
  const payment = pending?.page === location.hash && me() && (await get(`/v1/me/payments/${pending.id}`).catch(() => null));
  if (payment) conclude(await follow(payment, pending.orders));
}
