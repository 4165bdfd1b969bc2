// @ts-check
// A browser that blocks cookies throws at any use of its storage, and some web views have none.
// Each page loads this before its own code, and then keeps its data in memory until it is reloaded.

/** The items are its own properties, as in the browser's storage. */
class MemoryStorage {
  /** @type {(key: string) => string | null} */
  getItem(key) {
    return Object.getOwnPropertyDescriptor(this, key)?.value ?? null;
  }

  /** @type {(key: string, value: unknown) => void} */
  setItem(key, value) {
    Reflect.set(this, key, String(value));
  }

  /** @type {(key: string) => void} */
  removeItem(key) {
    Reflect.deleteProperty(this, key);
  }
}

for (const name of /** @type {const} */ (["sessionStorage", "localStorage"])) {
  const copy = new MemoryStorage();
  try {
    // A full storage can still be read.
    Object.assign(copy, window[name]);
    window[name].setItem("probe", "");
    window[name].removeItem("probe");
  } catch {
    Object.defineProperty(window, name, { value: copy, configurable: true });
  }
}
