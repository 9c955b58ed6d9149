/**
 * Draws the values and links that a protocol's `show` gives the robots, and explains them in a legend.
 * Color is never the only signal: a state has a shape, a number has a label or a size, and a broken
 * link is dashed.
 *
 * @module
 */
import { formatDuration, formatThousands, pluralize } from "../../../lib/format.ts";
import { LINKS_MAX } from "../../../lib/gossip/appearance.ts";
import { numberOf } from "../../../lib/ids.ts";
import { LISTED_STATES_MAX } from "./appearances.ts";
import { element } from "./dom.ts";
import type { Edge } from "./graph_layout.ts";
import { LABELED_RADIUS_MIN, type RingLayout } from "./ring_layout.ts";
import { groupsAt } from "./ring_partition.ts";
import { isUp } from "./robots.ts";
import { DRAWN_EDGES_MAX, type RunData, unitOf } from "./run.ts";
import type { Surface } from "./surface.ts";

/** The color of the first state. */
const GRAY = "var(--empty)";

/**
 * The colors of further states. The first five follow Okabe and Ito, whose palette suits color-blind
 * readers. With the shapes, they give 55 different marks before one repeats.
 */
const STATE_COLORS =
  "#f0a818 #56b4e9 #e08fbc #2fc49b #f0e442 #a48cf5 #f07850 #a6d854 #c2a078 #a5f0ec #ffc9c9".split(
    " ",
  );

/** SVG paths around the origin, about as large as a unit circle: that circle, and four polygons. */
const SHAPES = [
  "M1 0A1 1 0 0 1-1 0A1 1 0 0 1 1 0",
  "M0-1.2 1.2 0 0 1.2-1.2 0z",
  "M-.88-.88H.88V.88H-.88z",
  "M0-1.3 1.25.8H-1.25z",
  "M0 1.3 1.25-.8H-1.25z",
];

/** The radius in pixels from which a robot has room for its name above its number. */
const TWO_LINES_RADIUS_MIN = 18;

/** Links become thinner and fade as their number grows beyond this. */
const STRONG_LINKS_MAX = 60;

/** The robots' appearances at one moment. Robots are indexes into the run's nodes. */
export interface Picture {
  /** The value of each robot that is up. */
  readonly values: readonly (number | string | undefined)[];
  /** The links of the robots that are up. Two robots that link to each other have one. */
  readonly links: readonly Link[];
  readonly hasMoreLinks: boolean;
}

interface Link {
  readonly edge: Edge;
  /** Whether it leads to a robot that is down, or across a partition. */
  readonly isBroken: boolean;
  isMutual: boolean;
}

export function pictureAt(run: RunData, atS: number): Picture {
  const { robots, metadata } = run;
  if (!robots.appearances.hasValues && !robots.appearances.hasLinks)
    return { values: [], links: [], hasMoreLinks: false };
  const numbers = metadata.nodes.map(numberOf);
  const indexes = new Map(numbers.map((number, robot) => [number, robot]));
  const appearances = numbers.map((number, robot) =>
    isUp(robots.at(robot, atS)) ? robots.appearances.at(number, atS) : undefined,
  );
  const groupOf = groupsAt(run, atS);
  const links = new Map<number, Link>();
  for (const [a, appearance] of appearances.entries()) {
    for (const number of appearance?.links ?? []) {
      const b = indexes.get(number);
      if (b === undefined) continue;
      const reverse = links.get(b * numbers.length + a);
      const isBroken = appearances[b] === undefined || groupOf?.[a] !== groupOf?.[b];
      if (reverse) reverse.isMutual = true;
      else links.set(a * numbers.length + b, { edge: [a, b], isBroken, isMutual: false });
    }
  }
  return {
    values: appearances.map((appearance) => appearance?.value),
    links: [...links.values()],
    hasMoreLinks: appearances.some((appearance) => appearance?.hasMoreLinks),
  };
}

/** Draws the links, with an arrowhead if only one robot has it. Broken ones lie on top. */
export function drawLinks(
  { links }: Picture,
  selected: number | undefined,
  { x, y, radius }: RingLayout,
  { context, color }: Surface,
): void {
  const broken = links.filter(({ isBroken }) => isBroken);
  const intact = links.filter(({ isBroken }) => !isBroken);
  const layers = [
    ["link", intact],
    ["bad", broken],
    ["ink", intact.filter(({ edge }) => edge.includes(selected!))],
  ] as const;
  context.save();
  for (const [name, layer] of layers) {
    if (layer.length > DRAWN_EDGES_MAX) continue;
    const strength = Math.min(1, Math.sqrt(STRONG_LINKS_MAX / layer.length));
    context.strokeStyle = context.fillStyle = color(name);
    context.globalAlpha = Math.max(0.15, name === "link" ? 0.75 * strength : strength);
    context.lineWidth = Math.max(1, Math.min(2.5 * strength, radius / 3));
    context.setLineDash(name === "bad" ? [5, 4] : []);
    for (const { edge, isMutual } of layer) {
      const [a, b] = edge;
      const angle = Math.atan2(y[b]! - y[a]!, x[b]! - x[a]!);
      const before = (distance: number, turn = 0): [number, number] => [
        x[b]! - distance * Math.cos(angle + turn),
        y[b]! - distance * Math.sin(angle + turn),
      ];
      const hasArrow = !isMutual && radius >= LABELED_RADIUS_MIN;
      context.beginPath();
      context.moveTo(x[a]!, y[a]!);
      context.lineTo(...before(hasArrow ? radius + 9 : 0));
      context.stroke();
      if (!hasArrow) continue;
      context.beginPath();
      context.moveTo(...before(radius + 1));
      context.lineTo(...before(radius + 10, 4 / (radius + 10)));
      context.lineTo(...before(radius + 10, -4 / (radius + 10)));
      context.fill();
    }
  }
  context.restore();
}

/** Draws the robots that have a value. An arc around each shows how many of the words it knows. */
export function drawValues(
  { metadata, robots }: RunData,
  { values }: Picture,
  atS: number,
  { x, y, radius }: RingLayout,
  { context, color }: Surface,
): void {
  const { appearances, total } = robots;
  const isLabeled = radius >= LABELED_RADIUS_MIN;
  for (const [robot, value] of values.entries()) {
    if (value === undefined) continue;
    const isState = typeof value === "string";
    const fraction = isState ? 0 : appearances.fractionOf(value);
    const mark = isState ? markOf(appearances.states.get(value)!) : undefined;
    const size = isState || isLabeled ? radius : radius * (0.5 + 0.6 * fraction);
    const shape = new Path2D(mark?.shape ?? SHAPES[0]);
    context.save();
    context.translate(x[robot]!, y[robot]!);
    if (total > 1) {
      const turns = robots.at(robot, atS).known / total;
      context.strokeStyle = color("know");
      context.lineWidth = Math.min(3, radius / 3);
      context.beginPath();
      context.arc(0, 0, radius * 1.17 + 1, -Math.PI / 2, (2 * turns - 0.5) * Math.PI);
      context.stroke();
    }
    context.scale(size, size);
    const isGray = mark?.color === GRAY;
    context.fillStyle = isGray ? color("empty") : (mark?.color ?? scaleColor(fraction));
    // oxlint-disable-next-line no-array-fill-with-reference-type -- This is not an array's method.
    context.fill(shape);
    // Without an outline, the ends of the scale would vanish on a light or a dark page.
    context.strokeStyle = color("soft");
    context.lineWidth = Math.min(1 / size, 0.1);
    context.stroke(shape);
    context.scale(1 / size, 1 / size);
    if (isLabeled) {
      context.fillStyle = isGray ? color("ink") : fraction > 0.6 ? "white" : "black";
      context.textAlign = "center";
      context.textBaseline = "middle";
      const write = (text: string, scale: number, offset: number): void => {
        context.font = `600 ${Math.round(radius * scale)}px system-ui, sans-serif`;
        context.fillText(text, 0, radius * offset + 1, 1.75 * radius);
      };
      const name = metadata.nodes[robot]!;
      const hasTwoLines = !isState && radius >= TWO_LINES_RADIUS_MIN;
      if (hasTwoLines) write(name, 0.45, -0.5);
      write(
        isState ? name : formatValue(value, appearances.digits),
        isState ? 0.62 : 0.66,
        hasTwoLines ? 0.15 : 0,
      );
    }
    context.restore();
  }
}

/** Returns the entries of the legend, with the counts of the moment. */
export function pictureLegend({ metadata, robots }: RunData, picture: Picture): HTMLElement[] {
  const { appearances, total } = robots;
  const { lowest, highest, states, stepS, digits } = appearances;
  const entries = stateEntries(states, picture);
  if (lowest <= highest) {
    const numbers = picture.values.filter((value) => typeof value === "number");
    const range = new Set(
      [Math.min(...numbers), Math.max(...numbers)].map((n) => formatValue(n, digits + 1)),
    );
    const scale = element("i", "", "scale");
    const stops = [0, 0.25, 0.5, 0.75, 1].map(scaleColor);
    scale.style.background = `linear-gradient(to right, ${stops.join()})`;
    const entry = element("li");
    entry.append(formatValue(lowest, digits + 1), scale, formatValue(highest, digits + 1));
    entries.push(entry);
    if (numbers.length > 0) entries.push(element("li", `now ${[...range].join(" to ")}`));
  }
  if (appearances.hasValues && total > 1)
    entries.push(legendEntry("M0-1A1 1 0 1 1-1 0", "arc", `${unitOf(metadata)}s known`));
  const broken = picture.links.filter(({ isBroken }) => isBroken).length;
  const intact = picture.links.length - broken;
  const mutual = picture.links.filter(({ isBroken, isMutual }) => isMutual && !isBroken).length;
  const mutualNote =
    mutual > 0 && mutual < intact ? `, ${formatThousands(mutual)} of them mutual` : "";
  if (intact > 0 || (appearances.hasLinks && !appearances.hasValues))
    entries.push(legendEntry("M-1.3 0h2.6", "link", describeLinks(intact) + mutualNote));
  if (broken > 0) {
    const cut = metadata.faults.length > 0 ? " or cut off" : "";
    const text = `${describeLinks(broken)} to robots that are down${cut}`;
    entries.push(legendEntry("M-1.3 0h1M.3 0h1", "link broken", text));
  }
  if (picture.hasMoreLinks) entries.push(element("li", `only ${LINKS_MAX} links per robot`));
  if (stepS > 0) entries.push(element("li", `updated every ${formatDuration(stepS * 1000)}`));
  return entries;
}

/** Writes a number with `digits` significant digits, or with one decimal if that takes more. */
export function formatValue(value: number, digits: number): string {
  const magnitude = Math.abs(value);
  if (Number.isInteger(value) && magnitude < 1e9) return String(value);
  if (magnitude >= 10 ** Math.max(6, digits) || (magnitude < 0.01 && value !== 0))
    return value.toExponential(digits - 1).replace(/\.?0*e\+?/, "e");
  return String(Number(value.toPrecision(Math.max(digits, magnitude.toFixed(0).length + 1))));
}

function describeLinks(count: number): string {
  return pluralize(count, "link") + (count > DRAWN_EDGES_MAX ? " (too many to draw)" : "");
}

function stateEntries(states: ReadonlyMap<string, number>, { values }: Picture): HTMLElement[] {
  const isShort = states.size <= LISTED_STATES_MAX;
  const counts = new Map(isShort ? [...states.keys()].map((state) => [state, 0]) : []);
  for (const value of values)
    if (typeof value === "string") counts.set(value, (counts.get(value) ?? 0) + 1);
  const rest = isShort
    ? [...counts]
    : [...counts].sort((a, b) => b[1] - a[1] || states.get(a[0])! - states.get(b[0])!);
  const listed = rest.splice(0, rest.length > LISTED_STATES_MAX ? LISTED_STATES_MAX - 1 : Infinity);
  const entries = listed.map(([state, count]) => {
    const { shape, color } = markOf(states.get(state)!);
    const entry = legendEntry(shape, "state", element("bdi", state), `: ${formatThousands(count)}`);
    entry.querySelector("path")!.style.fill = color;
    return entry;
  });
  if (rest.length === 0) return entries;
  const robots = rest.reduce((sum, [, count]) => sum + count, 0);
  const others = `${pluralize(rest.length, "other state")}: ${formatThousands(robots)}`;
  return [...entries, element("li", others)];
}

function legendEntry(shape: string, className: string, ...text: (string | Node)[]): HTMLElement {
  const entry = element("li");
  // Only constants of this module become markup. The text comes from the protocol.
  entry.innerHTML = `<svg viewBox="-1.4 -1.4 2.8 2.8" aria-hidden="true"><path class="${className}" d="${shape}"/></svg>`;
  entry.append(...text);
  return entry;
}

function markOf(rank: number): { shape: string; color: string } {
  const color = rank === 0 ? GRAY : STATE_COLORS[(rank - 1) % STATE_COLORS.length]!;
  return { shape: SHAPES[rank % SHAPES.length]!, color };
}

/** Returns a color from yellow to violet. Its lightness falls evenly, so the order survives in gray. */
function scaleColor(fraction: number): string {
  return `oklch(${0.92 - 0.54 * fraction} 0.13 ${100 + 200 * fraction})`;
}
