/** Tests the supported cluster size with one real process per node. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

import { eventually } from "../support/eventually.ts";
import { byTier } from "../support/runs.ts";
import type { ScaleReport } from "./scale_program.ts";

const TEST_MS = 600_000;

async function startNode(seeds: readonly string[]) {
  const child = fork(join(import.meta.dirname, "scale_program.ts"), seeds, {
    execArgv: ["--no-warnings"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "exit") as Promise<[number | null]>;
  const [first] = (await once(child, "message")) as [string];
  const node = { child, exited, report: JSON.parse(first) as ScaleReport };
  child.on("message", (text: string) => (node.report = JSON.parse(text) as ScaleReport));
  return node;
}

for (const [rows, tier] of byTier<[number, number]>([[5, 2]], [[30, 2]], [[100, 5]]))
  test.each(rows)(
    "%i processes form a mesh, replicate a write from each, and scale in to %i",
    { ...tier, timeout: TEST_MS },
    async (nodeCount, survivorCount) => {
      const seed = await startNode([]);
      const others = Array.from({ length: nodeCount - 1 }, () => startNode([seed.report.address]));
      const nodes = [seed, ...(await Promise.all(others))];
      await eventually(() => nodes.every(({ report }) => report.alive === nodeCount - 1));
      for (const { child } of nodes) child.send("write");
      await eventually(() => nodes.every(({ report }) => report.keyCount === nodeCount));
      // The seed is among the nodes that leave. Each of them writes one more key first.
      const leaving = nodes.slice(0, -survivorCount);
      const survivors = nodes.slice(-survivorCount);
      for (const { child } of leaving) child.send("leave");
      for (const { exited } of leaving) expect((await exited)[0]).toBe(0);
      await eventually(() => survivors.every(({ report }) => report.alive === survivorCount - 1));
      const keyCount = nodeCount + leaving.length;
      await eventually(() => survivors.every(({ report }) => report.keyCount === keyCount));
      expect(nodes.flatMap(({ report }) => report.failed)).toEqual([]);
    },
  );
