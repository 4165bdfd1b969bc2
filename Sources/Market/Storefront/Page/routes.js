// Every page of the shop, and the menus that lead to them.

import { hasCars, hasRole } from "./api.js";
import { h, panel, t } from "./dom.js";

// [path, "module.export", audience, menu, label]. A page is `async (id, query, signal) => nodes`,
// where `id` is the path's group and `signal` is aborted when the page is left or drawn again.
// The audience is "all", "guest", "user" or "operator"; the menu "sections", "account" or one of GROUPS.
const ROUTES = [
  ["/?", hasCars ? "browse.home" : "home.home", "all"],
  ["/orders", "orders.orders", "user", "account", t("My orders", "我的订单")],

  // Shows and messages
  ["/live", "shows.shows", "all"],
  ["/shows/(\\d+)", "show.show", "all"],
  ["/studio", "host.host", "user", "account", t("Host a show", "主播中心")],
  ["/studio/(\\d+)", "studio.studio", "user"],
  ["/following", "shows.following", "user", "account", t("Following", "我的关注")],
  ["/messages(?:/([^/]+))?", "messages.messages", "user"],
  ["/support", "support.support", "user", "account", t("Customer service", "联系客服")],
  ["/manage", "routes.manage", "operator", "account", t("Operations", "运营后台")],
  ["/manage/hosts", "manage-shows.hosts", "operator", "shows", t("Hosts and shows", "主播与直播")],
  ["/manage/gifts", "manage-gifts.manageGifts", "operator", "shows", t("Gifts", "礼物管理")],
  ["/manage/support", "support.queue", "operator", "users", t("Customer service", "客服工作台")],
  ["/manage/support/(\\d+)", "support.support", "operator"],

  // Goods and orders
  ["/goods", "products.goods", "all", "sections", t("Goods", "好物")],
  ["/products/(\\d+)", "products.product", "all"],
  ["/sellers/(\\d+)", "seller.seller", "all"],
  ["/offers", "offers.offers", "all", "sections", t("Offers", "每周特价")],
  ["/cart", "cart.cart", "user"],
  ["/checkouts/(\\d+)", "cart-goods.checkout", "user"],
  ["/orders/(\\d+)", "orders.order", "user"],
  ["/order-sheets", "order-sheets.orderSheets", "user"],
  ["/reservations/(\\w+)", "orders.reservation", "user"],
  ["/wallet", "wallet.wallet", "user", "account", t("Wallet", "我的钱包")],
  ["/addresses", "addresses.addresses", "user", "account", t("Addresses", "收货地址")],
  ["/my-products", "my-products.myProducts", "user", "account", t("My products", "商品管理")],
  ["/sold", "order-desk.sold", "user", "account", t("Sold orders", "卖出的订单")],
  ["/manage/products", "product-review.manageProducts", "operator", "goods", t("Goods and reports", "商品审核")],
  ["/manage/orders", "order-desk.allOrders", "operator", "trade", t("All orders", "订单管理")],
  ["/manage/disputes", "order-desk.disputes", "operator", "trade"],
  ["/manage/approvals", "approvals.approvals", "operator", "trade", t("Approvals", "审批与记录")],

  // Cars
  ["/search", "find.search", "all", "sections", hasCars ? t("Cars", "二手车") : t("Search", "搜索")],
  ["/cars/(\\d+)", "detail.detail", "all"],
  ["/valuation", "valuation.valuationPage", "all", "sections", t("Valuation", "估价")],
  ["/sell", "sell.myListings", "user", "sections", t("Sell", "卖车")],
  ["/sell/(new|\\d+)", "sell.sell", "user"],
  ["/test-drives", "test-drives.testDrives", "user", "account", t("Test drives", "我的试驾")],
  ["/review", "review.review", "operator", "cars", t("Review", "车源审核")],
  ["/manage/take-downs", "catalog-admin.takeDownsPage", "operator", "cars", t("Take-downs", "下架管理")],
  ["/manage/offers", "manage-offers.manageOffers", "operator", "cars", t("Weekly offers", "特价管理")],
  ["/manage/lists", "catalog-admin.listsPage", "operator", "cars", t("Lists", "基础数据")],
  ["/manage/prices", "catalog-admin.pricesPage", "operator", "cars", t("Prices", "新车价格")],

  // Accounts
  ["/sign-in", "account.signIn", "guest"],
  ["/register", "account.register", "guest"],
  ["/account", "account.account", "user"],
  ["/demo-wechat", "demo-wechat.demoWeChat", "all"],
  ["/verify", "credentials.verify", "all"],
  ["/reset", "credentials.reset", "all"],
  ["/manage/accounts", "manage-accounts.manageAccounts", "operator", "users", t("Users and bans", "用户与封禁")],
  ["/manage/ads", "manage-ads.manageAds", "operator", "goods", t("Ads", "广告管理")],
];

// The groups of the back office's menu.
const GROUPS = {
  trade: t("Trade", "交易"), goods: t("Goods", "商品"), shows: t("Shows", "直播间"), users: t("Users", "用户"), cars: t("Cars", "车源"),
};

// A shop without cars does not have these pages. Weekly offers are for cars only.
const CAR_PATHS = /^\/(cars|valuation|sell|test-drives|review|offers|manage\/(offers|take-downs|lists|prices))(\/|$)/;
const routes = ROUTES.filter(([path]) => hasCars || !CAR_PATHS.test(path));

export function findRoute(path) {
  for (const [pattern, target, audience, menuName] of routes) {
    const match = path.match(`^${pattern}$`);
    if (!match) continue;
    const [module, name] = target.split(".");
    return { audience, menuName, draw: async (query, signal) => (await import(`./${module}.js`))[name](match[1], query, signal) };
  }
  return undefined;
}

const entries = (name) => routes
  .filter(([, , audience, menuName, label]) => label && menuName === name && (audience !== "operator" || hasRole("operator")));

export const menuLinks = (name) => entries(name)
  .map(([path, , , , label]) => h("a", { href: `#${path}`, "aria-current": new RegExp(`^#${path}([/?]|$)`).test(location.hash) && "page" }, label));

export const menu = (name) => h("nav.panel.menu", { "aria-label": t("Menu", "常用功能") }, menuLinks(name));

export const isGroup = (name) => name in GROUPS;
const groups = () => Object.entries(GROUPS).filter(([name]) => entries(name).length > 0);

// Each leads to its group's first page.
export const groupLinks = (current) =>
  groups().map(([name, label]) => h("a", { href: `#${entries(name)[0][0]}`, "aria-current": name === current && "true" }, label));

export const manage = () => [h("h1", t("Operations", "运营后台")),
  h("div.menu-groups", groups().map(([name, label]) => panel(label, h("nav.menu", { "aria-label": label }, menuLinks(name)))))];
