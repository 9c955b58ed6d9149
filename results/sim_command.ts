/**
 * Builds the `hearsay sim` command for the experiment of a real run. The command reveals only the
 * size of the secret, so it can be shared. It needs no files other than a protocol, an edge list or
 * a latency matrix.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { networkOf, networkRules } from "../lib/faults/network_rules.ts";
import { DELAY_MS_MAX, type FaultPlan, isOutageRule, type Rule } from "../lib/faults/plan.ts";
import { restrictPlan } from "../lib/faults/restrict_plan.ts";
import { ownCommand } from "../lib/platform/own_command.ts";
import { hasFlowControl, type RunConfig } from "../robots/redis/run_config.ts";
import { hasWinner, hasWords, isAntiEntropy } from "../robots/protocols/choice.ts";
import { formatTopology } from "../lib/gossip/topology.ts";
import {
  durationOrRange,
  plainSettings,
  bandwidthSetting,
  settingArguments,
  type SettingValues,
  protocolSettings,
} from "../robots/settings.ts";
import { jsonArgument } from "../ui/terminal/printable.ts";
import { latencyArgument } from "../lib/gossip/network.ts";

/** Longest quiet period or time limit to pass on. Longer ones take too many ticks to simulate. */
const DURATION_MS_MAX = 600_000;

/**
 * Returns the command, and a caption that says how the simulation differs from the run.
 */
export function simCommandOf(
  config: RunConfig,
  plan: FaultPlan,
): { readonly command: string; readonly caption: string } {
  const { secret, quietMs, timeoutMs, killEveryMs, protocol, topology, stream, network } = config;
  // Only the default time limits include an idle timeout.
  const hasTimeout = config.idleTimeoutMs === undefined;
  const restricted = restrictPlan(plan, config.robots);
  const args = settingArguments({
    ...plainSettings(config, "simulated"),
    ...protocolSettings(protocol),
    topology: topology && formatTopology(topology),
    latency: network?.latency && latencyArgument(network.latency),
    mbitPerSec: bandwidthSetting(network?.mbitPerSec),
    // Groups affect only the choice of peers in anti-entropy on the complete graph.
    robotsPerProcess: isAntiEntropy(protocol) && !topology ? config.robotsPerProcess : undefined,
    words: secret.wordCount,
    chunkBytes: Math.round(secret.bytes / secret.wordCount),
    publishEveryMs: stream?.everyMs,
    warmUpMs: stream?.warmUpMs,
    coolDownMs: stream?.coolDownMs,
    quietMs: hasWinner(config) && quietMs <= DURATION_MS_MAX ? quietMs : undefined,
    timeoutMs:
      hasWinner(config) && hasTimeout && timeoutMs <= DURATION_MS_MAX ? timeoutMs : undefined,
    ...(!hasWords(config) && { words: undefined, copies: undefined, chunkBytes: undefined }),
    killEveryMs,
    ...faultSettings(restricted),
  });
  const sentences = [
    `Simulate the same experiment${hasWords(config) ? ", with the same shares and words of the same average size" : ""}. Timing and random choices differ.`,
    hasWinner(config) &&
      !config.waitForAll &&
      `The simulation continues after the first win, until ${!config.protocol.promisesConvergence ? "gossip stops" : "all robots have the secret at once"}.`,
    (killEveryMs !== undefined || plan.rules.some(isOutageRule)) &&
      "Simulated robots need no time to load after a crash.",
    !isDeepStrictEqual(restricted, plan) && "Faults of robots that may join later are omitted.",
    hasFlowControl(config) && "Flow control and the link to Redis are not simulated.",
    quietMs > DURATION_MS_MAX && "The quiet period is too long to simulate.",
  ];
  return { command: ownCommand("sim", args), caption: sentences.filter(Boolean).join(" ") };
}

/** Writes the leading rules as flags such as `--loss` if possible, and the others as JSON. */
function faultSettings(plan: FaultPlan): SettingValues {
  const network = networkOf(plan);
  const leading = networkRules(network);
  if (!isDeepStrictEqual(leading, plan.rules.slice(0, leading.length)) || network.delayMs % 1 > 0)
    return { faults: jsonArgument(plan) };
  const rules = plan.rules.slice(leading.length);
  const crash = crashSettings(rules[0]);
  if (crash !== undefined) rules.shift();
  return {
    loss: network.loss || undefined,
    duplicate: network.duplicate || undefined,
    delayMs: network.delayMs || undefined,
    ...crash,
    ...((rules.length > 0 || plan.seed !== undefined) && {
      faults: jsonArgument({ ...plan, rules }),
    }),
  };
}

/** Returns the values of `--crash` and `--crash-at` that produce a rule, if there are any. */
function crashSettings(rule: Rule | undefined): SettingValues | undefined {
  if (rule?.kind !== "crash-stop" || rule.robots !== undefined || !rule.rate) return undefined;
  const { rate: crash, afterMs = 0, jitterMs = 0 } = rule;
  if (afterMs % 1 > 0 || jitterMs % 1 > 0 || afterMs + jitterMs > DELAY_MS_MAX) return undefined;
  return { crash, crashAtMs: durationOrRange(afterMs, afterMs + jitterMs) || undefined };
}
