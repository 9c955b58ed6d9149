/**
 * Scenarios of robots that gossip a secret. A scenario produces an identical run on every machine.
 *
 * @module
 */
import { DEFAULT_PROTOCOL, type ProtocolChoice } from "../../robots/protocols/choice.ts";
import type { WordStream } from "../../lib/gossip/deliveries.ts";
import type { TopologyChoice } from "../../lib/gossip/topology.ts";
import { DELAY_MS_MAX, type FaultPlan } from "../../lib/faults/plan.ts";
import {
  COMMON_DEFAULTS,
  HORIZON_US,
  type Scenario,
  VIRTUAL_MS_MAX,
} from "../../lib/simulation/scenario.ts";
import {
  plainSettings,
  SETTINGS,
  SEVERAL_WORDS,
  type PlainSettings,
} from "../../robots/settings.ts";
import type { Latency, NetworkSettings } from "../../lib/gossip/network.ts";
import { convergenceRounds } from "../../lib/gossip/spread_rounds.ts";

/** A gossip tick that is skipped because it is not needed to reproduce a failure. */
export interface SkippedTick {
  /** Zero-based robot index. */
  readonly robot: number;
  /** Zero-based tick number, counted across restarts. */
  readonly tick: number;
}

/**
 * The complete input of a simulated run. To create one, copy {@linkcode DEFAULT_SCENARIO} and
 * override the fields you need.
 */
export interface RobotScenario extends Scenario, PlainSettings<"simulated"> {
  readonly system: "secret";
  /** Number of words in the secret. @default 64 */
  readonly words: number;
  /** Size of each word in bytes. @default about 7 */
  readonly wordBytes?: number;
  /** Size of the file whose chunks the words stand for. It affects only descriptions. */
  readonly fileBytes?: number;
  /** The protocol and its parameters. @default push-pull anti-entropy with a fanout of 1 */
  readonly protocol: ProtocolChoice;
  /** The graph on which the robots gossip. @default the complete graph */
  readonly topology?: TopologyChoice;
  /** The times at which the words are published. @default all words exist at time zero */
  readonly stream?: WordStream;
  /**
   * The network, which is never drawn, healed or shrunk. Its latency is fixed for each link, and
   * replaces `latencyMs` and `latencyJitterMs`, which give each message a latency of its own.
   */
  readonly network?: NetworkSettings | undefined;
  /** Fault plan, active until {@linkcode faultsMs}. @default no rules */
  readonly plan: FaultPlan;
  /**
   * Time at which faults end, in milliseconds. With 0 there is no fault phase: convergence is
   * measured from the start, and message and partition rules stay active throughout.
   *
   * @default 0
   */
  readonly faultsMs: number;
  /**
   * Whether faults end at {@linkcode faultsMs}. If `false`, that time is the run's time limit
   * instead: the run stops there, or earlier once the job and the plan's timed rules are finished.
   * Convergence is then measured from the start and is not required.
   *
   * @default true
   */
  readonly heal?: boolean;
  /** Convergence deadline, in gossip periods after {@linkcode faultsMs}. @default 80 */
  readonly convergenceRoundsMax: number;
  /**
   * Whether the user has set the deadline or the time limit. Otherwise, it grows with the time that
   * messages with a declared size need for their upload. It matters only with limited bandwidth.
   *
   * @default false
   */
  readonly hasFixedLimit?: boolean;
  /** Whether the settings call for more virtual time than {@linkcode HORIZON_US}. */
  readonly isLong?: true;
  /**
   * Gossip ticks to skip. The shrinker sets this field when it reduces a failing scenario.
   *
   * @default []
   */
  readonly skippedTicks?: readonly SkippedTick[];
  /** The indexes of the observer's faults that the shrinker has removed. @default [] */
  readonly skippedFaults?: readonly number[];
  /**
   * Whether the plan's `crash-amnesia` erases what a protocol has persisted, as in a user's plan. The rules
   * that a swarm draws concern only the shares, because a protocol may rely on its disk.
   *
   * @default false
   */
  readonly erasesDurableState?: true;
}

/**
 * The scenario from which a search for bugs starts: ten robots, several words, and messages that can
 * overtake each other. It has no faults.
 */
export const DEFAULT_SCENARIO: RobotScenario = {
  system: "secret",
  ...COMMON_DEFAULTS,
  ...plainSettings({}, "simulated"),
  words: SEVERAL_WORDS,
  protocol: DEFAULT_PROTOCOL,
  plan: { rules: [] },
  faultsMs: 0,
  convergenceRoundsMax: convergenceRounds(SETTINGS.robots.default),
};

/** Returns the time at which a run's virtual time ends. */
export function virtualUsMax({ isLong }: Pick<RobotScenario, "isLong">): number {
  return isLong ? 1000 * VIRTUAL_MS_MAX : HORIZON_US;
}

/**
 * Returns how far declared sizes can extend the time limit of a run whose faults never end. The rest of
 * virtual time is kept for the events that the last round and the faults schedule.
 */
export function timeLimitMsMax(scenario: RobotScenario): number {
  const { faultsMs, gossipMs, network, hasFixedLimit } = scenario;
  if (hasFixedLimit || network?.mbitPerSec === undefined) return faultsMs;
  return Math.max(
    faultsMs,
    Math.floor(virtualUsMax(scenario) / 1000 - DELAY_MS_MAX - 2 * gossipMs),
  );
}

/** Returns the latency of a scenario's links or, if it has none, the range of its messages. */
export function latencyOf({
  network,
  latencyMs,
  latencyJitterMs,
}: Pick<RobotScenario, "network" | "latencyMs" | "latencyJitterMs">): Latency {
  return network?.latency ?? { minMs: latencyMs, maxMs: latencyMs + latencyJitterMs };
}

/** Returns a bound on the edges of the graph without building it. A complete graph stores none. */
export function storedEdgesMax({
  robots,
  topology,
}: Pick<RobotScenario, "robots" | "topology">): number {
  if (topology === undefined) return 0;
  if (topology.name === "file") return topology.edges.length / 2;
  // Of the graphs that have neither parameter, the grid is the densest.
  const { degree = 4, links = degree / 2 } = topology.parameters;
  return robots * links;
}
