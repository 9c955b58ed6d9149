/**
 * Draws faults as bars above a chart and as light shading in the plot. Each kind of fault has its
 * own horizontal lane, which gets extra rows if bars or labels would overlap.
 *
 * @module
 */
import type { FaultSpan } from "../record/fault_spans.ts";
import { type Html, html } from "../../../ui/web/html.ts";
import { formatTimestamp } from "../../clock/clock.ts";
import { LEFT, PLOT_BOTTOM, TOP, WIDTH, xOf } from "./scales.ts";

const ROW_HEIGHT = 15;
const BAND_HEIGHT = 11;
/** Top margin, so that the outline of the first lane is not clipped. */
const MARGIN = 2;

/** Approximate width of a label character. */
const CHARACTER_WIDTH = 6;

/** Maximum label length. The tooltip and the fault table have the full text. */
const NAME_MAX = 24;

/**
 * Maximum number of label rows for each kind of fault. Labels that do not fit appear only as
 * tooltips.
 */
const ROWS_MAX = 4;

/**
 * A fault, drawn as a bar above the chart. Nodes that were down during the same interval share one
 * bar.
 */
export interface Band {
  readonly span: FaultSpan;
  /** Row index from the top, across all lanes. */
  readonly row: number;
  /** Label, or the empty string if it does not fit. */
  readonly name: string;
  readonly nameX: number;
}

export interface FaultLanes {
  readonly bands: readonly Band[];
  readonly lanes: readonly { readonly kind: FaultSpan["kind"]; readonly row: number }[];
  /** Total height of the fault bars above the chart. */
  readonly height: number;
}

export function faultLanes(faults: readonly FaultSpan[], endS: number): FaultLanes {
  const bands: Band[] = [];
  const lanes: { kind: FaultSpan["kind"]; row: number }[] = [];
  let top = 0;
  for (const kind of ["cut", "kill", "pause"] as const) {
    const spans = mergeSpans(faults.filter((fault) => fault.kind === kind));
    if (spans.length === 0) continue;
    const bandsEnd: number[] = [];
    const namesEnd: number[] = [];
    for (const span of spans) {
      const from = xOf(span.fromNs / 1e9, endS);
      const to = xOf(span.toNs / 1e9, endS);
      const short = shortName(span);
      const nameX = nameXOf(from, to, short);
      const named = firstFree(namesEnd, Math.min(from, nameX), ROWS_MAX);
      // Fault bars must never overlap, so add as many rows as they need.
      const row = named ?? firstFree(bandsEnd, from, Infinity)!;
      bandsEnd[row] = to;
      const nameEnd = named === undefined ? to : nameX + widthOf(short);
      namesEnd[row] = Math.max(namesEnd[row] ?? 0, to, nameEnd);
      bands.push({ span, row: top + row, name: named === undefined ? "" : short, nameX });
    }
    lanes.push({ kind, row: top });
    top += bandsEnd.length;
  }
  return { bands, lanes, height: top === 0 ? 0 : top * ROW_HEIGHT + MARGIN };
}

/**
 * Renders the fault bars and shading. Insert the result before the data so that the data is drawn
 * on top.
 */
export function drawFaults({ bands, lanes, height }: FaultLanes, endS: number): Html[] {
  const yOf = (row: number): number => row * ROW_HEIGHT + MARGIN - height;
  const names = lanes.map(
    ({ kind, row }) =>
      html`<text class="tick" x="${LEFT - 6}" y="${yOf(row) + 9}" text-anchor="end"
        >${faultLabel(kind)}</text
      >`,
  );
  const placed = bands.map(({ span, row }) => {
    const x = xOf(span.fromNs / 1e9, endS);
    const width = Math.max(1, xOf(span.toNs / 1e9, endS) - x);
    return { span, row, x: x.toFixed(1), width: width.toFixed(1) };
  });
  const shades = placed.map(
    ({ span: { kind }, x, width }) =>
      html`<rect
        class="shade ${kind}"
        x="${x}"
        y="${TOP}"
        width="${width}"
        height="${PLOT_BOTTOM - TOP}"
      />`,
  );
  const rects = placed.map(
    ({ span: { kind, what, fromNs, toNs }, row, x, width }) =>
      html`<rect
        class="fault ${kind}"
        x="${x}"
        y="${yOf(row)}"
        width="${width}"
        height="${BAND_HEIGHT}"
        ><title>${what} (${formatTimestamp(fromNs)} to ${formatTimestamp(toNs)})</title></rect
      >`,
  );
  // Draw labels last, because a label may extend beyond its bar.
  const labels = bands
    .filter(({ name }) => name !== "")
    .map(
      ({ row, name, nameX }) =>
        html`<text class="fault-name" x="${nameX.toFixed(1)}" y="${yOf(row) + 9}">${name}</text>`,
    );
  return [...names, ...shades, ...rects, ...labels];
}

/** Renders a legend entry with a count for each fault kind. */
export function faultLegend({ bands, lanes }: FaultLanes): Html[] {
  return lanes.map(({ kind }) => {
    const count = bands.filter(({ span }) => span.kind === kind).length;
    return html`<li>
      <svg class="key" viewBox="0 0 10 10" aria-hidden="true">
        <rect class="swatch ${kind}" x="0.5" y="0.5" width="9" height="9" />
      </svg>
      ${faultLabel(kind)}: ${count}
    </li>`;
  });
}

function mergeSpans(spans: readonly FaultSpan[]): FaultSpan[] {
  const byTime = new Map<string, FaultSpan>();
  for (const span of spans) {
    const key = `${span.fromNs} ${span.toNs} ${span.what}`;
    const nodes = [...(byTime.get(key)?.nodes ?? []), ...span.nodes];
    byTime.set(key, { ...span, nodes });
  }
  return [...byTime.values()];
}

/**
 * Returns the label of a fault bar: the affected nodes, or the part of the partition description
 * before the colon.
 */
function shortName({ nodes, what }: FaultSpan): string {
  const name = nodes.length > 0 ? nodes.join(" ") : what.replace(/:.*/s, "");
  return name.length <= NAME_MAX ? name : `${name.slice(0, NAME_MAX - 1)}…`;
}

/**
 * Positions a label inside its bar, or to the right if the bar is too narrow. The label always
 * stays within the chart.
 */
function nameXOf(from: number, to: number, name: string): number {
  const x = widthOf(name) <= to - from ? from : to;
  return Math.min(x, WIDTH - widthOf(name)) + 3;
}

function widthOf(name: string): number {
  return (name.length + 1) * CHARACTER_WIDTH;
}

/**
 * Returns the index of the first row that is free from `x` onward. If none is free, returns the
 * index of a new row, or `undefined` if there are already `rowsMax` rows.
 */
function firstFree(ends: readonly number[], x: number, rowsMax: number): number | undefined {
  const free = ends.findIndex((end) => end <= x);
  if (free >= 0) return free;
  return ends.length < rowsMax ? ends.length : undefined;
}

/** Returns the display name of a fault kind. */
export function faultLabel(kind: FaultSpan["kind"]): string {
  return kind === "cut" ? "partition" : kind;
}
