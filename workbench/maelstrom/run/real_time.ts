/**
 * Tests an executable in real time.
 *
 * @module
 */
import { canPauseProcesses } from "../../../lib/platform/signal_process.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import type { TestPlan } from "../plan.ts";
import { WallClock } from "../clock/wall_clock.ts";
import { processHost, type ProcessHostOptions } from "../nodes/process_host.ts";
import { resolveExecutable } from "../nodes/executable.ts";
import { findStartFailure } from "../nodes/start_failure.ts";
import { runTest, type TestOptions, type TestResult } from "./run_test.ts";

/**
 * Runs each node as a process. Resolves after all of them have exited.
 *
 * @throws UserError if the executable cannot be started, or this system cannot inject the faults.
 */
export async function testInRealTime(
  options: TestOptions & Omit<ProcessHostOptions, "clock" | "args">,
): Promise<TestResult> {
  requireRealTimeFaults(options.plan);
  const {
    bin,
    plan: { args },
  } = options;
  const file = resolveExecutable(bin);
  const clock = new WallClock();
  try {
    const tested = await runTest(options, clock, processHost({ ...options, clock, args }));
    const { record, net } = tested.outcome;
    // Any message besides the `init` requests proves that the program ran. Even then, the system
    // may refuse to start another process.
    const hasRun = net.all.sendCount > record.plan.nodes.length;
    const crash = record.crashes.find(({ code }) => !hasRun || typeof code === "string");
    const reason = crash && (await findStartFailure({ file, args }, crash));
    if (reason !== undefined) throw new UserError(`cannot run ${bin}: ${reason}`, 2);
    return tested;
  } finally {
    clock.stop();
  }
}

/** @throws UserError (exit code 2) if this system cannot inject the plan's faults into processes. */
export function requireRealTimeFaults({ nemesis, faults }: TestPlan): void {
  const hasPauses =
    nemesis.faults.includes("pause") || faults.rules.some(({ kind }) => kind === "pause");
  if (!hasPauses || canPauseProcesses()) return;
  throw new UserError(
    "cannot inject pauses: Windows cannot pause a process; leave out that fault, test in virtual time, or use WSL",
    2,
  );
}
