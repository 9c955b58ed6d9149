/**
 * Runs a scenario over a range of seeds in parallel worker threads.
 *
 * @module
 */
import type { PartialRun } from "../../lib/gossip/observation.ts";
import { NO_ESCAPE } from "../../lib/simulation/exceptions.ts";
import { countSeeds, seedOf, type SeedRange, type Series } from "../../lib/simulation/seeds.ts";
import type { Tally } from "../../lib/simulation/tally.ts";
import { SimThread, type SimThreadOptions, WorkerExitError } from "./sim_thread.ts";
import type { SeedRun } from "./task.ts";

/**
 * Maximum number of seeds per chunk of work. Small chunks finish in a fraction of a second, which
 * keeps the workers evenly loaded.
 */
const CHUNK_SEEDS_MAX = 200;

/** Minimum number of seed chunks per worker. Smaller chunks balance the load between workers. */
const CHUNKS_PER_JOB = 4;

/** Grace period for workers to finish their current seed before they are terminated. */
const STOP_TIMEOUT_MS = 2000;

/** How often to report progress. */
const PROGRESS_INTERVAL_MS = 100;

/** Maximum number of worker threads that a user can ask for. A larger one is most likely a mistake. */
export const JOBS_MAX = 1024;

export interface SweepOptions extends SimThreadOptions {
  readonly series: Series;
  readonly seeds: SeedRange;
  /** Maximum number of worker threads. */
  readonly jobs: number;
  /** Maximum number of seeds that a worker gets at a time. Lower it for slow runs. @default 200 */
  readonly chunkSeedsMax?: number;
  /** Real time after which no more seeds are assigned to workers. @default no limit */
  readonly durationMs?: number | undefined;
  /** Aborts the sweep. Results collected so far are returned. */
  readonly signal?: AbortSignal;
  /** Whether `signal` also ends the runs in progress, whose results are then lost. @default false */
  readonly abortsAtOnce?: boolean;
  /** Called every 100 ms with the current progress. */
  readonly onProgress?: (progress: SweepProgress) => void;
}

export interface SweepProgress {
  /** Number of completed seeds, including those completed out of order. */
  readonly done: number;
  /** Number of failing runs so far. A run is counted only after all earlier seeds have finished. */
  readonly failures: number;
  readonly elapsedMs: number;
  /** The runs of robots that are in progress. */
  readonly running: readonly PartialRun[];
}

export interface SweepResult<T extends Tally = Tally> {
  /** Statistics for all seeds before {@linkcode next}. */
  readonly tally: T;
  /** First unfinished seed; absent if the sweep completed. */
  readonly next?: number;
  /** The run of that seed, if the abort has ended it. The tally does not include it. */
  readonly interrupted?: PartialRun & { readonly seed: string };
  readonly elapsedMs: number;
  /** One-line error message, if a worker crash ended the sweep. */
  readonly died?: string;
  /** The parts of {@linkcode died}. */
  readonly crash?: { readonly seed: string; readonly reason: string };
}

/** A range of seeds assigned to one worker. */
interface Chunk {
  readonly first: number;
  readonly count: number;
}

/** Runs all seeds, and adds their outcomes to `tally` in order, whatever the number of workers. */
export function sweep<T extends Tally>(options: SweepOptions, tally: T): Promise<SweepResult<T>> {
  return new Sweep(options, tally).run();
}

class Sweep<T extends Tally> {
  readonly #options: SweepOptions;
  readonly #tally: T;
  readonly #startMs = performance.now();
  readonly #chunkSeeds: number;
  readonly #threads: SimThread[] = [];
  /** Chunks completed out of order, buffered until all earlier chunks finish. */
  readonly #outOfOrder = new Map<number, readonly SeedRun[]>();
  /** First seed not yet assigned to a worker. */
  #unassigned: number;
  /** First seed whose result has not yet been added to the statistics. */
  #next: number;
  #crash: Pick<SweepResult, "died" | "crash"> | undefined;
  /** The runs that the abort has ended, by the number of their seed. */
  readonly #interrupted = new Map<number, PartialRun | undefined>();
  #stopping = false;
  #stopTimer: NodeJS.Timeout | undefined;

  constructor(options: SweepOptions, tally: T) {
    const { seeds, jobs, chunkSeedsMax = Infinity } = options;
    this.#options = options;
    this.#tally = tally;
    this.#unassigned = seeds.first;
    this.#next = seeds.first;
    this.#chunkSeeds = Math.max(
      1,
      Math.min(
        CHUNK_SEEDS_MAX,
        chunkSeedsMax,
        Math.ceil(countSeeds(seeds) / (jobs * CHUNKS_PER_JOB)),
      ),
    );
  }

  async run(): Promise<SweepResult<T>> {
    const { jobs, seeds, signal, onProgress } = this.#options;
    const stop = (): void => this.#stop();
    signal?.addEventListener("abort", stop);
    const reportProgress = (): void =>
      onProgress?.({
        done: this.#done(),
        failures: this.#tally.failures,
        elapsedMs: this.#elapsedMs(),
        running: this.#threads.flatMap((thread) => thread.unfinished ?? []),
      });
    const timer = setInterval(reportProgress, PROGRESS_INTERVAL_MS);
    try {
      const needed = Math.min(jobs, Math.ceil(countSeeds(seeds) / this.#chunkSeeds));
      if (signal?.aborted !== true) {
        await Promise.all(Array.from({ length: needed }, () => this.#work()));
      }
    } finally {
      clearInterval(timer);
      clearTimeout(this.#stopTimer);
      signal?.removeEventListener("abort", stop);
      await Promise.all(this.#threads.map((thread) => thread.terminate()));
    }
    reportProgress();
    const interrupted = this.#interrupted.get(this.#next);
    return {
      tally: this.#tally,
      elapsedMs: this.#elapsedMs(),
      ...(this.#next <= seeds.last && { next: this.#next }),
      ...(interrupted && {
        interrupted: { seed: seedOf(this.#options.series, this.#next), ...interrupted },
      }),
      ...this.#crash,
    };
  }

  /** Starts a worker and assigns it ranges of seeds until none remain. */
  async #work(): Promise<void> {
    const thread = new SimThread(this.#options);
    this.#threads.push(thread);
    for (let chunk = this.#nextChunk(); chunk !== undefined; chunk = this.#nextChunk()) {
      try {
        const { series } = this.#options;
        const { runs } = await thread.perform<"seeds">({ kind: "seeds", series, ...chunk });
        this.#onChunkDone(chunk, runs);
      } catch (error) {
        if (!(error instanceof WorkerExitError)) throw error;
        if (this.#stopping) this.#interrupted.set(chunk.first + thread.done, thread.unfinished);
        this.#onWorkerExit(chunk, thread.done, error.message);
        return;
      }
    }
  }

  #nextChunk(): Chunk | undefined {
    const {
      seeds: { last },
      durationMs = Infinity,
    } = this.#options;
    if (this.#elapsedMs() >= durationMs) return undefined;
    if (this.#tally.found[0]?.violation.checker === NO_ESCAPE) return undefined;
    if (this.#tally.protocolError !== undefined) return undefined;
    if (this.#stopping || this.#crash !== undefined || this.#unassigned > last) return undefined;
    const first = this.#unassigned;
    const count = Math.min(this.#chunkSeeds, last - first + 1);
    this.#unassigned = first + count;
    return { first, count };
  }

  #onChunkDone({ first }: Chunk, runs: readonly SeedRun[]): void {
    this.#outOfOrder.set(first, runs);
    for (let ready; (ready = this.#outOfOrder.get(this.#next))?.length;) {
      this.#outOfOrder.delete(this.#next);
      for (const run of ready) this.#tally.add(...run);
      this.#next += ready.length;
    }
  }

  #onWorkerExit({ first, count }: Chunk, done: number, reason: string): void {
    // Workers are expected to exit during shutdown. At any other time, an exit is a crash. After a
    // crash, the remaining workers finish their assigned seeds and then stop.
    if (this.#stopping) return;
    const range = `${first}..${first + count - 1}`;
    const seed = seedOf(this.#options.series, first + done);
    const died = `the worker for seeds ${range} crashed at seed ${seed}: ${reason}`;
    this.#crash = { died, crash: { seed, reason } };
  }

  #stop(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    for (const thread of this.#threads) thread.stop();
    const graceMs = this.#options.abortsAtOnce ? 0 : STOP_TIMEOUT_MS;
    this.#stopTimer = setTimeout(() => {
      for (const thread of this.#threads) void thread.terminate();
    }, graceMs);
  }

  #elapsedMs(): number {
    return performance.now() - this.#startMs;
  }

  #done(): number {
    const inOrder = this.#next - this.#options.seeds.first;
    const outOfOrder = [...this.#outOfOrder.values()].reduce((sum, { length }) => sum + length, 0);
    const inProgress = this.#threads.reduce((sum, thread) => sum + thread.done, 0);
    return inOrder + outOfOrder + inProgress;
  }
}
