/**
 * Runs a CLI command in the test's process and captures its output.
 *
 * @module
 */
import type { Command } from "commander";
import { vi } from "vitest";
import { UserError } from "../../lib/platform/user_error.ts";

/** Output and exit code of a command. */
export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export async function runInProcess(
  command: Command,
  args: readonly string[],
): Promise<CommandResult> {
  const output = { stdout: "", stderr: "" };
  const spies = (["stdout", "stderr"] as const).map((name) =>
    vi.spyOn(process[name], "write").mockImplementation((text) => {
      output[name] += text.toString();
      return true;
    }),
  );
  const before = process.exitCode;
  try {
    await command.exitOverride().parseAsync(args, { from: "user" });
    return { ...output, code: Number(process.exitCode) };
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return { ...output, stderr: `${output.stderr}${error.message}\n`, code: error.exitCode };
  } finally {
    process.exitCode = before;
    for (const spy of spies) spy.mockRestore();
  }
}
