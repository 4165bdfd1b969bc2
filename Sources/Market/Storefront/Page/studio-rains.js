// A show's rains: the dialog that starts one, and the progress and result of the latest.

import { get, newKey, post, stored } from "./api.js";
import { action, badge, confirmDialog, empty, fen, field, fill, h, integer, moneyField, number, numberField, poll, t, when, yuan } from "./dom.js";
import { DRAW_SECONDS, FIRST_COME, countdownField, length, meter, onChange, toolPanel } from "./studio-parts.js";
import { minutes, nameOf } from "./ui.js";

const POLL_MS = 1000;
const KEPT_RESULTS = 2;
// The list of winners comes from the store, which lags, so it is read this many times.
const WINNER_READS = 4;
const DAY_MS = 86_400_000;
const FIRST_TERMS = { amount: "88", count: "30", countdown: "30", mode: "" };
// The edge forgets a closed rain's room, so the browser keeps the ids for a reloaded page.
const MEMORY = "market.studio.rains";

// A value is the seconds of a round and the number of rounds.
const modeField = (value) => field(t("Who wins", "玩法"), "mode", {
  value, options: [FIRST_COME,
    ...DRAW_SECONDS.map((seconds) => [`${seconds} 1`, t(`Lucky bag, drawn after ${length(seconds)}`, `福袋，${length(seconds)}后开奖`)]),
    ...[[5, 3], [10, 6]].map(([seconds, waves]) => [`${seconds} ${waves}`, t(`${waves} waves of ${seconds} s, each drawn`, `分 ${waves} 波抽奖，每波 ${seconds} 秒`)])],
});

function describeCost({ amount, mode }) {
  const sum = fen(amount) > 0 ? yuan(fen(amount)) : t("The total", "总金额");
  return [t("", "将从钱包余额扣除 "), h("b", sum), mode
    ? t(" leaves your wallet. What nobody wins comes back.", "，没被抽走的会自动退回。")
    : t(" leaves your wallet. What is not grabbed within 30 seconds comes back.", "，30 秒内没被抢走的会自动退回。")];
}

// The dialog offers the terms of the rain before. `balance()` is the host's, if it is known.
function startButton(show, balance, onStarted) {
  let [attempt, last] = [{}, FIRST_TERMS];
  const send = async (values) => {
    const terms = { amount: fen(values.amount), count: integer(values.count), countdown: Number(values.countdown) };
    const [draw, rounds] = values.mode.split(" ").map(Number);
    if (draw) Object.assign(terms, { draw, rounds, limit: rounds });
    if (attempt.terms !== JSON.stringify(terms)) attempt = { terms: JSON.stringify(terms), key: newKey() };
    last = values;
    try {
      const { id } = await post(`/v1/shows/${show.id}/rains`, terms, { "Idempotency-Key": attempt.key });
      attempt = {};
      onStarted(id);
    } catch (error) {
      // After any other failure the rain may exist, and the retry must not pay again.
      if (error.status === 402) attempt = {};
      throw error;
    }
  };
  const title = t("Start a rain", "发红包雨");
  return action(title, () => {
    const cost = h("p.note", describeCost(last));
    const oninput = ({ target }) => fill(cost, describeCost(Object.fromEntries(new FormData(target.form))));
    return confirmDialog(title, h("div.stack", { oninput },
      h("div.pair", moneyField(t("Total (¥)", "总金额（元）"), "amount", { required: true, value: last.amount }),
        numberField(t("Packets", "红包个数"), "count", { required: true, value: last.count })),
      modeField(last.mode), countdownField(last.countdown), cost,
      h("div.spread", h("small", balance() >= 0 && t(`Balance: ${yuan(balance())}`, `钱包余额 ${yuan(balance())}`)),
        h("a", { href: "#/wallet" }, t("Top up", "去充值")))), t("Confirm", "确定"), send);
  }, ".primary");
}

const isOver = ({ state }) => state === "closed";
const isDecided = (rain) => isOver(rain) || rain.granted >= rain.count;

/** @returns {[string, string]} The badge's tone and text. */
function stateOf(rain, pool, nowMs) {
  if (rain.granted >= rain.count) return ["completed", t("All won", "已抢完")];
  if (isOver(rain) || rain.state === "closing") return ["ended", t("Ended", "已结束")];
  if (rain.state === "paused" || pool?.paused) return ["paused", t("Paused", "已暂停")];
  const [waitMs, leftMs] = [rain.opensAt - nowMs, rain.closesAt - nowMs];
  // A rain gets its opening time in a second step.
  if (waitMs > DAY_MS) return ["pending", t("Preparing", "准备中")];
  if (waitMs > 0) return ["pending", t(`In ${minutes(waitMs)}`, `${minutes(waitMs)} 后开始`)];
  if (!rain.closesAt) return ["live", t("Being drawn", "抽奖中")];
  return ["live", leftMs > 0 ? t(`${minutes(leftMs)} left`, `进行中 ${minutes(leftMs)}`) : t("Under way", "进行中")];
}

const rainRow = ({ amount, count, granted, grantedAmount, returnedAmount, opensAt, best }, state, nowMs) => h("li.rain-row",
  h("div.spread", h("p", h("b", yuan(amount)), opensAt - nowMs < DAY_MS && h("small", ` ${when(opensAt, nowMs)}`)), badge(...state)),
  meter(count, granted),
  h("div.spread", h("span", t(`${number(granted)} of ${number(count)} won`, `已抢 ${number(granted)} / ${number(count)} 个`)),
    h("span", t(`${yuan(grantedAmount)} given`, `已发出 ${yuan(grantedAmount)}`))),
  (best || returnedAmount > 0) && h("div.spread",
    h("small", best && [t("Luckiest: ", "手气最佳 "), h("bdi", nameOf(best)), ` ${yuan(best.amount)}`]),
    h("small", returnedAmount > 0 && t(`${yuan(returnedAmount)} returned`, `已退回 ${yuan(returnedAmount)}`))));

// `draw(nowMs)` shows the rains that are under way, and the last results. An ended show has no `stage`.
export function rainsPanel(show, { stage, pools, balance, update, signal }) {
  const isOwn = (id) => id.startsWith(`show-${show.id}-`);
  const memory = stored(MEMORY);
  /** @type {Map<string, object>} By id, the oldest first. A rain that was not read yet has no `state`. */
  const rains = new Map((memory?.room === show.room ? memory.ids : []).map((id) => [id, { winnerReads: 0 }]));

  async function read([id, rain]) {
    if (!isOver(rain)) Object.assign(rain, await get(`/v1/shows/${show.id}/rains/${id}`).catch((error) => error.status === 404 && rains.delete(id)));
    if (!stage?.client || !isDecided(rain) || !rain.granted || (rain.best && rain.winnerReads >= WINNER_READS) || rain.winnerReads++ > 60) return;
    [rain.best] = (await stage.client.call("rain.top", { id, count: 1 }, { retry: false })).top;
  }

  async function refresh() {
    const open = () => [...rains.values()].filter((rain) => !isOver(rain)).length;
    const before = open();
    await Promise.allSettled([...rains].map(read));
    for (const [id] of [...rains].filter(([, rain]) => isOver(rain)).slice(0, -KEPT_RESULTS)) rains.delete(id);
    // What was not won has gone back to the wallet.
    if (open() < before) await update();
  }

  function add(id) {
    if (rains.has(id)) return;
    rains.set(id, { winnerReads: 0 });
    localStorage.setItem(MEMORY, JSON.stringify({ room: show.room, ids: [...rains.keys()] }));
    refresh().catch(() => {});
  }

  stage?.on("rain", ({ id, state }) => isOwn(id) && state !== "closed" && add(id));
  refresh().catch(() => {});
  poll(POLL_MS, refresh, signal);

  const list = h("ul.scroll");
  const hint = {
    scheduled: t("Once you are live, you can rain red packets on your viewers.", "开播后可以给观众发红包雨。"),
    live: t("Its progress and result appear here.", "发出后，这里会显示进度和结果。"),
  }[show.state];
  const element = toolPanel(".studio-rains", t("Red packets", "红包雨"), show.state === "live" && startButton(show, balance, add), list);
  let now;
  const drawRows = onChange((rows) => {
    fill(list, rows.length ? rows.map((row) => rainRow(...row, now)) : h("li", empty(hint)));
    element.hidden = !rows.length && !hint;
  });
  return {
    element,
    draw(nowMs) {
      now = nowMs;
      drawRows([...rains].filter(([, rain]) => rain.state).reverse().sort(([, a], [, b]) => isOver(a) - isOver(b))
        .map(([id, { winnerReads, ...rain }]) => [rain, stateOf(rain, pools.get(id), nowMs)]));
    },
  };
}
