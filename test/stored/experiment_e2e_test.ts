/** Tests that `hearsay experiment` reads the journals of other releases, and replaces nothing. */
import { appendFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import type { ExperimentSummary } from "../../lab/charts/summary.ts";
import { VERSION } from "../../lib/platform/version.ts";
import { readCsv } from "../cli/experiment/support.ts";
import { type CommandResult, hearsayInProcess } from "../cli/in_process.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { copySamples, parseLines, readText } from "./support.ts";

/** The options with which each journal was written. */
const OPTIONS = {
  secret:
    "--protocol anti-entropy,forward.mjs --robots 4 --topology ring.txt --faults plan.json --loss 0,0.5 --seeds 2",
  observed: "--protocol push-sum:rounds=3 --robots 4 --seeds 2",
  stream: "--protocol flood --robots 4 --publish-every 100ms --words 3 --bandwidth 1Mbit --seeds 2",
  real: "--robots 2 --seeds 1 --real",
};

const STORED_PAGE = "<!doctype html><title>Old · hearsay</title>";

type Name = keyof typeof OPTIONS;

function repeat(name: Name, cwd: string, ...more: readonly string[]): Promise<CommandResult> {
  const args = `experiment ${OPTIONS[name]} --out ${name}.csv --jobs 1 --json`.split(" ");
  return hearsayInProcess([...args, ...more], { cwd });
}

function summaryOf({ stdout }: CommandResult): ExperimentSummary & { readonly hearsay: string } {
  return JSON.parse(stdout) as never;
}

function readFiles(cwd: string): Record<string, string> {
  return Object.fromEntries(readdirSync(cwd).map((name) => [name, readText(cwd, name)]));
}

/** Returns the rows of a CSV file without their commands, which follow today's options. */
function readRows(cwd: string, file: string): object[] {
  return readCsv(cwd, file).rows.map((cells) => ({ ...cells, command: undefined }));
}

/** Copies the samples, and adds the page, whose content no command reads. */
function copyWithPage(): string {
  const cwd = copySamples("0.1.0/experiment");
  writeFileSync(join(cwd, "observed.html"), STORED_PAGE);
  return cwd;
}

test.for(Object.keys(OPTIONS) as Name[])(
  "the journal %s.jsonl gives back every row of the CSV files that it once gave",
  async (name) => {
    const cwd = copySamples("0.1.0/experiment");
    const journal = readText(cwd, `${name}.jsonl`);
    const tables = readdirSync(cwd).filter((file) => file.match(`^${name}.*csv$`));
    const stored = tables.map((file) => readRows(cwd, file));
    for (const file of tables) rmSync(join(cwd, file));
    const result = await repeat(name, cwd);
    expect(result.code, result.stderr).toBe(0);
    expect(tables.map((file) => readRows(cwd, file))).toMatchObject(stored);
    expect(readText(cwd, `${name}.jsonl`)).toBe(journal);
    // The coverage curves are only in the summary and on the page.
    const { hearsay, combinations } = summaryOf(result);
    const curves = parseLines<{ coverageMs?: number[] }>(journal)
      .map(({ coverageMs = [] }) => coverageMs.join())
      .filter(Boolean);
    const shown = combinations.flatMap((each) => each.coverageSampleMs ?? []).map(String);
    expect(shown.filter(Boolean).sort()).toEqual(curves.sort());
    expect(hearsay).toBe("0.1.0");
  },
);

test("a journal opens with the parameters that make its edge lists give the stored graphs", async () => {
  const cwd = copySamples("0.1.0/edge_lists");
  const withoutTopology = () =>
    readRows(cwd, "graphs.csv").map((row) => ({ ...row, topology: undefined }));
  const stored = withoutTopology();
  rmSync(join(cwd, "graphs.csv"));
  const open = (topologies: string) =>
    hearsayInProcess(`experiment --topology ${topologies} --seeds 2 --out graphs.csv`.split(" "), {
      cwd,
    });
  // These are other graphs now, so the stored rows do not describe them.
  expect((await open("labels.txt:exact=true,floats.txt,columns.txt")).code).toBe(2);
  rmSync(join(cwd, "graphs.csv"), { force: true });
  const { code, stderr } = await open(
    "labels.txt:exact=true,floats.txt:exact=true,columns.txt:source=1:target=2",
  );
  expect(code, stderr).toBe(0);
  expect(withoutTopology()).toMatchObject(stored);
});

test("a journal whose labels had quotes opens after the changelog's step", async () => {
  const cwd = copySamples("0.1.0/quoted_labels");
  const withoutTopology = () =>
    readRows(cwd, "quoted.csv").map((row) => ({ ...row, topology: undefined }));
  const stored = withoutTopology();
  rmSync(join(cwd, "quoted.csv"));
  for (const name of ["numbers.txt", "names.txt"])
    writeFileSync(join(cwd, name), readText(cwd, name).replaceAll('"', "_"));
  const options = "--topology numbers.txt:exact=true,names.txt:exact=true --seeds 2";
  const { code, stderr } = await hearsayInProcess(
    `experiment ${options} --out quoted.csv`.split(" "),
    { cwd },
  );
  expect(code, stderr).toBe(0);
  expect(withoutTopology()).toMatchObject(stored);
});

test.for([
  ["verdicts", "--loss 0,1 --timeout 2s", 3],
  ["questions", "--loss 0,0.5", 0],
] as const)(
  "the journal %s.jsonl gives back the verdict on each run",
  async ([name, more, exit]) => {
    const cwd = copySamples("0.2.0/experiment");
    const stored = readRows(cwd, `${name}.csv`);
    rmSync(join(cwd, `${name}.csv`));
    // Within its own release, changed code would repeat the runs instead of reading them.
    const journal = readText(cwd, `${name}.jsonl`).replaceAll('"0.2.0"', '"99.0.0"');
    writeFileSync(join(cwd, `${name}.jsonl`), journal);
    const line = `experiment --robots 4 ${more} --seeds 2 --out ${name}.csv`;
    expect((await hearsayInProcess(line.split(" "), { cwd })).code).toBe(exit);
    expect(readRows(cwd, `${name}.csv`)).toMatchObject(stored);
    expect(readText(cwd, `${name}.jsonl`)).toBe(journal);
  },
);

test("the journal changes.jsonl gives back every round of its curves, and its arrays", async () => {
  const cwd = copySamples("0.2.0/experiment");
  const tables = ["changes.csv", "changes.curves.csv"];
  const stored = tables.map((file) => readRows(cwd, file));
  for (const file of tables) rmSync(join(cwd, file));
  writeFileSync(
    join(cwd, "changes.jsonl"),
    readText(cwd, "changes.jsonl").replaceAll('"0.2.0"', '"99.0.0"'),
  );
  const line = "experiment --protocol steps.mjs --robots 3 --seeds 2 --out changes.csv --json";
  const { combinations } = summaryOf(await hearsayInProcess(line.split(" "), { cwd }));
  expect(tables.map((file) => readRows(cwd, file))).toMatchObject(stored);
  expect(combinations[0]!.observed!.arrays!["load"]!.cumulative.join(" ")).toBe("2,2 4,4 6,6");
});

test.for([
  ["the same options", [], 0],
  ["fewer seeds", ["--seeds", "1"], 0],
  ["more seeds", ["--seeds", "3"], 2],
  ["other settings", ["--loss", "0.1"], 2],
] as const)("with %s, the results of an older release stay as they are", async ([, more, exit]) => {
  const cwd = copyWithPage();
  // This release would complete such a line in a journal of its own.
  appendFileSync(join(cwd, "observed.jsonl"), '{"id":"cut sho');
  // A spreadsheet has saved the table with another separator.
  writeFileSync(join(cwd, "observed.csv"), readText(cwd, "observed.csv").replaceAll(",", ";"));
  const before = readFiles(cwd);
  const { code, stdout, stderr } = await repeat("observed", cwd, ...more);
  expect(code).toBe(exit);
  expect(stdout).not.toContain("resume");
  for (const part of ["observed.jsonl", "0.1.0", VERSION, "--out", "--again"])
    expect(stderr).toContain(part);
  expect(readFiles(cwd)).toEqual(before);
});

test("--again replaces the results of an older release with this one's", async () => {
  const cwd = copyWithPage();
  const [, ...stored] = parseLines(readText(cwd, "observed.jsonl"));
  expect(summaryOf(await repeat("observed", cwd, "--again")).hearsay).toBe(VERSION);
  for (const { id } of stored) expect(readText(cwd, "observed.jsonl")).not.toContain(id);
  expect(readText(cwd, "observed.html")).not.toBe(STORED_PAGE);
});

test("a journal with an unknown header is refused and left untouched", async () => {
  const cwd = copyWithPage();
  const journal = readText(cwd, "observed.jsonl").replace("}", ',"layout":2}');
  writeFileSync(join(cwd, "observed.jsonl"), journal);
  const before = readFiles(cwd);
  expect((await repeat("observed", cwd)).code).toBe(2);
  expect(readFiles(cwd)).toEqual(before);
});

test("changed code repeats the runs within a release, and another release reads the latest", async () => {
  const cwd = tempDirectory();
  const path = join(cwd, "observed.jsonl");
  await repeat("observed", cwd);
  // Other code has another hash, and therefore other keys.
  const earlier = readText(path).replaceAll(/"(codeHash|id)":"/g, "$&earlier");
  writeFileSync(path, earlier);
  const measured = summaryOf(await repeat("observed", cwd));
  expect(measured).toMatchObject({ hearsay: VERSION, combinations: [{ runs: 2 }] });
  expect(readText(path).slice(0, earlier.length)).toBe(earlier);
  expect(parseLines(readText(path))).toHaveLength(2 * parseLines(earlier).length);

  writeFileSync(path, readText(path).replaceAll(`"${VERSION}"`, '"99.0.0"'));
  const before = readFiles(cwd);
  expect(summaryOf(await repeat("observed", cwd))).toEqual({ ...measured, hearsay: "99.0.0" });
  expect(readFiles(cwd)).toEqual(before);
});
