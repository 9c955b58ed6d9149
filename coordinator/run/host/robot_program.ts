/**
 * How a robot process is started.
 *
 * @module
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { cacheDirectory, RUNS_FROM_SOURCE } from "../../../robots/platform/cache_folder.ts";
import { RobotBundle } from "./robot_bundle.ts";

/**
 * A small heap: a robot holds little, and there may be a hundred of them. The young generation is
 * what an idle Node mostly reserves. `--optimize-for-size` would save another 5 MB of 28, and cost
 * a third more time to start. The old generation has no limit because a secret may be large.
 */
const V8_FLAGS = ["--max-semi-space-size=1"];

const PROGRAM = fileURLToPath(new URL("../../../robots/main.ts", import.meta.url));

let bundle: RobotBundle | undefined;

/**
 * Arguments and environment for `process.execPath`. In a clone the first call begins to bundle the program
 * if need be, in the background; until that is done robots start from source.
 */
export function robotProgram(): { args: string[]; env: Record<string, string> } {
  if (RUNS_FROM_SOURCE && bundle === undefined) {
    bundle = new RobotBundle(join(import.meta.dirname, "../../.."));
    // Without a bundler, or where nothing can be written, they always do.
    bundle.build().catch(() => {});
  }
  return {
    args: [...V8_FLAGS, bundle?.exists ? bundle.path : PROGRAM],
    env: { NODE_COMPILE_CACHE: join(cacheDirectory(), "compile") },
  };
}
