/**
 * The command line: `hearsay COMMAND`. Each command is a file of its own and is loaded only when it
 * is called.
 *
 * @module
 */
import { Command, CommanderError } from "commander";
import { refusalOf } from "../robots/redis/refusal.ts";
import { UserError } from "../robots/platform/user_error.ts";
import { VERSION } from "../robots/platform/version.ts";
import { printable } from "../coordinator/ui/terminal/printable.ts";

/** Each is loaded when it is called, and all of them for `--help`. */
const COMMANDS: Readonly<Record<string, () => Promise<Command>>> = {
  run: async () => (await import("./run/run.ts")).runCommand(),
  sim: async () => (await import("./sim/command.ts")).simCommand(),
  test: async () => (await import("./workbench/command.ts")).testCommand(),
  mesh: async () => (await import("./mesh/command.ts")).meshCommand(),
  scores: async () => (await import("./scores/command.ts")).scoresCommand(),
  chat: async () => (await import("./chat/command.ts")).chatCommand(),
  watch: async () => (await import("./run/watch.ts")).watchCommand(),
  serve: async () => (await import("./shared/serve.ts")).serveCommand(),
  glomers: async () => (await import("./glomers/command.ts")).glomersCommand(),
  node: async () => (await import("./workbench/node.ts")).nodeCommand(),
  host: async () => (await import("./run/host.ts")).hostCommand(),
  robot: async () => (await import("./run/robot.ts")).robotCommand(),
  status: async () => (await import("./run/status.ts")).statusCommand(),
  inspect: async () => (await import("./run/inspect.ts")).inspectCommand(),
  faults: async () => (await import("./run/faults.ts")).faultsCommand(),
  kill: async () => (await import("./run/kill.ts")).killCommand(),
  stop: async () => (await import("./run/stop.ts")).stopCommand(),
  clean: async () => (await import("./run/clean.ts")).cleanCommand(),
};

/** Runs one command; sets the process's exit code: 0 good, 1 it failed, 2 wrong usage. */
export async function main(args: string[]): Promise<void> {
  // Compose and CI cannot leave a variable out: an empty one is not set.
  for (const [name, value] of Object.entries(process.env)) {
    if (name.startsWith("HEARSAY_") && value === "") delete process.env[name];
  }
  const program = new Command("hearsay")
    .description("A laboratory for gossip and anti-entropy.")
    .version(VERSION)
    .enablePositionalOptions()
    .helpCommand(false);
  const [called = ""] = args;
  const wanted = Object.hasOwn(COMMANDS, called) ? [COMMANDS[called]!] : Object.values(COMMANDS);
  for (const make of wanted) program.addCommand(await make());
  const commands = [
    program,
    ...program.commands,
    ...program.commands.flatMap((each) => each.commands),
  ];
  for (const command of commands) {
    command.exitOverride().configureOutput({ outputError: (text, write) => write(oneLine(text)) });
  }
  try {
    await program.parseAsync(args, { from: "user" });
  } catch (error) {
    process.exitCode = explain(error);
  }
}

function explain(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
  if (error instanceof UserError) {
    process.stderr.write(`hearsay: ${printable(error.message)}\n`);
    return error.exitCode;
  }
  const text = error instanceof Error ? error.message : String(error);
  const refusal = refusalOf(error);
  const what = refusal === undefined ? `unexpected: ${text}` : `cannot use this Redis: ${refusal}`;
  process.stderr.write(`hearsay: ${printable(what)}\n`);
  if (process.env["HEARSAY_DEBUG"]) console.error(error);
  return 1;
}

/** Commander puts the message and the hint on several lines. */
function oneLine(text: string): string {
  return `${text
    .replace(/^error: /, "hearsay: ")
    .trim()
    .replaceAll(/\s*\n+\s*/g, " ")}\n`;
}
