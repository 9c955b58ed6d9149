/**
 * Tests that the live view draws only complete lines and restores the cursor. A real run writes to
 * a pseudoterminal, and its output is replayed in a terminal emulator.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { tempDirectory, onSharedRedis } from "../../support/hearsay.ts";
import { eventually } from "../../support/eventually.ts";
import {
  startInTerminal,
  type PseudoTerminal,
  type PseudoTerminalOptions,
} from "../../support/pseudo_terminal.ts";
import { freshRun } from "../../support/redis.ts";
import { Screen } from "../../../tools/screen.ts";
import { requiresTerminal } from "../../support/requirements.ts";

const SHIM = join(import.meta.dirname, "../../../bin/hearsay.mjs");
const COLUMNS = 90;
const ROWS = 24;

function start(args: readonly string[], options: Partial<PseudoTerminalOptions> = {}) {
  const command = [process.execPath, SHIM, "run", ...args];
  const terminal = startInTerminal(command, { columns: COLUMNS, rows: ROWS, ...options });
  onTestFinished(() => terminal.kill());
  return terminal;
}

/** Replays the output and returns every frame and the final screen. */
function replay(
  { chunks }: PseudoTerminal,
  columns = COLUMNS,
): { frames: string[][]; screen: Screen } {
  const screen = new Screen(columns, ROWS);
  const frames: string[][] = [];
  screen.onUpdate = () => frames.push(screen.lines);
  for (const { text } of chunks) screen.write(text);
  return { frames, screen };
}

const printed = ({ chunks }: PseudoTerminal): string => chunks.map(({ text }) => text).join("");

const LINES = [
  /^$/,
  /^run .*, seed /,
  /^faults: kill a robot every 1\.5 s$/,
  /^ hearsay {2}.* {2}(\d+\.\d s|starting)$/,
  /^ \d+ robots? · push-pull /,
  /^ waiting for \d+ of \d+ robots to start$/,
  /^ waiting for (500 ms of quiet|r\d to (write the file|deliver the result))$/,
  /^ robot knows +words +inbox +restarts$/,
  /^ r\d+ +[▏▎▍▌▋▊▉█]*░* +\d+% +\d+\/\d+ +\d* +\d+( {2}(✓|♛ winner|✗ down|starting))?$/,
  /^( r\d+ +[▏▎▍▌▋▊▉█]*░* +\d+%( {2}(✓|♛ winner|✗ down))? *){1,2}$/,
  /^ knowledge {2}[▁▂▃▄▅▆▇█]+ {2}\d+ of \d+ robots know every word(, all after [\d.]+ m?s)?$/,
  /^ messages {3}\d/,
  /^ (faults {4}| {10}) [\d,]+ times? +\S/,
  /^ secret {5}(no robot is running|r\d knows \d+ of 79 words)$/,
  /^( [\w.,░]+)+( {1,2}… \d+ more)?$/,
  /^ health {5}\d+ restarts? · \d+ violations? · \d+ quarantined$/,
];

describe("hearsay run on a terminal", requiresTerminal(), () => {
  test("redraws cleanly, logs to a file and prints the result last", async () => {
    const run = freshRun();
    const dir = tempDirectory();
    const args = [
      "--robots",
      "5",
      "--quiet-period",
      "500ms",
      "--kill-every",
      "1.5s",
      "--seed",
      "s",
    ];
    const terminal = start([...onSharedRedis(run, dir), ...args, "--log-level", "debug"]);
    expect(await terminal.ended, printed(terminal).slice(-1000)).toBe(0);
    const { frames, screen } = replay(terminal);

    expect(frames.length).toBeGreaterThan(3);
    const torn = frames.flat().filter((line) => !LINES.some((known) => known.test(line)));
    expect(torn).toEqual([]);
    for (const frame of frames) {
      const drawn = frame.filter((line) => line.startsWith(" hearsay")).length;
      // The first frames contain only setup messages.
      expect(drawn).toBeLessThanOrEqual(1);
    }
    expect(screen.unknown).toEqual([]);
    expect(screen.cursorVisible).toBe(true);
    expect(screen.cursor.column).toBe(0);
    const seen = [...screen.scrolledOff, ...screen.lines].join("\n");
    expect(seen).toMatch(/✓ .* reconstructed the secret.*; r\d won/);
    // The secret and the summary fit on one screen. On a busy machine, a note follows them.
    const ending = /knows 79 of 79 words\n This text was split into.*report\.html/s.exec(seen)![0];
    expect(ending.split("\n").length).toBeLessThan(ROWS);
    // The words appear over several frames, however fast the robots converge.
    const counts = frames.flat().flatMap((line) => /knows (\d+) of 79/.exec(line)?.[1] ?? []);
    expect(new Set(counts).size).toBeGreaterThan(3);
    // Only one copy of the live view should remain on screen above the final result.
    expect(seen.match(/^ hearsay {2}/gm)).toHaveLength(1);

    const log = readFileSync(join(dir, run, "log.jsonl"), "utf8")
      .trim()
      .split("\n");
    const events = log.map((line) => (JSON.parse(line) as { event: string }).event);
    expect(events).toEqual(expect.arrayContaining(["robot-spawned", "robot-started"]));
  });

  test.each(["anti-entropy", "flood"])(
    "leaves the last picture of %s on a screen of 80 by 24",
    async (protocol) => {
      const size = { columns: 80, cwd: tempDirectory() };
      const flags = protocol === "flood" ? ["--protocol", protocol] : [];
      const terminal = start([...onSharedRedis(freshRun(), "runs"), ...flags], size);
      expect(await terminal.ended, printed(terminal).slice(-1000)).toBe(0);
      const seen = replay(terminal, size.columns).screen.lines.join("\n");
      expect(seen).toMatch(/^ hearsay {2}.*\n\n ✓ .*report\.html\n {3}next /ms);
      expect(seen.match(/ r\d+ +[^%]*%/g)!.length).toBeGreaterThanOrEqual(10);
      // A busy machine adds a note, and can let a robot win before all have the secret.
      if (!/^hearsay: |^ {3}converged |^ {14}\S/m.test(seen))
        expect(seen).toMatch(/This text was .* the secret\.\n\n ✓ /s);
    },
  );

  test("restores the cursor on Ctrl-C", async () => {
    const dir = tempDirectory();
    const run = freshRun();
    const terminal = start([...onSharedRedis(run, dir), "--robots", "2", "--quiet-period", "1m"]);
    await eventually(() => printed(terminal).includes("2 of 2 robots know every word"));
    expect(replay(terminal).screen.cursorVisible).toBe(false);
    terminal.type("\u0003");
    expect(await terminal.ended).toBe(130);
    const { screen } = replay(terminal);
    expect(screen.cursorVisible).toBe(true);
    const seen = [...screen.scrolledOff, ...screen.lines].join("\n");
    expect(seen).toContain("interrupted by SIGINT");
    expect(seen).not.toContain("^C");
  });

  test("--no-live disables the live view, and --log-level then logs to stderr", async () => {
    const run = freshRun();
    const dir = tempDirectory();
    const args = ["--robots", "2", "--quiet-period", "100ms", "--no-live", "--log-level", "info"];
    const terminal = start([...onSharedRedis(run, dir), ...args]);
    expect(await terminal.ended).toBe(0);
    expect(printed(terminal)).not.toContain("\u001b[?25l");
    expect(printed(terminal)).toContain('"event":"written"');
    expect(existsSync(join(dir, run, "log.jsonl"))).toBe(false);
  });
});
