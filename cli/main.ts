/**
 * Entry point of `hearsay COMMAND`. Each command is a separate, lazily loaded module.
 *
 * @module
 */
import { Command, CommanderError } from "commander";
import { rejectionReason } from "../robots/redis/errors.ts";
import { UserError } from "../lib/platform/user_error.ts";
import { VERSION } from "../lib/platform/version.ts";
import { printable } from "../ui/terminal/printable.ts";

/**
 * Lazy command loaders. Normally only the invoked command is loaded, but `--help` loads them all.
 */
const COMMANDS: Readonly<Record<string, () => Promise<Command>>> = {
  run: async () => (await import("./run/run.ts")).runCommand(),
  sim: async () => (await import("./sim/command.ts")).simCommand(),
  test: async () => (await import("./workbench/command.ts")).testCommand(),
  check: async () => (await import("./check/command.ts")).checkCommand(),
  mesh: async () => (await import("./mesh/command.ts")).meshCommand(),
  scores: async () => (await import("./scores/command.ts")).scoresCommand(),
  chat: async () => (await import("./chat/command.ts")).chatCommand(),
  watch: async () => (await import("./run/watch.ts")).watchCommand(),
  serve: async () => (await import("./shared/serve.ts")).serveCommand(),
  glomers: async () => (await import("./glomers/command.ts")).glomersCommand(),
  node: async () => (await import("./workbench/node.ts")).nodeCommand(),
  host: async () => (await import("./run/host.ts")).hostCommand(),
  robot: async () => (await import("./run/host.ts")).robotCommand(),
  status: async () => (await import("./run/status.ts")).statusCommand(),
  inspect: async () => (await import("./run/inspect.ts")).inspectCommand(),
  faults: async () => (await import("./run/faults.ts")).faultsCommand(),
  kill: async () => (await import("./run/kill.ts")).killCommand(),
  stop: async () => (await import("./run/stop.ts")).stopCommand(),
  clean: async () => (await import("./run/clean.ts")).cleanCommand(),
};

/** Commands whose exit code 1 means that the system under test is wrong. */
const VERDICT_COMMANDS = ["sim", "test", "check", "glomers"];

/**
 * Runs a command and sets the exit code: 0 for success, 1 for failure, 2 for unusable arguments or
 * input, and 3 for an inconclusive result.
 */
export async function main(args: string[]): Promise<void> {
  // Treat empty environment variables as unset, because Docker Compose and CI configurations cannot
  // omit a variable conditionally.
  for (const [name, value] of Object.entries(process.env)) {
    if (name.startsWith("HEARSAY_") && value === "") delete process.env[name];
  }
  const program = new Command("hearsay")
    .description("Run, simulate and test gossip and anti-entropy protocols.")
    .version(VERSION)
    .enablePositionalOptions()
    .helpCommand(false);
  const [commandName = ""] = args;
  const loaders = Object.hasOwn(COMMANDS, commandName)
    ? [COMMANDS[commandName]!]
    : Object.values(COMMANDS);
  for (const load of loaders) program.addCommand(await load());
  const commands = [
    program,
    ...program.commands,
    ...program.commands.flatMap((each) => each.commands),
  ];
  for (const command of commands) {
    command
      .exitOverride()
      .configureOutput({ outputError: (text, write) => write(joinErrorLines(text)) });
  }
  try {
    await program.parseAsync(args, { from: "user" });
  } catch (error) {
    process.exitCode = reportError(error, commandName);
  }
}

function reportError(error: unknown, commandName: string): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
  if (error instanceof UserError) {
    process.stderr.write(`hearsay: ${printable(error.message)}\n`);
    return error.exitCode;
  }
  const text = error instanceof Error ? error.message : String(error);
  const refusal = rejectionReason(error);
  const message =
    refusal === undefined
      ? `unexpected error: ${text}`
      : `cannot use this Redis server: ${refusal}`;
  process.stderr.write(`hearsay: ${printable(message)}\n`);
  if (process.env["HEARSAY_DEBUG"]) console.error(error);
  return VERDICT_COMMANDS.includes(commandName) ? 3 : 1;
}

/** Joins Commander's multi-line error message and hint into one line. */
function joinErrorLines(text: string): string {
  return `${text
    .replace(/^error: /, "hearsay: ")
    .trim()
    .replaceAll(/\s*\n+\s*/g, " ")}\n`;
}
