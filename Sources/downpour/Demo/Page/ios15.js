// @ts-check
// Adds the few things that the pages use and iOS 15.0 lacks. Each page loads it before its own code.

/** @type {(owner: object, name: string, value: Function) => void} */
const supply = (owner, name, value) => {
  if (!(name in owner)) Object.defineProperty(owner, name, { value, writable: true, configurable: true });
};

/** @type {(this: ArrayLike<unknown>, index: number) => unknown} */
function at(index) {
  return this[index < 0 ? this.length + index : index];
}

/** @type {(owner: object, key: string) => boolean} */
const hasOwn = (owner, key) => Object.prototype.hasOwnProperty.call(owner, key);

/** @type {(ms: number) => AbortSignal} */
function timeout(ms) {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), ms);
  return controller.signal;
}

supply(Array.prototype, "at", at);
supply(String.prototype, "at", at);
supply(Object, "hasOwn", hasOwn);
supply(AbortSignal, "timeout", timeout);

/** @type {WeakMap<HTMLElement, HTMLElement>} */
const backdrops = new WeakMap();

/**
 * Before iOS 15.4, a dialog is an unknown element. The style sheets place it and its backdrop.
 * @type {Pick<HTMLDialogElement, "open" | "show" | "showModal" | "close"> & ThisType<HTMLDialogElement>}
 */
const dialog = {
  get open() {
    return this.hasAttribute("open");
  },
  show() {
    this.setAttribute("role", "dialog");
    this.setAttribute("open", "");
  },
  showModal() {
    const backdrop = Object.assign(document.createElement("div"), { className: "backdrop", onclick: () => this.click() });
    backdrops.set(this, backdrop);
    this.before(backdrop);
    this.setAttribute("aria-modal", "true");
    this.show();
  },
  close() {
    if (!this.open) return;
    this.removeAttribute("open");
    backdrops.get(this)?.remove();
    setTimeout(() => this.dispatchEvent(new Event("close")));
  },
};

const prototype = Object.getPrototypeOf(document.createElement("dialog"));
if (!prototype.showModal) Object.defineProperties(prototype, Object.getOwnPropertyDescriptors(dialog));
