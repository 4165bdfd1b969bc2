// A show's room: the stage of the viewer's page, with the host's stream and the shop's sales.

import { get, getPublic, me, put, remove, signInLink } from "./api.js";
import { explain, fill, go, h, poll, shield, t, time, toast } from "./dom.js";
import { mustVerify } from "./identities.js";
import { connection, events } from "./inbox.js";
import { addPlayer } from "./player.js";
import { showShop } from "./show-shop.js";
import { Stage } from "./stage.js";
import { addChat } from "./stage-chat.js";
import { addGifts } from "./stage-gifts.js";
import { addRains } from "./stage-rain.js";
import { addSales } from "./stage-sales.js";
import { showTopUp } from "./top-up-sheet.js";

const CACHE_MS = 600;
const GUEST_POLL_MS = 10_000;
const MONEY_NOTICES = /^(top-up\.|order\.(cancelled|(seller_)?refunded))/;

const signIn = () => (me() ? toast(t("This market has no live rooms.", "本站未开通直播互动")) : go(signInLink()));

function followButton(host) {
  const path = `/v1/me/follows/${host}`;
  const button = h("button.follow");
  const draw = ({ following }) => (fill(button, following ? t("Following", "已关注") : t("Follow", "关注")).ariaPressed = String(following));
  let isTouched = false;
  button.onclick = (event) => {
    if (!me()) return signIn();
    shield(event);
    isTouched = true;
    const following = button.ariaPressed !== "true";
    return (following ? put : remove)(path).then(() => draw({ following }), (error) => toast(explain(error)));
  };
  draw({ following: false });
  if (me()) get(path).then((state) => isTouched || draw(state), () => {});
  return button;
}

function addShow(stage, first, read) {
  const notice = h("p", { id: "notice", role: "status" });
  const play = addPlayer(stage);
  stage.shelf.before(notice);
  let shown;
  let pinVersion = -1;
  // A cached show may be older than the room's last event.
  const pin = (state) => {
    if (!(state.pinVersion > pinVersion)) return;
    pinVersion = state.pinVersion;
    stage.emit(":pin", state.pinnedSale);
  };
  stage.on("show.pin", pin);
  const draw = (show) => {
    shown = show;
    pin(show);
    fill(stage.title, h("a", { href: `#/sellers/${show.host}` }, show.hostName));
    fill(stage.avatar, [...show.hostName][0]);
    fill(notice, {
      scheduled: [h("b", show.title), h("br"), t(`Starts ${time(show.startsAt)}`, `${time(show.startsAt)} 开播`)],
      ended: t("The show has ended", "直播已结束"),
    }[show.state]);
    play(show);
  };
  // The market's reply may be cached, and the viewers should not all ask at the same moment.
  const reload = (delayMs = CACHE_MS) =>
    setTimeout(() => stage.signal.aborted || read().then(draw, () => reload(GUEST_POLL_MS)), delayMs * (1 + Math.random()));
  // The show may have changed before the subscription began.
  for (const type of ["show", ":joined"]) stage.on(type, () => reload());
  stage.on("room", ({ state }) => {
    if ((state === "live") === (shown.state === "live")) return;
    reload();
    // The market learns later of a room that was closed on the edge.
    if (state === "closed") reload(GUEST_POLL_MS);
  });
  if (!stage.client) poll(GUEST_POLL_MS, () => read().then(draw), stage.signal);
  draw(first);
  stage.emit(":note", t(`Welcome to ${first.title}. Pay only through your orders.`, `欢迎来到「${first.title}」。请理性消费，不要私下转账。`));
}

async function addVerificationNote(stage) {
  if (!(await mustVerify().catch(() => false))) return;
  stage.nav.after(h("a", { id: "verify", href: "#/account" },
    h("span", me()?.duplicate
      ? t("Another account has used your mailbox, number or WeChat, so this one cannot win or buy here yet.", "你的邮箱、手机号或微信近期用于其他账号，本账号暂不能抢红包、买商品")
      : t("Red packets and sales are for verified accounts.", "验证账号后才能抢红包、买商品")), h("b", t("Verify", "去验证"))));
}

// The edge has no event for a balance, so the shop says when it has moved the viewer's money.
function addWallet(stage) {
  addGifts(stage, { topUp: () => showTopUp(() => stage.emit(":credited", 1)).catch((error) => toast(explain(error))) });
  events.addEventListener("arrival", ({ detail }) => MONEY_NOTICES.test(detail.type) && stage.emit(":balance"), { signal: stage.signal });
}

// `read()` fetches the show again. The stage has its own styles, so it lives in a shadow root.
export async function showStage(show, read, signal) {
  const stage = new Stage({ client: await connection(), id: show.room, user: String(me()?.id), name: me()?.name, signal });
  if (stage.client) {
    addChat(stage, { write: (user) => go(`#/messages/${encodeURIComponent(user)}`) });
    addRains(stage);
    addVerificationNote(stage);
    events.addEventListener("arrival", ({ detail }) => detail.win && stage.emit(":won", detail.win), { signal });
    addWallet(stage);
  } else {
    stage.composer.prepend(h("input", { id: "text", type: "button", value: t("Sign in to chat and grab", "登录后聊天、抢红包"), onclick: signIn }));
  }
  addSales(stage, showShop(stage, signIn));
  addShow(stage, show, read);
  stage.element.hidden = true;
  const onload = () => {
    stage.element.hidden = false;
    stage.enter();
  };
  const frame = h("div.stage-frame");
  frame.attachShadow({ mode: "open" }).append(h("link", { rel: "stylesheet", href: "/store/stage.css", onload }), stage.element);
  return { stage, frame };
}

export async function show(id, _, signal) {
  const read = () => getPublic(`/v1/shows/${id}`);
  const first = await read();
  const { stage, frame } = await showStage(first, read, signal);
  stage.hostCard.append(first.host === me()?.id
    ? h("button.follow", { onclick: () => go(`#/studio/${id}`) }, t("Studio", "中控台")) : followButton(first.host));
  stage.header.append(h("a.leave", { href: "#/live", "aria-label": t("Leave the show", "退出直播间") }, "×"));
  return [h("h1", { hidden: true }, first.title), h("div.theatre", frame)];
}
