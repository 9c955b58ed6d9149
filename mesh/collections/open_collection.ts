/**
 * The connection between a collection and the store. It lets the registry forget a collection that
 * has no entries and no listeners.
 *
 * @module
 */
import { Emitter } from "../base/listeners.ts";
import type { MeshStore, Watcher } from "./mesh_store.ts";

export class OpenCollection {
  readonly store: MeshStore;
  /** The prefix of the collection's stored keys. */
  readonly prefix: string;
  /** Receive the changes under {@linkcode prefix}, in this order. */
  readonly watchers: Watcher[] = [];
  /** The object that the application uses. */
  handle: unknown;
  /** The merge rule, if the collection is a map. */
  rule: unknown;
  /** Key prefixes of other merge rules whose entries have been reported as a conflict. */
  readonly conflictingPrefixes: string[] = [];
  readonly #emitters: { readonly hasListeners: boolean }[] = [];
  readonly #onListenersChange: (collection: OpenCollection) => void;

  constructor(
    store: MeshStore,
    prefix: string,
    onListenersChange: (collection: OpenCollection) => void,
  ) {
    this.store = store;
    this.prefix = prefix;
    this.#onListenersChange = onListenersChange;
  }

  /** Whether the collection has stored entries or listeners. */
  get isInUse(): boolean {
    return this.store.hasKeys(this.prefix) || this.#emitters.some((each) => each.hasListeners);
  }

  /**
   * Creates an emitter for the collection's events. The emitter refers to this object, so a handle
   * that the application still holds keeps receiving changes.
   */
  createEmitter<Args extends unknown[]>(): Emitter<Args> {
    const emitter = new Emitter<Args>(this.store.events, () => this.#onListenersChange(this));
    this.#emitters.push(emitter);
    return emitter;
  }
}
