/**
 * Browser script of `hearsay chat watch`: shows the timelines of all participants side by side.
 *
 * @module
 */
import { element, find } from "../../ui/web/client/dom.ts";
import { subscribeToEvents } from "../../ui/web/client/server_events.ts";
import type { ChatSnapshot, ChatRow } from "./page_data.ts";

/** Distance from the end that still counts as the end, because scroll offsets are fractional. */
const END_TOLERANCE_PX = 4;

function renderRow({ time, author, text, isStable, deliveries }: ChatRow): HTMLElement {
  const row = element("tr", "", time === "" ? "lost" : isStable ? "" : "fresh");
  const cells = deliveries.map((status) => {
    const cell = element("td", "", `delivery ${status}`);
    cell.setAttribute("aria-label", status);
    return cell;
  });
  row.append(
    element("td", time, "time"),
    element("td", author, "who"),
    element("td", text),
    ...cells,
  );
  return row;
}

function renderTable({ participants, rows, omittedCount }: ChatSnapshot): void {
  const headers = participants.map(({ label, state }) => {
    const header = element("th", label, "delivery");
    header.append(element("small", state));
    return header;
  });
  const messagesHeader = element("th", "Messages");
  messagesHeader.setAttribute("colspan", "3");
  const top = element("tr");
  top.append(messagesHeader, ...headers);
  find("#timelines thead").replaceChildren(top);
  find("#timelines tbody").replaceChildren(...rows.map(renderRow));
  find("#omitted").textContent =
    omittedCount > 0
      ? `Showing the latest ${rows.length} of ${rows.length + omittedCount} rows. The terminal chat has the full history.`
      : "";
}

/** Follows the latest message, and pauses the table while the reader has scrolled up. */
function followChat(): void {
  const [transcript, latest, summary] = [find("#transcript"), find("#latest"), find("#summary")];
  let snapshot: ChatSnapshot | undefined;
  let isFollowing = true;
  const follow = (): void => {
    latest.hidden = isFollowing;
    if (!isFollowing || snapshot === undefined) return;
    renderTable(snapshot);
    transcript.scrollTop = transcript.scrollHeight;
  };
  transcript.addEventListener("scroll", () => {
    const { scrollHeight, scrollTop, clientHeight } = transcript;
    const isAtEnd = scrollHeight - scrollTop - clientHeight <= END_TOLERANCE_PX;
    if (isAtEnd === isFollowing) return;
    isFollowing = isAtEnd;
    follow();
  });
  latest.addEventListener("click", () => {
    isFollowing = true;
    follow();
    transcript.focus();
  });
  addEventListener("resize", follow);
  subscribeToEvents({
    chat(data) {
      snapshot = JSON.parse(data) as ChatSnapshot;
      summary.textContent = snapshot.summary;
      follow();
    },
    open() {
      summary.textContent = snapshot?.summary ?? "";
    },
    error() {
      summary.textContent = "completeness unknown: the server is unreachable";
    },
  });
}

followChat();
