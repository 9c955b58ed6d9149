/** Tests that an inconclusive `hearsay sim` cannot be read as a pass. */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";

import { sim, writeTempFile } from "./fixture.ts";

describe.each([
  ["--system scores --robots 2 --fault-ms 1", "no client operation ran"],
  ["--no-heal --loss 1 --fault-ms 500", "1 run did not converge"],
])("%s", (flags, reason) => {
  const args = [...flags.split(" "), "--seed", "1"];

  test("gives the reason in the summary and on the page", async () => {
    const page = writeTempFile("");
    const { code, stdout } = await sim([...args, "--report", page]);
    expect(stdout).toContain(`violations  unknown: ${reason}`);
    expect(readFileSync(page, "utf8")).toContain(`Inconclusive: ${reason}`);
    expect(code).toBe(1);
  });

  test("gives the reason at the end of the trace", async () => {
    const { code, stdout } = await sim([...args, "--trace", "--json"]);
    expect(stdout).toContain(`"inconclusive":"${reason}`);
    expect(code).toBe(1);
  });
});

test("--no-heal exits with code 0 if the run converges", async () => {
  expect(await sim(["--no-heal", "--loss", "0.1", "--fault-ms", "10000"])).toMatchObject({
    code: 0,
  });
});
