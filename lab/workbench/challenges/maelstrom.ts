/**
 * Builds the Maelstrom command for a challenge. The command must be run from the repository root.
 * Maelstrom supports neither performance targets nor seeds.
 *
 * @module
 */
import type { Challenge } from "./challenge.ts";

const MAELSTROM = "maelstrom/maelstrom";

/**
 * Path of the launcher script. On any Node.js version, it starts just one process per node. Startup
 * time matters because Maelstrom allows only 10 seconds to start 25 nodes.
 */
const BIN = "bin/hearsay";

export function maelstromCommand({ flags, program, args = [] }: Challenge): string {
  return [MAELSTROM, "test", flags, "--bin", BIN, "--", "node", program, ...args].join(" ");
}
