/**
 * A client of one mesh generation. It applies each update to both the mesh and the reference model,
 * and compares their reads.
 *
 * @module
 */
import type { VersionVector } from "../../../lib/version_vector.ts";
import type { Cancel } from "../../../lib/environment.ts";
import type { Mesh } from "../../../mesh/mod.ts";
import { livePeersOf } from "../deployment/links.ts";
import type { NodeGeneration } from "../deployment/workload.ts";
import { type Collection, ONLY_KEY, openCollections } from "./collections.ts";
import type { Fail } from "./guarantees.ts";
import {
  COLLECTION_NAMES,
  type CollectionName,
  type History,
  type Transaction,
} from "./history.ts";
import { checkPresence, type Owner } from "./presence.ts";
import { ProgressMarkers } from "./progress_markers.ts";
import { LogReader, Mirror } from "./subscribers.ts";

/** The keys on which clients conflict. */
export const HOT_KEYS = ["a", "b", "ü/c"];

/**
 * Change in the size of the bulk map from which the client assumes that a merge is in progress. The
 * mesh applies a delta with thousands of keys over several turns of the event loop, and reads
 * between those turns see only part of the delta.
 */
const LARGE_MERGE_KEYS = 1000;

/** Upper bound on the pause between two turns of a large merge. */
const MERGE_PAUSE_MS = 10;

export interface ClientOptions {
  readonly node: NodeGeneration;
  readonly mesh: Mesh;
  readonly history: History;
  /** A log cursor from another generation, or `""`. */
  readonly cursor: string;
  readonly fail: Fail;
  readonly note: (text: string) => void;
  /** A listener that may write. It runs before the listeners that check the order of events. */
  readonly onHotChange: (key: string, value: unknown) => void;
}

export class MeshClient implements Owner {
  readonly id: string;
  readonly writer: string;
  readonly node: NodeGeneration;
  readonly mesh: Mesh;
  readonly fail: Fail;
  readonly note: (text: string) => void;
  readonly collections: Readonly<Record<CollectionName, Collection>>;
  readonly markers: ProgressMarkers;
  readonly logReader: LogReader;
  readonly ephemeral = new Map<string, string>();
  readonly #history: History;
  readonly #mirrors: ReadonlyMap<CollectionName, Mirror>;
  #seen: VersionVector = new Map();
  #transaction: Transaction | undefined;
  #bulkSize: number;
  #cancelMergeTimer: Cancel | undefined;
  #isClosing = false;

  constructor({ node, mesh, history, cursor, fail, note, onHotChange }: ClientOptions) {
    this.id = mesh.id;
    this.writer = `${mesh.id}#${node.generation}`;
    this.node = node;
    this.mesh = mesh;
    this.fail = fail;
    this.note = note;
    this.#history = history;
    this.collections = openCollections(mesh);
    this.markers = new ProgressMarkers(mesh);
    this.logReader = new LogReader(mesh.log<number>("log"), cursor);
    this.collections.hot.watch(onHotChange);
    this.#mirrors = new Map(
      // No event reports the removal of a log entry, so `logReader` follows the log instead.
      COLLECTION_NAMES.filter((name) => name !== "log").map((name) => [
        name,
        new Mirror(name, this.collections[name]),
      ]),
    );
    this.#bulkSize = mesh.map("bulk").size;
    mesh.map("bulk").onChange(() => this.#detectLargeMerge());
  }

  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** IDs of the peers that this node considers alive. */
  get livePeers(): string[] {
    return livePeersOf(this.mesh);
  }

  /**
   * Returns whether the node may have applied only part of a large delta. The markers are then
   * unreliable, so reads are not checked and callers may write only to new keys.
   */
  isMerging(): boolean {
    this.#detectLargeMerge();
    return this.#cancelMergeTimer !== undefined;
  }

  /** Returns the transactions that the node has seen, or a lower bound during a large merge. */
  observe(): VersionVector {
    if (this.#transaction !== undefined || this.isMerging()) return this.#seen;
    const seen = this.markers.read();
    this.#history.checkProgress(this.#seen, seen, this.fail);
    return (this.#seen = seen);
  }

  /** Runs `update` in a new transaction, or in the current one if calls are nested. */
  transact(kind: "write" | "delete", update: (transaction: Transaction) => void): void {
    if (this.#transaction !== undefined) return update(this.#transaction);
    const transaction = this.#history.begin(this.writer, this.observe());
    this.#transaction = transaction;
    this.#seen = transaction.seen;
    this.note(`begins transaction ${transaction.seq} of ${this.writer}`);
    update(transaction);
    this.markers.mark(transaction, kind);
    this.#transaction = undefined;
  }

  write(name: CollectionName, key: string, value: number, paddingBytes = 0): void {
    this.transact("write", (transaction) => {
      if (name !== "bulk") this.note(`writes ${value} to ${name}/${key}`);
      if (name === "hot") this.ephemeral.delete(key);
      this.#history.model(name).write(transaction, key, value);
      this.collections[name].write(key, value, paddingBytes);
    });
  }

  delete(name: CollectionName, key: string): void {
    if (name === "hot") this.ephemeral.delete(key);
    this.#removeDurable(name, key, () => {
      if (name !== "bulk") this.note(`deletes ${name}/${key}`);
      this.collections[name].delete!(key);
    });
  }

  clear(name: CollectionName): void {
    const model = this.#history.model(name);
    const seen = this.observe();
    if (model.keys.every((key) => model.read(seen, key).length === 0)) return;
    this.transact("delete", (transaction) => {
      this.note(`clears ${name}`);
      for (const key of model.keys) model.delete(transaction, key);
      this.collections[name].clear!();
    });
  }

  trimLog(maxLength: number): void {
    const values = this.collections.log.read(ONLY_KEY);
    if (values.length <= maxLength) return;
    this.transact("delete", (transaction) => {
      this.note(`trims the log to ${maxLength} entries`);
      const kept = values.slice(values.length - maxLength);
      this.#history.model("log").delete(transaction, ONLY_KEY, kept);
      this.mesh.log("log").trim({ maxLength });
    });
  }

  setEphemeral(key: string, value: string): void {
    this.ephemeral.set(key, value);
    this.#removeDurable("hot", key, () => {
      this.note(`writes ${value} to hot/${key}`);
      this.mesh.map("hot").set(key, value, { ephemeral: true });
    });
  }

  /** Checks every key of the given collections. Must not be called from a listener. */
  checkReads(names: readonly CollectionName[] = COLLECTION_NAMES): void {
    if (this.isMerging()) return;
    const seen = this.observe();
    for (const name of names) {
      const model = this.#history.model(name);
      for (const key of model.keys)
        model.checkRead(seen, key, this.collections[name].read(key), this.fail);
      this.#mirrors.get(name)?.check(this.fail);
      this.#checkSize(name);
    }
    if (names.includes("log")) this.logReader.check(this.fail);
    if (names.includes("hot")) this.checkEphemeral([this], this.fail);
  }

  /** Applies {@linkcode checkPresence} to every hot key. */
  checkEphemeral(owners: readonly Owner[], fail: Fail): void {
    const { livePeers } = this;
    for (const key of HOT_KEYS) {
      const siblings = this.mesh
        .map("hot")
        .siblings(key)
        .filter(({ value }) => typeof value === "string");
      checkPresence({ key, siblings, livePeers }, owners, fail);
    }
  }

  close(): Promise<void> {
    this.#isClosing = true;
    return this.mesh.close().finally(() => this.#cancelMergeTimer?.());
  }

  #checkSize(name: CollectionName): void {
    const size = this.collections[name].size?.();
    const { length } = [...this.collections[name].entries()];
    if (size !== undefined && size !== length)
      this.fail("collection_size", `the size of ${name} is ${size}, but it has ${length} entries`);
  }

  /** Runs `remove`, in a transaction only if the key has durable values. */
  #removeDurable(name: CollectionName, key: string, remove: () => void): void {
    const model = this.#history.model(name);
    if (model.read(this.observe(), key).length === 0) return remove();
    this.transact("delete", (transaction) => {
      model.delete(transaction, key);
      remove();
    });
  }

  #detectLargeMerge(): void {
    const previousSize = this.#bulkSize;
    this.#bulkSize = this.mesh.map("bulk").size;
    if (Math.abs(this.#bulkSize - previousSize) < LARGE_MERGE_KEYS) return;
    this.#cancelMergeTimer?.();
    this.#cancelMergeTimer = this.node.process.platform.after(MERGE_PAUSE_MS, () => {
      this.#cancelMergeTimer = undefined;
    });
  }
}
