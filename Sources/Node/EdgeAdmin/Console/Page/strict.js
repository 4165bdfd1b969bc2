// The node's strict level, and what the rules that are off would prevent.

import { card, h } from "./dom.js";
import { isChinese, t } from "./language.js";

/** @param {{strict: string, missingRules: {level: string, risk: string, riskChinese: string}[]}} status */
export function strictCard({ strict, missingRules }) {
  const items = missingRules.map((rule) => h("li", null, t("{0} (level {1})", isChinese ? rule.riskChinese : rule.risk, rule.level)));
  return card(t("Strict level: {0}", strict), null,
    items.length ? h("details", null, h("summary", null, t("Rules that are off leave {0} risk{s}", items.length)), h("ul", null, items))
      : h("p", null, t("All rules are on.")));
}
