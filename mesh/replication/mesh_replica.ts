/**
 * The replicated state of a mesh node: one dot store for durable entries, and one for the ephemeral
 * entries of each live member. Ephemeral entries have their own contexts, so a node can drop them
 * without replicating a delete, and fetches them again if their owner returns.
 *
 * @module
 */
import { combineDigests } from "../dots/causal_context.ts";
import type { Delta, DeltaSection, EntryValue } from "../dots/delta.ts";
import { DotStore, type WriteOptions } from "../dots/dot_store.ts";
import { KeyIndex } from "../dots/key_index.ts";
import { type HlcTimestamp, HybridLogicalClock, isAhead } from "../../lib/hybrid_logical_clock.ts";
import type { VersionVector } from "../../lib/version_vector.ts";

/** The writer of ephemeral entries is this prefix followed by the owner's generation name. */
const EPHEMERAL_PREFIX = "~";

export interface MeshReplicaOptions {
  /** ID of this node. */
  readonly id: string;
  /**
   * Writer name for this node's durable writes. It must never be reused, so it is random: a stored
   * counter could repeat after restoring a backup, and a timestamp after the clock is set back.
   */
  readonly writer: string;
  /** Generation name under which this node owns ephemeral entries. */
  readonly owner: string;
  /** Random bytes that protect the key index from hash flooding; see `KeyHasher`. */
  readonly hashSecret?: Uint8Array;
  /** Returns the mesh time in milliseconds. */
  readonly nowMs: () => number;
  /** Returns whether the member with the given generation name is alive. */
  readonly isAlive: (owner: string) => boolean;
}

export interface ReplicaWriteOptions extends WriteOptions {
  readonly ephemeral?: boolean | undefined;
}

/** Returns whether an entry or a section of a delta is ephemeral. */
export function isEphemeral({ writer }: { readonly writer: string }): boolean {
  return writer.startsWith(EPHEMERAL_PREFIX);
}

/** Returns the sections of a delta that belong in the journal. */
export function durablePart(delta: Delta): Delta {
  return delta.filter((section) => !isEphemeral(section));
}

export class MeshReplica {
  /** The entries of all stores. */
  readonly index: KeyIndex;
  readonly durable: DotStore;
  readonly #options: MeshReplicaOptions;
  /** Ephemeral entries of other members, keyed by writer. */
  readonly #remoteEphemeral = new Map<string, DotStore>();
  #localEphemeral: DotStore;
  #isMerging = false;

  constructor(options: MeshReplicaOptions) {
    this.#options = options;
    this.index = new KeyIndex(options.hashSecret);
    this.durable = new DotStore(options.writer, this.index);
    this.#localEphemeral = new DotStore(EPHEMERAL_PREFIX + options.owner, this.index);
  }

  /** Whether only a part of the durable entries of a delta has been applied. */
  get isMerging(): boolean {
    return this.#isMerging;
  }

  /** A copy of the combined contexts of all stores. */
  get context(): VersionVector {
    return new Map(this.#stores.flatMap(({ context }) => [...context.versions]));
  }

  /** A peer that has seen these dots has all durable entries and this node's ephemeral entries. */
  get heads(): VersionVector {
    return new Map([...this.durable.heads, ...this.#localEphemeral.heads]);
  }

  /** A peer that has seen these dots has this node's ephemeral entries. */
  get ephemeralHeads(): VersionVector {
    return new Map(this.#localEphemeral.heads);
  }

  /** Like {@linkcode heads}, but also covers the ephemeral entries of other members. */
  get allHeads(): VersionVector {
    return new Map(this.#stores.flatMap(({ heads }) => [...heads]));
  }

  /** A hash of {@linkcode context}. Replicas with equal digests have equal entries. */
  get digest(): number {
    return this.#stores.reduce((sum, { context }) => combineDigests(sum, context.digest), 0);
  }

  /** Number of entries in all stores. */
  get size(): number {
    return this.#stores.reduce((sum, { size }) => sum + size, 0);
  }

  /** See {@linkcode DotStore.uncommittedBytes}. */
  get uncommittedBytes(): number {
    return this.durable.uncommittedBytes + this.#localEphemeral.uncommittedBytes;
  }

  get tombstoneCount(): number {
    return this.#stores.reduce((sum, { tombstones }) => sum + tombstones.count, 0);
  }

  /** Writes a value that replaces the key's durable entries and this node's ephemeral entry. */
  set(key: string, value: EntryValue, options?: ReplicaWriteOptions): void {
    const ephemeral = options?.ephemeral;
    const stamp = this.#stampFor(key, options);
    (ephemeral ? this.durable : this.#localEphemeral).delete(key);
    (ephemeral ? this.#localEphemeral : this.durable).set(key, value, stamp, options);
  }

  /** Removes the key's durable entries and this node's ephemeral entry, if there are any. */
  delete(key: string): boolean {
    const wasDurable = this.durable.delete(key);
    return this.#localEphemeral.delete(key) || wasDurable;
  }

  /** See {@linkcode DotStore.evict}. */
  evict(removals: Delta): void {
    for (const section of removals) this.#storeFor(section)?.evict(section);
  }

  /** See {@linkcode DotStore.commit}. */
  commit(): Delta {
    return [...this.durable.commit(), ...this.#localEphemeral.commit()];
  }

  /** See {@linkcode DotStore.deltaSince}. */
  deltaSince(remote: VersionVector): Delta {
    return this.#stores.flatMap((store) => store.deltaSince(remote));
  }

  /** See {@linkcode DotStore.canMerge}. Ephemeral entries of dead members are never waited for. */
  canMerge(delta: Delta): boolean {
    return delta.every((section) => this.#storeFor(section)?.canMerge([section]) ?? true);
  }

  /** Like {@linkcode canMerge}, but false for the ephemeral entries of a member that is not live. */
  hasApplied(delta: Delta): boolean {
    return delta.every((section) => this.#storeFor(section)?.canMerge([section]) ?? false);
  }

  /** Returns whether `delta` claims that this node made writes that it never committed. */
  isForged(delta: Delta): boolean {
    return this.durable.isNew(delta.filter(({ writer }) => writer === this.durable.writer));
  }

  /** See {@linkcode DotStore.mergeInSteps}. Skips ephemeral sections that cannot be merged. */
  *mergeInSteps(delta: Delta): Generator<void, void> {
    this.#isMerging = true;
    yield* this.durable.mergeInSteps(durablePart(delta));
    this.#isMerging = false;
    for (const section of delta.filter(isEphemeral)) {
      const store = this.#storeFor(section);
      if (!store?.canMerge([section])) continue;
      const steps = store.mergeInSteps([section]);
      // Stop if the owner's entries are dropped during a pause.
      while (this.#remoteEphemeral.get(section.writer) === store && !steps.next().done) yield;
    }
  }

  /** Drops the ephemeral entries of members that have failed, left or restarted. */
  dropOrphanedEntries(): void {
    for (const [writer, store] of this.#remoteEphemeral) {
      if (this.#hasLiveOwner(writer)) continue;
      this.#remoteEphemeral.delete(writer);
      store.discard();
    }
  }

  /** Rewrites this node's ephemeral entries after its generation name has changed. */
  changeOwner(owner: string): void {
    const entries = this.#localEphemeral.discard();
    this.#localEphemeral = new DotStore(EPHEMERAL_PREFIX + owner, this.index);
    for (const entry of entries) this.#localEphemeral.set(entry.key, entry.value, entry);
  }

  dropTombstones(): void {
    for (const { tombstones } of this.#stores) tombstones.trim(0);
  }

  /**
   * Returns the timestamp of a write: the mesh time, or later than the siblings that the write does
   * not replace. Timestamps only order the siblings of one key, so nothing else may advance them.
   * A clock that is shared by all keys would carry one node's wrong time into unrelated writes.
   */
  #stampFor(key: string, options: ReplicaWriteOptions | undefined): HlcTimestamp {
    const nowMs = this.#options.nowMs();
    const clock = new HybridLogicalClock(this.#options.id);
    for (const sibling of this.index.get(key)) {
      const remains = isEphemeral(sibling)
        ? sibling.writer !== this.#localEphemeral.writer
        : options?.replaces?.(sibling) === false;
      if (remains && !isAhead(sibling, nowMs)) clock.observe(sibling);
    }
    return clock.next(nowMs);
  }

  get #stores(): DotStore[] {
    return [this.durable, this.#localEphemeral, ...this.#remoteEphemeral.values()];
  }

  /** Returns the store that a received section belongs to, or `undefined` to ignore the section. */
  #storeFor(section: DeltaSection): DotStore | undefined {
    if (!isEphemeral(section)) return this.durable;
    const { writer } = section;
    if (writer === this.#localEphemeral.writer) return undefined;
    if (!this.#remoteEphemeral.has(writer) && this.#hasLiveOwner(writer))
      this.#remoteEphemeral.set(writer, new DotStore(writer, this.index));
    return this.#remoteEphemeral.get(writer);
  }

  #hasLiveOwner(writer: string): boolean {
    return this.#options.isAlive(writer.slice(EPHEMERAL_PREFIX.length));
  }
}
