// The order in which calls give way. A shed call holds back the calls of its rank and of lower ranks.
// The ranks subdivide the node's classes, so that likes cannot keep a user from chatting, and only
// a shed grab or purchase delays another.

const [BACKGROUND, CHAT, NORMAL, CRITICAL, PURCHASE] = [0, 1, 2, 3, 4];

export const READS = ["wallet.info", "gift.list", "gift.top", "rain.top", "room.info", "room.list", "room.members",
  "room.messages", "dm.history"];
const NORMAL_METHODS = ["gift.send", "rain.send", "dm.send", "dm.block", "dm.unblock", "follow", "unfollow",
  "inbox.ack"];
const PURCHASES = /^(rain|stock|rain\.grab|stock\.reserve|order\.cancel|\/.*)$/;
const RESULTS = /^GET \/v1\/(orders\/|cashier\/|\w+\/[^/]+\/(claims|orders))/;

/** @param {string} method Or a command, the type of a pool, the path of a POST, or "GET " and a path. */
export function rankOf(method) {
  if (PURCHASES.test(method)) return PURCHASE;
  if (method.startsWith("GET ")) return RESULTS.test(method) ? CRITICAL : BACKGROUND;
  if (READS.includes(method) || method === "room.like" || method === "presence_stats") return BACKGROUND;
  if (method === "publish") return CHAT;
  return NORMAL_METHODS.includes(method) ? NORMAL : CRITICAL;
}
