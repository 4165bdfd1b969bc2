// The page inside WeChat: its web authorisation, and the sheets with which it pays and takes money.

import { getPublic, me, newKey, post, Problem } from "./api.js";
import { explain, t, toast } from "./dom.js";

const AUTHORIZATION = "market.authorization";
const OWN_WECHAT = "market.own-wechat";
const BRIDGE_MS = 5000;

export const isInWeChat = /MicroMessenger/i.test(navigator.userAgent);

let known;
export const signInMethods = async () => (known ??= await getPublic("/v1/sign-in-methods"));

// The demo's stand-in is one of these pages, and works in any browser.
export const canAuthorize = ({ wechat }) => Boolean(wechat) && (isInWeChat || wechat.authorizeURL.startsWith("#"));

/**
 * Notes that the grant's account is linked to the very WeChat that shows this page.
 * @type {<Grant extends {account: {id: number}}>(grant: Grant) => Grant}
 */
export function noteOwnWeChat(grant) {
  localStorage.setItem(OWN_WECHAT, String(grant.account.id));
  return grant;
}

/** @type {() => boolean} */
export const isOwnWeChat = () => localStorage.getItem(OWN_WECHAT) === String(me()?.id);
/** @type {() => void} */
export const forgetOwnWeChat = () => localStorage.removeItem(OWN_WECHAT);
addEventListener("session", () => me()?.wechat || forgetOwnWeChat());

const home = () => location.origin + location.pathname;
const underWay = () => JSON.parse(sessionStorage.getItem(AUTHORIZATION));

// Leaves for WeChat. Back on this page, `then`, a "module.export", gets the code and `data`.
// With `profile`, WeChat asks the user to share the nickname; otherwise it asks nothing.
// Resolves only if the user comes back with the browser's button.
export async function authorize(then, data, { profile = false } = {}) {
  const { appId, authorizeURL } = (await signInMethods()).wechat;
  const state = newKey().replace("-", "");
  sessionStorage.setItem(AUTHORIZATION, JSON.stringify({ state, then, data, page: location.hash }));
  // WeChat insists on this order.
  const query = new URLSearchParams({
    appid: appId, redirect_uri: home(), response_type: "code", scope: profile ? "snsapi_userinfo" : "snsapi_base", state,
  });
  location.assign(`${authorizeURL}?${query}#wechat_redirect`);
  await new Promise((resolve) => addEventListener("pageshow", resolve, { once: true }));
}

// Takes WeChat's code out of the address, where it would be shared, and returns true if the page is
// loading again. Only this tab knows the state, so a stranger's link can neither sign in nor link.
export function isBackFromWeChat() {
  const [query, pending] = [new URLSearchParams(location.search), underWay()];
  if (!query.has("state")) return false;
  const isOurs = pending?.state === query.get("state");
  if (isOurs) sessionStorage.setItem(AUTHORIZATION, JSON.stringify({ ...pending, code: query.get("code") }));
  // A real load, because WeChat on iOS judges a page by the address with which it was loaded.
  location.replace(home() + (isOurs ? pending.page : location.hash));
  return true;
}

export async function finishAuthorization() {
  const pending = underWay();
  if (pending?.code === undefined) return;
  sessionStorage.removeItem(AUTHORIZATION);
  if (!pending.code) return toast(t("WeChat was not authorised.", "你取消了微信授权"));
  const [module, name] = pending.then.split(".");
  await (await import(`./${module}.js`))[name](pending.code, pending.data).catch((error) => toast(explain(error)));
}

const withinMoment = (start) => new Promise((resolve) => {
  setTimeout(resolve, BRIDGE_MS);
  start(resolve);
});

// Opens one of WeChat's sheets. Its result proves nothing: only the provider's report does.
async function invoke(name, parameters) {
  if (!window.WeixinJSBridge) await withinMoment((done) => document.addEventListener("WeixinJSBridgeReady", done));
  const result = await new Promise((resolve) =>
    (window.WeixinJSBridge ? window.WeixinJSBridge.invoke(name, JSON.parse(parameters), resolve) : resolve({ err_msg: "no-bridge" })));
  if (!/:(ok|cancel)$/.test(result.err_msg)) {
    throw new Problem(0, { type: "wechat-sheet", detail: `the sheet did not open (${result.err_msg}); update WeChat, and try again` });
  }
}

export const requestPayment = (parameters) => invoke("getBrandWCPayRequest", parameters);

let configured;

async function configureSDK() {
  const [{ wechat }, signature] = await Promise.all([signInMethods(), post("/v1/wechat/signatures", { url: location.href.split("#")[0] })]);
  const policy = window.trustedTypes?.createPolicy("wechat", { createScriptURL: () => wechat.scriptURL });
  const script = Object.assign(document.createElement("script"), { src: policy?.createScriptURL("") ?? wechat.scriptURL });
  await withinMoment((done) => document.head.append(Object.assign(script, { onload: done, onerror: done })));
  window.wx.config({ ...signature, jsApiList: ["requestMerchantTransfer"] });
  await withinMoment(window.wx.ready);
}

// WeChat's guide configures the JS-SDK first. If that fails, the sheet is still worth a try.
export async function requestTransfer(parameters) {
  await (configured ??= configureSDK()).catch(() => (configured = undefined));
  await invoke("requestMerchantTransfer", parameters).catch((error) => {
    throw isOwnWeChat() ? error : new Problem(0, { type: "wechat-payee", detail: "the sheet did not open; accept it in the WeChat account that is linked" });
  });
}
