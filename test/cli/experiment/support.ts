/**
 * Runs `hearsay experiment` and reads its files.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ExperimentSummary } from "../../../lab/charts/summary.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { type CommandResult, hearsayInProcess } from "../in_process.ts";

export type CsvRecord = Readonly<Record<string, string>>;

export interface ExperimentOutput extends CommandResult {
  readonly summary: ExperimentSummary;
  readonly csv: string;
  readonly rows: CsvRecord[];
}

/** Runs an experiment whose options contain no spaces, and writes `out.csv` in `cwd`. */
export async function experiment(
  options: string,
  cwd = tempDirectory(),
): Promise<ExperimentOutput> {
  const result = await hearsayInProcess(argumentsFor(options), { cwd });
  if (result.stdout === "") throw new Error(result.stderr);
  return { ...result, ...readCsv(cwd), summary: JSON.parse(result.stdout) as ExperimentSummary };
}

export function argumentsFor(options: string): string[] {
  return `experiment ${options} --out out.csv --json`.split(" ");
}

export function readCsv(cwd: string): Pick<ExperimentOutput, "csv" | "rows"> {
  const csv = readFileSync(join(cwd, "out.csv"), "utf8");
  const [header, ...lines] = csv.trimEnd().split("\n").map(cellsOf);
  return {
    csv,
    rows: lines.map((cells) => Object.fromEntries(cells.map((cell, i) => [header![i]!, cell]))),
  };
}

/** Returns the mean rounds of each combination. */
export function meanRounds({ summary }: ExperimentOutput): number[] {
  return summary.combinations.map(({ estimates }) => estimates.rounds!.mean);
}

/** Pushes all known words in every round, or throws if its parameter `fails` is set. */
export const PUSH_PROTOCOL = `export default {
  promisesConvergence: true,
  parameters: { fanout: 1, fails: false },
  start: (robot, { fanout, fails }) => ({
    onTick() {
      if (fails) throw new Error('a "planned", simple failure');
      for (const peer of robot.randomNeighbors(fanout)) robot.send(peer, "push", { words: robot.known });
    },
    onMessage() {},
  }),
};`;

function cellsOf(line: string): string[] {
  return Array.from(
    `${line},`.matchAll(/(?:"((?:[^"]|"")*)"|([^,"]*)),/gy),
    ([, quoted, plain]) => plain ?? quoted!.replaceAll('""', '"'),
  );
}
