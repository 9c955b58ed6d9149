/**
 * Observes one attempt: reads the robots' reports, passes each round to the observer, and publishes
 * the result as an `observed` event.
 *
 * @module
 */
import type { HearsayEvent } from "../../lib/events.ts";
import type { AimedFault } from "../../lib/gossip/aimed_faults.ts";
import { observedEvent } from "../../lib/gossip/observed_event.ts";
import type { RobotId } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { fixedLengthMs, nextObservedRound, observedAtMs } from "../../robots/protocols/choice.ts";
import { explainError, ignoreOutage } from "../../redis/errors.ts";
import { appendEvents } from "../../robots/redis/event_stream.ts";
import { groupNames } from "../../robots/redis/robot_groups.ts";
import type { RunEnd } from "../../robots/redis/run_config.ts";
import type { RunStartup, RunStore } from "../../robots/redis/run_store.ts";
import type { RunTally } from "../progress/run_tally.ts";
import { type FaultOutcome, ObserverChild, type ObserverSettings } from "./observer_child.ts";
import { RoundAssembler } from "./round_assembler.ts";

const POLL_MS = 50;

/** A read that takes longer than this was held up by Redis or this process, not by a robot. */
const COUNTED_WAIT_MS_MAX = 250;

export interface ObservationLoopOptions extends ObserverSettings {
  readonly store: RunStore;
  /** The attempt's monitor. Its other fields are `undefined` until it has read time zero. */
  readonly monitor: {
    readonly tally: RunTally;
    readonly startedAtMs: number | undefined;
    readonly startup: RunStartup | undefined;
  };
  /** Injects the faults that the observer orders. */
  readonly aimed: {
    order(fault: AimedFault): void;
    outcomesBy(timeMs: number): Promise<FaultOutcome[]>;
  };
  /** Receives what the observer prints. */
  readonly onOutput: (text: string) => void;
  readonly onEnd: (end: RunEnd) => void;
}

export class ObservationLoop {
  readonly #options: ObservationLoopOptions;
  readonly #assembler: RoundAssembler;
  readonly #child: ObserverChild;
  readonly #unpublished: HearsayEvent[] = [];
  #publishing: Promise<void> | undefined;
  #isClosed = false;

  /** Starts the observer's process, which loads while the robots do. */
  constructor(options: ObservationLoopOptions) {
    const { config, source, plan, monitor, onOutput } = options;
    const ends = groupNames(config).map(
      (group) => [group, monitor.tally.crashes.endMs(group)] as const,
    );
    this.#options = options;
    this.#assembler = new RoundAssembler(new Map(ends), config.gossipMs, fixedLengthMs(config)!);
    this.#child = new ObserverChild({ config, source, plan }, onOutput);
    this.#run().catch(this.#onError);
  }

  onEvent({ kind, robot, generation, atMs, cause, durationMs }: HearsayEvent): void {
    // A host notices the exit a little later than its kill.
    if (kind !== "died" && cause !== "aimed") return;
    const sinceStartMs = (atMs ?? 0) - (this.#options.monitor.startedAtMs ?? Infinity);
    if (kind !== "died" && durationMs)
      this.#assembler.recordPause(robot as RobotId, sinceStartMs, durationMs);
    else this.#assembler.recordExit(robot as RobotId, generation ?? 0, sinceStartMs);
  }

  /** Adds the rounds so far to the event stream. @throws Error if Redis is unavailable. */
  publish(): Promise<void> {
    return (this.#publishing ??= this.#append().finally(() => (this.#publishing = undefined)));
  }

  /** Stops observing. Idempotent. */
  close(): void {
    this.#isClosed = true;
    this.#child.close();
  }

  readonly #onError = (error: unknown): void => {
    if (this.#isClosed) return;
    this.#options.onEnd({
      cause: "error",
      reason: `cannot observe the run: ${explainError(error)}`,
    });
  };

  async #run(): Promise<void> {
    const { config, monitor, aimed, onEnd } = this.#options;
    while (monitor.startup === undefined && !this.#isClosed) await sleep(POLL_MS);
    for (const group of monitor.startup?.absent ?? []) this.#assembler.recordAbsence(group);
    const startedAtMs = monitor.startedAtMs!;
    for (let round = 0; !this.#isClosed;) {
      // Waiting for this would limit a distant coordinator to one round per round trip.
      if (this.#unpublished.length > 0) this.publish().catch(ignoreOutage).catch(this.#onError);
      const assembled = this.#assembler.assemble(round);
      // A run that has lost all of its hosts must not count its empty rounds up to a success.
      if (assembled === undefined || (assembled.pieces.length === 0 && monitor.tally.obstacle)) {
        await this.#read(round, startedAtMs);
        continue;
      }
      const outcomes = await aimed.outcomesBy(observedAtMs(config, round));
      const { update, orders = [], end } = await this.#child.observe({ ...assembled, outcomes });
      if (this.#isClosed) return;
      if (update !== undefined) {
        const event = observedEvent(update, startedAtMs);
        // The result must not depend on the event stream, which Redis trims.
        monitor.tally.apply(event);
        this.#unpublished.push(event);
      }
      if (end !== undefined) return onEnd(end);
      for (const fault of orders) aimed.order(fault);
      round = nextObservedRound(config, round)!;
    }
  }

  /** Reads from the processes that `round` lacks, and pauses if there is nothing new. */
  async #read(round: number, startedAtMs: number): Promise<void> {
    const { store, config } = this.#options;
    const atMs = monotonicNowMs() - startedAtMs;
    if (atMs < observedAtMs(config, round)) return sleep(POLL_MS);
    const groups = this.#assembler.awaited(round);
    const batches = await store.reports.read(groups).catch(ignoreOutage);
    if (!batches?.some((pieces) => pieces.length > 0)) await sleep(POLL_MS);
    const waitedMs = Math.min(monotonicNowMs() - startedAtMs - atMs, COUNTED_WAIT_MS_MAX);
    for (const [i, pieces] of batches?.entries() ?? [])
      this.#assembler.add(groups[i]!, pieces, { atMs, waitedMs });
  }

  async #append(): Promise<void> {
    const { store } = this.#options;
    while (this.#unpublished.length > 0) {
      const events = [...this.#unpublished];
      await appendEvents(store.redis, store.keys, events, store);
      this.#unpublished.splice(0, events.length);
    }
  }
}
