/**
 * Detects lost updates, which occur when two transactions read the same state of a key and then
 * both write to it.
 *
 * @module
 */
import type { AnomalyFindings } from "./findings.ts";
import { formatValue } from "./format.ts";
import { NO_INDEX, OK } from "./transactions.ts";
import type { Transactions } from "./transactions.ts";

/**
 * Reports `lost-update` when several committed transactions read the same value of a key and then
 * overwrite it.
 *
 * @param stateOf Maps a read to an ID for its key-value pair, in the range [0, `states`).
 */
export function findLostUpdates(
  { count, outcome, start, writes, key, keys }: Transactions,
  stateOf: (micro: number) => number,
  states: number,
  findings: AnomalyFindings,
): void {
  const firstUpdate = new Int32Array(states).fill(NO_INDEX);
  const updates = new Map<number, number[]>();
  const keyOf = new Map<number, number>();
  // For each key, track the most recent reader and the first state it read. The state is reset to
  // NO_INDEX once that transaction's write has been counted.
  const readBy = new Int32Array(keys.length).fill(NO_INDEX);
  const readState = new Int32Array(keys.length);
  for (let t = 0; t < count; t++) {
    if (outcome[t] !== OK) continue;
    for (let m = start[t]!; m < start[t + 1]!; m++) {
      const name = key[m]!;
      if (writes[m] === 0) {
        if (readBy[name] === t) continue;
        readBy[name] = t;
        readState[name] = stateOf(m);
        continue;
      }
      const state = readState[name]!;
      if (readBy[name] !== t || state === NO_INDEX) continue;
      readState[name] = NO_INDEX;
      const first = firstUpdate[state]!;
      if (first === NO_INDEX) {
        firstUpdate[state] = t;
        continue;
      }
      keyOf.set(state, name);
      updates.getOrInsert(state, [first]).push(t);
    }
  }
  for (const [state, all] of updates) {
    const name = keys[keyOf.get(state)!]!;
    const listed = all.slice(0, SHOWN_MAX);
    const more = all.length - listed.length;
    findings.add("lost-update", () => ({
      sentence:
        `${listed.map((t) => `T${t}`).join(", ")}${more > 0 ? ` and ${more} more` : ""} all read the same ` +
        `state of key ${formatValue(name)} and then wrote it, so none of them saw the others' updates.`,
      transactions: listed,
      key: name,
    }));
  }
}

/** Maximum number of transactions listed for each lost update. */
const SHOWN_MAX = 8;
