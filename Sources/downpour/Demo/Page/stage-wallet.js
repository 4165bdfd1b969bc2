// The viewer's balance, which the page reads only when it may have changed. A credit arrives a moment
// after its cause and has no event, so the page reads a few times while it expects one.

import { money } from "./ui.js";

const CHECK_MS = 250;
const PAUSES_MS = [500, 1500, 4500, 13_500, 40_000];
const UNKNOWN_FEN = Number.MAX_SAFE_INTEGER; // No rise of the balance ends the reads early.

// Keeps the balance in `elements`. With `hasWelcomeMoney`, a new viewer expects a credit.
export function watchBalance(stage, elements, hasWelcomeMoney) {
  // The tab remembers what it expects, because a top-up may leave the page.
  const key = `wallet ${stage.user}`;
  let { knownFen, awaitedFen = 0 } = JSON.parse(sessionStorage[key] ?? "null") ?? (hasWelcomeMoney ? { knownFen: 0, awaitedFen: 1 } : {});
  const save = () => (sessionStorage[key] = JSON.stringify({ knownFen, awaitedFen }));
  let pauses = 0; // How many of PAUSES_MS have been used.
  let dueAt = Infinity;
  let isReading = false;
  let version = 0; // Lets a read detect that a gift's balance was shown while it was under way.

  const readIn = (ms) => (dueAt = Math.min(dueAt, Date.now() + ms));

  function show(fen) {
    if (fen > knownFen) awaitedFen = Math.max(awaitedFen - (fen - knownFen), 0);
    version++;
    knownFen = fen;
    save();
    for (const element of elements) element.textContent = money(fen);
  }

  function expectCredit(fen) {
    awaitedFen += fen;
    save();
    pauses = 0;
    readIn(PAUSES_MS[pauses++]);
  }

  // The client waits and retries, so a failure is not shown.
  async function readIfDue() {
    if (isReading || document.hidden || Date.now() < dueAt) return;
    const before = version;
    [isReading, dueAt] = [true, Infinity];
    const { balance, temporary } = await stage.client.call("wallet.info").catch((error) => error);
    isReading = false;
    if (temporary || version !== before) return readIn(PAUSES_MS[1]);
    if (balance === undefined) return;
    // A rain that is not funded never pays into the wallet.
    if (pauses === PAUSES_MS.length) awaitedFen = 0;
    show(balance);
    if (awaitedFen) readIn(PAUSES_MS[pauses++]);
  }

  function read() {
    pauses = 0;
    readIn(0);
    readIfDue();
  }

  let isHost = false;
  stage.on("room", ({ host }) => (isHost = host ? host === stage.user : isHost));
  stage.on("gifts", () => isHost && expectCredit(UNKNOWN_FEN));
  stage.on(":credited", expectCredit);
  for (const type of [":joined", ":balance"]) stage.on(type, read);
  document.addEventListener("visibilitychange", read, { signal: stage.signal });
  stage.every(CHECK_MS, readIfDue);
  return { show, read, expectCredit };
}
