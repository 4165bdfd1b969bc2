// Tells the viewer what happened to a request.

import { serverNow } from "./session.js";
import { $, make } from "./ui.js";

export function toast(text, kind = "") {
  $("toast").replaceChildren(make("p", { className: kind }, text));
}

export function showError({ code, message = "" }) {
  // A viewer who enters later has missed the events that announce a mute and slow mode.
  if (code === 1002) return showMute(Number(message.match(/\d+$/)?.[0] ?? serverNow() + 5000));
  if (code !== 111) return toast(`Sorry: ${message}`);
  const waitMs = message.match(/slow mode; wait (\d+)/)?.[1];
  toast(waitMs ? `Slow mode: wait ${Math.ceil(waitMs / 1000)} s` : "Not so fast");
}

let muteTimer;

export function showMute(until) {
  const leftMs = until - serverNow();
  const style = { timeStyle: "short", dateStyle: leftMs > 12 * 3_600_000 ? "medium" : undefined };
  $("muted").textContent = leftMs > 0
    ? `A moderator has muted you until ${new Date(until).toLocaleString("en", style)}` : "";
  clearTimeout(muteTimer);
  if (leftMs > 0) muteTimer = setTimeout(showMute, Math.min(leftMs, 60_000), until);
}
