// The types that the sources' annotations name as `Types.…`. This file is not in the package.

import type { Announcement, Result } from "./src/index";

export * from "./src/index";
export type { Connection } from "./src/downpour-connection";
export type { Clock } from "./src/downpour-time";
export as namespace Types;

export type Fields = Record<string, any>;

/** A test of an argument, and what the argument must be, in words. */
export type Rule = [(value: any) => boolean, string];

export interface Node {
  name: string;
  http: string;
  socket: string;
}

export interface ConnectionOwner {
  /** Called with the first token, before it is used. */
  onUser(user: string): void;
  onStatus(): void;
  onPush(push: Fields): void;
  /** True around the time at which a rain or a sale opens in a joined room. */
  isNearOpening(): boolean;
}

/** The part of a grab or reservation that outlives a reload. */
export interface SavedRequest {
  type: "rain" | "stock";
  id: string;
  qty?: number;
  oneRound?: boolean;
  key: string;
  /** By the phone's clock, because the server's is not known yet after a reload. */
  keptUntil: number;
  /** Set once the user is in a draw: when to ask for the result if no room announces the pool. */
  askAt?: number;
  drawsAt?: number;
  round?: number;
  isOnWaitingList?: boolean;
}

export interface Caller {
  resolve(result: Result): void;
  reject(error: Error): void;
  onEntered?(entry: { drawsAt: number }): void;
  onWait?(): void;
}

export interface Request {
  saved: SavedRequest;
  callers: Caller[];
  isRunning?: boolean;
  /** Set by another tap or by the notice of a win, which both end the wait for the draw. */
  isUrgent?: boolean;
}

export interface RequestsOwner {
  send(saved: SavedRequest, onWait: () => void): Promise<Result>;
  announcementOf(saved: SavedRequest): Announcement | undefined;
}

declare global {
  const wx: any;
}
