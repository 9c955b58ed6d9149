/**
 * Builds the playground from its sources. Only a clone can, because this needs the bundler.
 *
 * @module
 */
import { join } from "node:path";
import { bundleScript } from "../../ui/web/page_script.ts";
import { playgroundPage } from "./page.ts";

const BROWSER_FILES = join(import.meta.dirname, "browser_files.ts");

/** Browser replacements for modules that need Node. The simulator only needs the checksum from node:zlib. */
const NODE_SHIMS = {
  "node:zlib": join(import.meta.dirname, "browser_zlib.ts"),
  "node:os": BROWSER_FILES,
  "../../lib/platform/own_command.ts": BROWSER_FILES,
  "./files.ts": BROWSER_FILES,
  "../../lib/platform/read_input.ts": BROWSER_FILES,
};

/** Returns the playground as one self-contained HTML page. */
export async function buildPlayground(): Promise<string> {
  return playgroundPage(await bundle("main.ts"), await bundle("simulator.ts"));
}

function bundle(entry: string): Promise<string> {
  return bundleScript(join(import.meta.dirname, entry), NODE_SHIMS);
}
