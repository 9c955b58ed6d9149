/**
 * Command-line arguments and environment for spawning a robot process.
 *
 * @module
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheDirectory, RUNS_FROM_SOURCE } from "../../lib/platform/paths.ts";
import { RobotBundle } from "./robot_bundle.ts";

/**
 * Robots per megabyte of V8 semi-space. A machine may run a hundred processes, and most memory
 * that an idle Node process reserves is young-generation space. `--optimize-for-size` would save
 * another 5 MB out of 28 MB, but would make startup a third slower. Old space is not limited,
 * because the secret may be large.
 */
const ROBOTS_PER_SEMI_SPACE_MB = 2500;

/** Largest semi-space. It holds the messages in flight, which backpressure limits in any group. */
const SEMI_SPACE_MB_MAX = 64;

/**
 * V8 lets a busy heap grow to four times its live size between collections, which would double the
 * memory of a large group.
 */
const GROUP_FLAGS = ["--heap-growing-percent=50"];

/**
 * Smallest group that gets these flags. They make V8 reject the code cache of Node's own modules,
 * which slows down startup by half, and a smaller group has little heap to save.
 */
const LARGE_GROUP_ROBOTS_MIN = 100;

const PROGRAM = fileURLToPath(new URL("../../robots/main.ts", import.meta.url));

let bundle: RobotBundle | undefined;

/**
 * In a source checkout, bundles the robot program unless that has been done. Await it before
 * spawning robots, which would otherwise all strip the types from the same sources at once. Never
 * rejects: without a bundler or a writable directory, robots run from source.
 */
export async function prepareRobotProgram(): Promise<void> {
  if (!RUNS_FROM_SOURCE) return;
  bundle ??= new RobotBundle(join(import.meta.dirname, "../.."));
  await bundle.build().catch(() => {});
}

/** Returns the arguments and environment for `process.execPath`. */
export function robotProgram(robots = 1): { args: string[]; env: Record<string, string> } {
  const semiSpaceMb = Math.min(Math.ceil(robots / ROBOTS_PER_SEMI_SPACE_MB), SEMI_SPACE_MB_MAX);
  return {
    args: [
      // With a small semi-space, Yarn Plug'n'Play takes twice as long to load the program.
      ...(process.versions["pnp"] === undefined ? [`--max-semi-space-size=${semiSpaceMb}`] : []),
      ...(robots >= LARGE_GROUP_ROBOTS_MIN ? GROUP_FLAGS : []),
      bundle?.exists ? bundle.path : PROGRAM,
    ],
    env: {
      NODE_COMPILE_CACHE: join(cacheDirectory(), "compile"),
      // glibc otherwise keeps freed memory for each of V8's threads: 12 MB in a large group.
      MALLOC_ARENA_MAX: "1",
    },
  };
}
