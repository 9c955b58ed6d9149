/**
 * The journal of an experiment. Each row is appended as soon as its run ends, so that an experiment can
 * be resumed even after it was killed. A journal belongs to the release that created it, and other
 * releases only read it.
 *
 * A row is stored under a hash of its settings and of the code. An unfinished run never enters the
 * journal.
 *
 * @module
 */
import { hash } from "node:crypto";
import {
  appendFileSync,
  closeSync,
  existsSync,
  openSync,
  readSync,
  rmSync,
  statSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { replaceControls } from "../../lib/json.ts";
import { ownRelease } from "../../coordinator/host/release.ts";
import { lockDirectory } from "../../lib/platform/directory_lock.ts";
import { usageError, UserError } from "../../lib/platform/user_error.ts";
import { VERSION } from "../../lib/platform/version.ts";
import { type OutputKind, writeOutput } from "../../lib/storage/write_output.ts";
import { withoutParameters } from "../../lib/gossip/parameters.ts";
import { formatTopology } from "../../lib/gossip/topology.ts";
import { formatProtocol } from "../../robots/protocols/choice.ts";
import { type SettingName, settingOf, type SettingValues } from "../../robots/settings.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { hideSecret } from "../sweep/plan.ts";
import type { RobotSeries } from "../simulator/series.ts";
import { changesOf, countRepeats, type CurveChanges } from "./curve_changes.ts";
import type { ExperimentRow, RunBatch } from "./rows.ts";
import { hasValues } from "../charts/summary.ts";
import { isFaultSetting } from "../../coordinator/settings/faults.ts";

/** A journal is read in pieces of this size, each of which usually holds many lines. */
const READ_BYTES = 1 << 20;

/** Room for a run whose curve has 32 values in each of 100,000 rounds. */
const LINE_MIB_MAX = 128;

/** The header of release 0.1.0, which has only the format, and the fields that it implies. */
const BARE_HEADER = {
  text: '{"format":"hearsay-experiment"}\n',
  hearsay: "0.1.0",
  codeHash: "c645883e8f45b3368d629ae06defe7b93fb8d92b5d1d8fa788233562ba637de2",
};

export const JOURNAL_OUTPUT: OutputKind = {
  name: "the journal of an experiment",
  matches: (start) => start.startsWith('{"format":"hearsay-experiment"'),
  needsRegularFile: true,
};

/**
 * Returns a function that hashes everything on which the rows of a batch depend. A row is therefore
 * never reused after a change to a protocol, an edge list, a fault plan or hearsay itself.
 *
 * The hashed text is part of the journal's format, because only a key ties a stored row to its
 * settings. If `series` changes for the same settings, `keyFor` must undo that for older code.
 */
export function batchKeys(
  targetCoverage: number,
): (series: RobotSeries, settings: SettingValues, placement?: unknown) => BatchKeys {
  const ownHash = ownRelease().codeHash;
  return (series, settings, placement) => {
    const keyFor = (codeHash: string): string => {
      const given = { series, settings };
      const known = codeHash === BARE_HEADER.codeHash ? withoutFileParameters(given) : given;
      const sorted = Object.entries(known.settings)
        .filter(([, value]) => value !== undefined)
        .map(String)
        .sort();
      const inputs = [[codeHash, targetCoverage], known.series, sorted, placement];
      // The flag changes no run, and older code did not set it.
      const text = JSON.stringify(inputs).replace(',"hasUnusedWeights":true', "");
      return hash("sha256", text).slice(0, 16);
    };
    return { key: keyFor(ownHash), keyFor };
  };
}

/**
 * Hashes what the user asks of a combination: the settings that are not defaults, and the names of
 * the files. Unlike a key, a question stays the same after a file or hearsay has changed. There are
 * two, because an edit can change a protocol's defaults, and a list can spell out one of them.
 */
export function questionsOf(given: SettingValues, base: RobotScenario, scope: unknown): string[] {
  const typed = hideSecret(given, base);
  const resolved = {
    ...typed,
    protocol: formatProtocol(base.protocol),
    topology: formatTopology(base.topology),
    fanout: undefined,
    exchange: undefined,
  };
  return [typed, resolved].map((settings) => {
    const chosen = Object.entries(settings).filter(([name, value]) => {
      const usual = settingOf(name as SettingName).default ?? (isFaultSetting(name) ? 0 : false);
      return value !== undefined && value !== usual;
    });
    return hash("sha256", JSON.stringify([chosen.map(String).sort(), scope])).slice(0, 16);
  });
}

/** A row as a line has it. Older journals have a `curve` instead of its `changes`. */
type StoredRow = ExperimentRow & { readonly changes?: CurveChanges };

type BatchKeys = Pick<RunBatch, "key" | "keyFor">;

/**
 * Keeps other experiments from using a journal, until the result is disposed or the process dies.
 *
 * @throws UserError if another one has it.
 */
export function lockJournal(path: string): Disposable {
  const name = `.${basename(path)}.lock`;
  let lock: Disposable | undefined;
  try {
    lock = lockDirectory(dirname(path), name);
  } catch (error) {
    throw new UserError(`cannot lock ${path}: ${(error as Error).message}`);
  }
  if (lock === undefined)
    throw new UserError(
      `another experiment is using ${path}; wait for it, or choose another --out`,
    );
  return {
    [Symbol.dispose]() {
      // Remove the file while it is locked, or the next experiment could lock a file that then
      // disappears. Windows cannot remove an open file.
      if (process.platform !== "win32") rmSync(join(dirname(path), name), { force: true });
      lock[Symbol.dispose]();
    },
  };
}

/** Reads the first line of a journal. Returns `undefined` if there is no journal at this path. */
export async function readHeader(
  path: string,
): Promise<{ readonly codeHash: string; readonly otherRelease: string | undefined } | undefined> {
  if (!existsSync(path) || !statSync(path).isFile()) return undefined;
  const { journalHeader, parseLine } = await import("./row_schemas.ts");
  const first = /^.*\r?\n/.exec(readSpan(path, { offset: 0, length: READ_BYTES }).toString())?.[0];
  const header = first === BARE_HEADER.text ? BARE_HEADER : parseLine(journalHeader, first);
  if (header === undefined) return undefined;
  const { codeHash, hearsay } = header;
  return { codeHash, otherRelease: hearsay === VERSION ? undefined : hearsay };
}

export class RowJournal {
  /** The release that wrote the journal, unless it is this one. No row may then be added. */
  otherRelease: string | undefined;
  /** The hashes of the code that has written to the journal, oldest first. */
  readonly #codeHashes: string[] = [];
  /** Absent until `open`. The rows are then kept only in memory, and have no curves. */
  #path: string | undefined;
  readonly #rows = new Map<string, ExperimentRow>();
  /** The `questions` of each row that was loaded from the file. */
  readonly #questions = new Map<string, readonly string[]>();
  readonly #curves = new Map<string, LineSpan & { readonly repeats: number }>();

  /**
   * Opens or creates a journal. Failed runs of this release are not loaded, so they are tried again.
   *
   * @param outputs The other files of the experiment.
   * @param again Whether to discard earlier rows, and to replace results that have no journal.
   * @throws UserError (exit code 2) if one of the files exists without a journal.
   */
  async open(path: string, outputs: readonly string[] = [], again = false): Promise<void> {
    this.#path = path;
    const { codeHash } = ownRelease();
    const header = again ? undefined : await readHeader(path);
    if (header === undefined) {
      const existing = [...outputs, path].find((file) => existsSync(file));
      if (existing !== undefined && !again)
        throw usageError(`${existing} exists; choose another --out, or replace it with --again`);
      writeOutput(path, headerLine(codeHash), JOURNAL_OUTPUT);
      return;
    }
    const { journalHeader, journalLine, parseLine } = await import("./row_schemas.ts");
    const isOwn = header.otherRelease === undefined;
    this.otherRelease = header.otherRelease;
    this.#codeHashes.push(header.codeHash);
    for (const { text, ...span } of readLines(path).drop(1)) {
      if (isOwn && !text.endsWith("\n")) append(path, "\n");
      // If the line was edited, or cut short by a crash or a full disk, its run is repeated.
      const line = parseLine(journalLine, text) ?? parseLine(journalHeader, text);
      if (line === undefined) continue;
      if ("codeHash" in line) this.#codeHashes.push(line.codeHash);
      else if (!isOwn || hasValues(line.status)) {
        const { id, questions = [], ...row } = line;
        this.#questions.set(id, questions);
        this.#remember(id, row, span);
      }
    }
    if (isOwn && this.#codeHashes.at(-1) !== codeHash) append(path, headerLine(codeHash));
  }

  /**
   * Returns the batches with the keys of the latest code that has stored any of their runs. All get the
   * same code, so that a table never mixes the rows of two simulators.
   */
  findStored(batches: readonly RunBatch[]): RunBatch[] | undefined {
    return this.#codeHashes
      .toReversed()
      .values()
      .map((codeHash) => batches.map((batch) => ({ ...batch, key: batch.keyFor(codeHash) })))
      .find((stored) => stored.some((batch) => this.rowsOf(batch).length > 0));
  }

  /** Counts the stored runs that `batches` neither reuse nor repeat, and would therefore leave out. */
  countOtherRuns(batches: readonly RunBatch[]): number {
    const planned = new Set(
      batches.flatMap(({ key, questions, seeds }) =>
        [key, ...questions].flatMap((name) => seeds.map((seed) => `${name}:${seed}`)),
      ),
    );
    const others = new Set<string>();
    for (const [id, questions] of this.#questions) {
      const names = [...questions.map((question) => id.replace(/^[^:]*/, question)), id];
      if (!names.some((name) => planned.has(name))) others.add(names[0]!);
    }
    return others.size;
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

  /** Returns the names that the observers of these batches have returned, in order of appearance. */
  observedNames(batches: readonly RunBatch[]): string[] {
    const rows = batches.values().flatMap((batch) => this.rowsOf(batch));
    return [...new Set(rows.flatMap(({ names = [] }) => names))];
  }

  /** Counts the observed rounds of these batches that only repeat the round before. */
  countRepeats(batches: readonly RunBatch[]): number {
    return batches
      .flatMap(({ key, seeds }) => seeds.map((seed) => this.#curves.get(`${key}:${seed}`)))
      .reduce((sum, span) => sum + (span?.repeats ?? 0), 0);
  }

  /**
   * Reads the observed rounds and arrays of a run from the file. There are none if it failed or has not finished.
   *
   * @throws UserError if the journal was removed or replaced.
   */
  readObserved(
    { key }: RunBatch,
    seed: number,
  ): Pick<ExperimentRow, "arrays"> & { changes: CurveChanges } {
    const { curve = [], changes = changesOf(curve), arrays } = this.#read(`${key}:${seed}`) ?? {};
    return { changes, arrays };
  }

  #read(id: string): StoredRow | undefined {
    const span = this.#curves.get(id);
    if (this.#path === undefined || span === undefined) return undefined;
    const text = readSpan(this.#path, span).toString();
    if (!text.startsWith(`{"id":"${id}"`))
      throw new UserError(`cannot read ${this.#path}: another program has changed it`);
    return JSON.parse(replaceControls(text)) as StoredRow;
  }

  /** @throws UserError if the journal cannot be written. */
  add({ key, questions }: RunBatch, seed: number, { curve, ...rest }: ExperimentRow): void {
    const id = `${key}:${seed}`;
    if (this.#path === undefined) return this.#remember(id, rest);
    const row = { ...rest, ...(curve && { changes: changesOf(curve) }) };
    this.#remember(id, row, append(this.#path, `${JSON.stringify({ id, questions, ...row })}\n`));
  }

  #remember(id: string, stored: StoredRow, span?: LineSpan): void {
    const { curve, changes = curve && changesOf(curve), arrays: _, ...row } = stored;
    this.#rows.set(id, row);
    if (changes && span) this.#curves.set(id, { ...span, repeats: countRepeats(changes) });
  }
}

/** The parts of a batch that its key depends on. */
interface KeyInputs {
  readonly series: RobotSeries;
  readonly settings: SettingValues;
}

/**
 * Release 0.1.0 had no parameters for an edge list, but a file may now need some to give the same
 * graph. The key still has the edges, so it never matches the rows of another graph.
 */
function withoutFileParameters({ series, settings }: KeyInputs): KeyInputs {
  const { topology } = series.base;
  if (topology?.name !== "file") return { series, settings };
  const file = withoutParameters(topology.file);
  return {
    series: { ...series, base: { ...series.base, topology: { ...topology, file } } },
    settings: { ...settings, topology: file },
  };
}

function append(path: string, text: string): LineSpan {
  try {
    appendFileSync(path, text);
    const length = Buffer.byteLength(text);
    return { offset: statSync(path).size - length, length };
  } catch (error) {
    throw new UserError(`cannot write ${path}: ${(error as Error).message}`);
  }
}

function headerLine(codeHash: string): string {
  return `${JSON.stringify({ format: "hearsay-experiment", hearsay: VERSION, codeHash })}\n`;
}

/** The position of a line in a journal, in bytes. */
interface LineSpan {
  readonly offset: number;
  readonly length: number;
}

/** Yields each line with its terminator, if any. A journal with curves may not fit in one string. */
function* readLines(path: string): Generator<LineSpan & { readonly text: string }, undefined> {
  let rest = Buffer.alloc(0);
  for (let offset = 0; ;) {
    let length = rest.indexOf("\n") + 1;
    if (length === 0) {
      if (rest.length >= LINE_MIB_MAX * 2 ** 20)
        throw usageError(`cannot read ${path}: a line is longer than ${LINE_MIB_MAX} MiB`);
      // Doubling keeps the time for a long line linear.
      const wanted = Math.max(
        READ_BYTES,
        Math.min(rest.length, LINE_MIB_MAX * 2 ** 20 - rest.length),
      );
      const chunk = readSpan(path, { offset: offset + rest.length, length: wanted });
      rest = Buffer.concat([rest, chunk]);
      if (chunk.length > 0) continue;
      if (rest.length === 0) return;
      length = rest.length;
    }
    yield { offset, length, text: rest.toString("utf8", 0, length) };
    rest = rest.subarray(length);
    offset += length;
  }
}

function readSpan(path: string, { offset, length }: LineSpan): Buffer {
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const buffer = Buffer.allocUnsafe(length);
    return buffer.subarray(0, readSync(file, buffer, 0, length, offset));
  } catch (error) {
    throw usageError(`cannot read ${path}: ${(error as Error).message}`);
  } finally {
    if (file !== undefined) closeSync(file);
  }
}
