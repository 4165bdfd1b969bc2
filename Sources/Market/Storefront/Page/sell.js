// A seller's listings, and the form that submits or edits one.

import { get, hasRole, post, put, remove, setAccount } from "./api.js";
import { carLink, carRow, GRADES, PARTS, price, summary, valuation } from "./car.js";
import { action, badge, empty, fen, field, fill, form, go, h, integer, pagedList, panel, redraw, toast } from "./dom.js";

const STATES = { pending: "Waiting for review" };
const MAX_YUAN = 100_000_000;

function row(car) {
  const isPublic = ["published", "sold"].includes(car.state);
  return carRow(car,
    h("div.spread", h("h3", isPublic ? h("a", { href: carLink(car.id) }, car.title) : car.title), badge(car.state, STATES[car.state])),
    h("div.spread", h("p.muted", summary(car)), price(car)),
    car.reason && h("p.note.text", h("strong", "Reason: "), car.reason),
    car.state !== "sold" && h("div.buttons", h("a.button", { href: `#/sell/${car.id}` }, "Edit"),
      car.state !== "withdrawn" && action("Withdraw", () => remove(`/v1/listings/${car.id}`).then(redraw))));
}

export async function myListings() {
  const list = await pagedList("/v1/me/listings", row, "You have not listed a car yet.");
  return [h("div.spread", h("h1", "My listings"), h("a.button.primary", { href: "#/sell/new" }, "Sell my car")), list];
}

// The fields that a valuation and a listing have in common.
const condition = (values) => ({
  km: integer(values.km), months: integer(values.months), retention: fen(values.retention) ?? 0,
  inspection: PARTS.map((_, index) => Number(values[`inspection[${index}]`])),
});

export async function sell(id) {
  const isNew = id === "new";
  const car = isNew ? {} : await get(`/v1/listings/${id}`);
  const estimate = h("div", { "aria-live": "polite" }, empty("Describe the car to see what it is worth."));

  const submit = async (values) => {
    const { title, description, brand, series, model, city } = values;
    const newPrice = fen(values.newPrice);
    if (values.intent === "estimate") {
      const reply = await post("/v1/valuations", { ...condition(values), ...(newPrice ? { newPrice } : { brand, series, model }) });
      return fill(estimate, valuation(reply));
    }
    if (!hasRole("seller")) setAccount(await post("/v1/me/seller"));
    const body = { title, description, brand, series, model, city, newPrice, price: fen(values.price), ...condition(values) };
    await (isNew ? post("/v1/listings", body) : put(`/v1/listings/${id}`, body));
    toast("Submitted. An operator will review the listing.");
    go("#/sell");
  };

  const text = (label, name, more) => field(label, name, { value: car[name], required: true, ...more });
  const amount = (label, name, more) => text(label, name, { type: "number", min: 0, ...more });
  const hundredths = (label, name, more) => amount(label, name, { step: 0.01, value: car[name] && car[name] / 100, ...more });
  return [
    h("h1", isNew ? "Sell my car" : "Edit the listing"),
    !isNew && h("p.muted.subtitle", "An edit takes the listing off the market until it is approved again."),
    form("form.stack", submit,
      h("div.sidebar-right",
        panel("The car", h("div.thirds",
          text("Brand", "brand"), text("Series", "series"), text("Model", "model"),
          amount("Mileage (km)", "km"), amount("Age (months)", "months"), text("City", "city"),
          PARTS.map((part, index) => field(part, `inspection[${index}]`, { options: [...GRADES.entries()], value: car.inspection?.[index] })),
          hundredths("Price when new (¥)", "newPrice", { required: false, min: 1, max: MAX_YUAN, hint: "Optional if the model is in our price list." }),
          hundredths("Retained value (%)", "retention", { required: false, max: 100, hint: "Optional: the least share of the new price." }))),
        panel("Valuation", h("div.stack", estimate, h("button", { name: "intent", value: "estimate", formnovalidate: true }, "Get a valuation"))),
        panel("The listing", h("div.stack",
          text("Title", "title"), text("Description", "description", { tag: "textarea", rows: 4, required: false }),
          hundredths("Asking price (¥)", "price", { min: 1, max: MAX_YUAN }),
          h("div", h("button.primary", "Submit for review")))))),
  ];
}
