/**
 * Peer-to-peer replicated state for Node programs.
 *
 * @module
 */
import { InvalidTypeError, InvalidValueError } from "../errors.ts";
import { generationName, nodeOf } from "../crdt/generations.ts";
import { quote } from "../engine/format.ts";
import type { RobotId } from "../engine/ids.ts";
import { REAL_TIME } from "../platform/clock.ts";
import { type Journal, openJournal, withoutRecords } from "../storage/journal.ts";
import { ChangeQueue } from "./changes.ts";
import { type Change, MeshLog, MeshMap, MeshSet } from "./collections.ts";
import { MeshClosedError, NameConflictError } from "./errors.ts";
import { MergedMap, type MergeRule, MeshCounter } from "./merged_map.ts";
import { Listeners } from "./listeners.ts";
import { Flushes } from "./flushes.ts";
import { drain } from "./drain.ts";
import type { Member } from "./member.ts";
import type { MemberEventKind } from "./membership.ts";
import { senderOf } from "./message.ts";
import { newGeneration } from "../engine/generation.ts";
import { MeshCore, type MeshCoreOptions, type MeshEnvironment } from "./mesh_core.ts";
import { checkOptions, type MeshOptions } from "./mesh_options.ts";
import {
  connectPeriodically,
  type Keyring,
  type MeshTransport,
  openUdp,
  tryAdvertisedAddress,
} from "./mesh_transport.ts";
import type { MeshEvents, MeshPeer, MeshStatus } from "./mesh_status.ts";
import { MeshStore } from "./mesh_store.ts";
import { TimerGroup } from "./timer_group.ts";
import type { Merge } from "./contributions.ts";
import { checkArray, type Json, type Value, type MeshInput } from "./values.ts";

/**
 * How long a node counts as newly joined. If two nodes share an ID, the newly joined one leaves.
 */
const NEWCOMER_PERIOD_MS = 5000;

/**
 * Number of times a new node can be superseded before it leaves the mesh. This happens when two
 * nodes share an ID and keep replacing each other in the member list. If the limit were too low,
 * both could leave.
 */
const SUPERSEDED_MAX = 10;

/**
 * A node in a peer-to-peer, eventually consistent key-value store. Reads and writes are local and
 * synchronous. Changes spread by gossip (Demers et al. 1987), and failures are detected with SWIM
 * (Das, Gupta and Motivala 2002).
 *
 * @example
 * ```ts
 * import { Mesh } from "./mesh.ts";
 * const a = await Mesh.open({ id: "a" });
 * a.set("message", "hello");
 * const b = await Mesh.open({ id: "b", peers: [a.status().address] });
 * await b.joined();
 * console.log(b.get("message")); // hello
 * await Promise.all([a.close(), b.close()]);
 * ```
 */
export class Mesh implements AsyncDisposable {
  /** This node's ID. */
  readonly id: string;
  readonly #transport: MeshTransport;
  readonly #journal: Journal | undefined;
  readonly #environment: MeshEnvironment;
  readonly #options: MeshOptions;
  readonly #store: MeshStore;
  readonly #map: MeshMap;
  readonly #listeners = new Listeners<MeshEvents>([
    "change",
    "peer",
    "probePayload",
    "conflict",
    "nameConflict",
  ]);
  /** Time of the first contact with another member. */
  #firstContactMs: number | undefined;
  /** Whether this node had only just joined when an ID conflict was first detected. */
  #isNewcomer: boolean | undefined;
  readonly #joined = Promise.withResolvers<void>();
  readonly #timers = new TimerGroup();
  readonly #queues = new Set<ChangeQueue<Change>>();
  readonly #collections = new Map<string, unknown>();
  #core: MeshCore;
  #supersededCount = 0;
  readonly #flushes = new Flushes();
  #closing: Promise<void> | undefined;
  #partitionedFrom: ReadonlySet<string> | "all" = new Set();
  #getProbePayload: (() => Uint8Array) | undefined;

  private constructor(
    options: MeshOptions,
    transport: MeshTransport,
    journal: Journal | undefined,
    generation: number,
    previous: MeshCore | undefined,
  ) {
    this.id = options.id;
    this.#options = options;
    this.#transport = transport;
    this.#journal = journal;
    this.#environment = {
      ...REAL_TIME,
      after: this.#timers.after,
      wallMs: Date.now,
      persist: (done, rewrite) => void this.#persist(done, rewrite),
      send: (to, message, unreliable) => {
        if (this.#isPartitionedFrom(to)) return;
        // Ignore send errors, because the transport may already be closed.
        this.#transport.send(to as RobotId, message, { unreliable }).catch(() => {});
      },
      changed: (kind, member) => this.#memberChanged(kind, member),
      keysChanged: (keys) => this.#store.keysChanged(keys),
      synced: this.#joined.resolve,
      superseded: (newer, address) => this.#startNewGeneration(newer, address),
      inherited: (isReplicated) => this.#store.inherit(isReplicated),
      attachment: () => this.#getProbePayload?.(),
      onAttachment: (id, bytes) => this.#listeners.emit("probePayload", { id, bytes }),
    };
    // Avoid an unhandled rejection if `joined()` is never awaited.
    this.#joined.promise.catch(() => {});
    this.#core = this.#createCore(generation, previous);
    this.#store = new MeshStore(this.#core);
    this.#map = new MeshMap(this.#store, "");
    this.#store.listen("m\0", ({ key, value, origin, isContested }) => {
      const change = { key, value, origin };
      this.#listeners.emit("change", change);
      for (const queue of this.#queues) queue.add(change);
      if (isContested) this.#listeners.emit("conflict", change);
    });
  }

  /**
   * Starts a node and begins joining `options.peers`, or starts a new mesh if there are none. Does
   * not wait for the initial sync; see {@linkcode Mesh.joined}.
   *
   * @param previous A mesh that closed after a name conflict. The new node takes over its state.
   * @throws InvalidTypeError if an option has the wrong type.
   * @throws InvalidValueError if an option is unknown, malformed or out of range.
   * @throws KeyRequiredError if `bind` is not a loopback address and neither `keys` nor `insecure`
   *   is set.
   * @throws StorageLockedError if `dir` is already in use.
   * @throws StorageCorruptError if the journal in `dir` is corrupt.
   * @throws StorageUnavailableError if `dir` is not a writable directory.
   * @throws Error with a system code such as `EADDRINUSE` if the socket cannot be bound.
   */
  static async open(options: MeshOptions, previous?: Mesh): Promise<Mesh> {
    checkOptions(options);
    const { id, dir, peers = [] } = options;
    const journal = dir === undefined ? undefined : await openJournal(dir);
    const generation = newGeneration(Date.now(), Math.random);
    const transport =
      options.transport ??
      (await openUdp(options, generationName({ id, generation })).catch(async (error: unknown) => {
        await journal?.close();
        throw error;
      }));
    let mesh: Mesh;
    try {
      mesh = new Mesh(options, transport, journal, generation, previous && previous.#core);
    } catch (error) {
      // Replaying the journal failed, so release the socket and the directory lock.
      await Promise.all([transport.close(), journal?.close()]);
      throw error;
    }
    transport.onPeer?.(({ id: peer, generation: peerGeneration }) => {
      if (peer === id) mesh.#onNameConflict(peerGeneration);
      else if (!mesh.#core.observers.ids.includes(peer)) mesh.#core.membership.join([peer]);
    });
    try {
      await mesh.#start(peers);
    } catch (error) {
      await mesh.close();
      throw error;
    }
    return mesh;
  }

  /**
   * Resolves once the initial sync with a peer is complete. Reads before then may miss existing
   * data. Stays pending while there are no peers.
   *
   * @throws MeshClosedError if the mesh is closed first.
   */
  joined(): Promise<void> {
    return this.#joined.promise;
  }

  /** All other known members, including those that have failed or left. */
  get peers(): readonly MeshPeer[] {
    return this.#core.membership.members
      .filter(({ id }) => id !== this.id)
      .map(({ id, address, status }) => ({
        id,
        address,
        status,
        clockSkewMs: this.#core.skewMsOf(id),
      }));
  }

  /**
   * The encryption keyring. To rotate keys without downtime, `add` the new key on every node, then
   * `use` it on every node, then `remove` the old key on every node.
   *
   * @throws InvalidTypeError if the transport does not support encryption.
   */
  get keyring(): Keyring {
    const { keyring } = this.#transport;
    if (keyring !== undefined) return keyring;
    throw new InvalidTypeError("cannot access keyring: the transport does not support encryption");
  }

  /** Returns a snapshot of this node's view of the mesh. */
  status(): MeshStatus {
    return {
      id: this.id,
      address: this.#transport.address ?? "",
      keyCount: this.#map.size,
      alive: this.#core.membership.size - 1,
      observers: this.#core.observers.ids,
      skewedNodes: this.#core.skewedNodes,
      partitionedFrom:
        this.#partitionedFrom === "all"
          ? this.peers.map(({ id }) => id)
          : [...this.#partitionedFrom],
    };
  }

  /** Returns the time on the clock shared by all members, in milliseconds since the Unix epoch. */
  nowMs(): number {
    return this.#core.nowMs();
  }

  /** Returns the value of `key` in the local replica, or `undefined` if it is absent. */
  get(key: string): Value | undefined {
    return this.#map.get(key);
  }

  /**
   * Sets `key` to a JSON value or bytes (at most 100 KiB). The write applies locally at once and
   * replicates in the background; the last write wins.
   *
   * @param options With `ephemeral: true`, the key is visible only while this node is alive.
   *   Defaults to false.
   * @throws InvalidTypeError if the key is not a string, or the value is neither JSON nor a
   *   Uint8Array.
   * @throws InvalidValueError if the value is too large, or the key is too long or not valid
   *   Unicode.
   * @throws MeshClosedError if the mesh is closed.
   */
  set(key: string, value: MeshInput, options?: { readonly ephemeral?: boolean }): void {
    this.#map.set(key, value as Value, options);
  }

  /**
   * Deletes `key` and returns whether it existed.
   *
   * @throws MeshClosedError if the key exists and the mesh is closed.
   */
  delete(key: string): boolean {
    return this.#map.delete(key);
  }

  /**
   * Iterates over the entries in ascending key order. If `prefix` is given, only keys that start
   * with it are included.
   */
  entries(options?: { readonly prefix?: string }): IterableIterator<[string, Value]> {
    return this.#map.entries(options);
  }

  /**
   * Iterates over future local and remote changes to the default map until the mesh is closed. A
   * slow consumer receives only the latest change to each key.
   */
  changes(): AsyncIterableIterator<Change> {
    const queue = new ChangeQueue<Change>(() => void this.#queues.delete(queue));
    if (this.#core.isStopped) void queue.return();
    else this.#queues.add(queue);
    return queue;
  }

  /**
   * Adds a listener for one of the {@linkcode MeshEvents} and returns an unsubscribe function.
   *
   * @throws InvalidTypeError if the event is unknown or the listener is not a function.
   */
  on<K extends keyof MeshEvents>(event: K, listener: (payload: MeshEvents[K]) => void): () => void {
    return this.#listeners.add(event, listener);
  }

  /**
   * Returns the map called `name`. All nodes must use the same merge rule for it.
   *
   * @param options `merge` selects how concurrent writes combine: `last` (the default) keeps the
   *   last write, `max` keeps the largest number, and `sum` adds them up. A custom function must be
   *   commutative, associative and idempotent.
   * @throws InvalidValueError if `merge` is invalid or `name` contains a NUL character.
   */
  map<V extends MeshInput = Value>(name: string, options?: { readonly merge?: "last" }): MeshMap<V>;
  /**
   * Returns the map called `name`. Writes to the same key are merged by taking their maximum or
   * sum.
   */
  map(name: string, options: { readonly merge: "max" | "sum" }): MergedMap<number>;
  /** Returns the map called `name`, which combines values with a custom merge function. */
  map<V extends Json>(name: string, options: { readonly merge: Merge<V> }): MergedMap<V>;
  map<V extends Json>(
    name: string,
    { merge = "last" }: { readonly merge?: "last" | MergeRule<V> } = {},
  ): MeshMap | MergedMap<V> {
    if (merge === "last")
      return this.#getOrCreateCollection(`last ${name}`, () => new MeshMap(this.#store, name));
    if (typeof merge !== "function" && merge !== "max" && merge !== "sum")
      throw new InvalidValueError(
        `merge must be "last", "max", "sum" or a function, got ${quote(merge)}`,
      );
    const rule = typeof merge === "string" ? merge : "own";
    return this.#getOrCreateCollection(
      `${rule} ${name}`,
      () => new MergedMap(this.#store, name, merge),
    );
  }

  /**
   * Returns the counter called `name`.
   *
   * @throws InvalidValueError if `name` contains a NUL character.
   */
  counter(name: string): MeshCounter {
    return this.#getOrCreateCollection(`counter ${name}`, () => new MeshCounter(this.#store, name));
  }

  /**
   * Returns the set called `name`. Its elements are JSON values.
   *
   * @throws InvalidValueError if `name` contains a NUL character.
   */
  valueSet<V extends Json>(name: string): MeshSet<V> {
    return this.#getOrCreateCollection(`set ${name}`, () => new MeshSet<V>(this.#store, name));
  }

  /**
   * Returns the append-only log called `name`.
   *
   * @throws InvalidValueError if `name` contains a NUL character.
   */
  log<V extends MeshInput = Value>(name: string): MeshLog<V> {
    return this.#getOrCreateCollection(
      `log ${name}`,
      () => new MeshLog<V>(this.#store, name, () => this.#core.nowMs()),
    );
  }

  /**
   * Resolves once all previous local writes are on disk (if `dir` is set) or replicated to a peer
   * (otherwise). See "Known limitations" in docs/mesh.md for how they can still be lost.
   *
   * @throws MeshClosedError if the mesh is closed first.
   * @throws Error with a system code such as `ENOSPC` if the journal cannot be written.
   */
  flush(): Promise<void> {
    if (this.#core.isStopped) return Promise.reject(new MeshClosedError("flush"));
    return this.#flushes.add((done) => this.#core.flush(done));
  }

  /**
   * Waits until a peer has this node's entire state, including writes from other nodes. Resolves
   * immediately if `dir` is set or there are no live peers.
   *
   * @param timeoutMs Maximum wait in milliseconds. The promise also resolves on timeout.
   */
  async drain(timeoutMs: number): Promise<void> {
    if (this.#journal === undefined) await drain(this.#core, timeoutMs);
  }

  /**
   * Piggybacks application data on every ping and ack. Peers receive it within seconds as a
   * `probePayload` event.
   *
   * @param getPayload Returns at most 300 bytes, so that the probe still fits in one datagram.
   */
  setProbePayload(getPayload: () => Uint8Array): void {
    this.#getProbePayload = getPayload;
  }

  /**
   * Simulates a network partition by dropping all messages to and from the given members. Each call
   * replaces the previous one; pass `[]` to heal.
   *
   * @param ids Node IDs, or `"all"` for all current and future members.
   * @throws InvalidTypeError if `ids` is neither an array of strings nor `"all"`.
   */
  partition(ids: readonly string[] | "all"): void {
    if (ids !== "all")
      checkArray('ids must be an array of strings or "all"', ids, (id) => typeof id === "string");
    this.#partitionedFrom = ids === "all" ? ids : new Set(ids);
  }

  /** Leaves the mesh and closes the transport and journal. Safe to call more than once. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#core.close();
    this.#timers.cancelAll();
    this.#joined.reject(new MeshClosedError("join"));
    for (const queue of this.#queues) void queue.return();
    await this.#transport.close();
    await this.#journal?.close();
    this.#flushes.rejectAll(new MeshClosedError("flush"));
  }

  /** Calls {@linkcode close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #isPartitionedFrom(id: string): boolean {
    return this.#partitionedFrom === "all" || this.#partitionedFrom.has(id);
  }

  /** Caches collections by name, because each instance subscribes to the store. */
  #getOrCreateCollection<C>(name: string, open: () => C): C {
    const known = this.#collections.get(name) as C | undefined;
    const collection = known ?? open();
    this.#collections.set(name, collection);
    return collection;
  }

  async #start(peers: readonly string[]): Promise<void> {
    const transport = this.#transport;
    await transport.start({
      message: (bytes) => {
        const acceptsAll = this.#partitionedFrom !== "all" && this.#partitionedFrom.size === 0;
        if (acceptsAll || !this.#isPartitionedFrom(senderOf(bytes) ?? ""))
          this.#core.receive(bytes);
      },
      malformed: () => {},
      lost: () => {},
    });
    if (transport.connect === undefined) this.#core.membership.join(peers);
    else {
      const isAlone = (): boolean => this.#core.membership.size === 1;
      connectPeriodically(transport, peers, isAlone, this.#timers.after);
    }
  }

  async #persist(done: () => void, rewrite: () => Promise<void>): Promise<void> {
    try {
      // After a failure such as a full disk, recover by rewriting the entire journal.
      await this.#journal!.flush().catch(rewrite);
      done();
    } catch (error) {
      this.#flushes.rejectAll(error as Error);
    }
  }

  #createCore(generation: number, previous?: MeshCore): MeshCore {
    const { address } = this.#transport;
    const journal =
      this.#supersededCount === 0 ? this.#journal : this.#journal && withoutRecords(this.#journal);
    const options: MeshCoreOptions = {
      ...this.#options,
      peers: [],
      generation,
      previous,
      ...(address !== undefined && { address }),
      ...(journal !== undefined && { journal }),
    };
    return new MeshCore(options, this.#environment);
  }

  /**
   * Restarts the protocol with a higher generation number after the current generation is
   * superseded. This happens if the clock was set back or another node has the same ID. A restart
   * fixes the first case. In the second, a handshake with `address` decides which node must leave.
   */
  #startNewGeneration(generation: number, address = ""): void {
    if (address !== this.#transport.address)
      tryAdvertisedAddress(address, (at) => this.#transport.connect?.(at));
    this.#supersededCount += 1;
    const nowMs = REAL_TIME.nowMs();
    this.#isNewcomer ??= nowMs - (this.#firstContactMs ?? nowMs) < NEWCOMER_PERIOD_MS;
    if (this.#isNewcomer && this.#supersededCount > SUPERSEDED_MAX)
      return this.#leaveOnNameConflict();
    const peers = this.#core.membership.members.map(({ id }) => id);
    this.#core.stop();
    this.#core = this.#createCore(newGeneration(Date.now(), Math.random, generation), this.#core);
    this.#store.attach(this.#core);
    this.#core.membership.join(peers);
  }

  /** Resolves a conflict with a node that has the same ID: the node that started later leaves. */
  #onNameConflict(generation = ""): void {
    const { generation: own = "" } = this.#transport;
    if (nodeOf(generation) === this.id && generation < own) this.#leaveOnNameConflict();
  }

  #leaveOnNameConflict(): void {
    if (this.#core.isStopped) return;
    void this.close();
    const reason = new NameConflictError(this.id);
    if (!this.#listeners.emit("nameConflict", reason)) process.emitWarning(reason);
  }

  #memberChanged(kind: MemberEventKind, { id, address }: Member): void {
    this.#firstContactMs ??= REAL_TIME.nowMs();
    tryAdvertisedAddress(address, (at) => this.#transport.setAddress?.(id as RobotId, at));
    this.#store.memberChanged(id);
    this.#listeners.emit("peer", { kind, id });
  }
}
