/**
 * npm's `prepare` script. Restores the Node link that an installation erases, and builds dist/ for
 * `npm pack` and for installs from a git URL. It runs inside npm's installer, possibly on Node 20,
 * so it must never install dependencies itself.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";

import { ROOT } from "./runtime.mjs";
import { selectNode } from "./select_node.mjs";

try {
  const node = selectNode();
  // `npm ci` and `npx hearsay` in a clone need no build. For a git dependency, npm always runs
  // `npm install` in its temporary checkout, whatever the user's command was.
  if (!["ci", "exec"].includes(process.env.npm_command)) build(node);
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
