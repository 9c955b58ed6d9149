/**
 * How quick pages are in a real browser without a graphics card: the playground's first gossip, frames with a
 * thousand robots, and a report with a million events.
 *
 * @module
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { robotName } from "../robots/engine/ids.ts";
import { randomBelow, seededRandom } from "../robots/engine/random.ts";
import { BlockWriter } from "../coordinator/ui/web/block_writer.ts";
import type { RunBlock } from "../coordinator/ui/web/client/run.ts";
import { reportPage } from "../coordinator/ui/web/report_page.ts";
import { type Chromium, openWatched, startChromium } from "../tools/chromium.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { median } from "./statistics.ts";

const PLAYGROUND = pathToFileURL(join(import.meta.dirname, "../docs/playground.html")).href;

/** Each is sent and received. */
const MESSAGES = 500_000;
const ROBOTS = 100;

/** A report in which a message is sent every tenth of a millisecond on average. */
const STEP_US = 100;
const UNDER_WAY = 20;

const FRAMES = 300;
const STEPS = 12;

/** Resolves when an element has text. */
const SHOWN = (selector: string): string =>
  `new Promise((done) => { const look = () => document.querySelector("${selector}").textContent ? done() : requestAnimationFrame(look); look(); })`;

const COUNT_FRAMES = `new Promise((done) => { let count = 0; let first; const frame = (now) => { first ??= now; if (count++ === ${FRAMES}) done((1000 * ${FRAMES}) / (now - first)); else requestAnimationFrame(frame); }; requestAnimationFrame(frame); })`;

/** Drags through the run, and says how long each step takes until it is drawn. */
const SCRUB = `(async () => { const axis = document.querySelector("#axis"); const { left, top, width } = axis.getBoundingClientRect(); const took = []; for (let i = 1; i <= ${STEPS}; i++) { const began = performance.now(); axis.dispatchEvent(new PointerEvent("pointermove", { buttons: 1, clientX: left + (width * i) / ${STEPS + 1}, clientY: top + 20 })); await new Promise(requestAnimationFrame); await new Promise((done) => setTimeout(done)); took.push(performance.now() - began); } return took; })()`;

export const pages: Benchmark = {
  name: "pages",
  about: "the playground and reports in a real browser",
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Row[]> {
  const browser = await startChromium();
  const directory = mkdtempSync(join(tmpdir(), "hearsay-bench-"));
  const rounds = quick ? 1 : 5;
  try {
    progress("the playground");
    const firstMs = await repeated(rounds, () => timeUntil(browser, PLAYGROUND, "#trace"));
    const blankMs = await repeated(rounds, () => timeUntil(browser, "data:text/html,<p>a", "p"));
    progress("a thousand robots");
    const robots = await repeated(rounds, () => frames(browser, `${PLAYGROUND}#robots=1000`));
    const nothing = await repeated(rounds, () => frames(browser, "data:text/html,<p>a"));
    progress("a million events");
    const file = join(directory, "million.html");
    writeFileSync(file, millionEvents());
    const report = pathToFileURL(file).href;
    const viewMs = await repeated(rounds, () => timeUntil(browser, report, "#rings"));
    const stepMs = await scrub(browser, report);
    return [
      {
        what: "from opening the playground to the first gossip",
        ours: `${Math.round(firstMs)} ms`,
        baseline: `${Math.round(blankMs)} ms an empty page`,
        value: firstMs / 1000,
        unit: "s",
        mark: atMost(5),
      },
      {
        what: "frames with 1,000 robots",
        ours: `${Math.round(robots)}/s`,
        baseline: `${Math.round(nothing)}/s an empty page`,
        value: robots,
        unit: "frames/s",
        mark: atLeast(30),
      },
      {
        what: "a report with 1,000,000 events: first view",
        ours: `${Math.round(viewMs)} ms`,
        baseline: `${Math.round(blankMs)} ms an empty page`,
        value: viewMs / 1000,
        unit: "s",
        mark: atMost(1),
      },
      {
        what: "a step through it",
        ours: `${Math.round(stepMs)} ms`,
        baseline: "",
        value: stepMs,
        unit: "ms",
      },
    ];
  } finally {
    await browser.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

async function repeated(rounds: number, measure: () => Promise<number>): Promise<number> {
  const values: number[] = [];
  for (let round = 0; round < rounds; round++) values.push(await measure());
  return median(values);
}

async function timeUntil(browser: Chromium, url: string, selector: string): Promise<number> {
  const { page } = await openWatched(browser);
  const beganMs = performance.now();
  await page.goto(url);
  await page.evaluate(SHOWN(selector));
  const tookMs = performance.now() - beganMs;
  await page.close();
  return tookMs;
}

async function frames(browser: Chromium, url: string): Promise<number> {
  const { page } = await openWatched(browser);
  await page.goto(url);
  if (url.startsWith(PLAYGROUND)) await page.evaluate(SHOWN("#trace"));
  const perSecond = (await page.evaluate(COUNT_FRAMES)) as number;
  await page.close();
  return perSecond;
}

async function scrub(browser: Chromium, url: string): Promise<number> {
  const { page } = await openWatched(browser);
  await page.goto(url);
  await page.evaluate(SHOWN("#window"));
  const took = (await page.evaluate(SCRUB)) as number[];
  await page.close();
  return median(took);
}

function millionEvents(): string {
  const nodes = Array.from({ length: ROBOTS }, (_, robot) => robotName(robot));
  const writer = new BlockWriter();
  const blocks: RunBlock[] = [];
  for (const robot of nodes.keys()) writer.robot(0, robot, "up", 1);
  // As little alike as real ones, so that they pack no better.
  const random = seededRandom("a million events");
  let atUs = 0;
  for (let i = 0; i < MESSAGES + UNDER_WAY; i++) {
    const facts = {
      src: nodes[randomBelow(random, ROBOTS)]!,
      dest: nodes[randomBelow(random, ROBOTS)]!,
      body: () => `{"type":"words","words":"${randomBelow(random, 64)}-64","id":"r1-1-${i}"}`,
    };
    atUs += randomBelow(random, 2 * STEP_US);
    if (i < MESSAGES) writer.message(atUs, "sent", i, facts);
    if (i >= UNDER_WAY) writer.message(atUs, "received", i - UNDER_WAY, facts);
    if (writer.isFull) blocks.push(writer.take());
  }
  blocks.push(writer.take());
  return reportPage({
    title: "a million events",
    isGood: true,
    verdict: "made for a benchmark",
    remarks: [],
    figures: [],
    command: "npm run bench -- pages",
    facts: {
      endS: atUs / 1e6,
      nodes,
      services: [],
      faults: [],
      roundS: 0.1,
      gossip: { words: 64, payload: "words" },
    },
    blocks,
  });
}
