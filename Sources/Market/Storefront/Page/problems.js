// The API's problems in Chinese. In English, a page shows the problem's own `detail`.

import { isChinese, yuan } from "./text.js";

// By the end of the problem's `type`: a text, or [pattern of the detail, text] pairs and then a
// text for all other details. $1 is the pattern's first group.
const PROBLEMS = {
  // Any route
  "offline": "网络不给力，请稍后再试",
  "unavailable": "服务繁忙，请稍后再试",
  "internal": "系统出错了，请稍后再试",
  "method": "不支持此操作",
  "media-type": "不支持这种文件格式",
  "too-large": "内容太大，请精简后再试",
  "not-found": "内容不存在或已被删除",
  "throttled": [[/wait (\d+) s/, "操作太频繁，请 $1 秒后再试"], "操作太频繁，请稍后再试"],
  "banned-words": "含有违禁词，请修改",
  "changed": [[/^order/, "订单已有变动，请查看最新状态后再操作"], "内容已有变动，请刷新后重新确认"],
  "mismatch": "与上次提交的内容不一致，请刷新后再试",
  "state": [[/is sold/, "该车已售出"], [/is not published/, "该车源尚未上架"], "当前状态下不能这样操作，请刷新后查看"],
  "forbidden": [[/must approve/, "与你本人有关的申请，需由其他运营审批"], [/your own/, "不能对自己发布的内容这样操作"], "你没有权限这样操作"],
  "limit": [
    [/test drives/, "预约的试驾太多，请先取消一个"],
    [/the cart has/, "购物车已满，请先移除一件"],
    [/waiting for review/, "待审核的车源太多，请等审核完再发布"],
    [/(\d+) shows in 24 hours/, "24 小时内最多创建 $1 场直播，请明天再试"],
    [/address can be changed (\d+)/, "每个订单最多修改 $1 次地址"],
    [/(\d+) photos to an order/, "每人最多上传 $1 张凭证"],
    [/can be corrected/, "退货单号的修改次数已用完，请联系客服"],
    [/can be disputed/, "已超过售后期限或次数，请联系客服"],
    "已达到数量上限",
  ],
  "invalid": [
    [/is required|must not be blank/, "此项不能为空"],
    [/a text of (\d+) to (\d+)/, "请输入 $1 到 $2 个字符"],
    [/an integer from/, "数值超出了允许的范围"],
    [/an address like/, "请输入正确的邮箱地址"],
    [/a mobile number/, "请输入正确的手机号"],
    [/for each packet/, "每个红包至少 0.01 元"],
    [/another parcel/, "这是其他包裹的单号，请填写退货包裹的单号；拒收的请申请平台介入"],
    [/buyer's phone/, "这是买家的手机号，请填写面单上的运单号"],
    [/not a tracking number/, "运单号不正确，请按面单填写"],
    [/an order's number/, "订单号不正确"],
    [/fen that are left/, "金额超过了可退金额"],
    [/must be all/, "该订单只能全额退款"],
    [/URL/, "请输入正确的网址"],
    [/damaged image/, "图片已损坏，请换一张"],
    [/(\d+) megapixels/, "图片像素过高，请缩小后再上传"],
    [/HEIC or AVIF image that/, "暂时无法识别这张 HEIC 或 AVIF 图片，请改用 JPEG。iPhone 可在“设置 > 相机 > 格式”中选择“兼容性最佳”"],
    [/name its encoding/, "文件的编码与所选的“保存格式”不符。中文 Excel 或 WPS 保存的 CSV 请选 GBK"],
    [/not text in the encoding/, "文件的编码与所选的“保存格式”不符。请另存为 CSV UTF-8，并选择该格式"],
    [/must be CSV|two columns/, "请上传 CSV 文件，按提示填写表头，并选对“保存格式”"],
    [/spreadsheet's error/, "快递公司是表格公式的错误值，请填写快递公司的名称"],
    [/more cells|quotation mark/, "格式有误：含逗号的内容要用成对的英文双引号括起来"],
    [/a cell has more than (\d+)/, "单元格最多 $1 个字符，请缩短"],
    [/write a price/, "价格请写成 158000 或 15.8万"],
    [/write a percentage/, "保值率请写成 35% 这样的百分数"],
    [/other figures on line (\d+)/, "与第 $1 行是同一车款，但数值不同"],
    [/other names/, "规格名称不能重复"],
    [/other tags|names of one tag/, "标签不能重复，也不能含逗号"],
    [/in the future|in the next/, "请选择近期还没到的时间"],
    "填写有误，请检查",
  ],

  // Accounts
  "unauthorized": [[/password is wrong/, "邮箱或密码不正确"], "登录已失效，请重新登录"],
  "email-taken": "该邮箱已注册，请直接登录",
  "account-banned": [[/banned: (.+)/, "账号已被封禁：$1"], "账号已被封禁"],
  "duplicate-account": "你的邮箱、手机号或微信在 48 小时内用于其他账号，本账号暂不能在直播间购买",
  "identity-taken": [[/WeChat/, "该微信已绑定其他账号，请先用它登录，解绑或注销后再试"], "该手机号已绑定其他账号，请先用它登录，解绑或注销后再试"],
  "last-identity": "这是唯一的登录方式，请先绑定其他方式",
  "no-sms": [[/sends no/, "商城暂未开通短信服务"], "暂时无法向该号码发送短信"],
  "no-wechat": "商城暂未开通微信登录",
  "not-linked": [[/WeChat/, "请先在“我的”页面绑定微信"], "请先在“我的”页面绑定手机号"],
  "open-in-wechat": "请在微信中打开本页，验证身份",
  "other-wechat": "当前微信不是该账号绑定的微信",
  "unconfirmed": "身份验证已过期，请关闭后重新操作",
  "wechat-code": "微信授权已失效，请重试",
  "wechat-payee": "微信窗口未能打开，请在本账号绑定的微信中确认收款",
  "wechat-sheet": "微信窗口未能打开，请升级微信后重试",
  "wechat-snapshot": "请点击页面底部的“使用完整服务”后再试",
  "over-limit": [[/a new operator/, "新增运营人员需要另一位运营审批"], [/a larger share/, "提高礼物分成需要另一位运营审批"], "金额超过了你的每日剩余额度，需要另一位运营审批"],
  "is-operator": "请先取消该账号的运营权限",
  "money-left": "钱包里还有余额或冻结款项，请先提现或处理完订单",
  "name-not-allowed": "昵称含有违禁词或保留词，请换一个",
  "no-mail": "商城暂未开通邮件服务，请联系客服",
  "recent-sale": "还有订单在售后期内，请在售后期结束后再注销",
  "role-removed": "你的卖家资格已被取消，如有疑问请联系客服",
  "unverified": "请先在“我的”页面验证邮箱",
  "wrong-code": "验证码有误或已失效，请重新获取",
  "wrong-password": "密码不正确",

  // Listings
  "alias": [[/(.+) already means (.+), so/, "“$1”已经是“$2”的名称或别名"], "别名重复"],
  "in-use": "请先删除该品牌下的车系",
  "photos-full": "商城的图片空间已满，请联系客服",
  "own-listing": "不能审核自己发布的内容，请交给其他运营人员",
  "reported": "已有多人举报该商品，平台正在核查",
  "not-buyer": "购买并确认收货后才能评价",
  "unlisted": [[/add the brand (.+) first/, "请先添加品牌“$1”"], "暂未收录，请从列表中选择，或联系客服添加"],
  "booked": "该时段已被预约，请换个时间",
  "fixed": "数量不能修改，请重新发布",
  "unknown-model": "暂未收录该车型的新车价",

  // Orders
  "coupon": "这张优惠券不可用",
  "empty": "购物车是空的",
  "insufficient": "余额不足，请先充值",
  "interrupted": "下单中断了，请重新下单",
  "not-on-sale": "商品已下架",
  "price": "特价必须低于原价",
  "sold-out": "库存不足",
  "purchase-limit": [[/unpaid order (\d+)/, "未付款的订单 $1 占用了限购数量，请先付款或取消"], [/at most (\d+)/, "超过限购数量，每人最多购买 $1 件"], "超过限购数量"],
  "not-open": "还没开抢，请稍等",
  "not-for-cart": "该活动不支持加入购物车，请直接参与",
  "together": "这几笔订单合并计算了运费，请一起付款，或取消后重新下单",
  "unpaid": "24 小时内未付款的订单太多，请先付款或明天再来",
  "disputed": "订单正在售后处理中，请先撤销或等待处理",
  "seller-banned": "卖家已被封禁，订单将由平台处理",
  "refund-failed": "退款未成功，平台可能另行退还买家，再次退款前请先查看订单",
  "too-late": "已超过售后期限，如需退款请联系客服",
  "rounded": "运单号被表格软件改写了，请把该列设为“文本”后重新填写",
  "two-parcels": "同一订单填了多个运单号，请只保留一个",
  "refund-requested": "买家已申请退款，请先处理；如包裹已寄出，请先回复申请",
  "not-shipped": "卖家还没发货，请收到货后再确认",
  "sent-back": "商品已寄回，请等待退款或申请平台介入",
  "payment-held": "平台正在核实本单款项，请等核实完成后再操作",
  "address-changed": "买家已修改收货地址，请重新导出后按新地址发货",
  "shared-tracking": "该运单号已用于其他买家的订单",
  "open-orders": "还有未完成的订单、退款或提现，请先处理",
  "balance": "金额超过了可用余额",
  "withheld": "部分收入因售后被暂扣，暂时不能提现",
  "settling": [[/after (\d+) days/, "收入满 $1 天结算后才能提现"], "收入结算后才能提现"],
  "not-earned": "金额超过了你的收入，充值和红包不能提现",
  "cashier": "支付未被受理，请核对金额和账号，或联系客服",

  // Shows
  "not-host": "通过主播认证后才能开播",
  "not-live": "直播还没开始或已经结束",
  "round-not-open": "本轮还没开始、已暂停或已经截止",
  "already-live": "你还有一场直播没有结束",
};

// Messages of the API start in lower case, and give amounts in fen.
export const sentence = (text) =>
  text.charAt(0).toUpperCase() + text.slice(1).replace(/\b(\d+) fen\b/g, (_, amount) => yuan(Number(amount)));

// What to tell the user about an error. One without a `kind` is worded by the page that threw it.
export function explain({ kind, message }) {
  if (!isChinese || !kind) return sentence(message);
  const entry = [PROBLEMS[kind] ?? PROBLEMS.internal].flat().find((one) => typeof one === "string" || one[0].test(message));
  return typeof entry === "string" ? entry : entry[1].replace(/\$(\d)/g, (_, group) => message.match(entry[0])[group]);
}
