/**
 * Creates and caches the collections of a mesh, and detects maps that are used with conflicting
 * merge rules.
 *
 * @module
 */
import { quote } from "../../lib/format.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { MergeRuleConflictError } from "../errors.ts";
import type { MeshStore } from "../mesh_store.ts";
import {
  checkFinite,
  copyJson,
  type JsonInput,
  KIND,
  type MeshInput,
  prefixOf,
} from "../values.ts";
import { LatticeValues } from "./lattice_values.ts";
import { MergedMap, type MergeRule, MeshCounter } from "./merged_map.ts";
import { MeshLog } from "./mesh_log.ts";
import { MeshMap } from "./mesh_map.ts";
import { MeshSet } from "./mesh_set.ts";
import { Sums } from "./sums.ts";

/** Each rule has its own key range, so values written under another rule are never misread. */
const RULE_NAMES = ["last", "max", "sum", "custom"] as const;

type Rule<V extends JsonInput> = "last" | MergeRule<V>;

export class CollectionRegistry {
  readonly #store: MeshStore;
  readonly #nowMs: () => number;
  readonly #onError: (error: Error) => void;
  readonly #byPrefix = new Map<string, unknown>();
  /** The rule of each open map. */
  readonly #rules = new Map<string, string | object>();

  /** @param onError Called when the replica has entries that were written with another rule. */
  constructor(store: MeshStore, nowMs: () => number, onError: (error: Error) => void) {
    this.#store = store;
    this.#nowMs = nowMs;
    this.#onError = onError;
  }

  map<V extends JsonInput>(name: string, rule: Rule<V>): MeshMap | MergedMap<V> {
    const prefix = prefixOf(KIND[nameOf(rule)], name);
    const openRule = this.#rules.get(name) as Rule<V> | undefined;
    // Compare functions by source text, because an inline function is a new object on every call.
    if (openRule !== undefined && openRule !== rule && String(openRule) !== String(rule))
      throw new MergeRuleConflictError(
        `cannot open map ${quote(name)}: it is already open with a different merge rule (${nameOf(openRule)})`,
      );
    this.#rules.set(name, rule);
    const map = this.#getOrCreate(prefix, () => this.#createMap(name, prefix, rule));
    if (openRule === undefined) this.#watchOtherRules(name, nameOf(rule));
    return map as MeshMap | MergedMap<V>;
  }

  counter(name: string): MeshCounter {
    const prefix = prefixOf(KIND.counter, name);
    return this.#getOrCreate(prefix, () => new MeshCounter(new Sums(this.#store, prefix)));
  }

  valueSet<V extends JsonInput>(name: string): MeshSet<V> {
    return this.#getOrCreate(prefixOf(KIND.set, name), () => new MeshSet<V>(this.#store, name));
  }

  log<V extends MeshInput>(name: string): MeshLog<V> {
    const create = (): MeshLog<V> => new MeshLog(this.#store, name, this.#nowMs);
    return this.#getOrCreate(prefixOf(KIND.log, name), create);
  }

  #getOrCreate<C>(prefix: string, create: () => C): C {
    if (!this.#byPrefix.has(prefix)) this.#byPrefix.set(prefix, create());
    return this.#byPrefix.get(prefix) as C;
  }

  #createMap<V extends JsonInput>(
    name: string,
    prefix: string,
    rule: Rule<V>,
  ): MeshMap | MergedMap<number> | MergedMap<V> {
    const store = this.#store;
    if (rule === "last") return new MeshMap(store, name);
    if (rule === "sum") return new MergedMap(new Sums(store, prefix));
    const onMergeError = (cause: unknown): void => {
      const message = `cannot merge the values of map ${quote(name)}: ${String(cause)}`;
      this.#onError(new MergeRuleConflictError(message, { cause }));
    };
    if (rule === "max")
      return new MergedMap(new LatticeValues(store, prefix, { ...MAX_LATTICE, onMergeError }));
    return new MergedMap(
      new LatticeValues<V>(store, prefix, {
        merge: rule,
        copy: copyJson,
        accepts: isJson,
        onMergeError,
      }),
    );
  }

  /** Reports, once per rule, existing and future entries that belong to a different rule. */
  #watchOtherRules(name: string, localRule: string): void {
    for (const rule of RULE_NAMES.filter((each) => each !== localRule)) {
      const prefix = prefixOf(KIND[rule], name);
      let isReported = false;
      const check = (): void => {
        if (isReported || this.#store.count(prefix) === 0) return;
        const [entry] = this.#store
          .keys(prefix)
          .flatMap((key) => this.#store.siblings(prefix + key));
        if (entry === undefined) return;
        isReported = true;
        this.#onError(
          new MergeRuleConflictError(
            `node ${entry.node} wrote to map ${quote(name)} with merge rule "${rule}", but this node uses "${localRule}" and cannot read those entries`,
          ),
        );
      };
      this.#store.watch(prefix, check);
      check();
    }
  }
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
