/**
 * Benchmarks the web pages in a browser without a GPU. Measures the playground's load time, its
 * frame rate with 1,000 robots, and the time to render a report with a million events.
 *
 * @module
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser } from "playwright-core";
import { robotName } from "../lib/ids.ts";
import { randomBelow, seededRandom } from "../lib/random.ts";
import { BlockWriter } from "../ui/web/block_writer.ts";
import type { RunBlock } from "../ui/web/client/run.ts";
import { reportPage } from "../ui/web/report_page.ts";
import { openWatched, startChromium } from "../tools/chromium.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { median } from "../tools/statistics.ts";

const PLAYGROUND = pathToFileURL(join(import.meta.dirname, "../docs/playground.html")).href;

/** Number of messages in the generated report. Each produces a send event and a receive event. */
const MESSAGE_COUNT = 500_000;
const ROBOTS = 100;

/** Mean interval between messages in the generated report. */
const MESSAGE_INTERVAL_US = 100;
const IN_FLIGHT = 20;

const FRAMES = 120;
const STEPS = 12;

/** Returns a browser script that resolves once the element contains text. */
const waitForTextScript = (selector: string): string =>
  `new Promise((done) => { const poll = () => document.querySelector("${selector}").textContent ? done() : requestAnimationFrame(poll); poll(); })`;

const COUNT_FRAMES = `new Promise((done) => { let count = 0; let first; const frame = (now) => { first ??= now; if (count++ === ${FRAMES}) done((1000 * ${FRAMES}) / (now - first)); else requestAnimationFrame(frame); }; requestAnimationFrame(frame); })`;

/** Browser script that drags along the timeline and returns the render time of each step. */
const DRAG_TIMELINE_SCRIPT = `(async () => { const axis = document.querySelector("#axis"); const { left, top, width } = axis.getBoundingClientRect(); const took = []; for (let i = 1; i <= ${STEPS}; i++) { const began = performance.now(); axis.dispatchEvent(new PointerEvent("pointermove", { buttons: 1, clientX: left + (width * i) / ${STEPS + 1}, clientY: top + 20 })); await new Promise(requestAnimationFrame); await new Promise((done) => setTimeout(done)); took.push(performance.now() - began); } return took; })()`;

export const pages: Benchmark = {
  name: "pages",
  description: "playground and report rendering in Chromium",
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Row[]> {
  const browser = await startChromium();
  const directory = mkdtempSync(join(tmpdir(), "hearsay-bench-"));
  const rounds = quick ? 1 : 5;
  try {
    progress("the playground");
    const firstMs = await medianOfRounds(rounds, () => timeUntil(browser, PLAYGROUND, "#trace"));
    const blankMs = await medianOfRounds(rounds, () =>
      timeUntil(browser, "data:text/html,<p>a", "p"),
    );
    progress("a thousand robots");
    const robots = await medianOfRounds(rounds, () => frames(browser, `${PLAYGROUND}#robots=1000`));
    const blankFps = await medianOfRounds(rounds, () => frames(browser, "data:text/html,<p>a"));
    progress("a million events");
    const file = join(directory, "million.html");
    writeFileSync(file, await millionEvents());
    const report = pathToFileURL(file).href;
    const viewMs = await medianOfRounds(rounds, () => timeUntil(browser, report, "#rings"));
    const stepMs = await scrub(browser, report);
    return [
      {
        label: "playground: time to first gossip",
        ours: `${Math.round(firstMs)} ms`,
        baseline: `${Math.round(blankMs)} ms empty page`,
        value: firstMs / 1000,
        unit: "s",
        target: atMost(5),
      },
      {
        label: "frame rate with 1,000 robots",
        ours: `${Math.round(robots)}/s`,
        baseline: `${Math.round(blankFps)}/s empty page`,
        value: robots,
        unit: "frames/s",
        target: atLeast(30),
      },
      {
        label: "report with 1,000,000 events: first render",
        ours: `${Math.round(viewMs)} ms`,
        baseline: `${Math.round(blankMs)} ms empty page`,
        value: viewMs / 1000,
        unit: "s",
        target: atMost(1),
      },
      {
        label: "report: one timeline step",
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

async function medianOfRounds(rounds: number, measure: () => Promise<number>): Promise<number> {
  const values: number[] = [];
  for (let round = 0; round < rounds; round++) values.push(await measure());
  return median(values);
}

async function timeUntil(browser: Browser, url: string, selector: string): Promise<number> {
  const { page } = await openWatched(browser);
  const startedMs = performance.now();
  await page.goto(url);
  await page.evaluate(waitForTextScript(selector));
  const tookMs = performance.now() - startedMs;
  await page.close();
  return tookMs;
}

async function frames(browser: Browser, url: string): Promise<number> {
  const { page } = await openWatched(browser);
  await page.goto(url);
  if (url.startsWith(PLAYGROUND)) await page.evaluate(waitForTextScript("#trace"));
  const perSecond = await page.evaluate<number>(COUNT_FRAMES);
  await page.close();
  return perSecond;
}

async function scrub(browser: Browser, url: string): Promise<number> {
  const { page } = await openWatched(browser);
  await page.goto(url);
  await page.evaluate(waitForTextScript("#window"));
  const took = await page.evaluate<number[]>(DRAG_TIMELINE_SCRIPT);
  await page.close();
  return median(took);
}

function millionEvents(): Promise<string> {
  const nodes = Array.from({ length: ROBOTS }, (_, robot) => robotName(robot));
  const writer = new BlockWriter();
  const blocks: RunBlock[] = [];
  for (const robot of nodes.keys()) writer.robot(0, robot, "up", 1);
  // Randomize the events so that they are as hard to compress as real ones.
  const random = seededRandom("a million events");
  let atUs = 0;
  for (let i = 0; i < MESSAGE_COUNT + IN_FLIGHT; i++) {
    const metadata = {
      src: nodes[randomBelow(random, ROBOTS)]!,
      dest: nodes[randomBelow(random, ROBOTS)]!,
      body: () => `{"type":"words","words":"${randomBelow(random, 64)}-64","id":"r1-1-${i}"}`,
    };
    atUs += randomBelow(random, 2 * MESSAGE_INTERVAL_US);
    if (i < MESSAGE_COUNT) writer.message(atUs, "sent", i, metadata);
    if (i >= IN_FLIGHT) writer.message(atUs, "received", i - IN_FLIGHT, metadata);
    if (writer.isFull) blocks.push(writer.take());
  }
  blocks.push(writer.take());
  return reportPage({
    title: "a million events",
    isGood: true,
    verdict: "synthetic benchmark data",
    remarks: [],
    figures: [],
    command: "npm run bench -- pages",
    metadata: {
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
