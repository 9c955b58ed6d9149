/**
 * Runs each challenge with each seed, one test at a time, and reports progress.
 *
 * @module
 */
import { Console } from "node:console";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../lib/platform/paths.ts";
import type { NamedProgram } from "../../apps/glomers/programs.ts";
import { faultsOf, skippedFaults } from "../../workbench/maelstrom/challenges/fault_scenario.ts";
import type { Challenge } from "../../workbench/maelstrom/challenges/challenge.ts";
import {
  seedResult,
  type SeedResult,
  type ChallengeResult,
} from "../../workbench/maelstrom/challenges/challenge_result.ts";
import type { ProgressView } from "../../ui/terminal/progress.ts";
import { combineSeeds } from "../../workbench/maelstrom/report/coverage.ts";
import { RECOVERY_MS } from "../../workbench/maelstrom/run/execute.ts";
import { requireRealTimeFaults } from "../../workbench/maelstrom/run/real_time.ts";
import { testInVirtualTime } from "../../workbench/maelstrom/run/run_test.ts";
import type { TestPlan } from "../../workbench/maelstrom/plan.ts";
import { workloadOf } from "../../workbench/maelstrom/workloads/registry.ts";
import { planForChallenge } from "./plan.ts";
import { hasSolution, isVirtual, rerunCommand, type SeededFlags } from "./report.ts";
import {
  runWithoutSaving,
  runAndSave,
  type SingleRunResult,
  type SingleRunOptions,
  withProgress,
} from "../maelstrom/single_run.ts";
import { type Target, resolveTarget } from "../maelstrom/target.ts";

const HEARSAY = join(PACKAGE_ROOT, "bin/hearsay.mjs");

const NOT_REGISTERED = "is not registered in apps/glomers/programs.ts";

export type Programs = Readonly<Record<string, NamedProgram>>;

export class Matrix {
  readonly #flags: SeededFlags;
  readonly #programs: Programs;
  readonly #signal: AbortSignal;
  readonly #progress: ProgressView;
  readonly #startedMs = performance.now();
  /** The user's program, which replaces the bundled ones. */
  #solution: Target | undefined;
  #totalS = 0;
  /** Total planned duration of the tests completed so far, in seconds. */
  #completedSeconds = 0;
  /** Result of the most recent test. */
  last: SingleRunResult | undefined;

  constructor(flags: SeededFlags, programs: Programs, signal: AbortSignal, progress: ProgressView) {
    this.#flags = flags;
    this.#programs = programs;
    this.#signal = signal;
    this.#progress = progress;
  }

  async run(rows: readonly Challenge[]): Promise<ChallengeResult[]> {
    const { seed, seeds } = this.#flags;
    const planned = rows.map((row) => ({
      row,
      plan: planForChallenge(row, String(seed), this.#flags),
    }));
    if (hasSolution(this.#flags)) this.#solution = await resolveTarget(this.#flags);
    if (!isVirtual(this.#flags)) for (const { plan } of planned) requireRealTimeFaults(plan);
    for (const { row, plan } of planned)
      if (this.#has(row)) this.#totalS += plannedSeconds(plan) * seeds;
    const results: ChallengeResult[] = [];
    for (const { row, plan } of planned) results.push(await this.#runRow(row, plan));
    return results;
  }

  async #runRow(row: Challenge, plan: TestPlan): Promise<ChallengeResult> {
    const done: SeedResult[] = [];
    const { seed: first, seeds } = this.#flags;
    const skipped = skippedFaults(plan, this.#flags);
    const result = { row, faults: faultsOf(plan), skipped, missing: undefined, seeds, done };
    if (!this.#has(row)) return { ...result, missing: `${row.program} ${NOT_REGISTERED}` };
    if (this.#signal.aborted) return result;
    let target: Target;
    try {
      target = this.#solution ?? (await this.#createTarget(row.program));
    } catch (error) {
      return { ...result, missing: `${row.program} cannot be loaded: ${(error as Error).message}` };
    }
    // Run sequentially, because concurrent real-time tests would affect each other's timing.
    for (let n = 0; n < seeds; n++) {
      const seed = String(first + n);
      const run = await this.#runSeed(row, target, { ...plan, seed });
      if (this.#signal.aborted) break;
      this.#completedSeconds += plannedSeconds(plan);
      done.push(seedResult(run.tested.outcome, run.directory));
      this.last = run;
    }
    return { ...result, done: combineSeeds(done) };
  }

  /**
   * Creates the system under test. Nodes run in this process for virtual-time tests, and as
   * `hearsay node` child processes for real-time tests.
   */
  async #createTarget(name: string): Promise<Target> {
    // Launch the nodes with the current Node.js binary. This saves each child process from
    // searching for a supported version at startup.
    if (this.#flags.virtual !== true) return resolveTarget({ bin: process.execPath });
    // Redirect program output to stderr, since stdout is reserved for the table.
    globalThis.console = new Console(process.stderr);
    const program = await this.#programs[name]!.load();
    return { name, program, run: (options) => testInVirtualTime({ ...options, program }) };
  }

  #runSeed(row: Challenge, target: Target, plan: TestPlan): Promise<SingleRunResult> {
    const { store, seeds } = this.#flags;
    const isReal = target.program === undefined;
    const args =
      isReal && target !== this.#solution
        ? [HEARSAY, "node", row.program, "--", ...plan.args]
        : plan.args;
    const show = (seconds: number): void => this.#showProgress(row, plan.seed, seconds);
    return withProgress(target, show, async (progress) => {
      const signal = this.#signal;
      const options: SingleRunOptions = { target, plan: { ...plan, args }, signal, progress };
      if (store === false) return runWithoutSaving(options);
      const runWithStore = (): Promise<SingleRunResult> =>
        runAndSave(options, store, { command: () => rerunCommand(this.#flags, row, plan.seed) });
      // A user's module may keep state between runs, so a single test is never run twice.
      if (isReal || (target === this.#solution && seeds === 1)) return runWithStore();
      // Save results only if the test fails. Virtual-time tests are deterministic, so a failed test
      // can simply be rerun with saving enabled.
      const run = await runWithoutSaving(options);
      const { valid, strictViolations } = run.tested.outcome;
      return (valid === true && strictViolations.length === 0) || signal.aborted
        ? run
        : runWithStore();
    });
  }

  #has({ program }: Challenge): boolean {
    return this.#solution !== undefined || Object.hasOwn(this.#programs, program);
  }

  #showProgress({ id }: Challenge, seed: string, seconds: number): void {
    const total = Math.ceil(this.#totalS);
    this.#progress.show({
      done: Math.min(Math.floor(this.#completedSeconds + seconds), total),
      total,
      elapsedMs: performance.now() - this.#startedMs,
      noun: "second",
      note: this.#flags.seeds === 1 ? `test ${id}` : `test ${id}, seed ${seed}`,
    });
  }
}

/**
 * Returns a test's planned duration in seconds, excluding startup and the final verification reads.
 */
function plannedSeconds(plan: TestPlan): number {
  const recoveryMs = workloadOf(plan).finalSource === undefined ? 0 : RECOVERY_MS;
  return (plan.timeLimitMs + recoveryMs) / 1000;
}
