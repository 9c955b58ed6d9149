/**
 * Decides how a node reacts when peers know a higher generation number for its ID. There are two
 * possible causes. If the node's clock was set back, a new generation number solves the problem. If
 * another running node has the same ID, the node that started later must leave.
 *
 * @module
 */
import { nodeOf } from "../../lib/generation_name.ts";

/** How long a node counts as a newcomer after its first contact with another member. */
const NEWCOMER_PERIOD_MS = 5000;

/**
 * Two nodes with the same ID repeatedly replace each other in the member list. A newcomer leaves
 * after being replaced this many times. A very low limit could make both nodes leave.
 */
const SUPERSEDED_MAX = 10;

/** Detects a duplicate ID from gossip alone, for nodes that cannot contact each other directly. */
export class NameConflictDetector {
  #firstContactMs: number | undefined;
  /** Whether this node was a newcomer when it was first superseded. */
  #isNewcomer: boolean | undefined;
  #supersededCount = 0;

  /** Records that another member is known at the monotonic time `nowMs`. */
  onContact(nowMs: number): void {
    this.#firstContactMs ??= nowMs;
  }

  /** Records that a peer reported a higher generation number, and returns the action to take. */
  onSuperseded(nowMs: number): "newGeneration" | "leave" {
    this.#supersededCount += 1;
    this.#isNewcomer ??= nowMs - (this.#firstContactMs ?? nowMs) < NEWCOMER_PERIOD_MS;
    return this.#isNewcomer && this.#supersededCount > SUPERSEDED_MAX ? "leave" : "newGeneration";
  }
}

/** Returns whether the peer has the same node ID and started earlier, so this node must leave. */
export function losesNameConflict(local = "", remote = ""): boolean {
  return nodeOf(remote) === nodeOf(local) && remote < local;
}
