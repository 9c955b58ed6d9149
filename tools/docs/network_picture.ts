/**
 * Draws the trace of a simulated run as docs/images/gossip.svg, the animation that opens the README.
 * Run with `npm run docs:animations`. Uses CSS animation because README viewers block scripts.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { forceCollide, forceLink, forceManyBody, forceSimulation, forceX, forceY } from "d3-force";
import type { SimulationStep } from "../../lab/simulator/step.ts";
import { numberOf } from "../../lib/ids.ts";

interface Point {
  x: number;
  y: number;
}

const ROOT = join(import.meta.dirname, "../..");
const TARGET = join(ROOT, "docs/images/gossip.svg");

const ROBOTS = 30;
/** A message takes most of a round, so that a viewer can follow it. */
const LATENCY_MS = 70;
const ARGUMENTS = `sim --protocol rumor:k=8 --robots ${ROBOTS} --topology small-world:rewire=0.1 --loss 0.2 --latency ${LATENCY_MS}ms --seed 6`;

/** The animation is this many times slower than the run. */
const SLOWDOWN = 6;
/** The virtual time for which the picture stays after the last robot has learned the word. */
const PAUSE_MS = 350;

const WIDTH = 720;
const HEIGHT = 210;
const LEGEND_HEIGHT = 34;
const MARGIN = 22;
const RADIUS = 8;

const STYLE = `svg{--page:#fff;--line:#c9d1d9;--text:#1f2328;--blank:#eaeef2;--word:#1967d2;--lost:#cf222e}
@media(prefers-color-scheme:dark){svg{--page:#161b22;--line:#444c56;--text:#e6edf3;--blank:#2d333b;--word:#58a6ff;--lost:#ff7b72}}
text{fill:var(--text);font:15px system-ui,sans-serif}
.link{stroke:var(--line);fill:none}.blank{fill:var(--blank);stroke:#8c959f}.word{fill:var(--word)}
.lost{stroke:var(--lost);stroke-width:2.5}`;

const CROSS = '<path class="lost" d="m-4-4 8 8m0-8-8 8"/>';

const trace = execFileSync(
  process.execPath,
  [join(ROOT, "bin/hearsay.mjs"), ...ARGUMENTS.split(" "), "--trace", "--json"],
  { encoding: "utf8" },
);
const lines = trace.trim().split("\n");
const withIndexes = (key: string, value: string): unknown =>
  key === "robot" || key === "peer" ? numberOf(value) - 1 : value;
writeFileSync(TARGET, draw(lines.map((line) => JSON.parse(line, withIndexes) as SimulationStep)));
console.log(`${TARGET}: hearsay ${ARGUMENTS}`);

function draw(steps: readonly SimulationStep[]): string {
  const informed = steps
    .filter((step) => step.kind === "generation-started" || step.kind === "learned")
    .filter(({ knows }) => knows!.length > 0);
  if (informed.length !== ROBOTS) throw new Error("the rumor missed a robot; choose another seed");
  const lastMs = informed.at(-1)!.atMs;
  const endMs = lastMs + PAUSE_MS;
  const sent = steps.filter((step) => step.kind === "sent");
  const lostIds = new Set(steps.flatMap((step) => (step.kind === "lost" ? [step.messageId] : [])));
  const pairs = new Set(sent.map(({ robot, peer }) => [robot, peer].sort((a, b) => a - b).join()));
  const links = [...pairs].map((pair) => pair.split(",").map(Number) as [number, number]);
  const points = layOut(links);

  const keyframes: string[] = [];
  /** Shows `shape` from `fromMs` to `untilMs`, during which it moves from `from` to `to`. */
  const animate = (shape: string, fromMs: number, untilMs: number, from: Point, to = from) => {
    const at = (ms: number, { x, y }: Point): string =>
      `${((100 * ms) / endMs).toFixed(2)}%{visibility:visible;transform:translate(${x}px,${y}px)}`;
    const [before, after] = [fromMs - 1, untilMs + 1].map((ms) =>
      ms < 0 || ms > endMs ? "" : at(ms, ms < fromMs ? from : to).replace("visible", "hidden"),
    );
    const name = `k${keyframes.length}`;
    keyframes.push(`@keyframes ${name}{${before}${at(fromMs, from)}${at(untilMs, to)}${after}}`);
    return `<g class="moving" style="animation-name:${name}">${shape}</g>`;
  };

  // The replies, which only say whether the word was new, would clutter the picture.
  const messages = sent
    .filter((step) => "update" in step && step.atMs < lastMs)
    .map(({ robot, peer, messageId, atMs }) => {
      const dot = '<circle class="word" r="4"/>';
      const from = points[robot]!;
      const to = points[peer]!;
      if (!lostIds.has(messageId)) return animate(dot, atMs, atMs + LATENCY_MS, from, to);
      const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
      const lostMs = atMs + LATENCY_MS / 2;
      return (
        animate(dot, atMs, lostMs, from, middle) +
        animate(CROSS, lostMs, lostMs + LATENCY_MS, middle)
      );
    });
  const legendY = HEIGHT + LEGEND_HEIGHT / 2 - 4;
  const learning = informed.map(({ robot, atMs }, i) => {
    const untilMs = informed[i + 1]?.atMs ?? endMs;
    const count = `<text y="5" font-weight="600">${i + 1} of ${ROBOTS} have heard the news</text>`;
    return (
      animate(`<circle class="word" r="${RADIUS + 0.5}"/>`, atMs, endMs, points[robot]!) +
      // A count that lasts for less than a frame would only be drawn over its neighbors.
      (untilMs - atMs < 3 ? "" : animate(count, atMs, untilMs - 2, { x: MARGIN, y: legendY }))
    );
  });

  const stillMs = informed[ROBOTS / 2]!.atMs + 3;
  const path = links.map((link) => link.map((i) => `${points[i]!.x} ${points[i]!.y}`).join("L"));
  const height = HEIGHT + LEGEND_HEIGHT;
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}">
<desc>hearsay ${ARGUMENTS}</desc>
<style>
${STYLE}
.moving{visibility:hidden;animation:${Math.round(endMs * SLOWDOWN)}ms linear infinite}
@media(prefers-reduced-motion:reduce){.moving{animation-play-state:paused;animation-delay:-${Math.round(stillMs * SLOWDOWN)}ms}}
${keyframes.join("\n")}
</style>
<rect x=".5" y=".5" width="${WIDTH - 1}" height="${height - 1}" rx="9" fill="var(--page)" stroke="var(--line)"/>
<path class="link" d="M${path.join("M")}"/>
${points.map(({ x, y }) => `<circle class="blank" cx="${x}" cy="${y}" r="${RADIUS}"/>`).join("")}
${[...messages, ...learning].join("\n")}
<g transform="translate(${WIDTH - 250} ${legendY})"><circle class="word" r="4"/><text x="12" y="5">message</text></g>
<g transform="translate(${WIDTH - 135} ${legendY})">${CROSS}<text x="12" y="5">lost message</text></g>
</svg>
`;
}

/** Places the robots with d3-force, whose random source has a fixed seed, and fills the picture. */
function layOut(links: readonly (readonly [number, number])[]): Point[] {
  // The graph is a rewired ring, so a wide ellipse is a first guess with few crossings.
  const points = Array.from({ length: ROBOTS }, (_, i) => ({
    x: 300 * Math.cos((2 * Math.PI * i) / ROBOTS),
    y: 80 * Math.sin((2 * Math.PI * i) / ROBOTS),
  }));
  forceSimulation(points)
    .force("links", forceLink(links.map(([source, target]) => ({ source, target }))).distance(55))
    .force("repulsion", forceManyBody().strength(-160))
    .force("collisions", forceCollide(20))
    .force("x", forceX().strength(0.01))
    .force("y", forceY().strength(0.1))
    .stop()
    .tick(300);
  const fit = (axis: keyof Point, size: number, point: Point): number => {
    const values = points.map((each) => each[axis]);
    const fraction =
      (point[axis] - Math.min(...values)) / (Math.max(...values) - Math.min(...values));
    return Math.round(MARGIN + fraction * (size - 2 * MARGIN));
  };
  return points.map((point) => ({ x: fit("x", WIDTH, point), y: fit("y", HEIGHT, point) }));
}
