/**
 * How to run a row under Maelstrom itself, from the root of the repository. Maelstrom takes no targets
 * and no seed.
 *
 * @module
 */
import type { Challenge } from "./challenge.ts";

const MAELSTROM = "maelstrom/maelstrom";

/** One process a node, whatever Node is on the PATH: 25 of them must answer within 10 seconds. */
const BIN = "bin/hearsay";

export function maelstromCommand({ flags, program, args = [] }: Challenge): string {
  return [MAELSTROM, "test", flags, "--bin", BIN, "--", "node", program, ...args].join(" ");
}
