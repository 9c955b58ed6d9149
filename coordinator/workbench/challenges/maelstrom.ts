/**
 * Builds the command that runs a challenge under Maelstrom from the repository root. Maelstrom
 * supports neither performance targets nor seeds.
 *
 * @module
 */
import type { Challenge } from "./challenge.ts";

const MAELSTROM = "maelstrom/maelstrom";

/**
 * Path of the launcher script. It needs only one process per node on any Node.js version, which
 * matters because Maelstrom gives 25 nodes only 10 seconds to start.
 */
const BIN = "bin/hearsay";

export function maelstromCommand({ flags, program, args = [] }: Challenge): string {
  return [MAELSTROM, "test", flags, "--bin", BIN, "--", "node", program, ...args].join(" ");
}
