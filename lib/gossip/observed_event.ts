/**
 * The `observed` event, which the coordinator of a real run publishes for each row of its curve.
 *
 * @module
 */
import type { HearsayEvent } from "../events.ts";
import { formatThousands, pluralize } from "../format.ts";
import { listObserved, type ObservedRound, type RunObservation } from "./observation.ts";

/** A row of a curve, with the names, the answer and the notes as of that round. */
export interface ObservedUpdate extends Pick<
  RunObservation,
  "names" | "booleans" | "arrays" | "answer" | "notes" | "advice"
> {
  readonly row: ObservedRound;
  /** The orders of this round, and the earlier ones that have got their outcome. */
  readonly faults?: RunObservation["faults"];
  /** The violation that the observer has declared in this round, in its own words. */
  readonly violation?: string | undefined;
}

/** Creates the event, whose time is that of its round. @param startedAtMs Time zero. */
export function observedEvent(update: ObservedUpdate, startedAtMs: number): HearsayEvent {
  const atMs = startedAtMs + update.row.timeMs;
  return { kind: "observed", robot: "", atMs, observation: JSON.stringify(update) };
}

/** Decodes an `observed` event, or returns `undefined` for any other. An outage can repeat a round. */
export function observedUpdateOf({ kind, observation }: HearsayEvent): ObservedUpdate | undefined {
  return kind === "observed" && observation
    ? (JSON.parse(observation) as ObservedUpdate)
    : undefined;
}

/** Describes a row in one line: `round 12: error 0.031, spread 0.05 (2 reports missing)`. */
export function describeObservedRound({ round, values, missingReports }: ObservedRound): string {
  const mark = missingReports > 0 ? ` (${pluralize(missingReports, "report")} missing)` : "";
  return `round ${formatThousands(round)}: ${listObserved(values)}${mark}`;
}
