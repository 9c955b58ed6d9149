/**
 * Builds the Maelstrom command for a challenge. In a clone, it must be run from the root directory.
 * Maelstrom supports neither performance targets nor seeds.
 *
 * @module
 */
import { join } from "node:path";
import { PACKAGE_ROOT, RUNS_FROM_SOURCE } from "../../../lib/platform/paths.ts";
import { shellCommand } from "../../../lib/platform/shell_command.ts";
import type { Challenge } from "./challenge.ts";

/** Under Plug'n'Play, the nodes find their dependencies only if Yarn has started Maelstrom. */
const MAELSTROM = [
  process.versions["pnp"] !== undefined && ["yarn", "exec"],
  "maelstrom/maelstrom",
];

/**
 * The executable and its first arguments. A clone's launcher script starts just one process per
 * node on any Node.js version. Startup time matters because Maelstrom allows only 10 seconds to
 * start 25 nodes.
 */
const BIN = RUNS_FROM_SOURCE
  ? ["bin/hearsay", "--"]
  : [process.execPath, "--", join(PACKAGE_ROOT, "bin/hearsay.mjs")];

/** @param bin A user's executable, to run instead of the bundled program. */
export function maelstromCommand({ flags, program, args = [] }: Challenge, bin?: string): string {
  const node = bin === undefined ? [BIN, "node", program] : [bin, args.length > 0 && "--"];
  return shellCommand(MAELSTROM, "test", flags.split(" "), "--bin", node, args);
}
