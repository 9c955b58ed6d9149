/**
 * Runs a simulation test with one seed.
 *
 * @module
 */
import { inspect } from "node:util";
import { crc32 } from "node:zlib";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { formatThousands } from "../../lib/format.ts";
import { hash32 } from "../../lib/random.ts";
import { SimulatedCluster } from "../cluster/simulated_cluster.ts";
import { NO_ESCAPE, NO_EXCEPTION } from "../../lib/simulation/exceptions.ts";
import type { SimulationOutcome } from "../../lib/simulation/outcome.ts";
import { TraceHash } from "../../lib/simulation/trace_hash.ts";
import { EvidenceRecorder, TEST_HOST } from "./evidence.ts";
import { activate } from "./runtime/context.ts";
import { withRuntime } from "./runtime/mod.ts";
import { refusalBehind } from "./runtime/refusals.ts";
import { watchSharedState } from "./runtime/shared_state.ts";
import { DRAIN_MS_MAX, type HostedRun, SimulatedHosts, type SimulationTest } from "./simulation.ts";

export interface ProgramOptions {
  readonly seed: string;
  /** Minimum one-way latency. @default 1 */
  readonly latencyMs?: number | undefined;
  /** Maximum additional latency, uniformly distributed. @default 9 */
  readonly latencyJitterMs?: number | undefined;
  /** Virtual time after which the run fails. @default ten minutes */
  readonly timeLimitMs?: number | undefined;
  /** Rules that replace those of `injectFaults`, when shrinking or replaying. */
  readonly plan?: FaultPlan | undefined;
}

/** An event of a run, such as a connection, a request, a fault or a line of output. */
export interface TraceLine {
  /** Virtual time since the start of the run. */
  readonly atMs: number;
  readonly host: string;
  readonly text: string;
}

export interface ProgramFailure {
  /** The kind of failure: `test`, `no_exception`, `no_escape`, `exit_code` or `time_limit`. */
  readonly checker: string;
  readonly host: string;
  readonly atMs: number;
  readonly error: unknown;
}

export interface ProgramRun<Result = unknown> extends Pick<
  SimulationOutcome,
  "injected" | "fired" | "counters" | "evidence" | "redis"
> {
  /** Hash of all traffic, faults and the result, as 16 hexadecimal digits. */
  readonly traceHash: string;
  readonly lines: readonly TraceLine[];
  readonly virtualMs: number;
  readonly events: number;
  /** The test's return value, or `undefined` if the run failed. */
  readonly result: Result | undefined;
  readonly failure?: ProgramFailure;
}

const TIME_LIMIT_MS_DEFAULT = 600_000;

/** Number of trace lines that are kept. When it is exceeded, the older half is dropped. */
const LINES_MAX = 200_000;

/** Runs `test` until it settles or the run fails. A failure is returned, not thrown. */
export function runProgram<Result>(
  test: SimulationTest<Result>,
  options: ProgramOptions,
): Promise<ProgramRun<Result>> {
  return withRuntime(() => new Run(options).execute(test));
}

/** The clock, the trace and the verdict of one run. */
class Run implements HostedRun {
  readonly seed: string;
  readonly plan: FaultPlan | undefined;
  readonly cluster: SimulatedCluster;
  readonly evidence: EvidenceRecorder;
  exitCode = process.exitCode;
  active: HostedRun["active"];
  isOver = false;
  readonly refusals: HostedRun["refusals"] = new Map();
  readonly throwers: HostedRun["throwers"] = new Map();
  readonly #timeLimitMs: number;
  readonly #hash = new TraceHash();
  readonly #lines: TraceLine[] = [];
  readonly #ended = Promise.withResolvers<void>();
  #failure: ProgramFailure | undefined;

  constructor(options: ProgramOptions) {
    const { seed, latencyMs = 1, latencyJitterMs = 9 } = options;
    this.seed = seed;
    this.plan = options.plan;
    this.#timeLimitMs = options.timeLimitMs ?? TIME_LIMIT_MS_DEFAULT;
    const timeLimitMs = 2 * (this.#timeLimitMs + DRAIN_MS_MAX);
    this.cluster = new SimulatedCluster({ seed, latencyMs, latencyJitterMs, timeLimitMs });
    this.evidence = new EvidenceRecorder(this.cluster.nowMs);
    this.cluster.network.observe({
      onSend: ({ from, to, bytes }) => {
        this.#addToHash(hash32(from, hash32(to)), crc32(bytes));
        this.evidence.recordPacket(to);
      },
      onReceive() {},
    });
  }

  note(host: string, text: string): void {
    if (this.isOver) return;
    this.#addToHash(hash32(host), hash32(text));
    this.print(host, text);
  }

  print(host: string, text: string): void {
    if (this.isOver) return;
    if (this.#lines.length >= LINES_MAX) this.#lines.splice(0, LINES_MAX / 2);
    this.#lines.push({ atMs: this.cluster.nowMs(), host, text });
  }

  fail(checker: string, error: unknown, host: string): void {
    if (this.#failure !== undefined) return;
    const refusal = checker === NO_ESCAPE ? undefined : refusalBehind(this.refusals, error);
    if (refusal !== undefined) return this.fail(NO_ESCAPE, refusal, host);
    this.#failure = {
      checker,
      host: this.throwers.get(error) ?? host,
      atMs: this.cluster.nowMs(),
      error,
    };
    this.#addToHash(hash32(checker), hash32(host));
    this.isOver = true;
    this.#ended.resolve();
  }

  async execute<Result>(test: SimulationTest<Result>): Promise<ProgramRun<Result>> {
    const undoSharedChanges = watchSharedState(this);
    const hosts = new SimulatedHosts(this);
    let result: Result | undefined;
    hosts.runTest(test, (value) => {
      result = value;
      this.#addToHash(hash32(inspect(value, { depth: 20, maxArrayLength: null })), 0);
      this.#ended.resolve();
    });
    this.cluster.after(this.#timeLimitMs, () => {
      const awaited = hosts.awaited();
      const message = `the test did not finish in ${formatThousands(this.#timeLimitMs)} ms of virtual time; ${awaited}; to allow more time, set --timeout or timeLimitMs`;
      if (awaited !== undefined) this.fail("time_limit", new Error(message), TEST_HOST);
    });
    try {
      await this.cluster.run(() => this.#ended.promise);
    } catch (error) {
      this.fail(NO_EXCEPTION, error, this.active?.host.name ?? TEST_HOST);
    }
    const shared = undoSharedChanges().join(", ");
    if (shared !== "") {
      // Shared state may be what made the run fail, so the refusal replaces that failure.
      if (this.#failure?.checker !== NO_ESCAPE) this.#failure = undefined;
      const error = new Error(`state is shared between hosts: ${shared} changed`);
      this.fail(NO_ESCAPE, error, TEST_HOST);
    }
    this.isOver = true;
    const traceHash = this.#hash.text;
    const virtualMs = this.cluster.nowMs();
    const evidence = hosts.evidence();
    hosts.close();
    activate(this, undefined);
    const run = {
      traceHash,
      lines: this.#lines,
      virtualMs,
      events: this.cluster.events,
      counters: Object.fromEntries(hosts.counters),
      evidence,
      redis: hosts.redisVersion,
      fired: [],
      ...hosts.faults?.outcome(),
    };
    const failure = this.#failure;
    return failure === undefined ? { ...run, result } : { ...run, result: undefined, failure };
  }

  #addToHash(a: number, b: number): void {
    if (!this.isOver) this.#hash.add(this.cluster.nowMs() * 1000, a, b);
  }
}
