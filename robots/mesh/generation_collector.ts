/**
 * Garbage-collects what previous generations of a node left behind: their names in version vectors,
 * and the keys they owned. Only the node's current generation may start this, because a previous
 * one may have persisted writes that no other member has seen.
 *
 * Once every member has reported the same state and roster as this node, this node has all
 * surviving writes of its previous generations. See "Collecting old generations" in ALGORITHM.md.
 *
 * @module
 */
import type { KvMap } from "../crdt/kv_map.ts";
import { endedGenerationsOf } from "../crdt/generations.ts";
import { versionOf } from "../crdt/version_vector.ts";
import type { Member } from "./member.ts";
import type { Membership } from "./membership.ts";

/**
 * Callback for adopting the keys of previous generations, once all members have seen their writes.
 *
 * @param isReplicated False on the first call. True on the second, when all members have also seen
 *   the writes made during the first.
 */
export type InheritCallback = (isReplicated: boolean) => void;

export class GenerationCollector {
  readonly #state: KvMap;
  readonly #membership: Membership;
  readonly #onInherit: InheritCallback;
  /** Per member, the roster hash at the time its state last matched the local state. */
  readonly #syncedRosters = new Map<string, number>();
  /** Whether this node is known to have all surviving writes of its previous generations. */
  #hasAllWrites = false;
  #phase: "none" | "started" | "done" = "none";
  /** Sequence number of the last write made in the first adoption phase. */
  #lastWrite = 0;

  constructor(state: KvMap, membership: Membership, onInherit: InheritCallback) {
    this.#state = state;
    this.#membership = membership;
    this.#onInherit = onInherit;
  }

  /**
   * Records that a member has the same state and roster, so it rejects messages from older
   * generations.
   */
  markInSync({ id }: Member): void {
    this.#syncedRosters.set(id, this.#membership.roster);
  }

  /**
   * A newer generation of this node that appears in the replicated state, which means the clock was
   * set back. It may no longer be in any member list.
   */
  get newerGeneration(): number | undefined {
    const { id, generation } = this.#membership.self;
    const last = this.#state.lastGenerationOf(id);
    return last > generation ? last : undefined;
  }

  /**
   * Removes previous generations from the version vector if no member can have further writes from
   * them. Returns whether anything was removed.
   */
  collect(): boolean {
    const { self, members, roster, hasPendingSeeds } = this.#membership;
    const others = members.filter(({ id, status }) => id !== self.id && status !== "left");
    // An isolated node cannot know which writes other nodes have.
    if (hasPendingSeeds || others.length === 0) return false;
    // A member that died after its state matched cannot have additional writes.
    this.#hasAllWrites = others.every(({ id }) => this.#syncedRosters.get(id) === roster);
    if (!this.#hasAllWrites) return false;
    return this.#state.forgetGenerations(self.id, self.generation - 1);
  }

  /** Whether the second adoption phase is waiting for the writes of the first to replicate. */
  get isWaiting(): boolean {
    return this.#phase === "started";
  }

  /** Runs the next adoption phase once all members have seen the writes it depends on. */
  inherit(): void {
    const { collected, node, versions } = this.#state;
    const ended = endedGenerationsOf(this.#membership.self.id);
    const last = versions.seenOf(ended);
    if (!this.#hasAllWrites || this.#phase === "done" || last === 0) return;
    if (versionOf(collected, ended) < last || versionOf(collected, node) < this.#lastWrite) return;
    this.#onInherit(this.isWaiting);
    this.#phase = this.isWaiting ? "done" : "started";
    this.#lastWrite = versions.lastOf(node);
  }
}
