/**
 * Implements npm's `prepare` script. It re-creates the node_modules/.bin/node link, which npm
 * deletes during installation. It also builds dist/ when the package is packed or installed from a
 * git URL.
 *
 * This script must work on Node.js 20. It must not install dependencies, because it runs while npm
 * is installing them.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";

import { ROOT } from "./runtime.mjs";
import { selectNode } from "./select_node.mjs";

try {
  // `npx hearsay` hides this script's output, so the launcher does the setup and reports progress.
  const node = process.env.npm_command === "exec" ? undefined : selectNode();
  // Skip the build for `npm ci`, because a git checkout runs from source. Installing from a git URL
  // still triggers a build, since npm always uses `npm install` for that.
  if (node !== undefined && process.env.npm_command !== "ci") build(node);
} catch (error) {
  console.error(`hearsay: ${error.message}`);
  process.exitCode = 1;
}

function build(node) {
  if (!existsSync(join(ROOT, "node_modules/typescript"))) {
    throw new Error("cannot build without development dependencies; run `npm ci --include=dev`");
  }
  // Redirect stdout to stderr, so that `npm pack --json` remains valid JSON.
  const { status } = spawnSync(node, [join(ROOT, "tools/build.ts")], { stdio: ["ignore", 2, 2] });
  if (status !== 0) throw new Error("the build failed; see the output above");
}
