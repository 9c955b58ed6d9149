/**
 * What a server sends while something goes on, and what the page says of the connection.
 *
 * @module
 */
import { type Browser, find } from "./dom.ts";

interface EventSource {
  /** 2: it has given up. */
  readonly readyState: number;
  addEventListener(
    type: string,
    listener: (event: { readonly data: string; readonly lastEventId: string }) => void,
  ): void;
  close(): void;
}

const CLOSED = 2;

export interface LiveBrowser extends Browser {
  readonly document: Browser["document"] & {
    readonly hidden: boolean;
    addEventListener(type: "visibilitychange", listener: () => void): void;
  };
  readonly location: { readonly search: string };
  readonly EventSource: new (url: string) => EventSource;
}

/** Says how things are. */
export function tellStatus(browser: Browser, text: string, isBad: boolean): void {
  const status = find(browser, "#status");
  status.textContent = text;
  status.className = isBad ? "failed" : "";
}

/**
 * Connects, and again whenever the connection is lost; nothing is missed. A page that nobody sees hangs up: a
 * browser has six connections to a server, for all of its tabs.
 *
 * @param take What to do with the data of each kind of event; `open`: the server is there (again).
 * @returns Ends it.
 */
export function serverEvents(
  browser: LiveBrowser,
  take: Readonly<Record<string, (data: string) => void>>,
): () => void {
  let source: EventSource | undefined;
  let lastId = "";
  const connect = (): void => {
    const query = new URLSearchParams(browser.location.search);
    if (lastId !== "") query.set("last", lastId);
    const opened = new browser.EventSource(`events?${query.toString()}`);
    source = opened;
    opened.addEventListener("open", () => tellStatus(browser, "Live", false));
    opened.addEventListener("error", () => {
      const isOver = opened.readyState === CLOSED;
      const what = isOver
        ? "The server refuses this page: open the address that it prints now."
        : LOST;
      tellStatus(browser, what, true);
    });
    for (const [type, listener] of Object.entries(take)) {
      opened.addEventListener(type, ({ data, lastEventId }) => {
        lastId = lastEventId || lastId;
        listener(data);
      });
    }
  };
  let isOver = false;
  const change = (): void => {
    source?.close();
    if (!isOver && !browser.document.hidden) connect();
  };
  browser.document.addEventListener("visibilitychange", change);
  change();
  return () => {
    isOver = true;
    source?.close();
  };
}

const LOST = "Disconnected: nothing new comes. Trying again…";
