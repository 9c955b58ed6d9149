/**
 * Builds docs/playground.html. With `--check`, only verifies that the file is up to date.
 *
 * ```sh
 * npm run playground
 * ```
 *
 * @module
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { playgroundPage } from "../../lab/simulator/playground/page.ts";
import { bundleScript } from "../../ui/web/page_script.ts";

const ROOT = join(import.meta.dirname, "../..");
const FILE = join(ROOT, "docs/playground.html");

/** Browser replacements for Node modules. The simulator only needs the checksum from node:zlib. */
const NODE_SHIMS = {
  "node:zlib": join(ROOT, "lab/simulator/playground/browser_zlib.ts"),
};

function bundle(entry: string): Promise<string> {
  return bundleScript(join(ROOT, "lab/simulator/playground", entry), NODE_SHIMS);
}

const page = playgroundPage(await bundle("main.ts"), await bundle("simulator.ts"));
if (!process.argv.includes("--check")) writeFileSync(FILE, page);
else if (readFileSync(FILE, "utf8") !== page) {
  console.error("docs/playground.html is out of date: run npm run playground");
  process.exitCode = 1;
}
