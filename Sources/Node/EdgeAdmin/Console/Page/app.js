// Signs in, chooses the view that the address names, and keeps it fresh while the tab is visible.
// A view has `load()`, which fetches its data, and `draw()`, which returns its elements. One that
// `isStill` is loaded once.

import { access, call, forgetToken, get, hasToken } from "./api.js";
import { approvalsPage } from "./approvals.js";
import { cluster } from "./cluster.js";
import { loadCommands } from "./commands.js";
import { userPage } from "./customers.js";
import { dayPage } from "./day.js";
import { badge, finder, h, linkTo, note, notice, render } from "./dom.js";
import { events } from "./events.js";
import { closeDialog } from "./forms.js";
import { locale, t, word } from "./language.js";
import { financePage, paymentPage, walletPage } from "./money.js";
import { actionsPage, commandsPage, operationsPage } from "./operations.js";
import { orderPage } from "./order.js";
import { overview } from "./overview.js";
import { poolPage } from "./pool.js";
import { RAINS, SALES, poolList } from "./pools.js";
import { roomList, roomPage } from "./rooms.js";
import { searchPage } from "./search.js";
import { signInForm } from "./session.js";
import { todayPage } from "./today.js";

const POLL_MS = 2_000;
/** A node that replies slowly is polled less often, up to this interval. */
const SLOWEST_POLL_MS = 8_000;

/** By address: the label in the menu, if it is there, and the view. */
const VIEWS = new Map([
  ["today", [t("Today"), todayPage]],
  ["overview", [t("Overview"), overview]],
  ["rains", [t("Rains"), (id) => (id ? poolPage(RAINS, id) : poolList(RAINS))]],
  ["sales", [t("Sales"), (id) => (id ? poolPage(SALES, id) : poolList(SALES))]],
  ["rooms", [t("Rooms"), (id) => (id ? roomPage(id) : roomList())]],
  ["finance", [t("Finance"), financePage]],
  ["approvals", [t("Approvals"), approvalsPage]],
  ["events", [t("Events"), events]],
  ["cluster", [t("Cluster"), cluster]],
  ["operations", [t("Operations"), operationsPage]],
  ["actions", [t("Log"), actionsPage]],
  ...Object.entries({
    search: searchPage, users: userPage, orders: orderPage, wallets: walletPage, payments: paymentPage, commands: commandsPage, days: dayPage,
  }).map(([name, view]) => [name, [null, view]]),
]);

const [main, nav, session, problem] = ["main", "nav", "#session", "#problem"].map((name) => document.querySelector(name));

/** `{name, view, hasData, isLoading, isOutdated}`; null while the console asks for a token. */
let current = null;
let timer;

function route() {
  const [, name = "", id = ""] = location.hash.split("/");
  try {
    return VIEWS.has(name) ? [name, decodeURIComponent(id)] : [];
  } catch {
    return [name];
  }
}

/** The view of an address that names none. It depends on the roles, so the node must have told them. */
const home = () => (access.roles.includes("campaigns") && !access.roles.includes("operator") ? "today" : "overview");

function open() {
  const [name, id] = route();
  current = { name, view: name && VIEWS.get(name)[1](id) };
  closeDialog();
  problem.replaceChildren();
  main.classList.remove("stale");
  main.replaceChildren(note(t("Loading…")));
  drawHeader();
  poll();
}

function drawHeader() {
  const isSignedIn = current && access.node;
  render(nav, isSignedIn && [...VIEWS].map(([name, [label]]) => label &&
    h("a", { href: `#/${name}`, "aria-current": name === current.name && "page" }, label)));
  render(session, isSignedIn && [
    finder(t("User, order, payment, wallet…"), (text) => { if (text) location.hash = linkTo("search", text); }),
    h("span.wide", { title: `${access.roles.map(word).join(", ")} · ${access.node} · ${access.version}` }, access.account ?? access.node),
    !access.mayChange && !access.changes.length && badge(t("read-only"), "warn"),
    access.tokens && h("button", { onclick: signOut }, t("Sign out")),
  ]);
  const place = isSignedIn ? [VIEWS.get(current.name)?.[0], access.cluster ?? access.node] : [];
  document.title = [...place, t("Downpour console")].filter(Boolean).join(" · ");
}

function draw() {
  if (current?.hasData) render(main, current.view.draw());
}

async function poll() {
  const polled = current;
  clearTimeout(timer);
  if (!polled || document.hidden) return;
  polled.isOutdated = polled.isLoading;
  if (polled.isLoading) return;
  polled.isLoading = true;
  const start = performance.now();
  let failure = null;
  try {
    if (!access.node) Object.assign(access, (await Promise.all([get("access"), loadCommands()]))[0]);
    polled.name ??= home();
    polled.view ??= VIEWS.get(polled.name)[1]();
    await polled.view.load();
    polled.hasData = true;
  } catch (error) {
    failure = error;
  }
  polled.isLoading = false;
  if (polled !== current) return;
  if (failure?.status === 401) return askForToken(hasToken() && t("The session has ended, or the node does not accept this token."));
  // Signing in again gives a session that does not need the cluster.
  if (failure?.code === "session-unconfirmed") return askForToken(failure.message);
  const delay = Math.min(SLOWEST_POLL_MS, Math.max(POLL_MS, 3 * (performance.now() - start)));
  if (failure || !polled.view.isStill) timer = setTimeout(poll, polled.isOutdated ? 0 : delay);
  render(problem, failure && notice("bad", failure.message, h("small", null, " ", t("The console keeps trying."))));
  main.classList.toggle("stale", Boolean(failure));
  if (!polled.hasData) main.replaceChildren();
  drawHeader();
  draw();
}

function askForToken(complaint) {
  current = null;
  forgetToken();
  delete access.node;
  closeDialog();
  drawHeader();
  problem.replaceChildren();
  main.classList.remove("stale");
  main.replaceChildren(signInForm(complaint, open));
  main.querySelector("input").focus();
}

async function signOut() {
  const isEnded = !access.account || await call("POST", "session/end", { timeoutMs: 5_000 }).then(() => true, ({ status }) => status === 401);
  askForToken(!isEnded && t("This browser has forgotten the session, but the cluster could not end it. It ends by itself within 12 hours."));
}

document.documentElement.lang = locale;
addEventListener("hashchange", () => current && open());
addEventListener("redraw", draw);
addEventListener("resize", draw);
addEventListener("reload", poll);
document.addEventListener("visibilitychange", poll);
open();
