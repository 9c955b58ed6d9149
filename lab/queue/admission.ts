/**
 * Decides whether a worker can take part in an experiment, and when it has room for a run. A worker
 * runs only the protocol files that its own user names, and never a path or code from Redis.
 *
 * @module
 */
import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { VERSION } from "../../lib/platform/version.ts";
import { PROTOCOL_NAMES, type ProtocolChoice } from "../../robots/protocols/choice.ts";
import { loadProtocol, type ProtocolSource } from "../../robots/protocols/compile.ts";
import type { SimulatedCombination } from "../experiment/combination.ts";
import { SimulatedRunner } from "../experiment/runner.ts";
import { bytesNeeded } from "../simulator/limits.ts";
import { checkScenario } from "../sweep/plan.ts";
import { decodeSettings, type ExperimentAnnouncement } from "./store.ts";

/** Number of hexadecimal digits of a hash in messages. */
const HASH_DIGITS = 12;

/** Allows for rounding: nine shares of 1/9 add up to slightly more than 1. */
const SHARE_TOLERANCE = 1e-9;

/** The code and resources of a worker. */
export interface WorkerResources {
  readonly codeHash: string;
  readonly sources: readonly ProtocolSource[];
  readonly memoryBytes: number;
  /** Maximum number of runs at once. */
  readonly jobs: number;
}

/** The validated combinations of an experiment, and the threads that simulate them. */
export interface AdmittedExperiment {
  readonly combinations: readonly SimulatedCombination[];
  readonly runner: SimulatedRunner;
}

/** @throws Error with the reason if the worker's code differs from the experiment's. */
export function checkCode(
  experiment: ExperimentAnnouncement,
  { codeHash, sources }: WorkerResources,
): void {
  if (experiment.codeHash !== codeHash) {
    const own = withHash({ name: VERSION, sha256: codeHash });
    const other = withHash({ name: experiment.version, sha256: experiment.codeHash });
    throw new Error(
      `the worker has hearsay ${own}, but the experiment has ${other}; use the same release or commit for both`,
    );
  }
  const missing = experiment.protocolFiles.find(
    ({ sha256 }) => !sources.some((source) => source.sha256 === sha256),
  );
  if (missing === undefined) return;
  const remedy = process.env["HEARSAY_COMPOSE_PROJECT"]
    ? "set HEARSAY_PROTOCOL_FILE to that file, and start the workers with --force-recreate"
    : "copy that file to the worker, and name it in --protocol";
  throw new Error(
    `the experiment uses the protocol file ${withHash(missing)}, but the worker has ${sources.map(withHash).join(", ") || "none"}; ${remedy}`,
  );
}

/**
 * Validates stored settings by the rules for a replay file.
 *
 * @throws Error with the reason if they are invalid, or a run would not fit in memory.
 */
export async function admit(json: string, resources: WorkerResources): Promise<AdmittedExperiment> {
  const { sources, memoryBytes, jobs } = resources;
  const { coverage, simulations } = decodeSettings(json);
  const combinations: SimulatedCombination[] = [];
  for (const { series, settings } of simulations) {
    checkScenario(series.base, "the experiment", { memoryBytes });
    const protocolSource = sourceOf(series.base.protocol, sources);
    const jobsMax = Math.floor(memoryBytes / bytesNeeded(series.base));
    combinations.push({ simulation: { series, settings, protocolSource, jobsMax } });
    // Many large graphs take a while, during which BullMQ must renew the locks of other experiments.
    await setImmediate();
  }
  return { combinations, runner: new SimulatedRunner(combinations, coverage, jobs) };
}

/**
 * A weighted semaphore for a worker's cores and memory, which admits runs in order of arrival. BullMQ
 * limits the concurrency of each queue, but not that of several queues together.
 */
export class WorkerCapacity {
  /** The runs that are in progress, followed by those that wait. */
  readonly #runs = new Set<{ readonly share: number; readonly start: () => void }>();

  /**
   * Calls `work` once the fraction `share` of the worker is free.
   *
   * @throws The reason of `signal` if it aborts before then.
   */
  async use<T>(share: number, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    signal.throwIfAborted();
    const { promise: started, resolve } = Promise.withResolvers<void>();
    const run = { share, start: () => resolve() };
    signal.addEventListener("abort", run.start);
    this.#runs.add(run);
    this.#startRuns();
    try {
      await started;
      signal.throwIfAborted();
      return await work();
    } finally {
      signal.removeEventListener("abort", run.start);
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

/** Returns the worker's copy of a protocol file. @throws Error if the protocol rejects `choice`. */
function sourceOf(
  choice: ProtocolChoice,
  sources: readonly ProtocolSource[],
): ProtocolSource | undefined {
  const { name, parameters, sha256 } = choice;
  const own = sources.find((each) => each.sha256 === sha256);
  if (own === undefined && !PROTOCOL_NAMES.includes(name))
    throw new Error(`the worker does not have the protocol ${name}`);
  // The name is only a label here. An error in a row must cite the file as the experiment knows it.
  const source = own && { ...own, name };
  if (isDeepStrictEqual(loadProtocol(name, parameters, source), choice)) return source;
  throw new Error(`the settings in Redis do not match the protocol ${name}`);
}

function withHash({ name, sha256 }: Pick<ProtocolSource, "name" | "sha256">): string {
  return `${name} (sha256 ${sha256.slice(0, HASH_DIGITS)})`;
}
