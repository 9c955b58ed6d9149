/**
 * The plain data from which a verdict is made, for real and simulated runs alike.
 *
 * @module
 */
import { idleOrdersOf } from "../lib/gossip/aimed_faults.ts";
import { describeRule } from "../lib/faults/describe.ts";
import type { FaultPlan } from "../lib/faults/plan.ts";
import type { WordStream } from "../lib/gossip/deliveries.ts";
import type { NetworkSettings } from "../lib/gossip/network.ts";
import type { Damage, GossipResult } from "../lib/gossip/result.ts";
import type { SimulationOutcome } from "../lib/simulation/outcome.ts";
import type { ProtocolChoice } from "../robots/protocols/choice.ts";
import type { RunEnd } from "../robots/redis/run_config.ts";
import type { RunResult } from "./run_result.ts";

/** The settings of a run. A simulated scenario has all of them. */
export interface RunSetup {
  readonly protocol: ProtocolChoice;
  readonly robots: number;
  readonly words: number;
  /** The size of a word, if it is large enough to matter. */
  readonly wordBytes?: number | undefined;
  readonly gossipMs: number;
  /** The faults that the user has asked for, without those that a swarm draws. */
  readonly plan: FaultPlan;
  readonly stream?: WordStream | undefined;
  readonly network?: NetworkSettings | undefined;
  readonly topology?:
    | {
        readonly name: string;
        readonly edgeCount?: number | undefined;
        readonly hasUnusedWeights?: true | undefined;
      }
    | undefined;
  /** False if simulated faults never end. `faultsMs` is then the time limit. */
  readonly heal?: boolean;
  readonly faultsMs?: number;
  readonly hasFixedLimit?: boolean;
}

/** What is known about a run. Before it starts, that is only its setup. */
export interface RunFacts {
  /** Absent if the simulated system is not the robots. */
  readonly setup?: RunSetup;
  /** What the user has asked for: the secret in a file, a test, or by default a measurement. */
  readonly purpose?: "secret" | "test" | undefined;
  readonly result?: GossipResult | undefined;
  /** Descriptions of the requested faults that never fired. */
  readonly neverFired?: readonly string[];
  /** Why the run broke off, if a protocol's mistake or a crash of the simulator was the cause. */
  readonly crash?: string | undefined;
  readonly simulated?: SimulationOutcome | undefined;
  readonly real?: RealFacts;
  readonly sweep?: SweepFacts;
}

export type RealRunFacts = RunFacts & Required<Pick<RunFacts, "setup" | "real">>;

/** The facts that only a coordinator has. */
export interface RealFacts {
  readonly result: RunResult;
  readonly end: RunEnd;
  /** Whether a run with a winner was meant to continue until someone stopped it. */
  readonly expectsStop: boolean;
  readonly waitsForAll: boolean;
  /** The robots, or groups, that had not loaded at time zero, unless the user had killed them. */
  readonly absent: readonly string[];
  readonly damage: readonly Damage[];
  /** Whether robots were killed, paused or slowed down on purpose. */
  readonly hasProcessFaults: boolean;
  /** Whether the protocol has set any timer. */
  readonly hasTimers?: boolean;
  /** Whether the machine has delayed many of the protocol's timers. Faults do not count. */
  readonly hasLateTimers?: boolean;
  /** Number of the lost messages whose recipient had crashed for good. */
  readonly sentToCrashed: number;
  /** What is wrong with the winner's claim or file, or with storing the results. */
  readonly errors: readonly string[];
  /** Warnings that robots, hosts and the coordinator have reported. */
  readonly warnings: readonly string[];
  /** Why the settings may not let the run finish. */
  readonly infeasibility?: string | undefined;
}

/** The facts about several runs that no single one has. */
export interface SweepFacts {
  /** Number of runs that the means omit, because a violation has cut them short. */
  readonly runsLeftOut?: number;
  /** The kinds of faults that a swarm has drawn, but that fired in no run. */
  readonly idleKinds?: readonly string[];
  /** Sentences about what the means of an experiment cover. */
  readonly remarks?: readonly string[];
  /** Why the runs have tested too little, such as that none has finished. */
  readonly untested?: string | undefined;
}

/** Returns the facts of a simulated run of the robots. */
export function simulatedFacts(setup: RunSetup, simulated: SimulationOutcome): RunFacts {
  const neverFired = setup.plan.rules.filter((_, i) => !simulated.fired[i]).map(describeRule);
  neverFired.push(...idleOrdersOf(simulated.result?.observation?.faults));
  return { setup, simulated, result: simulated.result, neverFired };
}
