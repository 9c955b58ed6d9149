/**
 * What the leaderboard's page uses of a browser besides the elements of all pages.
 *
 * @module
 */
import type { Browser } from "../../../coordinator/ui/web/client/dom.ts";

export interface ScoresBrowser extends Browser {
  readonly document: Browser["document"] & {
    readonly hidden: boolean;
    addEventListener(type: "visibilitychange", listener: () => void): void;
  };
  readonly localStorage: {
    getItem(key: string): string | null;
    setItem(key: string, value: string): void;
  };
  readonly EventSource: new (url: string) => EventSource;
  readonly AbortSignal: { timeout(delayMs: number): object };
  fetch(url: string, init?: object): Promise<Answer>;
  setTimeout(action: () => void, delayMs: number): unknown;
}

export interface EventSource {
  /** 2: it has given up. */
  readonly readyState: number;
  addEventListener(type: string, listener: () => void): void;
  close(): void;
}

interface Answer {
  readonly ok: boolean;
  readonly status: number;
  json(): Promise<unknown>;
}

/** Other tabs may hold all connections to a node, and then a browser would wait for ever. */
const ANSWER_MS_MAX = 5000;

/** Asks the node. Rejects when it does not answer. */
export function ask(browser: ScoresBrowser, url: string, init: object = {}): Promise<Answer> {
  const signal = browser.AbortSignal.timeout(ANSWER_MS_MAX);
  return browser.fetch(url, { ...init, signal });
}
