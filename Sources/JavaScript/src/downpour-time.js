// The server's clock, and waits.

/** @type {(attempt: number, firstMs?: number, longestMs?: number) => number} */
export const backOffMs = (attempt, firstMs = 200, longestMs = 3000) =>
  Math.min(firstMs * 2 ** attempt, longestMs) * (0.5 + Math.random() / 2);

export class Clock {
  constructor() {
    this.lastMs = Date.now();
    this.steadyMs = this.lastMs;
    this.offsetMs = -Infinity;
    /** @type {Set<() => void>} */
    this.sleepers = new Set();
  }

  // The phone's time, which never goes back. `performance.now()` would stop while the phone sleeps.
  steady() {
    const now = Date.now();
    this.steadyMs += Math.max(now - this.lastMs, 0);
    this.lastMs = now;
    return this.steadyMs;
  }

  isSet() {
    return this.offsetMs > -Infinity;
  }

  now() {
    return this.steady() + (this.isSet() ? this.offsetMs : 0);
  }

  /**
   * A timestamp is late when it arrives, so the largest offset is the best, unless a round trip disproves it.
   * @param {unknown} now
   */
  observe(now, sentAt = -Infinity) {
    if (typeof now !== "number") return;
    const least = now - this.steady();
    if (this.offsetMs < least || this.offsetMs > now - sentAt) this.offsetMs = least;
  }

  /** @type {(ms: number) => Promise<void>} Ends early at `interrupt()`. */
  sleep(ms) {
    return new Promise((resolve) => {
      const end = () => {
        clearTimeout(timer);
        this.sleepers.delete(end);
        resolve();
      };
      const timer = setTimeout(end, ms);
      this.sleepers.add(end);
    });
  }

  interrupt() {
    this.sleepers.forEach((end) => end());
  }
}
