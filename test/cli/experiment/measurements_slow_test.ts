/** Checks that the numbers of an experiment describe the protocol, and not the simulator. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import type { MeanEstimate } from "../../../lab/charts/summary.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { experiment } from "./support.ts";

/** Tells a random finger of a Chord ring: the robot that is 1, 2, 4 or up to 512 places further. */
const FINGERS_PROTOCOL = `export default {
  promisesConvergence: true,
  start: (robot) => ({
    onTick() {
      if (!robot.has(0)) return;
      const finger = robot.id - 1 + 2 ** Math.floor(10 * robot.random());
      robot.send((finger % (robot.neighbors.length + 1)) + 1, "push", { words: [0] });
    },
  }),
};`;

/** Returns the estimates of each combination, for one word that starts at one robot. */
async function estimatesOf(options: string, files: Record<string, string> = {}) {
  const cwd = tempDirectory();
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const { summary } = await experiment(`${options} --words 1 --copies 1 --jobs 1`, cwd);
  return summary.combinations.map(({ estimates }) => estimates);
}

function expectOverlap(a: MeanEstimate, b: MeanEstimate): void {
  expect(Math.abs(a.mean - b.mean)).toBeLessThan(a.margin! + b.margin!);
}

test("a rumor under churn still dies out and misses robots", async () => {
  const [rumor] = await estimatesOf(
    "--protocol rumor:k=2 --robots 200 --kill-every 20ms --seeds 5 --timeout 60s",
  );
  expect(rumor!.traffic!.runs).toBe(5);
  expect(rumor!.traffic!.mean).toBeLessThan(6);
  expect(rumor!.residue!.mean).toBeGreaterThan(0.005);
});

test("costs include the messages after the last robot has learned the word", async () => {
  const [flood] = await estimatesOf(
    "--protocol flood --topology random-regular:degree=20 --robots 200",
  );
  // The source sends 20 copies and every other robot 19, of which 199 in all are new.
  expect(flood!.redundant_words_per_robot!.mean).toBeCloseTo((20 + 199 * 19 - 199) / 200, 3);
});

test("a flood takes the same time at any gossip interval", async () => {
  const [fast, slow] = await estimatesOf(
    "--protocol flood --topology random-regular --robots 100 --gossip-interval 100ms,1s",
  );
  expect(slow!.time_ms!.mean).toBe(fast!.time_ms!.mean);
});

test("reversing the labels of a graph does not change the residue", async () => {
  const leaves = Array.from({ length: 49 }, (_, i) => i + 1);
  const [first, last] = await estimatesOf(
    "--protocol flood --loss 0.5 --topology hub_first.txt,hub_last.txt --seeds 150",
    {
      "hub_first.txt": leaves.map((leaf) => `0 ${leaf}`).join("\n"),
      "hub_last.txt": leaves.map((leaf) => `50 ${leaf}`).join("\n"),
    },
  );
  expectOverlap(first!.residue!, last!.residue!);
});

test("a protocol that picks peers by number needs the same rounds for 999 and 1,000 robots", async () => {
  const [below, above] = await estimatesOf(
    "--protocol fingers.mjs --robots 999,1000 --coverage 0.5 --seeds 50",
    { "fingers.mjs": FINGERS_PROTOCOL },
  );
  expectOverlap(below!.rounds!, above!.rounds!);
});
