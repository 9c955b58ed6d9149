/**
 * Options that skip a test or suite on a machine that cannot run it. Unlike `test.skipIf`, they
 * carry a reason, which the summary of the run prints.
 *
 * @module
 */
import type { TestOptions } from "vitest";

import { findOnPath } from "../../lib/platform/executable.ts";
import { noPseudoTerminal } from "./pseudo_terminal.ts";

declare module "vitest" {
  interface TaskMeta {
    skipReason?: string;
  }
}

/** For tests of signals, file modes, symbolic links or shell scripts. */
export const REQUIRES_POSIX: TestOptions = requires("a POSIX system", process.platform !== "win32");

/** For tests that read /proc or compare a simulation with the kernel's behavior. */
export const REQUIRES_LINUX: TestOptions = requires("Linux", process.platform === "linux");

/** For tests of "permission denied", because root bypasses file permissions. */
export const REQUIRES_PERMISSIONS: TestOptions = requires(
  "a POSIX user other than root",
  (process.getuid?.() ?? 0) !== 0,
);

/** For tests that use `sim.redis`. */
export const REQUIRES_SIM_REDIS: TestOptions = requires(
  "Linux and a C compiler for sim.redis",
  process.platform === "linux" &&
    ["cc", "gcc", "clang"].some((name) => findOnPath(name, process.env) !== undefined),
);

/** For tests in a pseudoterminal. It is a function because unit tests may not start a process. */
export function requiresTerminal(): TestOptions {
  return requires("script(1) from util-linux", noPseudoTerminal() === undefined);
}

/** Returns options that skip a test unless `isMet`. `requirement` is a noun, such as "IPv6". */
export function requires(requirement: string, isMet: boolean): TestOptions {
  return isMet ? {} : { skip: true, meta: { skipReason: `requires ${requirement}` } };
}
