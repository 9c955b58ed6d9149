/**
 * Merges the samples that robot processes report into the measurements of the run. Batches arrive
 * late and out of order, so the result depends on when things happened, not on when they were read.
 *
 * @module
 */
import type { HearsayEvent } from "../../lib/events.ts";
import {
  measure,
  type GossipMeasurements,
  samplesOf,
  GossipTimeline,
  TimelineSample,
} from "../../lib/gossip/measurements.ts";

/** One generation of a robot process. */
interface ProcessRecord {
  /** Number of `measured` events so far. */
  batches: number;
  /**
   * The sample that removes the process's robots from the counts if it dies. It has the time of the
   * process's last sample or of its `died` event, whichever is later.
   */
  readonly exit: TimelineSample;
}

export class RunTimeline {
  readonly #timeline = new GossipTimeline();
  /** The generations of each robot or group. */
  readonly #slots = new Map<string, Map<number, ProcessRecord>>();
  /** Whether each robot has had the whole secret, by its number minus one. */
  readonly #wasComplete: Uint8Array;
  #robotsEverComplete = 0;
  #hasGap = false;

  constructor(robots: number) {
    this.#wasComplete = new Uint8Array(robots);
  }

  /** Applies an event about one of the configured processes. It must not be a duplicate. */
  apply(event: HearsayEvent): void {
    if (event.kind !== "measured" && event.kind !== "died") return;
    const process = this.#processOf(event);
    const { exit } = process;
    if (event.kind === "died") {
      exit.atMs = Math.max(exit.atMs, event.atMs ?? 0);
      return;
    }
    this.#hasGap ||= event.batch !== ++process.batches;
    for (const sample of samplesOf(event)) {
      // A run may wait for a long time before it starts, which must not cost resolution.
      if (sample.ticks > 0 && this.#timeline.originMs === Infinity)
        this.#timeline.originMs = sample.atMs;
      const merged = this.#timeline.at(Math.round(sample.atMs));
      merged.add(sample);
      exit.atMs = Math.max(exit.atMs, merged.atMs);
      exit.running -= sample.running;
      exit.complete -= sample.complete;
    }
    for (const number of event.completed ?? []) {
      if (this.#wasComplete[number - 1] === 0) this.#robotsEverComplete += 1;
      this.#wasComplete[number - 1] = 1;
    }
  }

  /**
   * Returns the measurements so far, or null if events are missing, because they would be wrong.
   *
   * @param hasExited Says whether a generation of a process has died or been replaced.
   */
  measure(
    run: { readonly startedAtMs: number; readonly gossipMs: number },
    hasExited: (slot: string, generation: number) => boolean,
  ): GossipMeasurements | null {
    if (this.#hasGap) return null;
    return measure(this.samples(hasExited), {
      ...run,
      delivered: null,
      robots: this.#wasComplete.length,
      robotsEverComplete: this.#robotsEverComplete,
    });
  }

  /** Returns the samples so far in chronological order, including those for processes that exited. */
  samples(hasExited: (slot: string, generation: number) => boolean): TimelineSample[] {
    const samples = [...this.#timeline.samples];
    for (const [slot, generations] of this.#slots) {
      for (const [generation, { exit }] of generations)
        if (hasExited(slot, generation)) samples.push(exit);
    }
    return samples.sort((a, b) => a.atMs - b.atMs);
  }

  #processOf({ robot, generation }: HearsayEvent): ProcessRecord {
    const generations = this.#slots.get(robot) ?? new Map<number, ProcessRecord>();
    const process = generations.get(generation ?? 0) ?? { batches: 0, exit: new TimelineSample(0) };
    this.#slots.set(robot, generations.set(generation ?? 0, process));
    return process;
  }
}
