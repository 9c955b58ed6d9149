/** Tests that results survive a full disk and a second command. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { eventually } from "../support/eventually.ts";
import { hearsay, onSharedRedis, startHearsay, tempDirectory } from "../support/hearsay.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";
import { hearsayInProcess } from "./in_process.ts";

/** Returns a launcher whose limit on the size of files stands in for a full disk. */
function withSpace(kib: number): string[] {
  return ["bash", "-c", `ulimit -f ${kib}; exec "$@"`, "bash"];
}

const EXPERIMENT = "experiment --seeds 2 --jobs 1 --out e.csv";

test.for([
  [EXPERIMENT, 0, []],
  [EXPERIMENT, 8, ["e.csv", "e.jsonl"]],
] as const)(
  "%s can be repeated after it had only %i KiB",
  REQUIRES_POSIX,
  async ([line, kib, files]) => {
    const cwd = tempDirectory();
    const { code, stderr } = await hearsay(line.split(" "), { cwd, launcher: withSpace(kib) });
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^hearsay: cannot write e\..*\n$/)]);
    expect(readdirSync(cwd).sort()).toEqual(files);
    expect((await hearsayInProcess(line.split(" "), { cwd })).code).toBe(0);
  },
);

const OLD_PAGE = "<!doctype html><title>Old · hearsay</title>";

test("a report that does not fit leaves the previous one", REQUIRES_POSIX, async () => {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "r.html"), OLD_PAGE);
  const { stderr } = await hearsay(["sim", "--report", "r.html"], { cwd, launcher: withSpace(8) });
  expect(stderr).toContain("cannot write the report r.html");
  expect(readdirSync(cwd)).toEqual(["r.html"]);
  expect(readFileSync(join(cwd, "r.html"), "utf8")).toBe(OLD_PAGE);
});

test(
  "a run that cannot write run.json says so, and leaves no directory",
  REQUIRES_POSIX,
  async () => {
    const cwd = tempDirectory();
    const args = ["run", ...onSharedRedis(`full-${process.pid}`, cwd), "--robots", "2"];
    const { code, stderr } = await hearsay(args, { cwd, launcher: withSpace(0) });
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/hearsay: cannot write \S+run\.json/),
    ]);
    expect(readdirSync(cwd)).toEqual([]);
  },
);

test("a second experiment on the same --out is refused until the first is killed", async () => {
  const cwd = tempDirectory();
  mkdirSync(join(cwd, "other"));
  const first = startHearsay(
    [...EXPERIMENT.replace("2", "100000").split(" "), "--robots", "2000"],
    { cwd },
  );
  await eventually(() => existsSync(join(cwd, "e.jsonl")));
  const second = await hearsayInProcess(["experiment", "--again", "--out", "../e.CSV"], {
    cwd: join(cwd, "other"),
  });
  expect(second).toMatchObject({ code: 1, stderr: expect.stringContaining("another experiment") });
  first.process.kill("SIGKILL");
  await first.finished;
  expect((await hearsayInProcess(EXPERIMENT.split(" "), { cwd })).code).toBe(0);
});
