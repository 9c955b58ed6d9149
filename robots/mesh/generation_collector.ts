/**
 * Garbage-collects the version vector entries and keys of a node's previous generations (process
 * starts). Only the current generation may start the collection, because a previous one may have
 * persisted writes that no other member has seen.
 *
 * Once every member has reported the same state and member list as this node, the node assumes that
 * it has all surviving writes of its previous generations. See "Collecting old generations" in
 * ALGORITHM.md.
 *
 * @module
 */
import type { KvMap } from "../crdt/kv_map.ts";
import { endedGenerationsOf } from "../crdt/generations.ts";
import { versionOf } from "../crdt/version_vector.ts";
import type { Member } from "./member.ts";
import type { Membership } from "./membership.ts";

/**
 * Callback that takes over the keys this node owned before it restarted. It is first called once
 * all members have seen the writes made before the restart.
 *
 * @param isReplicated False on the first call. True on the second, when all members have also seen
 *   the writes made during the first.
 */
export type InheritCallback = (isReplicated: boolean) => void;

export class GenerationCollector {
  readonly #state: KvMap;
  readonly #membership: Membership;
  readonly #onInherit: InheritCallback;
  /**
   * For each member, the hash of the member list when that member was last in sync with this node.
   */
  readonly #syncedRosters = new Map<string, number>();
  /** Whether this node has received all surviving writes that it made before it restarted. */
  #hasAllWrites = false;
  #phase: "none" | "started" | "done" = "none";
  /** Sequence number of the last write made while taking over the keys of previous generations. */
  #lastWrite = 0;

  constructor(state: KvMap, membership: Membership, onInherit: InheritCallback) {
    this.#state = state;
    this.#membership = membership;
    this.#onInherit = onInherit;
  }

  /**
   * Records that a member has the same state and member list as this node. Such a member rejects
   * messages from this node's previous generations.
   */
  markInSync({ id }: Member): void {
    this.#syncedRosters.set(id, this.#membership.roster);
  }

  /**
   * The highest generation number of this node in the replicated state, if it exceeds the current
   * one. This happens when the clock is set back. That generation may no longer be in any member
   * list.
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
    // A member that was in sync before it died cannot have any writes that this node is missing.
    this.#hasAllWrites = others.every(({ id }) => this.#syncedRosters.get(id) === roster);
    if (!this.#hasAllWrites) return false;
    return this.#state.forgetGenerations(self.id, self.generation - 1);
  }

  /** Whether the writes that took over the keys of previous generations are still replicating. */
  get isWaiting(): boolean {
    return this.#phase === "started";
  }

  /**
   * Runs the next step of taking over the keys of previous generations, once all members have seen
   * the writes that the step depends on.
   */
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
