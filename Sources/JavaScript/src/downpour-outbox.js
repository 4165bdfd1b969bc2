// Keeps the messages of a room or a conversation in order: each is sent once the earlier ones have ended.

import { DownpourError, ignore } from "./downpour-errors.js";

const MOST_WAITING = 100;

export class Outboxes {
  constructor() {
    /** @type {Map<string, {count: number, last?: Promise<unknown>}>} */
    this.boxes = new Map();
  }

  /**
   * @param {string} name
   * @param {(turn?: Promise<unknown>) => Promise<any>} send Is called at once. It must await `turn` before it sends.
   */
  async run(name, send) {
    const box = this.boxes.get(name) || { count: 0 };
    if (box.count >= MOST_WAITING) throw new DownpourError({ message: `${box.count} messages are waiting already` });
    this.boxes.set(name, box);
    box.count++;
    const result = send(box.last);
    box.last = Promise.all([box.last, result.catch(ignore)]).then(() => --box.count || this.boxes.delete(name));
    return result;
  }
}
