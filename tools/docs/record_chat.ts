/**
 * Records two chat clients during a gap, a partition and a worker crash as docs/images/chat.svg.
 * Run with `npm run docs:animations`. Requires `script` from util-linux.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { sleep } from "../../lib/platform/deadline.ts";
import { eventually } from "../../test/support/eventually.ts";
import { freePorts } from "../../test/support/free_ports.ts";
import { startInTerminal, type PseudoTerminal } from "../../test/support/pseudo_terminal.ts";
import { type Cell, Screen } from "../screen.ts";
import { type TerminalFrame, terminalSvg } from "./terminal_svg.ts";

const TARGET = join(import.meta.dirname, "../../docs/images/chat.svg");
const HEARSAY = join(import.meta.dirname, "../../bin/hearsay.mjs");

const COLUMNS = 62;
const ROWS = 16;
const SPACE: Cell = { character: " ", style: "" };
const LINE: Cell = { character: "|", style: "2" };

/** Interval between screen captures. */
const CAPTURE_INTERVAL_MS = 50;
const LAST_FRAME_MS = 5000;
/** Time for the viewer to read a status line. */
const READING_MS = 2500;

class ChatClient {
  readonly screen = new Screen(COLUMNS, ROWS);
  readonly terminal: PseudoTerminal;
  #read = 0;

  constructor(...args: readonly string[]) {
    const command = [process.execPath, HEARSAY, "chat", ...args];
    this.terminal = startInTerminal(command, { columns: COLUMNS, rows: ROWS });
  }

  readScreen(): readonly Cell[][] {
    const { chunks } = this.terminal;
    for (; this.#read < chunks.length; this.#read++) this.screen.write(chunks[this.#read]!.text);
    return this.screen.cells;
  }

  waitForText(text: string): Promise<void> {
    return eventually(() => {
      this.readScreen();
      return this.screen.lines.some((line) => line.includes(text));
    });
  }

  /** Types a line one key at a time, then presses Enter. */
  async type(line: string): Promise<void> {
    for (const key of line) {
      this.terminal.type(key);
      await sleep(25);
    }
    this.terminal.type("\r");
    await sleep(300);
  }
}

const [one, two] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
const alice = new ChatClient("--as", "alice", "--bind", one, "--peers", two);
const bob = new ChatClient("--as", "bob", "--bind", two, "--peers", one);
await Promise.all([
  alice.waitForText("bob          has joined"),
  bob.waitForText("alice        has joined"),
]);

const snapshots: { rows: Cell[][]; atMs: number }[] = [];
const captureTimer = setInterval(() => {
  const left = alice.readScreen();
  const right = bob.readScreen();
  const rows = left.map((row, i) => [...row, SPACE, LINE, ...right[i]!]);
  const isSame = JSON.stringify(rows) === JSON.stringify(snapshots.at(-1)?.rows);
  if (!isSame) snapshots.push({ rows, atMs: performance.now() });
}, CAPTURE_INTERVAL_MS);

await alice.type("did you hear about gossip?");
await bob.waitForText("about gossip?");
await bob.type("no, tell me");
await alice.waitForText("tell me");
await bob.type("/drop");
await alice.type("everyone tells someone");
await alice.type("who tells others");
await bob.waitForText("2 messages from alice are missing");
await sleep(READING_MS);
await bob.type("/heal");
await bob.waitForText("who tells others");
await bob.type("/partition");
await bob.waitForText("partitioned from all peers");
await alice.type("so in the end everyone knows");
await alice.type("are you still there?");
await bob.type("hello? alice?");
await sleep(READING_MS);
await bob.type("/heal");
await Promise.all([bob.waitForText("still there?"), alice.waitForText("hello? alice?")]);
await bob.type("/crash moderation");
await bob.type("back online, all caught up");
await alice.waitForText("all caught up");
await Promise.all([alice, bob].map((client) => client.waitForText("stable: no known gaps")));
await sleep(500);
clearInterval(captureTimer);
for (const client of [alice, bob]) client.terminal.type("/quit\r");
await Promise.all([alice.terminal.ended, bob.terminal.ended]);

const frames: TerminalFrame[] = snapshots.map(({ rows, atMs }, i) => {
  const next = snapshots[i + 1];
  return { rows, durationMs: next === undefined ? LAST_FRAME_MS : Math.round(next.atMs - atMs) };
});
const title = "hearsay chat --as alice and hearsay chat --as bob";
const svg = terminalSvg(frames, { title, columns: 2 * COLUMNS + 2, rows: ROWS });
writeFileSync(TARGET, svg);
console.log(`${TARGET}: ${frames.length} frames, ${svg.length} bytes`);
