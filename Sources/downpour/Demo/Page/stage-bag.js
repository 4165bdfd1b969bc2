// Lucky bags: rains with one draw. A viewer enters with one tap, and speed does not matter.

import { enter, fateOf, lastDrawAt, roundOf, shouldEnterAgain, winOf } from "./stage-draws.js";
import { t } from "./text.js";
import { button, make, minutes, picture, prizeOf, rankingRow, setText } from "./ui.js";

const DRAW_MS = 200;
const WINNER_ROWS = 50;
const WINNERS_MS = 1000;
// How long a bag stays in the room after its draw.
const SHOWN_MS = 60_000;

export const isLuckyBag = ({ rounds }) => rounds === 1;

// `showOutcome(result)` tells the viewer the reply to a grab.
export function addLuckyBags(stage, showOutcome) {
  const bags = new Map(); // The latest announcement of each bag, plus `isCancelled`.
  const [label, clock] = [make("span", {}), make("b", { id: "bag-clock", role: "timer" })];
  const status = make("p", { id: "bag-status", role: "status" });
  const join = button({ id: "bag-enter" });
  const winners = make("ol", { id: "bag-winners", className: "ranking", ariaLabel: t("Winners", "中奖名单") });
  const sheet = stage.sheet(t("Lucky bag", "福袋"), make("div", { id: "bag" }, picture("lucky-bag"), clock, status), join, winners);
  const badge = button({ id: "lucky-bag", hidden: true, onclick: () => (stage.open(sheet), loadWinners()) }, picture("lucky-bag"), label);
  stage.nav.after(badge);
  let bag; // The one that is shown. It does not change under an open sheet.
  let isBusy = false;

  function update(event) {
    const isCancelled = bags.get(event.id)?.isCancelled ?? (event.state === "closed" ? stage.now() < lastDrawAt(event) - 1000 : undefined);
    bags.set(event.id, Object.assign(bags.get(event.id) ?? {}, event, { isCancelled }));
  }
  stage.on("rain", (event) => {
    if (!isLuckyBag(event)) return;
    stage.setClock(event.now);
    update(event);
  });
  stage.on(":state", ({ pools }) => {
    for (const known of bags.values()) if (!pools.some(({ id }) => id === known.id)) update({ ...known, state: "closed" });
  });

  // The bag with the next draw, or else the one that was drawn last.
  function choose() {
    for (const [id, one] of bags) if (one.isCancelled || stage.now() > lastDrawAt(one) + SHOWN_MS) bags.delete(id);
    const sorted = [...bags.values()].sort((a, b) => lastDrawAt(a) - lastDrawAt(b));
    return sorted.find((one) => lastDrawAt(one) > stage.now()) ?? sorted.at(-1);
  }

  const isDrawn = () => !bag.isCancelled && stage.now() >= lastDrawAt(bag);

  function describe() {
    if (bag.isCancelled) return t("The host has called this bag off", "福袋已取消");
    if (stage.now() < bag.opensAt) return t("Entries open soon", "即将开放参与");
    switch (fateOf(stage, bag.id)) {
      case "won": return t(`You won ${prizeOf(winOf(stage, bag.id))}`, `恭喜，抽中 ${prizeOf(winOf(stage, bag.id))}`);
      case "lost": return t("No luck this time", "很遗憾，这次没抽中");
      case "drawing": return t("Drawing…", "正在开奖…");
      case "waiting": return t("You are in. Good luck!", "已参与，等待开奖");
      default: return isDrawn() ? t("You did not enter this one", "你没有参与这个福袋") : t("Every entry has the same chance, early or late", "不拼手速，开奖前参与机会均等");
    }
  }

  function draw() {
    const next = sheet.open ? bag : choose();
    if (next !== bag) winners.replaceChildren();
    bag = next;
    badge.hidden = !bag;
    if (!bag) return;
    if (shouldEnterAgain(stage, bag)) join.onclick();
    const time = bag.isCancelled ? "" : isDrawn() ? t("Drawn", "已开奖") : minutes(lastDrawAt(bag) - stage.now());
    const round = roundOf(stage, bag);
    setText(label, t(`Lucky bag ${time}`, `福袋 ${time}`));
    setText(clock, time);
    setText(status, describe());
    setText(join, round?.hasEntered ? t("Entered", "已参与") : t("Enter the draw", "参与抽奖"));
    join.hidden = bag.isCancelled || isDrawn();
    join.disabled = isBusy || !round || round.hasEntered;
  }

  join.onclick = async () => {
    isBusy = true;
    draw();
    await enter(stage, bag, "rain.grab", { id: bag.id }).then((result) => result.outcome === "entered" || showOutcome(result), stage.showError);
    isBusy = false;
    draw();
  };

  // The list comes from the store, which lags, so it is read again while it is shown.
  async function loadWinners() {
    const asked = sheet.open && isDrawn() && bag;
    const reply = asked && (await stage.room.rpcOnce("rain.top", { id: asked.id, count: WINNER_ROWS }).catch(() => {}));
    if (reply && asked === bag) winners.replaceChildren(...reply.top.map((win) => rankingRow(win, win.amount, stage.user)));
  }
  stage.every(DRAW_MS, draw);
  stage.every(WINNERS_MS, loadWinners);
}
