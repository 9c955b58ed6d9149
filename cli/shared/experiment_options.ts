/**
 * The options that describe an experiment: its robots, secret, gossip and faults. `run` performs
 * the experiment with real processes, and `sim` in virtual time.
 *
 * @module
 */
import { type Command, Option } from "commander";
import { defaultChunkBytes } from "../../coordinator/lifecycle/shares.ts";
import { DELAY_MS_MAX } from "../../lib/faults/plan.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { rangeName, RobotRanges } from "../../lib/robot_list.ts";
import { type Exchange, EXCHANGES } from "../../robots/engine/robot.ts";
import { ROBOTS_PER_PROCESS_MAX } from "../../robots/redis/robot_groups.ts";
import {
  CHUNK_BYTES_MAX,
  generateWords,
  SECRET_BYTES_MAX,
  WORDS_MAX,
} from "../../robots/secret/split.ts";
import { type FaultFlags, faultOptions, faultPlanOption } from "./fault_flags.ts";
import { readInput } from "./read_input.ts";
import { choiceOption } from "./shared_options.ts";
import { durationOption, integerInRange } from "./values.ts";

/** Maximum number of robots. Memory usually runs out first. */
export const ROBOTS_MAX = 10_000_000;

const COPIES_DEFAULT = 2;

/** The parsed values of the options that {@linkcode addExperimentOptions} defines. */
export interface ExperimentFlags extends FaultFlags {
  readonly robots: number;
  readonly robotsPerProcess?: number;
  readonly seed?: string | undefined;
  readonly secret?: string;
  readonly secretFile?: string;
  readonly words?: number;
  readonly chunkBytes?: number;
  readonly copies?: number;
  readonly gossipMs: number;
  readonly fanout: number;
  readonly exchange: Exchange;
  readonly quietMs: number;
  readonly waitForAll?: boolean;
  readonly timeoutMs?: number;
  readonly inboxMax: number;
  readonly killEveryMs?: number;
  readonly faults?: string;
}

/** The defaults in which the commands differ. The strings appear only in the help. */
export interface ExperimentDefaults {
  readonly quietMs: number;
  readonly seed: string;
  readonly secret: string;
  readonly waitForAll: string;
  readonly timeout: string;
  readonly robotsPerProcess: string;
}

/** Adds the options in four groups, to which the command may add options of its own. */
export function addExperimentOptions(command: Command, defaults: ExperimentDefaults): Command {
  const count = integerInRange(1, ROBOTS_MAX);
  const [loss, ...otherFaults] = faultOptions();
  command
    .optionsGroup("Common options:")
    .option("--robots <n>", "number of robots", count, 10)
    .addOption(loss!)
    .addOption(
      durationOption("--kill-every", "killEveryMs", "kill a random robot at this interval", {
        maxMs: DELAY_MS_MAX,
      }),
    )
    .option(
      "--seed <text>",
      `random seed for the shares, peers and faults (default: ${defaults.seed})`,
    )
    .optionsGroup("Secret:")
    .addOption(
      new Option(
        "--secret <text>",
        `text to split among the robots (default: ${defaults.secret})`,
      ).conflicts("secretFile"),
    )
    .option("--secret-file <file>", "read the secret from a text or binary file")
    .addOption(
      new Option("--words <n>", "generate a secret of n words, or n chunks with --chunk-bytes")
        .argParser(integerInRange(1, WORDS_MAX))
        .conflicts(["secret", "secretFile"]),
    )
    .option(
      "--chunk-bytes <n>",
      "split into chunks of n bytes instead of words (default: 4096 if your secret is binary or over 64 KiB)",
      integerInRange(1, CHUNK_BYTES_MAX),
    )
    .option(
      "--copies <n>",
      `number of robots that start with each word (default: ${COPIES_DEFAULT})`,
      count,
    )
    .optionsGroup("Gossip:")
    .addOption(
      durationOption("--gossip-interval", "gossipMs", "time between gossip rounds", {
        maxMs: 60_000,
        defaultMs: 100,
      }),
    )
    .option("--fanout <n>", "number of peers contacted per round", integerInRange(1, 100), 1)
    .addOption(
      choiceOption(
        "--exchange <mode>",
        "direction in which updates travel",
        EXCHANGES,
        "push-pull",
      ),
    )
    .addOption(
      durationOption(
        "--quiet-period",
        "quietMs",
        "how long a robot with the whole secret must learn nothing new before it can win",
        { minMs: 0, defaultMs: defaults.quietMs },
      ),
    )
    .option(
      "--wait-for-all",
      `continue until all robots have the secret (default: ${defaults.waitForAll})`,
    )
    .addOption(
      durationOption(
        "--timeout",
        "timeoutMs",
        `time limit of the run (default: ${defaults.timeout})`,
      ),
    )
    .option(
      "--inbox-max <n>",
      "maximum number of unread entries in an inbox",
      integerInRange(1, 1_000_000),
      1024,
    )
    .option(
      "--robots-per-process <n>",
      `number of robots in each process; they pick their peers in blocks (default: ${defaults.robotsPerProcess})`,
      integerInRange(1, ROBOTS_PER_PROCESS_MAX),
    )
    .optionsGroup("More faults:");
  for (const option of otherFaults) command.addOption(option);
  return command.addOption(faultPlanOption());
}

/**
 * Returns the number of robots that start with each word.
 *
 * @throws UserError (exit code 2) if there are fewer robots.
 */
export function copiesOf({ robots, copies }: ExperimentFlags): number {
  if (copies === undefined) return Math.min(COPIES_DEFAULT, robots);
  if (copies <= robots) return copies;
  throw new UserError(
    `--copies must not exceed --robots, got ${copies} copies and ${robots} robots`,
    2,
  );
}

/**
 * Reads or generates the secret, and chooses the size of its chunks unless it is split into words.
 *
 * @param defaultText The secret if no option gives one.
 * @throws UserError (exit code 2) if the secret is unreadable, empty or too large.
 */
export function secretOf(
  { secret: text, secretFile, words, chunkBytes }: ExperimentFlags,
  defaultText = "",
): { secret: Uint8Array; chunkBytes: number | undefined } {
  if (words !== undefined) {
    if (chunkBytes !== undefined) checkSecretSize(words * chunkBytes);
    return { secret: Buffer.concat(generateWords(words, chunkBytes)), chunkBytes };
  }
  const secret =
    secretFile === undefined ? Buffer.from(text ?? defaultText) : readInput(secretFile, "secret");
  checkSecretSize(secret.length);
  return { secret, chunkBytes: chunkBytes ?? defaultChunkBytes(secret) };
}

/** Returns a robot among `names`, which may include ranges, that is not one of the first `robots`. */
export function findUnknownRobot(names: readonly string[], robots: number): string | undefined {
  const known = new RobotRanges([rangeName(1, robots)]);
  return names.map((name) => known.findMissing(name)).find(Boolean);
}

function checkSecretSize(bytes: number): void {
  if (bytes > 0 && bytes <= SECRET_BYTES_MAX) return;
  throw new UserError(`the secret must be 1 to ${SECRET_BYTES_MAX} bytes, got ${bytes}`, 2);
}
