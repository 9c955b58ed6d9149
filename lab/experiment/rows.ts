/**
 * The rows of an experiment, one per run. Each is appended to a journal as soon as its run ends, so
 * that an experiment can be resumed even after it was killed. The CSV file is derived from them.
 *
 * @module
 */
import { createHash, hash } from "node:crypto";
import { appendFileSync, existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { durationArgument } from "../../lib/format.ts";
import type { GossipResult, RunEnding } from "../../lib/gossip/result.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import {
  type CombinationSummary,
  costColumn,
  type MeasureName,
  MEASURE_NAMES,
  type RowStatus,
} from "../charts/summary.ts";
import { readText } from "../../lib/platform/read_input.ts";
import { type Combination, costPeriodOf, endsAtTarget } from "./combination.ts";
import type { SettingValues } from "../../robots/settings.ts";
import type { RobotSeries } from "../simulator/series.ts";
import { COST_NAMES } from "../../lib/gossip/measurements.ts";

/** The directories whose code can change the values in a row. */
export const HASHED_DIRECTORIES = ["coordinator", "lab", "lib", "proto", "robots"];

/** The result of one run. */
export interface ExperimentRow {
  readonly status: RowStatus;
  /** Number of robots that do not crash for good. Absent if the run failed. */
  readonly survivors?: number;
  readonly values: Partial<Record<MeasureName, number | undefined>>;
  /** The times at which each percentage of the survivors first had the secret. */
  readonly coverageMs: readonly number[];
  /** Why the run failed, or what else limits the meaning of its values. */
  readonly notes: readonly string[];
  /** How real robots fell behind the gossip interval, if they did. */
  readonly overload?: string | undefined;
  /** The `--timeout` to add to the command that repeats the run. */
  readonly repeatTimeoutMs?: number;
  /** The results directory of a real run. */
  readonly directory?: string | undefined;
}

/** The runs of one combination in one mode. */
export interface RunBatch {
  readonly combination: Combination;
  readonly mode: CombinationSummary["mode"];
  readonly seeds: readonly number[];
  /** Identifies the batch in the journal; see {@linkcode batchKeys}. */
  readonly key: string;
  /** The command that repeats a run, without its seed. */
  readonly command: string;
}

/** The status of a run that has neither reached its target coverage nor seen gossip stop. */
const UNCONVERGED_STATUSES: Record<RunEnding["kind"], RowStatus> = {
  won: "timed-out",
  measured: "timed-out",
  "died-out": "died-out",
  "timed-out": "timed-out",
  stopped: "timed-out",
  failed: "failed",
};

/** Maps each value of `--coverage` to its reading. */
export const TARGET_READINGS = new Map<number, "p50" | "p90" | "p99" | "all">([
  [0.5, "p50"],
  [0.9, "p90"],
  [0.99, "p99"],
  [1, "all"],
]);

/** The first line of a journal. It keeps an experiment from overwriting unrelated files. */
const JOURNAL_HEADER = '{"format":"hearsay-experiment"}\n';

/** Reads the result of a real or simulated run at the experiment's target coverage. */
export function rowOf(
  { ending, measurements, diedOut, hasStopped }: GossipResult,
  details: Pick<ExperimentRow, "coverageMs" | "notes"> & { readonly neverFired: readonly string[] },
  combination: Combination,
  targetCoverage: number,
): ExperimentRow {
  if (measurements === null) return failedRow("Redis dropped events before they were counted");
  const reading = measurements[TARGET_READINGS.get(targetCoverage)!];
  // A run may overshoot its target before it stops. Keeping that part would favor the fast runs.
  const coverageMax = reading && endsAtTarget(combination) ? targetCoverage : 1;
  const values: ExperimentRow["values"] = {
    rounds: reading?.rounds,
    time_ms: reading?.timeMs,
    ...(coverageMax === 1 && {
      residue: measurements.residue,
      delivered: measurements.delivered ?? undefined,
      reached_all: Number(measurements.residue === 0),
    }),
  };
  const totals = hasStopped ? measurements.end : null;
  const costs = endsAtTarget(combination) ? reading : totals;
  for (const name of COST_NAMES) values[costColumn(name)] = costs?.[name];
  values.traffic = costs?.traffic;
  for (const [coverage, name] of TARGET_READINGS) {
    if (name === "all" || coverage > coverageMax) break;
    values[`${name}_rounds`] = measurements[name]?.rounds;
    values[`${name}_time_ms`] = measurements[name]?.timeMs;
  }
  const notes = [
    ...details.notes,
    ...details.neverFired.map((rule) => `this fault never fired: ${rule}`),
  ];
  if (!reading && measurements.residue === 0)
    notes.push(
      "every robot got the secret, but crashes left too few with it at once; try a lower --coverage",
    );
  const stoppedStatus = diedOut && (diedOut.components === undefined ? "died-out" : "disconnected");
  const status = reading ? "converged" : (stoppedStatus ?? UNCONVERGED_STATUSES[ending.kind]);
  if (status === "died-out" && endsAtTarget(combination))
    notes.push(`${combination.simulation.series.base.protocol.name} broke its promise to converge`);
  return {
    status,
    survivors: measurements.survivors,
    values,
    coverageMs: details.coverageMs.slice(0, 100 * coverageMax),
    notes,
  };
}

export function failedRow(reason: string): ExperimentRow {
  return { status: "failed", values: {}, coverageMs: [], notes: [reason] };
}

/**
 * Returns a function that hashes everything on which the rows of a batch depend. A row is therefore
 * never reused after a change to a protocol, an edge list, a fault plan or hearsay itself.
 */
export function batchKeys(
  targetCoverage: number,
): (series: RobotSeries, settings: SettingValues, placement?: unknown) => string {
  const cwd = join(import.meta.dirname, "../..");
  const code = createHash("sha256");
  const pattern = `{${HASHED_DIRECTORIES.join()}}/**/*.{js,ts}`;
  for (const path of globSync(pattern, { cwd }).sort()) code.update(readFileSync(join(cwd, path)));
  const common = [code.digest("hex"), targetCoverage];
  return (series, settings, placement) => {
    const sorted = Object.entries(settings).map(String).sort();
    return hash("sha256", JSON.stringify([common, series, sorted, placement])).slice(0, 16);
  };
}

export class RowJournal {
  readonly #path: string;
  readonly #rows = new Map<string, ExperimentRow>();

  /**
   * Opens or creates a journal. Failed runs are not loaded, so they are tried again.
   *
   * @param outputs The other files of the experiment.
   * @param again Whether to discard earlier rows, and to allow overwriting any of the files.
   * @throws UserError (exit code 2) if one of the files exists, but not from an experiment.
   */
  constructor(path: string, outputs: readonly string[], again: boolean) {
    this.#path = path;
    const text = !again && existsSync(path) ? readText(path, "journal") : "";
    if (!text.startsWith(JOURNAL_HEADER)) {
      const existing = [...outputs, path].find((file) => existsSync(file));
      if (existing !== undefined && !again)
        throw new UserError(
          `${existing} exists; choose another --out, or replace it with --again`,
          2,
        );
      writeFileSync(path, JOURNAL_HEADER);
      return;
    }
    if (!text.endsWith("\n")) appendFileSync(path, "\n");
    for (const line of text.split("\n").slice(1)) {
      try {
        const { id, ...row } = JSON.parse(line) as ExperimentRow & { id: string };
        if (row.status !== "failed") this.#rows.set(id, row);
      } catch {
        // The line was cut short by a crash or a full disk, so its run is repeated.
      }
    }
  }

  /** Number of rows, including those of other settings. */
  get size(): number {
    return this.#rows.size;
  }

  get({ key }: RunBatch, seed: number): ExperimentRow | undefined {
    return this.#rows.get(`${key}:${seed}`);
  }

  /** Returns the finished rows of a batch, in the order of their seeds. */
  rowsOf(batch: RunBatch): (ExperimentRow & { readonly seed: number })[] {
    return batch.seeds.flatMap((seed) => {
      const row = this.get(batch, seed);
      return row ? [{ ...row, seed }] : [];
    });
  }

  /** @throws UserError if the journal cannot be written. */
  add({ key }: RunBatch, seed: number, row: ExperimentRow): void {
    const id = `${key}:${seed}`;
    this.#rows.set(id, row);
    try {
      appendFileSync(this.#path, `${JSON.stringify({ id, ...row })}\n`);
    } catch (error) {
      throw new UserError(`cannot write ${this.#path}: ${(error as Error).message}`);
    }
  }
}

/** Formats the finished rows as CSV (RFC 4180), in an order that does not depend on their timing. */
export function csvText(
  batches: readonly RunBatch[],
  journal: RowJournal,
  targetCoverage: number,
): string {
  const settings = Object.keys(batches[0]!.combination.cells);
  const header = [
    ...settings,
    "target_coverage",
    "mode",
    "seed",
    "status",
    "overload",
    "survivors",
    "cost_period",
    ...MEASURE_NAMES,
    "note",
    "directory",
    "command",
  ];
  const records = batches.flatMap((batch) =>
    journal
      .rowsOf(batch)
      .map(({ seed, status, survivors, values, notes, overload, directory, repeatTimeoutMs }) => [
        ...Object.values(batch.combination.cells),
        targetCoverage,
        batch.mode,
        seed,
        status,
        overload,
        survivors,
        costPeriodOf(batch.combination),
        ...MEASURE_NAMES.map((name) => values[name]),
        notes.join("; "),
        directory,
        `${batch.command} --seed ${seed}${repeatTimeoutMs ? ` --timeout ${durationArgument(repeatTimeoutMs)}` : ""}`,
      ]),
  );
  return [header, ...records].map((cells) => `${cells.map(csvCell).join(",")}\n`).join("");
}

/** Uses the spellings that both pandas and R recognize. */
function csvCell(value: string | number | boolean = ""): string {
  if (typeof value === "boolean") return value ? "TRUE" : "FALSE";
  if (typeof value === "number") return value === Infinity ? "Inf" : String(value);
  return /[",\r\n]/.test(value) ? `"${value.replaceAll('"', '""')}"` : value;
}
