// Sends calls again after temporary errors, and never before the time that the node has named.

const PATIENCE_MS = 90_000;
const OVERLOADED = 503;
const ALL_METHODS = Symbol();
export const REPEATED_TAP = { code: OVERLOADED, message: "the same call is waiting already" };

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// Jitter keeps the viewers of a node from coming back all at once.
export const backOffMs = (attempt, firstMs = 200, longestMs = 3000) =>
  Math.min(firstMs * 2 ** attempt, longestMs) * (0.5 + Math.random() / 2);

// The time in an error's message or a close frame's reason, or 0.
export const waitMsIn = (text) => Number(/\bwait (\d+) ms$/.exec(text)?.[1] ?? 0);

// The time in an HTTP reply, or 0. Nodes send whole seconds.
export const retryAfterMs = (response) => 1000 * (Number(response.headers.get("Retry-After")) || 0);

export const isOverload = ({ code, message }) => code === OVERLOADED && waitMsIn(message) > 0;

// An error is {code, message, temporary}, with `retryAfterMs` if it came over HTTP.
export class Retries {
  #holds = new Map(); // By method: `until` when it is held back, and the `error` that said so.
  #waiting = new Set(); // The calls that have had to wait, until they end.
  #isStopped = false;

  get isWaiting() {
    return this.#waiting.size > 0;
  }

  stop() {
    this.#isStopped = true;
  }

  // One attempt. While the method is held back, it fails without being sent.
  async once(method, send) {
    const hold = this.#holdOf(method);
    if (hold) throw hold.error;
    try {
      return await send();
    } catch (error) {
      // An overloaded node wants no call at all. A rate limit is about one method.
      const scope = isOverload(error) ? ALL_METHODS : method;
      const waitMs = Math.max(waitMsIn(error.message), error.retryAfterMs ?? 0);
      const until = performance.now() + waitMs;
      if (waitMs && until > (this.#holds.get(scope)?.until ?? 0)) this.#holds.set(scope, { until, error });
      throw error;
    }
  }

  // Attempts until the call has a result, or 90 s would pass. `onWait()` is called before each wait
  // that the node has asked for.
  // A call with a new `key` in its `data` is a new grab or payment. If it differs in nothing else from
  // one that waits, it is an impatient tap, and fails with REPEATED_TAP.
  async repeat(method, data, send, onWait) {
    const call = { tap: data?.key && JSON.stringify([method, { ...data, key: undefined }]) };
    if (call.tap && [...this.#waiting].some(({ tap }) => tap === call.tap)) throw REPEATED_TAP;
    const deadline = performance.now() + PATIENCE_MS;
    try {
      for (let attempt = 0; ; attempt++) {
        try {
          return await this.once(method, send);
        } catch (error) {
          const hold = this.#holdOf(method);
          const retryAt = (hold?.until ?? performance.now()) + backOffMs(attempt);
          if (!error.temporary || retryAt > deadline || this.#isStopped) throw error;
          if (hold) {
            this.#waiting.add(call);
            onWait?.();
          }
          await sleep(retryAt - performance.now());
        }
      }
    } finally {
      this.#waiting.delete(call);
    }
  }

  #holdOf(method) {
    return [this.#holds.get(ALL_METHODS), this.#holds.get(method)]
      .filter((hold) => hold?.until > performance.now()).sort((a, b) => b.until - a.until)[0];
  }
}
