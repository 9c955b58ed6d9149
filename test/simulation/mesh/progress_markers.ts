/**
 * Reveals which transactions a node has seen, using only ordinary keys. Each transaction stores its
 * sequence number under the writer's name, so the marker map is a version vector.
 *
 * A marker in every commit would hide bugs in commits that only delete. Each writer therefore also
 * has a spare key, and deleting that key counts as one more transaction.
 *
 * @module
 */
import type { VersionVector } from "../../../lib/version_vector.ts";
import type { Mesh, MeshMap } from "../../../mesh/mod.ts";
import type { Transaction } from "./history.ts";

export class ProgressMarkers {
  readonly #seqs: MeshMap<number>;
  readonly #spares: MeshMap<boolean>;

  constructor(mesh: Mesh) {
    this.#seqs = mesh.map<number>("progress");
    this.#spares = mesh.map<boolean>("spares");
  }

  /** Number of keys that the markers occupy. */
  get size(): number {
    return this.#seqs.size + this.#spares.size;
  }

  read(): VersionVector {
    const seen = new Map<string, number>();
    for (const [writer, seq] of this.#seqs.entries())
      seen.set(writer, this.#spares.has(writer) ? seq : seq + 1);
    return seen;
  }

  /** Calls `listener` with the progress of one writer whenever its sequence number changes. */
  onAdvance(listener: (seen: VersionVector) => void): void {
    this.#seqs.onChange(({ key, value }) => listener(new Map([[key, value ?? 0]])));
  }

  mark({ writer, seq }: Transaction, kind: "write" | "delete"): void {
    if (kind === "delete" && this.#spares.delete(writer)) return;
    this.#seqs.set(writer, seq);
    if (!this.#spares.has(writer)) this.#spares.set(writer, true);
  }
}
