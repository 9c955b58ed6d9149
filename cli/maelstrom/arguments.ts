/**
 * Rejects mistyped flags of `test` and `glomers`. Maelstrom passes every word that it does not
 * recognize to the nodes, so a typo such as `–-nemesis partition` silently turns a fault off.
 *
 * @module
 */
import { Command, type Option, type ParseOptionsResult } from "commander";
import { FAULT_KINDS } from "../../workbench/maelstrom/plan.ts";
import { nearest } from "../../lib/nearest.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/** Matches leading hyphens and the dashes and minus signs that word processors put in their place. */
const DASHES = /^[\p{Pd}\u2212\u00ad]+/u;

/** A command that passes only intended arguments on to the nodes. */
export class NodeTestCommand extends Command {
  override parseOptions(args: string[]): ParseOptionsResult {
    const end = args.indexOf("--");
    checkArguments(end < 0 ? args : args.slice(0, end), this.options);
    return super.parseOptions(args);
  }
}

/**
 * Checks the arguments before `--`. Unknown long flags are left to Commander.
 *
 * @throws UserError (exit code 2) for an argument that is neither a flag nor the value of one.
 */
function checkArguments(args: readonly string[], options: readonly Option[]): void {
  const names = options.map((option) => option.name());
  let previous: Option | undefined;
  for (let i = 0; i < args.length; i++) {
    const arg = args[i]!;
    const [flag = ""] = arg.split("=");
    const option = options.find(({ long, short }) => long === flag || short === arg);
    if (option === undefined) {
      // Commander explains these. It also accepts a workload attached to its flag, as in `-wecho`.
      if (/^--\w|^-h$/.test(arg)) return;
      if (!/^-w(?!orkload)/.test(arg)) checkWord(arg, names, previous?.long === "--bin");
      continue;
    }
    previous = option;
    const value = option.required && arg === flag ? args[++i] : undefined;
    if (value !== undefined && DASHES.test(value) && names.includes(nameIn(value)))
      throw new UserError(`${flag} needs a value, got the flag "${value}"`, 2);
  }
}

/**
 * Accepts a word only directly after `--bin FILE`, where Maelstrom users put a script or a
 * subcommand, and only if it does not resemble a flag.
 */
function checkWord(word: string, names: readonly string[], followsBin: boolean): void {
  const name = nameIn(word);
  // Short words are within two edits of too many flags.
  const flag =
    name.length > 4 || DASHES.test(word)
      ? nearest(name, names)
      : names.find((each) => each === name);
  const isFault = word.split(",").some((part) => FAULT_KINDS.some((kind) => kind === part));
  if (followsBin && flag === undefined && !isFault && !DASHES.test(word)) {
    printNotice(`passing "${word}" to the nodes`);
    return;
  }
  const meant = names.includes("only") && /^\d/.test(word) ? `only ${word}` : flag;
  const hint = meant === undefined ? "" : ` (did you mean --${meant}?)`;
  throw new UserError(
    `unexpected argument "${word}"${hint}: arguments for the nodes go after --`,
    2,
  );
}

/** Returns the name of a possibly mistyped flag, without its dashes and value. */
function nameIn(word: string): string {
  return word.trim().replace(DASHES, "").split(/[=\s]/)[0]!;
}
