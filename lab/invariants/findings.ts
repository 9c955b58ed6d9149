/**
 * Base class for checkers, and helpers for formatting violations.
 *
 * @module
 */
import { formatList } from "../../lib/format.ts";
import type { Violation } from "../../lib/simulation/outcome.ts";
import type { Bitset } from "../../robots/secret/bitset.ts";

/**
 * Records only the first violation that a checker finds. After a violation, the checker's state no
 * longer matches the run, so further reports would be unreliable.
 */
export class Findings {
  readonly name: string;
  readonly violations: readonly Violation[] = [];

  constructor(name: string) {
    this.name = name;
  }

  /** Records a violation. `robot` is the robot's index, or -1 for a cluster-wide violation. */
  report(atMs: number, robot: number, what: string, origin?: string): void {
    if (this.violations.length > 0) return;
    (this.violations as Violation[]).push({
      checker: this.name,
      atMs,
      robot,
      what,
      ...(origin && { origin }),
    });
  }
}

/** Formats indexes as `no words`, `word 3` or `words 3, 5, 8`. */
export function formatWords(indexes: readonly number[]): string {
  if (indexes.length === 0) return "no words";
  return `${indexes.length === 1 ? "word" : "words"} ${formatList(indexes)}`;
}

/** Lists the indexes in `set` by testing each bit. */
export function indexesOf(set: Bitset): number[] {
  const indexes: number[] = [];
  for (let i = 0; i < set.size; i++) if (set.has(i)) indexes.push(i);
  return indexes;
}

/** Compares two byte arrays without relying on the code under test. */
export function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined || a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
