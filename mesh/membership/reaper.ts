/**
 * Removes failed and departed members from the member table. Reaping is a local decision and is
 * never gossiped.
 *
 * @module
 */
import type { Member } from "./member.ts";
import type { MemberTable } from "./member_table.ts";

export class Reaper {
  readonly #table: MemberTable;
  readonly #timeoutMs: number;
  readonly #onReaped: (member: Member) => void;

  constructor(table: MemberTable, timeoutMs: number, onReaped: (member: Member) => void) {
    this.#table = table;
    this.#timeoutMs = timeoutMs;
    this.#onReaped = onReaped;
  }

  /** Reaps the members that have been inactive for the whole timeout. */
  reapExpired(nowMs: number): void {
    for (const { member, sinceMs } of this.#table.inactivePeers) {
      if (nowMs - sinceMs >= this.#timeoutMs) this.reap(member.id);
    }
  }

  /**
   * Reaps members early, oldest first, until `newcomer` fits in the table.
   *
   * @returns False if live members fill the table. In practice, this happens only if it is flooded
   *   with forged members.
   */
  freeCapacityFor(newcomer: Member): boolean {
    while (!this.#table.hasCapacityFor(newcomer)) {
      const [oldest] = this.#table.inactivePeers;
      if (oldest === undefined) return false;
      this.reap(oldest.member.id);
    }
    return true;
  }

  /** Reaps a member immediately. Does nothing if the member is unknown. */
  reap(id: string): void {
    const member = this.#table.get(id);
    if (member === undefined) return;
    this.#table.delete(id);
    this.#onReaped(member);
  }
}
