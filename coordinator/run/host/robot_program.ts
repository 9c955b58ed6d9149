/**
 * Command-line arguments and environment for spawning a robot process.
 *
 * @module
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheDirectory, RUNS_FROM_SOURCE } from "../../../robots/platform/paths.ts";
import { RobotBundle } from "./robot_bundle.ts";

/**
 * V8 flags that keep the heap small, since a machine may run a hundred robots. Most of the memory
 * that an idle Node process reserves is young-generation space. `--optimize-for-size` would save
 * another 5 MB out of 28 MB, but would make startup a third slower. Old space is not limited,
 * because the secret may be large.
 */
const V8_FLAGS = ["--max-semi-space-size=1"];

const PROGRAM = fileURLToPath(new URL("../../../robots/main.ts", import.meta.url));

let bundle: RobotBundle | undefined;

/**
 * Returns the arguments and environment for `process.execPath`. In a source checkout, the first
 * call starts bundling in the background; robots run from source until the bundle is ready.
 */
export function robotProgram(): { args: string[]; env: Record<string, string> } {
  if (RUNS_FROM_SOURCE && bundle === undefined) {
    bundle = new RobotBundle(join(import.meta.dirname, "../../.."));
    // If bundling fails (no bundler, read-only directory), robots keep running from source.
    bundle.build().catch(() => {});
  }
  return {
    args: [...V8_FLAGS, bundle?.exists ? bundle.path : PROGRAM],
    env: { NODE_COMPILE_CACHE: join(cacheDirectory(), "compile") },
  };
}
