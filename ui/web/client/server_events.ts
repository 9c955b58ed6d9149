/**
 * Subscribes to server-sent events and displays the connection status.
 *
 * @module
 */
import { find } from "./dom.ts";

/** Updates the page's status line. */
export function showStatus(text: string, isError: boolean): void {
  const status = find("#status");
  if (status.textContent === text) return;
  // A screen reader must not announce each step of a number that keeps counting.
  const isCounting = status.textContent.replace(/\d+/g, "") === text.replace(/\d+/g, "");
  status.ariaLive = isCounting ? "off" : null;
  status.textContent = text;
  status.className = isError ? "failed" : "";
}

/**
 * Subscribes to the server's events and resumes after a disconnect without missing any. Hidden tabs
 * disconnect, because a browser allows only six connections per server across all tabs.
 *
 * @param handlers Handler for each event type. `open` is called on every connect and reconnect.
 * @returns A function that unsubscribes.
 */
export function subscribeToEvents(
  handlers: Readonly<Record<string, (data: string) => void>>,
): () => void {
  let source: EventSource | undefined;
  let lastId = "";
  const connect = (): void => {
    const query = new URLSearchParams(location.search);
    if (lastId !== "") query.set("last", lastId);
    const opened = new EventSource(`events?${query.toString()}`);
    source = opened;
    opened.addEventListener("open", () => showStatus("Live", false));
    opened.addEventListener("error", () => {
      const isClosed = opened.readyState === EventSource.CLOSED;
      const message = isClosed
        ? "The server rejected the connection. Open the URL that it printed at startup."
        : DISCONNECTED;
      showStatus(message, true);
    });
    for (const [type, listener] of Object.entries(handlers)) {
      opened.addEventListener(type, ({ data, lastEventId }: MessageEvent<string>) => {
        lastId = lastEventId || lastId;
        listener(data);
      });
    }
  };
  let isClosed = false;
  const syncConnection = (): void => {
    source?.close();
    if (!isClosed && !document.hidden) connect();
  };
  document.addEventListener("visibilitychange", syncConnection);
  syncConnection();
  return () => {
    isClosed = true;
    source?.close();
  };
}

const DISCONNECTED = "Disconnected. Reconnecting…";
