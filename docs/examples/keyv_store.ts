/**
 * A Keyv 6 store with one mesh map per namespace: `new Keyv(new MeshKeyvStore(mesh))`.
 *
 * @module
 */
import { EventEmitter } from "node:events";
import type { Mesh, MeshMap } from "hearsay/mesh";
import { type KeyvStorageAdapter, keyvStorageCapability, type KeyvStorageEntry } from "keyv";

export class MeshKeyvStore extends EventEmitter implements KeyvStorageAdapter {
  readonly capabilities;
  readonly #map: () => MeshMap<string>;
  namespace: string | undefined;

  constructor(mesh: Mesh) {
    super();
    this.capabilities = keyvStorageCapability(this);
    // Keyv assigns the namespace after construction.
    this.#map = () => mesh.map<string>(`keyv:${this.namespace ?? ""}`);
  }

  get = async (key: string) => this.#map().get(key);
  has = async (key: string) => this.#map().has(key);
  delete = async (key: string) => this.#map().delete(key);
  getMany = async (keys: string[]) => Promise.all(keys.map(this.get));
  hasMany = async (keys: string[]) => Promise.all(keys.map(this.has));
  deleteMany = async (keys: string[]) => Promise.all(keys.map(this.delete));

  async set(key: string, serialized: string, expires?: number): Promise<boolean> {
    const ttlMs = expires === undefined ? undefined : expires - Date.now();
    if (ttlMs === undefined || ttlMs > 0) this.#map().set(key, serialized, { ttlMs });
    else this.#map().delete(key);
    return true;
  }

  async setMany(entries: KeyvStorageEntry[]): Promise<boolean[]> {
    return Promise.all(entries.map(({ key, value, expires }) => this.set(key, value, expires)));
  }

  async clear(): Promise<void> {
    for (const [key] of this.#map().entries()) this.#map().delete(key);
  }

  async *iterator(): AsyncGenerator<[string, string], void> {
    yield* this.#map().entries();
  }
}
