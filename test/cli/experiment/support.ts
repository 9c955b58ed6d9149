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

export function readCsv(cwd: string, file = "out.csv"): Pick<ExperimentOutput, "csv" | "rows"> {
  const csv = readFileSync(join(cwd, file), "utf8");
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

/** Returns the smallest value that covers the percentage of the rows, or null if none does. */
export function recount(rows: readonly CsvRecord[], name: string, percent: number): number | null {
  const values = rows.map((row) => parseFloat(row[name]!)).filter(Number.isFinite);
  const covering = values.filter(
    (limit) => 100 * values.filter((value) => value <= limit).length >= percent * rows.length,
  );
  return covering.length > 0 ? Math.min(...covering) : null;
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

/** Has an observer whose numbers follow from the round and from `draw`, a random fraction of r1. */
export const OBSERVED_PROTOCOL = `export default {
  parameters: { end: "done", rounds: 20 },
  start(robot) {
    const draw = robot.random();
    return { report: () => draw };
  },
  observe: (_, { end }) => (reports, round) => {
    const draw = reports.get(1);
    if (end === "error") throw new Error("planned");
    return {
      // These two names have a special meaning only in runs that spread a secret.
      residue: -1e-200 * (1 + draw),
      reached_all: round,
      draw,
      rare: draw > 0.5 ? 500.5 + draw / 1e4 : undefined,
      spike: Number(round === 777),
      done: end === "done" && round > 2 + 10 * draw,
      violation: end === "violation" && round === 2 && "two leaders",
      note: "a remark",
    };
  },
};`;

/** Takes 50 ms for each round, and never returns from round 3. */
export const HANGING_OBSERVER = `export default {
  parameters: { rounds: 10 },
  start: () => ({ report: () => 0 }),
  observe: () => (_, round) => {
    if (round === 3) console.error("hanging");
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, round === 3 ? Infinity : 50);
    return { twice: 2 * round };
  },
};`;

function cellsOf(line: string): string[] {
  return Array.from(
    `${line},`.matchAll(/(?:"((?:[^"]|"")*)"|([^,"]*)),/gy),
    ([, quoted, plain]) => plain ?? quoted!.replaceAll('""', '"'),
  );
}
