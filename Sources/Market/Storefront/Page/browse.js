// The home page and the search.

import { get, post, withQuery } from "./api.js";
import { carLink, cards, weeklyOffers } from "./car.js";
import { count, empty, fen, field, form, go, h, section, showError, time } from "./dom.js";

const PAGE_SIZE = 12;
const SORTS = [
  ["relevance", "Best match"], ["newest", "Newest listings"], ["price", "Lowest price"],
  ["-price", "Highest price"], ["km", "Lowest mileage"], ["months", "Youngest cars"],
];

export const searchLink = (parameters) => withQuery("#/search", parameters);

function advertisement(ad) {
  const isExternal = !ad.listing;
  if (isExternal && !/^https?:\/\//i.test(ad.url)) return null;
  // A click that cannot be counted must not keep the user from the advertised page.
  const onclick = () => post(`/v1/ads/${ad.id}/clicks`, { clickToken: ad.clickToken }).catch(() => {});
  const link = isExternal
    ? { href: ad.url, target: "_blank", rel: "sponsored noopener noreferrer" }
    : { href: carLink(ad.listing) };
  return h("aside.ad", { "aria-label": "Advertisement" }, h("span.badge", "Ad"), h("a", { ...link, onclick }, ad.title));
}

export async function home() {
  // Each part is optional: the page shows those that reply.
  const [recommended, ad, offers] = await Promise.all([
    get("/v1/recommendations", { limit: PAGE_SIZE }).catch(() => null), get("/v1/ads/slots/home").catch(() => null), weeklyOffers()]);
  return [
    h("div.hero", h("h1", "Find your next car"), h("p", "Used cars with a condition report and a valuation."),
      form("form.inline", ({ q }) => go(searchLink({ q })),
        h("input", { name: "q", type: "search", "aria-label": "Search cars", placeholder: "Try 宝马 or Tesla" }),
        h("button.primary", "Search"))),
    ad && advertisement(ad),
    offers.items.length > 0 && section("This week's offers", h("p.muted", `Until ${time(offers.endsAt)}`),
      cards(offers.items.map(({ listing }) => listing), offers)),
    section(recommended?.source === "tags" ? "Recommended for you" : "Popular cars",
      recommended?.items.length ? cards(recommended.items, offers)
        : empty(recommended ? "No cars are listed yet." : "The cars cannot be shown at the moment.")),
  ];
}

function filters(query) {
  const input = (label, name, attributes) => field(label, name, { value: query[name], ...attributes });
  const range = (name, from, to) => h("div.pair",
    input(from, `min${name}`, { type: "number", min: 0 }), input(to, `max${name}`, { type: "number", min: 0 }));
  const isNarrowed = Object.keys(query).some((name) => !["q", "sort", "page"].includes(name));
  return form("form.panel.stack", (values) => go(searchLink(values)),
    input("Keywords", "q", { type: "search" }),
    input("Sort by", "sort", { options: SORTS, onchange: ({ target }) => target.form.requestSubmit() }),
    h("details", { open: isNarrowed || matchMedia("(min-width: 800px)").matches }, h("summary", "Filters"),
      h("div.stack", h("div.pair", input("Brand", "brand"), input("City", "city")),
        input("Tags", "tags", { hint: "Up to three, separated by commas" }),
        range("Price", "Price from (¥)", "Price to (¥)"), range("Months", "Months from", "Months to"),
        range("Km", "Km from", "Km to"))),
    h("div.buttons", h("button.primary", "Search"), h("a.button", { href: searchLink() }, "Clear")));
}

export async function search(_, query) {
  const page = Math.max(parseInt(query.page, 10) || 1, 1);
  const offset = (page - 1) * PAGE_SIZE;
  const controls = filters(query);
  const layout = (...results) => [h("h1", "Cars for sale"), h("div.sidebar-left", controls, section(...results))];
  const offers = weeklyOffers();
  let found;
  try {
    found = await get("/v1/search", {
      ...query, page: undefined, offset, limit: PAGE_SIZE, q: query.q?.trim(),
      minPrice: fen(query.minPrice), maxPrice: fen(query.maxPrice),
      tags: query.tags?.split(/[,，]/).map((tag) => tag.trim()).filter(Boolean).join(),
    });
  } catch (error) {
    if (error.status !== 400) throw error;
    controls.querySelector("details").open = true;
    showError(controls, error);
    return layout("Results", empty("Correct the search to see results."));
  }
  const pages = Math.ceil(found.total / PAGE_SIZE);
  const link = (to, text) => h("a.button", { href: searchLink({ ...query, page: to }) }, text);
  return layout("Results",
    h("p.muted", (found.totalIsExact ? "" : "At least ") + count(found.total, "car")),
    found.items.length ? cards(found.items, await offers) : empty("No car matches. Try fewer words or filters."),
    (pages > 1 || page > 1) && h("nav.paging", { "aria-label": "Pages" },
      page > 1 && link(page - 1, "Previous"), h("span", `Page ${page} of ${Math.max(pages, 1)}`),
      page < pages && link(page + 1, "Next")));
}
