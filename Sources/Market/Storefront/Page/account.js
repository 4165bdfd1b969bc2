// Registration, signing in and out, and the account's page.

import { get, me, post, remove, setSession, signOut, withQuery } from "./api.js";
import { carLink } from "./car.js";
import { action, badge, day, empty, facts, field, form, h, pagedList, panel, redraw, time, yuan } from "./dom.js";
import { wallet } from "./orders.js";

// The link returns to the present page after the sign-in.
export const signInLink = () =>
  withQuery("#/sign-in", { next: /^#\/(sign-in|register)/.test(location.hash) ? "" : location.hash.slice(1) });

const email = () => field("E-mail", "email", { type: "email", autocomplete: "username", required: true });

function entrance(title, path, fields, footer) {
  const submit = async (values) => setSession(await post(path, values));
  return h("div.panel.narrow.stack", h("h1", title), form("form.stack", submit, fields, h("button.primary", title)), footer);
}

export const signIn = (_, { next }) => entrance("Sign in", "/v1/sessions",
  [email(), field("Password", "password", { type: "password", autocomplete: "current-password", required: true })],
  h("p", "New here? ", h("a", { href: withQuery("#/register", { next }) }, "Register"), " and get a coupon."));

export const register = (_, { next }) => entrance("Register", "/v1/accounts",
  [
    field("Name", "name", { autocomplete: "nickname", required: true, hint: "Other users see it." }), email(),
    field("Password", "password", { type: "password", autocomplete: "new-password", required: true, hint: "At least 8 characters." }),
  ],
  h("p", "Registered already? ", h("a", { href: withQuery("#/sign-in", { next }) }, "Sign in")));

async function drive({ id, listing, seller, startsAt }) {
  const car = await get(`/v1/listings/${listing}`).catch(() => ({ title: `Listing ${listing}` }));
  return h("li.spread",
    h("div", h("a", { href: carLink(listing) }, car.title),
      h("p.muted", time(startsAt), seller === me()?.id && " · with a buyer")),
    startsAt > Date.now() && action("Cancel", () => remove(`/v1/test-drives/${id}`).then(redraw)));
}

export async function account() {
  const [user, coupons, drives, money] = await Promise.all([
    get("/v1/me"), get("/v1/me/coupons"), pagedList("/v1/me/test-drives", drive, "No test drives are booked."), wallet()]);
  return [
    h("h1", "Account"),
    h("div.sidebar-right",
      h("div.stack",
        panel("Profile", h("div.stack",
          facts([["Name", user.name], ["E-mail", user.email], ["Roles", user.roles.join(", ")]]),
          h("div.buttons", action("Sign out", signOut),
            action("Sign out everywhere", () => remove("/v1/me/sessions").then(() => setSession(null)))))),
        panel("Test drives", drives)),
      h("div.stack", money,
        panel("Coupons", coupons.items.length
          ? facts(coupons.items.map((coupon) => [`${yuan(coupon.amount)} until ${day(coupon.expiresAt)}`, badge(coupon.state)]))
          : empty("You have no coupons.")))),
  ];
}
