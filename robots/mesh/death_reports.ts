/**
 * Gives a member time to refute a report of its death if this node never suspected it. Such reports
 * arrive when a partition heals, because each side has declared the other dead. Accepting them at
 * once would briefly fail healthy members, hiding their ephemeral keys and their clock reports.
 *
 * @module
 */
import { compareMembers, type Member } from "./member.ts";
import type { MemberTable } from "./member_table.ts";

export interface DeathReportEffects {
  /** Sends the report to the member that it declares dead. */
  notify(report: Member): void;
  afterGracePeriod(action: () => void): void;
  /** Merges the report into the member list. This has no effect if it has been refuted. */
  merge(report: Member): void;
}

export class DeathReports {
  readonly #table: MemberTable;
  readonly #effects: DeathReportEffects;
  readonly #deferredIds = new Set<string>();

  constructor(table: MemberTable, effects: DeathReportEffects) {
    this.#table = table;
    this.#effects = effects;
  }

  /** Defers an unexpected death report. Returns false if the caller should merge `update` now. */
  defer(update: Member): boolean {
    if (!this.#isUnexpectedDeath(update)) return false;
    if (this.#deferredIds.has(update.id)) return true;
    this.#deferredIds.add(update.id);
    this.#effects.notify(update);
    this.#effects.afterGracePeriod(() => {
      this.#deferredIds.delete(update.id);
      this.#effects.merge(update);
    });
    return true;
  }

  #isUnexpectedDeath(update: Member): boolean {
    if (update.status !== "dead" || update.id === this.#table.self.id) return false;
    const current = this.#table.get(update.id);
    return current?.status === "alive" && compareMembers(update, current) > 0;
  }
}
