/**
 * State that Node programs share, without a server in the middle.
 *
 * @module
 */
import { generationName, nodeOf } from "../crdt/lives.ts";
import { quote } from "../engine/format.ts";
import type { RobotId } from "../engine/ids.ts";
import { REAL_TIME } from "../platform/clock.ts";
import { type Journal, openJournal, withoutRecords } from "../storage/journal.ts";
import { ChangeQueue } from "./changes.ts";
import { type Change, MeshLog, MeshMap, MeshSet } from "./collections.ts";
import { MergedMap, type MergeRule, MeshCounter } from "./merged_map.ts";
import { Listeners } from "./listeners.ts";
import { Flushes } from "./flushes.ts";
import { handOver } from "./hand_over.ts";
import type { Member } from "./member.ts";
import type { MemberEventKind } from "./membership.ts";
import { senderOf } from "./message.ts";
import { newGeneration } from "../engine/life_number.ts";
import { MeshCore, type MeshEnvironment } from "./mesh_core.ts";
import { checkOptions, type MeshOptions } from "./mesh_options.ts";
import {
  greetRegularly,
  type Keyring,
  type MeshTransport,
  openUdp,
  tryAdvertisedAddress,
} from "./mesh_transport.ts";
import type { MeshEvents, MeshPeer, MeshStatus } from "./mesh_status.ts";
import { MeshStore } from "./mesh_store.ts";
import { OwnTimers } from "./own_timers.ts";
import type { Merge } from "./shares.ts";
import type { Json, Value, Writable } from "./values.ts";

const WRONG_CLOCK_MS = 1000;

/** A node that has been there for less has to go when two have one name. */
const NEWCOMER_MS = 5000;

/** Lives that a newcomer may begin because others know later ones of its name: with few both would leave. */
const OUTLIVED_MAX = 10;

export class Mesh implements AsyncDisposable {
  readonly id: string;
  readonly #transport: MeshTransport;
  readonly #journal: Journal | undefined;
  readonly #environment: MeshEnvironment;
  readonly #options: MeshOptions;
  readonly #store: MeshStore;
  readonly #map: MeshMap;
  readonly #listeners = new Listeners<MeshEvents>(["change", "peer", "note", "conflict", "ended"]);
  /** When it first met another member. */
  #metMs: number | undefined;
  /** Whether it was new in the mesh when somebody else with its name was noticed. */
  #isNewcomer: boolean | undefined;
  readonly #joined = Promise.withResolvers<void>();
  readonly #timers = new OwnTimers();
  readonly #queues = new Set<ChangeQueue<Change>>();
  readonly #collections = new Map<string, unknown>();
  #core: MeshCore;
  #outlived = 0;
  readonly #flushes = new Flushes();
  #closing: Promise<void> | undefined;
  #cutOff: ReadonlySet<string> | "everybody" = new Set();
  #attachment: (() => Uint8Array) | undefined;

  private constructor(
    options: MeshOptions,
    transport: MeshTransport,
    journal: Journal | undefined,
    generation: number,
    before: MeshCore | undefined,
  ) {
    this.id = options.id;
    this.#options = options;
    this.#transport = transport;
    this.#journal = journal;
    this.#environment = {
      ...REAL_TIME,
      after: this.#timers.after,
      wallMs: Date.now,
      durable: (done, rewrite) => void this.#keep(done, rewrite),
      send: (to, message, once) => {
        if (this.#isCutOff(to)) return;
        // It was closed meanwhile.
        this.#transport.send(to as RobotId, message, { once }).catch(() => {});
      },
      changed: (kind, member) => this.#memberChanged(kind, member),
      keysChanged: (keys) => this.#store.keysChanged(keys),
      agreed: this.#joined.resolve,
      outlived: (later, address) => this.#beginAgain(later, address),
      inherited: (isKnown) => this.#store.inherit(isKnown),
      attachment: () => this.#attachment?.(),
      attached: (id, bytes) => this.#listeners.tell("note", { id, bytes }),
    };
    // Whoever does not wait for it need not hear that it never happened.
    this.#joined.promise.catch(() => {});
    this.#core = this.#begin(generation, before);
    this.#store = new MeshStore(this.#core);
    this.#map = new MeshMap(this.#store, "");
    this.#store.listen("m\0", ({ key, value, by, isContested }) => {
      const change = { key, value, by };
      this.#listeners.tell("change", change);
      for (const queue of this.#queues) queue.add(change);
      if (isContested) this.#listeners.tell("conflict", change);
    });
  }

  /**
   * Joins a mesh, or begins one.
   *
   * @param before One that has ended, because its name was taken: this one goes on with all that it held.
   * @throws RangeError for a name that no node can have, and options that cannot be meant; what the transport throws.
   */
  static async open(options: MeshOptions, before?: Mesh): Promise<Mesh> {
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
    const mesh = new Mesh(options, transport, journal, generation, before && before.#core);
    transport.onPeer?.(({ id: peer, generation: theirs }) => {
      if (peer === id) mesh.#metNamesake(theirs);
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
   * Resolves once this node holds what another one held: whoever reads before may miss what was written earlier. Waits
   * as long as there is no other node; rejects when the mesh is closed before.
   */
  joined(): Promise<void> {
    return this.#joined.promise;
  }

  /** The members of the mesh but this one. */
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
   * The keys that all nodes have. To change them while the mesh goes on, `add` the new one at every node, then
   * `use` it at every node, then `remove` the old one at every node.
   *
   * @throws TypeError when the transport does not encrypt.
   */
  get keys(): Keyring {
    const { keys } = this.#transport;
    if (keys !== undefined) return keys;
    throw new TypeError("cannot change the keys because this transport has none");
  }

  status(): MeshStatus {
    const { members } = this.#core.membership;
    const wrong = members.filter(({ id }) => Math.abs(this.#core.skewMsOf(id)) >= WRONG_CLOCK_MS);
    return {
      id: this.id,
      address: this.#transport.address ?? "",
      keys: this.#map.size,
      alive: this.#core.membership.size - 1,
      observers: this.#core.observers.ids,
      wrongClocks: wrong.map(({ id }) => id),
      cutOff: this.#cutOff === "everybody" ? this.peers.map(({ id }) => id) : [...this.#cutOff],
    };
  }

  /** The time that the clocks of all members agree on: milliseconds since the Unix epoch. */
  nowMs(): number {
    return this.#core.nowMs();
  }

  get(key: string): Value | undefined {
    return this.#map.get(key);
  }

  set(key: string, value: Writable, options?: { readonly ephemeral?: boolean }): void {
    this.#map.set(key, value as Value, options);
  }

  delete(key: string): boolean {
    return this.#map.delete(key);
  }

  entries(options?: { readonly prefix?: string }): IterableIterator<[string, Value]> {
    return this.#map.entries(options);
  }

  /** Changes from now on, of this node too, until the loop ends or the mesh is closed. */
  changes(): AsyncIterableIterator<Change> {
    const queue = new ChangeQueue<Change>(() => void this.#queues.delete(queue));
    if (this.#core.isOver) void queue.return();
    else this.#queues.add(queue);
    return queue;
  }

  /** Calls `listener` from now on. Returns how to end that. */
  on<K extends keyof MeshEvents>(event: K, listener: (told: MeshEvents[K]) => void): () => void {
    return this.#listeners.add(event, listener);
  }

  /**
   * A map with a name of its own. All nodes must say the same of it.
   *
   * @param options `merge`: what stands of values that were written at the same time. `last`: the last one. `max`: the
   * largest number. `sum`: all that was added. A function merges two values; the order must not matter, nor whether
   * one comes twice.
   */
  map<V extends Writable = Value>(name: string, options?: { readonly merge?: "last" }): MeshMap<V>;
  map(name: string, options: { readonly merge: "max" | "sum" }): MergedMap<number>;
  map<V extends Json>(name: string, options: { readonly merge: Merge<V> }): MergedMap<V>;
  map<V extends Json>(
    name: string,
    { merge = "last" }: { readonly merge?: "last" | MergeRule<V> } = {},
  ): MeshMap | MergedMap<V> {
    if (merge === "last") return this.#once(`last ${name}`, () => new MeshMap(this.#store, name));
    if (typeof merge !== "function" && merge !== "max" && merge !== "sum")
      throw new RangeError(
        `cannot merge because merge must be last, max, sum or a function: got ${quote(merge)}`,
      );
    const rule = typeof merge === "string" ? merge : "own";
    return this.#once(`${rule} ${name}`, () => new MergedMap(this.#store, name, merge));
  }

  /** A number that everybody adds to. */
  counter(name: string): MeshCounter {
    return this.#once(`counter ${name}`, () => new MeshCounter(this.#store, name));
  }

  /** A set of JSON values. */
  collection<V extends Json>(name: string): MeshSet<V> {
    return this.#once(`set ${name}`, () => new MeshSet<V>(this.#store, name));
  }

  /** Values in the order in which they were appended. */
  log<V extends Writable = Value>(name: string): MeshLog<V> {
    return this.#once(
      `log ${name}`,
      () => new MeshLog<V>(this.#store, name, () => this.#core.nowMs()),
    );
  }

  /**
   * Resolves when all that was written until now outlives this node: with `dir` it is on the disk, without it
   * another node has it. Rejects when the disk fails, or the mesh is closed before.
   */
  flush(): Promise<void> {
    if (this.#core.isOver) return Promise.reject(closedError("flush", "another node had all"));
    return this.#flushes.begin((done) => this.#core.flush(done));
  }

  /** Resolves when another node has all that this one holds, or `dir` has it; or after `maxMs`. */
  async handOver(maxMs: number): Promise<void> {
    if (this.#journal === undefined) await handOver(this.#core, maxMs);
  }

  /**
   * Sends what `write` returns with each probe and its answer, so that others hear a `note` within seconds: at most
   * 300 bytes, to fit into the same datagram.
   */
  attach(write: () => Uint8Array): void {
    this.#attachment = write;
  }

  /**
   * Loses all messages to and from these members until it is called again: to try out what happens then. `everybody`:
   * also those who come later.
   */
  cutOff(ids: readonly string[] | "everybody"): void {
    this.#cutOff = ids === "everybody" ? ids : new Set(ids);
  }

  /** Leaves the mesh. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#core.close();
    this.#timers.end();
    this.#joined.reject(closedError("join", "another node answered"));
    for (const queue of this.#queues) void queue.return();
    await this.#transport.close();
    await this.#journal?.close();
    this.#flushes.end(closedError("flush", "another node had all"));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #isCutOff(id: string): boolean {
    return this.#cutOff === "everybody" || this.#cutOff.has(id);
  }

  /** Each collection is there once, because it listens to the store. */
  #once<C>(name: string, open: () => C): C {
    const known = this.#collections.get(name) as C | undefined;
    const collection = known ?? open();
    this.#collections.set(name, collection);
    return collection;
  }

  async #start(peers: readonly string[]): Promise<void> {
    const transport = this.#transport;
    await transport.start({
      message: (bytes) => {
        const hearsAll = this.#cutOff !== "everybody" && this.#cutOff.size === 0;
        if (hearsAll || !this.#isCutOff(senderOf(bytes) ?? "")) this.#core.receive(bytes);
      },
      malformed: () => {},
      lost: () => {},
    });
    if (transport.greet === undefined) this.#core.membership.join(peers);
    else {
      const isAlone = (): boolean => this.#core.membership.size === 1;
      greetRegularly(transport, peers, isAlone, this.#timers.after);
    }
  }

  async #keep(done: () => void, rewrite: () => Promise<void>): Promise<void> {
    try {
      // After a failure, such as a full disk, all is written again.
      await this.#journal!.flush().catch(rewrite);
      done();
    } catch (error) {
      this.#flushes.end(error as Error);
    }
  }

  #begin(generation: number, outlived?: MeshCore): MeshCore {
    const { address } = this.#transport;
    const journal =
      this.#outlived === 0 ? this.#journal : this.#journal && withoutRecords(this.#journal);
    const options = {
      ...this.#options,
      peers: [],
      generation,
      outlived,
      ...(address !== undefined && { address }),
      ...(journal !== undefined && { journal }),
    };
    return new MeshCore(options, this.#environment);
  }

  /**
   * Others know a later life of this node. After a clock was put back one more will do. Otherwise another node has
   * the same name: the one that came later has to go. If somebody answers there, the two find out which that is.
   */
  #beginAgain(generation: number, address = ""): void {
    if (address !== this.#transport.address)
      tryAdvertisedAddress(address, (at) => this.#transport.greet?.(at));
    this.#outlived += 1;
    const nowMs = REAL_TIME.nowMs();
    this.#isNewcomer ??= nowMs - (this.#metMs ?? nowMs) < NEWCOMER_MS;
    if (this.#isNewcomer && this.#outlived > OUTLIVED_MAX) return this.#leaveToNamesake();
    const peers = this.#core.membership.members.map(({ id }) => id);
    this.#core.stop();
    this.#core = this.#begin(newGeneration(Date.now(), Math.random, generation), this.#core);
    this.#store.attach(this.#core);
    this.#core.membership.join(peers);
  }

  /** Another node has the name of this one: the one that was started later has to go. */
  #metNamesake(generation = ""): void {
    const { generation: own = "" } = this.#transport;
    if (nodeOf(generation) === this.id && generation < own) this.#leaveToNamesake();
  }

  #leaveToNamesake(): void {
    if (this.#core.isOver) return;
    void this.close();
    const reason = new Error(`cannot join the mesh because another node is named ${this.id}`);
    if (!this.#listeners.tell("ended", reason)) process.emitWarning(reason);
  }

  #memberChanged(kind: MemberEventKind, { id, address }: Member): void {
    this.#metMs ??= REAL_TIME.nowMs();
    tryAdvertisedAddress(address, (at) => this.#transport.learn?.(id as RobotId, at));
    this.#store.memberChanged(id);
    this.#listeners.tell("peer", { kind, id });
  }
}

function closedError(what: string, before: string): Error {
  return new Error(`cannot ${what} because the mesh was closed before ${before}`);
}
