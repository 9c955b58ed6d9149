/**
 * Browser script of `hearsay chat watch`: shows the timelines of all participants side by side.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../lib/format.ts";
import { element, find } from "../../ui/web/client/dom.ts";
import { subscribeToEvents } from "../../ui/web/client/server_events.ts";
import type { ChatSnapshot, ChatRow } from "./page_data.ts";

/** Distance from the end that still counts as the end, because scroll offsets are fractional. */
const END_TOLERANCE_PX = 4;

/** Width that the time, the author and the text of a message need in order to be readable. */
const MESSAGE_WIDTH_MIN_PX = 480;

/** Width of a participant's column with a horizontal and a vertical heading, as in page.css. */
const COLUMN_WIDTH_PX = { wide: 112, narrow: 24 };

/**
 * How the table shows who has a message: in one column per participant or, if those do not fit, as
 * a count.
 */
type Layout = "wide" | "narrow" | "count";

/** The message table. It changes only the cells that differ, because it may have thousands. */
class Timelines {
  readonly #table = find("#timelines", HTMLTableElement);
  #rows = new Map<string, HTMLTableRowElement>();

  show({ participants, rows, omittedCount }: ChatSnapshot, widthPx: number): void {
    const columnPx = (widthPx - MESSAGE_WIDTH_MIN_PX) / participants.length;
    const layout =
      (["wide", "narrow"] as const).find((each) => columnPx >= COLUMN_WIDTH_PX[each]) ?? "count";
    this.#table.dataset["layout"] = layout;
    this.#table.hidden = rows.length === 0;
    this.#showParticipants(participants, layout);
    const previous = this.#rows;
    this.#rows = new Map(rows.map(({ key }) => [key, previous.get(key) ?? element("tr")]));
    for (const [key, row] of previous) if (!this.#rows.has(key)) row.remove();
    const body = this.#table.tBodies[0]!;
    let next = body.firstElementChild;
    for (const row of rows) {
      const target = this.#rows.get(row.key)!;
      updateRow(target, row, layout);
      if (target === next) next = target.nextElementSibling;
      else body.insertBefore(target, next);
    }
    find("#omitted").textContent =
      omittedCount > 0
        ? `Showing the latest ${rows.length} of ${formatThousands(rows.length + omittedCount)} rows. The terminal chat has the full history.`
        : "";
  }

  #showParticipants(participants: ChatSnapshot["participants"], layout: Layout): void {
    const describe = (tag: "th" | "li", className: string): HTMLElement[] =>
      participants.map(({ label, state }) => {
        const content = element("span", "", state === "online" ? "" : "failed");
        content.append(element("bdi", label), element("small", state));
        // A narrow column has no room for a long name.
        content.title = label;
        const item = element(tag, "", className);
        item.append(content);
        return item;
      });
    const isCount = layout === "count";
    const top = element("tr");
    top.append(
      element("th", "Time", "time"),
      element("th", "From", "who"),
      element("th", "Message"),
      ...(isCount ? [element("th", "Has it", "count")] : describe("th", "delivery")),
    );
    this.#table.tHead!.replaceChildren(top);
    find(".legend").hidden = isCount || participants.length === 0;
    find("#roster").hidden = !isCount || participants.length === 0;
    find("#roster summary").textContent = pluralize(participants.length, "participant");
    find("#roster ul").replaceChildren(...(isCount ? describe("li", "") : []));
  }
}

function updateRow(target: HTMLTableRowElement, row: ChatRow, layout: Layout): void {
  const { time, author, text, isStable, deliveries } = row;
  const received = deliveries.filter((status) => status === "received").length;
  const atLeast = deliveries.includes("unknown") ? "≥" : "";
  const count = deliveries.length === 0 ? "" : `${atLeast}${received}/${deliveries.length}`;
  const cells: (readonly [text: string, className: string, label?: string])[] = [
    [time, "time"],
    [author, "who"],
    [text, ""],
    ...(layout === "count"
      ? [[count, deliveries.includes("missing") ? "count failed" : "count"] as const]
      : deliveries.map((status) => ["", `delivery ${status}`, status] as const)),
  ];
  const rowClass = time === "" ? "lost" : isStable ? "" : "fresh";
  if (target.className !== rowClass) target.className = rowClass;
  while (target.cells.length > cells.length) target.deleteCell(-1);
  for (const [i, [content, className, label = null]] of cells.entries()) {
    const cell = target.cells[i] ?? target.insertCell();
    if (cell.textContent !== content) cell.textContent = content;
    if (cell.className === className) continue;
    cell.className = className;
    cell.ariaLabel = label;
  }
}

/** Returns the rows of `shown` with the participants and deliveries of `current`. */
function withRowsOf(shown: ChatSnapshot, current: ChatSnapshot): ChatSnapshot {
  const currentRows = new Map(current.rows.map((row) => [row.key, row]));
  const columns = current.participants.map(({ id }) =>
    shown.participants.findIndex((each) => each.id === id),
  );
  const rows = shown.rows.map((row): ChatRow => {
    if (row.time === "") return row;
    // The server reports only on the latest rows. For older ones, only a receipt remains certain.
    const deliveries = columns.map((i) =>
      row.deliveries[i] === "received" ? "received" : "unknown",
    );
    return currentRows.get(row.key) ?? { ...row, deliveries };
  });
  return { ...current, rows, omittedCount: shown.omittedCount };
}

/** Follows the latest message. While the reader has scrolled up, no row is added or removed. */
function followChat(): void {
  const transcript = find("#transcript");
  const latest = find("#latest");
  const summary = find("#summary");
  const timelines = new Timelines();
  let snapshot: ChatSnapshot | undefined;
  let shown: ChatSnapshot | undefined;
  let isFollowing = true;
  const follow = (): void => {
    latest.hidden = isFollowing;
    if (snapshot === undefined) return;
    shown = isFollowing || shown === undefined ? snapshot : withRowsOf(shown, snapshot);
    timelines.show(shown, transcript.clientWidth);
    if (isFollowing) transcript.scrollTop = transcript.scrollHeight;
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
      summary.textContent =
        "completeness unknown: the server is unreachable, so the table is out of date";
    },
  });
}

followChat();
