/**
 * Builds the command that runs a row under Maelstrom from the repository root. Maelstrom supports
 * neither targets nor seeds.
 *
 * @module
 */
import type { Challenge } from "./challenge.ts";

const MAELSTROM = "maelstrom/maelstrom";

/**
 * This launcher uses one process per node on any Node version, so that 25 nodes can start within 10
 * seconds.
 */
const BIN = "bin/hearsay";

export function maelstromCommand({ flags, program, args = [] }: Challenge): string {
  return [MAELSTROM, "test", flags, "--bin", BIN, "--", "node", program, ...args].join(" ");
}
