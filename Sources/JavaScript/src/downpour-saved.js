// A list of one user that outlives a reload. Without storage, it lasts as long as the page.

/** @template {{keptUntil: number}} Item */
export class SavedList {
  /** @param {Types.Platform} platform @param {string} name @param {number} limit The newest so many are kept. */
  constructor(platform, name, limit) {
    this.platform = platform;
    this.name = name;
    this.limit = limit;
    this.storageKey = "";
    /** @type {Item[]} */
    this.items = [];
  }

  /** @param {string} user */
  restore(user) {
    this.storageKey = `downpour.${this.name}.${user}`;
    try {
      this.items = JSON.parse(this.platform.load(this.storageKey) || "[]").filter(Boolean);
    } catch (error) {
      this.items = [];
    }
  }

  read() {
    return this.items.filter(({ keptUntil }) => keptUntil > Date.now());
  }

  /** @param {Item[]} items */
  write(items) {
    this.items = items.slice(-this.limit);
    try {
      if (this.storageKey) this.platform.save(this.storageKey, JSON.stringify(this.items));
    } catch (error) {
      // The storage is blocked or full.
    }
  }
}
