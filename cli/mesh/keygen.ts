/**
 * `hearsay mesh keygen`: generates an encryption key.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { Command } from "commander";

/** 256 bits, the key size of the cipher. */
const ENTROPY_BYTES = 32;

export function keygenCommand(): Command {
  return new Command("keygen")
    .summary("Print a random encryption key")
    .description("Print a random encryption key for --key-file or the library's keys option.")
    .addHelpText("after", "\nExamples:\n  (umask 077; hearsay mesh keygen > cluster.key)")
    .action(() => {
      // Hexadecimal needs no quoting in a shell or a URL.
      process.stdout.write(`${randomBytes(ENTROPY_BYTES).toString("hex")}\n`);
    });
}
