// The names of users and the titles of SKUs. A page draws an id at once, and again when its name has come.

import { at, get } from "./api.js";
import { h, link, redraw, userText } from "./dom.js";

const AT_ONCE = 50;
const MOST_KEPT = 5_000;
/** A new buyer's name follows the order by a few seconds. */
const [NAMED_MS, NAMELESS_MS] = [60_000, 5_000];

class Names {
  /** @type {Map<string, {name: string, askedAt: number}>} */
  #known = new Map();
  #wanted = new Set();
  #hasStore = true;

  /** @param {(ids: string[]) => Promise<string[]>} read */
  constructor(read) { this.read = read; }

  /** Empty while the name is unknown. */
  of(id) {
    const { name = "", askedAt = -Infinity } = this.#known.get(id) ?? {};
    // A query separates ids by commas.
    if (this.#hasStore && !id.includes(",") && performance.now() - askedAt > (name ? NAMED_MS : NAMELESS_MS)) {
      if (this.#known.size >= MOST_KEPT) this.#known.delete(this.#known.keys().next().value);
      this.#known.set(id, { name, askedAt: performance.now() });
      if (!this.#wanted.size) setTimeout(() => this.#ask().catch((problem) => { this.#hasStore = problem.code !== "no-store"; }));
      this.#wanted.add(id);
    }
    return name;
  }

  async #ask() {
    const ids = [...this.#wanted];
    this.#wanted.clear();
    for (let start = 0; start < ids.length; start += AT_ONCE) {
      const some = ids.slice(start, start + AT_ONCE);
      const names = await this.read(some);
      const hasNews = some.some((id, index) => names[index] !== this.#known.get(id)?.name);
      some.forEach((id, index) => this.#known.set(id, { name: names[index], askedAt: performance.now() }));
      if (hasNews) redraw();
    }
  }
}

const BY_VIEW = {
  users: new Names(async (ids) => (await get(at`names?users=${ids}`)).names),
  sales: new Names(async (ids) => (await get(at`titles/stock?ids=${ids}`)).titles),
};

/** @type {(view: string, id: string | number) => string} */
export const knownName = (view, id) => BY_VIEW[view]?.of(String(id)) ?? "";

/** A link to the id, under its name if it has one. Anyone can choose a name, so the id always shows. */
export function namedLink(view, id) {
  const name = knownName(view, id);
  return name ? [h("div", null, userText(name)), h("small", null, link(view, id))] : link(view, id);
}
