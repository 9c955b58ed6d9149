/**
 * Queue of membership updates to gossip. Each update has a retransmit limit, and updates with the
 * fewest transmissions go first.
 *
 * @module
 */
import type { Member } from "./member.ts";
import { encodeMember } from "./membership_message.ts";

/** Lower bound on the size of an encoded update. */
const UPDATE_BYTES_MIN = 8;

export class Rumors {
  /** Encoded updates, indexed by transmit count and then by member ID. */
  readonly #rumors: Map<string, Uint8Array>[] = [];

  get size(): number {
    return this.#rumors.reduce((sum, { size }) => sum + size, 0);
  }

  /** Queues an update, replacing any queued update for the same member. */
  add(member: Member): void {
    this.delete(member.id);
    this.#at(0).set(member.id, encodeMember(member));
  }

  /** Removes the queued update for a member, if there is one. */
  delete(id: string): void {
    for (const rumors of this.#rumors) rumors.delete(id);
  }

  /**
   * Returns as many encoded updates as fit in `bytesMax`. An update is removed from the queue after
   * it has been sent `transmitsMax` times.
   */
  take(bytesMax: number, transmitsMax: number): Uint8Array[] {
    let remaining = bytesMax;
    const taken: (readonly [sent: number, id: string, rumor: Uint8Array])[] = [];
    for (const [sent, rumors] of this.#rumors.entries()) {
      for (const [id, rumor] of rumors) {
        if (remaining < UPDATE_BYTES_MIN) break;
        if (rumor.length > remaining) continue;
        remaining -= rumor.length;
        taken.push([sent, id, rumor]);
      }
    }
    for (const [sent, id, rumor] of taken) {
      this.#rumors[sent]!.delete(id);
      if (sent + 1 < transmitsMax) this.#at(sent + 1).set(id, rumor);
    }
    return taken.map(([, , rumor]) => rumor);
  }

  #at(sent: number): Map<string, Uint8Array> {
    return (this.#rumors[sent] ??= new Map());
  }
}
