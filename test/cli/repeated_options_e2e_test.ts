/** Tests options that are given more than once. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { tempDirectory } from "../support/hearsay.ts";
import { type CommandResult, hearsayInProcess } from "./in_process.ts";

const LOSS = { kind: "loss", rate: 0.37 };
const DUPLICATE = { kind: "duplicate", rate: 0.5, copies: 2 };

const PLANS = {
  a: { rules: [LOSS] },
  b: { rules: [DUPLICATE] },
  both: { rules: [LOSS, DUPLICATE] },
  x: { seed: "x", rules: [] },
  y: { seed: "y", rules: [] },
};

async function run(line: string): Promise<CommandResult & { cwd: string }> {
  const cwd = tempDirectory();
  for (const [name, plan] of Object.entries(PLANS))
    writeFileSync(join(cwd, `${name}.json`), JSON.stringify(plan));
  return { ...(await hearsayInProcess(line.split(" "), { cwd })), cwd };
}

test("several --faults give the run of one plan with all their rules", async () => {
  const sum = await run("sim --json --faults a.json --faults b.json");
  const single = await run("sim --json --faults both.json");
  expect(sum.stderr).toBe("");
  expect(JSON.parse(sum.stdout).traceHash).toBe(JSON.parse(single.stdout).traceHash);
  const { stdout } = await run("sim --seeds 2 --jobs 1 --faults a.json --faults b.json");
  expect(stdout).toContain("--faults a.json --faults b.json");
});

test("an experiment adds each plan of one --faults to each of another", async () => {
  const { cwd, stderr } = await run(
    "experiment --seeds 1 --jobs 1 --out e.csv --faults a.json --faults none,b.json",
  );
  expect(stderr).toBe("");
  const [, ...rows] = readFileSync(join(cwd, "e.csv"), "utf8").trim().split("\n");
  expect(rows).toEqual([
    expect.stringMatching(/,a\.json,.*sim --faults a\.json --seed/),
    expect.stringMatching(/,a\.json \+ b\.json,.*sim --faults a\.json --faults b\.json --seed/),
  ]);
});

test.each(["sim", "run", "test -w echo --bin x"])(
  "%s refuses plans with different seeds",
  async (command) => {
    const { code, stderr } = await run(
      `${command} --faults x.json --faults a.json --faults y.json`,
    );
    expect([code, stderr]).toEqual([
      2,
      expect.stringContaining("y.json: an earlier plan has another seed"),
    ]);
  },
);

test.each([
  ["sim --protocol rumor --protocol swim --protocol flood", "--protocol", "flood"],
  ["experiment --jobs 1 --robots 3 --robots 4 --seeds 7 --seeds 2", "--seeds", "2/2"],
  ["experiment --jobs 1 --seeds 1 --secret one --secret two", "--secret", "1/1"],
])("%s uses the last %s, and warns once", async (line, flag, expected) => {
  const { code, stdout, stderr } = await run(line);
  expect(stderr).toBe(
    `hearsay: warning: ${flag} was given more than once; the last value counts\n`,
  );
  expect([code, stdout]).toEqual([0, expect.stringContaining(expected)]);
});
