/**
 * The condition under which the tests of `sim.redis` can run.
 *
 * @module
 */
import { beforeEach } from "vitest";
import { findOnPath } from "../../lib/platform/executable.ts";

/** Whether this machine has what `sim.redis` needs: Linux and a C compiler. */
export const CAN_SIMULATE_REDIS: boolean =
  process.platform === "linux" &&
  ["cc", "gcc", "clang"].some((name) => findOnPath(name, process.env) !== undefined);

/** Skips the tests of the enclosing file or suite, with a reason, unless `sim.redis` can run. */
export function skipUnlessRedisCanBeSimulated(): void {
  beforeEach(({ skip }) => skip(!CAN_SIMULATE_REDIS, "sim.redis needs Linux and a C compiler"));
}
