/**
 * Selects the peers to exchange data with. In a small mesh, every member is eligible. In a large
 * mesh, a member must first have contacted this node directly, which stops a flood of forged
 * members from crowding out real ones.
 *
 * @module
 */
import type { RobotId } from "../engine/ids.ts";
import { Roster } from "../engine/roster.ts";
import { isLive, type Member } from "./member.ts";

/**
 * Maximum cluster size for a full mesh. Up to this size, every member is a gossip partner, even if
 * it has never contacted this node.
 */
const FULL_MESH_MAX = 32;

export class Partners {
  readonly #members: () => readonly Member[];
  readonly #verified: Set<string>;
  /**
   * The cached list of gossip partners. It is rebuilt lazily, because many members may join at
   * once.
   */
  #roster: Roster | undefined;

  /** @param self The local node ID, which is always included in the partner list. */
  constructor(self: string, members: () => readonly Member[]) {
    this.#members = members;
    this.#verified = new Set([self]);
  }

  /** Records that a message was received directly from `id`. */
  markVerified(id: string): void {
    if (this.#verified.has(id)) return;
    this.#verified.add(id);
    this.#roster = undefined;
  }

  /** Invalidates the cached partner list after a membership change. */
  invalidate(): void {
    this.#roster = undefined;
  }

  get roster(): Roster {
    return (this.#roster ??= this.#buildRoster());
  }

  #buildRoster(): Roster {
    const live = this.#members().filter(isLive);
    const ids = live.map(({ id }) => id as RobotId);
    const verified = ids.filter((id) => this.#verified.has(id));
    // Drop departed members to bound memory use.
    this.#verified.clear();
    for (const id of verified) this.#verified.add(id);
    return new Roster(ids.length <= FULL_MESH_MAX ? ids : verified);
  }
}
