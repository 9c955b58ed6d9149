/**
 * Reads the winner from the result of a run.
 *
 * @module
 */
import type { GossipResult } from "../../lib/gossip/result.ts";

export function winnerOf({ ending }: Pick<GossipResult, "ending">): string | null {
  return ending.kind === "won" ? ending.winner : null;
}
