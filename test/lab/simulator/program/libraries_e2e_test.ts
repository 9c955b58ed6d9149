/** Tests that popular libraries replay exactly, whatever ran in the same process before. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ConsumerProject } from "../../../support/consumer_project.ts";
import { cases, IS_LONG, seeds } from "../../../support/runs.ts";

const NODE_VERSIONS = cases([], ["22.18.0", "24"]);

/** Allows for V8's optimized code. A run that stayed reachable would hold over 1 MB. */
const GROWTH_BYTES_MAX = 10_000_000;

let runtimes: ConsumerProject;

beforeAll(async () => {
  const nodes = NODE_VERSIONS.map((each) => `node-${each}@npm:node-linux-${process.arch}@${each}`);
  runtimes = await ConsumerProject.install(...nodes);
});

afterAll(() => runtimes.remove());

describe.each(["current", ...NODE_VERSIONS])("on Node %s", (version) => {
  async function run<T>(file: string, ...args: string[]): Promise<T> {
    const installed = join(runtimes.directory, `node_modules/node-${version}/bin/node`);
    const path = join(import.meta.dirname, "fixtures/libraries", file);
    const node = version === "current" ? process.execPath : installed;
    return JSON.parse(
      (await promisify(execFile)(node, ["--expose-gc", path, ...args])).stdout,
    ) as T;
  }

  it("gives each seed the same hash alone, in sequence and in reverse order", async () => {
    const all = seeds(2, 50);
    const hashes = await run<Record<string, string>>("main.ts", ...all);
    expect(new Set(Object.values(hashes)).size).toBe(all.length);
    expect(await run("main.ts", ...all.toReversed())).toEqual(hashes);
    // The first and the last seed have already run in a fresh process.
    for (const seed of IS_LONG ? all : [])
      expect(await run("main.ts", seed)).toEqual({ [seed]: hashes[seed] });
  });

  it.runIf(IS_LONG)("keeps memory flat over 5,000 seeds of Express and fetch", async () => {
    const sizes = await run<number[]>("heap.ts", "5000");
    expect(sizes.at(-1)! - sizes[0]!).toBeLessThan(GROWTH_BYTES_MAX);
  });
});
