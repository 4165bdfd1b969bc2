// The viewer's balance. No event announces a credit, so the page reads the balance: often after a
// win, whose credit follows the grab's reply, and rarely otherwise.

import { room } from "./session.js";
import { $, yuan } from "./ui.js";

const FAST_MS = 500;
const SLOW_MS = 10_000;
const CREDIT_WAIT_MS = 3000;

let fastUntil = 0;
let readAt = 0;
let version = 0; // Lets a read detect that a newer balance was shown while it was in flight.

export function showBalance(fen) {
  version++;
  $("balance").textContent = $("sheet-balance").textContent = yuan(fen);
}

export function expectCredit() {
  fastUntil = Date.now() + CREDIT_WAIT_MS;
}

// A failure is not shown, because another read follows soon.
export async function readBalance() {
  const before = version;
  readAt = Date.now();
  const wallet = await room.rpcOnce("wallet.info", {}).catch(() => {});
  // A new visitor's play money may still be on its way at the first read.
  if (!wallet || !before) expectCredit();
  if (wallet && version === before) showBalance(wallet.balance);
}

setInterval(() => {
  if (document.hidden) return;
  if (Date.now() < fastUntil || Date.now() - readAt >= SLOW_MS) readBalance();
}, FAST_MS);
