/**
 * Makes docs/chat.svg: records two people who chat in pseudo terminals while their network fails.
 *
 * Run it with `node tools/docs/record_chat.ts`; it needs util-linux's `script`.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { sleep } from "../../robots/platform/deadline.ts";
import { eventually } from "../../test/support/eventually.ts";
import { freePorts } from "../../test/support/free_ports.ts";
import { inTerminal, type PseudoTerminal } from "../../test/support/pseudo_terminal.ts";
import { type Cell, Screen } from "../../test/support/screen.ts";
import { type Picture, terminalSvg } from "./terminal_svg.ts";

const TARGET = join(import.meta.dirname, "../../docs/chat.svg");
const HEARSAY = join(import.meta.dirname, "../../bin/hearsay.mjs");

const COLUMNS = 60;
const ROWS = 20;
const SPACE: Cell = { character: " ", style: "" };
const LINE: Cell = { character: "|", style: "2" };

/** Between two looks at the screens. */
const LOOK_MS = 50;
const LAST_PICTURE_MS = 5000;
const READABLE_MS = 1200;

/** A slow and bad network, so that one can see what happens. */
const FAULTS = ["--loss", "0.5", "--duplicate", "0.2", "--delay-ms", "100"];

class Person {
  readonly screen = new Screen(COLUMNS, ROWS);
  readonly terminal: PseudoTerminal;
  #read = 0;

  constructor(...args: readonly string[]) {
    const command = [process.execPath, HEARSAY, "chat", ...args, ...FAULTS];
    this.terminal = inTerminal(command, { columns: COLUMNS, rows: ROWS });
  }

  look(): readonly Cell[][] {
    const { chunks } = this.terminal;
    for (; this.#read < chunks.length; this.#read++) this.screen.write(chunks[this.#read]!.text);
    return this.screen.cells;
  }

  sees(text: string): Promise<void> {
    return eventually(() => {
      this.look();
      return this.screen.lines.some((line) => line.includes(text));
    });
  }

  /** As a person does, if a quick one. */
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
const alice = new Person("--as", "alice", "--bind", one, "--peer", two);
const bob = new Person("--as", "bob", "--bind", two, "--peer", one);
await Promise.all([alice.sees("bob          has joined"), bob.sees("alice        has joined")]);

const pictures: { rows: Cell[][]; atMs: number }[] = [];
const camera = setInterval(() => {
  const [left, right] = [alice.look(), bob.look()];
  const rows = left.map((row, i) => [...row, SPACE, LINE, ...right[i]!]);
  const isSame = JSON.stringify(rows) === JSON.stringify(pictures.at(-1)?.rows);
  if (!isSame) pictures.push({ rows, atMs: performance.now() });
}, LOOK_MS);

await alice.type("did you hear about gossip?");
await bob.sees("about gossip?");
await bob.type("no, tell me");
await alice.sees("tell me");
for (const line of [
  "it goes like this:",
  "everybody",
  "tells",
  "somebody",
  "who tells",
  "others",
]) {
  alice.terminal.type(`${line}\r`);
  await sleep(100);
}
await bob.sees("others");
await sleep(1000);
await bob.type("/partition");
await bob.sees("cut off from everybody");
await alice.type("so in the end everybody knows");
await alice.type("are you still there?");
await bob.type("hello? alice?");
await sleep(1500);
await bob.type("/heal");
await Promise.all([bob.sees("still there?"), alice.sees("hello? alice?")]);
await bob.type("now I have heard it all");
await alice.sees("heard it all");
await Promise.all([alice, bob].map((person) => person.sees("stable: nothing is missing")));
await sleep(500);
clearInterval(camera);
for (const person of [alice, bob]) person.terminal.type("/quit\r");
await Promise.all([alice.terminal.ended, bob.terminal.ended]);

const shown: Picture[] = pictures.map(({ rows, atMs }, i) => {
  const next = pictures[i + 1];
  const lastedMs = next === undefined ? LAST_PICTURE_MS : Math.round(next.atMs - atMs);
  // What is missing is mostly there before one can read that.
  const isRare = rows.some((row) => textOf(row).includes("missing here"));
  return { rows, durationMs: isRare ? Math.max(lastedMs, READABLE_MS) : lastedMs };
});
const title = "hearsay chat --as alice, and hearsay chat --as bob, with half of all datagrams lost";
const svg = terminalSvg(shown, { title, columns: 2 * COLUMNS + 2, rows: ROWS });
writeFileSync(TARGET, svg);
console.log(`${TARGET}: ${shown.length} pictures, ${svg.length} bytes`);

function textOf(row: readonly Cell[]): string {
  return row.map(({ character }) => character).join("");
}
