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
  /** Maps each member ID to the member list hash as of the last sync with that member. */
  readonly #syncedMemberListHashes = new Map<string, number>();
  /** Whether this node has recovered all of its pre-restart writes that reached a peer. */
  #hasAllWrites = false;
  #phase: "none" | "started" | "done" = "none";
  /** Sequence number of the last write made to reclaim this node's keys after a restart. */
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
   * This node's highest recorded generation if it exceeds the current generation, otherwise
   * `undefined`. This can happen when the clock is set back between restarts.
   */
  get newerGeneration(): number | undefined {
    const { id, generation } = this.#membership.self;
    const last = this.#state.lastGenerationOf(id);
    return last > generation ? last : undefined;
  }

  /**
   * Prunes this node's previous generations (process starts) from the version vector. Does nothing
   * until the node has recovered all their writes from its peers. Returns whether anything was
   * pruned.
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
