/**
 * Turns the playground's settings into the options of `hearsay sim`, whose planner gives the scenario.
 *
 * @module
 */
import { joinParameters, splitParameters } from "../../lib/gossip/parameters.ts";
import { buildGraph, formatTopology, TOPOLOGY_DEFAULTS } from "../../lib/gossip/topology.ts";
import {
  chooseProtocol,
  hasWinner,
  hasWords,
  isAntiEntropy,
  type ProtocolChoice,
  type ProtocolModule,
} from "../../robots/protocols/choice.ts";
import { settingArguments, type SettingValues, spellingOf } from "../../robots/settings.ts";
import { ownCommand } from "./browser_files.ts";
import { endMsMax } from "../simulator/limits.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { planSimulation } from "../sweep/plan.ts";
import { type ManualPlan, planManualFaults } from "./manual_faults.ts";
import {
  crashRateOf,
  hasEffect,
  isEditable,
  type LIMITS,
  publishEveryMsOf,
  type Settings,
} from "./settings.ts";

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

/** The names of the settings in an error, as a page has no flags. */
const NAMES = spellingOf((name, flag) => (name === "publishEveryMs" ? "a stream" : flag.slice(2)));

export interface PlaygroundPlan extends Pick<ManualPlan, "crashed" | "notice"> {
  readonly scenario: RobotScenario;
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

/** Plans one run. @throws UserError if the settings do not fit together. */
export function planOf(settings: Settings, protocol = protocolOf(settings)): PlaygroundPlan {
  const { seed, robots, topology, loss, duplicate, delayMs, crashAtMs, faults } = settings;
  const effective = (name: keyof typeof LIMITS): number | undefined =>
    hasEffect(name, settings, protocol) ? settings[name] : undefined;
  const scenarioOf = (given: SettingValues): RobotScenario =>
    planSimulation(given, { loaded: protocol, names: NAMES, memoryBytes: Infinity }).series.base;
  const usesWords = hasWords({ protocol });
  const given: SettingValues = {
    ...(isAntiEntropy(protocol)
      ? protocol.parameters
      : { protocol: joinParameters(protocol.name, settings.parameters) }),
    seed,
    robots,
    words: effective("words"),
    copies: usesWords ? 1 : undefined,
    topology:
      topology === "complete"
        ? undefined
        : formatTopology({
            name: topology,
            parameters: Object.fromEntries(
              Object.keys(TOPOLOGY_DEFAULTS[topology]).map((key) => [
                key,
                effective(key as keyof typeof LIMITS)!,
              ]),
            ),
          }),
    publishEveryMs: (usesWords && publishEveryMsOf(settings, protocol)) || undefined,
    quietMs: effective("quietMs"),
    loss: loss / 100 || undefined,
    duplicate: duplicate / 100 || undefined,
    delayMs: delayMs || undefined,
    crash: crashRateOf(settings) || undefined,
    crashAtMs: crashAtMs || undefined,
  };
  // The manual faults and the time limit depend on the length and the graph of the run.
  const base = scenarioOf(given);
  const limitMs = hasWinner(base) ? timeLimitMs(settings, base) : endMsMax(base);
  const hasFaults = base.plan.rules.length + faults.length > 0;
  const { rules, crashed, namesCrashed, notice } = planManualFaults(faults, base, limitMs);
  const options: SettingValues = {
    ...given,
    ...(namesCrashed && { crash: undefined, crashAtMs: undefined }),
    faults: rules.length > 0 ? JSON.stringify({ rules }) : undefined,
    // Only a promise has a deadline, and faults would prevent that from applying.
    timeoutMs:
      hasWinner(base) && (hasFaults || !protocol.promisesConvergence) ? limitMs : undefined,
  };
  const isStalled = rules.some(
    (rule) =>
      (rule.kind === "partition" && rule.untilMs === undefined) ||
      (rule.kind === "crash" && rule.afterMs! + rule.downMs > limitMs),
  );
  const realOptions: SettingValues = {
    ...options,
    // Without any fault option, a real run would add faults as a demonstration.
    ...(!hasFaults && { loss: 0 }),
    // Real robots may need more time, so only a fault that can prevent the end keeps the time limit.
    ...(!isStalled && { timeoutMs: undefined }),
    waitForAll: hasWinner(base),
  };
  return {
    scenario: scenarioOf(options),
    crashed,
    notice,
    commands: {
      simulated: ownCommand("sim", settingArguments(options)),
      real: ownCommand("run", settingArguments(realOptions)),
    },
  };
}

function timeLimitMs(settings: Settings, { topology }: RobotScenario): number {
  const { faults, robots, seed, crashAtMs } = settings;
  const limitMs =
    Math.max(crashAtMs, ...faults.map(({ fromMs, toMs }) => toMs ?? fromMs)) + CONVERGENCE_MS_MAX;
  const graph = buildGraph(topology, robots, seed);
  if (graph === undefined) return limitMs;
  const degrees = Array.from({ length: robots }, (_, robot) => graph.degree(robot));
  return limitMs + HOP_MS * (Math.max(...graph.distancesFrom(0)) + Math.max(...degrees));
}
