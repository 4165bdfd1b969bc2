// Where results and events go, and the events that could not be delivered.

import { get } from "./api.js";
import { badge, card, code, empty, h, heading, note, notice, table } from "./dom.js";
import * as format from "./format.js";

const SHOWN_LETTERS = 50;
const LETTERS_MS = 15_000;

const NAMES = new Map([["store", "Store"], ["redis", "Redis"], ["kafka", "Kafka"]]);

export const deadLetterCount = (status) => status.breakers.reduce((sum, row) => sum + (row.deadLetters ?? 0), 0);

function health({ state, error }) {
  if (state === "open") return badge("breaker open", "bad");
  if (state === "half-open") return badge("probing", "warn");
  return error ? badge("failing", "warn") : badge("healthy", "good");
}

const DESTINATION_COLUMNS = [
  ["Destination", (row) => [h("b", null, NAMES.get(row.target) ?? row.target), row.error && h("small.error", null, row.error)], ".name"],
  ["State", health],
  ["Sent by", (row) => row.sender ?? "–", ".wide"],
  ["Retrying", (row) => format.count(row.retrying), ".number.wide"],
  ["Dead letters", (row) => format.count(row.deadLetters), ".number.wide"],
  ["Lag", (row) => format.duration(row.lagMs / 1000), ".number"],
];

const LETTER_COLUMNS = [
  ["Event", (letter) => h("details", null, h("summary", null, letter.id), h("pre", null, letter.event)), ".name"],
  ["Group or sink", (letter) => letter.group, ".name"],
  ["Reason", (letter) => h("bdi", null, letter.reason || "none given"), ".name"],
  ["Deliveries", (letter) => format.count(letter.deliveries), ".number.wide"],
  ["Given up", (letter) => format.time(letter.time), ".wide.tight"],
];

function lettersBody({ letters, problem, redisError }, status) {
  if (problem) return notice("bad", `The dead letters cannot be read: ${problem}`);
  if (redisError) {
    const others = letters.length ? [lettersBody({ letters }, status)].flat() : [];
    return [notice("bad", `The dead letters in Redis cannot be read: ${redisError}`), ...others];
  }
  if (!letters.length) {
    return status.breakers.length > 1
      ? empty("No dead letters", "An event appears here when a consumer or sink has failed on it too often.")
      : empty("No dead letters", "This node sends events to no sink. To add one, set ", code("DOWNPOUR_REDIS_URL"), " or ", code("DOWNPOUR_WEBHOOKS"), ", or configure Kafka.");
  }
  return [
    table(LETTER_COLUMNS, letters),
    note(letters.length === SHOWN_LETTERS && `These are the oldest ${SHOWN_LETTERS}. `,
      "Fix the receiver, then run ", code("downpour outbox replay ID"), " or ", code("downpour outbox replay --all"), "."),
  ];
}

export function events() {
  let status, dead;
  return {
    async load() {
      const before = status;
      status = await get("status");
      if (dead && deadLetterCount(before) === deadLetterCount(status) && performance.now() - dead.at < LETTERS_MS) return;
      const reply = await get(`dead-letters?count=${SHOWN_LETTERS}`).catch((error) => ({ problem: error.message }));
      dead = { ...reply, at: performance.now() };
    },
    draw: () => [
      heading("Events", "Where results and events go, and what could not be delivered"),
      card(`Delivery from ${status.name}`, null, status.store
        ? table(DESTINATION_COLUMNS, status.breakers)
        : empty("This node has no store", "Set ", code("DOWNPOUR_STORE_URL"), " to keep results and events in a database.")),
      card("Dead letters", null, lettersBody(dead, status)),
    ],
  };
}
