// The page of one car.

import { signInLink } from "./account.js";
import { config, get, me, post, put } from "./api.js";
import { searchLink } from "./browse.js";
import { cards, drawing, inspection, price, rating, specification, summary, valuation, weeklyOffers } from "./car.js";
import { comments } from "./comments.js";
import { action, badge, empty, facts, field, fill, form, go, h, panel, section, time, yuan } from "./dom.js";

const HOUR_MS = 3_600_000;
const DRIVE_DAYS = 7;
const OPENING_HOURS = { from: 9, until: 18 };

// The API books full hours of UTC, which are not full hours in every time zone.
function driveTimes(booked) {
  const nextHour = Math.ceil(Date.now() / HOUR_MS) * HOUR_MS;
  return Array.from({ length: DRIVE_DAYS * 24 }, (_, hour) => nextHour + hour * HOUR_MS)
    .filter((ms) => new Date(ms).getHours() >= OPENING_HOURS.from && new Date(ms).getHours() < OPENING_HOURS.until)
    .filter((ms) => !booked.includes(ms));
}

async function testDrive(car) {
  if (!me()) return h("a.button", { href: signInLink() }, "Sign in to book");
  const path = `/v1/listings/${car.id}/test-drives`;
  const { booked } = await get(path).catch(() => ({ booked: [] }));
  return form("form.stack", async ({ startsAt }, element) => {
    const drive = await post(path, { startsAt: Number(startsAt) });
    element.replaceWith(h("p.note", { role: "status" }, `Booked for ${time(drive.startsAt)}. `,
      h("a", { href: "#/account" }, "See your test drives")));
  }, field("Time", "startsAt", { required: true, options: driveTimes(booked).map((ms) => [ms, time(ms)]) }),
  h("button", "Book a test drive"));
}

function purchase(car, isSoldOut, hasChat) {
  if (car.seller === me()?.id) return h("a.button", { href: "#/sell" }, "Manage your listings");
  const addToCart = async () => {
    if (!me()) return go(signInLink());
    await put(`/v1/cart/${car.id}`, { quantity: 1 });
    go("#/cart");
  };
  return [
    !isSoldOut && action("Add to cart", addToCart, ".primary"),
    hasChat && h("a.button", { href: `#/messages/${car.seller}` }, "Chat with the seller"),
  ];
}

export async function detail(id) {
  const [page, { edgeURL }, offers] = await Promise.all([get(`/v1/listings/${id}/detail`), config(), weeklyOffers()]);
  const car = page.listing;
  // Views only feed the recommendations, so losing one does no harm.
  post(`/v1/listings/${id}/views`).catch(() => {});
  const isSold = car.state === "sold";
  const isSoldOut = isSold || page.stock?.available === 0;
  const absent = (part, text) => empty(page.missing.includes(part) ? "This cannot be shown at the moment." : text);
  const discussion = h("div");
  const [drive] = await Promise.all([
    !isSold && car.seller !== me()?.id && testDrive(car),
    page.comments ? comments(car, discussion, page.comments) : fill(discussion, absent("comments")),
  ]);
  return [
    h("h1", car.title),
    h("div.buttons.subtitle", h("span.muted", summary(car)), rating(car),
      car.tags.map((tag) => h("a.badge", { href: searchLink({ tags: tag }) }, tag))),
    h("div.detail",
      h("div.picture", drawing(car)),
      h("div.stack.aside",
        h("section.panel.stack", { "aria-label": "Purchase" },
          h("div.spread", price(car, page.offerPrice), page.offerPrice && badge("offer", "This week's offer")),
          facts([
            ["Deposit", yuan(car.deposit)], ["Seller", page.sellerName],
            (isSold || page.stock) && ["Available", isSold ? "Sold" : page.stock.available || "Reserved by another buyer"],
          ]),
          purchase(car, isSoldOut, edgeURL)),
        panel("Valuation", page.valuation ? valuation(page.valuation) : absent("valuation", "The price when new is not known.")),
        drive && panel("Test drive", drive)),
      h("div.stack",
        panel("About this car", h("p.text", car.description), h("div.halves", specification(car), inspection(car))),
        panel("Comments", discussion))),
    page.similar?.length > 0 && section("Similar cars", cards(page.similar.slice(0, 4), offers)),
  ];
}
