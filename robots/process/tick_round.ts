/**
 * Paces the ticks of the robots that share a process. The ticks are spread over the gossip
 * interval, however the robots are grouped. If a group ticked all at once, its robots could not pass
 * on what they learn within the round, and grouping would change the number of rounds.
 *
 * @module
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { sleep } from "../../lib/platform/deadline.ts";

/**
 * Robots ticked per turn of the event loop. Incoming messages are handled between turns, so an
 * overloaded process ticks less often instead of building up a backlog.
 */
const TICKS_PER_TURN = 256;

const CONGESTION_POLL_MS = 10;

export interface TickRoundsOptions {
  /** Time from the start of a round to the tick of each member. */
  readonly offsetsMs: readonly number[];
  /** Robots that are due within this time tick together, because their messages share an entry anyway. */
  readonly stepMs: number;
  /** Returns the function that ticks a robot in this round, or `undefined` to skip the round. */
  readonly begin: () => ((member: number) => void) | undefined;
  readonly isCongested: () => boolean;
}

export class TickRounds {
  readonly #options: TickRoundsOptions;
  /** The members that tick together, in chronological order. */
  readonly #steps: readonly (readonly [offsetMs: number, members: readonly number[]])[];
  #isRunning = false;
  /** Whether the current round has had time to spare. */
  #hasWaited = false;
  #nextDueAtMs: number | undefined;

  constructor(options: TickRoundsOptions) {
    const { offsetsMs, stepMs } = options;
    const stepOf = (member: number): number => Math.floor(offsetsMs[member]! / stepMs) * stepMs;
    const order = [...offsetsMs.keys()].sort((a, b) => offsetsMs[a]! - offsetsMs[b]!);
    this.#options = options;
    this.#steps = [...Map.groupBy(order, stepOf)];
  }

  /**
   * Ticks each robot once. The round pauses during congestion and then continues with the next robot,
   * so all robots slow down equally. An overloaded process skips the rounds that are due meanwhile.
   */
  async run(dueAtMs = monotonicNowMs()): Promise<void> {
    if (this.#isRunning) {
      // A round may be spread over the whole interval, so a late timer must not cost the next one.
      if (this.#hasWaited) this.#nextDueAtMs = dueAtMs;
      return;
    }
    const { begin, isCongested } = this.#options;
    const tick = begin();
    if (tick === undefined) return;
    this.#isRunning = true;
    this.#hasWaited = false;
    let ticks = 0;
    for (const [offsetMs, members] of this.#steps) {
      const waitMs = dueAtMs + offsetMs - monotonicNowMs();
      this.#hasWaited ||= waitMs > 0;
      if (waitMs > 0) await sleep(waitMs);
      for (const member of members) {
        while (isCongested()) await sleep(CONGESTION_POLL_MS);
        tick(member);
        if (++ticks % TICKS_PER_TURN === 0) await nextTurn();
      }
    }
    // Skip the ticks that piled up while the process was busy. They arrive in the same turn.
    await nextTurn();
    const nextDueAtMs = this.#nextDueAtMs;
    this.#isRunning = false;
    this.#nextDueAtMs = undefined;
    if (nextDueAtMs !== undefined) void this.run(nextDueAtMs);
  }
}
