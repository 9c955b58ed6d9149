/** Tests that `test` and `glomers` are strict by default, and say when Maelstrom's verdict differs. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import { runsPage } from "../../../workbench/maelstrom/page/store_pages.ts";
import { listRuns } from "../../../workbench/maelstrom/store.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { hearsayInProcess } from "../in_process.ts";

const NODES = join(import.meta.dirname, "../../workbench/maelstrom");

const TEST = [
  ..."test -w lin-kv --node-count 1 --concurrency 2n --time-limit 5s --rate 20 --seed 1".split(" "),
  "--module",
  join(NODES, "parts/null_reads.ts"),
];
const GLOMERS = [
  ..."glomers --only 3b --seed 1 --module".split(" "),
  join(NODES, "broken/broadcast_invents.ts"),
];

const NOTE = "checkers would call this run valid";

it("test fails a node whose reads return null, and every report says that Maelstrom passes it", async () => {
  const cwd = tempDirectory();
  const stored = (name: string): string => readFileSync(join(cwd, "store/latest", name), "utf8");
  const { code, stdout } = await hearsayInProcess(TEST, { cwd });
  expect(stdout).toMatch(/^INVALID .*\nMaelstrom's checkers would call this run valid; --compat/);
  expect(code).toBe(1);
  expect(JSON.parse(stored("results.json"))).toMatchObject({
    "valid?": false,
    "maelstrom-verdict": true,
    judgement: "strict",
  });
  expect(stored("results.html")).toMatch(new RegExp(`<p>Maelstrom[^<]* ${NOTE}`));
  const runs = await listRuns(join(cwd, "store"));
  expect(runsPage(runs, { workload: undefined, verdict: undefined })).toContain("Maelstrom: valid");
  const replay = await hearsayInProcess(["test", "--replay", "store/latest/case.json"], { cwd });
  expect(replay.code).toBe(1);
});

it.each([
  ["test", TEST],
  ["glomers", GLOMERS],
])("%s counts the seeds that only Maelstrom passes", async (_, args) => {
  for (const format of [[], ["--json"]]) {
    const { code, stdout } = await hearsayInProcess([
      ...args,
      ...format,
      "--seeds=2",
      "--no-store",
    ]);
    expect(stdout).toContain("Maelstrom's checkers would call 2 runs valid");
    expect(code).toBe(1);
  }
});

it.each([
  ["test", TEST],
  ["glomers", GLOMERS],
])(
  "%s --compat gives Maelstrom's verdict, and stores a command that repeats it",
  async (_, args) => {
    const cwd = tempDirectory();
    const { code, stdout } = await hearsayInProcess([...args, "--compat"], { cwd });
    expect(stdout).toMatch(/^VALID WITH WARNINGS .*, compat mode: strict mode finds/);
    expect(code).toBe(0);
    const page = readFileSync(join(cwd, "store/latest/results.html"), "utf8");
    expect(page).toMatch(/hearsay (test|glomers) .* --compat/);
  },
);

it.each([[TEST], [GLOMERS], [["check", "history.jsonl", "--model", "echo"]]])(
  "explains that --strict is the default (%#)",
  async (args) => {
    const { code, stderr } = await hearsayInProcess([...args, "--strict"]);
    expect(stderr).toContain(`'${args[0]}' is strict by default, so omit it; --compat gives`);
    expect(code).toBe(2);
  },
);
