// The state of a host's stream to the shop's own server, and the dialog with its key.

import { config, get, post } from "./api.js";
import { action, confirmedAction, field, fill, h, poll, t, toast } from "./dom.js";
import { openDialog } from "./studio-parts.js";

const POLL_MS = 2000;

function copyable(label, name, value, type) {
  const element = field(label, name, { value, type, readonly: true, autocomplete: "off" });
  const input = element.querySelector("input");
  const onclick = async () => {
    try {
      await navigator.clipboard.writeText(value);
      toast(t("Copied", "已复制"));
    } catch {
      // A page on plain HTTP has no clipboard.
      input.type = "text";
      input.select();
    }
  };
  return h("div.inline", element, h("button", { type: "button", "aria-label": t(`Copy: ${label}`, `复制${label}`), onclick }, t("Copy", "复制")));
}

function describe({ key, state, isServerReachable, isServerFull }, show) {
  if (!isServerReachable) return t("The streaming server does not reply. Please tell customer service.", "推流服务器暂时连不上，请联系客服。");
  if (!key) return t("Get a key to send your picture from OBS.", "获取推流码后，就可以用 OBS 推流了。");
  if (isServerFull && show.state !== "live") return t("The server has no room for a rehearsal now. Shows that are live come first.", "推流名额已满，暂时不能彩排；已开播的直播优先使用名额。");
  if (isServerFull) return t("The server takes no further stream now. Stop your other streams, or try later.", "推流名额已满，请先停止你的其他推流，或稍后再试。");
  if (state === "waiting") return t("Waiting for OBS. Press Start Streaming there.", "等待推流，请在 OBS 里点击「开始直播」。");
  if (state === "stalled") return t("Your stream has stopped. Check OBS and your network.", "推流已中断，请检查 OBS 和网络。");
  if (show.streamURL) return t("Your stream arrives, but viewers get the stream URL that you entered. Clear it to use this one.", "推流正常，但观众看到的是你填写的播放地址，清空它才会使用这路推流。");
  return show.state === "live" ? t("Your stream arrives.", "推流正常。") : t("Your stream arrives. Viewers see it when you go live.", "推流正常，开始直播后观众才能看到。");
}

// Resolves to nothing if the shop has no streaming server. `stage` is the studio's monitor.
export async function streamStatus(show, stage, signal) {
  if (!(await config()).streams) return undefined;
  const path = `/v1/me/shows/${show.id}/stream`;
  const [status, button, details] = [h("p", { id: "stream-status", role: "status" }), h("span.key"), h("div.stack")];
  const element = h("div.spread.stream-status", status, button);
  const showKey = () => openDialog(t("Stream", "推流"), details);
  let shownKey = null;
  let version = 0;

  async function update(request = get) {
    const own = ++version;
    const ingest = await request(path);
    if (own !== version) return;
    const text = describe(ingest, show);
    if (status.textContent !== text) fill(status, text);
    const hasNoPicture = !ingest.isServerReachable || ingest.isServerFull || ["waiting", "stalled"].includes(ingest.state);
    element.classList.toggle("alarm", Boolean(show.state === "live" && !show.streamURL && ingest.key && hasNoPicture));
    // A show has no room before it is live, so the monitor is told from here.
    stage.emit("stream", ingest);
    if (ingest.key === shownKey) return;
    if (shownKey !== null) stage.emit("show");
    shownKey = ingest.key;
    fill(button, ingest.key ? h("button", { onclick: showKey }, t("Show the key", "查看推流码")) : action(t("Get a stream key", "获取推流码"), () => update(post).then(showKey)));
    fill(details, ingest.key && [
      // The key is hidden, because a host may be streaming this very screen.
      copyable(t("Server", "服务器"), "server", ingest.server, "text"), copyable(t("Stream key", "推流码"), "key", ingest.key, "password"),
      h("small", t("In OBS, enter both under Settings, Stream, Custom. Under Output, Advanced, choose H.264 and a keyframe interval of 1 s.",
        "在 OBS 的「设置 → 直播」里选择「自定义」，填入以上两项；在「输出 → 高级」里选择 H.264 编码，关键帧间隔设为 1 秒。")),
      confirmedAction(t("Replace the key", "重置推流码"), t("A stream with the present key stops at once.", "旧的推流码会立即失效，正在进行的推流会断开。"), () => update(post)),
    ]);
  }

  await update();
  poll(POLL_MS, update, signal);
  return element;
}
