/**
 * The layer between collections and the replica. It encodes values, keeps each collection's keys
 * sorted, hides expired entries, and notifies collections of changes.
 *
 * @module
 */
import { ChurnMap } from "../dots/churn_map.ts";
import type { Delta, Entry, Expiry } from "../dots/delta.ts";
import { KeyTable } from "../dots/key_table.ts";
import { removalOf } from "../dots/writer_entries.ts";
import type { Environment } from "../../lib/environment.ts";
import { MeshClosedError } from "../base/errors.ts";
import type { Stage } from "../expiry/countdown.ts";
import { type DueEntries, ExpiryIndex, hasExpiry, withoutHidden } from "../expiry/expiry_index.ts";
import { ExpirySweeper } from "../expiry/expiry_sweeper.ts";
import { isRenewalKey, Renewals } from "../expiry/renewals.ts";
import { RollCall, type RollCallPeers, ROSTER_PREFIX, ROSTER_TTL_MS } from "../expiry/roll_call.ts";
import { expiryAfter } from "../expiry/ttl.ts";
import { EventQueue } from "../base/listeners.ts";
import type { MeshReplica, ReplicaWriteOptions } from "../replication/mesh_replica.ts";
import { MemoryUsage } from "./memory_usage.ts";
import { SortedKeys } from "../../lib/sorted_keys.ts";
import {
  checkKey,
  collectionOf,
  decodeValue,
  encodeValue,
  KIND,
  type MeshInput,
  type Value,
} from "../base/values.ts";

/**
 * Average interval between cleanups of renewals whose value is gone. The interval varies, so that
 * usually only one node writes the cleanup.
 */
const RENEWAL_CLEANUP_MS = 500;

/** The size of a node's replica. */
export interface StorageStatus {
  /**
   * Number of values in all collections, including concurrent writes, counter contributions,
   * renewals and expired values that have not been evicted yet.
   */
  readonly entries: number;
  /**
   * Number of expired values that are kept until the other nodes have said whether they renewed
   * them. They count in `entries`, and so do their renewals, which this number omits.
   */
  readonly heldEntries: number;
  /** Estimated memory use of the held values and their renewals, in bytes. */
  readonly heldBytes: number;
  /** Number of records of recent removals. They are dropped after a minute without changes. */
  readonly tombstones: number;
  /**
   * Number of process starts, on any node, that have made a durable write or stored a map value with
   * a TTL.
   */
  readonly generations: number;
}

/**
 * A change to the siblings of a stored key. Siblings are the concurrent writes to the key that no
 * later write has replaced, ordered newest first.
 */
export interface StoredChange {
  /** The key, without the collection's prefix. */
  readonly key: string;
  readonly before: readonly Entry[];
  readonly after: readonly Entry[];
  /** ID of the node that wrote the new sibling, or that the removal came from. */
  readonly origin: string;
  /** Whether siblings have only disappeared, and the cause was a TTL instead of a delete. */
  readonly isExpiry: boolean;
}

/**
 * Receives the changes to a collection, which are empty if only hidden entries have changed. It may
 * emit events but must not write.
 */
export type Watcher = (changes: readonly StoredChange[]) => void;

export interface MeshStoreEffects extends RollCallPeers {
  /** Returns the mesh time in milliseconds. */
  nowMs(): number;
  /** Returns the time from which the TTL of a new write counts. */
  ttlStartMs(): number;
  /** Called when this node has written its roster entry. */
  onEnlist(): void;
  /** Called when the limit on held values has forced an eviction, with the nodes that are absent. */
  onExcessEvicted(heldBytesMax: number, absentIds: readonly string[]): void;
  /** Called with the removals of expired entries, which must be persisted but not replicated. */
  onEvict(removals: Delta): void;
  /** Persists the time that has passed, so that a restart does not begin the countdowns again. */
  checkpoint(): void;
  /** Called after every local write. */
  onWrite(): void;
  /** Called with the stored keys of every batch of changes. */
  onChange(changes: readonly { readonly key: string }[], origin: string): void;
}

/** A stored key's siblings at the last `publish`, and now. */
interface UnpublishedChange {
  readonly key: string;
  readonly previous: readonly Entry[];
  current: readonly Entry[];
}

/** The changes that a collection's watcher is about to receive. */
interface Batch {
  readonly watcher: Watcher | undefined;
  readonly changes: StoredChange[];
}

export class MeshStore {
  readonly events = new EventQueue();
  /** Returns the watcher of the collection with the given prefix, if it has one. */
  watcherOf: (prefix: string) => Watcher | undefined = () => undefined;
  readonly rollCall: RollCall;
  readonly #id: string;
  readonly #replica: MeshReplica;
  readonly #effects: MeshStoreEffects;
  readonly #environment: Environment;
  readonly #expiries: ExpiryIndex;
  readonly #renewals: Renewals;
  readonly #sweeper: ExpirySweeper;
  /** Sorted keys of each collection that has any, by collection prefix. */
  readonly #keys = new ChurnMap<string, SortedKeys>();
  /** Memory use by collection prefix. It is tracked only once a caller has asked for it. */
  readonly #usages = new Map<string, MemoryUsage>();
  /** The keys that have changed since the last `publish`, in the order of their first change. */
  readonly #unpublished: KeyTable<UnpublishedChange>;
  #lastPrefix = "";
  #lastSerial = 0;
  #writtenSeq = 0;
  #isCleanupScheduled = false;
  #isClosed = false;

  /** @param id ID of this node. */
  constructor(
    id: string,
    replica: MeshReplica,
    environment: Environment,
    effects: MeshStoreEffects,
  ) {
    this.#id = id;
    this.#replica = replica;
    this.#effects = effects;
    this.#environment = environment;
    this.#unpublished = new KeyTable(replica.index.hasher);
    this.#renewals = new Renewals(replica.durable, {
      write: (key, value, expiry) => replica.set(key, value, { expiry }),
      extend: (target, expiry) => this.#extend(target, expiry),
    });
    for (const [prefix, keys] of Map.groupBy(replica.index.keys(), collectionOf)) {
      if (!isRenewalKey(prefix)) this.#keys.set(prefix, new SortedKeys(keys));
      else for (const key of keys) this.#renewals.onChange(key, []);
    }
    this.#expiries = new ExpiryIndex(() => effects.nowMs(), environment.nowMs);
    this.rollCall = new RollCall(id, {
      ...effects,
      nowMs: environment.nowMs,
      roster: () => this.keys(ROSTER_PREFIX).filter((node) => this.#isOnRoster(node)),
      isOnRoster: (node) => this.#isOnRoster(node),
      horizonOf: (node) => this.#horizonOf(node),
      setHorizon: (node, horizonMs) => this.#setHorizon(node, horizonMs),
      newestTimestampMs: () => this.#expiries.newestTimestampMs,
      onResult: () => this.#sweeper.sweepSoon(),
    });
    this.#sweeper = new ExpirySweeper(this.#expiries, this.rollCall, environment, {
      expire: (keys, due) => this.#expire(keys, due),
      evictExcess: (entries) => {
        this.#expire([], { evictable: entries, pending: [], held: [] });
        effects.onExcessEvicted(this.#expiries.heldBytesMax, this.rollCall.result.absentIds);
      },
      checkpoint: () => effects.checkpoint(),
    });
    for (const key of replica.index.keysWhere(hasExpiry))
      if (!isRenewalKey(key)) this.#expiries.update(collectionOf(key), [], replica.index.get(key));
    if (this.#expiries.size > 0) effects.checkpoint();
    replica.index.onChange = (key, before, after) => {
      if (isRenewalKey(key)) this.#renewals.onChange(key, before);
      else this.#markChanged(key, before, after);
    };
    this.#notifyWatchers(id);
    this.#sweeper.schedule();
  }

  /** Number of stored keys in all collections. */
  get keyCount(): number {
    return (
      this.#replica.index.size -
      this.#renewals.keyCount -
      (this.#keys.get(ROSTER_PREFIX)?.size ?? 0)
    );
  }

  /** Number of stored values in all collections. */
  get entryCount(): number {
    return this.#replica.size - this.#renewals.entryCount - this.#rosterEntryCount;
  }

  get status(): StorageStatus {
    const { size, tombstoneCount, durable } = this.#replica;
    return {
      entries: size - this.#rosterEntryCount,
      heldEntries: this.#expiries.heldCount,
      heldBytes: this.#expiries.heldBytes,
      tombstones: tombstoneCount,
      generations: durable.context.versions.size,
    };
  }

  /** A name that is unique to this node and changes on every restart. */
  get writer(): string {
    return this.#replica.durable.writer;
  }

  /** The sequence number of the latest durable write, not counting the node's own bookkeeping. */
  get writtenSeq(): number {
    return this.#writtenSeq;
  }

  /** Returns a number that this {@linkcode writer} has not used before. */
  nextSerial(): number {
    return ++this.#lastSerial;
  }

  /** Returns the concurrent writes to `key` that have not expired, newest first. */
  siblings(key: string): readonly Entry[] {
    return this.#expiries.unexpired(this.#replica.index.get(key));
  }

  /** Like {@linkcode siblings}, but includes an expired write until watchers have been notified. */
  publishedSiblings(key: string): readonly Entry[] {
    return withoutHidden(this.#replica.index.get(key));
  }

  /**
   * Returns the expiry of a write that is made now, or `undefined` if it has no TTL.
   *
   * @throws InvalidValueError if `ttlMs` is out of range.
   */
  expiryAfter(ttlMs: number | undefined): Expiry | undefined {
    return ttlMs === undefined ? undefined : expiryAfter(ttlMs, this.#effects.ttlStartMs());
  }

  /** Returns the value of the newest write to `key`. */
  get(key: string): Value | undefined {
    const [newest] = this.siblings(key);
    return newest && decodeValue(newest.value);
  }

  /**
   * Writes a value, replacing the siblings that this node has seen.
   *
   * @throws InvalidTypeError or InvalidValueError if the key or value cannot be stored.
   * @throws MeshClosedError if the mesh is closed.
   */
  set(key: string, value: MeshInput, options?: ReplicaWriteOptions): void {
    this.#checkOpen();
    checkKey(key);
    const encoded = encodeValue(value);
    // Every node that receives the value then also learns that this node may renew it.
    if (options?.expiry !== undefined && key.startsWith(KIND.last))
      this.rollCall.beforeWrite(this.#effects.nowMs());
    this.#replica.set(key, encoded, options);
    this.#afterWrite();
  }

  /**
   * Extends the lifetime of the unexpired siblings of `key`, and returns whether there are any.
   *
   * @throws InvalidValueError if `ttlMs` is out of range.
   * @throws MeshClosedError if the key exists and the mesh is closed.
   */
  touch(key: string, ttlMs: number): boolean {
    const expiry = expiryAfter(ttlMs, this.#effects.ttlStartMs());
    const siblings = this.siblings(key);
    if (siblings.length === 0) return false;
    this.#checkOpen();
    if (siblings.filter((entry) => this.#renewals.renew(entry, expiry)).length === 0) return true;
    this.rollCall.enlist();
    this.#afterWrite();
    return true;
  }

  /** Returns the time until the last sibling of `key` expires, or `undefined` if all have. */
  ttlMs(key: string): number | undefined {
    const siblings = this.#replica.index.get(key);
    const ttlMs = Math.max(...siblings.map((entry) => this.#expiries.remainingMs(entry)));
    return ttlMs > 0 ? Math.ceil(ttlMs) : undefined;
  }

  /** Overwrites several existing keys, keeping their deadlines, and publishes them as one batch. */
  replaceAll(entries: readonly (readonly [key: string, value: MeshInput])[]): void {
    this.#checkOpen();
    for (const [key, value] of entries) {
      const expiry = this.#replica.index.get(key)[0]?.expiry;
      this.#replica.set(key, encodeValue(value), { expiry });
    }
    this.#afterWrite();
  }

  /** Deletes `key` and returns whether anything was removed. */
  delete(key: string): boolean {
    this.#checkOpen();
    const wasRemoved = this.#replica.delete(key);
    if (wasRemoved) this.#afterWrite();
    return wasRemoved;
  }

  /** Like {@linkcode delete}, but returns false for an absent or expired key, even after closing. */
  deleteIfPresent(key: string): boolean {
    if (this.siblings(key).length > 0) return this.delete(key);
    // Delete an expired entry too. If this node's clock is fast, peers may still show the entry.
    if (!this.#isClosed) this.delete(key);
    return false;
  }

  /** Deletes all keys of a collection. Listeners run only afterward. */
  clear(prefix: string): void {
    this.events.hold(() => {
      for (const key of this.keys(prefix)) this.deleteIfPresent(prefix + key);
    });
  }

  /**
   * Yields the sorted keys of a collection that begin with `start`, without the collection's
   * `prefix`. Reading k keys takes O(log n + k) time. The keys are those that existed when the
   * iteration began, so the caller may write while iterating. Expired keys are included until
   * they are evicted.
   */
  *keys(prefix: string, start = ""): Generator<string, void> {
    for (const key of this.#keys.get(prefix)?.from(prefix + start) ?? []) {
      if (!key.startsWith(start, prefix.length)) return;
      yield key.slice(prefix.length);
    }
  }

  /** Returns the last of a collection's {@linkcode keys}, or `undefined` if it has none. */
  lastKey(prefix: string): string | undefined {
    return this.#keys.get(prefix)?.last?.slice(prefix.length);
  }

  /** Like {@linkcode keys}, but also yields the values. */
  *entries(prefix: string, start = ""): Generator<[key: string, value: Value]> {
    for (const key of this.keys(prefix, start)) {
      const value = this.get(prefix + key);
      if (value !== undefined) yield [key, value];
    }
  }

  /** Returns the number of unexpired keys in a collection. */
  count(prefix: string): number {
    return (this.#keys.get(prefix)?.size ?? 0) - this.#expiries.countExpiredKeys(prefix);
  }

  /** Returns the estimated memory use of a collection, including its expired entries. */
  sizeBytes(prefix: string): number {
    return this.#usageOf(prefix)?.sizeBytes ?? 0;
  }

  /**
   * Deletes keys until a collection uses at most `sizeBytesMax`: first the expired ones, and then,
   * unless `expiredOnly` is set, the oldest. Returns the unexpired keys that it has deleted.
   */
  trim(prefix: string, sizeBytesMax: number, expiredOnly: boolean): string[] {
    const deleted: string[] = [];
    // The ephemeral values of other nodes cannot be deleted.
    let skippedCount = 0;
    this.events.hold(() => {
      while (this.sizeBytes(prefix) > sizeBytesMax) {
        const expired = this.#expiries.firstExpiredKey(prefix);
        if (expired !== undefined && this.delete(expired)) continue;
        const oldest = expiredOnly ? undefined : this.#usageOf(prefix)?.keyAt(skippedCount);
        if (oldest === undefined) return;
        if (this.delete(oldest)) deleted.push(oldest.slice(prefix.length));
        else skippedCount += 1;
      }
    });
    return deleted;
  }

  /** See {@linkcode ExpiryIndex.hasExpiringKeys}. */
  hasExpiringKeys(prefix: string): boolean {
    return this.#expiries.hasExpiringKeys(prefix);
  }

  /** Returns the keys of a collection whose expiry has not been reported to watchers yet. */
  overdueKeys(prefix: string): string[] {
    return this.#expiries
      .outdatedKeys(Infinity)
      .filter((key) => key.startsWith(prefix))
      .map((key) => key.slice(prefix.length));
  }

  /** Returns whether a collection has any stored key, even an expired one. */
  hasKeys(prefix: string): boolean {
    return this.#keys.has(prefix);
  }

  /**
   * Reports the replica's changes since the last call. Listeners run only after all watchers, so
   * they see every collection up to date.
   *
   * @param source ID of the node that the changes came from.
   */
  publish(source: string): void {
    this.#publish(source, false);
  }

  /** Removes the roster entry of a process that will never offer a renewal again. */
  removeFromRoster(id: string): boolean {
    if (!this.#replica.delete(ROSTER_PREFIX + id)) return false;
    this.#effects.onWrite();
    this.#publish(this.#id, true);
    return true;
  }

  /** Rejects all further writes. Call it while the journal still takes records. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    if (this.#expiries.size > 0) this.#effects.checkpoint();
  }

  get #rosterEntryCount(): number {
    const { index } = this.#replica;
    return this.keys(ROSTER_PREFIX).reduce(
      (sum, id) => sum + index.get(ROSTER_PREFIX + id).length,
      0,
    );
  }

  /** Ignores the writes of peers, which survive if the node closes at the same moment. */
  #isOnRoster(id: string): boolean {
    return this.#replica.index.get(ROSTER_PREFIX + id).some(({ node }) => node === id);
  }

  #horizonOf(id: string): number {
    const horizons = this.#replica.index
      .get(ROSTER_PREFIX + id)
      .map(({ value }) => decodeValue(value));
    const isStated = this.#isOnRoster(id) && horizons.every((each) => typeof each === "number");
    return isStated ? Math.max(...horizons) : Infinity;
  }

  /** Writes a roster entry. The caller's write or sweep publishes it. */
  #setHorizon(id: string, horizonMs: number): void {
    const expiry = this.expiryAfter(ROSTER_TTL_MS);
    const replaces = ({ node }: Entry): boolean => id === this.#id || node !== id;
    this.#replica.set(ROSTER_PREFIX + id, encodeValue(Math.ceil(horizonMs)), { expiry, replaces });
    if (id === this.#id) this.#effects.onEnlist();
    this.#effects.onWrite();
  }

  #markChanged(key: string, previous: readonly Entry[], current: readonly Entry[]): void {
    const change = this.#unpublished.get(key);
    if (change === undefined) this.#unpublished.set({ key, previous, current });
    else change.current = current;
  }

  #publish(source: string, isLocalWrite: boolean): void {
    const { items } = this.#unpublished;
    if (items.length > 0) this.#effects.onChange(items, source);
    this.#notifyWatchers(source, isLocalWrite);
  }

  #notifyWatchers(source: string, isLocalWrite = false): void {
    const revoked = this.#applyRenewals(isLocalWrite);
    if (this.#unpublished.items.length === 0) return;
    const batches = new Map<string, Batch>();
    let hasExpiringKeys = false;
    for (const { key, previous, current } of this.#unpublished.takeAll()) {
      const prefix = this.#prefixOf(key);
      let before = previous;
      let after = current;
      this.#usages.get(prefix)?.update(previous, current);
      if (before.length === 0 && after.length > 0) this.#keysOf(prefix).add(key);
      if (before.length > 0 && after.length === 0) this.#deleteKey(prefix, key);
      const isExpiring = previous.some(hasExpiry) || current.some(hasExpiry);
      if (isExpiring) {
        hasExpiringKeys = true;
        before = withoutHidden(previous);
        this.#expiries.update(prefix, previous, current);
        after = withoutHidden(current);
      }
      let batch = batches.get(prefix);
      if (batch === undefined)
        batches.set(
          prefix,
          (batch = {
            watcher: prefix === ROSTER_PREFIX ? undefined : this.watcherOf(prefix),
            changes: [],
          }),
        );
      if (!batch.watcher || (before !== previous && areSameEntries(before, after))) continue;
      const added = firstAdded(before, after);
      // If a new write is not visible, it has expired on its way to this node.
      const isExpiry =
        isExpiring &&
        added === undefined &&
        (firstAdded(previous, current) !== undefined ||
          this.#haveExpired(before, after, isLocalWrite, revoked));
      const origin = added?.node ?? (isExpiry ? this.#id : source);
      batch.changes.push({ key: key.slice(prefix.length), before, after, origin, isExpiry });
    }
    if (hasExpiringKeys) this.#sweeper.schedule();
    this.events.hold(() => {
      for (const batch of batches.values()) batch.watcher?.(batch.changes);
    });
  }

  /** Returns whether all siblings that are in `before` but not in `after` have expired. */
  #haveExpired(
    before: readonly Entry[],
    after: readonly Entry[],
    isLocalWrite: boolean,
    revoked: ReadonlySet<Entry> | undefined,
  ): boolean {
    const hasExpired = (entry: Entry): boolean =>
      isLocalWrite
        ? this.#expiries.remainingMs(entry) <= 0
        : this.#expiries.isOverdue(entry) || revoked?.has(entry) === true;
    return before.every((entry) => after.includes(entry) || hasExpired(entry));
  }

  /** Like `collectionOf`, but reuses the previous string, which need not be hashed again. */
  #prefixOf(key: string): string {
    if (this.#lastPrefix === "" || !key.startsWith(this.#lastPrefix))
      this.#lastPrefix = collectionOf(key);
    return this.#lastPrefix;
  }

  /** Applies the unpublished changes to renewals. Returns the values that a peer has revoked, if any. */
  #applyRenewals(isLocalWrite: boolean): ReadonlySet<Entry> | undefined {
    const renewals = this.#renewals;
    if (renewals.keyCount > 0)
      for (const { previous, current } of this.#unpublished.items)
        renewals.onTargetsChange(previous, current, isLocalWrite);
    renewals.apply();
    if (renewals.hasOrphans) this.#scheduleCleanup();
    const revoked = this.#replica.isMerging || isLocalWrite ? [] : renewals.takeRevoked();
    if (revoked.length === 0) return undefined;
    // Keep the revocations, so that they reach the peers that pull from this node.
    this.#evict(revoked);
    for (const entry of revoked) renewals.onTargetsChange([entry], [], false);
    renewals.apply();
    if (renewals.hasOrphans) this.#scheduleCleanup();
    return new Set(revoked);
  }

  #scheduleCleanup(): void {
    if (this.#isCleanupScheduled) return;
    this.#isCleanupScheduled = true;
    const { after, random } = this.#environment;
    after(RENEWAL_CLEANUP_MS * (0.5 + random()), () => {
      this.#isCleanupScheduled = false;
      if (!this.#replica.isMerging) this.#evict(this.#renewals.cleanUp());
      this.#effects.onWrite();
      this.#notifyWatchers(this.#id);
    });
  }

  #extend(entry: Entry, expiry: Expiry): void {
    const { key } = entry;
    const current = this.#replica.index.get(key);
    const previous = this.#unpublished.get(key)?.previous ?? current;
    if (this.#expiries.extend(collectionOf(key), previous, entry, expiry))
      this.#markChanged(key, previous, current);
  }

  #expire(outdatedKeys: readonly string[], { evictable, pending, held }: DueEntries): void {
    const { index } = this.#replica;
    for (const key of outdatedKeys) {
      const siblings = index.get(key);
      index.onChange(key, siblings, siblings);
    }
    for (const entry of pending) this.#hold(entry, "pending");
    for (const entry of held)
      this.#hold(entry, this.#renewals.of(entry).length > 0 ? "heldRenewed" : "held");
    // In a `sum` map, the siblings of a stored key are versions of one contribution, and one of
    // them may record a delete. Evict them together, because evicting only that version would
    // bring the deleted amount back.
    this.#evict(
      evictable.flatMap((entry) =>
        entry.key.startsWith(KIND.sum)
          ? index.get(entry.key)
          : [entry, ...this.#renewals.of(entry)],
      ),
    );
    this.#notifyWatchers(this.#id);
  }

  /** Keeps an expired entry for a renewal that may still arrive. */
  #hold(entry: Entry, stage: Stage): void {
    const { key } = entry;
    const siblings = this.#replica.index.get(key);
    this.#expiries.hold(collectionOf(key), siblings, entry, stage);
    this.#markChanged(key, siblings, siblings);
  }

  #evict(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    const removals = removalOf(entries);
    this.#replica.evict(removals);
    this.#effects.onEvict(removals);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new MeshClosedError("write");
  }

  #afterWrite(): void {
    this.#writtenSeq = this.#replica.durable.lastSeq;
    this.#effects.onWrite();
    this.#publish(this.#id, true);
  }

  #keysOf(prefix: string): SortedKeys {
    let keys = this.#keys.get(prefix);
    if (keys === undefined) this.#keys.set(prefix, (keys = new SortedKeys()));
    return keys;
  }

  #deleteKey(prefix: string, key: string): void {
    const keys = this.#keysOf(prefix);
    keys.delete(key);
    if (keys.size > 0) return;
    this.#keys.delete(prefix);
    this.#usages.delete(prefix);
  }

  /** Returns the memory use of a collection as of the last `publish`, unless it has no keys. */
  #usageOf(prefix: string): MemoryUsage | undefined {
    let usage = this.#usages.get(prefix);
    if (usage !== undefined || !this.hasKeys(prefix)) return usage;
    this.#usages.set(prefix, (usage = new MemoryUsage()));
    for (const key of this.#keysOf(prefix).from(prefix))
      usage.update([], this.#unpublished.get(key)?.previous ?? this.#replica.index.get(key));
    return usage;
  }
}

function firstAdded(before: readonly Entry[], after: readonly Entry[]): Entry | undefined {
  return after.find((entry) => !before.includes(entry));
}

function areSameEntries(a: readonly Entry[], b: readonly Entry[]): boolean {
  return a.length === b.length && a.every((entry, index) => entry === b[index]);
}
