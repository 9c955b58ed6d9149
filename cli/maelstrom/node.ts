/**
 * `hearsay node`: runs a node program that communicates over stdin and stdout. Modules are imported
 * lazily to keep startup fast, because a test may start 25 of these processes at once.
 *
 * @module
 */
import { Console } from "node:console";
import { Command } from "commander";
import { type NamedProgram, PROGRAMS } from "../../apps/glomers/programs.ts";
import type { NodeProgram } from "../../workbench/node/node.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { definitionLines } from "../../ui/terminal/wrap.ts";

/** Built-in programs, keyed by name. Each is loaded on demand. */
export type NamedPrograms = Readonly<Record<string, NamedProgram>>;

export function nodeCommand(named: NamedPrograms = PROGRAMS): Command {
  return new Command("node")
    .description(
      "Run a node program that communicates over stdin and stdout, for use with 'hearsay test' or Maelstrom.",
    )
    .argument(
      "<program>",
      "name of a built-in program, or path to a TypeScript or JavaScript module whose default export is the program",
    )
    .argument("[args...]", "arguments available to the program as node.args")
    // Options that follow the program name are passed through to the program.
    .passThroughOptions()
    .allowUnknownOption()
    .addHelpText(
      "after",
      `
Built-in programs, including the Gossip Glomers solutions:
${formatProgramList(named)}

Examples:
  hearsay node echo
  hearsay node ./echo.ts

Show a program's options:
  hearsay node broadcast --help

Set node.args to ["--fast", "7"]:
  hearsay node ./gossip.ts --fast 7

A complete node (echo.ts):
  /** @type {import("hearsay/node").NodeProgram} */
  export default (node) => {
    node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body.echo }));
  };

stdout is reserved for messages. Console output goes to stderr.
Exit codes: 0 stdin closed or shutdown requested; 1 program error; 2 unusable
arguments, or a module that does not load.`,
    )
    .action((program: string, args: string[]) => runNode(program, args, named));
}

function formatProgramList(named: NamedPrograms): string {
  const width = Math.max(...Object.keys(named).map((name) => name.length));
  return Object.entries(named)
    .flatMap(([name, { description }]) => definitionLines(name, description, width))
    .join("\n");
}

async function runNode(file: string, rawArgs: string[], named: NamedPrograms): Promise<void> {
  // Remove the optional `--` separator.
  const dashes = rawArgs.indexOf("--");
  const args = dashes < 0 ? rawArgs : rawArgs.toSpliced(dashes, 1);
  // Redirect console output to stderr, since stdout is reserved for protocol messages.
  globalThis.console = new Console(process.stderr);
  const program = await programOf(file, named);
  const help = args.length > 0 && Object.hasOwn(named, file) && (await helpOf(program, args));
  if (help) {
    process.stdout.write(
      `Usage: hearsay node ${file} [options]\n\n${named[file]!.description}\n\nOptions:\n${help}\n`,
    );
    return;
  }
  const { runOnStdio } = await import("../../workbench/node/stdio.ts");
  // `runOnStdio` has already tried to flush the output. Exit now to avoid blocking on a pipe that
  // may never be read.
  process.exit(await runOnStdio(program, { args }));
}

/** Returns a built-in program's help text if the arguments request it. */
async function helpOf(program: NodeProgram, args: string[]): Promise<string | undefined> {
  const { checkArgs } = await import("../../apps/glomers/check_args.ts");
  const check = checkArgs(program, args);
  if (check.kind === "refused") throw new UserError(check.problem, 2);
  return check.kind === "help" ? check.text : undefined;
}

async function programOf(file: string, named: NamedPrograms): Promise<NodeProgram> {
  if (Object.hasOwn(named, file)) return named[file]!.load();
  const { loadProgram } = await import("../../workbench/node/load_program.ts");
  const loaded = await loadProgram(file);
  if (loaded.ok) return loaded.program;
  if (process.env["HEARSAY_DEBUG"] && loaded.cause !== undefined) console.error(loaded.cause);
  const names = PROGRAM_NAME_PATTERN.test(file)
    ? `; built-in programs are ${Object.keys(named).join(", ")}`
    : "";
  throw new UserError(`cannot run ${file} as a node: ${loaded.problem}${names}`, 2);
}

/** Matches arguments that look like a program name rather than a file path. */
const PROGRAM_NAME_PATTERN = /^[\w-]+$/;
