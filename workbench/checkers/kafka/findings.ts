/**
 * Collects Kafka anomalies by name, with a total count and a limited number of examples.
 *
 * @module
 */
import type { JsonNumber } from "../../../lib/json.ts";
import type { Json } from "../history.ts";

/**
 * Maximum number of examples per anomaly, and of values per example. Without a limit, a broken log
 * would produce an example for every poll.
 */
export const LOG_FINDINGS_SHOWN_MAX = 32;

export interface LogFinding {
  readonly key?: string;
  /**
   * The operations involved in the anomaly, in display order. Each is identified by the history
   * index of its completion.
   */
  readonly operations: readonly number[];
  /** The messages involved in the anomaly, such as two messages that were read out of order. */
  readonly values?: readonly Json[];
  /**
   * Log offsets involved in the anomaly. If there are as many offsets as `values`, they correspond
   * by position.
   */
  readonly offsets?: readonly JsonNumber[];
  /** The messages that the client skipped, if this is an anomaly such as `poll-skip`. */
  readonly skipped?: readonly Json[];
  /** The facts about the log on which the anomaly rests. Only its explanation uses them. */
  readonly sightings?: readonly Sighting[];
  /** For a flow of information: the message that each of `operations` passed to the next one. */
  readonly flow?: readonly { readonly key: string; readonly value: Json }[];
}

/** A message at an offset, and the history index of the first send or poll that showed it there. */
export interface Sighting {
  readonly value: Json;
  readonly offset: JsonNumber;
  readonly at: number;
}

export interface LogAnomaly {
  readonly count: number;
  readonly shown: readonly LogFinding[];
}

export class LogFindings {
  readonly #all = new Map<string, { count: number; shown: LogFinding[] }>();

  /**
   * Records one occurrence of an anomaly. The `finding` callback builds an example, which may be
   * expensive, so it is not called once enough examples have been collected.
   */
  add(name: string, finding: () => LogFinding): void {
    const anomaly = this.#all.getOrInsert(name, { count: 0, shown: [] });
    anomaly.count++;
    if (anomaly.shown.length < LOG_FINDINGS_SHOWN_MAX) anomaly.shown.push(finding());
  }

  /** All anomalies, sorted by name. */
  get all(): Record<string, LogAnomaly> {
    return Object.fromEntries([...this.#all].toSorted(([a], [b]) => (a < b ? -1 : 1)));
  }
}
