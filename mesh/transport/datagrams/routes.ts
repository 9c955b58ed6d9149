/**
 * Maps node IDs to addresses. Datagrams are addressed by ID until they are sent, because the fault
 * injection layer works only with IDs.
 *
 * @module
 */
import type { NodeId } from "../../../lib/ids.ts";

/** Maximum number of routes, well above the number of peers that a node tracks. */
const ROUTES_MAX = 10_000;

export class Routes {
  readonly #addresses = new Map<NodeId, string>();

  set(id: NodeId, address: string): void {
    if (this.#addresses.size >= ROUTES_MAX) this.#addresses.clear();
    this.#addresses.set(id, address);
  }

  delete(id: NodeId): void {
    this.#addresses.delete(id);
  }

  /**
   * Returns the address of the given node. If no address is known, the argument is assumed to be an
   * address and is returned unchanged.
   */
  of(to: NodeId): string {
    return this.#addresses.get(to) ?? to;
  }
}
