/**
 * Builds the command that runs a challenge under Maelstrom from the repository root. Maelstrom
 * supports neither performance targets nor seeds.
 *
 * @module
 */
import type { Challenge } from "./challenge.ts";

const MAELSTROM = "maelstrom/maelstrom";

/**
 * Path of the launcher script. Maelstrom allows only 10 seconds for 25 nodes to start, so the
 * launcher avoids spawning a second process, regardless of the Node.js version.
 */
const BIN = "bin/hearsay";

export function maelstromCommand({ flags, program, args = [] }: Challenge): string {
  return [MAELSTROM, "test", flags, "--bin", BIN, "--", "node", program, ...args].join(" ");
}
