/**
 * Options that several commands share.
 *
 * @module
 */
import { hostname } from "node:os";
import { type Command, Option } from "commander";
import { type Exchange, EXCHANGES } from "../../robots/engine/robot.ts";
import { cacheDirectory } from "../../robots/platform/cache_folder.ts";
import { LOG_LEVELS } from "../../robots/platform/logger.ts";
import { shellQuote } from "../../coordinator/ui/terminal/printable.ts";
import { type FoundRedis, findRedis, LOCAL_URL } from "../../coordinator/run/redis_server/find.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { recordedRun } from "../../coordinator/run/output_folder.ts";
import { hostName } from "./values.ts";

export const redisOption = (): Option =>
  new Option("--redis <url>", "Redis to use: redis://[user:password@]host[:port]").env(
    "HEARSAY_REDIS",
  );

export const dirOption = (): Option =>
  new Option("--dir <folder>", "folder for results").default("runs").env("HEARSAY_DIR");

export const hostNameOption = (): Option =>
  new Option("--host-name <name>", "this machine's name, as others see it")
    .argParser(hostName)
    .default(hostname())
    .env("HEARSAY_HOST_NAME");

export const logLevelOption = (): Option =>
  new Option("--log-level <level>", "how much is logged to stderr")
    .choices([...LOG_LEVELS])
    .default("info")
    .env("HEARSAY_LOG_LEVEL");

export function choiceOption(
  flags: string,
  text: string,
  choices: readonly string[],
  usual: string,
): Option {
  return new Option(flags, text).choices([...choices]).default(usual);
}

export const exchangeOption = (usual: Exchange): Option =>
  choiceOption("--exchange <mode>", "who learns in an exchange", EXCHANGES, usual);

export const jsonOption = (): Option => new Option("--json", "print one JSON object on stdout");

/**
 * Whether a switch is set in the environment: `1` or `true`; not set, empty, `0` or `false` are not.
 *
 * @throws UserError (exit 2) for anything else.
 */
export function switchFromEnvironment(name: string): boolean {
  const value = process.env[name] ?? "";
  if (["1", "true"].includes(value)) return true;
  if (["", "0", "false"].includes(value)) return false;
  throw new UserError(
    `cannot use ${name} because it must be 1, true, 0 or false: got "${value}"`,
    2,
  );
}

/**
 * The Redis of a run that is there: the one named, else the one that the run left word of.
 *
 * @throws UserError when it does not answer.
 */
export async function redisOfRun(
  run: RunName,
  options: { redis?: string | undefined; dir: string },
): Promise<FoundRedis> {
  const named = options.redis ?? process.env["REDIS_URL"];
  const recorded = named === undefined ? await recordedRun(options.dir, run) : undefined;
  try {
    return await findRedisWith(named ?? recorded?.redis ?? LOCAL_URL, () => {});
  } catch (error) {
    if (named === undefined && recorded === undefined) {
      throw new UserError(
        `there is no run ${run} in ${options.dir}; to look elsewhere, give --dir or --redis (${(error as Error).message})`,
      );
    }
    if (recorded?.hasEnded !== true) throw error;
    // Mostly a Redis that the run had started for itself.
    const results = `its results are in ${recorded.directory}`;
    throw new UserError(`run ${run} has ended and its Redis does not answer any more: ${results}`);
  }
}

/** Finds or starts a Redis; `log` receives a line for each slow step. */
export function findRedisWith(
  url: string | undefined,
  log: (line: string) => void,
): Promise<FoundRedis> {
  return findRedis({ url, env: process.env, cacheDir: cacheDirectory(), log });
}

/**
 * The command line of `command`: the options that were given, also by variables, some with another value.
 *
 * @param changed Values by an option's name, such as `seeds`; `undefined` leaves it out.
 */
export function commandLine(
  command: Command,
  changed: Readonly<Record<string, string | undefined>>,
): string {
  const words = ["hearsay", command.name()];
  for (const option of command.options) {
    const name = option.attributeName();
    const given = ["cli", "env"].includes(command.getOptionValueSource(name) ?? "");
    const value =
      name in changed ? changed[name] : given ? command.getOptionValue(name) : undefined;
    if (value === undefined) continue;
    // What takes no value is there or not; `--no-…` is the same option turned round.
    if (!option.required && !option.optional) {
      if (value === !option.negate) words.push(option.long!);
    } else {
      words.push(option.long!, shellQuote(String(value)));
    }
  }
  return words.join(" ");
}
