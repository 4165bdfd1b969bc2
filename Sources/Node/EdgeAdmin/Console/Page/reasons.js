// The reasons of cases and trades in the page's language. The nodes write them in English.

import { userText } from "./dom.js";
import { isChinese } from "./language.js";
import { translator } from "./problems.js";

/** Each is one clause of a reason. */
const translate = translator([
  // Payments
  ["payment {} is of {} fen, not {}", "支付单 {0} 应付 {1¥}，实付 {2¥}"],
  ["order {} costs {} fen, not {}", "订单 {0} 应付 {1¥}，实付 {2¥}"],
  ["orders {} cost {} fen, not {}", "订单 {0} 应付 {1¥}，实付 {2¥}"],
  ["order {} was paid already", "订单 {0} 已付款，或已不能付款"],
  ["there is no order {}", "没有订单 {0}"],
  ["an order id has 13", "订单号无效"],
  ["the payment names no wallet and no order, or a user id with a leading zero", "这笔支付没有注明钱包或订单，或者用户 ID 以 0 开头"],
  ["the payment names no wallet and no order", "这笔支付没有注明钱包或订单"],
  ["the payment was refunded before it was booked", "这笔支付在入账前已被退款"],
  ["after a restore or a loss, check", "发生过恢复或数据丢失，请核实是否已发货"],
  ["ORDER.PAY has recorded this very payment for order {}", "订单 {0} 已用 ORDER.PAY 登记了这笔付款"],
  ["settle it to that order's payee", "请把它结转给该订单的收款方"],
  ["order {} does not record this amount", "订单 {0} 还没有登记这笔退款"],
  ["order {} is {}", "订单 {0} 的状态是“{1=}”"],
  // Losses
  ["the order counts {} fen whose debit", "订单已计入 {0¥}，但对应的扣款记录丢失"],
  ["book it to take them from that wallet", "纠正则重新扣款，关闭则由平台承担"],
  ["the receipt of the order's payment was lost", "订单的收款记录丢失，正在向渠道重新获取"],
  ["refunds of {} fen were lost", "{0¥} 的退款记录丢失，正在向渠道重新获取"],
  ["{} fen of the order are being put right", "正在自动纠正订单的 {0¥}"],
  ["{} fen have moved for the order", "{0¥} 已经划转，但订单里没有记录"],
  ["book it to return them to their payer", "纠正则退回付款方或指定钱包"],
  // Refunds and payouts
  ["the provider gives no reply", "渠道对查询没有答复"],
  ["the {} has not ended within {} h", "超过 {1} 小时仍未完成"],
  ["its wallet is frozen or in debt", "钱包已冻结或有欠款"],
  ["the provider has rejected the refund: {}", "渠道拒绝了退款：{0*}"],
  ["the provider has rejected it ({})", "渠道已拒绝：{0*}"],
  ["the provider has rejected it, or other", "渠道已拒绝，或已被其他退款抢先"],
  ["the provider has rejected it", "渠道已拒绝"],
  ["it is sent again every day", "系统每天重试，也可以退到钱包或线下退款"],
  ["the provider rejects this account's {}s: call after call fails", "向渠道发起的{0=}请求连续失败，恢复后自动继续"],
  ["the provider rejects this account's payouts: payout after payout fails", "多位收款人的提现接连失败，其余提现已暂停，系统会间隔试发"],
  ["the payouts to {} do not go on: {}", "给 {0} 的提现无法完成：{1*}"],
  ["PROCESSING: check that the operating account", "一直处于处理中，请确认运营账户余额是否充足"],
  ["the provider does not go on with this payee's", "渠道暂不受理这位收款人的提现，系统会自动重试"],
  ["it is too old for the provider's queries", "时间太久，渠道已查不到这笔提现"],
  ["look for it on the bills", "请到账单中核实"],
  ["one person has found it unpaid", "已有一人核实这笔钱没有付出"],
  ["a second must resolve it as failed", "还需另一人确认失败"],
  ["the provider rejects this account's {}s: {}", "渠道拒绝该商户号的{0=}：{1}"],
  ["the provider rejects the merchant's account", "渠道拒绝该商户号，系统会自动重试"],
  ["payouts wait for the account's money or quota: {}", "商户号余额或额度不足，提现已暂停，恢复后自动继续：{0}"],
  ["it waits for the account's money or quota", "商户号余额或额度不足，恢复后自动继续"],
  ["it waits for an earlier refund of its payment", "同一笔支付的退款需要间隔，稍后自动发起"],
  ["an earlier attempt may still reach the provider", "此前的请求可能仍在途中，稍后自动重试"],
  ["a payout to a phone number or a mail address needs NAME", "向手机号或邮箱转账，必须填写收款人姓名"],
  ["the provider does not go on with it", "渠道一直没有继续处理"],
  ["ABNORMAL: the money went to the merchant", "异常退款已退回商户自己的账户，买家没有收到"],
  ["the provider has refunded all of the payment", "渠道侧已全额退款"],
  ["it may pay a rejected refund", "它可能就是那笔被拒绝的退款"],
  ["a refund of {} fen in the provider's console", "渠道后台已退款 {0¥}，可能就是这笔被拒绝的退款"],
  ["if so, book case {} with TRANSACTION {}", "如果是，请对 {0} 选择“已线下退款”，单号填 {1}"],
  ["the provider has sent {} fen under this id", "渠道已用这个单号付出 {0¥}"],
  ["it is not sent for now", "已暂停重试，等待人工确认结果"],
  ["the wallet was frozen or in debt", "钱包已冻结或有欠款"],
  ["insufficient balance", "余额不足"],
  ["an operator has found", "经人工核实，款项没有付出"],
  ["refund of {} fen exceeds the {} fen", "退款 {0¥} 超过了可退金额 {1¥}"],
  ["wallet {} has {} fen, and cannot pay {}", "钱包 {0} 只有 {1¥}，不够支付 {2¥}"],
  ["wallet {} is frozen", "钱包 {0} 已冻结"],
  // What a provider reports
  ["the provider has refunded a part of a payment", "多个订单合并支付，渠道侧退了其中一部分"],
  ["the provider has refunded a payment for", "多个订单合并支付，渠道侧已退款"],
  ["other refunds came first, so {} fen", "其他退款已抢先，还有 {0¥} 没有分摊"],
  ["its payment is for several orders", "原支付包含多个订单"],
  ["name the payee of its order", "请填写对应订单的收款钱包"],
  ["this cluster does not know the refund's payment", "本系统没有这笔退款的原支付"],
  ["the payout names no wallet", "无法确定这笔提现出自哪个钱包"],
  ["a refund of this payment has no number", "这笔支付有一笔退款没有单号，无法区分"],
  ["a transfer may be this refund", "已有一笔转账，可能记的就是这笔退款"],
  ["{} fen recorded by hand", "已手工登记 {0¥}，可能就是这笔退款"],
  ["transfer {} may record a refund", "转账 {0} 可能重复登记了已入账的退款"],
  ["the provider has taken {} fen, and the books have {}", "渠道收了 {0¥}，账上是 {1¥}"],
  ["the provider has {} fen, and the books have {}", "渠道是 {0¥}，账上是 {1¥}"],
  ["the provider has sent the money, but", "渠道已付款，本系统却记为失败"],
  ["the provider's query does not confirm", "向渠道查单未能确认这笔交易"],
  ["the money has come back after", "交易成功后，款项又被退回"],
  ["the cashier cannot look this payout up", "无法向渠道查询这笔提现"],
  ["the refund names no payment", "这笔退款没有注明原支付"],
  ["the refund exceeds the {} fen", "退款超过了原支付剩余的 {0¥}"],
  ["it exceeds what is left", "退款超过了原支付的剩余金额"],
  ["it does not fit what is left", "退款与订单的剩余金额不符"],
  ["no order of its payment has that much", "原支付的订单都没有这么多可退金额"],
  ["an order of its payment has been lost", "原支付的一个订单已丢失"],
  ["its payment was counted without a receipt", "原支付已入账，但没有收款记录"],
  ["its payment is not in the books", "原支付没有入账"],
  ["its payment is in no wallet", "原支付没有进入任何钱包"],
  ["record it with ORDER.REFUND", "请在订单上登记退款"],
  // Bills and pauses
  ["the bill has several lines", "账单上有多条单号相同的明细"],
  ["the books have this {}, and the bill lacks it", "账上有这笔{0=}，账单上没有"],
  ["an earlier bill of this day had {}s of {} fen", "当天较早的账单上{0=}是 {1¥}"],
  ["{} lines of the bill of {} are not", "{1} 的账单有 {0} 条明细未入账"],
  ["the bill of {} is not reconciled: {}", "{0} 的账单还没有核对：{1*}"],
  ["the provider has not made it yet", "渠道还没有生成"],
  ["the bill of {} was not booked in full", "{0} 的账单没有全部入账"],
  ["the bills are being reconciled", "正在核对账单"],
  ["a backup was restored", "已从备份恢复，新的提现与退款暂停"],
  ["a shard has lost entries", "有分片丢失了记录，新的提现与退款暂停"],
  ["new payouts and refunds are paused", "提现与退款已暂停"],
  ["see the open cases", "请先处理资金异常"],
]);

/**
 * A provider's own words stay as they are.
 * @param {?string} reason
 */
export const inLanguage = (reason) =>
  (isChinese && reason ? reason.split("; ").map((clause) => translate(clause) ?? clause).join("；") : reason);

/** @param {?string} reason */
export const reasonText = (reason) => userText(inLanguage(reason) ?? "–");
