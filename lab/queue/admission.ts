/**
 * Decides whether a worker can take part in an experiment, and when it has room for a run. A worker
 * runs only the protocol files that its own user names, and never a path or code from Redis.
 *
 * @module
 */
import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { VERSION } from "../../lib/platform/version.ts";
import { PROTOCOL_NAMES, protocolForRun } from "../../robots/protocols/choice.ts";
import { loadProtocol, type ProtocolSource } from "../../robots/protocols/compile.ts";
import { readProtocolFile } from "../../robots/protocols/read_file.ts";
import type { SimulatedCombination } from "../experiment/combination.ts";
import { SimulatedRunner } from "../experiment/runner.ts";
import { bytesNeeded } from "../simulator/limits.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { checkScenario } from "../sweep/plan.ts";
import { ANNOUNCE_INTERVAL_MS, decodeSettings, type ExperimentAnnouncement } from "./store.ts";
import { withHash } from "../../lib/format.ts";

/** Allows for rounding: nine shares of 1/9 add up to slightly more than 1. */
const SHARE_TOLERANCE = 1e-9;

/** The code and resources of a worker. */
export interface WorkerResources {
  readonly codeHash: string;
  /** The protocol files that experiments may use. They are read again for each one. */
  readonly protocolPaths: readonly string[];
  readonly memoryBytes: number;
  /** Maximum number of runs at once, over all experiments. */
  readonly threads: number;
}

/** The validated combinations of an experiment, and the threads that simulate them. */
export interface AdmittedExperiment {
  readonly combinations: readonly SimulatedCombination[];
  readonly runner: SimulatedRunner;
}

/**
 * Returns the worker's protocol files, if it has all the code of an experiment.
 *
 * @throws Error with the reason if it does not.
 */
export function readMatchingSources(
  experiment: ExperimentAnnouncement,
  { codeHash, protocolPaths }: WorkerResources,
): ProtocolSource[] {
  if (experiment.codeHash !== codeHash) {
    const own = withHash(VERSION, codeHash);
    const other = withHash(experiment.version, experiment.codeHash);
    throw new Error(
      `the worker has hearsay ${own}, but the experiment has ${other}; use the same release or commit for both`,
    );
  }
  const sources: ProtocolSource[] = [];
  let readError: unknown;
  for (const path of protocolPaths) {
    try {
      sources.push(readProtocolFile(path));
    } catch (error) {
      // A file that the user is editing must not block the experiments that do not need it.
      readError ??= error;
    }
  }
  const missing = experiment.protocolFiles.find(
    ({ sha256 }) => !sources.some((source) => source.sha256 === sha256),
  );
  if (missing === undefined) return sources;
  if (readError !== undefined) throw readError;
  const own = sources.map(({ name, sha256 }) => withHash(name, sha256));
  const remedy = process.env["HEARSAY_COMPOSE_PROJECT"]
    ? "mount that file with HEARSAY_PROTOCOL_FILE or HEARSAY_PROTOCOL_DIR, and start the workers with --force-recreate"
    : "copy that file and its imports to the worker, and name it in --protocol";
  throw new Error(
    `the experiment uses the protocol file ${withHash(missing.name, missing.sha256)}, but the worker has ${own.join(", ") || "none"}; ${remedy}`,
  );
}

/**
 * Validates stored settings by the rules for a replay file.
 *
 * @throws Error with the reason if they are invalid, or a run would not fit in memory.
 */
export async function admit(
  json: string,
  sources: readonly ProtocolSource[],
  { memoryBytes, threads }: WorkerResources,
): Promise<AdmittedExperiment> {
  const { coverage, simulations } = decodeSettings(json);
  const combinations: SimulatedCombination[] = [];
  for (const { series, settings } of simulations) {
    checkScenario(series.base, "the experiment", { memoryBytes });
    const protocolSource = sourceOf(series.base, sources);
    const jobsMax = Math.floor(memoryBytes / bytesNeeded(series.base));
    combinations.push({ simulation: { series, settings, protocolSource, jobsMax } });
    // Many large graphs take a while, during which BullMQ must renew the locks of other experiments.
    await setImmediate();
  }
  return { combinations, runner: new SimulatedRunner(combinations, coverage, threads) };
}

/**
 * A weighted semaphore for a worker's cores and memory, which admits runs in order of arrival. BullMQ
 * limits the concurrency of each queue, but not that of several queues together.
 */
export class WorkerCapacity {
  /** The runs that are in progress, followed by those that wait. */
  readonly #runs = new Set<{ readonly share: number; readonly start: () => void }>();

  /** Checks whether the fraction `share` of the worker is free. */
  hasRoom(share: number): boolean {
    return this.#runs.values().reduce((sum, run) => sum + run.share, share) <= 1 + SHARE_TOLERANCE;
  }

  /** Calls `work` once the fraction `share` is free. Returns `undefined` if `shouldGiveUp` holds first. */
  async use<T>(
    share: number,
    shouldGiveUp: () => boolean,
    work: () => Promise<T>,
  ): Promise<T | undefined> {
    const { promise: mayStart, resolve } = Promise.withResolvers<boolean>();
    const run = { share, start: () => resolve(true) };
    const timer = setInterval(() => shouldGiveUp() && resolve(false), ANNOUNCE_INTERVAL_MS);
    this.#runs.add(run);
    this.#startRuns();
    try {
      return (await mayStart) ? await work() : undefined;
    } finally {
      clearInterval(timer);
      this.#runs.delete(run);
      this.#startRuns();
    }
  }

  #startRuns(): void {
    let used = 0;
    for (const { share, start } of this.#runs) {
      used += share;
      if (used > 1 + SHARE_TOLERANCE) return;
      start();
    }
  }
}

/** Returns the worker's copy of a protocol file. @throws Error if the protocol does not fit the scenario. */
function sourceOf(
  scenario: RobotScenario,
  sources: readonly ProtocolSource[],
): ProtocolSource | undefined {
  const { name, parameters, sha256 } = scenario.protocol;
  const own = sources.find((each) => each.sha256 === sha256);
  if (own === undefined && !PROTOCOL_NAMES.includes(name))
    throw new Error(`the worker does not have the protocol ${name}`);
  // The name is only a label here. An error in a row must cite the file as the experiment knows it.
  const source = own && { ...own, name };
  const loaded = protocolForRun(loadProtocol(name, parameters, source), scenario);
  if (isDeepStrictEqual(loaded, scenario.protocol)) return source;
  throw new Error(`the settings in Redis do not match the protocol ${name}`);
}
