/** Tests that popular libraries replay exactly, whatever ran in the same process before. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ConsumerProject, NODE_PACKAGE } from "../../../support/consumer_project.ts";
import { IS_NIGHTLY, runs, seeds } from "../../../support/runs.ts";

const NODE_VERSIONS = IS_NIGHTLY ? ["22.18.0", "24"] : [];

/** Allows for V8's optimized code. A run that stayed reachable would hold over 1 MB. */
const GROWTH_BYTES_MAX = 10_000_000;

let runtimes: ConsumerProject;

beforeAll(async () => {
  const nodes = NODE_VERSIONS.map((each) => `node-${each}@npm:${NODE_PACKAGE}@${each}`);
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

  const all = seeds(2, 50);
  let sequence: Promise<Record<string, string>> | undefined;
  const inSequence = () => (sequence ??= run("main.ts", ...all));

  it("gives each seed the same hash in sequence and in reverse order", async () => {
    const hashes = await inSequence();
    expect(new Set(Object.values(hashes)).size).toBe(all.length);
    expect(await run("main.ts", ...all.toReversed())).toEqual(hashes);
  });

  // Each of two seeds has already been the first in a fresh process.
  it.runIf(IS_NIGHTLY)("gives each seed the same hash alone", async () => {
    for (const [seed, hash] of Object.entries(await inSequence()))
      expect(await run("main.ts", seed)).toEqual({ [seed]: hash });
  });

  it("keeps memory flat over many seeds of Express and fetch", async () => {
    const sizes = await run<number[]>(
      "heap.ts",
      String(version === "current" ? runs(10, 5000) : 250),
    );
    console.info(`bytes in use after each fifth: ${sizes.join(", ")}`);
    expect(sizes.at(-1)! - sizes[0]!).toBeLessThan(GROWTH_BYTES_MAX);
  });
});
