/**
 * Entry point of the leaderboard page. The page refreshes on every change event. It also polls
 * every two seconds, in case a proxy delays events or a refresh reaches a node with stale data.
 *
 * @module
 */
import { ScoreForm } from "./form.ts";
import { Leaders } from "./leaders.ts";
import { Nodes } from "./nodes.ts";

/** Minimum delay between refreshes. */
const REFRESH_DELAY_MS = 200;

/** Polling interval when no events arrive. */
const POLL_INTERVAL_MS = 2000;

function start(): void {
  let wake: (() => void) | undefined;
  const onChange = (): void => wake?.();
  const leaders = new Leaders(onChange);
  const nodes = new Nodes();
  const form = new ScoreForm();
  form.listen(onChange);
  let events: EventSource | undefined;
  const listen = (): void => {
    // EventSource stops reconnecting after an HTTP error from a proxy, so recreate it once it is
    // closed.
    if (events !== undefined && events.readyState !== EventSource.CLOSED) return;
    events = new EventSource("events");
    for (const kind of ["reset", "player"]) events.addEventListener(kind, onChange);
  };
  document.addEventListener("visibilitychange", () => {
    // Close the stream while the tab is hidden, because browsers allow only six connections per
    // host across all tabs.
    if (document.hidden) events?.close();
    onChange();
  });
  const refresh = async (): Promise<void> => {
    listen();
    try {
      await leaders.refresh();
      form.follow(await nodes.refresh());
      await form.refresh();
    } catch {
      nodes.showDisconnected();
    }
  };
  const poll = async (): Promise<void> => {
    const woken = new Promise<void>((resolve) => void (wake = resolve));
    if (!document.hidden) await refresh();
    await sleep(REFRESH_DELAY_MS);
    await Promise.race([woken, sleep(POLL_INTERVAL_MS)]);
    void poll();
  };
  void poll();
}

function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, delayMs));
}

start();
