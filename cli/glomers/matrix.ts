/**
 * Runs the rows of the matrix, one after the other, one seed after the other, with progress.
 *
 * @module
 */
import { Console } from "node:console";
import { join } from "node:path";
import type { NamedProgram } from "../../apps/glomers/programs.ts";
import { faultsOf } from "../../coordinator/workbench/challenges/fault_scenario.ts";
import type { Challenge } from "../../coordinator/workbench/challenges/challenge.ts";
import {
  seedResult,
  type SeedResult,
  type ChallengeResult,
} from "../../coordinator/workbench/challenges/challenge_result.ts";
import type { ProgressView } from "../../coordinator/ui/terminal/progress.ts";
import { RECOVERY_MS } from "../../coordinator/workbench/run/conduct.ts";
import { testInVirtualTime } from "../../coordinator/workbench/run/run_test.ts";
import type { TestPlan } from "../../coordinator/workbench/plan.ts";
import { workloadOf } from "../../coordinator/workbench/workloads/registry.ts";
import { planOfRow } from "./plan.ts";
import { repeating, type SeededFlags } from "./report.ts";
import {
  keepNothing,
  keepOne,
  type Kept,
  type OneOptions,
  withProgress,
} from "../workbench/one.ts";
import { type Target, targetOf } from "../workbench/target.ts";

const HEARSAY = join(import.meta.dirname, "../../bin/hearsay.mjs");

const NOT_THERE = "is not there: apps/glomers/programs.ts has no program of that name";

export type Programs = Readonly<Record<string, NamedProgram>>;

export class Matrix {
  readonly #flags: SeededFlags;
  readonly #programs: Programs;
  readonly #signal: AbortSignal;
  readonly #progress: ProgressView;
  readonly #startedMs = performance.now();
  #totalS = 0;
  /** Of the tests that came to an end. */
  #doneS = 0;
  /** The last test. */
  last: Kept | undefined;

  constructor(flags: SeededFlags, programs: Programs, signal: AbortSignal, progress: ProgressView) {
    this.#flags = flags;
    this.#programs = programs;
    this.#signal = signal;
    this.#progress = progress;
  }

  async run(rows: readonly Challenge[]): Promise<ChallengeResult[]> {
    const { seed, seeds } = this.#flags;
    const planned = rows.map((row) => ({ row, plan: planOfRow(row, String(seed), this.#flags) }));
    for (const { row, plan } of planned)
      if (this.#has(row)) this.#totalS += secondsOf(plan) * seeds;
    const results: ChallengeResult[] = [];
    for (const { row, plan } of planned) results.push(await this.#row(row, plan));
    return results;
  }

  async #row(row: Challenge, plan: TestPlan): Promise<ChallengeResult> {
    const done: SeedResult[] = [];
    const { seed: first, seeds } = this.#flags;
    const result = { row, faults: faultsOf(plan), missing: undefined, seeds, done };
    if (!this.#has(row)) return { ...result, missing: `${row.program} ${NOT_THERE}` };
    if (this.#signal.aborted) return result;
    let target: Target;
    try {
      target = await this.#target(row.program);
    } catch (error) {
      return { ...result, missing: `${row.program} cannot be loaded: ${(error as Error).message}` };
    }
    // One after the other: tests in real time would disturb each other.
    for (let n = 0; n < seeds; n++) {
      const seed = String(first + n);
      const kept = await this.#seed(row, target, { ...plan, seed });
      if (this.#signal.aborted) break;
      this.#doneS += secondsOf(plan);
      done.push(seedResult(kept.tested.outcome, kept.directory));
      this.last = kept;
    }
    return result;
  }

  /** In this process and virtual time, or processes of `hearsay node` in real time. */
  async #target(name: string): Promise<Target> {
    // The same Node for all: 25 processes start at once, and none should search for another one.
    if (this.#flags.virtual !== true) return targetOf({ bin: process.execPath });
    // stdout is for the table, whatever a program prints.
    globalThis.console = new Console(process.stderr);
    const program = await this.#programs[name]!.load();
    return { name, program, run: (options) => testInVirtualTime({ ...options, program }) };
  }

  #seed(row: Challenge, target: Target, plan: TestPlan): Promise<Kept> {
    const { store } = this.#flags;
    const isReal = target.program === undefined;
    const args = isReal ? [HEARSAY, "node", row.program, "--", ...plan.args] : plan.args;
    const show = (seconds: number): void => this.#show(row, plan.seed, seconds);
    return withProgress(target, show, async (progress) => {
      const signal = this.#signal;
      const options: OneOptions = { target, plan: { ...plan, args }, signal, progress };
      if (store === false) return keepNothing(options);
      const keep = (): Promise<Kept> =>
        keepOne(options, store, repeating(this.#flags, row, plan.seed));
      if (isReal) return keep();
      // In virtual time a test can be repeated, so only failures are kept.
      const kept = await keepNothing(options);
      return kept.tested.outcome.valid === true || signal.aborted ? kept : keep();
    });
  }

  #has({ program }: Challenge): boolean {
    return Object.hasOwn(this.#programs, program);
  }

  #show({ id }: Challenge, seed: string, seconds: number): void {
    const total = Math.ceil(this.#totalS);
    this.#progress.show({
      done: Math.min(Math.floor(this.#doneS + seconds), total),
      total,
      elapsedMs: performance.now() - this.#startedMs,
      noun: "second",
      note: this.#flags.seeds === 1 ? `row ${id}` : `row ${id}, seed ${seed}`,
    });
  }
}

/** How long a test takes by its own clock, without its start and the final reads. */
function secondsOf(plan: TestPlan): number {
  const recoveryMs = workloadOf(plan).finalSource === undefined ? 0 : RECOVERY_MS;
  return (plan.timeLimitMs + recoveryMs) / 1000;
}
