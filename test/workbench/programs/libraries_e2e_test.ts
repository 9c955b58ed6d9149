/** Tests that popular libraries replay exactly, whatever ran in the same process before. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { useNode } from "../../support/consumer_project.ts";
import { byTier, NIGHTLY, runs, seeds } from "../../support/runs.ts";

/** Allows for V8's optimized code. A run that stayed reachable would hold over 1 MB. */
const GROWTH_BYTES_MAX = 10_000_000;

for (const [rows, tier] of byTier(["current"], [], ["26.0.0"]))
  describe.each(rows)("on Node %s", tier, (version) => {
    const nodeDirectory = useNode(version);

    async function run<T>(file: string, ...args: string[]): Promise<T> {
      const path = join(import.meta.dirname, "fixtures/libraries", file);
      const node = join(nodeDirectory(), "node");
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
    it("gives each seed the same hash alone", NIGHTLY, async () => {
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
