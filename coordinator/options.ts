/**
 * The options of `hearsay run`.
 *
 * @module
 */
import type { FaultPlan } from "../lib/faults/plan.ts";
import type { LogLevel } from "../lib/platform/logger.ts";
import type { RunName } from "../robots/redis/keys.ts";
import type { RunConfig } from "../robots/redis/run_config.ts";
import type { TopologyChoice } from "../lib/gossip/topology.ts";
import type { NodeLabels } from "../lib/tables/node_labels.ts";
import type { ProtocolSource } from "../robots/protocols/compile.ts";
import type { SettingValues, PlainSettings } from "../robots/settings.ts";

export interface RunOptions extends Omit<RunConfig, "version" | "secret" | "topology"> {
  readonly run: RunName;
  readonly secret: Uint8Array;
  /** @default the complete graph */
  readonly topology?: TopologyChoice | undefined;
  /** The labels of the edge list. They are never stored in Redis. */
  readonly labels?: NodeLabels | undefined;
  /** The code of `protocol`, if that is a file. It is never stored in Redis. */
  readonly protocolSource?: ProtocolSource | undefined;
  /** The settings as the user gave them, for the report's command. */
  readonly given?: SettingValues;
  /** Settings that the user left open. A replacement coordinator takes them from the run. */
  readonly automatic?: readonly (keyof PlainSettings)[];
  /** Fault rules from the flags, followed by those from the plan file. */
  readonly faults: FaultPlan;
  readonly hosted: number;
  /** Directory of the private Redis server, if the run has one. */
  readonly redisDirectory?: string | undefined;
  /** Number of hosts that should register before the run starts. @default 0 */
  readonly expectedHosts?: number;
  readonly out?: string | undefined;
  /** Whether to keep the result files in Redis for `hearsay export`. */
  readonly keepResults?: boolean;
  readonly dir: string;
  readonly hostName: string;
  readonly logLevel: LogLevel;
  /** Whether logs go to stderr instead of log.jsonl, unless the live view is shown. */
  readonly logsToStderr?: boolean;
  /** Whether views may display the words of the secret. */
  readonly showSecret?: boolean;
  /** The demonstration faults, if the run was planned with them. The user may have replaced them since. */
  readonly demonstrationPlan?: FaultPlan;
  /** Whether `faults` was carried over from a run in which the user had changed it. */
  readonly hasKeptFaults?: boolean;
  /** Whether the user controls the run from its page. Stopping it is then not a failure. */
  readonly control?: boolean;
}

/** The secret used when neither `--secret` nor `--secret-file` is given. */
export const DEFAULT_SECRET = `This text was split into words and distributed among a group of \
robots. No robot started with all of it. On every tick, each robot picked a random peer, and the two \
exchanged the words that the other was missing. Along the way, the network dropped, duplicated and \
delayed their messages. Even so, they needed no leader and no reliable delivery. A robot only ever \
adds to what it knows, so repeated gossip is enough to reconstruct the secret.
`;
