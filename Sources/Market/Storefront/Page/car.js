// The ways to show a listing: its drawing, its card, its data and its valuation.

import { get } from "./api.js";
import { count, facts, h, number, yuan } from "./dom.js";

export const PARTS = ["Major faults", "Exterior", "Interior", "Chassis", "Engine bay", "Road test"];
export const GRADES = ["None found", "Minor", "Moderate", "Severe"];

// A body, its windows, and the radius of its wheels. The car faces right.
const SHAPES = {
  sedan: ["M34 138l-2-26q2-10 14-11l24-3 32-26q7-5 18-5h58q10 0 18 6l32 25 44 7q16 3 17 16v17z",
    "M84 99l24-21q4-3 12-3h24v24zM150 75h26q8 0 14 4l25 20h-65z", 20],
  suv: ["M38 136l-2-36 12-40q3-8 14-8h112q11 0 17 7l28 31 50 7q15 3 16 17v22z",
    "M50 90l8-26q1-4 7-4h27v30zM98 60h44v30H98zM148 60h25q7 0 11 5l22 25h-58z", 23],
  hatchback: ["M52 138l-3-32 20-36q5-8 17-8h78q12 0 20 7l34 28 38 8q15 4 16 16v17z",
    "M66 97l13-23q2-4 9-4h42v27zM136 70h27q9 0 15 5l27 22h-69z", 19],
  coupe: ["M34 138l-3-28 30-4q44-30 84-30h16q14 0 26 7l32 20 52 10q18 4 19 14v11z",
    "M88 103q26-17 52-19v19zM146 83h15q11 0 21 6l23 14h-59z", 20],
  mpv: ["M34 138V72q1-22 22-22h122q14 0 23 9l40 39 32 9q13 4 13 16v15z",
    "M44 95V72q1-13 13-13h35v36zM98 59h54v36H98zM158 59h19q11 0 18 7l30 29h-67z", 20],
};

function svg(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

// Listings have no photos. A tag chooses the drawing's shape, and the id its colour.
export function drawing({ id, tags = [] }) {
  const shape = tags.map((tag) => tag.toLowerCase()).find((tag) => Object.hasOwn(SHAPES, tag));
  const [body, windows, radius] = SHAPES[shape ?? "sedan"];
  const hue = (id * 137) % 360;
  const wheel = (cx) => [[radius + 3, `hsl(${hue} 30% 24%)`], [radius, "#1f2937"], [radius - 9, "#d7dde5"], [3, "#64748b"]]
    .map(([r, fill]) => svg("circle", { cx, cy: 156 - radius, r, fill }));
  return svg("svg", { class: "drawing", viewBox: "0 0 320 190", "aria-hidden": "true" },
    svg("rect", { width: 320, height: 190, fill: `hsl(${hue} 40% 94%)` }),
    svg("rect", { y: 150, width: 320, height: 40, fill: `hsl(${hue} 22% 88%)` }),
    svg("ellipse", { cx: 162, cy: 157, rx: 136, ry: 5, fill: "#0002" }),
    svg("path", { d: body, fill: `hsl(${hue} 48% 46%)` }),
    svg("path", { d: windows, fill: "#e3f1fb" }),
    svg("path", { d: "M124 108h12M156 108h12", stroke: "#fff9", "stroke-width": 3, "stroke-linecap": "round" }),
    svg("rect", { x: 256, y: 114, width: 14, height: 6, rx: 3, fill: "#fef3c7" }),
    ...wheel(90), ...wheel(226));
}

const age = (months) => (months < 24 ? count(months, "month") : count(Math.floor(months / 12), "year"));

export const carLink = (id) => `#/cars/${id}`;
export const summary = (car) => `${age(car.months)} · ${number(car.km)} km · ${car.city}`;
export const rating = (car) => car.ratings > 0 && h("span.stars", `★ ${(car.rating / 100).toFixed(1)} (${car.ratings})`);

export function price(car, offerPrice) {
  const isOffer = offerPrice < car.price;
  return h("p.price", h("strong", yuan(isOffer ? offerPrice : car.price)), isOffer && h("s", yuan(car.price)));
}

const card = (car, offerPrice) =>
  h("li.card", drawing(car),
    h("div", h("h3", h("a", { href: carLink(car.id) }, car.title)), h("p.muted", summary(car)),
      h("div.spread", price(car, offerPrice), rating(car))));

// This week's offers, or none if they cannot be read.
export const weeklyOffers = () => get("/v1/offers").catch(() => ({ items: [] }));

export const cards = (cars, offers) =>
  h("ul.cards", cars.map((car) => card(car, offers.items.find(({ listing }) => listing.id === car.id)?.price)));

// A row of a list: the drawing, and beside it the given content.
export const carRow = (car, ...children) => h("li.panel.car-row", drawing(car), h("div.stack", children));

export const specification = (car) => facts([
  ["Brand", car.brand], ["Series", car.series], ["Model", car.model], ["City", car.city],
  ["Mileage", `${number(car.km)} km`], ["Age", count(car.months, "month")],
]);

export const inspection = (car) => facts(car.inspection.map((grade, index) =>
  [PARTS[index], h("span.badge", { "data-grade": grade }, GRADES[grade])]));

export const valuation = ({ newPrice, deductions, floor, price: estimate }) => facts([
  ["Price when new", yuan(newPrice)],
  ["Condition", `− ${yuan(deductions.condition)}`],
  ["Mileage", `− ${yuan(deductions.mileage)}`],
  ["Age", `− ${yuan(deductions.age)}`],
  floor > 0 && ["Worth at least", yuan(floor)],
  ["Estimated value", h("strong", yuan(estimate))],
]);
