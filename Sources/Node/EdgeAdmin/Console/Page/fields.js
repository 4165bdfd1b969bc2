// The input of one argument, and how its text becomes the API's value.

import { h } from "./dom.js";
import * as format from "./format.js";
import { isChinese, label, lookUp, t, word } from "./language.js";

const UNIT_MS = { ms: 1, s: 1e3, m: 6e4, h: 36e5, d: 864e5, 毫秒: 1, 秒: 1e3, 分: 6e4, 分钟: 6e4, 小时: 36e5, 天: 864e5 };

/** Yuan as people type them. A comma only groups thousands, so "1,50" is an error and not ¥150. */
export function readFen(text) {
  const [, whole, fraction = "", myriad] = /^¥? ?(\d+|\d{1,3}(?:,\d{3})+)(?:[.。](\d+))? ?(万)?元?$/.exec(text.normalize("NFKC")) ?? [];
  const places = myriad ? 6 : 2;
  const fen = whole && fraction.length <= places && Number(whole.replaceAll(",", "") + fraction.padEnd(places, "0"));
  if (!Number.isSafeInteger(fen)) throw new Error(t("“{0}” is not an amount in yuan, such as 19.90.", text));
  return fen;
}

const FACTORS = { "": 1, k: 1e3, K: 1e3, 千: 1e3, 万: 1e4, M: 1e6, 亿: 1e8 };

/** Such as 1,000, 2.5k or 10万. */
function readCount(text) {
  const [, whole, fraction = "", unit = ""] = /^(\d+|\d{1,3}(?:,\d{3})+)(?:\.(\d+))? ?([kK千万M亿])?[个件]?$/.exec(text.normalize("NFKC")) ?? [];
  const count = (Number(whole?.replaceAll(",", "") + fraction) * FACTORS[unit]) / 10 ** fraction.length;
  if (!Number.isSafeInteger(count) || (fraction && !unit)) throw new Error(t("“{0}” is not a whole number.", text));
  return count;
}

/** A number without a unit is seconds. */
const readDuration = (unitMs) => (text) => {
  const [, number, unit] = /^(\d+(?:\.\d+)?) ?(\D*)$/.exec(text.normalize("NFKC").toLowerCase()) ?? [];
  const count = Math.round(number * UNIT_MS[unit || "s"]) / unitMs;
  if (!Number.isSafeInteger(count)) throw new Error(t("“{0}” is not a duration, such as 90s or 15m.", text));
  return count;
};

function readJSON(text) {
  try {
    JSON.parse(text);
  } catch {
    throw new Error(t("“{0}” is not JSON.", text));
  }
  return text;
}

function writeDuration(ms) {
  const units = isChinese ? ["天", "小时", "分钟", "秒"] : ["d", "h", "m", "s"];
  const unit = units.find((one) => ms > 0 && ms % UNIT_MS[one] === 0) ?? units.at(-1);
  return `${ms / UNIT_MS[unit]}${unit}`;
}

const duration = (unitMs) => ({
  read: readDuration(unitMs), show: (count) => format.duration((count * unitMs) / 1000),
  write: (count) => writeDuration(count * unitMs), hint: t("Such as 90s, 15m or 7d"),
});

const TYPES = {
  fen: { read: readFen, show: format.yuan, write: (fen) => (fen / 100).toFixed(2), input: { inputmode: "decimal" }, hint: t("In yuan, such as 1,000.00") },
  time: { read: (text) => new Date(text).getTime(), show: format.time, write: (ms) => format.time(ms).replace(" ", "T"), input: { type: "datetime-local", step: 1 }, hint: t("Local time") },
  count: { read: readCount, input: { inputmode: "numeric" } },
  json: { read: readJSON, hint: "JSON" },
  seconds: duration(1000),
  ms: duration(1),
};

export const labelOf = (command, { name }) => label(`${command.name} ${name}`, name);
/** The text that `read` turns into this value. */
export const write = ({ type }, value) => (TYPES[type]?.write ?? String)(value);
export const read = ({ type }, text) => (type === "fen" && text === "off" ? text : (TYPES[type]?.read ?? String)(text));
export const show = ({ type, words }, value) => (words.length || (type === "fen" && value === "off") ? word : TYPES[type]?.show ?? String)(value);

export const inputOf = ({ type, words }, value, attributes) => (words?.length
  ? h("select", attributes, h("option"), words.map((one) => h("option", { value: one, selected: one === value }, word(one))))
  : h("input", { autocomplete: "off", autocapitalize: "none", value, ...TYPES[type]?.input, ...attributes }));

export function field(command, argument, value) {
  const { name, type, required, help } = argument;
  const names = { name, required, id: `field-${name}`, "aria-describedby": `hint-${name}` };
  const input = inputOf(argument, value, names);
  const title = labelOf(command, argument);
  const hint = argument.hint ?? lookUp(`${command.name} ${name}?`, `${name}?`) ?? TYPES[type]?.hint ?? (title === name && help);
  return h(required ? "div.field.required" : "div.field", null,
    h("label", { for: names.id }, type === "fen" ? t("{0} (¥)", title) : title),
    input, h("small", { id: names["aria-describedby"] }, hint));
}
