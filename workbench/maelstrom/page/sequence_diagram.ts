/**
 * Draws the few messages that explain an anomaly, one per row. Rows show order rather than
 * duration, so messages that were sent at the same instant stay apart.
 *
 * @module
 */
import { type Html, html } from "../../../ui/web/html.ts";
import { isRecord } from "../../checkers/json_values.ts";
import { formatTimestamp } from "../../clock/clock.ts";
import { clip, clipJson } from "../format.ts";
import type { EnvelopeLossReason } from "../network/envelope.ts";
import { isClient } from "../record/net_tally.ts";
import type { MessageEvent } from "../record/record.ts";

/** Maximum number of messages drawn, so that the diagram fits on one screen. */
const MESSAGES_MAX = 20;
const TYPE_LENGTH_MAX = 20;
const ROW_PX = 28;
/** Distance between two participants, and from the left edge to the first one. */
const COLUMN_PX = 150;
const FIRST_COLUMN_PX = 110;
/** Approximate width of a character of the 12 px monospace font. */
const CHARACTER_PX = 7.3;

const DROP_LABELS: Readonly<Record<EnvelopeLossReason, string>> = {
  loss: "dropped at random",
  cut: "dropped by a partition",
  down: "dropped, node is down",
  gone: "dropped, unknown node",
};

/** A message and its fate. Without `end`, it was still in flight when the run ended. */
interface Arrow {
  readonly sent: MessageEvent;
  end?: MessageEvent;
}

/**
 * Renders the first messages that `isRelevant` accepts, or returns `false` if there are none.
 *
 * @param subject Describes the selection for the caption, such as `that contain 5`.
 */
export function renderSequenceDiagram(
  events: Iterable<MessageEvent>,
  isRelevant: (sent: MessageEvent) => boolean,
  subject: string,
): Html | false {
  const { arrows, hasMore } = selectArrows(events, isRelevant);
  if (arrows.length === 0) return false;
  const ends = arrows.flatMap(({ sent }) => [sent.src, sent.dest]);
  const servers = ends
    .filter((name) => !isClient(name))
    .toSorted(new Intl.Collator("en", { numeric: true }).compare);
  const columns = [...new Set([...ends.filter(isClient), ...servers].map(columnOf))];
  const xOf = (name: string): number => FIRST_COLUMN_PX + columns.indexOf(name) * COLUMN_PX;
  const heightPx = (arrows.length + 1) * ROW_PX;
  let widthPx = xOf(columns.at(-1)!) + COLUMN_PX / 2;
  const rows = arrows.map((arrow, row) => {
    const { src, dest, atNs, body } = arrow.sent;
    const from = xOf(columnOf(src));
    const to = xOf(columnOf(dest));
    const y = (row + 1.7) * ROW_PX;
    const isDropped = arrow.end?.event === "lost";
    const back = from < to ? -8 : 8;
    const tip = isDropped ? "m-5 -5l10 10m0 -10l-10 10" : `m${back} -4l${-back} 4l${back} 4`;
    const label = labelOf(arrow);
    const labelX = Math.min(from, to) + 10;
    widthPx = Math.max(widthPx, labelX + label.length * CHARACTER_PX);
    return html`<g class="${isDropped ? "dropped" : "delivered"}">
      <title>${src} to ${dest}: ${clipJson(body, 240)}</title>
      <text y="${y + 4}" class="time">${formatTimestamp(atNs)}</text>
      <path d="M${from} ${y}H${to}${tip}" />
      <text x="${labelX}" y="${y - 7}">${label}</text>
    </g>`;
  });
  const lifelines = columns.map(
    (name) =>
      html`<text x="${xOf(name)}" y="12" text-anchor="middle">${clip(name, TYPE_LENGTH_MAX)}</text>
        <path class="lifeline" d="M${xOf(name)} 18V${heightPx}" />`,
  );
  const caption = `${hasMore ? `The first ${MESSAGES_MAX} messages` : "Messages"} ${subject}`;
  return html`<figure class="sequence">
    <figcaption class="hint">${caption}</figcaption>
    <div tabindex="0" role="group" aria-label="${caption}">
      <svg width="${Math.ceil(widthPx)}" height="${heightPx}">${lifelines}${rows}</svg>
    </div>
  </figure>`;
}

function selectArrows(
  events: Iterable<MessageEvent>,
  isRelevant: (sent: MessageEvent) => boolean,
): { arrows: Arrow[]; hasMore: boolean } {
  const arrows = new Map<number, Arrow>();
  let hasMore = false;
  for (const event of events) {
    const arrow = arrows.get(event.id);
    if (event.event === "sent" && !hasMore && isRelevant(event)) {
      if (arrows.size < MESSAGES_MAX) arrows.set(event.id, { sent: event });
      else hasMore = true;
    }
    // A duplicated message counts as delivered if any copy arrived.
    if (arrow !== undefined && event.event !== "duplicated" && arrow.end?.event !== "received")
      arrow.end = event;
    if (hasMore && arrows.values().every(({ end }) => end?.event === "received")) break;
  }
  return { arrows: [...arrows.values()], hasMore };
}

function columnOf(name: string): string {
  return isClient(name) ? "clients" : name;
}

function labelOf({ sent: { body }, end }: Arrow): string {
  const type = isRecord(body) ? body["type"] : undefined;
  const name = typeof type === "string" ? clip(type, TYPE_LENGTH_MAX) : "message";
  if (end === undefined) return `${name}: still in flight`;
  return end.event === "lost" ? `${name}: ${DROP_LABELS[end.reason ?? "loss"]}` : name;
}
