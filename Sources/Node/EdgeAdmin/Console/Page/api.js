// The admin API of the node that served this page. The token stays in this tab's sessionStorage.

const TOKEN_KEY = "downpour-token";
const TIMEOUT_MS = 15_000;

/** The reply of `GET /v1/access`; empty until the node has accepted the token. */
export const access = {};

export class Problem extends Error {
  /** `status` is 0 if no reply arrived. */
  constructor(status, detail) {
    super(detail);
    this.status = status;
  }
}

export const hasToken = () => sessionStorage.getItem(TOKEN_KEY) !== null;
export const keepToken = (token) => sessionStorage.setItem(TOKEN_KEY, token);
export const forgetToken = () => sessionStorage.removeItem(TOKEN_KEY);

async function call(method, path, body) {
  const headers = {};
  if (hasToken()) headers.Authorization = `Bearer ${sessionStorage.getItem(TOKEN_KEY)}`;
  if (method !== "GET") headers["X-Actor"] = "console";
  if (body) headers["Content-Type"] = "application/json";
  let response;
  try {
    response = await fetch(`v1/${path}`, {
      method, headers, body: body && JSON.stringify(body), cache: "no-store",
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
  } catch {
    const advice = method === "GET"
      ? "Check that it runs, or open the console of another node."
      : "The change may have been made; check before you repeat it.";
    throw new Problem(0, `The node at ${location.host} does not reply. ${advice}`);
  }
  const reply = await response.json().catch(() => null);
  if (response.ok && reply) return reply;
  throw new Problem(response.status, reply?.detail ?? `The node replied ${response.status} without details.`);
}

export const get = (path) => call("GET", path);
export const post = (path, body) => call("POST", path, body);

/** Like `get`, but a 404 gives null. */
export const getIfAny = (path) => get(path).catch((problem) => {
  if (problem.status === 404) return null;
  throw problem;
});
