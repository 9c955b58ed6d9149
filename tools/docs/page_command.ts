/**
 * Shared command-line handling for the scripts that generate the measurement pages in docs/.
 *
 * @module
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";

const ROOT = join(import.meta.dirname, "../..");

/** Output directory for generated pages and charts. */
export class PageDirectory {
  readonly #directory: string;
  readonly #originals: string;

  /** @param originals The directory of the committed pages, if the output goes elsewhere. */
  constructor(directory: string, originals: string = directory) {
    this.#originals = originals;
    this.#directory = directory;
  }

  write(name: string, content: string): void {
    const path = join(this.#directory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
  }

  /**
   * Applies `change` to a Markdown page and saves the result. If the page is not in the output
   * directory yet, the committed page is read.
   */
  update(name: string, change: (page: string) => string): void {
    const page = join(this.#directory, name);
    const before = existsSync(page) ? page : join(this.#originals, name);
    this.write(name, change(readFileSync(before, "utf8")));
  }
}

/**
 * Implements `npm run NAME`. Sets the exit code to 0 on success, 1 on failure and 2 on a usage
 * error.
 *
 * @param about Description for `--help`.
 * @param measure Runs the measurements. Its `directory` is `undefined` if no files should be
 *   written.
 * @param home The directory of the page, relative to the repository root.
 */
export async function pageCommand(
  name: string,
  about: string,
  measure: (quick: boolean, directory: PageDirectory | undefined) => void | Promise<void>,
  home = "docs/results",
): Promise<void> {
  process.exitCode = 2;
  try {
    const flag = { type: "boolean", default: false } as const;
    const options = { quick: flag, help: flag, out: { type: "string" } } as const;
    const { quick, help, out } = parseArgs({ options }).values;
    process.exitCode = 1;
    if (help) {
      process.stdout.write(`npm run ${name} [-- [--quick] [--out DIR]]

${about}
Takes a few minutes. The output is deterministic.

  --quick        run a small, less accurate subset; writes files only with --out
  --out DIR      output directory (default: ${home}/)
`);
    } else {
      const originals = join(ROOT, home);
      const directory = out ?? (quick ? undefined : originals);
      await measure(
        quick,
        directory === undefined ? undefined : new PageDirectory(directory, originals),
      );
    }
    process.exitCode = 0;
  } catch (error) {
    process.stderr.write(`${name}: ${(error as Error).message.split("\n")[0]}\n`);
  }
}
