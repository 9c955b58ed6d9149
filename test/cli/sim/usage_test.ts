/** Tests that `hearsay sim` rejects invalid input with a one-line error before simulating. */
import { describe, expect, test } from "vitest";

import { writeTempFile, planFile, sim } from "./fixture.ts";

describe("hearsay sim usage errors", () => {
  const cases: [string[], RegExp][] = [
    [["--copies", "11"], /--copies must not exceed the number of robots, which is 10, got 11$/],
    [["--trace", "--seeds", "1..3"], /cannot use --trace with --seeds/],
    [["--report", "a.html", "--seeds", "1..3"], /cannot use --report with --seeds/],
    [["--fault-duration", "10ms"], /cannot use --fault-duration without faults/],
    [["--jobs", "2"], /cannot use --jobs 2 without --seeds/],
    [["--cool-down", "1s"], /cannot use --cool-down without --publish-every/],
    [["--publish-every", "1s", "--curve", "a.csv"], /needs a protocol with an observer/],
    [
      ["--protocol", "flood", "--robots", "100000", "--words", "64"],
      /about 2.0 GB of memory is needed/,
    ],
    [["--topology", "ring", "--robots-per-process", "2"], /cannot use --robots-per-process/],
    [["--deadline", "1s", "--loss", "0.1"], /cannot use --deadline with faults that never end/],
    [["--duplicate-count", "3"], /without --duplicate/],
    [["--timeout", "504h", "--loss", "0.1"], /virtual time: the limit is 1,814,400 s \(21 days\)/],
    [["--replay", "a", "--robots", "3"], /cannot use --robots with --replay/],
    [["--replay", "a", "--no-shrink"], /cannot use --no-shrink with --replay/],
    [["--replay", "/nowhere"], /cannot read the replay file \/nowhere: no such file$/],
    [["--faults", "/nowhere"], /no such file$/],
    [
      ["--robots", "1000000", "--words", "64"],
      /1,000,000 robots with 64 words: about 2.2 GB of memory is needed, but only 1.0 GB is available/,
    ],
    [
      ["--save-failure", "/nowhere/a.json"],
      /cannot write \/nowhere\/a.json: the parent directory does not exist$/,
    ],
  ];

  test.for(cases)("rejects the arguments %j", async ([args, problem]) => {
    const { code, stdout, stderr } = await sim(args, { memoryBytes: 1e9 });
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    expect(stderr.trimEnd()).toMatch(problem);
    expect(stderr.trimEnd()).not.toContain("\n");
  });

  test.for([
    [
      { rules: [{ kind: "cut", from: ["r1"], to: ["r11"] }] },
      /unknown robot r11, expected r1 to r10$/,
    ],
    [{ rules: [{ kind: "deaf", robots: ["x"] }] }, /unknown robot x, /],
    [
      { rules: [{ kind: "loss", rate: 1, afterMs: 300 }] },
      /rules\[0\] starts at 300 ms, but fault injection ends at 300 ms; increase --fault-duration$/,
    ],
  ] as const)("rejects the fault plan %j", async ([plan, problem]) => {
    const { code, stderr } = await sim(["--faults", planFile(plan), "--fault-duration", "300ms"]);
    expect(code).toBe(2);
    expect(stderr.trimEnd()).toMatch(problem);
  });

  test("rejects an unknown fault kind", async () => {
    const path = writeTempFile(JSON.stringify({ rules: [{ kind: "boom" }] }));
    const { code, stderr } = await sim(["--faults", path]);
    expect(code).toBe(2);
    expect(stderr).toMatch(/rules\[0\].kind must be one of loss, .*, got "boom"$/m);
  });
});
