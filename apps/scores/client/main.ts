/**
 * The program of the leaderboard's page. It asks for all that it shows every two seconds, and at once when an event says
 * that something has changed: proxies hold events up, and another node may answer than the one that sent them.
 *
 * @module
 */
import type { EventSource, ScoresBrowser } from "./browser.ts";
import { listenToForm } from "./form.ts";
import { Leaders } from "./leaders.ts";
import { Nodes } from "./nodes.ts";

/** Between two looks while scores change. */
const PAUSE_MS = 200;

/** Between two looks otherwise. */
const IDLE_MS = 2000;

export function start(browser: ScoresBrowser): void {
  let wake: (() => void) | undefined;
  const changed = (): void => wake?.();
  const leaders = new Leaders(browser, changed);
  const nodes = new Nodes(browser);
  listenToForm(browser, changed);
  let events: EventSource | undefined;
  const listen = (): void => {
    // It gives up for good when a proxy answers that the node is away.
    if (events !== undefined && events.readyState < 2) return;
    events = new browser.EventSource("events");
    for (const kind of ["reset", "player"]) events.addEventListener(kind, changed);
  };
  browser.document.addEventListener("visibilitychange", () => {
    // All tabs together have six connections to a node.
    if (browser.document.hidden) events?.close();
    changed();
  });
  const sleep = (delayMs: number): Promise<void> =>
    new Promise((resolve) => void browser.setTimeout(resolve, delayMs));
  const look = async (): Promise<void> => {
    listen();
    try {
      await leaders.look();
      await nodes.look();
    } catch {
      nodes.lost();
    }
  };
  const goOn = async (): Promise<void> => {
    const woken = new Promise<void>((resolve) => void (wake = resolve));
    if (!browser.document.hidden) await look();
    await sleep(PAUSE_MS);
    await Promise.race([woken, sleep(IDLE_MS)]);
    void goOn();
  };
  void goOn();
}
