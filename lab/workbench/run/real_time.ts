/**
 * Tests an executable in real time.
 *
 * @module
 */
import { WallClock } from "../clock/wall_clock.ts";
import { processHost, type ProcessHostOptions } from "../nodes/process_host.ts";
import { runTest, type TestOptions, type TestResult } from "./run_test.ts";

/**
 * Runs each node as a process. Resolves after all of them have exited.
 *
 * @throws UserError if the executable is not found.
 */
export async function testInRealTime(
  options: TestOptions & Omit<ProcessHostOptions, "clock" | "args">,
): Promise<TestResult> {
  const clock = new WallClock();
  try {
    return await runTest(
      options,
      clock,
      processHost({ ...options, clock, args: options.plan.args }),
    );
  } finally {
    clock.stop();
  }
}
