/** Tests what the playground's kills do to a run. */
import { expect, test } from "vitest";

import { exampleSettings } from "../../../lab/playground/examples.ts";
import { recordRuns } from "../../../lab/playground/record_runs.ts";
import { parseFragment, toFragment } from "../../../lab/playground/settings.ts";
import { PROTOCOL_NAMES } from "../../../robots/protocols/choice.ts";

function run(link: string) {
  const result = recordRuns({ settings: parseFragment(link), draft: undefined });
  if (result.kind === "problem") throw new Error(result.text);
  const { verdict, metadata, knownWords } = result.runs[0]!;
  const crashesS = metadata.crashes?.map(({ atS }) => atS) ?? [];
  return { ...result.plans[0]!, ...verdict, crashesS, knownWords };
}

test.each(PROTOCOL_NAMES)("a kill in the example of %s is a permanent crash", (protocol) => {
  const { crashesS, status } = run(`${toFragment(exampleSettings(protocol))}&kill=r1:400-`);
  expect([crashesS[0], status]).toEqual([0.4, "passed"]);
});

test.each([
  ["robots=20&topology=grid&loss=20&kill=r7:447-", "All 19 survivors"],
  ["kill=r1:100-&kill=r2:100-&kill=r3:250-", "All 7 survivors"],
  ["kill=r1:100-300", "All 10 robots"],
  ["kill=r1:100-300&kill=r1:500-", "All 9 survivors"],
  ["kill=r1:100-&kill=r1:200-", "All 9 survivors"],
  ["kill=r2:5000-", "All 9 survivors"],
])("with %s, the run passes and says '%s'", (link, who) => {
  expect(run(link)).toMatchObject({ status: "passed", answer: expect.stringContaining(who) });
});

test("only the kill of the word's first holder changes the run before it, and a notice says so", () => {
  const early = ({ knownWords }: ReturnType<typeof run>): string =>
    JSON.stringify(knownWords.filter(({ atS }) => atS < 0.25));
  const original = early(run(""));
  const killed = Array.from({ length: 10 }, (_, robot) => run(`kill=r${robot + 1}:250-`));
  const changed = killed.filter((each) => early(each) !== original);
  expect(changed).toMatchObject([{ status: "passed", notice: expect.stringContaining("dealt") }]);
  expect(killed.filter(({ notice }) => notice)).toEqual(changed);
});

test("a kill does not change which robots the slider crashes", () => {
  const link = "protocol=push-sum&crash=30&crashAtMs=500";
  const { crashesS } = run(link);
  for (const robot of crashesS.keys())
    expect(run(`${link}&kill=r${robot + 1}:100-`).crashesS).toEqual(crashesS.with(robot, 0.1));
});

test.each([
  ["robots=2&kill=r1:0-&kill=r2:50-", "A run needs a survivor"],
  ["robots=2&crash=50&kill=r1:0-&kill=r2:0-", "A run needs a survivor"],
  ["robots=2&publishEveryMs=200&kill=r1:0-", "A stream needs two survivors"],
])("with %s, too few robots survive, so the killed ones only stay down", (link, text) => {
  expect(run(link).notice).toContain(text);
});

test.each([
  ["kill=r1:100-", false],
  ["kill=r1:100-300", false],
  ["cut=100-", true],
  ["robots=2&kill=r1:0-&kill=r2:0-", true],
])("with %s, the command for real robots has a time limit: %s", (link, hasLimit) => {
  expect(run(link).commands.real.includes("--timeout")).toBe(hasLimit);
});
