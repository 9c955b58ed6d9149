/**
 * Prebuilds the page scripts for the npm package and the Docker image, which have no bundler.
 *
 * ```sh
 * node tools/bundle_pages.ts OUT_ROOT
 * ```
 *
 * @module
 */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { bundleScript, prebuiltPath } from "../ui/web/page_script.ts";

const ROOT = join(import.meta.dirname, "..");

/**
 * Entry points of the browser scripts. This list must include every module that is passed to
 * `loadPageScript`.
 */
const PAGE_ENTRIES = [
  "apps/chat/client.ts",
  "apps/scores/client/main.ts",
  "lab/charts/client.ts",
  "ui/web/client/live.ts",
  "ui/web/client/mesh.ts",
  "ui/web/client/report.ts",
  "workbench/maelstrom/page/client/main.ts",
];

/**
 * Bundles each browser script and writes it under `outRoot`, using the same directory layout as the
 * source tree.
 */
export async function bundlePages(outRoot: string): Promise<void> {
  for (const entry of PAGE_ENTRIES) {
    const target = join(outRoot, prebuiltPath(entry));
    await mkdir(dirname(target), { recursive: true });
    await writeFile(target, await bundleScript(join(ROOT, entry)));
  }
}

if (import.meta.main) {
  const [outRoot] = process.argv.slice(2);
  if (outRoot === undefined) {
    console.error("usage: node tools/bundle_pages.ts OUT_ROOT");
    process.exitCode = 2;
  } else await bundlePages(outRoot);
}
