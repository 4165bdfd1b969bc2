// Topping up in a sheet over a show, which plays on. A provider's own page leads back to the show.

import { config, post } from "./api.js";
import { openSheet } from "./buy.js";
import { action, empty, fen, form, h, moneyField, t, toast, yuan } from "./dom.js";
import { pay, providerField, providers } from "./top-up.js";

const AMOUNTS_FEN = [600, 1800, 6600, 12_800, 32_800, 64_800];

// The usual amounts, and the field that they fill.
function amountPicker() {
  const field = moneyField(t("Amount (¥)", "金额（元）"), "amount", { required: true, inputmode: "decimal", value: AMOUNTS_FEN[0] / 100 });
  const input = field.querySelector("input");
  const choose = (amount) => {
    input.value = amount / 100;
    input.dispatchEvent(new Event("input"));
  };
  const buttons = AMOUNTS_FEN.map((amount) => h("button.option", { type: "button", onclick: () => choose(amount) }, yuan(amount)));
  const mark = () => buttons.forEach((button, index) =>
    button.setAttribute("aria-pressed", button.classList.toggle("chosen", AMOUNTS_FEN[index] === fen(input.value))));
  input.addEventListener("input", mark);
  mark();
  return [h("div.top-up-amounts", buttons), field];
}

// `onCredit()` is called when money is about to reach the wallet, or may be.
export async function showTopUp(onCredit) {
  const [names, { playMoney }] = await Promise.all([providers(), config()]);
  const sheet = openSheet();
  const finish = (text) => {
    onCredit();
    sheet.close();
    toast(text);
  };
  const submit = async ({ provider, amount }) => {
    // The browser may leave for the provider's page, and this call then never returns.
    onCredit();
    if (await pay({ provider, amount: fen(amount) })) finish(t("Paid.", "支付成功"));
  };
  const getPlayMoney = () => post("/v1/me/wallet/top-ups").then(() => finish(t("The play money is in your wallet.", "体验金已到账")));
  sheet.show(t("Top up", "充值"),
    playMoney && action(t(`Get ${yuan(playMoney)} of play money`, `领取 ${yuan(playMoney)} 体验金`), getPlayMoney, ".cart"),
    names.length
      ? form("form.stack", submit, amountPicker(), providerField(names), h("div.sheet-buttons", h("button.primary", t("Top up now", "立即充值"))))
      : empty(t("This shop takes no top-ups.", "本站暂未开通充值")));
}
