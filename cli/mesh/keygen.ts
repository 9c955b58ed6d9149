/**
 * `hearsay mesh keygen`: generates an encryption key.
 *
 * @module
 */
import { Command } from "commander";
import { generateSecret } from "../../lib/platform/user_key.ts";

export function keygenCommand(): Command {
  return new Command("keygen")
    .summary("Print a random encryption key")
    .description("Print a random encryption key for --key-file or the library's keys option.")
    .addHelpText("after", "\nExamples:\n  (umask 077; hearsay mesh keygen > cluster.key)")
    .action(() => {
      process.stdout.write(`${generateSecret()}\n`);
    });
}
