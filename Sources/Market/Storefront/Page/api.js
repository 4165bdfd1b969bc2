// Calls to the market's API, and the session, which all tabs of a browser share.

import { t } from "./text.js";

const SESSION = "market.session";
const PRIVATE = /^market\.(session$|inbox\.|returnAddress\.)/;
const TIMEOUT_MS = 20_000;
const UPLOAD_TIMEOUT_MS = 120_000;
const REFRESH_EARLY_MS = 60_000;
const REFRESH_AGAIN_MS = 30_000;
const MAX_NAMES = 500;

export class Problem extends Error {
  constructor(status, { detail = `the market replied with status ${status}`, field, type, line, reason } = {}) {
    super(detail);
    this.status = status;
    this.field = field;
    this.line = line;
    this.reason = reason;
    this.kind = type?.split(":").at(-1);
  }
}

export function stored(key) {
  try {
    return JSON.parse(localStorage.getItem(key));
  } catch {
    return null;
  }
}

export const me = () => stored(SESSION)?.account;
export const isBanned = () => me()?.state === "banned";
export const hasRole = (role) => me()?.roles.includes(role) ?? false;

// Stores the reply of a registration, a sign-in or a refresh. Null signs out, and removes what
// the next user of this browser must not read.
export function setSession(grant) {
  const expiresAt = Date.now() + grant?.expiresIn * 1000;
  if (grant) localStorage.setItem(SESSION, JSON.stringify({ ...grant, expiresAt }));
  else for (const key of Object.keys(localStorage)) if (PRIVATE.test(key)) localStorage.removeItem(key);
  dispatchEvent(new Event("session"));
}

addEventListener("storage", ({ key }) => {
  if (key === SESSION || key === null) dispatchEvent(new Event("session"));
});

export function setAccount(account) {
  const session = stored(SESSION);
  if (session?.account.id !== account.id) return;
  // The edge learns from the token that an account is verified, so the next call renews it.
  const expiresAt = ["verified", "duplicate"].every((key) => session.account[key] === account[key]) ? session.expiresAt : 0;
  localStorage.setItem(SESSION, JSON.stringify({ ...session, account, expiresAt }));
  dispatchEvent(new Event("session"));
}

async function send(method, path, body, headers = {}, isRaw = false) {
  const isFile = body instanceof Blob;
  let response;
  try {
    response = await fetch(path, {
      method,
      headers: body ? { "Content-Type": isFile ? body.type : "application/json", ...headers } : headers,
      body: isFile ? body : body && JSON.stringify(body),
      signal: AbortSignal.timeout(isFile || isRaw ? UPLOAD_TIMEOUT_MS : TIMEOUT_MS),
    });
  } catch {
    throw new Problem(0, { type: "offline", detail: "the market cannot be reached; try again" });
  }
  if (!response.ok) throw new Problem(response.status, await response.json().catch(() => ({ type: "unavailable" })));
  if (isRaw) return response;
  return response.headers.get("Content-Type")?.includes("json") ? response.json() : null;
}

let refreshing;
let refreshTimer;

function refresh() {
  const refreshToken = stored(SESSION)?.refreshToken;
  if (!refreshToken) return undefined;
  const replace = (grant) => stored(SESSION)?.refreshToken === refreshToken && setSession(grant);
  refreshing ??= send("POST", "/v1/sessions/refresh", { refreshToken })
    .then(replace, async (error) => {
      if (error.status !== 401) {
        // Only the reply may be lost, and the market repeats that for just a few minutes.
        clearTimeout(refreshTimer);
        refreshTimer = setTimeout(() => stored(SESSION)?.refreshToken === refreshToken && refresh().catch(() => {}), REFRESH_AGAIN_MS);
        throw error;
      }
      // Another tab may have used the token, and be about to store the next.
      await new Promise((resolve) => setTimeout(resolve, 1000));
      replace(null);
    })
    .finally(() => (refreshing = undefined));
  return refreshing;
}

// Returns a token that has time left, or undefined for a guest.
export async function accessToken({ renew = false } = {}) {
  if (renew || stored(SESSION)?.expiresAt < Date.now() + REFRESH_EARLY_MS) await refresh();
  return stored(SESSION)?.accessToken;
}

async function call(method, path, body, headers, isRaw) {
  const attempt = (token) =>
    send(method, path, body, token ? { ...headers, Authorization: `Bearer ${token}` } : headers, isRaw);
  const token = await accessToken();
  try {
    return await attempt(token);
  } catch (error) {
    if (error.status !== 401 || !token) throw error;
    return attempt(await accessToken({ renew: true }));
  }
}

// Leaves out parameters without a value.
export function withQuery(path, parameters = {}) {
  const given = Object.entries(parameters).filter(([, value]) => (value ?? "") !== "");
  return given.length ? `${path}${path.includes("?") ? "&" : "?"}${new URLSearchParams(given)}` : path;
}

export const get = (path, parameters) => call("GET", withQuery(path, parameters));
// Resolves to the Response, for a file that only this user may see.
export const getFile = (path, parameters) => call("GET", withQuery(path, parameters), undefined, undefined, true);
// Sends no token, which spares the database the look-up of the account.
export const getPublic = (path, parameters) => send("GET", withQuery(path, parameters));
export const post = (path, body, headers) => call("POST", path, body, headers);
export const put = (path, body, headers) => call("PUT", path, body, headers);
export const remove = (path, body) => call("DELETE", path, body);

// The items of all pages of a short list. `read` is `get` or `getPublic`.
export async function everyPage(read, path, parameters) {
  const { items, next } = await read(path, { ...parameters, limit: 100 });
  return next ? [...items, ...(await everyPage(read, path, { ...parameters, cursor: next }))] : items;
}

// The link returns to the present page after the sign-in.
export const signInLink = () =>
  withQuery("#/sign-in", { next: /^#\/(sign-in|register)/.test(location.hash) ? "" : location.hash.slice(1) });

export async function signOut() {
  const refreshToken = stored(SESSION)?.refreshToken;
  // The browser forgets the session even if the market cannot be told.
  await send("POST", "/v1/sessions/end", { refreshToken }).catch(() => {});
  setSession(null);
}

// `crypto.randomUUID` is missing on pages that are served over plain HTTP.
export const newKey = () => crypto.getRandomValues(new BigUint64Array(2)).join("-");

// False in a shop that shows no cars, coupons or weekly offers.
export const hasCars = "cars" in document.documentElement.dataset;

let settings;
export const config = async () => (settings ??= await send("GET", "/v1/config"));

const names = new Map();

export function nameOf(id) {
  id = String(id);
  if (names.size >= MAX_NAMES) names.clear();
  if (!names.has(id)) {
    const reply = get(`/v1/accounts/${encodeURIComponent(id)}/name`);
    names.set(id, reply.then(({ name }) => name, (error) => {
      if (error.status !== 404) names.delete(id);
      return t(`User ${id}`, `用户 ${id}`);
    }));
  }
  return names.get(id);
}
