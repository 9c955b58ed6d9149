/**
 * Records a real run in a pseudoterminal and saves it as docs/images/live.svg, the animation in the
 * README. Run with `npm run docs:animations`. Requires `script` from util-linux.
 *
 * @module
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  startInTerminal,
  noPseudoTerminal,
  type PseudoTerminal,
} from "../../test/support/pseudo_terminal.ts";
import { type Cell, Screen } from "../screen.ts";
import { type TerminalFrame, terminalSvg } from "./terminal_svg.ts";

const ROOT = join(import.meta.dirname, "../..");
const TARGET = join(import.meta.dirname, "../../docs/images/live.svg");

/** The rounds are slower than by default, so that a viewer can see the words arrive. */
const ARGUMENTS = "run --loss 0.3 --kill-every 2s --gossip-interval 250ms".split(" ");

/** The default size of most terminals. */
const COLUMNS = 80;
const ROWS = 24;

/** Maximum number of frames, chosen to balance smooth animation against file size. */
const FRAMES_MAX = 16;
const FRAME_MS_MIN = 150;
const FRAME_MS_MAX = 900;
const LAST_FRAME_MS = 4000;

interface Snapshot {
  readonly atMs: number;
  readonly rows: Cell[][];
  /**
   * Screen content used to detect duplicate frames. Lines that depend on the elapsed time are
   * excluded.
   */
  readonly key: string;
}

async function main(): Promise<number> {
  const problem = noPseudoTerminal();
  if (problem !== undefined) return fail(`cannot record a run: ${problem}`);
  const directory = mkdtempSync(join(tmpdir(), "hearsay-record-"));
  try {
    const command = [process.execPath, join(ROOT, "bin/hearsay.mjs"), ...ARGUMENTS];
    const env = { HEARSAY_REDIS_PRIVATE: "1", HEARSAY_RUN: "demo", HEARSAY_HOST_NAME: "local" };
    const terminal = startInTerminal(command, {
      columns: COLUMNS,
      rows: ROWS,
      cwd: directory,
      env,
    });
    const code = await terminal.ended;
    if (code !== 0) return fail(`the run exited with code ${code}`);
    const snapshots = takeSnapshots(terminal);
    const frames = selectFrames(snapshots);
    const title = `hearsay ${ARGUMENTS.join(" ")}`;
    const rows = Math.max(...frames.map(heightOf));
    const svg = terminalSvg(frames, { title, columns: COLUMNS, rows });
    writeFileSync(TARGET, svg);
    console.log(`${TARGET}: ${frames.length} of ${snapshots.length} frames, ${svg.length} bytes`);
    return 0;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Replays the terminal output and snapshots the screen after each update and at the end. */
function takeSnapshots({ chunks }: PseudoTerminal): Snapshot[] {
  const screen = new Screen(COLUMNS, ROWS);
  const snapshots: Snapshot[] = [];
  let atMs = 0;
  const take = (): void => {
    const title = screen.lines.findIndex((line) => line.startsWith(" hearsay "));
    // Skip the setup messages. At the end, the summary scrolls the title off the screen.
    if (title < 0 && snapshots.length === 0) return;
    const top = Math.max(0, title);
    const lines = screen.lines.slice(top);
    const key = lines.filter((line) => !/^ (hearsay|knowledge) /.test(line)).join("\n");
    if (snapshots.at(-1)?.key === key) return;
    // Start with the last frame before the first robot reports.
    if (key.includes("waiting for 10 of 10 robots")) snapshots.length = 0;
    snapshots.push({ atMs, key, rows: screen.cells.slice(top).map((row) => [...row]) });
  };
  screen.onUpdate = take;
  for (const chunk of chunks) {
    atMs = chunk.atMs;
    screen.write(chunk.text);
  }
  take();
  return snapshots;
}

/** Returns the number of rows, excluding trailing blank rows. */
function heightOf({ rows }: TerminalFrame): number {
  return rows.findLastIndex((row) => row.some(({ character }) => character !== " ")) + 1;
}

/** Selects evenly spaced snapshots as animation frames and clamps their durations. */
function selectFrames(snapshots: readonly Snapshot[]): TerminalFrame[] {
  const count = Math.min(FRAMES_MAX, snapshots.length);
  const chosen = snapshots.filter(
    (_, i) => i === 0 || isStepBoundary(i, count - 1, snapshots.length - 1),
  );
  return chosen.map(({ rows, atMs }, i) => {
    const next = chosen[i + 1];
    if (next === undefined) return { rows, durationMs: LAST_FRAME_MS };
    const elapsedMs = Math.round(next.atMs - atMs);
    return { rows, durationMs: Math.min(FRAME_MS_MAX, Math.max(FRAME_MS_MIN, elapsedMs)) };
  });
}

/**
 * Returns whether `i` starts a new interval when the range from 0 to `end` is split into `steps`
 * equal intervals.
 */
function isStepBoundary(i: number, steps: number, end: number): boolean {
  return Math.floor((i * steps) / end) > Math.floor(((i - 1) * steps) / end);
}

function fail(problem: string): number {
  console.error(`record: ${problem}`);
  return 1;
}

process.exitCode = await main();
