// Chooses the page by the URL's fragment, and draws the navigation.

import { account, register, signIn, signInLink } from "./account.js";
import { get, hasRole, me, nameOf, setAccount } from "./api.js";
import { home, search } from "./browse.js";
import { cart } from "./cart.js";
import { detail } from "./detail.js";
import { empty, fill, h, redraw, sentence, toast } from "./dom.js";
import * as inbox from "./inbox.js";
import { messages } from "./messages.js";
import { orders } from "./orders.js";
import { review } from "./review.js";
import { myListings, sell } from "./sell.js";

// A page is `async (id, query, signal) => nodes`. The third column limits it to users or to guests.
const PAGES = [
  [/^\/?$/, home],
  [/^\/search$/, search],
  [/^\/cars\/(\d+)$/, detail],
  [/^\/sign-in$/, signIn, "guest"],
  [/^\/register$/, register, "guest"],
  [/^\/account$/, account, "user"],
  [/^\/cart$/, cart, "user"],
  [/^\/orders$/, orders, "user"],
  [/^\/sell$/, myListings, "user"],
  [/^\/sell\/(new|\d+)$/, sell, "user"],
  [/^\/review$/, review, "user"],
  [/^\/messages(?:\/([^/]+))?$/, messages, "user"],
];

const main = document.querySelector("main");
let visit = new AbortController();
let userId = me()?.id;

function drawNavigation() {
  const unread = inbox.kept().filter(({ isUnread }) => isUnread).length;
  const link = (href, ...children) => h("a", { href, "aria-current": location.hash.startsWith(href) && "page" }, children);
  fill(document.querySelector("header nav"), link("#/search", "Buy"), link("#/sell", "Sell"),
    me()
      ? [
        hasRole("operator") && link("#/review", "Review"), link("#/cart", "Cart"), link("#/orders", "Orders"),
        link("#/messages", "Messages", unread > 0 && h("span.count", unread)), link("#/account", "Account"),
      ]
      : [link(signInLink(), "Sign in"), link("#/register", "Register")]);
}

const failure = (heading, text, ...more) => [h("h1", heading), empty(sentence(text)), h("p.buttons", more, h("a.button", { href: "#/" }, "Home"))];

async function drawPage({ isNewPage }) {
  visit.abort();
  const { signal } = (visit = new AbortController());
  const [, path, parameters] = location.hash.match(/^#?([^?]*)\??(.*)$/);
  const query = Object.fromEntries(new URLSearchParams(parameters));
  const [pattern, page, audience] = PAGES.find(([candidate]) => candidate.test(path)) ?? [];
  if (audience === "user" && !me()) return location.replace(signInLink());
  if (audience === "guest" && me()) return location.replace(`#${query.next ?? "/"}`);
  drawNavigation();
  main.ariaBusy = "true";
  let content;
  try {
    content = page ? await page(path.match(pattern)[1], query, signal) : failure("Not found", "this page does not exist");
  } catch (error) {
    if (error.status === undefined) console.error(error);
    content = error.status === 404 ? failure("Not found", error.message)
      : failure("This page cannot be shown", error.message, h("button", { onclick: redraw }, "Try again"));
  }
  if (signal.aborted) return;
  fill(main, content).ariaBusy = null;
  document.title = `${main.querySelector("h1").textContent} · Downpour Market`;
  if (!isNewPage) return;
  scrollTo(0, 0);
  main.focus({ preventScroll: true });
}

addEventListener("hashchange", () => drawPage({ isNewPage: true }));
addEventListener("redraw", () => drawPage({ isNewPage: false }));
// A link to the page that is shown loads it again.
addEventListener("click", ({ target }) => target.closest?.("a")?.href === location.href && redraw());
addEventListener("session", () => {
  if (me()?.id === userId) return drawNavigation();
  userId = me()?.id;
  inbox.followSession();
  redraw();
});

inbox.events.addEventListener("change", drawNavigation);
inbox.events.addEventListener("arrival", async ({ detail: message }) => {
  const isNotice = message.peer === "notices";
  if (isNotice && location.hash === "#/orders") redraw();
  if (location.hash.startsWith("#/messages")) return;
  toast(isNotice ? message.text : `${await nameOf(message.peer)}: ${message.text}`);
});

inbox.followSession();
drawPage({ isNewPage: true });
// An operator may have changed the account's roles since it signed in.
if (me()) get("/v1/me").then(setAccount, () => {});
