/**
 * Runs a CLI command in the test's process and captures its output.
 *
 * @module
 */
import type { Command } from "commander";
import { vi } from "vitest";
import { main } from "../../cli/main.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { HearsayOptions } from "../support/hearsay.ts";

/** Output and exit code of a command. */
export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs `hearsay ARGS` in this process, which saves the second that a new process takes to start.
 * Use it for commands that finish by themselves and need no signals or input.
 */
export async function hearsayInProcess(
  args: readonly string[],
  { cwd = process.cwd(), env = {} }: Pick<HearsayOptions, "cwd" | "env"> = {},
): Promise<CommandResult> {
  const before = { cwd: process.cwd(), env: { ...process.env }, console: globalThis.console };
  process.chdir(cwd);
  Object.assign(process.env, { HEARSAY_REDIS_PRIVATE: "1" }, env);
  try {
    return await capture(() => main([...args]));
  } finally {
    process.chdir(before.cwd);
    for (const name of Object.keys(process.env))
      if (!(name in before.env)) delete process.env[name];
    Object.assign(process.env, before.env);
    globalThis.console = before.console;
  }
}

/** Runs one command, which the test may have built with its own dependencies. */
export function runInProcess(command: Command, args: readonly string[]): Promise<CommandResult> {
  return capture(() => command.exitOverride().parseAsync(args, { from: "user" }));
}

async function capture(run: () => Promise<unknown>): Promise<CommandResult> {
  const output = { stdout: "", stderr: "" };
  const spies = (["stdout", "stderr"] as const).map((name) =>
    vi.spyOn(process[name], "write").mockImplementation((text, ...rest: unknown[]) => {
      output[name] += text.toString();
      const onWritten = rest.at(-1);
      if (typeof onWritten === "function") onWritten();
      return true;
    }),
  );
  const listeners = [process.stdout, process.stderr].map((stream) => ({
    stream,
    old: stream.listeners("error"),
  }));
  const before = process.exitCode;
  // A bare assignment would make the compiler assume that the exit code stays 0.
  Object.assign(process, { exitCode: 0 });
  try {
    await run();
    return { ...output, code: Number(process.exitCode) };
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { ...output, stderr: `${output.stderr}${error.message}\n`, code: error.exitCode };
  } finally {
    process.exitCode = before;
    for (const spy of spies) spy.mockRestore();
    // Commands expect the process to exit, so they leave their listeners behind.
    for (const { stream, old } of listeners) {
      for (const added of stream.listeners("error").filter((each) => !old.includes(each)))
        stream.off("error", added);
    }
  }
}
