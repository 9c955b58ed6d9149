/**
 * The violations that a checker has found, and helpers for their texts.
 *
 * @module
 */
import type { Bitset } from "../../../robots/crdt/bitset.ts";
import { listed } from "../../../robots/engine/format.ts";
import type { Violation } from "./checker.ts";

/**
 * Keeps the first violation of a checker. After it the checker's state no longer matches the run, so
 * further ones would mostly be wrong.
 */
export class Findings {
  readonly name: string;
  readonly violations: readonly Violation[] = [];

  constructor(name: string) {
    this.name = name;
  }

  /** Reports that `what` happened to `robot`, from 0, or to all of them, -1. */
  report(atMs: number, robot: number, what: string): void {
    if (this.violations.length > 0) return;
    (this.violations as Violation[]).push({ checker: this.name, atMs, robot, what });
  }
}

/** `no words`, `word 3`, or `words 3, 5, 8`. */
export function wordsOf(indexes: readonly number[]): string {
  if (indexes.length === 0) return "no words";
  return `${indexes.length === 1 ? "word" : "words"} ${listed(indexes)}`;
}

/** The indexes in `set`, tested one by one. */
export function indexesOf(set: Bitset): number[] {
  const indexes: number[] = [];
  for (let i = 0; i < set.size; i++) if (set.has(i)) indexes.push(i);
  return indexes;
}

/** Whether two byte strings are equal. Independent of the judged code. */
export function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined || a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
