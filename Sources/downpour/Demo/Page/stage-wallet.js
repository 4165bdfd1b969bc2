// The viewer's balance. No event announces a credit, so the page reads the balance: soon after a win,
// then after ever longer pauses until the win has arrived, and rarely otherwise.

import { money } from "./ui.js";

const FAST_MS = 500;
const EMPTY_MS = 2000;
const SLOW_MS = 10_000;

// Keeps the balance in `elements`.
export function watchBalance(stage, elements) {
  let pauseMs = SLOW_MS;
  let dueAt = Date.now() + SLOW_MS;
  let shownFen = 0;
  let awaitedFen = 0;
  let version = 0; // Lets a read detect that a newer balance was shown while it was in flight.

  function readIn(ms) {
    pauseMs = Math.min(ms, SLOW_MS);
    dueAt = Date.now() + pauseMs;
    if (pauseMs === SLOW_MS) awaitedFen = 0;
  }

  function show(fen) {
    // A top-up may still be on its way at the first read.
    if (!version && !fen && !awaitedFen) readIn(EMPTY_MS);
    if (version && fen > shownFen && (awaitedFen -= fen - shownFen) <= 0) readIn(SLOW_MS);
    version++;
    shownFen = fen;
    for (const element of elements) element.textContent = money(fen);
  }

  // A failure is not shown, because another read follows.
  async function read() {
    const before = version;
    readIn(2 * pauseMs);
    const wallet = await stage.client.call("wallet.info", {}, { retry: false }).catch(() => {});
    if (!wallet && !version) readIn(EMPTY_MS);
    if (wallet && version === before) show(wallet.balance);
  }

  stage.on(":subscribed", read);
  stage.on(":credited", (fen) => {
    awaitedFen += fen;
    readIn(FAST_MS);
  });
  stage.every(FAST_MS, () => !document.hidden && Date.now() >= dueAt && read());
  return { show, read };
}
