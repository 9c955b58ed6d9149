/**
 * Turns the playground's settings into a scenario, and into the commands that repeat it. The planner of
 * `hearsay sim` reads files and cannot run in a browser, so a test checks that the two agree.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import { networkRules } from "../../lib/faults/network_rules.ts";
import { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";
import { DELAY_MS_MAX, type Rule } from "../../lib/faults/plan.ts";
import { lastFaultStartMs } from "../../lib/faults/plan_duration.ts";
import { formatDuration } from "../../lib/format.ts";
import { joinParameters, splitParameters } from "../../lib/gossip/parameters.ts";
import {
  buildGraph,
  formatTopology,
  type GeneratedTopology,
  TOPOLOGY_DEFAULTS,
  topologyProblem,
} from "../../lib/gossip/topology.ts";
import { robotName } from "../../lib/ids.ts";
import { VIRTUAL_MS_MAX } from "../../lib/simulation/scenario.ts";
import {
  chooseProtocol,
  fixedLengthMs,
  hasWinner,
  hasWords,
  isAntiEntropy,
  PROTOCOL_INBOX_MAX,
  type ProtocolChoice,
  protocolInStream,
  type ProtocolModule,
} from "../../robots/protocols/choice.ts";
import { DEFAULT_LATENCY } from "../../lib/gossip/network.ts";
import { settingArguments, SETTINGS, type SettingValues } from "../../robots/settings.ts";
import { shellCommand } from "../../ui/terminal/printable.ts";
import { endMsMax } from "../simulator/limits.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../simulator/scenario.ts";
import { roundsAllowed } from "../simulator/swarm.ts";
import { hasEffect, isEditable, type LIMITS, publishEveryMsOf, type Settings } from "./settings.ts";

/**
 * Time allowed for convergence after the last manual fault starts or ends. It is enough for about
 * 70% loss, and short enough to record 1,000 robots that never converge.
 */
const CONVERGENCE_MS_MAX = 10_000;

/**
 * Additional time on a topology, for each hop from the first robot to the farthest one, and for each
 * neighbor of the robot that has the most. A word waits at every hop, and a hub pushes to
 * one at a time. The simulator's own deadline is too generous to record a run that never converges.
 */
const HOP_MS = 500;

/**
 * Time window for a manually triggered crash. The crash time is random within the window, so the
 * window is kept short to make the crash immediate.
 */
export const CRASH_WINDOW_MS = 1;

export interface PlaygroundPlan {
  readonly scenario: RobotScenario;
  /** The options with which `hearsay sim` produces the same scenario. */
  readonly options: SettingValues;
  readonly commands: { readonly simulated: string; readonly real: string };
}

/**
 * Validates the chosen protocol and its parameters.
 *
 * @param module The editor's text, which replaces the built-in protocol.
 * @throws InvalidValueError if either is invalid.
 */
export function protocolOf(settings: Settings, module?: ProtocolModule): ProtocolChoice {
  const { protocol, parameters, exchange, fanout } = settings;
  if (!isEditable(protocol)) return chooseProtocol(protocol, { exchange, fanout });
  // A value may contain a colon, so read the parameters as the command will.
  const { given } = splitParameters(joinParameters(protocol, parameters));
  return chooseProtocol(module?.name ?? protocol, given, module);
}

/** Plans one run. @throws InvalidValueError if the settings do not fit together. */
export function planOf(settings: Settings, protocol = protocolOf(settings)): PlaygroundPlan {
  const { seed, robots, loss, duplicate, delayMs, crash, crashAtMs } = settings;
  const effective = (name: keyof typeof LIMITS): number | undefined =>
    hasEffect(name, settings, protocol) ? settings[name] : undefined;
  const topology = topologyOf(settings);
  const usesWords = hasWords({ protocol });
  const everyMs = (usesWords && publishEveryMsOf(settings, protocol)) || undefined;
  if (everyMs && protocol.isObserved && "rounds" in settings.parameters)
    throw new InvalidValueError("a stream sets the length of the run, so rounds has no effect");
  const base: RobotScenario = {
    ...DEFAULT_SCENARIO,
    seed,
    robots,
    words: effective("words") ?? 1,
    quietMs: effective("quietMs") ?? DEFAULT_SCENARIO.quietMs,
    protocol: everyMs ? protocolInStream(protocol) : protocol,
    network: { latency: DEFAULT_LATENCY },
    ...(!isAntiEntropy(protocol) && { inboxMax: PROTOCOL_INBOX_MAX }),
    ...(topology && { topology }),
    ...(everyMs && {
      stream: {
        everyMs,
        warmUpMs: SETTINGS.warmUpMs.default,
        coolDownMs: SETTINGS.coolDownMs.default,
      },
    }),
  };
  const limitMs = fixedLengthMs(base) === undefined ? timeLimitMs(settings) : endMsMax(base);
  const manualRules = faultRules(settings, limitMs);
  const rules = networkRules({ loss: loss / 100, duplicate: duplicate / 100, delayMs });
  if (crash > 0)
    rules.push({
      kind: "crash-stop",
      ...(crashAtMs > 0 && { afterMs: crashAtMs }),
      rate: crash / 100,
    });
  rules.push(...manualRules);
  const { survivors } = new PermanentCrashes({ rules }, base);
  const scenario = {
    ...base,
    copies: 1,
    plan: { rules },
    // Only a promise has a deadline, and faults would prevent that from applying.
    ...((rules.length > 0 || (hasWinner(base) && !protocol.promisesConvergence)) && {
      faultsMs: limitMs,
      heal: false,
    }),
  };
  if (!hasWinner(scenario)) checkMeasuredRun(scenario, survivors);
  const options: SettingValues = {
    ...(isAntiEntropy(protocol)
      ? protocol.parameters
      : { protocol: joinParameters(protocol.name, settings.parameters) }),
    seed,
    robots,
    words: effective("words"),
    copies: usesWords ? 1 : undefined,
    topology: topology && formatTopology(topology),
    publishEveryMs: everyMs,
    quietMs: effective("quietMs"),
    loss: loss / 100 || undefined,
    duplicate: duplicate / 100 || undefined,
    delayMs: delayMs || undefined,
    crash: crash / 100 || undefined,
    crashAtMs: crashAtMs || undefined,
    faults: manualRules.length > 0 ? JSON.stringify({ rules: manualRules }) : undefined,
    timeoutMs: (hasWinner(scenario) && scenario.faultsMs) || undefined,
  };
  const realOptions: SettingValues = {
    ...options,
    // Without any fault option, a real run would add faults as a demonstration.
    ...(rules.length === 0 && { loss: 0 }),
    // Real robots may need more time, so only a fault that never ends keeps the time limit.
    ...(settings.faults.every(({ toMs }) => toMs !== undefined) && { timeoutMs: undefined }),
    waitForAll: hasWinner(scenario),
  };
  return {
    scenario: { ...scenario, convergenceRoundsMax: roundsAllowed(scenario) },
    options,
    commands: {
      simulated: shellCommand("npx hearsay sim", settingArguments(options)),
      real: shellCommand("npx hearsay run", settingArguments(realOptions)),
    },
  };
}

/** @throws InvalidValueError if the commands would refuse a run with an observer or a stream. */
function checkMeasuredRun(scenario: RobotScenario, survivors: number): void {
  if (scenario.stream && survivors < 2)
    throw new InvalidValueError("a stream needs at least two robots that do not crash");
  const endMs = endMsMax(scenario) - scenario.gossipMs;
  if (endMsMax(scenario) + DELAY_MS_MAX > VIRTUAL_MS_MAX)
    throw new InvalidValueError(`a run of ${formatDuration(endMs)} is too long; lower rounds`);
  const startMs = lastFaultStartMs(scenario.plan);
  if (startMs >= endMs)
    throw new InvalidValueError(
      `a fault starts at ${formatDuration(startMs)}, but the run ends at ${formatDuration(endMs)}`,
    );
}

/** @throws InvalidValueError if there is no such graph for this number of robots. */
function topologyOf(settings: Settings): GeneratedTopology | undefined {
  const { topology: name } = settings;
  if (name === "complete") return undefined;
  const keys = Object.keys(TOPOLOGY_DEFAULTS[name]) as (keyof typeof LIMITS)[];
  const topology = {
    name,
    parameters: Object.fromEntries(keys.map((key) => [key, settings[key]])),
  };
  const problem = topologyProblem(topology, settings.robots);
  if (problem !== undefined) throw new InvalidValueError(`in the topology ${name}, ${problem}`);
  return topology;
}

function faultRules(settings: Settings, limitMs: number): Rule[] {
  const { robots, faults } = settings;
  const half = Array.from({ length: Math.floor(robots / 2) }, (_, robot) => robotName(robot));
  return faults.map((fault): Rule => {
    const { fromMs, toMs } = fault;
    if (fault.kind === "cut") {
      return {
        kind: "partition",
        groups: [half],
        afterMs: fromMs,
        ...(toMs !== undefined && { untilMs: toMs }),
      };
    }
    return {
      kind: "crash",
      robots: [robotName(fault.robot)],
      everyMs: CRASH_WINDOW_MS,
      // A crash rule always restarts the robot, so schedule that for after the time limit.
      downMs: (toMs ?? limitMs + 1) - fromMs,
      afterMs: fromMs,
      untilMs: fromMs + CRASH_WINDOW_MS,
    };
  });
}

function timeLimitMs(settings: Settings): number {
  const { faults, robots, seed, crashAtMs } = settings;
  const limitMs =
    Math.max(crashAtMs, ...faults.map(({ fromMs, toMs }) => toMs ?? fromMs)) + CONVERGENCE_MS_MAX;
  const graph = buildGraph(topologyOf(settings), robots, seed);
  if (graph === undefined) return limitMs;
  const degrees = Array.from({ length: robots }, (_, robot) => graph.degree(robot));
  return limitMs + HOP_MS * (Math.max(...graph.distancesFrom(0)) + Math.max(...degrees));
}
