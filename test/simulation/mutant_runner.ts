/**
 * Mutation test runner. A pool of worker threads simulates each mutant with successive seeds until
 * a checker fails.
 *
 * @module
 */
import { Worker } from "node:worker_threads";

import type { ShrunkScenario } from "../../lib/simulation/shrink.ts";
import type { RobotScenario } from "../../lab/simulator/scenario.ts";
import { MUTANT_LOAD_ERROR } from "./mutant_loader.ts";
import type { Edit, Mutant } from "./mutants/mutant.ts";

/** A request to test one mutant. */
export interface MutantTask {
  readonly name: string;
  readonly edits: readonly Edit[];
  readonly wire: boolean;
  /** Maximum number of seeds to try. Seeds start at 1. */
  readonly seeds: number;
  /** Time limit for shrinking a failing run. 0 disables shrinking. */
  readonly shrinkMs: number;
}

/** Result of testing one mutant. */
export interface MutantResult {
  readonly name: string;
  /** The first checker that failed; `undefined` if the mutant survived. */
  readonly checker: string | undefined;
  /** The violation message, or an explanation if no violation was found. */
  readonly what: string;
  /** Number of seeds run. */
  readonly seeds: number;
  readonly elapsedMs: number;
  readonly shrunk?: ShrunkScenario<RobotScenario>;
  /**
   * Number of events (such as ticks, deliveries and crashes) in the shrunk run. Steps caused
   * directly by an event, such as sending a message, are not counted.
   */
  readonly events?: number;
}

export interface RunMutantsOptions {
  readonly seeds: number;
  readonly jobs: number;
  readonly shrinkMs?: number;
  /** The simulation to run. Default: `secret`. Mesh failures are not shrunk. */
  readonly system?: keyof typeof WORKERS;
  readonly onResult?: (result: MutantResult) => void;
}

const WORKERS = {
  secret: new URL("./mutant_worker.ts", import.meta.url),
  mesh: new URL("./mesh_mutant_worker.ts", import.meta.url),
};

/** A worker that does not respond within this time is assumed to be in an infinite loop. */
const WORKER_TIMEOUT_MS = 600_000;

/**
 * Runs `tasks` in parallel and returns the results in task order.
 *
 * @throws Error if a mutant cannot be loaded. Such a mutant is neither caught nor a survivor.
 */
export async function runMutants(
  tasks: readonly Omit<MutantTask, "seeds" | "shrinkMs">[],
  { seeds, jobs, shrinkMs = 0, system = "secret", onResult }: RunMutantsOptions,
): Promise<MutantResult[]> {
  const results: MutantResult[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    let worker = new MutantWorker(WORKERS[system]);
    while (next < tasks.length) {
      const number = next++;
      const result = await worker.run({ ...tasks[number]!, seeds, shrinkMs });
      results[number] = result;
      onResult?.(result);
      if (worker.hasFailed) worker = new MutantWorker(WORKERS[system]);
    }
    await worker.end();
  };
  try {
    await Promise.all(Array.from({ length: Math.min(jobs, tasks.length) }, work));
  } finally {
    // After an error, the other workers end with their current task.
    next = tasks.length;
  }
  return results;
}

class MutantWorker {
  readonly #worker: Worker;
  #settle: (result: MutantResult) => void = () => {};
  #reject: (error: Error) => void = () => {};
  #name = "";
  hasFailed = false;

  constructor(entry: URL) {
    this.#worker = new Worker(entry);
    this.#worker.on("message", (result: MutantResult) => this.#settle(result));
    this.#worker.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === MUTANT_LOAD_ERROR) this.#reject(error);
      else this.#fail(String(error));
    });
  }

  async run(task: MutantTask): Promise<MutantResult> {
    this.#name = task.name;
    const waitMs = WORKER_TIMEOUT_MS + task.shrinkMs;
    const timer = setTimeout(() => this.#fail(`no response within ${waitMs} ms`), waitMs);
    try {
      return await new Promise<MutantResult>((resolve, reject) => {
        this.#reject = reject;
        this.#settle = resolve;
        this.#worker.postMessage(task, []);
      });
    } finally {
      clearTimeout(timer);
    }
  }

  async end(): Promise<void> {
    await this.#worker.terminate();
  }

  #fail(what: string): void {
    this.hasFailed = true;
    void this.#worker.terminate();
    this.#settle({ name: this.#name, checker: undefined, what, seeds: 0, elapsedMs: 0 });
  }
}

/** Builds the worker task for a mutant. */
export function taskOf(
  { name, wire = false }: Mutant,
  edits: readonly Edit[],
): Omit<MutantTask, "seeds" | "shrinkMs"> {
  return { name, edits, wire };
}
