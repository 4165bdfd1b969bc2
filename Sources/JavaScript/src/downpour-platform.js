// What differs between a browser and the mini programs of WeChat, Douyin and uni-app.

import { ignore } from "./downpour-errors.js";

/** @returns {Types.Platform} */
const browser = () => ({
  connect(url, { onOpen, onText, onClose }) {
    const socket = new WebSocket(url);
    socket.onopen = onOpen;
    socket.onmessage = ({ data }) => onText(data);
    socket.onclose = onClose;
    return socket;
  },
  async fetch(url, request, timeoutMs) {
    const controller = new AbortController();
    const timer = setTimeout(() => controller.abort(), timeoutMs);
    try {
      const reply = await fetch(url, { ...request, signal: controller.signal });
      return { status: reply.status, text: await reply.text(), retryAfter: reply.headers.get("retry-after") };
    } finally {
      clearTimeout(timer);
    }
  },
  load: (key) => sessionStorage.getItem(key),
  save: (key, value) => sessionStorage.setItem(key, value),
  isHidden: () => typeof document === "object" && document.hidden,
  watch(onWake) {
    if (typeof document !== "object") return ignore;
    const types = ["online", "visibilitychange"];
    types.forEach((type) => addEventListener(type, onWake));
    return () => types.forEach((type) => removeEventListener(type, onWake));
  },
});

/** @type {(api: any, dataType: string) => Types.Platform} `dataType` keeps a reply from being parsed. */
function miniProgram(api, dataType) {
  let isHidden = false;
  return {
    connect(url, { onOpen, onText, onClose }) {
      // A close may not follow an error.
      const fail = (/** @type {Types.Fields} */ { errMsg }) => setTimeout(() => onClose({ reason: errMsg }));
      // uni-app returns a task only if it gets a callback, and on Alipay only with `multiple`.
      const task = api.connectSocket({ url, multiple: true, tcpNoDelay: true, perMessageDeflate: true, fail });
      let isClosed = false;
      const close = () => {
        isClosed = true;
        task.close({ fail: ignore });
      };
      // Closing can fail before the socket is open.
      task.onOpen(() => (isClosed ? close() : onOpen()));
      // uni-app passes on Alipay's message as it is, which is one level deeper.
      task.onMessage((/** @type {Types.Fields} */ { data }) => onText(typeof data === "string" ? data : data.data));
      task.onClose(onClose);
      task.onError(fail);
      return { send: (data) => task.send({ data, fail }), close };
    },
    fetch: (url, { method, headers, body }, timeout) => new Promise((resolve, reject) => api.request({
      url, method, header: headers, data: body, timeout, dataType,
      success: (/** @type {Types.Fields} */ { statusCode, data, header }) =>
        resolve({ status: statusCode, text: data, retryAfter: header["Retry-After"] || header["retry-after"] }),
      fail: (/** @type {Types.Fields} */ { errMsg }) => reject(new Error(errMsg)),
    })),
    load: (key) => api.getStorageSync(key),
    save: (key, value) => api.setStorageSync(key, value),
    isHidden: () => isHidden,
    watch(onWake) {
      const handlers = Object.entries({
        AppHide() {
          isHidden = true;
        },
        AppShow() {
          isHidden = false;
          onWake();
        },
        NetworkStatusChange: onWake,
      });
      // Not every runtime has all of these.
      handlers.forEach(([type, handler]) => api[`on${type}`] && api[`on${type}`](handler));
      return () => handlers.forEach(([type, handler]) => api[`off${type}`] && api[`off${type}`](handler));
    },
  };
}

// A page inside these apps may have their globals too, without sockets. uni-app's web build is a browser.
export function detectPlatform() {
  if (typeof tt === "object" && tt.connectSocket) return miniProgram(tt, "string");
  if (typeof wx === "object" && wx.connectSocket) return miniProgram(wx, "text");
  if (typeof uni === "object" && typeof document !== "object") return miniProgram(uni, "text");
  return browser();
}
