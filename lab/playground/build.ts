/**
 * Builds the playground from its sources. Only a clone can, because this needs the bundler.
 *
 * @module
 */
import { join } from "node:path";
import { bundleScript } from "../../ui/web/page_script.ts";
import { playgroundPage } from "./page.ts";

/** Browser replacements for Node modules. The simulator only needs the checksum from node:zlib. */
const NODE_SHIMS = {
  "node:zlib": join(import.meta.dirname, "browser_zlib.ts"),
};

/** Returns the playground as one self-contained HTML page. */
export async function buildPlayground(): Promise<string> {
  return playgroundPage(await bundle("main.ts"), await bundle("simulator.ts"));
}

function bundle(entry: string): Promise<string> {
  return bundleScript(join(import.meta.dirname, entry), NODE_SHIMS);
}
