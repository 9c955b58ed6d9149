/**
 * Draws the operation timeline with one row per client process. Each operation is a bar from
 * invocation to completion.
 *
 * @module
 */
import type { RunMetadata } from "../../../../ui/web/client/run.ts";
import type { OperationRow } from "./operation_row.ts";
import {
  drawTimes,
  LEFT_MARGIN,
  type Sheet,
  TOP_MARGIN,
  xOf,
} from "../../../../ui/web/client/stage.ts";

const ROW_HEIGHT = 16;
const ROWS_MAX = 1000;
/** Minimum bar width for drawing a label. */
const LABELED_BAR_WIDTH_MIN = 40;
/** Minimum bar width, so that short operations stay visible and clickable. */
const BAR_WIDTH_MIN = 2;

/** Position of an operation in the timeline. Incomplete operations extend to the end of the run. */
export interface Bar {
  readonly row: number;
  readonly fromS: number;
  readonly toS: number;
  readonly operation: OperationRow;
}

export interface Timeline {
  readonly bars: readonly Bar[];
  /** IDs of the client processes shown in each row of the timeline. */
  readonly rows: readonly (readonly number[])[];
}

/**
 * Assigns processes to rows, reusing a row once its process has finished. The row count therefore
 * depends on concurrency, not on the total number of processes.
 */
export function timelineOf(operations: readonly OperationRow[], endS: number): Timeline {
  const spans = new Map<number, { fromUs: number; toUs: number }>();
  for (const [client, , , type, fromUs, completedUs] of operations) {
    const toUs = completedUs < 0 ? fromUs : completedUs;
    const span = spans.get(client);
    if (span === undefined) spans.set(client, { fromUs, toUs });
    else span.toUs = Math.max(span.toUs, toUs, type === "info" ? fromUs : 0);
  }
  const rows: number[][] = [];
  const freeUs: number[] = [];
  const rowOf = new Map<number, number>();
  for (const [client, { fromUs, toUs }] of [...spans].sort(
    ([a, one], [b, other]) => one.fromUs - other.fromUs || a - b,
  )) {
    let row = freeUs.findIndex((free) => free < fromUs);
    if (row < 0) row = Math.min(rows.length, ROWS_MAX - 1);
    (rows[row] ??= []).push(client);
    freeUs[row] = Math.max(freeUs[row] ?? 0, toUs);
  }
  rows.sort(([a = 0], [b = 0]) => a - b);
  for (const [row, clients] of rows.entries()) for (const client of clients) rowOf.set(client, row);
  const bars = operations.map((operation): Bar => {
    const [client, , , , fromUs, toUs] = operation;
    const fromS = fromUs / 1e6;
    return { row: rowOf.get(client)!, fromS, toS: toUs < 0 ? endS : toUs / 1e6, operation };
  });
  return { bars, rows };
}

export function timelineHeight({ rows }: Timeline): number {
  return TOP_MARGIN + ROW_HEIGHT * Math.max(1, rows.length);
}

export function drawTimeline(
  { bars, rows }: Timeline,
  faults: RunMetadata["faults"],
  marked: ReadonlySet<Bar>,
  sheet: Sheet,
): void {
  const { context, width, view, color } = sheet;
  drawTimes(sheet, faults);
  context.fillStyle = color("ink");
  for (const [i, clients] of rows.entries()) {
    const more = clients.length > 1 ? ` +${clients.length - 1}` : "";
    context.fillText(
      `${clients[0]}${more}`,
      4,
      TOP_MARGIN + (i + 0.5) * ROW_HEIGHT,
      LEFT_MARGIN - 10,
    );
  }
  for (const bar of bars) {
    if (bar.toS < view.fromS || bar.fromS > view.toS) continue;
    const [, , f, type, , completedUs, argument, value] = bar.operation;
    const from = Math.max(LEFT_MARGIN, xOf(bar.fromS, sheet));
    const barWidth = Math.max(BAR_WIDTH_MIN, Math.min(width, xOf(bar.toS, sheet)) - from);
    const y = TOP_MARGIN + bar.row * ROW_HEIGHT + 2;
    context.fillStyle = color(type);
    // Make incomplete operations translucent, because their end time is unknown.
    context.globalAlpha = completedUs < 0 ? 0.35 : 1;
    context.fillRect(from, y, barWidth, ROW_HEIGHT - 4);
    context.globalAlpha = 1;
    if (marked.has(bar)) {
      context.strokeStyle = color("accent");
      context.lineWidth = 2;
      context.strokeRect(from, y, barWidth, ROW_HEIGHT - 4);
    }
    if (barWidth < LABELED_BAR_WIDTH_MIN) continue;
    context.fillStyle = color("on-bar");
    context.fillText(`${f} ${value || argument}`.slice(0, 80), from + 3, y + 6.5, barWidth - 6);
  }
}

/** Returns the topmost bar at a point. */
export function barAt({ bars }: Timeline, x: number, y: number, sheet: Sheet): Bar | undefined {
  const row = Math.floor((y - TOP_MARGIN) / ROW_HEIGHT);
  return bars.findLast((bar) => {
    if (bar.row !== row) return false;
    const from = xOf(bar.fromS, sheet) - BAR_WIDTH_MIN;
    return (
      x >= from && x <= Math.max(from + 2 * BAR_WIDTH_MIN, xOf(bar.toS, sheet)) + BAR_WIDTH_MIN
    );
  });
}

/** Formats an operation for the detail pane. */
export function describe([
  client,
  node,
  f,
  type,
  fromUs,
  toUs,
  argument,
  value,
  error,
  invokedAt,
  completedAt,
]: OperationRow): string {
  const ended =
    toUs < 0
      ? "never"
      : `${(toUs / 1e6).toFixed(6)} s, after ${((toUs - fromUs) / 1e3).toFixed(3)} ms`;
  return [
    `${type}  ${f}`,
    `process ${client}${node === "" ? "" : ` on ${node}`}`,
    `invoked ${(fromUs / 1e6).toFixed(6)} s (index ${invokedAt} in history.jsonl)`,
    `ended   ${ended}${completedAt < 0 ? "" : ` (index ${completedAt})`}`,
    `input   ${argument}`,
    ...(value === "" ? [] : [`result  ${value}`]),
    ...(error === "" ? [] : [`error   ${error}`]),
  ].join("\n");
}
