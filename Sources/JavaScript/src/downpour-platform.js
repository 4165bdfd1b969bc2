// What differs between a browser and a WeChat mini program.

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

/** @returns {Types.Platform} */
function miniProgram() {
  let isHidden = false;
  return {
    connect(url, { onOpen, onText, onClose }) {
      // A close may not follow an error.
      const fail = (/** @type {Types.Fields} */ { errMsg }) => setTimeout(() => onClose({ reason: errMsg }));
      const task = wx.connectSocket({ url, tcpNoDelay: true, perMessageDeflate: true, fail });
      let isClosed = false;
      const close = () => {
        isClosed = true;
        task.close({ fail: ignore });
      };
      // Closing can fail before the socket is open.
      task.onOpen(() => (isClosed ? close() : onOpen()));
      task.onMessage((/** @type {Types.Fields} */ { data }) => onText(data));
      task.onClose(onClose);
      task.onError(fail);
      return { send: (data) => task.send({ data, fail }), close };
    },
    fetch: (url, { method, headers, body }, timeout) => new Promise((resolve, reject) => wx.request({
      url, method, header: headers, data: body, timeout, dataType: "text",
      success: (/** @type {Types.Fields} */ { statusCode, data, header }) =>
        resolve({ status: statusCode, text: data, retryAfter: header["Retry-After"] || header["retry-after"] }),
      fail: (/** @type {Types.Fields} */ { errMsg }) => reject(new Error(errMsg)),
    })),
    load: (key) => wx.getStorageSync(key),
    save: (key, value) => wx.setStorageSync(key, value),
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
      handlers.forEach(([type, handler]) => wx[`on${type}`](handler));
      return () => handlers.forEach(([type, handler]) => wx[`off${type}`](handler));
    },
  };
}

// A page inside WeChat may have a `wx` too, without sockets.
export const detectPlatform = () => (typeof wx === "object" && wx.connectSocket ? miniProgram() : browser());
