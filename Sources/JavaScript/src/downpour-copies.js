// Gives each copy of a call a deadline, so that a copy that got no reply is harmless from a known time on.

const FIRST_DEADLINE_MS = 5000; // An overloaded node delays a call by 2 s, and its clock may be 2 s ahead.
const MOST_DOUBLINGS = 4;
export const CLOCKS_DIFFER_MS = 2000;

/** @type {(error: Types.DownpourError) => boolean} False if the node has said that it changed nothing. */
export const mayBeApplied = ({ code }) => code <= 100 || [500, 502, 504].includes(code);

/** @type {(error: Types.DownpourError) => boolean} */
export const isExpired = ({ message }) => message.startsWith("the deadline has passed;");

/**
 * @param {Types.Connection} connection @param {Types.Copies} copies
 * @param {() => void} save Persists `copies` before the call leaves, because a reload also loses the reply.
 * @param {(deadline?: number) => Promise<any>} send
 */
export async function sendCopy(connection, copies, save, send) {
  const { clock, status } = connection;
  if (status !== "live" || !clock.isSet()) return send();
  const { openUntil, doublings = 0 } = copies;
  const now = Math.round(clock.now());
  const deadline = now + FIRST_DEADLINE_MS * 2 ** doublings;
  if (!openUntil) copies.openSince = now;
  copies.openUntil = Math.max(openUntil || 0, deadline);
  save();
  try {
    const reply = await send(deadline);
    copies.openUntil = openUntil;
    return reply;
  } catch (error) {
    if (!mayBeApplied(error)) copies.openUntil = openUntil;
    if (isExpired(error)) {
      copies.doublings = Math.min(doublings + 1, MOST_DOUBLINGS);
      connection.relist(); // The phone's idea of the server's time may be behind.
    }
    throw error;
  }
}

/** @type {(connection: Types.Connection, time: number) => Promise<void>} Waits for a time of the server's clock. */
export const waitUntil = async (connection, time) => {
  const { clock } = connection;
  while (!connection.hasEnded() && clock.now() < time) await clock.sleep(Math.min(time - clock.now(), 1000));
};
