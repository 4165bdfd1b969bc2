// The operator's queue of listings that wait for review.

import { nameOf, post } from "./api.js";
import { carRow, inspection, price, specification } from "./car.js";
import { field, form, h, pagedList, redraw, toast } from "./dom.js";

async function row(car) {
  const decide = async (verdict, body, outcome) => {
    await post(`/v1/listings/${car.id}/${verdict}`, { version: car.version, ...body });
    toast(`${outcome}: ${car.title}`);
    redraw();
  };
  const tags = [0, 1, 2].map((index) => `tags[${index}]`);
  return carRow(car,
    h("div.spread", h("h3", car.title), price(car)),
    h("p.muted", "Submitted by ", await nameOf(car.seller)),
    h("p.text", car.description),
    h("div.halves", specification(car), inspection(car)),
    form("form.inline", (values) => decide("approval", { tags: tags.map((name) => values[name].trim()) }, "Published"),
      tags.map((name, index) => field(`Tag ${index + 1}`, name, { required: true, value: car.tags[index] })),
      h("button.primary", "Approve")),
    form("form.inline", ({ reason }) => decide("rejection", { reason }, "Rejected"),
      field("Reason for rejecting", "reason", { required: true }), h("button", "Reject")));
}

export const review = async () =>
  [h("h1", "Review queue"), await pagedList("/v1/review-queue", row, "No listing is waiting for review.")];
