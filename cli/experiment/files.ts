/**
 * Chooses and guards the files of an experiment, and says which of their runs it reuses.
 *
 * @module
 */
import { hash } from "node:crypto";
import { existsSync, lstatSync } from "node:fs";
import { dirname, join } from "node:path";
import { inputFiles } from "../../coordinator/settings/files.ts";
import { pluralize } from "../../lib/format.ts";
import { makeDirectories } from "../../lib/platform/make_directories.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import { VERSION } from "../../lib/platform/version.ts";
import { checkOutputs, PAGE_OUTPUT, type PlannedOutput } from "../../lib/storage/write_output.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import type { ExperimentPlan } from "../../lab/experiment/plan.ts";
import { isObserved } from "../../lab/experiment/combination.ts";
import { TABLE_OUTPUT } from "../../lab/experiment/csv.ts";
import { JOURNAL_OUTPUT, readHeader, type RowJournal } from "../../lab/experiment/journal.ts";
import type { RunBatch } from "../../lab/experiment/rows.ts";
import type { ShellOptions } from "../../lib/platform/shell_command.ts";

export interface OutputFiles {
  readonly csv: string;
  readonly page: string;
  readonly journal: string;
  /** Present if the runs are observed. */
  readonly curves?: string;
}

/**
 * Chooses the output files. Their default name follows from the options, so that the same command
 * finds its journal again.
 *
 * @throws UserError (exit code 2) if one of them cannot be written, or must not be replaced.
 */
export async function prepareFiles(
  { combinations }: ExperimentPlan,
  options: ShellOptions,
  { out, dir, again }: { readonly out?: string; readonly dir: string; readonly again?: boolean },
): Promise<OutputFiles> {
  const id = hash("sha256", JSON.stringify({ ...options, "--measure": undefined })).slice(0, 8);
  const csv = out ?? join(dir, `experiment-${id}.csv`);
  const stem = csv.slice(0, -".csv".length);
  const files = {
    csv,
    page: `${stem}.html`,
    journal: `${stem}.jsonl`,
    ...(combinations.some(isObserved) && { curves: `${stem}.curves.csv` }),
  };
  try {
    makeDirectories(dirname(csv));
  } catch (error) {
    throw usageError(`cannot write ${csv}: ${(error as Error).message}`);
  }
  const outputs: PlannedOutput[] = [
    [files.csv, TABLE_OUTPUT],
    [files.page, PAGE_OUTPUT],
    [files.journal, JOURNAL_OUTPUT],
    [files.curves, TABLE_OUTPUT],
  ];
  // For the results of another release, only missing files are written.
  const isReplacing = again || !(await readHeader(files.journal))?.otherRelease;
  checkOutputs(
    outputs.filter(([path = ""]) => isReplacing || !existsSync(path)),
    combinations.flatMap(({ settings, simulation }) =>
      inputFiles(settings, simulation.protocolSource),
    ),
  );
  for (const path of Object.values(files)) {
    // Resuming someone else's experiment would otherwise overwrite any file that a link names.
    if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink())
      throw usageError(`cannot write ${path}: it is a symbolic link; choose another --out`);
  }
  return files;
}

export function announceEarlierRuns(
  batches: readonly RunBatch[],
  journal: RowJournal,
  files: OutputFiles,
): void {
  if (journal.size === 0) return;
  const count = batches.flatMap((batch) => journal.rowsOf(batch)).length;
  printNotice(
    count > 0
      ? `reusing ${pluralize(count, "finished run")} from ${files.journal}; --again starts over`
      : `not reusing the runs in ${files.journal}, because the code or an input has changed`,
  );
}

/** @param found The relation of the journal's runs to those that the options ask for. */
export function describeOtherRelease(
  { otherRelease }: RowJournal,
  files: OutputFiles,
  found: string,
): string {
  return `${files.journal} has the results of hearsay ${otherRelease} (${found}), so nothing was run or replaced; to measure with hearsay ${VERSION}, choose another --out, or discard those results with --again`;
}
