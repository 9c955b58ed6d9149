/**
 * The fields that the scenarios of all simulators share. Sweeps, shrinking and replay need no more.
 *
 * @module
 */
import type { FaultPlan } from "../faults/plan.ts";
import { DAY_MS } from "../format.ts";

/** The complete input of a simulated run. The same scenario always produces the same run. */
export interface Scenario {
  /** Name of the simulated system, which determines the remaining fields. */
  readonly system: string;
  /** Seed for all random choices, such as peer selection, latencies and faults. */
  readonly seed: string;
  /** Minimum message latency in milliseconds. Must be positive. */
  readonly latencyMs: number;
  /** Maximum latency jitter in milliseconds. Jitter is uniformly distributed. */
  readonly latencyJitterMs: number;
  /** The faults to inject. Absent if they are chosen during the run. */
  readonly plan?: FaultPlan | undefined;
}

/** The defaults of every simulator: the first seed, and the latency of messages that have jitter. */
export const COMMON_DEFAULTS = { seed: "1", latencyMs: 1, latencyJitterMs: 9 };

/** Maximum virtual duration of a run of robots. Its milliseconds fit in the 31 bits of an event's field. */
export const VIRTUAL_MS_MAX: number = 21 * DAY_MS;

/**
 * About 71 minutes. A run that is stuck must not tick for weeks, so default limits grow no further,
 * unless the settings call for a longer run. It also bounds a latency.
 */
export const HORIZON_US: number = 2 ** 32 - 1;
export const HORIZON_MS: number = Math.floor(HORIZON_US / 1000);
