/**
 * Collects an observer's numbers from a run's events.
 *
 * @module
 */
import type { HearsayEvent } from "../../lib/events.ts";
import type { AimedFaultRecord } from "../../lib/gossip/aimed_faults.ts";
import type { ObservedRound, RunObservation } from "../../lib/gossip/observation.ts";
import { type ObservedUpdate, observedUpdateOf } from "../../lib/gossip/observed_event.ts";
import { CurveSketch } from "../../results/curve_sketch.ts";
import type { RunCrashes } from "../../robots/redis/run_crashes.ts";
import type { RunTimeline } from "./run_timeline.ts";

export class ObserverTally {
  /** The observed rounds so far, in order. It lacks the first ones if Redis has trimmed their events. */
  readonly curve: ObservedRound[] = [];
  /** The same rounds, reduced for displays that redraw them often. */
  readonly sketch: CurveSketch = new CurveSketch();
  /** The latest observed round, with the observer's names and notes. */
  latest: ObservedUpdate | undefined;
  readonly #faults = new Map<number, AimedFaultRecord>();
  readonly #timeline: RunTimeline;
  readonly #crashes: RunCrashes;

  constructor(timeline: RunTimeline, crashes: RunCrashes) {
    this.#timeline = timeline;
    this.#crashes = crashes;
  }

  /** Applies an `observed` event. A round that is already known is ignored. */
  apply(event: HearsayEvent): void {
    const update = observedUpdateOf(event);
    if (update === undefined || update.row.round <= (this.latest?.row.round ?? -1)) return;
    this.latest = update;
    this.curve.push(update.row);
    for (const fault of update.faults ?? []) this.#faults.set(fault.index, fault);
    for (const name of update.names) this.sketch.names.add(name);
    this.sketch.add(update.row);
  }

  /** Returns the result so far. Its costs end with the latest observed round. */
  result(startedAtMs: number, gossipMs: number): RunObservation {
    const { row, names = [], booleans, answer, notes = [], advice } = this.latest ?? {};
    const { timeMs = 0, values = {} } = row ?? {};
    const run = { startedAtMs, endedAtMs: startedAtMs + timeMs, gossipMs };
    const totals = this.#timeline.measure(run)?.end ?? null;
    return {
      names,
      booleans,
      values,
      curve: this.curve,
      ...(this.latest?.arrays && { arrays: this.latest.arrays }),
      answer,
      notes,
      advice,
      ...(this.#faults.size > 0 && { faults: [...this.#faults.values()] }),
      survivors: this.#crashes.survivors,
      totals,
    };
  }
}
