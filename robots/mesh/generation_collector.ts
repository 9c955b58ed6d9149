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
   * Maps each member's ID to the hash that the member list had when the member last synced with
   * this node.
   */
  readonly #syncedMemberListHashes = new Map<string, number>();
  /** Whether this node has received all surviving writes that it made before it restarted. */
  #hasAllWrites = false;
  #phase: "none" | "started" | "done" = "none";
  /**
   * Sequence number of the last write this node made to take over the keys it owned before
   * restarting.
   */
  #lastWriteSeq = 0;

  constructor(state: KvMap, membership: Membership, onInherit: InheritCallback) {
    this.#state = state;
    this.#membership = membership;
    this.#onInherit = onInherit;
  }

  /**
   * Records that a member has the same state and member list as this node. From then on, the member
   * rejects any message that this node sent before it restarted.
   */
  markInSync({ id }: Member): void {
    this.#syncedMemberListHashes.set(id, this.#membership.roster);
  }

  /**
   * The highest generation number recorded for this node in the replicated state, or `undefined` if
   * none exceeds the current one. A higher number can exist after the clock is set back, even if no
   * member list contains it anymore.
   */
  get newerGeneration(): number | undefined {
    const { id, generation } = this.#membership.self;
    const last = this.#state.lastGenerationOf(id);
    return last > generation ? last : undefined;
  }

  /**
   * Removes this node's previous generations from the version vector once it is certain to have
   * received all of their surviving writes. Returns whether anything was removed.
   */
  collect(): boolean {
    const { self, members, roster, hasPendingSeeds } = this.#membership;
    const others = members.filter(({ id, status }) => id !== self.id && status !== "left");
    // An isolated node cannot know which writes other nodes have.
    if (hasPendingSeeds || others.length === 0) return false;
    // A member that was in sync before it died cannot have any writes that this node is missing.
    this.#hasAllWrites = others.every(({ id }) => this.#syncedMemberListHashes.get(id) === roster);
    if (!this.#hasAllWrites) return false;
    return this.#state.forgetGenerations(self.id, self.generation - 1);
  }

  /**
   * Whether this node has started taking over the keys it owned before restarting and is waiting
   * for those writes to replicate.
   */
  get isWaiting(): boolean {
    return this.#phase === "started";
  }

  /**
   * Runs the next step in taking over the keys that this node owned before it restarted. A step
   * runs only after all members have seen the writes it depends on.
   */
  inherit(): void {
    const { collected, node, versions } = this.#state;
    const ended = endedGenerationsOf(this.#membership.self.id);
    const last = versions.seenOf(ended);
    if (!this.#hasAllWrites || this.#phase === "done" || last === 0) return;
    if (versionOf(collected, ended) < last || versionOf(collected, node) < this.#lastWriteSeq)
      return;
    this.#onInherit(this.isWaiting);
    this.#phase = this.isWaiting ? "done" : "started";
    this.#lastWriteSeq = versions.lastOf(node);
  }
}
