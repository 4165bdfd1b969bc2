// The home page and the search for cars.

import { get, post, withQuery } from "./api.js";
import { carLink, cards } from "./car.js";
import { count, empty, fen, field, form, go, h, integer, moneyField, numberField, section, showError, t, time } from "./dom.js";
import { brandField, cityOptions, listed, listField, myCity, setMyCity } from "./lists.js";
import { liveNow } from "./shows.js";

const PAGE_SIZE = 12;
// The `city` of a link that searches everywhere. Without a city, a search is in the user's.
const EVERYWHERE = "all";
const SORTS = [
  ["relevance", t("Best match", "综合排序")], ["newest", t("Newest listings", "最新上架")],
  ["price", t("Lowest price", "价格最低")], ["-price", t("Highest price", "价格最高")],
  ["km", t("Lowest mileage", "里程最少")], ["months", t("Youngest cars", "车龄最短")],
];

export const searchLink = (parameters) => withQuery("#/search", parameters);

export function advertisement(ad) {
  const isExternal = !ad.listing;
  if (isExternal && !/^https?:\/\//i.test(ad.url)) return null;
  // A click that cannot be counted must not keep the user from the advertised page.
  const onclick = () => post(`/v1/ads/${ad.id}/clicks`, { clickToken: ad.clickToken }).catch(() => {});
  const link = isExternal
    ? { href: ad.url, target: "_blank", rel: "sponsored noopener noreferrer" }
    : { href: carLink(ad.listing) };
  return h("aside.ad", { "aria-label": t("Advertisement", "广告") }, h("span.badge", t("Ad", "广告")), h("a", { ...link, onclick }, ad.title));
}

const rememberCity = ({ target }) => setMyCity(target.value);
const submitSearch = (values) => go(searchLink({ ...values, city: values.city || EVERYWHERE }));

export async function home() {
  // Each part is optional: the page shows those that reply.
  const [recommended, ad, offers, live, cities] = await Promise.all([
    get("/v1/recommendations", { limit: PAGE_SIZE }), get("/v1/ads/slots/home"), get("/v1/offers"), liveNow(), listed("cities"),
  ].map((part) => part.catch(() => null)));
  return [
    h("div.hero", h("h1", t("Watch, chat and buy", "直播好物，边看边买")), h("p", t("Live shows with red packets and flash sales, and used cars.", "看直播、抢红包、秒好物，还有二手好车。")),
      form("form.inline", submitSearch,
        h("select", { name: "city", "aria-label": t("Your city", "所在城市"), onchange: rememberCity },
          cityOptions(cities, myCity()).map(([value, text]) => h("option", { value, selected: value === myCity() }, text))),
        h("input", { name: "q", type: "search", "aria-label": t("Search the shop", "搜索商城"), placeholder: t("Goods, hosts or cars", "商品、主播或二手车") }),
        h("button.primary", t("Search", "搜索")))),
    live,
    ad && advertisement(ad),
    offers?.items.length > 0 && section(t("This week's offers", "本周特价"),
      h("p.spread.muted", t(`Until ${time(offers.endsAt)}`, `${time(offers.endsAt)} 截止`), h("a", { href: "#/offers" }, t("See all", "查看全部"))),
      cards(offers.items.map(({ listing, price }) => ({ ...listing, offerPrice: price })))),
    section(recommended?.source === "tags" ? t("Recommended for you", "猜你喜欢") : t("Popular cars", "热门车源"),
      recommended?.items.length ? cards(recommended.items)
        : empty(recommended ? t("No cars are listed yet.", "还没有在售车源。") : t("The cars cannot be shown at the moment.", "车源暂时无法显示。")),
      h("p", h("a", { href: "#/valuation" }, t("What is my car worth?", "我的车值多少钱？免费估价")))),
  ];
}

function filters(query, city, cities) {
  const range = (make, name, from, to) => h("div.pair",
    make(from, `min${name}`, { value: query[`min${name}`] }), make(to, `max${name}`, { value: query[`max${name}`] }));
  const onchange = ({ target }) => target.form.reportValidity() && target.form.dispatchEvent(new Event("submit", { cancelable: true }));
  const isNarrowed = Object.keys(query).some((name) => !["q", "kind", "city", "sort", "page"].includes(name));
  return form("form.panel.stack", submitSearch,
    field(t("Keywords", "关键词"), "q", { type: "search", value: query.q }),
    h("div.pair",
      field(t("City", "城市"), "city", { options: cityOptions(cities, city), value: city, oninput: rememberCity, onchange }),
      field(t("Sort by", "排序"), "sort", { options: SORTS, value: query.sort, onchange })),
    h("details", { open: isNarrowed || matchMedia("(min-width: 800px)").matches }, h("summary", t("Filters", "筛选")),
      h("div.stack", brandField({ value: query.brand }),
        listField(t("Tags", "标签"), "tags", () => listed("tags"), { value: query.tags, hint: t("Up to three, separated by commas", "最多三个，用逗号分隔") }),
        range(moneyField, "Price", t("Price from (¥)", "最低价（元）"), t("Price to (¥)", "最高价（元）")),
        range(numberField, "Months", t("Months from", "最短车龄（月）"), t("Months to", "最长车龄（月）")),
        range(numberField, "Km", t("Km from", "最少里程（公里）"), t("Km to", "最多里程（公里）")))),
    h("div.buttons", h("button.primary", t("Search", "搜索")), h("a.button", { href: searchLink() }, t("Clear", "重置"))));
}

export const pageOf = (query) => Math.max(parseInt(query.page, 10) || 1, 1);

export function pageLinks(query, page, pages) {
  const link = (to, text) => h("a.button", { href: searchLink({ ...query, page: to }) }, text);
  return (pages > 1 || page > 1) && h("nav.paging", { "aria-label": t("Pages", "分页") },
    page > 1 && link(page - 1, t("Previous", "上一页")), h("span", t(`Page ${page} of ${Math.max(pages, 1)}`, `第 ${page} / ${Math.max(pages, 1)} 页`)),
    page < pages && link(page + 1, t("Next", "下一页")));
}

// `tabs` lead to the other kinds of results.
export async function carSearch(query, tabs) {
  const page = pageOf(query);
  const offset = (page - 1) * PAGE_SIZE;
  const city = query.city === EVERYWHERE ? "" : query.city ?? myCity();
  const controls = filters(query, city, await listed("cities"));
  const layout = (...results) => [h("h1", t("Cars for sale", "二手车")), tabs, h("div.sidebar-left", controls, section(...results))];
  const parameters = {
    q: query.q?.trim(), brand: query.brand, sort: query.sort, offset, limit: PAGE_SIZE,
    minPrice: fen(query.minPrice), maxPrice: fen(query.maxPrice), minKm: integer(query.minKm), maxKm: integer(query.maxKm),
    minMonths: integer(query.minMonths), maxMonths: integer(query.maxMonths),
    tags: query.tags?.split(/[,，、]/).map((tag) => tag.trim()).filter(Boolean).join(),
  };
  let found, isElsewhere;
  try {
    found = await get("/v1/search", { ...parameters, city });
    isElsewhere = city && found.total === 0;
    if (isElsewhere) found = await get("/v1/search", parameters);
  } catch (error) {
    if (error.status !== 400) throw error;
    controls.querySelector("details").open = true;
    showError(controls, error);
    return layout(t("Results", "搜索结果"), empty(t("Correct the search to see results.", "请修改搜索条件。")));
  }
  return layout(t("Results", "搜索结果"),
    h("p.spread.muted", (found.totalIsExact ? "" : t("At least ", "至少 ")) + count(found.total, "car", "辆车"),
      city && !isElsewhere && h("a", { href: searchLink({ ...query, page: undefined, city: EVERYWHERE }) }, t("Search all cities", "看全国车源"))),
    isElsewhere && found.total > 0 && h("p", t(`Nothing matches in ${city}, so these are from other cities.`, `${city}暂时没有符合条件的车，以下是其他城市的车源。`)),
    found.items.length ? cards(found.items) : empty(t("No car matches. Try fewer words or filters.", "没有找到合适的车，试试减少关键词或筛选条件。")),
    pageLinks(query, page, Math.ceil(found.total / PAGE_SIZE)));
}
