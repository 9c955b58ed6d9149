/**
 * Runs `hearsay check` in-process on temporary files.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { tempDirectory } from "../../support/hearsay.ts";
import { type CommandResult, hearsayInProcess } from "../in_process.ts";

/** Writes each source to a file and checks them all. `args` starts with the model's name. */
export function check(args: string, ...sources: (string | Buffer)[]): Promise<CommandResult> {
  const directory = tempDirectory();
  const files = sources.map((source, index) => {
    const file = join(directory, `history${index}`);
    writeFileSync(file, source);
    return file;
  });
  return hearsayInProcess(["check", ...files, "--model", ...args.split(" ")]);
}

/** Returns the two EDN lines of a completed operation. */
export function op(f: string, argument = "nil", result = argument, type = "ok"): string {
  return `{:process 0 :type :invoke :f :${f} :value ${argument}}\n{:process 0 :type :${type} :f :${f} :value ${result}}\n`;
}
