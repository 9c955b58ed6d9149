/**
 * Binds display names to public keys by trust on first use. Bindings are local to a node. Authors
 * choose their own timestamps, so the history cannot prove which claim came first.
 *
 * @module
 */
import { nodeOf } from "../../../lib/generation_name.ts";
import type { ChatEvent } from "./event.ts";
import { skeletonOf } from "./text_rules.ts";

/** A node's permanent decision that a name, and any confusable name, belongs to a public key. */
export interface NameBinding {
  readonly kind: "binding";
  readonly name: string;
  readonly id: string;
}

/** The public key that owns each name, keyed by {@linkcode skeletonOf}. */
export type NameOwners = ReadonlyMap<string, string>;

export class NameBindings {
  readonly #owners: Map<string, string>;
  /** Unbound names that only one key has claimed, by skeleton. */
  readonly #candidates = new Map<string, NameBinding>();
  /** Skeletons that several keys claimed before any was bound. They are never bound. */
  readonly #contested = new Set<string>();

  constructor(stored: readonly NameBinding[]) {
    this.#owners = new Map(stored.map(({ name, id }) => [skeletonOf(name), id]));
  }

  get owners(): NameOwners {
    return this.#owners;
  }

  /** Records the name that an event claims, if any. */
  observe(event: ChatEvent): void {
    if (!("name" in event)) return;
    const skeleton = skeletonOf(event.name);
    const id = nodeOf(event.author);
    if (this.#owners.has(skeleton) || this.#contested.has(skeleton)) return;
    const candidate = this.#candidates.get(skeleton);
    if (candidate === undefined) {
      this.#candidates.set(skeleton, { kind: "binding", name: event.name, id });
    } else if (candidate.id !== id) {
      this.#candidates.delete(skeleton);
      this.#contested.add(skeleton);
    }
  }

  /**
   * Binds each uncontested name and returns the new bindings for the caller to persist.
   *
   * @param claimant Binds only the names of this public key.
   */
  bindUncontested(claimant?: string): NameBinding[] {
    const bound = [...this.#candidates].filter(([, { id }]) => id === (claimant ?? id));
    for (const [skeleton, { id }] of bound) {
      this.#candidates.delete(skeleton);
      this.#owners.set(skeleton, id);
    }
    return bound.map(([, binding]) => binding);
  }
}
