// Signs in, chooses the view that the address names, and keeps it fresh while the tab is visible.
// A view has `load()`, which fetches its data, and `draw()`, which returns its elements.

import { access, forgetToken, get, hasToken, keepToken } from "./api.js";
import { cluster } from "./cluster.js";
import { badge, code, h, note, notice, render } from "./dom.js";
import { events } from "./events.js";
import { closeDialog } from "./forms.js";
import { overview } from "./overview.js";
import { poolPage } from "./pool.js";
import { RAINS, SALES, poolList } from "./pools.js";
import { roomList, roomPage } from "./rooms.js";

const POLL_MS = 2_000;
/** A node that replies slowly is polled less often, up to this interval. */
const SLOWEST_POLL_MS = 8_000;

const VIEWS = new Map([
  ["", ["Overview", overview]],
  ["cluster", ["Cluster", cluster]],
  ["rains", ["Rains", (id) => (id ? poolPage(RAINS, id) : poolList(RAINS))]],
  ["sales", ["Sales", (id) => (id ? poolPage(SALES, id) : poolList(SALES))]],
  ["rooms", ["Rooms", (id) => (id ? roomPage(id) : roomList())]],
  ["events", ["Events", events]],
]);

const [main, nav, session, problem] = ["main", "nav", "#session", "#problem"].map((name) => document.querySelector(name));

/** `{name, view, hasData, isLoading, isOutdated}`; null while the console asks for a token. */
let current = null;
let timer;

function route() {
  const [, name = "", id = ""] = location.hash.split("/");
  try {
    return VIEWS.has(name) ? [name, decodeURIComponent(id)] : [""];
  } catch {
    return [name];
  }
}

function open() {
  const [name, id] = route();
  current = { name, view: VIEWS.get(name)[1](id) };
  closeDialog();
  problem.replaceChildren();
  main.classList.remove("stale");
  main.replaceChildren(note("Loading…"));
  drawHeader();
  poll();
}

function drawHeader() {
  const isSignedIn = current && access.node;
  render(nav, isSignedIn && [...VIEWS].map(([name, [label]]) =>
    h("a", { href: `#/${name}`, "aria-current": name === current.name && "page" }, label)));
  render(session, isSignedIn && [
    h("span.wide", null, `${access.node} · ${access.version}`),
    !access.mayChange && badge("read-only", "warn"),
    access.tokens && h("button", { onclick: () => askForToken() }, "Sign out"),
  ]);
  document.title = isSignedIn ? `${VIEWS.get(current.name)[0]} · ${access.cluster ?? access.node} · Downpour` : "Downpour console";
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
    if (!access.node) Object.assign(access, await get("access"));
    await polled.view.load();
    polled.hasData = true;
  } catch (error) {
    failure = error;
  }
  polled.isLoading = false;
  if (polled !== current) return;
  if (failure?.status === 401) return askForToken(hasToken() && "The node does not accept this token.");
  const delay = Math.min(SLOWEST_POLL_MS, Math.max(POLL_MS, 3 * (performance.now() - start)));
  timer = setTimeout(poll, polled.isOutdated ? 0 : delay);
  render(problem, failure && notice("bad", failure.message, h("small", null, " The console keeps trying.")));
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
  const input = h("input", { id: "token", type: "password", required: true, autocomplete: "off" });
  function onsubmit(event) {
    event.preventDefault();
    // A header's value is bytes, and the node compares them with its token's UTF-8.
    keepToken(String.fromCharCode(...new TextEncoder().encode(input.value.trim())));
    open();
  }
  main.replaceChildren(h("form.card.sign-in", { onsubmit },
    h("h1", null, "Sign in"),
    h("p", null, "Enter this node's ", code("DOWNPOUR_ADMIN_TOKEN"), ", or its ", code("DOWNPOUR_ADMIN_READ_TOKEN"), " to look without making changes."),
    h("div.field", null, h("label", { for: "token" }, "Token"), input, h("small", null, "It is kept in this tab until you close it or sign out.")),
    complaint && h("div", { role: "alert" }, notice("bad", complaint)), h("button.solid", null, "Sign in")));
  input.focus();
}

addEventListener("hashchange", () => current && open());
addEventListener("redraw", draw);
addEventListener("resize", draw);
addEventListener("reload", poll);
document.addEventListener("visibilitychange", poll);
open();
