/**
 * What the commands share that measure something and write a page of docs/ with its charts.
 *
 * @module
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";

const DOCS = join(import.meta.dirname, "../../docs");

export class PageDirectory {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
    mkdirSync(directory, { recursive: true });
  }

  write(name: string, content: string): void {
    writeFileSync(join(this.#directory, name), content);
  }

  /** Changes a page, or the one of docs/ where there is none yet. */
  update(name: string, change: (page: string) => string): void {
    const page = join(this.#directory, name);
    const before = existsSync(page) ? page : join(DOCS, name);
    this.write(name, change(readFileSync(before, "utf8")));
  }
}

/**
 * Runs `npm run NAME` and sets the exit code: 0 measured, 1 it could not be measured, 2 wrong usage.
 *
 * @param about What it measures and writes, as a sentence.
 * @param measure Writes into `folder`; `undefined` means nowhere.
 */
export async function pageCommand(
  name: string,
  about: string,
  measure: (quick: boolean, directory: PageDirectory | undefined) => void | Promise<void>,
): Promise<void> {
  process.exitCode = 2;
  try {
    const flag = { type: "boolean", default: false } as const;
    const options = { quick: flag, help: flag, out: { type: "string" } } as const;
    const { quick, help, out } = parseArgs({ options }).values;
    process.exitCode = 1;
    if (help) {
      process.stdout.write(`npm run ${name} [-- [--quick] [--out FOLDER]]

${about}
It takes some minutes; the same files come out every time.

  --quick        measures less: to try, not to quote; writes only where --out says
  --out FOLDER   writes there and not into docs/
`);
    } else {
      const directory = out ?? (quick ? undefined : DOCS);
      await measure(quick, directory === undefined ? undefined : new PageDirectory(directory));
    }
    process.exitCode = 0;
  } catch (error) {
    process.stderr.write(`${name}: ${(error as Error).message.split("\n")[0]}\n`);
  }
}
