/**
 * Builds the command that runs a challenge under Maelstrom from the repository root. Maelstrom
 * supports neither performance targets nor seeds.
 *
 * @module
 */
import type { Challenge } from "./challenge.ts";

const MAELSTROM = "maelstrom/maelstrom";

/**
 * Path of the launcher script. It starts only one process per node on any Node.js version, so that
 * 25 nodes can start within Maelstrom's 10-second limit.
 */
const BIN = "bin/hearsay";

export function maelstromCommand({ flags, program, args = [] }: Challenge): string {
  return [MAELSTROM, "test", flags, "--bin", BIN, "--", "node", program, ...args].join(" ");
}
