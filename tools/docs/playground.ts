/**
 * Writes docs/playground.html; with `--check` it only says whether it is current.
 *
 * ```sh
 * npm run playground
 * ```
 *
 * @module
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { build } from "rolldown";
import { playgroundPage } from "../../coordinator/simulator/playground/page.ts";

const ROOT = join(import.meta.dirname, "../..");
const FILE = join(ROOT, "docs/playground.html");

/** Node's checksum, which is all that the simulator needs of Node. */
const INSTEAD_OF_NODE = {
  "node:zlib": join(ROOT, "coordinator/simulator/playground/browser_zlib.ts"),
};

/** Without comments and long names, so that it changes only when the program does. */
async function bundled(entry: string): Promise<string> {
  const { output } = await build({
    input: join(ROOT, "coordinator/simulator/playground", entry),
    platform: "browser",
    resolve: { alias: INSTEAD_OF_NODE },
    write: false,
    output: { format: "iife", minify: true },
  });
  return output[0].code;
}

const page = playgroundPage(await bundled("main.ts"), await bundled("simulator.ts"));
if (!process.argv.includes("--check")) writeFileSync(FILE, page);
else if (readFileSync(FILE, "utf8") !== page) {
  console.error("docs/playground.html is out of date: run npm run playground");
  process.exitCode = 1;
}
