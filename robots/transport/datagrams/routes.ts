/**
 * Maps node IDs to addresses, because the fault layer above the medium works only with IDs.
 *
 * @module
 */
import type { RobotId } from "../../engine/ids.ts";

/** Maximum number of routes, well above the peer limit. */
const ROUTES_MAX = 10_000;

export class Routes {
  readonly #addresses = new Map<RobotId, string>();

  set(id: RobotId, address: string): void {
    if (this.#addresses.size >= ROUTES_MAX) this.#addresses.clear();
    this.#addresses.set(id, address);
  }

  /** Returns the address for `to`, which is either a routed ID or already an address. */
  of(to: RobotId): string {
    return this.#addresses.get(to) ?? to;
  }
}
