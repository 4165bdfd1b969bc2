// Gets the user's token from the app.

import { DownpourError, ENDED } from "./downpour-errors.js";

const TIMEOUT_MS = 10000;
const BASE64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/** @type {(token: string) => string} A mini program has no `atob`. */
export const userOf = (token) => {
  try {
    const bits = token.split(".")[1].replace(/=/g, "")
      .replace(/./g, (digit) => BASE64.indexOf(digit).toString(2).padStart(6, "0"));
    return String(JSON.parse(String.fromCharCode(...(bits.match(/.{8}/g) || []).map((one) => parseInt(one, 2)))).sub);
  } catch (error) {
    return "";
  }
};

/** @type {(options: Types.Options, renew: boolean) => Promise<string>} */
export const fetchToken = async (options, renew) => {
  let timer, token;
  try {
    const timeout = new Promise((_, reject) => (timer = setTimeout(() => reject("no reply"), TIMEOUT_MS)));
    token = await Promise.race([options.getToken({ renew }), timeout]);
  } catch (error) {
    throw new DownpourError({ message: `getToken failed: ${(error && error.errMsg) || error}` });
  } finally {
    clearTimeout(timer);
  }
  if (typeof token !== "string") throw new DownpourError({ code: ENDED, message: "getToken must return a string" });
  // An error page in place of the token may be gone at the next attempt.
  if (token && !userOf(token)) throw new DownpourError({ message: "getToken must return a JSON web token" });
  return token.trim();
};
