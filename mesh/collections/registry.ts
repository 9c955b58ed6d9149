/**
 * Creates and caches the collections of a mesh, and detects maps that are used with conflicting
 * merge rules.
 *
 * A collection without entries or listeners is held only weakly, so an application can use any
 * number of short-lived names.
 *
 * @module
 */
import { quote } from "../../lib/format.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { ChurnMap } from "../dots/churn_map.ts";
import { MergeRuleConflictError } from "../base/errors.ts";
import type { MeshStore, Watcher } from "./mesh_store.ts";
import {
  checkFinite,
  copyJson,
  type JsonInput,
  KIND,
  type MeshInput,
  prefixOf,
} from "../base/values.ts";
import { LatticeValues } from "./lattice_values.ts";
import { MergedMap, type MergeRule, MeshCounter } from "./merged_map.ts";
import { MeshLog } from "./mesh_log.ts";
import { MeshMap } from "./mesh_map.ts";
import { MeshSet } from "./mesh_set.ts";
import { OpenCollection } from "./open_collection.ts";
import { Sums } from "./sums.ts";

/** Each rule has its own key range, so values written under another rule are never misread. */
const RULE_NAMES = ["last", "max", "sum", "custom"] as const;

const MAP_KINDS: ReadonlySet<string> = new Set(RULE_NAMES.map((rule) => KIND[rule]));

/**
 * Number of unused collections that are kept anyway. In a program that has only a few names, the
 * detection of conflicting merge rules then never depends on garbage collection.
 */
const RECENT_COUNT = 256;

type Rule<V extends JsonInput> = "last" | MergeRule<V>;

export class CollectionRegistry {
  readonly #store: MeshStore;
  readonly #nowMs: () => number;
  readonly #onError: (error: Error) => void;
  /** All open collections, by {@linkcode idOf}. */
  readonly #open = new Map<string, WeakRef<OpenCollection>>();
  readonly #finalizer = new FinalizationRegistry<string>((id) => {
    if (this.#open.get(id)?.deref() === undefined) this.#open.delete(id);
  });
  /** Keeps the collections that are in use from being garbage-collected. */
  readonly #inUse = new ChurnMap<OpenCollection, OpenCollection>();
  /** Does the same for the collections that were opened or emptied last, oldest first. */
  readonly #recent = new Set<OpenCollection>();

  /** @param onError Called when the replica has entries that were written with another rule. */
  constructor(store: MeshStore, nowMs: () => number, onError: (error: Error) => void) {
    this.#store = store;
    this.#nowMs = nowMs;
    this.#onError = onError;
    store.watcherOf = (prefix) => this.#watcherOf(prefix);
  }

  map<V extends JsonInput>(name: string, rule: Rule<V>): MeshMap | MergedMap<V> {
    const prefix = prefixOf(KIND[nameOf(rule)], name);
    const collection = this.#getOrCreate(prefix, (created) => this.#createMap(name, created, rule));
    const openRule = collection.rule as Rule<V> | undefined;
    // Compare functions by source text, because an inline function is a new object on every call.
    if (openRule !== undefined && openRule !== rule && String(openRule) !== String(rule))
      throw new MergeRuleConflictError(
        `cannot open map ${quote(name)}: it is already open with a different merge rule (${nameOf(openRule)})`,
      );
    collection.rule = rule;
    if (openRule === undefined)
      for (const kind of MAP_KINDS) this.#checkRule(collection, kind + prefix.slice(1));
    return collection.handle as MeshMap | MergedMap<V>;
  }

  /** Opens the default map. `watcher` receives its changes before its own listeners do. */
  defaultMap(watcher: Watcher): MeshMap {
    const map = this.map("", "last") as MeshMap;
    this.#find(prefixOf(KIND.last, ""))!.watchers.unshift(watcher);
    return map;
  }

  counter(name: string): MeshCounter {
    const prefix = prefixOf(KIND.counter, name);
    return this.#getOrCreate(prefix, (open) => new MeshCounter(new Sums(open)))
      .handle as MeshCounter;
  }

  valueSet<V extends JsonInput>(name: string): MeshSet<V> {
    const prefix = prefixOf(KIND.set, name);
    return this.#getOrCreate(prefix, (open) => new MeshSet(open)).handle as MeshSet<V>;
  }

  log<V extends MeshInput>(name: string): MeshLog<V> {
    const create = (collection: OpenCollection): MeshLog<V> => new MeshLog(collection, this.#nowMs);
    return this.#getOrCreate(prefixOf(KIND.log, name), create).handle as MeshLog<V>;
  }

  #find(prefix: string): OpenCollection | undefined {
    return this.#open.get(idOf(prefix))?.deref();
  }

  #getOrCreate(
    prefix: string,
    createHandle: (collection: OpenCollection) => unknown,
  ): OpenCollection {
    const existing = this.#find(prefix);
    if (existing !== undefined) return existing;
    const collection = new OpenCollection(this.#store, prefix, this.#retainIfInUse);
    collection.handle = createHandle(collection);
    const id = idOf(prefix);
    this.#open.set(id, new WeakRef(collection));
    this.#finalizer.register(collection, id);
    this.#addRecent(collection);
    this.#retainIfInUse(collection);
    return collection;
  }

  readonly #retainIfInUse = (collection: OpenCollection): void => {
    if (collection.isInUse) this.#inUse.set(collection, collection);
    else if (this.#inUse.delete(collection)) this.#addRecent(collection);
  };

  #addRecent(collection: OpenCollection): void {
    this.#recent.add(collection);
    const [oldest] = this.#recent;
    if (this.#recent.size > RECENT_COUNT) this.#recent.delete(oldest!);
  }

  #watcherOf(prefix: string): Watcher | undefined {
    const collection = this.#find(prefix);
    if (collection === undefined) return undefined;
    if (collection.prefix !== prefix) return () => this.#checkRule(collection, prefix);
    return (changes) => {
      for (const watcher of collection.watchers) watcher(changes);
      this.#retainIfInUse(collection);
    };
  }

  #createMap<V extends JsonInput>(
    name: string,
    collection: OpenCollection,
    rule: Rule<V>,
  ): MeshMap | MergedMap<number> | MergedMap<V> {
    if (rule === "last") return new MeshMap(collection);
    if (rule === "sum") return new MergedMap(new Sums(collection));
    const onMergeError = (cause: unknown): void => {
      const message = `cannot merge the values of map ${quote(name)}: ${String(cause)}`;
      this.#onError(new MergeRuleConflictError(message, { cause }));
    };
    if (rule === "max")
      return new MergedMap(new LatticeValues(collection, { ...MAX_LATTICE, onMergeError }));
    return new MergedMap(
      new LatticeValues<V>(collection, {
        merge: rule,
        copy: copyJson,
        accepts: isJson,
        onMergeError,
      }),
    );
  }

  /** Reports, once per rule, that a map has entries under the key prefix of a different rule. */
  #checkRule(
    { prefix: ownPrefix, rule, conflictingPrefixes }: OpenCollection,
    prefix: string,
  ): void {
    if (prefix === ownPrefix || conflictingPrefixes.includes(prefix)) return;
    if (this.#store.count(prefix) === 0) return;
    const [entry] = this.#store.keys(prefix).flatMap((key) => this.#store.siblings(prefix + key));
    if (entry === undefined) return;
    conflictingPrefixes.push(prefix);
    const otherRule = RULE_NAMES.find((each) => prefix.startsWith(KIND[each]));
    this.#onError(
      new MergeRuleConflictError(
        `node ${entry.node} wrote to map ${quote(prefix.slice(1, -1))} with merge rule "${otherRule}", but this node uses "${nameOf(rule)}" and cannot read those entries`,
      ),
    );
  }
}

/** Identifies a collection by its key prefix. Maps have the same ID whatever their merge rule. */
function idOf(prefix: string): string {
  const kind = prefix.charAt(0);
  return kind !== KIND.last && MAP_KINDS.has(kind) ? KIND.last + prefix.slice(1) : prefix;
}

const MAX_LATTICE = {
  merge: Math.max,
  copy: (value: number) => checkFinite("value", value),
  accepts: Number.isFinite,
};

function isJson(decoded: unknown): boolean {
  return decoded !== undefined && !(decoded instanceof Uint8Array);
}

function nameOf(rule: unknown): (typeof RULE_NAMES)[number] {
  if (typeof rule === "function") return "custom";
  if (rule === "last" || rule === "max" || rule === "sum") return rule;
  throw new InvalidValueError(
    `merge must be "last", "max", "sum" or a function, got ${quote(rule)}`,
  );
}
