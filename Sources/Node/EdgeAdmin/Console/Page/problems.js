// A node's errors in Chinese. The node writes them in English, with a code.

import * as format from "./format.js";
import { label, word } from "./language.js";

const SHOW = {
  "": String, "¥": (fen) => (/^\d+$/.test(fen) ? format.yuan(Number(fen)) : fen),
  ":": (name) => label(name.toLowerCase(), name), "=": (words) => words.split(", ").map(word).join("、"),
};

/**
 * Translates by the beginning of the node's text, in which each `{}` is a value. In the Chinese, `{0}` is the first
 * value: as it is, as yuan from fen (`{0¥}`), a field's label (`{0:}`), words (`{0=}`) or translated too (`{0*}`).
 *
 * @param {[string, string][]} texts
 * @returns {(text: string) => string | undefined}
 */
export function translator(texts) {
  const patterns = texts.map(([english, chinese]) => {
    const parts = english.split("{}").map((part) => part.replace(/[.*+?^$()|[\]\\]/g, "\\$&"));
    return [new RegExp(`^${parts.join("(.+?)")}${english.endsWith("{}") ? "$" : ""}`, "s"), chinese];
  });
  return function translate(text) {
    const [pattern, chinese] = patterns.find(([one]) => one.test(text)) ?? [];
    const values = pattern?.exec(text).slice(1);
    return chinese?.replace(/\{(\d)([¥:=*]?)\}/g, (_, place, how) =>
      (how === "*" ? translate(values[place]) ?? values[place] : SHOW[how](values[place])));
  };
}

const translateDetail = translator([
  // Access
  ["the roles of {} ({}) do not allow changing {}, which {} has created", "{2} 由 {3} 创建，{0}（{1=}）不能修改，请交给创建人或管理员。"],
  ["the roles of {} ({}) do not allow using the money of {};", "{0}（{1=}）不能使用钱包 {2} 的资金，请让管理员把它加入该账号。"],
  ["the roles of {} ({}) do not allow ending the pause of the operator {}", "整场暂停由管理员 {2} 发起，只有管理员能恢复。"],
  ["this is too far from its approved time", "与审批时的开始时间相差太多，请单独修改或恢复这个活动。"],
  ["the provider does not reply about {}, which may have been paid; look for it in the provider's console", "渠道查询没有回应，这笔钱可能已经付出。请到渠道的商户后台核实：查到就确认成功；查不到则需两人分别确认失败。"],
  ["payout {} is too old for the provider's queries, and may have been paid; look for it on the account's bills from {} on", "时间太久，渠道已查不到这笔提现，但它可能已经付出。请核对 {1} 起的资金账单：查到就确认成功；查不到则需两人分别确认失败。"],
  ["the provider does not have payout {};", "渠道没有这笔提现，请直接人工确认为失败。"],
  ["the roles of {} ({}) do not allow {}", "{0} 的角色是{1=}，不能执行“{2:}”。"],
  ["the read token does not allow", "只读令牌不能做修改，请换用账号或管理令牌登录。"],
  ["requests from a browser cannot make changes", "该节点未设置 DOWNPOUR_ADMIN_TOKEN，不能在网页上做修改。"],
  ["too many passwords are being checked", "登录的人太多，请稍后再试。"],
  ["the session may not have ended", "会话可能还没有结束，请重试。"],
  ["{} has rejected this request: {}", "{0} 驳回了这项申请：{1}"],
  ["a second person must approve", "不能审批自己的申请，请交给另一个人。"],
  ["there is no approval {};", "找不到这项申请，申请只保留一天。"],
  ["approval {} is {} already", "这项申请已处理过，状态是“{1=}”。"],
  ["a decision needs a reason", "请填写理由。"],
  ["reason is required", "请填写理由。"],
  // Shows
  ["room {} has no rain or sale, and is not on air", "直播间 {0} 没有活动，也没有开播，请核对编号。"],
  ["paused, but not shifted: {}", "已暂停，但未能顺延：{0*}"],
  // Pools and orders
  ["'{}' is closed, but its replacement is not finished ({}); repeat", "{0} 已结束，但替换还没有完成，请再提交一次。原因：{1*}"],
  ["'{}' is closed, and its replacement has stopped: {}", "{0} 已结束，替换已中止：{1*}"],
  ["'{}' is closed, so it cannot be replaced", "{0} 已结束，不能替换，请另建一个。"],
  ["'{}' is open, or opens within {} s", "{0} 已经开始或将在 {1} 秒内开始，不能替换。请先暂停，或直接结束。"],
  ["users have entered the draw of '{}'", "{0} 的抽奖已有人报名，不能替换。"],
  ["opens {} is over a minute ago", "开始时间已经过去了，请另选一个。"],
  ["'{}' has granted, sold or quarantined", "{0} 已有发出、售出或被隔离的份额，不能替换。"],
  ["'{}' is already replaced by '{}', with other", "{0} 已被替换为 {1}，内容与这次不同。如需再改，请替换 {1}。"],
  ["'{}' belongs to the shop", "{0} 由商城管理，不能替换。请结束它，再到商城里另建一个。"],
  ["wallet {} has {} fen, and needs {} fen", "钱包 {0} 的余额是 {1¥}，需要 {2¥}。"],
  ["'{}' would open at once", "{0} 会立即开始，请填写更晚的开始时间。"],
  ["its opening has come, so users may have entered", "已到开始时间，可能有用户参与过，请另建一个。"],
  ["not every slice has closed yet", "还有切片没有结束。"],
  ["its money has not returned yet", "资金还没有退回。"],
  ["'{}' is created, but lacks its title or room ({}); repeat", "{0} 已创建，但标题或直播间未能保存，请再提交一次。原因：{1*}"],
  ["no such rain", "没有这场红包雨，请核对编号。"],
  ["no such SKU", "没有这个商品，请核对编号。"],
  ["no such order", "没有这个订单，请核对订单号。"],
  ["order {} does not exist", "没有订单 {0}，请核对订单号。"],
  ["there is no order {}", "没有订单 {0}，请核对订单号。"],
  ["an order id has 13", "订单号由 13 位字母和数字组成。"],
  ["{} is not an order id", "{0} 不是订单号，订单号由 13 位字母和数字组成。"],
  ["{} '{}' is closed, and cannot open again", "编号 {1} 的活动已经结束，不能再次开启，请换一个编号。"],
  ["{} '{}' already exists with {}", "编号 {1} 已被条件不同的活动占用，请换一个。"],
  ["the id {} must be 1-64", "编号只能用 1 到 64 个字母、数字或 . _ : -，不能是 {0}。"],
  ["AMOUNT of {} fen is too small for {} packets: AMOUNT / COUNT must be at least {} fen", "总金额 {0¥} 不够分成 {1} 个红包，每个至少要 {2¥}。"],
  ["AMOUNT must be between {} and {} fen", "总金额须在 {0¥} 到 {1¥} 之间。"],
  ["PRICE must be between 0 and {} fen", "单价不能超过 {0¥}。"],
  ["MAX must be at least AMOUNT / COUNT, {} fen", "单个红包的上限不能低于平均金额 {0¥}。"],
  ["MAX of {} fen is below MIN of {} fen", "单个红包的上限 {0¥} 低于下限 {1¥}。"],
  ["CLOSES must", "结束时间须晚于开始时间。"],
  ["SLICES {} must not exceed {} {} or {}", "分片数不能超过 {2}，也不能超过 {3}。"],
  ["a luck rain holds at most {} packets", "拼手气红包最多 {0} 个，更多请选“随机，较均匀”。"],
  ["a rain with FROM needs", "从钱包出资的红包雨只能选“落盘”。"],
  ["a SKU needs DURABILITY", "秒杀只能选“落盘”或“多副本”。"],
  ["a draw needs DURABILITY", "抽奖只能选“落盘”或“多副本”。"],
  ["ROUNDS needs DRAW", "设置了轮数，还需填写每轮的时长。"],
  ["the last draw is at {}", "最后一轮开奖晚于结束时间。请推迟结束，或减少轮数、缩短每轮时长。"],
  ["the draw of '{}' has begun", "{0} 的抽奖已经开始，不能再改开始时间。"],
  ["SKU '{}' cannot be refilled until", "{0} 在最后一轮开奖前不能补货。"],
  ["the pool is closed", "活动已结束，不能再修改，请另建一个。"],
  ["nothing is quarantined in pool", "这个活动没有被隔离的库存。"],
  ["a title is one line of up to {} characters", "标题只能有一行，最多 {0} 个字。"],
  ["order {} was paid already", "订单 {0} 已付款，或已不能付款。"],
  ["the money of order {} is still on its way", "订单 {0} 的款项还在入账，请稍后再试。"],
  ["refund of {} fen exceeds the {} fen still refundable", "退款 {0¥} 超过了可退金额 {1¥}。"],
  // Wallets and payments
  ["wallet {} has {} fen, and cannot pay {}", "钱包 {0} 只有 {1¥}，不够支付 {2¥}。"],
  ["wallet {} has {} fen left of its top-ups through {}, and cannot send {} back", "钱包 {0} 经 {2} 充值的钱只剩 {1¥}，不能原路退回 {3¥}；其他款项请走提现。"],
  ["wallet {} owes {} fen", "钱包 {0} 还欠 {1¥}，请先还清。"],
  ["wallet {} is not in --external-wallets", "{0} 不是已登记的外部钱包，请核对名称。"],
  ["wallet {} is frozen", "钱包 {0} 已冻结，未付款。"],
  ["all wallets are frozen", "全部钱包已冻结，未付款。"],
  ["from and to are both {}", "付款和收款不能是同一个钱包。"],
  ["{} fen exceed --largest-transfer, which is {} fen", "{0¥} 超过了单笔转账的上限 {1¥}。"],
  ["there is no hold {},", "找不到预扣 {0}，它可能早已结束。"],
  ["there is no payment, refund or payout {}", "没有编号为 {0} 的支付、退款或提现。"],
  ["there is no gift {};", "礼物列表里没有 {0}。"],
  ["provider '{}' is not in", "节点没有配置支付渠道 {0}。"],
  ["payment {} is closed", "支付单 {0} 已关闭。"],
  ["new payouts and refunds are paused", "提现与退款已暂停，请先处理资金异常。"],
  ["the store does not show transfer {} yet", "数据库里还没有流水 {0}，请核对编号后重试。"],
  // Cases
  ["the provider's refund {} is in the books", "渠道退款 {0} 已作为另一笔退款入账。"],
  ["the provider's refund {} is of {} fen, and {}", "渠道退款 {0} 是 {1¥}，应退 {2¥}。"],
  ["order {} is held by case", "订单 {0} 有资金异常，请先处理。"],
  ["name the ORDERS that the {} fen", "请填写这 {0¥} 在各订单的金额，或指定出资钱包。"],
  ["the ORDERS come to {} fen, and the case has {};", "各订单合计 {0¥}，而退款是 {1¥}。不足的部分可由出资钱包承担。"],
  ["{} fen exceed the {} fen still refundable on order {}", "{0¥} 超过了订单 {2} 的可退金额 {1¥}。"],
  ["give either the buyer's WALLET, {}, or", "请填写买家的钱包 {0}，或线下转账单号。"],
  ["case {} was settled already (by a refund)", "这笔异常已因退款而结束，你的操作没有执行。"],
  ["case {} was settled already (by {}:", "这笔异常已由 {1} 处理，你的操作没有执行。"],
  ["case {} is being booked", "这笔异常正在补记，不能关闭。请再补记一次。"],
  ["the buyer has the whole payment back", "买家已收到全部退款，请直接关闭。"],
  ["the provider is still working on", "渠道还在处理这笔交易，暂时不能人工确认。"],
  ["{} may still be on its way; look at the provider again in {} minutes", "请求可能还在途中，请 {1} 分钟后再到渠道核实。"],
  // Rooms
  ["room {} has {} pools;", "直播间已挂满 {1} 个活动，请先结束或移除一个。"],
  ["room {} is live with another host", "直播间 {0} 正由其他主播直播，请先下播。"],
  ["the host cannot be muted or banned", "不能禁言或拉黑主播。"],
  ["the room has no chat message with this id", "这条弹幕已不存在。"],
  // Any argument
  ["{} needs protocol {} on every node", "还有节点没有升级，请升级完成后再试。"],
  ["{} is required", "请填写“{0:}”。"],
  ["{} must be between {} and {}, not {}", "“{0:}”须在 {1} 到 {2} 之间，不能是 {3}。"],
  ["{} must be a whole number from {} to {}, not {}", "“{0:}”须是 {1} 到 {2} 的整数，不能是 {3}。"],
  ["{} must be a whole number from {} to {}", "“{0:}”须是 {1} 到 {2} 的整数。"],
  ["{} must be at most {} bytes", "“{0:}”太长，最多 {1} 字节（一个汉字占 3 字节）。"],
  ["{} must be one line of at most {} bytes", "“{0:}”只能有一行，最多 {1} 字节（一个汉字占 3 字节）。"],
  ["{} must be 1 to {} bytes", "“{0:}”须有 1 到 {1} 字节（一个汉字占 3 字节）。"],
  ["{} must be 1-64 of", "“{0:}”只能用 1 到 64 个字母、数字或 . _ : -。"],
  ["{} must be 64 hexadecimal digits", "“{0:}”须是 64 位十六进制数。"],
]);

/** By the code. These say all that the node's text does for a person. */
const COMPLETE = {
  "unauthorized": "登录已失效，请重新登录。",
  "session-unconfirmed": "集群暂时无法确认你的会话，操作未执行。请重试，或重新登录。",
  "unknown-outcome": "没有等到结果，操作可能已经生效。请直接重试。",
  "throttled": "操作过于频繁，请稍后再试。",
  "no-store": "该节点没有配置数据库，无法提供这些数据。",
  "over-limit": "超出了你今天剩余的限额，需要申请审批。",
  "awaiting-approval": "正在等待审批，资金尚未变动。",
  "no-cluster": "该节点不属于任何集群。",
  "too-large": "提交的内容太大。",
  "report-changed": "报告已经变化，未作任何忽略。请查看最新报告。",
  "plan-changed": "调账方案已经变化，请重新生成。",
};

/** By the code. The node's text follows these, since it names the value or the cause. */
const GENERAL = {
  "bad-request": "填写有误，请检查后重试。",
  "not-found": "没有找到，请核对编号。",
  "exists": "已有同名记录，且内容不同。",
  "mismatch": "与此前的请求或已有记录不符。",
  "used": "该请求号此前已使用，本次未付款。",
  "forbidden": "你没有权限执行这项操作。",
  "frozen": "钱包已冻结或有欠款，未付款。",
  "insufficient": "余额不足，未付款。",
  "try-again": "暂时不可用，操作未执行，请稍后重试。",
  "store": "数据库暂时不可用或数据滞后，请稍后重试。",
  "audit": "核对未能完成。",
};

export function inChinese(code, detail) {
  const translated = translateDetail(detail);
  if (translated) return translated;
  if (Object.hasOwn(COMPLETE, code)) return COMPLETE[code];
  return `${Object.hasOwn(GENERAL, code) ? GENERAL[code] : "操作失败。"}（节点原文：${detail}）`;
}
