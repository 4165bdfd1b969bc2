// The edge's errors, worded for the viewer.

import { REPEATED_TAP } from "./downpour.js";
import { t } from "./text.js";

const NOT_ALLOWED = "你没有权限这样操作";
const CHINESE = {
  0: "网络连接中，请稍后再试", 103: NOT_ALLOWED, 107: "内容为空或太长", 400: "内容有误，请检查", 403: NOT_ALLOWED,
  404: "内容已失效", 422: "内容已有变动，请重新确认", 507: "已达到数量上限", 1001: "含有违禁词，请修改", 1003: "内容未通过审核",
};

export const NO_MONEY = t("Not enough money in your wallet", "余额不足");
export const BUSY = t("It is very busy. Trying again…", "当前人数较多，正在自动重试…");

export const isShed = ({ code, message, waitMs }) => waitMs > 0 && (code === 503 || /overloaded/.test(message));

export function describe({ code, message = "", waitMs, temporary, unconfirmed }) {
  if (temporary && unconfirmed) return t("Not confirmed yet. Try again: it will count only once", "结果尚未确认，请重试，不会重复提交");
  if (code === REPEATED_TAP) return t("Your last tap is still waiting", "正在排队，无需重复点击");
  if (isShed({ code, message, waitMs })) return t("It is too busy. Please try again later", "人太多了，请稍后再试");
  const seconds = Math.ceil(message.match(/slow mode; wait (\d+)/)?.[1] / 1000);
  if (seconds) return t(`Slow mode: wait ${seconds} s`, `慢速发言中，请 ${seconds} 秒后再发`);
  if (code === 111 || code === 429) return t("Not so fast", "操作太快了，歇一歇吧");
  if (/does not cover/.test(message)) return NO_MONEY;
  return t(`Sorry: ${message}`, CHINESE[code] ?? "操作没有成功，请稍后再试");
}

export const describeRemoval = (reason) =>
  t(reason[0].toUpperCase() + reason.slice(1), /banned/.test(reason) ? "你已被禁止进入本直播间" : "连接已断开，请刷新页面");
