/**
 * Suggests a command that acts on a run.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { redactRedisUrl } from "../../redis/url.ts";
import { ownCommand } from "../../lib/platform/own_command.ts";

/**
 * Returns a command such as `hearsay stop demo`, with the options by which this process was told
 * where the run is. A placeholder replaces a URL that may contain a password.
 */
export function commandForRun(name: string, run: string, ...flags: string[]): string {
  const options = { redis: { type: "string" }, "runs-dir": { type: "string" } } as const;
  const { redis, "runs-dir": dir } = parseArgs({ options, strict: false }).values;
  return ownCommand(name, run, flags, {
    "--redis":
      redis !== undefined && (redis === redactRedisUrl(String(redis)) ? redis : "YOUR_REDIS_URL"),
    // These two are meant for other machines, which have their own directories.
    "--runs-dir": name !== "host" && name !== "robot" && dir,
  });
}

/** Returns {@linkcode commandForRun} for use within a sentence, between marks that it does not contain. */
export function runHint(name: string, run: string, ...flags: string[]): string {
  const command = commandForRun(name, run, ...flags);
  return command.includes("'") ? `\`${command}\`` : `'${command}'`;
}
