/**
 * Checks a protocol for a program or a test, as `hearsay sim --seeds` does.
 *
 * @module
 */
import { availableParallelism } from "node:os";
import { inputFiles } from "../../coordinator/settings/files.ts";
import { checkOutputs, REPLAY_OUTPUT } from "../../lib/storage/write_output.ts";
import { isFaultSetting } from "../../coordinator/settings/faults.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { describeRule } from "../../lib/faults/describe.ts";
import { formatThousands, pluralize } from "../../lib/format.ts";
import type { OptionRule } from "../../lib/options.ts";
import { shellCommand, type ShellWords } from "../../lib/platform/shell_command.ts";
import { ownProgram } from "../../lib/platform/own_command.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { Violation } from "../../lib/simulation/outcome.ts";
import type { ShrunkScenario } from "../../lib/simulation/shrink.ts";
import { cutShortRemark } from "../../lib/simulation/shrinking.ts";
import { hasSpread } from "../../robots/protocols/choice.ts";
import { settingArguments } from "../../robots/settings.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { type CheckedSweep, checkSeeds, saveFailure } from "../sweep/check.ts";
import { planSimulation, type SimulationPlan } from "../sweep/plan.ts";
import { describeSize, robotTarget, violationText } from "../sweep/robot_target.ts";
import {
  type LabOptions,
  type LabSettings,
  OPTION_NAMES,
  seedsOf,
  splitOptions,
  toOptionError,
  toPath,
  toSettingValue,
} from "./options.ts";
import type { RunVerdict } from "../../lib/gossip/result.ts";
import type { GossipTally } from "../../results/gossip_tally.ts";
import { caveatText } from "../../results/verdict.ts";

/** Options of {@linkcode checkProtocol}. */
export interface ProtocolCheckOptions extends LabSettings, LabOptions {
  /** A built-in protocol or a file. Parameters follow colons, as in `rumor:k=3`. */
  readonly protocol: string | URL;
  /**
   * Whether each seed draws its own faults, and some settings that were not given.
   *
   * @default true, unless an option such as `loss` or `faults` selects the faults
   */
  readonly swarm?: boolean | undefined;
  /** Whether to reduce the first failure to a minimal case, for up to a minute. @default true */
  readonly shrink?: boolean | undefined;
  /** File in which to save a failure for `hearsay sim --replay`. Its directory must exist. @default none */
  readonly out?: string | URL | undefined;
}

/** The result of a check in which every seed ran and passed. */
export interface ProtocolCheckSummary extends RunVerdict {
  /** Number of seeds. */
  readonly runs: number;
  /** Hash of all traces, which `hearsay sim` prints for the same options and number of words. */
  readonly traceHash: string;
  /** Number of times that faults fired in all seeds, by kind of rule. */
  readonly faultsFired: Readonly<Record<string, number>>;
  /**
   * Number of runs whose gossip ended while a robot lacked words. That is allowed without a promise
   * of convergence, or if crashes split the graph. Absent in a stream, and with an observer but no words.
   */
  readonly runsDiedOut?: number;
  /** Mean fraction of a stream's expected deliveries that happened by the end of its cool-down. */
  readonly delivered?: number;
  /** Present if `delivered` is only a lower bound, because gossip was still under way. Raise `coolDownMs`. */
  readonly isCutOff?: true;
}

/** The smallest case that was found for the first failing seed. */
export interface ProtocolFailure {
  readonly seed: number;
  readonly violation: Violation;
  readonly robots: number;
  readonly words: number;
  /** Descriptions of the fault rules that remain. */
  readonly faults: readonly string[];
  /** Hash of the trace, which a replay repeats. */
  readonly traceHash: string;
  /** Path of the replay file, if `out` was given. */
  readonly replay: string | undefined;
}

/** A protocol did not pass its check. The message is a complete report. */
export class ProtocolCheckError extends Error {
  override readonly name = "ProtocolCheckError";
  /**
   * Stable identifier: a run violated an invariant; the protocol threw, hung or ran out of memory; or
   * the runs tested too little, for example because a requested fault never fired.
   */
  readonly code: "ERR_PROTOCOL_VIOLATION" | "ERR_PROTOCOL_CRASHED" | "ERR_PROTOCOL_INCONCLUSIVE";
  /** The shrunk failure, if the code is `ERR_PROTOCOL_VIOLATION`. */
  readonly failure: ProtocolFailure | undefined;
  /** The verdict on all seeds, unless the protocol has crashed. */
  readonly verdict: RunVerdict | undefined;

  /** @internal */
  constructor(
    code: ProtocolCheckError["code"],
    message: string,
    verdict?: RunVerdict,
    failure?: ProtocolFailure,
  ) {
    super(message);
    this.verdict = verdict;
    this.code = code;
    this.failure = failure;
  }
}

/** Default number of seeds. It draws nearly every kind of fault, and takes seconds for ten robots. */
const SEEDS_DEFAULT = 100;

const RULES: Record<string, OptionRule> = {
  swarm: ["boolean", "true or false"],
  shrink: ["boolean", "true or false"],
  out: [
    "string|object",
    "a path or a file URL",
    (out: unknown) => (typeof out === "string" ? out !== "" : out instanceof URL),
  ],
};

/**
 * Simulates a protocol once per seed with all invariants checked, and shrinks the first failure. By
 * default, it runs 100 seeds, each with its own random faults, and the secret has 64 words.
 *
 * @experimental
 * @throws ProtocolCheckError unless every seed ran and passed, and the result is conclusive.
 * @throws InvalidTypeError or InvalidValueError if an option or its file is unusable.
 */
export async function checkProtocol(options: ProtocolCheckOptions): Promise<ProtocolCheckSummary> {
  // A missing protocol is refused, because the default one would pass in its place.
  const given = new Map([["protocol", undefined] as const, ...splitOptions(options, RULES)]);
  const settings = Array.from(
    given,
    ([name, value]) => [name, toSettingValue(name, value)] as const,
  );
  const { swarm = !settings.some(([name]) => isFaultSetting(name)) } = options;
  if (swarm && options.swarm === undefined && options.timeoutMs !== undefined)
    throw new InvalidValueError(
      "cannot use timeoutMs with the default random faults: limit virtual time with deadlineMs, or real time with signal",
    );
  options.signal?.throwIfAborted();
  try {
    const plan = planSimulation(Object.fromEntries(settings), {
      swarm,
      isSearch: true,
      names: OPTION_NAMES,
    });
    return await checkPlannedRuns(plan, { ...options, swarm });
  } catch (error) {
    throw toOptionError(error);
  }
}

async function checkPlannedRuns(
  plan: SimulationPlan,
  options: ProtocolCheckOptions,
): Promise<ProtocolCheckSummary> {
  const { swarm, shrink = true, signal = new AbortController().signal } = options;
  const seeds = seedsOf(options, SEEDS_DEFAULT);
  const jobs = Math.min(options.jobs ?? availableParallelism(), plan.jobsMax);
  const out = toPath("out", options.out);
  checkOutputs([[out, REPLAY_OUTPUT]], inputFiles(plan.settings, plan.protocolSource));
  const repeatCommand = (seed: string): string =>
    simCommand(settingArguments({ ...plan.settings, seed }), { "--swarm": swarm });
  const target = robotTarget(plan, repeatCommand, { purpose: "test", spell: OPTION_NAMES });
  const result = await checkSeeds(target, { seeds, jobs, shrink, signal, abortsAtOnce: true })
    .catch((error: unknown) => {
      if (!(error instanceof UserError)) throw error;
      throw new ProtocolCheckError("ERR_PROTOCOL_CRASHED", error.message);
    })
    .finally(() => signal.throwIfAborted());
  const { shrunk } = result;
  if (shrunk === undefined) return summaryOf(plan.series.base, result);
  if (out !== undefined) await saveFailure(target, shrunk, out);
  throw violationError(result, shrunk, repeatCommand, { replay: out, shrink });
}

/** @throws ProtocolCheckError if a sweep without a shrunk failure must still not count as a pass. */
function summaryOf(
  base: RobotScenario,
  { tally, verdict }: CheckedSweep<RobotScenario, GossipTally>,
): ProtocolCheckSummary {
  if (verdict.status !== "passed") {
    const [first] = tally.found;
    const problem = first
      ? `seed ${first.seed} failed, but not when it ran again: ${violationText(first.violation)}`
      : caveatText(verdict.caveats[0]!);
    throw new ProtocolCheckError("ERR_PROTOCOL_INCONCLUSIVE", `inconclusive: ${problem}`, verdict);
  }
  const fired = Array.from(tally.rules, ([kind, count]) => [kind, count.fired] as const);
  const { deliveries } = tally.totals;
  return {
    ...verdict,
    runs: tally.runs,
    traceHash: tally.traceHash,
    faultsFired: Object.fromEntries(fired),
    ...(hasSpread(base) && { runsDiedOut: tally.runsDiedOut }),
    ...(deliveries && { delivered: deliveries.delivered }),
    ...(deliveries?.isCutOff && deliveries.delivered < 1 && { isCutOff: true }),
  };
}

function violationError(
  { tally: { found, failures, runs }, verdict }: CheckedSweep<RobotScenario>,
  shrunk: ShrunkScenario<RobotScenario>,
  repeatCommand: (seed: string) => string,
  { replay, shrink }: { replay: string | undefined; shrink: boolean },
): ProtocolCheckError {
  const { scenario, violation } = shrunk;
  const { seed } = found[0]!;
  const faults = scenario.plan.rules.map(describeRule);
  const lines = [
    `${formatThousands(failures)} of ${pluralize(runs, "seed")} failed, starting with seed ${seed}`,
    `${shrink ? "smallest" : "not shrunk"}: ${describeSize(scenario)}${cutShortRemark(shrunk)}`,
    ...faults.map((fault) => `fault: ${fault}`),
    `violation: ${caveatText({ ...verdict.caveats[0]!, fact: violationText(violation) })}`,
    replay === undefined
      ? `repeat: ${repeatCommand(seed)}`
      : `replay: ${simCommand("--replay", replay)}`,
  ];
  return new ProtocolCheckError("ERR_PROTOCOL_VIOLATION", lines.join("\n"), verdict, {
    seed: Number(seed),
    violation: { ...violation },
    robots: scenario.robots,
    words: scenario.words,
    faults,
    traceHash: shrunk.trace,
    replay,
  });
}

function simCommand(...words: ShellWords[]): string {
  // An editor or `node --test` runs tests without a package manager, but hearsay is still a local
  // dependency, and so is not on the PATH.
  return shellCommand(ownProgram({ npm_config_user_agent: "npm", ...process.env }), "sim", words);
}
