/**
 * What the checkers of a log find: by name, all counted, some shown.
 *
 * @module
 */
import type { JsonNumber } from "../../../../robots/engine/json.ts";
import type { Json } from "../history.ts";

/** Findings shown of each name, and values in each of them. A bad log repeats its fault for each poll. */
export const LOG_FINDINGS_SHOWN_MAX = 32;

export interface LogFinding {
  readonly key?: string;
  /** Positions of the completions in the history, in the order in which to read them. */
  readonly operations: readonly number[];
  /** The messages that show it: before and after, or all that collide. */
  readonly values?: readonly Json[];
  /** Places in the log, in the order of `values` where there are as many. */
  readonly offsets?: readonly JsonNumber[];
  /** Messages in between, for a skip. */
  readonly skipped?: readonly Json[];
}

export interface LogAnomaly {
  readonly count: number;
  readonly shown: readonly LogFinding[];
}

export class LogFindings {
  readonly #all = new Map<string, { count: number; shown: LogFinding[] }>();

  /** Whatever is long is made here, and only when it is shown. */
  add(name: string, finding: () => LogFinding): void {
    const anomaly = this.#all.get(name) ?? { count: 0, shown: [] };
    anomaly.count++;
    if (anomaly.shown.length < LOG_FINDINGS_SHOWN_MAX) anomaly.shown.push(finding());
    this.#all.set(name, anomaly);
  }

  /** Sorted by name. */
  get all(): Record<string, LogAnomaly> {
    return Object.fromEntries([...this.#all].toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }
}
