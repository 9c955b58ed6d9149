/**
 * The options of `hearsay run`.
 *
 * @module
 */
import type { FaultPlan } from "../../robots/faults/plan.ts";
import type { LogLevel } from "../../robots/platform/logger.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";

export interface RunOptions extends Omit<RunConfig, "version" | "secret" | "copies"> {
  readonly run: RunName;
  readonly copies: number;
  readonly secret: Uint8Array;
  /** Splits the secret into chunks instead of words. */
  readonly chunkBytes: number | undefined;
  /** Fault rules from the flags, followed by those from the plan file. */
  readonly faults: FaultPlan;
  readonly killEveryMs: number | undefined;
  readonly hosted: number;
  readonly redisUrl: string | undefined;
  readonly out: string | undefined;
  readonly dir: string;
  readonly hostName: string;
  readonly logLevel: LogLevel;
  /** Command line that reproduces the run, shown in the report. It omits `--secret`. */
  readonly command?: string;
  /** Whether `--secret` was passed and therefore omitted from `command`. */
  readonly hidesSecret?: boolean;
}

/** The secret used when neither `--secret` nor `--secret-file` is given. */
export const DEFAULT_SECRET = `Whoever wants to keep a secret must tell it to nobody. These robots do \
the opposite: each of them was dealt a few words of this text and whispers to one other, now and \
then, what it knows. Messages get lost, arrive twice, arrive late or arrive in the wrong order, and \
still, after a little while, one of them knows it all. Nobody was in charge, nobody waited for \
anybody, and nothing was ever taken back: that is the whole trick, and it is enough.
`;
