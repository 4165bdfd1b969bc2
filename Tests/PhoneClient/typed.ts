// Compiled against the installed package, without the DOM's types, as a mini program is.

import { Downpour, DownpourError, ENDED } from "downpour-client";

export async function win(getToken: () => Promise<string>): Promise<number | undefined> {
  const client = new Downpour({ url: ["https://live.example.com"], getToken });
  client.join("lobby", { onRain: ({ opensAt }) => client.countdown(opensAt, (left) => left.toFixed()) }).leave();
  // @ts-expect-error A quantity is a number.
  await client.reserve("tea", { qty: "2" });
  const { outcome, amount } = await client.grab("welcome");
  return outcome === "an outcome of a later release" ? 0 : amount;
}

export const hasEnded = (error: unknown): boolean => error instanceof DownpourError && error.code === ENDED;
