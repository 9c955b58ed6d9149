/**
 * Serves a live page that shows which participants have received each chat message.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import type { Gap } from "./core/authors.ts";
import { type ChatEvent, displayTimeMs } from "./core/event.ts";
import type { ChatView, Presence } from "./core/view.ts";
import { formatList, pluralize } from "../../lib/format.ts";
import { LiveFeed } from "../../ui/web/live_feed.ts";
import { serveLive } from "../../ui/web/live_server.ts";
import type { ChatSnapshot, ChatRow, DeliveryStatus } from "./page_data.ts";
import { html } from "../../ui/web/html.ts";
import type { ListenOptions, PageServer } from "../../ui/web/http_server.ts";
import { loadPageScript } from "../../ui/web/page_script.ts";
import { renderDocument } from "../../ui/web/page.ts";
import type { ChatNode } from "./chat_node.ts";
import { completenessText, contentOf, gapText, stateText } from "./screen.ts";

/**
 * Maximum number of rows in the message table. A longer table would be hard to read and slow to
 * render.
 */
const ROWS_MAX = 200;

/** How often the page is updated. Each update makes the browser lay out the table again. */
const REFRESH_MS = 400;

const TIME_CHARACTERS = 8;

/** More names than this would not fit in the summary. */
const NAMES_MAX = 2;

/**
 * Serves the page for `node` until the returned server is closed.
 *
 * @throws UserError if the port is unavailable.
 */
export async function serveChat(
  node: Pick<ChatNode, "view">,
  options: ListenOptions,
): Promise<PageServer> {
  const feed = new LiveFeed();
  let last = "";
  const publish = (): void => {
    const snapshot = snapshotOf(node.view({ includesUnreported: true }));
    const text = JSON.stringify(snapshot);
    if (text === last) return;
    last = text;
    // New subscribers need only the latest snapshot.
    feed.clearHistory();
    feed.publish("chat", snapshot);
  };
  const server = await serveLive({ ...options, feed, page: await page(), isPrivate: true });
  publish();
  const timer = setInterval(publish, REFRESH_MS);
  return {
    url: server.url,
    close: async () => {
      clearInterval(timer);
      await server.close();
    },
  };
}

function snapshotOf(view: ChatView): ChatSnapshot {
  const { rows, participants } = view;
  // Without a data directory, every start creates an identity, so those who left soon outnumber the rest.
  const present = participants
    .filter(({ status }) => status !== "away")
    .sort((a, b) => a.label.localeCompare(b.label, "en", { numeric: true }));
  const chatRows = rows.slice(-ROWS_MAX).map((row): ChatRow => {
    if (row.kind === "gap") {
      const key = `gap ${row.gap.author} ${row.gap.from}`;
      return { key, time: "", author: "", text: gapText(row), isStable: false, deliveries: [] };
    }
    const { event, label: author, isStable: isRowStable } = row;
    const time = new Date(displayTimeMs(event)).toTimeString().slice(0, TIME_CHARACTERS);
    return {
      key: `${event.author} ${event.seq}`,
      time,
      author,
      text: contentOf(event),
      isStable: isRowStable,
      deliveries: present.map((participant) => deliveryOf(event, participant)),
    };
  });
  return {
    participants: present.map((each) => ({
      id: each.id,
      label: each.label,
      state: stateText(each),
    })),
    rows: chatRows,
    omittedCount: rows.length - chatRows.length,
    summary: summaryOf(view),
  };
}

function deliveryOf({ author, seq }: ChatEvent, { missing, unreported }: Presence): DeliveryStatus {
  const hasEvent = (gap: Gap): boolean => gap.author === author && gap.from <= seq && seq <= gap.to;
  if (missing?.some(hasEvent)) return "missing";
  return unreported === undefined || unreported.some(hasEvent) ? "unknown" : "received";
}

/** Describes whether the observer has the whole chat, and names participants who lack messages. */
function summaryOf(view: ChatView): string {
  if (view.participants.length === 0)
    return view.uncertainty === undefined ? "no participants yet" : completenessText(view);
  if (view.participants.every(({ status }) => status === "away"))
    return `everyone has left; ${completenessText(view)}`;
  const behind = view.participants
    .filter(({ status, missing = [] }) => status === "online" && missing.length > 0)
    .map(({ label }) => label);
  if (behind.length === 0) return completenessText(view);
  const names =
    behind.length > NAMES_MAX ? pluralize(behind.length, "participant") : formatList(behind);
  const lag = `${names} ${behind.length === 1 ? "is" : "are"} missing messages`;
  // Do not call the chat stable while the table below shows a participant who lacks messages.
  return view.isStable ? `incomplete: ${lag}` : `${completenessText(view)}; ${lag}`;
}

async function page(): Promise<string> {
  return renderDocument({
    kind: "chat",
    title: "Chat",
    style: readFileSync(new URL("page.css", import.meta.url), "utf8"),
    script: await loadPageScript(new URL("client.ts", import.meta.url)),
    main: html`<main>
      <h1 id="title">Chat</h1>
      <p class="hint">
        <span id="status" role="status">Connecting…</span>
        <span id="summary" role="status"></span>
      </p>
      <details id="roster" hidden>
        <summary></summary>
        <ul tabindex="0"></ul>
      </details>
      <div id="transcript" role="region" aria-label="Messages" tabindex="0">
        <p id="omitted" class="hint"></p>
        <table id="timelines">
          <thead></thead>
          <tbody></tbody>
        </table>
      </div>
      <ul class="legend" hidden>
        <li class="received">received</li>
        <li class="missing">missing</li>
        <li class="unknown">not reported yet</li>
      </ul>
      <button id="latest" type="button" hidden>Paused: jump to latest</button>
    </main>`,
    allowed: { "connect-src": "'self'" },
  });
}
