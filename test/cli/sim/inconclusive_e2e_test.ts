/** Tests that an inconclusive `hearsay sim` cannot be read as a pass. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { tempDirectory } from "../../support/hearsay.ts";
import { byTier } from "../../support/runs.ts";
import { sim } from "./fixture.ts";

describe.each([
  ["--loss 1 --timeout 500ms", "the run did not converge within 500 ms"],
  ["--robots 1 --loss 0.5", "a requested fault never fired: drop 50% of messages"],
])("%s", (flags, reason) => {
  const args = [...flags.split(" "), "--seed", "1"];

  test("gives the reason in the summary and on the page", async () => {
    const page = join(tempDirectory(), "report.html");
    const { code, stdout } = await sim([...args, "--report", page]);
    expect(stdout).toContain(`violations  unknown: ${reason}`);
    expect(readFileSync(page, "utf8")).toContain(`Inconclusive: ${reason}`);
    expect(code).toBe(3);
  });

  test("gives the reason at the end of the trace", async () => {
    const { code, stdout } = await sim([...args, "--trace", "--json"]);
    expect(stdout).toContain(`"inconclusive":"${reason}`);
    expect(code).toBe(3);
  });
});

test("the suggested longer quiet period gives a rare fault time to fire", async () => {
  expect((await sim(["--kill-every", "20s"])).stdout).toContain("increase --quiet-period");
  expect((await sim(["--kill-every", "20s", "--quiet-period", "20s"])).code).toBe(0);
});

test("--timeout exits with code 0 if the run converges", async () => {
  expect(await sim(["--loss", "0.1", "--timeout", "10s"])).toMatchObject({
    code: 0,
  });
});

const report = async (...flags: string[]) =>
  JSON.parse((await sim([...flags, "--json"])).stdout) as {
    roundsMedian: number;
    faultsEndMs: number | null;
  };

describe("flags such as --loss", () => {
  for (const [rows, tier] of byTier(
    [["--loss", "0.7"]],
    [
      ["--corrupt", "0.7"],
      ["--saturate", "0.7"],
      ["--delay", "500ms"],
    ],
  ))
    test.each(rows)("%s %s slows convergence down", tier, async (...flags) => {
      const plain = await report();
      const faulty = await report(...flags);
      expect(faulty.roundsMedian).toBeGreaterThanOrEqual(2 * plain.roundsMedian);
      expect(faulty.faultsEndMs).toBeNull();
    });

  test("end at --fault-duration, and the summary says so", async () => {
    const { stdout } = await sim(["--loss", "0.7", "--fault-duration", "1.5s"]);
    expect(stdout).toContain("faults end at 1.5 s");
  });
});
