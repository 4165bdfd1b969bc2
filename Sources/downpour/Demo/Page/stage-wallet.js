// The viewer's balance. No event announces a credit, so the page reads the balance: often after a
// grab, whose credit follows the reply, and rarely otherwise.

import { money } from "./ui.js";

const FAST_MS = 500;
const SLOW_MS = 10_000;
const CREDIT_WAIT_MS = 3000;

// Keeps the balance in `elements`.
export function watchBalance(stage, elements) {
  let fastUntil = 0;
  let readAt = 0;
  let version = 0; // Lets a read detect that a newer balance was shown while it was in flight.
  const expectCredit = () => (fastUntil = Date.now() + CREDIT_WAIT_MS);

  function show(fen) {
    version++;
    for (const element of elements) element.textContent = money(fen);
  }

  // A failure is not shown, because another read follows soon.
  async function read() {
    const before = version;
    readAt = Date.now();
    const wallet = await stage.client.call("wallet.info", {}, { retry: false }).catch(() => {});
    // A top-up may still be on its way at the first read.
    if (!wallet || !before) expectCredit();
    if (wallet && version === before) show(wallet.balance);
  }

  stage.on(":subscribed", read);
  for (const type of [":grabbed", ":credited"]) stage.on(type, expectCredit);
  stage.every(FAST_MS, () => !document.hidden && (Date.now() < fastUntil || Date.now() - readAt >= SLOW_MS) && read());
  return { show, read };
}
