/**
 * Drives `hearsay chat` in a pseudoterminal and reads its screen.
 *
 * @module
 */
import { join } from "node:path";
import { onTestFinished } from "vitest";

import { eventually } from "./eventually.ts";
import { startInTerminal, type PseudoTerminal } from "./pseudo_terminal.ts";
import { Screen } from "../../tools/screen.ts";

const SHIM = join(import.meta.dirname, "../../bin/hearsay.mjs");
const COLUMNS = 90;
const ROWS = 40;

export class ChatUser {
  readonly terminal: PseudoTerminal;
  readonly #screen = new Screen(COLUMNS, ROWS);
  #frame: readonly string[] = [];
  #read = 0;

  constructor(...args: readonly string[]) {
    const command = [process.execPath, SHIM, "chat", ...args];
    this.terminal = startInTerminal(command, { columns: COLUMNS, rows: ROWS });
    onTestFinished(() => this.terminal.kill());
    this.#screen.onUpdate = () => (this.#frame = this.#screen.lines);
  }

  /** The last complete frame. A frame can arrive in several chunks, which would mix old and new rows. */
  get lines(): readonly string[] {
    const { chunks } = this.terminal;
    for (; this.#read < chunks.length; this.#read++) this.#screen.write(chunks[this.#read]!.text);
    return this.#frame;
  }

  /** The conversation on screen, without timestamps. */
  get transcript(): readonly string[] {
    return this.lines.flatMap((line) => /^ \d\d:\d\d:\d\d {2}(.*)/.exec(line)?.slice(1) ?? []);
  }

  type(line: string): void {
    this.terminal.type(`${line}\r`);
  }

  async waitFor(text: string): Promise<void> {
    await eventually(() => this.lines.some((line) => line.includes(text)));
  }
}
