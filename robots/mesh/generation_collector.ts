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
 * Callback through which a restarted node takes over its old keys. It is called twice. The first
 * call happens once all members have received the writes from before the restart. The second
 * happens once they have also received the first call's writes.
 *
 * @param isReplicated False on the first call and true on the second.
 */
export type InheritCallback = (isReplicated: boolean) => void;

export class GenerationCollector {
  readonly #state: KvMap;
  readonly #membership: Membership;
  readonly #onInherit: InheritCallback;
  /** Hash of the member list at the time of the last sync with each member, keyed by member ID. */
  readonly #syncedMemberListHashes = new Map<string, number>();
  /**
   * Whether this node has recovered all the writes that it replicated to peers before it restarted.
   */
  #hasAllWrites = false;
  #phase: "none" | "started" | "done" = "none";
  /**
   * After a restart, this node takes over its old keys by rewriting them. This is the sequence
   * number of the last such write.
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
   * This node's highest generation number in the replicated state, or `undefined` if the current
   * generation is the highest. An earlier process can have a higher number if the clock was set
   * back since it started.
   */
  get newerGeneration(): number | undefined {
    const { id, generation } = this.#membership.self;
    const last = this.#state.lastGenerationOf(id);
    return last > generation ? last : undefined;
  }

  /**
   * Removes this node's previous generations (process starts) from the version vector. Does nothing
   * while a peer may still hold writes from them that this node is missing. Returns whether
   * anything was removed.
   */
  collect(): boolean {
    const { self, members, roster, hasPendingSeeds } = this.#membership;
    const others = members.filter(({ id, status }) => id !== self.id && status !== "left");
    // An isolated node cannot know which writes other nodes have.
    if (hasPendingSeeds || others.length === 0) return false;
    // Every other member, including dead ones, must have synced with this node. A member that
    // synced before it died holds no writes that this node is missing.
    this.#hasAllWrites = others.every(({ id }) => this.#syncedMemberListHashes.get(id) === roster);
    if (!this.#hasAllWrites) return false;
    return this.#state.forgetGenerations(self.id, self.generation - 1);
  }

  /**
   * Whether this node has rewritten its old keys after a restart and is waiting for those writes to
   * replicate.
   */
  get isWaiting(): boolean {
    return this.#phase === "started";
  }

  /**
   * Runs the next step of taking over this node's old keys after a restart. Does nothing until all
   * members have received the writes that the step depends on.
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
